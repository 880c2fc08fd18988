//! The guard: the only way to start a node.
//!
//! Each replica set tolerates a certain number of its members being out. [`Outages`] keeps that
//! count up to date per set, so [`may_start`] only looks at the sets of one node.
mod change_rule;

use crate::{
    HoldReason, OutCause, Policy, ReplicaSetHold, ReplicationGroup, guarded_sets::GuardedSets,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};
use change_rule::{ChangeRule, find_changing_node};
use quorate_ring::{
    DataCenter, KeyspaceName, Liveness, NodeId, NodeMode, NodeStatus, Topology, UnknownPendingCause,
};

/// The guarded replica sets and limits of one cluster under one policy. Rebuilt for every new
/// topology.
#[derive(Clone, Debug, Default)]
pub struct Guard {
    /// See [`Policy::checks_quorum`].
    is_enabled: bool,
    /// The rule for the stage's change of the ring, which nothing switches off.
    change_rule: Option<ChangeRule>,
    needs_stable_ring: bool,
    pub(crate) sets: GuardedSets,
    /// The index of each node's data center. `None` for nodes that left together with their data
    /// center.
    center_of_node: Vec<Option<usize>>,
    centers: Vec<GuardedDataCenter>,
    /// A change anywhere in the ring that makes pending replicas unknown.
    unclear: Option<UnknownPendingCause>,
}

#[derive(Clone, Debug)]
struct GuardedDataCenter {
    name: DataCenter,
    cap: usize,
    unclear: Option<UnknownPendingCause>,
}

/// The guard's answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The node may start.
    Admit,
    /// It may not, for now.
    Hold(HoldReason),
}

/// The nodes that are out now, counted per replica set.
#[derive(Clone, Debug, Default)]
pub struct Outages {
    out: BTreeMap<NodeId, OutCause>,
    /// Nodes that count as down: every observer shows them so, for a running node in two rounds.
    down: BTreeSet<NodeId>,
    /// Nodes that some observer does not show as `UN`, with the status that it shows.
    not_up: BTreeMap<NodeId, Option<NodeStatus>>,
    /// Nodes on which this job may have begun the stage's change of the ring.
    pub(crate) changes_started: BTreeSet<NodeId>,
    /// Per set, how many more of its members may go out; negative if too many are out.
    room_per_set: Vec<i16>,
    /// Per data center, how many nodes are out.
    out_per_center: Vec<usize>,
    /// Per data center, how many nodes are out for reasons other than this job.
    observed_out_per_center: Vec<usize>,
}

impl Guard {
    /// Counts the replica sets of a topology.
    pub fn new(topology: &Topology, policy: &Policy) -> Self {
        let names = topology.data_centers();
        let number = |dc: &DataCenter| names.binary_search(&dc).ok();
        let change_allowed = policy.guarantee.allow_topology_change;
        let unclear = |dc: Option<&DataCenter>| {
            if change_allowed { None } else { topology.unknown_pending_cause(dc) }
        };
        let center = |name: &&DataCenter| {
            let mut racks: BTreeMap<&str, usize> = BTreeMap::new();
            for id in topology.ids().filter(|id| topology.node(*id).data_center == **name) {
                *racks.entry(topology.node(id).rack.as_str()).or_default() += 1;
            }
            let largest = racks.values().copied().max().unwrap_or(0);
            let cap = policy.guarantee.max_out.cap(racks.values().sum(), largest);
            GuardedDataCenter { name: (*name).clone(), cap, unclear: unclear(Some(*name)) }
        };
        Self {
            is_enabled: policy.checks_quorum(),
            change_rule: policy.change.as_ref().map(|change| ChangeRule::new(topology, change)),
            needs_stable_ring: policy.needs_stable_ring,
            sets: GuardedSets::new(topology, &policy.guarantee),
            center_of_node: topology.nodes.iter().map(|node| number(&node.data_center)).collect(),
            centers: names.iter().map(center).collect(),
            unclear: unclear(None),
        }
    }

    /// Returns the guarded keyspaces, grouped by their common replica sets.
    pub fn replication_groups(&self) -> &[ReplicationGroup] {
        &self.sets.groups
    }

    /// How many replica sets are counted.
    pub fn set_count(&self) -> usize {
        self.sets.len()
    }

