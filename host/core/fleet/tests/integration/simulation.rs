//! Random requests, outcomes, crashes and clock changes in virtual time, checked against the
//! models.
use crate::{fixtures::*, queue_model::*, slot_model::ModelSchedule};
use quorate_fleet::{
    ContinueOptions, Fleet, Halt, JobReport, Limits, Needs, Overlap, Phase, Record, RefusalCause,
    Role, RunOutcome, ScheduleSpec, SlotOutcome, StopReason, Submission, Suspension, Task,
    TaskChange, TaskError, TaskRequest, TaskResult, Token, Verdict,
};
use quorate_schedule::Windows;
use quorate_spec::{ClusterSpec, SettingValue};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    panic::{AssertUnwindSafe, catch_unwind},
};

const CLUSTERS: [&str; 3] = ["a", "b", "c"];

/// Any combination of these windows and blackouts is open from 06:00 to 08:00.
const WINDOWS: [Option<Hours>; 5] = [None, None, None, Some((0, 12)), Some((6, 18))];
const BLACKOUTS: [Option<Hours>; 4] = [None, None, Some((8, 10)), Some((11, 14))];

fn window_texts(hours: Option<Hours>) -> Vec<String> {
    hours.iter().map(|(from, to)| format!("{from:02}:00-{to:02}:00 UTC")).collect()
}

fn request_of(task: &ModelTask, force: bool) -> TaskRequest {
    let command = if task.needs.is_disruptive { "restart" } else { "flush" };
    let between = window_texts(task.between);
    TaskRequest { between, stop_after: task.nodes_left, force, ..request(command) }
}

fn unapproved_by(caller: &Token, is_weakening: bool) -> Option<String> {
    (is_weakening && caller.role != Role::Admin).then(|| caller.name.clone())
}

struct Simulation<'a> {
    random: Random,
    fleet: Fleet,
    limits: Limits,
    journal: Vec<(u64, Record)>,
    /// A snapshot as JSON, and the number of records in it.
    snapshot: Option<(String, usize)>,
    /// All tasks, as the server's store has them.
    stored: BTreeMap<String, Task>,
    model: QueueModel,
    schedules: BTreeMap<String, ModelSchedule>,
    /// The wait reasons, states and slot outcomes that have occurred in any case.
    seen: &'a mut BTreeSet<&'static str>,
}

