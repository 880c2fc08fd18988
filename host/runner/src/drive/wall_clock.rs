//! The wall clock, by which a job's windows go.
use super::{Driver, earlier};

/// How soon a job with windows notices that the wall clock was set, where nothing else happens.
const GLANCE_MS: u64 = 1_000;

impl Driver {
    /// Comes before the job decides anything.
    pub(super) fn read_wall_clock(&mut self) {
        self.job.wall_clock_shows(self.deps.clock.wall(), self.now());
    }

    /// When the job has to be told the time at the latest.
    pub(super) fn next_deadline(&self) -> Option<u64> {
        let deadline = self.job.next_deadline();
        match self.job.policy().windows.is_empty() {
            true => deadline,
            false => Some(earlier(deadline, self.now() + GLANCE_MS)),
        }
    }
}
