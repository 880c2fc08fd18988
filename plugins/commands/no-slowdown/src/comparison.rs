//! Compares a node's requests with those from before the job.
use crate::traffic::{Requests, Traffic, client_requests};

/// The fewest requests whose mean can show a slowdown. Slow requests are also fewer.
const MIN_SLOW_REQUESTS: u64 = 5;

/// The fewest errors, and the least rise of their share, that count.
const MIN_ERRORS: u64 = 3;
const MIN_ERROR_RISE_PERCENT: f64 = 0.1;

/// The change that still counts as healthy.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tolerance {
    pub(crate) factor: f64,
    pub(crate) min_rise_ms: u64,
    /// The fewest requests that make a baseline.
    pub(crate) min_requests: u64,
}

impl Tolerance {
    /// Returns the ways in which a node has got worse, each as a phrase that follows its name.
    pub(crate) fn regressions(&self, before: &Traffic, now: &Traffic) -> Vec<String> {
        let mut found = Vec::new();
        for (kind, now) in now {
            let before = before.get(kind).copied().unwrap_or_default();
            found.extend(self.slowdown(kind, before, *now));
            found.extend(self.more_errors(kind, before, *now));
        }
        found
    }

    /// Reports a node whose clients have not come back. It has no slow request either.
    pub(crate) fn lost_clients(&self, before: &Traffic, now: &Traffic) -> Option<String> {
        let (had, has) = (client_requests(before), client_requests(now));
        (had >= self.min_requests && has < self.min_requests.min(had / 2))
            .then(|| format!("only {has} client requests arrive, against {had} before the job"))
    }

    fn slowdown(&self, kind: &str, before: Requests, now: Requests) -> Option<String> {
        let (was, is) = (before.mean_ms(), now.mean_ms());
        let is_slower = before.count >= self.min_requests
            && now.count >= MIN_SLOW_REQUESTS
            && is > was * self.factor
            && is > was + self.min_rise_ms as f64;
        is_slower.then(|| format!("{kind} take {is:.1} ms, against {was:.1} ms before the job"))
    }

    fn more_errors(&self, kind: &str, before: Requests, now: Requests) -> Option<String> {
        let (was, is) = (before.error_percent(), now.error_percent());
        let is_worse =
            now.errors >= MIN_ERRORS && is > was * self.factor && is > was + MIN_ERROR_RISE_PERCENT;
        is_worse.then(|| {
            format!("{is:.1} % of {kind} time out or fail, against {was:.1} % before the job")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL: Tolerance = Tolerance { factor: 2.0, min_rise_ms: 2, min_requests: 100 };

    /// Takes the count, the mean in milliseconds and the errors of reads, before and now.
    fn judge(before: (u64, f64, u64), now: (u64, f64, u64)) -> String {
        let traffic = |(count, mean_ms, errors): (u64, f64, u64)| {
            let micros = (count as f64 * mean_ms * 1000.0) as u64;
            Traffic::from_iter(
                (count > 0).then(|| ("reads".into(), Requests { count, micros, errors })),
            )
        };
        let (before, now) = (traffic(before), traffic(now));
        let mut found = USUAL.regressions(&before, &now);
        found.extend(USUAL.lost_clients(&before, &now));
        found.join("; ")
    }

    #[test]
    fn slowdown_needs_both_the_factor_and_the_rise() {
        assert_eq!(
            judge((900, 3.0, 0), (900, 7.0, 0)),
            "reads take 7.0 ms, against 3.0 ms before the job"
        );
        assert_eq!(judge((900, 3.0, 0), (900, 5.9, 0)), "");
        assert_eq!(judge((900, 0.2, 0), (900, 2.0, 0)), "");
    }

    #[test]
    fn node_without_its_clients_does_not_pass() {
        assert!(judge((900, 3.0, 0), (0, 0.0, 0)).starts_with("only 0 client requests"));
        assert_eq!(judge((110, 3.0, 0), (90, 3.0, 0)), "");
        assert_eq!(judge((20, 3.0, 0), (0, 0.0, 0)), "");
    }

    #[test]
    fn new_errors_count_even_without_a_baseline() {
        assert!(judge((900, 3.0, 0), (900, 3.0, 9)).starts_with("1.0 % of reads time out"));
        assert!(judge((0, 0.0, 0), (10, 3.0, 5)).starts_with("50.0 %"));
        assert_eq!(judge((900, 3.0, 9), (900, 3.0, 12)), "");
        assert_eq!(judge((900, 3.0, 0), (900, 3.0, 2)), "");
    }
}
