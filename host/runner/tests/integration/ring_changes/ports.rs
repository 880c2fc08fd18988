//! One process of quorate, and its ports to the world. Every machine can be reached: lost and late
//! actions are the subject of `crashes`.
use super::{ring::State, world::World};
use crate::fake::{Append, FakeClock, StoreFaults, fault};
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionListener, BootId, BoxFuture, Clock, Cluster, ClusterError,
    ClusterErrorKind, CommandLine, DiscoveredTopology, Exit, Gauge, JobId, NodeHost, Nonce,
    OwnState, PastAction, Program, Query, QueryOutput, ReadyNode, ReplicationOverrides,
    SchemaReport, StoreError, Transport, TransportError, TransportErrorKind,
};
use quorate_ring::{Address, ClusterName, RingMember, parse::NetStats};
use std::{
    future::{pending, ready},
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::{sync::Notify, time::sleep};

type Reply<'a, T> = BoxFuture<'a, Result<T, TransportError>>;
type Answer<'a, T> = BoxFuture<'a, Result<T, ClusterError>>;

const LATENCY: Duration = Duration::from_millis(200);

pub struct Process {
    pub world: Arc<Mutex<World>>,
    pub clock: Arc<FakeClock>,
    /// The index of the journal record at which the process crashes, before or after writing it.
    pub crash_at: Option<usize>,
    pub crashed: Notify,
}

fn node_index(host: &NodeHost) -> usize {
    host.host.rsplit('.').next().unwrap().parse().unwrap()
}

impl Process {
    /// Advances the world to this process's time, and returns it locked.
    pub fn world(&self) -> MutexGuard<'_, World> {
        let mut world = self.world.lock().unwrap();
        world.advance(self.clock.now());
        world
    }

    fn ask<'a, T: 'a>(
        &'a self,
        host: &'a NodeHost,
        answer: fn(&World, usize) -> T,
    ) -> Answer<'a, T> {
        Box::pin(async move {
            sleep(LATENCY).await;
            let (world, node) = (self.world(), node_index(host));
            if world.ring.running.contains(&node) {
                return Ok(answer(&world, node));
            }
            let (message, hint) = ("connection refused".into(), String::new());
            Err(ClusterError { kind: ClusterErrorKind::Stopped, message, hint })
        })
    }

    async fn crash_if_due(&self, append: &Append<'_>) {
        if self.crash_at.is_some_and(|at| at < append.index + append.records.len()) {
            self.crashed.notify_one();
            pending().await
        }
    }
}

impl StoreFaults for Arc<Process> {
    async fn before(&self, append: &Append<'_>) -> Result<(), StoreError> {
        if self.world().rng.one_in(2) {
            self.crash_if_due(append).await;
        }
        Ok(())
    }

    async fn after(&self, append: &Append<'_>) {
        self.crash_if_due(append).await;
    }
}

struct Shell<'a>(&'a Process, usize, BootId);

impl ReadyNode for Shell<'_> {
    fn boot(&self) -> &BootId {
        &self.2
    }

    fn run_action<'a>(
        self: Box<Self>,
        action: &'a Action,
        _: &'a dyn ActionListener,
    ) -> Reply<'a, ActionEnd>
    where
        Self: 'a,
    {
        Box::pin(async move {
            let (Program::Argv(words) | Program::Script { args: words, .. }) = &action.program;
            let status = self.0.world().run_action(self.1, &words[0]);
            assert_eq!(self.0.world().exits.insert(action.id.to_string(), status), None);
            sleep(LATENCY).await;
            Ok(ActionEnd::Exited(Exit::Code(status)))
        })
    }
}

impl Transport for Process {
    fn query<'a>(&'a self, _: &'a NodeHost, query: Query) -> Reply<'a, QueryOutput> {
        assert!(query.argv[2].contains("process end"), "{query:?}");
        let exit = quorate_ports::Exit::Code(0);
        Box::pin(async move { Ok(QueryOutput { exit, stdout: Vec::new(), stderr: Vec::new() }) })
    }

