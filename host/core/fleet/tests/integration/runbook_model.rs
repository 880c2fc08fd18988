//! Random runbooks, outcomes, crashes and requests of operators, beside scheduled repairs. The
//! model keeps its own account of each step, and never asks the fleet whose turn it is.
use crate::fixtures::*;
use quorate_fleet::{
    ContinueOptions, Fleet, Halt, JobFindings, JobReport, Needs, Phase, Record, RefusalCause,
    RunOutcome, ScheduleSpec, Task, TaskChange, TaskError, TaskResult, Verdict, WaitReason,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    panic::{AssertUnwindSafe, catch_unwind},
};

const CLUSTERS: [&str; 4] = ["a", "b", "c", "d"];
const COMMANDS: [(&str, Needs); 3] = [("upgrade", DISRUPTIVE), ("wait", LIGHT), ("backup", BACKUP)];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    Waits,
    Runs,
    /// It has ended without passing.
    Holds,
    Passed,
    /// It was skipped or cancelled.
    Dropped,
}

#[derive(Debug)]
struct ModelStep {
    runbook: String,
    parallel: usize,
    cluster: String,
    group: u32,
    progress: Progress,
    has_begun: bool,
}

impl ModelStep {
    fn is_open(&self) -> bool {
        !matches!(self.progress, Progress::Passed | Progress::Dropped)
    }
}

struct Case<'a> {
    random: Random,
    now: u64,
    fleet: Fleet,
    journal: Vec<(u64, Record)>,
    /// All tasks, as the server's store has them.
    stored: BTreeMap<String, Task>,
    steps: BTreeMap<String, ModelStep>,
    seen: &'a mut BTreeSet<&'static str>,
}

