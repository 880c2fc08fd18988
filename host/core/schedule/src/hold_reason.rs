//! The reasons why a node waits. They are values, so the plan, the board, JSON and explanations all
//! show the same one.
use crate::{
    ChangeViolation, CheckProblem, CheckState, Consistency, GaugeExcess, MissingLease, OutCause,
    StopCause, Suspicion, ZonedTime,
};
use alloc::{
    boxed::Box,
    format,
    string::{String, ToString as _},
    sync::Arc,
    vec::Vec,
};
use quorate_ring::{
    DataCenter, KeyspaceName, NodeId, NodeStatus, RingDispute, Token, Topology, UnknownPendingCause,
};
use serde::{Deserialize, Serialize};

/// Why a node isn't started now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HoldReason {
    /// A replica set of the node can't lose it.
    ReplicaSet(Arc<ReplicaSetHold>),
    /// The ring is changing, and the pending replicas are unknown.
    TopologyChange(UnknownPendingCause),
    /// The rule for topology changes does not hold.
    RingChange(ChangeViolation),
    /// The maximum number of nodes of its data center is out already (`--max-out`).
    MaxOut {
        /// The data center.
        data_center: DataCenter,
        /// The maximum number of nodes out there at a time.
        cap: u32,
        /// Some of those nodes are out for reasons other than this job.
        #[serde(default)]
        #[serde(rename = "others")]
        has_external_outages: bool,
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
    /// Its gossip generation is needed before the start and cannot be read. Holds the error.
    NoBaseline(String),
    /// The liveness monitor suspects the node itself.
    Suspected(Suspicion),
    /// The liveness monitor saw something that invalidates the newest round. Holds a description.
    Alarm(String),
    /// The node or one of its neighbours has work that a gate waits for.
    Busy {
        /// The node that has the work.
        node: NodeId,
        /// Which work, and how much.
        excess: GaugeExcess,
    },
    /// One of the operator's own health checks has not passed.
    Check(CheckProblem),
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
    /// The group's limit of nodes out, set by the strategy's component, is reached.
    GroupFull(u32),
    /// The strategy's component hasn't named it.
    NotProposed,
    /// The strategy's component is being asked.
    Proposing,
    /// `--max-concurrency` nodes run already.
    Concurrency(u32),
    /// As many nodes run as the command allows in this stage.
    StageConcurrency(u32),
    /// `--node-done-pause` after this node; ends at milliseconds since 1970.
    Pause {
        /// The node that ended.
        after: NodeId,
        /// When the pause ends.
        until: u64,
    },
    /// The newest round is too old; a new one is under way.
    NoFreshRound,
    /// The cluster could not be observed. Holds the error.
    RoundFailed(String),
    /// The ring or the schema no longer matches the topology, which is being read again. Holds a
    /// description of the change.
    #[serde(rename = "new-map")]
    TopologyOutdated(String),
    /// Observers show different rings.
    ViewsDiffer {
        /// The first member that they show differently.
        dispute: Box<RingDispute>,
        /// How many more there are.
        more: u32,
    },
    /// The named operator paused the job.
    Paused(String),
    /// The job's windows are closed; when they open next, if ever.
    Window(Option<ZonedTime>),
    /// The job does not hold the cluster lease.
    NoLease(MissingLease),
    /// Another job is at work on the node, which refused this one.
    Fenced {
        /// A description of the other job.
        by: String,
        /// When the node is tried again, in milliseconds since 1970.
        until: u64,
    },
    /// No further node is started in this run of the job.
    Stopping(StopCause),
}

/// The event that clears a [`HoldReason`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClearedBy {
    /// Nodes of this job end, are confirmed, or come back.
    ThisJob,
    /// The cluster changes, whatever this job does: only a new round shows it.
    Cluster,
    /// This time is reached (milliseconds since 1970). `None` means soon: the awaited step is in
    /// progress.
    Time(Option<u64>),
    /// Other jobs end, or the lease nodes answer.
    OtherJobs,
    /// A window opens, by the wall clock.
    Window,
    /// The operator resumes or continues the job.
    Operator,
    /// Nothing in progress will clear it.
    Never,
}

/// A replica set that can't lose another member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ReplicaSetHold {
    /// A keyspace of the set.
    pub keyspace: KeyspaceName,
    /// How many more have the same sets.
    pub more_keyspaces: u32,
    /// The data center in which members are counted, or `None` for the whole cluster.
    pub data_center: Option<DataCenter>,
    /// The level that is kept.
    pub level: Consistency,
    /// Only full replicas count, one of which must stay.
    pub full_only: bool,
    /// One of the set's ranges, as exclusive start and end. `None` if placement does not follow
    /// tokens.
    pub range: Option<(Token, Token)>,
    /// Live members that the level needs, pending ones included.
    #[serde(rename = "need")]
    pub required: u32,
    /// Its replicas.
    pub members: u32,
    /// Nodes that will hold the range; they must answer too.
    pub pending: Vec<NodeId>,
    /// The set tolerates no outage in any order.
    #[serde(rename = "bears-none")]
    pub tolerates_no_outage: bool,
    /// Its members that are out, and why.
    pub out: Vec<(NodeId, OutCause)>,
}

