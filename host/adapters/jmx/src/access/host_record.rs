//! The small record of each host that outlives its sessions, and the rule for believing that its
//! Cassandra is stopped or starting.
use super::identity::KnownIdentity;
use quorate_ports::JmxUnavailable;
use std::time::Duration;
use tokio::time::Instant;

/// The time after which JMX is tried again on a node that fell back to nodetool.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// The longest time between a node's last answer and a stop that needs no confirmation. It allows
/// for a long drain.
const MAX_ANSWER_AGE: Duration = Duration::from_secs(600);
/// The time between confirmations by nodetool while the node may be listening somewhere else.
const CONFIRM_INTERVAL: Duration = Duration::from_secs(20);
/// The same during a start, which in early releases of 5.0 includes the whole bootstrap.
const STARTING_CONFIRM_INTERVAL: Duration = Duration::from_secs(120);

/// The states in which a Cassandra cannot say who it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outage {
    Stopped,
    Starting,
}

/// The latest reliable news of a node, with its time.
#[derive(Clone, Copy, Default)]
enum Evidence {
    #[default]
    Nothing,
    Answer(Instant),
    Outage(Outage, Instant),
}

#[derive(Default)]
pub(crate) struct HostRecord {
    pub(crate) identity: KnownIdentity,
    /// The address, as seen from the host, at which the node was identified.
    pub(super) address: Option<String>,
    /// The address and port to which nodetool connects there, if they were needed and found.
    pub(super) nodetool_target: Option<(String, u16)>,
    pub(super) has_sought_target: bool,
    /// Whether a port gave no answer although nodetool did, and no session has opened since.
    pub(super) has_silent_port: bool,
    evidence: Evidence,
    unavailable: Option<(JmxUnavailable, Instant)>,
    last_fallback: Option<Instant>,
}

impl HostRecord {
    pub(super) fn note_answer(&mut self) {
        self.evidence = Evidence::Answer(Instant::now());
    }

    /// Records that nodetool and JMX show the same outage.
    pub(super) fn confirm(&mut self, outage: Outage) {
        self.evidence = Evidence::Outage(outage, Instant::now());
    }

    pub(super) fn forget_evidence(&mut self) {
        self.evidence = Evidence::Nothing;
    }

    /// Records an outage that JMX shows. Returns `true` if nodetool need not confirm it.
    pub(super) fn observe(&mut self, shown: Outage) -> bool {
        let is_next_step = match self.evidence {
            Evidence::Nothing => false,
            Evidence::Answer(time) => time.elapsed() < MAX_ANSWER_AGE,
            Evidence::Outage(known, _) => (known, shown) == (Outage::Stopped, Outage::Starting),
        };
        if is_next_step {
            self.confirm(shown);
        }
        let Evidence::Outage(known, since) = self.evidence else { return false };
        known == shown && self.trust_period(shown).is_some_and(|period| since.elapsed() < period)
    }

    /// Returns `None` for a closed port at which the node has never answered: it says nothing.
    fn trust_period(&self, outage: Outage) -> Option<Duration> {
        match (outage, self.address.is_some()) {
            (Outage::Stopped, false) => None,
            (Outage::Stopped, true) => Some(CONFIRM_INTERVAL),
            (Outage::Starting, _) => Some(STARTING_CONFIRM_INTERVAL),
        }
    }

    /// Stops the attempts for a while. Does not prolong a pause that is running.
    pub(super) fn pause(&mut self, reason: &JmxUnavailable) {
        if self.pause_reason().is_none() {
            self.unavailable = Some((reason.clone(), Instant::now()));
        }
        (self.address, self.evidence) = (None, Evidence::Nothing);
    }

    pub(super) fn pause_reason(&self) -> Option<JmxUnavailable> {
        let (reason, since) = self.unavailable.as_ref()?;
        (since.elapsed() < RETRY_INTERVAL).then(|| reason.clone())
    }

    /// Records that one kind of read needed nodetool, although the session works.
    pub(super) fn note_fallback(&mut self) {
        self.last_fallback = Some(Instant::now());
    }

    pub(crate) fn is_cheap(&self) -> bool {
        let is_answered = match self.evidence {
            Evidence::Nothing => false,
            Evidence::Answer(_) => true,
            Evidence::Outage(outage, _) => self.trust_period(outage).is_some(),
        };
        is_answered && self.last_fallback.is_none_or(|time| time.elapsed() >= RETRY_INTERVAL)
    }
}
