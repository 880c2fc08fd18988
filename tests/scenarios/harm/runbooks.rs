//! Runbooks. Each run of a step becomes an invocation of its own, so the judge treats it like any
//! other job: it has a part of the runbook's output, or on a server that of `watch`.
use super::invocation::Invocation;
use super::judge::Harm;
use super::script::Actor;
use super::trial::{Runbook, Trial};
use crate::shared_cache::compile_commands_in;
use serde_json::Value;
use std::fs;

impl Trial {
    /// Turns `runbook start LINE; LINE` into a file and the line that starts it. In other lines,
    /// `RUNBOOK` becomes the id of the actor's newest runbook.
    pub fn expand_runbook(&mut self, actor: Actor, line: &str) -> String {
        let Some(steps) = line.strip_prefix("runbook start ") else {
            let own = self.runbooks.iter().rev().filter(|book| book.actor == actor);
            let id = own.filter_map(|book| book.id.as_deref()).next();
            return line.replace("RUNBOOK", id.unwrap_or("none"));
        };
        let lines = Vec::from_iter(steps.split("; ").map(String::from));
        let file = self.cluster.home(Actor::A).join(format!("book-{}", self.runbooks.len()));
        fs::write(&file, lines.join("\n")).unwrap();
        compile_commands_in(&Vec::from_iter(steps.split([' ', ';'])));
        let (id, jobs, skipped, processes, parts, watched) = Default::default();
        let history = self.sim().history().len();
        let book = Runbook { actor, id, jobs, lines, skipped, processes, parts, watched, history };
        self.runbooks.push(book);
        format!("runbook start {} -c prod", file.display())
    }

    /// Returns the index of the runbook that a new line starts or continues.
    pub fn runbook_of(&self, line: &str) -> Option<usize> {
        match Vec::from_iter(line.split(' '))[..] {
            ["runbook", "start", ..] => self.runbooks.len().checked_sub(1),
            ["runbook", "continue", id, ..] => {
                self.runbooks.iter().position(|book| book.id.as_deref() == Some(id))
            }
            _ => None,
        }
    }

    /// Returns `true` for the process of a runbook whose step runs. That step must explain a wait.
    pub fn waits_for_its_step(&self, process: &Invocation) -> bool {
        process.runs_a_runbook()
            && process.has_begun()
            && self.running().any(|it| it.shares_runbook_with(process) && !it.runs_a_runbook())
    }

    /// Returns the position of the first step that has neither passed nor was skipped.
    pub fn current_step(&self, book: &Runbook) -> Option<usize> {
        book.jobs.iter().position(|job| {
            let mut runs = self.invocations.iter().filter(|it| it.job() == Some(job.as_str()));
            let is_skipped = book.skipped.iter().any(|name| name == job || name == "prod");
            !is_skipped && !runs.any(Invocation::has_passed)
        })
    }

    /// Takes in the new output of the runbooks' processes.
    pub fn follow_runbooks(&mut self) {
        for index in 0..self.invocations.len() {
            let process = &self.invocations[index];
            let Some(book) = process.runbook.filter(|_| process.runs_a_runbook()) else { continue };
            // A process that was refused prints no such line.
            let id = process.text.lines().find_map(|line| line.strip_prefix("runbook ")?.get(..8));
            let Some(id) = id.map(String::from) else { continue };
            if !self.runbooks[book].processes.contains(&index) {
                self.note_process(book, index, &id);
            }
            self.split_output(book, index, &id);
        }
        for book in 0..self.runbooks.len() {
            if self.runbooks[book].actor == Actor::Server {
                self.watch_current_step(book);
            }
            self.runbooks[book].history = self.sim().history().len();
        }
    }

    fn note_process(&mut self, book: usize, index: usize, id: &str) {
        let Runbook { actor, lines, .. } = &self.runbooks[book];
        let job = |step: &Value| step["job"].as_str().unwrap().to_owned();
        let jobs = match actor {
            Actor::Server => self.steps_on_server(id).iter().map(job).collect(),
            _ => (1..=lines.len()).map(|number| format!("{id}-{number}")).collect(),
        };
        let skipped = self.judge.jobs[index].value_of("--skip").map(String::from);
        let book = &mut self.runbooks[book];
        (book.id, book.jobs, book.watched) = (Some(id.into()), jobs, None);
        book.skipped.extend(skipped);
        book.processes.push(index);
    }

    /// Tells the judge that a step begins or goes on. Returns the line for which it stands.
    fn begin_step(&mut self, book: usize, position: usize) -> String {
        let Runbook { jobs, lines, history, .. } = &self.runbooks[book];
        let line = match self.judge.jobs.iter().any(|it| it.id.as_ref() == Some(&jobs[position])) {
            true => format!("continue {}", jobs[position]),
            false => lines[position].clone(),
        };
        self.judge.begin(&self.cluster.env.sim, &line);
        self.judge.jobs.last_mut().unwrap().began = *history;
        line
    }

