//! The ports of one process: it may be gone at any moment, and with it whatever it waited for.
use super::world::{Claim, Event, Parcel, World};
use quorate_journal::Stamped;
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionWatch, Answer, Boot, BoxFuture, Clock, Cluster,
    ClusterError, ClusterFault, ClusterMap, CommandLine, Control, Exit, FaultKind, Gauge,
    GivenReplications, Instructed, JobId, NodeHost, NodeKey, NodeOutput, Nonce, Outputs,
    OutputsError, OwnState, PastAction, Program, Query, ReadyNode, SchemaTold, Store, StoreError,
    Stream, Transport, TransportError,
};
use quorate_ports::{
    Fence, Holder, Lease, LeaseAnswer, Leases, RunningAction, SharedPlace, Tenant,
};
use quorate_ring::{Member, NodeStatus, Topology};
use std::{
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

/// How a process is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crash {
    /// Before the record was on disk.
    Before,
    /// The record is on disk, and nothing has followed from it.
    Unacknowledged,
    /// A moment later.
    After,
    /// It sleeps, and wakes when another has the job.
    Sleeps,
}

/// What a process is and has.
pub struct Process {
    pub world: Arc<Mutex<World>>,
    pub topology: Arc<Topology>,
    /// The world's time when it began, or woke.
    pub base: Mutex<(u64, Instant)>,
    pub epoch: u64,
    /// It is gone at this record of the journal.
    pub crash: Option<(usize, Crash)>,
    pub gone: Notify,
}

impl Process {
    fn now(&self) -> u64 {
        let (base, began) = *self.base.lock().unwrap();
        base + began.elapsed().as_millis() as u64
    }

    /// The world as it is now.
    pub fn world(&self) -> MutexGuard<'_, World> {
        let mut world = self.world.lock().unwrap();
        world.advance(self.now());
        world
    }

    fn place(&self, node: &NodeHost) -> usize {
        let is = |place: &usize| self.topology.nodes[*place].address.to_string() == node.key.0;
        (0..self.topology.nodes.len()).find(is).unwrap()
    }

    /// Connects; a machine that is dark isn't reached.
    async fn connects(&self, target: &NodeHost) -> Result<usize, TransportError> {
        sleep(Duration::from_millis(20)).await;
        let node = self.place(target);
        let (now, dark_until) = (self.now(), self.world().machines[node].dark_until);
        if dark_until <= now {
            return Ok(node);
        }
        sleep(Duration::from_secs(5)).await;
        Err(fault("no route to host"))
    }

    /// Follows an action to its end. None: nobody has claimed it for a while.
    async fn follows(
        &self,
        node: usize,
        past: &PastAction,
        watch: &dyn ActionWatch,
    ) -> Option<Result<ActionEnd, TransportError>> {
        let (id, began) = (past.id.to_string(), self.now());
        let mut half = false;
        loop {
            sleep(Duration::from_millis(100)).await;
            let mut told = None;
            {
                let world = self.world();
                let machine = &world.machines[node];
                if machine.dark_until > world.now {
                    continue;
                }
                match machine.claims.get(&id) {
                    Some(Claim::Unstarted) => return Some(Err(fault("it had not begun"))),
                    Some(Claim::For(digest)) => assert_eq!(*digest, past.digest, "{id}"),
                    None if boot(machine.boot) != past.boot => return Some(Ok(lost("restarted"))),
                    None if past.claimed => panic!("{id} was claimed"),
                    None if world.now > began + 3_000 => return None,
                    None => continue,
                }
                watch.claimed();
                let run = &machine.runs[&id];
                let ended = run.ended && !run.forgotten;
                if !ended && (run.killed || run.forgotten) {
                    return Some(Ok(lost("its supervisor is gone")));
                }
                // One half of what it prints comes early.
                if !half || ended {
                    told = Some((half, ended));
                }
            }
            if let Some((had_half, ended)) = told {
                let text = format!("{id}\n");
                let (first, rest) = text.split_at(text.len() / 2);
                if !had_half && watch.output(Stream::Stdout, first.as_bytes()).is_ok() {
                    half = true;
                }
                if half && ended && watch.output(Stream::Stdout, rest.as_bytes()).is_ok() {
                    return Some(Ok(ActionEnd::Exited(Exit::Code(0))));
                }
            }
        }
    }
}

