//! The gossip generations of nodes before their start. A gate compares them to recognise a new
//! process.
use crate::{HoldReason, Job, LivenessState, Round, RoundWait};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
};
use quorate_ring::NodeId;

/// How long a node's generation stays valid beyond nodetool's timeout before it is read again.
/// Covers the round that follows a slow answer.
const GENERATION_GRACE_MS: u64 = 10_000;

/// The generations of nodes that were about to start.
#[derive(Clone, Debug, Default)]
pub(super) struct Generations {
    /// The time and the result of each node's read. `Ok(None)` means that it had no process.
    reads: BTreeMap<NodeId, (u64, Result<Option<u64>, String>)>,
}

impl Generations {
    /// Stores a round's reads. `was_down` has the nodes that were down before that round.
    pub(super) fn apply_round(
        &mut self,
        job: &Job,
        round: &Round,
        was_down: &BTreeSet<NodeId>,
        wait: RoundWait,
    ) {
        // "No process" stays valid until an observer shows the node as up; then the generation
        // is read again. The same goes for a node that went down or came back, because its
        // process may be a new one.
        self.reads.retain(|node, (_, read)| match read {
            Ok(None) => round.observed_up(*node).is_none(),
            Ok(Some(_)) => round.is_down_for_all(*node) == was_down.contains(node),
            Err(_) => true,
        });
        for (node, read) in &round.generations {
            // A failed read does not replace a recent successful one. A round with a short wait
            // does not replace the error from a round that waited.
            let known = match self.reads.get(node) {
                Some((_, Err(_))) => wait.is_short(),
                _ => self.is_known(job, *node, round.ended_at),
            };
            if read.is_ok() || !known {
                self.reads.insert(*node, (round.queried_at, read.clone()));
            }
        }
    }

    /// Forgets the nodes whose port came back, because they may have another process.
    pub(super) fn forget_reopened(&mut self, liveness: &LivenessState) {
        self.reads
            .retain(|node, (read, _)| liveness.reopened_at(*node).is_none_or(|at| at <= *read));
    }

    pub(super) fn clear(&mut self) {
        self.reads.clear();
    }

    /// Takes the generation of the process before an attempt. Another attempt reads it again.
    pub(super) fn take(&mut self, node: NodeId) -> Option<u64> {
        self.reads.remove(&node).and_then(|(_, read)| read.ok()).flatten()
    }

    pub(super) fn is_unreadable(&self, node: NodeId) -> bool {
        matches!(self.reads.get(&node), Some((_, Err(_))))
    }

    /// Returns `true` if the node's generation is known and will still be fresh at `then`.
    pub(super) fn is_known(&self, job: &Job, node: NodeId, then: u64) -> bool {
        let oldest = job.policy().nodetool_timeout_ms + GENERATION_GRACE_MS;
        let known = self.reads.get(&node);
        known.is_some_and(|(at, read)| read.is_ok() && then.saturating_sub(*at) <= oldest)
    }

    /// Holds the node until its old generation is known, if a gate requires a new process.
    pub(super) fn baseline_hold(&self, job: &Job, node: NodeId, now: u64) -> Option<HoldReason> {
        if !job.policy().needs_generation() {
            return None;
        }
        match self.reads.get(&node) {
            Some((_, Err(error))) => Some(HoldReason::NoBaseline(error.clone())),
            _ if self.is_known(job, node, now) => None,
            _ => Some(HoldReason::NoFreshRound),
        }
    }
}
