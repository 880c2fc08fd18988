//! Random sequences of jobs that change random rings, in virtual time. The runner crashes at random
//! records and is continued, while nodes die, streams fail and a second operator changes the ring.
//! There are never two changes at once, no row and no quorum is lost, and every job ends.
#![allow(unreachable_pub)]
mod actions;
mod commands;
#[path = "../../../../core/schedule/tests/integration/ring_changes/plans.rs"]
mod plans;
mod ports;
mod ring;
mod rows;
mod world;

use crate::fake::{FakeClock, FakeOperator, MemoryOutputs, MemoryStore, ScriptedOutputFaults};
use ports::Process;
use quorate_fixtures::{created_record, env_number, test_seeds};
use quorate_journal::{JobView, JournalEntry, Record};
use quorate_oracle::Objection;
use quorate_ports::CommandHost;
use quorate_runner::{
    RecoveryError, RecoveryPlan, RetryOptions, RunnerDeps, StopRequest, Uploads, drive,
};
use quorate_schedule::{FailureBudget, JobEnd, Policy, Strategy};
use ring::{FACTOR, Kind, Request, State};
use std::{
    collections::{BTreeMap, BTreeSet},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    runtime::Builder,
    sync::{Notify, mpsc, watch},
    time::timeout,
};
use world::{Event, GOSSIP_MS, World};

const KINDS: [Kind; 7] = [
    Kind::Grow,
    Kind::Shrink,
    Kind::Replace,
    Kind::ReplaceInPlace,
    Kind::Rebuild,
    Kind::Remove,
    Kind::Assassinate,
];
const FAULTS: [Event; 6] = [
    Event::SomeNodeDies,
    Event::StreamsFail,
    Event::DeadNodeReturns,
    Event::FactorRaised,
    Event::OtherOperator,
    Event::OtherOperator,
];
/// The number of rings for each of `QUORATE_CRASH_SEEDS`.
const RINGS_PER_SEED: u64 = 30;
/// Rings that every run includes. In the first two, a cleanup is continued on a node that is down
/// while the ring changes. In the third, the last target of a data center leaves the ring. In the
/// last, another node begins to leave between a replacement and its repair.
const RARE_RINGS: [u64; 4] = [1993, 2659, 7989, 3073];
const JOBS_PER_RING: usize = 5;
/// The first processes of a job may crash and meet new faults. The others have to finish it.
const FAULTY_PROCESSES: usize = 8;
const MAX_PROCESSES: usize = 16;

struct Scenario {
    world: Arc<Mutex<World>>,
    /// The journal of the present job.
    journal: Arc<Mutex<Vec<JournalEntry>>>,
}

/// Chooses a request, and kills the nodes that it names as dead. Returns `None` if it needs a spare
/// host and none is left.
fn random_request(world: &mut World) -> Option<Request> {
    let kind = KINDS[world.rng.below(KINDS.len() as u64) as usize];
    let [mut members, mut spares] =
        [State::Normal, State::Outside].map(|it| world.ring.in_state(&[it]));
    let pool = if matches!(kind, Kind::Grow | Kind::Replace) { &mut spares } else { &mut members };
    let subject = world.pick(pool)?;
    let mut request = Request::new(kind, vec![subject]);
    if matches!(kind, Kind::Grow | Kind::Shrink | Kind::Rebuild) {
        request.subjects.extend(world.pick(pool).filter(|_| world.rng.one_in(2)));
        return Some(request);
    }
    let dead = if kind == Kind::Replace { world.pick(&mut members)? } else { subject };
    let nodes = &mut world.ring.fixture.nodes;
    (nodes[subject].data_center, nodes[subject].rack) =
        (nodes[dead].data_center.clone(), nodes[dead].rack.clone());
    request.dead = Some(dead);
    request.also_dead.extend(world.pick(&mut members).filter(|_| world.rng.one_in(4)));
    request.also_dead.iter().chain([&dead]).for_each(|node| world.stop(*node));
    if kind == Kind::ReplaceInPlace {
        world.rows.wipe(dead);
        world.rows.unrepaired.insert(dead);
    }
    Some(request)
}

