//! A command that is blocked by a node that the job no longer waits for.

use crate::fake::{self, RunnerEnv, command, shell};
use quorate_journal::JobView;
use quorate_ports::{ActionKind, ActionRequest, Outcome, TransportErrorKind};
use quorate_ring::NodeId;
use quorate_runner::{RecoveryError, RecoveryPlan, RetryOptions};
use quorate_schedule::{Instruction, IssuedInstruction, Job, JobEnd, NodePhase, Policy};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::{sync::Notify, time::sleep};

const CANCEL: Instruction = Instruction::Cancel { kill: false };
const SKIP: Instruction = Instruction::Skip(NodeId(1));

fn close_port() -> ActionRequest {
    ActionRequest { kind: ActionKind::Nodetool(vec!["disablebinary".into()]), ..shell(&[]) }
}

/// Runs a job until it is stuck between two steps of node 0. Node 1 is down, and its command runs
/// meanwhile. The operator gives the instructions once the trace has `signal`.
async fn stuck_job(signal: &str, instructions: &[Instruction]) -> RunnerEnv {
    let (port_closed, resume) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let (closed, resumed, is_first) = (port_closed.clone(), resume.clone(), AtomicBool::new(true));
    let restart = command(move |_, calls| {
        let (closed, resumed) = (closed.clone(), resumed.clone());
        let is_first = is_first.swap(false, Ordering::Relaxed);
        Box::pin(async move {
            if is_first {
                calls.run_action(close_port()).await.unwrap();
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
        env.trace.wait_for(signal).await;
        assert!(!env.trace.has("enablebinary"), "the skip must come first");
        for instruction in instructions {
            env.operator.instruct(instruction.clone());
        }
    };
    let (end, ()) = tokio::join!(env.drive(), outage);
    assert_eq!(end.unwrap(), Some(JobEnd::Failed { failed: 1, left: 1 }));
    env
}

/// Continues a stuck job on a healthy cluster, and returns the phases of the first three nodes.
/// The journal's job has all five nodes as targets.
async fn continued(
    stuck: &RunnerEnv,
    given: &[Instruction],
    retry: RetryOptions,
) -> [NodePhase; 3] {
    let restart = command(|input, calls| {
        Box::pin(async move {
            if input.node.key == "10.0.0.1" {
                calls.run_action(close_port()).await.unwrap();
            }
            calls.run_action(shell(&["stop"])).await.unwrap();
            Outcome::Done(String::new())
        })
    });
    let mut env = RunnerEnv::new(5, Policy::default(), restart);
    for instruction in given {
        env.operator.instruct(instruction.clone());
    }
    env.recover_from(stuck.store.records.lock().unwrap().clone(), retry);
    env.drive().await.unwrap();
    let view = JobView::fold(&*env.store.records.lock().unwrap()).unwrap();
    [0, 1, 2].map(|id| view.job.nodes()[&NodeId(id)].phase)
}

fn end_text(env: &RunnerEnv) -> String {
    let view = JobView::fold(&*env.store.records.lock().unwrap()).unwrap();
    quorate_views::end_paragraph(&view, view.job.end())
}

/// The command of node 1 has begun its action, or has ended.
const ACTING: &str = "/10.0.0.2/main/1/1 ";
const VERIFYING: &str = "\"unconfirmed\"";

#[tokio::test(start_paused = true)]
async fn stuck_job_reopens_the_cql_port_before_it_stops() {
    let env = stuck_job(ACTING, &[SKIP]).await;
    assert!(env.trace.has("query 1 enablebinary"));
    assert!(env.trace.has("\"stuck\""));
}

#[tokio::test(start_paused = true)]
async fn cancelled_job_finishes_its_blocked_command_and_starts_no_other() {
    let env = stuck_job(VERIFYING, &[CANCEL, SKIP]).await;
    let advice = end_text(&env);
    assert!(advice.contains("bring the failed nodes back, then `quorate continue k1`"), "{advice}");
    let phases = continued(&env, &[CANCEL, SKIP], RetryOptions::default()).await;
    assert_eq!(phases, [NodePhase::Done, NodePhase::Failed, NodePhase::Waiting]);
}

#[tokio::test(start_paused = true)]
async fn blocked_command_can_be_finished_after_a_later_cancel() {
    for before in [vec![SKIP], vec![Instruction::Stop, SKIP]] {
        let env = stuck_job(VERIFYING, &before).await;
        let records = env.store.records.lock().unwrap().clone();
        let mut view = JobView::fold(&records).unwrap();
        let mut plan_after = |id: u64, instruction: Instruction| {
            let issued = IssuedInstruction { id, at: 0, by: "operator".into(), instruction };
            view.job.apply_offline_instruction(issued, view.last_record_at);
            RecoveryPlan::from_journal(&view, &records, RetryOptions::default())
        };
        assert!(plan_after(8, CANCEL).unwrap().interrupted.contains_key(&NodeId(0)));
        let refusal = RecoveryError::Cancelled("operator".into());
        assert_eq!(plan_after(9, Instruction::Skip(NodeId(0))), Err(refusal));
    }
}

#[tokio::test(start_paused = true)]
async fn node_whose_action_may_still_run_blocks_until_it_is_retried() {
    let env = stuck_job(ACTING, &[SKIP]).await;
    let advice = end_text(&env);
    assert!(advice.contains("then `quorate continue k1 --retry 10.0.0.2`"), "{advice}");
    let phases = continued(&env, &[SKIP], RetryOptions::default()).await;
    assert_eq!(phases, [NodePhase::Running, NodePhase::Failed, NodePhase::Waiting]);
    let phases = continued(&env, &[SKIP], RetryOptions { failed: true, lost: false }).await;
    assert_eq!(phases, [NodePhase::Done; 3]);
}

#[tokio::test(start_paused = true)]
async fn old_copy_reopens_the_port_that_an_earlier_hold_closed() {
    let (paused, resume) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let (pauses, resumed) = (paused.clone(), resume.clone());
    let restart = command(move |_, calls| {
        let (pauses, resumed) = (pauses.clone(), resumed.clone());
        Box::pin(async move {
            calls.run_action(close_port()).await.unwrap();
            loop {
                pauses.notify_one();
                resumed.notified().await;
                calls.run_action(shell(&["drain"])).await.unwrap_err();
            }
        })
    });
    let mut env = RunnerEnv::new(5, Policy::default(), restart);
    env.set_job(Job::new(fake::topology(5), &[NodeId(0)].into(), Policy::default()).unwrap());
    let holds = async {
        for kind in [TransportErrorKind::Unreachable, TransportErrorKind::Foreign] {
            paused.notified().await;
            if env.trace.has("query 1 disablebinary") {
                env.cluster.starting.lock().unwrap().insert(1);
            }
            env.cluster.queued.lock().unwrap().push_back(Err(fake::fault(kind, "not started")));
            env.clock.suspend(Duration::from_secs(3600));
            sleep(Duration::from_secs(60)).await;
            resume.notify_one();
        }
    };
    let (end, ()) = tokio::join!(env.drive(), holds);
    assert_eq!(end.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let switches = env.trace.starting_with("query 1 ").into_iter();
    let switches = Vec::from_iter(switches.filter(|line| line.ends_with("binary")));
    assert_eq!(switches, ["query 1 disablebinary", "query 1 enablebinary"]);
}
