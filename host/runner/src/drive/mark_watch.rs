//! Tells the scheduler which nodes are in maintenance. Such a node counts as out even while it is
//! up: it may have started at boot, and its operator may switch it off again.
//!
//! The watch begins with each check for other jobs, whose answers bring the marks along. While the
//! job has the lease, only a down node without its node lock can get a mark. So the watch reads
//! again only while a node is down or marked, and before the job releases a node whose lock has
//! lapsed. Those reads also refill the holders that the job reboots.
use crate::{
    host_calls::DriverMessage,
    journal_writer::RunnerJournal,
    locate::locator::NodeLocator,
    node_probes::mark_store::{MarkStore, marks_of_members, newest_entries},
};
use quorate_journal::{JobDefinition, Record};
use quorate_ports::{Leases, SharedDir};
use quorate_ring::NodeId;
use quorate_schedule::{MaintenanceMark, MarkEntry, lease_nodes};
use quorate_views::maintenance_warning;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tokio::{
    sync::{mpsc::UnboundedSender, oneshot, watch},
    time::sleep,
};

const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The entries of each node that has answered a check.
pub(super) type SeenMarks = BTreeMap<NodeId, Vec<MarkEntry>>;

/// A job's way to the marks.
#[derive(Clone)]
pub(super) struct MarkPlace {
    pub(super) leases: Arc<dyn Leases>,
    pub(super) shared_dir: SharedDir,
    pub(super) accepts_missing: bool,
}

impl MarkPlace {
    /// Returns the store on the present lease nodes.
    pub(super) fn store(&self, locator: &NodeLocator) -> MarkStore {
        let Self { leases, shared_dir, accepts_missing } = self.clone();
        let store = MarkStore::of_ring(leases, shared_dir, &locator.topology(), &locator.targets());
        MarkStore { accepts_missing, ..store }
    }
}

/// The reads that belong to one check.
pub(super) struct MarkWatch {
    pub(super) check: u32,
    pub(super) place: MarkPlace,
    pub(super) locator: Arc<NodeLocator>,
    pub(super) journal: RunnerJournal,
    pub(super) messages: UnboundedSender<DriverMessage>,
    pub(super) definition: Arc<JobDefinition>,
    /// The nodes whose marks need no further warning.
    pub(super) announced: BTreeSet<NodeId>,
    /// The job starts nothing before the marks are known.
    pub(super) is_required: bool,
    /// A node is down that the job has not stopped.
    pub(super) has_down_node: watch::Receiver<bool>,
    /// Changes when the job waits for a new reading.
    pub(super) read_now: watch::Receiver<()>,
}

impl MarkWatch {
    /// Runs until the next check. `seen` brings the answers of the `checked` nodes.
    pub(super) async fn run(
        mut self,
        checked: BTreeSet<NodeId>,
        seen: oneshot::Receiver<SeenMarks>,
    ) {
        let mut marks = self.shows_no_mark(&checked, seen).await.then(BTreeMap::new);
        let (mut is_due, mut has_warned, mut reported) = (marks.is_none(), false, None);
        loop {
            if std::mem::replace(&mut is_due, true) {
                let (store, topology) = (self.place.store(&self.locator), self.locator.topology());
                match store.read_members(&topology).await {
                    Ok(found) => marks = Some(found),
                    Err(error) if marks.is_none() && !has_warned => {
                        has_warned = true;
                        let text = match self.is_required {
                            true => format!("{error}; {}", way_out(&self.journal)),
                            false => error.to_string(),
                        };
                        self.journal.write_later(Record::Warning { text });
                    }
                    // The known marks stay.
                    Err(_) => {}
                }
            }
            let nodes = marks.as_ref().map(|marks| self.announce(marks));
            if let Some(nodes) = nodes.or_else(|| (!self.is_required).then(BTreeSet::new))
                && reported.as_ref() != Some(&nodes)
            {
                reported = Some(nodes.clone());
                // The job may be over.
                let _ = self.messages.send(DriverMessage::Marked(self.check, nodes));
            }
            let is_quiet = marks.as_ref().is_some_and(BTreeMap::is_empty);
            let next_poll = async {
                sleep(POLL_INTERVAL).await;
                !is_quiet
                    || self.has_down_node.wait_for(|has_down_node| *has_down_node).await.is_ok()
            };
            tokio::select! {
                is_due = next_poll => if !is_due { return },
                Ok(()) = self.read_now.changed() => reported = None,
            }
        }
    }

    /// Returns `true` if the check has reached enough holders, and they know of no maintenance.
    async fn shows_no_mark(
        &self,
        checked: &BTreeSet<NodeId>,
        seen: oneshot::Receiver<SeenMarks>,
    ) -> bool {
        let topology = self.locator.topology();
        let holders = lease_nodes(&topology);
        if !holders.is_subset(checked) {
            return false;
        }
        let mut seen = seen.await.unwrap_or_default();
        seen.retain(|node, _| holders.contains(node));
        2 * seen.len() > holders.len()
            && marks_of_members(&topology, newest_entries(seen.into_values().flatten().collect()))
                .is_empty()
    }

    /// Warns of the new marks, and returns the nodes of all that bind the job.
    fn announce(&mut self, marks: &BTreeMap<NodeId, MaintenanceMark>) -> BTreeSet<NodeId> {
        for (node, mark) in marks.iter().filter(|(node, _)| !self.announced.contains(node)) {
            let (key, now) = (self.locator.target(*node).key, self.journal.clock.now());
            if let Some(text) = maintenance_warning(&self.definition, *node, &key.0, mark, now) {
                self.journal.write_later(Record::Warning { text });
            }
        }
        self.announced = marks.keys().copied().collect();
        marks.keys().copied().filter(|node| !self.definition.overrides_mark_of(*node)).collect()
    }
}

/// Says how to go on with a job that waits because it cannot read the marks.
pub(super) fn way_out(journal: &RunnerJournal) -> String {
    let job = &journal.job;
    format!(
        "if nobody works on a node, run `quorate stop {job}`, and then `quorate continue {job} \
         --accept-missing-leases`"
    )
}
