//! Who runs together, besides what the guard allows: one file per strategy, and the list of them.
//!
//! A native strategy is a file here, a variant of [`Strategy`] and a line in [`Strategy::rule`] and
//! [`Strategy::NATIVE`]; flags and hints follow from these.
mod all;
mod groups;
mod occupied;
mod one;
mod quorum;
mod topology;

use crate::{Limit, Reason, Strategy};
use quorate_ring::{DataCenter, NodeId};

pub(crate) use occupied::{Apart, Occupied};

/// What a strategy decides. The guard is asked besides, whatever is said here.
pub(crate) trait Rule {
    /// The name that `--strategy` takes; empty for a component's, which has names of its own.
    fn name(&self) -> &'static str;

    /// Why the node waits for others of the job.
    fn holds(&self, node: NodeId, occupied: &Occupied<'_>) -> Option<Reason>;

    /// Whether it keeps any two nodes apart that share a range within a data center.
    fn keeps_neighbours_apart(&self) -> bool {
        false
    }

    /// The fewest waves that so many nodes of a data center need because of the strategy alone, and
    /// why.
    fn bound(&self, _center: &DataCenter, _nodes: usize) -> Option<(usize, Limit)> {
        None
    }

    /// Whether the number of waves depends on the order in which nodes are tried.
    fn depends_on_order(&self) -> bool {
        false
    }
}

impl Strategy {
    /// Those that need no component.
    pub const NATIVE: [Self; 4] = [Self::One, Self::Topology, Self::Quorum, Self::All];

    /// The native strategy of this name.
    pub fn native(name: &str) -> Option<Self> {
        Self::NATIVE.into_iter().find(|strategy| strategy.name() == name)
    }

    /// The name that `--strategy` takes; empty for a component's, which has names of its own.
    pub fn name(self) -> &'static str {
        self.rule().name()
    }

    pub(crate) fn rule(self) -> &'static dyn Rule {
        match self {
            Self::One => &one::One,
            Self::Topology => &topology::Topology,
            Self::Quorum => &quorum::Quorum,
            Self::All => &all::All,
            Self::Component => &groups::Groups,
        }
    }
}
