//! What the runs of a stage know of the nodes that they claim. They share it, since each reading
//! may start a JVM.
mod neighbours;

use self::neighbours::Neighbours;
use crate::{Questions, rounds::statuses, whereabouts::Whereabouts};
use quorate_ports::{Clock, Cluster, Gauge};
use quorate_ring::NodeId;
use quorate_schedule::Excess;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
};
use tokio::task::JoinSet;

/// For so many milliseconds a reading counts that was in nobody's way.
const GOOD_MS: u64 = 15_000;

/// When a gauge was read, and what it showed. Whoever reads the gauge holds the lock.
type Reading = tokio::sync::Mutex<Option<(u64, Result<u64, String>)>>;

pub(crate) struct Readings {
    cluster: Arc<dyn Cluster>,
    whereabouts: Arc<Whereabouts>,
    clock: Arc<dyn Clock>,
    known: Mutex<Known>,
    /// Held by the run that asks for a new view of the ring.
    viewing: tokio::sync::Mutex<()>,
    neighbours: OnceLock<Neighbours>,
}

/// The nodes that a possible repair on one node may use, besides that node.
#[derive(Default)]
struct RepairScope {
    replicas: BTreeSet<NodeId>,
    /// The repair may be older than this process, and so be of any range of the node.
    includes_neighbours: bool,
    /// Changes with each new repair, so that an older reading doesn't clear the node.
    serial: u64,
}

#[derive(Default)]
struct Known {
    gauges: BTreeMap<(NodeId, Gauge), Arc<Reading>>,
    /// Nodes that may run a repair outside any claim, until a reading shows none. They are asked on
    /// behalf of the other replicas: before 4.1 only the coordinator shows a repair all the time.
    uncleared: BTreeMap<NodeId, RepairScope>,
    last_serial: u64,
    /// When a node last showed the ring, and which nodes it didn't show as `UN`.
    view: Option<(u64, BTreeSet<NodeId>)>,
    /// Nodes whose last view failed. No other run waits for their next one.
    failed_observers: BTreeSet<NodeId>,
    /// What gauges showed when a claim's patience was over.
    outlasted: BTreeMap<(NodeId, Gauge), Option<u64>>,
}

impl Known {
    fn mark_uncleared(&mut self, node: NodeId, replicas: &BTreeSet<NodeId>) {
        self.last_serial += 1;
        let scope = self.uncleared.entry(node).or_default();
        scope.replicas.extend(replicas);
        scope.serial = self.last_serial;
    }
}

