//! Old answers that round new: a machine that slept, a network that stalled. In each a bystander
//! dies meanwhile, and nothing starts beside it. And limits of time, which go on while a machine
//! sleeps.

use crate::fake;
use crate::fake::{Play, command, once};
use quorate_contract::Condition;
use quorate_ports::{ActionEnd, BoxFuture, CallError, CommandHost, HostCalls, Outcome, RunInput};
use quorate_schedule::{End, Policy};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::time::{Instant, sleep};

const NODES: u8 = 10;
const BYSTANDER: u8 = 7;

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// The nodes on which an action ran, in order. The bystander may be one: it is out already.
fn others(play: &Play) -> Vec<String> {
    let bystander = format!("/10.0.0.{BYSTANDER}/");
    let lines = play.tale.beginning("act ").into_iter();
    lines.filter(|line| !line.contains(&bystander)).collect()
}

/// Runs a job of ten nodes of which every pair shares a range. What is asked at first is answered
/// from what was true then, after `delay` of how many views were asked for before it. A second
/// after the beginning the bystander dies, `dies` happens, and new answers come at once. Nobody
/// else may start before it is back.
async fn nothing_starts_beside_the_dead(
    delay: impl Fn(usize) -> Duration + Send + Sync + 'static,
    dies: impl FnOnce(&Play) + Send,
) {
    let play = Play::new(NODES, Policy::default(), once());
    let (asked, late) = (AtomicUsize::new(0), Arc::new(AtomicBool::new(true)));
    let stalls = late.clone();
    *play.cluster.pace.lock().unwrap() = Some(Box::new(move |_, command| {
        let held_up = stalls.load(Ordering::Relaxed);
        let views = match command {
            "status" => asked.fetch_add(1, Ordering::Relaxed),
            _ => 0,
        };
        let delay = if held_up { delay(views) } else { Duration::from_millis(100) };
        [Duration::ZERO, delay]
    }));
    let dying = async {
        sleep(seconds(1)).await;
        assert_eq!(others(&play).len(), 0, "too early for this test");
        late.store(false, Ordering::Relaxed);
        play.cluster.down.lock().unwrap().insert(BYSTANDER);
        dies(&play);
        sleep(seconds(180)).await;
        let started = others(&play);
        assert!(started.is_empty(), "a second one went: {started:#?}");
        play.cluster.down.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(play.drive(), dying);
    assert_eq!(end.unwrap(), Some(End::Completed));
    assert_eq!(others(&play).len(), usize::from(NODES) - 1);
}

#[tokio::test(start_paused = true)]
async fn a_lid_that_was_closed_makes_no_old_answer_new() {
    // All are on their way when the machine falls asleep, and there when it wakes.
    nothing_starts_beside_the_dead(
        |_| Duration::from_millis(1_500),
        |play| {
            play.clock.sleep(seconds(8 * 3600));
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_network_that_stalls_makes_no_old_answer_new() {
    nothing_starts_beside_the_dead(|_| seconds(40), |_| {}).await;
}

#[tokio::test(start_paused = true)]
async fn the_last_of_most_views_makes_those_before_it_no_newer() {
    // Four of nine at once, the fifth after 55 s, the others later than that.
    let delay = |asked: usize| match asked {
        0..4 => Duration::from_millis(100),
        4 => seconds(55),
        _ => seconds(59),
    };
    nothing_starts_beside_the_dead(delay, |_| {}).await;
}

/// Plays a job whose machine sleeps for two hours, ten seconds after it began: how it ended, and
/// the time awake.
async fn asleep(play: &Play) -> (Option<End>, Duration) {
    let began = Instant::now();
    let lid = async {
        sleep(seconds(10)).await;
        play.clock.sleep(seconds(2 * 3600));
    };
    let (end, ()) = tokio::join!(play.drive(), lid);
    (end.unwrap(), began.elapsed())
}

fn of_a_run(run: Arc<dyn CommandHost>, policy: Policy, takes: Duration) -> Play {
    let slow = move |cluster: &mut fake::Cluster| cluster.takes = takes;
    Play::with(2, policy, run, slow, usize::MAX)
}

#[tokio::test(start_paused = true)]
async fn a_nodes_time_goes_on_while_the_machine_sleeps() {
    let policy = Policy { timeout_ms: Some(3_600_000), ..Policy::default() };
    let play = of_a_run(once(), policy, seconds(86_400));
    let (end, awake) = asleep(&play).await;
    assert_eq!(end, Some(End::Failed { failed: 1, left: 1 }));
    assert!(awake < seconds(60), "{awake:?}");
}

#[tokio::test(start_paused = true)]
async fn the_end_of_an_action_is_heard_after_the_machine_woke() {
    let policy = Policy { timeout_ms: Some(3_600_000), ..Policy::default() };
    // It ended while the machine slept; the word of it comes a moment later.
    let play = of_a_run(once(), policy, seconds(20));
    *play.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::TimedOut { limit_ms: 3_600_000 }));
    let (end, _) = asleep(&play).await;
    assert_eq!(end, Some(End::Failed { failed: 1, left: 1 }));
    assert!(play.tale.has("timed-out"));
    assert!(!play.tale.has("no word came of its end"));
}

#[tokio::test(start_paused = true)]
async fn a_waits_limit_and_a_sleep_go_on_while_the_machine_sleeps() {
    let run = |_: RunInput, effects: Arc<dyn HostCalls>| -> BoxFuture<'static, Outcome> {
        Box::pin(async move {
            effects.sleep(3_600_000).await;
            let end = effects.wait(Condition::Healthy {}, Some(60_000)).await;
            assert!(matches!(end, Err(CallError::NotHealthy { limit_ms: 60_000, .. })), "{end:?}");
            Outcome::Failed { code: "wait".into(), message: "never healthy".into() }
        })
    };
    let play = of_a_run(command(run), Policy::default(), Duration::ZERO);
    let muted = async {
        sleep(seconds(5)).await;
        play.cluster.mute.lock().unwrap().insert(1);
        // In the midst of the wait it sleeps again.
        sleep(seconds(20)).await;
        play.clock.sleep(seconds(3600));
    };
    let ((end, awake), ()) = tokio::join!(asleep(&play), muted);
    assert_eq!(end, Some(End::Failed { failed: 1, left: 1 }));
    assert!(awake < seconds(45), "{awake:?}");
}

#[tokio::test(start_paused = true)]
async fn a_pause_goes_on_while_the_machine_sleeps() {
    let policy = Policy { node_done_pause_ms: 3_600_000, ..Policy::default() };
    let play = of_a_run(once(), policy, Duration::from_millis(100));
    let (end, awake) = asleep(&play).await;
    assert_eq!(end, Some(End::Completed));
    assert!(awake < seconds(60), "{awake:?}");
}
