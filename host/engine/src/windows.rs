//! Windows that a person gives, held against the wall clock.
use crate::{Error, Session};
use quorate_schedule::Windows;
use quorate_views::date_time;

impl Session {
    /// Refuses windows that never open. Names each one that has passed: its year may be mistyped.
    pub(crate) fn check_windows(&self, windows: &Windows) -> Result<(), Error> {
        let wall = self.clock.wall();
        if windows.next_open(wall).is_none() {
            let what = format!("no node would ever start: no window opens with {windows}");
            return Err(Error::usage(what).hint(format!(
                "it is {} UTC; a start needs a time to come that is within a --between, if any is \
                 given, and within no --not-between",
                date_time(wall)
            )));
        }
        for window in windows.passed(wall) {
            self.caller.tell(&format!("the window '{window}' has no time to come, and no effect"));
        }
        Ok(())
    }
}
