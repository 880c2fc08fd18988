//! The end of approvals that were not used.
use crate::fixtures::*;
use quorate_fleet::{Fleet, Record, Role, Suspension, Task, TaskChange, TaskRequest, Token};
use serde_json::json;

fn ann() -> Token {
    token("ann", Role::Operator)
}

fn approve(fleet: &mut Fleet, id: &str, revision: u64) {
    let record = fleet.approve(&admin(), &fleet.tasks[id], Some(revision)).unwrap();
    commit(fleet, START, |_| vec![record]);
}

fn suspend(fleet: &mut Fleet, until: u64) {
    let suspension: Suspension = from_json(json!({
        "reason": "", "by": "", "since": START, "until": until, "allow": [], "let_finish": false,
    }));
    commit(fleet, START, |_| vec![Record::Suspended { cluster: "a".into(), suspension }]);
}

fn forced(fleet: &Fleet, between: &[&str]) -> Task {
    let between = between.iter().map(ToString::to_string).collect();
    let request = TaskRequest { force: true, between, ..request("restart") };
    fleet.submit(&ann(), submission("a", request, DISRUPTIVE), START).unwrap().remove(0)
}

/// Queues and approves a task on a cluster that is suspended for two days.
fn approved_in_suspension(change: impl FnOnce(Task) -> Task) -> (Fleet, String) {
    let mut fleet = fleet_of(&["a"]);
    suspend(&mut fleet, START + 2 * DAY);
    let task = change(forced(&fleet, &[]));
    let id = task.id.clone();
    commit(&mut fleet, START, |_| vec![queued(task)]);
    approve(&mut fleet, &id, 1);
    advance(&mut fleet, START);
    (fleet, id)
}

#[test]
fn unused_approval_expires_after_a_day() {
    let (mut fleet, id) = approved_in_suspension(|task| task);
    advance(&mut fleet, START + DAY - 1);
    assert!(fleet.tasks[&id].pending_approval().is_none());
    // Even before the tick that withdraws it.
    assert_eq!(fleet.advance_queues(START + 2 * DAY, &LIMITS), []);
    assert!(advance(&mut fleet, START + 2 * DAY).is_empty());
    assert_eq!(fleet.tasks[&id].pending_approval().unwrap().flags, ["--force"]);
    assert_eq!(fleet.approve(&admin(), &fleet.tasks[&id], None).unwrap_err().code, "task-changed");
    approve(&mut fleet, &id, 2);
    assert_eq!(advance(&mut fleet, START + 2 * DAY), [id]);
}

#[test]
fn approval_of_a_begun_or_released_task_lasts() {
    let released = |task: Task| {
        let mut stored = json!(task);
        stored.as_object_mut().unwrap().remove("approvals_expire").unwrap();
        from_json(stored)
    };
    let begun = |task| Task { has_job: true, ..task };
    for change in [released, begun] {
        let (mut fleet, id) = approved_in_suspension(change);
        assert_eq!(advance(&mut fleet, START + 2 * DAY), [id]);
    }
}

#[test]
fn approval_lasts_until_the_window_has_opened() {
    let mut fleet = fleet_of(&["a"]);
    // `START` is a Wednesday.
    let task = forced(&fleet, &["Sat 02:00-04:00 UTC"]);
    let id = task.id.clone();
    commit(&mut fleet, START, |_| vec![queued(task)]);
    approve(&mut fleet, &id, 1);
    advance(&mut fleet, START);
    assert_eq!(advance(&mut fleet, START + 3 * DAY + 2 * HOUR), [id]);
}

#[test]
fn approval_of_a_step_counts_from_its_turn() {
    let mut fleet = fleet_of(&["a"]);
    let mut book = runbook(&[("wait", LIGHT), ("restart", DISRUPTIVE)], &[("a", 1)]);
    book.lines[1].request.force = true;
    let (_, steps) = start_runbook(&mut fleet, &ann(), book);
    approve(&mut fleet, &steps[1], 1);
    advance(&mut fleet, START);
    advance(&mut fleet, START + 9 * DAY);
    end_run(&mut fleet, &steps[0], DONE);
    let lasts =
        Record::task(&fleet.tasks[&steps[1]], TaskChange::ApprovalLasts(Some(START + 10 * DAY)));
    assert_eq!(fleet.tick(START + 9 * DAY, &LIMITS), [lasts]);
    assert_eq!(advance(&mut fleet, START + 9 * DAY), steps[1..]);
}

#[test]
fn approval_of_a_first_step_expires_only_in_its_turn() {
    for is_passed_by_another in [true, false] {
        let mut fleet = fleet_of(&["a", "b"]);
        suspend(&mut fleet, START + 9 * DAY);
        let mut book = runbook(&[("restart", DISRUPTIVE)], &[("a", 1), ("b", 1)]);
        book.lines[0].request.force = true;
        let (_, steps) = start_runbook(&mut fleet, &ann(), book);
        steps[..=usize::from(is_passed_by_another)]
            .iter()
            .for_each(|id| approve(&mut fleet, id, 1));
        advance(&mut fleet, START);
        advance(&mut fleet, START + 2 * DAY);
        assert_eq!(fleet.tasks[&steps[0]].pending_approval().is_none(), is_passed_by_another);
    }
}
