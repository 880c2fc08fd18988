//! A node that is admitted because it is down, and then comes back by itself.

use crate::fake::{self, RunnerEnv, StartupTimes, command, shell};
use quorate_contract::Condition;
use quorate_journal::FORMAT;
use quorate_ports::{ActionKind, ActionRequest, Outcome};
use quorate_ring::NodeId;
use quorate_schedule::{Job, JobEnd, Policy};
use std::{sync::Arc, time::Duration};
use tokio::{sync::Notify, time::sleep};

#[tokio::test(start_paused = true)]
async fn returned_node_waits_for_a_dead_replica() {
    assert!(waits_for_replica(FORMAT, false, shell(&["true"])).await);
}

#[tokio::test(start_paused = true)]
async fn second_stop_without_a_drain_waits_for_a_dead_replica() {
    let internal = ActionRequest { internal: true, ..shell(&["/opt/bounce"]) };
    for work in [internal, script("service cassandra stop")] {
        assert!(waits_for_replica(FORMAT, true, work).await);
    }
}

#[tokio::test(start_paused = true)]
async fn declared_script_finishes_beside_a_dead_replica() {
    assert!(!waits_for_replica(FORMAT, true, script("# C* impact: none\nrm marker")).await);
}

#[tokio::test(start_paused = true)]
async fn emergency_stop_does_not_wait() {
    let stop = script("# quorate: emergency stop\nservice cassandra stop");
    assert!(!waits_for_replica(FORMAT, true, stop).await);
}

#[tokio::test(start_paused = true)]
async fn older_job_finishes_without_declarations() {
    assert!(!waits_for_replica(5, true, script("rm marker")).await);
    assert!(waits_for_replica(5, false, script("rm marker")).await);
}

fn script(text: &str) -> ActionRequest {
    let kind = ActionKind::Script { text: text.into(), interpreter: String::new(), args: vec![] };
    ActionRequest { kind, ..shell(&[]) }
}

/// Returns whether the action is held while its node is one of two live replicas out of three.
async fn waits_for_replica(format: u32, is_past_stop: bool, work: ActionRequest) -> bool {
    let admitted = Arc::new(Notify::new());
    let notifier = admitted.clone();
    let slow_to_begin = command(move |_, calls| {
        let (notifier, work) = (notifier.clone(), work.clone());
        Box::pin(async move {
            if is_past_stop {
                calls.wait(Condition::Stopped {}, None).await.unwrap();
            }
            notifier.notify_one();
            calls.sleep(1_000).await;
            calls.run_action(work).await.unwrap();
            Outcome::Done(String::new())
        })
    });
    // With startup times, a mute node's nodetool says that Cassandra is stopped.
    let zero = Duration::ZERO;
    let boot = Some(StartupTimes { answers: zero, serves: zero, up: zero });
    let policy = Policy::default();
    let mut env = RunnerEnv::with(5, policy, slow_to_begin, |it| it.boot = boot, usize::MAX);
    env.view.definition.format = format;
    env.set_job(Job::new(fake::topology(5), &[NodeId(0)].into(), Policy::default()).unwrap());
    env.cluster.down.lock().unwrap().extend([1, 2]);
    env.cluster.mute.lock().unwrap().extend([1, 2]);
    let bring_back = |node: u8| {
        env.cluster.down.lock().unwrap().remove(&node);
        env.cluster.mute.lock().unwrap().remove(&node);
    };
    let outage = async {
        admitted.notified().await;
        bring_back(1);
        sleep(Duration::from_secs(180)).await;
        bring_back(2);
        env.trace.starting_with("act ").is_empty()
    };
    let (end, has_waited) = tokio::join!(env.drive(), outage);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_eq!(env.trace.starting_with("act ").len(), 1);
    has_waited
}
