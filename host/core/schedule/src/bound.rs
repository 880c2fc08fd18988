//! How many waves a job needs at least, whatever the order.
use crate::{Guard, Policy, conflicts::Conflicts};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    format,
    string::String,
    vec::Vec,
};
use quorate_ring::{DataCenter, KeyspaceName, Liveness, NodeId, Topology};

/// A lower bound of waves, and what it comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bound {
    /// How many.
    pub waves: usize,
    /// What makes them necessary.
    pub limit: Limit,
}

/// What a schedule is limited by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Limit {
    /// Nothing: all targets run together.
    Nothing,
    /// So many nodes any two of which hold a range together.
    Together {
        /// How many.
        nodes: usize,
        /// Where.
        data_center: DataCenter,
        /// A keyspace through which they do.
        keyspace: KeyspaceName,
    },
    /// A range of a keyspace has so many targets among its replicas, and bears so many out.
    Replicas {
        /// The keyspace.
        keyspace: KeyspaceName,
        /// Where; none: over the whole cluster.
        data_center: Option<DataCenter>,
        /// Targets that hold the range.
        targets: usize,
        /// How many of them may be out at a time.
        bears: usize,
    },
    /// `--max-out`, given or by default.
    MaxOut {
        /// The data center.
        data_center: DataCenter,
        /// Its targets.
        targets: usize,
        /// Most nodes out.
        cap: usize,
    },
    /// `--max-concurrency`.
    Concurrency(u32),
    /// Strategy `one`.
    OneAtATime(DataCenter),
    /// The groups of the strategy's component.
    Groups(usize),
    /// Targets that are down go first, each alone.
    DownFirst(usize),
}

impl Limit {
    /// In words.
    pub fn text(&self) -> String {
        match self {
            Self::Nothing => String::from("nothing"),
            Self::Together { nodes, data_center, keyspace } => format!(
                "{nodes} nodes of {data_center}, any two of which hold a range of {keyspace} together"
            ),
            Self::Replicas { keyspace, data_center, targets, bears } => {
                let place = data_center.as_ref().map(|dc| format!(" in {dc}")).unwrap_or_default();
                format!(
                    "{keyspace}: ranges on {targets} nodes{place} that bear {bears} out at a time"
                )
            }
            Self::MaxOut { data_center, targets, cap } => {
                format!("--max-out: {cap} of the {targets} nodes of {data_center} at a time")
            }
            Self::Concurrency(n) => format!("--max-concurrency {n}"),
            Self::OneAtATime(dc) => format!("strategy one: the nodes of {dc} one after the other"),
            Self::Groups(1) => String::from("the one group of the strategy"),
            Self::Groups(n) => format!("the {n} groups of the strategy"),
            Self::DownFirst(1) => String::from("1 node that is down, which goes first"),
            Self::DownFirst(n) => format!("{n} nodes that are down, which go first, each alone"),
        }
    }
}

/// The fewest waves that any order needs.
pub(crate) fn bound(
    topology: &Topology,
    guard: &Guard,
    policy: &Policy,
    targets: &BTreeSet<NodeId>,
    conflicts: &Conflicts,
) -> Bound {
    let is_down = |id: &&NodeId| topology.node(**id).status.liveness == Liveness::Down;
    let down = targets.iter().filter(is_down).count();
    let down = if policy.observes() && !policy.ignore_down_nodes { down } else { 0 };
    let up = targets.iter().filter(|id| !is_down(id)).copied();
    let mut centers: BTreeMap<&DataCenter, BTreeSet<NodeId>> = BTreeMap::new();
    for id in up {
        centers.entry(&topology.node(id).data_center).or_default().insert(id);
    }
    let bounds: Vec<Bound> =
        centers.iter().map(|(dc, nodes)| of_center(guard, policy, dc, nodes, conflicts)).collect();
    let all: usize = centers.values().map(BTreeSet::len).sum();
    let most = bounds.iter().max_by_key(|bound| bound.waves).cloned();
    let mut whole = most.unwrap_or(Bound { waves: 0, limit: Limit::Nothing });
    if !policy.dc_parallel {
        whole.waves = bounds.iter().map(|bound| bound.waves).sum();
    }
    if let Some(n) = policy.concurrency() {
        let waves = all.div_ceil(n as usize);
        if waves > whole.waves {
            whole = Bound { waves, limit: Limit::Concurrency(n) };
        }
    }
    if down > whole.waves {
        whole.limit = Limit::DownFirst(down);
    }
    whole.waves += down;
    whole
}

fn of_center(
    guard: &Guard,
    policy: &Policy,
    center: &DataCenter,
    nodes: &BTreeSet<NodeId>,
    conflicts: &Conflicts,
) -> Bound {
    let mut best = Bound { waves: usize::from(!nodes.is_empty()), limit: Limit::Nothing };
    let mut offer = |waves: usize, limit: &dyn Fn() -> Limit| {
        if waves > best.waves {
            best = Bound { waves, limit: limit() };
        }
    };
    let rule = policy.strategy.rule();
    if let Some((waves, limit)) = rule.bound(center, nodes.len()) {
        offer(waves, &|| limit.clone());
    }
    let apart = rule.keeps_neighbours_apart();
    if policy.guards() || apart {
        for set in guard.sets.numbers() {
            let head = guard.sets.head(set);
            let targets = guard.sets.members(set).iter().filter(|id| nodes.contains(id)).count();
            let bears = match head.members().saturating_sub(head.need) {
                _ if apart => 1,
                0 => 1,
                slack => usize::from(slack),
            };
            let family = guard.sets.family(set);
            offer(targets.div_ceil(bears), &|| Limit::Replicas {
                keyspace: family.keyspaces[0].clone(),
                data_center: family.data_center.clone(),
                targets,
                bears,
            });
        }
    }
    let clique = conflicts.clique(nodes);
    offer(clique.len(), &|| Limit::Together {
        nodes: clique.len(),
        data_center: center.clone(),
        keyspace: conflicts.keyspace(guard, &clique),
    });
    if let Some(cap) = guard.cap(center).filter(|cap| policy.guards() && *cap > 0) {
        let targets = nodes.len();
        offer(targets.div_ceil(cap), &|| Limit::MaxOut {
            data_center: center.clone(),
            targets,
            cap,
        });
    }
    best
}