/// Does what an operator does after a job has stopped: lowers the factor and stops the dead node.
/// Returns `false` if the second operator has made the rest of the job impossible.
fn clear_obstacles(world: &mut World) -> bool {
    world.set_factor(FACTOR);
    if let Some(dead) = world.request.dead.filter(|_| world.begun.is_empty()) {
        world.stop(dead);
    }
    world.publish();
    let next = world.request.subjects.iter().find(|it| world.progress(**it) != actions::DONE);
    let mut objections = next.into_iter().flat_map(|it| world.ring.objections(&world.request, *it));
    objections.all(|it| matches!(it, Objection::OtherChange(_) | Objection::NodeDown(_)))
}

impl Scenario {
    fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(&self) {
        for _ in 0..JOBS_PER_RING {
            let Some(request) = random_request(&mut self.world()) else { continue };
            let result = match self.create_job(&request) {
                true => self.run_job(&request),
                false => "refused by the plan".into(),
            };
            let mut world = self.world();
            world.note(&result, None);
            world.wait(600_000);
            assert_eq!(world.violations, [""; 0]);
            if !world.ring.changing().is_empty() {
                return assert_eq!(result, "given up");
            }
            world.ring.running = world.ring.in_state(&[State::Normal]).into_iter().collect();
            world.set_factor(FACTOR);
            world.publish();
        }
    }

    /// Starts a new journal. Returns `false` if the job is refused at plan time.
    fn create_job(&self, request: &Request) -> bool {
        let world = &mut *self.world();
        world.request = request.clone();
        (world.begun, world.foreign, world.exits) = Default::default();
        world.publish();
        world.wait(GOSSIP_MS);
        let topology = plans::topology_with(&world.ring.shown(), &request.subjects);
        let stages = commands::stages(request, &Vec::from_iter(world.ring.running.clone()));
        let max_failures = FailureBudget::Nodes(if world.rng.one_in(2) { 0 } else { 99 });
        let base = Policy { strategy: Strategy::One, max_failures, ..Policy::default() };
        let policy = plans::resolved_policy(base, &topology, stages);
        let mut job = created_record(topology, policy);
        job.targets.extend(&job.topology.new_hosts);
        let is_allowed = job.policy.check_first_change(&job.topology, &job.targets).is_empty();
        let created = JournalEntry { at: world.now, record: Record::Created(job.into()) };
        *self.journal.lock().unwrap() = vec![created];
        is_allowed
    }

    /// Continues the job until it is over, and returns how it ended.
    fn run_job(&self, request: &Request) -> String {
        let command = commands::command(request.kind, self.world().rng.one_in(2));
        let (mut view, mut folded) = (JobView::new(&self.journal.lock().unwrap()[0]).unwrap(), 1);
        for turn in 0..MAX_PROCESSES {
            let records = self.journal.lock().unwrap().clone();
            records[folded..].iter().for_each(|record| view.apply(record).unwrap());
            folded = records.len();
            assert!(view.diverged.is_empty());
            let mut world = self.world();
            assert_eq!(world.violations, [""; 0]);
            if view.job.end() == Some(&JobEnd::Completed) {
                assert!(request.subjects.iter().all(|it| world.progress(*it) == actions::DONE));
                assert!(world.rows.unrepaired.is_empty());
                return format!("{:?} completed", request.kind);
            }
            let retry = RetryOptions { failed: true, lost: false };
            let recovery = RecoveryPlan::from_journal(&view, &records, retry);
            if view.job.end().is_some()
                && (!clear_obstacles(&mut world) || recovery == Err(RecoveryError::NothingLeft))
            {
                assert!(!world.foreign.is_empty(), "the job cannot be finished");
                return "given up".into();
            }
            world.wait(view.job.end().map_or(0, |_| GOSSIP_MS));
            let gap_ms = if world.rng.one_in(3) { 1 } else { world.rng.below(60_000) };
            let has_faults = turn < FAULTY_PROCESSES;
            while has_faults && world.rng.one_in(2) {
                let fault = FAULTS[world.rng.below(FAULTS.len() as u64) as usize];
                world.schedule(0..=gap_ms + 40_000, fault);
            }
            world.wait(gap_ms);
            let crashes = has_faults && !world.rng.one_in(4);
            let crash_at = crashes.then(|| folded + world.rng.below(30) as usize);
            drop(world);
            self.run_process(view.clone(), recovery.unwrap(), command.clone(), crash_at);
        }
        panic!("the job is not done after {MAX_PROCESSES} processes");
    }

