//! A component whose run was cut off is repeated elsewhere, and days later.

use crate::fake::Play;
use crate::support;
use quorate_journal::{History, JobView, Record, Request, Stamped, decode, encode};
use quorate_ports::Outcome;
use quorate_ring::NodeId;
use quorate_runner::Retry;
use quorate_schedule::{End, FailureBudget, Phase, Policy, Strategy};
use quorate_wasm::Limits;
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

async fn play(component: &str) -> Play {
    let engine = support::engine(Limits::default());
    Play::new(3, policy(), support::load(&engine, component).await)
}

/// What the first node's component asked for.
fn asked(records: &[Stamped]) -> Vec<Request> {
    let node = NodeId(0);
    let calls = History::of(records, &[node].into()).unwrap().remove(&node).unwrap().calls;
    calls.into_iter().map(|call| call.request).collect()
}

/// As far as a job has come when its process is gone: three answers of the first node.
fn cut_off(records: &[Stamped]) -> Vec<Stamped> {
    let is_answer = |record: &Stamped| encode(record).unwrap().contains("\"answered\"");
    let third =
        records.iter().enumerate().filter(|(_, record)| is_answer(record)).nth(5).unwrap().0;
    records[..=third].to_vec()
}

const JOURNAL: &str = "QUORATE_CUT_OFF_JOURNAL";

#[tokio::test(start_paused = true)]
async fn a_run_asks_the_same_days_later_in_another_place() {
    if let Some(path) = std::env::var_os(JOURNAL) {
        return goes_on(Path::new(&path)).await;
    }
    let play = play("draws").await;
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let records = play.store.records.lock().unwrap().clone();
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("journal");
    let lines: Vec<String> =
        cut_off(&records).iter().map(|record| encode(record).unwrap()).collect();
    fs::write(&path, lines.join("\n")).unwrap();
    // The same test in a process that sees other things.
    let told = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "replayed::a_run_asks_the_same_days_later_in_another_place"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .env(JOURNAL, &path)
        .envs([("TZ", "Asia/Tokyo"), ("HOME", "/nowhere"), ("LANG", "C")])
        .output()
        .unwrap();
    assert!(told.status.success(), "{}", String::from_utf8_lossy(&told.stdout));
    let later = fs::read_to_string(&path).unwrap();
    let later: Vec<Stamped> = later.lines().map(|line| decode(line).unwrap()).collect();
    assert!(later.last().unwrap().at > records.last().unwrap().at + 250_000_000);
    let (before, after) = (asked(&records), asked(&later));
    assert_eq!(before.len(), 15, "the time, and seven programs with a sleep behind each");
    assert_eq!(before, after);
}

async fn goes_on(path: &Path) {
    let records = fs::read_to_string(path).unwrap();
    let records = records.lines().map(|line| decode(line).unwrap()).collect();
    let mut play = play("draws").await;
    play.clock.sleep(Duration::from_secs(3 * 86_400));
    play.goes_on(records, Retry::default());
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
    let records = play.store.records.lock().unwrap();
    let lines: Vec<String> = records.iter().map(|record| encode(record).unwrap()).collect();
    fs::write(path, lines.join("\n")).unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_run_of_another_component_diverges_and_keeps_its_node_out() {
    let before = play("draws").await;
    before.drive().await.unwrap();
    let mut records = cut_off(&before.store.records.lock().unwrap());
    // A node that stays out holds nobody.
    let Record::Created(created) = &mut records[0].record else { panic!() };
    created.policy.strategy = Strategy::All;
    let mut play = play("draws_backwards").await;
    play.goes_on(records, Retry::default());
    assert_eq!(play.drive().await.unwrap(), Some(End::Failed { failed: 1, left: 0 }));
    let view = JobView::fold(play.store.records.lock().unwrap().iter()).unwrap();
    let first = &view.job.nodes()[&NodeId(0)];
    let Some(Outcome::Failed { code, message }) = &first.outcome else { panic!("{first:?}") };
    assert_eq!(code, "diverged");
    assert!(
        message.contains("`echo order [") && message.contains("is `echo root false` now"),
        "{message}"
    );
    assert!(first.out && first.stays_out);
    assert_eq!(view.lost_nodes(), [NodeId(0)].into());
    for other in [1, 2] {
        assert_eq!(view.job.nodes()[&NodeId(other)].phase, Phase::Done, "the others go on");
    }
    // From its beginning it can run.
    let records = play.store.records.lock().unwrap().clone();
    play.goes_on(records, Retry { failed: false, lost: true });
    assert_eq!(play.drive().await.unwrap(), Some(End::Completed));
}

#[tokio::test(start_paused = true)]
async fn actions_of_a_run_that_was_cut_off_count_once_and_for_all() {
    let limits = Limits { actions: 20, ..Limits::default() };
    let acts = support::load(&support::engine(limits), "acts").await;
    let mut play = Play::new(3, policy(), acts);
    let failed = Some(End::Failed { failed: 3, left: 0 });
    assert_eq!(play.drive().await.unwrap(), failed);
    let before = play.store.records.lock().unwrap().clone();
    play.goes_on(cut_off(&before), Retry::default());
    assert_eq!(play.drive().await.unwrap(), failed);
    let after = play.store.records.lock().unwrap().clone();
    assert_eq!(asked(&before).len(), 20);
    assert_eq!(asked(&before), asked(&after));
    let view = JobView::fold(after.iter()).unwrap();
    let first = &view.job.nodes()[&NodeId(0)].outcome;
    let Some(Outcome::Failed { code, .. }) = first else { panic!("{first:?}") };
    assert_eq!(code, "action-limit");
}
