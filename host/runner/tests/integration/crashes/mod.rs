//! Crashes the process that runs a job at every record of its journal, and lets another continue.
//! Whatever else goes wrong, nothing runs twice and nothing is left out. No node is taken down
//! while a node that shares a range with it is known to be down, or runs an action of another job.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]
mod faults;
mod plans;
mod ports;
mod program;
mod world;

use crate::fake::{FakeClock, FakeOperator, MemoryOutputs, MemoryStore};
use faults::DiskFaults;
use ports::{CrashPoint, FakePorts, Process};
use quorate_contract::OnLost;
use quorate_fixtures::{
    ClusterFixture, TestRng, created_record, env_number, test_seeds, with_stages,
};
use quorate_journal::{CallAnswer, CallRequest, JobView, JournalEntry, Record, RunHistory};
use quorate_ports::{Nonce, OutputStream, SharedDir};
use quorate_ring::{NodeId, Topology};
use quorate_runner::{
    FenceConfig, RecoveryPlan, RetryOptions, RunnerDeps, RunnerError, StopRequest, drive,
};
use quorate_schedule::{
    FailureBudget, Instruction, IssuedInstruction, JobEnd, JobSetting, NodePhase, Policy,
    StopCause, Strategy, Transition,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    runtime::{Builder, Runtime},
    sync::{Notify, mpsc, watch},
    task::JoinHandle,
    time::timeout,
};
use world::{NODES, World, WorldEvent};

/// Returns the seeds to try: the one in `QUORATE_SEED`, or `QUORATE_CRASH_SEEDS` many, or by
/// default few enough for an unoptimised build.
fn seeds() -> Range<u64> {
    test_seeds(env_number("QUORATE_CRASH_SEEDS").unwrap_or(1))
}

fn policy() -> Policy {
    Policy {
        strategy: Strategy::Quorum,
        max_failures: FailureBudget::Nodes(99),
        stable_ms: 2_000,
        ..Policy::default()
    }
}

/// A new job, in a world with many faults.
struct CrashScenario {
    has_faults: bool,
    /// The stages. If empty, the job makes one pass over all nodes.
    plan: Vec<plans::ExpectedStage>,
    world: Arc<Mutex<World>>,
    topology: Arc<Topology>,
    /// The calls that each node's command makes.
    program: program::TestProgram,
}

type DriveTask = JoinHandle<Result<Option<JobEnd>, RunnerError>>;

/// A process that was suspended, and may resume.
struct SuspendedProcess {
    runtime: Runtime,
    process: Arc<Process>,
    driven: DriveTask,
}

impl CrashScenario {
    fn new(seed: u64, has_faults: bool, plan: Vec<plans::ExpectedStage>) -> Self {
        let mut policy =
            with_stages(policy(), plan.iter().map(|(stage, _)| stage.clone()).collect());
        // Most of a staged job's cost is the rounds during its soaks and repairs. The longer pause
        // stays below the age limit of a round.
        if !plan.is_empty() && seed.is_multiple_of(3) {
            policy.round_pause_ms = 4_500;
        }
        let topology = ClusterFixture::new("dc1 r1 2, dc1 r2 2, dc1 r3 2")
            .vnodes(8)
            .shop_keyspace()
            .topology();
        let mut definition = created_record(topology.clone(), policy);
        definition.command.roles = Some(Default::default());
        let first = Record::Created(Box::new(definition));
        let mut world = World::new(seed, JournalEntry { at: 0, record: first });
        let mut chance = TestRng(seed ^ 0xfa17);
        for _ in 0..if has_faults { chance.below(4) } else { 0 } {
            let (at, node) = (chance.below(200_000), chance.below(NODES as u64) as usize);
            let event =
                if chance.one_in(2) { WorldEvent::Reboots(node) } else { WorldEvent::Dies(node) };
            world.schedule(at, event);
        }
        let program = program::TestProgram { seed, prepares: false };
        Self {
            has_faults,
            plan,
            world: Arc::new(Mutex::new(world)),
            topology: Arc::new(topology),
            program,
        }
    }

