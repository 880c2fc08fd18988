//! A process, and the ports through which it reaches the simulated machines.
//!
//! The scripted nodes of `fake` end each action as a test has set, and answer with nodetool's text.
//! Here an action is a message that may be lost or late, and the machine keeps its claim across
//! processes. This lets the simulation detect an action that runs twice.
use super::world::{ActionClaim, ActionInTransit, World, WorldEvent};
use crate::fake::FakeClock;
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionListener, BootId, BoxFuture, Clock, Cluster, ClusterError,
    ClusterErrorKind, CommandLine, DiscoveredTopology, Exit, Fence, Gauge, JobId, Lease,
    LeaseHolder, LeaseIdentity, LeaseResponse, Leases, NodeHost, Nonce, OutputStream, OwnState,
    PastAction, Program, Query, QueryOutput, ReadyNode, ReplicationOverrides, RunningAction,
    SchemaReport, SharedDir, Transport, TransportError, TransportErrorKind,
};
use quorate_ring::{Address, ClusterName, NodeStatus, RingMember, Topology, parse::NetStats};
use std::{
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::{sync::Notify, time::sleep};

/// The moment at which a process crashes, relative to a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashPoint {
    /// Before the record is on disk.
    Before,
    /// The record is on disk, and nothing has followed from it.
    Unacknowledged,
    /// Shortly after the record is on disk.
    After,
    /// The process is suspended, and resumes after another has taken over the job.
    Sleeps,
}

/// The state of one simulated process.
pub struct Process {
    pub world: Arc<Mutex<World>>,
    pub topology: Arc<Topology>,
    /// The key of each node of the topology.
    pub keys: Vec<String>,
    pub clock: Arc<FakeClock>,
    pub epoch: u64,
    /// The record of the journal at which the process crashes.
    pub crash: Option<(usize, CrashPoint)>,
    pub crashed: Notify,
}

impl Process {
    fn now(&self) -> u64 {
        self.clock.now()
    }

    /// Advances the world to this process's time, and returns it locked.
    pub fn world(&self) -> MutexGuard<'_, World> {
        let mut world = self.world.lock().unwrap();
        world.advance(self.now());
        world
    }

    fn node_index(&self, node: &NodeHost) -> usize {
        self.keys.iter().position(|key| *key == node.key.0).unwrap()
    }

    /// Connects to a machine and returns its index. Fails while the machine is unreachable.
    async fn connect(&self, target: &NodeHost) -> Result<usize, TransportError> {
        sleep(Duration::from_millis(20)).await;
        let node = self.node_index(target);
        let (now, dark_until) = (self.now(), self.world().machines[node].unreachable_until);
        if dark_until <= now {
            return Ok(node);
        }
        sleep(Duration::from_secs(5)).await;
        Err(fault("no route to host"))
    }

    /// Follows an action to its end. Returns `None` if the action stays unclaimed for a while.
    async fn follow_action(
        &self,
        node: usize,
        past: &PastAction,
        watch: &dyn ActionListener,
    ) -> Option<Result<ActionEnd, TransportError>> {
        let (id, began) = (past.id.to_string(), self.now());
        let (mut half, mut quiet_ms) = (false, 0_u64);
        loop {
            // Poll every 100 ms, but skip the polls that would find nothing new.
            let pause_ms = std::mem::take(&mut quiet_ms).clamp(1, 5_000).next_multiple_of(100);
            sleep(Duration::from_millis(pause_ms)).await;
            let mut progress = None;
            {
                let world = self.world();
                let machine = &world.machines[node];
                if machine.unreachable_until > world.now {
                    quiet_ms = machine.unreachable_until - world.now;
                    continue;
                }
                match machine.claims.get(&id) {
                    Some(ActionClaim::Unstarted) => return Some(Err(fault("it had not begun"))),
                    Some(ActionClaim::For(digest)) => assert_eq!(*digest, past.digest, "{id}"),
                    None if boot(machine.boot) != past.boot => return Some(Ok(lost("restarted"))),
                    None if past.claimed => panic!("{id} was claimed"),
                    None if world.now > began + 3_000 => return None,
                    None => continue,
                }
                watch.on_claimed();
                let run = &machine.runs[&id];
                let ended = run.ended && !run.forgotten;
                if !ended && (run.killed || run.forgotten) {
                    return Some(Ok(lost("its supervisor is gone")));
                }
                // The first half of the output arrives before the action ends.
                if !half || ended {
                    progress = Some((half, ended));
                } else {
                    quiet_ms = world.quiet_ms();
                }
            }
            if let Some((had_half, ended)) = progress {
                let text = format!("{id}\n");
                let (first, rest) = text.split_at(text.len() / 2);
                if !had_half && watch.on_output(OutputStream::Stdout, first.as_bytes()).is_ok() {
                    half = true;
                }
                if half && ended && watch.on_output(OutputStream::Stdout, rest.as_bytes()).is_ok() {
                    return Some(Ok(ActionEnd::Exited(Exit::Code(0))));
                }
            }
        }
    }
}

