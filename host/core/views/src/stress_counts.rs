//! Counts the requests of `stress`, and renders their latencies and failures.
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The reason why one try of a request failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestFault {
    /// The kind of failure, from a fixed list.
    pub cause: &'static str,
    /// The node and its message.
    pub text: String,
}

/// The number of faults of each cause, and the text of the first.
#[derive(Clone, Debug, Default)]
struct Faults(BTreeMap<&'static str, (u64, String)>);

impl Faults {
    fn add(&mut self, fault: &RequestFault) {
        self.0.entry(fault.cause).or_insert_with(|| (0, fault.text.clone())).0 += 1;
    }

    fn total(&self) -> u64 {
        self.0.values().map(|(count, _)| count).sum()
    }

    fn json(&self) -> Value {
        let entry = |(cause, (count, text)): (&&str, &(u64, String))| json!({ "cause": cause, "count": count, "text": text });
        self.0.iter().map(entry).collect()
    }

    /// Returns the total, with the count of each cause.
    fn text(&self) -> String {
        let causes = self.0.iter().map(|(cause, (count, _))| format!("{count} {cause}"));
        match self.total() {
            0 => "0".into(),
            total => format!("{total} ({})", Vec::from_iter(causes).join(", ")),
        }
    }
}

/// The finished requests of an interval or of a whole run. Its size is bounded.
#[derive(Clone, Debug, Default)]
pub struct StressCounts {
    /// The number of requests by their latency in microseconds, rounded down to three digits.
    latencies: BTreeMap<u64, u64>,
    retried: Faults,
    failed: Faults,
}

impl StressCounts {
    /// Counts a request with the fault that caused its retry, and the one with which it failed.
    pub fn add(
        &mut self,
        micros: u64,
        retried: Option<&RequestFault>,
        failed: Option<&RequestFault>,
    ) {
        let unit = 10_u64.pow(micros.max(1).ilog10().saturating_sub(2));
        *self.latencies.entry(micros / unit * unit).or_default() += 1;
        retried.into_iter().for_each(|fault| self.retried.add(fault));
        failed.into_iter().for_each(|fault| self.failed.add(fault));
    }

    fn requests(&self) -> u64 {
        self.latencies.values().sum()
    }

    /// Returns the latency in milliseconds that this percentage of the requests did not exceed.
    fn latency_ms(&self, percent: u64) -> Option<f64> {
        let (rank, mut seen) = ((self.requests() * percent).div_ceil(100), 0);
        let (micros, _) = self.latencies.iter().find(|(_, count)| {
            seen += **count;
            seen >= rank
        })?;
        Some(*micros as f64 / 1000.0)
    }

    /// Returns the keys that intervals and the summary share.
    pub fn json(&self) -> Value {
        json!({
            "requests": self.requests(),
            "p50_ms": self.latency_ms(50),
            "p99_ms": self.latency_ms(99),
            "max_ms": self.latency_ms(100),
            "retried": self.retried.total(),
            "retry_causes": self.retried.json(),
            "failed": self.failed.total(),
            "failure_causes": self.failed.json(),
        })
    }

    fn latency_texts(&self) -> [String; 3] {
        [50, 99, 100].map(|it| self.latency_ms(it).map_or("-".into(), |ms| format!("{ms:.1}")))
    }

    /// The header above the lines of [`line`](Self::line).
    pub const HEADER: &str =
        "TIME       NODES  REQUESTS   P50 MS   P99 MS   MAX MS  RETRIED  FAILED";

    /// Renders an interval. `nodes` says how many nodes are connected.
    pub fn line(&self, time: &str, nodes: &str) -> String {
        let ([p50, p99, max], requests) = (self.latency_texts(), self.requests());
        let (retried, failed) = (self.retried.total(), self.failed.total());
        let mut line = format!(
            "{time:<9} {nodes:>6} {requests:>9} {p50:>8} {p99:>8} {max:>8} {retried:>8} {failed:>7}"
        );
        for (name, faults) in [("retried", &self.retried), ("failed", &self.failed)] {
            if faults.total() > 0 {
                line +=
                    &format!("  {name}: {}", Vec::from_iter(faults.0.keys().copied()).join(", "));
            }
        }
        line
    }

    /// Renders a whole run, which took `elapsed`.
    pub fn summary(&self, elapsed: &str) -> String {
        let [p50, p99, max] = self.latency_texts();
        let mut text = format!(
            "requests: {} in {elapsed}\nlatency:  p50 {p50} ms, p99 {p99} ms, max {max} ms\n\
             retried:  {}\nfailed:   {}",
            self.requests(),
            self.retried.text(),
            self.failed.text(),
        );
        for (cause, (_, first)) in &self.failed.0 {
            text += &format!("\n  first {cause}: {first}");
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_percentiles_and_causes() {
        let mut counts = StressCounts::default();
        assert_eq!(counts.json()["p50_ms"], Value::Null);
        (1..=99).for_each(|ms| counts.add(ms * 1000, None, None));
        let fault = |cause| RequestFault { cause, text: "n1: too few".into() };
        counts.add(5_678_901, Some(&fault("connection-lost")), Some(&fault("unavailable")));
        assert_eq!(
            counts.summary("10s"),
            "requests: 100 in 10s\nlatency:  p50 50.0 ms, p99 99.0 ms, max 5670.0 ms\n\
             retried:  1 (1 connection-lost)\nfailed:   1 (1 unavailable)\n  \
             first unavailable: n1: too few"
        );
        let line = counts.line("03:04:05Z", "2/3");
        let causes = "  retried: connection-lost  failed: unavailable";
        assert_eq!(&line[StressCounts::HEADER.len()..], causes);
    }
}
