//! The signals that the liveness monitor collects over CQL between rounds. Times are milliseconds
//! since 1970.
//!
//! No table shows which nodes are up, and pushed events can be late or lost. So a signal can only
//! put a node under suspicion or invalidate a round. Only a round shows a node as up.
use alloc::{format, string::String, vec::Vec};
use quorate_ring::NodeId;
use serde::{Deserialize, Serialize};

/// How long gossip may go on showing a dead node as up: three times the 19 s that were measured
/// with the stock `phi_convict_threshold`. A silent node that is shown as up after that is a
/// replica without CQL.
const GOSSIP_LAG_MS: u64 = 60_000;

/// A heartbeat that has not advanced for this long is stalled.
const HEARTBEAT_STALL_MS: u64 = 10_000;

/// An answer or a heartbeat proves for this long that a node is there. Both come each second.
const RECENT_MS: u64 = 2_500;

/// Why a node counts as out although no round has shown the node as down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Suspicion {
    /// The connection to the node's CQL port ended, or the port is closed.
    Closed,
    /// The node's CQL port doesn't answer.
    #[serde(rename = "mute")]
    Unresponsive,
    /// The node's gossip heartbeat is stalled.
    #[serde(rename = "still")]
    HeartbeatStalled,
    /// Another node pushed the event that the node is down.
    ReportedDown,
    /// An action of another job runs on the node, and may take it down at any time.
    OtherJob,
    /// The node is in maintenance, so its operator may switch it off at any time.
    Maintenance,
}

impl Suspicion {
    /// Describes the suspicion, as a phrase that follows the node's name.
    pub fn text(self) -> &'static str {
        match self {
            Self::Closed => "lost its CQL connection",
            Self::Unresponsive => "is not responding on its CQL port",
            Self::HeartbeatStalled => "has a stalled gossip heartbeat",
            Self::ReportedDown => "was reported down by a CQL event",
            Self::OtherJob => "still runs a command of another job",
            Self::Maintenance => "is in maintenance",
        }
    }
}

/// One connection to a node's CQL port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct OpenConnection {
    since: u64,
    /// When the newest query that the node answered was sent.
    last_answered_at: u64,
    /// The next answer should have come by now.
    is_overdue: bool,
}

/// The newest time in which a node's CQL port gave no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Silence {
    cause: Suspicion,
    started_at: u64,
    ended_at: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Heartbeat {
    /// The highest generation and version that another node reported.
    highest: (i64, i64),
    advanced_at: u64,
    read_at: u64,
}

impl Heartbeat {
    fn is_stalled(&self) -> bool {
        self.read_at.saturating_sub(self.advanced_at) >= HEARTBEAT_STALL_MS
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct NodeSignals {
    connection: Option<OpenConnection>,
    silence: Option<Silence>,
    subscribed_at: Option<u64>,
    heartbeat: Option<Heartbeat>,
    reported_down_at: Option<u64>,
}

/// Everything that the liveness monitor knows. The `record_*` methods that return a `bool` return
/// `true` if the job should get the new state at once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LivenessState {
    /// The signals by node id. Every decision copies them, and every urgent signal scans them.
    nodes: Vec<NodeSignals>,
    /// The time and description of the newest signal that invalidates earlier rounds.
    alarm: Option<(u64, String)>,
    /// Some port has answered. Until then, closed ports only show that CQL is unavailable.
    is_working: bool,
}

impl LivenessState {
    fn node_mut(&mut self, node: NodeId) -> &mut NodeSignals {
        if self.nodes.len() <= node.index() {
            self.nodes.resize(node.index() + 1, NodeSignals::default());
        }
        &mut self.nodes[node.index()]
    }

    /// Copies `other` into this state's memory. The derived `clone_from` would allocate anew.
    pub(crate) fn copy_from(&mut self, other: &Self) {
        let Self { nodes, alarm, is_working } = other;
        self.nodes.clone_from(nodes);
        self.alarm.clone_from(alarm);
        self.is_working = *is_working;
    }

    /// Records that the node answered a query sent at `queried_at` on the open connection.
    pub fn record_answer(&mut self, node: NodeId, queried_at: u64) -> bool {
        self.is_working = true;
        let before = self.node_mut(node).connection;
        let since = before.map_or(queried_at, |connection| connection.since);
        self.record_refusal(node, queried_at);
        self.node_mut(node).connection =
            Some(OpenConnection { since, last_answered_at: queried_at, is_overdue: false });
        before.is_none_or(|connection| connection.is_overdue)
    }

    /// Records that the node's answer is overdue. It may still come.
    pub fn record_overdue(&mut self, node: NodeId) {
        self.node_mut(node)
            .connection
            .iter_mut()
            .for_each(|connection| connection.is_overdue = true);
    }

    /// Records that something listens on the node's port, but no connection can be kept open.
    pub fn record_refusal(&mut self, node: NodeId, now: u64) -> bool {
        let silence =
            self.node_mut(node).silence.as_mut().filter(|silence| silence.ended_at.is_none());
        silence.map(|silence| silence.ended_at = Some(now)).is_some()
    }

    /// Records that the node's port is closed or unresponsive.
    pub fn record_silence(&mut self, node: NodeId, cause: Suspicion, now: u64) -> bool {
        let signals = self.node_mut(node);
        signals.connection = None;
        let known = signals.silence.filter(|silence| silence.ended_at.is_none());
        let started_at = known.map_or(now, |silence| silence.started_at);
        signals.silence = Some(Silence { cause, started_at, ended_at: None });
        known.is_none_or(|silence| silence.cause != cause)
    }

