//! Tests of the operator's own health checks: what they hold, and what they never hold.

use crate::world::{World, meshed_cluster};
use quorate_fixtures::with_stages;
use quorate_ring::NodeId;
use quorate_schedule::{
    CheckState, CheckVerdict, HoldReason, Instruction, Job, JobEnd, JobEvent, JobSetting,
    LeaseNeed, Policy, Scheduler, StopCause,
};
use serde_json::json;
use std::collections::BTreeSet;

const MINUTE: u64 = 60_000;
const STEP_MS: u64 = 1_000;
const DONE: Option<JobEnd> = Some(JobEnd::Completed);

fn checked_policy() -> Policy {
    Policy { checks: ["mine".into()].into(), ..Policy::default() }
}

fn three_nodes(policy: Policy) -> World {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), policy);
    world.begin(None);
    world
}

fn verdict(passes: bool) -> CheckVerdict {
    match passes {
        true => CheckVerdict::Passed([(NodeId(0), "7".into())].into()),
        false => CheckVerdict::Failed("slow".into()),
    }
}

/// Lets time pass, and answers each evaluation a step later. Returns their times and nodes.
fn advance(
    world: &mut World,
    limit_ms: u64,
    mut judge: impl FnMut(&World) -> CheckVerdict,
) -> Vec<(u64, BTreeSet<NodeId>)> {
    let (until, mut evaluations) = (world.now + limit_ms, Vec::new());
    while world.end.is_none() && world.now < until {
        let is_due = world.scheduler.next_checks_at(world.now).is_some_and(|at| at <= world.now);
        let answer = is_due.then(|| {
            evaluations.push((world.now, world.scheduler.begin_checks(world.now)));
            judge(world)
        });
        world.advance(STEP_MS);
        if let Some(answer) = answer {
            world.handle(JobEvent::Checked([("mine".into(), answer)].into()));
        }
    }
    evaluations
}

fn held_state(world: &World, node: u32) -> Option<CheckState> {
    let HoldReason::Check(problem) = world.scheduler.holds().get(&NodeId(node))? else {
        return None;
    };
    Some(problem.state)
}

#[test]
fn each_start_and_the_end_follow_a_new_evaluation() {
    let mut world = three_nodes(checked_policy());
    let evaluations = advance(&mut world, 10 * MINUTE, |_| verdict(true));
    assert_eq!((&world.end, evaluations.len()), (&DONE, 4));
    for node in 0..3 {
        let (before, after) = (&evaluations[node as usize], &evaluations[node as usize + 1]);
        assert!(
            Some(before.0) < world.started_at(node) && Some(after.0) >= world.confirmed_at(node)
        );
        assert!(after.1.contains(&NodeId(node)));
    }
}

#[test]
fn failure_after_the_canary_holds_until_three_passes() {
    let mut world = three_nodes(checked_policy());
    advance(&mut world, 10 * MINUTE, |world| verdict(world.starts.is_empty()));
    assert_eq!((world.start_order(), held_state(&world, 1)), (vec![0], Some(CheckState::Failed)));
    assert!(world.job().out_by_job().is_empty(), "a slow node still counts as a replica");
    let mut flaps = [true, true, false].into_iter().cycle();
    advance(&mut world, 10 * MINUTE, |_| verdict(flaps.next().unwrap()));
    assert_eq!(world.start_order(), [0]);
    advance(&mut world, 10 * MINUTE, |_| verdict(true));
    assert_eq!(world.end, DONE);
}

#[test]
fn pass_from_before_a_return_allows_no_start() {
    let mut world = three_nodes(checked_policy());
    advance(&mut world, 3 * STEP_MS, |_| verdict(true));
    assert_eq!((world.start_order(), world.confirmed_at(0)), (vec![0], None));
    world.scheduler.begin_checks(world.now);
    world.advance(5 * MINUTE);
    world.handle(JobEvent::Checked([("mine".into(), verdict(true))].into()));
    world.advance(10 * STEP_MS);
    assert_eq!((world.start_order(), held_state(&world, 1)), (vec![0], Some(CheckState::Running)));
}

#[test]
fn down_target_starts_although_the_check_fails() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), checked_policy());
    world.down.insert(NodeId(2));
    world.begin(None);
    advance(&mut world, 10 * MINUTE, |_| verdict(false));
    assert_eq!(world.start_order(), [2]);
}

fn crash(world: &mut World) {
    world.scheduler = Scheduler::new(world.job().clone());
    world.begin(None);
}

#[test]
fn failure_outlives_a_crash() {
    let mut world = three_nodes(checked_policy());
    advance(&mut world, 10 * MINUTE, |world| verdict(world.starts.is_empty()));
    crash(&mut world);
    let mut flaps = [true, true, false].into_iter().cycle();
    advance(&mut world, 10 * MINUTE, |_| verdict(flaps.next().unwrap()));
    assert_eq!(world.start_order(), [0]);
}