fn boot(number: u32) -> Boot {
    Boot(number.to_string())
}

fn lost(why: &str) -> ActionEnd {
    ActionEnd::Lost(why.into())
}

fn fault(message: &str) -> TransportError {
    let (host, hint) = (String::new(), String::new());
    TransportError { host, kind: FaultKind::Unreachable, message: message.into(), hint }
}

pub struct Ports(pub Arc<Process>);

impl Clock for Ports {
    fn wall(&self) -> u64 {
        Clock::now(self)
    }

    fn now(&self) -> u64 {
        self.0.now()
    }
}

struct Waiting<'a> {
    process: &'a Process,
    node: usize,
    boot: Boot,
}

impl ReadyNode for Waiting<'_> {
    fn boot(&self) -> &Boot {
        &self.boot
    }

    fn act<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionWatch,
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
                outputs: [0; 2],
                claimed: false,
                close: None,
            };
            loop {
                {
                    let mut world = process.world();
                    if world.epoch == process.epoch {
                        world.sends(node, &words[0]);
                    }
                    let parcel = Parcel {
                        id: action.id.to_string(),
                        digest: action.digest.clone(),
                        words: words.clone(),
                        boot: past.boot.0.parse().unwrap(),
                    };
                    // Some never arrive, and some long after everybody has forgotten them.
                    let after = match world.chance.below(20) {
                        0 => None,
                        1 => Some(world.chance.below(300_000)),
                        _ => Some(world.chance.below(200)),
                    };
                    if let Some(after) = after {
                        world.later(after, Event::Arrives(node, parcel));
                    }
                }
                if let Some(end) = process.follows(node, &past, watch).await {
                    return end;
                }
                if !watch.may_deliver() {
                    let claims = &mut process.world().machines[node].claims;
                    if *claims.entry(past.id.to_string()).or_insert(Claim::Unstarted)
                        == Claim::Unstarted
                    {
                        return Err(fault("it had not begun"));
                    }
                }
            }
        })
    }
}

impl Transport for Ports {
    fn query<'a>(
        &'a self,
        _: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<Answer, TransportError>> {
        panic!("{query:?}")
    }

    fn ready<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(async move {
            let node = self.0.connects(target).await?;
            let boot = boot(self.0.world().machines[node].boot);
            let waiting: Box<dyn ReadyNode + 'a> =
                Box::new(Waiting { process: &self.0, node, boot });
            Ok(waiting)
        })
    }

    fn take_up<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
        watch: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(async move {
            loop {
                let Ok(node) = self.0.connects(target).await else { continue };
                {
                    let mut world = self.0.world();
                    let machine = &mut world.machines[node];
                    let id = past.id.to_string();
                    if boot(machine.boot) == past.boot {
                        machine.claims.entry(id).or_insert(Claim::Unstarted);
                    }
                }
                if let Some(end) = self.0.follows(node, past, watch).await {
                    return end;
                }
            }
        })
    }

    fn end<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            let node = self.0.connects(target).await?;
            let mut world = self.0.world();
            let machine = &mut world.machines[node];
            let id = past.id.to_string();
            machine.claims.entry(id.clone()).or_insert(Claim::Unstarted);
            if let Some(run) = machine.runs.get_mut(&id) {
                run.killed |= !run.ended;
            }
            Ok(())
        })
    }

    fn forget<'a>(
        &'a self,
        target: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            let node = self.0.connects(target).await?;
            if let Some(run) = self.0.world().machines[node].runs.get_mut(&id.to_string()) {
                run.forgotten = true;
            }
            Ok(())
        })
    }

    fn forget_job<'a>(
        &'a self,
        _: &'a NodeHost,
        job: &'a JobId,
        _: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        panic!("{job} is cleaned up")
    }
}

