//! The port `Clock`.
use quorate_ports::Clock;
use std::{
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::time::Instant;

/// A clock that follows tokio's time, and jumps when the machine is suspended.
pub struct FakeClock {
    /// A reading of the clock in milliseconds, and tokio's time at that reading.
    base: Mutex<(u64, Instant)>,
    /// The offset by which the wall clock is set ahead, in milliseconds.
    pub wall_offset_ms: AtomicU64,
}

impl FakeClock {
    pub fn starting_at(now_ms: u64) -> Self {
        Self { base: Mutex::new((now_ms, Instant::now())), wall_offset_ms: AtomicU64::new(0) }
    }

    /// Simulates a suspension: the clock advances, but no timer does.
    pub fn suspend(&self, time: Duration) {
        self.base.lock().unwrap().0 += time.as_millis() as u64;
    }

    /// Ends a suspension, and sets the clock to this time.
    pub fn wake_at(&self, now_ms: u64) {
        *self.base.lock().unwrap() = (now_ms, Instant::now());
    }
}

impl Clock for FakeClock {
    fn wall_now(&self) -> u64 {
        self.now() + self.wall_offset_ms.load(Ordering::Relaxed)
    }

    fn now(&self) -> u64 {
        let (base, since) = *self.base.lock().unwrap();
        base + since.elapsed().as_millis() as u64
    }
}
