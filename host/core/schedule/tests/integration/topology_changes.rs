//! Tests of changes while a job runs: the ring, the schema, and a strategy component's proposals.

use crate::world::{NodeBehaviour, World, meshed_cluster, racked_cluster};
use quorate_contract::STAYS_OUT;
use quorate_fixtures::ClusterFixture;
use quorate_ring::{ClusterName, HostId, NodeId, NodeMode};
use quorate_schedule::{
    GateFailure, HoldReason, Instruction, Job, JobEnd, JobEvent, NodeGroup, NodePhase, Outcome,
    Policy, Scheduler, StopCause, Strategy, Transition,
};
use std::collections::BTreeSet;

const HOUR: u64 = 3_600_000;

fn hold_text(world: &World, node: u32) -> String {
    world.scheduler.holds()[&NodeId(node)].text(world.job().topology())
}

pub(crate) fn topology_changes(world: &World) -> usize {
    world.record.iter().filter(|(_, t)| matches!(t, Transition::TopologyChanged(_))).count()
}

#[test]
fn joining_node_updates_topology_and_is_counted() {
    let mut world = World::new(racked_cluster("dc1 r1 2, dc1 r2 2, dc1 r3 2"), Policy::default());
    world.begin(None);
    world.advance(2_000);
    assert_eq!(world.start_order(), [0, 1]);
    world.cluster = world.cluster.clone().joining("dc1", "r1", 64);
    world.down.insert(NodeId(6));
    world.advance(60_000);
    assert_eq!(topology_changes(&world), 1);
    // Three must answer, of three and the one to come: while that one is down, nobody else may go.
    assert_eq!(world.start_order(), [0, 1]);
    let text = hold_text(&world, 2);
    assert!(
        text.ends_with(
            "keyspace shop needs 3 of 4 replicas up in dc1 (10.0.0.6 pending); 10.0.0.6 is down"
        ),
        "{text}"
    );
    world.down.clear();
    world.advance(2_000);
    world.cluster.nodes[6].status.mode = NodeMode::Normal;
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.starts.len(), 6, "the new node is no target");
    assert_eq!(topology_changes(&world), 2);
}

#[test]
fn a_node_that_moves_holds_its_data_center() {
    let cluster = racked_cluster("dc1 r1 1, dc1 r2 1, dc1 r3 1, dc2 r1 1, dc2 r2 1, dc2 r3 1");
    let policy = Policy { dc_parallel: true, ..Policy::default() };
    let mut world = World::new(cluster.clone(), policy.clone());
    world.cluster.nodes[0].status.mode = NodeMode::Moving;
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.start_order(), [3, 4, 5]);
    assert_eq!(
        hold_text(&world, 1),
        "10.0.0.0 is moving, and its new ranges are unknown (override: --allow-topology-change)"
    );
    let mut allowed = policy;
    allowed.guarantee.allow_topology_change = true;
    let mut world = World::new(cluster, allowed);
    world.cluster.nodes[0].status.mode = NodeMode::Moving;
    assert_eq!(world.run(HOUR), None, "the moving node itself is never started");
    assert_eq!(world.start_order(), [3, 4, 5], "and it isn't UN: who shares a range with it waits");
    world.cluster.nodes[0].status.mode = NodeMode::Normal;
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn new_keyspace_updates_topology_before_next_start() {
    // Racks in turn at first; then a keyspace that knows no racks.
    let cluster =
        ClusterFixture::new("dc1 r1 3, dc1 r2 3, dc1 r3 3").vnodes(64).keyspace("shop", "dc1=3");
    let mut world = World::new(cluster, Policy::default());
    world.begin(None);
    world.advance(2_000);
    assert_eq!(world.starts.len(), 3);
    world.cluster = world.cluster.clone().keyspace("old", "simple 3");
    world.cluster.schema_version = "v2".into();
    world.advance(HOUR);
    assert_eq!(topology_changes(&world), 1);
    assert_eq!(world.end, Some(JobEnd::Completed));
    let later: BTreeSet<u64> = world.starts[3..].iter().map(|(at, _)| *at).collect();
    assert_eq!(later.len(), 6, "one at a time from then on");
}

