//! What the guard did not know when it allowed a run: nodes that go down later, a down node that
//! comes back, a new topology, and nodes on which an action of another job still runs.
use super::{Job, NodePhase, SchedulingState};
use crate::{ClearedBy, Guard, Strategy, Verdict, may_start};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::{Liveness, NodeId, NodeMode, NodeStatus, Topology};

/// What this process knows of outages that the job did not cause.
#[derive(Clone, Debug, Default)]
pub(super) struct ExternalOutages {
    /// Those nodes at the last event. `None` before the first round.
    known: Option<BTreeSet<NodeId>>,
    /// Running nodes that an outage or a new topology affected after the guard allowed them, or
    /// that ask again.
    affected: BTreeSet<NodeId>,
    /// Those of them that the guard would not allow now.
    needs_readmission: BTreeSet<NodeId>,
    /// Runs that the job may leave as they are, for as long as they await readmission.
    safe_to_interrupt: BTreeSet<NodeId>,
    /// Running nodes that were allowed because they were down.
    admitted_down: BTreeSet<NodeId>,
    /// For each node that is down, how many rounds in a row have shown that.
    rounds_down: BTreeMap<NodeId, u8>,
    /// Nodes on which an action of another job runs.
    occupied: BTreeSet<NodeId>,
    /// The nodes are being checked for such actions.
    is_checking: bool,
    /// When such an action was last seen to have ended.
    freed_at: u64,
    /// When a run last found Cassandra running on a node that is shown as down.
    returned_at: u64,
}

impl ExternalOutages {
    /// Notes that the guard has allowed the node's run with all that is known now.
    pub(super) fn readmit(&mut self, node: NodeId, is_down: bool) {
        self.affected.remove(&node);
        self.needs_readmission.remove(&node);
        self.note_admission(node, is_down);
    }

    /// Notes whether the node was down when its run was allowed.
    pub(super) fn note_admission(&mut self, node: NodeId, is_down: bool) {
        match is_down {
            true => self.admitted_down.insert(node),
            false => self.admitted_down.remove(&node),
        };
    }

    /// Notes that a run asks for readmission. If its node is shown as down, it may have come back
    /// since that round, which therefore admits nothing any more.
    pub(super) fn note_readmission_request(&mut self, node: NodeId, is_down: bool, now: u64) {
        self.affected.insert(node);
        self.safe_to_interrupt.remove(&node);
        self.rounds_down.remove(&node);
        if is_down {
            self.returned_at = now;
        }
    }

    /// Counts a round in which every observer showed these nodes as down.
    pub(super) fn count_down_round(&mut self, down: &BTreeSet<NodeId>, queried_at: u64) {
        self.rounds_down.retain(|node, _| down.contains(node));
        // An older round does not know that a node has come back.
        if queried_at >= self.returned_at {
            for node in down {
                let rounds = self.rounds_down.entry(*node).or_default();
                *rounds = rounds.saturating_add(1);
            }
        }
    }

    /// Makes these runs ask before their next action. Lasts until the next event.
    pub(super) fn require_readmission(&mut self, nodes: &BTreeSet<NodeId>) {
        self.needs_readmission.extend(nodes);
    }

    /// Notes that another job may have been at work until now.
    pub(super) fn distrust_rounds_before(&mut self, now: u64) {
        self.freed_at = now;
    }

    pub(super) fn note_safe_to_interrupt(&mut self, node: NodeId) {
        self.safe_to_interrupt.insert(node);
    }

    /// Returns `true` if a round queried at `queried_at` shows all that other jobs' actions did,
    /// and every node that is known to have come back.
    pub(super) fn trusts_round(&self, queried_at: u64) -> bool {
        !self.is_checking && queried_at >= self.freed_at && queried_at >= self.returned_at
    }
}

impl Job {
    /// Returns the running nodes that must send [`super::JobEvent::ReadmitRequested`] before their
    /// next action: an outage began or the topology changed after their start, and the guard would
    /// not start them now.
    pub fn needs_readmission(&self) -> &BTreeSet<NodeId> {
        &self.external_outages.needs_readmission
    }

