//! Tests of guard rules that small random rings do not reach: placement without tokens, ranges from
//! `describering`, and the operator's options.

use crate::world::{NodeBehaviour, World, meshed_cluster, racked_cluster};
use quorate_fixtures::ClusterFixture;
use quorate_ring::{
    Keyspace, KeyspaceName, MismatchedRange, NodeId, NodeMode, ReplicaMismatch, Replication,
    Topology, UnknownPendingCause,
};
use quorate_schedule::{
    Consistency, Guard, HoldReason, Impact, JobEnd, NodePhase, OutCause, Outcome, Policy, Strategy,
    Verdict, may_start,
};

fn three_racks() -> ClusterFixture {
    ClusterFixture::new("dc1 r1 2, dc1 r2 2, dc1 r3 2").vnodes(16)
}

fn quorum() -> Policy {
    Policy { strategy: Strategy::Quorum, dc_parallel: true, ..Policy::default() }
}

/// Whom the guard holds while the job has these nodes out, and why.
fn held(topology: &Topology, policy: &Policy, out: &[u32]) -> Vec<(u32, HoldReason)> {
    let guard = Guard::new(topology, policy);
    let mut outages = guard.no_outages();
    for node in out {
        outages.mark_out(&guard, NodeId(*node), OutCause::Job(NodePhase::Running));
    }
    let hold = |id: NodeId| match may_start(topology, &guard, &outages, id) {
        Verdict::Admit => None,
        Verdict::Hold(reason) => Some((id.0, reason)),
    };
    topology.ids().filter_map(hold).collect()
}

fn nodes(held: &[(u32, HoldReason)]) -> Vec<u32> {
    held.iter().map(|(node, _)| *node).collect()
}

#[test]
fn the_cluster_metadata_service_keeps_its_quorum() {
    let mut topology = three_racks().topology();
    topology.keyspaces.push(Keyspace {
        name: KeyspaceName::new("system_cluster_metadata"),
        replication: Replication::Meta("MetaStrategy".into()),
    });
    assert_eq!(nodes(&held(&topology, &quorum(), &[0])), [0; 0], "nobody is a member");
    topology.metadata_service = vec![NodeId(0), NodeId(1), NodeId(4)];
    let waiting = held(&topology, &quorum(), &[0]);
    assert_eq!(nodes(&waiting), [1, 4]);
    let text = waiting[0].1.text(&topology);
    assert_eq!(
        text,
        "keyspace system_cluster_metadata needs 2 of 3 replicas up; 10.0.0.0 is in progress"
    );
    assert_eq!(nodes(&held(&topology, &quorum(), &[2])), [0; 0], "no member is out");
}

#[test]
fn accepted_outage_takes_one_replica_at_a_time() {
    let topology = three_racks().keyspace("shop", "dc1=2").topology();
    let mut policy = quorum();
    let before = held(&topology, &policy, &[0]);
    policy.guarantee.accepted_outages.insert(KeyspaceName::new("shop"));
    assert_eq!(held(&topology, &policy, &[0]), before);
    assert!(before.len() >= 4, "whoever shares a range with it: {before:?}");
}

#[test]
fn remote_moving_node_holds_cluster_wide_levels() {
    let cluster = ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1, dc2 r1 1, dc2 r2 1, dc2 r3 1");
    let mut topology = cluster.vnodes(16).keyspace("shop", "dc1=3 dc2=3").topology();
    topology.nodes[0].status.mode = NodeMode::Moving;
    assert_eq!(nodes(&held(&topology, &quorum(), &[])), [0, 1, 2]);
    let mut over_all = quorum();
    over_all.guarantee.level = Consistency::Quorum;
    let waiting = held(&topology, &over_all, &[]);
    assert_eq!(nodes(&waiting), [0, 1, 2, 3, 4, 5]);
    let moves = HoldReason::TopologyChange(UnknownPendingCause::Moving(NodeId(0)));
    assert!(waiting.iter().all(|(_, reason)| *reason == moves), "{waiting:?}");
    over_all.guarantee.allow_topology_change = true;
    assert_eq!(nodes(&held(&topology, &over_all, &[])), [0; 0]);
}