impl Cluster for Ports {
    fn map<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a GivenReplications,
    ) -> BoxFuture<'a, Result<ClusterMap, ClusterError>> {
        let topology = (*self.0.topology).clone();
        Box::pin(async { Ok(ClusterMap { topology, notes: Vec::new(), from_tables: false }) })
    }

    fn view<'a>(
        &'a self,
        observer: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<Member>, ClusterError>> {
        Box::pin(async move {
            self.answers(observer).await?;
            let mut world = self.0.world();
            // Gossip may be wrong about one node.
            let wrong = world.chance.one_in(50).then(|| world.chance.below(6) as usize);
            let members = self.0.topology.nodes.iter().enumerate().map(|(place, node)| {
                let down = world.machines[place].down.is_some() || wrong == Some(place);
                let status = if down { NodeStatus::DOWN_NORMAL } else { NodeStatus::UP_NORMAL };
                Member {
                    status,
                    address: node.address,
                    host_id: node.host_id.clone(),
                    data_center: node.data_center.clone(),
                    rack: node.rack.clone(),
                    tokens: Some(8),
                    token: None,
                }
            });
            Ok(members.collect())
        })
    }

    fn own<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<OwnState, ClusterError>> {
        Box::pin(async move {
            let place = self.answers(node).await?;
            let host_id = self.0.topology.nodes[place].host_id.clone().unwrap();
            let generation = self.0.world().machines[place].generation;
            Ok(OwnState { host_id, serving: true, generation })
        })
    }

    fn streams<'a>(&'a self, _: &'a NodeHost) -> BoxFuture<'a, Result<Vec<String>, ClusterError>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn schema<'a>(
        &'a self,
        teller: &'a NodeHost,
    ) -> BoxFuture<'a, Result<SchemaTold, ClusterError>> {
        Box::pin(async move {
            self.answers(teller).await?;
            let world = self.0.world();
            let up = self.0.topology.nodes.iter().zip(&world.machines);
            let up = up.filter(|(_, machine)| machine.down.is_none());
            let addresses = up.map(|(node, _)| node.address).collect();
            Ok(SchemaTold { versions: [("v1".into(), addresses)].into(), ..SchemaTold::default() })
        })
    }

    fn measure<'a>(
        &'a self,
        _: &'a NodeHost,
        gauge: Gauge,
    ) -> BoxFuture<'a, Result<u64, ClusterError>> {
        panic!("no gate limits {gauge:?}")
    }

    fn mode<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>> {
        Box::pin(async move { self.answers(node).await.map(|_| "NORMAL".into()) })
    }

    fn version<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>> {
        Box::pin(async move { self.answers(node).await.map(|_| "5.0.4".into()) })
    }

    fn program(&self) -> &str {
        "nodetool"
    }

    fn asks_from_here(&self) -> bool {
        false
    }

    fn nodetool(&self, _: &str, args: &[String]) -> CommandLine {
        CommandLine { argv: args.to_vec(), private: Vec::new() }
    }
}

impl Ports {
    /// A Cassandra that is down says so, and some answers never come.
    async fn answers(&self, node: &NodeHost) -> Result<usize, ClusterError> {
        let error = |fault, message: &str| ClusterError {
            fault,
            message: message.into(),
            hint: String::new(),
        };
        let reached = self.0.connects(node).await;
        let place = reached.map_err(|e| error(ClusterFault::Unreached, &e.message))?;
        sleep(Duration::from_millis(300)).await;
        let hangs = self.0.world().chance.one_in(200);
        if hangs {
            sleep(Duration::from_secs(60)).await;
            return Err(error(ClusterFault::Failed, "no answer"));
        }
        match self.0.world().machines[place].down {
            None => Ok(place),
            Some(_) => Err(error(ClusterFault::Stopped, "connection refused")),
        }
    }
}

