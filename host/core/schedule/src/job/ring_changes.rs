//! The job's side of stages that change the ring: their order, their stops and their confirmation.
use super::{Effect, Job};
use crate::{
    GateFailure, HoldReason, NodePhase, NodeRun, Outcome, Round, StageChange, StopCause, Transition,
};
use alloc::{collections::BTreeSet, format, string::String, vec::Vec};
use quorate_contract::{ChangeKind, STAYS_OUT};
use quorate_ring::NodeId;

/// How long a Cassandra that was just started may need until the ring lists it as joining.
pub(super) const INVISIBLE_JOIN_MS: u64 = 120_000;

fn takes_ranges(change: &StageChange) -> bool {
    change.kind == ChangeKind::Join && !change.whole_data_center
}

impl Job {
    /// Returns the members of the ring, and the nodes that the job brings into it or takes out.
    /// They are sorted by data center, rack and address.
    pub fn sorted_nodes(&self) -> Vec<NodeId> {
        let outside = self.topology.gone.iter().copied().filter(|id| !self.has_left_unplanned(*id));
        self.topology.sorted(self.topology.ids().chain(outside))
    }

    /// Returns `true` if the ring does not list the node, and the job's plan does not expect that.
    pub(super) fn has_left_unplanned(&self, node: NodeId) -> bool {
        self.topology.gone.contains(&node) && !self.policy.expects_outside(&self.topology, node)
    }

    /// Returns the present stage's change if it takes a node out of the ring. The observers alone
    /// confirm such a change.
    pub(super) fn departure(&self) -> Option<&StageChange> {
        self.policy.change.as_ref().filter(|change| change.is_departure())
    }

    /// Returns `true` if the present stage's departure decides when the node is confirmed.
    pub(super) fn awaits_departure(&self, node: NodeId) -> bool {
        self.departure().is_some() && self.is_in_stage(node)
    }

    /// Returns `true` if a node's run has ended, and the node may fail its gates because it is no
    /// longer in the ring. Only the observers show that.
    pub(super) fn may_have_left(&self, node: NodeId) -> bool {
        let run = &self.state.nodes[&node];
        self.policy.excludes_other_changes()
            && run.phase != NodePhase::Running
            && run.gate.is_some()
    }

    /// Returns `true` if the stage before has stopped a node that the ring still lists. Windows do
    /// not apply to the start of its replacement.
    pub fn replaces_stopped_node(&self) -> bool {
        let Some(previous) = self.state.stages.len().checked_sub(2) else { return false };
        self.policy.stages[previous].stops_for_replacement()
            && self.state.stages[previous].nodes.keys().any(|id| !self.topology.gone.contains(id))
    }

    /// Returns `true` from the start of a node's stop until the start of its replacement. The job
    /// must not be set aside meanwhile, or the node stays down.
    pub fn awaits_replacement(&self) -> bool {
        let has = |phase| self.in_phase(phase).any(|id| self.is_in_stage(id));
        match self.stage().is_some_and(|stage| stage.stops_for_replacement()) {
            true => has(NodePhase::Running) || has(NodePhase::Confirming) || has(NodePhase::Done),
            false => self.replaces_stopped_node() && has(NodePhase::Waiting),
        }
    }

    /// Returns the nodes on which the present stage may have begun its change.
    pub(super) fn started_changes(&self) -> BTreeSet<NodeId> {
        match self.policy.change {
            Some(_) => &self.out_nodes() | &self.state.retried,
            None => BTreeSet::new(),
        }
    }

    /// Returns `true` for a new host whose run was cut off so recently that its join may not be
    /// visible yet.
    pub(super) fn may_still_appear(&self, node: NodeId, now: u64) -> bool {
        let run = &self.state.nodes[&node];
        let was_aborted = run.is_given_up() || run.outcome.as_ref().is_none_or(Outcome::is_aborted);
        was_aborted
            && self.topology.new_hosts.contains(&node)
            && run.ended_at.is_some_and(|at| now < at + INVISIBLE_JOIN_MS)
    }

    /// Returns `true` if the present stage still needs a node that the ring does not list: the node
    /// is about to join, or its own run has taken it out.
    pub(super) fn is_absent_by_plan(&self, node: NodeId, run: &NodeRun, now: u64) -> bool {
        let is_abandoned = self.is_dropped(node) && !self.may_still_appear(node, now)
            || matches!(run.outcome, Some(Outcome::Skipped(_)));
        self.policy.change.as_ref().is_some_and(|change| match change.departing_node(node) {
            Some(departing) => departing == node && self.started_changes().contains(&node),
            None => self.topology.new_hosts.contains(&node) && !is_abandoned,
        })
    }

