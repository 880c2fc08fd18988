//! Claims on replicas. No two runs hold the same node. Like a start, a claim needs the lease, an
//! open window and a job that is not paused. If the job stops, runs that wait for a claim stay
//! there.
use crate::{Job, NodePhase, StopCause};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::NodeId;

/// A run that has held its replicas for so many milliseconds may hang.
const LONG_HOLD_MS: u64 = 600_000;

/// The holders of replicas and the runs that wait for them. A run is identified by its node.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplicaClaims {
    /// Per replica the run that has it.
    holders: BTreeMap<NodeId, NodeId>,
    /// The oldest first.
    waiting: Vec<(NodeId, BTreeSet<NodeId>)>,
    /// The waiting runs that a later one has taken a replica from while they were the oldest.
    overtaken: BTreeSet<NodeId>,
    /// When each released replica becomes available again.
    resting: BTreeMap<NodeId, u64>,
    /// The holders whose claims are younger than [`LONG_HOLD_MS`], and until when that is so.
    recent: BTreeMap<NodeId, u64>,
}

impl ReplicaClaims {
    pub(super) fn request(&mut self, run: NodeId, replicas: BTreeSet<NodeId>) {
        self.withdraw(run);
        self.waiting.push((run, replicas));
    }

    pub(super) fn withdraw(&mut self, run: NodeId) {
        self.waiting.retain(|(other, _)| *other != run);
        self.overtaken.remove(&run);
    }

    pub(super) fn release(&mut self, run: NodeId, rest_until: u64) {
        self.withdraw(run);
        self.recent.remove(&run);
        let freed = self.holders.extract_if(.., |_, holder| *holder == run);
        self.resting.extend(freed.map(|(replica, _)| (replica, rest_until)));
    }

    /// Returns `true` if the run waits for a replica that one of `others` has.
    pub(super) fn waits_for(&self, run: NodeId, others: &BTreeSet<NodeId>) -> bool {
        let wanted = self.waiting.iter().filter(|(id, _)| *id == run).flat_map(|(_, it)| it);
        wanted.filter_map(|replica| self.holders.get(replica)).any(|id| others.contains(id))
    }

    pub(super) fn next_deadline(&self) -> Option<u64> {
        let recent = self.recent.values().filter(|_| !self.waiting.is_empty());
        self.resting.values().chain(recent).copied().min()
    }

    /// Returns the runs that get their replicas now.
    ///
    /// Only the oldest blocked run reserves its replicas, so no run waits for ever and no queue
    /// forms behind each one. It does so once it has been overtaken: on a small ring, every run
    /// that could work beside the holder needs one of its replicas. A run that waits for a holder
    /// that may hang reserves nothing, because that would spread the hang.
    pub(super) fn grant(&mut self, now: u64) -> Vec<NodeId> {
        let (mut granted, mut oldest) = (Vec::new(), None::<(NodeId, BTreeSet<NodeId>)>);
        let mut reserves = false;
        self.waiting.retain(|(run, replicas)| {
            let is_wanted = |replica| oldest.as_ref().is_some_and(|it| it.1.contains(replica));
            let is_free = |replica| match self.holders.get(replica) {
                Some(holder) => holder == run,
                None => !(self.resting.contains_key(replica) || reserves && is_wanted(replica)),
            };
            let gets = replicas.iter().all(is_free);
            if gets {
                if replicas.iter().any(|it| is_wanted(it) && !self.holders.contains_key(it)) {
                    self.overtaken.extend(oldest.as_ref().map(|it| it.0));
                }
                self.holders.extend(replicas.iter().map(|replica| (*replica, *run)));
                self.recent.insert(*run, now.saturating_add(LONG_HOLD_MS));
                granted.push(*run);
            } else if oldest.is_none() {
                let mut holders = replicas.iter().filter_map(|replica| self.holders.get(replica));
                if holders.all(|holder| holder == run || self.recent.contains_key(holder)) {
                    (oldest, reserves) =
                        (Some((*run, replicas.clone())), self.overtaken.contains(run));
                }
            }
            !gets
        });
        granted
    }

    pub(super) fn restore(&mut self, run: NodeId, replicas: &BTreeSet<NodeId>) {
        self.holders.extend(replicas.iter().map(|replica| (*replica, run)));
    }

    /// Drops the requests of runs that have ended, and the times that have passed.
    pub(super) fn expire(&mut self, job: &Job, now: u64) {
        self.waiting.retain(|(run, _)| job.phase(*run) == Some(NodePhase::Running));
        self.resting.retain(|_, until| *until > now);
        self.recent.retain(|_, until| *until > now);
    }

    pub(super) fn waiting_runs(&self) -> impl Iterator<Item = NodeId> {
        self.waiting.iter().map(|(run, _)| *run)
    }

    /// Returns how many runs wait for a claim that this run of the job will no longer grant.
    pub(super) fn stopped_runs(&self, job: &Job) -> usize {
        claims_stop_cause(job).map_or(0, |_| self.waiting.len())
    }
}

/// Returns the stop cause that also stops claims. Nodes that `--stop-after` allowed run to
/// their end.
pub(super) fn claims_stop_cause(job: &Job) -> Option<&StopCause> {
    job.stopping().filter(|cause| !matches!(cause, StopCause::StopAfter(1..)))
}
