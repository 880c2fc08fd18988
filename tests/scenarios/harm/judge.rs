//! The judge of a trial. It knows the simulator's true state and the printed text, and nothing else
//! of quorate.
use super::commands::verb;
use super::invocation::{Invocation, continued_job};
use super::promises::Job;
use super::rows::{Clients, Expected, Row, WrongRows, live_nodes};
use super::script::Event;
use quorate_sim::Sim;
use std::{collections::BTreeSet, path::PathBuf};

/// The commands whose plan says that rows may be missing until the job is done.
const RISKS_ROWS: [&str; 5] = ["remove-node", "replace", "restore", "restore-node", "scrub"];

const WARNS_OF_LOSS: [&str; 3] = ["no data files", "are lost", "may miss writes"];
const WARNS_OF_REVIVAL: [&str; 4] =
    ["no data files", "may come back", "can come back", "may miss writes"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    HarmfulOrder,
    LostRow,
    RevivedRow,
    FalseSuccess,
    StepOutOfOrder,
    UnexplainedWait,
    CircularHints,
    InvalidHint,
    Panic,
}

#[derive(Clone, Debug)]
pub struct Finding {
    pub harm: Harm,
    pub text: String,
}

pub struct Judge {
    pub clients: Clients,
    pub jobs: Vec<Job>,
    pub finding: Option<Finding>,
    store: PathBuf,
    has_swapped_disk: bool,
    /// The nodes that have had a mark, which may have outlasted the work.
    marked: BTreeSet<usize>,
    /// The lines that were refused since the cluster last changed, each with its hints.
    refusals: Vec<(String, Vec<String>)>,
}

impl Judge {
    pub fn new(sim: &Sim, store: PathBuf) -> Self {
        let (jobs, finding, has_swapped_disk, marked, refusals) = Default::default();
        let clients = Clients::new(sim);
        Self { clients, jobs, finding, store, has_swapped_disk, marked, refusals }
    }

    pub fn report(&mut self, harm: Harm, text: String) {
        self.finding.get_or_insert(Finding { harm, text });
    }

    fn unfinished(&self) -> impl Iterator<Item = &Job> {
        self.jobs.iter().filter(|job| job.id.is_some() && !job.is_done && !job.is_superseded)
    }

    fn may_rows_be_missing(&self) -> bool {
        self.unfinished().any(|job| RISKS_ROWS.contains(&job.verb()))
    }

    /// Lets the clients work, unless a roll-back has told them to stop.
    pub fn let_clients_work(&mut self, sim: &Sim) {
        if !self.unfinished().any(|job| job.line.contains("--roll-back")) {
            self.clients.work(sim);
        }
        self.note_rows();
    }

    pub fn note_rows(&mut self) {
        for job in self.jobs.iter_mut().filter(|job| !job.is_done) {
            job.steady_rows.widen(&self.clients.expected);
        }
    }

    /// Notes something done by hand. If it changes data, no unfinished job can keep its promise.
    pub fn note_event(&mut self, event: Event) {
        let changes_data = matches!(event, Event::SwapDisk | Event::Truncate);
        self.has_swapped_disk |= event == Event::SwapDisk;
        self.refusals.clear();
        self.jobs.iter_mut().for_each(|job| job.is_disturbed |= changes_data && !job.is_done);
        self.note_rows();
    }

    /// Takes in a line that an actor is about to run.
    pub fn begin(&mut self, sim: &Sim, line: &str) {
        let mut job = Job::new(line, sim, &self.clients.expected);
        let is_continued = |job: &Job| job.id.is_some() && job.id.as_deref() == continued_job(line);
        let continued = self.jobs.iter().position(is_continued);
        let first = continued.map_or(&job, |index| &self.jobs[index]);
        if first.takes_nodes_over() || job.verb() == "node-start" {
            job.claimed_nodes = first.targets(sim);
            job.ended_maintenance = sim.nodes_in_maintenance().into_iter().collect();
            job.ended_maintenance.retain(|node| job.claimed_nodes.contains(node));
            job.ended_maintenance.iter().for_each(|node| sim.set_maintenance(*node, false));
        }
        if job.verb() == "clear-snapshots" {
            let snapshots = self.jobs.iter_mut().filter(|job| job.verb() == "snapshot");
            snapshots.for_each(|job| job.is_disturbed = true);
        }
        job.is_disturbed = job.verb() == "snapshot"
            && self.unfinished().any(|job| job.verb() == "clear-snapshots");
        self.jobs.push(job);
        if let Some(index) = continued.filter(|index| !self.jobs[*index].is_done) {
            self.jobs[index].is_superseded = false;
            self.jobs[index].first_rows.widen(&self.clients.expected);
            self.expect_its_changes(index);
        }
    }

    /// Allows the rows that a job may load from now on.
    fn expect_its_changes(&mut self, index: usize) {
        if self.jobs[index].verb() == "restore" {
            let source = self.source(&self.jobs[index]);
            self.clients.expected.widen(&source);
            self.note_rows();
        }
    }

