//! Outages that the guard did not know when it allowed a run: nodes that go down later, and nodes
//! on which an action of another job still runs.
use super::{Job, Phase, Ready};
use crate::{Guard, Strategy, Verdict, may_start};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_ring::{Liveness, Mode, NodeId, NodeStatus};

/// What this process knows of outages that the job did not cause.
#[derive(Clone, Debug, Default)]
pub(super) struct Outages {
    /// Those nodes at the last event. `None` before the first round.
    known: Option<BTreeSet<NodeId>>,
    /// Running nodes near which an outage began after the guard allowed them.
    affected: BTreeSet<NodeId>,
    /// Those of them that the guard would not allow now.
    must_ask: BTreeSet<NodeId>,
    /// Nodes on which an action of another job runs.
    occupied: BTreeSet<NodeId>,
    /// The nodes are being checked for such actions.
    is_checking: bool,
    /// When such an action was last seen to have ended.
    freed_at: u64,
}

impl Outages {
    /// Notes that the guard has allowed the node's run with all that is known now.
    pub(super) fn readmit(&mut self, node: NodeId) {
        self.affected.remove(&node);
        self.must_ask.remove(&node);
    }

    /// Returns `true` if a round that was asked for then shows all that other jobs' actions did.
    pub(super) fn trusts_round(&self, asked: u64) -> bool {
        !self.is_checking && asked >= self.freed_at
    }
}

impl Job {
    /// Returns the running nodes that must send [`super::Event::AsksToGoOn`] before their next
    /// action: an outage began after their start, and the guard would not start them now.
    pub fn must_ask(&self) -> &BTreeSet<NodeId> {
        &self.outages.must_ask
    }

    /// Returns the nodes on which an action of another job runs.
    pub fn occupied(&self) -> &BTreeSet<NodeId> {
        &self.outages.occupied
    }

    /// Holds every start until [`super::Event::OtherActions`] comes. Returns the nodes to check for
    /// it: the targets, and the nodes that share a replica set with a target.
    pub fn check_other_actions(&mut self) -> BTreeSet<NodeId> {
        self.outages.is_checking = true;
        let mut ready = None;
        let guard = match &self.ready {
            Some(ready) => &ready.guard,
            None => ready.insert(Guard::new(&self.topology, &self.policy)),
        };
        let mut is_near = alloc::vec![false; self.topology.nodes.len()];
        for node in self.targets.iter().flat_map(|target| guard.neighbourhood(*target)) {
            is_near[node.index()] = true;
        }
        self.topology.ids().filter(|id| is_near[id.index()]).collect()
    }

    pub(super) fn other_actions(&mut self, nodes: BTreeSet<NodeId>, now: u64) {
        // The last thing that an action did may have been to stop its node.
        if !self.outages.occupied.is_subset(&nodes) {
            self.outages.freed_at = now;
        }
        (self.outages.occupied, self.outages.is_checking) = (nodes, false);
    }

    /// Asks the guard again for every run that a new outage affects. Comes before the starts of
    /// the same event, which the guard decides with that outage known.
    pub(super) fn follow_outages(&mut self) {
        let new = self.new_outages();
        let (nodes, guards) = (&self.state.nodes, self.policy.guards());
        let runs = |id: &NodeId| nodes.get(id).is_some_and(|run| run.phase == Phase::Running);
        self.outages.affected.retain(|id| guards && runs(id));
        self.outages.must_ask.clear();
        if !guards || new.is_empty() && self.outages.affected.is_empty() {
            return;
        }
        let mut ready = self.make_ready();
        let Ready { guard, outs, .. } = &mut ready;
        self.bring_up_to_date(guard, outs);
        let center = |id: NodeId| &self.topology.node(id).data_center;
        let is_affected = |node: &NodeId| {
            let mut others = new.iter().filter(|other| *other != node);
            others.any(|other| {
                // `--max-out` counts the whole data center.
                center(*other) == center(*node) || guard.neighbourhood(*node).any(|id| id == *other)
            })
        };
        let affected: Vec<NodeId> = self.in_phase(Phase::Running).filter(is_affected).collect();
        self.outages.affected.extend(affected);
        let is_held = |id: &NodeId| may_start(&self.topology, guard, outs, *id) != Verdict::Admit;
        self.outages.must_ask = self.outages.affected.iter().copied().filter(is_held).collect();
        self.ready = Some(ready);
    }

    /// Returns the nodes that have become out or suspect since the last event. The job's own nodes
    /// are no news: the guard counted them at their start. It does not count those that are held.
    fn new_outages(&mut self) -> Vec<NodeId> {
        if self.newest.is_none() && self.outages.known.is_none() {
            return Vec::new();
        }
        let is_counted = |id: &NodeId| {
            self.state.nodes.get(id).is_some_and(|run| run.out) && !self.asking.contains(id)
        };
        let joins = Some(NodeStatus { liveness: Liveness::Up, mode: Mode::Joining });
        let not_up = self.state.not_up.iter().filter(|(_, status)| **status != joins);
        let shown = not_up.map(|(id, _)| id).chain(self.state.suspects.keys());
        let out: BTreeSet<NodeId> = shown.copied().filter(|id| !is_counted(id)).collect();
        let new = out.difference(self.outages.known.as_ref().unwrap_or(&out)).copied().collect();
        self.outages.known = Some(out);
        new
    }

    /// Returns the runs that wait between two actions because of a new outage. Their nodes are up.
    pub(super) fn held_by_outage(&self) -> BTreeSet<NodeId> {
        &self.asking & &self.outages.must_ask
    }

    /// Returns `true` if this waiting target is down, and starts before the runs that are held.
    /// Otherwise they would wait for the target to come back, and the target for them to end.
    pub(super) fn goes_before_held_runs(&self, node: NodeId) -> bool {
        let is_proposed = || {
            let mut groups = self.state.proposed.iter().flat_map(|proposed| &proposed.groups);
            groups.any(|group| group.nodes.contains(&node))
        };
        self.state.down.contains(&node)
            && !self.held_by_outage().is_empty()
            && self.active().all(|id| self.asking.contains(&id))
            && (self.policy.strategy != Strategy::Component || is_proposed())
    }
}
