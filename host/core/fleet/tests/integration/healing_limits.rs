//! Each limit keeps the server from acting, and it acts once the limit is gone.
use crate::{fixtures::*, healing_world::*};
use quorate_fleet::{
    HoldKind::{self, *},
    Instance, Leader, NodeHealth, Record, RefusalCause, RunOutcome, Suspension, TaskRequest,
    TaskResult,
};
use quorate_ring::NodeStatus;
use quorate_schedule::{
    ClusterEvidence, CqlPortState, LeaseHolder, LoginResult, MachineFacts, PowerState,
};
use serde_json::json;

impl World {
    /// Stops node 1 of cluster 0, and checks that only this limit keeps the server from acting.
    fn assert_held(&mut self, kind: HoldKind) {
        assert_eq!((self.stop(0, 1), self.holds(0)), (None, vec![kind]));
    }

    /// Checks that the server acts on that node at this time, and not before.
    fn assert_acts_at(&mut self, time: u64) {
        self.pass(time - 1 - self.now);
        assert_eq!(self.read(0, &stopped(0, 1)), None);
        self.pass(1);
        self.assert_acts();
    }

    fn assert_acts(&mut self) {
        assert!(self.read(0, &stopped(0, 1)).is_some(), "{:?}", self.holds(0));
    }

    fn submit(&mut self, request: TaskRequest) -> String {
        let submitted =
            self.fleet.submit(&admin(), submission("c0", request, DISRUPTIVE), self.now);
        let task = submitted.unwrap().remove(0);
        self.apply([queued(task.clone())]);
        self.start_tasks();
        task.id
    }

    fn reset(&mut self, cluster: Option<&str>) {
        self.apply([self.fleet.reset_healing(&admin(), cluster).unwrap()]);
    }

    /// Begins a task, and checks its finding against this evidence. Returns `true` if it may run.
    fn confirm(&mut self, task: &str, evidence: Result<ClusterEvidence, String>) -> bool {
        self.start_tasks();
        let review = self.review(0, evidence);
        let records = self.fleet.confirm(task, &review, self.now);
        self.apply(records.clone());
        if !records.is_empty() {
            let refused = RunOutcome::Refused(RefusalCause::Temporary, Default::default());
            self.apply(self.fleet.finish_try(task, refused, self.now));
            self.pass(0);
            assert!(self.fleet.tasks.is_empty());
        }
        records.is_empty()
    }
}

/// Checks that one edit of the evidence holds the server back, and returns the world.
fn held_by_evidence(kind: HoldKind, edit: impl Fn(&mut ClusterEvidence)) -> World {
    let (mut world, mut evidence) = (World::new(1), stopped(0, 1));
    edit(&mut evidence);
    world.fail(0, 1);
    assert_eq!((world.read_for(HOUR, 0, &evidence), world.holds(0)), (None, vec![kind]));
    world
}

#[test]
fn overdue_maintenance_holds_until_its_mark_is_removed() {
    let mark = quorate_schedule::MaintenanceMark::new(None, None, Some(1), "ann", 0);
    held_by_evidence(Doubt, |evidence| {
        evidence.marks =
            evidence.suspects.keys().map(|node| (node.clone(), mark.clone())).collect();
    })
    .assert_acts();
}

#[test]
fn unreadable_marks_hold_healing() {
    held_by_evidence(Unreadable, |evidence| evidence.marks_error = Some("no answer".into()))
        .assert_acts();
}

#[test]
fn proposing_rule_does_not_act() {
    let mut world = World::new(1);
    world.save(0, json!({ "heal": ["all=act", "start-stopped=propose"] }));
    world.assert_held(Propose);
}

#[test]
fn one_action_at_a_time_in_a_cluster() {
    let mut world = World::new(1);
    world.stop(0, 1).unwrap();
    world.probe(0, 1, CqlPortState::Up);
    // The first task has not begun, and no tick has cancelled it yet.
    world.probe(0, 2, CqlPortState::Down);
    world.save(0, json!({ "heal": "all=act", "heal-wait": "start-stopped=0s" }));
    assert_eq!((world.read(0, &stopped(0, 2)), world.holds(0)), (None, vec![Busy]));
}

#[test]
fn running_job_and_its_end_hold_the_node() {
    let mut world = World::new(1);
    let task = world.submit(request("restart"));
    world.assert_held(Busy);
    world.finish(&task, TaskResult::Done);
    world.assert_acts_at(world.now + 10 * MINUTE);
}