#[test]
fn described_replicas_are_guarded_too() {
    let mut topology =
        three_racks().keyspace("shop", "dc1=3").keyspace("other", "dc1=1").topology();
    // Of rack r1 both: by their tokens they share nothing.
    assert!(!nodes(&held(&topology, &quorum(), &[0])).contains(&1));
    let doubt = |keyspace: usize| ReplicaMismatch {
        keyspace: topology.keyspaces[keyspace].name.clone(),
        replication: topology.keyspaces[keyspace].replication.clone(),
        ranges: vec![MismatchedRange {
            range: (0, 1),
            described: vec![NodeId(0), NodeId(1), NodeId(4)],
            computed: vec![NodeId(0), NodeId(2), NodeId(4)],
        }],
    };
    let (shop, other) = (doubt(0), doubt(1));
    topology.mismatches = vec![shop];
    let waiting = held(&topology, &quorum(), &[0]);
    assert_eq!(nodes(&waiting), [1, 2, 3, 4, 5], "both tellings count");
    let text = waiting[0].1.text(&topology);
    assert!(
        text.ends_with("keyspace shop needs 2 of 3 replicas up in dc1; 10.0.0.0 is in progress"),
        "{text}"
    );
    // The doubt about one replication is none about another.
    topology.mismatches = vec![other];
    assert!(!nodes(&held(&topology, &quorum(), &[0])).contains(&1));
}

#[test]
fn system_auth_is_kept_at_local_quorum() {
    let topology = three_racks().keyspace("system_auth", "dc1=3").topology();
    let mut one = quorum();
    one.guarantee.level = Consistency::One;
    assert_eq!(nodes(&held(&topology, &one, &[0])), [2, 3, 4, 5]);
    one.guarantee.keyspaces.insert(KeyspaceName::new("system_auth"), Consistency::One);
    assert_eq!(nodes(&held(&topology, &one, &[0])), [0; 0], "unless it is said");
}

#[test]
fn load_impact_is_guarded_like_down() {
    let topology = three_racks().keyspace("shop", "dc1=3").topology();
    let load = Policy { impact: Impact::Load, ..quorum() };
    assert_eq!(nodes(&held(&topology, &load, &[0])), [2, 3, 4, 5]);
    assert_eq!(held(&topology, &load, &[0]), held(&topology, &quorum(), &[0]));
    let none = Policy { impact: Impact::None, ..quorum() };
    assert_eq!(nodes(&held(&topology, &none, &[0])), [0; 0]);
}

#[test]
fn out_node_stays_out_in_next_run() {
    // Everybody shows it as UN, and it serves nobody.
    let mut world = World::new(meshed_cluster("dc1 r1 3"), quorum());
    let outcome = Outcome::failed("exit", "exit status 1");
    world.set_behaviour(
        0,
        NodeBehaviour { outcome, serves_after_ms: u64::MAX, ..NodeBehaviour::default() },
    );
    assert_eq!(world.run(3_600_000), Some(JobEnd::Failed { failed: 1, left: 2 }));
    world.begin(None);
    assert_eq!(world.advance(60_000), None);
    assert_eq!(world.start_order(), [0]);
    let text = world.scheduler.holds()[&NodeId(1)].text(world.job().topology());
    assert!(
        text.ends_with(
            "keyspace shop needs 2 of 3 replicas up in dc1; 10.0.0.0 failed and is not verified healthy"
        ),
        "{text}"
    );
    world.set_behaviour(0, NodeBehaviour::default());
    assert_eq!(world.advance(3_600_000), Some(JobEnd::Failed { failed: 1, left: 0 }));
    assert_eq!(world.start_order(), [0, 1, 2]);
}

#[test]
fn new_topology_needs_a_fresh_round() {
    // The round that told of the joining node knew nothing of it yet: not that it is down.
    let mut world = World::new(racked_cluster("dc1 r1 1, dc1 r2 1, dc1 r3 1"), quorum());
    world.cluster = world.cluster.clone().joining("dc1", "r1", 64);
    world.down.insert(NodeId(3));
    assert_eq!(world.run(60_000), None);
    assert_eq!(world.topology_reads, 1);
    assert!(world.starts.is_empty(), "{:?}", world.start_order());
    world.down.clear();
    world.cluster.nodes[3].status.mode = NodeMode::Normal;
    assert_eq!(world.advance(3_600_000), Some(JobEnd::Completed));
    assert_eq!(world.starts.len(), 3);
}