fn boot(number: u32) -> BootId {
    BootId(number.to_string())
}

fn lost(why: &str) -> ActionEnd {
    ActionEnd::Lost(why.into())
}

fn fault(message: &str) -> TransportError {
    let (host, hint) = (String::new(), String::new());
    TransportError { host, kind: TransportErrorKind::Unreachable, message: message.into(), hint }
}

pub struct FakePorts(pub Arc<Process>);

struct FakeReadyNode<'a> {
    process: &'a Process,
    node: usize,
    boot: BootId,
}

impl ReadyNode for FakeReadyNode<'_> {
    fn boot(&self) -> &BootId {
        &self.boot
    }

    fn run_action<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>
    where
        Self: 'a,
    {
        Box::pin(async move {
            let Self { process, node, boot } = *self;
            let Program::Argv(words) = &action.program else { panic!("{:?}", action.program) };
            let past = PastAction {
                id: action.id.clone(),
                digest: action.digest.clone(),
                boot,
                output_lengths: [0; 2],
                claimed: false,
                close: None,
            };
            loop {
                {
                    let mut world = process.world();
                    if world.epoch == process.epoch {
                        world.check_send(node, &words[0]);
                    }
                    let parcel = ActionInTransit {
                        id: action.id.to_string(),
                        digest: action.digest.clone(),
                        words: words.clone(),
                        boot: past.boot.0.parse().unwrap(),
                    };
                    // Some actions never arrive, and some arrive long after the runner has given up
                    // on them.
                    let after = match world.chance.below(20) {
                        0 => None,
                        1 => Some(world.chance.below(300_000)),
                        _ => Some(world.chance.below(200)),
                    };
                    if let Some(after) = after {
                        world.schedule(after, WorldEvent::Arrives(node, parcel));
                    }
                }
                if let Some(end) = process.follow_action(node, &past, watch).await {
                    return end;
                }
                if !watch.may_deliver() {
                    let claims = &mut process.world().machines[node].claims;
                    if *claims.entry(past.id.to_string()).or_insert(ActionClaim::Unstarted)
                        == ActionClaim::Unstarted
                    {
                        return Err(fault("it had not begun"));
                    }
                }
            }
        })
    }
}

impl Transport for FakePorts {
    fn query<'a>(
        &'a self,
        _: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<QueryOutput, TransportError>> {
        assert!(query.argv[2].contains("process end"), "{query:?}");
        let exit = quorate_ports::Exit::Code(0);
        Box::pin(async move { Ok(QueryOutput { exit, stdout: Vec::new(), stderr: Vec::new() }) })
    }