    fn prepare_action<'a>(&'a self, host: &'a NodeHost) -> Reply<'a, Box<dyn ReadyNode + 'a>> {
        Box::pin(async move {
            sleep(LATENCY).await;
            Ok(Box::new(Shell(self, node_index(host), BootId("1".into()))) as Box<dyn ReadyNode>)
        })
    }

    fn reattach<'a>(
        &'a self,
        _: &'a NodeHost,
        past: &'a PastAction,
        _: &'a dyn ActionListener,
    ) -> Reply<'a, ActionEnd> {
        Box::pin(ready(match self.world().exits.get(&past.id.to_string()) {
            Some(status) => Ok(ActionEnd::Exited(Exit::Code(*status))),
            None => Err(fault(TransportErrorKind::Unreachable, "it had not begun")),
        }))
    }

    fn kill_action<'a>(&'a self, _: &'a NodeHost, _: &'a PastAction) -> Reply<'a, ()> {
        Box::pin(ready(Ok(())))
    }

    fn remove_action<'a>(&'a self, _: &'a NodeHost, _: &'a ActionId) -> Reply<'a, ()> {
        Box::pin(ready(Ok(())))
    }

    fn remove_job<'a>(
        &'a self,
        _: &'a NodeHost,
        job: &'a JobId,
        _: Option<Nonce>,
    ) -> Reply<'a, ()> {
        panic!("{job} is cleaned up")
    }
}

impl Cluster for Process {
    fn read_topology<'a>(
        &'a self,
        host: &'a NodeHost,
        _: &'a ReplicationOverrides,
    ) -> Answer<'a, DiscoveredTopology> {
        self.ask(host, |world, node| {
            let topology = world.seen_by(node).topology();
            DiscoveredTopology { topology, notes: Vec::new(), from_tables: false }
        })
    }

    fn ring_members<'a>(&'a self, host: &'a NodeHost) -> Answer<'a, Vec<RingMember>> {
        self.ask(host, |world, node| {
            let mut ring = world.seen_by(node).clone();
            // Every node shows itself as up, even while it replaces itself.
            ring.running.insert(node);
            if ring.states[node] == State::Hibernating {
                ring.states[node] = State::Normal;
            }
            ring.status_rows()
        })
    }

    fn own_state<'a>(&'a self, host: &'a NodeHost) -> Answer<'a, OwnState> {
        self.ask(host, |world, node| OwnState {
            host_id: world.ring.fixture.nodes[node].host_id.clone().unwrap(),
            serving: matches!(world.ring.states[node], State::Normal | State::Leaving),
            generation: 1,
            tokens: Vec::new(),
            cluster: None,
        })
    }

    fn schema_versions<'a>(&'a self, host: &'a NodeHost) -> Answer<'a, SchemaReport> {
        self.ask(host, |world, node| {
            let ring = world.seen_by(node);
            let live = ring.running.iter().map(|node| ring.fixture.nodes[*node].address);
            let versions = [(ring.fixture.schema_version.clone(), live.collect())].into();
            SchemaReport { versions, ..SchemaReport::default() }
        })
    }

    fn loads<'a>(
        &'a self,
        _: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<(Address, u64)>, ClusterError>> {
        unreachable!("a running job reads no loads")
    }

    fn net_stats<'a>(&'a self, host: &'a NodeHost) -> Answer<'a, NetStats> {
        self.ask(host, |world, node| {
            let mode = match world.ring.states[node] {
                State::Outside | State::Announced => "STARTING",
                State::Joining | State::Hibernating => "JOINING",
                State::Normal => "NORMAL",
                State::Leaving => "LEAVING",
                State::Left => "DECOMMISSIONED",
            };
            NetStats { mode: mode.into(), streams: Vec::new() }
        })
    }

    fn streams<'a>(&'a self, host: &'a NodeHost) -> Answer<'a, Vec<String>> {
        self.ask(host, |_, _| Vec::new())
    }

    fn cluster_name<'a>(&'a self, host: &'a NodeHost) -> Answer<'a, ClusterName> {
        self.ask(host, |_, _| ClusterName::new("test"))
    }

    fn version<'a>(&'a self, host: &'a NodeHost) -> Answer<'a, String> {
        self.ask(host, |_, _| "5.0.4".into())
    }

    fn metadata_members<'a>(&'a self, _: &'a NodeHost) -> Answer<'a, Vec<Address>> {
        panic!("the cluster has no metadata service")
    }

    fn measure<'a>(&'a self, _: &'a NodeHost, gauge: Gauge) -> Answer<'a, u64> {
        panic!("no gate limits {gauge:?}")
    }

    fn program(&self) -> &str {
        "nodetool"
    }

    fn runs_locally(&self) -> bool {
        false
    }

    fn nodetool_command(&self, _: &str, args: &[String]) -> CommandLine {
        CommandLine { argv: args.to_vec(), private_files: Vec::new() }
    }
}
