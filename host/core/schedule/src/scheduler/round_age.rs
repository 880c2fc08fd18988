//! Limits on the duration and age of a round.
//!
//! An observer's view may be as old as the query, whenever the answer arrives. A stalled network
//! delivers old answers that look new.
use crate::{Job, Policy, Round};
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
struct NewestRound {
    /// When its observers were queried.
    queried_at: u64,
    /// When this round released nodes, if it may also allow the next start. `None` if a newer round
    /// is needed.
    ///
    /// The round was queried after every earlier release, or released those nodes too. All its
    /// observers show the released nodes as up. Each released node shows as up every node that the
    /// observers do, and all other released nodes.
    released_at: Option<u64>,
}

impl NewestRound {
    /// Returns `true` if the round may allow a start after the release at `released`.
    fn covers_release(self, released: u64) -> bool {
        self.queried_at >= released || self.released_at == Some(released)
    }
}

/// The durations of recent rounds, from the query until most observers had answered. Includes
/// rejected rounds, so that a cluster that has become slow is not held for ever.
#[derive(Clone, Debug, Default)]
struct RoundDurations(VecDeque<u64>);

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
    fn max_age_ms(&self, policy: &Policy) -> u64 {
        let limit = policy.nodetool_timeout_ms / 2;
        let takes = self.median_ms().map_or(INITIAL_DURATION_MS, |median| (2 * median).min(limit));
        policy.max_round_age_ms.saturating_add(takes)
    }
}

/// The round on which a start may rely, and the limits on its age.
#[derive(Clone, Debug, Default)]
pub(super) struct RoundFreshness {
    newest: Option<NewestRound>,
    durations: RoundDurations,
    /// The reason why the last round failed, if it did.
    error: Option<String>,
}

impl RoundFreshness {
    /// Records the round's duration, and returns a reason if the round is too slow to count. If
    /// most views arrive long after the query, it is unknown when the cluster looked like that.
    pub(super) fn reject_slow_round(&mut self, job: &Job, round: &Round) -> Option<String> {
        if round.views.is_empty() {
            return None;
        }
        let duration_ms = round.majority_answered_at.saturating_sub(round.queried_at);
        let longest = self.durations.max_duration_ms(job.policy());
        let limited = self.durations.median_ms().is_some_and(|median| 2 * median > longest);
        self.durations.add(duration_ms);
        (duration_ms > longest).then(|| {
            let hint = if limited { "; raise --nodetool-timeout to allow more" } else { "" };
            format!(
                "status poll too slow: most nodes took {} s to answer, and the limit is {} s{hint}",
                duration_ms.div_ceil(1000),
                longest / 1000
            )
        })
    }

    /// Notes a round that counts. One without views only shows that its subjects did not answer.
    pub(super) fn note_round(&mut self, round: &Round) {
        self.error = None;
        if !round.views.is_empty() {
            self.newest = Some(NewestRound { queried_at: round.queried_at, released_at: None });
        }
    }

    pub(super) fn note_failure(&mut self, reason: String) {
        self.error = Some(reason);
    }

    /// Makes the next start wait for a new round.
    pub(super) fn discard_newest(&mut self) {
        self.newest = None;
    }

    /// Lets a round that has just released nodes allow the next start, if that round is the newest.
    pub(super) fn note_release_by_round(&mut self, round: &Round, now: u64) {
        if let Some(newest) =
            self.newest.as_mut().filter(|newest| newest.queried_at == round.queried_at)
        {
            newest.released_at = Some(now);
        }
    }

    /// Notes that a node was confirmed without another round. The round that found the node healthy
    /// may allow the next start, as a round does that releases a node itself.
    pub(super) fn note_release_by_monitor(
        &mut self,
        sees_all_peers: bool,
        released_before: u64,
        now: u64,
    ) {
        if let Some(newest) = &mut self.newest {
            let allows = sees_all_peers && newest.covers_release(released_before);
            newest.released_at = allows.then_some(now);
        }
    }

    /// Returns when the newest usable round queried its observers, if there is one.
    pub(super) fn queried_at(&self) -> Option<u64> {
        self.newest.map(|newest| newest.queried_at)
    }

    pub(super) fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// Returns `true` if the newest round is recent, and the job has done nothing to outdate it.
    pub(super) fn is_fresh(&self, job: &Job, now: u64) -> bool {
        self.newest.is_some_and(|newest| {
            newest.covers_release(job.state().released_at)
                && newest.queried_at >= job.state().runner_started_at
                && newest.queried_at >= job.window_opened_at()
                && now.saturating_sub(newest.queried_at) <= self.durations.max_age_ms(job.policy())
        })
    }
}
