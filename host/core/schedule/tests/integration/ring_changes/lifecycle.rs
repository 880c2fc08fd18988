//! Jobs that create or delete a cluster, a data center or machines.
use super::{
    jobs::{MINUTE, assert_refused, change, ring, show, staged_world, started, succeed, world},
    plans::{keys, topology_with},
};
use crate::{reservations::grant_for_a_minute, world::World};
use quorate_contract::Machine;
use quorate_fixtures::{ClusterFixture, replication};
use quorate_ring::{Address, NodeId, NodeStatus, Topology};
use quorate_schedule::{
    Gate, GateFailure, Instruction, IssuedInstruction, JobEnd, JobEvent, LeaseNeed, MachineEvent,
    Policy, StopCause, Windows,
};
use serde_json::{Value, json};

fn light(name: &str, nodes: &[usize]) -> Value {
    json!({"name": name, "impact": "none", "select": {"keys": keys(nodes)}})
}

fn cluster_stage(change: &str, nodes: &[usize]) -> Value {
    let mut stage = light(change, nodes);
    stage["cluster-change"] = change.into();
    stage
}

fn whole(kind: &str, nodes: &[usize]) -> Value {
    let mut stage = change(kind, nodes, None);
    stage["change"]["whole-data-center"] = true.into();
    stage["without-clients"] = true.into();
    stage
}

/// Returns a job that prepares host 5, stops node 2, and replaces it with that host.
fn replacement(cluster: ClusterFixture, policy: Policy) -> World {
    let stages =
        [light("prepare", &[5]), change("stop", &[2], None), change("replace", &[5], Some(2))];
    let mut world =
        staged_world(cluster.clone(), topology_with(&cluster, &[5]), policy, json!(stages));
    world.begin(Some(1));
    world
}

fn finish(world: &mut World, node: u32) -> Option<JobEnd> {
    succeed(world, node);
    world.advance(MINUTE)
}

#[test]
fn replacement_follows_stop_despite_window_and_limit() {
    // The world begins at 00:16:40.
    let windows =
        Windows { between: vec!["00:00-00:20 UTC".parse().unwrap()], ..Windows::default() };
    let mut world = replacement(ring(), Policy { windows, ..Policy::default() });
    finish(&mut world, 5);
    finish(&mut world, 2);
    world.advance(5 * MINUTE);
    assert!(matches!(world.job().nodes()[&NodeId(2)].gate, Some(GateFailure::StillUp { .. })));
    assert!(world.job().awaits_replacement() && !world.job().replaces_stopped_node());
    show(&mut world, 2, "DN");
    assert_eq!((world.advance(MINUTE), world.start_order()), (None, vec![5, 2, 5]));
    assert!(world.job().replaces_stopped_node() && !world.job().awaits_replacement());
}

#[test]
fn node_keeps_running_if_its_replacement_is_skipped() {
    let mut world = replacement(ring(), Policy::default());
    succeed(&mut world, 5);
    world.instruct(Instruction::Skip(NodeId(5)));
    world.advance(MINUTE);
    assert_refused(&world, "was skipped");
    assert_eq!(world.start_order(), [5]);
}

#[test]
fn dead_node_is_untouched_without_its_replacement() {
    let cluster = || ring().status(2, "DN");
    let stages =
        json!([light("check", &[0]), light("power-off", &[1]), change("replace", &[5], Some(2))]);
    let mut world =
        staged_world(cluster(), topology_with(&cluster(), &[5]), Policy::default(), stages);
    world.begin(None);
    world.instruct(Instruction::Skip(NodeId(5)));
    finish(&mut world, 0);
    assert_refused(&world, "was skipped");
    assert_eq!(world.start_order(), [0]);
}

#[test]
fn no_host_is_prepared_for_skipped_node() {
    let (stop, replace) = (change("stop", &[2], None), change("replace", &[5], Some(2)));
    let stages = json!([light("check", &[0]), light("machine", &[5]), stop, replace]);
    let mut world = staged_world(ring(), topology_with(&ring(), &[5]), Policy::default(), stages);
    world.begin(None);
    world.instruct(Instruction::Skip(NodeId(2)));
    finish(&mut world, 0);
    assert_refused(&world, "10.0.0.2 was skipped");
    assert_eq!(world.start_order(), [0]);
}

#[test]
fn waiting_stop_is_refused_if_its_replacement_is_skipped() {
    let mut world = replacement(ring().status(3, "DN"), Policy::default());
    assert_eq!((finish(&mut world, 5), world.start_order()), (None, vec![5]));
    world.instruct(Instruction::Skip(NodeId(5)));
    show(&mut world, 3, "UN");
    world.down.clear();
    world.advance(MINUTE);
    assert_refused(&world, "was skipped");
    assert_eq!(world.start_order(), [5]);
}

