//! The ring's state as nodetool and the system tables show it.
use std::collections::BTreeSet;

use super::node_membership::RingState;
use super::start_config::BootstrapState;
use crate::cluster_state::{ClusterState, PeerView, ProcessPhase};
use crate::sim_spec::SimRelease;

impl ClusterState {
    /// Returns the rows of `status` and `ring`. These list tokens, so a replacement hides the
    /// node that it replaces.
    pub(crate) fn listed(&self, observer: usize) -> Vec<PeerView> {
        let joining = self.nodes_in(RingState::is_joining);
        let mut view = self.view(observer);
        view.retain(|seen| {
            let state = self.ring_state(seen.node);
            (state.owns_tokens() || state.is_joining() || state == RingState::Outside)
                && joining.iter().all(|it| self.ring_state(*it) != RingState::Replacing(seen.node))
        });
        view
    }

    /// Returns the live and the unreachable endpoints of `describecluster`.
    pub(crate) fn monitored(&self, observer: usize) -> Vec<PeerView> {
        let mut view = self.view(observer);
        view.retain(|seen| {
            let ring = &self.nodes[seen.node].ring;
            !ring.state.has_departed() || ring.lingers
        });
        view
    }

    pub(crate) fn gossips(&self, node: usize) -> bool {
        self.nodes[node].phase == ProcessPhase::Up && !self.nodes[node].ring.decommissioned
    }

    /// Returns the first line of `netstats`.
    pub(crate) fn mode(&self, node: usize, version: SimRelease) -> &'static str {
        let ring = &self.nodes[node].ring;
        let failed = ring.failed && version >= SimRelease::V5_0_4;
        match self.nodes[node].phase {
            ProcessPhase::Draining => "DRAINING",
            ProcessPhase::Drained => "DRAINED",
            ProcessPhase::Starting => "STARTING",
            _ if self.nodes[node].awaits_join => "STARTING",
            _ if ring.decommissioned => "DECOMMISSIONED",
            _ if ring.state.is_bootstrapping() && failed => "JOINING_FAILED",
            _ if ring.state.is_bootstrapping() => "JOINING",
            _ if failed => "DECOMMISSION_FAILED",
            _ if ring.state == RingState::Leaving || ring.is_decommissioning() => "LEAVING",
            _ => "NORMAL",
        }
    }

    pub(crate) fn bootstrap_state(&self, node: usize) -> BootstrapState {
        match &self.nodes[node].ring {
            ring if ring.decommissioned => BootstrapState::Decommissioned,
            ring if ring.state.is_bootstrapping() => BootstrapState::InProgress,
            _ => BootstrapState::Completed,
        }
    }

    /// Describes the removal that a node coordinates.
    pub(crate) fn removal_status(&self, node: usize) -> String {
        let Some(removed) = self.removal_by(node) else {
            return "No token removals in process.".into();
        };
        let transfers = self.nodes[removed].ring.streams.iter().flat_map(|plan| &plan.transfers);
        let receivers: BTreeSet<_> = transfers
            .map(|transfer| format!("/{}", self.members[transfer.target].address))
            .collect();
        format!(
            "Removing token ({}). Waiting for replication confirmation from [{}].",
            self.members[removed].tokens[0],
            Vec::from_iter(receivers).join(",")
        )
    }

    /// Returns a node's `STATUS` in gossip; `None` before it has announced one.
    pub(crate) fn gossip_status(&self, seen: PeerView, with_port: bool) -> Option<String> {
        let (member, state) = (&self.members[seen.node], &self.nodes[seen.node]);
        let (token, expiry) = (member.tokens.first()?, state.ring.expires_ms);
        Some(match state.ring.state {
            RingState::Announced => return None,
            RingState::Joining => format!("BOOT,{token}"),
            RingState::Replacing(dead) => {
                let port = if with_port { ":7000" } else { "" };
                format!("BOOT_REPLACE,{}{port}", self.members[dead].address)
            }
            RingState::Hibernating => "hibernate,true".into(),
            RingState::Normal if state.awaits_join => "hibernate,true".into(),
            RingState::Removing(_) => format!("removing,{}", member.host_id),
            RingState::Removed => format!("removed,{},{expiry}", member.host_id),
            RingState::Left => format!("LEFT,{token},{expiry}"),
            _ if !seen.up && state.announced => "shutdown,true".into(),
            RingState::Leaving => format!("LEAVING,{token}"),
            RingState::Normal | RingState::Replaced | RingState::Outside => {
                format!("NORMAL,{token}")
            }
        })
    }
}
