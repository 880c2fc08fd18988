//! The times of past rounds, and how long the next one waits for late nodes.
use crate::{Job, Round, RoundCost, RoundWait};
use alloc::vec::Vec;
use quorate_ring::NodeId;

/// After this many rounds in which some node gave no answer and none was healthy, one round waits
/// for slow nodes. The interval then doubles each time, because a node may hang for ever.
const UNANSWERED_ROUNDS_BEFORE_LONG_WAIT: u32 = 3;

/// In a larger ring, JMX reads the racks of an observer only now and then, so a new observer costs
/// far more than a known one.
const LARGE_RING: usize = 64;

/// How long the rounds of such a ring keep observers that answer by JMX.
const LARGE_RING_TURN_MS: u64 = 30_000;

/// The longest pause between two rounds that fail because observers are down.
const MAX_DOWN_PAUSE_MS: u64 = 60_000;

/// The facts about past rounds that are needed to time the next one.
#[derive(Clone, Debug, Default)]
pub(super) struct RoundHistory {
    /// Cheap rounds may follow each other sooner than the policy's pause.
    allows_quick_polls: bool,
    /// How often other observers were chosen.
    turn: u64,
    turned_at: u64,
    /// The latest observers of this turn, in a large ring.
    observers: Vec<NodeId>,
    /// The cost of the newest round.
    cost: RoundCost,
    /// When the newest round ended that the policy's pause would have allowed too.
    regular_ended_at: u64,
    /// The duration of the round before the newest.
    previous_duration_ms: u64,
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
    /// The down observers that made the newest round fail.
    down_observers: Vec<NodeId>,
    /// Since when they have made every round fail.
    down_since: u64,
}

impl RoundHistory {
    pub(super) fn note_start(&mut self, wants_views: bool, now: u64) {
        self.wants_views = wants_views;
        self.started_at = now;
    }

    pub(super) fn note_observers(&mut self, job: &Job, observers: &[NodeId]) {
        if job.topology().nodes.len() > LARGE_RING {
            self.observers = observers.to_vec();
        }
    }

    pub(super) fn allow_quick_polls(&mut self) {
        self.allows_quick_polls = true;
    }

    pub(super) fn note_round(&mut self, job: &Job, round: &Round, now: u64) {
        if !self.is_quick() || now >= self.regular_ended_at + job.policy().round_pause_ms {
            self.regular_ended_at = now;
        }
        let keeps_observers = round.cost != RoundCost::Full
            && match job.topology().nodes.len() > LARGE_RING {
                true => now < self.turned_at + LARGE_RING_TURN_MS,
                false => self.regular_ended_at != now,
            };
        if !keeps_observers {
            self.begin_turn(now);
        }
        (self.cost, self.previous_duration_ms) = (round.cost, self.duration_ms);
        self.ended_at = now;
        self.duration_ms = round.ended_at.saturating_sub(round.queried_at);
        self.got_no_views = self.wants_views && round.views.is_empty();
        self.down_observers.clear();
    }

    pub(super) fn note_failure(&mut self, down_observers: Vec<NodeId>, now: u64) {
        if self.down_observers != down_observers {
            (self.down_observers, self.down_since) = (down_observers, now);
        }
        self.begin_turn(now);
        self.cost = RoundCost::Full;
        self.ended_at = now;
        self.ever_failed = true;
    }

    fn begin_turn(&mut self, now: u64) {
        (self.turn, self.turned_at) = (self.turn + 1, now);
        self.observers.clear();
    }

    pub(super) fn observers(&self) -> &[NodeId] {
        &self.observers
    }

    pub(super) fn down_observers(&self) -> &[NodeId] {
        &self.down_observers
    }

    /// Returns the least pause after the newest round. It grows while down observers make rounds
    /// fail, since that lasts until somebody starts them and each such round starts JVMs.
    pub(super) fn min_pause_ms(&self) -> u64 {
        match self.down_observers.is_empty() {
            true => 0,
            false => (self.ended_at.saturating_sub(self.down_since) / 2).min(MAX_DOWN_PAUSE_MS),
        }
    }

    pub(super) fn turn(&self) -> u64 {
        self.turn
    }

    pub(super) fn cost(&self) -> RoundCost {
        self.cost
    }

    pub(super) fn allows_quick_polls(&self) -> bool {
        self.allows_quick_polls
    }

    /// Returns `true` if the next round may begin before the policy's pause has passed.
    pub(super) fn is_quick(&self) -> bool {
        self.allows_quick_polls && self.cost == RoundCost::Cheap
    }

    /// Returns `true` if the newest round counts for limits that are given in rounds.
    pub(super) fn is_regular(&self) -> bool {
        self.regular_ended_at == self.ended_at
    }

    /// Returns the shorter of the last two durations. The first poll of a new JVM is slow.
    pub(super) fn warm_duration_ms(&self) -> u64 {
        self.duration_ms.min(self.previous_duration_ms)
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

    pub(super) fn note_answers(&mut self, round: &Round, has_healthy_node: bool, is_regular: bool) {
        let unanswered = !has_healthy_node && round.subjects.iter().any(|own| own.state.is_err());
        self.unanswered = if unanswered { self.unanswered + u32::from(is_regular) } else { 0 };
    }
}
