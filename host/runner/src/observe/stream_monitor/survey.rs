//! Turns the answers of `nodetool netstats` into the records about one run's streams.
//!
//! The run's node lists all of its streams, so one query is usually enough. The peers are asked
//! where it lists nothing: in a removal, for `sstableloader`, and while it does not answer. Early
//! releases of 5.0 answer no nodetool until their bootstrap has ended (CASSANDRA-19902).
use super::peers::PeerRotation;
use crate::host_calls::log;
use quorate_journal::{LogLevel, ProgressCount, Record, StreamState};
use quorate_ports::ClusterErrorKind;
use quorate_ring::{
    Address, NodeId, Topology,
    parse::{NetStats, StreamBytes, StreamOperation, StreamPlan, StreamSession},
};
use quorate_views::{StreamProgress, StreamUpdate};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The shortest pause between two polls of the peers, unless the stall time needs a shorter one.
const PEER_PAUSE_MS: u64 = 5_000;
/// The longest pause between two records of progress, where many runs may stream at once.
const MAX_REPORT_PAUSE_MS: u64 = 300_000;
/// The most streams or nodes that a stall's text names.
const MAX_NAMED: usize = 3;

pub(super) type Answer = Result<NetStats, ClusterErrorKind>;

/// The way that a run's data takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flow {
    Bootstrap,
    Decommission,
    Removal,
    Rebuild,
    /// A loader beside the run's node sends. Only the receivers list its streams.
    ExternalLoad,
    /// The loader has turned out to run inside Cassandra.
    InternalLoad,
}

/// The streams of one plan between two nodes. Both ends give the same value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Transfer {
    plan: String,
    sender: Option<Address>,
    receiver: Option<Address>,
}

/// The knowledge about one run's streams.
pub(super) struct StreamSurvey {
    topology: Arc<Topology>,
    node: NodeId,
    flow: Flow,
    progress: StreamProgress<Transfer>,
    state: StreamState,
    /// The nodes whose last answer showed work, even if no byte is left.
    working: BTreeSet<NodeId>,
    /// The nodes whose Cassandra may run, but did not answer.
    silent: BTreeMap<NodeId, ClusterErrorKind>,
    peers: PeerRotation,
    peer_pause_ms: u64,
    peers_asked_at: u64,
    started_at: u64,
    next_report_at: u64,
    output_bytes: Option<u64>,
    /// The run has printed something since the last poll.
    has_new_output: bool,
}

fn sends_bulk_load(plan: &StreamPlan) -> bool {
    plan.operation == StreamOperation::BulkLoad
        && plan.sessions.iter().any(|session| session.sent.total > 0)
}

/// Names the first few items after a label. Returns an empty text without items.
fn clause(label: &str, items: impl Iterator<Item = String>) -> String {
    let items = Vec::from_iter(items);
    match items.len() {
        0 => String::new(),
        1..=MAX_NAMED => format!("; {label} {}", items.join(", ")),
        all => format!("; {label} {} and {} more", items[..MAX_NAMED].join(", "), all - MAX_NAMED),
    }
}

impl StreamSurvey {
    pub(super) fn new(
        topology: Arc<Topology>,
        node: NodeId,
        flow: Flow,
        peers: PeerRotation,
        now: u64,
        stall_ms: u64,
    ) -> Self {
        Self {
            topology,
            node,
            flow,
            progress: StreamProgress::new(now, stall_ms),
            state: StreamState::Idle,
            working: BTreeSet::new(),
            silent: BTreeMap::new(),
            peers,
            peer_pause_ms: PEER_PAUSE_MS.min(stall_ms / 4),
            peers_asked_at: now,
            started_at: now,
            next_report_at: now,
            output_bytes: None,
            has_new_output: false,
        }
    }

    /// Returns the node that a poll asks first; `None` if the run's node only coordinates.
    pub(super) fn own_node(&self) -> Option<NodeId> {
        (self.flow != Flow::Removal).then_some(self.node)
    }