    fn records(&self) -> Vec<JournalEntry> {
        self.world.lock().unwrap().records()
    }

    /// Runs one process until the job ends or the process crashes. Also returns the process if it
    /// is only suspended.
    fn run_process(
        &self,
        crash: Option<(usize, CrashPoint)>,
        retry: RetryOptions,
    ) -> (Option<JobEnd>, Option<SuspendedProcess>) {
        let records = self.records();
        let view = JobView::fold(&records).unwrap();
        // An interrupted run may continue as the same run, as after a handover.
        let is_left = self.world.lock().unwrap().chance.one_in(2);
        let same_run = RecoveryPlan::for_handover(&view, &records).ok().filter(|_| is_left);
        let recovery =
            same_run.map_or_else(|| RecoveryPlan::from_journal(&view, &records, retry), Ok);
        let recovery = recovery.unwrap_or_else(|why| panic!("{why}"));
        let runtime =
            Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let (now, epoch, journal, disk) = {
            let mut world = self.world.lock().unwrap();
            world.epoch += 1;
            world.shown_down.clear();
            (world.now, world.epoch, world.journal.clone(), world.outputs.clone())
        };
        let process = runtime.block_on(async {
            Arc::new(Process {
                world: self.world.clone(),
                topology: self.topology.clone(),
                keys: self.topology.nodes.iter().map(|node| node.address.to_string()).collect(),
                clock: Arc::new(FakeClock::starting_at(now)),
                epoch,
                crash,
                crashed: Notify::new(),
            })
        });
        let ports = Arc::new(FakePorts(process.clone()));
        let shared_dir = SharedDir { cluster: "test".into(), dir: None };
        let fences = Some(FenceConfig {
            leases: ports.clone(),
            shared_dir,
            own_nonce: Nonce(1),
            accepts_missing: false,
        });
        let deps = RunnerDeps {
            health_checks: None,
            step_checks: None,
            check_contexts: Default::default(),
            statements: None,
            secrets: Default::default(),
            backup_history: None,
            transport: ports.clone(),
            store: Arc::new(MemoryStore { records: journal, faults: DiskFaults(process.clone()) }),
            control: Arc::new(FakeOperator::default()),
            operator: "anna@bastion".into(),
            outputs: Arc::new(MemoryOutputs {
                disk,
                faults: Arc::new(DiskFaults(process.clone())),
            }),
            command: program::command(self.program),
            strategy: None,
            clock: process.clock.clone(),
            cluster: ports,
            variables: BTreeMap::new(),
            uploads: quorate_runner::Uploads::default(),
            lease_config: None,
            provider: None,
        };
        let (live, _) = mpsc::unbounded_channel();
        let (stop, stopped) = watch::channel(StopRequest::Continue);
        let mut driven: DriveTask = runtime.spawn(async move {
            let _stop = stop;
            drive(deps, fences, view, recovery, live, stopped).await
        });
        let end = runtime.block_on(async {
            let limit = Duration::from_secs(6 * 3600);
            tokio::select! {
                end = timeout(limit, &mut driven) => {
                    Some(end.expect("it never ends").unwrap().unwrap().expect("nobody leaves it"))
                }
                () = process.crashed.notified() => None,
            }
        });
        let sleeps = crash.is_some_and(|(_, crash)| crash == CrashPoint::Sleeps) && end.is_none();
        (end, sleeps.then(|| SuspendedProcess { runtime, process, driven }))
    }

