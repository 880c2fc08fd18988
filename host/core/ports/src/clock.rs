//! The time.

/// Milliseconds since 1970-01-01 UTC.
pub type UnixMs = u64;

/// Where the runner's time comes from: data in the journal, ages and limits, and virtual in tests.
/// It only goes on: at the pace of time, also while the machine sleeps, whoever sets its wall
/// clock.
pub trait Clock: Send + Sync {
    /// The time now.
    fn now(&self) -> UnixMs;

    /// What the wall clock shows now. It jumps when somebody sets it: only windows go by it.
    fn wall(&self) -> UnixMs;
}