/// The server's side.
impl Simulation<'_> {
    fn write(&mut self, records: impl IntoIterator<Item = Record>) {
        let records = Vec::from_iter(records);
        self.stored.extend(self.fleet.tasks_after(&records, self.model.now));
        for record in records {
            self.fleet.apply(&record, self.model.now);
            self.journal.push((self.model.now, record));
        }
    }

    fn tick(&mut self) {
        let now = self.model.now;
        let records = self.fleet.tick(now, &self.limits);
        for (index, record) in records.iter().enumerate() {
            let Record::Slots { schedule: name, first, last, count, outcome, .. } = record else {
                continue;
            };
            let schedule = self.schedules.get_mut(name).unwrap();
            schedule.count((*first, *last, *count), now);
            self.seen.insert(outcome.parts().0);
            let is_later =
                |it: &Record| matches!(it, Record::Slots { schedule, .. } if schedule == name);
            if records[index + 1..].iter().any(is_later) {
                assert_eq!(*outcome, SlotOutcome::Missed);
                continue;
            }
            assert_eq!(*count, 1);
            schedule.check_outcome(*last, outcome, &self.model);
            if let SlotOutcome::Queued(id) = outcome {
                self.model.add(id, schedule.task.clone());
            }
        }
        for record in &records {
            if let Record::TaskChanged { task, change: TaskChange::ApprovalExpired, .. } = record {
                let asked = self.fleet.tasks_after(&records, now).remove(task).unwrap().approvals;
                self.model.task(task).unapproved_by =
                    asked.missing().map(|it| it.requested_by.clone());
            }
        }
        self.write(records);
        for cluster in &mut self.model.clusters {
            cluster.suspension.take_if(|it| it.until <= now);
        }
        for (name, schedule) in &self.schedules {
            schedule.check_nothing_is_due(now);
            let is_overdue = schedule.is_overdue(self.model.successes.get(name).copied(), now);
            assert_eq!(self.fleet.schedules[name].is_overdue, is_overdue);
            self.seen.extend(is_overdue.then_some("overdue"));
        }
    }

    /// Does what the server does once a second, and compares the result with the model.
    fn settle(&mut self) {
        self.tick();
        let records = self.fleet.advance_queues(self.model.now, &self.limits);
        let mut started = Vec::new();
        for record in &records {
            match record {
                Record::TaskChanged { task, change: TaskChange::Started, .. } => {
                    self.model.start(task);
                    started.push(task.clone());
                }
                Record::TaskChanged { task, change: TaskChange::Parking(_), .. } => {
                    assert!(self.model.should_park(task, false), "{task} is parked");
                    self.model.task(task).is_parking = true;
                }
                _ => panic!("unexpected {record:?}"),
            }
        }
        self.write(records);
        for cluster in &CLUSTERS[..self.model.clusters.len()] {
            for (task, verdict) in self.fleet.queue(cluster, self.model.now, &self.limits) {
                let id = &task.id;
                assert_eq!(*task, self.stored[id]);
                match (task.phase, verdict) {
                    (Phase::Waiting, Verdict::Wait(reason)) => {
                        self.model.check_wait(id, &reason);
                        self.seen.insert(reason.kind());
                    }
                    (Phase::Running, Verdict::Run | Verdict::Park(_)) => {
                        assert!(!self.model.should_park(id, started.contains(id)), "{id} runs");
                    }
                    (Phase::Blocked, Verdict::Blocked) => {}
                    other => panic!("{id} is {other:?}"),
                }
            }
        }
        self.compare_tasks();
    }

    fn compare_tasks(&mut self) {
        assert_eq!(self.stored.len(), self.model.tasks.len());
        for (task, model) in self.stored.values().zip(self.model.tasks.values()) {
            self.seen.insert(task.state().as_str());
            assert_eq!((task.phase, task.result), (model.phase(), model.result), "{task:?}");
            assert_eq!(self.fleet.tasks.contains_key(&task.id), task.phase != Phase::Ended);
            assert_eq!(task.is_stopping(), model.is_parking || model.halt.is_some(), "{task:?}");
            assert_eq!(task.runs, model.runs, "{task:?}");
            if model.result.is_none() {
                assert_eq!(task.options.stop_after, model.nodes_left, "{task:?}");
                assert_eq!(task.deferral.as_ref().map(|it| it.until), model.retry.map(|it| it.0));
            }
        }
    }

    fn crash(&mut self) {
        let (mut fleet, folded) = match &self.snapshot {
            Some((json, count)) => (serde_json::from_str::<Fleet>(json).unwrap(), *count),
            None => (Fleet::default(), 0),
        };
        fleet.restore();
        for (at, record) in &self.journal[folded..] {
            let json = serde_json::to_string(record).unwrap();
            fleet.apply(&serde_json::from_str(&json).unwrap(), *at);
        }
        assert_eq!(fleet, self.fleet);
        self.fleet = fleet;
        self.model.now += self.random.pick(&[0, 1_000, 20 * MINUTE, 5 * HOUR]);
        self.write(self.fleet.recover());
        for task in self.model.tasks.values_mut().filter(|it| it.is_running) {
            (task.is_running, task.is_interrupted) = (false, true);
            (task.failed_recoveries, task.is_given_up) = (0, false);
        }
    }

    fn begin_run(&mut self, id: &str) {
        let job = self.model.job_windows(&self.model.tasks[id]);
        let parse = |hours| window_texts(hours).iter().map(|it| it.parse().unwrap()).collect();
        let windows = Windows { between: parse(job.between), not_between: parse(job.blackout) };
        self.write([Record::task(&self.stored[id], TaskChange::JobWindows(windows))]);
        let task = self.model.task(id);
        (task.job, task.has_unfinished_run) = (Some(job), true);
    }

    fn finish_try(&mut self, id: &str, outcome: RunOutcome) {
        let now = self.model.now;
        self.model.finish_try(id, &outcome);
        self.write(self.fleet.finish_try(id, outcome, now));
        if self.model.tasks[id].is_interrupted {
            let until = self.stored[id].deferral.as_ref().unwrap().until;
            assert!((now + 2_000..=now + MINUTE).contains(&until));
            self.model.task(id).retry = Some((until, "retry"));
        }
    }

    fn advance_job(&mut self, id: &str) {
        use RefusalCause::{Invalid, Locked, Temporary};
        use StopReason::{Limit, Other, Requested};
        let task = self.model.tasks[id].clone();
        if !task.has_unfinished_run {
            // Refusals come in rows, so that the last retry is reached too.
            if self.random.below(10) < if task.retries > 0 { 8 } else { 3 } {
                let cause = self.random.pick(&[Temporary, Temporary, Temporary, Locked, Invalid]);
                return self.finish_try(id, RunOutcome::Refused(cause, TaskError::default()));
            }
            self.begin_run(id);
        }
        let is_stopping = task.is_parking || task.halt.is_some();
        // Failed recoveries and limited runs come in rows too.
        let choice = match self.random.one_in(2) {
            true if task.is_interrupted => 2,
            true if task.limited_runs > 0 => 7,
            _ => self.random.below(if is_stopping { 20 } else { 10 }),
        };
        let (result, stop_reason) = match choice {
            0 => return,
            1 => {
                let is_parkable = task.has_failed_node;
                self.model.task(id).has_failed_node = !is_parkable;
                let change = TaskChange::Parkable(is_parkable);
                return self.write([Record::task(&self.stored[id], change)]);
            }
            2 => {
                let run = self.random.pick(&[None, Some(task.runs + 1)]);
                return self.finish_try(id, RunOutcome::Interrupted(TaskError::default(), run));
            }
            3 | 4 => (TaskResult::Done, Other),
            5 => (TaskResult::Failed, self.random.pick(&[Other, Requested, Limit])),
            6 => (TaskResult::Stopped, Other),
            7 | 8 => (TaskResult::Stopped, Limit),
            _ => (TaskResult::Stopped, Requested),
        };
        let report = JobReport {
            runs: task.runs + 1,
            result,
            is_partial: false,
            has_skipped_nodes: false,
            holds_back_followers: false,
            findings: None,
            stop_reason,
            starts: self.random.below(u64::from(task.nodes_left.unwrap_or(5)) + 1) as u32,
            is_parkable: !task.has_failed_node && !self.random.one_in(8),
            holds_queue: result != TaskResult::Done && self.random.one_in(2),
        };
        self.finish_try(id, RunOutcome::Ended(report));
    }
}

