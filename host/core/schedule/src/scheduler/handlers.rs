//! Passes each event to the parts that it concerns, and records their results.
use super::{
    Scheduler,
    admission::FENCED_RETRY_MS,
    change_rules::may_still_appear,
    confirmation::{RoundEvidence, RoundVerdict, sees_all_peers},
    events::{Effect, JobEvent},
    restart_watch::state_at_confirmation,
    stage_gap::retries_on_other_node,
    topology_updates::{
        TopologyCheck, departed_nodes, foreign_cluster_error, newly_exposed_keyspace,
    },
    unexpected_outages::allowed_runs,
};
use crate::{
    CheckedProposal, GateFailure, HoldReason, Instruction, IssuedInstruction, LeaseState,
    NodeGroup, NodePhase, NodeRun, Outcome, Round, RoundCost, StopCause, Transition,
    gate_failure::observers_down_text,
};
use alloc::{collections::BTreeMap, format, string::String, vec::Vec};
use quorate_contract::STAYS_OUT;
use quorate_ring::{NodeId, Topology};

impl Scheduler {
    /// Handles an event. `now` is in milliseconds since 1970.
    pub fn handle(&mut self, event: JobEvent, now: u64) {
        self.accept(event, now);
        self.advance(now);
    }

    /// Applies an event, and leaves the decisions that follow from it to the next
    /// [`Self::handle`]. Those look at every target, so a large job makes them for several events
    /// at once.
    pub fn accept(&mut self, event: JobEvent, now: u64) {
        if !matches!(event, JobEvent::Tick | JobEvent::ActionStarting(_) | JobEvent::WaitHealthy(_))
        {
            self.standing_holds.outdate();
        }
        match event {
            JobEvent::RunnerStarted { stop_after, same_run, retry } => {
                self.record(Transition::RunnerStarted { stop_after, same_run }, now);
                self.only_finishes =
                    stop_after == Some(0) || self.job.state().stop_after == Some(0);
                for node in retry {
                    if self.job.phase(node) == Some(NodePhase::Failed) && self.job.is_in_stage(node)
                    {
                        self.record(Transition::Retried { node }, now);
                    }
                }
                if let Some(issued) = &self.job.state().cancelled {
                    let (by, kill) = (issued.by.clone(), issued.kills());
                    self.stop(StopCause::Cancelled(by), now);
                    if kill {
                        self.kill_running();
                    }
                }
                if core::mem::take(&mut self.stops_at_start) {
                    self.stop(StopCause::Requested, now);
                }
                self.propose();
                self.watchlist.watch_out_nodes(&self.job, now);
            }
            JobEvent::RoundObserved(round) => {
                let mut round = round.with_fallback_views();
                // A second round exempts such a node from the guard. It must be a second opinion:
                // after the full pause, and from other observers.
                if self.readmissions.awaiting().iter().any(|node| round.is_down_for_all(*node)) {
                    round.cost = RoundCost::Full;
                }
                match self.observed.rounds.reject_slow_round(&self.job, &round) {
                    Some(reason) => self.on_round_failed(reason, now),
                    None => self.on_round(round, now),
                }
            }
            JobEvent::RoundFailed(reason) => self.on_round_failed(reason, now),
            JobEvent::ObserversDown(nodes) => {
                let reason = observers_down_text(self.job.topology(), &nodes);
                if self.observed.restarts.note_down(&self.job, &nodes) {
                    self.effects.push_back(Effect::ReadMarks);
                }
                self.observed.history.note_failure(nodes.clone(), now);
                self.hold_without_round(GateFailure::ObserversDown(nodes), reason, now);
            }
            // Rounds ask that node, and so fail, until a new topology lacks it.
            JobEvent::ObserverLeft(node) => {
                let address = self.job.topology().node(node).address;
                self.on_round_failed(format!("{address} has left the ring"), now);
                self.request_topology();
            }
            JobEvent::Slept(ms) => {
                let seconds = ms.div_ceil(1000);
                let reason = format!(
                    "this machine was suspended for {seconds} s; checking the cluster again"
                );
                self.on_round_failed(reason, now);
            }
            JobEvent::ActionStarting(node) => self.watchlist.remove(node),
            // A run that has timed out may still send this, but its node is no longer watched.
            JobEvent::WaitHealthy(node) if self.job.phase(node) == Some(NodePhase::Running) => {
                self.watchlist.begin_health_wait(node, now);
            }
            JobEvent::ReadmitRequested(node)
                if self.job.phase(node) == Some(NodePhase::Running) =>
            {
                self.readmissions.request(node, self.job.down().contains(&node), now);
                self.affected.note_readmission_request(node);
            }
            JobEvent::WaitHealthy(_) | JobEvent::ReadmitRequested(_) => {}
            JobEvent::SafeToInterrupt(node) => self.readmissions.note_safe_to_interrupt(node),
            JobEvent::ContinuedWithoutGuard(node) => self.readmissions.readmit(node, now),
            JobEvent::OtherActions(nodes) => self.observed.other_actions.end_check(nodes, now),
            JobEvent::Marked(nodes) => self.observed.other_actions.set_marked(nodes),
            JobEvent::MarksRead(marked_until) => {
                for (node, state) in self.observed.restarts.explain(&self.job, &marked_until) {
                    self.record(Transition::AfterRestart { node, state }, now);
                }
            }
            JobEvent::ClaimRequested(node, replicas) => self.claims.request(node, replicas),
            JobEvent::ClaimReleased(node, rest_ms) => {
                self.claims.release(node, now.saturating_add(rest_ms))
            }
            JobEvent::Requeued(node) => self.requeue(node, now),
            JobEvent::Fenced(node, by) => self.on_fenced(node, by, now),
            JobEvent::Ended(node, outcome) => self.on_command_ended(node, outcome, now),
            JobEvent::CassandraEnded { node, attempt, failure } => {
                if self.job.nodes().get(&node).is_some_and(|run| run.attempt == attempt) {
                    self.fail_confirmation(node, failure, now);
                }
            }
            JobEvent::Lost(node) => {
                self.watchlist.remove(node);
                self.record(Transition::GivenUp { node }, now);
            }
            JobEvent::TopologyRead(topology) => self.on_topology_read(*topology, now),
            JobEvent::TopologyReadFailed(reason) => self.observed.topology.note_failure(reason),
            JobEvent::Proposed(answer) => self.on_proposal(answer, now),
            JobEvent::Checked(verdicts) => self.observed.checks.end(verdicts, now),
            JobEvent::Instructed(issued) => self.on_instruction(issued, now),
            JobEvent::Lease(lease_state) => self.on_lease_state(lease_state, now),
            JobEvent::Machine(node, event) => {
                self.job.apply_machine_event(node, &event);
                self.record(Transition::Machine { node, event }, now);
            }
            JobEvent::Tick => {}
        }
    }

