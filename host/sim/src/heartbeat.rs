//! The heartbeat that a node gossips.
use std::time::Duration;

/// Ten times as fast as real gossip, so that tests needn't wait.
const BEAT_MS: u128 = 100;

/// The heartbeat of the node's latest process that has gossiped.
#[derive(Debug)]
pub(crate) struct HeartbeatCounter {
    pub(crate) generation: u64,
    /// How long the heartbeat had been running at `counted_at`.
    elapsed: Duration,
    counted_at: Duration,
    gossips: bool,
    frozen: bool,
}

impl HeartbeatCounter {
    pub(crate) const fn new(generation: u64, elapsed: Duration) -> Self {
        Self { generation, elapsed, counted_at: Duration::ZERO, gossips: true, frozen: false }
    }

    pub(crate) fn beats(&self, now: Duration) -> u128 {
        self.elapsed_at(now).as_millis() / BEAT_MS
    }

    /// Starts the heartbeat of a new process. A frozen heartbeat stays frozen.
    pub(crate) fn restart(&mut self, at: Duration, generation: u64) {
        *self =
            Self { counted_at: at, frozen: self.frozen, ..Self::new(generation, Duration::ZERO) };
    }

    pub(crate) fn stop(&mut self, at: Duration) {
        self.accumulate(at);
        self.gossips = false;
    }

    pub(crate) fn freeze(&mut self, at: Duration, frozen: bool) {
        self.accumulate(at);
        self.frozen = frozen;
    }

    fn accumulate(&mut self, at: Duration) {
        self.elapsed = self.elapsed_at(at);
        self.counted_at = at;
    }

    fn elapsed_at(&self, now: Duration) -> Duration {
        match self.gossips && !self.frozen {
            true => self.elapsed + now.saturating_sub(self.counted_at),
            false => self.elapsed,
        }
    }
}