#[test]
fn a_target_that_leaves_the_cluster_is_skipped() {
    let mut world = World::new(meshed_cluster("dc1 r1 4"), Policy::default());
    world.begin(None);
    world.advance(2_000);
    world.cluster.left.insert(3);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [0, 1, 2]);
    assert_eq!(world.job().nodes()[&NodeId(3)].phase, NodePhase::Skipped);
    assert!(world.job().topology().gone.contains(&NodeId(3)));
}

#[test]
fn differing_ring_views_hold_until_agreed() {
    let mut world = World::new(meshed_cluster("dc1 r1 4"), Policy::default());
    world.other_ring = Some(world.cluster.clone().joining("dc1", "r1", 4));
    assert_eq!(world.run(60_000), None);
    assert!(world.starts.is_empty());
    // Who says what, and what to do.
    let text = hold_text(&world, 0);
    assert!(text.starts_with("nodes disagree about the ring: 10.0.0."), "{text}");
    assert!(
        text.contains(" show 10.0.0.4 as absent, ") || text.contains(" shows 10.0.0.4 not"),
        "{text}"
    );
    assert!(text.ends_with("the ring is changing: wait until all nodes agree"), "{text}");
    assert_eq!(topology_changes(&world), 0);
    world.other_ring = None;
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn extra_schema_version_keeps_node_out() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), Policy::default());
    world.begin(None);
    world.advance(1_500);
    assert_eq!(world.start_order(), [0]);
    world.schemas.insert("v1-old".into(), [NodeId(0)].into());
    world.advance(HOUR);
    let gate = world.job().nodes()[&NodeId(0)].gate.clone().unwrap();
    let expected = GateFailure::SchemaVersions { release: "5.0.4".into(), versions: 2 };
    assert_eq!(gate, expected);
    assert_eq!(
        gate.text(world.job().topology()),
        "the nodes on Cassandra 5.0.4 have 2 schema versions"
    );
    world.schemas.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn earlier_schema_versions_hold_nothing() {
    let mut cluster = meshed_cluster("dc1 r1 3");
    cluster.schema_version = "v1".into();
    let mut topology = cluster.topology();
    let lagging = topology.nodes[2].address;
    topology.schema_versions.get_mut("v1").unwrap().retain(|address| *address != lagging);
    topology.schema_versions.insert("v0".into(), vec![lagging]);
    let mut world = World::new(cluster, Policy::default());
    let targets = topology.ids().collect();
    world.scheduler = Scheduler::new(Job::new(topology, &targets, Policy::default()).unwrap());
    world.schemas.insert("v0".into(), [NodeId(2)].into());
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.topology_reads, 0);
}

#[test]
fn streaming_ranges_keep_node_out() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), Policy::default());
    world.streams.insert(NodeId(0), "Rebuild".into());
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.start_order(), [0]);
    let gate = world.job().nodes()[&NodeId(0)].gate.clone().unwrap();
    assert_eq!(gate.text(world.job().topology()), "it is streaming: Rebuild");
    world.streams.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

fn component() -> Policy {
    Policy { strategy: Strategy::Component, dc_parallel: true, ..Policy::default() }
}

fn group(nodes: &[u32]) -> NodeGroup {
    NodeGroup { nodes: nodes.iter().copied().map(NodeId).collect(), ..NodeGroup::default() }
}

#[test]
fn component_groups_run_in_order() {
    // Nobody shares a range: only the groups keep them apart.
    let mut world = World::new(ClusterFixture::new("dc1 r1 5"), component());
    world.groups = Ok(vec![group(&[4, 3]), NodeGroup { max_out: Some(1), ..group(&[0, 1, 2]) }]);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [4, 3, 0, 1, 2]);
    assert_eq!(world.started_at(4), world.started_at(3));
    assert!(world.started_at(0).unwrap() >= world.confirmed_at(4).unwrap());
    assert!(world.started_at(1).unwrap() >= world.confirmed_at(0).unwrap());
}