/// The job needs no lease here: it only looks for actions of other jobs.
impl Leases for Ports {
    fn hold<'a>(
        &'a self,
        _: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<LeaseAnswer, TransportError>> {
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
        place: &'a SharedPlace,
    ) -> BoxFuture<'a, Result<Vec<Tenant>, TransportError>> {
        panic!("leases are looked for in {place:?}")
    }

    fn running<'a>(
        &'a self,
        target: &'a NodeHost,
        _: &'a SharedPlace,
        _: &'a str,
        _: bool,
    ) -> BoxFuture<'a, Result<Vec<RunningAction>, TransportError>> {
        Box::pin(async move {
            let node = self.0.connects(target).await?;
            let (owner, host, command) = ("ben".into(), "laptop".into(), "run".into());
            let holder = Holder { job: JobId("other".into()), owner, host, command, since: 0 };
            let tenant = Tenant { holder, nonce: Nonce(2), run: 0, robbed: None };
            let runs = self.0.world().machines[node].is_occupied;
            Ok(runs.then_some(RunningAction { tenant, pid: 7 }).into_iter().collect())
        })
    }

    fn leave<'a>(
        &'a self,
        _: &'a NodeHost,
        fence: &'a Fence,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        panic!("{fence:?} is left")
    }
}

impl Control for Ports {
    fn instructions<'a>(
        &'a self,
        _: &'a JobId,
        _: u64,
    ) -> BoxFuture<'a, Result<Vec<Instructed>, StoreError>> {
        // Nobody asks for anything.
        Box::pin(std::future::pending())
    }
}

impl Store for Ports {
    fn append<'a>(
        &'a self,
        job: &'a JobId,
        records: Vec<Stamped>,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let process = &*self.0;
            sleep(Duration::from_millis(2)).await;
            let crash = {
                let mut world = process.world();
                if world.epoch != process.epoch {
                    return Err(StoreError::Deposed(job.clone()));
                }
                if world.chance.one_in(100) {
                    let message = "no space left on device".into();
                    return Err(StoreError::Unavailable { path: "state.db".into(), message });
                }
                let from = world.journal.len();
                let crash =
                    process.crash.filter(|(at, _)| (from..from + records.len()).contains(at));
                let crash = crash.map(|(_, crash)| crash);
                if crash != Some(Crash::Before) {
                    world.append(process.epoch, &records);
                }
                crash
            };
            match crash {
                None => {}
                Some(Crash::After) => {
                    let moment = process.world().chance.below(400);
                    let process = self.0.clone();
                    tokio::spawn(async move {
                        sleep(Duration::from_millis(moment)).await;
                        process.gone.notify_one();
                    });
                }
                Some(Crash::Sleeps) => process.gone.notify_one(),
                Some(Crash::Before | Crash::Unacknowledged) => {
                    process.gone.notify_one();
                    std::future::pending::<()>().await;
                }
            }
            Ok(())
        })
    }
}

/// The outputs of a node, as they were opened.
struct Files(Arc<Process>, String, Mutex<[u64; 2]>);

const STREAMS: [Stream; 2] = [Stream::Stdout, Stream::Stderr];

impl Outputs for Ports {
    fn open(&self, _: &JobId, node: &NodeKey) -> Result<Arc<dyn NodeOutput>, OutputsError> {
        let mut world = self.0.world();
        let files = STREAMS.map(|stream| world.output(&node.0, stream).0);
        Ok(Arc::new(Files(self.0.clone(), node.0.clone(), Mutex::new(files))))
    }
}

impl NodeOutput for Files {
    fn append(&self, stream: Stream, bytes: &[u8]) -> Result<(), OutputsError> {
        let mut world = self.0.world();
        if world.chance.one_in(30) {
            let message = "no space left on device".into();
            return Err(OutputsError { path: "out".into(), message });
        }
        let (file, text) = world.output(&self.1, stream);
        if *file == self.2.lock().unwrap()[usize::from(stream == Stream::Stderr)] {
            text.extend_from_slice(bytes);
        }
        Ok(())
    }

    fn status(&self, _: Exit) -> Result<(), OutputsError> {
        Ok(())
    }

    fn lengths(&self) -> Result<[u64; 2], OutputsError> {
        let mut world = self.0.world();
        Ok(STREAMS.map(|stream| world.output(&self.1, stream).1.len() as u64))
    }

    fn cut(&self, lengths: [u64; 2]) -> Result<(), OutputsError> {
        let mut world = self.0.world();
        for (place, stream) in STREAMS.into_iter().enumerate() {
            let (file, text) = world.output(&self.1, stream);
            *file += 1;
            text.truncate(lengths[place] as usize);
            self.2.lock().unwrap()[place] = *file;
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), OutputsError> {
        Ok(())
    }
}
