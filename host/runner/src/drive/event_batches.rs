//! Lets a large job decide once for several routine events.
//!
//! A decision looks at every target, and every target causes about a dozen events. So routine
//! events that closely follow a decision are only applied. Any other event ends the batch at once.
use super::{Driver, Wakeup};
use crate::host_calls::DriverMessage;
use quorate_schedule::{JobEvent, Outcome};

/// A batch lasts a millisecond for each this many targets, so that decisions take the same share of
/// the time at any size.
const TARGETS_PER_MS: usize = 30;

/// Well below the time that the last ping of a stable time may take.
const MAX_BATCH_MS: u64 = 100;

impl Driver {
    /// Returns for how long after a decision routine events are collected.
    pub(super) fn batch_ms(&self) -> u64 {
        MAX_BATCH_MS.min((self.scheduler.job().nodes().len() / TARGETS_PER_MS) as u64)
    }

    /// Returns `true` if the wakeup can neither stop the job nor hold a running command.
    pub(super) fn is_routine(&self, wakeup: &Wakeup) -> bool {
        match wakeup {
            Wakeup::Message(message) => matches!(
                message,
                DriverMessage::Event(JobEvent::ActionStarting(_))
                    | DriverMessage::WaitHealthy(..)
                    | DriverMessage::RunEnded { outcome: Outcome::Done(_), unknown: false, .. }
            ),
            Wakeup::RunJoined => true,
            Wakeup::Liveness => {
                !self.scheduler.changes_suspects(&self.liveness_monitor.state.borrow())
            }
            Wakeup::Round(_) | Wakeup::Stop(_) | Wakeup::Tick => false,
        }
    }
}
