//! The strategy of a component: groups of nodes, one after the other.
use super::{Occupied, Rule};
use crate::Reason;
use quorate_ring::NodeId;

/// The groups that the component proposed.
pub(super) struct Groups;

impl Rule for Groups {
    fn name(&self) -> &'static str {
        ""
    }

    fn holds(&self, node: NodeId, occupied: &Occupied<'_>) -> Option<Reason> {
        let Some((turn, of, proposed)) = &occupied.groups else { return Some(Reason::Proposing) };
        let Some(group) = of.get(&node) else { return Some(Reason::NotProposed) };
        if group != turn && !occupied.left_out.contains(&node) {
            return Some(Reason::LaterGroup { turn: *turn as u32, group: *group as u32 });
        }
        let limit = proposed.groups[*group - 1].max_out?;
        let busy = occupied.busy.iter().filter(|id| of.get(id) == Some(group)).count();
        (busy >= limit as usize).then_some(Reason::GroupFull(limit))
    }
}
