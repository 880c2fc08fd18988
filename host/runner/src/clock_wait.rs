//! Waits that follow the job's clock. Timers stop while this machine is suspended, but the clock
//! keeps running.
use quorate_ports::Clock;
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

/// How often the clock is read.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How far the clock and the timers may differ by rounding.
const ROUNDING_MS: u64 = 1_000;

/// The longest pause between two queries of a node. Each query may start a JVM there.
const MAX_QUERY_PAUSE_MS: u64 = 30_000;

/// Returns when to query a node again: after a tenth of the time waited since `began`, so that long
/// waits put little load on it.
pub(crate) fn next_query_at(clock: &dyn Clock, began: u64, min_pause_ms: u64) -> u64 {
    let now = clock.now();
    now.saturating_add((now.saturating_sub(began) / 10).min(MAX_QUERY_PAUSE_MS).max(min_pause_ms))
}

/// Waits until the clock reaches `at`. If the machine is suspended at that time, returns soon after
/// it resumes.
pub(crate) async fn sleep_until_ms(clock: &dyn Clock, at: u64) {
    loop {
        match at.saturating_sub(clock.now()) {
            0 => return,
            left => sleep(POLL_INTERVAL.min(Duration::from_millis(left))).await,
        }
    }
}

/// Detects that this machine was suspended, by comparing the clock with the timers.
pub(crate) struct SuspendDetector {
    clock: Arc<dyn Clock>,
    started: Instant,
    /// The clock's time at `started`, plus all suspensions reported since.
    clock_offset_ms: u64,
}

impl SuspendDetector {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Self { started: Instant::now(), clock_offset_ms: clock.now(), clock }
    }

    fn suspended_ms(&self) -> u64 {
        let awake = self.started.elapsed().as_millis() as u64;
        self.clock.now().saturating_sub(awake).saturating_sub(self.clock_offset_ms)
    }

    /// Returns how long the machine was suspended since the last report, or `None` if it was not.
    pub(crate) fn take_suspended_ms(&mut self) -> Option<u64> {
        let slept = self.suspended_ms();
        (slept > ROUNDING_MS).then(|| {
            self.clock_offset_ms += slept;
            slept
        })
    }

    /// Waits until the clock reaches `at`, if given, or until a suspension is detected.
    pub(crate) async fn sleep_until_or_resume(&self, at: Option<u64>) {
        while self.suspended_ms() <= ROUNDING_MS {
            let left = at.map(|at| Duration::from_millis(at.saturating_sub(self.clock.now())));
            match left {
                Some(Duration::ZERO) => return,
                left => sleep(left.unwrap_or(POLL_INTERVAL).min(POLL_INTERVAL)).await,
            }
        }
    }
}
