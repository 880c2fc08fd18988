//! Ends one stage of a job and starts the next.
use super::{Job, NodePhase};
use crate::{IllegalTransition, Impact, StagePolicy, StageRun, StopCause, Transition};
use alloc::{collections::BTreeSet, string::String};
use quorate_contract::{AfterFailure, Stage};
use quorate_ring::NodeId;

/// The maximum number of nodes tried for a stage that may be retried on another node.
const MAX_NODES_TRIED: usize = 3;

/// How often the topology read for a stage is tried before the job stops, and the pause between
/// tries.
const MAX_TOPOLOGY_READS: u32 = 3;
const TOPOLOGY_READ_PAUSE_MS: u64 = 5_000;

/// This process's progress towards the next stage.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StageGap {
    /// How often the topology was requested.
    topology_reads: u32,
    /// When it was last requested.
    read_at: u64,
    /// The topology has arrived since.
    pub(super) has_topology: bool,
    /// When to check again without an event.
    pub(super) wakes_at: Option<u64>,
}

impl Job {
    /// The stages that have begun; none in a job without stages.
    pub fn stages(&self) -> &[StageRun] {
        &self.state.stages
    }

    /// The newest stage that has begun.
    pub fn stage(&self) -> Option<&StagePolicy> {
        self.policy.stages.get(self.state.stages.len().checked_sub(1)?)
    }

    /// The first stage that hasn't begun.
    pub fn next_stage(&self) -> Option<&StagePolicy> {
        self.policy.stages.get(self.state.stages.len())
    }

    /// Whether the node is one of the present stage, and not merely left over from an earlier one.
    pub fn is_in_stage(&self, node: NodeId) -> bool {
        let selected = self.state.stages.last().is_none_or(|run| run.nodes.contains_key(&node));
        selected && self.state.nodes.contains_key(&node)
    }

    /// Returns how many targets are not in the present stage. Skipping one of its nodes does not
    /// change the number, so a replayed run gets the same value.
    pub fn left_out_of_stage(&self) -> u32 {
        let Some(run) = self.state.stages.last() else { return 0 };
        self.targets.len().saturating_sub(run.nodes.len()) as u32
    }

    /// Returns the node's position among the targets in the present stage, and their number. As
    /// for [`Self::left_out_of_stage`], a skip changes neither.
    pub fn place_in_stage(&self, node: NodeId) -> (u32, u32) {
        let (index, count) = match self.state.stages.last() {
            Some(run) => (run.nodes.range(..node).count(), run.nodes.len()),
            None => (self.targets.range(..node).count(), self.targets.len()),
        };
        (index as u32, count as u32)
    }

    /// Returns `true` if no later stage selects the node, because it was skipped by the operator or
    /// for being down.
    pub fn is_dropped(&self, node: NodeId) -> bool {
        self.state.dropped.contains(&node)
    }

    /// Returns `true` if `--retry-failed` applies to the node, should it have failed.
    pub fn may_retry(&self, node: NodeId) -> bool {
        self.is_in_stage(node) && !self.is_dropped(node)
    }

    /// The targets that later stages may select.
    pub fn targets_for_later_stages(&self) -> BTreeSet<NodeId> {
        let mut targets = self.remaining_targets();
        targets.retain(|id| self.policy.may_select_from(self.state.stages.len(), *id));
        targets
    }

    /// Returns the targets that are still part of the job, if it has a further stage.
    pub(super) fn remaining_targets(&self) -> BTreeSet<NodeId> {
        match self.next_stage() {
            Some(_) => (self.targets.difference(&self.state.dropped).copied())
                .filter(|id| !self.has_left_unplanned(*id))
                .collect(),
            None => BTreeSet::new(),
        }
    }

    /// Whether a stage is left, and no failure keeps it from beginning.
    pub fn has_pending_stage(&self) -> bool {
        self.next_stage().is_some() && !self.is_held_by_failure()
    }

    /// When the soak before the next stage is over, once the stage before it has ended.
    pub fn soaks_until(&self) -> Option<u64> {
        let soak = Some(self.next_stage()?.planned.soak_ms).filter(|ms| *ms > 0)?;
        Some(self.state.stages.last()?.ended_at?.saturating_add(soak))
    }

    pub(super) fn continues_after_failure(&self) -> bool {
        self.stage().is_some_and(|stage| stage.planned.after_failure == AfterFailure::GoOn)
    }