    pub(super) fn add_own_answer(&mut self, answer: &Answer) {
        let is_loading = answer.iter().flat_map(|stats| &stats.streams).any(sends_bulk_load);
        if self.flow == Flow::ExternalLoad && is_loading {
            self.flow = Flow::InternalLoad;
        }
        self.add_answer(self.node, answer);
        if !self.needs_peers() {
            self.working.retain(|node| *node == self.node);
            self.silent.retain(|node, _| *node == self.node);
        }
    }

    pub(super) fn add_output_bytes(&mut self, bytes: Option<u64>) {
        self.has_new_output = std::mem::replace(&mut self.output_bytes, bytes) != bytes;
    }

    /// Returns `true` if time without any session counts towards a stall. No mode shows a rebuild
    /// or a loader, so only the run's output tells other work, such as a download, from a hang.
    fn awaits_session(&self) -> bool {
        match self.flow {
            Flow::Bootstrap | Flow::Decommission | Flow::Removal => false,
            Flow::Rebuild | Flow::ExternalLoad | Flow::InternalLoad => !self.has_new_output,
        }
    }

    fn is_listed_only_by_receivers(&self) -> bool {
        matches!(self.flow, Flow::Removal | Flow::ExternalLoad)
    }

    fn needs_peers(&self) -> bool {
        self.is_listed_only_by_receivers() || self.silent.contains_key(&self.node)
    }

    /// Returns the peers that this poll asks, after the run's node.
    pub(super) fn next_peers(&mut self, now: u64) -> BTreeSet<NodeId> {
        if !self.needs_peers() || now.abs_diff(self.peers_asked_at) < self.peer_pause_ms {
            return BTreeSet::new();
        }
        self.peers_asked_at = now;
        self.peers.take()
    }

    pub(super) fn add_peer_answer(&mut self, peer: NodeId, answer: &Answer) {
        self.add_answer(peer, answer);
        if self.working.contains(&peer) || self.silent.contains_key(&peer) {
            self.peers.mark_busy(peer);
        }
    }

    fn add_answer(&mut self, node: NodeId, answer: &Answer) {
        self.working.remove(&node);
        self.silent.remove(&node);
        let stats = match answer {
            Ok(stats) => stats,
            Err(kind) => {
                self.silent.extend((*kind != ClusterErrorKind::Stopped).then_some((node, *kind)));
                return;
            }
        };
        let mut running = BTreeMap::new();
        for plan in stats.streams.iter().filter(|plan| self.counts(node, plan)) {
            let transfers = plan.sessions.iter().filter_map(|it| self.transfer(node, plan, it));
            for (transfer, bytes) in transfers {
                let sum = running.entry(transfer).or_insert(ProgressCount {
                    done: 0,
                    total: 0,
                    left_ms: None,
                });
                sum.done = sum.done.saturating_add(bytes.done);
                sum.total = sum.total.saturating_add(bytes.total);
            }
        }
        let is_moving = node == self.node && matches!(stats.mode.as_str(), "JOINING" | "LEAVING");
        self.working.extend((is_moving || !running.is_empty()).then_some(node));
        let (address, lists_sent) = (Some(self.address(node)), !self.is_listed_only_by_receivers());
        let is_listed = |transfer: &Transfer| {
            transfer.receiver == address
                || lists_sent && (node == self.node || transfer.sender == address)
        };
        self.progress.observe(is_listed, running);
    }

    fn address(&self, node: NodeId) -> Address {
        self.topology.node(node).address
    }

    /// Returns `true` if a plan that `node` lists is of the run's kind.
    fn counts(&self, node: NodeId, plan: &StreamPlan) -> bool {
        match self.flow {
            Flow::InternalLoad if node == self.node => sends_bulk_load(plan),
            Flow::InternalLoad | Flow::ExternalLoad => plan.operation == StreamOperation::BulkLoad,
            Flow::Bootstrap | Flow::Decommission | Flow::Removal | Flow::Rebuild => {
                plan.operation.is_topology()
            }
        }
    }

