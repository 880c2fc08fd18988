//! One machine's part in the ring.
use std::collections::BTreeSet;
use std::time::Duration;

use super::finished_ranges::FinishedRanges;
use super::row_ledger::Transfer;
use super::start_config::StartConfig;

/// A machine's state in the ring, as gossip has it. It does not say whether the process runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RingState {
    /// Unknown to the cluster.
    #[default]
    Outside,
    /// In gossip, without a status or tokens yet.
    Announced,
    /// Bootstrapping.
    Joining,
    /// Taking the tokens of this dead node, which has another address.
    Replacing(usize),
    /// Replacing the node at its own address. Peers show it as down and send it no writes.
    Hibernating,
    /// An ordinary member.
    Normal,
    /// Being decommissioned.
    Leaving,
    /// Being removed by this coordinator.
    Removing(usize),
    /// Decommissioned or assassinated.
    Left,
    /// Removed with `removenode`.
    Removed,
    /// Replaced by another address. Gossip forgets it shortly, and it is then `Outside`.
    Replaced,
}

impl RingState {
    pub(crate) const fn owns_tokens(self) -> bool {
        matches!(self, Self::Normal | Self::Hibernating) || self.is_leaving()
    }

    pub(crate) const fn is_joining(self) -> bool {
        matches!(self, Self::Joining | Self::Replacing(_))
    }

    pub(crate) const fn is_leaving(self) -> bool {
        matches!(self, Self::Leaving | Self::Removing(_))
    }

    pub(crate) const fn is_bootstrapping(self) -> bool {
        matches!(self, Self::Announced | Self::Hibernating) || self.is_joining()
    }

    pub(crate) const fn is_changing(self) -> bool {
        self.is_bootstrapping() || self.is_leaving()
    }

    pub(crate) const fn has_departed(self) -> bool {
        matches!(self, Self::Left | Self::Removed | Self::Replaced)
    }

    /// Returns `true` if peers treat a running process in this state as alive.
    pub(crate) const fn can_be_up(self) -> bool {
        !matches!(self, Self::Outside | Self::Hibernating) && !self.has_departed()
    }

    /// Returns the column `State` of `nodetool ring`.
    pub(crate) const fn column(self) -> &'static str {
        match self {
            _ if self.is_joining() => "Joining",
            _ if self.is_leaving() => "Leaving",
            _ => "Normal",
        }
    }
}

/// The next timed step of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChangeStep {
    /// Takes the tokens of this node, or new ones.
    TakeTokens(Option<usize>),
    StartStreams,
    FinishFirstHalf,
    FinishStreams,
    FinishDecommission,
    EvictFromGossip,
}

/// The streams of one change. They are stalled while the change has no next step.
#[derive(Debug)]
pub(crate) struct StreamPlan {
    pub(crate) operation: &'static str,
    pub(crate) transfers: Vec<Transfer>,
}

/// One node's streams with one peer, in one direction.
pub(crate) struct StreamSession<'a> {
    pub(crate) operation: &'a str,
    pub(crate) peer: usize,
    pub(crate) receives: bool,
    pub(crate) bytes: u64,
    /// From 0 to 1.
    pub(crate) progress: f64,
}

/// A machine's state in the ring, with the change that it is the subject of.
#[derive(Debug, Default)]
pub(crate) struct NodeMembership {
    pub(crate) state: RingState,
    pub(crate) step: Option<(Duration, ChangeStep)>,
    pub(crate) streams: Option<StreamPlan>,
    /// The settings of a process that is starting; `None` without an installation.
    pub(crate) launched_with: Option<StartConfig>,
    /// The settings of the last start that was not refused.
    pub(crate) config: Option<StartConfig>,
    pub(crate) seeds: Vec<String>,
    /// The last bootstrap or decommission of this process has failed.
    pub(crate) failed: bool,
    /// Streams of this process have failed, even if they were resumed since.
    pub(crate) has_ever_failed: bool,
    pub(crate) rebuild_failed: bool,
    /// The bootstrap of this process had nothing to stream. `netstats` then keeps listing its plan.
    pub(crate) has_empty_plan: bool,
    /// The keyspaces of all rebuilds so far, failed ones included.
    pub(crate) rebuilt_keyspaces: BTreeSet<String>,
    pub(crate) finished: FinishedRanges,
    pub(crate) decommissioned: bool,
    /// The schema has changed since the process ended.
    pub(crate) has_old_schema: bool,
    /// Unix time at which a `LEFT` or `removed` entry expires.
    pub(crate) expires_ms: u64,
    /// `describecluster` lists the node as unreachable, although it has departed.
    pub(crate) lingers: bool,
    /// The coordinator of its latest removal.
    pub(crate) remover: Option<usize>,
    // Injected faults.
    pub(crate) stalls: bool,
    pub(crate) fails_once: bool,
    pub(crate) survives_assassinations: usize,
}

impl NodeMembership {
    /// Returns `true` while a change is under way, stalled or not.
    pub(crate) const fn is_busy(&self) -> bool {
        self.step.is_some() || self.streams.is_some()
    }

    /// Returns `true` until the bootstrap that is part of the process's start succeeds or fails.
    pub(crate) const fn is_in_first_bootstrap(&self) -> bool {
        self.is_busy() && self.state.is_bootstrapping() && !self.has_ever_failed
    }

    pub(crate) const fn is_decommissioning(&self) -> bool {
        self.is_busy() && matches!(self.state, RingState::Leaving | RingState::Left)
    }
}