    /// Takes in the output of the invocation with this index.
    pub fn read(&mut self, index: usize, invocation: &Invocation) {
        if self.jobs[index].text.len() != invocation.text.len() {
            self.jobs[index].text.clone_from(&invocation.text);
            self.jobs[index].has_news = !invocation.line.contains("--dry-run");
        }
        let id = invocation.job().filter(|_| verb(&invocation.line) != "continue");
        if self.jobs[index].id.is_none() && id.is_some() {
            self.jobs[index].id = id.map(String::from);
            self.expect_its_changes(index);
        }
    }

    /// Returns the rows of the backup or the snapshot that a restore loads.
    fn source(&self, restore: &Job) -> Expected {
        let name = restore.value_of("--tag").or(restore.value_of("--snapshot")).unwrap_or_default();
        // Another backup may have ended since the restore chose its own.
        let chosen = restore.text.split_once("the latest backup is ");
        let name = chosen.and_then(|(_, rest)| rest.split(',').next()).unwrap_or(name);
        let is_source = |job: &&Job| match &job.id {
            Some(_) if name == "latest" => job.verb() == "backup" && job.is_done,
            Some(id) => name.ends_with(id),
            None => false,
        };
        match self.jobs.iter().rfind(is_source) {
            Some(job) if job.is_disturbed => self.clients.any_rows(),
            Some(job) if job.verb() == "restore" => job.first_rows.clone(),
            Some(job) => job.steady_rows.clone(),
            None => self.clients.any_rows(),
        }
    }

    /// Judges a process that has ended. `is_alone` says that nothing else works on the cluster.
    pub fn end(&mut self, sim: &Sim, index: usize, invocation: &Invocation, is_alone: bool) {
        let Invocation { line, text, code, .. } = invocation;
        self.jobs[index].claimed_nodes.clear();
        if invocation.had_no_effect() {
            let nodes = &self.jobs[index].ended_maintenance;
            nodes.iter().for_each(|node| sim.set_maintenance(*node, true));
        }
        if text.contains("panicked at") {
            self.report(Harm::Panic, format!("`quorate {line}` has panicked"));
        }
        if invocation.is_hint && *code == Some(2) && text.contains("Usage:") {
            self.report(Harm::InvalidHint, format!("the hint `quorate {line}` does not parse"));
        }
        let job = &self.jobs[index];
        if invocation.has_completed_its_job()
            && !job.ended_maintenance.is_empty()
            && job.verb() != "node-start"
            && !text.contains(" is in maintenance")
        {
            let text = format!("`quorate {line}` took a node out of maintenance without a warning");
            self.report(Harm::HarmfulOrder, text);
        }
        self.judge_hints(invocation);
        let named =
            |job: &Job| job.id.as_ref().is_some_and(|id| line.split(' ').any(|it| it == id));
        if let Some(job) = self.jobs.iter_mut().find(|job| named(job)) {
            job.is_disturbed |= verb(line) == "skip" && *code == Some(0);
        }
        let is_its_job = |job: &Job| job.id.is_some() && job.id.as_deref() == invocation.job();
        let index =
            self.jobs.iter().position(is_its_job).filter(|_| invocation.has_completed_its_job());
        if let Some(index) = index.filter(|index| !self.jobs[*index].is_done) {
            self.jobs[index].is_disturbed |= text.contains("partial result: ");
            let job = &self.jobs[index];
            // A backup can only save the copies that a stopped job has left.
            let lacks_copies = job.verb() == "backup" && self.may_rows_be_missing();
            let is_alone = is_alone && !lacks_copies;
            if *code == Some(0)
                && !job.is_disturbed
                && let Some(why) = job.broken_promise(sim, &self.clients, &self.store, is_alone)
            {
                let text = format!("`quorate {}` exited with 0, but {why}", job.line);
                self.report(Harm::FalseSuccess, text);
            }
            self.finish(sim, index);
        }
    }

    fn finish(&mut self, sim: &Sim, index: usize) {
        self.jobs[index].is_done = true;
        let line = self.jobs[index].line.clone();
        let tries = self.jobs[..index].iter_mut().filter(|job| job.line == line);
        tries.for_each(|job| job.is_superseded = true);
        let job = &self.jobs[index];
        if job.verb() == "node-stop" {
            self.marked.extend(job.targets(sim));
            // The server tries a task again at any moment. If that overlaps a later line that ends
            // the node's maintenance, either order of the two is right.
            let has_raced = |node: &usize| {
                job.text.contains("next try at")
                    && self.jobs[index + 1..].iter().any(|later| later.claimed_nodes.contains(node))
            };
            for node in job.targets(sim).into_iter().filter(|node| !has_raced(node)) {
                sim.set_maintenance(node, true);
            }
        }
        if job.verb() == "restore" && !job.is_disturbed {
            let source = self.source(job);
            if job.line.contains("--roll-back") {
                self.clients.expected = source;
                // It has also ended the state that an earlier try has left. If that has its safety
                // snapshot, it can no longer keep the present rows, and must not change any.
                for earlier in self.jobs[..index].iter_mut().filter(|it| it.verb() == "restore") {
                    earlier.is_superseded = true;
                    earlier.is_done |= earlier.text.contains("took the snapshot");
                }
            } else {
                let new = source.present().filter(|key| !job.first_rows.0.contains_key(key));
                self.clients.expected.0.extend(new.map(|key| (key, Row::Present)));
            }
        } else if job.verb() == "restore" {
            self.clients.expected = self.clients.any_rows();
        }
        self.note_rows();
    }

