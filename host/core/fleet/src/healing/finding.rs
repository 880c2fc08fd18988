//! A finding, and the records of self-healing. Times are milliseconds since 1970.
use crate::{
    request::{TaskRequest, is_default},
    task::TaskResult,
};
use quorate_spec::HealRule;
use serde::{Deserialize, Serialize};

/// Every word that [`Finding::state`] returns.
pub const FINDING_STATES: [&str; 4] = ["open", "acting", "declined", "ended"];

/// The kinds of [`Hold`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HoldKind {
    /// A condition of the rule is not met, or cannot be checked.
    Doubt,
    /// The cluster cannot be read.
    Unreadable,
    /// Another node is out.
    NodeOut,
    /// A node joins, leaves or moves.
    TopologyChange,
    /// A job outside the server has the cluster's lease.
    ClusterLock,
    /// The rule only proposes.
    Propose,
    /// The rule has failed twice.
    Failures,
    /// An operator has declined a finding on this node.
    Declined,
    /// The server is blind.
    Blind,
    /// The fleet's breaker has tripped.
    Breaker,
    /// The cluster is suspended.
    Suspended,
    /// The cluster's windows are closed.
    Window,
    /// Another task has the cluster.
    Busy,
    /// The server has just started, or a job has just ended.
    Quiet,
    /// The node was repaired a short time ago.
    NodeBudget,
    /// The cluster has had its actions for a day.
    ClusterBudget,
    /// The fleet has had its actions for an hour.
    FleetBudget,
}

/// A reason why the server does not act on a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    /// The kind.
    pub kind: HoldKind,
    /// The reason, for people.
    pub text: String,
    /// The time at which it ends by itself.
    #[serde(default, skip_serializing_if = "is_default")]
    pub until: Option<u64>,
}

impl Hold {
    pub(crate) fn new(kind: HoldKind, text: impl Into<String>) -> Self {
        Self { kind, text: text.into(), until: None }
    }

    /// Returns what a doubt is about: its text before any colon, without measurements. Other holds
    /// have only their kind.
    fn subject(&self) -> (HoldKind, String) {
        let text = self.text.split(':').next().filter(|_| self.kind == HoldKind::Doubt);
        (self.kind, text.unwrap_or_default().replace(|c: char| c.is_ascii_digit(), ""))
    }
}

/// A rule's conclusion from one reading of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The facts, one sentence each.
    pub evidence: Vec<String>,
    /// The command that repairs the fault; `None` if there is none yet.
    pub request: Option<TaskRequest>,
    /// The spellings of its command's flags; `None` if they are not known.
    #[serde(default, skip_serializing_if = "is_default")]
    pub spellings: Option<quorate_spec::FlagSpellings>,
    /// The machine whose host keys must replace those of the dead node first.
    #[serde(default, skip_serializing_if = "is_default")]
    pub needs_keys_of: Option<String>,
    /// That machine's host keys.
    #[serde(default, skip_serializing_if = "is_default")]
    pub host_keys: Vec<String>,
    /// The reasons not to act that the evidence shows.
    #[serde(default, skip_serializing_if = "is_default")]
    pub holds: Vec<Hold>,
}

impl Diagnosis {
    pub(super) fn doubt(&mut self, text: impl Into<String>) {
        self.holds.push(Hold::new(HoldKind::Doubt, text));
    }

    /// Returns a doubt that an earlier diagnosis did not have.
    pub(crate) fn new_doubt(&self, earlier: &Self) -> Option<&Hold> {
        let is_new = |hold: &&Hold| earlier.holds.iter().all(|it| it.subject() != hold.subject());
        self.holds.iter().filter(|hold| hold.kind == HoldKind::Doubt).find(is_new)
    }

    /// Returns `true` if the two differ in more than their measurements.
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        let subjects = |it: &Self| Vec::from_iter(it.holds.iter().map(Hold::subject));
        (&self.request, &self.needs_keys_of, &self.host_keys, subjects(self))
            != (&other.request, &other.needs_keys_of, &other.host_keys, subjects(other))
    }
}