    /// Gives each step its part of the output of a process without a server.
    fn split_output(&mut self, book: usize, process: usize, id: &str) {
        let Invocation { actor, code, ref text, .. } = self.invocations[process];
        let text = text.split(&format!("\nrunbook {id} (")).next().unwrap().to_owned();
        let pieces = Vec::from_iter(text.split(&format!("\nrunbook {id}, step ")).skip(1));
        for (number, piece) in pieces.iter().enumerate() {
            let Some(heading_end) = piece.find('\n') else { return };
            let mut own = self.runbooks[book].parts.iter().filter(|part| part.0 == process);
            let index = own.nth(number).map_or(self.invocations.len(), |part| part.1);
            if index == self.invocations.len() {
                let position = piece.split('/').next().unwrap().parse::<usize>().unwrap() - 1;
                let current = self.current_step(&self.runbooks[book]);
                self.report_disorder(book, position, disorder(position, current));
                let line = self.begin_step(book, position);
                self.invocations.push(Invocation::part_of(book, actor, &line));
                self.runbooks[book].parts.push((process, index));
            }
            if self.invocations[index].code.is_none() {
                // The process goes on to another step only after a success.
                let code = if number + 1 < pieces.len() { Some(0) } else { code };
                self.invocations[index].take_part(&piece[heading_end..], code);
                let is_overtaken = pieces[number + 1..].iter().any(|it| it.contains("Z job "));
                self.judge_output(index, is_overtaken);
            }
        }
    }

    fn watch_current_step(&mut self, book: usize) {
        let Some(position) = self.current_step(&self.runbooks[book]) else { return };
        let job = self.runbooks[book].jobs[position].clone();
        if self.runbooks[book].watched.replace(position) != Some(position)
            && self.running().all(|it| it.watched_job.as_ref() != Some(&job))
        {
            let line = self.begin_step(book, position);
            let watch = self.spawn_for(Actor::Server, &line, &format!("watch {job}"));
            (watch.runbook, watch.watched_job) = (Some(book), Some(job));
        }
    }

    /// Adds what a `watch` that has ended does not tell: the warnings from before its start, and
    /// whether the step was refused.
    pub fn complete_watch(&mut self, index: usize) {
        let watch = &self.invocations[index];
        let (Some(book), Some(job)) = (watch.runbook, watch.watched_job.clone()) else { return };
        let steps = self.steps_on_server(self.runbooks[book].id.as_ref().unwrap());
        if steps.iter().any(|step| step["job"] == job.as_str() && step["has_job"] == true) {
            let timeline = self.ask_server(&format!("show {job} --timeline"));
            let warnings = timeline.split_inclusive('\n').filter(|line| line.contains("warning"));
            self.invocations[index].text.insert_str(0, &(String::from_iter(warnings) + "\n"));
        } else {
            self.judge.jobs[index].id = None;
            let watch = &mut self.invocations[index];
            (watch.code, watch.watched_job) = (Some(3), None);
        }
    }

    /// Blocks, so that no other output is taken in meanwhile.
    fn ask_server(&self, line: &str) -> String {
        let output = self.cluster.command(Actor::Server, line).into_std().output().unwrap();
        assert!(output.status.success(), "`quorate {line}` has failed: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn steps_on_server(&self, id: &str) -> Vec<Value> {
        let shown = self.ask_server(&format!("runbook show {id} --output json"));
        let shown: Value = serde_json::from_str(&shown).unwrap();
        shown["runbook"]["clusters"][0]["steps"].as_array().unwrap().clone()
    }

    /// Judges the order of the steps on a server. Its reports may overtake a `watch`, so the
    /// cluster must be at rest.
    pub fn judge_reported_steps(&mut self) {
        for book in 0..self.runbooks.len() {
            let current = self.current_step(&self.runbooks[book]);
            for process in self.runbooks[book].processes.clone() {
                for (position, job) in self.runbooks[book].jobs.clone().iter().enumerate() {
                    let text = &self.invocations[process].text;
                    let why = reported_disorder(text, job, position, current);
                    self.report_disorder(book, position, why);
                }
            }
        }
    }

    fn report_disorder(&mut self, book: usize, position: usize, why: Option<&str>) {
        if let Some(why) = why {
            let text = format!("the step `{}` {why}", self.runbooks[book].lines[position]);
            self.judge.report(Harm::StepOutOfOrder, text);
        }
    }
}

const AGAIN: &str = "has begun again, although it had passed or was skipped";
const EARLY: &str = "has begun before an earlier step had passed or was skipped";

/// Returns the reason why a step may not begin while it is the turn of the step `current`.
fn disorder(position: usize, current: Option<usize>) -> Option<&'static str> {
    match current {
        Some(current) if current == position => None,
        Some(current) if current < position => Some(EARLY),
        _ => Some(AGAIN),
    }
}

/// Like [`disorder`], for the states of a job that a process has printed so far.
fn reported_disorder(
    text: &str,
    job: &str,
    position: usize,
    current: Option<usize>,
) -> Option<&'static str> {
    let states = Vec::from_iter(text.split(&format!(", job {job}): ")).skip(1));
    if states.iter().rev().skip(1).any(|state| state.starts_with("passed")) {
        return Some(AGAIN);
    }
    let has_begun = states.iter().any(|it| it.starts_with("running") || it.starts_with("passed"));
    disorder(position, current).filter(|why| has_begun && *why == EARLY)
}

#[test]
fn early_and_repeated_steps_are_reported() {
    let second_step = |current| disorder(1, current);
    let expected = [Some(EARLY), None, Some(AGAIN), Some(AGAIN)];
    assert_eq!([Some(0), Some(1), Some(2), None].map(second_step), expected);
    let reported = |states: [&str; 2], current| {
        let lines = states.map(|state| format!("prod step 2/2 (flush, job 2rx07kpi): {state}\n"));
        reported_disorder(&lines.concat(), "2rx07kpi", 1, current)
    };
    assert_eq!(reported(["running", "passed"], None), None);
    assert_eq!(reported(["running", "failed"], Some(0)), Some(EARLY));
    assert_eq!(reported(["passed", "running"], None), Some(AGAIN));
}
