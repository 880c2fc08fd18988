//! What a job does while its journal can't be written, and once another process has it.

use crate::fake::{RunnerEnv, run_true_once};
use quorate_journal::JobView;
use quorate_ports::StoreError;
use quorate_ring::NodeId;
use quorate_runner::{RunnerError, StopRequest};
use quorate_schedule::{JobEnd, NodePhase, Policy};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// From this call on, and for so long, records with this text can't be written; nothing is run
/// meanwhile.
fn busy_for<'a>(
    env: &'a RunnerEnv,
    text: &'static str,
    time: Duration,
) -> impl Future<Output = ()> + use<'a> {
    *env.store.faults.busy.lock().unwrap() = Some(text);
    async move {
        sleep(time).await;
        assert!(env.trace.starting_with("act ").is_empty(), "{:#?}", env.trace.all());
        *env.store.faults.busy.lock().unwrap() = None;
    }
}

/// The third node is down from 300 s to 900 s after the beginning: nobody else runs anything before
/// it is back.
async fn third_node_outage(env: &RunnerEnv) {
    sleep(Duration::from_secs(300)).await;
    env.cluster.down.lock().unwrap().insert(3);
    sleep(Duration::from_secs(600)).await;
    // The one that is down may go: nothing is lost by it.
    let others = ["act k1/10.0.0.1/", "act k1/10.0.0.2/"];
    let acted = others.iter().any(|text| !env.trace.starting_with(text).is_empty());
    assert!(!acted, "{:#?}", env.trace.all());
    env.cluster.down.lock().unwrap().clear();
}

fn assert_all_done(env: &RunnerEnv, nodes: usize) {
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    assert!(view.job.nodes().values().all(|run| run.phase == NodePhase::Done && !run.out));
    assert_eq!(env.trace.starting_with("act ").len(), nodes, "each once");
    let unwritten = env.store.faults.unwritten.lock().unwrap();
    assert!(unwritten.is_empty(), "repeated with another number: {unwritten:?}");
    let journal = env.journal_stalls.lock().unwrap();
    assert_eq!(*journal, [Some("state.db: database is locked".to_owned()), None]);
}

#[tokio::test(start_paused = true)]
async fn busy_journal_only_pauses_the_job() {
    // The stall is short, so the round is still fresh.
    let env = RunnerEnv::new(2, Policy::default(), run_true_once());
    let busy = busy_for(&env, "\"started\"", Duration::from_secs(3));
    let (end, ()) = tokio::join!(env.drive(), busy);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_all_done(&env, 2);
    assert!(env.trace.starting_with("record").iter().all(|line| !line.contains("put-back")));
}

#[tokio::test(start_paused = true)]
async fn slowly_journalled_start_needs_new_round() {
    // Each three nodes share every range: with one down, none of the others may go.
    let env = RunnerEnv::new(3, Policy::default(), run_true_once());
    let busy = busy_for(&env, "\"started\"", Duration::from_secs(600));
    let (end, (), ()) = tokio::join!(env.drive(), busy, third_node_outage(&env));
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_all_done(&env, 3);
    assert!(env.trace.position("\"started\"") < env.trace.position("\"put-back\""));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    assert!(view.job.nodes().values().any(|run| run.attempt == 2));
}

#[tokio::test(start_paused = true)]
async fn slowly_journalled_first_action_is_not_sent() {
    let env = RunnerEnv::new(3, Policy::default(), run_true_once());
    let busy = busy_for(&env, "\"intended\"", Duration::from_secs(600));
    let (end, (), ()) = tokio::join!(env.drive(), busy, third_node_outage(&env));
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_all_done(&env, 3);
    assert!(env.trace.position("\"not-started\"") < env.trace.position("\"put-back\""));
}

#[tokio::test(start_paused = true)]
async fn unobserved_job_starts_after_any_stall() {
    let policy = Policy { impact: quorate_schedule::Impact::None, ..Policy::default() };
    let env = RunnerEnv::new(2, policy, run_true_once());
    let busy = busy_for(&env, "\"started\"", Duration::from_secs(600));
    let (end, ()) = tokio::join!(env.drive(), busy);
    assert_eq!(end.unwrap(), Some(JobEnd::Completed));
    assert_all_done(&env, 2);
    assert!(env.trace.starting_with("record").iter().all(|line| !line.contains("put-back")));
}

#[tokio::test(start_paused = true)]
async fn action_journalled_after_timeout_is_not_sent() {
    let impact = quorate_schedule::Impact::None;
    let policy = Policy { impact, timeout_ms: Some(60_000), ..Policy::default() };
    let env = RunnerEnv::new(1, policy, run_true_once());
    let busy = busy_for(&env, "\"intended\"", Duration::from_secs(600));
    let (end, ()) = tokio::join!(env.drive(), busy);
    assert_eq!(end.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert!(env.trace.starting_with("act ").is_empty());
}

#[tokio::test(start_paused = true)]
async fn operator_can_detach_while_journal_is_busy() {
    for text in ["\"started\"", "\"intended\"", "\"finished\"", "\"taken-up\""] {
        let env = RunnerEnv::new(2, Policy::default(), run_true_once());
        *env.store.faults.busy.lock().unwrap() = Some(text);
        let (stop, store) = (env.stop.clone(), env.store.clone());
        tokio::spawn(async move {
            sleep(Duration::from_secs(100)).await;
            // Nothing else is written either.
            *store.faults.busy.lock().unwrap() = Some("\"record\"");
            stop.send_replace(StopRequest::StopStarting);
            sleep(Duration::from_secs(100)).await;
            stop.send_replace(StopRequest::Detach);
        });
        let started = Instant::now();
        assert_eq!(env.drive().await, Ok(None), "{text}");
        assert!(started.elapsed() >= Duration::from_secs(200), "{text}: {:?}", started.elapsed());
        assert!(started.elapsed() < Duration::from_secs(202), "{text}: {:?}", started.elapsed());
        let acted = env.trace.starting_with("act ").len();
        assert_eq!(acted, usize::from(text == "\"finished\""), "{text}");
        // The journal never recovered, so no recovery is reported.
        let journal = env.journal_stalls.lock().unwrap();
        assert_eq!(*journal, [Some("state.db: database is locked".to_owned())], "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn deposed_runner_starts_nothing_more() {
    for text in ["\"taken-up\"", "\"started\"", "\"intended\"", "\"finished\""] {
        let env = RunnerEnv::new(2, Policy::default(), run_true_once());
        *env.store.faults.deposed.lock().unwrap() = Some(text);
        let error = env.drive().await.unwrap_err();
        assert!(matches!(error, RunnerError::Store(StoreError::OwnershipLost(_))), "{error}");
        assert!(error.to_string().contains("was taken over by another process"), "{error}");
        sleep(Duration::from_secs(3_600)).await;
        let acted = env.trace.starting_with("act ").len();
        assert_eq!(acted, usize::from(text == "\"finished\""), "{text}");
        let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
        assert_eq!(view.job.nodes()[&NodeId(1)].phase, NodePhase::Waiting);
    }
}