    /// Reads a session that `node` lists. Returns `None` if it belongs to another run.
    fn transfer(
        &self,
        node: NodeId,
        plan: &StreamPlan,
        session: &StreamSession,
    ) -> Option<(Transfer, StreamBytes)> {
        let (own, here) = (Some(self.address(self.node)), Some(self.address(node)));
        let (peer, is_own_node) = (session.peer, node == self.node);
        let involves_own_node = is_own_node || peer == own;
        let (belongs, receives) = match self.flow {
            Flow::Bootstrap | Flow::Rebuild => (involves_own_node, is_own_node),
            Flow::Decommission | Flow::InternalLoad => (involves_own_node, !is_own_node),
            Flow::Removal => (true, true),
            // A loader names itself by its host name's address, which need not be the node's.
            Flow::ExternalLoad => {
                let member = peer.and_then(|address| self.topology.by_address(address));
                (member.is_none_or(|member| member == self.node), true)
            }
        };
        let (sender, receiver, bytes) =
            if receives { (peer, here, session.received) } else { (here, peer, session.sent) };
        belongs.then(|| (Transfer { plan: plan.plan.clone(), sender, receiver }, bytes))
    }

    /// Returns the records for what has changed since the last poll.
    pub(super) fn finish_poll(&mut self, now: u64) -> Vec<Record> {
        let is_active = self.flow == Flow::Removal
            || !self.working.is_empty()
            || !self.silent.is_empty()
            || self.progress.unfinished().next().is_some();
        let has_asked_all = !self.needs_peers() || self.peers.has_asked_all();
        let may_stall = is_active || self.awaits_session();
        let update = self.progress.update(now, may_stall, has_asked_all);
        self.peers.finish_poll(matches!(update, Some(StreamUpdate::Advanced(..))));
        let (node, mut records) = (self.node, Vec::new());
        let mut state = if is_active { StreamState::Active } else { StreamState::Idle };
        match update {
            Some(StreamUpdate::Advanced(text, count)) => {
                records.extend(self.progress_record(now, text, count));
            }
            Some(StreamUpdate::Stalled(text)) => {
                let advice = match is_active {
                    true => self.stall_advice(&text),
                    false => format!(
                        "{text}, and no node lists a stream of this run. Check the loader or \
                         nodetool on this node, and Cassandra's log. The job keeps waiting"
                    ),
                };
                records.push(log(Some(node), LogLevel::Warn, advice.clone()));
                records.push(Record::Progress { node, text, count: None });
                (state, self.next_report_at) = (StreamState::Stalled(advice), now);
            }
            None if matches!(self.state, StreamState::Stalled(_)) => {
                if may_stall {
                    return records;
                }
                let text = "the streams have ended".into();
                records.push(Record::Progress { node, text, count: None });
            }
            None => {}
        }
        if state != self.state {
            self.state = state.clone();
            records.push(Record::Streams { node, state });
        }
        records
    }

    /// Returns `None` if the last record is too recent.
    fn progress_record(
        &mut self,
        now: u64,
        mut text: String,
        count: ProgressCount,
    ) -> Option<Record> {
        if self.needs_peers() && self.peers.is_searching() {
            text += " (on the nodes asked so far)";
        }
        let count = match self.flow {
            Flow::Bootstrap | Flow::Decommission | Flow::Removal => Some(count),
            // Further plans may follow, so only the command knows how far the run is.
            Flow::Rebuild | Flow::ExternalLoad | Flow::InternalLoad => None,
        };
        if count.is_none() && now < self.next_report_at {
            return None;
        }
        let pause_ms = (now.saturating_sub(self.started_at) / 10).min(MAX_REPORT_PAUSE_MS);
        self.next_report_at = now + pause_ms;
        Some(Record::Progress { node: self.node, text, count })
    }

    fn stall_advice(&self, stall: &str) -> String {
        let ends = self.progress.unfinished().filter_map(|it| it.sender.zip(it.receiver));
        let waiting = clause(
            "streaming has not finished",
            ends.map(|(from, to)| format!("from {from} to {to}")),
        );
        let silent = self.silent.iter().filter(|(_, kind)| **kind != ClusterErrorKind::Starting);
        let silent = silent.map(|(node, _)| self.address(*node).to_string());
        let silent = clause("Cassandra does not answer on", silent);
        format!(
            "{stall}{waiting}{silent}. Check Cassandra's log on both ends, and the network between \
             them. The job keeps waiting"
        )
    }
}
