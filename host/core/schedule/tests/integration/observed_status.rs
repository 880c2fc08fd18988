//! The status of a node whose observers disagree.
use quorate_ring::{Liveness, NodeId, NodeMode, NodeStatus, RingShape};
use quorate_schedule::{NodeStatuses, RingView, Round};
use std::collections::BTreeMap;

#[test]
fn worst_status_prefers_down_and_includes_own_view() {
    let joining = NodeStatus { liveness: Liveness::Up, mode: NodeMode::Joining };
    let view = |observer: u32, status: NodeStatus| RingView {
        observer: NodeId(observer),
        statuses: NodeStatuses::from_iter([(NodeId(0), status)]),
        shape: RingShape::default(),
    };
    let round = |views: Vec<RingView>| Round {
        peer_generations: Default::default(),
        cost: Default::default(),
        started_at: 0,
        queried_at: 0,
        ended_at: 0,
        majority_answered_at: 0,
        views,
        schema: None,
        schema_error: None,
        subjects: Vec::new(),
        generations: BTreeMap::new(),
        measured: BTreeMap::new(),
    };
    let both = [view(1, joining), view(2, NodeStatus::DOWN_NORMAL)].to_vec();
    let down = Some((NodeId(2), Some(NodeStatus::DOWN_NORMAL)));
    assert_eq!(round(both).worst_observed_status(NodeId(0)), down);
    let own = [view(0, joining), view(1, NodeStatus::UP_NORMAL)].to_vec();
    assert_eq!(round(own).worst_observed_status(NodeId(0)), Some((NodeId(0), Some(joining))));
    let well = [view(1, NodeStatus::UP_NORMAL)].to_vec();
    assert_eq!(round(well).worst_observed_status(NodeId(0)), None);
}

#[test]
fn status_table_answers_like_a_map() {
    let (up, down) = (NodeStatus::UP_NORMAL, NodeStatus::DOWN_NORMAL);
    let rows = [(NodeId(4), up), (NodeId(1), up), (NodeId(4), down)];
    let (table, map) = (NodeStatuses::from_iter(rows), BTreeMap::from(rows));
    for node in (0..6).map(NodeId) {
        assert_eq!(table.get(&node), map.get(&node));
    }
    assert!(table.iter().eq(map));
    assert!(!table.is_empty() && NodeStatuses::default().is_empty());
}
