//! The streams of a change. They deliver their rows in two halves; injected faults strike between.
//! The first half finishes half of the sessions, or half of the rows of an only session.
use std::collections::BTreeMap;
use std::time::Duration;

use quorate_oracle::{HeldRange, MemberMode, place_replicas};

use super::node_membership::{ChangeStep, RingState, StreamPlan, StreamSession};
use super::replication::REPEATED_STREAMS;
use super::row_ledger::Transfer;
use super::startup::startup_error;
use crate::cluster_state::ClusterState;
use crate::node_events::SimEvent;
use crate::oracle_placement::oracle_replication;

/// The size of a row in a stream, which makes a node's rows about as large as its load.
const ROW_BYTES: u64 = 512;

const CAUSE: &str = "org.apache.cassandra.streaming.StreamException: Stream failed";

/// Returns the nodes that receive a range because of the change of `node`.
fn targets(node: usize, state: RingState, range: &HeldRange) -> Vec<usize> {
    match (state, range.replicas.contains(&node)) {
        (RingState::Hibernating, true) => vec![node],
        (_, true) => range.pending.iter().copied().collect(),
        (_, false) => range.pending.get(&node).copied().into_iter().collect(),
    }
}

impl ClusterState {
    pub(crate) fn start_streams(&mut self, at: Duration, node: usize) {
        let (state, live) = (self.ring_state(node), self.liveness());
        if state.is_bootstrapping()
            && let Err(why) = self.check_sources(node)
        {
            return self.abort_start(at, node, startup_error("IllegalStateException", &why));
        }
        let ring = &self.nodes[node].ring;
        if state.is_bootstrapping()
            && !ring.failed
            && !ring.finished.available.is_empty()
            && ring.config.as_ref().is_some_and(|config| config.refuses_repeated_streams)
        {
            let why = startup_error("IllegalStateException", REPEATED_STREAMS);
            return self.abort_start(at, node, why);
        }
        if state == RingState::Leaving {
            self.log(
                node,
                "INFO",
                "LEAVING: replaying batch log and streaming data to other nodes",
            );
        }
        let is_source =
            |peer: usize| if state == RingState::Leaving { peer == node } else { live[peer] };
        let mut transfers = self.ledger().plan(|range| targets(node, state, range), is_source);
        let planned = transfers.len();
        transfers.retain(|it| it.target == node || live[it.target]);
        if state == RingState::Leaving && transfers.len() < planned {
            return self.fail_streams(at, node);
        }
        let operation = match state {
            RingState::Leaving => "Unbootstrap",
            RingState::Removing(_) => "Restore replica count",
            _ => "Bootstrap",
        };
        self.nodes[node].ring.failed = false;
        self.nodes[node].ring.has_empty_plan |=
            state == RingState::Joining && !self.has_pending_ranges(node, None);
        self.run_streams(at, node, StreamPlan { operation, transfers });
    }

    pub(super) fn run_streams(&mut self, at: Duration, node: usize, mut plan: StreamPlan) {
        if let (ring, Some(rows)) = (&self.nodes[node].ring, &self.rows) {
            plan.transfers.retain(|transfer| {
                let range = (rows.keyspace_of(transfer).to_owned(), transfer.range);
                match ring.state {
                    RingState::Removing(_) => true,
                    RingState::Leaving => {
                        !ring.finished.transferred.contains_key(&(range, transfer.target))
                    }
                    _ => !ring.finished.available.contains(&range),
                }
            });
        }
        plan.transfers.sort_by_key(Transfer::session);
        self.nodes[node].ring.streams = Some(plan);
        // A client writes after the streams have chosen their files.
        self.write_rows();
        self.schedule(at + self.timings.stream / 2, node, ChangeStep::FinishFirstHalf);
        self.record_event(at, node, SimEvent::StreamsStarted);
    }

    /// Checks that a join can stream each range from the replica that gives it up, and that a
    /// replacement has any source. A replacement skips ranges with a single replica.
    fn check_sources(&self, node: usize) -> Result<(), String> {
        let state = self.ring_state(node);
        let mut joined = self.oracle_ring();
        joined[node].mode = MemberMode::Normal;
        for keyspace in &self.keyspaces {
            let future = place_replicas(&joined, &oracle_replication(&keyspace.replication));
            let ranges = self.ranges_with_pending(&keyspace.replication).into_iter().zip(future);
            for (range, future) in ranges.filter(|it| !targets(node, state, &it.0).is_empty()) {
                let down: Vec<_> = range.replicas.iter().filter(|it| !self.is_live(**it)).collect();
                let giver = down.iter().find(|it| !future.replicas.contains(it));
                let span = format!("({},{}]", range.start, range.end);
                if let (Some(giver), RingState::Joining) = (giver, state) {
                    return Err(format!(
                        "Necessary replicas for strict consistency were removed by source filters: Filtered Full(/{}:7000,{span}) out because it was down",
                        self.members[**giver].address
                    ));
                }
                if down.len() > 1 && down.len() == range.replicas.len() {
                    return Err(format!(
                        "Unable to find sufficient sources for streaming range {span} in keyspace {}",
                        keyspace.name
                    ));
                }
            }
        }
        Ok(())
    }

