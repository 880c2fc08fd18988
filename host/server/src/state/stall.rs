//! Decides whether the journal counts as stalled: its last write has failed, or one hangs.
use crate::problem::Problem;
use std::time::{Duration, Instant};

/// The time after which a write counts as hung. A database's own timeouts are shorter.
const HANG_TIME: Duration = Duration::from_secs(30);

/// The time without a failure after which the alarm ends. On a full disk, small writes succeed
/// between the failures.
const QUIET_TIME: Duration = Duration::from_secs(3);

/// A write that has taken this long may be about to fail.
const SLOW_TIME: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Stall {
    /// The last failure, until the journal works again.
    pub(super) failure: Option<Problem>,
    /// The time at which the writer's lock was taken; `None` while it is free.
    pub(super) writing_since: Option<Instant>,
    /// The alarm's text, and the last time at which its cause was seen.
    alarm: Option<(String, Instant)>,
}

impl Stall {
    fn is_writing_for(&self, time: Duration, now: Instant) -> bool {
        self.writing_since.is_some_and(|since| since + time <= now)
    }

    pub(super) fn hang(&self, now: Instant) -> Option<Problem> {
        let cause = || format!("a write has not ended within {} s", HANG_TIME.as_secs());
        self.is_writing_for(HANG_TIME, now).then(|| Problem::storage(cause()))
    }

    pub(super) fn problem(&self, now: Instant) -> Option<Problem> {
        self.hang(now).or_else(|| self.failure.clone())
    }

    /// Returns the alarm's text; `None` if the journal has worked for a while.
    pub(super) fn alarm(&mut self, now: Instant) -> Option<String> {
        if let Some(Problem { error, .. }) = self.problem(now) {
            let text = format!(
                "cannot write the journal, so no task begins: {}; check the server's disk and its \
                 database",
                error.text
            );
            self.alarm = Some((text, now));
        } else if !self.is_writing_for(SLOW_TIME, now) {
            self.alarm.take_if(|(_, seen)| *seen + QUIET_TIME <= now);
        }
        self.alarm.as_ref().map(|(text, _)| text.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hung_write_is_a_stall_until_it_ends() {
        let start = Instant::now();
        let mut stall = Stall { writing_since: Some(start), ..Stall::default() };
        assert_eq!(stall.alarm(start + HANG_TIME / 2), None);
        assert!(stall.alarm(start + HANG_TIME).unwrap().contains("has not ended"));
        stall.writing_since = None;
        assert!(stall.problem(start + HANG_TIME).is_none());
        assert_eq!(stall.alarm(start + HANG_TIME + QUIET_TIME), None);
    }

    #[test]
    fn alarm_outlasts_a_success_between_failures() {
        let start = Instant::now();
        let mut stall = Stall { failure: Some(Problem::storage("full")), ..Stall::default() };
        assert!(stall.alarm(start).is_some());
        stall.failure = None;
        assert!(stall.alarm(start + QUIET_TIME / 2).is_some());
        stall.writing_since = Some(start + QUIET_TIME / 2);
        assert!(stall.alarm(start + 2 * QUIET_TIME).is_some());
        stall.writing_since = None;
        assert_eq!(stall.alarm(start + 2 * QUIET_TIME), None);
    }
}