    fn on_round(&mut self, round: Round, now: u64) {
        // Such a round is the job's last poll, or belongs to the previous stage.
        if !self.job.policy().observes() {
            if self.observed.restarts.is_last() {
                self.judge_restarted_nodes(&round, now);
            }
            return;
        }
        self.judge_restarted_nodes(&round, now);
        // The pause before this round was planned with the length of the one before it.
        let evidence = RoundEvidence::new(&self.job, &round, self.observed.history.duration_ms());
        self.apply_round(&round, now);
        // Start nodes before this round releases any. A release requires a new round, which may
        // release the next node. If many nodes come back in a row, nodes that nothing holds would
        // otherwise wait for all of them.
        if self.job.end().is_none() {
            self.start_allowed(now);
        }
        self.confirm_watched(&round, &evidence, now);
    }

    fn judge_restarted_nodes(&mut self, round: &Round, now: u64) {
        let is_reading_marks = self.observed.restarts.awaits_marks();
        for (node, state) in self.observed.restarts.judge(&self.job, round) {
            self.record(Transition::AfterRestart { node, state }, now);
        }
        if self.observed.restarts.awaits_marks() && !is_reading_marks {
            self.effects.push_back(Effect::ReadMarks);
        }
    }

    /// Applies a round's observations of the cluster.
    fn apply_round(&mut self, round: &Round, now: u64) {
        self.observed.history.note_round(&self.job, round, now);
        self.observed.rounds.note_round(round);
        if round.views.is_empty() {
            return;
        }
        let was_down = self.job.down().clone();
        let not_up_status = |id: NodeId| Some((id, round.worst_observed_status(id)?.1));
        let not_up: BTreeMap<_, _> = self.job.topology().ids().filter_map(not_up_status).collect();
        let down = not_up.keys().copied().filter(|id| round.is_down_for_all(*id)).collect();
        self.readmissions.count_down_round(&down, round.queried_at);
        let first = self.job.state().down_first.is_none();
        if first || (&not_up, &down) != (self.job.not_up(), self.job.down()) {
            self.record(Transition::RoundObserved { not_up, down }, now);
        }
        match self.observed.topology.compare(&self.job, round) {
            TopologyCheck::Current => {
                for node in departed_nodes(&self.job, now) {
                    self.watchlist.remove(node);
                    self.record(Transition::LeftCluster { node }, now);
                }
            }
            TopologyCheck::Outdated => self.request_topology(),
            TopologyCheck::Undecided => {}
        }
        self.observed.gauges.apply_measurements(&self.job, round);
        self.observed.generations.apply_round(
            &self.job,
            round,
            &was_down,
            self.round_waits.current(),
        );
    }

