//! The ways out of the ring: decommission, removal and assassination. Errors are Cassandra's texts.
use std::time::Duration;

use super::node_membership::{ChangeStep, RingState};
use super::start_config::{BootstrapState, DiskWrite};
use crate::cluster_state::ClusterState;
use crate::node_events::SimEvent;
use crate::sim_spec::{SimRelease, SimReplication};

/// How long gossip remembers a node that has left.
const GOSSIP_EXPIRY: Duration = Duration::from_hours(72);

impl ClusterState {
    /// Starts a decommission, or resumes a failed one.
    pub(crate) fn decommission(
        &mut self,
        at: Duration,
        node: usize,
        version: SimRelease,
        force: bool,
    ) -> Result<(), String> {
        let mode = self.mode(node, version);
        if !self.ring_state(node).owns_tokens() {
            return Err("local node is not a member of the token ring yet".into());
        }
        if !matches!(mode, "NORMAL" | "LEAVING" | "DECOMMISSION_FAILED") {
            return Err(format!(
                "Node in {mode} state; wait for status to become normal or restart"
            ));
        }
        if self.ring_state(node) != RingState::Leaving {
            let staying = self.nodes_in(|state| state.owns_tokens() && !state.is_leaving());
            if staying.len() < 2 {
                let why = "no other normal nodes in the ring; decommission would be pointless";
                return Err(why.into());
            }
            // On 5.0 the following refusals leave the mode DECOMMISSION_FAILED behind.
            self.nodes[node].ring.failed = true;
            if !force && version >= SimRelease::V4_0_17 {
                self.check_factors(node, &staying)?;
            }
            if self.has_pending_ranges(node, None) {
                let why = "data is currently moving to this node; unable to leave the ring";
                return Err(why.into());
            }
            self.set_ring_state(at, node, RingState::Leaving);
        }
        self.nodes[node].ring.failed = false;
        let (delay_ms, why) =
            (self.timings.ring_delay.as_millis(), "batch processing and pending range setup");
        self.log(node, "INFO", format!("LEAVING: sleeping {delay_ms} ms for {why}"));
        self.schedule(at + self.timings.ring_delay, node, ChangeStep::StartStreams);
        Ok(())
    }

    fn check_factors(&self, node: usize, staying: &[usize]) -> Result<(), String> {
        let dc = &self.members[node].dc;
        for keyspace in &self.keyspaces {
            let (rf, nodes) = match &keyspace.replication {
                SimReplication::NetworkTopology(factors) => (
                    factors.iter().find(|it| it.0 == *dc).map_or(0, |it| it.1),
                    staying.iter().filter(|it| self.members[**it].dc == *dc).count(),
                ),
                SimReplication::Simple(rf) => (*rf, staying.len()),
                SimReplication::Local => continue,
            };
            if nodes <= rf {
                return Err(format!(
                    "Not enough live nodes to maintain replication factor in keyspace {} (RF = {rf}, N = {nodes}). Perform a forceful decommission to ignore.",
                    keyspace.name
                ));
            }
        }
        Ok(())
    }

    pub(crate) fn finish_decommission(&mut self, at: Duration, node: usize) {
        self.leave_service(at, node, Duration::ZERO);
        let ring = &mut self.nodes[node].ring;
        (ring.decommissioned, ring.lingers) = (true, true);
        self.disk_writes.push((node, DiskWrite::Bootstrap(BootstrapState::Decommissioned)));
        self.log(node, "INFO", "DECOMMISSIONED");
        self.record_event(at, node, SimEvent::Decommissioned);
    }

    /// Takes a node out of the ring at once.
    pub(crate) fn depart(&mut self, at: Duration, node: usize, state: RingState) {
        self.cancel_change(node);
        let ring = &mut self.nodes[node].ring;
        ring.expires_ms = self.epoch_s * 1000 + (at + GOSSIP_EXPIRY).as_millis() as u64;
        ring.lingers = false;
        self.set_ring_state(at, node, state);
    }

    /// Returns the node that the process of `coordinator` is removing.
    pub(crate) fn removal_by(&self, coordinator: usize) -> Option<usize> {
        let removed = self.nodes_in(|state| state == RingState::Removing(coordinator));
        removed.into_iter().find(|node| self.nodes[*node].ring.is_busy())
    }

    /// Starts the removal of the node with this host id, and returns that node.
    pub(crate) fn remove_node(
        &mut self,
        at: Duration,
        coordinator: usize,
        version: SimRelease,
        host_id: &str,
    ) -> Result<usize, String> {
        let known = self.nodes_in(|state| state.owns_tokens() || state.is_joining());
        let found = known.into_iter().find(|node| self.host_id(*node) == host_id);
        let node = found.ok_or("Host ID not found.")?;
        if !self.ring_state(node).owns_tokens() {
            return Err("Node to be removed is not a member of the token ring".into());
        }
        if node == coordinator {
            return Err("Cannot remove self".into());
        }
        if self.sees_up(coordinator, node) {
            return Err(format!(
                "Node {} is alive and owns this ID. Use decommission command to remove it from the ring",
                version.endpoint(self.members[node].address)
            ));
        }
        if self.removal_by(coordinator).is_some() {
            let why = "This node is already processing a removal. Wait for it to complete, or use 'removenode force' if this has failed.";
            return Err(why.into());
        }
        self.cancel_change(node);
        self.nodes[node].ring.remover = Some(coordinator);
        self.set_ring_state(at, node, RingState::Removing(coordinator));
        self.schedule(at + self.timings.ring_delay, node, ChangeStep::StartStreams);
        Ok(node)
    }

    pub(crate) fn assassinate(&mut self, at: Duration, node: usize) {
        let survives = &mut self.nodes[node].ring.survives_assassinations;
        if *survives > 0 {
            *survives -= 1;
            return;
        }
        if self.members[node].tokens.is_empty() {
            self.draw_identity(node, 1);
        }
        self.nodes[node].heartbeat.generation += 1;
        self.depart(at, node, RingState::Left);
    }
}
