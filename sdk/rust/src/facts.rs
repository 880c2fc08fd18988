//! Helpers for a node's facts.
use quorate_contract::NodeFacts;

/// Convenience methods for [`NodeFacts`].
pub trait NodeFactsExt {
    /// Returns `true` if gossip shows the node as up (`U` in `nodetool status`), in any ring state.
    fn is_up(&self) -> bool;
}

impl NodeFactsExt for NodeFacts {
    fn is_up(&self) -> bool {
        self.state.0.starts_with('U')
    }
}
