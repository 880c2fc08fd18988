//! The ring and its nodes as nodetool and the system tables show them.
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::node_membership::RingState;
use super::start_config::BootstrapState;
use crate::background_work::POOLS;
use crate::cluster_state::{ClusterState, PeerView, ProcessPhase};
use crate::sim_spec::SimRelease;

impl ClusterState {
    /// Returns the host id of a node's newest process.
    pub(crate) fn host_id(&self, node: usize) -> String {
        self.borrowed_host_id(node).into_owned()
    }

    /// Returns [`Self::host_id`], usually without a copy.
    pub(crate) fn borrowed_host_id(&self, node: usize) -> Cow<'_, str> {
        let own = self.members[node].host_id.as_str();
        match self.nodes[node].started_empty {
            // Its first half is another one.
            true => Cow::Owned(format!("00000000-0000-4000{}", &own[18..])),
            false => Cow::Borrowed(own),
        }
    }

    /// A node's thread pools. Only its coordinator shows a repair: the other replicas of a real
    /// repair are idle for most of its time.
    pub(crate) fn pools(&self, node: usize) -> Vec<String> {
        let repairs = self.repairs.iter().zip(1..);
        let own =
            repairs.filter(|(repair, _)| repair.coordinator == node && repair.ended.is_none());
        own.map(|(_, number)| format!("Repair#{number}")).chain(POOLS.map(str::to_owned)).collect()
    }

    /// The number of members of the metadata service in each data center.
    pub(crate) fn metadata_factors(&self) -> Vec<(String, usize)> {
        let mut factors = BTreeMap::new();
        for node in &self.metadata_members {
            *factors.entry(self.members[*node].dc.clone()).or_default() += 1;
        }
        factors.into_iter().collect()
    }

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
