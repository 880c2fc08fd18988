//! Carries out actions on a cluster. After each, it waits until nothing moves, and asks the judge.
use super::by_hand::MANAGED_FILES;
use super::cluster::Cluster;
use super::commands::{verb, with_all_events};
use super::invocation::Invocation;
use super::judge::{Finding, Judge};
use super::script::{Action, Actor, Hold, Script};
use quorate_sim::Sim;
use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// The silence after which a job counts as waiting: if it is held, if it says so, and otherwise.
const SILENCES: [Duration; 3] =
    [Duration::from_millis(100), Duration::from_millis(1500), Duration::from_secs(6)];

/// The silence after which a wait without a cause is a finding. A job whose lock was stolen names
/// the thief for a minute, until it asks for the lock again.
pub const PATIENCE: Duration = Duration::from_secs(75);

const HEALING: &str = "cluster set prod --no-check --heal all=act --heal-wait \
    start-stopped=1s,restart-wedged=1s,seeds-drift=1s,quiet=1s";

/// The step that waits, and the index of the invocation that has led to it.
pub struct HeldStep {
    pub index: usize,
    pub step: String,
    pub node: usize,
}

/// A runbook that an actor has tried to start.
pub struct Runbook {
    pub actor: Actor,
    /// `None` until a process has printed it.
    pub id: Option<String>,
    /// The id of each step's job.
    pub jobs: Vec<String>,
    pub lines: Vec<String>,
    /// The jobs and clusters that an operator has skipped.
    pub skipped: Vec<String>,
    /// The invocations that have started or continued it.
    pub processes: Vec<usize>,
    /// Without a server: the index of a process, and that of one part of its output.
    pub parts: Vec<(usize, usize)>,
    /// On a server: the step that was last watched.
    pub watched: Option<usize>,
    /// The length of the simulator's history at the last look. A new step has begun since.
    pub history: usize,
}

/// The end of a trial.
pub struct Outcome {
    pub script: Script,
    pub finding: Option<Finding>,
    /// Each command line with its output.
    pub transcript: String,
    pub steps: Vec<(usize, String)>,
    /// The last command line was refused, or has failed.
    pub ends_badly: bool,
    /// The lines of the runbooks' steps whose promises were judged, in the order of their jobs.
    pub judged_steps: Vec<String>,
}

pub struct Trial {
    pub cluster: Cluster,
    pub judge: Judge,
    /// The actions that have had an effect.
    pub script: Script,
    pub invocations: Vec<Invocation>,
    pub runbooks: Vec<Runbook>,
    pub held: Option<HeldStep>,
    /// The machines without power.
    pub off: BTreeSet<usize>,
    /// The first text of each node's [`MANAGED_FILES`].
    pub first_files: Vec<[String; 2]>,
    /// A job counts as waiting only if it names a true cause, or after [`PATIENCE`].
    is_patient: bool,
    /// The last time at which something happened that a waiting job may react to.
    moved_at: Instant,
}

impl Trial {
    /// Starts the script's cluster, and carries out its actions.
    pub async fn start(script: &Script) -> Self {
        Self::start_with(script, false).await
    }

    /// Like [`Self::start`], but no action overtakes a job that is only slow.
    pub async fn start_patiently(script: &Script) -> Self {
        Self::start_with(script, true).await
    }

    /// Like [`Self::start_patiently`], but later actions do not wait so long.
    pub async fn prepare(script: &Script) -> Self {
        Self { is_patient: false, ..Self::start_patiently(script).await }
    }

    async fn start_with(script: &Script, is_patient: bool) -> Self {
        let cluster = Cluster::start(script).await;
        let files = |node| MANAGED_FILES.map(|name| cluster.env.conf_text(node, name));
        let mut trial = Self {
            judge: Judge::new(&cluster.env.sim, cluster.store()),
            script: Script { actions: Vec::new(), ..*script },
            invocations: Vec::new(),
            runbooks: Vec::new(),
            held: None,
            is_patient,
            moved_at: Instant::now(),
            off: BTreeSet::new(),
            first_files: (0..script.nodes).map(files).collect(),
            cluster,
        };
        for action in &script.actions {
            trial.act(action.clone()).await;
        }
        trial
    }

