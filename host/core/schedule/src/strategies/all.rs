//! Strategy `all`.
use super::{Occupancy, StrategyRule};
use crate::HoldReason;
use quorate_ring::NodeId;

/// No limit of its own. The guard still decides, unless the operator switched it off
/// ([`crate::Policy::unguarded`]).
pub(super) struct AllRule;

impl StrategyRule for AllRule {
    fn name(&self) -> &'static str {
        "all"
    }

    fn hold_reason(&self, _node: NodeId, _occupied: &Occupancy<'_>) -> Option<HoldReason> {
        None
    }
}
