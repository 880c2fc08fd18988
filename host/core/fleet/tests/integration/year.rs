//! A fleet that is left alone, in virtual time: nightly backups, weekly repairs that take days,
//! and one fault after another.
//!
//! The fleet, the histories and their judgement are the product's. This file stands in for the
//! server's loops, its disk and the jobs. All events fall on full hours.
use crate::{
    fixtures::*,
    year_oracle::{Alarms, GC_GRACE, Oracle, SEGMENTS, Work},
};
use quorate_contract::{RepairedRanges, TokenSpan};
use quorate_fixtures::ClusterFixture;
use quorate_fleet::{
    Fleet, JobReport, Limits, Phase, Record, RepairAlarm, RunOutcome, ScheduleSpec, TaskResult,
    is_from_the_future,
};
use quorate_journal::coverage::{
    ClusterHistory, CompleteBackup, JobStores, KeyspaceRepairs, TableSchema,
};
use quorate_ring::Partitioner;
use quorate_schedule::JobId;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// The clock is off by some days. It is set while the server runs, or during restarts.
    Clock { days: i64, restarts: bool },
    /// The jobs of every third cluster fail.
    FailingJobs,
    /// Nothing can be written, so jobs wait too.
    FullDisk,
}

/// The faults in their order, with the hours that each lasts.
const FAULTS: [(Fault, u64); 6] = [
    (Fault::Clock { days: 30, restarts: true }, 30),
    (Fault::FailingJobs, 8 * 24),
    (Fault::Clock { days: -3, restarts: false }, 44),
    (Fault::FullDisk, 60),
    (Fault::Clock { days: 6, restarts: false }, 50),
    (Fault::Clock { days: -20_000, restarts: true }, 5),
];

struct Job {
    cluster: usize,
    is_repair: bool,
    hours_done: usize,
    /// The true times of the backup, or of the current segment.
    work: Work,
    /// The error of its clock, which it keeps until the server restarts.
    offset_ms: i64,
    /// The start of `work` by that clock.
    stamp: u64,
}

struct World {
    /// The true time.
    now: u64,
    fault: Option<Fault>,
    /// The error of the server's time.
    offset_ms: i64,
    /// The true time since which the server has ignored its machine's clock.
    doubted_since: Option<u64>,
    fleet: Fleet,
    limits: Limits,
    snapshot: String,
    after_snapshot: Vec<(Record, u64)>,
    is_stalled: bool,
    histories: Vec<(ClusterHistory, KeyspaceRepairs)>,
    jobs: BTreeMap<String, Job>,
    oracle: Oracle,
    records: usize,
    ended_jobs: usize,
    most_repairs: usize,
}

fn new_history() -> ClusterHistory {
    let topology = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
    let table = TableSchema {
        keyspace: "shop".into(),
        name: "orders".into(),
        id: String::new(),
        gc_grace_s: GC_GRACE / 1000,
        compaction: String::new(),
    };
    let mut history = ClusterHistory::default();
    history.set_schema(&topology, Ok(&[table]), START);
    history
}

fn repaired(segment: usize, began_ms: u64) -> RepairedRanges {
    let (start, end) = (segment.to_string(), ((segment + 1) % SEGMENTS).to_string());
    let ranges = vec![TokenSpan { start, end }];
    RepairedRanges { keyspace: "shop".into(), began_ms, ranges, ..RepairedRanges::default() }
}

impl World {
    fn new(clusters: usize, max_running: usize) -> Self {
        let names = Vec::from_iter((0..clusters).map(|index| format!("c{index}")));
        let mut fleet = fleet_of(&Vec::from_iter(names.iter().map(String::as_str)));
        for name in &names {
            // As a released version has saved them: without roles.
            for (command, cron, needs) in
                [("backup", "0 2 * * *", LIGHT), ("repair", "0 1 * * SAT", DISRUPTIVE)]
            {
                let (cluster, request) = (name.clone(), request(command));
                let new = (ScheduleSpec { cluster, request, ..backup_schedule(cron) }, needs, None);
                let saved = fleet.save_schedule(&admin(), &format!("{name}-{command}"), new, START);
                fleet.apply(&saved.unwrap(), START);
            }
        }
        Self {
            now: START,
            fault: None,
            offset_ms: 0,
            doubted_since: None,
            snapshot: serde_json::to_string(&fleet).unwrap(),
            fleet,
            limits: Limits { max_running, ..LIMITS },
            after_snapshot: Vec::new(),
            is_stalled: false,
            histories: vec![(new_history(), KeyspaceRepairs::default()); clusters],
            jobs: BTreeMap::new(),
            oracle: Oracle::new(clusters),
            records: 0,
            ended_jobs: 0,
            most_repairs: 0,
        }
    }

