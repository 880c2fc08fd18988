//! Gives the job the wall-clock time, on which its windows depend.
use super::{Driver, earlier};

/// How soon an otherwise idle job with windows notices that the wall clock was set.
const POLL_INTERVAL_MS: u64 = 1_000;

impl Driver {
    /// Gives the job the current wall-clock time. Call it before the job decides anything.
    pub(super) fn read_wall_clock(&mut self) {
        self.scheduler.set_wall_clock(self.deps.clock.wall_now(), self.now());
    }

    /// Returns the latest time at which the job must get its next tick.
    pub(super) fn next_deadline(&self) -> Option<u64> {
        let deadline = self.scheduler.next_deadline();
        match self.scheduler.job().policy().windows.is_empty() {
            true => deadline,
            false => Some(earlier(deadline, self.now() + POLL_INTERVAL_MS)),
        }
    }
}