#[test]
fn only_replica_is_not_stopped_for_replacement() {
    let mut world = replacement(ring().keyspace("single", "dc1=1"), Policy::default());
    finish(&mut world, 5);
    assert_refused(&world, "keyspace single on 10.0.0.2 has no other live replica");
}

#[test]
fn machine_is_deletable_only_after_its_replacement() {
    let mut world = started(ring().status(2, "DN"), change("replace", &[5], Some(2)));
    let deletable = |world: &World| {
        Vec::from_iter((0..7).filter(|node| world.job().may_delete_machine(NodeId(*node)).is_ok()))
    };
    assert!((0..7).all(|node| world.job().may_stop_machine(NodeId(node)).is_ok() == (node == 2)));
    assert_eq!(deletable(&world), [0; 0]);
    // Somebody else removes node 3.
    world.cluster.left.extend([2, 3]);
    for (status, expected) in [("UJ", vec![]), ("UN", vec![2])] {
        show(&mut world, 5, status);
        world.handle(JobEvent::TopologyRead(world.topology().into()));
        assert_eq!(deletable(&world), expected);
    }
}

#[test]
fn machine_of_leaving_node_is_not_deletable() {
    let mut world = started(ring(), change("leave", &[4], None));
    assert_eq!(
        world.job().may_delete_machine(NodeId(4)),
        Err("its node is still in the ring".into())
    );
    world.cluster.left.insert(4);
    finish(&mut world, 4);
    assert_eq!(world.job().may_delete_machine(NodeId(4)), Ok(()));
}

#[test]
fn new_machine_never_takes_address_of_member() {
    for (address, expected) in [("10.0.0.9", "10.0.0.9"), ("10.0.0.2", "new-1")] {
        let mut topology = topology_with(&ring(), &[5]);
        topology.nodes[5].address = Address::placeholder(1);
        let mut world =
            staged_world(ring(), topology, Policy::default(), json!([light("a", &[0])]));
        let mut reader = world.job().clone();
        world.begin(None);
        let machine = Machine { name: "a-1".into(), id: "i-1".into(), address: address.into() };
        world.handle(JobEvent::Machine(NodeId(5), MachineEvent::Created(machine.clone())));
        world.record.iter().for_each(|(at, transition)| reader.apply(transition, *at).unwrap());
        for job in [world.job(), &reader] {
            assert_eq!(job.topology().node(NodeId(5)).address.to_string(), expected);
            assert_eq!(job.machines()[&NodeId(5)].machine, machine);
        }
    }
}

#[test]
fn data_center_leaves_only_without_replicas() {
    for (shop, auth, refused) in [
        ("dc1=3 dc2=1", "dc1=3", Some("shop")),
        ("dc1=3", "dc2=3", Some("system_auth")),
        ("dc1=3", "dc1=3 dc2=3", None),
    ] {
        let cluster = ClusterFixture::new("dc1 r1 3, dc2 r1 3");
        let mut world = world(
            cluster.keyspace("shop", shop).keyspace("system_auth", auth),
            whole("leave", &[3, 4, 5]),
        );
        world.run(MINUTE);
        match refused {
            Some(name) => assert_refused(&world, &format!("{name} still has replicas in dc2")),
            None => {
                world.cluster.keyspaces[0].replication = replication("dc1=3 dc2=1");
                world.cluster.left.insert(3);
                finish(&mut world, 3);
                assert_refused(&world, "shop still has replicas in dc2");
                assert_eq!(world.start_order(), [3]);
            }
        }
    }
}

/// Returns a job whose first node has started a ring without the nodes in `absent`.
fn creation(absent: &[usize], needs_lease: bool) -> World {
    let cluster = ClusterFixture::new("dc1 r1 1, dc2 r1 1");
    let mut topology = Topology::empty(cluster.topology().cluster);
    for node in cluster.nodes.clone() {
        topology.add_new_host(node.address, node.data_center, node.rack);
    }
    let cluster = ClusterFixture { left: absent.iter().copied().collect(), ..cluster };
    let stages = json!([cluster_stage("create", &[0]), whole("join", &[1])]);
    let mut world = staged_world(cluster, topology, Policy::default(), stages);
    if needs_lease {
        world.scheduler.require_lease();
    }
    world.run(MINUTE);
    assert_eq!((world.start_order(), world.topology_reads, world.rounds), (vec![0], 0, 0));
    finish(&mut world, 0);
    world
}

