//! Waits that may last for weeks, within a run's limit of 10,000 calls.
use quorate_sdk::{Condition, Failure, Host, Node};

const MAX_MS: u64 = 600_000;

/// Intervals that grow by a quarter each time, up to ten minutes.
#[derive(Clone, Debug)]
pub struct Backoff(u64);

impl Backoff {
    /// Starts at five seconds.
    pub fn new() -> Self {
        Self(5000)
    }

    /// Starts at this interval.
    pub fn starting_at(ms: u64) -> Self {
        Self(ms)
    }

    /// Returns the next interval.
    pub fn next_ms(&mut self) -> u64 {
        let ms = self.0.min(MAX_MS);
        self.0 = ms + ms.div_ceil(4);
        ms
    }
}

impl Default for Backoff {
    fn default() -> Self {
        Self::new()
    }
}

/// Waits for a condition without a time limit, and calls `check` at growing intervals.
///
/// # Errors
/// The first error of `check`, or the node cannot be watched.
pub fn patiently<H: Host>(
    node: &Node<H>,
    condition: &Condition,
    mut check: impl FnMut() -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut backoff = Backoff::new();
    while !holds_within(node, condition, backoff.next_ms())? {
        check()?;
    }
    Ok(())
}

/// Waits for a condition. Returns `false` if it does not hold after this time.
///
/// # Errors
/// The node cannot be watched.
pub fn holds_within<H: Host>(
    node: &Node<H>,
    condition: &Condition,
    timeout_ms: u64,
) -> Result<bool, Failure> {
    match node.wait(condition.clone(), Some(timeout_ms)) {
        Err(failure) if failure.code == "timed-out" => Ok(false),
        waited => waited.map(|_| true),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_thousand_intervals_last_twenty_days() {
        let mut backoff = Backoff::starting_at(500);
        assert_eq!((0..3000).map(|_| backoff.next_ms()).sum::<u64>() / 86_400_000, 20);
    }
}