    /// Records that the monitor closed its connection to the node on purpose.
    pub fn record_disconnect(&mut self, node: NodeId) {
        self.node_mut(node).connection = None;
    }

    /// Records since when the node pushes events. `None` if it no longer does.
    pub fn record_subscription(&mut self, node: NodeId, since: Option<u64>) {
        self.node_mut(node).subscribed_at = since;
    }

    /// Records that the subscription to this host broke, so events may have been missed.
    pub fn record_lost_events(&mut self, node: NodeId, host: &str, now: u64) {
        self.record_subscription(node, None);
        self.alarm(format!("{host} stopped sending CQL events"), now);
    }

    /// Records an event that invalidates all earlier rounds.
    pub fn alarm(&mut self, what: String, now: u64) {
        self.alarm = Some((now, what));
    }

    /// Records an event that reports the node as down.
    pub fn record_down_event(&mut self, node: NodeId, now: u64) {
        self.node_mut(node).reported_down_at = Some(now);
    }

    /// Records the generation and version of the node's heartbeat, as another node reported them.
    pub fn record_heartbeat(
        &mut self,
        node: NodeId,
        reported: (i64, i64),
        queried_at: u64,
    ) -> bool {
        let new = Heartbeat { highest: reported, advanced_at: queried_at, read_at: queried_at };
        let heartbeat = self.node_mut(node).heartbeat.get_or_insert(new);
        let was_stalled = heartbeat.is_stalled();
        match reported > heartbeat.highest {
            true => *heartbeat = new,
            false => heartbeat.read_at = heartbeat.read_at.max(queried_at),
        }
        was_stalled != heartbeat.is_stalled()
    }

    /// Whether any node has answered over CQL.
    pub fn is_working(&self) -> bool {
        self.is_working
    }

    /// Since when the node's port is closed, if it is.
    pub fn closed_since(&self, node: NodeId) -> Option<u64> {
        let silence = self.nodes.get(node.index())?.silence.filter(|_| self.is_working)?;
        (silence.cause == Suspicion::Closed && silence.ended_at.is_none())
            .then_some(silence.started_at)
    }

    /// When the node's port last came back.
    pub(crate) fn reopened_at(&self, node: NodeId) -> Option<u64> {
        self.nodes.get(node.index())?.silence?.ended_at
    }

    /// Returns a suspicion against `node` that a round queried at `queried_at` cannot have known.
    pub(crate) fn suspicion(&self, node: NodeId, queried_at: u64) -> Option<Suspicion> {
        self.suspicion_from(self.nodes.get(node.index())?, queried_at)
    }

    fn suspicion_from(&self, signals: &NodeSignals, queried_at: u64) -> Option<Suspicion> {
        if !self.is_working {
            return None;
        }
        let silence = signals
            .silence
            .filter(|it| queried_at < it.ended_at.unwrap_or(it.started_at + GOSSIP_LAG_MS));
        let stalled = signals
            .heartbeat
            .filter(|it| it.is_stalled() && queried_at < it.advanced_at + GOSSIP_LAG_MS);
        let reported = signals.reported_down_at.filter(|at| queried_at <= *at);
        let cause = silence.map(|silence| silence.cause);
        cause
            .or(stalled.map(|_| Suspicion::HeartbeatStalled))
            .or(reported.map(|_| Suspicion::ReportedDown))
    }

    /// All nodes under [`Self::suspicion`], and those whose answers are overdue.
    pub(crate) fn suspects(&self, queried_at: u64) -> impl Iterator<Item = (NodeId, Suspicion)> {
        (0..).map(NodeId).zip(&self.nodes).filter_map(move |(node, signals)| {
            let overdue = signals
                .connection
                .filter(|connection| connection.is_overdue)
                .map(|_| Suspicion::Unresponsive);
            Some((node, self.suspicion_from(signals, queried_at).or(overdue)?))
        })
    }

    /// Returns the alarm that invalidates a round queried at `queried_at`, if any.
    pub(crate) fn alarm_since(&self, queried_at: u64) -> Option<&str> {
        self.alarm.as_ref().filter(|(at, _)| queried_at <= *at).map(|(_, what)| what.as_str())
    }

    /// When the newest ping was sent that the node answered.
    pub(crate) fn answered_at(&self, node: NodeId) -> Option<u64> {
        Some(self.nodes.get(node.index())?.connection?.last_answered_at)
    }

    /// Whether one connection to the node has answered from `then` until `now`.
    pub(crate) fn was_connected_throughout(&self, node: NodeId, then: u64, now: u64) -> bool {
        let connection = self.nodes.get(node.index()).and_then(|signals| signals.connection);
        connection.is_some_and(|it| {
            it.since <= then && now.saturating_sub(it.last_answered_at) <= RECENT_MS
        })
    }

    /// Returns `true` if the node's heartbeat advances, or if no other node reports it.
    pub(crate) fn has_advancing_heartbeat(&self, node: NodeId) -> bool {
        let heartbeat = self.nodes.get(node.index()).and_then(|signals| signals.heartbeat);
        heartbeat.is_none_or(|it| it.read_at.saturating_sub(it.advanced_at) <= RECENT_MS)
    }

    /// Whether the node would have pushed every event from `then` until `now`.
    pub(crate) fn was_subscribed_throughout(&self, node: NodeId, then: u64, now: u64) -> bool {
        let since = self.nodes.get(node.index()).and_then(|signals| signals.subscribed_at);
        since.is_some_and(|since| since <= then) && self.was_connected_throughout(node, then, now)
    }
}
