//! Changes of a keyspace's replication, and the rebuild that fills new replicas. Errors are
//! Cassandra's texts.
use std::collections::BTreeSet;
use std::time::Duration;

use super::node_membership::{RingState, StreamPlan};
use crate::cluster_state::ClusterState;
use crate::roles::AUTH_KEYSPACE;
use crate::sim_spec::{KeyspaceSpec, SimRelease, SimReplication};

pub(super) const REPEATED_STREAMS: &str = "Discovered existing bootstrap data and cassandra.reset_bootstrap_progress is not configured; aborting bootstrap.";

impl ClusterState {
    /// Applies the checks of `ALTER KEYSPACE` on `node`. 3.11 has none of them.
    pub(crate) fn check_alter(
        &self,
        node: usize,
        version: SimRelease,
        keyspace: &KeyspaceSpec,
    ) -> Result<(), String> {
        if version < SimRelease::V4_0_17 {
            return Ok(());
        }
        let name = &keyspace.name;
        if let SimReplication::NetworkTopology(factors) = &keyspace.replication {
            let owners = self.nodes_in(RingState::owns_tokens);
            let known: BTreeSet<_> = owners.iter().map(|it| &*self.members[*it].dc).collect();
            let named: BTreeSet<_> = factors.iter().map(|it| &*it.0).collect();
            if let Some(dc) = named.difference(&known).next() {
                return Err(format!(
                    "Unrecognized strategy option {{{dc}}} passed to NetworkTopologyStrategy for keyspace {name}"
                ));
            }
            let omitted = Vec::from_iter(&known - &named).join(", ");
            if name == AUTH_KEYSPACE && version >= SimRelease::V4_1_9 && !omitted.is_empty() {
                return Err(format!(
                    "Following datacenters have active nodes and must be present in replication options for keyspace {name}: [{omitted}]"
                ));
            }
        }
        let mut peers = self.view(node);
        peers.retain(|peer| {
            let status = self.gossip_status(*peer, false).unwrap_or_default();
            let inactive_or_normal = ["NORMAL", "LEFT", "removed", "hibernate"];
            peer.node != node && !inactive_or_normal.iter().any(|it| status.starts_with(it))
        });
        let endpoints = peers.iter().map(|peer| version.endpoint(self.members[peer.node].address));
        match Vec::from_iter(endpoints).join(", ").as_str() {
            "" => Ok(()),
            list => Err(format!(
                "Cannot alter RF while some endpoints are not in normal state (no range movements): [{list}]"
            )),
        }
    }

    /// Changes or adds a keyspace. No row moves.
    pub(crate) fn set_keyspace(&mut self, at: Duration, keyspace: KeyspaceSpec) {
        // The first rows belong to the replicas before the change.
        self.ledger();
        match self.keyspaces.iter_mut().find(|it| it.name == keyspace.name) {
            Some(known) => *known = keyspace,
            None => self.keyspaces.push(keyspace),
        }
        self.update_placement(at);
        (0..self.nodes.len()).for_each(|node| self.judge_served_rows(at, node));
    }

    /// Starts to stream the ranges of `node`, each from one live replica in `source_dc`.
    pub(crate) fn rebuild(
        &mut self,
        at: Duration,
        node: usize,
        keyspace: Option<&str>,
        source_dc: Option<&str>,
    ) -> Result<(), String> {
        if self.nodes[node].ring.is_busy() {
            return Err("Node is still rebuilding. Check nodetool netstats.".into());
        }
        let mut sources = self.nodes_in(RingState::owns_tokens);
        sources.retain(|it| {
            *it != node
                && self.is_live(*it)
                && source_dc.is_none_or(|dc| self.members[*it].dc == dc)
        });
        for chosen in self.keyspaces.iter().filter(|it| keyspace.is_none_or(|name| name == it.name))
        {
            // With a single replica Cassandra only logs a warning.
            let lacking = self.natural_ranges(&chosen.replication).into_iter().find(|range| {
                range.replicas.contains(&node)
                    && range.replicas.len() > 1
                    && !range.replicas.iter().any(|it| sources.contains(it))
            });
            if let Some(range) = lacking {
                return Err(format!(
                    "Unable to find sufficient sources for streaming range ({},{}] in keyspace {}",
                    range.start, range.end, chosen.name
                ));
            }
        }
        let rows = self.ledger();
        let mut transfers = rows.plan(
            |range| range.replicas.iter().copied().filter(|it| *it == node).collect(),
            |peer| sources.contains(&peer),
        );
        transfers.retain(|it| keyspace.is_none_or(|name| name == rows.keyspace_of(it)));
        let streamed =
            BTreeSet::from_iter(transfers.iter().map(|it| rows.keyspace_of(it).to_owned()));
        let ring = &mut self.nodes[node].ring;
        if ring.config.as_ref().is_some_and(|it| it.refuses_repeated_streams)
            && !ring.rebuilt_keyspaces.is_disjoint(&streamed)
        {
            return Err(REPEATED_STREAMS.into());
        }
        ring.rebuilt_keyspaces.extend(streamed);
        ring.rebuild_failed = false;
        self.run_streams(at, node, StreamPlan { operation: "Rebuild", transfers });
        Ok(())
    }
}
