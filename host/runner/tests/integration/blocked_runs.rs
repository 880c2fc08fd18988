//! A command that is blocked by a node that the job no longer waits for.

use crate::fake::{self, RunnerEnv, command, shell};
use quorate_ports::{ActionKind, ActionRequest, Outcome};
use quorate_ring::NodeId;
use quorate_schedule::{Instruction, Job, JobEnd, Policy};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::{sync::Notify, time::sleep};

#[tokio::test(start_paused = true)]
async fn stuck_job_reopens_the_cql_port_before_it_stops() {
    let (port_closed, resume) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let (closed, resumed, is_first) = (port_closed.clone(), resume.clone(), AtomicBool::new(true));
    let restart = command(move |_, calls| {
        let (closed, resumed) = (closed.clone(), resumed.clone());
        let is_first = is_first.swap(false, Ordering::Relaxed);
        Box::pin(async move {
            if is_first {
                let kind = ActionKind::Nodetool(vec!["disablebinary".into()]);
                calls.run_action(ActionRequest { kind, ..shell(&[]) }).await.unwrap();
                closed.notify_one();
                resumed.notified().await;
            }
            calls.run_action(shell(&["stop"])).await.unwrap();
            Outcome::Done(String::new())
        })
    });
    let mut env = RunnerEnv::new(5, Policy::default(), restart);
    let targets = [NodeId(0), NodeId(1)].into();
    env.set_job(Job::new(fake::topology(5), &targets, Policy::default()).unwrap());
    let outage = async {
        port_closed.notified().await;
        env.cluster.starting.lock().unwrap().insert(1);
        env.cluster.down.lock().unwrap().insert(2);
        // After a suspension the command must ask the guard again.
        env.clock.suspend(Duration::from_secs(3600));
        sleep(Duration::from_secs(60)).await;
        resume.notify_one();
        env.trace.wait_for("/10.0.0.2/main/1/1 ").await;
        assert!(!env.trace.has("enablebinary"), "the skip must come first");
        env.operator.instruct(Instruction::Skip(NodeId(1)));
    };
    let (end, ()) = tokio::join!(env.drive(), outage);
    assert_eq!(end.unwrap(), Some(JobEnd::Failed { failed: 1, left: 1 }));
    assert!(env.trace.has("query 1 enablebinary"));
    assert!(env.trace.has("\"stuck\""));
}
