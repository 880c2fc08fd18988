//! The stages of a job: the results of those that have started, and the selection of nodes for the
//! next one.
use crate::{Impact, NodePhase, Policy, StageChange};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::{String, ToString as _},
    vec::Vec,
};
use quorate_contract::{ClusterChange, Select};
use quorate_ring::{NodeId, Topology, canonical_release};

/// A stage that has begun. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StageRun {
    /// The nodes that the stage selected, and where each was when the stage ended.
    pub nodes: BTreeMap<NodeId, NodePhase>,
    /// When the stage began.
    pub started_at: u64,
    /// When the stage ended.
    pub ended_at: Option<u64>,
}

impl Policy {
    /// Applies the settings of the stage at `index`.
    pub fn enter_stage(&mut self, index: usize) {
        let Some(stage) = self.stages.get(index) else { return };
        self.impact = stage.impact;
        self.strategy = stage.strategy;
        self.unguarded = stage.unguarded;
        self.keeps_serving = stage.planned.keeps_serving;
        self.gates.clone_from(&stage.gates);
        self.dc_parallel = stage.dc_parallel;
        self.stable_ms = stage.stable_ms;
        self.stage_concurrency = stage.planned.max_concurrency;
        self.change.clone_from(&stage.change);
        self.needs_stable_ring = stage.planned.needs_stable_ring;
        self.without_clients = stage.planned.without_clients;
    }

    /// Returns the index of the stage with this name.
    pub fn stage_index(&self, name: &str) -> Option<usize> {
        self.stages.iter().position(|stage| stage.planned.name == name)
    }

    /// Returns `true` if `--yes-through` names this stage or a later one.
    pub fn is_stage_approved(&self, index: usize) -> bool {
        self.yes_through.as_deref().and_then(|name| self.stage_index(name)) >= Some(index)
    }

    /// Returns an error text if `--yes-through` cannot name this stage.
    pub fn unknown_stage_error(&self, name: &str) -> Option<String> {
        let names: Vec<&str> = self.stages.iter().map(|it| it.planned.name.as_str()).collect();
        self.stage_index(name).is_none().then(|| match names.is_empty() {
            true => "the job has no stage to stop before".into(),
            false => alloc::format!("the job's stages are {}", names.join(", ")),
        })
    }

    /// Predicts the nodes of each stage, assuming that every node succeeds and that only new hosts
    /// change the topology.
    pub fn predict_stage_nodes(
        &self,
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
    ) -> Vec<BTreeSet<NodeId>> {
        let mut started = Vec::new();
        let mut topology = topology.clone();
        for stage in &self.stages {
            let nodes = self.select_stage_nodes(&started, &topology, targets);
            stage.change.iter().for_each(|change| change.assume_joined(&mut topology));
            if stage.planned.cluster_change == Some(ClusterChange::Create) {
                topology.gone.retain(|id| !nodes.contains(id));
            }
            let nodes = nodes.into_iter().map(|id| (id, NodePhase::Done)).collect();
            started.push(StageRun { nodes, ..StageRun::default() });
        }
        started.into_iter().map(|run| run.nodes.into_keys().collect()).collect()
    }

    /// Returns `true` if the job may find the node outside the ring: it changes the node's
    /// membership, or it runs on listed hosts that never join, with or without a ring.
    pub fn expects_outside(&self, topology: &Topology, node: NodeId) -> bool {
        let is_spare = topology.new_hosts.contains(&node) && self.changes().next().is_none();
        self.changes_membership_of(node)
            || self.cluster_change().is_none() && (is_spare || topology.ids().next().is_none())
    }

    /// Returns the targets that the stage after `before` selects.
    pub fn select_stage_nodes(
        &self,
        before: &[StageRun],
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
    ) -> BTreeSet<NodeId> {
        let Some(stage) = self.stages.get(before.len()) else { return BTreeSet::new() };
        let select = &stage.planned.select;
        let later = self.stages[before.len() + 1..].iter().filter_map(|next| next.change.as_ref());
        let racks = stage
            .planned
            .receivers_only
            .then(|| StageChange::receiving_racks(topology, later))
            .flatten();
        let may_receive = |id: NodeId| {
            let node = topology.node(id);
            racks.as_ref().is_none_or(|racks| racks.contains(&(&node.data_center, &node.rack)))
        };
        let fits = |id: &NodeId| {
            targets.contains(id)
                && stage.named_nodes.as_ref().is_none_or(|named| named.contains(id))
                && matches_topology(select, topology, *id)
                && may_receive(*id)
                && self.matches_earlier_stages(select, before, *id)
        };
        // A stage without an impact must not reach another node that has the address by now, or a
        // node that has joined and was removed again.
        let may_be_outside = |id: &NodeId| {
            let has_joined = !topology.new_hosts.contains(id)
                && self.changes().all(|it| !it.is_departure() || !it.order.contains(id));
            let is_harmless =
                stage.impact == Impact::None && !has_joined && topology.successor_of(*id).is_none();
            stage.named_nodes.is_some()
                && self.expects_outside(topology, *id)
                && (is_harmless || stage.change.is_some())
        };
        let outside = topology.gone.iter().copied().filter(fits).filter(may_be_outside);
        let mut nodes: Vec<NodeId> = topology.ids().filter(fits).chain(outside).collect();
        nodes.sort_by_key(|id| !topology.node(*id).status.is_up_normal());
        let max = if stage.planned.once { Some(1) } else { select.first };
        nodes.into_iter().take(max.map_or(usize::MAX, |max| max as usize)).collect()
    }

    fn matches_earlier_stages(&self, select: &Select, before: &[StageRun], node: NodeId) -> bool {
        let phase = |name: &String| before.get(self.stage_index(name)?)?.nodes.get(&node).copied();
        let has_failed = before.iter().any(|run| run.nodes.get(&node) == Some(&NodePhase::Failed));
        select.failed_of.as_ref().map_or(!has_failed, |name| phase(name) == Some(NodePhase::Failed))
            && select.done_of.as_ref().is_none_or(|name| phase(name) == Some(NodePhase::Done))
            && select.rest_of.as_ref().is_none_or(|name| phase(name).is_none())
    }
}

fn matches_topology(select: &Select, topology: &Topology, node: NodeId) -> bool {
    let node = topology.node(node);
    let is = |wanted: &Option<String>, has: &str| wanted.as_ref().is_none_or(|it| it == has);
    let runs = |line: &String| {
        let line = canonical_release(line);
        let rest = node.version.as_deref().and_then(|version| version.strip_prefix(&line));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '-']))
    };
    is(&select.data_center, node.data_center.as_str())
        && is(&select.rack, node.rack.as_str())
        && is(&select.state, &node.status.to_string())
        && select.version.as_ref().is_none_or(runs)
}
