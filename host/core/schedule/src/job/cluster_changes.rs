//! Jobs that create or delete a cluster. Some of their stages have no ring to read or to lock.
use super::Job;
use quorate_contract::ClusterChange;
use quorate_ring::NodeId;

impl Job {
    /// Returns `false` until a new cluster's ring has been read, and once a deletion has begun.
    pub fn has_ring(&self) -> bool {
        self.topology.ids().next().is_some() && !self.is_deleting_cluster()
    }

    /// Returns `true` from the stage on that stops all nodes.
    pub fn is_deleting_cluster(&self) -> bool {
        let stage = self.policy.cluster_stage_index(ClusterChange::Delete);
        stage.is_some_and(|index| index < self.state.stages.len())
    }

    /// Returns `true` after the stage that stops all nodes. The nodes may be unable to store the
    /// lease from then on, and no other job can read the ring.
    pub fn has_stopped_cluster(&self) -> bool {
        let stage = self.policy.cluster_stage_index(ClusterChange::Delete);
        stage.is_some_and(|index| index + 1 < self.state.stages.len())
    }

    /// Returns the first node of a new cluster, between its stage and the first read of its ring.
    pub(crate) fn unread_first_node(&self) -> Option<NodeId> {
        let index = self.policy.cluster_stage_index(ClusterChange::Create)?;
        self.policy.first_node().filter(|_| index < self.state.stages.len() && !self.has_ring())
    }
}