    /// Returns the node whose turn it is to change the ring: one that is out, or else the first
    /// that waits.
    pub(super) fn next_to_change(&self, waiting: &[NodeId]) -> Option<NodeId> {
        self.policy.change.as_ref()?;
        let retried = || waiting.iter().copied().find(|id| self.state.nodes[id].out);
        self.active_nodes().next().or_else(retried).or(waiting.first().copied())
    }

    /// Stops the job after a change that failed or was given up, whatever `--max-failures` allows.
    /// Cassandra may still carry it out, before any observer shows that.
    pub(super) fn stop_after_failed_change(&mut self, now: u64) {
        if self.policy.change.is_none() || self.state.stopping.is_some() {
            return;
        }
        let is_recent =
            |id: NodeId| self.state.nodes[&id].ended_at >= Some(self.state.run_started_at);
        let failed = (self.in_phase(NodePhase::Failed).filter(|id| self.is_in_stage(*id)))
            .find(|id| !self.is_dropped(*id) || is_recent(*id));
        if let Some(node) = failed {
            let address = self.topology.node(node).address;
            let text = format!("the topology change on {address} did not finish");
            self.stop(StopCause::ChangeRefused(text), now);
        }
    }

    /// Stops the job before it stops a node whose replacement is no longer part of the job.
    pub(super) fn stop_without_replacement(&mut self, now: u64) {
        let stops = self.stage().is_some_and(|stage| stage.stops_for_replacement());
        let next = self.next_stage().filter(|_| stops).and_then(|it| it.named_nodes.as_ref());
        let is_lost = |id: &&NodeId| self.is_dropped(**id) || self.failed_nodes().contains(id);
        if let Some(lost) = next.into_iter().flatten().find(is_lost) {
            let text = format!(
                "the replacement {} was skipped or has failed: cancel this job, and run the \
                 command again",
                self.topology.node(*lost).address
            );
            self.stop(StopCause::ChangeRefused(text), now);
        }
    }

    /// Stops the job before runs that are safe only with a host that the operator has skipped.
    pub(super) fn stop_after_skipped_host(&mut self, now: u64) {
        if self.state.dropped.is_empty() || self.in_phase(NodePhase::Waiting).next().is_none() {
            return;
        }
        let text = if let Some(host) = self.skipped_successor() {
            format!(
                "the replacement {} was skipped: cancel this job, and run the command again",
                self.topology.node(host).address
            )
        } else if let Some(host) = self.unconfirmed_member() {
            format!(
                "{0} is in the ring, but was skipped before its join was checked, so it may lack \
                 writes: cancel this job, and run no cleanup until you have repaired or removed {0}",
                self.topology.node(host).address
            )
        } else {
            return;
        };
        self.stop(StopCause::ChangeRefused(text), now);
    }

    /// Finds a skipped host that a later stage needs to replace a dead node. The stages before that
    /// one may power the dead node off. A job that stops live nodes has its own rule.
    fn skipped_successor(&self) -> Option<NodeId> {
        let stages = &self.policy.stages;
        if self.stage().is_none() || stages.iter().any(|stage| stage.stops_for_replacement()) {
            return None;
        }
        let later = stages.iter().skip(self.state.stages.len());
        later
            .filter_map(|stage| stage.change.as_ref())
            .filter(|change| change.kind == ChangeKind::Replace && change.dead.is_some())
            .flat_map(|change| change.order.iter().copied())
            .find(|host| self.is_dropped(*host))
    }

    /// Finds a member whose join was skipped unfinished, if the present stage needs a stable ring.
    /// Such a stage may delete the former replicas' copies of that member's data.
    fn unconfirmed_member(&self) -> Option<NodeId> {
        self.stage().filter(|stage| stage.planned.needs_stable_ring)?;
        let ended = self.state.stages.iter().take_while(|run| run.ended_at.is_some());
        self.policy.stages.iter().zip(ended).find_map(|(stage, run)| {
            let change = stage.change.as_ref()?;
            change.order.iter().copied().find(|host| {
                takes_ranges(change)
                    && self.is_dropped(*host)
                    && !self.topology.gone.contains(host)
                    && run.nodes.get(host) != Some(&NodePhase::Done)
            })
        })
    }

    /// Returns the hosts that take ranges from members in the stages that have begun. The flag is
    /// `true` if the host's run has succeeded, so that the former replicas' copies may go.
    pub fn joins(&self) -> Vec<(NodeId, bool)> {
        let mut joins = Vec::new();
        for (stage, run) in self.policy.stages.iter().zip(&self.state.stages) {
            let change = stage.change.iter().filter(|change| takes_ranges(change));
            for host in change.flat_map(|change| &change.order) {
                let phase = match run.ended_at {
                    Some(_) => run.nodes.get(host).copied(),
                    None => self.phase(*host),
                };
                joins.push((*host, phase == Some(NodePhase::Done)));
            }
        }
        joins
    }

