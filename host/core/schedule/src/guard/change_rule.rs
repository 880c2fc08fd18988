//! The guard's rule for topology changes: one at a time in a cluster, whoever began it, and only in
//! a healthy cluster that keeps its replication afterwards.
//!
//! That all observers show the same ring is the job's part, as for any other start.
use super::{Guard, Outages, unhealthy_nodes};
use crate::{ChangeViolation, OutCause, Policy, StageChange};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use quorate_contract::ChangeKind;
use quorate_ring::{
    Liveness, NodeId, NodeMode, NodeStatus, Topology, is_release_before, release_line,
};

/// The first release whose ring is managed by the cluster metadata service.
const FIRST_UNSUPPORTED_RELEASE: (u32, u32) = (5, 1);

const UP_LEAVING: NodeStatus = NodeStatus { liveness: Liveness::Up, mode: NodeMode::Leaving };

/// The rule for one stage's change on one topology.
#[derive(Clone, Debug)]
pub(super) struct ChangeRule {
    change: StageChange,
    /// See [`StageChange::missing_sources`].
    missing_sources: BTreeMap<NodeId, Vec<ChangeViolation>>,
}

/// Finds a node that joins, leaves or moves, in the topology or for any observer. Ignores the
/// changes for which `is_own` returns `true`.
pub(super) fn find_changing_node(
    topology: &Topology,
    outages: &Outages,
    is_own: impl Fn(NodeId, NodeMode) -> bool,
) -> Option<ChangeViolation> {
    let mapped = topology.ids().map(|id| (id, topology.node(id).status.mode));
    let observed = outages.not_up.iter().filter_map(|(id, status)| Some((*id, (*status)?.mode)));
    (mapped.chain(observed))
        .filter(|(_, mode)| {
            matches!(mode, NodeMode::Joining | NodeMode::Leaving | NodeMode::Moving)
        })
        .find(|(id, mode)| !is_own(*id, *mode))
        .map(|(id, mode)| ChangeViolation::OtherChange(id, mode))
}

impl ChangeRule {
    pub(super) fn new(topology: &Topology, change: &StageChange) -> Self {
        Self { change: change.clone(), missing_sources: change.missing_sources(topology) }
    }

    /// Returns why the run on `node` may not start or continue; `None` if it may.
    pub(super) fn check(
        &self,
        topology: &Topology,
        outages: &Outages,
        node: NodeId,
    ) -> Option<ChangeViolation> {
        let is_foreign = self.change.adds(node)
            && !topology.gone.contains(&node)
            && !outages.changes_started.contains(&node);
        if is_foreign || topology.successor_of(node).is_some() {
            return Some(ChangeViolation::AddressInUse(node));
        }
        // What is left of the run no longer changes the ring.
        if self.is_finished(topology, outages, node) {
            return None;
        }
        self.check_cluster(topology, outages, node)
            .or_else(|| self.check_replication(topology, &[node]).into_iter().next())
    }

    fn is_finished(&self, topology: &Topology, outages: &Outages, node: NodeId) -> bool {
        if let Some(departing) = self.change.departing_node(node) {
            return topology.gone.contains(&departing);
        }
        let has_arrived = match self.change.adds(node) {
            true => !topology.new_hosts.contains(&node),
            false => self.change.dead == Some(node) && !outages.not_up.contains_key(&node),
        };
        has_arrived && outages.changes_started.contains(&node) && !topology.gone.contains(&node)
    }

    /// Checks the present state of the cluster.
    fn check_cluster(
        &self,
        topology: &Topology,
        outages: &Outages,
        node: NodeId,
    ) -> Option<ChangeViolation> {
        let is_unfinished =
            |(id, cause): &(&NodeId, &OutCause)| **id != node && !cause.is_observed();
        let unfinished = outages.out().iter().find(is_unfinished);
        (unfinished.map(|(id, _)| ChangeViolation::After(*id)))
            .or_else(|| {
                find_changing_node(topology, outages, |id, mode| self.is_own(node, id, mode))
            })
            .or_else(|| self.check_dead_node(topology, outages, node))
            .or_else(|| self.check_live_nodes(outages, node))
            .or_else(|| self.check_versions(topology, outages, node))
    }

    /// Returns `true` if the run on `node` is what puts `changing` into `mode`, or continues that.
    fn is_own(&self, node: NodeId, changing: NodeId, mode: NodeMode) -> bool {
        match self.change.kind {
            ChangeKind::Join | ChangeKind::Replace => {
                changing == node && mode == NodeMode::Joining && self.change.adds(node)
            }
            ChangeKind::Leave | ChangeKind::Remove => {
                self.change.departing_node(node) == Some(changing) && mode == NodeMode::Leaving
            }
            ChangeKind::Assassinate => self.change.dead == Some(changing),
            ChangeKind::Stop => false,
        }
    }

