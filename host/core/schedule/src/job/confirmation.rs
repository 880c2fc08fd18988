//! Confirmation of started nodes: applies rounds, command ends and timeouts.
use super::{Effect, HealthyStreak, Job, NodePhase, NodeRun, round_age::NewestRound};
use crate::{GateFailure, Outcome, Round, Transition, check_gates, gates::check_sees_peers};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use quorate_ring::NodeId;

/// How much further apart than their pauses the rounds of one stable time may be.
const ROUND_GAP_MARGIN_MS: u64 = 5_000;

impl Job {
    pub(super) fn on_round(&mut self, round: Round, now: u64) {
        // The round belongs to the previous stage.
        if !self.policy.observes() {
            return;
        }
        let out = self.out_nodes();
        // The pause before this round was planned with the length of the one before it.
        let planned = self.rounds.duration_ms;
        self.apply_round(&round, now);
        // Start nodes before this round releases any. A release requires a new round, which may
        // release the next node. If many nodes come back in a row, nodes that nothing holds would
        // otherwise wait for all of them.
        if self.state.end.is_none() {
            self.start_allowed(now);
        }
        self.confirm_watched(&round, &out, planned, now);
    }

    /// Applies a round's observations of the cluster.
    fn apply_round(&mut self, round: &Round, now: u64) {
        self.rounds.count += 1;
        self.rounds.ended_at = now;
        self.rounds.duration_ms = round.ended_at.saturating_sub(round.queried_at);
        self.round_error = None;
        self.rounds.got_no_views = self.rounds.wants_views && round.views.is_empty();
        // A round without views only shows that its subjects did not answer.
        if !round.views.is_empty() {
            let was_down = self.state.down.clone();
            self.newest_round =
                Some(NewestRound { queried_at: round.queried_at, released_at: None });
            let not_up_status = |id: NodeId| Some((id, round.worst_observed_status(id)?.1));
            let not_up: BTreeMap<_, _> = self.topology.ids().filter_map(not_up_status).collect();
            let down = not_up.keys().copied().filter(|id| round.is_down_for_all(*id)).collect();
            self.external_outages.count_down_round(&down, round.queried_at);
            let first = self.state.down_first.is_none();
            if first || (&not_up, &down) != (&self.state.not_up, &self.state.down) {
                self.record(Transition::RoundObserved { not_up, down }, now);
            }
            self.compare_with_topology(round, now);
            self.apply_measurements(round);
            // "No process" stays valid until an observer shows the node as up; then the generation
            // is read again. The same goes for a node that went down or came back, because its
            // process may be a new one.
            self.generations.retain(|node, (_, read)| match read {
                Ok(None) => round.observed_up(*node).is_none(),
                Ok(Some(_)) => round.is_down_for_all(*node) == was_down.contains(node),
                Err(_) => true,
            });
            for (node, read) in &round.generations {
                // A failed read does not replace a recent successful one. A round with a short wait
                // does not replace the error from a round that waited.
                let known = match self.generations.get(node) {
                    Some((_, Err(_))) => self.rounds.wait.is_short(),
                    _ => self.knows_generation(*node, round.ended_at),
                };
                if read.is_ok() || !known {
                    self.generations.insert(*node, (round.queried_at, read.clone()));
                }
            }
        }
    }

