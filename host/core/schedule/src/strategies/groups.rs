//! The strategy of a component: groups of nodes, one after the other.
use super::{Occupancy, StrategyRule};
use crate::HoldReason;
use quorate_ring::NodeId;

/// The groups that the component proposed.
pub(super) struct GroupsRule;

impl StrategyRule for GroupsRule {
    fn name(&self) -> &'static str {
        ""
    }

    fn hold_reason(&self, node: NodeId, occupancy: &Occupancy<'_>) -> Option<HoldReason> {
        let Some((turn, group_of, proposed)) = &occupancy.groups else {
            return Some(HoldReason::Proposing);
        };
        let Some(group) = group_of.get(&node) else { return Some(HoldReason::NotProposed) };
        if group != turn && !occupancy.waiting_and_out.contains(&node) {
            return Some(HoldReason::LaterGroup { turn: *turn as u32, group: *group as u32 });
        }
        let limit = proposed.groups[*group - 1].max_out?;
        let busy = occupancy.busy.iter().filter(|id| group_of.get(id) == Some(group)).count();
        (busy >= limit as usize).then_some(HoldReason::GroupFull(limit))
    }
}
