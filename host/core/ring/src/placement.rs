//! Computes the replicas of each range from tokens and racks, as Cassandra does.
//!
//! Sources: `NetworkTopologyStrategy.calculateNaturalReplicas`, `SimpleStrategy`, and for pending
//! replicas `TokenMetadata.calculatePendingRanges` (4.1 and 5.0).
//!
//! The ring is walked backwards, after a warm-up on the first tokens, which follow the last range.
//! A walk keeps the nodes and racks that it has visited, nearest first. Only RF of each matter,
//! because an entry moves forward only when it is visited again. So a range costs a few steps,
//! whatever the racks look like.
use crate::{DataCenter, Node, NodeId, NodeMode, Replication, ReplicationFactor, Topology};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};

/// One range of the ring with its replicas.
pub(crate) struct PlacedRange<'a> {
    /// Indexes into [`TokenRing::owned`](crate::TokenRing::owned): start, exclusive, and end,
    /// inclusive.
    pub(crate) range: (u32, u32),
    /// Nearest first; within a data center the transient ones are the last.
    pub(crate) natural: &'a [NodeId],
    /// Those of them that are transient.
    pub(crate) transient: &'a [NodeId],
    /// Nodes that will hold the range once all joins and decommissions have finished.
    pub(crate) pending: &'a [NodeId],
}

/// A group of replicas that is chosen independently of the others.
#[derive(Clone, Debug)]
pub(crate) struct PlacementScope {
    /// The data center that they are in; none under SimpleStrategy, which knows neither data
    /// centers nor racks.
    pub(crate) data_center: Option<DataCenter>,
    pub(crate) factor: ReplicationFactor,
}

/// Returns the scopes of a replication; empty if placement doesn't follow the tokens.
pub(crate) fn placement_scopes(replication: &Replication) -> Vec<PlacementScope> {
    match replication {
        Replication::NetworkTopology(factors) => {
            let scope = |(name, factor): (&DataCenter, &ReplicationFactor)| PlacementScope {
                data_center: Some(name.clone()),
                factor: *factor,
            };
            factors.iter().map(scope).collect()
        }
        Replication::Simple(factor) => {
            [PlacementScope { data_center: None, factor: *factor }].into()
        }
        Replication::Everywhere | Replication::Local | Replication::Meta(_) => Vec::new(),
    }
}

/// The tokens that divide the ring into ranges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RangeBoundaries {
    /// Those of nodes that can be replicas: the fewest ranges.
    ReplicaTokens,
    /// All, as Cassandra's own tools do it.
    AllTokens,
}

