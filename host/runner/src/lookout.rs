//! The lookout: connections that are held to CQL ports, pushed events, and heartbeats. What it sees
//! it writes into [`Signs`]; what follows from them the job decides.
use crate::{clock_wait::until, whereabouts::Whereabouts};
use quorate_ports::{Clock, Cluster, Cql, CqlConnection, CqlError, CqlFault, Pushed};
use quorate_ring::NodeId;
use quorate_schedule::{LookoutRequest, Signs, Suspicion};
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

/// Between two pings, and two readings of heartbeats in a small cluster.
const SECOND: Duration = Duration::from_secs(1);

/// A node whose answer takes so long counts as out until the answer comes.
const OVERDUE: Duration = Duration::from_secs(2);

/// A node builds a row for every node to tell heartbeats: so many nodes add a second of pause.
const NODES_A_SECOND: usize = 200;

/// A subscription that failed is tried again after so long, and then ever later: each break makes
/// a round old, and some round has to fit in between.
const AGAIN: Duration = Duration::from_secs(2);
const LATEST: Duration = Duration::from_secs(60);

/// A machine that was never reached is left alone ever longer, up to this: a neighbour that is no
/// target may refuse this login, and ban who keeps trying.
const LEFT_ALONE: Duration = Duration::from_secs(300);

/// The tasks that look, by node. A task ends when it is dropped.
type Tasks = BTreeMap<NodeId, JoinSet<()>>;

pub(crate) struct Lookout {
    post: Post,
    holding: Tasks,
    listening: Tasks,
    /// Changed by signs that can't wait.
    pub(crate) signs: watch::Receiver<Signs>,
}

/// What each task of the lookout has.
#[derive(Clone)]
struct Post {
    cluster: Arc<dyn Cluster>,
    whereabouts: Arc<Whereabouts>,
    clock: Arc<dyn Clock>,
    signs: watch::Sender<Signs>,
    /// When stable times end.
    due: watch::Sender<BTreeMap<NodeId, u64>>,
}

impl Lookout {
    pub(crate) fn new(
        cluster: Arc<dyn Cluster>,
        whereabouts: Arc<Whereabouts>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let (sender, signs) = watch::channel(Signs::default());
        let post =
            Post { cluster, whereabouts, clock, signs: sender, due: watch::Sender::default() };
        Self { post, holding: Tasks::new(), listening: Tasks::new(), signs }
    }

    /// Looks there from now on, and nowhere else.
    pub(crate) fn follow(&mut self, request: &LookoutRequest) {
        let post = &self.post;
        post.due.send_replace(request.due.clone());
        for node in keep(&mut self.holding, &request.held, |node| post.clone().hold(node)) {
            post.note(|signs, _| signs.let_go(node));
        }
        for node in keep(&mut self.listening, &request.reporters, |node| post.clone().listen(node))
        {
            post.note(|signs, _| signs.subscribed(node, None));
        }
    }
}

/// Has a task run for each wanted node. Gives the nodes whose tasks it ended.
fn keep<F: Future<Output = ()> + Send + 'static>(
    tasks: &mut Tasks,
    wanted: &BTreeSet<NodeId>,
    task: impl Fn(NodeId) -> F,
) -> Vec<NodeId> {
    for node in wanted {
        tasks.entry(*node).or_insert_with(|| JoinSet::from_iter([task(*node)]));
    }
    tasks.extract_if(.., |node, _| !wanted.contains(node)).map(|(node, _)| node).collect()
}

impl Post {
    /// Writes a sign down, with the time, and wakes the job.
    fn note(&self, write: impl FnOnce(&mut Signs, u64)) {
        self.signs.send_modify(|signs| write(signs, self.clock.now()));
    }

    /// The same, but the job is woken only where `write` says so.
    fn note_news(&self, write: impl FnOnce(&mut Signs, u64) -> bool) {
        self.signs.send_if_modified(|signs| write(signs, self.clock.now()));
    }

    /// Waits until CQL is worth trying.
    async fn cql(&self) -> &dyn Cql {
        loop {
            match self.cluster.cql() {
                Some(cql) if cql.is_promising() => return cql,
                Some(_) => sleep(SECOND).await,
                None => pending().await,
            }
        }
    }

