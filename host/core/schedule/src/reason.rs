//! Why a node waits. Reasons are values: plan, board, JSON and explanations show the same one.
use crate::{Consistency, Excess, Moment, NoLease, Phase, StopCause, Suspicion};
use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    vec::Vec,
};
use quorate_ring::{
    DataCenter, Dispute, KeyspaceName, Liveness, NodeId, NodeStatus, Token, Topology, Unclear,
};
use serde::{Deserialize, Serialize};

/// Why a node isn't started now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// A replica set of the node can't lose it.
    ReplicaSet(Box<SetReason>),
    /// The ring changes, and which replicas are to come can't be told.
    TopologyChange(Unclear),
    /// So many nodes of its data center are out already (`--max-out`).
    MaxOut {
        /// The data center.
        data_center: DataCenter,
        /// Most nodes out there at a time.
        cap: u32,
        /// Some of those that are out there aren't out because of this job.
        #[serde(default)]
        others: bool,
    },
    /// A node that shares a range runs too, and the strategy keeps them apart.
    NeighbourRuns {
        /// The node that runs.
        other: NodeId,
        /// A keyspace of which both hold a range.
        keyspace: KeyspaceName,
    },
    /// The node itself is neither up nor down: it joins, leaves or moves, or its observers
    /// disagree.
    Unsettled(Option<NodeStatus>),
    /// Its gossip generation must be known before it is started, and can't be read; why.
    NoBaseline(String),
    /// The lookout saw a sign against the node itself.
    Suspected(Suspicion),
    /// The lookout saw something after which the newest round allows nothing; what.
    Alarm(String),
    /// The node or one of its neighbours has work that a gate waits for.
    Busy {
        /// Who has the work.
        node: NodeId,
        /// Which work, and how much.
        excess: Excess,
    },
    /// A down target runs first and alone.
    DownFirst(NodeId),
    /// Strategy `one`: another node runs.
    OneAtATime(NodeId),
    /// Another data center goes first.
    DataCenterFirst(DataCenter),
    /// The strategy's component has it in a later group.
    LaterGroup {
        /// The group whose turn it is, counted from 1; 0: nodes of an earlier answer.
        turn: u32,
        /// The node's group.
        group: u32,
    },
    /// The strategy's component lets so many nodes of this group be out.
    GroupFull(u32),
    /// The strategy's component hasn't named it.
    NotProposed,
    /// The strategy's component is being asked.
    Proposing,
    /// `--max-concurrency` nodes run already.
    Concurrency(u32),
    /// `--node-done-pause` after this node; ends at milliseconds since 1970.
    Pause {
        /// The node that ended.
        after: NodeId,
        /// When the pause ends.
        until: u64,
    },
    /// The newest round is too old; a new one is under way.
    NoFreshRound,
    /// The cluster couldn't be observed; why.
    RoundFailed(String),
    /// The ring or the schema isn't what the map was made from; a new map is being read. What
    /// changed.
    NewMap(String),
    /// Observers show different rings.
    ViewsDiffer {
        /// The first member that they show differently.
        dispute: Box<Dispute>,
        /// How many more there are.
        more: u32,
    },
    /// A person, named here, paused the job.
    Paused(String),
    /// The job's windows are closed; when they open next, if ever.
    Window(Option<Moment>),
    /// The job hasn't the lease on the cluster; why.
    NoLease(NoLease),
    /// Another job is at work on the node, which refused this one.
    Fenced {
        /// Which job, in words.
        by: String,
        /// When the node is tried again, in milliseconds since 1970.
        until: u64,
    },
    /// No further node is started in this run of the job.
    Stopping(StopCause),
}

/// What has to happen before a reason passes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PassesBy {
    /// Nodes of this job end, are confirmed, or come back.
    ThisJob,
    /// The cluster changes, whatever this job does: only a new round shows it.
    Cluster,
    /// Time: at this moment (milliseconds since 1970); none: soon, for what is awaited is under
    /// way.
    Time(Option<u64>),
    /// Jobs of others end, or the nodes answer that the lease lies on.
    OtherJobs,
    /// A window opens, by the wall clock.
    Window,
    /// A person resumes the job, or has it continued.
    Person,
    /// Nothing that is under way.
    Never,
}

/// A replica set that can't lose another member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SetReason {
    /// A keyspace of the set.
    pub keyspace: KeyspaceName,
    /// How many more have the same sets.
    pub more_keyspaces: u32,
    /// Where the members are counted; none: over the whole cluster.
    pub data_center: Option<DataCenter>,
    /// The level that is kept.
    pub level: Consistency,
    /// Only full replicas count, one of which must stay.
    pub full_only: bool,
    /// A range that the set holds: start, exclusive, and end; none where placement follows no
    /// tokens.
    pub range: Option<(Token, Token)>,
    /// Live members that the level needs, pending ones included.
    pub need: u32,
    /// Its replicas.
    pub members: u32,
    /// Nodes that will hold the range; they must answer too.
    pub pending: Vec<NodeId>,
    /// It bears no member out in any order.
    pub bears_none: bool,
    /// Its members that are out, and why.
    pub out: Vec<(NodeId, OutCause)>,
}