#[test]
fn job_on_one_node_holds_only_that_node() {
    for (host, acts) in [("10.0.0.1", false), ("db7", false), ("10.0.0.2", true)] {
        let mut world = World::new(1);
        let task = world.submit(TaskRequest { host: vec![host.into()], ..request("restart") });
        world.finish(&task, TaskResult::Done);
        assert_eq!(world.stop(0, 1).is_some(), acts, "{host}");
    }
}

#[test]
fn node_is_repaired_once_in_six_hours() {
    let mut world = World::new(1);
    world.stop_and_heal(0, 1);
    let first = world.now;
    world.pass(HOUR);
    world.assert_held(NodeBudget);
    world.assert_acts_at(first + 6 * HOUR);
}

#[test]
fn clock_jump_neither_frees_nor_extends_a_budget() {
    for to in [START - 30 * DAY, START + 30 * DAY] {
        let mut world = World::new(1);
        world.stop_and_heal(0, 1);
        let jump = world.fleet.clock.find_jump(Some(world.now), to);
        world.apply(jump.map(Record::ClockJumped));
        world.now = to;
        world.pass(HOUR);
        world.assert_held(NodeBudget);
        world.assert_acts_at(to + 6 * HOUR);
    }
}

#[test]
fn healing_begins_on_a_full_server() {
    let mut world = World::new(1);
    world.stop(0, 1).unwrap();
    let full = quorate_fleet::Limits { max_running: 0, ..LIMITS };
    assert_eq!(world.fleet.advance_queues(world.now, &full).len(), 1);
}

#[test]
fn cluster_has_three_actions_a_day() {
    let mut world = World::new(1);
    world.stop_and_heal(0, 2);
    let first = world.now;
    [3, 4].into_iter().for_each(|host| world.stop_and_heal(0, host));
    world.assert_held(ClusterBudget);
    world.assert_acts_at(first + DAY);
}

#[test]
fn fleet_has_ten_actions_an_hour() {
    let mut world = World::new(30);
    let first = world.now + 4 * MINUTE;
    for cluster in 1..=10 {
        world.stop_and_heal(cluster, 1);
        // So many failures would trip the breaker first.
        world.apply([from_json(json!({ "healing": { "reset": { "cluster": null } } }))]);
        world.pass(1);
    }
    world.assert_held(FleetBudget);
    world.assert_acts_at(first + HOUR);
}

#[test]
fn another_node_that_is_down_holds_the_action() {
    let down = |it: &mut ClusterEvidence| it.members[3].statuses[0] = Some(NodeStatus::DOWN_NORMAL);
    held_by_evidence(NodeOut, down).assert_acts();
    held_by_evidence(NodeOut, |it| it.observer_errors.push("timed out".into())).assert_acts();
}

#[test]
fn another_silent_port_holds_the_action() {
    let mut world = World::new(1);
    world.probe(0, 4, CqlPortState::Timeout);
    world.assert_held(NodeOut);
    world.probe(0, 4, CqlPortState::Up);
    world.assert_acts();
}

#[test]
fn topology_change_holds_the_action() {
    let leaving =
        |it: &mut ClusterEvidence| it.members[3].statuses[1] = NodeStatus::from_letters("UL");
    held_by_evidence(TopologyChange, leaving).assert_acts();
    held_by_evidence(TopologyChange, |it| it.newcomers.push(address(0, 8))).assert_acts();
}

#[test]
fn foreign_lease_and_its_end_hold_the_action() {
    let (job, command) = (from_json(json!("k1")), "restart".into());
    let holder = LeaseHolder { job, command, owner: "ann".into(), host: "desk".into(), since: 0 };
    let mut world = held_by_evidence(ClusterLock, |it| it.lease_holders.push(holder.clone()));
    world.assert_acts_at(world.now + 10 * MINUTE);
}

fn suspension(until: u64) -> Record {
    let (reason, by, allow) = ("sale".into(), "ann".into(), ["restart".into()].into());
    let suspension = Suspension { reason, by, since: START, until, allow, let_finish: false };
    Record::Suspended { cluster: name(0), suspension }
}

#[test]
fn suspension_holds_even_an_allowed_command() {
    let mut world = World::new(1);
    world.apply([suspension(START + HOUR)]);
    world.assert_held(Suspended);
    world.assert_acts_at(START + HOUR);
}

#[test]
fn restore_holds_until_its_review() {
    let mut world = World::new(1);
    world.apply(world.fleet.suspend_after_restore(START, admin()));
    world.assert_held(Suspended);
    world.apply([world.fleet.accept_restore().unwrap()]);
    world.assert_acts();
}

#[test]
fn blackout_holds_the_action() {
    let mut world = World::new(1);
    world.save(0, json!({ "heal": "all=act", "not-between": "Wed 00:00-02:00 UTC" }));
    world.assert_held(Window);
    world.assert_acts_at(START + 2 * HOUR);
}