    /// Returns the maximum number of nodes of a data center that may be out (`--max-out`).
    pub fn max_out(&self, center: &DataCenter) -> Option<usize> {
        self.centers.iter().find(|known| known.name == *center).map(|known| known.cap)
    }

    /// Returns [`Outages`] with no node out.
    pub fn no_outages(&self) -> Outages {
        Outages {
            room_per_set: self.sets.ids().map(|set| self.sets.header(set).max_out()).collect(),
            out_per_center: vec![0; self.centers.len()],
            observed_out_per_center: vec![0; self.centers.len()],
            ..Outages::default()
        }
    }

    /// Counts the members of a set that are out.
    fn count_out(&self, outages: &Outages, set: u32) -> u16 {
        self.sets.header(set).max_out().abs_diff(outages.room_per_set[set as usize])
    }

    /// Finds two of these nodes that share a range within a data center, and a keyspace of that
    /// range.
    pub fn find_shared_range(
        &self,
        nodes: &BTreeSet<NodeId>,
    ) -> Option<(KeyspaceName, NodeId, NodeId)> {
        let center = |id: NodeId| self.center_of_node[id.index()];
        self.sets.ids().find_map(|set| {
            let mut members =
                self.sets.members(set).iter().copied().filter(|id| nodes.contains(id));
            let one = members.next()?;
            let other = members.find(|other| center(*other) == center(one))?;
            Some((self.sets.group(set).keyspaces[0].clone(), one, other))
        })
    }

    /// Finds a keyspace with a range that has no live replica left if up to `limit` of these nodes
    /// stop together. Keyspaces whose outage is accepted do not count.
    pub fn find_full_outage(
        &self,
        topology: &Topology,
        nodes: &BTreeSet<NodeId>,
        limit: usize,
    ) -> Option<&KeyspaceName> {
        let is_live = |id: &&NodeId| topology.node(**id).status.is_up_normal();
        self.sets.ids().find_map(|set| {
            let live = || self.sets.members(set).iter().filter(is_live);
            let is_lost =
                live().all(|id| nodes.contains(id)) && (1..=limit).contains(&live().count());
            let group = self.sets.group(set);
            group.keyspaces.first().filter(|_| is_lost && !group.is_outage_accepted)
        })
    }

    /// Returns the node, then every member of its replica sets. May repeat nodes.
    pub(crate) fn neighbourhood(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let members = self.sets.containing(node).iter().flat_map(|set| self.sets.members(*set));
        core::iter::once(node).chain(members.copied())
    }

    /// Returns how many more members may go out in the tightest set of the node. Returns `None` if
    /// the node is in no guarded set.
    pub fn slack(&self, outages: &Outages, node: NodeId) -> Option<u32> {
        let slack = |set: &u32| {
            let head = self.sets.header(*set);
            let live = head.member_count().saturating_sub(self.count_out(outages, *set));
            u32::from(live.saturating_sub(head.required))
        };
        self.sets.containing(node).iter().map(slack).min()
    }

    /// Returns the groups with replica sets that cannot lose any member, even with all nodes up.
    /// Each comes with the number of nodes in such sets. For groups where this is unknown, see
    /// [`Guard::groups_with_unknown_rf`].
    pub fn groups_tolerating_no_outage(&self) -> Vec<(&ReplicationGroup, usize)> {
        self.count_nodes_in_intolerant_sets(false)
    }

    /// Like [`Guard::groups_tolerating_no_outage`], for groups whose replication factor is unknown.
    /// Their nodes run one at a time.
    pub fn groups_with_unknown_rf(&self) -> Vec<(&ReplicationGroup, usize)> {
        self.count_nodes_in_intolerant_sets(true)
    }

    fn count_nodes_in_intolerant_sets(&self, unknown_rf: bool) -> Vec<(&ReplicationGroup, usize)> {
        let mut nodes: BTreeMap<u16, BTreeSet<NodeId>> = BTreeMap::new();
        for set in self.sets.ids() {
            let head = self.sets.header(set);
            if head.tolerates_no_outage() && self.sets.group(set).has_unknown_rf == unknown_rf {
                nodes.entry(head.group).or_default().extend(self.sets.members(set));
            }
        }
        let group = |(number, nodes): (u16, BTreeSet<NodeId>)| {
            (&self.sets.groups[usize::from(number)], nodes.len())
        };
        nodes.into_iter().map(group).collect()
    }