/// The operators' side.
impl Simulation<'_> {
    fn any_caller(&mut self) -> Token {
        let callers = [("one", Role::Operator), ("two", Role::Operator), ("admin", Role::Admin)];
        let (name, role) = self.random.pick(&callers);
        token(name, role)
    }

    fn any_cluster(&mut self) -> usize {
        self.random.below(self.model.clusters.len() as u64) as usize
    }

    fn ids(&self, is_wanted: impl Fn(&ModelTask) -> bool) -> Vec<String> {
        self.model.tasks.iter().filter(|it| is_wanted(it.1)).map(|it| it.0.clone()).collect()
    }

    /// Calls `act` with a random one of the wanted tasks, if there is one.
    fn with_task(&mut self, is_wanted: impl Fn(&ModelTask) -> bool, act: fn(&mut Self, &str)) {
        let ids = self.ids(is_wanted);
        if !ids.is_empty() {
            let id = self.random.pick(&ids);
            act(self, &id);
        }
    }

    fn new_task(&mut self) -> ModelTask {
        let unnoticed = Needs { affects_clients: false, ..DISRUPTIVE };
        ModelTask {
            cluster: self.any_cluster(),
            needs: self.random.pick(&[DISRUPTIVE, DISRUPTIVE, DISRUPTIVE, unnoticed, LIGHT]),
            between: self.random.pick(&WINDOWS).filter(|_| self.random.one_in(2)),
            nodes_left: self.random.pick(&[None, None, Some(1), Some(4)]),
            ..ModelTask::default()
        }
    }

    fn replaces_saved_window(&self, task: &ModelTask) -> bool {
        task.between.is_some() && self.model.clusters[task.cluster].windows.between.is_some()
    }

    fn submit(&mut self, task: &ModelTask) {
        let (caller, force) = (self.any_caller(), self.random.one_in(6));
        let (count, fails_fast) = (self.model.clusters.len(), self.random.one_in(6));
        let targets = 0..if self.random.one_in(4) { count } else { 1 };
        let targets = Vec::from_iter(targets.map(|offset| (task.cluster + offset) % count));
        let clusters = targets.iter().map(|it| (CLUSTERS[*it].to_owned(), task.needs)).collect();
        let request = request_of(task, force);
        let submission =
            Submission { request, clusters, risks: Vec::new(), fails_fast, plan_digest: None };
        let tasks = self.fleet.submit(&caller, submission, self.model.now).unwrap();
        for (new, cluster) in tasks.iter().zip(targets) {
            let follows = cluster != task.cluster && task.needs.affects_clients;
            let canary = follows.then(|| tasks[0].id.clone());
            let mut model = ModelTask { cluster, canary, fails_fast, ..task.clone() };
            model.unapproved_by =
                unapproved_by(&caller, force || self.replaces_saved_window(&model));
            self.model.add(&new.id, model);
        }
        self.write(tasks.into_iter().map(queued));
    }

    fn approve(&mut self, id: &str) {
        let (caller, task) = (self.any_caller(), self.model.task(id));
        let is_other = task.unapproved_by.as_ref().is_some_and(|by| *by != caller.name);
        let stored = &self.stored[id];
        let record = self.fleet.approve(&caller, stored, Some(stored.approvals.revision())).ok();
        assert_eq!(record.is_some(), is_other && task.result.is_none());
        task.unapproved_by.take_if(|_| record.is_some());
        self.write(record);
    }

    fn move_to_front(&mut self, id: &str) {
        let task = self.model.task(id);
        let record = self.fleet.move_to_front(&admin(), &self.stored[id]).ok();
        assert_eq!(record.is_some(), task.phase() == Phase::Waiting);
        if record.is_some() {
            (task.front, task.retry, task.canary) =
                (Some(-(self.journal.len() as i64)), None, None);
        }
        self.write(record);
    }

    fn halt(&mut self, id: &str, halt: Halt) {
        let task = self.model.task(id);
        let records = self.fleet.halt(&admin(), &self.stored[id], (halt, String::new()));
        let is_open = matches!(task.result, Some(TaskResult::Failed | TaskResult::Stopped))
            || task.phase() == Phase::Blocked;
        assert_eq!(records.is_ok(), task.result.is_none() || is_open && halt == Halt::Cancel);
        let Ok(records) = records else { return };
        if task.is_running || task.is_interrupted {
            (task.halt, task.retry) = (task.halt.max(Some(halt)), None);
            task.is_given_up |= task.failed_recoveries > 0;
        } else {
            self.model.end(id, halt_result(halt));
        }
        self.write(records);
    }

    fn continue_task(&mut self, id: &str) {
        let caller = self.any_caller();
        let (reopen, allow_long_down) = (self.random.one_in(2), self.random.one_in(6));
        let stop_after = self.random.pick(&[None, None, Some(3)]);
        let options = ContinueOptions { stop_after, reopen, allow_long_down, ..Default::default() };
        let replaces_window = self.replaces_saved_window(&self.model.tasks[id]);
        let (task, stored) = (self.model.task(id), &self.stored[id]);
        let passes_limit = match (stored.request.stop_after, stored.options.stop_after) {
            (Some(first), Some(last)) => stored.has_job || stop_after.unwrap_or(first) > last,
            _ => false,
        };
        let has_failed = stored.has_job && task.result == Some(TaskResult::Failed);
        let has_lost_approval = (stored.request.force || replaces_window)
            && (task.result == Some(TaskResult::Cancelled) || passes_limit || has_failed);
        let continued = self.fleet.continue_task(&caller, stored, options).ok();
        let is_allowed = match task.result {
            None | Some(TaskResult::Done) => false,
            Some(result) => reopen || result != TaskResult::Cancelled,
        };
        assert_eq!(continued.is_some(), is_allowed);
        if is_allowed {
            (task.result, task.front, task.retries, task.fails_fast) = (None, None, 0, false);
            let first_limit = stored.request.stop_after.filter(|_| task.job.is_none());
            task.nodes_left = stop_after.or(first_limit);
            let is_weakening = allow_long_down || has_lost_approval || task.unapproved_by.is_some();
            task.unapproved_by = unapproved_by(&caller, is_weakening);
        }
        self.write(continued.map(queued));
    }

    fn save_cluster(&mut self, index: usize) {
        let (between, blackout) = (self.random.pick(&WINDOWS), self.random.pick(&BLACKOUTS));
        self.model.clusters[index].windows = ModelWindows { between, blackout };
        let mut spec = ClusterSpec::default();
        for (key, hours) in [("between", between), ("not-between", blackout)] {
            let value = hours.map(|_| SettingValue::List(window_texts(hours)));
            spec.settings.extend(value.map(|value| (key.to_owned(), value)));
        }
        let (cluster, version) = (CLUSTERS[index].into(), self.fleet.next_version());
        self.write([Record::ClusterSaved { cluster, spec, version }]);
    }

    fn toggle_suspension(&mut self) {
        let (index, since) = (self.any_cluster(), self.model.now);
        let cluster = CLUSTERS[index].to_owned();
        if self.model.clusters[index].suspension.take().is_some() {
            return self.write([Record::SuspensionEnded { cluster }]);
        }
        let until = since + self.random.pick(&[MINUTE, 30 * MINUTE, 4 * HOUR]);
        let (allows_light_tasks, let_finish) = (self.random.one_in(2), self.random.one_in(3));
        self.model.clusters[index].suspension =
            Some(ModelSuspension { since, until, allows_light_tasks, let_finish });
        let allow = allows_light_tasks.then(|| "flush".to_owned()).into_iter().collect();
        let (reason, by) = (String::new(), String::new());
        let suspension = Suspension { reason, by, since, until, allow, let_finish };
        self.write([Record::Suspended { cluster, suspension }]);
    }

    fn save_schedule(&mut self, name: String) {
        let (now, old) = (self.model.now, self.schedules.get(&name).cloned());
        let mut task = ModelTask { schedule: Some(name.clone()), ..self.new_task() };
        if let Some(old) = &old {
            (task.cluster, task.needs) = (old.task.cluster, old.task.needs);
        }
        let timings = [("@every 10m", 10), ("@every 47m", 47), ("*/30 * * * *", 30)];
        let (cron, minutes) = self.random.pick(&timings);
        let new = ModelSchedule {
            task,
            period: minutes * MINUTE,
            is_aligned: !cron.starts_with('@'),
            jitter: self.random.pick(&[0, 0, 10 * MINUTE]),
            grace: self.random.pick(&[2 * MINUTE, HOUR]),
            deadline: self.random.pick(&[None, Some(20 * MINUTE), Some(3 * HOUR)]),
            overlap: self.random.pick(&[Overlap::Queue, Overlap::Queue, Overlap::Skip]),
            is_paused: self.random.one_in(6),
            is_forced: self.random.one_in(4),
            created_at: old.as_ref().map_or(now, |old| old.created_at),
            counted_until: match &old {
                Some(old) if old.period == minutes * MINUTE => old.counted_until,
                Some(old) => old.counted_until.max(now),
                None => now,
            },
        };
        let text = |ms: u64| format!("{}m", ms / MINUTE);
        let spec = ScheduleSpec {
            cluster: CLUSTERS[new.task.cluster].into(),
            request: request_of(&new.task, new.is_forced),
            grace: (new.grace != HOUR).then(|| text(new.grace)),
            overlap: new.overlap,
            jitter: (new.jitter > 0).then(|| text(new.jitter)),
            deadline: new.deadline.map(text),
            paused: new.is_paused,
            ..backup_schedule(cron)
        };
        let saved = self.fleet.save_schedule(&admin(), &name, (spec, new.task.needs, None), now);
        self.write([saved.unwrap()]);
        self.schedules.insert(name, new);
    }

    fn run_schedule(&mut self, name: &str) {
        let (caller, schedule) = (self.any_caller(), &self.schedules[name]);
        let task = self.fleet.run_schedule(&caller, name, self.model.now).ok();
        let waits = |(_, it): (_, &ModelTask)| it.job.is_none() && it.result.is_none();
        assert_eq!(task.is_none(), schedule.tasks(&self.model).any(waits));
        let Some(task) = task else { return };
        let is_weakening = schedule.is_forced || self.replaces_saved_window(&schedule.task);
        let unapproved_by = unapproved_by(&caller, is_weakening);
        self.model.add(&task.id, ModelTask { unapproved_by, ..schedule.task.clone() });
        self.write([queued(task)]);
    }

    fn remove_schedule(&mut self, schedule: String) {
        let cluster = CLUSTERS[self.schedules.remove(&schedule).unwrap().task.cluster].into();
        self.write([Record::ScheduleRemoved { schedule, cluster }]);
    }

    fn change_schedules(&mut self) {
        let names = Vec::from_iter(self.schedules.keys().cloned());
        if names.is_empty() || self.random.one_in(5) {
            return self.save_schedule(format!("s{}", self.journal.len()));
        }
        let name = self.random.pick(&names);
        match self.random.below(6) {
            0 => self.remove_schedule(name),
            1 | 2 => self.run_schedule(&name),
            _ => self.save_schedule(name),
        }
    }

    fn step(&mut self) {
        let is_unfinished = |it: &ModelTask| it.phase() != Phase::Ended;
        match self.random.below(100) {
            0..15 => {
                let task = self.new_task();
                let count = if task.needs == LIGHT { self.random.pick(&[1, 1, 5]) } else { 1 };
                (0..count).for_each(|_| self.submit(&task));
            }
            15..47 => self.with_task(|it| it.is_running, Self::advance_job),
            47..50 => self.with_task(|it| it.unapproved_by.is_some(), Self::approve),
            50..54 => self.with_task(is_unfinished, Self::move_to_front),
            54..57 => self.with_task(is_unfinished, |it, id| it.halt(id, Halt::Stop)),
            57..60 => self.with_task(|_| true, |it, id| it.halt(id, Halt::Cancel)),
            60..65 => self.with_task(|it| !it.is_running, Self::continue_task),
            65..69 => self.toggle_suspension(),
            69..71 => {
                let cluster = self.any_cluster();
                self.save_cluster(cluster);
            }
            71..76 => self.change_schedules(),
            76..78 => {
                let json = serde_json::to_string(&self.fleet).unwrap();
                self.snapshot = Some((json, self.journal.len()));
            }
            78..81 => self.crash(),
            81..83 => self.model.now -= self.random.pick(&[1, 30_000, 2 * HOUR]),
            // The last millisecond of a delay, or the first one after it.
            83..88 => self.with_task(
                |it| it.retry.is_some(),
                |it, id| it.model.now = it.model.tasks[id].retry.unwrap().0 - it.random.below(2),
            ),
            88..91 => self.model.now += 30 * MINUTE - self.model.now % (30 * MINUTE),
            _ => self.model.now += self.random.pick(&[1_000, MINUTE, 16 * MINUTE, 2 * HOUR]),
        }
    }

    /// Removes all obstacles, and checks that every task ends.
    fn drain(&mut self) {
        while let Some(name) = self.schedules.keys().next() {
            self.remove_schedule(name.clone());
        }
        self.model.now += 7 * DAY + 6 * HOUR - self.model.now % DAY;
        self.tick();
        for id in self.ids(|it| it.unapproved_by.is_some() && it.result.is_none()) {
            let revision = Some(self.stored[&id].approvals.revision());
            self.write([self.fleet.approve(&admin(), &self.stored[&id], revision).unwrap()]);
            self.model.task(&id).unapproved_by = None;
        }
        for id in self.ids(|it| it.phase() == Phase::Blocked) {
            self.halt(&id, Halt::Cancel);
        }
        self.settle();
        while !self.fleet.tasks.is_empty() {
            let running = self.ids(|it| it.is_running);
            assert!(!running.is_empty(), "stuck: {:?}", self.fleet.tasks);
            running.iter().for_each(|id| {
                self.finish_try(id, RunOutcome::Ended(JobReport { starts: 0, ..DONE }));
            });
            self.settle();
        }
    }
}

