//! Where a job stands in its windows. Only this goes by the wall clock, which anybody may set.
use super::Job;
use crate::{Reason, Windows};
use core::ops::Range;

/// What the windows said when they were looked at last.
#[derive(Clone, Debug, Default)]
pub(super) struct Calendar {
    /// How far the wall clock is ahead of the job's time.
    ahead: i64,
    /// The times of the wall clock for which `closed` is known to be true.
    known: Range<u64>,
    /// Why no node starts, while they are closed.
    pub(super) closed: Option<Reason>,
    /// When they were seen to open, in the job's time: no earlier round allows a start.
    pub(super) opened_at: u64,
}

impl Calendar {
    /// When they open or close next, in the job's time.
    pub(super) fn next_change(&self) -> Option<u64> {
        let changes = !self.known.is_empty() && self.known.end != u64::MAX;
        changes.then(|| self.known.end.saturating_add_signed(-self.ahead))
    }
}

impl Job {
    /// Tells what the wall clock shows at the job's time `now`. Until the first call both are the
    /// same.
    pub fn wall_clock_shows(&mut self, wall: u64, now: u64) {
        self.calendar.ahead = wall as i64 - now as i64;
    }

    /// Comes before every decision.
    pub(super) fn look_at_windows(&mut self, now: u64) {
        let (calendar, windows) = (&mut self.calendar, &self.policy.windows);
        let wall = now.saturating_add_signed(calendar.ahead);
        if calendar.known.contains(&wall) {
            return;
        }
        let change = windows.next_change(wall);
        calendar.known = wall..change.unwrap_or(u64::MAX);
        if !windows.is_open(wall) {
            calendar.closed = Some(Reason::Window(change.and_then(|at| windows.moment(at))));
        } else if calendar.closed.take().is_some() {
            calendar.opened_at = now;
        }
    }

    pub(super) fn replace_windows(&mut self, windows: Windows) {
        self.policy.windows = windows;
        self.calendar.known = Range::default();
    }

    /// Whether nodes wait for a window, and none opens any more.
    pub(super) fn has_no_window_left(&self) -> bool {
        self.holds.values().any(|reason| *reason == Reason::Window(None))
    }
}
