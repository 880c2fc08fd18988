//! Strategy `topology`.
use super::{Occupancy, StrategyRule};
use crate::HoldReason;
use quorate_ring::{KeyspaceName, NodeId};

/// As many nodes as share no range within a data center.
pub(super) struct TopologyRule;

impl StrategyRule for TopologyRule {
    fn name(&self) -> &'static str {
        "topology"
    }

    fn hold_reason(&self, node: NodeId, occupancy: &Occupancy<'_>) -> Option<HoldReason> {
        let sets = &occupancy.guard.sets;
        let shared = |set: &u32| {
            if !occupancy.separated.has_member_of_set(*set) {
                return None;
            }
            let mut members = sets.members(*set).iter().copied();
            let near = members.find(|other| {
                occupancy.separated.contains(*other) && occupancy.same_center(node, *other)
            })?;
            Some((near, sets.group(*set).keyspaces[0].clone()))
        };
        let (other, keyspace): (NodeId, KeyspaceName) =
            sets.containing(node).iter().find_map(shared)?;
        Some(match occupancy.pausing.iter().find(|(pausing, _)| *pausing == other) {
            Some((after, until)) if !occupancy.busy.contains(&other) => {
                HoldReason::Pause { after: *after, until: *until }
            }
            _ => HoldReason::NeighbourRuns { other, keyspace },
        })
    }

    fn keeps_neighbours_apart(&self) -> bool {
        true
    }

    fn depends_on_order(&self) -> bool {
        true
    }
}
