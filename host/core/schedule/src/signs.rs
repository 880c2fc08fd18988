//! What the lookout learns over CQL between rounds. Times are milliseconds since 1970.
//!
//! No table tells who is up, and pushed events come late or get lost. So a sign may put a node
//! under suspicion or make a round old, and only a round shows a node as up.
use alloc::{collections::BTreeMap, format, string::String};
use quorate_ring::NodeId;
use serde::{Deserialize, Serialize};

/// How long gossip may go on showing a dead node as up: three times the 19 s that were measured
/// with the stock `phi_convict_threshold`. A silent node that is shown as up after that is a
/// replica without CQL.
const GOSSIP_LAG_MS: u64 = 60_000;

/// A heartbeat that hasn't advanced for so long stands still.
const STILL_MS: u64 = 10_000;

/// An answer or a heartbeat shows for so long that a node is there. Both come each second.
const RECENT_MS: u64 = 2_500;

/// Why a node counts as out although no round has shown the node as down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Suspicion {
    /// The connection to the node's CQL port ended, or the port is closed.
    Closed,
    /// The node's CQL port doesn't answer.
    Mute,
    /// The node's gossip heartbeat stands still.
    Still,
    /// Another node pushed the event that the node is down.
    ReportedDown,
    /// An action of another job runs on the node, and may take it down at any time.
    OtherJob,
}

impl Suspicion {
    /// In words, after the node's name.
    pub fn text(self) -> &'static str {
        match self {
            Self::Closed => "lost its CQL connection",
            Self::Mute => "doesn't answer on its CQL port",
            Self::Still => "has a gossip heartbeat that stands still",
            Self::ReportedDown => "was reported down by an event",
            Self::OtherJob => "still runs an action of another job",
        }
    }
}

/// One connection to a node's CQL port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Open {
    since: u64,
    /// When the newest question was asked that the node answered.
    answered: u64,
    /// The next answer should have come by now.
    is_overdue: bool,
}

/// The newest time in which a node's CQL port gave no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Silence {
    cause: Suspicion,
    began: u64,
    ended: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Heartbeat {
    /// The highest generation and version that another node told.
    highest: (i64, i64),
    advanced: u64,
    read: u64,
}

impl Heartbeat {
    fn is_still(&self) -> bool {
        self.read.saturating_sub(self.advanced) >= STILL_MS
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct OfNode {
    open: Option<Open>,
    silence: Option<Silence>,
    subscribed: Option<u64>,
    heartbeat: Option<Heartbeat>,
    reported_down: Option<u64>,
}

/// Everything that the lookout has learnt. Methods that return a `bool` say whether the job should
/// hear of the sign at once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Signs {
    nodes: BTreeMap<NodeId, OfNode>,
    /// The newest sign that makes earlier rounds old, in words.
    alarm: Option<(u64, String)>,
    /// Some port has answered. Before that, closed ports only show that CQL isn't to be had.
    works: bool,
}

impl Signs {
    fn of(&mut self, node: NodeId) -> &mut OfNode {
        self.nodes.entry(node).or_default()
    }

    /// The node answered a question that was `asked` then, on the connection that is held.
    pub fn answered(&mut self, node: NodeId, asked: u64) -> bool {
        self.works = true;
        let before = self.of(node).open;
        let since = before.map_or(asked, |open| open.since);
        self.refused(node, asked);
        self.of(node).open = Some(Open { since, answered: asked, is_overdue: false });
        before.is_none_or(|open| open.is_overdue)
    }

    /// The node's answer should have come by now, and may still come.
    pub fn overdue(&mut self, node: NodeId) {
        self.of(node).open.iter_mut().for_each(|open| open.is_overdue = true);
    }

    /// Something listens on the node's port, and no connection to it can be held.
    pub fn refused(&mut self, node: NodeId, now: u64) -> bool {
        let silence = self.of(node).silence.as_mut().filter(|silence| silence.ended.is_none());
        silence.map(|silence| silence.ended = Some(now)).is_some()
    }

    /// The node's port is closed or mute.
    pub fn silent(&mut self, node: NodeId, cause: Suspicion, now: u64) -> bool {
        let signs = self.of(node);
        signs.open = None;
        let known = signs.silence.filter(|silence| silence.ended.is_none());
        let began = known.map_or(now, |silence| silence.began);
        signs.silence = Some(Silence { cause, began, ended: None });
        known.is_none_or(|silence| silence.cause != cause)
    }

    /// The lookout holds no connection to the node any more, by its own choice.
    pub fn let_go(&mut self, node: NodeId) {
        self.of(node).open = None;
    }

