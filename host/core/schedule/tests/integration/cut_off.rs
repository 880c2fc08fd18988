//! Commands that were cut off: each goes on when its node may be out now, whatever allowed its
//! start.

use crate::world::{Manner, World};
use quorate_fixtures::Cluster;
use quorate_ring::NodeId;
use quorate_schedule::{
    End, Event, FailureBudget, Instruction, Job, MaxOut, NoLease, Outcome, Phase, Policy, Reason,
    Standing, StopCause, Strategy, Transition,
};

const HOUR: u64 = 3_600_000;

/// A job that was taken up by another process while node 0 ran its command, which asks to go on.
fn taken_up(racks: &str, policy: Policy) -> World {
    taken_up_by(racks, policy, 0)
}

/// The same, where the clock was set back by so much since.
fn taken_up_by(racks: &str, policy: Policy, set_back: u64) -> World {
    let cluster = Cluster::new(racks).vnodes(8).keyspace("shop", "dc1=3");
    cut_off(World::new(cluster, policy.clone()), policy, set_back)
}

fn cut_off(mut world: World, policy: Policy, set_back: u64) -> World {
    world.manner(0, Manner { takes: u64::MAX / 2, ..Manner::default() });
    assert_eq!(world.run(60_000), None);
    assert_eq!(world.job.nodes()[&NodeId(0)].phase, Phase::Running);
    let targets = world.job.nodes().keys().copied().collect();
    let mut job = Job::new(world.job.topology().clone(), &targets, policy).unwrap();
    let then = |at: &u64| at + set_back;
    world.record.iter().for_each(|(at, transition)| job.apply(transition, then(at)).unwrap());
    world.job = job;
    // It was cut off between two actions, and serves as before.
    world.running.clear();
    world.now += HOUR;
    world.begin(None);
    world.job.handle(Event::AsksToGoOn(NodeId(0)), world.now);
    world
}

const RACKS: &str = "dc1 r1 1, dc1 r2 1, dc1 r3 1";

fn quorum() -> Policy {
    Policy { strategy: Strategy::Quorum, ..Policy::default() }
}

#[test]
fn it_goes_on_once_the_cluster_was_looked_at() {
    let mut world = taken_up(RACKS, quorum());
    assert_eq!(world.gone_on, [], "nobody has looked yet");
    world.go_on(10_000);
    assert_eq!(world.gone_on.len(), 1);
}

#[test]
fn it_goes_on_where_the_only_other_node_was_down_when_the_job_was_made() {
    let cluster = Cluster::new("dc1 r1 1, dc1 r2 1").vnodes(8).keyspace("shop", "dc1=1");
    let mut policy = Policy { ignore_down_nodes: true, ..quorum() };
    policy.guarantee.max_out = MaxOut::Nodes(2);
    let mut world = World::new(cluster.status(1, "DN"), policy.clone());
    world.down.insert(NodeId(1));
    let mut world = cut_off(world, policy, 0);
    assert_eq!(world.job.nodes()[&NodeId(1)].phase, Phase::Skipped);
    world.down.clear();
    world.go_on(60_000);
    assert_eq!(world.gone_on.len(), 1);
}

#[test]
fn a_node_that_stays_down_keeps_nobody_from_being_confirmed() {
    // The node died before the map was read, or after.
    for mapped in ["DN", "UN"] {
        let (strategy, unguarded) = (Strategy::All, true);
        let policy = Policy { ignore_down_nodes: true, strategy, unguarded, ..Policy::default() };
        let mut world = World::new(Cluster::new(RACKS).shop().status(1, mapped), policy.clone());
        world.down.insert(NodeId(1));
        world.manner(2, Manner { takes: HOUR, ..Manner::default() });
        let mut world = cut_off(world, policy, 0);
        world.running.extend([0, 2].map(|node| (NodeId(node), world.now + 1000)));
        assert_eq!(world.go_on(HOUR), Some(End::Completed), "{mapped}");
    }
}

#[test]
fn it_waits_while_a_neighbour_is_down_that_was_up_before() {
    let mut world = taken_up(RACKS, quorum());
    world.down.insert(NodeId(2));
    world.go_on(60_000);
    assert_eq!(world.gone_on, []);
    let reason = world.job.holds().get(&NodeId(0));
    assert!(matches!(reason, Some(Reason::ReplicaSet(_))), "{reason:?}");
    world.down.clear();
    world.go_on(60_000);
    assert_eq!(world.gone_on.len(), 1);
}

#[test]
fn one_that_is_down_itself_is_brought_back_whoever_else_is() {
    let mut world = taken_up(RACKS, quorum());
    world.down.extend([NodeId(0), NodeId(2)]);
    world.go_on(60_000);
    assert_eq!(world.gone_on.len(), 1);
}

