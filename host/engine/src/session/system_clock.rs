//! The engine's clock: wall time at the start, monotonic afterwards.
use quorate_ports::{Clock, UnixMs};
use rustix::time::{ClockId, clock_gettime};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A clock that reads the system time once and then only advances. It ignores changes of the system
/// time, and includes the time during which the machine sleeps.
#[derive(Clone, Copy, Debug)]
pub struct SystemClock {
    /// The system time at creation.
    wall: Duration,
    /// The monotonic time at the same moment.
    uptime: Duration,
}

impl Default for SystemClock {
    fn default() -> Self {
        Self { wall: wall(), uptime: uptime() }
    }
}

impl Clock for SystemClock {
    fn now(&self) -> UnixMs {
        self.at(uptime())
    }

    fn wall_now(&self) -> UnixMs {
        wall().as_millis() as u64
    }
}

impl SystemClock {
    fn at(&self, passed: Duration) -> UnixMs {
        (self.wall + passed.saturating_sub(self.uptime)).as_millis() as u64
    }
}

fn wall() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// Returns monotonic time that includes the machine's sleep. On Linux, the standard library's clock
/// leaves sleep out; elsewhere (macOS) the monotonic clock includes it.
fn uptime() -> Duration {
    #[cfg(any(target_os = "linux", target_os = "android"))]
    let clock = ClockId::Boottime;
    #[cfg(not(any(target_os = "linux", target_os = "android")))]
    let clock = ClockId::Monotonic;
    let time = clock_gettime(clock);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn sleep_counts_as_elapsed_time() {
        let [wall, uptime] = [1_795_000_000, 40_000].map(Duration::from_secs);
        let began = SystemClock { wall, uptime };
        assert_eq!(began.at(uptime), 1_795_000_000_000);
        assert_eq!(began.at(uptime + Duration::from_secs(8 * 3600)), 1_795_028_800_000);
    }

    #[test]
    fn clock_follows_kernel_uptime() {
        let clock = SystemClock::default();
        let first = clock.now();
        let before = uptime();
        let system = fs::read_to_string("/proc/uptime").unwrap_or_default();
        let after = uptime();
        // The kernel's own count of the same, to the hundredth of a second.
        if let Some(uptime) = system.split_whitespace().next() {
            let uptime = Duration::from_secs_f64(uptime.parse().unwrap());
            let near = Duration::from_millis(20);
            assert!(before.saturating_sub(near) <= uptime && uptime <= after + near);
        }
        assert!(clock.now() >= first);
    }
}
