//! The liveness monitor, which watches nodes between rounds through open CQL connections, pushed
//! events and heartbeats. It writes its signals into [`LivenessState`]; the job decides what
//! follows from them.
use crate::{clock_wait::sleep_until_ms, locate::locator::NodeLocator};
use quorate_ports::{Clock, Cluster, Cql, CqlConnection, CqlError, CqlErrorKind, PushedEvent};
use quorate_ring::NodeId;
use quorate_schedule::{LivenessState, MonitorRequest, Suspicion};
use std::{
    collections::{BTreeMap, BTreeSet},
    future::pending,
    sync::Arc,
    time::Duration,
};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep, timeout},
};

/// The pause between two pings, and between two reads of heartbeats in a small cluster.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A node whose ping takes this long counts as out until the answer arrives.
const PING_TIMEOUT: Duration = Duration::from_secs(2);

/// To report heartbeats, a node builds a row for every node. Each this many nodes add a second to
/// the pause.
const NODES_PER_EXTRA_SECOND: usize = 200;

/// The first pause before a failed subscription is retried. The pause grows, because each break
/// makes a round stale, and some round has to fit in between.
const FIRST_RETRY_PAUSE: Duration = Duration::from_secs(2);
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(60);

/// The longest pause before a machine that was never reached is tried again. A neighbour that is no
/// target may refuse this login, and ban a client that keeps trying.
const MAX_UNREACHED_PAUSE: Duration = Duration::from_secs(300);

/// The monitor's tasks, by node. Dropping a task aborts it.
type NodeTasks = BTreeMap<NodeId, JoinSet<()>>;

pub(crate) struct LivenessMonitor {
    context: MonitorContext,
    ping_tasks: NodeTasks,
    event_tasks: NodeTasks,
    /// Marked as changed only by urgent signals.
    pub(crate) state: watch::Receiver<LivenessState>,
}

/// The state that the monitor's tasks share.
#[derive(Clone)]
struct MonitorContext {
    cluster: Arc<dyn Cluster>,
    locator: Arc<NodeLocator>,
    clock: Arc<dyn Clock>,
    state: watch::Sender<LivenessState>,
    /// When the stable time of each node ends.
    stable_deadlines: watch::Sender<BTreeMap<NodeId, u64>>,
}

impl LivenessMonitor {
    pub(crate) fn new(
        cluster: Arc<dyn Cluster>,
        locator: Arc<NodeLocator>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let (sender, state) = watch::channel(LivenessState::default());
        let context = MonitorContext {
            cluster,
            locator,
            clock,
            state: sender,
            stable_deadlines: watch::Sender::default(),
        };
        Self { context, ping_tasks: NodeTasks::new(), event_tasks: NodeTasks::new(), state }
    }

    /// Watches exactly the nodes of this request from now on.
    pub(crate) fn reconfigure(&mut self, request: &MonitorRequest) {
        let context = &self.context;
        let is_known = |node: &NodeId| node.index() < context.locator.targets().len();
        debug_assert!(request.connections.iter().chain(&request.reporters).all(is_known));
        publish_deadlines(&context.stable_deadlines, &request.ping_at);
        for node in sync_tasks(&mut self.ping_tasks, &request.connections, |node| {
            context.clone().watch_port(node)
        }) {
            context.update(|state, _| state.record_disconnect(node));
        }
        for node in sync_tasks(&mut self.event_tasks, &request.reporters, |node| {
            context.clone().watch_events(node)
        }) {
            context.update(|state, _| state.record_subscription(node, None));
        }
    }
}

/// Stores the ends of the stable times. Wakes the tasks of all connections only for a new end,
/// because no task waits for one to be removed.
fn publish_deadlines(sender: &watch::Sender<BTreeMap<NodeId, u64>>, ends: &BTreeMap<NodeId, u64>) {
    sender.send_if_modified(|known| {
        let before = std::mem::replace(known, ends.clone());
        ends.iter().any(|(node, end)| before.get(node) != Some(end))
    });
}