    /// Records the round's verdict on each node that waits for confirmation.
    fn confirm_watched(&mut self, round: &Round, evidence: &RoundEvidence<'_>, now: u64) {
        let (mut released, mut healthy) = (Vec::new(), false);
        // The liveness monitor may have released a node during this round.
        let knows_releases = round.queried_at >= self.job.state().released_at;
        for node in Vec::from_iter(self.watchlist.nodes().copied()) {
            match self.watchlist.judge_by_round(&self.job, &self.observed, evidence, node, now) {
                None => {}
                Some(RoundVerdict::Failed(gate)) => self.fail_at_gate(node, gate, now),
                Some(RoundVerdict::Unconfirmed(gate)) => self.record_unconfirmed(node, gate, now),
                Some(RoundVerdict::Healthy { is_new, stable_ms }) => {
                    healthy = true;
                    if is_new {
                        self.record(Transition::Healthy { node }, now);
                        // Its return makes work for its neighbours.
                        self.observed.gauges.forget_last_values();
                    }
                    if self.on_healthy(node, stable_ms, now) {
                        released.push(node);
                    }
                }
            }
        }
        self.round_waits.note_answers(round, healthy, self.observed.history.is_regular());
        if !released.is_empty()
            && knows_releases
            && released.iter().all(|node| sees_all_peers(round, *node))
        {
            self.observed.rounds.note_release_by_round(round, now);
        }
    }

    /// Handles a node whose gates have all held for `stable_ms`. Returns `true` if that releases
    /// the node.
    pub(super) fn on_healthy(&mut self, node: NodeId, stable_ms: u64, now: u64) -> bool {
        if self.watchlist.end_health_wait(node) {
            self.effects.push_back(Effect::Healthy(node));
        }
        let ended = self.job.nodes()[&node].phase != NodePhase::Running;
        // A node that has left does not come back, so that needs no stable time.
        let has_left =
            self.job.awaits_departure(node) && self.job.phase(node) == Some(NodePhase::Confirming);
        if has_left || ended && stable_ms >= self.job.policy().stable_ms {
            let restart = state_at_confirmation(&self.job, node, self.watchlist.generation(node));
            self.watchlist.remove(node);
            // A crash between the two records must not end the watch.
            if let Some(state) = restart {
                self.record(Transition::AfterRestart { node, state }, now);
            }
            self.record(Transition::Confirmed { node }, now);
            self.propose_if_dynamic();
            return true;
        }
        false
    }

    /// Handles a round that proves nothing.
    fn on_round_failed(&mut self, reason: String, now: u64) {
        self.observed.history.note_failure(Vec::new(), now);
        self.hold_without_round(GateFailure::NoRound(reason.clone()), reason, now);
    }

    /// Resets every healthy streak with `gate`, and holds every start for `reason`.
    fn hold_without_round(&mut self, gate: GateFailure, reason: String, now: u64) {
        self.observed.restarts.note_failed_round();
        self.watchlist.reset_streaks();
        let watched: Vec<_> = self.watchlist.nodes().copied().collect();
        for node in watched {
            self.record_unconfirmed(node, gate.clone(), now);
        }
        self.observed.rounds.note_failure(reason);
    }

