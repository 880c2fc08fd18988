//! Describes the streams of a run: bytes, time left and stalls.
use crate::duration;
use quorate_journal::ProgressCount;
use std::collections::{BTreeMap, VecDeque};

/// The span over which the rate is measured. Operators change the throttle while streams run.
const RATE_WINDOW_MS: u64 = 600_000;

/// The progress of the streams of one run. `K` identifies a plan, or a part of one.
#[derive(Clone, Debug)]
pub struct StreamProgress<K> {
    plans: BTreeMap<K, ProgressCount>,
    /// Times, and the bytes that were streamed until then.
    samples: VecDeque<(u64, u64)>,
    advanced_at: u64,
    stall_ms: u64,
    is_stalled: bool,
}

/// News about the streams.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamUpdate {
    /// More bytes were streamed.
    Advanced(String, ProgressCount),
    /// No byte was streamed for the stall time. Reported once for each stall.
    Stalled(String),
}

impl<K: Ord> StreamProgress<K> {
    /// Starts without streams at `now`, in milliseconds.
    pub fn new(now: u64, stall_ms: u64) -> Self {
        let (plans, samples) = Default::default();
        Self { plans, samples, advanced_at: now, stall_ms, is_stalled: false }
    }

    /// Replaces the plans for which `is_covered` holds with those that are `running`. Cassandra
    /// stops listing a plan when it ends, so a missing one counts as complete. So do missing bytes:
    /// a finished session stays in the list with a total of zero, until its whole plan ends.
    pub fn observe(
        &mut self,
        is_covered: impl Fn(&K) -> bool,
        running: impl IntoIterator<Item = (K, ProgressCount)>,
    ) {
        for (_, count) in self.plans.iter_mut().filter(|(plan, _)| is_covered(plan)) {
            count.done = count.total;
        }
        for (plan, mut count) in running {
            let known = self.plans.get(&plan).map_or(0, |earlier| earlier.total);
            count.done = count.done.saturating_add(known.saturating_sub(count.total));
            count.total = count.total.max(known);
            self.plans.insert(plan, count);
        }
    }

    /// Returns the plans that have bytes left.
    pub fn unfinished(&self) -> impl Iterator<Item = &K> {
        self.plans.iter().filter(|(_, count)| count.done < count.total).map(|(plan, _)| plan)
    }

    /// Returns what has changed since the last call. `is_changing` says that Cassandra is still at
    /// work on the change, even if no stream runs. Without `has_asked_all`, there may be streams
    /// that nobody has seen, so only an unfinished plan can stall.
    pub fn update(
        &mut self,
        now: u64,
        is_changing: bool,
        has_asked_all: bool,
    ) -> Option<StreamUpdate> {
        let total: u64 = self.plans.values().map(|count| count.total).sum();
        let done: u64 = self.plans.values().map(|count| count.done.min(count.total)).sum();
        let amount = format!("{} of {}", bytes_text(done), bytes_text(total));
        if total > 0 && self.samples.back().is_none_or(|(_, before)| *before != done) {
            (self.advanced_at, self.is_stalled) = (now, false);
            self.samples.push_back((now, done));
            let left = self.time_left_ms(now, done, total);
            let left = left.map(|ms| format!(", about {} left", duration(ms))).unwrap_or_default();
            let text = format!("streamed {amount}{left}");
            return Some(StreamUpdate::Advanced(
                text,
                ProgressCount { done, total, left_ms: None },
            ));
        }
        if !is_changing && done == total {
            (self.advanced_at, self.is_stalled) = (now, false);
        }
        let is_unknown = done == total && !has_asked_all;
        if self.is_stalled || is_unknown || now.saturating_sub(self.advanced_at) <= self.stall_ms {
            return None;
        }
        self.is_stalled = true;
        let at = if total > 0 { format!(" at {amount}") } else { String::new() };
        let limit = duration(self.stall_ms);
        Some(StreamUpdate::Stalled(format!("stalled{at}: no byte was streamed for over {limit}")))
    }

    fn time_left_ms(&mut self, now: u64, done: u64, total: u64) -> Option<u64> {
        while self.samples.len() > 2 && now.saturating_sub(self.samples[0].0) > RATE_WINDOW_MS {
            self.samples.pop_front();
        }
        let (then, before) = *self.samples.front().filter(|_| done < total)?;
        let work = u128::from(total - done) * u128::from(now.saturating_sub(then));
        work.checked_div(done.saturating_sub(before).into())?.try_into().ok()
    }
}

/// Formats a size, such as `1.5 GiB`.
pub fn bytes_text(bytes: u64) -> String {
    let units = [(40, "TiB"), (30, "GiB"), (20, "MiB"), (10, "KiB")];
    match units.into_iter().find(|(shift, _)| bytes >> shift > 0) {
        Some((shift, unit)) => format!("{:.1} {unit}", bytes as f64 / (1_u64 << shift) as f64),
        None => format!("{bytes} B"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reports one plan of 4 GiB, or none, at this second.
    fn step(progress: &mut StreamProgress<()>, second: u64, gib: Option<u64>) -> Option<String> {
        let count =
            gib.map(|gib| ((), ProgressCount { done: gib << 30, total: 4 << 30, left_ms: None }));
        progress.observe(|()| true, count);
        let (StreamUpdate::Advanced(text, _) | StreamUpdate::Stalled(text)) =
            progress.update(second * 1000, gib.is_some(), true)?;
        Some(text)
    }

    #[test]
    fn reports_bytes_time_left_and_one_stall() {
        let progress = &mut StreamProgress::new(0, 60_000);
        assert_eq!(step(progress, 100, None), None);
        assert_eq!(step(progress, 110, Some(0)).unwrap(), "streamed 0 B of 4.0 GiB");
        let text = step(progress, 140, Some(1)).unwrap();
        assert_eq!(text, "streamed 1.0 GiB of 4.0 GiB, about 1m30s left");
        assert_eq!(step(progress, 200, Some(1)), None);
        let text = step(progress, 201, Some(1)).unwrap();
        assert_eq!(text, "stalled at 1.0 GiB of 4.0 GiB: no byte was streamed for over 1m00s");
        assert_eq!(step(progress, 300, Some(1)), None);
        assert_eq!(step(progress, 310, None).unwrap(), "streamed 4.0 GiB of 4.0 GiB");
        assert_eq!(step(progress, 900, None), None);
    }

    #[test]
    fn finished_session_keeps_its_bytes() {
        let count = |done, total| ProgressCount { done, total, left_ms: None };
        let mut progress = StreamProgress::new(0, 60_000);
        for first in [count(10, 300), count(0, 0), count(0, 0)] {
            progress.observe(|_| true, [(1, first), (2, count(20, 500))]);
        }
        let expected = StreamUpdate::Advanced("streamed 320 B of 800 B".into(), count(320, 800));
        assert_eq!(progress.update(1, true, true), Some(expected));
    }

    #[test]
    fn change_without_any_stream_stalls() {
        let update = StreamProgress::<()>::new(0, 60_000).update(61_000, true, true);
        let text = "stalled: no byte was streamed for over 1m00s";
        assert_eq!(update, Some(StreamUpdate::Stalled(text.into())));
    }
}