    /// Returns the first set of each group that has fewer live members than it needs because some
    /// are out.
    pub fn sets_below_level(&self, topology: &Topology, outages: &Outages) -> Vec<ReplicaSetHold> {
        let mut reported = BTreeSet::new();
        let is_below = |set: &u32| {
            let head = self.sets.header(*set);
            let out = self.count_out(outages, *set);
            out > 0 && head.member_count() - out < head.required
        };
        let below = self.sets.ids().filter(is_below);
        below
            .filter(|set| reported.insert(self.sets.header(*set).group))
            .map(|set| self.describe_set(topology, outages, set))
            .collect()
    }

    fn describe_set(&self, topology: &Topology, outages: &Outages, set: u32) -> ReplicaSetHold {
        let (head, group) = (self.sets.header(set), self.sets.group(set));
        let members = self.sets.members(set);
        let (natural, pending) = members.split_at(members.len() - usize::from(head.pending));
        let token = |index: u32| topology.ring.owned().get(index as usize).map(|(t, _)| t.clone());
        let missing = members.iter().filter_map(|id| Some((*id, outages.out.get(id)?.clone())));
        ReplicaSetHold {
            keyspace: group.keyspaces[0].clone(),
            more_keyspaces: group.keyspaces.len() as u32 - 1,
            data_center: group.data_center.clone(),
            level: group.level,
            full_only: group.full_only,
            range: head.range.and_then(|(start, end)| Some((token(start)?, token(end)?))),
            required: u32::from(head.required),
            members: natural.len() as u32,
            pending: pending.to_vec(),
            tolerates_no_outage: head.tolerates_no_outage(),
            out: missing.collect(),
        }
    }
}

/// Decides whether `node` may start, whatever proposed it.
///
/// - A node that counts as down is admitted: starting it changes nothing.
/// - A node that some observer does not show as `UN` is held, unless this job has it out. It is
///   joining, leaving or moving, or the observers disagree.
/// - Any other node is held if one of its replica sets would have fewer live members than its level
///   needs, if pending replicas are unknown, or if too much of its data center would be out.
///
/// A node that this job has out is judged by the last rule, because the journal may show it as out
/// long after it serves again. It does not count against itself. Its observed status does not hold
/// it, because the command may be what fixes that status.
///
/// A set that tolerates no outage in any order may lose one member at a time.
///
/// A stage that changes the ring must first pass the rule for topology changes.
pub fn may_start(topology: &Topology, guard: &Guard, outages: &Outages, node: NodeId) -> Verdict {
    let violation = match &guard.change_rule {
        Some(rule) => rule.check(topology, outages, node),
        None if guard.needs_stable_ring => find_changing_node(topology, outages, |_, _| false),
        None => None,
    };
    if let Some(violation) = violation {
        return Verdict::Hold(HoldReason::RingChange(violation));
    }
    if !guard.is_enabled || outages.down.contains(&node) {
        return Verdict::Admit;
    }
    let by_job = matches!(outages.out.get(&node), Some(OutCause::Job(_)));
    if let Some(status) = outages.not_up.get(&node).filter(|_| !by_job) {
        return Verdict::Hold(HoldReason::Unsettled(*status));
    }
    if let Some(OutCause::Suspected(suspicion)) = outages.out.get(&node) {
        return Verdict::Hold(HoldReason::Suspected(*suspicion));
    }
    let Some(number) = guard.center_of_node[node.index()] else {
        return Verdict::Hold(HoldReason::Unsettled(None));
    };
    let center = &guard.centers[number];
    let node_sets = guard.sets.containing(node);
    let reaches_out = || node_sets.iter().any(|set| guard.sets.group(*set).data_center.is_none());
    let elsewhere = guard.unclear.filter(|_| center.unclear.is_none() && reaches_out());
    if let Some(unclear) = center.unclear.or(elsewhere) {
        return Verdict::Hold(HoldReason::TopologyChange(unclear));
    }
    let room = |set: u32| i32::from(outages.room_per_set[set as usize]) + i32::from(by_job);
    if let Some(set) = node_sets.iter().find(|set| room(**set) <= 0) {
        let mut reason = guard.describe_set(topology, outages, *set);
        reason.out.retain(|(id, _)| *id != node);
        return Verdict::Hold(HoldReason::ReplicaSet(reason.into()));
    }
    if outages.out_per_center[number] - usize::from(by_job) >= center.cap {
        let (data_center, cap) = (center.name.clone(), center.cap as u32);
        let has_external_outages = outages.observed_out_per_center[number] > 0;
        return Verdict::Hold(HoldReason::MaxOut { data_center, cap, has_external_outages });
    }
    Verdict::Admit
}