    pub(super) fn record_unconfirmed(&mut self, node: NodeId, gate: GateFailure, now: u64) {
        let recorded = self.job.nodes()[&node].gate.as_ref();
        let can_wait = self.observed.history.is_quick()
            && recorded.is_some_and(|recorded| recorded.kind() == gate.kind())
            && !self.watchlist.is_report_due(&self.job, node, now);
        if recorded != Some(&gate) && !can_wait {
            self.watchlist.note_report(node, now);
            self.record(Transition::Unconfirmed { node, gate }, now);
        }
    }

    fn on_command_ended(&mut self, node: NodeId, outcome: Outcome, now: u64) {
        self.watchlist.end_health_wait(node);
        self.readmissions.withdraw(node);
        if self.job.nodes().get(&node).is_none_or(|run| run.phase != NodePhase::Running) {
            return; // Its time was over before; the end comes too late to count.
        }
        self.record(Transition::Ended { node, outcome }, now);
        // The topology is known to be out of date, so no round has to find that out.
        if self.job.awaits_departure(node) && self.job.phase(node) == Some(NodePhase::Confirming) {
            self.request_topology();
        }
        if retries_on_other_node(&self.job, node) {
            self.reassign_stage(node, now);
        }
        self.propose_if_dynamic();
        let given_up = self.job.nodes().get(&node).is_some_and(|run| run.stays_out);
        if given_up {
            self.watchlist.remove(node);
        } else if self.job.policy().observes() {
            self.watchlist.watch(node, now);
        }
    }

    /// Fails a node whose command has succeeded. It stays out until its gates hold.
    pub(super) fn fail_confirmation(&mut self, node: NodeId, failure: Outcome, now: u64) {
        if self.job.phase(node) == Some(NodePhase::Confirming) {
            self.record(Transition::Ended { node, outcome: failure }, now);
            self.propose_if_dynamic();
        }
    }

    /// Ends a run that is between two actions.
    pub(super) fn fail_run(&mut self, node: NodeId, message: String, now: u64) {
        let code = if self.job.state().risks_data { STAYS_OUT } else { "refused" };
        self.holds.remove(&node);
        self.effects.push_back(Effect::GiveUp(node));
        self.on_command_ended(node, Outcome::failed(code, message), now);
    }

    /// Fails a node whose gate can never hold.
    fn fail_at_gate(&mut self, node: NodeId, gate: GateFailure, now: u64) {
        let NodeRun { phase, started_at, .. } = self.job.nodes()[&node];
        if phase == NodePhase::Running {
            self.fail_run(node, gate.text(self.job.topology()), now);
        } else if phase == NodePhase::Confirming {
            let limit_ms = now.saturating_sub(started_at.unwrap_or(now));
            self.watchlist.remove(node);
            self.record(Transition::TimedOut { node, limit_ms, gate: Some(gate) }, now);
        }
    }

    /// Requeues a node whose start did nothing. Discards the newest round, so that a new round
    /// decides.
    fn requeue(&mut self, node: NodeId, now: u64) {
        if self.job.phase(node) != Some(NodePhase::Running) {
            return; // Its time was over before.
        }
        self.watchlist.end_health_wait(node);
        self.readmissions.withdraw(node);
        self.watchlist.remove(node);
        self.record(Transition::Requeued { node }, now);
        self.observed.rounds.discard_newest();
        self.propose_if_dynamic();
        if self.job.nodes().get(&node).is_some_and(|run| run.out && !run.lacks_data) {
            self.watchlist.watch(node, now);
        }
    }

    /// Requeues a node that was about to start, because another job works on it.
    fn on_fenced(&mut self, node: NodeId, by: String, now: u64) {
        if self.job.phase(node) == Some(NodePhase::Running) {
            self.requeue(node, now);
            let reason = HoldReason::Fenced { by, until: now.saturating_add(FENCED_RETRY_MS) };
            self.record(Transition::Held { node, reason }, now);
        }
    }

