//! Applies a change of a node's ring state, and keeps placement, rows and the judge in step.
use std::time::Duration;

use quorate_oracle::{HeldRange, Member, MemberMode, place_replicas};

use super::node_membership::{ChangeStep, RingState};
use super::row_ledger::RowLedger;
use super::start_config::DiskWrite;
use crate::cluster_state::{ClusterState, Deadline, ProcessPhase};
use crate::node_events::SimEvent;
use crate::oracle_placement::{oracle_members, oracle_replication, token_of};
use crate::roles::AUTH_KEYSPACE;
use crate::sim_spec::SimReplication;

impl ClusterState {
    pub(crate) fn ring_state(&self, node: usize) -> RingState {
        self.nodes[node].ring.state
    }

    pub(crate) fn nodes_in(&self, wanted: impl Fn(RingState) -> bool) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node| wanted(self.ring_state(*node))).collect()
    }

    pub(crate) fn node_at(&self, address: &str) -> Option<usize> {
        self.members.iter().position(|member| address.parse() == Ok(member.address))
    }

    /// Returns all machines for the oracle. Those outside the ring have no tokens.
    pub(super) fn oracle_ring(&self) -> Vec<Member> {
        let mut members = oracle_members(&self.members);
        for (node, member) in members.iter_mut().enumerate() {
            match self.ring_state(node) {
                state if state.is_joining() => member.mode = MemberMode::Joining,
                state if state.is_leaving() => member.mode = MemberMode::Leaving,
                state if state.owns_tokens() => {}
                _ => member.tokens.clear(),
            }
        }
        members
    }

    /// Returns the ranges that `describering` shows, which joining nodes do not split.
    pub(crate) fn natural_ranges(&self, replication: &SimReplication) -> Vec<HeldRange> {
        let mut members = self.oracle_ring();
        for node in self.nodes_in(RingState::is_joining) {
            members[node].tokens.clear();
        }
        place_replicas(&members, &oracle_replication(replication))
    }

    pub(super) fn ranges_with_pending(&self, replication: &SimReplication) -> Vec<HeldRange> {
        place_replicas(&self.oracle_ring(), &oracle_replication(replication))
    }

    pub(crate) fn has_pending_ranges(&self, node: usize, keyspace: Option<&str>) -> bool {
        let named = self.keyspaces.iter().filter(|it| keyspace.is_none_or(|name| name == it.name));
        let mut ranges = named.flat_map(|it| self.ranges_with_pending(&it.replication));
        !self.nodes_in(RingState::is_changing).is_empty()
            && ranges.any(|range| range.pending.contains(&node))
    }

    fn row_placement(&self) -> Vec<(String, Vec<HeldRange>)> {
        let own = self.keyspaces.iter().filter(|it| !it.is_system() || it.name == AUTH_KEYSPACE);
        own.map(|it| (it.name.clone(), self.ranges_with_pending(&it.replication))).collect()
    }

    /// Returns the rows. They are created on first use, so a fixed ring does not pay for them.
    pub(crate) fn ledger(&mut self) -> &mut RowLedger {
        let ledger = self.rows.take().unwrap_or_else(|| {
            let mut ledger = RowLedger::new(self.row_placement());
            for write in &mut self.roles.writes {
                write.row = ledger.write_one(AUTH_KEYSPACE, token_of(&write.name), |_| true);
            }
            ledger
        });
        self.rows.insert(ledger)
    }

    pub(crate) fn liveness(&self) -> Vec<bool> {
        (0..self.nodes.len()).map(|node| self.is_live(node)).collect()
    }

    pub(super) fn write_rows(&mut self) {
        let live = self.liveness();
        self.ledger().write(|node| live[node]);
    }

    pub(crate) fn set_ring_state(&mut self, at: Duration, node: usize, state: RingState) {
        // The first rows belong to the ring before its first change.
        self.ledger();
        let before = self.ring_state(node);
        let changes_owners = before.owns_tokens() != state.owns_tokens();
        let begins = !before.is_changing() && (state.is_changing() || changes_owners);
        if begins && state != RingState::Replaced {
            self.record_overlaps(at, node, state);
        }
        self.nodes[node].ring.state = state;
        self.update_placement(at);
        self.record_event(at, node, SimEvent::Ring(state));
        if changes_owners {
            let event = if state.owns_tokens() { SimEvent::JoinedRing } else { SimEvent::LeftRing };
            self.record_event(at, node, event);
        }
        if !state.can_be_up() {
            self.mark_down(at, node);
        }
    }

    pub(super) fn update_placement(&mut self, at: Duration) {
        self.ring_version += 1;
        self.ledger().placement = self.row_placement();
        let held: Vec<_> =
            self.keyspaces.iter().map(|it| self.ranges_with_pending(&it.replication)).collect();
        self.judge.follow_ring(at, &self.oracle_ring(), &self.keyspaces, &held);
    }

    fn record_overlaps(&mut self, at: Duration, node: usize, state: RingState) {
        for other in self.nodes_in(RingState::is_changing) {
            self.overlapping_changes.push(format!(
                "at {:.3} s: {} became {state:?} while {} was {:?}",
                at.as_secs_f64(),
                self.members[node].address,
                self.members[other].address,
                self.ring_state(other)
            ));
        }
    }

    pub(super) fn schedule(&mut self, at: Duration, node: usize, step: ChangeStep) {
        self.set_deadline(at, node, Deadline::RingStep(step));
    }

    pub(super) fn schedule_eviction(&mut self, at: Duration, node: usize) {
        let silence = self.timings.gossip_down + self.timings.ring_delay;
        self.schedule(at + silence, node, ChangeStep::EvictFromGossip);
    }

    pub(super) fn cancel_change(&mut self, node: usize) {
        let ring = &mut self.nodes[node].ring;
        (ring.step, ring.streams) = (None, None);
    }

    pub(crate) fn run_step(&mut self, at: Duration, node: usize, step: ChangeStep) {
        match step {
            ChangeStep::TakeTokens(dead) => self.take_tokens(at, node, dead),
            ChangeStep::StartStreams => self.start_streams(at, node),
            ChangeStep::FinishFirstHalf => self.finish_first_half(at, node),
            ChangeStep::FinishStreams => self.finish_streams(at, node),
            ChangeStep::FinishDecommission => self.finish_decommission(at, node),
            ChangeStep::EvictFromGossip => self.set_ring_state(at, node, RingState::Outside),
        }
    }

    /// Ends the changes and streams that depend on the process of `node`.
    pub(crate) fn interrupt_changes(&mut self, at: Duration, node: usize) {
        let state = self.ring_state(node);
        if state.is_bootstrapping() || self.nodes[node].ring.is_decommissioning() {
            self.cancel_change(node);
        }
        if state.is_bootstrapping() && !state.owns_tokens() {
            self.schedule_eviction(at, node);
        }
        for subject in 0..self.nodes.len() {
            let ring = &self.nodes[subject].ring;
            let mut transfers = ring.streams.iter().flat_map(|plan| &plan.transfers);
            if ring.state == RingState::Removing(node) {
                self.cancel_change(subject);
            } else if transfers.any(|it| it.source == node || it.target == node) {
                self.fail_streams(at, subject);
            }
        }
    }

    pub(crate) fn log(&mut self, node: usize, level: &'static str, message: impl Into<String>) {
        self.disk_writes.push((node, DiskWrite::Log(level, message.into())));
    }

    /// Logs a crash on all peers. Orderly stops are left out: a rolling restart of n nodes would
    /// write n² lines.
    pub(crate) fn log_crash(&mut self, node: usize) {
        for peer in self.nodes_in(RingState::can_be_up) {
            let state = &self.nodes[peer];
            if let (Some(config), ProcessPhase::Up) = (&state.ring.config, state.phase) {
                let endpoint = config.endpoint(self.members[node].address);
                self.log(peer, "INFO", format!("InetAddress {endpoint} is now DOWN"));
            }
        }
    }
}
