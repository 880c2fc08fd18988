//! How old a round may be. What an observer shows may be as old as the moment when it was asked,
//! whenever its answer came: a network that stalls delivers old answers, and they look new.
use super::Job;
use crate::{Policy, Round};
use alloc::{collections::VecDeque, format, string::String, vec::Vec};

/// A round may always take so long and count.
const FLOOR_MS: u64 = 15_000;

/// A round may take so long and let a node start, where it isn't known yet what is usual.
const FIRST_MS: u64 = 10_000;

/// How many of the newest rounds are remembered.
const KNOWN: usize = 9;

/// So many tell what is usual.
const ENOUGH: usize = 3;

/// The newest usable round.
#[derive(Clone, Copy, Debug)]
pub(super) struct Newest {
    /// When its observers were asked.
    pub(super) asked: u64,
    /// When this round released nodes, if it may allow the next start as well; none: a newer round
    /// has to. The round was asked after every release before that, or released those nodes
    /// too. It shows whom it releases as up, to all that it asked; and each of those shows as up
    /// whom the observers do, and all the others that it releases.
    pub(super) released: Option<u64>,
}

impl Newest {
    /// Whether the round may allow a start after the release of this moment.
    pub(super) fn knows_release(self, released: u64) -> bool {
        self.asked >= released || self.released == Some(released)
    }
}

/// How long the newest rounds took, from asking the observers until most had answered: those that
/// counted for nothing as well, so that a cluster that has become slow isn't held for ever.
#[derive(Clone, Debug, Default)]
pub(super) struct Pace(VecDeque<u64>);

impl Pace {
    fn add(&mut self, took: u64) {
        self.0.push_back(took);
        if self.0.len() > KNOWN {
            self.0.pop_front();
        }
    }

    /// The median, once there are enough.
    fn usual(&self) -> Option<u64> {
        let mut sorted: Vec<u64> = self.0.iter().copied().collect();
        sorted.sort_unstable();
        (sorted.len() >= ENOUGH).then(|| sorted[sorted.len() / 2])
    }

    /// The longest that a round may take and count: twice what is usual. Who is late after most
    /// have answered doesn't matter, so that one host can't hold the job; and where most are slow,
    /// half of nodetool's time limit ends it.
    fn longest(&self, policy: &Policy) -> u64 {
        let limit = policy.nodetool_timeout_ms / 2;
        self.usual().map_or(0, |usual| (2 * usual).min(limit)).max(FLOOR_MS)
    }

    /// The age, from asking, at which a round is too old for a start: what a round takes, as a rule
    /// and when it takes twice as long, and what it may wait.
    pub(super) fn oldest(&self, policy: &Policy) -> u64 {
        let limit = policy.nodetool_timeout_ms / 2;
        let takes = self.usual().map_or(FIRST_MS, |usual| (2 * usual).min(limit));
        policy.round_max_age_ms.saturating_add(takes)
    }
}

impl Job {
    /// Why a round counts for nothing, if so: most of its views came long after they were asked
    /// for, and nobody can tell when the cluster looked like that.
    pub(super) fn too_slow(&mut self, round: &Round) -> Option<String> {
        if round.views.is_empty() {
            return None;
        }
        let took = round.seen.saturating_sub(round.asked);
        let longest = self.pace.longest(&self.policy);
        let limited = self.pace.usual().is_some_and(|usual| 2 * usual > longest);
        self.pace.add(took);
        (took > longest).then(|| {
            let cure = if limited { "; a longer --nodetool-timeout allows more" } else { "" };
            format!(
                "most nodes gave their view of it {} s after they were asked: {} s are the most that counts{cure}",
                took.div_ceil(1000),
                longest / 1000
            )
        })
    }
}