/// The task that repairs a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindingTask {
    /// Its id.
    pub id: String,
    /// The operator who accepted the finding; `None` if the server acts by itself.
    pub accepted_by: Option<String>,
    /// Its result, once it has one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub result: Option<TaskResult>,
}

/// The reason why a finding has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FindingEnd {
    /// Its task is done.
    Repaired,
    /// The evidence no longer shows the fault.
    Gone,
    /// Its rule was turned off.
    RuleOff,
}

/// A fault that has lasted for its rule's wait.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The number of its id. Later findings have higher numbers.
    pub number: u64,
    /// The cluster's name.
    pub cluster: String,
    /// The rule.
    pub rule: HealRule,
    /// The node's address; `None` for a fault of the whole cluster.
    pub node: Option<String>,
    /// The time at which the evidence first showed the fault.
    pub since: u64,
    /// The time at which it became a finding.
    pub opened_at: u64,
    /// The diagnosis, as it last changed.
    pub diagnosis: Diagnosis,
    /// The time of the diagnosis.
    pub diagnosed_at: u64,
    /// An operator has declined it, or has ended its task.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_declined: bool,
    /// The task that repairs it, or has repaired it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub task: Option<FindingTask>,
    /// The id of its last task that failed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub failed_task: Option<String>,
    /// The reason and the time of its end.
    #[serde(default, skip_serializing_if = "is_default")]
    pub end: Option<(FindingEnd, u64)>,
}

/// Returns the id of the finding with this number.
pub fn finding_id(number: u64) -> String {
    format!("f{number}")
}

impl Finding {
    /// Returns its id.
    pub fn id(&self) -> String {
        finding_id(self.number)
    }

    /// Returns its state as one of [`FINDING_STATES`].
    pub fn state(&self) -> &'static str {
        match self {
            Self { end: Some(_), .. } => "ended",
            Self { task: Some(_), .. } => "acting",
            Self { is_declined: true, .. } => "declined",
            Self { .. } => "open",
        }
    }

    /// Describes the fault in one sentence.
    pub fn summary(&self) -> String {
        let node = self.node.as_deref().unwrap_or_default();
        match self.rule {
            HealRule::StartStopped => format!("Cassandra is not running on {node}"),
            HealRule::RestartWedged => format!("{node} is up, but its CQL port is dead"),
            HealRule::ReplaceDead => format!("{node} has lost its machine or its data"),
            HealRule::SeedsDrift if self.diagnosis.request.is_none() => {
                "the seed lists cannot be checked".into()
            }
            HealRule::SeedsDrift => "the seed lists do not fit the ring".into(),
        }
    }
}

/// A change of a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FindingChange {
    /// Its command, or a reason not to act, has changed.
    Diagnosed(Box<Diagnosis>),
    /// A task was queued for it.
    Queued(FindingTask),
    /// Its task was cancelled before it began, and counts for no budget. Holds the reason.
    Withdrawn(String),
    /// Its task has failed.
    TaskFailed,
    /// An operator has declined it, or has ended its task.
    Declined,
    /// It has ended.
    Ended(FindingEnd),
}

/// One change of self-healing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the fields are names of the objects concerned")]
pub enum HealingRecord {
    /// A fault has become a finding.
    Opened(Box<Finding>),
    /// A finding has changed.
    Changed { finding: u64, cluster: String, change: FindingChange },
    /// A rule has failed twice in a row, and only proposes from now on.
    Demoted { cluster: String, rule: HealRule },
    /// Nodes have failed in this number of clusters together. The server no longer acts.
    BreakerTripped { clusters: usize },
    /// An admin has reset the failures of a cluster's rules, or with `None` the breaker.
    Reset { cluster: Option<String> },
}

impl HealingRecord {
    pub(crate) fn cluster(&self) -> Option<&str> {
        match self {
            Self::Opened(finding) => Some(&finding.cluster),
            Self::Changed { cluster, .. } | Self::Demoted { cluster, .. } => Some(cluster),
            Self::BreakerTripped { .. } => None,
            Self::Reset { cluster } => cluster.as_deref(),
        }
    }
}