    /// Runs one process until the job ends or the process crashes.
    fn run_process(
        &self,
        view: JobView,
        recovery: RecoveryPlan,
        command: Arc<dyn CommandHost>,
        crash_at: Option<usize>,
    ) {
        let now = self.world().now;
        self.world().process_started_at = now;
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        runtime.unwrap().block_on(async {
            let (world, clock) = (self.world.clone(), Arc::new(FakeClock::starting_at(now)));
            let process = Arc::new(Process { world, clock, crash_at, crashed: Notify::new() });
            let faults = Arc::new(ScriptedOutputFaults::default());
            let deps = RunnerDeps {
                health_checks: None,
                step_checks: None,
                check_contexts: Default::default(),
                statements: None,
                secrets: Default::default(),
                backup_history: None,
                transport: process.clone(),
                store: Arc::new(MemoryStore {
                    records: self.journal.clone(),
                    faults: process.clone(),
                }),
                control: Arc::new(FakeOperator::default()),
                operator: "anna@bastion".into(),
                outputs: Arc::new(MemoryOutputs { disk: Arc::default(), faults }),
                command,
                strategy: None,
                clock: process.clock.clone(),
                cluster: process.clone(),
                variables: BTreeMap::new(),
                uploads: Uploads::default(),
                lease_config: None,
                provider: None,
            };
            let (events, _) = mpsc::unbounded_channel();
            let (_stop, stopped) = watch::channel(StopRequest::Continue);
            let driven = drive(deps, None, view, recovery, events, stopped);
            let end = tokio::select! {
                biased;
                () = process.crashed.notified() => "crash",
                end = timeout(Duration::from_secs(1800), driven) => {
                    match end.expect("the job never ends").unwrap().unwrap() {
                        JobEnd::Completed => "job completes",
                        JobEnd::Stopped { .. } => "job stops",
                        JobEnd::Failed { .. } => "job fails",
                    }
                }
            };
            process.world().note(end, None);
        });
    }

    /// Prints the last job's journal, and what happened in the world meanwhile.
    fn print(&self) {
        let (world, journal) = (self.world(), self.journal.lock().unwrap());
        let records = journal.iter().map(|it| (it.at, serde_json::to_string(&it.record).unwrap()));
        let events = world.log.iter().map(|(at, what, node)| (*at, format!("* {what} {node:?}")));
        let mut lines = Vec::from_iter(records.chain(events).filter(|it| it.0 >= journal[0].at));
        lines.sort_by_key(|(at, _)| *at);
        lines.iter().for_each(|(at, text)| println!("{at} {text:.240}"));
        println!("{:?}\n{:?}", world.request, world.ring.states);
    }
}

#[test]
fn random_jobs_with_crashes_keep_ring_safe() {
    let only = env_number("QUORATE_SEED");
    let all = test_seeds(RINGS_PER_SEED * env_number("QUORATE_CRASH_SEEDS").unwrap_or(1));
    let (mut counts, mut failed) = (BTreeMap::<String, u32>::new(), Vec::new());
    for seed in only.map_or(BTreeSet::from_iter(all.chain(RARE_RINGS)), |seed| [seed].into()) {
        let world = Arc::new(Mutex::new(World::new(seed)));
        let scenario = Scenario { world, journal: Arc::default() };
        if catch_unwind(AssertUnwindSafe(|| scenario.run())).is_err() {
            println!("QUORATE_SEED={seed} fails in {:?}", scenario.world().request.kind);
            failed.push(seed);
        }
        if only.is_some() {
            scenario.print();
        }
        for (_, what, _) in scenario.world().log.drain(..) {
            *counts.entry(what).or_default() += 1;
        }
    }
    println!("{counts:?}");
    assert_eq!(failed, [0_u64; 0], "set QUORATE_SEED to see one of these");
    let events = "crash,job stops,job fails,refused by the plan,streams fail,new host id,node dies,\
                  node returns,dead node returns,factor raised,foreign join,foreign leave,\
                  cleanup,stop";
    let completions = KINDS.map(|kind| format!("{kind:?} completed"));
    for what in events.split(',').map(String::from).chain(completions) {
        assert!(only.is_some() || counts.contains_key(&what), "no case has: {what}");
    }
}