/// Keeps one task running for each wanted node. Returns the nodes whose tasks it aborted.
fn sync_tasks<F: Future<Output = ()> + Send + 'static>(
    tasks: &mut NodeTasks,
    wanted: &BTreeSet<NodeId>,
    task: impl Fn(NodeId) -> F,
) -> Vec<NodeId> {
    for node in wanted {
        tasks.entry(*node).or_insert_with(|| JoinSet::from_iter([task(*node)]));
    }
    tasks.extract_if(.., |node, _| !wanted.contains(node)).map(|(node, _)| node).collect()
}

impl MonitorContext {
    /// Records a signal with the current time, and wakes the job.
    fn update(&self, write: impl FnOnce(&mut LivenessState, u64)) {
        self.state.send_modify(|state| write(state, self.clock.now()));
    }

    /// Records a signal, and wakes the job only if `write` returns `true`.
    fn update_if_changed(&self, write: impl FnOnce(&mut LivenessState, u64) -> bool) {
        self.state.send_if_modified(|state| write(state, self.clock.now()));
    }

    /// Waits until CQL is worth trying.
    async fn wait_for_cql(&self) -> &dyn Cql {
        loop {
            match self.cluster.cql() {
                Some(cql) if cql.is_worth_trying() => return cql,
                Some(_) => sleep(POLL_INTERVAL).await,
                None => pending().await,
            }
        }
    }

    /// Keeps a connection to a node's CQL port, and records when it fails.
    async fn watch_port(self, node: NodeId) {
        let (mut lost_at, mut was_reached) = (Instant::now(), false);
        loop {
            let (fault, was_open) =
                match self.wait_for_cql().await.connect(&self.locator.cql_node(node)).await {
                    Ok(connection) => (self.ping_until_closed(node, &*connection).await.kind, true),
                    Err(error) => (error.kind, false),
                };
            self.update_if_changed(|state, now| match fault {
                CqlErrorKind::Unresponsive => {
                    state.record_silence(node, Suspicion::Unresponsive, now)
                }
                CqlErrorKind::Closed => state.record_silence(node, Suspicion::Closed, now),
                _ if was_open => state.record_silence(node, Suspicion::Closed, now),
                CqlErrorKind::Unreachable => false,
                _ => state.record_refusal(node, now),
            });
            if was_open {
                lost_at = Instant::now();
            }
            was_reached |= fault != CqlErrorKind::Unreachable;
            if !was_reached {
                sleep(lost_at.elapsed().min(MAX_UNREACHED_PAUSE)).await;
            }
            // Each failed attempt is a line in sshd's log. The pause delays the detection of a
            // node's return by a hundredth of its absence.
            let min_pause =
                if fault == CqlErrorKind::Closed { POLL_INTERVAL / 5 } else { POLL_INTERVAL };
            sleep((lost_at.elapsed() / 100).clamp(min_pause, 10 * POLL_INTERVAL)).await;
        }
    }

    /// Pings until the connection ends: each second, and when the node's stable time ends.
    async fn ping_until_closed(&self, node: NodeId, connection: &dyn CqlConnection) -> CqlError {
        let mut before = 0;
        loop {
            let sent_at = self.clock.now();
            let mut ping = connection.ping();
            let answer = match timeout(PING_TIMEOUT, &mut ping).await {
                Ok(answer) => answer,
                Err(_) => {
                    self.update(|state, _| state.record_overdue(node));
                    ping.await
                }
            };
            if let Err(error) = answer {
                return error;
            }
            let is_awaited = self
                .stable_deadlines
                .borrow()
                .get(&node)
                .is_some_and(|due| (before..=sent_at).contains(due));
            self.update_if_changed(|state, _| state.record_answer(node, sent_at) || is_awaited);
            before = sent_at;
            tokio::select! {
                error = connection.closed() => return error,
                _ = timeout(POLL_INTERVAL, self.wait_for_stable_deadline(node, sent_at)) => {}
            }
        }
    }

