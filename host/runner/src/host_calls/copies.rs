//! Keeps a copy of a job from running what another copy has run.
//!
//! Copies that ask for the same action id meet at its claim. But a start that is put back uses up
//! an attempt, and an action that is not sent uses up a sequence number, without a claim. So the
//! node also looks for started actions that this copy cannot account for.
use super::NodeCalls;
use quorate_ports::KnownActions;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

/// The actions on its node that a run can account for.
pub(crate) struct Copies {
    /// See [`quorate_schedule::Job::retried_after`].
    retried_after: u32,
    /// The run's last action that may have started.
    reached: AtomicU32,
    /// The last action that this process has started; 0 before the first.
    started: AtomicU32,
}

impl Copies {
    pub(crate) fn new(retried_after: u32) -> Self {
        Self { retried_after, reached: AtomicU32::new(0), started: AtomicU32::new(0) }
    }

    /// Notes an action of the journal that may have started.
    pub(crate) fn reached(&self, seq: u32) {
        self.reached.fetch_max(seq, Relaxed);
    }

    pub(super) fn started(&self, seq: u32) {
        self.reached(seq);
        self.started.store(seq, Relaxed);
    }
}

impl NodeCalls {
    /// Returns what the node checks before this action. An action that directly follows one of this
    /// process needs no check: another copy would have met that one.
    pub(super) fn known_actions(&self, seq: u32) -> Option<KnownActions> {
        let Copies { retried_after, reached, started } = &self.copies;
        let follows = seq > 1 && started.load(Relaxed) == seq - 1;
        // Jobs without a nonce share their directory with other jobs of the same id.
        let checks = self.nonce.is_some() && !follows && !self.overrides_copy();
        checks.then(|| KnownActions { attempt: *retried_after, seq: reached.load(Relaxed) })
    }

    /// Returns `true` at the beginning of a retry of a node that another copy had taken. The
    /// operator knows of that copy, so its claims are skipped.
    pub(super) fn overrides_copy(&self) -> bool {
        self.copies.retried_after == u32::MAX && !self.touched.load(Relaxed)
    }
}
