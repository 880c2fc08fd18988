//! The heartbeat that a node gossips.
use std::time::Duration;

/// Ten times as fast as a real heart, so that tests needn't wait.
const BEAT_MS: u128 = 100;

/// The heart of the last process of a node that has gossiped.
#[derive(Debug)]
pub(crate) struct Heart {
    pub(crate) generation: u64,
    /// How long the heart had been beating at `counted_at`.
    beaten: Duration,
    counted_at: Duration,
    gossips: bool,
    frozen: bool,
}

impl Heart {
    pub(crate) const fn new(generation: u64, beaten: Duration) -> Self {
        Self { generation, beaten, counted_at: Duration::ZERO, gossips: true, frozen: false }
    }

    pub(crate) fn beats(&self, now: Duration) -> u128 {
        self.beaten_until(now).as_millis() / BEAT_MS
    }

    /// A new process begins to gossip. A frozen heart stays frozen.
    pub(crate) fn begin(&mut self, at: Duration, generation: u64) {
        *self =
            Self { counted_at: at, frozen: self.frozen, ..Self::new(generation, Duration::ZERO) };
    }

    pub(crate) fn stop(&mut self, at: Duration) {
        self.count(at);
        self.gossips = false;
    }

    pub(crate) fn freeze(&mut self, at: Duration, frozen: bool) {
        self.count(at);
        self.frozen = frozen;
    }

    fn count(&mut self, at: Duration) {
        self.beaten = self.beaten_until(at);
        self.counted_at = at;
    }

    fn beaten_until(&self, now: Duration) -> Duration {
        match self.gossips && !self.frozen {
            true => self.beaten + now.saturating_sub(self.counted_at),
            false => self.beaten,
        }
    }
}
