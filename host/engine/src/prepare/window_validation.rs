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
            let what = format!("the job would never run: no window opens with {windows}");
            return Err(EngineError::usage(what).hint(format!(
                "it is now {} UTC; allow a future time that is inside a --between window (if you \
                 give any) and outside every --not-between window",
                date_time(wall)
            )));
        }
        for window in windows.expired(wall) {
            self.caller.report(&format!("the window '{window}' is in the past and has no effect"));
        }
        Ok(())
    }
}