    /// Runs processes until nothing is left to run. The first ones crash at these records.
    fn run_to_end(&self, crashes: &[(usize, CrashPoint)]) {
        let (mut suspended, mut crashes) = (Vec::new(), crashes.iter().copied().peekable());
        for turn in 0..30 {
            let records = self.records();
            let view = JobView::fold(&records).unwrap();
            if view.job.end() == Some(&JobEnd::Completed) {
                break;
            }
            assert!(turn < 29, "it isn't done after {turn} processes");
            if let Some(StopCause::NoWayBack { stage, .. }) = view.job.stopping() {
                let instruction = Instruction::Set(JobSetting::YesThrough(stage.clone()));
                let world = self.world.lock().unwrap();
                let at = world.now;
                let answer = view.job.answer_instruction(IssuedInstruction {
                    id: 0,
                    at,
                    by: "anna".into(),
                    instruction,
                });
                world
                    .journal
                    .lock()
                    .unwrap()
                    .push(JournalEntry { at, record: Record::Step(answer) });
            }
            // Retry both kinds together or in turn, as an operator might.
            let lost = !view.lost_nodes().is_empty();
            let retry = RetryOptions { failed: !lost || turn % 2 == 0, lost };
            let (end, asleep) = self.run_process(crashes.peek().copied(), retry);
            // A planned stop does not use up a crash.
            crashes.next_if(|_| !matches!(end, Some(JobEnd::Stopped { .. })));
            suspended.extend(asleep);
            let mut world = self.world.lock().unwrap();
            let gap = world.chance.below(120_000);
            // A node dies while no process runs the job.
            if self.has_faults && world.chance.one_in(2) {
                let (at, node) = (world.chance.below(gap + 1), world.chance.below(NODES as u64));
                world.schedule(at, WorldEvent::Dies(node as usize));
            }
            let then = world.now + gap;
            world.advance(then);
            // Another job starts, is killed, and leaves an action behind.
            let mut chance = TestRng(then);
            let node = NodeId(chance.below(NODES as u64) as u32);
            let out = || JobView::fold(&world.records()).unwrap().job.out_by_job();
            if self.has_faults && chance.one_in(3) && !out().contains_key(&node) {
                world.occupy(node.index(), chance.below(120_000));
            }
        }
        for SuspendedProcess { runtime, process, driven } in suspended {
            // The process resumes where it was suspended.
            runtime.block_on(async {
                let (now, newest) = {
                    let world = process.world.lock().unwrap();
                    (world.now, world.epoch)
                };
                process.clock.wake_at(now);
                let end = timeout(Duration::from_secs(600), driven).await;
                let ended = end.expect("it goes on").unwrap();
                // The job's end is journalled in one batch with its cause. A process that was
                // suspended at that batch has nothing more to write, so it does not fail.
                let records = self.records();
                let was_over = process.crash.is_some_and(|(index, _)| {
                    // A deferred record ends its batch, and keeps its older time.
                    let at = records[..=index].iter().map(|record| record.at).max().unwrap();
                    let mut batch = records.iter().filter(|record| record.at == at);
                    batch.any(|record| {
                        matches!(record.record, Record::Step(Transition::Finished { .. }))
                    })
                });
                assert!(ended.is_err() || newest == process.epoch || was_over, "{ended:?}");
            });
        }
        let mut world = self.world.lock().unwrap();
        // Deliver the actions that are still in transit.
        let then = world.now + 400_000;
        world.advance(then);
    }

    /// Checks the invariants of the journal and the world.
    fn check(&self) {
        let records = self.records();
        // Every prefix of the journal must fold, so apply the records one by one.
        let mut view = JobView::new(&records[0]).unwrap();
        records[1..].iter().for_each(|record| view.apply(record).unwrap());
        assert!(view.job.nodes().values().all(|run| run.phase == NodePhase::Done && !run.out));
        assert_eq!(view.diverged, BTreeSet::new());
        assert_eq!(self.world.lock().unwrap().violations, Vec::<String>::new());
        if self.plan.is_empty() {
            self.check_stage("main", &self.topology.ids().collect(), &records);
        }
        for ((stage, nodes), records) in
            self.plan.iter().zip(plans::verify_stages(&self.plan, &records))
        {
            self.check_stage(stage["name"].as_str().unwrap(), nodes, records);
        }
    }