    fn prepare_action<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(async move {
            let node = self.0.connect(target).await?;
            let boot = boot(self.0.world().machines[node].boot);
            let waiting: Box<dyn ReadyNode + 'a> =
                Box::new(FakeReadyNode { process: &self.0, node, boot });
            Ok(waiting)
        })
    }

    fn reattach<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
        watch: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(async move {
            loop {
                let Ok(node) = self.0.connect(target).await else { continue };
                {
                    let mut world = self.0.world();
                    let machine = &mut world.machines[node];
                    let id = past.id.to_string();
                    if boot(machine.boot) == past.boot {
                        machine.claims.entry(id).or_insert(ActionClaim::Unstarted);
                    }
                }
                if let Some(end) = self.0.follow_action(node, past, watch).await {
                    return end;
                }
            }
        })
    }

    fn kill_action<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            let node = self.0.connect(target).await?;
            let mut world = self.0.world();
            let machine = &mut world.machines[node];
            let id = past.id.to_string();
            machine.claims.entry(id.clone()).or_insert(ActionClaim::Unstarted);
            if let Some(run) = machine.runs.get_mut(&id) {
                run.killed |= !run.ended;
            }
            Ok(())
        })
    }

    fn remove_action<'a>(
        &'a self,
        target: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            let node = self.0.connect(target).await?;
            if let Some(run) = self.0.world().machines[node].runs.get_mut(&id.to_string()) {
                run.forgotten = true;
            }
            Ok(())
        })
    }

    fn remove_job<'a>(
        &'a self,
        _: &'a NodeHost,
        job: &'a JobId,
        _: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        panic!("{job} is cleaned up")
    }
}