#[test]
fn start_and_take_over_are_followed_by_ten_quiet_minutes() {
    let leader = Leader { server: "b".into(), instance: Instance(2), url: String::new() };
    let started = vec![from_json(json!({ "server-started": { "version": "1" } }))];
    for records in [started, World::new(1).fleet.elect("default", leader)] {
        let mut world = World::new(1);
        world.apply(records);
        world.assert_held(Quiet);
        world.assert_acts_at(START + 10 * MINUTE);
    }
}

#[test]
fn blind_server_neither_reads_nor_acts() {
    let mut world = World::new(1);
    world.fail(0, 1);
    world.read(0, &stopped(0, 1));
    world.now += 3 * MINUTE;
    world.apply([Record::Blind { is_blind: true, pool: None }]);
    assert!(world.fleet.node_evidence_wanted(&world.fleet.clusters["c0"]).suspects.is_empty());
    world.now += HOUR;
    assert_eq!((world.read(0, &stopped(0, 1)), world.holds(0)), (None, vec![Blind]));
    world.pass(0);
    world.assert_acts_at(world.now + 10 * MINUTE);
}

#[test]
fn two_failures_turn_a_rule_to_propose() {
    let mut world = World::new(1);
    for host in [2, 3] {
        let task = world.stop(0, host).unwrap();
        world.finish(&task, TaskResult::Failed);
        assert_eq!(world.finding(0).unwrap().failed_task, Some(task));
        world.recover(0, host);
    }
    world.assert_held(Failures);
    world.reset(Some("c0"));
    world.assert_acts();
}

#[test]
fn success_between_two_failures_keeps_the_rule() {
    let mut world = World::new(1);
    for result in [TaskResult::Failed, TaskResult::Done, TaskResult::Failed, TaskResult::Done] {
        let task = world.stop(0, 2).unwrap();
        world.finish(&task, result);
        world.recover(0, 2);
        world.pass(DAY);
    }
}

/// The first finding opens before the others, and must not be acted on either.
#[test]
fn outage_in_three_clusters_trips_the_breaker() {
    let mut world = World::new(100);
    (1..=2).for_each(|cluster| world.probe(cluster, 1, CqlPortState::Timeout));
    world.assert_held(Breaker);
    (1..=2).for_each(|cluster| world.recover(cluster, 1));
    world.pass(DAY);
    assert_eq!(world.read(0, &stopped(0, 1)), None);
    world.reset(None);
    world.assert_acts();
}

#[test]
fn two_clusters_trip_the_breaker_only_in_a_small_fleet() {
    for (clusters, acts) in [(20, false), (21, true)] {
        let mut world = World::new(clusters);
        world.probe(1, 1, CqlPortState::Down);
        assert_eq!(world.stop(0, 1).is_some(), acts);
    }
}

#[test]
fn breaker_counts_repaired_clusters_but_not_old_or_brief_failures() {
    let mut world = World::new(100);
    world.fail(1, 1);
    world.pass(HOUR);
    world.fail(2, 1);
    world.recover(2, 1);
    (3..=4).for_each(|cluster| world.stop_and_heal(cluster, 1));
    world.assert_held(Breaker);
}

#[test]
fn later_failure_in_the_cluster_does_not_hide_an_outage() {
    let mut world = World::new(100);
    (0..=2).for_each(|cluster| world.probe(cluster, 1, CqlPortState::Down));
    world.pass(15 * MINUTE);
    world.fail(0, 2);
    world.recover(0, 2);
    world.assert_held(Breaker);
}

#[test]
fn open_finding_waits_again_after_a_gap_in_the_evidence() {
    let mut world = World::new(1);
    world.apply([suspension(START + HOUR)]);
    world.assert_held(Suspended);
    world.pass(HOUR);
    world.review(0, Err("no route".into()));
    assert_eq!(world.read(0, &stopped(0, 1)), None);
    world.assert_acts_at(world.now + 3 * MINUTE);
}

#[test]
fn decline_outlasts_a_job_on_the_node() {
    let mut world = World::new(1);
    world.apply([suspension(START + HOUR)]);
    world.stop(0, 1);
    world.apply([world.fleet.decline(&admin(), "f1").unwrap()]);
    let node = address(0, 1);
    let health =
        NodeHealth { is_expected: true, ..world.fleet.clusters["c0"].health[&node].clone() };
    world.apply([Record::HealthChanged { cluster: name(0), node, health }]);
    world.pass(HOUR);
    world.assert_held(Declined);
}

