//! The clock port: monotonic time and wall-clock time.

/// Milliseconds since 1970-01-01 UTC.
pub type UnixMs = u64;

/// The runner's source of time, for journal timestamps, ages and limits. Virtual in tests.
///
/// This time only moves forward, at the real rate. It keeps running while the machine sleeps and
/// ignores changes of the wall clock.
pub trait Clock: Send + Sync {
    /// Returns the current time.
    fn now(&self) -> UnixMs;

    /// Returns the wall-clock time. It jumps when the clock is set, so only windows use it.
    fn wall_now(&self) -> UnixMs;
}