    /// Returns the running nodes that were allowed only because they were down. Such a node may
    /// come back by itself; its run must then send [`super::JobEvent::ReadmitRequested`] before it
    /// stops Cassandra.
    pub fn admitted_while_down(&self) -> &BTreeSet<NodeId> {
        &self.external_outages.admitted_down
    }

    /// Returns the nodes on which an action of another job runs.
    pub fn nodes_with_other_actions(&self) -> &BTreeSet<NodeId> {
        &self.external_outages.occupied
    }

    /// Holds every start until [`super::JobEvent::OtherActions`] comes. Returns the nodes to check
    /// for it: the targets, and the nodes that share a replica set with a target.
    pub fn check_other_actions(&mut self) -> BTreeSet<NodeId> {
        self.external_outages.is_checking = true;
        let mut scheduling = None;
        let guard = match &self.scheduling {
            Some(scheduling) => &scheduling.guard,
            None => scheduling.insert(Guard::new(&self.topology, &self.policy)),
        };
        let mut is_near = alloc::vec![false; self.topology.nodes.len()];
        for node in self.targets.iter().flat_map(|target| guard.neighbourhood(*target)) {
            is_near[node.index()] = true;
        }
        self.topology.ids().filter(|id| is_near[id.index()]).collect()
    }

    pub(super) fn on_other_actions(&mut self, nodes: BTreeSet<NodeId>, now: u64) {
        // The last thing that an action did may have been to stop its node.
        if !self.external_outages.occupied.is_subset(&nodes) {
            self.external_outages.freed_at = now;
        }
        (self.external_outages.occupied, self.external_outages.is_checking) = (nodes, false);
    }

    /// Replaces the topology, and marks the runs that only the old one allowed. A running node may
    /// now share a range with a node that was already out, or with another running node.
    pub(super) fn replace_topology(&mut self, topology: Topology) {
        let allowed_before = self.allowed_runs();
        self.topology = topology.into();
        self.scheduling = None;
        let refused = &allowed_before - &self.allowed_runs();
        // A node that its own command removes from the ring would never be allowed again.
        let serves = |id: &NodeId| {
            !self.topology.gone.contains(id) && self.topology.node(*id).status.is_up_normal()
        };
        self.external_outages.affected.extend(refused.into_iter().filter(serves));
    }

    /// Returns the running nodes that the guard would allow now.
    fn allowed_runs(&mut self) -> BTreeSet<NodeId> {
        if !self.policy.is_guarded() || self.count_in_phase(NodePhase::Running) == 0 {
            return BTreeSet::new();
        }
        let mut scheduling = self.take_scheduling();
        let SchedulingState { guard, outages, .. } = &mut scheduling;
        self.refresh_outages_for_readmission(guard, outages);
        let is_allowed =
            |id: &NodeId| may_start(&self.topology, guard, outages, *id) == Verdict::Admit;
        let allowed = self.in_phase(NodePhase::Running).filter(is_allowed).collect();
        self.scheduling = Some(scheduling);
        allowed
    }

    /// Asks the guard again for every run that a new outage affects. Comes before the starts of
    /// the same event, which the guard decides with that outage known.
    pub(super) fn recheck_affected_runs(&mut self) {
        let new = self.new_outages();
        let (nodes, guards) = (&self.state.nodes, self.policy.is_guarded());
        let runs = |id: &NodeId| nodes.get(id).is_some_and(|run| run.phase == NodePhase::Running);
        self.external_outages.affected.retain(|id| guards && runs(id));
        self.external_outages.admitted_down.retain(|id| guards && runs(id));
        self.external_outages.needs_readmission.clear();
        if !guards || new.is_empty() && self.external_outages.affected.is_empty() {
            return;
        }
        let mut scheduling = self.take_scheduling();
        let SchedulingState { guard, outages, .. } = &mut scheduling;
        self.refresh_outages(guard, outages);
        let center = |id: NodeId| &self.topology.node(id).data_center;
        let is_affected = |node: &NodeId| {
            let mut others = new.iter().filter(|other| *other != node);
            others.any(|other| {
                // `--max-out` counts the whole data center.
                center(*other) == center(*node) || guard.neighbourhood(*node).any(|id| id == *other)
            })
        };
        let affected: Vec<NodeId> = self.in_phase(NodePhase::Running).filter(is_affected).collect();
        self.external_outages.affected.extend(affected);
        let is_held =
            |id: &NodeId| may_start(&self.topology, guard, outages, *id) != Verdict::Admit;
        self.external_outages.needs_readmission =
            self.external_outages.affected.iter().copied().filter(is_held).collect();
        self.scheduling = Some(scheduling);
    }

