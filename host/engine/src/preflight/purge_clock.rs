//! Refuses a job that removes backups while its time is far ahead of the nodes'.
//!
//! Every backup would look old. A new one would also displace all others until its date.
use crate::EngineError;
use quorate_schedule::ClockSkew;
use quorate_views::duration;

/// More than any error of a time zone.
const MAX_AHEAD_MS: i64 = 86_400_000;

/// Checks the clocks of some nodes. One that agrees with the job is enough. `offset_ms` is the
/// job's time minus this machine's, against which the skews are measured.
pub(super) fn check(
    skews: impl Iterator<Item = ClockSkew>,
    offset_ms: i64,
) -> Result<(), EngineError> {
    let ahead_ms = skews.map(|skew| offset_ms - skew.max_ms).min();
    let Some(ahead_ms) = ahead_ms.filter(|ms| *ms > MAX_AHEAD_MS) else { return Ok(()) };
    let ahead = duration(ahead_ms.unsigned_abs());
    let message =
        format!("cannot remove backups: quorate's time is {ahead} ahead of the nodes' clocks");
    Err(EngineError::not_started(message)
        .hint("correct the wrong clock; until then, make backups without removing old ones"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refuses_only_if_ahead_of_all_nodes() {
        let passes = |days: [i64; 2]| {
            let skews = days.map(|day| day * MAX_AHEAD_MS);
            check(skews.into_iter().map(|ms| ClockSkew { min_ms: ms, max_ms: ms }), 0).is_ok()
        };
        assert_eq!([[-30, -30], [-30, 0], [30, 30]].map(passes), [false, true, true]);
    }

    #[test]
    fn time_of_the_job_counts_and_not_the_machines() {
        let node = |ms| [ClockSkew { min_ms: ms, max_ms: ms }].into_iter();
        assert!(check(node(0), 2 * MAX_AHEAD_MS).is_err());
        assert!(check(node(-2 * MAX_AHEAD_MS), -2 * MAX_AHEAD_MS).is_ok());
    }
}