impl ReplicaSetHold {
    /// Returns `true` if the hold may clear without this job, when a node comes back or finishes
    /// joining.
    pub fn may_clear_without_job(&self) -> bool {
        !self.pending.is_empty() || self.out.iter().any(|(_, cause)| cause.is_observed())
    }

    /// Describes the hold for the operator. The token range is left out, so that the text fits a
    /// line of the board.
    pub fn text(&self, topology: &Topology) -> String {
        let name = |id: NodeId| topology.node(id).address.to_string();
        let keyspaces = match self.more_keyspaces {
            0 => self.keyspace.to_string(),
            more => format!("{} (+{more} more)", self.keyspace),
        };
        let (required, all) = (self.required, self.members + self.pending.len() as u32);
        let location = self.data_center.as_ref().map(|dc| format!(" in {dc}"));
        let location = location.unwrap_or_default();
        let mut text = match (self.tolerates_no_outage, self.full_only) {
            (true, _) => format!(
                "one at a time: keyspace {keyspaces} tolerates no unavailable replica{location}"
            ),
            (_, true) => {
                format!("keyspace {keyspaces} needs {required} of {all} full replicas up{location}")
            }
            _ => format!("keyspace {keyspaces} needs {required} of {all} replicas up{location}"),
        };
        if !self.pending.is_empty() {
            let pending: Vec<_> = self.pending.iter().map(|id| name(*id)).collect();
            text.push_str(&format!(" ({} pending)", pending.join(", ")));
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

impl HoldReason {
    /// Returns a down node that causes the hold, unless the job itself has stopped that node.
    pub fn down_node(&self) -> Option<NodeId> {
        if let Self::RingChange(ChangeViolation::NodeOut { node, cause, .. }) = self {
            return cause.is_shown_down().then_some(*node);
        }
        let Self::ReplicaSet(set) = self else { return None };
        set.out.iter().find(|(_, cause)| cause.is_shown_down()).map(|(node, _)| *node)
    }

    /// Returns what must happen for the hold to clear.
    pub fn cleared_by(&self) -> ClearedBy {
        match self {
            Self::ReplicaSet(set) if set.may_clear_without_job() => ClearedBy::Cluster,
            Self::MaxOut { has_external_outages: true, .. } => ClearedBy::Cluster,
            Self::ReplicaSet(_)
            | Self::MaxOut { has_external_outages: false, .. }
            | Self::NeighbourRuns { .. }
            | Self::RingChange(ChangeViolation::After(_))
            | Self::DownFirst(_)
            | Self::OneAtATime(_)
            | Self::DataCenterFirst(_)
            | Self::LaterGroup { .. }
            | Self::GroupFull(_)
            | Self::Concurrency(_)
            | Self::StageConcurrency(_) => ClearedBy::ThisJob,
            Self::Check(CheckProblem { state: CheckState::Running, .. }) => ClearedBy::Time(None),
            Self::TopologyChange(_)
            | Self::Check(_)
            | Self::RingChange(_)
            | Self::Unsettled(_)
            | Self::NoBaseline(_)
            | Self::Suspected(_)
            | Self::Alarm(_)
            | Self::Busy { .. }
            | Self::RoundFailed(_)
            | Self::TopologyOutdated(_)
            | Self::ViewsDiffer { .. } => ClearedBy::Cluster,
            Self::Pause { until, .. } => ClearedBy::Time(Some(*until)),
            Self::NoFreshRound | Self::Proposing | Self::NoLease(MissingLease::Requesting) => {
                ClearedBy::Time(None)
            }
            Self::NoLease(MissingLease::NoticePeriod(until)) => ClearedBy::Time(Some(*until)),
            Self::NoLease(MissingLease::Held(_) | MissingLease::TooFewVotes { .. })
            | Self::Fenced { .. } => ClearedBy::OtherJobs,
            Self::Paused(_) | Self::Stopping(_) => ClearedBy::Operator,
            Self::Window(Some(_)) => ClearedBy::Window,
            Self::NotProposed | Self::Window(None) => ClearedBy::Never,
        }
    }

    /// Describes the reason for the operator. Nodes are named by address.
    pub fn text(&self, topology: &Topology) -> String {
        let name = |id: NodeId| topology.node(id).address;
        match self {
            Self::ReplicaSet(set) => set.text(topology),
            Self::RingChange(violation) => violation.text(topology),
            Self::TopologyChange(UnknownPendingCause::Moving(node)) => format!(
                "{} is moving, and its new ranges are unknown (override: --allow-topology-change)",
                name(*node)
            ),
            Self::TopologyChange(UnknownPendingCause::Tokenless(node)) => format!(
                "{} has no tokens yet or is being replaced, so the moving ranges are unknown \
                 (override: --allow-topology-change)",
                name(*node)
            ),
            Self::MaxOut { data_center, cap, .. } => {
                format!("at most {cap} unavailable in {data_center} (--max-out)")
            }
            Self::NeighbourRuns { other, keyspace } => {
                format!("shares keyspace {keyspace} with {}, which is in progress", name(*other))
            }
            Self::Unsettled(Some(status)) => {
                format!("a polled node shows it as {status}")
            }
            Self::Unsettled(None) => String::from("a polled node does not list it"),
            Self::NoBaseline(error) => format!("cannot read its state: {error}"),
            Self::Suspected(suspicion) => format!("it {}", suspicion.text()),
            Self::Alarm(what) => format!("checking the cluster again: {what}"),
            Self::Busy { node, excess } => format!("{} {}", name(*node), excess.text()),
            Self::Check(problem) => problem.text(),
            Self::DownFirst(node) => {
                format!("{} was down and goes first, alone", name(*node))
            }
            Self::OneAtATime(node) => format!("one at a time: {} is in progress", name(*node)),
            Self::DataCenterFirst(dc) => format!("{dc} goes first"),
            Self::LaterGroup { turn: 0, .. } => {
                String::from("the strategy's earlier nodes must finish first")
            }
            Self::LaterGroup { turn, group } => {
                format!("it is in group {group}, and group {turn} goes first")
            }
            Self::GroupFull(n) => {
                format!("the strategy allows {n} of its group at a time")
            }
            Self::NotProposed => String::from("the strategy has not selected it"),
            Self::Proposing => String::from("asking the strategy"),
            Self::Concurrency(n) => format!("{n} at a time (--max-concurrency)"),
            Self::StageConcurrency(n) => format!("{n} at a time (the limit of this stage)"),
            Self::Pause { after, .. } => format!("pause after {}", name(*after)),
            Self::NoFreshRound => String::from("checking the cluster"),
            Self::RoundFailed(error) => format!("cannot poll the cluster: {error}"),
            Self::TopologyOutdated(error) => format!("reading the topology again: {error}"),
            Self::ViewsDiffer { dispute, more } => {
                let more = match more {
                    0 => String::new(),
                    1 => String::from("; likewise for 1 more node"),
                    more => format!("; likewise for {more} more nodes"),
                };
                format!(
                    "nodes disagree about the ring: {}{more}; {}",
                    dispute.describe(),
                    dispute.hint()
                )
            }
            Self::Paused(by) => format!("paused by {by}, until `quorate resume`"),
            Self::Window(Some(opens)) => format!("the next window opens {}", opens.text),
            Self::Window(None) => StopCause::NoWindow.to_string(),
            Self::NoLease(error) => format!("no cluster lock: {error}"),
            Self::Fenced { by, .. } => by.clone(),
            Self::Stopping(cause) => format!("the job is stopping: {cause}"),
        }
    }

    /// Returns a machine-readable name for the kind of reason.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::ReplicaSet(_) => "replica-set",
            Self::TopologyChange(_) => "topology-change",
            Self::RingChange(_) => "ring-change",
            Self::MaxOut { .. } => "max-out",
            Self::NeighbourRuns { .. } => "neighbour-runs",
            Self::Unsettled(_) => "unsettled",
            Self::NoBaseline(_) => "no-baseline",
            Self::Suspected(_) => "suspected",
            Self::Alarm(_) => "alarm",
            Self::Busy { .. } => "busy",
            Self::Check(_) => "health-check",
            Self::DownFirst(_) => "down-first",
            Self::OneAtATime(_) => "one-at-a-time",
            Self::DataCenterFirst(_) => "data-center-first",
            Self::LaterGroup { .. } => "later-group",
            Self::GroupFull(_) => "group-full",
            Self::NotProposed => "not-proposed",
            Self::Proposing => "proposing",
            Self::Concurrency(_) | Self::StageConcurrency(_) => "max-concurrency",
            Self::Pause { .. } => "pause",
            Self::NoFreshRound => "no-fresh-round",
            Self::RoundFailed(_) => "round-failed",
            Self::TopologyOutdated(_) => "new-map",
            Self::ViewsDiffer { .. } => "views-differ",
            Self::Paused(_) => "paused",
            Self::Window(_) => "window",
            Self::NoLease(_) => "no-lease",
            Self::Fenced { .. } => "fenced",
            Self::Stopping(_) => "stopping",
        }
    }
}
