//! A process, and the ports through which it reaches the simulated machines.
//!
//! These differ in kind from the scripted nodes of `fake`, which end each action as a test has set
//! and answer with nodetool's text. Here an action is a message that may be lost or late, and the
//! machine keeps its claim across processes: that is what shows whether anything runs twice.
use super::world::{Claim, Event, Parcel, World};
use crate::fake::SleepyClock;
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionWatch, Answer, Boot, BoxFuture, Clock, Cluster,
    ClusterError, ClusterFault, ClusterMap, CommandLine, Exit, FaultKind, Fence, Gauge,
    GivenReplications, Holder, JobId, Lease, LeaseAnswer, Leases, NodeHost, Nonce, OwnState,
    PastAction, Program, Query, ReadyNode, RunningAction, SchemaTold, SharedPlace, Stream, Tenant,
    Transport, TransportError,
};
use quorate_ring::{Member, NodeStatus, Topology};
use std::{
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::{sync::Notify, time::sleep};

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
    pub clock: Arc<SleepyClock>,
    pub epoch: u64,
    /// It is gone at this record of the journal.
    pub crash: Option<(usize, Crash)>,
    pub gone: Notify,
}

impl Process {
    fn now(&self) -> u64 {
        self.clock.now()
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
