//! The time, as it passes on this machine.
use quorate_ports::{Clock, UnixMs};
use rustix::time::{ClockId, clock_gettime};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The system's clock, read once; from then on time only passes, whoever sets that clock, and also
/// while the machine sleeps.
#[derive(Clone, Copy, Debug)]
pub struct SystemClock {
    /// When it was read, by that clock.
    wall: Duration,
    /// The same moment, by the one that only passes.
    passed: Duration,
}

impl Default for SystemClock {
    fn default() -> Self {
        Self { wall: wall(), passed: passed() }
    }
}

impl Clock for SystemClock {
    fn now(&self) -> UnixMs {
        self.at(passed())
    }

    fn wall(&self) -> UnixMs {
        wall().as_millis() as u64
    }
}

impl SystemClock {
    fn at(&self, passed: Duration) -> UnixMs {
        (self.wall + passed.saturating_sub(self.passed)).as_millis() as u64
    }
}

fn wall() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// The time that has passed since some moment, with all that the machine slept. The standard
/// library's doesn't count that on Linux; elsewhere (macOS) the monotonic clock does.
fn passed() -> Duration {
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
    fn a_night_asleep_is_time_that_passes() {
        let [wall, passed] = [1_795_000_000, 40_000].map(Duration::from_secs);
        let began = SystemClock { wall, passed };
        assert_eq!(began.at(passed), 1_795_000_000_000);
        assert_eq!(began.at(passed + Duration::from_secs(8 * 3600)), 1_795_028_800_000);
    }

    #[test]
    fn the_clock_is_the_one_that_goes_on_while_the_machine_sleeps() {
        let clock = SystemClock::default();
        let first = clock.now();
        let before = passed();
        let system = fs::read_to_string("/proc/uptime").unwrap_or_default();
        let after = passed();
        // The kernel's own count of the same, to the hundredth of a second.
        if let Some(uptime) = system.split_whitespace().next() {
            let uptime = Duration::from_secs_f64(uptime.parse().unwrap());
            let near = Duration::from_millis(20);
            assert!(before.saturating_sub(near) <= uptime && uptime <= after + near);
        }
        assert!(clock.now() >= first);
    }
}