#[test]
fn where_nobody_is_left_to_look_at_nothing_is_waited_for() {
    let mut world = taken_up("dc1 r1 1", quorum());
    world.down.insert(NodeId(0));
    world.go_on(1_000);
    assert_eq!(world.gone_on.len(), 1);
    // Nor where nothing is guarded, and nobody answers.
    let mut world =
        taken_up(RACKS, Policy { unguarded: true, strategy: Strategy::All, ..quorum() });
    world.rounds_fail = true;
    world.go_on(1_000);
    assert_eq!(world.gone_on.len(), 1);
}

#[test]
fn a_clock_that_was_set_back_meanwhile_gives_no_node_more_time() {
    let policy = Policy { timeout_ms: Some(600_000), ..quorum() };
    let mut world = taken_up_by(RACKS, policy, 12 * HOUR);
    world.go_on(60_000);
    assert_eq!(world.gone_on.len(), 1);
    world.go_on(600_000);
    assert_eq!(world.job.nodes()[&NodeId(0)].phase, Phase::Failed);
}

#[test]
fn a_clock_that_was_set_back_changes_nothing_of_nodes_that_are_done() {
    let targets = [NodeId(0), NodeId(1)].into();
    let topology = Cluster::new(RACKS).keyspace("shop", "dc1=3").topology();
    let mut job = Job::new(topology, &targets, quorum()).unwrap();
    for node in [NodeId(0), NodeId(1)] {
        let outcome = Outcome::Done("ok".into());
        job.apply(&Transition::Started { node, attempt: 1, generation: None }, HOUR).unwrap();
        job.apply(&Transition::Ended { node, outcome }, HOUR + 1).unwrap();
    }
    job.apply(&Transition::Confirmed { node: NodeId(0) }, HOUR + 2).unwrap();
    job.apply(&Transition::TakenUp { stop_after: None, same_run: false }, 9).unwrap();
    let began = |node| job.nodes()[&NodeId(node)].started_at;
    assert_eq!((began(0), began(1)), (Some(HOUR), Some(8)));
}

#[test]
fn it_goes_on_although_no_further_node_is_started() {
    let mut world = taken_up(RACKS, quorum());
    world.instruct(Instruction::Stop);
    world.go_on(10_000);
    assert_eq!(world.gone_on.len(), 1);
    assert_eq!(world.job.stopping(), Some(&StopCause::Requested));
}

#[test]
fn two_that_serve_and_share_a_range_go_on_one_after_the_other() {
    let mut world = taken_up(RACKS, quorum());
    // It was down when it was started beside the other.
    let started = Transition::Started { node: NodeId(1), attempt: 1, generation: None };
    world.job.apply(&started, world.now).unwrap();
    world.job.handle(Event::AsksToGoOn(NodeId(1)), world.now);
    world.go_on(60_000);
    assert_eq!(world.gone_on.len(), 1, "{:?}", world.gone_on);
}

#[test]
fn it_waits_for_a_lost_neighbour_which_waits_for_nobody() {
    let policy = Policy { max_failures: FailureBudget::Nodes(9), ..quorum() };
    let one_at_a_time = Policy { max_concurrency: Some(1), ..policy.clone() };
    let one = Policy { strategy: Strategy::One, ..policy.clone() };
    for policy in [policy, one, one_at_a_time] {
        let mut world = taken_up(RACKS, policy);
        let (lost, now) = (NodeId(1), world.now);
        let outcome = Outcome::Failed { code: "lost".into(), message: String::new() };
        for transition in [
            Transition::Started { node: lost, attempt: 1, generation: None },
            Transition::Ended { node: lost, outcome },
            Transition::Retried { node: lost },
        ] {
            world.job.apply(&transition, now).unwrap();
        }
        world.job.handle(Event::Lost(lost), now);
        let before = world.starts.len();
        world.go_on(HOUR);
        let started = world.starts.get(before).map(|(_, node)| *node);
        assert_eq!(started, Some(lost), "{:?}", world.job.holds());
        let back = world.job.nodes()[&lost].confirmed_at.unwrap();
        assert!(world.gone_on[0].0 >= back, "{:?}", world.gone_on);
    }
}

/// While its machine slept another job may have taken the lease, and begun with a neighbour that is
/// still up.
#[test]
fn one_that_serves_goes_on_only_while_its_job_has_the_lease() {
    let mut world = taken_up(RACKS, quorum());
    world.tell(Event::Lease(Standing::Missing(NoLease::Asking)));
    world.go_on(10_000);
    assert!(world.gone_on.is_empty());
    assert!(matches!(world.job.holds()[&NodeId(0)], Reason::NoLease(_)));
    let until = world.now + HOUR;
    world.tell(Event::Lease(Standing::Held { asked: world.now, until }));
    world.go_on(10_000);
    assert_eq!(world.gone_on.len(), 1);
}