#[test]
fn guard_applies_to_every_component() {
    let mut world = World::new(meshed_cluster("dc1 r1 4"), component());
    world.groups = Ok(vec![group(&[0, 1, 2, 3])]);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.max_out_seen, 1);
}

#[test]
fn invalid_proposed_nodes_are_dropped_and_reported() {
    let mut world = World::new(ClusterFixture::new("dc1 r1 2"), component());
    world.groups = Ok(vec![group(&[0, 0, 9]), group(&[1])]);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    let dropped = &world.job().proposal().unwrap().dropped;
    assert_eq!(dropped, &["10.0.0.0 is listed twice", "node 9 is not a target"]);
}

#[test]
fn proposed_done_node_is_not_restarted() {
    let mut world = World::new(ClusterFixture::new("dc1 r1 3"), component());
    world.groups = Ok(vec![NodeGroup { pause_after: true, ..group(&[2]) }, group(&[0, 1])]);
    assert_eq!(world.run(HOUR), Some(JobEnd::Stopped { left: 2 }));
    world.groups = Ok(vec![group(&[2, 0, 1])]);
    world.begin(None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [2, 0, 1]);
    let dropped = &world.job().proposal().unwrap().dropped;
    assert_eq!(dropped, &["10.0.0.2 is no longer waiting"]);
}

#[test]
fn empty_proposal_stops_the_job() {
    let mut world = World::new(ClusterFixture::new("dc1 r1 2"), component());
    world.groups = Ok(vec![group(&[1])]);
    assert_eq!(world.run(HOUR), Some(JobEnd::Stopped { left: 1 }));
    assert_eq!(world.job().stopping(), Some(&StopCause::NotProposed));
    assert_eq!(world.start_order(), [1]);
    let mut world = World::new(ClusterFixture::new("dc1 r1 2"), component());
    world.groups = Err("it trapped".into());
    assert_eq!(world.run(HOUR), Some(JobEnd::Stopped { left: 2 }));
    assert_eq!(world.job().stopping(), Some(&StopCause::Strategy("it trapped".into())));
}

#[test]
fn component_pause_ends_with_continue() {
    let mut world = World::new(ClusterFixture::new("dc1 r1 3"), component());
    world.groups = Ok(vec![NodeGroup { pause_after: true, ..group(&[2]) }, group(&[0, 1])]);
    assert_eq!(world.run(HOUR), Some(JobEnd::Stopped { left: 2 }));
    assert_eq!(world.job().stopping(), Some(&StopCause::GroupDone(1)));
    world.groups = Ok(vec![group(&[0, 1])]);
    world.begin(None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn new_proposal_keeps_earlier_nodes_and_pause() {
    let mut world = World::new(ClusterFixture::new("dc1 r1 3"), component());
    world.groups = Ok(vec![NodeGroup { pause_after: true, ..group(&[0]) }, group(&[1, 2])]);
    world.set_behaviour(0, NodeBehaviour { duration_ms: 120_000, ..NodeBehaviour::default() });
    world.begin(None);
    world.advance(5_000);
    world.groups = Ok(vec![group(&[1, 2])]);
    world.cluster.schema_version = "v2".into();
    world.advance(60_000);
    world.scheduler.handle(JobEvent::TopologyRead(world.topology().into()), world.now);
    world.handle(JobEvent::Tick);
    assert_eq!(world.start_order(), [0]);
    let reason = &world.scheduler.holds()[&NodeId(1)];
    assert!(matches!(reason, HoldReason::LaterGroup { turn: 0, .. }), "{reason:?}");
    assert_eq!(world.advance(HOUR), Some(JobEnd::Stopped { left: 2 }));
    assert_eq!(world.job().stopping(), Some(&StopCause::GroupDone(1)));
}

#[test]
fn dynamic_component_is_asked_after_each_node() {
    let policy = Policy { strategy_is_dynamic: true, ..component() };
    let mut world = World::new(ClusterFixture::new("dc1 r1 3"), policy);
    world.groups = Ok(vec![NodeGroup { max_out: Some(1), ..group(&[0, 1, 2]) }]);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert!(world.proposals >= 4, "{}", world.proposals);
}

#[test]
fn removing_dead_node_stops_exposed_job() {
    // RF 3 on three nodes, one of them dead: held. Then it is removed: two of two are needed now,
    // which nobody was told when the job began.
    let mut world = World::new(
        meshed_cluster("dc1 r1 3"),
        Policy { ignore_down_nodes: true, ..Policy::default() },
    );
    world.down.insert(NodeId(2));
    assert_eq!(world.run(60_000), None);
    assert!(world.starts.is_empty());
    world.cluster.left.insert(2);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Stopped { left: 2 }));
    assert!(world.starts.is_empty());
    assert_eq!(world.job().stopping(), Some(&StopCause::KeyspaceExposed("shop".into())));
    // Asked to go on all the same, it does: one at a time.
    world.begin(None);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.max_out_seen, 1);
}