    /// Returns `true` if the node has a running command and does not count as down. One view may be
    /// wrong or old, and the command would then stop a node that serves. So the node is exempt from
    /// the guard and the lease only after two rounds in a row since it asked for readmission.
    pub(super) fn may_still_serve(&self, node: NodeId) -> bool {
        let is_down = self.awaiting_readmission.contains(&node)
            && self.external_outages.rounds_down.get(&node).is_some_and(|rounds| *rounds >= 2);
        self.phase(node) == Some(NodePhase::Running) && !is_down
    }

    /// Returns the nodes that have become out or suspect since the last event. The job's own nodes
    /// are no news: the guard counted them at their start. It does not count those that are held.
    fn new_outages(&mut self) -> Vec<NodeId> {
        if self.newest_round.is_none() && self.external_outages.known.is_none() {
            return Vec::new();
        }
        let is_counted = |id: &NodeId| {
            self.state.nodes.get(id).is_some_and(|run| run.out)
                && !self.awaiting_readmission.contains(id)
        };
        let joins = Some(NodeStatus { liveness: Liveness::Up, mode: NodeMode::Joining });
        let not_up = self.state.not_up.iter().filter(|(_, status)| **status != joins);
        let shown = not_up.map(|(id, _)| id).chain(self.state.suspects.keys());
        let out: BTreeSet<NodeId> = shown.copied().filter(|id| !is_counted(id)).collect();
        let new =
            out.difference(self.external_outages.known.as_ref().unwrap_or(&out)).copied().collect();
        self.external_outages.known = Some(out);
        new
    }

    /// Returns the runs that wait between two actions because of a new outage. Their nodes are up.
    pub(super) fn held_by_outage(&self) -> BTreeSet<NodeId> {
        &self.awaiting_readmission & &self.external_outages.needs_readmission
    }

    /// Returns `true` if the node's run awaits readmission, and may be left as it is.
    pub(super) fn may_interrupt(&self, node: NodeId) -> bool {
        self.awaiting_readmission.contains(&node)
            && self.external_outages.safe_to_interrupt.contains(&node)
    }

    /// Returns the runs that only this job's other nodes block, and that it may interrupt.
    pub(super) fn runs_blocked_by_job(&self) -> BTreeSet<NodeId> {
        let is_blocked = |id: &NodeId| {
            self.external_outages.safe_to_interrupt.contains(id)
                && self.holds.get(id).is_some_and(|it| it.cleared_by() == ClearedBy::ThisJob)
        };
        self.up_awaiting_readmission().filter(is_blocked).collect()
    }

    /// Returns `true` if this waiting target is down, and starts before the runs that are held.
    /// Otherwise they would wait for the target to come back, and the target for them to end.
    pub(super) fn goes_before_held_runs(&self, node: NodeId) -> bool {
        let is_proposed = || {
            let mut groups = self.state.proposal.iter().flat_map(|proposed| &proposed.groups);
            groups.any(|group| group.nodes.contains(&node))
        };
        self.state.down.contains(&node)
            && !self.held_by_outage().is_empty()
            && self.active_nodes().all(|id| self.awaiting_readmission.contains(&id))
            && (self.policy.strategy != Strategy::Component || is_proposed())
    }
}
