//! A round that a job wants made.
use crate::{Gauge, Question};
use alloc::{collections::BTreeSet, vec::Vec};
use quorate_ring::NodeId;

/// A round that should be made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoundRequest {
    /// Whom to ask for the cluster's state.
    pub observers: Vec<NodeId>,
    /// Whom to ask about themselves: nodes that wait for their confirmation.
    pub subjects: Vec<NodeId>,
    /// Those of them whose gates held at the last round: everything is asked at once. Whoever isn't
    /// among them is asked for more once it says that it serves.
    pub steady: BTreeSet<NodeId>,
    /// Whose gossip generation to read: nodes that are about to start.
    pub starters: Vec<NodeId>,
    /// The observers' views are wanted at any rate. Otherwise they needn't be asked before one of
    /// the subjects says that it serves: a node that is still starting.
    pub views: bool,
    /// What the gates of the subjects have to know.
    pub questions: BTreeSet<Question>,
    /// What to measure on which node, when the observers are asked.
    pub gauges: BTreeSet<(NodeId, Gauge)>,
    /// How long those are waited for who are late.
    pub patience: Patience,
}

/// How long a round waits for those who haven't answered when most have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Patience {
    /// A node would start now: nobody is waited for long.
    Hurry,
    /// Subjects and starters are waited for no longer than observers. While a node waits for what
    /// only a round can tell, every second round is like this: a node that hangs can't delay these,
    /// and a slow node has its time in the others.
    Brief,
    /// Subjects and starters are waited for, until somebody gains by the round's end.
    #[default]
    Usual,
    /// Subjects and starters are waited for, whoever gains by the round's end: some gave no answer
    /// in the newest rounds, in which nobody was healthy; or a gauge was too slow.
    Long,
}

impl Patience {
    /// Whether single nodes aren't waited for as long as nodetool may take.
    pub fn is_short(self) -> bool {
        matches!(self, Self::Hurry | Self::Brief)
    }
}
