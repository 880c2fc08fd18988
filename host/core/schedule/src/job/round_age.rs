//! Limits on the duration and age of a round.
//!
//! An observer's view may be as old as the query, whenever the answer arrives. A stalled network
//! delivers old answers that look new.
use super::Job;
use crate::{Policy, Round};
use alloc::{collections::VecDeque, format, string::String, vec::Vec};

/// A round that takes no longer than this always counts.
const MIN_DURATION_LIMIT_MS: u64 = 15_000;

/// The duration allowed for a round that permits a start, until the median is known.
const INITIAL_DURATION_MS: u64 = 10_000;

/// How many recent durations are stored.
const MAX_SAMPLES: usize = 9;

/// How many durations the median needs.
const MIN_SAMPLES: usize = 3;

/// The newest usable round.
#[derive(Clone, Copy, Debug)]
pub(super) struct NewestRound {
    /// When its observers were queried.
    pub(super) queried_at: u64,
    /// When this round released nodes, if it may also allow the next start. `None` if a newer round
    /// is needed.
    ///
    /// The round was queried after every earlier release, or released those nodes too. All its
    /// observers show the released nodes as up. Each released node shows as up every node that the
    /// observers do, and all other released nodes.
    pub(super) released_at: Option<u64>,
}

impl NewestRound {
    /// Returns `true` if the round may allow a start after the release at `released`.
    pub(super) fn covers_release(self, released: u64) -> bool {
        self.queried_at >= released || self.released_at == Some(released)
    }
}

/// The durations of recent rounds, from the query until most observers had answered. Includes
/// rejected rounds, so that a cluster that has become slow is not held for ever.
#[derive(Clone, Debug, Default)]
pub(super) struct RoundDurations(VecDeque<u64>);

impl RoundDurations {
    fn add(&mut self, duration_ms: u64) {
        self.0.push_back(duration_ms);
        if self.0.len() > MAX_SAMPLES {
            self.0.pop_front();
        }
    }

    /// Returns the median, once there are enough samples.
    fn median_ms(&self) -> Option<u64> {
        let mut sorted: Vec<u64> = self.0.iter().copied().collect();
        sorted.sort_unstable();
        (sorted.len() >= MIN_SAMPLES).then(|| sorted[sorted.len() / 2])
    }

    /// Returns the longest duration with which a round counts: twice the median. Observers that
    /// answer after the majority do not matter, so one host cannot hold the job. If most are slow,
    /// half of nodetool's timeout is the limit.
    fn max_duration_ms(&self, policy: &Policy) -> u64 {
        let limit = policy.nodetool_timeout_ms / 2;
        self.median_ms().map_or(0, |median| (2 * median).min(limit)).max(MIN_DURATION_LIMIT_MS)
    }

    /// Returns the age, from the query, at which a round is too old for a start: twice the usual
    /// duration plus the time that a round may wait.
    pub(super) fn max_age_ms(&self, policy: &Policy) -> u64 {
        let limit = policy.nodetool_timeout_ms / 2;
        let takes = self.median_ms().map_or(INITIAL_DURATION_MS, |median| (2 * median).min(limit));
        policy.max_round_age_ms.saturating_add(takes)
    }
}

impl Job {
    /// Records the round's duration, and returns a reason if the round is too slow to count. If
    /// most views arrive long after the query, it is unknown when the cluster looked like that.
    pub(super) fn reject_slow_round(&mut self, round: &Round) -> Option<String> {
        if round.views.is_empty() {
            return None;
        }
        let duration_ms = round.majority_answered_at.saturating_sub(round.queried_at);
        let longest = self.round_durations.max_duration_ms(&self.policy);
        let limited = self.round_durations.median_ms().is_some_and(|median| 2 * median > longest);
        self.round_durations.add(duration_ms);
        (duration_ms > longest).then(|| {
            let hint = if limited { "; raise --nodetool-timeout to allow more" } else { "" };
            format!(
                "status poll too slow: most nodes took {} s to answer, and the limit is {} s{hint}",
                duration_ms.div_ceil(1000),
                longest / 1000
            )
        })
    }
}