    /// Applies a new lease state. A stolen lease is lost for the rest of this run.
    fn on_lease_state(&mut self, state: LeaseState, now: u64) {
        if let LeaseState::Stolen(by) = &state {
            self.stop(StopCause::LeaseStolen(by.clone()), now);
        }
        let gap = self.lease.update(state);
        if gap.was_released {
            self.observed.other_actions.distrust_rounds_before(now);
            self.observed.generations.clear();
        }
        if gap.has_waited {
            self.observed.rounds.discard_newest();
        }
    }

    fn on_topology_read(&mut self, topology: Topology, now: u64) {
        if let Some(reason) = foreign_cluster_error(&self.job, &topology) {
            return self.observed.topology.note_failure(reason);
        }
        self.observed.topology.note_read();
        self.stage_gap.note_topology();
        let topology = topology.renumbered(self.job.topology());
        let exposed = newly_exposed_keyspace(&self.job, &topology);
        let change = topology.diff_from(self.job.topology());
        self.record(Transition::TopologyChanged(change.into()), now);
        let allowed_before = allowed_runs(&mut self.job, &self.readmissions);
        self.job.replace_topology(topology);
        let refused = &allowed_before - &allowed_runs(&mut self.job, &self.readmissions);
        self.affected.note_new_topology(&self.job, refused);
        // The newest round observed the old ring.
        self.observed.rounds.discard_newest();
        if let Some(keyspace) = exposed {
            self.stop(StopCause::KeyspaceExposed(keyspace), now);
        }
        self.propose();
    }

    fn on_proposal(&mut self, answer: Result<Vec<NodeGroup>, String>, now: u64) {
        let is_outdated = self.proposals.note_answer();
        match answer {
            Ok(groups) => {
                let phase = |id: NodeId| self.job.nodes().get(&id).map(|run| run.phase);
                let proposed = CheckedProposal::from_groups(groups, self.job.topology(), phase);
                self.record(Transition::Proposed(proposed), now);
                if is_outdated {
                    self.propose();
                }
            }
            Err(reason) => self.stop(StopCause::Strategy(reason), now),
        }
    }

    pub(super) fn on_instruction(&mut self, issued: IssuedInstruction, now: u64) {
        let instruction = issued.instruction.clone();
        let by = issued.by.clone();
        let phase = instruction.node().and_then(|node| self.job.phase(node));
        let left = instruction.node().is_some_and(|node| self.job.is_gone_and_out(node));
        let answer = self.job.answer_instruction(issued);
        let is_refused = matches!(&answer, Transition::Instructed { refused: Some(_), .. });
        if !self.record(answer, now) || is_refused {
            return;
        }
        match instruction {
            Instruction::Stop => self.stop(StopCause::Requested, now),
            Instruction::Cancel { kill } => {
                self.stop(StopCause::Cancelled(by), now);
                if kill {
                    self.kill_running();
                }
            }
            Instruction::Skip(node) => {
                self.forget_waits(node);
                if phase != Some(NodePhase::Waiting) || left {
                    self.watchlist.remove(node);
                }
                if phase == Some(NodePhase::Running) {
                    self.effects.push_back(Effect::GiveUp(node));
                }
                if left && !may_still_appear(&self.job, node, now) {
                    self.record(Transition::LeftCluster { node }, now);
                }
                self.propose_if_dynamic();
            }
            Instruction::Retry(node) => {
                self.record(Transition::Retried { node }, now);
                if self.job.nodes().get(&node).is_some_and(|run| run.out && !run.lacks_data) {
                    self.watchlist.watch(node, now);
                }
                self.propose_if_dynamic();
            }
            Instruction::Pause
            | Instruction::Resume
            | Instruction::Reopen
            | Instruction::Set(_) => {}
        }
    }

    /// Kills every running command.
    fn kill_running(&mut self) {
        for node in self.job.in_phase(NodePhase::Running).collect::<Vec<_>>() {
            self.forget_waits(node);
            self.effects.push_back(Effect::Kill(node));
        }
    }

    /// Drops everything that the node's command waits for.
    fn forget_waits(&mut self, node: NodeId) {
        self.watchlist.end_health_wait(node);
        self.readmissions.withdraw(node);
        self.claims.withdraw(node);
    }
}