    fn check_dead_node(
        &self,
        topology: &Topology,
        outages: &Outages,
        node: NodeId,
    ) -> Option<ChangeViolation> {
        let dead = self.change.dead?;
        // While a replacement joins, the ring shows it in place of the dead node.
        if self.change.adds(node) && !topology.gone.contains(&node) {
            return None;
        }
        let is_being_replaced = dead == node && outages.changes_started.contains(&node);
        if topology.gone.contains(&dead) {
            Some(ChangeViolation::NothingToReplace(dead))
        } else if outages.down.contains(&dead) || is_being_replaced {
            None
        } else if outages.not_up.contains_key(&dead) {
            Some(ChangeViolation::NotDown(dead))
        } else {
            Some(ChangeViolation::DeadIsUp(dead))
        }
    }

    /// Returns `true` for the change's dead node, and for other named nodes while they are down.
    fn counts_as_dead(&self, outages: &Outages, node: NodeId) -> bool {
        self.change.dead == Some(node)
            || self.change.also_dead.contains(&node) && outages.down.contains(&node)
    }

    fn check_live_nodes(&self, outages: &Outages, node: NodeId) -> Option<ChangeViolation> {
        let is_own_concern = |cause: &OutCause| {
            outages.changes_started.contains(&node)
                || self.change.stops_live_node()
                || *cause == OutCause::Observed(Some(UP_LEAVING))
        };
        let (other, cause) = (outages.out().iter())
            .filter(|(id, _)| !self.counts_as_dead(outages, **id))
            .find(|(id, cause)| **id != node || !is_own_concern(cause))?;
        let names_dead_nodes = self.change.dead.is_some() || self.change.has_coordinator();
        let can_be_named = names_dead_nodes && outages.down.contains(other);
        Some(ChangeViolation::NodeOut { node: *other, cause: cause.clone(), can_be_named })
    }

    /// Checks that the live nodes have one supported release line and one schema version. Patch
    /// releases stream to each other, and an upgrade cannot finish while a node is dead.
    fn check_versions(
        &self,
        topology: &Topology,
        outages: &Outages,
        node: NodeId,
    ) -> Option<ChangeViolation> {
        let is_joining = |id: NodeId| id == node && self.change.adds(node);
        let live =
            topology.ids().filter(|id| !self.counts_as_dead(outages, *id) && !is_joining(*id));
        let live = live.map(|id| topology.node(id));
        let releases: BTreeSet<&String> =
            live.clone().filter_map(|it| it.version.as_ref()).collect();
        if let Some(new) =
            releases.iter().find(|it| !is_release_before(it, FIRST_UNSUPPORTED_RELEASE))
        {
            return Some(ChangeViolation::UnsupportedRelease((*new).clone()));
        }
        let mut releases = releases.into_iter().cloned();
        if let Some(one) = releases.next()
            && let Some(other) = releases.find(|other| release_line(other) != release_line(&one))
        {
            return Some(ChangeViolation::MixedReleases(one, other));
        }
        let addresses: BTreeSet<_> = live.map(|it| it.address).collect();
        let schemas = (topology.schema_versions.values())
            .filter(|holders| holders.iter().any(|address| addresses.contains(address)))
            .count();
        (schemas > 1).then_some(ChangeViolation::SchemaVersions(schemas as u32))
    }

    /// Checks what the runs on all of `nodes` do to replication factors, racks and data.
    fn check_replication(&self, topology: &Topology, nodes: &[NodeId]) -> Vec<ChangeViolation> {
        let mut violations = self.change.check_result(topology, nodes);
        for emptied in nodes.iter().map(|node| self.change.dead.unwrap_or(*node)) {
            violations.extend(self.missing_sources.get(&emptied).into_iter().flatten().cloned());
        }
        violations
    }
}

impl Policy {
    /// Checks the first stage that changes the ring, with all of its runs, before the job exists.
    /// Later stages depend on its result, and are checked when they run.
    pub fn check_first_change(
        &self,
        topology: &Topology,
        targets: &BTreeSet<NodeId>,
    ) -> Vec<ChangeViolation> {
        let mut stages = self.stages.iter().zip(self.predict_stage_nodes(topology, targets));
        let first = stages.find_map(|(stage, nodes)| Some((stage.change.as_ref()?, nodes)));
        let Some((change, nodes)) = first else { return Vec::new() };
        let nodes = change.ordered(topology, &nodes);
        let guard = Guard::new(topology, &Self { change: None, ..self.clone() });
        let (not_up, down) = unhealthy_nodes(topology);
        let mut outages = guard.no_outages();
        outages.update(&guard, &not_up, &down, BTreeMap::new());
        let rule = ChangeRule::new(topology, change);
        let present = nodes.first().and_then(|node| rule.check_cluster(topology, &outages, *node));
        let mut afterwards = rule.check_replication(topology, &nodes);
        // An earlier stage of the job is expected to alter these keyspaces.
        afterwards.retain(|violation| !matches!(violation, ChangeViolation::StillReplicated(..)));
        present.into_iter().chain(afterwards).collect()
    }
}
