//! Rounds: whom one waits for, and what becomes of what it asks once nobody wants its answers.

use crate::fake;
use crate::fake::{Boot, Play, command, once, shell};
use quorate_journal::Record;
use quorate_ports::Outcome;
use quorate_ring::NodeId;
use quorate_runner::Stop;
use quorate_schedule::{End, Gate, Job, Policy, Strategy, Transition};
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
fn side_by_side(nodes: &[u32], policy: Policy) -> Play {
    let policy = Policy { strategy: Strategy::All, unguarded: true, ..policy };
    let mut play = Play::new(5, policy.clone(), once());
    let targets = nodes.iter().copied().map(NodeId).collect();
    play.takes(Job::new(fake::topology(5), &targets, policy).unwrap());
    play
}

/// These commands of a node take so many seconds, all else 100 ms.
fn takes(play: &Play, slow: u8, commands: &'static [&'static str], time: u64) {
    *play.cluster.pace.lock().unwrap() = Some(Box::new(move |node, command| {
        let is_slow = node == slow && commands.contains(&command);
        [if is_slow { seconds(time) } else { Duration::from_millis(100) }, Duration::ZERO]
    }));
}

/// The nodes that are confirmed so far.
fn confirmed(play: &Play) -> Vec<u32> {
    let records = play.tale.holding("\"confirmed\"").into_iter();
    let node = |line: String| {
        let (_, rest) = line.split_once("\"node\":").unwrap();
        rest.trim_end_matches('}').parse().unwrap()
    };
    records.map(node).collect()
}

