//! What the server knows only while it runs: events for watchers, and the latest measurements.
use crate::{coverage_snapshot::CoverageSnapshot, ring_snapshot::RingSnapshot};
use quorate_engine::TableList;
use quorate_ports::OutputStream;
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::sync::{Notify, broadcast, watch};

/// The number of events by which a watcher may lag. It then misses output, but never a record.
const MAX_LAG: usize = 256;

/// Locks a mutex, also after a panic of its last holder.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// An event for the watchers of one task.
#[derive(Clone, Debug)]
pub(crate) enum LiveEvent {
    /// The task has changed, or its job has new records.
    Changed,
    /// A node has printed something.
    Output { node: String, stream: OutputStream, skipped: usize, bytes: Arc<[u8]> },
    /// The engine has a message for the operator.
    Message(String),
    /// The reason why the job's journal cannot be written; `None` once it can.
    Stalled(Option<String>),
}

/// The latest probe of a node.
#[derive(Clone, Debug)]
pub(crate) struct LatestProbe {
    pub(crate) at: u64,
    pub(crate) latency: Option<Duration>,
    pub(crate) data_center: Option<String>,
    pub(crate) rack: Option<String>,
}

/// The addresses of the nodes that a running job has begun and not yet verified.
pub(crate) type UnavailableNodes = BTreeSet<String>;

/// What the latest job found on a node that it had made unavailable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NodeVerdict {
    /// The job verified it healthy at this time.
    Verified(u64),
    Failed,
}

/// A ring, and the tables that were read with it.
pub(crate) type TableRead = (Arc<RingSnapshot>, TableList);

/// The state that no record holds.
#[derive(Default)]
pub(crate) struct Live {
    watchers: Mutex<HashMap<String, broadcast::Sender<LiveEvent>>>,
    /// By cluster, and then by task.
    pub(crate) jobs: Mutex<BTreeMap<String, BTreeMap<String, UnavailableNodes>>>,
    /// By cluster, and then by address.
    pub(crate) probes: Mutex<HashMap<String, BTreeMap<String, LatestProbe>>>,
    /// By cluster, and then by address.
    pub(crate) verdicts: Mutex<HashMap<String, HashMap<String, NodeVerdict>>>,
    /// The reason why a cluster's ring cannot be read, by cluster.
    pub(crate) ring_errors: Mutex<HashMap<String, String>>,
    /// The ring as it was last read, by cluster.
    pub(crate) rings: Mutex<HashMap<String, Arc<RingSnapshot>>>,
    /// The signal that makes a cluster's monitor read the ring again, by cluster.
    pub(crate) ring_refreshes: Mutex<HashMap<String, Arc<Notify>>>,
    /// The repairs and the last backup as they were last judged, by cluster.
    pub(crate) coverage: Mutex<HashMap<String, Arc<CoverageSnapshot>>>,
    /// The clusters whose history the coverage monitor has to read again, with any new tables.
    pub(crate) stale_histories: Mutex<BTreeMap<String, Option<TableRead>>>,
    /// Wakes the coverage monitor.
    pub(crate) history_changed: Notify,
    /// Changes when a job makes a step or a ring was read. No record of the server tells of that.
    pub(crate) activity: watch::Sender<()>,
}

impl Live {
    pub(crate) fn subscribe(&self, task: &str) -> broadcast::Receiver<LiveEvent> {
        let mut watchers = lock(&self.watchers);
        watchers.retain(|_, sender| sender.receiver_count() > 0);
        watchers.entry(task.into()).or_insert_with(|| broadcast::channel(MAX_LAG).0).subscribe()
    }

    /// Sends an event to a task's watchers, if it has any. Never waits for one.
    pub(crate) fn publish(&self, task: &str, event: impl FnOnce() -> LiveEvent) {
        let mut watchers = lock(&self.watchers);
        if watchers.get(task).is_some_and(|sender| sender.send(event()).is_err()) {
            watchers.remove(task);
        }
    }

    /// Returns a cluster's ring as it was last read.
    pub(crate) fn ring(&self, cluster: &str) -> Option<Arc<RingSnapshot>> {
        lock(&self.rings).get(cluster).cloned()
    }

    /// Returns a cluster's repairs and last backup; `None` before they are first judged.
    pub(crate) fn coverage(&self, cluster: &str) -> Option<Arc<CoverageSnapshot>> {
        lock(&self.coverage).get(cluster).cloned()
    }

    /// Makes the coverage monitor read a cluster's history again, and add these tables to it.
    pub(crate) fn reload_history(&self, cluster: &str, tables: Option<TableRead>) {
        let mut stale = lock(&self.stale_histories);
        let pending = stale.entry(cluster.into()).or_default();
        *pending = tables.or(pending.take());
        self.history_changed.notify_one();
    }

    /// Returns `true` if a running job has made the node unavailable.
    pub(crate) fn is_out_by_job(&self, cluster: &str, address: &str) -> bool {
        let jobs = lock(&self.jobs);
        jobs.get(cluster).is_some_and(|it| it.values().any(|job| job.contains(address)))
    }
}
