//! The values and reports of runs, across retries and crashes.
use crate::fake::{RunnerEnv, command};
use quorate_fixtures::with_stages;
use quorate_journal::{JobView, JournalEntry, Record, ReportItem, RunResult};
use quorate_ports::Outcome;
use quorate_runner::RetryOptions;
use quorate_schedule::{FailureBudget, Impact, JobEnd, Policy, Transition};
use serde_json::json;

/// In `read`, three of four nodes return their attempt, and the first attempt of the third fails.
/// `sum` reports what it reads, and then fails on its first node.
fn job(after_failure: &str) -> RunnerEnv {
    let stages = json!([
        {"name": "read", "impact": "none", "strategy": "all", "select": {"first": 3},
         "after-failure": after_failure},
        {"name": "sum", "impact": "none", "once": true, "again-elsewhere": true},
    ]);
    let plugin = command(|input, calls| {
        let (context, values) = (input.context, calls.job_values());
        assert!(values.of_stage(&context.stage).is_err());
        let (text, fails) = if context.stage == "read" {
            assert_eq!(context.targets, None);
            (format!("try {}", context.attempt), (context.target_index, context.attempt) == (2, 1))
        } else {
            let (all, targets) = (values.of_stage("read").unwrap(), context.targets.unwrap());
            assert_eq!(values.of_node("read", &targets[2]).unwrap(), all[2]);
            assert!(values.of_node("read", "other").is_err());
            let seen = all.into_iter().map(|run| run.value.unwrap_or(run.status.to_string()));
            (Vec::from_iter(seen).join(", "), context.target_count == 1)
        };
        let value = Some(context.attempt.to_string());
        calls.set_result(RunResult { value, report: vec![ReportItem::Finding(text)] });
        let outcome =
            if fails { Outcome::failed("exit", "") } else { Outcome::Done(String::new()) };
        Box::pin(std::future::ready(outcome))
    });
    let policy =
        Policy { impact: Impact::None, max_failures: FailureBudget::Nodes(4), ..Policy::default() };
    RunnerEnv::new(4, with_stages(policy, stages), plugin)
}

fn records(env: &RunnerEnv) -> Vec<JournalEntry> {
    env.store.records.lock().unwrap().clone()
}

fn findings(env: &RunnerEnv) -> Vec<String> {
    JobView::fold(&records(env)).unwrap().results.findings().map(String::from).collect()
}

#[tokio::test(start_paused = true)]
async fn report_is_the_same_after_any_crash() {
    let expected = ["try 1", "try 1", "try 1", "1, 1, failed, not selected"];
    let whole = job("go-on");
    whole.drive().await.unwrap();
    assert_eq!(findings(&whole), expected);
    let records = records(&whole);
    // Each run's end begins a new write.
    for (index, entry) in records.iter().enumerate() {
        if matches!(entry.record, Record::Step(Transition::Ended { .. })) {
            assert!(matches!(records[index + 1].record, Record::Returned { .. }));
            let mut continued = job("go-on");
            continued.recover_from(records[..index].to_vec(), RetryOptions::default());
            continued.drive().await.unwrap();
            assert_eq!(findings(&continued), expected, "crash before record {index}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn retry_replaces_value_and_report() {
    let (first, mut second) = (job("stop"), job("stop"));
    assert!(matches!(first.drive().await.unwrap(), Some(JobEnd::Failed { .. })));
    second.recover_from(records(&first), RetryOptions { failed: true, lost: false });
    assert_eq!(second.drive().await.unwrap(), Some(JobEnd::Completed));
    assert_eq!(findings(&second), ["try 1", "try 1", "try 2", "1, 1, 2, not selected"]);
}