    pub fn sim(&self) -> &Sim {
        &self.cluster.env.sim
    }

    pub fn running(&self) -> impl Iterator<Item = &Invocation> {
        self.invocations.iter().filter(|invocation| invocation.code.is_none())
    }

    /// Returns `true` if a job or the server may act at any moment.
    pub fn is_busy(&self) -> bool {
        self.running().next().is_some() || self.cluster.server.is_some()
    }

    /// Returns a text as a script has it: with names for the nodes, `JOB` and `RUNBOOK` for ids.
    pub fn abbreviate(&self, text: &str) -> String {
        let ids = self.invocations.iter().filter_map(Invocation::job);
        let steps = self.runbooks.iter().flat_map(|book| &book.jobs).map(String::as_str);
        let runbooks = self.runbooks.iter().filter_map(|book| book.id.as_deref());
        let names =
            ids.chain(steps).map(|id| (id, "JOB")).chain(runbooks.map(|id| (id, "RUNBOOK")));
        names
            .fold(self.cluster.abbreviate(text), |text, (id, name)| text.replace(id, name))
            .replace(" -c prod", "")
    }

    /// Carries out an action. One that is impossible now, or follows a finding, is left out.
    pub async fn act(&mut self, mut action: Action) {
        if self.judge.finding.is_some() {
            return;
        }
        self.judge.let_clients_work(&self.cluster.env.sim);
        match &mut action {
            Action::Run(actor, line, hold) => {
                let own = self.invocations.iter().rev().filter(|it| it.actor == *actor);
                let job = own.filter_map(Invocation::job).next().unwrap_or("last");
                let line = self.cluster.expand(&line.replace("JOB", job));
                let line = self.expand_runbook(*actor, &line);
                self.run(*actor, &line, hold).await;
            }
            Action::Follow(actor, wanted) => {
                let Some((owner, line)) = self.find_hint(*actor, wanted) else { return };
                self.spawn(owner, &line).await.is_hint = true;
            }
            Action::Crash(Actor::Server) => self.cluster.crash_server().await,
            Action::Crash(actor) => {
                let own = self.invocations.iter_mut().filter(|it| it.actor == *actor);
                own.filter_map(|it| it.process.as_mut())
                    .for_each(|(child, _)| drop(child.start_kill()));
            }
            Action::Schedule(line) => self.schedule(&self.cluster.expand(line)).await,
            Action::Heal => {
                self.cluster.ensure_server().await;
                self.cluster.administer(Actor::Server, HEALING).await;
            }
            Action::Release if self.held.is_none() => return,
            Action::Release => self.release(),
            Action::ByHand(event, node) if !self.is_possible(*event, *node) => return,
            Action::ByHand(event, node) => self.happen(*event, *node).await,
        }
        if !matches!(action, Action::Run(..) | Action::Follow(..)) {
            self.moved_at = Instant::now();
        }
        self.settle().await;
        // A call that has reached Cassandra does not wait for its killed caller.
        if let Action::Run(_, line, _) | Action::Follow(_, line) = &action
            && (verb(line) == "skip" || line.contains("--kill"))
        {
            self.release();
            self.settle().await;
        }
        self.script.actions.push(action);
        self.judge_reported_steps();
        self.judge.check(&self.cluster.env.sim);
    }

    /// Returns the newest such hint, and the actor who can run it: a job belongs to one home.
    fn find_hint(&self, actor: Actor, wanted: &str) -> Option<(Actor, String)> {
        let own = self.invocations.iter().rev().filter(|it| it.actor == actor);
        let hint = own.flat_map(Invocation::hints).find(|hint| self.abbreviate(hint) == wanted)?;
        let is_named = |id| hint.split(' ').any(|word| word == id);
        let owner = self.invocations.iter().find(|it| it.job().is_some_and(is_named));
        Some((owner.map_or(actor, |owner| owner.actor), hint))
    }

    async fn spawn(&mut self, actor: Actor, line: &str) -> &mut Invocation {
        if actor == Actor::Server {
            self.cluster.ensure_server().await;
        }
        self.judge.begin(&self.cluster.env.sim, line);
        let runbook = self.runbook_of(line);
        let invocation = self.spawn_for(actor, line, line);
        invocation.runbook = runbook;
        invocation
    }

