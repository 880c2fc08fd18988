//! What changes while a job runs: the ring, the schema, and what a strategy's component wants.

use crate::world::{Manner, World, meshed, racked};
use quorate_fixtures::Cluster;
use quorate_ring::{ClusterName, HostId, Mode, NodeId};
use quorate_schedule::{
    End, GateFailure, Group, Instruction, Phase, Policy, Reason, StopCause, Strategy, Transition,
};
use std::collections::BTreeSet;

const HOUR: u64 = 3_600_000;

fn text(world: &World, node: u32) -> String {
    world.job.holds()[&NodeId(node)].text(world.job.topology())
}

fn mapped(world: &World) -> usize {
    world.record.iter().filter(|(_, t)| matches!(t, Transition::Remapped(_))).count()
}

#[test]
fn a_node_that_joins_meanwhile_makes_a_new_map_and_is_counted() {
    let mut world = World::new(racked("dc1 r1 2, dc1 r2 2, dc1 r3 2"), Policy::default());
    world.begin(None);
    world.go_on(2_000);
    assert_eq!(world.order(), [0, 1]);
    world.cluster = world.cluster.clone().joining("dc1", "r1", 64);
    world.down.insert(NodeId(6));
    world.go_on(60_000);
    assert_eq!(mapped(&world), 1);
    // Three must answer, of three and the one to come: while that one is down, nobody else may go.
    assert_eq!(world.order(), [0, 1]);
    let text = text(&world, 2);
    assert!(text.ends_with("needs 3 of 4 in dc1 (10.0.0.6 to come); 10.0.0.6 is down"), "{text}");
    world.down.clear();
    world.go_on(2_000);
    world.cluster.nodes[6].status.mode = Mode::Normal;
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    assert_eq!(world.starts.len(), 6, "the new node is no target");
    assert_eq!(mapped(&world), 2);
}

#[test]
fn a_node_that_moves_holds_its_data_center() {
    let cluster = racked("dc1 r1 1, dc1 r2 1, dc1 r3 1, dc2 r1 1, dc2 r2 1, dc2 r3 1");
    let policy = Policy { dc_parallel: true, ..Policy::default() };
    let mut world = World::new(cluster.clone(), policy.clone());
    world.cluster.nodes[0].status.mode = Mode::Moving;
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.order(), [3, 4, 5]);
    assert_eq!(
        text(&world, 1),
        "10.0.0.0 moves, and its new ranges aren't shown (--allow-topology-change goes on)"
    );
    let mut allowed = policy;
    allowed.guarantee.allow_topology_change = true;
    let mut world = World::new(cluster, allowed);
    world.cluster.nodes[0].status.mode = Mode::Moving;
    assert_eq!(world.run(HOUR), None, "the moving node itself is never started");
    assert_eq!(world.order(), [3, 4, 5], "and it isn't UN: who shares a range with it waits");
    world.cluster.nodes[0].status.mode = Mode::Normal;
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn a_new_keyspace_makes_a_new_map_before_the_next_start() {
    // Racks in turn at first; then a keyspace that knows no racks.
    let cluster = Cluster::new("dc1 r1 3, dc1 r2 3, dc1 r3 3").vnodes(64).keyspace("shop", "dc1=3");
    let mut world = World::new(cluster, Policy::default());
    world.begin(None);
    world.go_on(2_000);
    assert_eq!(world.starts.len(), 3);
    world.cluster = world.cluster.clone().keyspace("old", "simple 3");
    world.cluster.schema_version = "v2".into();
    world.go_on(HOUR);
    assert_eq!(mapped(&world), 1);
    assert_eq!(world.end, Some(End::Completed));
    let later: BTreeSet<u64> = world.starts[3..].iter().map(|(at, _)| *at).collect();
    assert_eq!(later.len(), 6, "one at a time from then on");
}

#[test]
fn a_target_that_leaves_the_cluster_is_skipped() {
    let mut world = World::new(meshed("dc1 r1 4"), Policy::default());
    world.begin(None);
    world.go_on(2_000);
    world.cluster.left.insert(3);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    assert_eq!(world.order(), [0, 1, 2]);
    assert_eq!(world.job.nodes()[&NodeId(3)].phase, Phase::Skipped);
    assert!(world.job.topology().gone.contains(&NodeId(3)));
}

