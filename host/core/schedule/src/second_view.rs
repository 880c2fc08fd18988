//! Another observer beside the one that described the ring: what one node knows of it may be
//! incomplete.
use crate::observers;
use alloc::{collections::BTreeSet, string::String, vec::Vec};
use quorate_ring::{Address, Dispute, NodeId, Topology};

/// What another node shows of a ring that was read from one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecondView {
    /// No other node is up.
    Nobody,
    /// It shows the same.
    Same,
    /// It shows these members otherwise.
    Differs(Vec<Dispute>),
    /// It gave no view.
    Silent {
        /// Who was asked; absent where it isn't known who described the ring.
        observer: Option<Address>,
        /// Why there is none.
        why: String,
    },
}

/// Whom to ask beside the node that described the ring: one that is up, of another rack where there
/// is one.
pub fn second_observer(topology: &Topology, first: NodeId) -> Option<NodeId> {
    let unfit: BTreeSet<NodeId> = topology
        .ids()
        .filter(|id| *id == first || !topology.node(*id).status.is_up_normal())
        .collect();
    let candidates = observers(topology, &unfit, 0, topology.nodes.len());
    let place = |id: NodeId| {
        let node = topology.node(id);
        (&node.data_center, &node.rack)
    };
    let elsewhere = candidates.iter().find(|id| place(**id) != place(first));
    elsewhere.or(candidates.first()).copied()
}

impl SecondView {
    /// What a person should know of it, a sentence each.
    pub fn findings(&self) -> Vec<String> {
        match self {
            Self::Nobody | Self::Same => Vec::new(),
            Self::Differs(disputes) => {
                let text = |dispute: &Dispute| {
                    alloc::format!("views differ: {}; {}", dispute.text(), dispute.cure())
                };
                disputes.iter().map(text).collect()
            }
            Self::Silent { observer, why } => {
                let what = observer.map_or_else(
                    || {
                        alloc::format!(
                            "it isn't known which node of it described it: {why}; give --seed-host with an address \
                             that nodetool status shows"
                        )
                    },
                    |other| {
                        alloc::format!(
                            "{other} was asked in vain: {why}; look at that node, or give another --seed-host"
                        )
                    },
                );
                Vec::from([alloc::format!(
                    "what one node shows of the ring was compared with no other: {what}"
                )])
            }
        }
    }
}
