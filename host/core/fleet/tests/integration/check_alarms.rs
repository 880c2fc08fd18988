//! The alarms for the findings of jobs.
use crate::fixtures::*;
use quorate_fleet::{
    CheckAlarmChange::{self, Cleared, Dismissed, Raised, Repeated},
    Fleet, JobFindings, JobReport, Record, RunOutcome, TaskRequest, TaskResult,
};
use serde_json::json;

fn found(text: &str) -> JobReport {
    JobReport { findings: Some(JobFindings { count: 1, texts: vec![text.into()] }), ..DONE }
}

fn changes(records: Vec<Record>) -> Vec<CheckAlarmChange> {
    let change = |record| {
        let Record::CheckAlarm { change, .. } = record else { return None };
        Some(change)
    };
    records.into_iter().filter_map(change).collect()
}

fn start(fleet: &mut Fleet, request: &TaskRequest) -> String {
    let tasks = fleet.submit(&admin(), submission("a", request.clone(), LIGHT), START);
    let task = tasks.unwrap().remove(0);
    fleet.apply(&queued(task.clone()), START);
    commit(fleet, START, |fleet| fleet.advance_queues(START, &LIMITS));
    task.id
}

fn finish(fleet: &mut Fleet, task: &str, report: JobReport) -> Vec<CheckAlarmChange> {
    changes(commit(fleet, START, |fleet| fleet.finish_try(task, RunOutcome::Ended(report), START)))
}

fn run(fleet: &mut Fleet, request: &TaskRequest, report: JobReport) -> Vec<CheckAlarmChange> {
    let task = start(fleet, request);
    finish(fleet, &task, report)
}

#[test]
fn only_complete_clean_run_of_same_check_clears() {
    let drift =
        |key| from_json::<TaskRequest>(json!({"command": "drift", "arguments": {"key": key}}));
    let (mut fleet, check) = (fleet_of(&["a"]), drift(json!("x")));
    let narrow = TaskRequest { dc_filter: vec!["dc1".into()], ..check.clone() };
    let slower = TaskRequest { max_concurrency: Some(1), ..drift(json!(["x"])) };
    for (request, report, expected) in [
        (&check, found("one"), &[Raised][..]),
        (&check, found("one"), &[Repeated]),
        (&check, found("two"), &[Raised]),
        (&drift(json!("y")), DONE, &[]),
        (&narrow, DONE, &[]),
        (&TaskRequest { rack: vec!["r1".into()], ..check.clone() }, DONE, &[]),
        (&TaskRequest { except: vec!["n1".into()], ..check.clone() }, DONE, &[]),
        (&check, JobReport { is_partial: true, ..DONE }, &[]),
        (&check, JobReport { result: TaskResult::Failed, ..DONE }, &[]),
        (&narrow, JobReport { result: TaskResult::Failed, ..found("one") }, &[Raised]),
        (&slower, DONE, &[Cleared, Cleared]),
        (&check, DONE, &[]),
    ] {
        assert_eq!(run(&mut fleet, request, report), expected, "{request:?}");
    }
}

#[test]
fn older_task_does_not_clear_newer_findings() {
    let (mut fleet, check) = (fleet_of(&["a"]), request("drift"));
    let older = start(&mut fleet, &check);
    assert_eq!(run(&mut fleet, &check, found("one")), [Raised]);
    assert_eq!(finish(&mut fleet, &older, DONE), []);
}

#[test]
fn alarm_lasts_until_its_latest_task_is_dismissed() {
    let mut fleet = fleet_of(&["a"]);
    let [older, latest] = ["one", "two"].map(|text| {
        let id = start(&mut fleet, &request("drift"));
        let task = fleet.tasks[&id].clone();
        finish(&mut fleet, &id, found(text));
        task
    });
    let now = START + 365 * DAY;
    assert_eq!(changes(commit(&mut fleet, now, |fleet| fleet.tick(now, &LIMITS))), []);
    assert_eq!(fleet.dismiss_check_alarm(&admin(), &older).unwrap_err().code, "wrong-state");
    let dismiss = |fleet: &Fleet| vec![fleet.dismiss_check_alarm(&admin(), &latest).unwrap()];
    assert_eq!(changes(commit(&mut fleet, now, dismiss)), [Dismissed]);
    assert_eq!(run(&mut fleet, &request("drift"), found("two")), [Raised]);
}