    /// Waits for the end of the node's stable time, if that is later than the ping sent at
    /// `sent_at`.
    async fn wait_for_stable_deadline(&self, node: NodeId, sent_at: u64) {
        let mut all = self.stable_deadlines.subscribe();
        let due = all.wait_for(|all| all.get(&node) > Some(&sent_at)).await.map(|all| all[&node]);
        // The channel cannot close: this context holds a sender.
        sleep_until_ms(&*self.clock, due.unwrap_or(u64::MAX)).await;
    }

    /// Keeps a subscription to a node's events.
    async fn watch_events(self, node: NodeId) {
        let mut pause = FIRST_RETRY_PAUSE;
        loop {
            let started = Instant::now();
            // Without the subscription the rounds do the work, and they report why CQL fails.
            let _ = self.subscribe_once(node).await;
            if started.elapsed() > MAX_RETRY_PAUSE {
                pause = FIRST_RETRY_PAUSE;
            }
            sleep(pause).await;
            pause = MAX_RETRY_PAUSE.min(2 * pause);
        }
    }

    async fn subscribe_once(&self, node: NodeId) -> Result<(), CqlError> {
        let cql = self.wait_for_cql().await;
        let port = self.locator.cql_node(node);
        let connection = cql.connect(&port).await?;
        let mut subscription = connection.subscribe().await?;
        self.update(|state, now| state.record_subscription(node, Some(now)));
        let events = async {
            while let Some(pushed) = subscription.next().await {
                self.apply_event(&port.host, pushed);
            }
        };
        tokio::select! {
            () = events => {}
            () = self.poll_heartbeats(node, &*connection) => {}
        }
        self.update(|state, now| state.record_lost_events(node, &port.host, now));
        Ok(())
    }

    fn apply_event(&self, host: &str, pushed: PushedEvent) {
        let topology = self.locator.topology();
        let what = match pushed {
            PushedEvent::Changed(what) => what,
            PushedEvent::Down(id) => {
                match topology.ids().find(|it| topology.node(*it).host_id.as_ref() == Some(&id)) {
                    Some(node) => {
                        return self.update(|state, now| state.record_down_event(node, now));
                    }
                    None => format!("{id} is down"),
                }
            }
        };
        self.update(|state, now| state.alarm(format!("{host} reports that {what}"), now));
    }

    /// Reads heartbeats for ever, if the reporter provides them.
    async fn poll_heartbeats(&self, reporter: NodeId, connection: &dyn CqlConnection) {
        loop {
            let sent_at = self.clock.now();
            let heartbeats = match connection.heartbeats().await {
                Ok(heartbeats) => heartbeats,
                Err(error) if error.kind == CqlErrorKind::Unsupported => pending().await,
                Err(_) => {
                    sleep(MAX_RETRY_PAUSE).await;
                    continue;
                }
            };
            let topology = self.locator.topology();
            // A partitioned node still sees its own heartbeat.
            let others = topology.ids().filter(|id| *id != reporter);
            let beats = others
                .filter_map(|id| Some((id, *heartbeats.get(topology.node(id).host_id.as_ref()?)?)));
            self.update_if_changed(|state, _| {
                beats.fold(false, |changed, (id, beat)| {
                    state.record_heartbeat(id, beat, sent_at) | changed
                })
            });
            sleep(POLL_INTERVAL * (1 + topology.nodes.len() / NODES_PER_EXTRA_SECOND) as u32).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_deadlines_wake_the_connections() {
        let (sender, mut receiver) = watch::channel(BTreeMap::new());
        for (ends, wakes) in [
            (BTreeMap::from([(NodeId(0), 5), (NodeId(1), 5)]), true),
            (BTreeMap::from([(NodeId(1), 5)]), false),
            (BTreeMap::from([(NodeId(1), 9)]), true),
        ] {
            publish_deadlines(&sender, &ends);
            let published = receiver.borrow_and_update();
            assert_eq!((&*published, published.has_changed()), (&ends, wakes));
        }
    }
}