impl Readings {
    pub(crate) fn new(
        cluster: Arc<dyn Cluster>,
        whereabouts: Arc<Whereabouts>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let unknown =
            |id| (id, RepairScope { includes_neighbours: true, ..RepairScope::default() });
        let uncleared = whereabouts.topology().ids().map(unknown).collect();
        let known = Known { uncleared, ..Known::default() };
        Self {
            cluster,
            whereabouts,
            clock,
            known: Mutex::new(known),
            viewing: Default::default(),
            neighbours: OnceLock::new(),
        }
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A run has ended with its claim, or its action has failed: Cassandra may go on with the work.
    pub(crate) fn abandoned(&self, node: NodeId, replicas: &BTreeSet<NodeId>) {
        let mut known = self.known();
        known.gauges.remove(&(node, Gauge::Repairs));
        known.mark_uncleared(node, replicas);
    }

    /// All nodes that aren't shown as `UN`. Against one of `replicas` only a new view counts.
    pub(crate) async fn not_up(
        &self,
        observer: NodeId,
        replicas: &BTreeSet<NodeId>,
    ) -> Result<BTreeSet<NodeId>, String> {
        let asked = self.clock.now();
        let has_failed = self.known().failed_observers.contains(&observer);
        let _alone = if has_failed { None } else { Some(self.viewing.lock().await) };
        if let Some((at, not_up)) = &self.known().view
            && asked <= at + if not_up.is_disjoint(replicas) { GOOD_MS } else { 0 }
        {
            return Ok(not_up.clone());
        }
        let view = async { self.cluster.view(&self.whereabouts.reach(observer).await?).await };
        let topology = self.whereabouts.topology();
        let view = view.await.map_err(|error| {
            self.known().failed_observers.insert(observer);
            error.told()
        })?;
        let shown = statuses(&topology, &view);
        let is_up = |id: &NodeId| shown.get(id).is_some_and(|status| status.is_up_normal());
        let not_up: BTreeSet<NodeId> = topology.ids().filter(|id| !is_up(id)).collect();
        let mut known = self.known();
        known.failed_observers.remove(&observer);
        known.view = Some((self.clock.now(), not_up.clone()));
        Ok(not_up)
    }

    /// The limits that these replicas exceed; with a limit of repairs, first the other nodes whose
    /// repairs may use one of the replicas.
    pub(crate) async fn excesses(
        self: &Arc<Self>,
        replicas: &BTreeSet<NodeId>,
        limits: &[(Gauge, u64)],
        not_up: &BTreeSet<NodeId>,
    ) -> Vec<(NodeId, Excess)> {
        let (asked, mut found) = (self.clock.now(), Vec::new());
        if limits.iter().any(|(gauge, _)| *gauge == Gauge::Repairs) {
            found = self.repairs_in_the_way(replicas, not_up, asked).await;
            found.retain(|(node, _)| !replicas.contains(node));
        }
        let own = self.read_all(replicas, limits, asked).await;
        for (node, _) in own.iter().filter(|(_, excess)| excess.gauge == Gauge::Repairs) {
            self.known().uncleared.entry(*node).or_default();
        }
        found.extend(own);
        found
    }

    /// Asks the uncleared nodes that are up and whose repairs may use one of the replicas. Clears
    /// those that run no repair, and returns the others. A reading made after `asked` is reused.
    pub(crate) async fn repairs_in_the_way(
        self: &Arc<Self>,
        replicas: &BTreeSet<NodeId>,
        not_up: &BTreeSet<NodeId>,
        asked: u64,
    ) -> Vec<(NodeId, Excess)> {
        let neighbours =
            self.neighbours.get_or_init(|| Neighbours::of(&self.whereabouts.topology()));
        let is_in_the_way = |node: NodeId, scope: &RepairScope| {
            replicas.iter().any(|replica| {
                *replica == node
                    || scope.replicas.contains(replica)
                    || scope.includes_neighbours && neighbours.share_range(node, *replica)
            })
        };
        let serials: BTreeMap<NodeId, u64> = (self.known().uncleared.iter())
            .filter(|(node, scope)| !not_up.contains(node) && is_in_the_way(**node, scope))
            .map(|(node, scope)| (*node, scope.serial))
            .collect();
        let nodes = serials.keys().copied().collect();
        let mut found = self.read_all(&nodes, &[(Gauge::Repairs, 1)], asked).await;
        let uncleared = &mut self.known().uncleared;
        uncleared.retain(|node, scope| {
            serials.get(node) != Some(&scope.serial) || found.iter().any(|(busy, _)| busy == node)
        });
        // Another run has cleared the node meanwhile: its repair is a new one, under a claim.
        found.retain(|(node, _)| uncleared.contains_key(node));
        found
    }

    async fn read_all(
        self: &Arc<Self>,
        nodes: &BTreeSet<NodeId>,
        limits: &[(Gauge, u64)],
        asked: u64,
    ) -> Vec<(NodeId, Excess)> {
        let mut reads = JoinSet::new();
        for node in nodes.iter().copied() {
            let (readings, limits) = (self.clone(), limits.to_vec());
            reads.spawn(async move {
                let mut found = Vec::new();
                for (gauge, limit) in limits {
                    found.extend(
                        readings.read(node, gauge, limit, asked).await.map(|it| (node, it)),
                    );
                }
                found
            });
        }
        let mut found = reads.join_all().await.concat();
        found.sort_by_key(|(node, excess)| (*node, excess.gauge));
        found
    }

    async fn read(&self, node: NodeId, gauge: Gauge, limit: u64, asked: u64) -> Option<Excess> {
        let reading = self.known().gauges.entry((node, gauge)).or_default().clone();
        let mut reading = reading.lock().await;
        if let Some((at, value)) = &*reading {
            let excess = Excess::of(gauge, limit, value);
            let lasts = excess.as_ref().is_none_or(|excess| self.has_outlasted(node, excess));
            if asked <= at + if lasts { GOOD_MS } else { 0 } {
                return excess;
            }
        }
        let measure = async {
            let reached = self.whereabouts.reach(node).await?;
            let (cluster, topology) = (&*self.cluster, &*self.whereabouts.topology());
            Questions { cluster, topology, node, reached }.measure(gauge).await
        };
        let value = measure.await.map_err(|error| error.told());
        let excess = Excess::of(gauge, limit, &value);
        *reading = Some((self.clock.now(), value));
        if excess.is_none() {
            self.known().outlasted.remove(&(node, gauge));
        }
        excess
    }

    /// Whether a claim has waited in vain for this gauge, which hasn't risen since. Cassandra's
    /// estimate of pending compactions may stick for good.
    pub(crate) fn has_outlasted(&self, node: NodeId, excess: &Excess) -> bool {
        let now = excess.value.as_ref().ok().copied();
        self.known().outlasted.get(&(node, excess.gauge)).is_some_and(|then| now <= *then)
    }

    /// A claim's patience is over.
    pub(crate) fn outlasts(&self, node: NodeId, excess: &Excess) {
        // A repair is no estimate, and ends.
        if excess.gauge != Gauge::Repairs || excess.value.is_err() {
            self.known()
                .outlasted
                .insert((node, excess.gauge), excess.value.as_ref().ok().copied());
        }
    }
}