    fn is_held_by_failure(&self) -> bool {
        let holds = |node: NodeId| self.may_retry(node) && !self.has_left_unplanned(node);
        !self.continues_after_failure() && self.in_phase(NodePhase::Failed).any(holds)
    }

    /// Ends the present stage if nothing of it is left, and starts the next one if nothing holds
    /// it. Returns `true` if there may be new nodes to start.
    pub(super) fn advance_stage(&mut self, now: u64) -> bool {
        self.stage_gap.wakes_at = None;
        if self.policy.stages.is_empty()
            || self.state.has_unfinished_nodes()
            || self.is_held_by_failure()
        {
            return false;
        }
        if self.state.stages.last().is_some_and(|run| run.ended_at.is_none()) {
            if self.left_out_canary().is_some_and(|node| self.reassign_stage(node, now)) {
                return true;
            }
            if let Some(cause) = self.skipped_change_cause() {
                self.stop(cause, now);
                return false;
            }
            self.record(Transition::StageEnded, now);
            self.stage_gap = StageGap::default();
        }
        let Some(stage) = self.next_stage().cloned() else { return false };
        let nodes = self.policy.select_stage_nodes(
            &self.state.stages,
            &self.topology,
            &self.targets_for_later_stages(),
        );
        let select = &stage.planned.select;
        let depends_on_topology = select.state.is_some() || select.version.is_some();
        let may_run = depends_on_topology || !nodes.is_empty();
        if let Some(cause) = self.stop_cause_before(&stage, may_run) {
            self.stop(cause, now);
        }
        if self.state.paused.is_some() {
            // A topology from before a pause may be days old after it.
            self.stage_gap = StageGap::default();
        }
        // A response in flight would be mistaken for one about the next stage.
        let is_asking = self.proposing || self.reading_topology;
        if self.state.stopping.is_some() || self.state.paused.is_some() || is_asking {
            return false;
        }
        if let Some(until) = self.soaks_until().filter(|until| may_run && now < *until) {
            self.stage_gap.wakes_at = Some(until);
            return false;
        }
        // Without rounds, only the topology shows which nodes are down.
        let took_down = self.policy.impact == Impact::Down && self.departure().is_none();
        let may_be_wrong = took_down || self.policy.ignore_down_nodes;
        let is_blind =
            stage.impact == Impact::None && may_be_wrong && !self.state.stages.is_empty();
        let Stage { refresh, pause, no_way_back, soak_ms, .. } = &stage.planned;
        // Rounds do not show a change of release.
        let checks_releases = stage.change.is_some();
        let may_be_days_later = pause.is_some() || no_way_back.is_some() || *soak_ms > 0;
        let wants_topology =
            *refresh || depends_on_topology || is_blind || may_be_days_later || checks_releases;
        if (may_run && wants_topology && self.has_ring() || self.unread_first_node().is_some())
            && !self.ensure_fresh_topology(now)
        {
            return false;
        }
        self.record(Transition::StageStarted { nodes }, now);
        self.watch_out_nodes(now);
        self.generations.clear();
        self.newest_round = None;
        self.propose();
        true
    }

    fn stop_cause_before(&self, stage: &StagePolicy, may_run: bool) -> Option<StopCause> {
        let (index, name) = (self.state.stages.len(), stage.planned.name.clone());
        let limit = self.state.stop_after.filter(|max| may_run && self.state.started >= *max);
        // An operator who continues a job that stopped here has read the text.
        let pauses = may_run && !self.state.stopped_before_stage;
        match (stage.planned.no_way_back.clone(), stage.planned.pause.clone()) {
            _ if self.policy.is_stage_approved(index) => limit.map(StopCause::StopAfter),
            (Some(text), _) => Some(StopCause::NoWayBack { stage: name, text }),
            (None, Some(text)) if pauses => Some(StopCause::BeforeStage { stage: name, text }),
            (None, _) => limit.map(StopCause::StopAfter),
        }
    }

    /// Returns `true` if the topology was read for the next stage. Otherwise requests it.
    fn ensure_fresh_topology(&mut self, now: u64) -> bool {
        let StageGap { topology_reads, read_at, has_topology, .. } = self.stage_gap;
        if topology_reads > 0 && has_topology {
            return true;
        }
        if topology_reads == MAX_TOPOLOGY_READS {
            self.stop(
                StopCause::TopologyUnreadable(self.topology_error.clone().unwrap_or_default()),
                now,
            );
        } else if topology_reads > 0 && now < read_at + TOPOLOGY_READ_PAUSE_MS {
            self.stage_gap.wakes_at = Some(read_at + TOPOLOGY_READ_PAUSE_MS);
        } else {
            self.stage_gap = StageGap {
                topology_reads: topology_reads + 1,
                read_at: now,
                ..StageGap::default()
            };
            self.request_topology();
        }
        false
    }

