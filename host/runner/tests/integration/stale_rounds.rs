//! Stale answers that look fresh, after a suspension of this machine or a stall of the network. In
//! each test a bystander dies meanwhile, and no other node may start. Also tests that time limits
//! keep running during a suspension.

use crate::fake;
use crate::fake::{RunnerEnv, command, run_true_once};
use quorate_contract::Condition;
use quorate_ports::{ActionEnd, BoxFuture, CallError, CommandHost, HostCalls, Outcome, RunInput};
use quorate_schedule::{JobEnd, Policy};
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
fn actions_on_others(env: &RunnerEnv) -> Vec<String> {
    let bystander = format!("/10.0.0.{BYSTANDER}/");
    let lines = env.trace.starting_with("act ").into_iter();
    lines.filter(|line| !line.contains(&bystander)).collect()
}

/// Runs a job on ten nodes, of which every pair shares a range. The first queries are answered from
/// the state at that time, after a `delay` that depends on how many views were requested before.
/// After one second the bystander dies, `dies` is called, and new answers come at once. No other
/// node may start before the bystander is back.
async fn assert_no_start_on_stale_answers(
    delay: impl Fn(usize) -> Duration + Send + Sync + 'static,
    dies: impl FnOnce(&RunnerEnv) + Send,
) {
    let env = RunnerEnv::new(NODES, Policy::default(), run_true_once());
    let (asked, late) = (AtomicUsize::new(0), Arc::new(AtomicBool::new(true)));
    let stalls = late.clone();
    *env.cluster.latency.lock().unwrap() = Some(Box::new(move |_, command| {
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
        assert_eq!(actions_on_others(&env).len(), 0, "too early for this test");
        late.store(false, Ordering::Relaxed);
        env.cluster.down.lock().unwrap().insert(BYSTANDER);
        dies(&env);
        sleep(seconds(180)).await;
        let started = actions_on_others(&env);
        assert!(started.is_empty(), "a second one went: {started:#?}");
        env.cluster.down.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), dying);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_eq!(actions_on_others(&env).len(), usize::from(NODES) - 1);
}

#[tokio::test(start_paused = true)]
async fn suspension_does_not_refresh_stale_answers() {
    // All are on their way when the machine falls asleep, and there when it wakes.
    assert_no_start_on_stale_answers(
        |_| Duration::from_millis(1_500),
        |env| {
            env.clock.suspend(seconds(8 * 3600));
        },
    )
    .await;
}

#[tokio::test(start_paused = true)]
async fn network_stall_does_not_refresh_stale_answers() {
    assert_no_start_on_stale_answers(|_| seconds(40), |_| {}).await;
}

#[tokio::test(start_paused = true)]
async fn late_majority_does_not_refresh_earlier_views() {
    // Four of nine at once, the fifth after 55 s, the others later than that.
    let delay = |asked: usize| match asked {
        0..4 => Duration::from_millis(100),
        4 => seconds(55),
        _ => seconds(59),
    };
    assert_no_start_on_stale_answers(delay, |_| {}).await;
}

/// Runs a job whose machine is suspended for two hours after ten seconds. Returns the job's end and
/// the time awake.
async fn drive_with_suspension(env: &RunnerEnv) -> (Option<JobEnd>, Duration) {
    let began = Instant::now();
    let suspension = async {
        sleep(seconds(10)).await;
        env.clock.suspend(seconds(2 * 3600));
    };
    let (end, ()) = tokio::join!(env.drive(), suspension);
    (end.unwrap(), began.elapsed())
}

fn slow_job(run: Arc<dyn CommandHost>, policy: Policy, takes: Duration) -> RunnerEnv {
    let slow = move |cluster: &mut fake::FakeCluster| cluster.action_duration = takes;
    RunnerEnv::with(2, policy, run, slow, usize::MAX)
}

#[tokio::test(start_paused = true)]
async fn node_timeout_runs_during_suspension() {
    let policy = Policy { timeout_ms: Some(3_600_000), ..Policy::default() };
    let env = slow_job(run_true_once(), policy, seconds(86_400));
    let (end, awake) = drive_with_suspension(&env).await;
    assert_eq!(end, Some(JobEnd::Failed { failed: 1, left: 1 }));
    assert!(awake < seconds(60), "{awake:?}");
}

#[tokio::test(start_paused = true)]
async fn action_end_is_received_after_suspension() {
    let policy = Policy { timeout_ms: Some(3_600_000), ..Policy::default() };
    // It ended while the machine slept; the word of it comes a moment later.
    let env = slow_job(run_true_once(), policy, seconds(20));
    *env.cluster.ends.lock().unwrap() = Some(Ok(ActionEnd::TimedOut { limit_ms: 3_600_000 }));
    let (end, _) = drive_with_suspension(&env).await;
    assert_eq!(end, Some(JobEnd::Failed { failed: 1, left: 1 }));
    assert!(env.trace.has("timed-out"));
    assert!(!env.trace.has("before it reported a result"));
}

#[tokio::test(start_paused = true)]
async fn wait_timeout_and_sleep_run_during_suspension() {
    let run = |_: RunInput, calls: Arc<dyn HostCalls>| -> BoxFuture<'static, Outcome> {
        Box::pin(async move {
            calls.sleep(3_600_000).await;
            let end = calls.wait(Condition::Healthy {}, Some(60_000)).await;
            assert!(matches!(end, Err(CallError::NotHealthy { limit_ms: 60_000, .. })), "{end:?}");
            Outcome::failed("wait", "never healthy")
        })
    };
    let env = slow_job(command(run), Policy::default(), Duration::ZERO);
    let muted = async {
        sleep(seconds(5)).await;
        env.cluster.mute.lock().unwrap().insert(1);
        // In the midst of the wait it sleeps again.
        sleep(seconds(20)).await;
        env.clock.suspend(seconds(3600));
    };
    let ((end, awake), ()) = tokio::join!(drive_with_suspension(&env), muted);
    assert_eq!(end, Some(JobEnd::Failed { failed: 1, left: 1 }));
    assert!(awake < seconds(45), "{awake:?}");
}

#[tokio::test(start_paused = true)]
async fn node_pause_runs_during_suspension() {
    let policy = Policy { node_done_pause_ms: 3_600_000, ..Policy::default() };
    let env = slow_job(run_true_once(), policy, Duration::from_millis(100));
    let (end, awake) = drive_with_suspension(&env).await;
    assert_eq!(end, Some(JobEnd::Completed));
    assert!(awake < seconds(60), "{awake:?}");
}
