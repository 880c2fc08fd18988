//! Strategy `topology`.
use super::{Occupied, Rule};
use crate::Reason;
use quorate_ring::{KeyspaceName, NodeId};

/// As many nodes as share no range within a data center.
pub(super) struct Topology;

impl Rule for Topology {
    fn name(&self) -> &'static str {
        "topology"
    }

    fn holds(&self, node: NodeId, occupied: &Occupied<'_>) -> Option<Reason> {
        let sets = &occupied.guard.sets;
        let shared = |set: &u32| {
            if !occupied.apart.has_any_of(*set) {
                return None;
            }
            let mut members = sets.members(*set).iter().copied();
            let near = members.find(|other| {
                occupied.apart.contains(*other) && occupied.same_center(node, *other)
            })?;
            Some((near, sets.family(*set).keyspaces[0].clone()))
        };
        let (other, keyspace): (NodeId, KeyspaceName) = sets.of(node).iter().find_map(shared)?;
        Some(match occupied.pausing.iter().find(|(pausing, _)| *pausing == other) {
            Some((after, until)) if !occupied.busy.contains(&other) => {
                Reason::Pause { after: *after, until: *until }
            }
            _ => Reason::NeighbourRuns { other, keyspace },
        })
    }

    fn keeps_neighbours_apart(&self) -> bool {
        true
    }

    fn depends_on_order(&self) -> bool {
        true
    }
}
