//! Cross-checks the ring with a second observer, because one node's knowledge of it may be
//! incomplete.
use crate::pick_observers;
use alloc::{collections::BTreeSet, string::String, vec::Vec};
use quorate_ring::{Address, NodeId, RingDispute, Topology};

/// The result of comparing a ring with a second node's view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecondView {
    /// No other node is up.
    NoOtherNode,
    /// It shows the same.
    Same,
    /// It shows these members differently.
    Differs(Vec<RingDispute>),
    /// It gave no view.
    Silent {
        /// The queried node. `None` if it is unknown which node described the ring.
        observer: Option<Address>,
        /// The reason why there is no view.
        error: String,
    },
}

/// Chooses the second observer: a node that is up, in another rack than `first` if possible.
pub fn second_observer(topology: &Topology, first: NodeId) -> Option<NodeId> {
    let unfit: BTreeSet<NodeId> = topology
        .ids()
        .filter(|id| *id == first || !topology.node(*id).status.is_up_normal())
        .collect();
    let candidates = pick_observers(topology, &unfit, 0, topology.nodes.len());
    let location = |id: NodeId| {
        let node = topology.node(id);
        (&node.data_center, &node.rack)
    };
    let elsewhere = candidates.iter().find(|id| location(**id) != location(first));
    elsewhere.or(candidates.first()).copied()
}

impl SecondView {
    /// Returns the findings for the operator, one sentence each.
    pub fn findings(&self) -> Vec<String> {
        match self {
            Self::NoOtherNode | Self::Same => Vec::new(),
            Self::Differs(disputes) => {
                let text = |dispute: &RingDispute| {
                    alloc::format!(
                        "nodes disagree about the ring: {}; {}",
                        dispute.describe(),
                        dispute.hint()
                    )
                };
                disputes.iter().map(text).collect()
            }
            Self::Silent { observer, error } => {
                let what = observer.map_or_else(
                    || {
                        alloc::format!(
                            "cannot tell which node answered: {error}; pass --seed-host with an \
                             address that nodetool status shows"
                        )
                    },
                    |other| {
                        alloc::format!(
                            "cannot query {other}: {error}; check that node, or use another \
                             --seed-host"
                        )
                    },
                );
                Vec::from([alloc::format!(
                    "the ring was read from one node only, and not cross-checked: {what}"
                )])
            }
        }
    }
}