#[test]
fn observers_that_show_different_rings_hold_until_they_agree() {
    let mut world = World::new(meshed("dc1 r1 4"), Policy::default());
    world.other_ring = Some(world.cluster.clone().joining("dc1", "r1", 4));
    assert_eq!(world.run(60_000), None);
    assert!(world.starts.is_empty());
    // Who says what, and what to do.
    let text = text(&world, 0);
    assert!(text.starts_with("views differ: 10.0.0."), "{text}");
    assert!(
        text.contains(" show 10.0.0.4 not at all, ") || text.contains(" shows 10.0.0.4 not"),
        "{text}"
    );
    assert!(text.ends_with("the ring changes: wait until all show the same"), "{text}");
    assert_eq!(mapped(&world), 0);
    world.other_ring = None;
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn one_schema_version_too_many_keeps_a_node_out() {
    let mut world = World::new(meshed("dc1 r1 3"), Policy::default());
    world.begin(None);
    world.go_on(1_500);
    assert_eq!(world.order(), [0]);
    world.schemas.insert("v1-old".into(), [NodeId(0)].into());
    world.go_on(HOUR);
    let gate = world.job.nodes()[&NodeId(0)].gate.clone().unwrap();
    let expected = GateFailure::SchemaVersions { release: "5.0.4".into(), versions: 2 };
    assert_eq!(gate, expected);
    assert_eq!(gate.text(world.job.topology()), "nodes of 5.0.4 have 2 schema versions");
    world.schemas.clear();
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn schema_versions_that_were_there_before_hold_nothing() {
    let mut cluster = meshed("dc1 r1 3");
    cluster.schema_version = "v1".into();
    let mut topology = cluster.topology();
    let lagging = topology.nodes[2].address;
    topology.schema_versions.get_mut("v1").unwrap().retain(|address| *address != lagging);
    topology.schema_versions.insert("v0".into(), vec![lagging]);
    let mut world = World::new(cluster, Policy::default());
    let targets = topology.ids().collect();
    world.job = quorate_schedule::Job::new(topology, &targets, Policy::default()).unwrap();
    world.schemas.insert("v0".into(), [NodeId(2)].into());
    assert_eq!(world.run(HOUR), Some(End::Completed));
    assert_eq!(world.maps, 0);
}

#[test]
fn ranges_on_their_way_keep_a_node_out() {
    let mut world = World::new(meshed("dc1 r1 3"), Policy::default());
    world.streams.insert(NodeId(0), "Rebuild".into());
    assert_eq!(world.run(HOUR), None);
    assert_eq!(world.order(), [0]);
    let gate = world.job.nodes()[&NodeId(0)].gate.clone().unwrap();
    assert_eq!(gate.text(world.job.topology()), "it streams: Rebuild");
    world.streams.clear();
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

fn component() -> Policy {
    Policy { strategy: Strategy::Component, dc_parallel: true, ..Policy::default() }
}

fn group(nodes: &[u32]) -> Group {
    Group { nodes: nodes.iter().copied().map(NodeId).collect(), ..Group::default() }
}

#[test]
fn the_groups_of_a_component_run_one_after_the_other() {
    // Nobody shares a range: only the groups keep them apart.
    let mut world = World::new(Cluster::new("dc1 r1 5"), component());
    world.groups = Ok(vec![group(&[4, 3]), Group { max_out: Some(1), ..group(&[0, 1, 2]) }]);
    assert_eq!(world.run(HOUR), Some(End::Completed));
    assert_eq!(world.order(), [4, 3, 0, 1, 2]);
    assert_eq!(world.started_at(4), world.started_at(3));
    assert!(world.started_at(0).unwrap() >= world.confirmed_at(4).unwrap());
    assert!(world.started_at(1).unwrap() >= world.confirmed_at(0).unwrap());
}

#[test]
fn the_guard_is_behind_every_component() {
    let mut world = World::new(meshed("dc1 r1 4"), component());
    world.groups = Ok(vec![group(&[0, 1, 2, 3])]);
    assert_eq!(world.run(HOUR), Some(End::Completed));
    assert_eq!(world.most, 1);
}

#[test]
fn what_a_component_names_wrongly_is_dropped_and_told() {
    let mut world = World::new(Cluster::new("dc1 r1 2"), component());
    world.groups = Ok(vec![group(&[0, 0, 9]), group(&[1])]);
    assert_eq!(world.run(HOUR), Some(End::Completed));
    let dropped = &world.job.proposed().unwrap().dropped;
    assert_eq!(dropped, &["10.0.0.0 is named twice", "node 9 is no target"]);
}

#[test]
fn a_component_that_names_a_node_that_is_done_starts_it_no_second_time() {
    let mut world = World::new(Cluster::new("dc1 r1 3"), component());
    world.groups = Ok(vec![Group { pause_after: true, ..group(&[2]) }, group(&[0, 1])]);
    assert_eq!(world.run(HOUR), Some(End::Stopped { left: 2 }));
    world.groups = Ok(vec![group(&[2, 0, 1])]);
    world.begin(None);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    assert_eq!(world.order(), [2, 0, 1]);
    let dropped = &world.job.proposed().unwrap().dropped;
    assert_eq!(dropped, &["10.0.0.2 doesn't wait any more"]);
}

#[test]
fn a_component_that_names_nobody_ends_the_job_with_that_reason() {
    let mut world = World::new(Cluster::new("dc1 r1 2"), component());
    world.groups = Ok(vec![group(&[1])]);
    assert_eq!(world.run(HOUR), Some(End::Stopped { left: 1 }));
    assert_eq!(world.job.stopping(), Some(&StopCause::NotProposed));
    assert_eq!(world.order(), [1]);
    let mut world = World::new(Cluster::new("dc1 r1 2"), component());
    world.groups = Err("it trapped".into());
    assert_eq!(world.run(HOUR), Some(End::Stopped { left: 2 }));
    assert_eq!(world.job.stopping(), Some(&StopCause::Strategy("it trapped".into())));
}

#[test]
fn a_component_may_pause_and_continue_goes_on() {
    let mut world = World::new(Cluster::new("dc1 r1 3"), component());
    world.groups = Ok(vec![Group { pause_after: true, ..group(&[2]) }, group(&[0, 1])]);
    assert_eq!(world.run(HOUR), Some(End::Stopped { left: 2 }));
    assert_eq!(world.job.stopping(), Some(&StopCause::GroupDone(1)));
    world.groups = Ok(vec![group(&[0, 1])]);
    world.begin(None);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn a_new_answer_waits_for_the_nodes_of_the_earlier_one_and_keeps_its_pause() {
    let mut world = World::new(Cluster::new("dc1 r1 3"), component());
    world.groups = Ok(vec![Group { pause_after: true, ..group(&[0]) }, group(&[1, 2])]);
    world.manner(0, Manner { takes: 120_000, ..Manner::default() });
    world.begin(None);
    world.go_on(5_000);
    world.groups = Ok(vec![group(&[1, 2])]);
    world.cluster.schema_version = "v2".into();
    world.go_on(60_000);
    world.job.handle(quorate_schedule::Event::Mapped(world.topology().into()), world.now);
    world.tell(quorate_schedule::Event::Tick);
    assert_eq!(world.order(), [0]);
    let reason = &world.job.holds()[&NodeId(1)];
    assert!(matches!(reason, Reason::LaterGroup { turn: 0, .. }), "{reason:?}");
    assert_eq!(world.go_on(HOUR), Some(End::Stopped { left: 2 }));
    assert_eq!(world.job.stopping(), Some(&StopCause::GroupDone(1)));
}

#[test]
fn a_dynamic_component_is_asked_again_whenever_a_node_is_back() {
    let policy = Policy { strategy_is_dynamic: true, ..component() };
    let mut world = World::new(Cluster::new("dc1 r1 3"), policy);
    world.groups = Ok(vec![Group { max_out: Some(1), ..group(&[0, 1, 2]) }]);
    assert_eq!(world.run(HOUR), Some(End::Completed));
    assert!(world.proposals >= 4, "{}", world.proposals);
}

#[test]
fn a_dead_node_that_is_removed_does_not_open_the_gate() {
    // RF 3 on three nodes, one of them dead: held. Then it is removed: two of two are needed now,
    // which nobody was told when the job began.
    let mut world =
        World::new(meshed("dc1 r1 3"), Policy { ignore_down_nodes: true, ..Policy::default() });
    world.down.insert(NodeId(2));
    assert_eq!(world.run(60_000), None);
    assert!(world.starts.is_empty());
    world.cluster.left.insert(2);
    assert_eq!(world.go_on(HOUR), Some(End::Stopped { left: 2 }));
    assert!(world.starts.is_empty());
    assert_eq!(world.job.stopping(), Some(&StopCause::Exposed("shop".into())));
    // Asked to go on all the same, it does: one at a time.
    world.begin(None);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    assert_eq!(world.most, 1);
}

#[test]
fn a_round_without_the_schemas_version_starts_nothing() {
    let mut world = World::new(meshed("dc1 r1 3"), Policy::default());
    world.no_schema = true;
    assert_eq!(world.run(HOUR), None);
    assert!(world.starts.is_empty());
    assert_eq!(text(&world, 0), "reading the ring anew: nobody told the schema's version");
    world.no_schema = false;
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn a_map_read_while_the_schema_settles_is_read_again() {
    let mut world = World::new(meshed("dc1 r1 3"), Policy::default());
    world.begin(None);
    world.go_on(1_500);
    // The keyspace is there, and one node hasn't heard of it: a map read now shows two versions.
    world.cluster.schema_version = "v2".into();
    let mut torn = world.topology();
    let late = torn.nodes[2].address;
    torn.schema_versions.get_mut("v2").unwrap().retain(|address| *address != late);
    torn.schema_versions.insert("v1".into(), vec![late]);
    world.tell(quorate_schedule::Event::Mapped(torn.into()));
    let before = mapped(&world);
    world.go_on(60_000);
    assert!(mapped(&world) > before, "it is read again");
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn a_node_that_was_started_and_leaves_the_cluster_is_waited_for_no_more() {
    let mut world = World::new(
        meshed("dc1 r1 5"),
        Policy { max_failures: quorate_schedule::FailureBudget::Nodes(9), ..Policy::default() },
    );
    world.manner(0, Manner { up_after: u64::MAX, ..Manner::default() });
    assert_eq!(world.run(60_000), None);
    world.cluster.left.insert(0);
    assert_eq!(world.go_on(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    assert_eq!(world.starts.len(), 5);
}

#[test]
fn a_dead_machine_holds_nobody_else() {
    let gates = [quorate_schedule::Gate::NewProcess].into();
    let mut world = World::new(meshed("dc1 r1 5"), Policy { gates, ..Policy::default() });
    world.down.insert(NodeId(4));
    world.unreadable.insert(NodeId(4));
    world.begin(None);
    world.go_on(300_000);
    assert!(world.starts.is_empty(), "all others share a range with it");
    let text = text(&world, 0);
    assert!(text.ends_with("needs 2 of 3 in dc1; 10.0.0.4 is down"), "{text}");
}

#[test]
fn who_is_asked_beside_a_seed_is_up_and_of_another_rack_where_there_is_one() {
    let second = |topology: &quorate_ring::Topology, first: u32| {
        quorate_schedule::second_observer(topology, NodeId(first)).map(|id| id.0)
    };
    let mut topology = racked("dc1 r1 2, dc1 r2 1").topology();
    assert_eq!((second(&topology, 0), second(&topology, 2)), (Some(2), Some(0)));
    topology.nodes[2].status = quorate_ring::NodeStatus::DOWN_NORMAL;
    assert_eq!(second(&topology, 0), Some(1), "the same rack is better than nobody");
    topology.nodes[1].status = quorate_ring::NodeStatus::DOWN_NORMAL;
    assert_eq!(second(&topology, 0), None);
    let centers = racked("dc1 r1 2, dc2 r1 1").topology();
    assert_eq!(
        second(&centers, 0),
        Some(2),
        "a rack of that name in another data center is another"
    );
}

#[test]
fn a_map_of_another_cluster_is_none_of_this_job() {
    for same_name in [true, false] {
        let mut world = World::new(meshed("dc1 r1 4"), Policy::default());
        world.begin(None);
        world.go_on(1_500);
        assert_eq!(world.order(), [0]);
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
        assert_eq!(world.go_on(60_000), None);
        assert_eq!((world.order(), mapped(&world)), (vec![0], 0));
        let waiting = |id: &u32| world.job.nodes()[&NodeId(*id)].phase == Phase::Waiting;
        assert!([1, 2, 3].iter().all(waiting), "nobody has left the cluster");
        assert!(world.maps > 1, "it is read again and again");
        let text = text(&world, 1);
        let why = match same_name {
            true => "none of its nodes is one of this job's: it is another cluster's",
            false => "it is of the cluster other, not of test",
        };
        assert_eq!(text, format!("reading the ring anew: it can't be read: {why}"));
        // That is told once, not at each round.
        let held = |t: &&(u64, Transition)| {
            matches!(&t.1, Transition::Held { reason: Reason::NewMap(_), .. })
        };
        let held: Vec<_> = world.record.iter().filter(held).collect();
        assert!(held.len() <= 2, "{held:#?}");
        world.cluster = own;
        world.name = ClusterName::new("test");
        assert_eq!(world.go_on(HOUR), Some(End::Completed));
        assert_eq!(world.order(), [0, 1, 2, 3]);
    }
}

/// The first of five nodes doesn't come back, and another is at its address: the same, without its
/// data, or one that was meant to take its place.
fn replaced(timeout_ms: u64) -> World {
    let limit = Policy { timeout_ms: Some(timeout_ms), ..Policy::default() };
    let mut world = World::new(meshed("dc1 r1 5"), limit);
    world.manner(0, Manner { up_after: u64::MAX, ..Manner::default() });
    assert_eq!(world.run(60_000), None);
    assert_eq!(world.order(), [0]);
    let mut other = world.cluster.nodes[0].clone();
    other.host_id = Some(HostId::new("other"));
    world.cluster.nodes.push(other);
    let tokens = world.cluster.tokens[4].iter().map(|token| token - 1).collect();
    world.cluster.tokens.push(tokens);
    world.cluster.left.insert(0);
    world
}

#[test]
fn a_node_that_comes_back_as_another_holds_its_neighbours_until_it_is_itself_again() {
    let mut world = replaced(2 * HOUR);
    assert_eq!(world.go_on(HOUR), None);
    assert_eq!(world.order(), [0], "all others share a range with it");
    let run = &world.job.nodes()[&NodeId(0)];
    let gate = run.gate.clone().unwrap();
    assert_eq!(gate.kind(), "other-node");
    assert!(
        gate.text(world.job.topology())
            .starts_with("it came back as another node (host id other, ")
    );
    let text = text(&world, 1);
    assert!(text.ends_with("needs 2 of 3 in dc1; 10.0.0.0 isn't confirmed yet"), "{text}");
    // Somebody mounts its data, and starts it again.
    world.cluster.left = [5].into();
    world.manner(0, Manner::default());
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    assert_eq!(world.order(), [0, 1, 2, 3, 4]);
}

#[test]
fn one_whose_address_another_node_was_meant_to_take_is_left_by_whoever_skips_it() {
    // While it is waited for, and after its time is over.
    for timeout in [2 * HOUR, HOUR / 2] {
        let mut world = replaced(timeout);
        let end = world.go_on(HOUR);
        assert_eq!(end.is_some(), timeout < HOUR);
        assert_eq!(world.order(), [0]);
        let gate = world.job.nodes()[&NodeId(0)].gate.clone().unwrap();
        assert!(gate.text(world.job.topology()).ends_with("`quorate skip` it"));
        world.instruct(Instruction::Skip(NodeId(0)));
        let run = &world.job.nodes()[&NodeId(0)];
        assert!(!run.out && run.phase == Phase::Failed, "{run:?}");
        if end.is_some() {
            world.begin(None);
        }
        assert_eq!(world.go_on(HOUR), Some(End::Failed { failed: 1, left: 0 }));
        assert_eq!(world.order(), [0, 1, 2, 3, 4]);
        // The next skip finds nothing that is out.
        world.instruct(Instruction::Skip(NodeId(0)));
        let told = world.record.iter().rev().find_map(|(_, t)| match t {
            Transition::Instructed { refused, .. } => Some(refused.clone()),
            _ => None,
        });
        assert_eq!(told.flatten().as_deref(), Some("it left the cluster"));
    }
}

#[test]
fn one_that_is_removed_while_its_command_waits_for_it_can_be_skipped() {
    let mut world = World::new(meshed("dc1 r1 5"), Policy::default());
    world.play_the_first_command();
    world.tell(quorate_schedule::Event::WaitHealthy(NodeId(0)));
    world.cluster.left.insert(0);
    assert_eq!(world.go_on(HOUR), None, "its command waits for ever");
    world.instruct(Instruction::Skip(NodeId(0)));
    assert_eq!(world.go_on(HOUR), Some(End::Failed { failed: 1, left: 0 }));
    assert_eq!(world.order(), [0, 1, 2, 3, 4]);
}