impl Cluster for FakePorts {
    fn read_topology<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a ReplicationOverrides,
    ) -> BoxFuture<'a, Result<DiscoveredTopology, ClusterError>> {
        let topology = (*self.0.topology).clone();
        Box::pin(async {
            Ok(DiscoveredTopology { topology, notes: Vec::new(), from_tables: false })
        })
    }

    fn ring_members<'a>(
        &'a self,
        observer: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<RingMember>, ClusterError>> {
        Box::pin(async move {
            self.query_node(observer).await?;
            let mut world = self.0.world();
            // Gossip may be wrong about one node.
            let wrong = world.chance.one_in(50).then(|| world.chance.below(6) as usize);
            let members = self.0.topology.nodes.iter().enumerate().map(|(index, node)| {
                let down = world.machines[index].down.is_some() || wrong == Some(index);
                let status = if down { NodeStatus::DOWN_NORMAL } else { NodeStatus::UP_NORMAL };
                RingMember {
                    status,
                    address: node.address,
                    host_id: node.host_id.clone(),
                    data_center: node.data_center.clone(),
                    rack: node.rack.clone(),
                    token_count: Some(8),
                    token: None,
                }
            });
            Ok(members.collect())
        })
    }

    fn own_state<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<OwnState, ClusterError>> {
        Box::pin(async move {
            let index = self.query_node(node).await?;
            let host_id = self.0.topology.nodes[index].host_id.clone().unwrap();
            let generation = self.0.world().machines[index].generation;
            Ok(OwnState { host_id, serving: true, generation, tokens: Vec::new(), cluster: None })
        })
    }

    fn cluster_name<'a>(
        &'a self,
        _: &'a NodeHost,
    ) -> BoxFuture<'a, Result<ClusterName, ClusterError>> {
        panic!("random host ids need no cluster name")
    }

    fn metadata_members<'a>(
        &'a self,
        _: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<Address>, ClusterError>> {
        panic!("the cluster has no metadata service")
    }

    fn streams<'a>(&'a self, _: &'a NodeHost) -> BoxFuture<'a, Result<Vec<String>, ClusterError>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn schema_versions<'a>(
        &'a self,
        teller: &'a NodeHost,
    ) -> BoxFuture<'a, Result<SchemaReport, ClusterError>> {
        Box::pin(async move {
            self.query_node(teller).await?;
            let world = self.0.world();
            let up = self.0.topology.nodes.iter().zip(&world.machines);
            let up = up.filter(|(_, machine)| machine.down.is_none());
            let addresses = up.map(|(node, _)| node.address).collect();
            Ok(SchemaReport {
                versions: [("v1".into(), addresses)].into(),
                ..SchemaReport::default()
            })
        })
    }

    fn measure<'a>(
        &'a self,
        _: &'a NodeHost,
        gauge: Gauge,
    ) -> BoxFuture<'a, Result<u64, ClusterError>> {
        panic!("no gate limits {gauge:?}")
    }

    fn loads<'a>(
        &'a self,
        _: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<(Address, u64)>, ClusterError>> {
        unreachable!("a running job reads no loads")
    }

    fn net_stats<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<NetStats, ClusterError>> {
        Box::pin(async move {
            self.query_node(node)
                .await
                .map(|_| NetStats { mode: "NORMAL".into(), streams: Vec::new() })
        })
    }

    fn version<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>> {
        Box::pin(async move { self.query_node(node).await.map(|_| "5.0.4".into()) })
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

impl FakePorts {
    /// Queries a node and returns its index. Fails with `Stopped` if its Cassandra is down. Some
    /// queries hang, and then fail.
    async fn query_node(&self, node: &NodeHost) -> Result<usize, ClusterError> {
        let error = |kind, message: &str| ClusterError {
            kind,
            message: message.into(),
            hint: String::new(),
        };
        let reached = self.0.connect(node).await;
        let index = reached.map_err(|e| error(ClusterErrorKind::Unreachable, &e.message))?;
        sleep(Duration::from_millis(300)).await;
        let hangs = self.0.world().chance.one_in(200);
        if hangs {
            sleep(Duration::from_secs(60)).await;
            return Err(error(ClusterErrorKind::Failed, "no answer"));
        }
        match self.0.world().machines[index].down {
            None => Ok(index),
            Some(_) => Err(error(ClusterErrorKind::Stopped, "connection refused")),
        }
    }
}

/// The job needs no lease here: it only looks for actions of other jobs.
impl Leases for FakePorts {
    fn marks<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a SharedDir,
        new: Option<&'a quorate_ports::MarkEntry>,
    ) -> BoxFuture<'a, Result<Vec<quorate_ports::MarkEntry>, TransportError>> {
        assert_eq!(new, None, "these jobs begin no maintenance");
        Box::pin(async { Ok(Vec::new()) })
    }

    fn acquire<'a>(
        &'a self,
        _: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<LeaseResponse, TransportError>> {
        panic!("{lease:?} is asked for")
    }

    fn release<'a>(
        &'a self,
        _: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        panic!("{lease:?} is given back")
    }

    fn holders<'a>(
        &'a self,
        _: &'a NodeHost,
        index: &'a SharedDir,
    ) -> BoxFuture<'a, Result<Vec<LeaseIdentity>, TransportError>> {
        panic!("leases are looked for in {index:?}")
    }

    fn running_actions<'a>(
        &'a self,
        target: &'a NodeHost,
        _: &'a SharedDir,
        _: &'a [String],
        _: bool,
    ) -> BoxFuture<'a, Result<quorate_ports::KnownWork, TransportError>> {
        Box::pin(async move {
            let node = self.0.connect(target).await?;
            let (owner, host, command) = ("ben".into(), "laptop".into(), "run".into());
            let holder = LeaseHolder { job: JobId("other".into()), owner, host, command, since: 0 };
            let identity = LeaseIdentity {
                holder,
                nonce: Nonce(2),
                run: 0,
                preempted: None,
                reservation: None,
            };
            let runs = self.0.world().machines[node].is_occupied;
            let actions = runs.then_some(RunningAction { identity, pid: 7 }).into_iter().collect();
            Ok(quorate_ports::KnownWork { actions, ..Default::default() })
        })
    }

    fn remove_fence<'a>(
        &'a self,
        _: &'a NodeHost,
        fence: &'a Fence,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        panic!("{fence:?} is left")
    }
}