/// Why a node counts as out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OutCause {
    /// This job started it and hasn't confirmed it since.
    Job(Phase),
    /// An observer shows it so; none: not at all.
    Shown(Option<NodeStatus>),
    /// The lookout saw a sign against it that no round has overruled.
    Suspected(Suspicion),
}

impl OutCause {
    /// Whether the cluster shows it, whatever this job does.
    pub fn is_shown(&self) -> bool {
        matches!(self, Self::Shown(_) | Self::Suspected(_))
    }

    /// In words, after the node's name.
    pub fn text(&self) -> String {
        match self {
            Self::Job(Phase::Running) => "is running".into(),
            // One that waits and is out has failed before.
            Self::Job(Phase::Failed | Phase::Waiting) => "failed and isn't back".into(),
            Self::Job(_) => "isn't confirmed yet".into(),
            Self::Suspected(suspicion) => suspicion.text().into(),
            Self::Shown(None) => "isn't shown".into(),
            Self::Shown(Some(status)) if status.liveness == Liveness::Down => "is down".into(),
            Self::Shown(Some(status)) => format!("is {status}"),
        }
    }
}

impl SetReason {
    /// Whether it may pass without this job: a node comes back, or has joined.
    pub fn may_pass(&self) -> bool {
        !self.pending.is_empty() || self.out.iter().any(|(_, cause)| cause.is_shown())
    }

    /// In words.
    pub fn text(&self, topology: &Topology) -> String {
        let name = |id: NodeId| topology.node(id).address.to_string();
        let mut text = match &self.range {
            Some((start, end)) => {
                format!("range ({start}, {end}] of {}", self.keyspace)
            }
            None => self.keyspace.to_string(),
        };
        if self.more_keyspaces > 0 {
            let keyspaces = if self.more_keyspaces == 1 { "keyspace" } else { "keyspaces" };
            text.push_str(&format!(" and {} more {keyspaces}", self.more_keyspaces));
        }
        let all = self.members + self.pending.len() as u32;
        let place = self.data_center.as_ref().map(|dc| format!(" in {dc}"));
        let place = place.unwrap_or_default();
        text.push_str(&match (self.bears_none, self.full_only) {
            (true, _) => format!(" bears none of its {all}{place} out: one at a time"),
            (_, true) => format!(" needs {} full replica of {all}{place}", self.need),
            _ => format!(" needs {} of {all}{place}", self.need),
        });
        if !self.pending.is_empty() {
            let pending: Vec<_> = self.pending.iter().map(|id| name(*id)).collect();
            text.push_str(&format!(" ({} to come)", pending.join(", ")));
        }
        let out = |(id, cause): &(NodeId, OutCause)| format!("{} {}", name(*id), cause.text());
        let out: Vec<_> = self.out.iter().map(out).collect();
        if !out.is_empty() {
            text.push_str("; ");
            text.push_str(&out.join(", "));
        }
        text
    }
}

impl Reason {
    /// What has to happen before it passes.
    pub fn passes_by(&self) -> PassesBy {
        match self {
            Self::ReplicaSet(set) if set.may_pass() => PassesBy::Cluster,
            Self::MaxOut { others: true, .. } => PassesBy::Cluster,
            Self::ReplicaSet(_)
            | Self::MaxOut { others: false, .. }
            | Self::NeighbourRuns { .. }
            | Self::DownFirst(_)
            | Self::OneAtATime(_)
            | Self::DataCenterFirst(_)
            | Self::LaterGroup { .. }
            | Self::GroupFull(_)
            | Self::Concurrency(_) => PassesBy::ThisJob,
            Self::TopologyChange(_)
            | Self::Unsettled(_)
            | Self::NoBaseline(_)
            | Self::Suspected(_)
            | Self::Alarm(_)
            | Self::Busy { .. }
            | Self::RoundFailed(_)
            | Self::NewMap(_)
            | Self::ViewsDiffer { .. } => PassesBy::Cluster,
            Self::Pause { until, .. } => PassesBy::Time(Some(*until)),
            Self::NoFreshRound | Self::Proposing | Self::NoLease(NoLease::Asking) => {
                PassesBy::Time(None)
            }
            Self::NoLease(NoLease::Notice(until)) => PassesBy::Time(Some(*until)),
            Self::NoLease(NoLease::Held(_) | NoLease::Few { .. }) | Self::Fenced { .. } => {
                PassesBy::OtherJobs
            }
            Self::Paused(_) | Self::Stopping(_) => PassesBy::Person,
            Self::Window(Some(_)) => PassesBy::Window,
            Self::NotProposed | Self::Window(None) => PassesBy::Never,
        }
    }

