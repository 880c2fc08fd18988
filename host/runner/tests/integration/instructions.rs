//! Operators' instructions to a running job, and their effect on nodes.

use crate::fake;
use crate::fake::{RunnerEnv, command, run_true_once, shell};
use quorate_journal::{JobView, JournalEntry, Record, RunHistory};
use quorate_ports::{ActionEnd, Outcome};
use quorate_ring::NodeId;
use quorate_runner::{RecoveryPlan, RetryOptions, StopRequest};
use quorate_schedule::{
    FailureBudget, Impact, Instruction, JobEnd, JobSetting, NodePhase, Policy, Strategy, Transition,
};
use std::{sync::atomic::Ordering, time::Duration};
use tokio::time::sleep;

/// One node whose action takes a day.
fn slow_job(policy: Policy) -> RunnerEnv {
    let slow =
        |cluster: &mut fake::FakeCluster| cluster.action_duration = Duration::from_secs(86_400);
    RunnerEnv::with(3, policy, run_true_once(), slow, usize::MAX)
}

fn folded_view(env: &RunnerEnv) -> JobView {
    JobView::fold(&*env.store.records.lock().unwrap()).unwrap()
}

#[tokio::test(start_paused = true)]
async fn kill_terminates_action_before_reporting_it() {
    let env = slow_job(Policy::default());
    let instructing = async {
        env.trace.wait_for("\"intended\"").await;
        sleep(Duration::from_secs(5)).await;
        env.operator.instruct(Instruction::Cancel { kill: true });
    };
    let (end, ()) = tokio::join!(env.drive(), instructing);
    assert_eq!(end.unwrap(), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert!(env.trace.position("end ") < env.trace.position("\"killed\""));
    assert!(env.trace.position("\"finished\":{\"action\"") < env.trace.position("\"killed\""));
    let view = folded_view(&env);
    assert!(view.lost_nodes().is_empty() && view.unfinished_actions().next().is_none());
    let failed = view.job.nodes().values().find(|run| run.phase == NodePhase::Failed).unwrap();
    let Some(Outcome::Failed { message, .. }) = &failed.outcome else { panic!("{failed:?}") };
    assert!(message.ends_with("Cassandra is running on the node"), "{message}");
}

#[tokio::test(start_paused = true)]
async fn recovery_of_killed_job_terminates_without_replay() {
    let env = slow_job(Policy::default());
    let stop = env.stop.clone();
    let detaching = async {
        env.trace.wait_for("\"intended\"").await;
        stop.send_replace(StopRequest::Detach);
    };
    let (end, ()) = tokio::join!(env.drive(), detaching);
    assert_eq!(end.unwrap(), None);
    let records = env.store.records.lock().unwrap().clone();
    let mut next = slow_job(Policy::default());
    next.recover_from(records, RetryOptions::default());
    let by = || "anna@bastion".to_owned();
    let instruction = Instruction::Cancel { kill: true };
    let instructed = quorate_schedule::IssuedInstruction { id: 1, at: 0, by: by(), instruction };
    next.view.job.apply_offline_instruction(instructed, next.deps.clock.now());
    assert_eq!(next.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert_eq!(next.trace.starting_with("end ").len(), 1);
    assert!(!next.trace.has("\"intended\""));
}

#[tokio::test(start_paused = true)]
async fn skipped_unreachable_node_can_be_retried() {
    let run = command(|input, calls| {
        Box::pin(async move {
            if input.context.attempt == 1 && input.node.key.ends_with(".1") {
                calls.run_action(shell(&["true"])).await.unwrap();
            }
            Outcome::Done(String::new())
        })
    });
    let slow =
        |cluster: &mut fake::FakeCluster| cluster.action_duration = Duration::from_secs(86_400);
    let env = RunnerEnv::with(3, Policy::default(), run, slow, usize::MAX);
    let instructing = async {
        env.trace.wait_for("\"intended\"").await;
        let node = folded_view(&env).unfinished_actions().next().unwrap().0;
        // What is left would be held by that node alone, and the job over.
        env.operator.instruct(Instruction::Pause);
        env.operator.instruct(Instruction::Skip(node));
        env.trace.wait_for("\"skip\"").await;
        env.operator.instruct(Instruction::Retry(node));
        env.operator.instruct(Instruction::Resume);
        node
    };
    let (end, node) = tokio::join!(env.drive(), instructing);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_eq!(folded_view(&env).job.nodes()[&node].attempt, 2);
    assert_eq!(env.trace.starting_with("end ").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn retry_of_lost_node_terminates_old_action() {
    let policy =
        Policy { impact: Impact::None, max_failures: FailureBudget::Nodes(1), ..Policy::default() };
    let run = command(|input, calls| {
        Box::pin(async move {
            match calls.run_action(shell(&["true"])).await {
                // The other nodes wait, so that the operator has time to instruct the job.
                Ok(_) if input.context.attempt == 1 => {
                    calls.sleep(60_000).await;
                    Outcome::Done(String::new())
                }
                Ok(_) => Outcome::Done(String::new()),
                Err(error) => Outcome::failed("act", error.to_string()),
            }
        })
    });
    let env = RunnerEnv::with(2, policy, run, |_| {}, usize::MAX);
    env.cluster.queued.lock().unwrap().push_back(Ok(ActionEnd::Lost("no status".into())));
    let instructing = async {
        env.trace.wait_for("\"ended\"").await;
        let node = *folded_view(&env).lost_nodes().first().unwrap();
        env.operator.instruct(Instruction::Retry(node));
    };
    let (end, ()) = tokio::join!(env.drive(), instructing);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_eq!(env.trace.starting_with("end ").len(), 1);
    assert!(folded_view(&env).unsettled.is_empty());
}

#[tokio::test(start_paused = true)]
async fn signal_is_journalled_once_as_stop_instruction() {
    let env = RunnerEnv::new(3, Policy::default(), run_true_once());
    let instructing = async {
        env.trace.wait_for("\"intended\"").await;
        env.stop.send_replace(StopRequest::StopStarting);
        sleep(Duration::from_millis(10)).await;
        env.stop.send_replace(StopRequest::StopStarting);
    };
    let (end, ()) = tokio::join!(env.drive(), instructing);
    assert_eq!(end.unwrap(), Some(JobEnd::Stopped { left: 2 }));
    let records = env.store.records.lock().unwrap();
    let by: Vec<_> = records
        .iter()
        .filter_map(|record| match &record.record {
            Record::Step(Transition::Instructed { issued, .. }) => Some(&*issued.by),
            _ => None,
        })
        .collect();
    assert_eq!(by, ["ben@laptop"]);
}

/// Returns the journal of a process that detached in the middle of an action that takes a day.
async fn detached_journal(policy: Policy) -> Vec<JournalEntry> {
    let env = slow_job(policy);
    let stop = env.stop.clone();
    let detaching = async {
        env.trace.wait_for("\"intended\"").await;
        sleep(Duration::from_secs(1)).await;
        stop.send_replace(StopRequest::Detach);
    };
    let (end, ()) = tokio::join!(env.drive(), detaching);
    assert_eq!(end.unwrap(), None);
    env.store.records.lock().unwrap().clone()
}

#[tokio::test(start_paused = true)]
async fn kill_after_takeover_terminates_inherited_action() {
    let records = detached_journal(Policy::default()).await;
    let mut next = slow_job(Policy::default());
    next.recover_from(records, RetryOptions::default());
    // The replay does not reach its action, because the local disk is full.
    next.outputs.faults.failing_opens.store(u32::MAX, Ordering::Relaxed);
    let instructing = async {
        sleep(Duration::from_secs(5)).await;
        next.operator.instruct(Instruction::Cancel { kill: true });
    };
    let (end, ()) = tokio::join!(next.drive(), instructing);
    assert_eq!(end.unwrap(), Some(JobEnd::Failed { failed: 1, left: 2 }));
    assert!(!next.trace.has("taken up"));
    assert_eq!(next.trace.starting_with("end ").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn given_up_node_does_not_block_recovery() {
    let records = detached_journal(Policy::default()).await;
    let mut next = slow_job(Policy::default());
    next.recover_from(records, RetryOptions::default());
    let node = next.view.unfinished_actions().next().unwrap().0;
    next.operator.instruct(Instruction::Skip(node));
    next.cluster.down.lock().unwrap().insert(node.0 as u8 + 1);
    assert_eq!(next.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 2 }));
    let records = next.store.records.lock().unwrap().clone();
    let view = JobView::fold(&records).unwrap();
    assert!(view.lost_nodes().is_empty());
    let recovery = RecoveryPlan::from_journal(&view, &records, RetryOptions::default()).unwrap();
    assert_eq!(recovery, RecoveryPlan::default());
}

#[tokio::test(start_paused = true)]
async fn late_end_does_not_end_next_attempt() {
    let policy = Policy {
        timeout_ms: Some(30_000),
        max_failures: FailureBudget::Nodes(9),
        impact: Impact::None,
        strategy: Strategy::All,
        max_concurrency: Some(1),
        ..Policy::default()
    };
    let run = command(|input, calls| {
        Box::pin(async move {
            if input.context.attempt == 1 && input.node.key.ends_with(".1") {
                // The action's end arrives late.
                return match calls.run_action(shell(&["true"])).await {
                    Ok(_) => Outcome::Done("the first".into()),
                    Err(_) => Outcome::Done("late".into()),
                };
            }
            calls.sleep(15_000).await;
            Outcome::Done("the second".into())
        })
    });
    let slow = |cluster: &mut fake::FakeCluster| cluster.action_duration = Duration::from_secs(35);
    let env = RunnerEnv::with(3, policy, run, slow, usize::MAX);
    let instructing = async {
        env.trace.wait_for("\"timed-out\"").await;
        // The loop waits for the journal, then gets both messages at once, the operator's first.
        *env.store.faults.busy.lock().unwrap() = Some("max-concurrency");
        env.operator.instruct(Instruction::Set(JobSetting::MaxConcurrency(9)));
        sleep(Duration::from_secs(1)).await;
        env.operator.instruct(Instruction::Retry(NodeId(0)));
        env.trace.wait_for("acted 1").await;
        sleep(Duration::from_secs(1)).await;
        *env.store.faults.busy.lock().unwrap() = None;
    };
    let (end, ()) = tokio::join!(env.drive(), instructing);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    let view = folded_view(&env);
    let run = &view.job.nodes()[&NodeId(0)];
    assert_eq!((run.attempt, &run.outcome), (2, &Some(Outcome::Done("the second".into()))));
    let records = env.store.records.lock().unwrap();
    RunHistory::from_journal(&records, &[NodeId(0)].into()).unwrap();
}
