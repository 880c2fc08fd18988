//! A process that runs a job is gone at any record of its journal, and another goes on: whatever
//! else goes wrong, nothing runs twice, nothing is left out, and no node is taken down beside one
//! that shares a range with it and was known to be down, or runs an action of another job.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]
mod faults;
mod plans;
mod ports;
mod program;
mod world;

use crate::fake::{MemoryOutputs, MemoryStore, People, SleepyClock};
use faults::DiskFaults;
use ports::{Crash, Ports, Process};
use quorate_contract::OnLost;
use quorate_fixtures::{Chance, Cluster, created, staged};
use quorate_journal::{Answer, History, JobView, Record, Request, Stamped};
use quorate_ports::{Nonce, SharedPlace, Stream};
use quorate_ring::{NodeId, Topology};
use quorate_runner::{Deps, Fences, Retry, RunnerError, Stop, TakeUp, drive_with_fences};
use quorate_schedule::{
    End, FailureBudget, Instructed, Instruction, Phase, Policy, Setting, StopCause, Strategy,
    Transition,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    runtime::{Builder, Runtime},
    sync::{Notify, mpsc, watch},
    task::JoinHandle,
    time::timeout,
};
use world::{Event, NODES, World};

/// Seeds tried: `QUORATE_CRASH_SEEDS` of them, or few enough for a build without optimisation; or
/// the one of `QUORATE_SEED`.
fn seeds() -> std::ops::Range<u64> {
    let number = |name: &str| std::env::var(name).ok().map(|n| n.parse::<u64>().unwrap());
    match number("QUORATE_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..number("QUORATE_CRASH_SEEDS").unwrap_or(1),
    }
}

fn policy() -> Policy {
    Policy {
        strategy: Strategy::Quorum,
        max_failures: FailureBudget::Nodes(99),
        stable_ms: 2_000,
        ..Policy::default()
    }
}

/// A job that was made, and a world in which much goes wrong.
struct Play {
    mishaps: bool,
    /// Empty: one pass over all nodes.
    plan: Vec<plans::Planned>,
    world: Arc<Mutex<World>>,
    topology: Arc<Topology>,
    /// What each node's command asks for.
    program: program::Program,
}

type Driven = JoinHandle<Result<Option<End>, RunnerError>>;

/// A process that was stopped in the middle, and may go on.
struct Asleep {
    runtime: Runtime,
    process: Arc<Process>,
    driven: Driven,
}

impl Play {
    fn new(seed: u64, mishaps: bool, plan: Vec<plans::Planned>) -> Self {
        let policy = staged(policy(), plan.iter().map(|(stage, _)| stage.clone()).collect());
        let topology = Cluster::new("dc1 r1 2, dc1 r2 2, dc1 r3 2").vnodes(8).shop().topology();
        let first = Record::Created(Box::new(created(topology.clone(), policy)));
        let mut world = World::new(seed, Stamped { at: 0, record: first });
        let mut chance = Chance(seed ^ 0xfa17);
        for _ in 0..if mishaps { chance.below(4) } else { 0 } {
            let (at, node) = (chance.below(200_000), chance.below(NODES as u64) as usize);
            let event = if chance.one_in(2) { Event::Reboots(node) } else { Event::Dies(node) };
            world.later(at, event);
        }
        let program = program::Program { seed, prepares: false };
        Self {
            mishaps,
            plan,
            world: Arc::new(Mutex::new(world)),
            topology: Arc::new(topology),
            program,
        }
    }

    fn records(&self) -> Vec<Stamped> {
        self.world.lock().unwrap().records()
    }

