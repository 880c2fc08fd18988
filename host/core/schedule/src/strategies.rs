//! Strategies, which decide which nodes run together in addition to the guard. One file per
//! strategy.
//!
//! To add a native strategy, add a file here, a variant of [`Strategy`], and a line in
//! [`Strategy::rule`] and [`Strategy::NATIVE`]. Flags and hints follow from these.
mod all;
mod groups;
mod occupancy;
mod one;
mod quorum;
mod topology;

use crate::{Bottleneck, HoldReason, Strategy};
use quorate_ring::{DataCenter, NodeId};

pub(crate) use occupancy::{Occupancy, SeparatedNodes};

/// The behaviour of a strategy. The guard is always asked as well.
pub(crate) trait StrategyRule {
    /// The name that `--strategy` takes; empty for a component's, which has names of its own.
    fn name(&self) -> &'static str;

    /// Returns the reason why the node must wait for other nodes of the job.
    fn hold_reason(&self, node: NodeId, occupancy: &Occupancy<'_>) -> Option<HoldReason>;

    /// Whether it keeps any two nodes apart that share a range within a data center.
    fn keeps_neighbours_apart(&self) -> bool {
        false
    }

    /// Returns the minimum number of waves that the strategy alone needs for this many nodes of a
    /// data center, and the cause.
    fn wave_bound(&self, _center: &DataCenter, _nodes: usize) -> Option<(usize, Bottleneck)> {
        None
    }

    /// Whether the number of waves depends on the order in which nodes are tried.
    fn depends_on_order(&self) -> bool {
        false
    }
}

impl Strategy {
    /// The strategies that need no component.
    pub const NATIVE: [Self; 4] = [Self::One, Self::Topology, Self::Quorum, Self::All];

    /// The native strategy of this name.
    pub fn from_native_name(name: &str) -> Option<Self> {
        Self::NATIVE.into_iter().find(|strategy| strategy.name() == name)
    }

    /// The name that `--strategy` takes; empty for a component's, which has names of its own.
    pub fn name(self) -> &'static str {
        self.rule().name()
    }

    pub(crate) fn rule(self) -> &'static dyn StrategyRule {
        match self {
            Self::One => &one::OneRule,
            Self::Topology => &topology::TopologyRule,
            Self::Quorum => &quorum::QuorumRule,
            Self::All => &all::AllRule,
            Self::Component => &groups::GroupsRule,
        }
    }
}
