//! The progress of a job's changes of the ring.
use super::Job;
use crate::{NodePhase, StageChange};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_contract::ChangeKind;
use quorate_ring::NodeId;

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
    pub(crate) fn has_left_unplanned(&self, node: NodeId) -> bool {
        self.topology.gone.contains(&node) && !self.policy.expects_outside(&self.topology, node)
    }

    /// Returns `true` if the topology no longer has the target. A node that this job took down and
    /// that restarted with a new host id has not left.
    pub(crate) fn has_left_ring(&self, node: NodeId) -> bool {
        self.topology.gone.contains(&node)
            && (!self.state.nodes[&node].out || self.topology.successor_of(node).is_none())
    }

    /// Returns the present stage's change if it takes a node out of the ring. The observers alone
    /// confirm such a change.
    pub(crate) fn departure(&self) -> Option<&StageChange> {
        self.policy.change.as_ref().filter(|change| change.is_departure())
    }

    /// Returns `true` if the node is confirmed once it has left the ring, or has stopped.
    pub(crate) fn awaits_departure(&self, node: NodeId) -> bool {
        (self.departure().is_some() || self.policy.stops_for_maintenance())
            && self.is_in_stage(node)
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
    pub(crate) fn started_changes(&self) -> BTreeSet<NodeId> {
        match self.policy.change {
            Some(_) => &self.out_nodes() | &self.state.retried,
            None => BTreeSet::new(),
        }
    }

    /// Finds a member whose join was skipped unfinished, if the present stage needs a stable ring.
    /// Such a stage may delete the former replicas' copies of that member's data.
    pub(crate) fn unconfirmed_member(&self) -> Option<NodeId> {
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
}