fn run_case(seed: u64, seen: &mut BTreeSet<&'static str>) {
    let mut random = Random(seed);
    let (max_running, now) = (random.pick(&[1, 3, 64, 64]), START + random.below(DAY));
    let (clusters, steps) = (1 + random.below(3) as usize, 10 + random.below(50));
    let mut simulation = Simulation {
        random,
        fleet: Fleet::default(),
        limits: Limits { max_running, ..LIMITS },
        journal: Vec::new(),
        snapshot: None,
        stored: BTreeMap::new(),
        model: QueueModel { now, max_running, ..QueueModel::default() },
        schedules: BTreeMap::new(),
        seen,
    };
    for index in 0..clusters {
        simulation.model.clusters.push(ModelCluster::default());
        simulation.save_cluster(index);
    }
    for _ in 0..steps {
        simulation.step();
        simulation.settle();
    }
    simulation.drain();
}

fn run_cases(seeds: Range<u64>) {
    let mut seen = BTreeSet::new();
    for seed in seeds {
        let outcome = catch_unwind(AssertUnwindSafe(|| run_case(seed, &mut seen)));
        assert!(outcome.is_ok(), "the case with seed {seed} failed");
    }
    let reasons = "approval canary suspended window cluster-lock retry behind cluster-busy \
                   server-busy coalesced overlapped missed paused overdue";
    for word in reasons.split(' ').chain(quorate_fleet::TASK_STATES) {
        assert!(seen.contains(word), "no case reached {word}");
    }
}

#[test]
fn random_cases_follow_the_model() {
    run_cases(0..1_000);
}

#[test]
#[ignore = "takes about 25 minutes without optimisation"]
fn hundred_thousand_cases_follow_the_model() {
    run_cases(quorate_fixtures::test_seeds(100_000));
}