    /// One process, until the job's end or its own: what is left of it where it merely sleeps.
    fn process(
        &self,
        crash: Option<(usize, Crash)>,
        retry: Retry,
    ) -> (Option<End>, Option<Asleep>) {
        let records = self.records();
        let view = JobView::fold(&records).unwrap();
        // A run that was cut short may go on as the same, as where somebody leaves it.
        let is_left = self.world.lock().unwrap().chance.one_in(2);
        let same_run = TakeUp::on(&view, &records).ok().filter(|_| is_left);
        let take_up = same_run.map_or_else(|| TakeUp::of(&view, &records, retry), Ok);
        let take_up = take_up.unwrap_or_else(|why| panic!("{why}"));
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
                clock: Arc::new(SleepyClock::starting_at(now)),
                epoch,
                crash,
                gone: Notify::new(),
            })
        });
        let ports = Arc::new(Ports(process.clone()));
        let place = SharedPlace { cluster: "test".into(), dir: None };
        let fences = Some(Fences { leases: ports.clone(), place, own: Nonce(1) });
        let deps = Deps {
            transport: ports.clone(),
            store: Arc::new(MemoryStore { records: journal, faults: DiskFaults(process.clone()) }),
            control: Arc::new(People::default()),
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
            leased: None,
        };
        let (live, _) = mpsc::unbounded_channel();
        let (stop, stopped) = watch::channel(Stop::No);
        let mut driven: Driven = runtime.spawn(async move {
            let _stop = stop;
            drive_with_fences(deps, fences, view, take_up, live, stopped).await
        });
        let end = runtime.block_on(async {
            let limit = Duration::from_secs(6 * 3600);
            tokio::select! {
                end = timeout(limit, &mut driven) => {
                    Some(end.expect("it never ends").unwrap().unwrap().expect("nobody leaves it"))
                }
                () = process.gone.notified() => None,
            }
        });
        let sleeps = crash.is_some_and(|(_, crash)| crash == Crash::Sleeps) && end.is_none();
        (end, sleeps.then(|| Asleep { runtime, process, driven }))
    }

    /// Until nothing is left to run. The first processes are gone at these records.
    fn play(&self, crashes: &[(usize, Crash)]) {
        let (mut sleepers, mut crashes) = (Vec::new(), crashes.iter().copied().peekable());
        for turn in 0..30 {
            let records = self.records();
            let view = JobView::fold(&records).unwrap();
            if view.job.end() == Some(&End::Completed) {
                break;
            }
            assert!(turn < 29, "it isn't done after {turn} processes");
            if let Some(StopCause::NoWayBack { stage, .. }) = view.job.stopping() {
                let what = Instruction::Set(Setting::YesThrough(stage.clone()));
                let world = self.world.lock().unwrap();
                let at = world.now;
                let answer = view.job.answer(Instructed { id: 0, at, by: "anna".into(), what });
                world.journal.lock().unwrap().push(Stamped { at, record: Record::Step(answer) });
            }
            // Together, or one after the other, as a person does it.
            let lost = !view.lost_nodes().is_empty();
            let retry = Retry { failed: !lost || turn % 2 == 0, lost };
            let (end, asleep) = self.process(crashes.peek().copied(), retry);
            // A stop of the plan's doesn't use a crash up.
            crashes.next_if(|_| !matches!(end, Some(End::Stopped { .. })));
            sleepers.extend(asleep);
            let mut world = self.world.lock().unwrap();
            let gap = world.chance.below(120_000);
            // While nobody looks a node dies.
            if self.mishaps && world.chance.one_in(2) {
                let (at, node) = (world.chance.below(gap + 1), world.chance.below(NODES as u64));
                world.later(at, Event::Dies(node as usize));
            }
            let then = world.now + gap;
            world.advance(then);
            // Another job comes, is killed, and leaves an action behind.
            let mut chance = Chance(then);
            let node = NodeId(chance.below(NODES as u64) as u32);
            let out = || JobView::fold(&world.records()).unwrap().job.out_by_job();
            if self.mishaps && chance.one_in(3) && !out().contains_key(&node) {
                world.occupy(node.index(), chance.below(120_000));
            }
        }
        for Asleep { runtime, process, driven } in sleepers {
            // It wakes, and does what it was about to do.
            runtime.block_on(async {
                let (now, newest) = {
                    let world = process.world.lock().unwrap();
                    (world.now, world.epoch)
                };
                process.clock.wake_at(now);
                let end = timeout(Duration::from_secs(600), driven).await;
                let ended = end.expect("it goes on").unwrap();
                // One that fell asleep over the job's end, which is written together with what
                // brought it, has nothing more to write.
                let records = self.records();
                let was_over = process.crash.is_some_and(|(place, _)| {
                    let mut batch = records.iter().filter(|record| record.at == records[place].at);
                    batch.any(|record| {
                        matches!(record.record, Record::Step(Transition::Finished { .. }))
                    })
                });
                assert!(ended.is_err() || newest == process.epoch || was_over, "{ended:?}");
            });
        }
        let mut world = self.world.lock().unwrap();
        // Whatever is still on its way arrives.
        let then = world.now + 400_000;
        world.advance(then);
    }

    /// What must hold of every journal and every world.
    fn check(&self) {
        let records = self.records();
        // Each prefix folds: one record after the other.
        let mut view = JobView::new(&records[0]).unwrap();
        records[1..].iter().for_each(|record| view.apply(record).unwrap());
        assert!(view.job.nodes().values().all(|run| run.phase == Phase::Done && !run.out));
        assert_eq!(view.diverged, BTreeSet::new());
        assert_eq!(self.world.lock().unwrap().broken, Vec::<String>::new());
        if self.plan.is_empty() {
            self.check_stage("main", &self.topology.ids().collect(), &records);
        }
        for ((stage, nodes), records) in self.plan.iter().zip(plans::checked(&self.plan, &records))
        {
            self.check_stage(stage["name"].as_str().unwrap(), nodes, records);
        }
    }

    /// What must hold of the runs with which these records end.
    fn check_stage(&self, stage: &str, nodes: &BTreeSet<NodeId>, records: &[Stamped]) {
        let world = self.world.lock().unwrap();
        let histories = History::of(records, nodes).unwrap();
        assert_eq!(histories.len(), nodes.len());
        for (node, history) in &histories {
            let machine = &world.machines[node.index()];
            for (id, run) in &machine.runs {
                assert!(run.starts <= 1, "{id} ran {} times", run.starts);
            }
            let mut ran_words = Vec::new();
            for call in &history.calls {
                let Some(Answer::Act(answer)) = &call.answer else { continue };
                assert!(answer.is_ok(), "{node:?}: {answer:?}");
                if reboots(&call.request) {
                    // Once; or not at all, where something else took the node down first.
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
        // Every action whose end was told printed its name once.
        for (node, history) in &histories {
            let key = self.topology.node(*node).address.to_string();
            let printed = String::from_utf8(world.outputs.read(&key, Stream::Stdout)).unwrap();
            for call in history.calls.iter().filter(|c| !reboots(&c.request)) {
                for past in call.tries.iter().filter(|_| call.tries.len() == 1) {
                    // Behind what a lost one had begun to print.
                    let times = printed.matches(&format!("{}\n", past.id)).count();
                    assert_eq!(times, 1, "{} in {printed}", past.id);
                }
            }
        }
    }
}

/// Whether a call asks for an action that takes its node down.
fn reboots(request: &Request) -> bool {
    matches!(request, Request::Act(work) if work.on_lost == OnLost::Expected)
}

/// Plays it; where something is wrong, says how to see it again.
fn case(plan: fn(u64) -> Vec<plans::Planned>, seed: u64, crashes: &[(usize, Crash)]) -> usize {
    let play = Play::new(seed, true, plan(seed));
    let played = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        play.play(crashes);
        play.check();
    }));
    if let Err(panic) = played {
        if std::env::var_os("QUORATE_SEED").is_some() {
            let records = play.world.lock().unwrap_or_else(|e| e.into_inner()).records();
            for (place, record) in records.iter().enumerate().skip(records.len().saturating_sub(90))
            {
                let text = quorate_journal::encode(record).unwrap();
                println!("{place} {}", text.chars().take(260).collect::<String>());
            }
        }
        let at: Vec<String> = crashes.iter().map(|(at, how)| format!("{at}:{how:?}")).collect();
        println!(
            "QUORATE_SEED={seed} QUORATE_CRASHES={} cargo test -p quorate-runner crashes:: -- --nocapture",
            at.join(",")
        );
        std::panic::resume_unwind(panic);
    }
    play.world.lock().unwrap().records().len()
}