    /// Checks the gates of the nodes that wait for confirmation. `planned` is the round duration
    /// that was expected before this round.
    fn confirm_watched(&mut self, round: &Round, out: &BTreeSet<NodeId>, planned: u64, now: u64) {
        let watched: Vec<_> = self.watched.iter().map(|(id, w)| (*id, *w)).collect();
        let (mut released, mut healthy) = (Vec::new(), false);
        // A longer gap means that this process was suspended, and the time in between is unknown.
        let gap = 2 * self.policy.round_pause_ms + planned + ROUND_GAP_MARGIN_MS;
        let (queried_at, ended) = (round.queried_at, round.ended_at);
        // The liveness monitor may have released a node during this round.
        let knows_releases = queried_at >= self.state.released_at;
        let ring_size = self.topology.ids().count();
        for (node, (eligible, since)) in watched {
            if round.started_at < eligible {
                continue;
            }
            let run = &self.state.nodes[&node];
            let gates = self.policy.all_gates();
            let gates = gates.filter(|gate| !gate.is_waived_by(run.outcome.as_ref()));
            let gates: Vec<_> = gates.collect();
            let before = &self.schema_before;
            let checked = match self.host_id_change(node) {
                Some(other) => Err(other),
                None => check_gates(round, node, ring_size, out, gates, run.generation, before),
            };
            // A liveness signal that arrived during the round counts too.
            let suspicion = self.liveness.suspicion(node, queried_at).map(GateFailure::Suspected);
            let checked = checked.and(suspicion.map_or(Ok(()), Err));
            let checked = self.check_change(round, node, checked);
            let since =
                since.filter(|streak| self.liveness.suspicion(node, streak.proved_at).is_none());
            let streak = since.filter(|streak| {
                queried_at.saturating_sub(streak.newest_ended_at) <= gap
                    || self.is_monitored(node, *streak, now)
            });
            // A node that is up and was only too slow for this round keeps its streak.
            let late = round.subjects.iter().any(|own| own.node == node && own.late);
            let proves_nothing = late && round.worst_observed_status(node).is_none();
            if let Some(streak) = streak.filter(|_| proves_nothing) {
                self.watched.insert(
                    node,
                    (eligible, Some(HealthyStreak { newest_ended_at: ended, ..streak })),
                );
                continue;
            }
            match checked {
                Err(gate @ GateFailure::OtherTokens { .. }) => self.fail_at_gate(node, gate, now),
                Err(gate) => {
                    self.watched.insert(node, (eligible, None));
                    // A late answer does not replace the node's answer from an earlier round. For a
                    // node that waits to run again it is not even journalled: being late does not
                    // show that the node is not back.
                    let says_less = match &run.gate {
                        _ if run.phase == NodePhase::Waiting => true,
                        None | Some(GateFailure::NotUp { .. } | GateFailure::NoRound(_)) => false,
                        Some(_) => true,
                    };
                    if !(proves_nothing && says_less) {
                        self.record_unconfirmed(node, gate, now);
                    }
                }
                Ok(()) => {
                    healthy = true;
                    let generation = round.subject_state(node).map(|own| own.generation).ok();
                    // Rounds for which the node was too slow may have missed a restart.
                    let streak = streak.filter(|streak| streak.generation == generation);
                    if streak.is_none() {
                        self.record(Transition::Healthy { node }, now);
                        // Its return makes work for its neighbours.
                        self.last_measured.clear();
                    }
                    let since = HealthyStreak {
                        generation,
                        first_queried_at: streak.map_or(queried_at, |first| first.first_queried_at),
                        first_ended_at: streak.map_or(ended, |first| first.first_ended_at),
                        newest_ended_at: ended,
                        proved_at: queried_at,
                        sees_all_peers: sees_all_peers(round, node),
                    };
                    self.watched.insert(node, (eligible, Some(since)));
                    if self.on_healthy(node, since.stable_ms_at(queried_at, ended), now) {
                        released.push(node);
                    }
                }
            }
        }
        let unanswered = !healthy && round.subjects.iter().any(|own| own.state.is_err());
        self.rounds.unanswered = if unanswered { self.rounds.unanswered + 1 } else { 0 };
        if !released.is_empty()
            && knows_releases
            && released.iter().all(|node| sees_all_peers(round, *node))
            && let Some(newest) =
                self.newest_round.as_mut().filter(|newest| newest.queried_at == round.queried_at)
        {
            newest.released_at = Some(now);
        }
    }

    /// Returns a failure if the node's Cassandra started as a new node, without its data.
    fn host_id_change(&self, node: NodeId) -> Option<GateFailure> {
        let other = self.topology.successor_of(node)?;
        let host_id = |id: NodeId| self.topology.node(id).host_id.clone();
        Some(GateFailure::HostIdChanged { old: host_id(node)?, new: host_id(other)? })
    }

    /// Handles a node whose gates have all held for `stable_ms`. Returns `true` if that releases
    /// the node.
    pub(super) fn on_healthy(&mut self, node: NodeId, stable_ms: u64, now: u64) -> bool {
        if self.health_waiters.remove(&node) {
            self.effects.push_back(Effect::Healthy(node));
        }
        let ended = self.state.nodes[&node].phase != NodePhase::Running;
        // A node that has left does not come back, so that needs no stable time.
        let has_left =
            self.awaits_departure(node) && self.phase(node) == Some(NodePhase::Confirming);
        if has_left || ended && stable_ms >= self.policy.stable_ms {
            self.watched.remove(&node);
            self.record(Transition::Confirmed { node }, now);
            self.propose_if_dynamic();
            return true;
        }
        false
    }

    /// Handles a round that proves nothing, and resets every healthy streak.
    pub(super) fn on_round_failed(&mut self, reason: String, now: u64) {
        self.rounds.count += 1;
        self.rounds.ended_at = now;
        self.rounds.ever_failed = true;
        for (_, since) in self.watched.values_mut() {
            *since = None;
        }
        let watched: Vec<_> = self.watched.keys().copied().collect();
        for node in watched {
            self.record_unconfirmed(node, GateFailure::NoRound(reason.clone()), now);
        }
        self.round_error = Some(reason);
    }