/// A drill reads the ring, but runs outside it.
#[test]
fn stage_runs_on_a_host_that_never_joins() {
    let mut world = started(ring(), light("drill", &[5]));
    assert_eq!(world.start_order(), [5]);
    assert_eq!(finish(&mut world, 5), Some(JobEnd::Completed));
}

#[test]
fn new_cluster_grows_from_its_first_node() {
    let mut world = creation(&[1], false);
    assert!(world.job().policy().all_gates().all(|gate| gate != Gate::Serving));
    show(&mut world, 1, "UN");
    assert_eq!(finish(&mut world, 1), Some(JobEnd::Completed));
}

#[test]
fn new_cluster_needs_lease_from_second_node_on() {
    assert_eq!(creation(&[1], false).start_order(), [0, 1]);
    assert_eq!(creation(&[1], true).start_order(), [0]);
}

#[test]
fn first_node_cannot_be_skipped() {
    // This job has stopped with a stage left, so other targets can be skipped.
    let mut job = creation(&[], false).job().clone();
    for (id, node) in [(1, NodeId(0)), (2, NodeId(1))] {
        let instruction = Instruction::Skip(node);
        job.apply_offline_instruction(
            IssuedInstruction { id, at: 0, by: "ops".into(), instruction },
            0,
        );
    }
    assert_eq!([0, 1].map(|node| job.is_dropped(NodeId(node))), [false, true]);
}

#[test]
fn first_node_in_another_ring_stops_creation() {
    let cause = creation(&[], false).job().stopping().cloned();
    assert!(
        matches!(cause, Some(StopCause::TopologyUnreadable(why)) if why.contains("10.0.0.0 alone"))
    );
}

#[test]
fn deletion_needs_lease_and_ring_only_until_nodes_stop() {
    let mut purge = light("purge", &[0]);
    purge["refresh"] = true.into();
    let stages = json!([light("check", &[0]), cluster_stage("delete", &[0]), purge]);
    let deletion = || {
        let mut world = staged_world(ring(), ring().topology(), Policy::default(), stages.clone());
        world.run(MINUTE);
        assert!(
            world.job().policy().needs_lease()
                && world.job().may_delete_machine(NodeId(0)).is_err()
        );
        world
    };
    let mut world = deletion();
    world.scheduler.require_lease();
    assert_eq!((finish(&mut world, 0), world.starts.len()), (None, 1));

    let mut world = deletion();
    finish(&mut world, 0);
    world.scheduler.require_lease();
    finish(&mut world, 0);
    assert_eq!((world.starts.len(), world.topology_reads), (3, 0));
    assert_eq!(world.job().may_delete_machine(NodeId(0)), Ok(()));
}

/// Returns a job that borrows the lease, and prepares node 5 to replace 2. Node 3 is dead too.
fn borrowed_replacement() -> World {
    let mut cluster = ring();
    cluster.nodes[2..4].iter_mut().for_each(|node| node.status = NodeStatus::DOWN_NORMAL);
    let mut replace = change("replace", &[5], Some(2));
    replace["change"]["also-dead"] = keys(&[3]).into();
    let (topology, stages) =
        (topology_with(&cluster, &[5]), json!([light("prepare", &[5]), replace]));
    let mut world = staged_world(cluster, topology, Policy::default(), stages);
    world.scheduler.require_lease();
    world.scheduler.borrow_lease();
    world.begin(None);
    grant_for_a_minute(&mut world, &LeaseNeed::Borrowed);
    world
}

#[test]
fn borrower_needs_whole_lease_once_also_dead_node_returns() {
    for returns in [false, true] {
        let mut world = borrowed_replacement();
        if returns {
            world.down.remove(&NodeId(3));
            show(&mut world, 3, "UN");
        }
        succeed(&mut world, 5);
        grant_for_a_minute(&mut world, &LeaseNeed::Borrowed);
        if returns {
            assert_eq!(world.start_order(), [5]);
            assert_eq!(world.scheduler.lease_need(), LeaseNeed::Exclusive);
            grant_for_a_minute(&mut world, &LeaseNeed::Exclusive);
        }
        assert_eq!(world.start_order(), [5, 5], "{returns}: {:?}", world.record);
    }
}

#[test]
fn borrower_is_not_readmitted_once_also_dead_node_returns() {
    for returns in [false, true] {
        let mut world = borrowed_replacement();
        succeed(&mut world, 5);
        grant_for_a_minute(&mut world, &LeaseNeed::Borrowed);
        if returns {
            world.down.remove(&NodeId(3));
            show(&mut world, 3, "UN");
        }
        world.now += MINUTE;
        world.handle(JobEvent::ReadmitRequested(NodeId(5)));
        grant_for_a_minute(&mut world, &LeaseNeed::Borrowed);
        assert_eq!(world.continued.is_empty(), returns);
    }
}
