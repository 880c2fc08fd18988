//! Rounds: which nodes they wait for, and what becomes of their queries once the answers are not
//! wanted.

use crate::fake;
use crate::fake::{RunnerEnv, StartupTimes, command, run_true_once, shell};
use quorate_journal::Record;
use quorate_ports::Outcome;
use quorate_ring::NodeId;
use quorate_runner::StopRequest;
use quorate_schedule::{Gate, Job, JobEnd, Policy, Strategy, Transition};
use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::time::{Instant, sleep};

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// A job of these nodes of five, all at the same time.
fn concurrent_job(nodes: &[u32], policy: Policy) -> RunnerEnv {
    let policy = Policy { strategy: Strategy::All, unguarded: true, ..policy };
    let mut env = RunnerEnv::new(5, policy.clone(), run_true_once());
    let targets = nodes.iter().copied().map(NodeId).collect();
    env.set_job(Job::new(fake::topology(5), &targets, policy).unwrap());
    env
}

/// These commands of a node take so many seconds, all else 100 ms.
fn slow_down(env: &RunnerEnv, slow: u8, commands: &'static [&'static str], time: u64) {
    *env.cluster.latency.lock().unwrap() = Some(Box::new(move |node, command| {
        let is_slow = node == slow && commands.contains(&command);
        [if is_slow { seconds(time) } else { Duration::from_millis(100) }, Duration::ZERO]
    }));
}

/// The nodes that are confirmed so far.
fn confirmed(env: &RunnerEnv) -> Vec<u32> {
    let records = env.trace.containing("\"confirmed\"").into_iter();
    let node = |line: String| {
        let (_, rest) = line.split_once("\"node\":").unwrap();
        rest.trim_end_matches('}').parse().unwrap()
    };
    records.map(node).collect()
}

/// The first node takes long to start, and says so at once. The second one's nodetool is slow.
#[tokio::test(start_paused = true)]
async fn starting_node_does_not_cut_off_slow_node() {
    let env = concurrent_job(&[0, 1], Policy::default());
    slow_down(&env, 2, &["info", "status", "netstats"], 25);
    env.cluster.starting.lock().unwrap().insert(1);
    let second = async {
        sleep(seconds(120)).await;
        assert_eq!(confirmed(&env), [1], "{:#?}", env.trace.all());
        env.cluster.starting.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), second);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

