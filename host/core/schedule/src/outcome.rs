//! How a command ended, and why a job starts no further node.
use crate::{Holder, Phase};
use alloc::string::String;
use core::fmt;
use serde::{Deserialize, Serialize};

/// How a command ended on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// With what the component says it did.
    Done(String),
    /// There was nothing to do; the reason.
    Skipped(String),
    /// The component reported a failure, or was ended.
    Failed {
        /// A short word: the component's own, or `trap`, `cpu-limit`, `memory-limit`, `log-limit`,
        /// `action-limit`, `plugin`.
        code: String,
        /// For people: what happened and, for a limit, how to raise it.
        message: String,
    },
}

/// The codes with which the host ends a run. The command hasn't said how it leaves its node.
const CUT_SHORT: [&str; 11] = [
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
    /// Whether the host ended the run, or doesn't know what one of its actions did.
    pub(crate) fn is_cut_short(&self) -> bool {
        matches!(self, Self::Failed { code, .. } if CUT_SHORT.contains(&code.as_str()))
    }

    /// Where a node ends whose command ended so.
    pub fn phase(&self) -> Phase {
        match self {
            Self::Done(_) => Phase::Done,
            Self::Skipped(_) => Phase::Skipped,
            Self::Failed { .. } => Phase::Failed,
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
    /// A person asked.
    Requested,
    /// A person, named here, cancelled the job: `continue` starts no node either.
    Cancelled(String),
    /// What waits is held by nodes that are waited for no more.
    Stuck,
    /// The ring or the schema changed so that this keyspace bears no node out in any order, which
    /// nobody was told when the job began.
    Exposed(String),
    /// The strategy's component asks for a pause after this group, counted from 1.
    GroupDone(u32),
    /// The strategy's component names no further node.
    NotProposed,
    /// None of the job's windows opens any more.
    NoWindow,
    /// The strategy's component failed; why.
    Strategy(String),
    /// A person had this job take the lease (`--steal-lease`).
    Stolen(Holder),
    /// The plan has a pause before this stage.
    BeforeStage {
        /// The stage's name.
        stage: String,
        /// What the person should do first.
        text: String,
    },
    /// This stage can't be taken back, and nobody has said `--yes-through`.
    NoWayBack {
        /// The stage's name.
        stage: String,
        /// What can't be taken back.
        text: String,
    },
    /// The cluster can't be read for the next stage; why.
    NoMap(String),
}

impl StopCause {
    /// A word for the kind of cause, for machines.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Failures { .. } => "failures",
            Self::StopAfter(_) => "stop-after",
            Self::Requested => "requested",
            Self::Cancelled(_) => "cancelled",
            Self::Stuck => "stuck",
            Self::Exposed(_) => "exposed",
            Self::GroupDone(_) => "group-done",
            Self::NotProposed => "not-proposed",
            Self::NoWindow => "no-window",
            Self::Strategy(_) => "strategy",
            Self::Stolen(_) => "stolen",
            Self::BeforeStage { .. } => "before-stage",
            Self::NoWayBack { .. } => "no-way-back",
            Self::NoMap(_) => "no-map",
        }
    }
}

impl fmt::Display for StopCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failures { failed, allowed } => {
                write!(f, "{failed} failed, --max-failures allows {allowed}")
            }
            Self::StopAfter(0) => f.write_str("only what was begun goes on"),
            Self::StopAfter(n) => write!(f, "--stop-after {n}"),
            Self::Requested => f.write_str("on request"),
            Self::Cancelled(by) => write!(f, "cancelled by {by}"),
            Self::Stuck => f.write_str("what is left is held by nodes that didn't come back"),
            Self::Exposed(keyspace) => write!(
                f,
                "since a change of ring or schema, {keyspace} bears no node out; `continue` goes on all the same"
            ),
            Self::GroupDone(group) => write!(f, "the strategy pauses after group {group}"),
            Self::NotProposed => f.write_str("the strategy names no further node"),
            Self::NoWindow => f.write_str(
                "the last window has passed; `quorate set JOB` takes --between or --any-time",
            ),
            Self::BeforeStage { stage, .. } => write!(f, "the plan pauses before stage {stage}"),
            Self::NoWayBack { stage, .. } => write!(f, "stage {stage} needs --yes-through"),
            Self::NoMap(why) => write!(f, "the cluster can't be read for the next stage: {why}"),
            Self::Strategy(why) => write!(f, "the strategy failed: {why}"),
            Self::Stolen(by) => {
                write!(f, "no lease: stolen by {}@{} for job {}", by.owner, by.host, by.job)
            }
        }
    }
}
