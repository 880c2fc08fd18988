//! Finds the jumps of the server's clock. Times are milliseconds since 1970.
//!
//! The server cannot know which of two times was right. So it errs towards alarms and towards
//! keeping data.
use serde::{Deserialize, Serialize};

const DAY_MS: u64 = 86_400_000;

/// A larger change of the clock is a jump. After a smaller step back, the server waits until the
/// clock has caught up, so that no slot runs twice.
const MAX_STEP_MS: u64 = 3_600_000;

/// The difference between two clocks that raises no alarm.
pub const CLOCK_TOLERANCE_MS: u64 = 60_000;

/// The time for which a jump raises the alarm.
const ALARM_MS: u64 = DAY_MS;

/// The time for which a gap does not count towards the age of old data.
const DOUBT_MS: u64 = 30 * DAY_MS;

/// The time for which an unexplained jump back must last before the server follows it.
const PROBATION_MS: u64 = DAY_MS;

/// The start of 2025, when quorate did not exist. A clock that shows less was never set.
const EARLIEST_MS: u64 = 20_089 * DAY_MS;

/// Returns `true` if only a jump of the clock explains a stored time.
pub fn is_from_the_future(at: u64, now: u64) -> bool {
    at > now + MAX_STEP_MS
}

/// A jump of the clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockJump {
    /// The last known time before it.
    pub from: u64,
    /// The time after it.
    pub to: u64,
}

impl ClockJump {
    /// Returns `true` if the clock went back.
    pub fn is_back(self) -> bool {
        self.to < self.from
    }

    /// Returns the time that is as far from `to` as `at` is from `from`.
    pub(crate) fn shift(self, at: u64) -> u64 {
        at.saturating_add(self.to).saturating_sub(self.from)
    }

    /// Returns the new start of a period of waiting. The wait never gets shorter.
    pub(crate) fn wait_start(self, at: u64) -> u64 {
        self.shift(at).max(at).min(self.to)
    }
}

/// The reason for the clock's alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockProblem {
    /// The clock has not reached the time of the newest record, which this holds.
    Behind(u64),
    /// The clock has jumped within the last day.
    Jumped(ClockJump),
}

/// The facts about the clock that follow from the records' times.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockHistory {
    /// The latest time since the last jump; 0 without a record.
    latest: u64,
    pub(crate) last_jump: Option<ClockJump>,
    /// The longest recent period that no server saw pass: a jump ahead, or the time before a start.
    gap: Option<ClockJump>,
}

impl ClockHistory {
    pub(crate) fn note_record(&mut self, at: u64) {
        self.latest = self.latest.max(at);
    }

    /// Returns the time since the last record, if it is as long as a jump.
    pub(crate) fn note_start(&mut self, at: u64) -> Option<ClockJump> {
        let gap = ClockJump { from: self.latest, to: at };
        (gap.from > 0 && gap.to > gap.from + MAX_STEP_MS).then(|| {
            self.note_gap(gap);
            gap
        })
    }

    pub(crate) fn note_jump(&mut self, jump: ClockJump) {
        (self.latest, self.last_jump) = (jump.to, Some(jump));
        self.gap.take_if(|gap| gap.to > jump.to);
        self.note_gap(jump);
    }

    fn note_gap(&mut self, gap: ClockJump) {
        if gap.to > gap.from + self.doubtful_ms(gap.to).max(MAX_STEP_MS) {
            self.gap = Some(gap);
        }
    }

    /// Returns the time by which the clock may be ahead. Old data is kept that much longer.
    pub fn doubtful_ms(&self, now: u64) -> u64 {
        self.gap.filter(|gap| now < gap.to + DOUBT_MS).map_or(0, |gap| gap.to - gap.from)
    }

    /// Returns the jump that has brought the clock to `now`, unless it is recorded. `expected` is
    /// the time by a monotonic clock; `None` at a server's start.
    pub fn find_jump(&self, expected: Option<u64>, now: u64) -> Option<ClockJump> {
        let from = expected.unwrap_or_else(|| self.expected_at_start(now)).max(self.latest);
        (from.abs_diff(now) > MAX_STEP_MS).then_some(ClockJump { from, to: now })
    }

    /// Returns `true` if the server follows a jump that it has seen for `lasted_ms`. Until then,
    /// its time runs on from `jump.from`.
    ///
    /// Following a clock that is behind would erase true successes, repeat slots and revive tokens.
    /// So only a jump back that undoes a recent gap counts at once.
    pub fn is_credible(&self, jump: ClockJump, lasted_ms: u64) -> bool {
        let undoes_gap = jump.from <= jump.to + self.doubtful_ms(jump.from) + MAX_STEP_MS;
        !jump.is_back() || jump.to >= EARLIEST_MS && (undoes_gap || lasted_ms >= PROBATION_MS)
    }

    /// Takes the time since the last record for downtime, unless it undoes the last jump back.
    fn expected_at_start(&self, now: u64) -> u64 {
        let back = self.last_jump.filter(|jump| self.latest < jump.from);
        back.map(|jump| jump.shift(now)).filter(|at| *at >= self.latest).unwrap_or(now)
    }

    /// Returns the reason for an alarm; `None` if the clock looks right.
    pub fn problem(&self, now: u64) -> Option<ClockProblem> {
        if self.latest > now + CLOCK_TOLERANCE_MS {
            return Some(ClockProblem::Behind(self.latest));
        }
        self.last_jump.filter(|jump| now < jump.to + ALARM_MS).map(ClockProblem::Jumped)
    }
}
