//! The state of all CQL ports: open connections, subscriptions, faults and counters.
use std::collections::{BTreeMap, BTreeSet};

use tokio::sync::{mpsc, oneshot, watch};

use super::event::CqlEvent;
use super::fault::CqlFault;
use crate::cluster::{Cluster, Entry, Phase};
use crate::happening::Happening;

/// What the task of a connection hears from the ports.
pub(super) struct Line {
    pub(super) id: u64,
    pub(super) events: mpsc::UnboundedReceiver<CqlEvent>,
    pub(super) closed: oneshot::Receiver<()>,
}

/// An open connection. Dropping this value closes the connection.
struct Open {
    node: usize,
    /// Whether the server closes the connection when it closes its port. From 4.0 on that holds
    /// only after `STARTUP`; until then the connection lasts as long as the process.
    is_tracked: bool,
    /// How many `OPTIONS` the connection has sent.
    pings: usize,
    topics: BTreeSet<String>,
    /// Which nodes were up in the node's view at the last look; empty without a subscription.
    up: Vec<bool>,
    events: mpsc::UnboundedSender<CqlEvent>,
    _closes: oneshot::Sender<()>,
}

impl Open {
    fn push(&self, event: CqlEvent, fault: Option<CqlFault>) {
        let silent = matches!(fault, Some(CqlFault::Mute | CqlFault::NoEvents));
        if !silent && self.topics.contains(event.topic()) {
            // The client may just have left.
            let _ = self.events.send(event);
        }
    }

    fn sees(&mut self, node: usize, up: bool, fault: Option<CqlFault>) {
        if node != self.node && std::mem::replace(&mut self.up[node], up) != up {
            self.push(if up { CqlEvent::Up(node) } else { CqlEvent::Down(node) }, fault);
        }
    }
}

/// The ports of all nodes.
pub(crate) struct Ports {
    nodes: usize,
    open: BTreeMap<u64, Open>,
    last_id: u64,
    changed: watch::Sender<()>,
    pub(super) faults: Vec<Option<CqlFault>>,
    pub(super) logins: usize,
}

impl Ports {
    pub(crate) fn new(nodes: usize) -> Self {
        let (changed, _) = watch::channel(());
        Self {
            nodes,
            open: BTreeMap::new(),
            last_id: 0,
            changed,
            faults: vec![None; nodes],
            logins: 0,
        }
    }

    /// The receiver wakes whenever a counter changes.
    pub(crate) fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    /// Closes the connections of nodes that don't serve, and tells subscribers the `news`.
    pub(crate) fn follow(&mut self, cluster: &Cluster, news: &[Entry]) {
        self.close_where(|open| {
            let node = cluster.node(open.node);
            if open.is_tracked { !node.serves_clients() } else { node.phase == Phase::Down }
        });
        for &(_, node, what) in news {
            for open in self.open.values_mut().filter(|open| !open.topics.is_empty()) {
                let (observer, fault) = (open.node, self.faults[open.node]);
                match what {
                    Happening::SeenDown => open.sees(node, false, fault),
                    Happening::SeenUp => open.sees(node, cluster.has_met(observer, node), fault),
                    Happening::ViewComplete if node == observer => {
                        for seen in cluster.view(observer) {
                            open.sees(seen.node, seen.up, fault);
                        }
                    }
                    _ => {}
                }
            }
        }
    }

    /// Closes the connections of the chosen nodes, and tells how many connections there were.
    pub(crate) fn close(&mut self, chosen: impl Fn(usize) -> bool) -> usize {
        self.close_where(|open| chosen(open.node))
    }

    fn close_where(&mut self, chosen: impl Fn(&Open) -> bool) -> usize {
        let before = self.open.len();
        self.open.retain(|_, open| !chosen(open));
        let closed = before - self.open.len();
        if closed > 0 {
            self.changed.send_replace(());
        }
        closed
    }

    pub(super) fn connect(&mut self, node: usize, is_tracked: bool) -> Line {
        let (sender, events) = mpsc::unbounded_channel();
        let (closes, closed) = oneshot::channel();
        let open = Open {
            node,
            is_tracked,
            pings: 0,
            topics: BTreeSet::new(),
            up: Vec::new(),
            events: sender,
            _closes: closes,
        };
        self.last_id += 1;
        self.open.insert(self.last_id, open);
        self.changed.send_replace(());
        Line { id: self.last_id, events, closed }
    }

    /// Notes that the client has sent `STARTUP`.
    pub(super) fn track(&mut self, id: u64) {
        if let Some(open) = self.open.get_mut(&id) {
            open.is_tracked = true;
        }
    }

    pub(super) fn disconnect(&mut self, id: u64) {
        self.open.remove(&id);
        self.changed.send_replace(());
    }

    pub(super) fn register(&mut self, id: u64, topics: &[&str], cluster: &Cluster) {
        let Some(open) = self.open.get_mut(&id) else { return };
        let observer = open.node;
        if open.topics.is_empty() {
            open.up = (0..self.nodes).map(|node| cluster.sees_up(observer, node)).collect();
        }
        open.topics.extend(topics.iter().copied().map(str::to_owned));
        self.changed.send_replace(());
    }

    pub(super) fn count_ping(&mut self, id: u64) {
        if let Some(open) = self.open.get_mut(&id) {
            open.pings += 1;
            self.changed.send_replace(());
        }
    }

    pub(super) fn max_pings(&self, node: usize) -> usize {
        self.of(node).map(|open| open.pings).max().unwrap_or(0)
    }

    pub(super) fn count_login(&mut self) {
        self.logins += 1;
        self.changed.send_replace(());
    }

    pub(super) fn push(&self, observer: usize, event: &CqlEvent) {
        for open in self.of(observer) {
            open.push(event.clone(), self.faults[observer]);
        }
    }

    pub(super) fn connections(&self, node: usize) -> usize {
        self.of(node).count()
    }

    pub(super) fn subscriptions(&self, node: usize) -> usize {
        self.of(node).filter(|open| !open.topics.is_empty()).count()
    }

    fn of(&self, node: usize) -> impl Iterator<Item = &Open> {
        self.open.values().filter(move |open| open.node == node)
    }
}