/// The second node hangs; that the first one serves is seen meanwhile, and it is released.
#[tokio::test(start_paused = true)]
async fn slow_node_does_not_hide_anothers_recovery() {
    let env = concurrent_job(&[0, 1], Policy::default());
    slow_down(&env, 2, &["info", "status", "netstats"], 55);
    env.cluster.starting.lock().unwrap().insert(1);
    let first = async {
        sleep(seconds(10)).await;
        env.cluster.starting.lock().unwrap().clear();
        sleep(seconds(35)).await;
        assert_eq!(confirmed(&env), [0], "{:#?}", env.trace.all());
    };
    let (end, ()) = tokio::join!(env.drive(), first);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

/// A bystander hangs whenever it is asked, whoever is asked first for the schema versions.
#[tokio::test(start_paused = true)]
async fn hung_node_does_not_block_schema_read() {
    let env = concurrent_job(&[0, 1], Policy { stable_ms: 30_000, ..Policy::default() });
    slow_down(&env, 3, &["info", "status", "netstats", "describecluster"], 3_600);
    let (end, ()) = tokio::join!(env.drive(), async {
        sleep(seconds(240)).await;
        assert_eq!(confirmed(&env).len(), 2, "{:#?}", env.trace.all());
    });
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert!(!env.trace.has("no node reported the schema versions"), "{:#?}", env.trace.all());
}

/// The first node starts for long; the second one isn't where it was, and somebody else shows where
/// it is.
#[tokio::test(start_paused = true)]
async fn moved_node_is_searched_while_another_starts() {
    let env = concurrent_job(&[0, 1], Policy::default());
    env.cluster.starting.lock().unwrap().insert(1);
    env.cluster.dead_hosts.lock().unwrap().insert("10.0.0.2".into());
    let others = || -> usize {
        (3..=5).map(|n: u8| env.trace.starting_with(&format!("query {n} status")).len()).sum()
    };
    let asked = async {
        sleep(seconds(20)).await;
        let before = others();
        sleep(seconds(60)).await;
        assert!(others() > before, "{:#?}", env.trace.all());
        env.cluster.starting.lock().unwrap().clear();
        env.cluster.dead_hosts.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), asked);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

/// A node's own answers come long after the observers', each time.
#[tokio::test(start_paused = true)]
async fn slow_node_is_still_confirmed() {
    for commands in [&["status"][..], &["netstats"], &["info", "status", "netstats"]] {
        let env = concurrent_job(&[1], Policy::default());
        slow_down(&env, 2, commands, 25);
        let began = Instant::now();
        assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
        assert!(began.elapsed() < seconds(180), "{commands:?}: {:?}", began.elapsed());
    }
}

/// While a slow node is awaited, another node's pause ends, which needs a new round.
#[tokio::test(start_paused = true)]
async fn slow_node_does_not_block_starts() {
    let restart = command(|_, calls| {
        Box::pin(async move {
            for word in ["stop", "start"] {
                calls.run_action(shell(&[word])).await.unwrap();
            }
            Outcome::Done(String::new())
        })
    });
    let policy = Policy {
        strategy: Strategy::All,
        unguarded: true,
        gates: [Gate::NewProcess].into(),
        max_concurrency: Some(2),
        node_done_pause_ms: 20_000,
        ..Policy::default()
    };
    let boot = StartupTimes { answers: seconds(1), serves: seconds(1), up: seconds(1) };
    let mut env = RunnerEnv::with(
        5,
        policy.clone(),
        restart,
        |cluster| cluster.boot = Some(boot),
        usize::MAX,
    );
    let targets = [NodeId(0), NodeId(1), NodeId(2)].into();
    env.set_job(Job::new(fake::topology(5), &targets, policy).unwrap());
    slow_down(&env, 2, &["status"], 55);
    let started = async {
        sleep(seconds(60)).await;
        assert_eq!(confirmed(&env), [0], "{:#?}", env.trace.all());
        assert!(env.trace.has("act k1/10.0.0.3/"), "{:#?}", env.trace.all());
    };
    let (end, ()) = tokio::join!(env.drive(), started);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

/// The first node's nodetool takes its time while the second one's command still runs. A round that
/// asks the first alone ends some time after the second has come to wait, and says nothing of the
/// first.
#[tokio::test(start_paused = true)]
async fn new_subject_hurries_round_that_omits_it() {
    let mut env = concurrent_job(&[0, 1], Policy::default());
    env.deps.command = command(|input, calls| {
        Box::pin(async move {
            if input.node.address == "10.0.0.2" {
                sleep(seconds(3)).await;
            }
            calls.run_action(shell(&["true"])).await.unwrap();
            Outcome::Done(String::new())
        })
    });
    slow_down(&env, 1, &["info"], 50);
    let second = async {
        sleep(seconds(9)).await;
        assert!(!env.trace.has("query 2 info"), "it has time: {:#?}", env.trace.all());
        sleep(seconds(8)).await;
        assert!(env.trace.has("query 2 info"), "{:#?}", env.trace.all());
        assert!(!env.trace.has("no answer in time"), "{:#?}", env.trace.all());
        sleep(seconds(28)).await;
        assert_eq!(confirmed(&env), [1], "{:#?}", env.trace.all());
    };
    let (end, ()) = tokio::join!(env.drive(), second);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

/// A bystander that is asked for its view was reached by a name that leads nowhere by now. Each
/// round ends before that is known.
#[tokio::test(start_paused = true)]
async fn node_search_outlives_its_round() {
    let mut env = concurrent_job(&[0], Policy { stable_ms: 120_000, ..Policy::default() });
    env.view.roster.hosts[4].host = "old".into();
    env.view.roster.unverified = [NodeId(4)].into();
    env.cluster.dead_hosts.lock().unwrap().insert("old".into());
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let found = env.trace.containing("\"found\"");
    assert!(matches!(&found[..], [one] if one.contains("10.0.0.5")), "{found:?}");
    // The dead host was asked once, not by each round anew.
    assert!(env.trace.has("query 5 status"));
}

/// The same, with a target that is not found: the hint is reported, although no round waits that
/// long.
#[tokio::test(start_paused = true)]
async fn slow_search_still_reports_its_hint() {
    let mut env = concurrent_job(&[0, 1], Policy { stable_ms: 300_000, ..Policy::default() });
    env.view.roster.hosts[1].host = "old".into();
    env.view.roster.unverified = [NodeId(1)].into();
    env.cluster.dead_hosts.lock().unwrap().extend(["old".into(), "10.0.0.2".into()]);
    let told = async {
        sleep(seconds(150)).await;
        let told = env.trace.containing("\"unconfirmed\"");
        let helps = |line: &String| line.contains("cannot confirm its host id at 10.0.0.2");
        assert!(told.iter().any(helps), "{told:#?}");
        env.cluster.dead_hosts.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), told);
    assert_eq!(end.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
}

/// Two nodes wait side by side: the first one's nodetool refuses at once and for long, the second
/// one's takes its time.
#[tokio::test(start_paused = true)]
async fn refusing_node_does_not_cut_off_slow_node() {
    let policy = Policy { strategy: Strategy::All, unguarded: true, ..Policy::default() };
    let mut env = RunnerEnv::new(5, policy.clone(), run_true_once());
    env.set_job(Job::new(fake::topology(5), &[NodeId(0), NodeId(1)].into(), policy).unwrap());
    *env.cluster.latency.lock().unwrap() = Some(Box::new(|node, command| {
        let before = if (node, command) == (2, "info") { 8_000 } else { 100 };
        [Duration::from_millis(before), Duration::ZERO]
    }));
    env.cluster.mute.lock().unwrap().insert(1);
    let confirmed = async {
        sleep(seconds(120)).await;
        let confirmed = env.trace.containing("\"confirmed\"");
        assert!(matches!(&confirmed[..], [one] if one.contains("\"node\":1")), "{confirmed:?}");
        env.cluster.mute.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), confirmed);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

/// The machine sleeps in the midst of a round whose answers take long.
#[tokio::test(start_paused = true)]
async fn dropped_round_cancels_its_queries() {
    let env = RunnerEnv::new(3, Policy::default(), run_true_once());
    let (asked, slow) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(true)));
    let (asks, slows) = (asked.clone(), slow.clone());
    *env.cluster.latency.lock().unwrap() = Some(Box::new(move |_, _| {
        asks.fetch_add(1, Relaxed);
        let before = if slows.load(Relaxed) { seconds(50) } else { Duration::from_millis(100) };
        [before, Duration::ZERO]
    }));
    let began = Instant::now();
    let suspension = async {
        sleep(seconds(2)).await;
        assert!(env.trace.starting_with("query ").is_empty(), "{:#?}", env.trace.all());
        slow.store(false, Relaxed);
        env.clock.suspend(seconds(8 * 3600));
        asked.load(Relaxed)
    };
    let (end, dropped) = tokio::join!(env.drive(), suspension);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    // Until what was asked first would have been answered.
    sleep(seconds(60).saturating_sub(began.elapsed())).await;
    assert!(dropped > 0);
    let answered = env.trace.starting_with("query ").len();
    assert_eq!(asked.load(Relaxed) - answered, dropped, "{:#?}", env.trace.all());
}

/// Four nodes come back together, and their nodetool is equally slow.
#[tokio::test(start_paused = true)]
async fn equally_slow_nodes_are_confirmed_together() {
    let env = concurrent_job(&[0, 1, 2, 3], Policy::default());
    *env.cluster.latency.lock().unwrap() = Some(Box::new(|node, _| {
        let before = if node <= 4 { 12_000 + 400 * u64::from(node) } else { 100 };
        [Duration::from_millis(before), Duration::ZERO]
    }));
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let records = env.store.records.lock().unwrap();
    let times: BTreeSet<u64> = records
        .iter()
        .filter(|stamped| matches!(stamped.record, Record::Step(Transition::Confirmed { .. })))
        .map(|stamped| stamped.at)
        .collect();
    assert_eq!(times.len(), 1, "{times:?}");
}

/// Reading the node's generation takes longer than the maximum age of a round.
#[tokio::test(start_paused = true)]
async fn node_starts_despite_slow_generation_read() {
    for time in [25, 55] {
        let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
        let env = concurrent_job(&[0], policy);
        slow_down(&env, 1, &["info"], time);
        let started = async {
            sleep(seconds(150)).await;
            assert!(env.trace.has("act k1/10.0.0.1/"), "{time}: {:#?}", env.trace.all());
            env.stop.send_replace(StopRequest::Detach);
        };
        let (end, ()) = tokio::join!(env.drive(), started);
        assert_eq!(end.unwrap(), None);
    }
}

/// The first node hangs after its command. For a while no observer answers, so the third node waits
/// for a round; then all answer again.
#[tokio::test(start_paused = true)]
async fn hung_node_does_not_delay_next_round() {
    let policy =
        Policy { max_concurrency: Some(2), node_done_pause_ms: 30_000, ..Policy::default() };
    let env = concurrent_job(&[0, 1, 2], policy);
    slow_down(&env, 1, &["info", "status", "netstats"], 3_600);
    let third = async {
        while confirmed(&env).is_empty() {
            sleep(seconds(1)).await;
        }
        env.cluster.mute.lock().unwrap().extend(2..=5);
        while !env.trace.has("polled nodes did not answer") {
            sleep(seconds(1)).await;
        }
        env.cluster.mute.lock().unwrap().clear();
        *env.cluster.latency.lock().unwrap() = Some(Box::new(|node, _| {
            let before = match node {
                1 => 3_600,
                5 => 6,
                _ => 0,
            };
            [seconds(before), Duration::ZERO]
        }));
        let (began, before) = (Instant::now(), env.trace.containing("query 5 status").len());
        while !env.trace.has("act k1/10.0.0.3/") {
            sleep(seconds(1)).await;
        }
        assert!(began.elapsed() < seconds(40), "{:?}: {:#?}", began.elapsed(), env.trace.all());
        // A slow observer's view is still awaited, since it may show a node as down.
        let views = env.trace.containing("query 5 status").len();
        assert!(views > before, "{:#?}", env.trace.all());
        env.stop.send_replace(StopRequest::Detach);
    };
    let (end, ()) = tokio::join!(env.drive(), third);
    assert_eq!(end.unwrap(), None);
}

/// The schema has changed, so the topology is being read, from a node that hangs, when the runner
/// detaches.
#[tokio::test(start_paused = true)]
async fn immediate_stop_aborts_topology_read() {
    let mut env = concurrent_job(&[0], Policy::default());
    let mut topology = (**env.view.job.topology()).clone();
    let nodes = topology.schema_versions.pop_first().unwrap().1;
    topology.schema_versions.insert("before".into(), nodes);
    env.set_job(Job::new(topology, &[NodeId(0)].into(), env.view.job.policy().clone()).unwrap());
    let asked = Arc::new(AtomicBool::new(false));
    let reads = asked.clone();
    *env.cluster.latency.lock().unwrap() = Some(Box::new(move |_, command| {
        let is_map = command == "ring";
        reads.fetch_or(is_map, Relaxed);
        [if is_map { seconds(3_600) } else { Duration::from_millis(100) }, Duration::ZERO]
    }));
    let left = async {
        while !asked.load(Relaxed) {
            sleep(seconds(1)).await;
        }
        env.stop.send_replace(StopRequest::Detach);
    };
    let (end, ()) = tokio::join!(env.drive(), left);
    assert_eq!(end.unwrap(), None);
}

/// The first node answers at once, and everybody shows it as down for long. The second one's
/// nodetool is slower than others are waited for.
#[tokio::test(start_paused = true)]
async fn unreleased_node_does_not_block_slow_confirmation() {
    let env = concurrent_job(&[0, 1], Policy::default());
    slow_down(&env, 2, &["info", "status", "netstats"], 14);
    let second = async {
        sleep(seconds(2)).await;
        env.cluster.down.lock().unwrap().insert(1);
        sleep(seconds(240)).await;
        assert_eq!(confirmed(&env), [1], "{:#?}", env.trace.all());
        env.cluster.down.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), second);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}

/// Like `hung_node_does_not_delay_next_round`, but the schema query is as slow as on nodes before
/// 4.0, which need two calls for it.
#[tokio::test(start_paused = true)]
async fn hung_node_and_slow_schema_block_no_start() {
    let policy =
        Policy { max_concurrency: Some(2), node_done_pause_ms: 30_000, ..Policy::default() };
    let env = concurrent_job(&[0, 1, 2], policy);
    *env.cluster.latency.lock().unwrap() = Some(Box::new(|node, command| {
        let before = match (node, command) {
            (1, _) => 3_600,
            (_, "describecluster") => 8,
            _ => 4,
        };
        [seconds(before), Duration::ZERO]
    }));
    let third = async {
        while confirmed(&env).is_empty() {
            sleep(seconds(1)).await;
        }
        sleep(seconds(120)).await;
        assert!(env.trace.has("act k1/10.0.0.3/"), "{:#?}", env.trace.all());
        env.stop.send_replace(StopRequest::Detach);
    };
    let (end, ()) = tokio::join!(env.drive(), third);
    assert_eq!(end.unwrap(), None);
}
