//! Exponential backoff with jitter, for retries.
use std::{
    hash::{BuildHasher, Hasher, RandomState},
    time::Duration,
};

/// Growing delays with jitter, so that connections that broke together do not reconnect together.
#[derive(Debug)]
pub struct Backoff {
    next: Duration,
    max: Duration,
}

impl Backoff {
    /// Starts at about `first` and doubles up to `max`.
    pub fn new(first: Duration, max: Duration) -> Self {
        Self { next: first, max }
    }

    /// Returns the next delay: between 0.5 and 1.5 times the nominal one.
    pub fn next_delay(&mut self) -> Duration {
        let nominal = self.next;
        self.next = (nominal * 2).min(self.max);
        // The standard library seeds hash maps at random; nothing here needs better.
        let jitter = RandomState::new().build_hasher().finish() % 1000;
        nominal / 2 + nominal.mul_f64(jitter as f64 / 1000.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_grow_up_to_a_bound_and_differ() {
        let mut backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(1));
        let delays: Vec<_> = (0..40).map(|_| backoff.next_delay()).collect();
        for (delay, nominal) in delays.iter().zip([100, 200, 400, 800, 1000, 1000]) {
            let nominal = Duration::from_millis(nominal);
            assert!(
                *delay >= nominal / 2 && *delay <= nominal * 3 / 2,
                "{delay:?} for {nominal:?}"
            );
        }
        let late: std::collections::BTreeSet<_> = delays[5..].iter().collect();
        assert!(late.len() > 5, "no chance in {late:?}");
    }
}