impl Case<'_> {
    fn write(&mut self, records: impl IntoIterator<Item = Record>) {
        let records = Vec::from_iter(records);
        self.stored.extend(self.fleet.tasks_after(&records, self.now));
        for record in records {
            self.fleet.apply(&record, self.now);
            self.journal.push((self.now, record));
        }
    }

    /// Returns the rule that forbids a step to begin, if one does.
    fn obstacle(&self, id: &str) -> Option<&'static str> {
        let own = &self.steps[id];
        let all = || self.steps.iter().filter(|(_, step)| step.runbook == own.runbook);
        let open = || all().filter(|(_, step)| step.is_open());
        let begun = all().filter(|(_, step)| step.has_begun).map(|(_, step)| &step.cluster);
        let under_way = BTreeSet::from_iter(
            begun.filter(|cluster| open().any(|(_, step)| step.cluster == **cluster)),
        );
        if open().any(|(other, step)| step.cluster == own.cluster && other.as_str() < id) {
            Some("earlier step")
        } else if open().any(|(_, step)| step.group < own.group) {
            Some("earlier group")
        } else if under_way.contains(&own.cluster) {
            None
        } else if open().any(|(_, step)| step.progress == Progress::Holds) {
            Some("held")
        } else {
            (under_way.len() >= own.parallel).then_some("parallel")
        }
    }

    fn note_start(&mut self, id: &str) {
        let task = &self.stored[id];
        let Some(step) = self.steps.get(id) else {
            let mut running = self.fleet.tasks.values().filter(|it| it.phase == Phase::Running);
            let beside =
                running.any(|it| it.cluster == task.cluster && it.request.command == "wait");
            return self.seen.extend(beside.then_some("repair during a wait"));
        };
        if step.progress == Progress::Dropped {
            return assert!(task.has_job || task.halt.is_some(), "{id} begins although dropped");
        }
        assert_eq!((step.progress, self.obstacle(id)), (Progress::Waits, None), "{id} begins");
        let step = self.steps.get_mut(id).unwrap();
        (step.progress, step.has_begun) = (Progress::Runs, true);
    }

    fn settle(&mut self) {
        self.write(self.fleet.tick(self.now, &LIMITS));
        while let records @ [_, ..] = &self.fleet.advance_queues(self.now, &LIMITS)[..] {
            for record in records {
                if let Record::TaskChanged { task, change: TaskChange::Started, .. } = record {
                    self.note_start(task);
                }
            }
            self.write(records.to_vec());
        }
        for (task, verdict) in self.fleet.all_queues(self.now) {
            assert_eq!(*task, self.stored[&task.id]);
            let is_open = self.steps.get(&task.id).is_some_and(ModelStep::is_open);
            let obstacle =
                (is_open && task.phase == Phase::Waiting).then(|| self.obstacle(&task.id));
            let waits = matches!(verdict, Verdict::Wait(WaitReason::Runbook(_)));
            assert_eq!(waits, obstacle.flatten().is_some(), "{}: {verdict:?}", task.id);
            self.seen.extend(obstacle.flatten());
            if let Verdict::Wait(WaitReason::Behind(other) | WaitReason::BlockedBy(other)) = verdict
                && task.schedule.is_some()
            {
                let other = &self.fleet.tasks[other];
                let is_at_work = other.phase == Phase::Running || other.holds_queue;
                assert!(
                    other.step.is_none() || is_at_work || other.deferral.is_some(),
                    "{other:?}"
                );
            }
        }
        for (id, step) in &self.steps {
            let task = &self.stored[id];
            assert_eq!(task.open_step().is_some(), step.is_open(), "{task:?}");
            assert_eq!(self.fleet.tasks.contains_key(id), task.phase != Phase::Ended);
            let holds = step.is_open() && task.phase == Phase::Blocked;
            assert_eq!(holds, step.progress == Progress::Holds, "{task:?}");
        }
    }

    fn set_progress(&mut self, id: &str, progress: Progress) {
        let step = self.steps.get_mut(id).filter(|step| step.is_open());
        step.into_iter().for_each(|step| step.progress = progress);
    }

    fn drop_steps(&mut self, is_dropped: impl Fn(&str, &ModelStep) -> bool) {
        let open =
            self.steps.iter_mut().filter(|(id, step)| step.is_open() && is_dropped(id, step));
        open.for_each(|(_, step)| step.progress = Progress::Dropped);
    }

    fn start_runbook(&mut self) {
        let lines = Vec::from_iter((0..=self.random.below(3)).map(|_| self.random.pick(&COMMANDS)));
        let (mut clusters, mut group) = (Vec::new(), 1);
        for name in &CLUSTERS[self.random.below(3) as usize..] {
            clusters.push((*name, group));
            group += u32::from(self.random.one_in(3));
        }
        let (mut book, parallel) = (runbook(&lines, &clusters), 1 + self.random.below(2) as usize);
        (book.parallel, book.name) = (parallel as u32, self.steps.len().to_string());
        let tasks = self.fleet.submit_runbook(&admin(), book, self.now).unwrap();
        let places = clusters.iter().flat_map(|place| std::iter::repeat_n(place, lines.len()));
        for (task, (cluster, group)) in tasks.iter().zip(places) {
            let (runbook, cluster) = (task.step.clone().unwrap().runbook, (*cluster).to_owned());
            let (group, progress) = (*group, Progress::Waits);
            let step = ModelStep { runbook, parallel, cluster, group, progress, has_begun: false };
            assert!(self.steps.insert(task.id.clone(), step).is_none());
        }
        self.write(tasks.into_iter().map(queued));
    }

    fn end_run(&mut self, task: &Task, choice: u64) {
        let ended = |report| RunOutcome::Ended(JobReport { runs: task.runs + 1, ..report });
        let findings = Some(JobFindings { count: 1, texts: Vec::new() });
        let holds_queue = self.random.one_in(2);
        let outcome = match choice {
            0 => ended(JobReport { result: TaskResult::Failed, holds_queue, ..DONE }),
            1 => ended(JobReport { result: TaskResult::Stopped, holds_queue, ..DONE }),
            2 => ended(JobReport { findings, ..DONE }),
            3 => ended(JobReport { has_skipped_nodes: true, holds_queue, ..DONE }),
            4 => ended(JobReport { is_partial: true, ..DONE }),
            5 => RunOutcome::Refused(RefusalCause::Invalid, TaskError::default()),
            _ => ended(DONE),
        };
        self.write(self.fleet.finish_try(&task.id, outcome, self.now));
        self.set_progress(&task.id, if choice > 5 { Progress::Passed } else { Progress::Holds });
    }

    fn crash(&mut self) {
        let mut fleet = Fleet::default();
        for (at, record) in &self.journal {
            fleet.apply(&from_json(serde_json::json!(record)), *at);
        }
        assert_eq!(fleet, self.fleet);
        self.write(fleet.recover());
        let running = self.steps.values_mut().filter(|step| step.progress == Progress::Runs);
        running.for_each(|step| step.progress = Progress::Waits);
    }

    /// Makes a random request about a step. A refusal changes nothing in the model.
    fn request(&mut self, task: &Task) -> Option<()> {
        let (id, runbook) = (&task.id, task.step.as_ref()?.runbook.clone());
        let (fleet, is_open, caller) = (&self.fleet, self.steps[id].is_open(), &admin());
        let in_runbook = |_: &str, step: &ModelStep| step.runbook == runbook;
        match self.random.below(14) {
            0..3 => self.write(fleet.move_to_front(caller, task)),
            3 => {
                self.write(fleet.halt(caller, task, (Halt::Stop, String::new())).ok()?);
                if task.phase == Phase::Waiting {
                    self.set_progress(id, Progress::Holds);
                }
            }
            4 if self.random.one_in(3) => {
                self.write(fleet.halt(caller, task, (Halt::Cancel, String::new())).ok()?);
                self.drop_steps(|id, step| is_open && in_runbook(id, step));
            }
            5 if self.random.one_in(3) => {
                self.write(fleet.cancel_runbook(caller, &runbook).ok()?);
                self.drop_steps(in_runbook);
                self.seen.insert("cancel");
            }
            6 | 7 => {
                self.write(fleet.skip_steps(caller, &runbook, std::slice::from_ref(id)).ok()?);
                self.drop_steps(|other, _| other == id);
                self.seen.insert("skip");
            }
            8 => {
                let names = std::slice::from_ref(&task.cluster);
                self.write(fleet.skip_steps(caller, &runbook, names).ok()?);
                self.drop_steps(|id, step| in_runbook(id, step) && step.cluster == task.cluster);
            }
            9..12 => {
                let options = ContinueOptions { reopen: true, ..Default::default() };
                self.write([queued(fleet.continue_task(caller, task, options).ok()?)]);
                self.set_progress(id, Progress::Waits);
            }
            _ => {
                for task in
                    fleet.continue_runbook(caller, &runbook, std::slice::from_ref(id)).ok()?
                {
                    self.set_progress(&task.id, Progress::Waits);
                    self.write([queued(task)]);
                }
            }
        }
        Some(())
    }

    fn pick_task(&mut self, is_wanted: impl Fn(&Task) -> bool) -> Option<Task> {
        let tasks = Vec::from_iter(self.stored.values().filter(|task| is_wanted(task)));
        (!tasks.is_empty()).then(|| self.random.pick(&tasks).clone())
    }

    fn act(&mut self) -> Option<()> {
        match self.random.below(40) {
            0 => self.start_runbook(),
            1 => self.crash(),
            2 | 3 => self.now += HOUR,
            4..14 => {
                self.pick_task(|task| task.step.is_some()).map(|task| self.request(&task))??
            }
            14..20 => {
                let task = self.pick_task(|task| task.phase == Phase::Blocked)?;
                self.request(&task)?;
            }
            _ => {
                let task = self.pick_task(|task| task.phase == Phase::Running)?;
                let choice = if task.step.is_some() { self.random.below(24) } else { 6 };
                self.end_run(&task, choice);
            }
        }
        Some(())
    }

    /// Accepts whatever holds a runbook, and checks that all steps then end.
    fn drain(&mut self) {
        while self.steps.values().any(ModelStep::is_open) {
            let task = self.pick_task(|task| matches!(task.phase, Phase::Running | Phase::Blocked));
            let task = task.expect("open steps wait for nothing");
            match (task.phase, task.open_step()) {
                (Phase::Running, _) => self.end_run(&task, 6),
                (_, None) => {
                    self.write(
                        self.fleet.halt(&admin(), &task, (Halt::Cancel, "".into())).unwrap(),
                    );
                }
                (_, Some(step)) if task.started_at.is_some() => {
                    let names = std::slice::from_ref(&task.id);
                    self.write(self.fleet.skip_steps(&admin(), &step.runbook, names).unwrap());
                    self.drop_steps(|id, _| id == task.id);
                }
                (_, Some(step)) => {
                    for task in self.fleet.continue_runbook(&admin(), &step.runbook, &[]).unwrap() {
                        self.set_progress(&task.id, Progress::Waits);
                        self.write([queued(task)]);
                    }
                }
            }
            self.settle();
        }
    }
}

