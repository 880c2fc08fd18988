//! What the server knows only while it runs: events for watchers, and the latest measurements.
pub(crate) mod backup_list;
pub(crate) mod coverage_snapshot;
pub(crate) mod cql_slots;
pub(crate) mod json_cache;
pub(crate) mod refusals;
pub(crate) mod ring_snapshot;
pub(crate) mod shared_reads;
pub(crate) mod watchers;

use backup_list::BackupList;
use coverage_snapshot::CoverageSnapshot;
use parking_lot::{Mutex, MutexGuard};
use quorate_contract::Manifest;
use quorate_engine::TableList;
use quorate_views::{JobSummary, NodeLog, NodeReport};
use ring_snapshot::RingSnapshot;
use shared_reads::SharedReads;
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};
use tokio::sync::{Notify, watch};
use watchers::Watchers;

/// The latest probe of a node.
#[derive(Clone, Debug)]
pub(crate) struct LatestProbe {
    pub(crate) at: u64,
    pub(crate) latency: Option<Duration>,
    pub(crate) data_center: Option<String>,
    pub(crate) rack: Option<String>,
}

/// The addresses of the nodes that a running job has begun and not yet verified. Each has the
/// number of milliseconds for which it may be down without an alarm.
pub(crate) type UnavailableNodes = BTreeMap<String, u64>;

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
    watchers: Mutex<Watchers>,
    /// Wakes the deletion of archived entries.
    pub(crate) archived: Notify,
    pub(crate) refusals: Mutex<refusals::Refusals>,
    /// The start of the newest scheduled backup of the server, if this server makes them.
    pub(crate) server_backup_at: Mutex<Option<u64>>,
    /// The jobs that this server runs, by task. They may be a second behind their journals.
    pub(crate) summaries: Mutex<HashMap<String, JobSummary>>,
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
    /// The schedules as their list shows them. Finding their next runs is slow.
    pub(crate) schedules: Mutex<json_cache::JsonCache<quorate_fleet::Schedule>>,
    /// The clusters as their list shows them.
    pub(crate) clusters: Mutex<json_cache::JsonCache<quorate_fleet::Cluster>>,
    pub(crate) node_reports: SharedReads<Arc<NodeReport>>,
    /// The reports on all nodes of a cluster. They are too costly to be read after each job.
    pub(crate) cluster_reports: SharedReads<Arc<NodeReport>>,
    pub(crate) node_logs: SharedReads<Arc<NodeLog>>,
    pub(crate) backup_lists: SharedReads<Arc<BackupList>>,
    /// The plans of tasks that wait for an approval.
    pub(crate) previews: SharedReads<quorate_rest::Preview>,
    pub(crate) commands: SharedReads<Arc<[Manifest]>>,
    /// Wakes the coverage monitor.
    pub(crate) history_changed: Notify,
    /// Changes when a job makes a step or a ring was read. No record of the server tells of that.
    pub(crate) activity: watch::Sender<()>,
}

impl Live {
    /// Returns the watchers of all tasks. Events wait while the guard lives.
    pub(crate) fn watchers(&self) -> MutexGuard<'_, Watchers> {
        self.watchers.lock()
    }

    /// Returns a cluster's ring as it was last read.
    pub(crate) fn ring(&self, cluster: &str) -> Option<Arc<RingSnapshot>> {
        self.rings.lock().get(cluster).cloned()
    }

    /// Returns a cluster's repairs and last backup; `None` before they are first judged.
    pub(crate) fn coverage(&self, cluster: &str) -> Option<Arc<CoverageSnapshot>> {
        self.coverage.lock().get(cluster).cloned()
    }

    /// Makes the coverage monitor read a cluster's history again, and add these tables to it.
    pub(crate) fn reload_history(&self, cluster: &str, tables: Option<TableRead>) {
        let mut stale = self.stale_histories.lock();
        let pending = stale.entry(cluster.into()).or_default();
        *pending = tables.or(pending.take());
        self.history_changed.notify_one();
    }

    /// Makes open pages read a cluster's nodes and its store again.
    pub(crate) fn expire_readings(&self, cluster: &str) {
        self.node_reports.expire(cluster);
        self.node_logs.expire(cluster);
        self.backup_lists.expire(cluster);
    }

    /// Returns `true` if a running job has made the node unavailable.
    pub(crate) fn is_out_by_job(&self, cluster: &str, address: &str) -> bool {
        let jobs = self.jobs.lock();
        jobs.get(cluster).is_some_and(|it| it.values().any(|job| job.contains_key(address)))
    }

    /// Waits until a job has verified a node after `time`.
    pub(crate) async fn verified_after(&self, cluster: &str, address: &str, time: u64) {
        let mut activity = self.activity.subscribe();
        loop {
            let verdict =
                self.verdicts.lock().get(cluster).and_then(|all| all.get(address).copied());
            if let Some(NodeVerdict::Verified(at)) = verdict
                && at > time
            {
                return;
            }
            // The sender is a field of `self`, so this cannot fail.
            let _ = activity.changed().await;
        }
    }

    /// Returns the time for which running jobs explain that a node is down, in milliseconds.
    pub(crate) fn excused_ms(&self, cluster: &str, address: &str) -> u64 {
        let jobs = self.jobs.lock();
        let of_cluster = jobs.get(cluster).into_iter().flat_map(BTreeMap::values);
        of_cluster.filter_map(|job| job.get(address).copied()).max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        pin::pin,
        task::{Context, Poll, Waker},
    };

    #[test]
    fn only_a_new_verification_ends_the_wait() {
        let live = Live::default();
        let mut wait = pin!(live.verified_after("shop", "n1", 10));
        for (node, verdict, expected) in [
            ("n1", NodeVerdict::Verified(10), Poll::Pending),
            ("n1", NodeVerdict::Failed, Poll::Pending),
            ("n2", NodeVerdict::Verified(11), Poll::Pending),
            ("n1", NodeVerdict::Verified(12), Poll::Ready(())),
        ] {
            live.verdicts.lock().entry("shop".into()).or_default().insert(node.into(), verdict);
            live.activity.send_replace(());
            assert_eq!(wait.as_mut().poll(&mut Context::from_waker(Waker::noop())), expected);
        }
    }
}