    /// The node pushes events since then; none: it doesn't any more.
    pub fn subscribed(&mut self, node: NodeId, since: Option<u64>) {
        self.of(node).subscribed = since;
    }

    /// The subscription to this host broke: events may have been missed.
    pub fn lost_events(&mut self, node: NodeId, host: &str, now: u64) {
        self.subscribed(node, None);
        self.alarm(format!("the events of {host} stopped coming"), now);
    }

    /// Something happened after which earlier rounds allow nothing.
    pub fn alarm(&mut self, what: String, now: u64) {
        self.alarm = Some((now, what));
    }

    /// An event says that the node is down.
    pub fn reported_down(&mut self, node: NodeId, now: u64) {
        self.of(node).reported_down = Some(now);
    }

    /// Another node told this generation and version of the node's heartbeat.
    pub fn heartbeat(&mut self, node: NodeId, told: (i64, i64), asked: u64) -> bool {
        let new = Heartbeat { highest: told, advanced: asked, read: asked };
        let heartbeat = self.of(node).heartbeat.get_or_insert(new);
        let was_still = heartbeat.is_still();
        match told > heartbeat.highest {
            true => *heartbeat = new,
            false => heartbeat.read = heartbeat.read.max(asked),
        }
        was_still != heartbeat.is_still()
    }

    /// Whether any node has answered over CQL.
    pub fn works(&self) -> bool {
        self.works
    }

    /// Since when the node's port is closed, if it is.
    pub fn closed_since(&self, node: NodeId) -> Option<u64> {
        let silence = self.nodes.get(&node)?.silence.filter(|_| self.works)?;
        (silence.cause == Suspicion::Closed && silence.ended.is_none()).then_some(silence.began)
    }

    /// When the node's port last came back.
    pub(crate) fn back_at(&self, node: NodeId) -> Option<u64> {
        self.nodes.get(&node)?.silence?.ended
    }

    /// What speaks against a node, and can't have been known to a round that was `asked` then.
    pub(crate) fn suspicion(&self, node: NodeId, asked: u64) -> Option<Suspicion> {
        let signs = self.nodes.get(&node).filter(|_| self.works)?;
        let silence =
            signs.silence.filter(|it| asked < it.ended.unwrap_or(it.began + GOSSIP_LAG_MS));
        let still =
            signs.heartbeat.filter(|it| it.is_still() && asked < it.advanced + GOSSIP_LAG_MS);
        let reported = signs.reported_down.filter(|at| asked <= *at);
        let cause = silence.map(|silence| silence.cause);
        cause.or(still.map(|_| Suspicion::Still)).or(reported.map(|_| Suspicion::ReportedDown))
    }

    /// All nodes under [`Self::suspicion`], and those whose answers are overdue.
    pub(crate) fn suspects(&self, asked: u64) -> impl Iterator<Item = (NodeId, Suspicion)> {
        self.nodes.iter().filter_map(move |(node, signs)| {
            let overdue = signs.open.filter(|open| open.is_overdue).map(|_| Suspicion::Mute);
            Some((*node, self.suspicion(*node, asked).or(overdue)?))
        })
    }

    /// What makes a round old that was `asked` then.
    pub(crate) fn alarm_since(&self, asked: u64) -> Option<&str> {
        self.alarm.as_ref().filter(|(at, _)| asked <= *at).map(|(_, what)| what.as_str())
    }

    /// When the newest ping was sent that the node answered.
    pub(crate) fn answered_at(&self, node: NodeId) -> Option<u64> {
        Some(self.nodes.get(&node)?.open?.answered)
    }

    /// Whether one connection to the node has answered from `then` until `now`.
    pub(crate) fn is_unbroken(&self, node: NodeId, then: u64, now: u64) -> bool {
        let open = self.nodes.get(&node).and_then(|signs| signs.open);
        open.is_some_and(|it| it.since <= then && now.saturating_sub(it.answered) <= RECENT_MS)
    }

    /// Whether the node's heartbeat advances, where another node tells it.
    pub(crate) fn beats(&self, node: NodeId) -> bool {
        let heartbeat = self.nodes.get(&node).and_then(|signs| signs.heartbeat);
        heartbeat.is_none_or(|it| it.read.saturating_sub(it.advanced) <= RECENT_MS)
    }

    /// Whether the node would have pushed every event from `then` until `now`.
    pub(crate) fn has_listened(&self, node: NodeId, then: u64, now: u64) -> bool {
        let since = self.nodes.get(&node).and_then(|signs| signs.subscribed);
        since.is_some_and(|since| since <= then) && self.is_unbroken(node, then, now)
    }
}
