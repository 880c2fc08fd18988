//! The outcome of a command on a node, and the causes for which a job stops starting nodes.
use crate::{LeaseHolder, NodePhase};
use alloc::string::String;
use core::fmt;
use quorate_contract::Remedy;
use serde::{Deserialize, Serialize};

/// How a command ended on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The command succeeded. Holds the component's summary.
    Done(String),
    /// There was nothing to do; the reason.
    Skipped(String),
    /// The component reported a failure, or was ended.
    Failed {
        /// A short word: the component's own, or `trap`, `cpu-limit`, `memory-limit`, `log-limit`,
        /// `action-limit`, `plugin`.
        code: String,
        /// What happened and, for a limit, how to raise it.
        message: String,
        /// The component's advice.
        #[serde(default, skip_serializing_if = "FailureAdvice::is_empty")]
        advice: FailureAdvice,
    },
}

/// The data that a component attaches to a failure for the operator. The scheduler ignores it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureAdvice {
    /// The step that helps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<Remedy>,
    /// The name of the command's argument that is at fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub argument: Option<String>,
}

impl FailureAdvice {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The codes with which the host aborts a run. The command has not reported the state of its node.
const ABORT_CODES: [&str; 11] = [
    "trap",
    "cpu-limit",
    "memory-limit",
    "log-limit",
    "action-limit",
    "plugin",
    "killed",
    "lost",
    "taken",
    "diverged",
    "copy-gone",
];

impl Outcome {
    /// Creates a failure without advice.
    pub fn failed(code: impl Into<String>, message: impl Into<String>) -> Self {
        let advice = FailureAdvice::default();
        Self::Failed { code: code.into(), message: message.into(), advice }
    }

    /// Whether the host ended the run, or doesn't know what one of its actions did.
    pub(crate) fn is_aborted(&self) -> bool {
        matches!(self, Self::Failed { code, .. } if ABORT_CODES.contains(&code.as_str()))
    }

    /// Returns the final phase of a node with this outcome.
    pub fn phase(&self) -> NodePhase {
        match self {
            Self::Done(_) => NodePhase::Done,
            Self::Skipped(_) => NodePhase::Skipped,
            Self::Failed { .. } => NodePhase::Failed,
        }
    }

    /// Whether the command says that its node lacks data, however healthy the node looks.
    pub fn keeps_node_out(&self) -> bool {
        matches!(self, Self::Failed { code, .. } if code == quorate_contract::STAYS_OUT)
    }
}

/// Why no further node is started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StopCause {
    /// More nodes failed than `--max-failures` allows.
    Failures {
        /// How many failed.
        failed: u32,
        /// How many may.
        allowed: u32,
    },
    /// `--stop-after`: so many nodes were started.
    StopAfter(u32),
    /// The operator asked to stop.
    Requested,
    /// The named operator cancelled the job. `continue` starts no node either.
    Cancelled(String),
    /// The waiting nodes are held by nodes that are no longer waited for.
    Stuck,
    /// After a change of ring or schema, this keyspace tolerates no outage in any order. The
    /// operator was not warned of that when the job began.
    #[serde(rename = "exposed")]
    KeyspaceExposed(String),
    /// The strategy's component asks for a pause after this group, counted from 1.
    GroupDone(u32),
    /// The strategy's component names no further node.
    NotProposed,
    /// None of the job's windows opens any more.
    NoWindow,
    /// The strategy's component failed. Holds the error.
    Strategy(String),
    /// The operator had this other job steal the lease (`--steal-lease`).
    #[serde(rename = "stolen")]
    LeaseStolen(LeaseHolder),
    /// The plan has a pause before this stage.
    BeforeStage {
        /// The stage's name.
        stage: String,
        /// What the operator should do first.
        text: String,
    },
    /// This stage cannot be undone, and `--yes-through` does not cover it.
    NoWayBack {
        /// The stage's name.
        stage: String,
        /// What cannot be undone.
        text: String,
    },
    /// The topology cannot be read for the next stage. Holds the error.
    #[serde(rename = "no-map")]
    TopologyUnreadable(String),
    /// The next change of the ring cannot start without the operator. Holds the reason.
    ChangeRefused(String),
    /// All nodes are done, but a health check has not passed since.
    CheckFailed(crate::CheckProblem),
}

impl StopCause {
    /// Returns a machine-readable name for the kind of cause.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Failures { .. } => "failures",
            Self::StopAfter(_) => "stop-after",
            Self::Requested => "requested",
            Self::Cancelled(_) => "cancelled",
            Self::Stuck => "stuck",
            Self::KeyspaceExposed(_) => "exposed",
            Self::GroupDone(_) => "group-done",
            Self::NotProposed => "not-proposed",
            Self::NoWindow => "no-window",
            Self::Strategy(_) => "strategy",
            Self::LeaseStolen(_) => "stolen",
            Self::BeforeStage { .. } => "before-stage",
            Self::NoWayBack { .. } => "no-way-back",
            Self::TopologyUnreadable(_) => "no-map",
            Self::ChangeRefused(_) => "change-refused",
            Self::CheckFailed(_) => "health-check",
        }
    }
}

impl fmt::Display for StopCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failures { failed, allowed } => {
                write!(f, "{failed} failed, --max-failures allows {allowed}")
            }
            Self::StopAfter(0) => f.write_str("only finishing the nodes already begun"),
            Self::StopAfter(1) => f.write_str("one node only (--canary or --stop-after)"),
            Self::StopAfter(n) => write!(f, "{n} nodes only (--stop-after)"),
            Self::Requested => f.write_str("on request"),
            Self::ChangeRefused(reason) => f.write_str(reason),
            Self::CheckFailed(problem) => write!(f, "after the last node, {}", problem.text()),
            Self::Cancelled(by) => write!(f, "cancelled by {by}"),
            Self::Stuck => {
                f.write_str("the remaining nodes are blocked by nodes that did not come back")
            }
            Self::KeyspaceExposed(keyspace) => write!(
                f,
                "after a ring or schema change, {keyspace} tolerates no unavailable node; run \
                 `quorate continue JOB` to accept that"
            ),
            Self::GroupDone(group) => write!(f, "the strategy pauses after group {group}"),
            Self::NotProposed => f.write_str("the strategy selects no more nodes"),
            Self::NoWindow => f.write_str(
                "the last window has passed; run `quorate set JOB` with --between or --any-time",
            ),
            Self::BeforeStage { stage, .. } => write!(f, "the plan pauses before stage {stage}"),
            Self::NoWayBack { stage, .. } => write!(f, "stage {stage} needs --yes-through"),
            Self::TopologyUnreadable(error) => {
                write!(f, "cannot read the topology for the next stage: {error}")
            }
            Self::Strategy(error) => write!(f, "the strategy failed: {error}"),
            Self::LeaseStolen(by) => {
                write!(f, "{}@{} took the cluster lock for job {}", by.owner, by.host, by.job)
            }
        }
    }
}