    /// Keeps a connection to a node's port.
    async fn hold(self, node: NodeId) {
        let (mut lost, mut was_reached) = (Instant::now(), false);
        loop {
            let (fault, was_open) =
                match self.cql().await.connect(&self.whereabouts.port_of(node)).await {
                    Ok(connection) => (self.ping(node, &*connection).await.fault, true),
                    Err(error) => (error.fault, false),
                };
            self.note_news(|signs, now| match fault {
                CqlFault::Mute => signs.silent(node, Suspicion::Mute, now),
                CqlFault::Closed => signs.silent(node, Suspicion::Closed, now),
                _ if was_open => signs.silent(node, Suspicion::Closed, now),
                CqlFault::Unreached => false,
                _ => signs.refused(node, now),
            });
            if was_open {
                lost = Instant::now();
            }
            was_reached |= fault != CqlFault::Unreached;
            if !was_reached {
                sleep(lost.elapsed().min(LEFT_ALONE)).await;
            }
            // Each attempt in vain is a line in sshd's log. The pause delays the news of a node's
            // return by a fortieth of its absence.
            let least = if fault == CqlFault::Closed { SECOND / 5 } else { SECOND };
            sleep((lost.elapsed() / 40).clamp(least, 10 * SECOND)).await;
        }
    }

    /// Pings until the connection ends: each second, and when the node's stable time ends.
    async fn ping(&self, node: NodeId, connection: &dyn CqlConnection) -> CqlError {
        let mut before = 0;
        loop {
            let asked = self.clock.now();
            let mut ping = connection.ping();
            let answer = match timeout(OVERDUE, &mut ping).await {
                Ok(answer) => answer,
                Err(_) => {
                    self.note(|signs, _| signs.overdue(node));
                    ping.await
                }
            };
            if let Err(error) = answer {
                return error;
            }
            let is_awaited =
                self.due.borrow().get(&node).is_some_and(|due| (before..=asked).contains(due));
            self.note_news(|signs, _| signs.answered(node, asked) || is_awaited);
            before = asked;
            tokio::select! {
                error = connection.ended() => return error,
                _ = timeout(SECOND, self.is_due(node, asked)) => {}
            }
        }
    }

    /// Waits for the end of a stable time that lies behind the ping that was `asked` then.
    async fn is_due(&self, node: NodeId, asked: u64) {
        let mut all = self.due.subscribe();
        let due = all.wait_for(|all| all.get(&node) > Some(&asked)).await.map(|all| all[&node]);
        // This post has a sender itself.
        until(&*self.clock, due.unwrap_or(u64::MAX)).await;
    }

    /// Keeps a subscription to a node's events.
    async fn listen(self, node: NodeId) {
        let mut pause = AGAIN;
        loop {
            let began = Instant::now();
            // Without the subscription rounds do the work, and they tell what keeps CQL.
            let _ = self.listen_once(node).await;
            if began.elapsed() > LATEST {
                pause = AGAIN;
            }
            sleep(pause).await;
            pause = LATEST.min(2 * pause);
        }
    }

    async fn listen_once(&self, node: NodeId) -> Result<(), CqlError> {
        let cql = self.cql().await;
        let port = self.whereabouts.port_of(node);
        let connection = cql.connect(&port).await?;
        let mut subscription = connection.subscribe().await?;
        self.note(|signs, now| signs.subscribed(node, Some(now)));
        let events = async {
            while let Some(pushed) = subscription.next().await {
                self.pushed(&port.host, pushed);
            }
        };
        tokio::select! {
            () = events => {}
            () = self.heartbeats(node, &*connection) => {}
        }
        self.note(|signs, now| signs.lost_events(node, &port.host, now));
        Ok(())
    }

    fn pushed(&self, host: &str, pushed: Pushed) {
        let topology = self.whereabouts.topology();
        let what = match pushed {
            Pushed::Changed(what) => what,
            Pushed::Down(id) => {
                match topology.ids().find(|it| topology.node(*it).host_id.as_ref() == Some(&id)) {
                    Some(node) => return self.note(|signs, now| signs.reported_down(node, now)),
                    None => format!("{id} is down"),
                }
            }
        };
        self.note(|signs, now| signs.alarm(format!("{host} reports that {what}"), now));
    }

    /// Reads heartbeats for ever, where the reporter tells them.
    async fn heartbeats(&self, reporter: NodeId, connection: &dyn CqlConnection) {
        loop {
            let asked = self.clock.now();
            let told = match connection.heartbeats().await {
                Ok(told) => told,
                Err(error) if error.fault == CqlFault::Untold => pending().await,
                Err(_) => {
                    sleep(LATEST).await;
                    continue;
                }
            };
            let topology = self.whereabouts.topology();
            // A node that is cut off still hears itself.
            let others = topology.ids().filter(|id| *id != reporter);
            let beats =
                others.filter_map(|id| Some((id, *told.get(topology.node(id).host_id.as_ref()?)?)));
            self.note_news(|signs, _| {
                beats.fold(false, |news, (id, beat)| signs.heartbeat(id, beat, asked) | news)
            });
            sleep(SECOND * (1 + topology.nodes.len() / NODES_A_SECOND) as u32).await;
        }
    }
}
