//! A system clock that a test can set. Each test's thread has its own.
use quorate_engine::SystemClock;
use quorate_ports::Clock;
use std::sync::{
    Arc,
    atomic::{AtomicI64, Ordering},
};

thread_local! {
    static CURRENT: Arc<TestClock> = Arc::default();
}

#[derive(Default)]
pub(super) struct TestClock {
    system: SystemClock,
    ahead_ms: AtomicI64,
}

impl TestClock {
    pub(super) fn current() -> Arc<Self> {
        CURRENT.with(Arc::clone)
    }

    pub(super) fn set_days_ahead(&self, days: i64) {
        self.ahead_ms.store(days * 86_400_000, Ordering::Relaxed);
    }
}

impl Clock for TestClock {
    fn now(&self) -> u64 {
        self.system.now()
    }

    fn wall_now(&self) -> u64 {
        self.system.wall_now().saturating_add_signed(self.ahead_ms.load(Ordering::Relaxed))
    }
}
