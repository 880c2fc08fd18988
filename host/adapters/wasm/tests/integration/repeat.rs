//! Two runs with the same seed are the same run.

use crate::support::{FakeCalls, default_input, engine, exited, input, load, run};
use quorate_ports::{CommandHost, Outcome, RunInput};
use quorate_wasm::GuestLimits;
use serde_json::json;
use std::{net::TcpListener, sync::Arc};

/// Returns the input with which a guest looks around, and the port that it tries to reach.
fn peeking_input() -> (RunInput, TcpListener) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (input("UN", json!({"how": "peeks", "address": address})), listener)
}

#[tokio::test]
async fn same_seed_gives_same_run() {
    let engine = engine(GuestLimits::default());
    let command = load(&engine, "misbehaves").await;
    let mut seen = Vec::new();
    for seed in [42, 42, 43] {
        let calls = FakeCalls::new();
        let (mut input, _listener) = peeking_input();
        input.seed = seed;
        assert_eq!(run(&command, input, &calls).await, Outcome::Done("peeks".into()));
        seen.push(calls.lines());
    }
    assert_eq!(seen[0], seen[1]);
    let differ: Vec<bool> = (0..seen[0].len()).map(|line| seen[0][line] != seen[2][line]).collect();
    // The order of a HashMap and the random numbers hang on the seed, and nothing else does.
    assert_eq!(differ, [true, true, false, false, false, false, false, false, false], "{seen:?}");
}

#[tokio::test]
async fn a_guest_sees_nothing_of_this_machine() {
    let engine = engine(GuestLimits::default());
    let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
    let (input, _listener) = peeking_input();
    run(&command, input, &calls).await;
    let lines = calls.lines();
    assert!(lines[2].contains("1700000000"), "{}", lines[2]);
    assert_eq!(
        lines[4..],
        [
            "log Info args []",
            "log Info env []",
            "log Info root false",
            "log Info net false",
            "log Info nan 7fc00000",
        ]
    );
}

#[tokio::test]
async fn calls_are_ordered_and_output_is_logged() {
    let engine = engine(GuestLimits::default());
    let command = load(&engine, "behaves").await;
    let calls = FakeCalls::answering([exited(0, "noon\nor later\n", "")]);
    assert!(matches!(run(&command, default_input(), &calls).await, Outcome::Done(_)));
    assert_eq!(
        calls.lines(),
        [
            "log Info begin",
            "> asking for the time of day",
            r#"shell ["date"] stdin="in" env=[("TZ", "UTC")] lost=Fail"#,
            "log Info it is noon",
            "log Info or later",
            "sleep 7",
            "log Warn no line end",
        ]
    );
}

#[tokio::test]
async fn a_dropped_run_ends_its_guest() {
    let engine = engine(GuestLimits::default());
    let (command, calls) = (load(&engine, "waits").await, FakeCalls::sleeping());
    let task = {
        let (command, calls) = (Arc::clone(&command), Arc::<FakeCalls>::clone(&calls));
        tokio::spawn(async move { command.run(default_input(), calls).await })
    };
    calls.until_asleep(1).await;
    assert!(Arc::strong_count(&calls) > 1, "a waiting guest holds its calls");
    task.abort();
    assert!(task.await.unwrap_err().is_cancelled());
    assert_eq!(Arc::strong_count(&calls), 1);
    assert_eq!(calls.asleep.load(std::sync::atomic::Ordering::SeqCst), 0);
    // The command serves the next run.
    calls.wake.add_permits(1);
    assert_eq!(run(&command, default_input(), &calls).await, Outcome::Done("woken".into()));
}
