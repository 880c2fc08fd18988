//! Reads and writes maintenance marks. They are kept on the lease nodes, so every operator and
//! every server sees them, even while the marked node is powered off.
//!
//! A write needs most of these holders and a read half of them, so the two always share one. Only
//! SSH must work there, not Cassandra. A reboot may empty a holder, so each read fills it again.
use quorate_ports::{Leases, NodeHost, SharedDir, TransportError};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{MaintenanceMark, MarkEntry, lease_nodes};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::{
    task::JoinSet,
    time::{Instant, timeout, timeout_at},
};

const QUERY_TIMEOUT: Duration = Duration::from_secs(15);
/// The wait for the remaining nodes once enough have answered. It is short, because the round that
/// allowed a stop grows old meanwhile.
const STRAGGLER_WAIT: Duration = Duration::from_millis(750);
const REPAIR_TIMEOUT: Duration = Duration::from_secs(2);

/// The failure of a request that too few holders have answered.
#[derive(Clone, Debug, thiserror::Error)]
#[error("cannot {operation}: {answers} of {holders} lock nodes answered{}", cause_text(.cause))]
pub struct MarkError {
    operation: &'static str,
    answers: usize,
    holders: usize,
    /// The last error; `None` if the other holders were only silent.
    cause: Option<Box<TransportError>>,
}

fn cause_text(cause: &Option<Box<TransportError>>) -> String {
    cause.as_ref().map(|error| format!(" ({error})")).unwrap_or_default()
}

/// The marks of one cluster.
pub struct MarkStore {
    /// Asks the nodes.
    pub leases: Arc<dyn Leases>,
    /// The directory on the nodes.
    pub shared_dir: SharedDir,
    /// All lease nodes, whatever their state.
    pub holders: Vec<NodeHost>,
    /// One holder's answer is enough (`--accept-missing-leases`).
    pub accepts_missing: bool,
}

/// Returns the newest entry for each host id.
pub(crate) fn newest_entries(mut entries: Vec<MarkEntry>) -> BTreeMap<String, MarkEntry> {
    entries.sort();
    entries.into_iter().map(|entry| (entry.host_id.clone(), entry)).collect()
}

/// Returns the marks of the ring's members. That of a node which has left no longer counts.
pub(crate) fn marks_of_members(
    topology: &Topology,
    mut newest: BTreeMap<String, MarkEntry>,
) -> BTreeMap<NodeId, MaintenanceMark> {
    let mark = |id| Some((id, newest.remove(topology.node(id).host_id.as_ref()?.as_str())?.mark?));
    topology.ids().filter_map(mark).collect()
}

impl MarkStore {
    /// Returns the store of a ring. `hosts` has one item for each of its nodes.
    pub fn of_ring(
        leases: Arc<dyn Leases>,
        shared_dir: SharedDir,
        topology: &Topology,
        hosts: &[NodeHost],
    ) -> Self {
        let holders = lease_nodes(topology).iter().map(|id| hosts[id.index()].clone()).collect();
        Self { leases, shared_dir, holders, accepts_missing: false }
    }

    /// Returns the newest entry for each host id, and copies it to the holders that lack it.
    ///
    /// # Errors
    /// Fewer than half of the holders have answered, so a mark could be missed.
    pub async fn read(&self) -> Result<BTreeMap<String, MarkEntry>, MarkError> {
        let needed = self.holders.len().div_ceil(2);
        let answers = self.ask("read which nodes are in maintenance", None, needed).await?;
        let stored = || answers.iter().flat_map(|(_, entries)| entries);
        let newest = newest_entries(stored().cloned().collect());
        // The end of a maintenance matters only while some holder still has the mark.
        let matters = |new: &&MarkEntry| {
            stored().any(|entry| entry.host_id == new.host_id && entry.mark.is_some())
        };
        let mut repairs = JoinSet::new();
        for (node, entries) in &answers {
            let lacking = newest.values().filter(|new| !entries.contains(new)).filter(matters);
            let (node, lacking) = (node.clone(), Vec::from_iter(lacking.cloned()));
            let (leases, dir) = (self.leases.clone(), self.shared_dir.clone());
            repairs.spawn(async move {
                for entry in lacking {
                    if let Err(error) = leases.marks(&node, &dir, Some(&entry)).await {
                        tracing::warn!(%error, "cannot copy a maintenance mark");
                    }
                }
            });
        }
        // The next read repairs what this one could not.
        let _ = timeout(REPAIR_TIMEOUT, repairs.join_all()).await;
        Ok(newest)
    }

    /// Returns the marks of the ring's members.
    ///
    /// # Errors
    /// Those of [`Self::read`].
    pub async fn read_members(
        &self,
        topology: &Topology,
    ) -> Result<BTreeMap<NodeId, MaintenanceMark>, MarkError> {
        Ok(marks_of_members(topology, self.read().await?))
    }

    /// Stores an entry.
    ///
    /// # Errors
    /// No more than half of the holders have stored it. A later read may still find it.
    pub async fn write(&self, entry: MarkEntry) -> Result<(), MarkError> {
        let operation = match entry.mark {
            Some(_) => "store the maintenance mark",
            None => "remove the maintenance mark",
        };
        self.ask(operation, Some(entry), self.holders.len() / 2 + 1).await.map(drop)
    }

    async fn ask(
        &self,
        operation: &'static str,
        new: Option<MarkEntry>,
        needed: usize,
    ) -> Result<Vec<(NodeHost, Vec<MarkEntry>)>, MarkError> {
        let needed = if self.accepts_missing { needed.min(1) } else { needed };
        let mut queries = JoinSet::new();
        for node in self.holders.clone() {
            let (leases, dir, new) = (self.leases.clone(), self.shared_dir.clone(), new.clone());
            queries.spawn(async move {
                let entries = leases.marks(&node, &dir, new.as_ref()).await;
                (node, entries)
            });
        }
        let (mut answers, mut cause) = (Vec::new(), None);
        let mut deadline = Instant::now() + QUERY_TIMEOUT;
        while let Ok(Some(joined)) = timeout_at(deadline, queries.join_next()).await {
            match joined {
                Ok((node, Ok(entries))) => answers.push((node, entries)),
                Ok((_, Err(error))) => cause = Some(Box::new(error)),
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(_) => {}
            }
            // Half of two holders may be only the marked node, which its reboot has emptied.
            let may_hurry = self.accepts_missing || 2 * answers.len() > self.holders.len();
            if may_hurry && answers.len() >= needed {
                deadline = deadline.min(Instant::now() + STRAGGLER_WAIT);
            }
        }
        if answers.len() >= needed {
            return Ok(answers);
        }
        Err(MarkError { operation, answers: answers.len(), holders: self.holders.len(), cause })
    }
}
