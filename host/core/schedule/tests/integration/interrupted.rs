//! Tests of interrupted commands. Each continues only when its node may be out now, whatever
//! allowed its start.

use crate::world::{NodeBehaviour, World};
use quorate_fixtures::ClusterFixture;
use quorate_ring::NodeId;
use quorate_schedule::{
    FailureBudget, HoldReason, Instruction, Job, JobEnd, JobEvent, LeaseState, MaxOut,
    MissingLease, NodePhase, Outcome, Policy, Scheduler, StopCause, Strategy, Transition,
};

const HOUR: u64 = 3_600_000;

/// A job that another process recovered while node 0 ran its command. The command asks for
/// readmission.
fn recovered(racks: &str, policy: Policy) -> World {
    recovered_with_clock_set_back(racks, policy, 0)
}

/// The same, where the clock was set back by so much since.
fn recovered_with_clock_set_back(racks: &str, policy: Policy, set_back: u64) -> World {
    let cluster = ClusterFixture::new(racks).vnodes(8).keyspace("shop", "dc1=3");
    interrupt_and_recover(World::new(cluster, policy.clone()), policy, set_back)
}

fn interrupt_and_recover(mut world: World, policy: Policy, set_back: u64) -> World {
    world.set_behaviour(0, NodeBehaviour { duration_ms: u64::MAX / 2, ..NodeBehaviour::default() });
    assert_eq!(world.run(60_000), None);
    assert_eq!(world.job().nodes()[&NodeId(0)].phase, NodePhase::Running);
    let targets = world.job().nodes().keys().copied().collect();
    let mut job = Job::new(world.job().topology().clone(), &targets, policy).unwrap();
    let then = |at: &u64| at + set_back;
    world.record.iter().for_each(|(at, transition)| job.apply(transition, then(at)).unwrap());
    world.scheduler = Scheduler::new(job);
    // The command was interrupted between two actions, and the node still serves.
    world.running.clear();
    world.now += HOUR;
    world.begin(None);
    world.scheduler.handle(JobEvent::ReadmitRequested(NodeId(0)), world.now);
    world
}

/// Makes a job that was just recovered find these transitions in its journal too.
fn recover_with(world: &mut World, transitions: &[Transition]) {
    let mut job = world.job().clone();
    transitions.iter().for_each(|transition| job.apply(transition, world.now).unwrap());
    world.scheduler = Scheduler::new(job);
    world.scheduler.handle(JobEvent::ReadmitRequested(NodeId(0)), world.now);
}

const RACKS: &str = "dc1 r1 1, dc1 r2 1, dc1 r3 1";

fn quorum() -> Policy {
    Policy { strategy: Strategy::Quorum, ..Policy::default() }
}

#[test]
fn readmits_after_first_round() {
    let mut world = recovered(RACKS, quorum());
    assert_eq!(world.continued, [], "nobody has looked yet");
    world.advance(10_000);
    assert_eq!(world.continued.len(), 1);
}

#[test]
fn readmits_when_only_other_node_was_down() {
    let cluster = ClusterFixture::new("dc1 r1 1, dc1 r2 1").vnodes(8).keyspace("shop", "dc1=1");
    let mut policy = Policy { ignore_down_nodes: true, ..quorum() };
    policy.guarantee.max_out = MaxOut::Nodes(2);
    let mut world = World::new(cluster.status(1, "DN"), policy.clone());
    world.down.insert(NodeId(1));
    let mut world = interrupt_and_recover(world, policy, 0);
    assert_eq!(world.job().nodes()[&NodeId(1)].phase, NodePhase::Skipped);
    world.down.clear();
    world.advance(60_000);
    assert_eq!(world.continued.len(), 1);
}

#[test]
fn down_node_does_not_block_confirmation() {
    // The node died before the map was read, or after.
    for mapped in ["DN", "UN"] {
        let (strategy, unguarded) = (Strategy::All, true);
        let policy = Policy { ignore_down_nodes: true, strategy, unguarded, ..Policy::default() };
        let mut world = World::new(
            ClusterFixture::new(RACKS).shop_keyspace().status(1, mapped),
            policy.clone(),
        );
        world.down.insert(NodeId(1));
        world.set_behaviour(2, NodeBehaviour { duration_ms: HOUR, ..NodeBehaviour::default() });
        let mut world = interrupt_and_recover(world, policy, 0);
        world.running.extend([0, 2].map(|node| (NodeId(node), world.now + 1000)));
        assert_eq!(world.advance(HOUR), Some(JobEnd::Completed), "{mapped}");
    }
}

#[test]
fn dead_target_goes_before_the_interrupted_run_that_it_holds() {
    let mut world = recovered(RACKS, quorum());
    world.down.insert(NodeId(2));
    world.advance(60_000);
    assert_eq!(world.continued.len(), 1);
    assert!(world.continued[0].0 >= world.confirmed_at(2).unwrap());
}

#[test]
fn readmission_waits_for_newly_down_neighbour() {
    let cluster = ClusterFixture::new(RACKS).vnodes(8).keyspace("shop", "dc1=3");
    let world = World::with_targets(cluster, [0, 1].map(NodeId).into(), quorum());
    let mut world = interrupt_and_recover(world, quorum(), 0);
    world.down.insert(NodeId(2));
    world.advance(60_000);
    assert_eq!(world.continued, []);
    let reason = world.scheduler.holds().get(&NodeId(0));
    assert!(matches!(reason, Some(HoldReason::ReplicaSet(_))), "{reason:?}");
    world.down.clear();
    world.advance(60_000);
    assert_eq!(world.continued.len(), 1);
}

