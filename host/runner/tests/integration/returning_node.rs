//! A node that is admitted because it is down, and then comes back by itself.

use crate::fake::{self, RunnerEnv, StartupTimes, command, shell};
use quorate_contract::Condition;
use quorate_ports::Outcome;
use quorate_ring::NodeId;
use quorate_schedule::{Job, JobEnd, Policy};
use std::{sync::Arc, time::Duration};
use tokio::{sync::Notify, time::sleep};

#[tokio::test(start_paused = true)]
async fn returned_node_waits_for_a_dead_replica() {
    assert_action_waits(false, &["true"]).await;
}

#[tokio::test(start_paused = true)]
async fn second_stop_without_a_drain_waits_for_a_dead_replica() {
    assert_action_waits(true, &["/opt/stop-cassandra.sh"]).await;
}

async fn assert_action_waits(is_past_stop: bool, argv: &'static [&'static str]) {
    let admitted = Arc::new(Notify::new());
    let notifier = admitted.clone();
    let slow_to_begin = command(move |_, calls| {
        let notifier = notifier.clone();
        Box::pin(async move {
            if is_past_stop {
                calls.wait(Condition::Stopped {}, None).await.unwrap();
            }
            notifier.notify_one();
            calls.sleep(1_000).await;
            calls.run_action(shell(argv)).await.unwrap();
            Outcome::Done(String::new())
        })
    });
    // With startup times, a mute node's nodetool says that Cassandra is stopped.
    let zero = Duration::ZERO;
    let boot = Some(StartupTimes { answers: zero, serves: zero, up: zero });
    let policy = Policy::default();
    let mut env = RunnerEnv::with(5, policy, slow_to_begin, |it| it.boot = boot, usize::MAX);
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
        assert_eq!(env.trace.starting_with("act ").len(), 0, "two of three replicas are out");
        bring_back(2);
    };
    let (end, ()) = tokio::join!(env.drive(), outage);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_eq!(env.trace.starting_with("act ").len(), 1);
}