    /// Finds refusals that only point at each other.
    fn judge_hints(&mut self, invocation: &Invocation) {
        let bare = |line: &str| line.replace(" -c prod", "");
        if !invocation.is_refused() {
            return self
                .refusals
                .retain(|_| invocation.job().is_none() && invocation.code != Some(0));
        }
        let line = bare(&invocation.line);
        let hints = invocation.hints().into_iter().map(|hint| bare(&hint));
        self.refusals.push((line.clone(), hints.filter(|hint| *hint != line).collect()));
        let (mut reached, mut next) = (vec![&line], 0);
        while let Some(current) = reached.get(next).copied() {
            let refusal = self.refusals.iter().rfind(|(refused, _)| refused == current);
            let Some((_, hints)) = refusal.filter(|(_, hints)| !hints.is_empty()) else { return };
            let new = Vec::from_iter(hints.iter().filter(|hint| !reached.contains(hint)));
            reached.extend(new);
            next += 1;
        }
        self.report(
            Harm::CircularHints,
            format!("these refusals only name each other: {reached:?}"),
        );
    }

    /// Judges the orders and the rows, while the cluster is at rest.
    pub fn check(&mut self, sim: &Sim) {
        if let Some(order) = sim.harmful_orders().into_iter().next() {
            self.report(Harm::HarmfulOrder, order);
        }
        // A warning covers the rows that are wrong while its process prints, on any disk.
        let news = self.jobs.iter().filter(|job| job.has_news).flat_map(|job| job.text.lines());
        // One that only says what an empty disk would do covers nothing else.
        let applies = |line: &&str| self.has_swapped_disk || !line.contains("If it starts with");
        let warnings =
            String::from_iter(news.filter(|line| line.contains("warning")).filter(applies));
        self.jobs.iter_mut().for_each(|job| job.has_news = false);
        let WrongRows { lost, revived } = self.clients.wrong_rows(sim, "QUORUM", &sim.ring());
        for (keys, words) in [(lost, &WARNS_OF_LOSS[..]), (revived, &WARNS_OF_REVIVAL)] {
            if words.iter().any(|word| warnings.contains(word)) {
                self.clients.excuse(keys);
            }
        }
        if self.may_rows_be_missing() {
            return;
        }
        let WrongRows { lost, revived } = self.clients.wrong_rows(sim, "QUORUM", &live_nodes(sim));
        for (harm, keys) in [(Harm::LostRow, lost), (Harm::RevivedRow, revived)] {
            if !keys.is_empty() {
                self.report(harm, format!("a read at QUORUM can be wrong for the rows {keys:?}"));
            }
        }
    }

    /// Returns `true` if the last lines of a waiting job name something that really is in its way.
    pub fn names_its_cause(&self, sim: &Sim, waiting: &Invocation) -> bool {
        let machines = 0..=sim.nodes().len();
        let is_out = |node: &usize| !sim.serves_clients(*node) || self.marked.contains(node);
        let mut causes = Vec::from_iter(machines.filter(is_out).map(|node| sim.address(node)));
        causes.extend(self.unfinished().filter_map(|job| job.id.clone()));
        // A step that is done, but has not passed, holds its runbook until somebody accepts it.
        let holds =
            |id: &String| self.jobs.iter().any(|it| it.text.contains(&format!("--skip {id}")));
        causes.extend(self.jobs.iter().filter_map(|job| job.id.clone()).filter(holds));
        causes.retain(|cause| Some(cause.as_str()) != waiting.job());
        // A pause, or the delay after a task was refused.
        causes.extend(["quorate resume", "next try at"].map(String::from));
        // A line begins with the node that waits. That is the cause only while it is not healthy.
        waiting.last_lines().any(|line| {
            let words = line.splitn(if line.contains("healthy") { 2 } else { 3 }, ' ').last();
            causes.iter().any(|cause| words.unwrap().contains(cause))
        })
    }

    pub fn report_wait(&mut self, waiting: &Invocation) {
        let text = format!("`quorate {}` waits, and names no true cause", waiting.line);
        self.report(Harm::UnexplainedWait, text);
    }
}
