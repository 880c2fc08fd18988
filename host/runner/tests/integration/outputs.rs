//! The behaviour of a job while its outputs cannot be stored.

use crate::fake;
use crate::fake::{RunnerEnv, run_true_once};
use quorate_journal::JobView;
use quorate_ports::OutputStream;
use quorate_runner::StopRequest;
use quorate_schedule::{Impact, JobEnd, NodePhase, Policy};
use std::{sync::atomic::Ordering::Relaxed, time::Duration};
use tokio::time::sleep;

#[tokio::test(start_paused = true)]
async fn unopenable_outputs_hold_node_until_opened() {
    let env =
        RunnerEnv::new(1, Policy { impact: Impact::None, ..Policy::default() }, run_true_once());
    env.outputs.faults.failing_opens.store(5, Relaxed);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let connection = env.trace.containing("\"connection\"");
    assert!(connection.len() == 2, "{connection:?}");
    assert!(
        connection[0].contains("cannot be opened on this machine: out: no space left on device")
    );
    assert!(connection[1].contains("the output files are open"), "{connection:?}");
    assert!(env.trace.position("cannot be opened on this machine") < env.trace.position("act "));
}

#[tokio::test(start_paused = true)]
async fn round_gone_stale_while_opening_outputs_requeues() {
    let env = RunnerEnv::new(1, Policy::default(), run_true_once());
    // The pauses between them add up to more than a round may be old.
    env.outputs.faults.failing_opens.store(12, Relaxed);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    assert!(env.trace.position("\"not-started\"") < env.trace.position("\"put-back\""));
    assert!(env.trace.position("\"put-back\"") < env.trace.position("act "));
    assert_eq!(env.trace.containing("act ").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn timeout_while_opening_outputs_sends_no_action() {
    let policy = Policy { impact: Impact::None, timeout_ms: Some(60_000), ..Policy::default() };
    let env = RunnerEnv::new(1, policy, run_true_once());
    env.outputs.faults.failing_opens.store(u32::MAX, Relaxed);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert!(env.trace.containing("act ").is_empty());
    assert_eq!(env.trace.containing("\"timed-out\"").len(), 1);
}

/// Returns a job whose one node prints within its time limit, while this many writes fail.
fn printing_job(unwritable: u32) -> RunnerEnv {
    let prints = |cluster: &mut fake::FakeCluster| {
        cluster.prints = vec![
            (OutputStream::Stdout, b"one\n".to_vec()),
            (OutputStream::Stdout, b"two\n".to_vec()),
        ];
    };
    let policy = Policy { impact: Impact::None, timeout_ms: Some(60_000), ..Policy::default() };
    let env = RunnerEnv::with(1, policy, run_true_once(), prints, usize::MAX);
    env.outputs.faults.unwritable_pieces.store(unwritable, Relaxed);
    env
}

#[tokio::test(start_paused = true)]
async fn unwritable_output_outlasts_node_timeout_without_loss() {
    // Ten minutes long.
    let env = printing_job(30);
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    assert_eq!(view.job.nodes().values().next().unwrap().phase, NodePhase::Failed);
    // `--retry-failed` applies, because the action's end is known.
    assert!(view.lost_actions().next().is_none() && view.unfinished_actions().next().is_none());
    let files = env.outputs.disk.files.lock().unwrap();
    assert_eq!(files["10.0.0.1/Stdout"], b"one\ntwo\n");
    assert_eq!(files["10.0.0.1/status"], b"exit status 0");
}

#[tokio::test(start_paused = true)]
async fn operator_can_detach_while_output_is_blocked() {
    let env = printing_job(u32::MAX);
    let leave = async {
        sleep(Duration::from_secs(1_800)).await;
        assert!(env.trace.position("\"timed-out\"") < env.trace.position("{\"finished\":{\"end\""));
        env.stop.send_replace(StopRequest::Detach);
    };
    let (end, ()) = tokio::join!(env.drive(), leave);
    assert_eq!(end.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert!(env.trace.containing("before it reported a result").is_empty());
}