#[test]
fn round_without_schema_starts_nothing() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), Policy::default());
    world.no_schema = true;
    assert_eq!(world.run(HOUR), None);
    assert!(world.starts.is_empty());
    assert_eq!(
        hold_text(&world, 0),
        "reading the topology again: no node reported the schema version"
    );
    world.no_schema = false;
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn topology_with_unsettled_schema_is_read_again() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), Policy::default());
    world.begin(None);
    world.advance(1_500);
    // The keyspace is there, and one node hasn't heard of it: a map read now shows two versions.
    world.cluster.schema_version = "v2".into();
    let mut torn = world.topology();
    let late = torn.nodes[2].address;
    torn.schema_versions.get_mut("v2").unwrap().retain(|address| *address != late);
    torn.schema_versions.insert("v1".into(), vec![late]);
    world.handle(JobEvent::TopologyRead(torn.into()));
    let before = topology_changes(&world);
    world.advance(60_000);
    assert!(topology_changes(&world) > before, "it is read again");
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn started_node_that_leaves_is_not_awaited() {
    let mut world = World::new(
        meshed_cluster("dc1 r1 5"),
        Policy { max_failures: quorate_schedule::FailureBudget::Nodes(9), ..Policy::default() },
    );
    world.set_behaviour(0, NodeBehaviour { up_after_ms: u64::MAX, ..NodeBehaviour::default() });
    assert_eq!(world.run(60_000), None);
    world.cluster.left.insert(0);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(world.starts.len(), 5);
}

#[test]
fn dead_machine_holds_only_by_replica_sets() {
    let gates = [quorate_schedule::Gate::NewProcess].into();
    let mut world = World::new(meshed_cluster("dc1 r1 5"), Policy { gates, ..Policy::default() });
    world.down.insert(NodeId(4));
    world.unreadable.insert(NodeId(4));
    world.begin(None);
    world.advance(300_000);
    assert!(world.starts.is_empty(), "all others share a range with it");
    let text = hold_text(&world, 0);
    assert!(
        text.ends_with("keyspace shop needs 2 of 3 replicas up in dc1; 10.0.0.4 is down"),
        "{text}"
    );
}

#[test]
fn second_observer_is_up_and_in_another_rack() {
    let second = |topology: &quorate_ring::Topology, first: u32| {
        quorate_schedule::second_observer(topology, NodeId(first)).map(|id| id.0)
    };
    let mut topology = racked_cluster("dc1 r1 2, dc1 r2 1").topology();
    assert_eq!((second(&topology, 0), second(&topology, 2)), (Some(2), Some(0)));
    topology.nodes[2].status = quorate_ring::NodeStatus::DOWN_NORMAL;
    assert_eq!(second(&topology, 0), Some(1), "the same rack is better than nobody");
    topology.nodes[1].status = quorate_ring::NodeStatus::DOWN_NORMAL;
    assert_eq!(second(&topology, 0), None);
    let centers = racked_cluster("dc1 r1 2, dc2 r1 1").topology();
    assert_eq!(
        second(&centers, 0),
        Some(2),
        "a rack of that name in another data center is another"
    );
}