#[test]
fn failure_in_a_soak_begins_the_soak_again() {
    for failure_ms in [20 * STEP_MS, 30 * MINUTE] {
        let stages = json!([
            {"name": "canary", "select": {"first": 1}},
            {"name": "rest", "select": {"rest-of": "canary"}, "soak-ms": 10 * MINUTE},
        ]);
        let mut world = three_nodes(with_stages(checked_policy(), stages));
        advance(&mut world, 8 * MINUTE, |_| verdict(true));
        let (failed_at, _) = advance(&mut world, failure_ms, |_| verdict(false)).pop().unwrap();
        advance(&mut world, 5 * MINUTE, |_| verdict(true));
        crash(&mut world);
        assert!(world.job().soaks_until() > Some(failed_at + 10 * MINUTE));
        advance(&mut world, 60 * MINUTE, |_| verdict(true));
        assert_eq!(world.end, DONE);
        assert!(world.started_at(1) > Some(failed_at + 10 * MINUTE));
    }
}

#[test]
fn stage_without_clients_obeys_too() {
    let stages = json!([{"name": "scrub", "without-clients": true}]);
    let mut world = three_nodes(with_stages(checked_policy(), stages));
    advance(&mut world, 10 * MINUTE, |_| verdict(false));
    assert_eq!(held_state(&world, 0), Some(CheckState::Failed));
}

#[test]
fn held_repair_lets_another_job_start_a_dead_node() {
    let stages = json!([{"name": "repair", "impact": "none", "strategy": "all", "claims": true}]);
    let mut world = three_nodes(with_stages(checked_policy(), stages));
    world.run_until_first_start();
    world.scheduler.require_lease();
    for node in (0..3).map(NodeId) {
        world.handle(JobEvent::ClaimRequested(node, [node].into()));
    }
    let mut need_after = |passes| {
        world.scheduler.begin_checks(world.now);
        world.handle(JobEvent::Checked([("mine".into(), verdict(passes))].into()));
        world.scheduler.lease_need()
    };
    assert_eq!([false, true, true].map(&mut need_after), [const { LeaseNeed::Released }; 3]);
    assert_eq!(need_after(true), LeaseNeed::Exclusive);
}

#[test]
fn long_range_after_the_last_node_is_no_failure() {
    let mut world = three_nodes(checked_policy());
    let judge = |world: &World| match world.confirmed_at(2) {
        Some(at) if world.now < at + 30 * MINUTE => CheckVerdict::TooEarly("range".into()),
        _ => verdict(true),
    };
    advance(&mut world, 60 * MINUTE, judge);
    assert_eq!(world.end, DONE);
}

#[test]
fn failure_after_the_last_node_is_no_success() {
    let mut world = three_nodes(checked_policy());
    advance(&mut world, 60 * MINUTE, |world| verdict(world.starts.len() < 3));
    assert_eq!(world.end, Some(JobEnd::Stopped { left: 0 }));
    assert!(matches!(world.job().stopping(), Some(StopCause::CheckFailed(_))));

    let targets = world.job().nodes().keys().copied().collect();
    let mut read = Job::new(world.job().topology().clone(), &targets, checked_policy()).unwrap();
    world.record.iter().for_each(|(at, transition)| read.apply(transition, *at).unwrap());
    assert!(read.awaits_only_checks() && read.finish_offline(world.now).is_empty());
    assert_eq!(read.check_baselines().unwrap()["mine"][&NodeId(0)], "7");
}

#[test]
fn check_that_is_turned_off_holds_nothing() {
    let mut world = three_nodes(checked_policy());
    advance(&mut world, MINUTE, |_| verdict(false));
    world.instruct(Instruction::Set(JobSetting::NoGate("other".into())));
    advance(&mut world, MINUTE, |_| verdict(false));
    assert!(world.starts.is_empty());
    world.instruct(Instruction::Set(JobSetting::NoGate("mine".into())));
    assert_eq!(world.advance(10 * MINUTE), DONE);
}

#[test]
fn large_ring_is_sampled_after_its_baseline() {
    let policy = Policy { max_concurrency: Some(1), ..checked_policy() };
    let mut world = World::new(meshed_cluster("dc1 r1 40"), policy);
    world.begin(None);
    let evaluations = advance(&mut world, 2 * MINUTE, |_| verdict(true));
    assert_eq!(evaluations[0].1.len(), 40);
    assert!(evaluations.len() > 1 && evaluations[1..].iter().all(|(_, nodes)| nodes.len() <= 21));
}