impl Outages {
    /// Returns the nodes that are out, with their causes.
    pub fn out(&self) -> &BTreeMap<NodeId, OutCause> {
        &self.out
    }

    /// Marks a node as out, or changes its cause.
    pub fn mark_out(&mut self, guard: &Guard, node: NodeId, cause: OutCause) {
        let is_observed = cause.is_observed();
        let before = self.out.insert(node, cause);
        if before.is_none() {
            self.update_counts(guard, node, |room| room - 1, |n| n + 1);
        }
        self.update_observed_count(guard, node, before, is_observed);
    }

    /// Marks a node as no longer out.
    pub fn mark_back(&mut self, guard: &Guard, node: NodeId) {
        let before = self.out.remove(&node);
        if before.is_some() {
            self.update_counts(guard, node, |room| room + 1, |n| n - 1);
        }
        self.update_observed_count(guard, node, before, false);
    }

    fn update_observed_count(
        &mut self,
        guard: &Guard,
        node: NodeId,
        before: Option<OutCause>,
        now: bool,
    ) {
        if let Some(center) = guard.center_of_node[node.index()] {
            let observed = &mut self.observed_out_per_center[center];
            *observed -= usize::from(before.is_some_and(|cause| cause.is_observed()));
            *observed += usize::from(now);
        }
    }

    fn update_counts(
        &mut self,
        guard: &Guard,
        node: NodeId,
        room: impl Fn(i16) -> i16,
        nodes: impl Fn(usize) -> usize,
    ) {
        for set in guard.sets.containing(node) {
            let index = *set as usize;
            self.room_per_set[index] = room(self.room_per_set[index]);
        }
        if let Some(center) = guard.center_of_node[node.index()] {
            self.out_per_center[center] = nodes(self.out_per_center[center]);
        }
    }

    /// Replaces all outages with what the newest round observed and the nodes that this job has out
    /// or suspects.
    ///
    /// A joining node that is up is not out. It is not a replica yet, and counts as a live pending
    /// one.
    pub fn update(
        &mut self,
        guard: &Guard,
        not_up: &BTreeMap<NodeId, Option<NodeStatus>>,
        down: &BTreeSet<NodeId>,
        by_job: BTreeMap<NodeId, OutCause>,
    ) {
        self.not_up.clone_from(not_up);
        self.down.clone_from(down);
        let mut wanted = by_job;
        for (id, status) in not_up {
            let joins = matches!(
                status,
                Some(NodeStatus { liveness: Liveness::Up, mode: NodeMode::Joining })
            );
            if !joins {
                wanted.entry(*id).or_insert(OutCause::Observed(*status));
            }
        }
        let back: Vec<_> = self.out.keys().copied().filter(|id| !wanted.contains_key(id)).collect();
        for id in back {
            self.mark_back(guard, id);
        }
        for (id, cause) in wanted {
            self.mark_out(guard, id, cause);
        }
    }
}

/// Returns the nodes that the topology does not show as `UN`, and those of them that are down.
pub(crate) fn unhealthy_nodes(
    topology: &Topology,
) -> (BTreeMap<NodeId, Option<NodeStatus>>, BTreeSet<NodeId>) {
    let (mut not_up, mut down) = (BTreeMap::new(), BTreeSet::new());
    for id in topology.ids() {
        let status = topology.node(id).status;
        if !status.is_up_normal() {
            not_up.insert(id, Some(status));
        }
        if status.liveness == Liveness::Down {
            down.insert(id);
        }
    }
    (not_up, down)
}