    /// Checks the last runs in these records.
    fn check_stage(&self, stage: &str, nodes: &BTreeSet<NodeId>, records: &[JournalEntry]) {
        let world = self.world.lock().unwrap();
        let histories = RunHistory::from_journal(records, nodes).unwrap();
        assert_eq!(histories.len(), nodes.len());
        for (node, history) in &histories {
            let machine = &world.machines[node.index()];
            for (id, run) in &machine.runs {
                assert!(run.starts <= 1, "{id} ran {} times", run.starts);
            }
            let mut ran_words = Vec::new();
            for call in &history.calls {
                let Some(CallAnswer::Act(answer)) = &call.answer else { continue };
                assert!(answer.is_ok(), "{node:?}: {answer:?}");
                if reboots(&call.request) {
                    // It ran once, or not at all if something else took the node down first.
                    let ran =
                        call.tries.iter().filter(|t| machine.runs.contains_key(&t.id.to_string()));
                    assert!(ran.count() <= 1, "{node:?}: {:?}", call.tries);
                    let before = &call.tries.last().unwrap().boot;
                    assert_ne!(before.0, machine.boot.to_string(), "{node:?} wasn't rebooted");
                    ran_words.push("reboot".to_owned());
                    continue;
                }
                let ended = |id: &String| machine.runs.get(id).is_some_and(|run| run.ended);
                let tries = call.tries.iter().map(|past| past.id.to_string());
                let ended: Vec<String> = tries.filter(ended).collect();
                let lost = call.tries.len() > 1;
                assert!(
                    ended.len() == 1 || lost && !ended.is_empty(),
                    "{node:?}: {:?}",
                    call.tries
                );
                ran_words.push(machine.runs[&ended[0]].words[0].clone());
            }
            let key = self.topology.node(*node).address.to_string();
            assert_eq!(ran_words, self.program.words(stage, &key), "{key}");
        }
        // Every action whose end was reported printed its id once.
        for (node, history) in &histories {
            let key = self.topology.node(*node).address.to_string();
            let printed =
                String::from_utf8(world.outputs.read(&key, OutputStream::Stdout)).unwrap();
            for call in history.calls.iter().filter(|c| !reboots(&c.request)) {
                for past in call.tries.iter().filter(|_| call.tries.len() == 1) {
                    // Partial output of a lost action may precede the id.
                    let times = printed.matches(&format!("{}\n", past.id)).count();
                    assert_eq!(times, 1, "{} in {printed}", past.id);
                }
            }
        }
    }
}

/// Returns `true` if a call requests an action that takes its node down.
fn reboots(request: &CallRequest) -> bool {
    matches!(request, CallRequest::Act(work) if work.on_lost == OnLost::Expected)
}

/// Runs one case, and prints how to reproduce it if it fails.
fn run_case(
    plan: fn(u64) -> Vec<plans::ExpectedStage>,
    seed: u64,
    crashes: &[(usize, CrashPoint)],
) -> CrashScenario {
    let scenario = CrashScenario::new(seed, true, plan(seed));
    let played = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        scenario.run_to_end(crashes);
        scenario.check();
    }));
    if let Err(panic) = played {
        if std::env::var_os("QUORATE_SEED").is_some() {
            let records = scenario.world.lock().unwrap_or_else(|e| e.into_inner()).records();
            for (index, record) in records.iter().enumerate() {
                let text = quorate_journal::encode(record).unwrap();
                println!("{index} {}", text.chars().take(260).collect::<String>());
            }
        }
        let at: Vec<String> = crashes.iter().map(|(at, how)| format!("{at}:{how:?}")).collect();
        println!(
            "QUORATE_SEED={seed} QUORATE_CRASHES={} cargo xtask test crashes:: -- --nocapture",
            at.join(",")
        );
        std::panic::resume_unwind(panic);
    }
    scenario
}