    pub(super) fn record_unconfirmed(&mut self, node: NodeId, gate: GateFailure, now: u64) {
        if self.state.nodes[&node].gate.as_ref() != Some(&gate) {
            self.record(Transition::Unconfirmed { node, gate }, now);
        }
    }

    pub(super) fn on_command_ended(&mut self, node: NodeId, outcome: Outcome, now: u64) {
        self.health_waiters.remove(&node);
        self.awaiting_readmission.remove(&node);
        if self.state.nodes.get(&node).is_none_or(|run| run.phase != NodePhase::Running) {
            return; // Its time was over before; the end comes too late to count.
        }
        self.record(Transition::Ended { node, outcome }, now);
        // The topology is known to be out of date, so no round has to find that out.
        if self.awaits_departure(node) && self.phase(node) == Some(NodePhase::Confirming) {
            self.request_topology();
        }
        self.retry_on_other_node(node, now);
        self.propose_if_dynamic();
        let given_up = self.state.nodes.get(&node).is_some_and(|run| run.stays_out);
        if given_up {
            self.watched.remove(&node);
        } else if self.policy.observes() {
            self.watched.entry(node).or_insert((now, None));
        }
    }

    /// Fails a node whose command has succeeded. It stays out until its gates hold.
    pub(super) fn fail_confirmation(&mut self, node: NodeId, failure: Outcome, now: u64) {
        if self.phase(node) == Some(NodePhase::Confirming) {
            self.record(Transition::Ended { node, outcome: failure }, now);
            self.propose_if_dynamic();
        }
    }

    /// Requeues a node whose start did nothing. Discards the newest round, so that a new round
    /// decides.
    pub(super) fn requeue(&mut self, node: NodeId, now: u64) {
        if self.phase(node) != Some(NodePhase::Running) {
            return; // Its time was over before.
        }
        self.health_waiters.remove(&node);
        self.awaiting_readmission.remove(&node);
        self.watched.remove(&node);
        self.record(Transition::Requeued { node }, now);
        self.newest_round = None;
        self.propose_if_dynamic();
        if self.state.nodes.get(&node).is_some_and(|run| run.out && !run.lacks_data) {
            self.watched.insert(node, (now, None));
        }
    }

    /// Returns when the node times out. An interrupted command does not time out while it is held.
    pub(super) fn deadline(&self, node: NodeId, run: &NodeRun) -> Option<u64> {
        let awaited = match run.phase {
            NodePhase::Running | NodePhase::Confirming => true,
            // A node that waits for a retry has the same deadline as one that does not.
            NodePhase::Failed | NodePhase::Waiting => run.out,
            // A stage without an impact may have run on it since it went out.
            NodePhase::Done | NodePhase::Skipped => run.out && self.state.has_stages,
        };
        if !awaited
            || run.stays_out
            || self.state.end.is_some()
            || self.awaiting_readmission.contains(&node)
        {
            return None;
        }
        // A runner that was away didn't watch: the node's time counts from its return.
        let since = run.started_at.unwrap_or(0).max(self.state.runner_started_at);
        let since = since.max(self.state.stages.last().map_or(0, |stage| stage.started_at));
        let since = since.max(self.readmitted_at.get(&node).copied().unwrap_or(0));
        Some(since.saturating_add(self.policy.timeout_ms?))
    }

    pub(super) fn apply_timeouts(&mut self, now: u64) {
        let Some(limit_ms) = self.policy.timeout_ms else {
            return;
        };
        let expired: Vec<_> = self
            .state
            .nodes
            .iter()
            .filter(|(id, run)| self.deadline(**id, run).is_some_and(|deadline| deadline <= now))
            .map(|(id, run)| (*id, run.phase, run.gate.clone()))
            .collect();
        for (node, phase, gate) in expired {
            self.watched.remove(&node);
            self.health_waiters.remove(&node);
            self.awaiting_readmission.remove(&node);
            if !matches!(phase, NodePhase::Running | NodePhase::Confirming) {
                self.record(Transition::GivenUp { node }, now);
                continue;
            }
            self.record(Transition::TimedOut { node, limit_ms, gate }, now);
            self.propose_if_dynamic();
            if phase == NodePhase::Running {
                self.effects.push_back(Effect::Cancel(node));
            }
        }
    }
}

/// Returns `true` if a node that this round releases shows as up every node that the observers do,
/// including the job's own. Nodes released together are not observers, and their gates did not
/// require them to see each other.
fn sees_all_peers(round: &Round, node: NodeId) -> bool {
    let nobody_out = BTreeSet::new();
    round
        .subject_state(node)
        .is_ok_and(|own| check_sees_peers(round, node, own, &nobody_out).is_ok())
}
