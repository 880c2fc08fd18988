//! The gossip generation read before a command. If nodetool wrongly says that nothing runs on a
//! node, its old process must not count as a new one.

use crate::fake;
use crate::fake::{RunnerEnv, run_true_once};
use quorate_ring::NodeId;
use quorate_schedule::{Gate, Job, JobEnd, Policy};
use std::{
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

const STOPPED: &str = "Error response from daemon: Container 3f9c is not running\n";

/// A job of one node of three that asks for a new process, and whose command does nothing. The
/// node's `info` fails at first, so many times; `down` is what all show as down.
fn new_process_job(failing: usize, down: Option<u8>) -> RunnerEnv {
    let gates = [Gate::NewProcess].into();
    let policy = Policy { gates, timeout_ms: Some(60_000), ..Policy::default() };
    let mut env = RunnerEnv::new(3, policy.clone(), run_true_once());
    env.set_job(Job::new(fake::topology(3), &[NodeId(0)].into(), policy).unwrap());
    env.cluster.down.lock().unwrap().extend(down);
    let left = AtomicUsize::new(failing);
    *env.cluster.fails.lock().unwrap() = Some(Box::new(move |node, command| {
        let less = |left: usize| left.checked_sub(1);
        let fails = (node, command) == (1, "info")
            && left.try_update(Ordering::Relaxed, Ordering::Relaxed, less).is_ok();
        fails.then_some(STOPPED)
    }));
    env
}

#[tokio::test(start_paused = true)]
async fn wrongly_reported_stop_does_not_pass_new_process_gate() {
    let env = new_process_job(2, None);
    let end = env.drive().await.unwrap();
    assert_eq!(end, Some(JobEnd::Failed { failed: 1, left: 0 }), "{:#?}", env.trace.all());
    let why = "nodetool says that Cassandra is not running there, but 10.0.0.1 shows it as UN";
    assert!(env.trace.position(why) < env.trace.position("act k1/"), "{:#?}", env.trace.all());
    // It was asked again, and had a process.
    assert!(env.trace.has("\"generation\":1795308475"), "{:#?}", env.trace.all());
    assert!(env.trace.has("same-process"), "{:#?}", env.trace.all());
}

/// If others show the node as down too, nodetool is right, and any later process is new.
#[tokio::test(start_paused = true)]
async fn confirmed_stop_makes_any_process_new() {
    let env = new_process_job(1, Some(1));
    let up = async {
        while !env.trace.has("acted 1") {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        env.cluster.down.lock().unwrap().clear();
    };
    let (end, ()) = tokio::join!(env.drive(), up);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
}
