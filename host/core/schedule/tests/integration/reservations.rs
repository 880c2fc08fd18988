//! The jobs that may borrow a reserved lease. Nodes 0 and 1 are dead; 2 shares their rack.
use quorate_fixtures::{ClusterFixture, with_stages};
use quorate_ring::{Liveness, NodeId};
use quorate_schedule::{BorrowRefusal, Policy, Reservation, StageChange};
use serde_json::{Value, json};

fn check(stages: Value, target: u32, incomplete: &[u32]) -> Result<(), BorrowRefusal> {
    let cluster = ClusterFixture::new("dc1 r1 3, dc1 r2 1, dc1 r3 1").keyspace("shop", "dc1=3");
    let mut topology = cluster.topology();
    topology.nodes[..2].iter_mut().for_each(|node| node.status.liveness = Liveness::Down);
    let mut policy = with_stages(Policy::default(), stages);
    for stage in &mut policy.stages {
        stage.change = StageChange::resolve(&stage.planned, |key| key.parse().map(NodeId)).unwrap();
    }
    let incomplete_nodes =
        incomplete.iter().map(|node| topology.node(NodeId(*node)).address.0).collect();
    Reservation { incomplete_nodes }.check_borrower(&topology, &policy, &[NodeId(target)].into())
}

#[test]
fn only_dead_nodes_with_their_data_may_start() {
    for stages in [json!([]), json!([{"name": "roll"}])] {
        assert_eq!(check(stages.clone(), 0, &[3]), Ok(()));
        assert_eq!(check(stages.clone(), 2, &[]), Err(BorrowRefusal::OtherWork));
        assert_eq!(check(stages, 0, &[0]), Err(BorrowRefusal::IncompleteTarget(NodeId(0))));
    }
}

#[test]
fn other_work_on_dead_nodes_is_refused() {
    for stage in [
        json!({"name": "a", "risks-data": true}),
        json!({"name": "a", "impact": "none", "claims": true}),
        json!({"name": "a", "change": {"kind": "remove", "dead": "0"}}),
        json!({"name": "a", "change": {"kind": "replace"}}),
    ] {
        assert_eq!(check(json!([stage]), 0, &[]), Err(BorrowRefusal::OtherWork));
    }
}

#[test]
fn replacement_needs_complete_sources() {
    let replace =
        json!([{"name": "a", "risks-data": true, "change": {"kind": "replace", "dead": "0"}}]);
    assert_eq!(check(replace.clone(), 0, &[0, 1, 2]), Ok(()));
    assert_eq!(check(replace, 0, &[3]), Err(BorrowRefusal::IncompleteSource(NodeId(3))));
}
