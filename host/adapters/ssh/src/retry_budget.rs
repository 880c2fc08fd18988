//! Decides whether a failed connection attempt is repeated.
use crate::transport_fault::{TIMEOUT_PREFIX, TransportFault};
use quorate_ports::TransportErrorKind;

/// The points of a connection that is refused, unreachable or dropped. Each failure costs some.
const POINTS: u32 = 6;

/// The number of times that a dropped connection gets its points back because another login has
/// succeeded, which lasts about two minutes. sshd's `MaxStartups` drops connections at random while
/// it is busy with others.
const MAX_REFILLS: u32 = 60;

pub(crate) struct RetryBudget {
    full: u32,
    left: u32,
    refills: u32,
    /// The pool's number of logins at the previous failure.
    logins: u64,
}

impl RetryBudget {
    /// `attempts` is the host's `ConnectionAttempts`, and `logins` the pool's number so far.
    pub(crate) fn new(attempts: u32, logins: u64) -> Self {
        let full = POINTS.max(attempts.saturating_mul(3));
        Self { full, left: full, refills: 0, logins }
    }

    /// Counts a failure. Returns `true` if another attempt follows.
    pub(crate) fn allows_retry(&mut self, fault: &TransportFault, logins: u64) -> bool {
        // A drop takes no time, so most other logins end in the pause before it.
        let others_logged_in = std::mem::replace(&mut self.logins, logins) != logins;
        let cost = match fault.kind {
            TransportErrorKind::Unreachable if fault.message.contains(TIMEOUT_PREFIX) => 3,
            TransportErrorKind::Unreachable => 2,
            TransportErrorKind::Disconnected if others_logged_in && self.refills < MAX_REFILLS => {
                (self.left, self.refills) = (self.full, self.refills + 1);
                0
            }
            // Dropped before the login: probably at random, and cheap to retry.
            TransportErrorKind::Disconnected => 1,
            _ => return false,
        };
        self.left = self.left.saturating_sub(cost);
        self.left > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts the attempts at a host that always fails, given the pool's logins at each attempt.
    fn attempts(kind: TransportErrorKind, logins: impl Fn(u64) -> u64) -> u64 {
        let (mut budget, fault) = (RetryBudget::new(1, 0), TransportFault::new(kind, "failed"));
        (1..).find(|attempt| !budget.allows_retry(&fault, logins(*attempt))).unwrap()
    }

    #[test]
    fn gives_up_soon_if_no_other_login_succeeds() {
        assert_eq!(attempts(TransportErrorKind::Disconnected, |_| 0), 6);
        assert_eq!(attempts(TransportErrorKind::Disconnected, |attempt| attempt.min(10)), 16);
    }

    #[test]
    fn slow_logins_of_others_keep_a_dropped_connection_trying_up_to_a_limit() {
        assert_eq!(attempts(TransportErrorKind::Disconnected, |attempt| attempt), 66);
        assert_eq!(attempts(TransportErrorKind::Disconnected, |attempt| attempt / 4), 246);
    }

    #[test]
    fn other_logins_do_not_help_other_faults() {
        assert_eq!(attempts(TransportErrorKind::Unreachable, |attempt| attempt), 3);
        assert_eq!(attempts(TransportErrorKind::Authentication, |attempt| attempt), 1);
    }
}
