//! The rules of runbooks that `runbook_model` does not reach: rights, queues, and lost records.
use crate::fixtures::*;
use quorate_fleet::{
    ContinueOptions, Fleet, JobReport, Limits, Needs, Phase, Role, TaskResult, Token,
};

const TWO_STEPS: [(&str, Needs); 2] = [("upgrade", DISRUPTIVE), ("repair", REPAIR)];
const TWO_GROUPS: [(&str, u32); 2] = [("a", 1), ("b", 2)];
const HALF_DONE: JobReport = JobReport { result: TaskResult::Failed, holds_queue: true, ..DONE };

/// Returns a fleet whose runbook has ended its first step, with the ids of the runbook and steps.
fn after_first_step(report: JobReport) -> (Fleet, String, Vec<String>) {
    let mut fleet = fleet_of(&["a", "b"]);
    let (id, steps) = start_runbook(&mut fleet, &admin(), runbook(&TWO_STEPS, &TWO_GROUPS));
    assert_eq!(advance(&mut fleet, START), steps[..1]);
    end_run(&mut fleet, &steps[0], report);
    (fleet, id, steps)
}

fn submit_repair(fleet: &mut Fleet) -> String {
    let task = fleet.submit(&admin(), submission("a", request("repair"), REPAIR), START);
    let task = task.unwrap().remove(0);
    let id = task.id.clone();
    commit(fleet, START, |_| vec![queued(task)]);
    id
}

fn skip(fleet: &mut Fleet, id: &str, name: &str) {
    commit(fleet, START, |fleet| fleet.skip_steps(&admin(), id, &[name.into()]).unwrap());
}

#[test]
fn step_that_has_not_passed_holds_only_its_runbook() {
    // A skipped node that is down makes a job that is done report this.
    let doubtful = JobReport { has_skipped_nodes: true, holds_queue: true, ..DONE };
    for report in [doubtful, JobReport { result: TaskResult::Failed, ..DONE }] {
        let (mut fleet, ..) = after_first_step(report);
        let repair = submit_repair(&mut fleet);
        assert_eq!(advance(&mut fleet, START), [repair]);
    }
}

#[test]
fn half_done_step_keeps_its_queue_until_it_is_accepted() {
    let (mut fleet, id, steps) = after_first_step(HALF_DONE);
    submit_repair(&mut fleet);
    skip(&mut fleet, &id, "a");
    assert_eq!(advance(&mut fleet, START), steps[2..3]);
    commit(&mut fleet, START, |fleet| fleet.cancel_runbook(&admin(), &id).unwrap());
    assert_eq!(
        (advance(&mut fleet, START), fleet.tasks[&steps[0]].phase),
        (vec![], Phase::Blocked)
    );

    let (mut fleet, id, steps) = after_first_step(HALF_DONE);
    skip(&mut fleet, &id, &steps[0]);
    assert_eq!(advance(&mut fleet, START), steps[1..2]);
}

#[test]
fn only_a_repair_of_some_nodes_may_be_partial() {
    for (needs, has_filter, passes) in
        [(REPAIR, false, false), (REPAIR, true, true), (DISRUPTIVE, true, false)]
    {
        let (mut fleet, mut book) = (fleet_of(&["a"]), runbook(&[("own", needs); 2], &[("a", 1)]));
        book.lines[0].request.dc_filter.extend(has_filter.then(|| "dc1".into()));
        let (_, steps) = start_runbook(&mut fleet, &admin(), book);
        advance(&mut fleet, START);
        end_run(&mut fleet, &steps[0], JobReport { is_partial: true, ..DONE });
        assert_eq!(advance(&mut fleet, START) == steps[1..], passes);
    }
}

#[test]
fn skip_and_cancel_need_the_rights_for_all_clusters() {
    let (mut fleet, id, steps) = after_first_step(HALF_DONE);
    let of_a = Token { labels: [("team".into(), "a".into())].into(), ..token("ann", Role::Admin) };
    assert_eq!(fleet.skip_steps(&of_a, &id, &steps[..1]).unwrap_err().code, "cluster-not-allowed");
    assert!(fleet.continue_task(&of_a, &fleet.tasks[&steps[0]], Default::default()).is_ok());
    let cancel = (quorate_fleet::Halt::Cancel, String::new());
    commit(&mut fleet, START, |fleet| fleet.halt(&of_a, &fleet.tasks[&steps[0]], cancel).unwrap());
    assert_eq!((advance(&mut fleet, START).len(), fleet.open_steps(&id).len()), (0, 4));
}

#[test]
fn cluster_of_a_runbook_is_removed_after_its_skip() {
    let (mut fleet, id, _) = after_first_step(HALF_DONE);
    let hint = fleet.remove_cluster("b").unwrap_err().hint;
    assert!(hint.ends_with(&format!("`quorate runbook continue {id} --skip b`")), "{hint}");
    skip(&mut fleet, &id, "b");
    assert!(fleet.remove_cluster("b").is_ok());
}

#[test]
fn runbook_cannot_go_on_after_lost_records() {
    for is_restore in [true, false] {
        let (mut fleet, id, steps) = after_first_step(DONE);
        commit(&mut fleet, START + 1, |fleet| match is_restore {
            true => fleet.suspend_after_restore(START, admin()),
            false => fleet.stop_after_rollback(0),
        });
        commit(&mut fleet, START + 2, |fleet| Vec::from_iter(fleet.accept_restore()));
        let reopen = ContinueOptions { reopen: true, ..Default::default() };
        for refusal in [
            fleet.continue_runbook(&admin(), &id, &[]).unwrap_err(),
            fleet.skip_steps(&admin(), &id, &["a".into()]).unwrap_err(),
            fleet.continue_task(&admin(), &fleet.tasks[&steps[1]], reopen).unwrap_err(),
        ] {
            assert!(refusal.hint.contains(&format!("`quorate runbook cancel {id}`")), "{refusal}");
        }
        commit(&mut fleet, START + 3, |fleet| fleet.cancel_runbook(&admin(), &id).unwrap());
        assert!(fleet.tasks.is_empty());
    }
}

#[test]
fn waiting_steps_leave_room_for_repairs() {
    let names = ["a", "b", "c", "d"];
    let (mut fleet, limits) = (fleet_of(&names), Limits { max_running: 3, ..LIMITS });
    let mut book =
        runbook(&[("wait", Needs { only_reads: true, ..LIGHT })], &names.map(|name| (name, 1)));
    book.parallel = 4;
    start_runbook(&mut fleet, &admin(), book);
    assert_eq!(commit(&mut fleet, START, |fleet| fleet.advance_queues(START, &limits)).len(), 3);
    let repair = submit_repair(&mut fleet);
    commit(&mut fleet, START, |fleet| fleet.advance_queues(START, &limits));
    assert_eq!(fleet.tasks[&repair].phase, Phase::Running);
}

#[test]
fn stopped_job_continues_only_by_its_name() {
    let (fleet, id, steps) = after_first_step(JobReport { result: TaskResult::Stopped, ..DONE });
    let count = |jobs| fleet.continue_runbook(&admin(), &id, jobs).unwrap().len();
    assert_eq!((count(&[]), count(&steps[..1])), (0, 1));
}
