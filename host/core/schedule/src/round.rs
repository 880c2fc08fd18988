//! The result of a round, which is the cluster as several nodes see it at one time, and the choice
//! of its observers.
use crate::{GateFailure, Measurements, NodeStatuses};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use quorate_ring::{Liveness, NodeId, NodeStatus, RingShape, Topology};

/// How the cluster looks to one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RingView {
    /// The queried node.
    pub observer: NodeId,
    /// The status of each node that the job knows. Omits nodes that the observer does not list.
    pub statuses: NodeStatuses,
    /// The members of the ring, as it shows them.
    pub shape: RingShape,
}

/// The schema versions that a node learnt from all others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SchemaView {
    /// The nodes on each schema version. Unreachable nodes are omitted.
    pub versions: BTreeMap<String, BTreeSet<NodeId>>,
    /// Release versions, as far as they are known.
    pub releases: BTreeMap<NodeId, String>,
    /// The members of the cluster metadata service; `None` if they were not read. They can change
    /// while the ring and the schema version stay the same.
    pub metadata_members: Option<BTreeSet<NodeId>>,
}

impl SchemaView {
    /// Returns the number of schema versions per release. Nodes of different releases differ while
    /// both are in the cluster; nodes of one release should not.
    pub fn versions_per_release(&self) -> BTreeMap<String, usize> {
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for nodes in self.versions.values() {
            let release = |id: &NodeId| self.releases.get(id).map_or("", String::as_str);
            for release in nodes.iter().map(release).collect::<BTreeSet<_>>() {
                *counts.entry(release.into()).or_default() += 1;
            }
        }
        counts
    }

    /// Returns the schema versions at the time the topology was read.
    pub fn from_topology(topology: &Topology) -> Self {
        let ids: BTreeMap<_, NodeId> =
            topology.ids().map(|id| (topology.node(id).address, id)).collect();
        let versions = topology.schema_versions.iter();
        let release = |id: NodeId| Some((id, topology.node(id).version.clone()?));
        Self {
            versions: versions
                .map(|(version, list)| {
                    let nodes = list.iter().filter_map(|address| ids.get(address).copied());
                    (version.clone(), nodes.collect())
                })
                .collect(),
            releases: topology.ids().filter_map(release).collect(),
            metadata_members: None,
        }
    }
}

/// The result of querying a waiting node about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubjectReport {
    /// The node.
    pub node: NodeId,
    /// The node's state, or the reason why it is unknown.
    pub state: Result<SubjectState, String>,
    /// The state is unknown because the round stopped waiting for it.
    pub late: bool,
}

/// The state that a waiting node reports about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubjectState {
    /// Its view of the cluster. Empty if it was not queried because it does not serve yet.
    pub statuses: NodeStatuses,
    /// Whether it accepts CQL clients.
    pub serving: bool,
    /// Its gossip generation: changes with every start of the process.
    pub generation: u64,
    /// How the cluster's members look to it.
    pub shape: RingShape,
    /// The kinds of streams that move ranges to or from it, such as `Bootstrap` or `Rebuild`.
    /// Repair streams are excluded.
    pub streams: Vec<String>,
}

/// The load that a round has put on the nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RoundCost {
    /// An observer was read by nodetool, or did not answer.
    #[default]
    Full,
    /// The observers started no JVM, but another node may have.
    CheapViews,
    /// No node started a JVM.
    Cheap,
}

/// One round, in which every observer is queried once. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Round {
    /// When the first node was queried.
    pub started_at: u64,
    /// When the observers were queried. Their views may be that old, whenever they arrived. Later
    /// than `started_at` if a starting node was queried before them.
    pub queried_at: u64,
    /// When the last had answered, or was no longer waited for.
    pub ended_at: u64,
    /// When most observers had answered.
    pub majority_answered_at: u64,
    /// The observers' views. There is no round unless most observers answered.
    pub views: Vec<RingView>,
    /// The schema versions, as one of the observers learnt them; absent where none was asked.
    pub schema: Option<SchemaView>,
    /// The reason why `schema` is absent, if its query failed.
    pub schema_error: Option<String>,
    /// The waiting nodes' own answers.
    pub subjects: Vec<SubjectReport>,
    /// The gossip generations of nodes that are about to start: `None` if Cassandra is down there,
    /// or an error if unknown.
    pub generations: BTreeMap<NodeId, Result<Option<u64>, String>>,
    /// The generations of all nodes in one observer's gossip; empty if they were not read.
    pub peer_generations: BTreeMap<NodeId, u64>,
    /// The values of the requested gauges. Omits gauges that were late.
    pub measured: Measurements,
    /// The load on the nodes, which decides how soon the next round may follow.
    pub cost: RoundCost,
}

