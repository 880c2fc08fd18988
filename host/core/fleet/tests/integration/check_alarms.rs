//! The alarms for the findings of jobs.
use crate::fixtures::*;
use quorate_fleet::{
    CheckAlarmChange::{self, Cleared, Expired, Raised, Repeated},
    Fleet, JobFindings, JobReport, Record, RunOutcome, ScheduleSpec, TaskRequest, TaskResult,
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
fn only_alarm_without_schedule_expires() {
    let mut fleet = fleet_of(&["a"]);
    let spec = ScheduleSpec { request: request("scheduled"), ..backup_schedule("0 0 20 * *") };
    fleet.apply(&fleet.save_schedule(&admin(), "s", (spec, LIGHT, None), START).unwrap(), START);
    for command in ["once", "scheduled"] {
        run(&mut fleet, &request(command), found("one"));
    }
    for (now, expected) in [(START + 7 * DAY - 1, &[][..]), (START + 7 * DAY, &[Expired])] {
        assert_eq!(changes(commit(&mut fleet, now, |fleet| fleet.tick(now, &LIMITS))), expected);
    }
    assert_eq!(fleet.clusters["a"].check_alarms[0].check.command, "scheduled");
}
