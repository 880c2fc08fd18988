//! The state of a node's CQL port, and the filter that keeps one bad probe from changing it.
use quorate_schedule::{CqlPortState, MaintenanceMark};
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
#[serde(remote = "CqlPortState", rename_all = "UPPERCASE")]
enum StoredPortState {
    Down,
    Timeout,
    Error,
    Unauthorised,
    Slow,
    Up,
}

/// The settled state of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeHealth {
    /// The state of its CQL port.
    #[serde(with = "StoredPortState")]
    pub state: CqlPortState,
    /// The time of the last change, in milliseconds since 1970.
    pub since: u64,
    /// The cause of a bad state.
    pub problem: Option<String>,
    /// The node joins, leaves, or is unavailable because of a job or a maintenance.
    pub is_expected: bool,
    /// The node's mark, as it was last read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<Box<MaintenanceMark>>,
}

impl NodeHealth {
    /// Returns `true` if the node answers, even if it refuses the login.
    pub(crate) fn answers(&self) -> bool {
        self.state >= CqlPortState::Unauthorised
    }

    /// Returns `true` if the state deserves an alarm.
    pub(crate) fn is_alarming(&self) -> bool {
        self.state < CqlPortState::Slow && !self.is_expected
    }
}

/// The latest probes of one node.
#[derive(Clone, Debug, Default)]
pub struct ProbeHistory {
    /// The two probes before the newest, the later one first.
    earlier: [Option<CqlPortState>; 2],
    /// The last login was refused. Probes without a login cannot disprove that.
    is_login_refused: bool,
}

impl ProbeHistory {
    /// Forgets the probes from before a job verified the node. One good probe then shows it as up.
    pub fn note_verified(&mut self) {
        if self.earlier[0].is_some() {
            self.earlier = [Some(CqlPortState::Up), None];
        }
    }

    /// Adds a probe. Returns the node's state from now on; `None` if `current` stays.
    ///
    /// A change needs two of the last three probes. A bad probe also counts if all three differ
    /// from `current`. A node without a state is up after one good probe.
    pub fn observe(
        &mut self,
        probe: CqlPortState,
        tried_login: bool,
        current: Option<CqlPortState>,
    ) -> Option<CqlPortState> {
        let answers = probe >= CqlPortState::Unauthorised;
        if self.earlier[0].is_none() {
            // The state may be older than this history, which a restart of the server empties.
            self.is_login_refused = current == Some(CqlPortState::Unauthorised);
        }
        if tried_login && answers {
            self.is_login_refused = probe == CqlPortState::Unauthorised;
        }
        let probe =
            if answers && self.is_login_refused { CqlPortState::Unauthorised } else { probe };
        let earlier = self.earlier;
        self.earlier = [Some(probe), earlier[0]];
        let is_first_success = current.is_none() && probe == CqlPortState::Up;
        let is_disproved =
            probe < CqlPortState::Slow && earlier.iter().all(|it| it.is_some() && *it != current);
        (current != Some(probe)
            && (earlier.contains(&Some(probe)) || is_first_success || is_disproved))
            .then_some(probe)
    }
}
