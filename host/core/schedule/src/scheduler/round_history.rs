//! The times of past rounds, and how long the next one waits for late nodes.
use crate::{Round, RoundWait};

/// After this many rounds in which some node gave no answer and none was healthy, one round waits
/// for slow nodes. The interval then doubles each time, because a node may hang for ever.
const UNANSWERED_ROUNDS_BEFORE_LONG_WAIT: u32 = 3;

/// The facts about past rounds that are needed to time the next one.
#[derive(Clone, Debug, Default)]
pub(super) struct RoundHistory {
    /// The number of rounds so far.
    count: u64,
    /// When the newest began.
    started_at: u64,
    /// When the newest ended.
    ended_at: u64,
    /// How long the newest round took, from querying its observers.
    duration_ms: u64,
    /// The current round is needed for its views of the cluster.
    wants_views: bool,
    /// The newest round that needed views got none.
    got_no_views: bool,
    /// A round of this process has failed, however long ago.
    ever_failed: bool,
}

impl RoundHistory {
    pub(super) fn note_start(&mut self, wants_views: bool, now: u64) {
        self.wants_views = wants_views;
        self.started_at = now;
    }

    pub(super) fn note_round(&mut self, round: &Round, now: u64) {
        self.count += 1;
        self.ended_at = now;
        self.duration_ms = round.ended_at.saturating_sub(round.queried_at);
        self.got_no_views = self.wants_views && round.views.is_empty();
    }

    pub(super) fn note_failure(&mut self, now: u64) {
        self.count += 1;
        self.ended_at = now;
        self.ever_failed = true;
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }

    pub(super) fn started_at(&self) -> u64 {
        self.started_at
    }

    pub(super) fn ended_at(&self) -> u64 {
        self.ended_at
    }

    pub(super) fn duration_ms(&self) -> u64 {
        self.duration_ms
    }

    pub(super) fn got_no_views(&self) -> bool {
        self.got_no_views
    }

    pub(super) fn ever_failed(&self) -> bool {
        self.ever_failed
    }
}

/// The needs that decide how long a round waits.
#[derive(Clone, Copy, Debug)]
pub(super) struct RoundNeeds {
    /// The round is needed for its views of the cluster.
    pub(super) views: bool,
    /// The round queries nodes about themselves.
    pub(super) single_nodes: bool,
    /// A node waits only for this round.
    pub(super) hurry: bool,
    /// A gauge was too slow for the previous round, and has no earlier value.
    pub(super) slow_gauge: bool,
}

/// The alternation between short and long waits for late nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct RoundWaits {
    /// The wait of the current round.
    current: RoundWait,
    /// The newest round that waited for single nodes, with no start pending, was brief.
    was_brief: bool,
    /// The number of consecutive rounds in which some node gave no answer and none was healthy.
    unanswered: u32,
}

impl RoundWaits {
    /// Chooses the wait of a round that begins.
    pub(super) fn choose(&mut self, needs: RoundNeeds) -> RoundWait {
        let RoundNeeds { views, single_nodes, hurry, slow_gauge } = needs;
        // Of the rounds that wait for single nodes, the first and then every second one is brief.
        if !views || single_nodes && !hurry {
            self.was_brief = views && !self.was_brief;
        }
        let unanswered = self.unanswered / UNANSWERED_ROUNDS_BEFORE_LONG_WAIT;
        self.current = match () {
            () if slow_gauge => RoundWait::Long,
            () if hurry => RoundWait::Minimal,
            () if single_nodes && self.was_brief => RoundWait::Brief,
            () if self.unanswered.is_multiple_of(UNANSWERED_ROUNDS_BEFORE_LONG_WAIT)
                && unanswered.is_power_of_two() =>
            {
                RoundWait::Long
            }
            () => RoundWait::Normal,
        };
        self.current
    }

    pub(super) fn current(&self) -> RoundWait {
        self.current
    }

    pub(super) fn note_answers(&mut self, round: &Round, has_healthy_node: bool) {
        let unanswered = !has_healthy_node && round.subjects.iter().any(|own| own.state.is_err());
        self.unanswered = if unanswered { self.unanswered + 1 } else { 0 };
    }
}
