//! Judges a query, and keeps samples from before a node's return out of it.
//!
//! An answer has the time of its evaluation, and not that of its samples. So the check waits until
//! its ranges lie wholly after the return, and shortens the server's look-back to the rest.
use crate::client::{Prometheus, Sample};
use quorate_schedule::{CheckValues, CheckVerdict};
use quorate_spec::{PrometheusQuery, duration_text};
use std::time::{Duration, Instant};

/// How far an instant selector looks back by default.
const DEFAULT_LOOKBACK_MS: u64 = 300_000;

/// The server takes a look-back of 0 for its default.
const MIN_LOOKBACK_MS: u64 = 1_000;

/// The time limit of all queries of one evaluation.
const TIME_LIMIT: Duration = Duration::from_secs(300);

/// A node for which a query with a placeholder is asked.
#[derive(Clone, Debug)]
pub struct QuerySubject {
    /// Its name in the job.
    pub name: String,
    /// Its address in gossip.
    pub address: String,
}

impl Prometheus {
    /// Evaluates a check. `since_change_ms` is the time since a node last came back. Blocks.
    pub fn judge(
        &self,
        query: &PrometheusQuery,
        nodes: &[QuerySubject],
        since_change_ms: Option<u64>,
    ) -> CheckVerdict {
        let result = lookback_ms(query, since_change_ms, || self.limits_lookback())
            .and_then(|lookback_ms| self.check_all(query, nodes, lookback_ms));
        result.map_or_else(|verdict| verdict, |()| CheckVerdict::Passed(CheckValues::new()))
    }

    fn check_all(
        &self,
        query: &PrometheusQuery,
        nodes: &[QuerySubject],
        lookback_ms: Option<u64>,
    ) -> Result<(), CheckVerdict> {
        let began = Instant::now();
        let check = |expression: &str, subject: &str| {
            if began.elapsed() > TIME_LIMIT {
                return Err(CheckVerdict::Failed("the queries took over five minutes".into()));
            }
            let samples = self.query(expression, lookback_ms).map_err(CheckVerdict::Failed)?;
            check_samples(query, &samples, subject, lookback_ms.is_some())
        };
        if !query.is_per_node() {
            return check(query.expression(), "");
        }
        nodes.iter().try_for_each(|node| {
            let expression = query.for_node(&node.name, &node.address);
            check(&expression.map_err(CheckVerdict::Failed)?, &format!(" for {}", node.name))
        })
    }
}

/// Returns the look-back that admits no sample from before the change; `None` for the default.
fn lookback_ms(
    &PrometheusQuery { range_ms, looks_back, .. }: &PrometheusQuery,
    since_change_ms: Option<u64>,
    limits_lookback: impl FnOnce() -> Result<bool, String>,
) -> Result<Option<u64>, CheckVerdict> {
    let rest_ms = since_change_ms.map_or(u64::MAX, |since| since.saturating_sub(range_ms));
    if rest_ms >= DEFAULT_LOOKBACK_MS {
        return Ok(None);
    }
    let too_early = |wait_ms: u64, why: &str| {
        let wait = duration_text(wait_ms);
        CheckVerdict::TooEarly(format!("for {wait} after a node's return, {why}"))
    };
    if looks_back && !limits_lookback().map_err(CheckVerdict::Failed)? {
        let why = "this server may answer with older samples (Prometheus 2.43 need not wait)";
        return Err(too_early(range_ms.saturating_add(DEFAULT_LOOKBACK_MS), why));
    }
    if rest_ms < MIN_LOOKBACK_MS {
        let wait_ms = range_ms.saturating_add(MIN_LOOKBACK_MS);
        return Err(too_early(wait_ms, "the query would include older samples"));
    }
    Ok(Some(rest_ms))
}

/// `is_recent` says that a missing sample may still be on its way.
fn check_samples(
    query: &PrometheusQuery,
    samples: &[Sample],
    subject: &str,
    is_recent: bool,
) -> Result<(), CheckVerdict> {
    if samples.is_empty() {
        return Err(match is_recent {
            true => CheckVerdict::TooEarly(format!("there is no new sample{subject} yet")),
            false => CheckVerdict::Failed(format!("the query has no result{subject}")),
        });
    }
    let Some(Sample { labels, value }) = samples.iter().find(|it| !query.accepts(it.value)) else {
        return Ok(());
    };
    let labels = Vec::from_iter(labels.iter().map(|(key, text)| format!("{key}={text:?}")));
    let series =
        if labels.is_empty() { String::new() } else { format!(" {{{}}}", labels.join(", ")) };
    let limit = query.limit_text();
    Err(CheckVerdict::Failed(format!("the value{subject} is {value}, and must be {limit}{series}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_sample_from_before_the_return_is_admitted() {
        let lookback = |expression: &str, since_s: Option<u64>, is_limited: bool| {
            let query = format!("{expression} < 1").parse().unwrap();
            let found = lookback_ms(&query, since_s.map(|s| s * 1000), || Ok(is_limited));
            assert!(matches!(found, Ok(_) | Err(CheckVerdict::TooEarly(_))));
            found.ok()
        };
        assert_eq!(lookback("rate(a[1m]) / b", None, false), Some(None));
        assert_eq!(lookback("b", Some(0), true), None);
        assert_eq!(lookback("b", Some(7), true), Some(Some(7000)));
        assert_eq!(lookback("rate(a[1m]) / b", Some(60), true), None);
        assert_eq!(lookback("rate(a[1m]) / b", Some(70), true), Some(Some(10_000)));
        assert_eq!(lookback("rate(a[1m]) / b", Some(359), false), None);
        assert_eq!(lookback("rate(a[1m]) / b", Some(360), false), Some(None));
        assert_eq!(lookback("rate(a[1m])", Some(60), false), None);
        assert!(lookback("rate(a[1m])", Some(61), false).is_some());
    }

    #[test]
    fn empty_result_nan_and_one_bad_series_hold() {
        let query = "a < 1".parse().unwrap();
        let check = |values: &[f64], is_recent| {
            let sample = |value: &f64| Sample { labels: Default::default(), value: *value };
            check_samples(&query, &Vec::from_iter(values.iter().map(sample)), "", is_recent)
        };
        assert_eq!(check(&[0.0, 0.5], true), Ok(()));
        assert!(matches!(check(&[], true), Err(CheckVerdict::TooEarly(_))));
        for values in [&[][..], &[f64::NAN], &[0.0, 1.0]] {
            assert!(matches!(check(values, false), Err(CheckVerdict::Failed(_))), "{values:?}");
        }
    }
}
