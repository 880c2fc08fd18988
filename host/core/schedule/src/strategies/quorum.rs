//! Strategy `quorum`.
use super::{Occupied, Rule};
use crate::Reason;
use quorate_ring::NodeId;

/// As many nodes as the guarantee allows: the guard alone decides.
pub(super) struct Quorum;

impl Rule for Quorum {
    fn name(&self) -> &'static str {
        "quorum"
    }

    fn holds(&self, _node: NodeId, _occupied: &Occupied<'_>) -> Option<Reason> {
        None
    }

    fn depends_on_order(&self) -> bool {
        true
    }
}