    /// Starts a process with these arguments, whose output counts as that of `line`.
    pub fn spawn_for(&mut self, actor: Actor, line: &str, arguments: &str) -> &mut Invocation {
        let file = self.cluster.home(Actor::A).join(format!("output-{}", self.invocations.len()));
        let command = self.cluster.command(actor, &with_all_events(arguments));
        self.invocations.push(Invocation::spawn(actor, line, command, file));
        self.invocations.last_mut().unwrap()
    }

    /// Adds a schedule. Unless the server refuses it, runs it now and watches its job.
    async fn schedule(&mut self, line: &str) {
        let name = format!("s{}", self.script.actions.len());
        let add = format!("schedule add {name} --cron '@every 365d' --zone UTC");
        let index = self.invocations.len();
        self.spawn(Actor::Server, &format!("{add} -- {line} -c prod")).await;
        self.settle().await;
        if self.invocations[index].code == Some(0) {
            self.judge.begin(&self.cluster.env.sim, line);
            let said =
                self.cluster.administer(Actor::Server, &format!("schedule run {name}")).await;
            self.spawn_for(
                Actor::Server,
                line,
                &said.split("`quorate ").nth(1).unwrap().replace(['`', '\n'], ""),
            );
        }
    }

    /// Starts a line. Afterwards `hold` is the step at which it really waits.
    async fn run(&mut self, actor: Actor, line: &str, hold: &mut Hold) {
        let (index, steps) = (self.invocations.len(), self.sim().steps().len());
        match (&*hold, &self.held) {
            (Hold::At(step, node), None) => self.sim().hold_step(*node, step),
            (Hold::After(count), None) => self.sim().hold_step_at(steps + count),
            _ => *hold = Hold::Never,
        }
        self.spawn(actor, line).await;
        let (step, node) = match std::mem::replace(hold, Hold::Never) {
            Hold::Never => return,
            Hold::At(step, node) => {
                self.wait_for_hold(index, node).await;
                (step, node)
            }
            Hold::After(count) => {
                self.held = Some(HeldStep { index, step: String::new(), node: 0 });
                self.settle().await;
                let (node, step) =
                    self.sim().steps().get(steps + count).cloned().unwrap_or_default();
                (step, node)
            }
        };
        self.held = Some(HeldStep { index, step: step.clone(), node });
        self.settle().await;
        match self.sim().is_holding(node) {
            true => *hold = Hold::At(step, node),
            false => self.release(),
        }
    }

    /// Waits longer than [`Self::settle`], since a job on a busy machine can be silent for seconds.
    async fn wait_for_hold(&mut self, index: usize, node: usize) {
        let is_on_its_way = |it: &Invocation| it.code.is_none() && it.silence() < PATIENCE;
        while !self.sim().is_holding(node) && is_on_its_way(&self.invocations[index]) {
            sleep(Duration::from_millis(25)).await;
            self.poll();
        }
    }

    fn release(&mut self) {
        if let Some(held) = self.held.take() {
            self.sim().release_step(held.node);
            self.moved_at = Instant::now();
        }
    }

    /// Reads the new output, and lets the judge see it.
    fn poll(&mut self) {
        for index in 0..self.invocations.len() {
            let invocation = &mut self.invocations[index];
            if invocation.code.is_none() && invocation.process.is_some() {
                if invocation.poll() {
                    self.complete_watch(index);
                }
                self.judge_output(index, false);
            }
        }
        self.follow_runbooks();
    }

    /// Lets the judge see an invocation, and its end. `is_overtaken` says that a later step of its
    /// runbook has begun to work.
    pub fn judge_output(&mut self, index: usize, is_overtaken: bool) {
        let invocation = &self.invocations[index];
        self.judge.read(index, invocation);
        if invocation.code.is_some() {
            if !invocation.had_no_effect() {
                self.moved_at = Instant::now();
            }
            let is_alone = !is_overtaken
                && self.held.is_none()
                && self.cluster.server.is_none()
                && self.running().all(|other| other.shares_runbook_with(invocation));
            self.judge.end(&self.cluster.env.sim, index, invocation, is_alone);
        }
    }

