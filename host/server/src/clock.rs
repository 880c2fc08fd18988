//! The server's time. It follows a jump of the system's clock only once the jump is recorded, so
//! that no decision compares the new time with stored times that are not corrected yet.
use quorate_ports::Clock;
use std::sync::{
    Arc,
    atomic::{AtomicI64, Ordering},
};

/// A smaller difference from the system's time is taken for an error of measurement.
pub(crate) const PRECISION_MS: u64 = 2_000;

/// A clock whose wall time is the server's. Clones share that time.
#[derive(Clone)]
pub(crate) struct ServerClock {
    pub(crate) system: Arc<dyn Clock>,
    /// The server's time minus the system's monotonic time.
    offset_ms: Arc<AtomicI64>,
    /// The offset of this clock's monotonic time, which must never jump.
    fixed_offset_ms: i64,
}

impl ServerClock {
    pub(crate) fn new(system: Arc<dyn Clock>) -> Self {
        Self { system, offset_ms: Arc::default(), fixed_offset_ms: 0 }
    }

    /// Sets the server's time.
    pub(crate) fn set(&self, now: u64) {
        self.offset_ms.store(now as i64 - self.system.now() as i64, Ordering::Relaxed);
    }

    /// Returns a clock whose monotonic time begins at the server's time. With the process's own, a
    /// server that has started at a wrong time would give wrong dates to all of its jobs.
    pub(crate) fn for_job(&self) -> Arc<dyn Clock> {
        let offset_ms = self.offset_ms.load(Ordering::Relaxed);
        let fixed_offset_ms = if offset_ms.unsigned_abs() > PRECISION_MS { offset_ms } else { 0 };
        Arc::new(Self { fixed_offset_ms, ..self.clone() })
    }
}

impl Clock for ServerClock {
    fn now(&self) -> u64 {
        self.system.now().saturating_add_signed(self.fixed_offset_ms)
    }

    fn wall_now(&self) -> u64 {
        let own = self.system.now().saturating_add_signed(self.offset_ms.load(Ordering::Relaxed));
        let system = self.system.wall_now();
        if own.abs_diff(system) > PRECISION_MS { own } else { system }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A system whose clock was set back after the process began.
    struct CorrectedClock;

    impl Clock for CorrectedClock {
        fn now(&self) -> u64 {
            900_000
        }

        fn wall_now(&self) -> u64 {
            100_000
        }
    }

    #[test]
    fn only_new_jobs_get_the_corrected_time() {
        let clock = ServerClock::new(Arc::new(CorrectedClock));
        let running = clock.for_job();
        assert_eq!(clock.wall_now(), 900_000);
        clock.set(100_000);
        assert_eq!((running.now(), running.wall_now()), (900_000, 100_000));
        assert_eq!(clock.for_job().now(), 100_000);
    }
}
