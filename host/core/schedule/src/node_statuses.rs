//! The statuses in one view of the ring. Every restarted node lists all others, so they are kept in
//! a table of two bytes for each node.
use alloc::vec::Vec;
use quorate_ring::{NodeId, NodeStatus};

/// The status of each node that a view lists, indexed by its id. The last entry is never `None`, so
/// equal views have equal tables.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeStatuses(Vec<Option<NodeStatus>>);

impl NodeStatuses {
    /// Returns the node's status, or `None` if the view does not list the node.
    pub fn get(&self, node: &NodeId) -> Option<&NodeStatus> {
        self.0.get(node.index())?.as_ref()
    }

    /// Returns the listed nodes with their statuses, in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, NodeStatus)> {
        (0..).map(NodeId).zip(&self.0).filter_map(|(node, status)| Some((node, (*status)?)))
    }

    /// Returns `true` if the view lists no node.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// As in a map, the last status of a repeated node counts.
impl FromIterator<(NodeId, NodeStatus)> for NodeStatuses {
    fn from_iter<I: IntoIterator<Item = (NodeId, NodeStatus)>>(statuses: I) -> Self {
        let statuses = statuses.into_iter();
        let mut table = Vec::with_capacity(statuses.size_hint().0);
        for (node, status) in statuses {
            while table.len() <= node.index() {
                table.push(None);
            }
            table[node.index()] = Some(status);
        }
        Self(table)
    }
}
