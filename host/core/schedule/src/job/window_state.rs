//! Tracks whether a job's windows are open. This is the only use of the wall clock, which may be
//! set at any time.
use super::Job;
use crate::{HoldReason, Windows};
use core::ops::Range;

/// The state of the windows at the last check.
#[derive(Clone, Debug, Default)]
pub(super) struct WindowState {
    /// How far the wall clock is ahead of the job's time.
    wall_offset_ms: i64,
    /// The wall-clock times for which `closed` is valid.
    valid_during: Range<u64>,
    /// Why no node starts, while they are closed.
    closed: Option<HoldReason>,
    /// When they were seen to open, in the job's time: no earlier round allows a start.
    opened_at: u64,
}

impl Job {
    /// Sets the wall-clock time that corresponds to the job's time `now`. Until the first call,
    /// both are the same.
    pub fn set_wall_clock(&mut self, wall: u64, now: u64) {
        self.window_state.wall_offset_ms = wall as i64 - now as i64;
    }

    /// Updates the window state. Must run before every decision.
    pub(crate) fn update_window_state(&mut self, now: u64) {
        let (state, windows) = (&mut self.window_state, &self.policy.windows);
        let wall = now.saturating_add_signed(state.wall_offset_ms);
        if state.valid_during.contains(&wall) {
            return;
        }
        let change = windows.next_change(wall);
        state.valid_during = wall..change.unwrap_or(u64::MAX);
        if !windows.is_open(wall) {
            state.closed = Some(HoldReason::Window(change.and_then(|at| windows.zoned_time(at))));
        } else if state.closed.take().is_some() {
            state.opened_at = now;
        }
    }

    /// Returns the hold of closed windows. A node that the job has stopped for its replacement does
    /// not stay down until the next window.
    pub(crate) fn window_hold(&self) -> Option<HoldReason> {
        self.window_state.closed.clone().filter(|_| !self.awaits_replacement())
    }

    /// Returns the reason why starts are suspended: the operator's pause, or closed windows.
    pub(crate) fn suspension_hold(&self) -> Option<HoldReason> {
        let paused = self.state.paused.as_ref().map(|it| HoldReason::Paused(it.by.clone()));
        paused.or_else(|| self.window_hold())
    }

    /// Returns when the windows open or close next, in the job's time.
    pub(crate) fn next_window_change(&self) -> Option<u64> {
        let state = &self.window_state;
        let changes = !state.valid_during.is_empty() && state.valid_during.end != u64::MAX;
        changes.then(|| state.valid_during.end.saturating_add_signed(-state.wall_offset_ms))
    }

    pub(crate) fn window_opened_at(&self) -> u64 {
        self.window_state.opened_at
    }

    pub(super) fn replace_windows(&mut self, windows: Windows) {
        self.policy.windows = windows;
        self.window_state.valid_during = Range::default();
    }
}