    fn deliver_half(&mut self, node: usize, is_first: bool) {
        let generation = self.nodes[node].generation;
        let ring = &mut self.nodes[node].ring;
        let (Some(plan), Some(rows)) = (&ring.streams, &mut self.rows) else { return };
        let sessions = Vec::from_iter(
            plan.transfers.chunk_by(|left, right| left.session() == right.session()),
        );
        let early = sessions[..sessions.len() / 2].concat().len();
        let middle = if early == 0 { plan.transfers.len() / 2 } else { early };
        let (first, second) = plan.transfers.split_at(middle);
        rows.deliver(if is_first { first } else { second });
        for transfer in if is_first { &plan.transfers[..early] } else { &plan.transfers[early..] } {
            let range = (rows.keyspace_of(transfer).to_owned(), transfer.range);
            match ring.state {
                RingState::Removing(_) => {}
                RingState::Leaving => {
                    ring.finished.add_transfer(range, transfer.target, generation)
                }
                _ => ring.finished.available.extend([range]),
            }
        }
    }

    pub(super) fn finish_first_half(&mut self, at: Duration, node: usize) {
        self.deliver_half(node, true);
        let ring = &mut self.nodes[node].ring;
        if std::mem::take(&mut ring.fails_once) {
            self.fail_streams(at, node);
        } else if ring.stalls {
            self.record_event(at, node, SimEvent::StreamsStalled);
        } else {
            self.resume_streams(at, node);
        }
    }

    pub(super) fn resume_streams(&mut self, at: Duration, node: usize) {
        let ring = &mut self.nodes[node].ring;
        ring.stalls = false;
        if ring.streams.is_some() && ring.step.is_none() {
            self.schedule(at + self.timings.stream / 2, node, ChangeStep::FinishStreams);
        }
    }

    pub(super) fn finish_streams(&mut self, at: Duration, node: usize) {
        self.deliver_half(node, false);
        self.finished_streams.push(node);
        self.cancel_change(node);
        match self.ring_state(node) {
            RingState::Leaving => {
                self.depart(at, node, RingState::Left);
                self.schedule(at + self.timings.ring_delay, node, ChangeStep::FinishDecommission);
            }
            RingState::Removing(_) => self.depart(at, node, RingState::Removed),
            RingState::Normal => self.record_event(at, node, SimEvent::Rebuilt),
            _ => self.finish_bootstrap(at, node),
        }
    }

    pub(super) fn fail_streams(&mut self, at: Duration, node: usize) {
        self.cancel_change(node);
        let ring = &mut self.nodes[node].ring;
        ring.has_ever_failed = true;
        match ring.state {
            RingState::Normal => ring.rebuild_failed = true,
            _ => ring.failed = true,
        }
        self.record_event(at, node, SimEvent::StreamsFailed);
        match self.ring_state(node) {
            RingState::Leaving => {
                self.log(node, "ERROR", "Error while decommissioning node: Stream failed");
            }
            RingState::Normal => self.log(node, "ERROR", "Error while rebuilding node"),
            // A receiver confirms a removal even after its streams have failed.
            RingState::Removing(coordinator) => {
                let message = format!("Streaming to restore replica count failed\n{CAUSE}");
                self.log(coordinator, "WARN", message);
                self.depart(at, node, RingState::Removed);
            }
            _ => {
                let error = "Error while waiting on bootstrap to complete. Bootstrap will have to be restarted.\njava.util.concurrent.ExecutionException";
                let advice = "Some data streaming failed. Use nodetool to check bootstrap state and resume. For more, see `nodetool help bootstrap`. IN_PROGRESS";
                self.log(node, "ERROR", format!("{error}: {CAUSE}"));
                self.log(node, "WARN", advice);
            }
        }
    }

    /// Returns the sessions in which `node` sends or receives.
    pub(crate) fn stream_sessions(&self, now: Duration, node: usize) -> Vec<StreamSession<'_>> {
        let mut sessions = Vec::new();
        if let Some(operation) = &self.nodes[node].background.streaming {
            // An injected stream comes from the next machine, and never advances.
            let (peer, bytes) = ((node + 1) % self.nodes.len(), 50 << 20);
            sessions.push(StreamSession { operation, peer, receives: true, bytes, progress: 0.25 });
        }
        for ring in self.nodes.iter().map(|state| &state.ring) {
            let Some(StreamPlan { operation, transfers }) = &ring.streams else { continue };
            let whole = self.timings.stream.max(Duration::from_nanos(1));
            let progress = ring.step.map_or(0.5, |(due, step)| {
                let goal = if step == ChangeStep::FinishFirstHalf { 0.5 } else { 1.0 };
                goal - due.saturating_sub(now).div_duration_f64(whole)
            });
            let mut peers: BTreeMap<(usize, bool), u64> = BTreeMap::new();
            for it in transfers.iter().filter(|it| it.source == node || it.target == node) {
                let key = if it.target == node { (it.source, true) } else { (it.target, false) };
                *peers.entry(key).or_default() += ROW_BYTES;
            }
            for ((peer, receives), bytes) in peers {
                sessions.push(StreamSession { operation, peer, receives, bytes, progress });
            }
        }
        sessions
    }
}