/// The first node starts for long, and says so at once; the second one's nodetool takes its time.
#[tokio::test(start_paused = true)]
async fn who_starts_cuts_off_nobody_who_is_slow() {
    let play = side_by_side(&[0, 1], Policy::default());
    takes(&play, 2, &["info", "status", "netstats"], 25);
    play.cluster.starting.lock().unwrap().insert(1);
    let second = async {
        sleep(seconds(120)).await;
        assert_eq!(confirmed(&play), [1], "{:#?}", play.tale.all());
        play.cluster.starting.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(play.drive(), second);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

/// The second node hangs; that the first one serves is seen meanwhile, and it is released.
#[tokio::test(start_paused = true)]
async fn who_is_slow_keeps_nobodys_recovery_from_being_seen() {
    let play = side_by_side(&[0, 1], Policy::default());
    takes(&play, 2, &["info", "status", "netstats"], 55);
    play.cluster.starting.lock().unwrap().insert(1);
    let first = async {
        sleep(seconds(10)).await;
        play.cluster.starting.lock().unwrap().clear();
        sleep(seconds(35)).await;
        assert_eq!(confirmed(&play), [0], "{:#?}", play.tale.all());
    };
    let (end, ()) = tokio::join!(play.drive(), first);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

/// A bystander hangs whenever it is asked, whoever is asked first for the schema versions.
#[tokio::test(start_paused = true)]
async fn who_hangs_keeps_nobody_from_telling_the_schema_versions() {
    let play = side_by_side(&[0, 1], Policy { stable_ms: 30_000, ..Policy::default() });
    takes(&play, 3, &["info", "status", "netstats", "describecluster"], 3_600);
    let (end, ()) = tokio::join!(play.drive(), async {
        sleep(seconds(240)).await;
        assert_eq!(confirmed(&play).len(), 2, "{:#?}", play.tale.all());
    });
    assert_eq!(end.unwrap(), Some(End::Completed));
    assert!(!play.tale.has("nobody could tell the schema versions"), "{:#?}", play.tale.all());
}

/// The first node starts for long; the second one isn't where it was, and somebody else shows where
/// it is.
#[tokio::test(start_paused = true)]
async fn a_node_that_has_moved_is_looked_for_while_another_one_starts() {
    let play = side_by_side(&[0, 1], Policy::default());
    play.cluster.starting.lock().unwrap().insert(1);
    play.cluster.deserted.lock().unwrap().insert("10.0.0.2".into());
    let others = || -> usize {
        (3..=5).map(|n: u8| play.tale.beginning(&format!("query {n} status")).len()).sum()
    };
    let asked = async {
        sleep(seconds(20)).await;
        let before = others();
        sleep(seconds(60)).await;
        assert!(others() > before, "{:#?}", play.tale.all());
        play.cluster.starting.lock().unwrap().clear();
        play.cluster.deserted.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(play.drive(), asked);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

/// A node's own answers come long after the observers', each time.
#[tokio::test(start_paused = true)]
async fn who_is_slower_than_the_others_is_confirmed() {
    for commands in [&["status"][..], &["netstats"], &["info", "status", "netstats"]] {
        let play = side_by_side(&[1], Policy::default());
        takes(&play, 2, commands, 25);
        let began = Instant::now();
        assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
        assert!(began.elapsed() < seconds(180), "{commands:?}: {:?}", began.elapsed());
    }
}

/// A node is waited for that is slow; meanwhile another one's pause ends, which wants a new round.
#[tokio::test(start_paused = true)]
async fn who_is_slow_holds_no_start() {
    let restart = command(|_, effects| {
        Box::pin(async move {
            for word in ["stop", "start"] {
                effects.act(shell(&[word])).await.unwrap();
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
    let boot = Boot { answers: seconds(1), serves: seconds(1), up: seconds(1) };
    let mut play =
        Play::with(5, policy.clone(), restart, |cluster| cluster.boot = Some(boot), usize::MAX);
    let targets = [NodeId(0), NodeId(1), NodeId(2)].into();
    play.takes(Job::new(fake::topology(5), &targets, policy).unwrap());
    takes(&play, 2, &["status"], 55);
    let started = async {
        sleep(seconds(60)).await;
        assert_eq!(confirmed(&play), [0], "{:#?}", play.tale.all());
        assert!(play.tale.has("act k1/10.0.0.3/"), "{:#?}", play.tale.all());
    };
    let (end, ()) = tokio::join!(play.drive(), started);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

/// The first node's nodetool takes its time while the second one's command still runs. A round that
/// asks the first alone ends some time after the second has come to wait, and says nothing of the
/// first.
#[tokio::test(start_paused = true)]
async fn who_comes_to_wait_does_not_wait_for_a_round_that_does_not_ask_it() {
    let mut play = side_by_side(&[0, 1], Policy::default());
    play.deps.command = command(|input, effects| {
        Box::pin(async move {
            if input.node.address == "10.0.0.2" {
                sleep(seconds(3)).await;
            }
            effects.act(shell(&["true"])).await.unwrap();
            Outcome::Done(String::new())
        })
    });
    takes(&play, 1, &["info"], 50);
    let second = async {
        sleep(seconds(9)).await;
        assert!(!play.tale.has("query 2 info"), "it has time: {:#?}", play.tale.all());
        sleep(seconds(8)).await;
        assert!(play.tale.has("query 2 info"), "{:#?}", play.tale.all());
        assert!(!play.tale.has("no answer in time"), "{:#?}", play.tale.all());
        sleep(seconds(28)).await;
        assert_eq!(confirmed(&play), [1], "{:#?}", play.tale.all());
    };
    let (end, ()) = tokio::join!(play.drive(), second);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

/// A bystander that is asked for its view was reached by a name that leads nowhere by now. Each
/// round ends before that is known.
#[tokio::test(start_paused = true)]
async fn a_search_for_a_node_outlives_the_round_that_began_it() {
    let mut play = side_by_side(&[0], Policy { stable_ms: 120_000, ..Policy::default() });
    play.view.roster.hosts[4].host = "old".into();
    play.view.roster.unproved = [NodeId(4)].into();
    play.cluster.deserted.lock().unwrap().insert("old".into());
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let found = play.tale.holding("\"found\"");
    assert!(matches!(&found[..], [one] if one.contains("10.0.0.5")), "{found:?}");
    // The dead host was asked once, not by each round anew.
    assert!(play.tale.has("query 5 status"));
}

/// The same, with a node of the job that nobody finds: what helps is told, though no round waits so
/// long.
#[tokio::test(start_paused = true)]
async fn what_helps_to_find_a_node_is_told_where_the_search_takes_long() {
    let mut play = side_by_side(&[0, 1], Policy { stable_ms: 300_000, ..Policy::default() });
    play.view.roster.hosts[1].host = "old".into();
    play.view.roster.unproved = [NodeId(1)].into();
    play.cluster.deserted.lock().unwrap().extend(["old".into(), "10.0.0.2".into()]);
    let told = async {
        sleep(seconds(150)).await;
        let told = play.tale.holding("\"unconfirmed\"");
        let helps = |line: &String| line.contains("gossip showed it last at 10.0.0.2");
        assert!(told.iter().any(helps), "{told:#?}");
        play.cluster.deserted.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(play.drive(), told);
    assert_eq!(end.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
}

/// Two nodes wait side by side: the first one's nodetool refuses at once and for long, the second
/// one's takes its time.
#[tokio::test(start_paused = true)]
async fn who_refuses_cuts_off_nobody_who_is_slow() {
    let policy = Policy { strategy: Strategy::All, unguarded: true, ..Policy::default() };
    let mut play = Play::new(5, policy.clone(), once());
    play.takes(Job::new(fake::topology(5), &[NodeId(0), NodeId(1)].into(), policy).unwrap());
    *play.cluster.pace.lock().unwrap() = Some(Box::new(|node, command| {
        let before = if (node, command) == (2, "info") { 8_000 } else { 100 };
        [Duration::from_millis(before), Duration::ZERO]
    }));
    play.cluster.mute.lock().unwrap().insert(1);
    let confirmed = async {
        sleep(seconds(120)).await;
        let confirmed = play.tale.holding("\"confirmed\"");
        assert!(matches!(&confirmed[..], [one] if one.contains("\"node\":1")), "{confirmed:?}");
        play.cluster.mute.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(play.drive(), confirmed);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

/// The machine sleeps in the midst of a round whose answers take long.
#[tokio::test(start_paused = true)]
async fn what_a_round_asks_ends_where_nobody_wants_it_any_more() {
    let play = Play::new(3, Policy::default(), once());
    let (asked, slow) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(true)));
    let (asks, slows) = (asked.clone(), slow.clone());
    *play.cluster.pace.lock().unwrap() = Some(Box::new(move |_, _| {
        asks.fetch_add(1, Relaxed);
        let before = if slows.load(Relaxed) { seconds(50) } else { Duration::from_millis(100) };
        [before, Duration::ZERO]
    }));
    let began = Instant::now();
    let lid = async {
        sleep(seconds(2)).await;
        assert!(play.tale.beginning("query ").is_empty(), "{:#?}", play.tale.all());
        slow.store(false, Relaxed);
        play.clock.sleep(seconds(8 * 3600));
        asked.load(Relaxed)
    };
    let (end, dropped) = tokio::join!(play.drive(), lid);
    assert_eq!(end.unwrap(), Some(End::Completed));
    // Until what was asked first would have been answered.
    sleep(seconds(60).saturating_sub(began.elapsed())).await;
    assert!(dropped > 0);
    let answered = play.tale.beginning("query ").len();
    assert_eq!(asked.load(Relaxed) - answered, dropped, "{:#?}", play.tale.all());
}

/// Four nodes come back together, and their nodetool is equally slow.
#[tokio::test(start_paused = true)]
async fn who_are_equally_slow_are_confirmed_together() {
    let play = side_by_side(&[0, 1, 2, 3], Policy::default());
    *play.cluster.pace.lock().unwrap() = Some(Box::new(|node, _| {
        let before = if node <= 4 { 12_000 + 400 * u64::from(node) } else { 100 };
        [Duration::from_millis(before), Duration::ZERO]
    }));
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let records = play.store.records.lock().unwrap();
    let times: BTreeSet<u64> = records
        .iter()
        .filter(|stamped| matches!(stamped.record, Record::Step(Transition::Confirmed { .. })))
        .map(|stamped| stamped.at)
        .collect();
    assert_eq!(times.len(), 1, "{times:?}");
}

/// What a node's generation is takes longer to learn than a round may be old.
#[tokio::test(start_paused = true)]
async fn a_node_starts_although_it_tells_its_generation_slowly() {
    for time in [25, 55] {
        let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
        let play = side_by_side(&[0], policy);
        takes(&play, 1, &["info"], time);
        let started = async {
            sleep(seconds(150)).await;
            assert!(play.tale.has("act k1/10.0.0.1/"), "{time}: {:#?}", play.tale.all());
            play.stop.send_replace(Stop::Now);
        };
        let (end, ()) = tokio::join!(play.drive(), started);
        assert_eq!(end.unwrap(), None);
    }
}

/// The first node hangs after its command. Meanwhile nobody tells how the cluster looks, so that
/// the third one waits for a round; then everybody does again.
#[tokio::test(start_paused = true)]
async fn who_hangs_does_not_hold_who_waits_for_a_round() {
    let policy =
        Policy { max_concurrency: Some(2), node_done_pause_ms: 30_000, ..Policy::default() };
    let play = side_by_side(&[0, 1, 2], policy);
    takes(&play, 1, &["info", "status", "netstats"], 3_600);
    let third = async {
        while confirmed(&play).is_empty() {
            sleep(seconds(1)).await;
        }
        play.cluster.mute.lock().unwrap().extend(2..=5);
        while !play.tale.has("gave no view") {
            sleep(seconds(1)).await;
        }
        play.cluster.mute.lock().unwrap().clear();
        *play.cluster.pace.lock().unwrap() = Some(Box::new(|node, _| {
            let before = match node {
                1 => 3_600,
                5 => 6,
                _ => 0,
            };
            [seconds(before), Duration::ZERO]
        }));
        let (began, before) = (Instant::now(), play.tale.holding("query 5 status").len());
        while !play.tale.has("act k1/10.0.0.3/") {
            sleep(seconds(1)).await;
        }
        assert!(began.elapsed() < seconds(40), "{:?}: {:#?}", began.elapsed(), play.tale.all());
        // It isn't worth a slow observer's view: that one may show a node as down.
        let views = play.tale.holding("query 5 status").len();
        assert!(views > before, "{:#?}", play.tale.all());
        play.stop.send_replace(Stop::Now);
    };
    let (end, ()) = tokio::join!(play.drive(), third);
    assert_eq!(end.unwrap(), None);
}

/// The schema changed, so that a map is being read when the job is left, and whoever is asked for
/// it hangs.
#[tokio::test(start_paused = true)]
async fn who_leaves_does_not_wait_for_a_map() {
    let mut play = side_by_side(&[0], Policy::default());
    let mut topology = (**play.view.job.topology()).clone();
    let nodes = topology.schema_versions.pop_first().unwrap().1;
    topology.schema_versions.insert("before".into(), nodes);
    play.takes(Job::new(topology, &[NodeId(0)].into(), play.view.job.policy().clone()).unwrap());
    let asked = Arc::new(AtomicBool::new(false));
    let reads = asked.clone();
    *play.cluster.pace.lock().unwrap() = Some(Box::new(move |_, command| {
        let is_map = command == "ring";
        reads.fetch_or(is_map, Relaxed);
        [if is_map { seconds(3_600) } else { Duration::from_millis(100) }, Duration::ZERO]
    }));
    let left = async {
        while !asked.load(Relaxed) {
            sleep(seconds(1)).await;
        }
        play.stop.send_replace(Stop::Now);
    };
    let (end, ()) = tokio::join!(play.drive(), left);
    assert_eq!(end.unwrap(), None);
}

/// The first node answers at once, and everybody shows it as down for long. The second one's
/// nodetool is slower than others are waited for.
#[tokio::test(start_paused = true)]
async fn who_is_not_released_keeps_nobody_who_is_slow_from_being_confirmed() {
    let play = side_by_side(&[0, 1], Policy::default());
    takes(&play, 2, &["info", "status", "netstats"], 14);
    let second = async {
        sleep(seconds(2)).await;
        play.cluster.down.lock().unwrap().insert(1);
        sleep(seconds(240)).await;
        assert_eq!(confirmed(&play), [1], "{:#?}", play.tale.all());
        play.cluster.down.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(play.drive(), second);
    assert_eq!(end.unwrap(), Some(End::Completed));
}

/// As `who_hangs_does_not_hold_who_waits_for_a_look`; and whoever is asked for the schema's version
/// takes as long as nodes before 4.0 may, which are asked twice for it.
#[tokio::test(start_paused = true)]
async fn who_hangs_holds_no_start_where_the_schema_is_told_slowly() {
    let policy =
        Policy { max_concurrency: Some(2), node_done_pause_ms: 30_000, ..Policy::default() };
    let play = side_by_side(&[0, 1, 2], policy);
    *play.cluster.pace.lock().unwrap() = Some(Box::new(|node, command| {
        let before = match (node, command) {
            (1, _) => 3_600,
            (_, "describecluster") => 8,
            _ => 4,
        };
        [seconds(before), Duration::ZERO]
    }));
    let third = async {
        while confirmed(&play).is_empty() {
            sleep(seconds(1)).await;
        }
        sleep(seconds(120)).await;
        assert!(play.tale.has("act k1/10.0.0.3/"), "{:#?}", play.tale.all());
        play.stop.send_replace(Stop::Now);
    };
    let (end, ()) = tokio::join!(play.drive(), third);
    assert_eq!(end.unwrap(), None);
}