/// Visits every range that has a replica in these scopes, from the last to the first.
pub(crate) fn for_each_range(
    topology: &Topology,
    scopes: &[PlacementScope],
    cuts: RangeBoundaries,
    mut visit: impl FnMut(PlacedRange<'_>),
) {
    let covers = |node: &Node| {
        cuts == RangeBoundaries::AllTokens
            || scopes.iter().any(|scope| scope.covers(&node.data_center))
    };
    let in_scope: Vec<bool> = topology.nodes.iter().map(covers).collect();
    let cuts = tokens_in_scope(topology.ring.token_owners(), &in_scope);
    let mut shown = topology.ring.owners();
    shown.retain(|id| in_scope[id.index()]);
    let mut now = RingWalk::new(topology, scopes, &shown, RingScenario::Current);
    let mut futures = future_walks(topology, scopes, &shown);
    now.warm_up(&cuts);
    futures.iter_mut().for_each(|walk| walk.warm_up(&cuts));
    let (mut natural, mut transient, mut then) = (Vec::new(), Vec::new(), Vec::new());
    let mut pending = Vec::new();
    for index in (0..cuts.len()).rev() {
        let (end, id) = cuts[index];
        now.visit(id);
        now.pick(&mut natural, &mut transient);
        pending.clear();
        for walk in &mut futures {
            walk.visit(id);
            walk.pick(&mut then, &mut Vec::new());
            let gains = |id: &&NodeId| match walk.scenario {
                RingScenario::AfterJoin(joining) => **id == joining,
                _ => !natural.contains(id),
            };
            pending.extend(then.iter().filter(gains).copied());
        }
        pending.sort_unstable();
        pending.dedup();
        if natural.is_empty() && pending.is_empty() {
            continue;
        }
        let before = if index == 0 { cuts.len() - 1 } else { index - 1 };
        let range = (cuts[before].0, end);
        visit(PlacedRange { range, natural: &natural, transient: &transient, pending: &pending });
    }
}

/// Returns the index and the owner of each token whose owner is in scope.
fn tokens_in_scope(owners: &[NodeId], in_scope: &[bool]) -> Vec<(u32, NodeId)> {
    let (mut tokens, mut count) = (vec![(0, NodeId(0)); owners.len()], 0);
    // Data centers alternate at random, so overwriting is much quicker than a branch.
    for (index, id) in (0..).zip(owners) {
        tokens[count] = (index, *id);
        count += usize::from(in_scope[id.index()]);
    }
    tokens.truncate(count);
    tokens
}

/// Returns walks of the future rings: one without the leaving nodes, and that ring with each
/// joining node.
fn future_walks(
    topology: &Topology,
    scopes: &[PlacementScope],
    shown: &BTreeSet<NodeId>,
) -> Vec<RingWalk> {
    let mode = |id: NodeId| topology.node(id).status.mode;
    let of_mode = |wanted: NodeMode| -> BTreeSet<NodeId> {
        shown.iter().copied().filter(|id| mode(*id) == wanted).collect()
    };
    let left = (!of_mode(NodeMode::Leaving).is_empty()).then_some(RingScenario::AfterLeaves);
    let joined = of_mode(NodeMode::Joining).into_iter().map(RingScenario::AfterJoin);
    left.into_iter().chain(joined).map(|f| RingWalk::new(topology, scopes, shown, f)).collect()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RingScenario {
    /// The ring as it is.
    Current,
    /// Without the leaving nodes.
    AfterLeaves,
    /// Without the leaving nodes, and with this joining node.
    AfterJoin(NodeId),
}

/// A walk along the current ring or a future one.
struct RingWalk {
    scenario: RingScenario,
    /// By node as `ring` shows it: who owns its tokens in this ring, if anybody does.
    owner: Vec<Option<NodeId>>,
    pickers: Vec<ReplicaPicker>,
}

impl RingWalk {
    fn new(
        topology: &Topology,
        scopes: &[PlacementScope],
        shown: &BTreeSet<NodeId>,
        scenario: RingScenario,
    ) -> Self {
        let owner = |shown: NodeId| {
            let counted = topology.ring.effective_owner(shown);
            match (topology.node(shown).status.mode, scenario) {
                (NodeMode::Joining, RingScenario::AfterJoin(joining)) if joining == shown => {
                    Some(shown)
                }
                (NodeMode::Joining, _) if counted == shown => None,
                _ if scenario != RingScenario::Current
                    && topology.node(counted).status.mode == NodeMode::Leaving =>
                {
                    None
                }
                _ => Some(counted),
            }
        };
        let owner: Vec<_> = (0..topology.nodes.len() as u32).map(NodeId).map(owner).collect();
        let owners: BTreeSet<NodeId> = shown.iter().filter_map(|id| owner[id.index()]).collect();
        let pickers =
            scopes.iter().map(|scope| ReplicaPicker::new(topology, scope, &owners)).collect();
        Self { scenario, owner, pickers }
    }

    /// Visits ever more of the ring's first tokens, until farther ones can change nothing.
    fn warm_up(&mut self, tokens: &[(u32, NodeId)]) {
        let mut count = 0;
        while count < tokens.len() && !self.pickers.iter().all(ReplicaPicker::is_full) {
            count = tokens.len().min(2 * count + 1);
            tokens[..count].iter().rev().for_each(|(_, id)| self.visit(*id));
        }
    }

    #[inline]
    fn visit(&mut self, shown: NodeId) {
        if let Some(owner) = self.owner[shown.index()] {
            self.pickers.iter_mut().for_each(|picker| picker.visit(owner));
        }
    }

    #[inline]
    fn pick(&self, replicas: &mut Vec<NodeId>, transient: &mut Vec<NodeId>) {
        replicas.clear();
        transient.clear();
        for picker in &self.pickers {
            picker.pick(replicas, transient);
        }
    }
}

/// Chooses the replicas of one scope.
struct ReplicaPicker {
    /// The rack of each node; `None` for nodes outside the scope.
    rack: Vec<Option<u32>>,
    racks: usize,
    /// How many replicas: RF, or every node where there are fewer.
    wanted: usize,
    transient: usize,
    /// The nearest nodes, and the nearest racks with the nearest node of each.
    nodes: Vec<NodeId>,
    nearest_by_rack: Vec<(u32, NodeId)>,
}

impl ReplicaPicker {
    fn new(topology: &Topology, scope: &PlacementScope, owners: &BTreeSet<NodeId>) -> Self {
        let mut names: BTreeMap<&str, u32> = BTreeMap::new();
        let mut rack = Vec::new();
        rack.resize(topology.nodes.len(), None);
        let in_scope = |id: &&NodeId| scope.covers(&topology.node(**id).data_center);
        let mut found = 0;
        for id in owners.iter().filter(in_scope) {
            let next = names.len() as u32;
            rack[id.index()] = Some(match scope.data_center {
                Some(_) => *names.entry(topology.node(*id).rack.as_str()).or_insert(next),
                // Without racks every node is one of its own.
                None => found as u32,
            });
            found += 1;
        }
        let all = scope.factor.total as usize;
        let wanted = all.min(found);
        Self {
            rack,
            racks: if scope.data_center.is_some() { names.len() } else { found },
            wanted,
            // Fewer nodes than RF: the transient ones are given up first.
            transient: (scope.factor.transient as usize).saturating_sub(all - wanted),
            nodes: Vec::new(),
            nearest_by_rack: Vec::new(),
        }
    }

    /// Returns `true` if the picker knows as many racks and nodes as it will ever keep.
    fn is_full(&self) -> bool {
        self.nearest_by_rack.len() == self.racks.min(self.wanted)
            && (self.racks >= self.wanted || self.nodes.len() == self.wanted)
    }

    fn visit(&mut self, node: NodeId) {
        let Some(rack) = self.rack[node.index()] else { return };
        let is_same_rack = |(known, _)| known == rack;
        move_to_front(&mut self.nearest_by_rack, (rack, node), is_same_rack, self.wanted);
        if self.racks < self.wanted {
            move_to_front(&mut self.nodes, node, |known| known == node, self.wanted);
        }
    }

    fn pick(&self, replicas: &mut Vec<NodeId>, transient: &mut Vec<NodeId>) {
        let begin = replicas.len();
        if self.racks >= self.wanted {
            replicas.extend(self.nearest_by_rack.iter().map(|(_, node)| *node));
        } else {
            // One of each rack, the rest the nearest others; in the order in which they are met.
            let is_first =
                |node: &NodeId| self.nearest_by_rack.iter().any(|(_, first)| first == node);
            let mut others = self.wanted - self.racks;
            for node in &self.nodes {
                if is_first(node) {
                    replicas.push(*node);
                } else if others > 0 {
                    others -= 1;
                    replicas.push(*node);
                }
            }
            let far = self.nearest_by_rack.iter().map(|(_, node)| *node);
            replicas.extend(far.filter(|node| !self.nodes.contains(node)));
        }
        if self.transient > 0 {
            let count = self.transient.min(replicas.len() - begin);
            transient.extend_from_slice(&replicas[replicas.len() - count..]);
        }
    }
}

/// Puts an element at the front and removes the one that it `replaces`. Without such an element,
/// the last of a full list falls off.
fn move_to_front<T: Copy>(
    list: &mut Vec<T>,
    element: T,
    replaces: impl Fn(T) -> bool,
    max_len: usize,
) {
    let mut carried = element;
    for slot in list.iter_mut() {
        core::mem::swap(slot, &mut carried);
        if replaces(carried) {
            return;
        }
    }
    if list.len() < max_len {
        list.push(carried);
    }
}

impl PlacementScope {
    fn covers(&self, data_center: &DataCenter) -> bool {
        self.data_center.as_ref().is_none_or(|own| own == data_center)
    }
}