impl Round {
    /// Returns the worst status that any observer, including the node itself, shows for `node`.
    /// Down or missing is worse than any other status. Returns `None` if all show `UN`.
    pub fn worst_observed_status(&self, node: NodeId) -> Option<(NodeId, Option<NodeStatus>)> {
        let not_up = |view: &RingView| match view.statuses.get(&node) {
            Some(status) if status.is_up_normal() => None,
            other => Some((view.observer, other.copied())),
        };
        let is_up = |status: Option<NodeStatus>| {
            status.is_some_and(|status| status.liveness == Liveness::Up)
        };
        // The first of the worst.
        self.views.iter().filter_map(not_up).min_by_key(|(_, status)| is_up(*status))
    }

    /// Returns the first observer, possibly the node itself, that shows `node` as up, and the
    /// status.
    pub fn observed_up(&self, node: NodeId) -> Option<(NodeId, NodeStatus)> {
        self.views.iter().find_map(|view| {
            let status = *view.statuses.get(&node)?;
            (status.liveness == Liveness::Up).then_some((view.observer, status))
        })
    }

    /// Returns `true` if every other observer shows `node` as down. It is then out already,
    /// whatever is done to it.
    pub(crate) fn is_down_for_all(&self, node: NodeId) -> bool {
        let mut others = self.views.iter().filter(|view| view.observer != node).peekable();
        let down = |view: &RingView| {
            view.statuses.get(&node).is_some_and(|status| status.liveness == Liveness::Down)
        };
        others.peek().is_some() && others.all(down)
    }

    /// Uses the subjects' own views if there are no others because every node is out. A subject
    /// that does not serve yet has no view.
    pub(crate) fn with_fallback_views(mut self) -> Self {
        if self.views.is_empty() {
            let view = |own: &SubjectReport| {
                let answer = own.state.as_ref().ok().filter(|own| !own.statuses.is_empty())?;
                let (statuses, shape) = (answer.statuses.clone(), answer.shape.clone());
                Some(RingView { observer: own.node, statuses, shape })
            };
            self.views = self.subjects.iter().filter_map(view).collect();
        }
        self
    }

    pub(crate) fn subject_state(&self, node: NodeId) -> Result<&SubjectState, GateFailure> {
        match self.subjects.iter().find(|s| s.node == node).map(|s| &s.state) {
            Some(Ok(answer)) => Ok(answer),
            Some(Err(error)) => Err(GateFailure::NoAnswer(error.clone())),
            None => Err(GateFailure::NotQueried),
        }
    }
}

/// Picks at most `limit` observers among the nodes that are up and not out, spread over data
/// centers and racks, other ones each round.
pub fn pick_observers(
    topology: &Topology,
    unfit: &BTreeSet<NodeId>,
    round: u64,
    limit: usize,
) -> Vec<NodeId> {
    // One queue per rack, each turned by the round's number; then one of each in turn.
    let mut racks: BTreeMap<(&str, &str), Vec<NodeId>> = BTreeMap::new();
    for id in topology.ids().filter(|id| !unfit.contains(id)) {
        let node = topology.node(id);
        racks.entry((node.data_center.as_str(), node.rack.as_str())).or_default().push(id);
    }
    // Racks ordered so that neighbours in the list are in different data centers.
    let mut rank: BTreeMap<&str, usize> = BTreeMap::new();
    let mut queues: Vec<(usize, Vec<NodeId>)> = Vec::new();
    for ((dc, _), mut ids) in racks {
        let turn = (round as usize) % ids.len();
        ids.rotate_left(turn);
        let index = rank.entry(dc).or_insert(0);
        queues.push((*index, ids));
        *index += 1;
    }
    queues.sort_by_key(|(index, _)| *index);
    if !queues.is_empty() {
        let turn = (round as usize) % queues.len();
        queues.rotate_left(turn);
    }
    let mut chosen = Vec::new();
    let mut depth = 0;
    while chosen.len() < limit {
        let before = chosen.len();
        for (_, ids) in &queues {
            if let Some(id) = ids.get(depth)
                && chosen.len() < limit
            {
                chosen.push(*id);
            }
        }
        if chosen.len() == before {
            break;
        }
        depth += 1;
    }
    chosen
}
