//! The groups of nodes that a strategy's component proposes, checked against the job's targets.
use crate::NodePhase;
use alloc::{collections::BTreeSet, format, string::String, vec::Vec};
use quorate_ring::{NodeId, Topology};
use serde::{Deserialize, Serialize};

/// Groups of targets, run one after the other: a group begins when nothing of the one before it
/// waits, runs or is unconfirmed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct CheckedProposal {
    /// The groups in order.
    pub groups: Vec<NodeGroup>,
    /// Descriptions of the parts of the response that could not be used.
    pub dropped: Vec<String>,
}

/// A group of nodes in a proposal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct NodeGroup {
    /// Its nodes in the order in which they are tried.
    pub nodes: Vec<NodeId>,
    /// The maximum number of them out at a time.
    pub max_out: Option<u32>,
    /// The job stops after this group.
    pub pause_after: bool,
}

impl CheckedProposal {
    /// Keeps the usable part of a response: waiting targets, each once.
    pub(crate) fn from_groups(
        groups: Vec<NodeGroup>,
        topology: &Topology,
        phase: impl Fn(NodeId) -> Option<NodePhase>,
    ) -> Self {
        let mut named = BTreeSet::new();
        let mut dropped = Vec::new();
        let mut usable = |id: &NodeId| {
            let reason = match phase(*id) {
                Some(NodePhase::Waiting) if named.insert(*id) => return true,
                Some(NodePhase::Waiting) => "is listed twice",
                Some(_) => "is no longer waiting",
                None => "is not a target",
            };
            let name = topology.nodes.get(id.index()).map(|node| node.address);
            let name =
                name.map_or_else(|| format!("node {}", id.0), |address| format!("{address}"));
            dropped.push(format!("{name} {reason}"));
            false
        };
        let mut usable_groups = Vec::new();
        for mut group in groups {
            group.nodes.retain(&mut usable);
            if !group.nodes.is_empty() {
                usable_groups.push(group);
            }
        }
        Self { groups: usable_groups, dropped }
    }
}