    /// The reason in words; nodes are named by their addresses.
    pub fn text(&self, topology: &Topology) -> String {
        let name = |id: NodeId| topology.node(id).address;
        match self {
            Self::ReplicaSet(set) => set.text(topology),
            Self::TopologyChange(Unclear::Moving(node)) => format!(
                "{} moves, and its new ranges aren't shown (--allow-topology-change goes on)",
                name(*node)
            ),
            Self::TopologyChange(Unclear::Tokenless(node)) => format!(
                "{} has no tokens yet, or is being replaced: which ranges move isn't shown \
                 (--allow-topology-change goes on)",
                name(*node)
            ),
            Self::MaxOut { data_center, cap, .. } => {
                format!("{cap} of {data_center} out is the most (--max-out)")
            }
            Self::NeighbourRuns { other, keyspace } => {
                format!("shares a range of {keyspace} with {}, which runs", name(*other))
            }
            Self::Unsettled(Some(status)) => {
                format!("it is {status} in the view of an observer")
            }
            Self::Unsettled(None) => String::from("an observer doesn't show it"),
            Self::NoBaseline(why) => format!("its nodetool info can't be read: {why}"),
            Self::Suspected(suspicion) => format!("it {}", suspicion.text()),
            Self::Alarm(what) => format!("looking at the cluster again: {what}"),
            Self::Busy { node, excess } => format!("{} {}", name(*node), excess.text()),
            Self::DownFirst(node) => {
                format!("{} was down and goes first, alone", name(*node))
            }
            Self::OneAtATime(node) => format!("{} runs, one at a time", name(*node)),
            Self::DataCenterFirst(dc) => format!("{dc} goes first"),
            Self::LaterGroup { turn: 0, .. } => {
                String::from("nodes of the strategy's earlier answer end first")
            }
            Self::LaterGroup { turn, group } => {
                format!("it is in group {group}, group {turn} goes first")
            }
            Self::GroupFull(n) => {
                format!("{n} of its group at a time, as the strategy has it")
            }
            Self::NotProposed => String::from("the strategy hasn't named it"),
            Self::Proposing => String::from("the strategy is being asked"),
            Self::Concurrency(n) => format!("{n} at a time (--max-concurrency)"),
            Self::Pause { after, .. } => format!("pause after {}", name(*after)),
            Self::NoFreshRound => String::from("looking at the cluster"),
            Self::RoundFailed(why) => format!("the cluster can't be observed: {why}"),
            Self::NewMap(why) => format!("reading the ring anew: {why}"),
            Self::ViewsDiffer { dispute, more } => {
                let more = match more {
                    0 => String::new(),
                    1 => String::from("; so it is with one more node"),
                    more => format!("; so it is with {more} more nodes"),
                };
                format!("views differ: {}{more}; {}", dispute.text(), dispute.cure())
            }
            Self::Paused(by) => format!("paused by {by}, until `quorate resume`"),
            Self::Window(Some(opens)) => format!("the next window opens {}", opens.shown),
            Self::Window(None) => StopCause::NoWindow.to_string(),
            Self::NoLease(why) => format!("no lease: {why}"),
            Self::Fenced { by, .. } => by.clone(),
            Self::Stopping(cause) => format!("no further node is started: {cause}"),
        }
    }

    /// A word for the kind of reason, for machines.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::ReplicaSet(_) => "replica-set",
            Self::TopologyChange(_) => "topology-change",
            Self::MaxOut { .. } => "max-out",
            Self::NeighbourRuns { .. } => "neighbour-runs",
            Self::Unsettled(_) => "unsettled",
            Self::NoBaseline(_) => "no-baseline",
            Self::Suspected(_) => "suspected",
            Self::Alarm(_) => "alarm",
            Self::Busy { .. } => "busy",
            Self::DownFirst(_) => "down-first",
            Self::OneAtATime(_) => "one-at-a-time",
            Self::DataCenterFirst(_) => "data-center-first",
            Self::LaterGroup { .. } => "later-group",
            Self::GroupFull(_) => "group-full",
            Self::NotProposed => "not-proposed",
            Self::Proposing => "proposing",
            Self::Concurrency(_) => "max-concurrency",
            Self::Pause { .. } => "pause",
            Self::NoFreshRound => "no-fresh-round",
            Self::RoundFailed(_) => "round-failed",
            Self::NewMap(_) => "new-map",
            Self::ViewsDiffer { .. } => "views-differ",
            Self::Paused(_) => "paused",
            Self::Window(_) => "window",
            Self::NoLease(_) => "no-lease",
            Self::Fenced { .. } => "fenced",
            Self::Stopping(_) => "stopping",
        }
    }
}