    /// Does the work of the clock's monitor.
    fn follow_clock(&mut self, expected: Option<u64>) {
        let days = if let Some(Fault::Clock { days, .. }) = self.fault { days } else { 0 };
        self.offset_ms = days * DAY as i64;
        let since = self.doubted_since.take().filter(|_| expected.is_some()).unwrap_or(self.now);
        match self.fleet.clock.find_jump(expected, self.wall()) {
            Some(jump) if !self.fleet.clock.is_credible(jump, self.now - since) => {
                self.offset_ms = jump.from as i64 - self.now as i64;
                self.doubted_since = Some(since);
            }
            jump => self.write(jump.map(Record::ClockJumped)),
        }
    }

    fn wall(&self) -> u64 {
        self.now.saturating_add_signed(self.offset_ms)
    }

    fn has_clock_alarm(&self) -> bool {
        self.doubted_since.is_some() || self.fleet.clock.problem(self.wall()).is_some()
    }

    fn is_disk_full(&self) -> bool {
        self.fault == Some(Fault::FullDisk)
    }

    fn write(&mut self, records: impl IntoIterator<Item = Record>) {
        let at = self.wall();
        for record in records {
            self.is_stalled = self.is_disk_full();
            if !self.is_stalled {
                self.fleet.apply(&record, at);
                self.after_snapshot.push((record, at));
                self.records += 1;
            }
        }
    }

    fn restart(&mut self) {
        let mut fleet: Fleet = serde_json::from_str(&self.snapshot).unwrap();
        fleet.restore();
        self.after_snapshot.drain(..).for_each(|(record, at)| fleet.apply(&record, at));
        assert_eq!(fleet, self.fleet);
        self.snapshot = serde_json::to_string(&fleet).unwrap();
        let bytes = self.snapshot.len() / self.histories.len();
        assert!(bytes < 5_000, "the fleet has grown to {bytes} bytes for each cluster");
        let sizes = self.histories.iter().map(|own| serde_json::to_string(own).unwrap().len());
        let bytes = sizes.max().unwrap();
        assert!(bytes < 20_000, "a cluster's history has grown to {bytes} bytes");
        self.follow_clock(None);
        self.write([Record::ServerStarted { version: String::new(), server: None, home: None }]);
        self.write(self.fleet.recover());
        // A job that continues with another clock begins its segment again.
        let (offset_ms, stamp) = (self.offset_ms, self.wall());
        for job in self.jobs.values_mut().filter(|job| job.offset_ms != offset_ms) {
            (job.offset_ms, job.stamp, job.work.began_at) = (offset_ms, stamp, self.now);
        }
    }

    fn set_fault(&mut self, fault: Option<Fault>) {
        let changed = fault.or(self.fault);
        self.fault = fault;
        if let Some(Fault::Clock { restarts: true, .. }) = changed {
            self.restart();
        }
    }

    fn dispatch(&mut self) {
        let (stamp, offset_ms) = (self.wall(), self.offset_ms);
        self.write(self.fleet.tick(stamp, &self.limits));
        self.write(self.fleet.advance_queues(stamp, &self.limits));
        let work = Work { began_at: self.now, job_began_at: self.now };
        for task in self.fleet.tasks.values().filter(|task| task.phase == Phase::Running) {
            let cluster = task.cluster[1..].parse().unwrap();
            let is_repair = task.request.command == "repair";
            let job = Job { cluster, is_repair, hours_done: 0, work, offset_ms, stamp };
            self.jobs.entry(task.id.clone()).or_insert(job);
        }
        assert!(self.jobs.len() <= self.limits.max_running * 5 / 4);
        let repairs = self.jobs.values().filter(|job| job.is_repair).count();
        self.most_repairs = self.most_repairs.max(repairs);
    }

