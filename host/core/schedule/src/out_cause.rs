//! [`OutCause`]: the reasons why a node counts as out.
use crate::{NodePhase, Suspicion};
use alloc::{format, string::String};
use quorate_ring::{Liveness, NodeStatus};
use serde::{Deserialize, Serialize};

/// Why a node counts as out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OutCause {
    /// This job started it and hasn't confirmed it since.
    Job(NodePhase),
    /// An observer shows this status. `None` if it does not list the node.
    #[serde(rename = "shown")]
    Observed(Option<NodeStatus>),
    /// The liveness monitor suspects the node, and no round has overruled that.
    Suspected(Suspicion),
}

impl OutCause {
    /// Returns `true` if the outage was observed in the cluster, independently of this job.
    pub fn is_observed(&self) -> bool {
        matches!(self, Self::Observed(_) | Self::Suspected(_))
    }

    /// Returns `true` if an observer shows the node as down.
    pub fn is_shown_down(&self) -> bool {
        matches!(self, Self::Observed(Some(status)) if status.liveness == Liveness::Down)
    }

    /// Describes the cause, as a phrase that follows the node's name.
    pub fn text(&self) -> String {
        match self {
            Self::Job(NodePhase::Running) => "is in progress".into(),
            // One that waits and is out has failed before.
            Self::Job(NodePhase::Failed | NodePhase::Waiting) => {
                "failed and is not verified healthy".into()
            }
            Self::Job(_) => "is being verified".into(),
            Self::Suspected(suspicion) => suspicion.text().into(),
            Self::Observed(None) => "is missing from the ring".into(),
            Self::Observed(Some(status)) if status.liveness == Liveness::Down => "is down".into(),
            Self::Observed(Some(status)) => format!("is {status}"),
        }
    }
}
