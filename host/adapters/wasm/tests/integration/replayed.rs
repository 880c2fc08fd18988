//! Tests that an interrupted run is replayed identically in another process, days later.

use crate::fake::RunnerEnv;
use crate::support;
use quorate_journal::{CallRequest, JobView, JournalEntry, Record, RunHistory, decode, encode};
use quorate_ports::Outcome;
use quorate_ring::NodeId;
use quorate_runner::RetryOptions;
use quorate_schedule::{FailureBudget, JobEnd, NodePhase, Policy, Strategy};
use quorate_wasm::GuestLimits;
use std::{fs, path::Path, time::Duration};

fn policy() -> Policy {
    Policy {
        strategy: Strategy::One,
        unguarded: true,
        max_failures: FailureBudget::Nodes(9),
        stable_ms: 100,
        round_pause_ms: 50,
        ..Policy::default()
    }
}

async fn runner_env(component: &str) -> RunnerEnv {
    let engine = support::engine(GuestLimits::default());
    RunnerEnv::new(3, policy(), support::load(&engine, component).await)
}

/// Returns the requests of the first node's component.
fn first_node_requests(records: &[JournalEntry]) -> Vec<CallRequest> {
    let node = NodeId(0);
    let calls =
        RunHistory::from_journal(records, &[node].into()).unwrap().remove(&node).unwrap().calls;
    calls.into_iter().map(|call| call.request).collect()
}

/// Returns the journal as it is when the process dies after three answers of the first node.
fn interrupted_journal(records: &[JournalEntry]) -> Vec<JournalEntry> {
    let is_answer = |record: &JournalEntry| encode(record).unwrap().contains("\"answered\"");
    let third =
        records.iter().enumerate().filter(|(_, record)| is_answer(record)).nth(5).unwrap().0;
    records[..=third].to_vec()
}

const JOURNAL: &str = "QUORATE_CUT_OFF_JOURNAL";

#[tokio::test(start_paused = true)]
async fn replay_is_independent_of_time_and_environment() {
    if let Some(path) = std::env::var_os(JOURNAL) {
        return continue_in_child(Path::new(&path)).await;
    }
    let env = runner_env("draws").await;
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let records = env.store.records.lock().unwrap().clone();
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("journal");
    let lines: Vec<String> =
        interrupted_journal(&records).iter().map(|record| encode(record).unwrap()).collect();
    fs::write(&path, lines.join("\n")).unwrap();
    // The same test in a process that sees other things.
    let output = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "replayed::replay_is_independent_of_time_and_environment"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .env(JOURNAL, &path)
        .envs([("TZ", "Asia/Tokyo"), ("HOME", "/nowhere"), ("LANG", "C")])
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    let later = fs::read_to_string(&path).unwrap();
    let later: Vec<JournalEntry> = later.lines().map(|line| decode(line).unwrap()).collect();
    assert!(later.last().unwrap().at > records.last().unwrap().at + 250_000_000);
    let (before, after) = (first_node_requests(&records), first_node_requests(&later));
    assert_eq!(before.len(), 15, "the time, and seven programs with a sleep behind each");
    assert_eq!(before, after);
}

async fn continue_in_child(path: &Path) {
    let records = fs::read_to_string(path).unwrap();
    let records = records.lines().map(|line| decode(line).unwrap()).collect();
    let mut env = runner_env("draws").await;
    env.clock.suspend(Duration::from_secs(3 * 86_400));
    env.recover_from(records, RetryOptions::default());
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
    let records = env.store.records.lock().unwrap();
    let lines: Vec<String> = records.iter().map(|record| encode(record).unwrap()).collect();
    fs::write(path, lines.join("\n")).unwrap();
}

#[tokio::test(start_paused = true)]
async fn other_component_diverges_and_keeps_node_out() {
    let before = runner_env("draws").await;
    before.drive().await.unwrap();
    let mut records = interrupted_journal(&before.store.records.lock().unwrap());
    // A node that stays out holds nobody.
    let Record::Created(created) = &mut records[0].record else { panic!() };
    created.policy.strategy = Strategy::All;
    let mut env = runner_env("draws_backwards").await;
    env.recover_from(records, RetryOptions::default());
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(env.store.records.lock().unwrap().iter()).unwrap();
    let first = &view.job.nodes()[&NodeId(0)];
    let Some(Outcome::Failed { code, message, .. }) = &first.outcome else { panic!("{first:?}") };
    assert_eq!(code, "diverged");
    assert!(
        message.contains("`echo order [") && message.contains("is `echo root false` now"),
        "{message}"
    );
    assert!(first.out && first.stays_out);
    assert_eq!(view.lost_nodes(), [NodeId(0)].into());
    for other in [1, 2] {
        assert_eq!(view.job.nodes()[&NodeId(other)].phase, NodePhase::Done, "the others go on");
    }
    // From its beginning it can run.
    let records = env.store.records.lock().unwrap().clone();
    env.recover_from(records, RetryOptions { failed: false, lost: true });
    assert_eq!(env.drive().await.unwrap(), Some(JobEnd::Completed));
}

#[tokio::test(start_paused = true)]
async fn replayed_actions_count_towards_limit() {
    let limits = GuestLimits { actions: 20, ..GuestLimits::default() };
    let acts = support::load(&support::engine(limits), "acts").await;
    let mut env = RunnerEnv::new(3, policy(), acts);
    let failed = Some(JobEnd::Failed { failed: 3, left: 0 });
    assert_eq!(env.drive().await.unwrap(), failed);
    let before = env.store.records.lock().unwrap().clone();
    env.recover_from(interrupted_journal(&before), RetryOptions::default());
    assert_eq!(env.drive().await.unwrap(), failed);
    let after = env.store.records.lock().unwrap().clone();
    assert_eq!(first_node_requests(&before).len(), 20);
    assert_eq!(first_node_requests(&before), first_node_requests(&after));
    let view = JobView::fold(after.iter()).unwrap();
    let first = &view.job.nodes()[&NodeId(0)].outcome;
    let Some(Outcome::Failed { code, .. }) = first else { panic!("{first:?}") };
    assert_eq!(code, "action-limit");
}