fn run_case(seed: u64, seen: &mut BTreeSet<&'static str>) {
    let (fleet, journal, stored, steps) = Default::default();
    let mut case = Case { random: Random(seed), now: START, fleet, journal, stored, steps, seen };
    for name in CLUSTERS {
        let (spec, version) = (cluster_spec(serde_json::json!({})), case.fleet.next_version());
        case.write([Record::ClusterSaved { cluster: name.into(), spec, version }]);
        let (cluster, request) = (name.into(), request("repair"));
        let spec = ScheduleSpec { cluster, request, ..backup_schedule("@every 1h") };
        case.write([case
            .fleet
            .save_schedule(&admin(), name, (spec, REPAIR, None), START)
            .unwrap()]);
    }
    case.start_runbook();
    for _ in 0..60 {
        case.settle();
        case.act();
    }
    case.settle();
    case.drain();
}

#[test]
fn no_step_begins_twice_or_out_of_order() {
    let mut seen = BTreeSet::new();
    for seed in 0..500 {
        let outcome = catch_unwind(AssertUnwindSafe(|| run_case(seed, &mut seen)));
        assert!(outcome.is_ok(), "the case with seed {seed} failed");
    }
    let expected = "cancel,earlier group,earlier step,held,parallel,repair during a wait,skip";
    assert_eq!(Vec::from_iter(seen).join(","), expected);
}