/// Reads the one case to reproduce from `QUORATE_CRASHES`.
fn crashes_from_env() -> Option<Vec<(usize, CrashPoint)>> {
    let text = std::env::var("QUORATE_CRASHES").ok()?;
    let crash = |text: &str| {
        let (at, how) = text.split_once(':').unwrap();
        let kinds =
            [CrashPoint::Before, CrashPoint::Unacknowledged, CrashPoint::After, CrashPoint::Sleeps];
        let how = kinds.into_iter().find(|kind| format!("{kind:?}") == how).unwrap();
        (at.parse().unwrap(), how)
    };
    Some(text.split(',').filter(|text| !text.is_empty()).map(crash).collect())
}

#[test]
fn job_survives_crash_at_every_record() {
    crash_at_every_record(|_| Vec::new());
}

#[test]
fn staged_job_survives_crash_at_every_record() {
    crash_at_every_record(plans::random_plan);
}

/// The default seed misses this case. With this one, the first stage claims replicas.
#[test]
fn replica_claim_outlives_a_crash() {
    const SEED: u64 = 8;
    assert_eq!(plans::random_plan(SEED)[0].0["claims"], true, "the seed gives another plan now");
    for at in 1..30 {
        run_case(plans::random_plan, SEED, &[(at, CrashPoint::After)]);
    }
}

/// A node dies after the first starts, and the round that confirms one run shows it to the other.
#[test]
fn no_drain_follows_news_of_a_dead_neighbour() {
    let mut held = 0;
    for seed in seeds().flat_map(|seed| 16 * seed..16 * (seed + 1)) {
        let (mut scenario, mut chance) =
            (CrashScenario::new(seed, false, Vec::new()), TestRng(seed));
        scenario.program.prepares = true;
        let dies = WorldEvent::Dies(2 + chance.below(4) as usize);
        scenario.world.lock().unwrap().schedule(2_000 + chance.below(8_000), dies);
        let crash = (20 + chance.below(60) as usize, CrashPoint::After);
        scenario.run_to_end(chance.one_in(2).then_some(crash).as_slice());
        scenario.check();
        let is_held = |stamped: &JournalEntry| matches!(&stamped.record, Record::Log { text, .. } if text.starts_with("blocked before"));
        held += scenario.records().iter().filter(|stamped| is_held(stamped)).count();
    }
    assert!(held > 0, "no run was held");
}

fn crash_at_every_record(plan: fn(u64) -> Vec<plans::ExpectedStage>) {
    if let Some(crashes) = crashes_from_env() {
        for seed in seeds() {
            run_case(plan, seed, &crashes);
        }
        return;
    }
    let mut cases = 0;
    for seed in seeds() {
        let records = run_case(plan, seed, &[]).records().len();
        // An append is atomic, so its records share each crash point. These were tried last.
        let mut tried_appends: [Range<usize>; 4] = Default::default();
        let mut chance = TestRng(seed);
        for at in 1..records {
            let kinds = [
                CrashPoint::Before,
                CrashPoint::Unacknowledged,
                CrashPoint::After,
                CrashPoint::Sleeps,
            ];
            // Staged jobs are slow, so only an optimised build tries every crash point at each of
            // their records.
            let tried = if cfg!(debug_assertions) && !plan(seed).is_empty() {
                &kinds[at % 4..][..1]
            } else {
                &kinds
            };
            for how in tried.iter().copied() {
                if tried_appends[how as usize].contains(&at) {
                    continue;
                }
                let mut crashes = vec![(at, how)];
                // Some of the later processes crash too, a few of them soon.
                let mut next = at;
                while chance.one_in(3) {
                    next += 1 + chance.below(12) as usize;
                    crashes.push((next, kinds[chance.below(4) as usize]));
                }
                let scenario = run_case(plan, seed, &crashes);
                let append = scenario.world.lock().unwrap().first_crash.take();
                tried_appends[how as usize] =
                    append.filter(|append| append.contains(&at)).unwrap_or_default();
                cases += 1;
            }
        }
    }
    println!("{cases} cases");
}