#[test]
fn down_node_is_readmitted_regardless() {
    let mut world = recovered(RACKS, quorum());
    world.down.extend([NodeId(0), NodeId(2)]);
    world.advance(60_000);
    assert_eq!(world.continued.len(), 1);
}

#[test]
fn readmits_at_once_without_observers() {
    let mut world = recovered("dc1 r1 1", quorum());
    world.down.insert(NodeId(0));
    world.advance(1_000);
    assert_eq!(world.continued.len(), 1);
    // Nor where nothing is guarded, and nobody answers.
    let mut world =
        recovered(RACKS, Policy { unguarded: true, strategy: Strategy::All, ..quorum() });
    world.rounds_fail = true;
    world.advance(1_000);
    assert_eq!(world.continued.len(), 1);
}

#[test]
fn clock_set_back_extends_no_timeout() {
    let policy = Policy { timeout_ms: Some(600_000), ..quorum() };
    let mut world = recovered_with_clock_set_back(RACKS, policy, 12 * HOUR);
    world.advance(60_000);
    assert_eq!(world.continued.len(), 1);
    world.advance(600_000);
    assert_eq!(world.job().nodes()[&NodeId(0)].phase, NodePhase::Failed);
}

#[test]
fn clock_set_back_leaves_done_nodes_alone() {
    let targets = [NodeId(0), NodeId(1)].into();
    let topology = ClusterFixture::new(RACKS).keyspace("shop", "dc1=3").topology();
    let mut job = Job::new(topology, &targets, quorum()).unwrap();
    for node in [NodeId(0), NodeId(1)] {
        let outcome = Outcome::Done("ok".into());
        job.apply(&Transition::Started { node, attempt: 1, generation: None }, HOUR).unwrap();
        job.apply(&Transition::Ended { node, outcome }, HOUR + 1).unwrap();
    }
    job.apply(&Transition::Confirmed { node: NodeId(0) }, HOUR + 2).unwrap();
    job.apply(&Transition::RunnerStarted { stop_after: None, same_run: false }, 9).unwrap();
    let began = |node| job.nodes()[&NodeId(node)].started_at;
    assert_eq!((began(0), began(1)), (Some(HOUR), Some(8)));
}

#[test]
fn readmits_while_job_is_stopping() {
    let mut world = recovered(RACKS, quorum());
    world.instruct(Instruction::Stop);
    world.advance(10_000);
    assert_eq!(world.continued.len(), 1);
    assert_eq!(world.job().stopping(), Some(&StopCause::Requested));
}

#[test]
fn serving_neighbours_are_readmitted_in_turn() {
    let mut world = recovered(RACKS, quorum());
    // It was down when it was started beside the other.
    let started = Transition::Started { node: NodeId(1), attempt: 1, generation: None };
    recover_with(&mut world, &[started]);
    world.scheduler.handle(JobEvent::ReadmitRequested(NodeId(1)), world.now);
    world.advance(60_000);
    assert_eq!(world.continued.len(), 1, "{:?}", world.continued);
}

#[test]
fn lost_neighbour_runs_before_readmission() {
    let policy = Policy { max_failures: FailureBudget::Nodes(9), ..quorum() };
    let one_at_a_time = Policy { max_concurrency: Some(1), ..policy.clone() };
    let one = Policy { strategy: Strategy::One, ..policy.clone() };
    for policy in [policy, one, one_at_a_time] {
        let mut world = recovered(RACKS, policy);
        let (lost, now) = (NodeId(1), world.now);
        let outcome = Outcome::failed("lost", "");
        let transitions = [
            Transition::Started { node: lost, attempt: 1, generation: None },
            Transition::Ended { node: lost, outcome },
            Transition::Retried { node: lost },
        ];
        recover_with(&mut world, &transitions);
        world.scheduler.handle(JobEvent::Lost(lost), now);
        let before = world.starts.len();
        world.advance(HOUR);
        let started = world.starts.get(before).map(|(_, node)| *node);
        assert_eq!(started, Some(lost), "{:?}", world.scheduler.holds());
        let back = world.job().nodes()[&lost].confirmed_at.unwrap();
        assert!(world.continued[0].0 >= back, "{:?}", world.continued);
    }
}

/// While its machine slept another job may have taken the lease, and begun with a neighbour that is
/// still up.
#[test]
fn serving_node_needs_lease_for_readmission() {
    let mut world = recovered(RACKS, quorum());
    world.handle(JobEvent::Lease(LeaseState::Missing(MissingLease::Requesting)));
    world.advance(10_000);
    assert!(world.continued.is_empty());
    assert!(matches!(world.scheduler.holds()[&NodeId(0)], HoldReason::NoLease(_)));
    let until = world.now + HOUR;
    world.handle(JobEvent::Lease(LeaseState::Held { queried_at: world.now, until }));
    world.advance(10_000);
    assert_eq!(world.continued.len(), 1);
}

#[test]
fn node_needs_no_lease_once_two_rounds_show_it_down() {
    let mut world = recovered(RACKS, quorum());
    world.handle(JobEvent::Lease(LeaseState::Missing(MissingLease::Requesting)));
    world.show_down_for_one_round(NodeId(0));
    assert_eq!(world.continued, []);
    world.show_down_for_one_round(NodeId(0));
    assert_eq!(world.continued.len(), 1);
}

#[test]
fn node_needs_lease_while_observers_disagree() {
    let mut world = recovered(RACKS, quorum());
    world.handle(JobEvent::Lease(LeaseState::Missing(MissingLease::Requesting)));
    world.down_for_one_observer.insert(NodeId(0));
    world.advance(60_000);
    assert_eq!(world.continued, []);
}
