//! Single rules of the queues. `simulation` tests their combinations.
use crate::fixtures::*;
use quorate_fleet::{
    ClusterNode, Fleet, JobReport, Limits, Needs, Record, RefusalCause, RunOutcome, StopReason,
    TaskError, TaskResult, Verdict, WaitReason,
};

fn submit(fleet: &mut Fleet, cluster: &str, needs: Needs) -> String {
    let tasks = fleet.submit(&admin(), submission(cluster, request("restart"), needs), START);
    let task = tasks.unwrap().remove(0);
    fleet.apply(&queued(task.clone()), START);
    task.id
}

/// Starts the task, which must be ready, and ends its try.
fn try_once(fleet: &mut Fleet, id: &str, outcome: RunOutcome, now: u64) {
    commit(fleet, now, |it| it.advance_queues(now, &LIMITS));
    assert_eq!(fleet.tasks[id].state(), "running");
    commit(fleet, now, |it| it.finish_try(id, outcome, now));
}

#[test]
fn limited_run_uses_up_no_retry() {
    let mut fleet = fleet_of(&["a"]);
    let id = submit(&mut fleet, "a", DISRUPTIVE);
    let report = JobReport { result: TaskResult::Stopped, stop_reason: StopReason::Limit, ..DONE };
    try_once(&mut fleet, &id, RunOutcome::Ended(report), START);
    let refused = RunOutcome::Refused(RefusalCause::Temporary, TaskError::default());
    let mut now = START + MINUTE;
    for minutes in [1, 5, 15] {
        try_once(&mut fleet, &id, refused.clone(), now);
        now += minutes * MINUTE;
        assert_eq!(fleet.tasks[&id].deferral.as_ref().unwrap().until, now);
    }
    try_once(&mut fleet, &id, refused, now);
    assert_eq!(fleet.clusters["a"].ended_tasks["failed"], 1);
}

#[test]
fn clock_going_back_does_not_delay_recovery() {
    let mut fleet = fleet_of(&["a"]);
    let id = submit(&mut fleet, "a", DISRUPTIVE);
    try_once(&mut fleet, &id, RunOutcome::Interrupted(TaskError::default()), START);
    assert_eq!(fleet.advance_queues(START + 1_000, &LIMITS), []);
    try_once(&mut fleet, &id, RunOutcome::Ended(DONE), START - HOUR);
}

#[test]
fn idle_cluster_is_not_called_busy() {
    let (mut fleet, limits) = (fleet_of(&["a", "b"]), Limits { max_running: 1, ..LIMITS });
    for cluster in ["a", "b", "b", "b", "b", "b"] {
        submit(&mut fleet, cluster, LIGHT);
    }
    commit(&mut fleet, START, |it| it.advance_queues(START, &limits));
    let verdicts = Vec::from_iter(fleet.queue("b", START, &limits).into_iter().map(|it| it.1));
    assert_eq!(verdicts, vec![Verdict::Wait(WaitReason::ServerBusy); 5]);
}

#[test]
fn full_queue_refuses_only_its_cluster() {
    let mut fleet = fleet_of(&["a", "b"]);
    (0..100).for_each(|_| drop(submit(&mut fleet, "a", LIGHT)));
    let refused = fleet.submit(&admin(), submission("a", request("backup"), LIGHT), START);
    assert_eq!(refused.unwrap_err().code, "queue-full");
    submit(&mut fleet, "b", LIGHT);
}

#[test]
fn cluster_in_use_cannot_be_removed() {
    let mut fleet = fleet_of(&["a", "b", "c"]);
    let saved = fleet.save_schedule(&admin(), "s", (backup_schedule("@daily"), LIGHT), START);
    fleet.apply(&saved.unwrap(), START);
    submit(&mut fleet, "b", LIGHT);
    let codes = ["a", "b", "c"].map(|name| fleet.remove_cluster(name).err().map(|it| it.code));
    assert_eq!(codes, [Some("cluster-in-use"), Some("cluster-in-use"), None]);
}

#[test]
fn two_clusters_cannot_share_a_node() {
    let mut fleet = fleet_of(&["a", "b"]);
    let ring = |id: &str| vec![ClusterNode { host_id: id.into(), address: "10.0.0.1".into() }];
    let seen = Record::RingSeen { cluster: "a".into(), cassandra_name: None, nodes: ring("1") };
    fleet.apply(&seen, START);
    assert_eq!(fleet.check_ring_is_new("b", &ring("1")).unwrap_err().code, "same-ring");
    assert_eq!(fleet.check_ring_is_new("b", &ring("2")), Ok(()));
    assert_eq!(fleet.check_ring_is_new("a", &ring("1")), Ok(()));
}
