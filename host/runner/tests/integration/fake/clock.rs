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
pub struct SleepyClock {
    /// A reading of the clock in milliseconds, and tokio's time at that reading.
    base: Mutex<(u64, Instant)>,
    /// How far somebody has set the wall clock ahead, in milliseconds.
    pub ahead: AtomicU64,
}

impl SleepyClock {
    pub fn starting_at(now_ms: u64) -> Self {
        Self { base: Mutex::new((now_ms, Instant::now())), ahead: AtomicU64::new(0) }
    }

    /// The machine sleeps: no timer moves, nothing arrives, the clock goes on.
    pub fn sleep(&self, time: Duration) {
        self.base.lock().unwrap().0 += time.as_millis() as u64;
    }

    /// Ends a suspend at this time.
    pub fn wake_at(&self, now_ms: u64) {
        *self.base.lock().unwrap() = (now_ms, Instant::now());
    }
}

impl Clock for SleepyClock {
    fn wall(&self) -> u64 {
        self.now() + self.ahead.load(Ordering::Relaxed)
    }

    fn now(&self) -> u64 {
        let (base, since) = *self.base.lock().unwrap();
        base + since.elapsed().as_millis() as u64
    }
}