    /// Checks that a stage is part of the plan and runs only on targets. The journal may come from
    /// elsewhere.
    pub(super) fn check_stage(&self, transition: &Transition) -> Result<(), IllegalTransition> {
        let non_target = if let Transition::StageStarted { nodes } = transition {
            nodes.iter().find(|id| !self.targets.contains(id) || self.next_stage().is_none())
        } else if let Transition::StageReassigned { other, .. }
        | Transition::Machine { node: other, .. } = transition
        {
            Some(other).filter(|id| !self.targets.contains(id))
        } else {
            None
        };
        let illegal = |node: &NodeId| IllegalTransition {
            transition: "stage-begun",
            node: *node,
            phase: None,
        };
        non_target.map(illegal).map_or(Ok(()), Err)
    }

    /// Applies the policy of a stage that has begun, for readers of the journal too. A stage
    /// without nodes changes nothing.
    pub(super) fn enter_stage(&mut self) {
        let Some(stage) = self.stage().filter(|_| self.state.has_unfinished_nodes()) else {
            return;
        };
        let is_free =
            !stage.affects_clients() && self.policy.stages.iter().any(StagePolicy::affects_clients);
        // `--stop-after` must not end a run between a node's stop and its replacement.
        let is_free = is_free || stage.stops_for_replacement();
        (self.state.starts_are_free, self.state.risks_data) = (is_free, stage.planned.risks_data);
        self.policy.enter_stage(self.state.stages.len() - 1);
        self.scheduling = None;
    }

    /// Reassigns a run-once stage to another node, if it failed on `node` and is known to have
    /// ended there.
    pub(super) fn retry_on_other_node(&mut self, node: NodeId, now: u64) {
        let run = &self.state.nodes[&node];
        let is_wanted = self.stage().is_some_and(|stage| stage.planned.again_elsewhere);
        let is_over = run.phase == NodePhase::Failed && !run.out && !run.stays_out;
        if is_wanted
            && is_over
            && self.state.stages.last().is_some_and(|it| it.nodes.len() < MAX_NODES_TRIED)
        {
            self.reassign_stage(node, now);
        }
    }

    /// Returns one node of a stage for a few nodes, if all of them were left out, so that the stage
    /// proved nothing. A run-once stage is not started twice unless the plan allows that.
    fn left_out_canary(&self) -> Option<NodeId> {
        let (planned, present) = (&self.stage()?.planned, self.state.stages.last()?);
        let may_repeat = !planned.once || planned.again_elsewhere;
        let is_left_out = |id: &NodeId| {
            let run = &self.state.nodes[id];
            let is_gone = self.is_dropped(*id) || self.has_left_unplanned(*id);
            is_gone && run.phase != NodePhase::Done && (may_repeat || run.started_at.is_none())
        };
        let is_for_few = planned.once || planned.select.first.is_some();
        present
            .nodes
            .keys()
            .next_back()
            .copied()
            .filter(|_| is_for_few && present.nodes.keys().all(is_left_out))
    }

    /// Replaces `node` with the next node that the stage's selector returns. Returns `false` if
    /// there is none.
    fn reassign_stage(&mut self, node: NodeId, now: u64) -> bool {
        let Some((present, before)) = self.state.stages.split_last() else { return false };
        let mut others = &self.targets - &self.state.dropped;
        others.retain(|id| !present.nodes.contains_key(id));
        let other = self.policy.select_stage_nodes(before, &self.topology, &others).pop_first();
        let is_made = other
            .is_some_and(|other| self.record(Transition::StageReassigned { node, other }, now));
        self.propose();
        is_made
    }

    /// Returns the index of the next stage that has a soak.
    pub(super) fn next_soak_index(&self) -> Result<usize, String> {
        let soaks = |index: &usize| self.policy.stages[*index].planned.soak_ms > 0;
        let index = (self.state.stages.len()..self.policy.stages.len()).find(soaks);
        index.ok_or_else(|| "no remaining stage has a soak".into())
    }
}