    /// Stops the job before it creates or prepares a host for a node that it will no longer stop.
    pub(super) fn stop_before_needless_replacement(&mut self, now: u64) {
        let later = self.policy.stages.get(self.state.stages.len()..).unwrap_or_default();
        let waits = |id: &NodeId| self.phase(*id) == Some(NodePhase::Waiting);
        let skipped = later.windows(2).find_map(|pair| {
            let change = pair[1].change.as_ref().filter(|_| pair[0].stops_for_replacement())?;
            change.dead.filter(|old| self.is_dropped(*old) && change.order.iter().any(waits))
        });
        if let Some(old) = skipped {
            let text = format!(
                "{} was skipped, so it cannot be replaced: cancel this job, and run the command \
                 again without that node",
                self.topology.node(old).address
            );
            self.stop(StopCause::ChangeRefused(text), now);
        }
    }

    /// Stops the job if a fresh round shows that the next change cannot start, however long it
    /// waits. A run that asks for readmission then fails, since it would wait for ever.
    pub(super) fn stop_if_change_is_refused(&mut self, now: u64) {
        if self.policy.change.is_none() || self.stale_round_hold(now).is_some() {
            return;
        }
        let refusal = self.holds.iter().find_map(|(node, reason)| {
            let HoldReason::RingChange(violation) = reason else { return None };
            violation.is_permanent().then(|| (*node, violation.text(&self.topology)))
        });
        let Some((node, message)) = refusal else { return };
        self.stop(StopCause::ChangeRefused(message.clone()), now);
        if self.may_interrupt(node) {
            self.fail_run(node, message, now);
        }
    }

    /// Ends a run that is between two actions.
    fn fail_run(&mut self, node: NodeId, message: String, now: u64) {
        let code = if self.state.risks_data { STAYS_OUT } else { "refused" };
        self.holds.remove(&node);
        self.effects.push_back(Effect::GiveUp(node));
        self.on_command_ended(node, Outcome::Failed { code: code.into(), message }, now);
    }

    /// Fails a node whose gate can never hold.
    pub(super) fn fail_at_gate(&mut self, node: NodeId, gate: GateFailure, now: u64) {
        let NodeRun { phase, started_at, .. } = self.state.nodes[&node];
        if phase == NodePhase::Running {
            self.fail_run(node, gate.text(&self.topology), now);
        } else if phase == NodePhase::Confirming {
            let limit_ms = now.saturating_sub(started_at.unwrap_or(now));
            self.watched.remove(&node);
            self.record(Transition::TimedOut { node, limit_ms, gate: Some(gate) }, now);
        }
    }

    /// Returns a cause to stop if the present stage has lost the node that was to replace or
    /// remove a dead one. Later stages would assume that it has done so.
    pub(super) fn skipped_change_cause(&self) -> Option<StopCause> {
        let change = self.stage()?.change.as_ref()?;
        let dead = change.dead.filter(|dead| !self.topology.gone.contains(dead))?;
        let is_lost = |id: &NodeId| self.is_dropped(*id) || self.has_left_unplanned(*id);
        let selected = &self.state.stages.last()?.nodes;
        let is_skipped = change.order.iter().chain(selected.keys()).any(is_lost)
            && selected.keys().all(|id| is_lost(id) && self.phase(*id) == Some(NodePhase::Skipped));
        is_skipped.then(|| {
            StopCause::ChangeRefused(format!(
                "the node that was to replace or remove {} was skipped: cancel this job, and run \
                 the command again",
                self.topology.node(dead).address
            ))
        })
    }

    /// Checks that the change of the run on `node` is done. `health` is the result of its gates.
    pub(super) fn check_change(
        &self,
        round: &Round,
        node: NodeId,
        health: Result<(), GateFailure>,
    ) -> Result<(), GateFailure> {
        let change = self.policy.change.as_ref().filter(|_| self.is_in_stage(node));
        let (Some(change), Some(before)) = (change, &self.first_topology) else { return health };
        let run = &self.state.nodes[&node];
        let is_abandoned = matches!(run.phase, NodePhase::Failed | NodePhase::Waiting)
            || matches!(run.outcome, Some(Outcome::Skipped(_)));
        match change.is_departure() {
            true => change.check_departure(&self.topology, round, node, is_abandoned),
            false => {
                health.and_then(|()| change.check_arrival(before, &self.topology, round, node))
            }
        }
    }
}