#[test]
fn rejects_topology_of_another_cluster() {
    for same_name in [true, false] {
        let mut world = World::new(meshed_cluster("dc1 r1 4"), Policy::default());
        world.begin(None);
        world.advance(1_500);
        assert_eq!(world.start_order(), [0]);
        // Everybody who answers at the old addresses shows another ring.
        let own = world.cluster.clone();
        let mut other = own.clone();
        if same_name {
            for (number, node) in other.nodes.iter_mut().enumerate() {
                node.host_id = Some(HostId::new(format!("other-{number}")));
            }
        } else {
            other.tokens[0].pop();
            world.name = ClusterName::new("other");
        }
        world.cluster = other;
        assert_eq!(world.advance(60_000), None);
        assert_eq!((world.start_order(), topology_changes(&world)), (vec![0], 0));
        let waiting = |id: &u32| world.job().nodes()[&NodeId(*id)].phase == NodePhase::Waiting;
        assert!([1, 2, 3].iter().all(waiting), "nobody has left the cluster");
        assert!(world.topology_reads > 1, "it is read again and again");
        let text = hold_text(&world, 1);
        let why = match same_name {
            true => "it belongs to another cluster: it shares no node with this job",
            false => "it belongs to cluster other, not to test",
        };
        assert_eq!(text, format!("reading the topology again: the last attempt failed: {why}"));
        // That is told once, not at each round.
        let held = |t: &&(u64, Transition)| {
            matches!(&t.1, Transition::Held { reason: HoldReason::TopologyOutdated(_), .. })
        };
        let held: Vec<_> = world.record.iter().filter(held).collect();
        assert!(held.len() <= 2, "{held:#?}");
        world.cluster = own;
        world.name = ClusterName::new("test");
        assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
        assert_eq!(world.start_order(), [0, 1, 2, 3]);
    }
}

fn use_counter_host_ids(cluster: &mut ClusterFixture) {
    for (number, node) in cluster.nodes.iter_mut().enumerate() {
        node.host_id = Some(HostId::new(format!("6d194555-f6eb-41d0-c000-{number:012x}")));
    }
}

/// Another cluster of Cassandra 6 has the same host ids, and an upgrade to 6 replaces them all.
#[test]
fn counter_host_ids_do_not_make_a_topology_the_jobs() {
    for (is_upgrade, why) in [(false, "another cluster"), (true, "other host ids; start a new job")]
    {
        let mut own = meshed_cluster("dc1 r1 4");
        if !is_upgrade {
            use_counter_host_ids(&mut own);
        }
        let mut world = World::new(own, Policy::default());
        world.begin(None);
        world.advance(1_500);
        use_counter_host_ids(&mut world.cluster);
        if !is_upgrade {
            world.cluster.tokens.iter_mut().flatten().for_each(|token| *token += 1);
            world.cluster.schema_version = "other".into();
        }
        assert_eq!(world.advance(60_000), None);
        assert_eq!((world.start_order(), topology_changes(&world)), (vec![0], 0));
        assert!(hold_text(&world, 1).contains(why), "{}", hold_text(&world, 1));
    }
}