#[test]
fn accepted_doubt_does_not_cover_another() {
    let with = |power| {
        let mut evidence = dead(0, 1);
        details(&mut evidence).power = Some(power);
        evidence
    };
    let unknown = |why: &str| PowerState::Unknown(why.into());
    for (power, begins) in [(unknown("refused"), true), (PowerState::Running, false)] {
        let mut world = World::new(1);
        world.check_in("spare", 9, false);
        world.fail(0, 1);
        world.read_for(HOUR, 0, &with(unknown("timed out")));
        world.apply(world.fleet.accept(&admin(), "f1", world.now).unwrap());
        let task = world.finding(0).unwrap().task.clone().unwrap().id;
        assert_eq!(world.confirm(&task, Ok(with(power))), begins);
    }
}

#[test]
fn reset_covers_the_failures_before_it() {
    let mut world = World::new(100);
    (1..=2).for_each(|cluster| world.probe(cluster, 1, CqlPortState::Down));
    world.assert_held(Breaker);
    world.reset(None);
    world.assert_acts();
}

#[test]
fn rollback_of_the_database_trips_the_breaker() {
    let mut world = World::new(1);
    world.apply([Record::RolledBack { lost: 9 }]);
    world.assert_held(Breaker);
    world.reset(None);
    world.assert_acts();
}

#[test]
fn declined_finding_holds_its_node_until_that_recovers() {
    let mut world = World::new(1);
    world.check_in("spare", 9, false);
    world.apply([suspension(START + HOUR)]);
    world.stop(0, 1);
    world.apply([world.fleet.decline(&admin(), "f1").unwrap()]);
    assert_eq!((world.read_for(DAY, 0, &dead(0, 1)), world.holds(0)), (None, vec![Declined]));
    world.recover(0, 1);
    assert!(world.stop(0, 1).is_some());
}

#[test]
fn decline_outlasts_an_accepted_task_that_is_withdrawn() {
    let mut world = World::new(1);
    world.apply([suspension(START + HOUR)]);
    world.stop(0, 1);
    world.apply([world.fleet.decline(&admin(), "f1").unwrap()]);
    world.apply(world.fleet.accept(&admin(), "f1", world.now).unwrap());
    let task = world.finding(0).unwrap().task.clone().unwrap().id;
    assert!(!world.confirm(&task, Err("no route".into())));
    assert_eq!((world.read_for(DAY, 0, &stopped(0, 1)), world.holds(0)), (None, vec![Declined]));
}

#[test]
fn stopping_the_task_declines_the_finding() {
    let mut world = World::new(1);
    let task = world.stop(0, 1).unwrap();
    world.finish(&task, TaskResult::Cancelled);
    assert_eq!((world.read_for(DAY, 0, &stopped(0, 1)), world.holds(0)), (None, vec![Declined]));
}

#[test]
fn task_begins_only_while_its_finding_holds() {
    let mut other_down = stopped(0, 1);
    other_down.members[3].statuses.fill(Some(NodeStatus::DOWN_NORMAL));
    for evidence in [Ok(healthy(0)), Ok(other_down), Err("no route".to_owned())] {
        let mut world = World::new(1);
        let task = world.stop(0, 1).unwrap();
        assert!(!world.confirm(&task, evidence));
        // That was neither an action nor a failure.
        let at_once = world.read(0, &stopped(0, 1));
        let task = at_once.or_else(|| world.read_for(3 * MINUTE, 0, &stopped(0, 1))).unwrap();
        assert!(world.confirm(&task, Ok(stopped(0, 1))));
    }
}

#[test]
fn outage_just_before_the_task_begins_cancels_it() {
    let mut world = World::new(100);
    let task = world.stop(0, 1).unwrap();
    (1..=2).for_each(|cluster| world.probe(cluster, 1, CqlPortState::Down));
    assert!(!world.confirm(&task, Ok(stopped(0, 1))));
    assert_eq!(world.holds(0), [Breaker]);
}

#[test]
fn accepted_task_passes_limits_but_no_new_doubt() {
    let mut unreadable = stopped(0, 1);
    details(&mut unreadable).login = LoginResult::Answered(MachineFacts { disk: None, ..STOPPED });
    for (evidence, begins) in [(stopped(0, 1), true), (unreadable, false), (healthy(0), false)] {
        let mut world = World::new(1);
        world.apply([Record::RolledBack { lost: 9 }]);
        world.stop(0, 1);
        world.apply(world.fleet.accept(&admin(), "f1", world.now).unwrap());
        let task = world.finding(0).unwrap().task.clone().unwrap().id;
        assert_eq!(world.fleet.accept(&admin(), "f1", world.now).unwrap_err().code, "wrong-state");
        assert_eq!(world.confirm(&task, Ok(evidence)), begins);
    }
}