    /// Lets each job work for an hour. Returns the clusters whose histories have changed.
    fn work(&mut self) -> BTreeSet<usize> {
        let (mut changed, mut ended) = (BTreeSet::new(), Vec::new());
        for (id, job) in &mut self.jobs {
            let (history, repairs) = &mut self.histories[job.cluster];
            let segment_hours = 12 + job.cluster % 4;
            job.hours_done += 1;
            if self.fault == Some(Fault::FailingJobs) && job.cluster.is_multiple_of(3) {
                ended.push((id.clone(), TaskResult::Failed));
            } else if !job.is_repair {
                let backup = CompleteBackup { began_at: job.stamp, job: JobId(id.clone()) };
                history.add_backup(backup, &JobStores::default());
                self.oracle.backups[job.cluster] = job.work;
                changed.insert(job.cluster);
                ended.push((id.clone(), TaskResult::Done));
            } else if job.hours_done.is_multiple_of(segment_hours) {
                let segment = job.hours_done / segment_hours - 1;
                let stamp = self.now.saturating_add_signed(job.offset_ms);
                repairs.add(Partitioner::Murmur3, &repaired(segment, job.stamp), stamp);
                history.set_repairs("shop", repairs);
                self.oracle.repairs[job.cluster][segment] = job.work;
                (job.work.began_at, job.stamp) = (self.now, stamp);
                changed.insert(job.cluster);
                ended.extend((segment + 1 == SEGMENTS).then(|| (id.clone(), TaskResult::Done)));
            }
        }
        for (id, result) in ended {
            self.jobs.remove(&id);
            self.ended_jobs += 1;
            let outcome = RunOutcome::Ended(JobReport { result, ..DONE });
            self.write(self.fleet.finish_try(&id, outcome, self.wall()));
        }
        changed
    }

    /// Does the work of the coverage monitor, and shows its result to the oracle.
    fn judge(&mut self, index: usize) {
        let (name, wall) = (format!("c{index}"), self.wall());
        let (history, repairs) = &mut self.histories[index];
        if is_from_the_future(history.newest_time(), wall) {
            for keyspace in history.forget_after(wall) {
                repairs.forget_after(wall);
                history.set_repairs(&keyspace, repairs);
            }
            assert!(history.newest_time() <= wall);
        }
        let late = RepairAlarm::for_tables(&history.table_statuses(&[], wall));
        let deadline = self.fleet.backup_deadline_in(&self.fleet.clusters[&name], history).unwrap();
        self.write(self.fleet.coverage_records(&name, &late, deadline <= wall));
        let cluster = &self.fleet.clusters[&name];
        let alarms = Alarms {
            backup: cluster.is_backup_overdue,
            repair: !cluster.repair_alarm.overdue.is_empty(),
            clock: self.has_clock_alarm(),
            journal: self.is_stalled,
        };
        self.oracle.check(index, &alarms, self.now);
    }

    fn pass(&mut self, fault: Option<Fault>, hours: u64, random: &mut Random) {
        for hour in 0..hours {
            self.now += HOUR;
            let changed = if self.is_disk_full() { BTreeSet::new() } else { self.work() };
            if hour == 0 {
                self.set_fault(fault);
            } else if !self.is_disk_full() && random.one_in(120) {
                self.restart();
            }
            if fault.is_some() {
                self.oracle.fault_at = self.now;
            }
            self.follow_clock(Some(self.wall()));
            assert!(self.wall() + 5 * DAY > self.now, "the server follows a clock that is not set");
            if self.offset_ms != 0 {
                self.oracle.wrong_clock_at = self.now;
            }
            if hour == 0 && matches!(fault, Some(Fault::Clock { restarts: false, .. })) {
                assert!(self.has_clock_alarm(), "the clock has jumped without an alarm");
            }
            self.oracle.is_clock_behind = self.offset_ms < 0;
            self.dispatch();
            for index in 0..self.histories.len() {
                if hour.is_multiple_of(7) || changed.contains(&index) {
                    self.judge(index);
                }
            }
        }
    }
}

fn simulate(clusters: usize, max_running: usize, days: u64) {
    let (mut world, mut random) = (World::new(clusters, max_running), Random(days));
    let (end, mut faults) = (START + days * DAY, 0);
    // The last four weeks have no fault.
    while world.now + 43 * DAY < end {
        let (fault, hours) = FAULTS[faults % FAULTS.len()];
        world.pass(None, 4 * 24 + random.below(3 * 24), &mut random);
        world.pass(Some(fault), hours, &mut random);
        faults += 1;
    }
    world.pass(None, (end - world.now) / HOUR, &mut random);
    world.restart();

    let World { records, ended_jobs, oracle, most_repairs, .. } = world;
    assert!(faults >= FAULTS.len());
    assert!(oracle.seen.is_superset(&["backup", "journal", "repair"].into()), "{:?}", oracle.seen);
    assert_eq!(most_repairs, max_running - max_running / 4);
    // A job takes five records. The rest are alarms, missed slots and recoveries.
    assert!(records < 7 * ended_jobs, "{records} records for {ended_jobs} jobs");
}

#[test]
fn nothing_is_late_without_an_alarm() {
    simulate(7, 5, 95);
}

#[test]
#[ignore = "takes minutes"]
fn year_of_a_hundred_clusters() {
    simulate(100, 64, 365);
}
