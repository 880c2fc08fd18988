//! Claims on replicas: no two runs have one node, and a claim needs what a start needs of lease,
//! windows and people. A job that stops leaves its runs where they wait for a claim.
use super::{Effect, Job, Phase};
use crate::{Reason, StopCause};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::NodeId;

/// A run that has held its replicas for so many milliseconds may hang.
const LONG_HOLD_MS: u64 = 600_000;

/// Who has which replicas, and who waits for which. A run is known by its node.
#[derive(Clone, Debug, Default)]
pub(super) struct Claims {
    /// Per replica the run that has it.
    holders: BTreeMap<NodeId, NodeId>,
    /// The oldest first.
    waiting: Vec<(NodeId, BTreeSet<NodeId>)>,
    /// Until when nobody gets a replica.
    resting: BTreeMap<NodeId, u64>,
    /// The holders whose claims are younger than [`LONG_HOLD_MS`], and until when that is so.
    recent: BTreeMap<NodeId, u64>,
}

impl Claims {
    pub(super) fn ask(&mut self, run: NodeId, replicas: BTreeSet<NodeId>) {
        self.withdraw(run);
        self.waiting.push((run, replicas));
    }

    pub(super) fn withdraw(&mut self, run: NodeId) {
        self.waiting.retain(|(other, _)| *other != run);
    }

    pub(super) fn release(&mut self, run: NodeId, rest_until: u64) {
        self.withdraw(run);
        self.recent.remove(&run);
        let freed = self.holders.extract_if(.., |_, holder| *holder == run);
        self.resting.extend(freed.map(|(replica, _)| (replica, rest_until)));
    }

    pub(super) fn next_deadline(&self) -> Option<u64> {
        let recent = self.recent.values().filter(|_| !self.waiting.is_empty());
        self.resting.values().chain(recent).copied().min()
    }

    /// The runs that get their replicas now. Only the oldest of those that have to wait keeps
    /// others from its replicas: so nobody waits for ever, and no queue forms behind each. A run
    /// that waits for a holder that may hang reserves nothing: it would spread the hang.
    fn grant(&mut self, now: u64) -> Vec<NodeId> {
        let (mut granted, mut reserved) = (Vec::new(), BTreeSet::new());
        self.waiting.retain(|(run, replicas)| {
            let is_free = |replica: &NodeId| match self.holders.get(replica) {
                Some(holder) => holder == run,
                None => !self.resting.contains_key(replica) && !reserved.contains(replica),
            };
            let gets = replicas.iter().all(is_free);
            if gets {
                self.holders.extend(replicas.iter().map(|replica| (*replica, *run)));
                self.recent.insert(*run, now.saturating_add(LONG_HOLD_MS));
                granted.push(*run);
            } else if reserved.is_empty() {
                let mut holders = replicas.iter().filter_map(|replica| self.holders.get(replica));
                if holders.all(|holder| holder == run || self.recent.contains_key(holder)) {
                    reserved.clone_from(replicas);
                }
            }
            !gets
        });
        granted
    }
}

impl Job {
    /// A run that was cut off had these replicas. The runner says so before any run asks for some.
    pub fn restore_claim(&mut self, run: NodeId, replicas: &BTreeSet<NodeId>) {
        self.claims.holders.extend(replicas.iter().map(|replica| (*replica, run)));
    }

    pub(super) fn grant_claims(&mut self, now: u64) {
        let runs =
            |id: &NodeId| self.state.nodes.get(id).is_some_and(|it| it.phase == Phase::Running);
        self.claims.waiting.retain(|(run, _)| runs(run));
        self.claims.resting.retain(|_, until| *until > now);
        self.claims.recent.retain(|_, until| *until > now);
        if self.claims.waiting.is_empty() {
            return;
        }
        if self.state.stop_after == Some(0) {
            self.stop(StopCause::StopAfter(0), now);
        }
        if self.calendar.closed == Some(Reason::Window(None)) {
            self.stop(StopCause::NoWindow, now);
        }
        let stops = self.ends_claims().cloned().map(Reason::Stopping);
        match stops.or_else(|| self.suspended()).or_else(|| self.no_lease(now)) {
            Some(reason) => {
                self.holds
                    .extend(self.claims.waiting.iter().map(|(run, _)| (*run, reason.clone())));
            }
            None => self.effects.extend(self.claims.grant(now).into_iter().map(Effect::Granted)),
        }
    }

    /// The nodes that `--stop-after` allowed run to their ends.
    fn ends_claims(&self) -> Option<&StopCause> {
        self.state.stopping.as_ref().filter(|cause| !matches!(cause, StopCause::StopAfter(1..)))
    }

    /// How many runs wait for a claim that this run of the job doesn't give any more.
    pub(super) fn stopped_at_claims(&self) -> usize {
        self.ends_claims().map_or(0, |_| self.claims.waiting.len())
    }
}
