//! Keeps a copy of a job from running what another copy has run.
//!
//! Copies that ask for the same action id meet at its claim. But a start that is requeued uses up
//! an attempt, and an action that is not sent uses up a sequence number, without a claim. So the
//! node also looks for started actions that this copy cannot account for.
use quorate_ports::KnownActions;

/// The actions on its node that a run can account for.
pub(super) struct JobCopyCheck {
    /// See [`quorate_schedule::Job::retried_after`].
    retried_after: u32,
    /// The run's last action that may have started.
    reached: u32,
    /// The last action that this process has started; 0 before the first.
    started: u32,
}

impl JobCopyCheck {
    pub(super) fn new(retried_after: u32) -> Self {
        Self { retried_after, reached: 0, started: 0 }
    }

    /// Notes an action of the journal that may have started.
    pub(super) fn reached(&mut self, seq: u32) {
        self.reached = self.reached.max(seq);
    }

    pub(super) fn started(&mut self, seq: u32) {
        self.reached(seq);
        self.started = seq;
    }

    /// Returns the known actions that the node compares with its own before starting this one, or
    /// `None` to skip the check. An action that directly follows one started by this process needs
    /// no check: another copy would have collided with that one.
    pub(super) fn known_actions(&self, seq: u32, is_touched: bool) -> Option<KnownActions> {
        let follows = seq > 1 && self.started == seq - 1;
        let checks = !follows && !self.overrides_copy(is_touched);
        checks.then_some(KnownActions { attempt: self.retried_after, seq: self.reached })
    }

    /// Returns `true` at the beginning of a retry of a node that another copy had taken. The
    /// operator knows of that copy, so its claims are skipped.
    pub(super) fn overrides_copy(&self, is_touched: bool) -> bool {
        self.retried_after == u32::MAX && !is_touched
    }
}