/// The first of five nodes doesn't come back, and another is at its address: the same, without its
/// data, or one that was meant to take its place.
fn replaced(timeout_ms: u64) -> World {
    let limit = Policy { timeout_ms: Some(timeout_ms), ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 5"), limit);
    world.set_behaviour(0, NodeBehaviour { up_after_ms: u64::MAX, ..NodeBehaviour::default() });
    assert_eq!(world.run(60_000), None);
    assert_eq!(world.start_order(), [0]);
    let mut other = world.cluster.nodes[0].clone();
    other.host_id = Some(HostId::new("other"));
    world.cluster.nodes.push(other);
    let tokens = world.cluster.tokens[4].iter().map(|token| token - 1).collect();
    world.cluster.tokens.push(tokens);
    world.cluster.left.insert(0);
    world
}

#[test]
fn changed_host_id_holds_neighbours_until_restored() {
    let mut world = replaced(2 * HOUR);
    assert_eq!(world.advance(HOUR), None);
    assert_eq!(world.start_order(), [0], "all others share a range with it");
    let run = &world.job().nodes()[&NodeId(0)];
    let gate = run.gate.clone().unwrap();
    assert_eq!(gate.kind(), "other-node");
    assert!(
        gate.text(world.job().topology())
            .starts_with("it came back with host id other instead of ")
    );
    let text = hold_text(&world, 1);
    assert!(
        text.ends_with("keyspace shop needs 2 of 3 replicas up in dc1; 10.0.0.0 is being verified"),
        "{text}"
    );
    // Somebody mounts its data, and starts it again.
    world.cluster.left = [5].into();
    world.set_behaviour(0, NodeBehaviour::default());
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [0, 1, 2, 3, 4]);
}

#[test]
fn replaced_node_can_be_skipped() {
    // While it is waited for, and after its time is over.
    for timeout in [2 * HOUR, HOUR / 2] {
        let mut world = replaced(timeout);
        let end = world.advance(HOUR);
        assert_eq!(end.is_some(), timeout < HOUR);
        assert_eq!(world.start_order(), [0]);
        let gate = world.job().nodes()[&NodeId(0)].gate.clone().unwrap();
        assert!(gate.text(world.job().topology()).ends_with("run `quorate skip JOB NODE`"));
        world.instruct(Instruction::Skip(NodeId(0)));
        let run = &world.job().nodes()[&NodeId(0)];
        assert!(!run.out && run.phase == NodePhase::Failed, "{run:?}");
        if end.is_some() {
            world.begin(None);
        }
        assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
        assert_eq!(world.start_order(), [0, 1, 2, 3, 4]);
        // The next skip finds nothing that is out.
        world.instruct(Instruction::Skip(NodeId(0)));
        let refusal = world.record.iter().rev().find_map(|(_, t)| match t {
            Transition::Instructed { refused, .. } => Some(refused.clone()),
            _ => None,
        });
        assert_eq!(refusal.flatten().as_deref(), Some("it left the cluster"));
    }
}

#[test]
fn removed_node_with_waiting_command_can_be_skipped() {
    let mut world = World::new(meshed_cluster("dc1 r1 5"), Policy::default());
    world.run_until_first_start();
    world.handle(JobEvent::WaitHealthy(NodeId(0)));
    world.cluster.left.insert(0);
    assert_eq!(world.advance(HOUR), None, "its command waits for ever");
    world.instruct(Instruction::Skip(NodeId(0)));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(world.start_order(), [0, 1, 2, 3, 4]);
}

#[test]
fn departed_target_does_not_hold_next_data_center() {
    let cluster = meshed_cluster("dc1 r1 5, dc2 r1 3");
    let mut world = World::new(cluster, Policy::default());
    let targets = [NodeId(4), NodeId(5)].into();
    world.scheduler =
        Scheduler::new(Job::new(world.topology(), &targets, Policy::default()).unwrap());
    world.cluster.left.insert(4);
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.start_order(), [5]);
}

#[test]
fn retry_skips_node_that_stayed_out_and_was_removed() {
    let mut world = World::new(meshed_cluster("dc1 r1 5"), Policy::default());
    world.scheduler =
        Scheduler::new(Job::new(world.topology(), &[NodeId(0)].into(), Policy::default()).unwrap());
    world.run_until_first_start();
    let outcome = Outcome::failed(STAYS_OUT, "its disk failed");
    world.handle(JobEvent::Ended(NodeId(0), outcome));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Failed { failed: 1, left: 0 }));
    world.cluster.left.insert(0);
    world.now += HOUR;
    assert_eq!(world.retry(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.job().nodes()[&NodeId(0)].phase, NodePhase::Skipped);
}
