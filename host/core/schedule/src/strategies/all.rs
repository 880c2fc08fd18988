//! Strategy `all`.
use super::{Occupied, Rule};
use crate::Reason;
use quorate_ring::NodeId;

/// No limit of its own. The guard still decides, unless a person switched it off
/// ([`crate::Policy::unguarded`]).
pub(super) struct All;

impl Rule for All {
    fn name(&self) -> &'static str {
        "all"
    }

    fn holds(&self, _node: NodeId, _occupied: &Occupied<'_>) -> Option<Reason> {
        None
    }
}