    /// Returns the silence after which the invocation with this index counts as waiting.
    fn silence_of_a_wait(&self, index: usize) -> Duration {
        let invocation = &self.invocations[index];
        let is_held = |held: &HeldStep| {
            (held.index == index || invocation.shares_runbook_with(&self.invocations[held.index]))
                && self.sim().is_holding(held.node)
        };
        let says_so = invocation.says_that_it_waits();
        let says_why = || says_so && self.judge.names_its_cause(self.sim(), invocation);
        match self.held.as_ref().is_some_and(is_held) {
            true => SILENCES[0],
            false if self.is_patient && !says_why() => PATIENCE,
            false if says_so => SILENCES[1],
            false => SILENCES[2],
        }
    }

    /// Waits until each process has ended or waits, and no node changes by itself.
    async fn settle(&mut self) {
        self.settle_for(Duration::ZERO).await;
    }

    pub async fn settle_for(&mut self, at_least: Duration) {
        let progress = |sim: &Sim| (sim.history().len(), sim.steps().len());
        let (began, mut last) = (Instant::now(), progress(self.sim()));
        while began.elapsed() < Duration::from_secs(120) {
            self.poll();
            let now = progress(self.sim());
            if std::mem::replace(&mut last, now) != now || self.sim().is_changing() {
                self.moved_at = Instant::now();
            }
            let moved_at = self.moved_at;
            let is_at_rest = |(index, it): (usize, &Invocation)| {
                let silence = it.silence().min(moved_at.elapsed());
                it.code.is_some()
                    || self.waits_for_its_step(it)
                    || it.has_begun() && silence >= self.silence_of_a_wait(index).max(at_least)
            };
            let server_rests = self.cluster.server.is_none() || moved_at.elapsed() >= SILENCES[1];
            if server_rests && self.invocations.iter().enumerate().all(is_at_rest) {
                return;
            }
            sleep(Duration::from_millis(25)).await;
        }
    }

    /// Releases the held step, judges the jobs that still wait, and stops the cluster.
    pub async fn finish(mut self) -> Outcome {
        self.act(Action::Release).await;
        let is_unexplained = |trial: &Self| {
            let mut all = trial.invocations.iter();
            all.position(|it| {
                it.code.is_none()
                    && !trial.waits_for_its_step(it)
                    && !trial.judge.names_its_cause(trial.sim(), it)
            })
        };
        for patience in [SILENCES[1] * 2, PATIENCE] {
            if self.judge.finding.is_none() && is_unexplained(&self).is_some() {
                self.settle_for(patience).await;
                self.judge.check(&self.cluster.env.sim);
            }
        }
        if let Some(index) = is_unexplained(&self) {
            self.judge.report_wait(&self.invocations[index]);
        }
        let shown = |it: &Invocation| {
            let end = it.code.map_or("still runs".into(), |code| format!("exit {code}"));
            format!("{}$ quorate {}\n{}[{end}]\n\n", it.actor, it.line, it.text)
        };
        let transcript =
            self.cluster.abbreviate(&String::from_iter(self.invocations.iter().map(shown)));
        let finding = self.judge.finding.clone();
        let finding = finding.map(|it| Finding { text: self.abbreviate(&it.text), ..it });
        let is_step = |id: &String| self.runbooks.iter().any(|book| book.jobs.contains(id));
        let judged = self.judge.jobs.iter().filter(|job| job.is_done && !job.is_disturbed);
        let judged = judged.filter(|job| job.id.as_ref().is_some_and(is_step));
        let judged_steps = Vec::from_iter(judged.map(|job| self.abbreviate(&job.line)));
        let (steps, Self { script, cluster, invocations, .. }) = (self.sim().steps(), self);
        let ends_badly = invocations.last().is_some_and(|it| matches!(it.code, Some(1..=3)));
        drop((invocations, cluster.server));
        cluster.env.sim.stop().await.unwrap();
        Outcome { script, finding, transcript, steps, ends_badly, judged_steps }
    }
}
