//! Strategy `quorum`.
use super::{Occupancy, StrategyRule};
use crate::HoldReason;
use quorate_ring::NodeId;

/// As many nodes as the guarantee allows: the guard alone decides.
pub(super) struct QuorumRule;

impl StrategyRule for QuorumRule {
    fn name(&self) -> &'static str {
        "quorum"
    }

    fn hold_reason(&self, _node: NodeId, _occupied: &Occupancy<'_>) -> Option<HoldReason> {
        None
    }

    fn depends_on_order(&self) -> bool {
        true
    }
}