/// `QUORATE_CRASHES`: the one case to see again.
fn given() -> Option<Vec<(usize, Crash)>> {
    let text = std::env::var("QUORATE_CRASHES").ok()?;
    let crash = |text: &str| {
        let (at, how) = text.split_once(':').unwrap();
        let kinds = [Crash::Before, Crash::Unacknowledged, Crash::After, Crash::Sleeps];
        let how = kinds.into_iter().find(|kind| format!("{kind:?}") == how).unwrap();
        (at.parse().unwrap(), how)
    };
    Some(text.split(',').filter(|text| !text.is_empty()).map(crash).collect())
}

#[test]
fn a_job_goes_on_whatever_record_its_process_is_gone_at() {
    at_every_record(|_| Vec::new());
}

#[test]
fn a_job_of_random_stages_goes_on_whatever_record_its_process_is_gone_at() {
    at_every_record(plans::random);
}

/// A node dies after the first starts, and the round that confirms one run shows it to the other.
#[test]
fn no_drain_follows_news_of_a_dead_neighbour() {
    let mut held = 0;
    for seed in seeds().flat_map(|seed| 16 * seed..16 * (seed + 1)) {
        let (mut play, mut chance) = (Play::new(seed, false, Vec::new()), Chance(seed));
        play.program.prepares = true;
        let dies = Event::Dies(2 + chance.below(4) as usize);
        play.world.lock().unwrap().later(2_000 + chance.below(8_000), dies);
        let crash = (20 + chance.below(60) as usize, Crash::After);
        play.play(chance.one_in(2).then_some(crash).as_slice());
        play.check();
        let is_held = |stamped: &Stamped| matches!(&stamped.record, Record::Log { text, .. } if text.starts_with("held before"));
        held += play.records().iter().filter(|stamped| is_held(stamped)).count();
    }
    assert!(held > 0, "no run was held");
}

fn at_every_record(plan: fn(u64) -> Vec<plans::Planned>) {
    if let Some(crashes) = given() {
        for seed in seeds() {
            case(plan, seed, &crashes);
        }
        return;
    }
    let mut cases = 0;
    for seed in seeds() {
        let records = case(plan, seed, &[]);
        let mut chance = Chance(seed);
        for at in 1..records {
            let kinds = [Crash::Before, Crash::Unacknowledged, Crash::After, Crash::Sleeps];
            // Stages take long: only an optimised build tries each kind at each of their records.
            let tried = if cfg!(debug_assertions) && !plan(seed).is_empty() {
                &kinds[at % 4..][..1]
            } else {
                &kinds
            };
            for how in tried.iter().copied() {
                let mut crashes = vec![(at, how)];
                // A part of those that go on are gone as well, some of them soon.
                let mut next = at;
                while chance.one_in(3) {
                    next += 1 + chance.below(12) as usize;
                    crashes.push((next, kinds[chance.below(4) as usize]));
                }
                case(plan, seed, &crashes);
                cases += 1;
            }
        }
    }
    println!("{cases} cases");
}
