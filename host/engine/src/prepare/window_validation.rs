//! Checks the operator's time windows against the wall clock.
use crate::{EngineError, Session};
use quorate_schedule::Windows;
use quorate_views::date_time;

impl Session {
    /// Refuses windows that never open. Warns of each window that has passed, since its year may be
    /// mistyped.
    pub(crate) fn check_windows(&self, windows: &Windows) -> Result<(), EngineError> {
        let wall = self.clock.wall_now();
        if windows.next_open(wall).is_none() {
            let what = format!("no node would ever start: no window opens with {windows}");
            return Err(EngineError::usage(what).hint(format!(
                "it is {} UTC; a start needs a time to come that is within a --between, if any is \
                 given, and within no --not-between",
                date_time(wall)
            )));
        }
        for window in windows.expired(wall) {
            self.caller
                .report(&format!("the window '{window}' has no time to come, and no effect"));
        }
        Ok(())
    }
}
