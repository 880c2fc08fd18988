//! Chooses the peers that a poll asks for their streams. Each query starts a JVM on its node, so a
//! poll has the same limit in a cluster of any size.
use quorate_ring::{NodeId, NodeMode, Topology};
use std::collections::{BTreeSet, VecDeque};

/// The most peers that one poll asks. Runs that stream at the same time share this number.
pub(super) const MAX_POLLED_PEERS: usize = 24;

/// Returns the live nodes that get ranges when `dead` is removed.
pub(super) fn receivers(topology: &Topology, dead: NodeId) -> Vec<NodeId> {
    let mut removing = topology.clone();
    removing.nodes[dead.index()].status.mode = NodeMode::Leaving;
    let mut receivers = BTreeSet::<NodeId>::new();
    for replication in BTreeSet::from_iter(topology.keyspaces.iter().map(|it| &it.replication)) {
        receivers.extend(removing.cluster_sets(replication).iter().flat_map(|set| set.pending));
    }
    receivers.into_iter().filter(|id| topology.node(*id).status.is_up_normal()).collect()
}

/// Returns the other live nodes. Those of the node's rack and data center come first, because most
/// streams stay there.
pub(super) fn neighbours(topology: &Topology, node: NodeId) -> Vec<NodeId> {
    let is_live = |id: &NodeId| *id != node && topology.node(*id).status.is_up_normal();
    let (own, mut peers) = (topology.node(node), Vec::from_iter(topology.ids().filter(is_live)));
    peers.sort_by_key(|id| {
        let peer = topology.node(*id);
        (peer.data_center != own.data_center, peer.rack != own.rack, *id < node)
    });
    peers
}

/// Takes turns among the peers that stream, and searches the others for more.
pub(super) struct PeerRotation {
    /// All peers, with the next one to search in front.
    all: VecDeque<NodeId>,
    /// The number of peers that the search has left.
    unsearched: usize,
    /// The number of peers that were searched since the streams last advanced.
    searched_in_vain: usize,
    /// The peers that streamed or did not answer, with the next one to ask in front.
    busy: VecDeque<NodeId>,
    limit: usize,
}

impl PeerRotation {
    pub(super) fn new(all: Vec<NodeId>, limit: usize) -> Self {
        let (unsearched, busy, limit) = (all.len(), VecDeque::new(), limit.max(2));
        Self { all: all.into(), unsearched, searched_in_vain: 0, busy, limit }
    }

    /// Returns the peers for one poll. They are not busy any more, until [`Self::mark_busy`].
    pub(super) fn take(&mut self) -> BTreeSet<NodeId> {
        let for_busy = self.limit - self.unsearched.min(self.limit / 2);
        let mut peers = BTreeSet::from_iter(self.busy.iter().copied().take(for_busy));
        while self.unsearched > 0 && peers.len() < self.limit {
            peers.extend(self.all.front());
            self.all.rotate_left(1);
            self.unsearched -= 1;
            self.searched_in_vain += 1;
        }
        self.busy.retain(|peer| !peers.contains(peer));
        peers
    }

    pub(super) fn mark_busy(&mut self, peer: NodeId) {
        self.busy.push_back(peer);
    }

    /// Notes a poll's result. While the streams advance, the search ends after one turn.
    pub(super) fn finish_poll(&mut self, has_advanced: bool) {
        if has_advanced {
            self.searched_in_vain = 0;
        } else {
            self.unsearched = self.all.len();
        }
    }

    /// Returns `true` if every peer was asked since the streams last advanced.
    pub(super) fn has_asked_all(&self) -> bool {
        self.searched_in_vain >= self.all.len()
    }

    /// Returns `true` if there may be peers whose streams are not counted yet.
    pub(super) fn is_searching(&self) -> bool {
        self.unsearched > 0
    }
}
