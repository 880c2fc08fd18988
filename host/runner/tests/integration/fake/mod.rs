//! Ports of a made-up cluster: nodes that answer nodetool, a store in memory, a command that is a
//! closure. Time is tokio's, which the tests pause.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub, dead_code)]

use quorate_contract::{Impact, Manifest, PlanContext, PlanDocument};
use quorate_fixtures::Cluster as Made;
use quorate_journal::{JobView, Record, Stamped};
use quorate_nodetool::{Nodetool, NodetoolCall};
use quorate_ports::{
    Action, ActionEnd, ActionId, ActionWatch, Answer, Boot as NodeBoot, BoxFuture, Clock,
    CommandError, CommandHost, Control, Exit, FaultKind, HostCalls, JobId, NodeHost, NodeKey,
    NodeOutput, Nonce, OnLost, Outcome, Outputs, OutputsError, PastAction, Query, ReadyNode,
    RunInput, Store, StoreError, Stream, Transport, TransportError, Work, WorkKind,
};
use quorate_ring::{Address, HostId, Topology};
use quorate_runner::{Deps, Live, Retry, Stop, TakeUp};
use quorate_schedule::{Instructed, Instruction, Job, Policy};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt::Write,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::{
    sync::{Notify, mpsc, watch},
    time::{Instant, timeout},
};

/// Every pair of these nodes shares a range. The nodes are 10.0.0.1, 10.0.0.2, …, with 4 tokens
/// each.
pub fn topology(nodes: u8) -> Topology {
    let mut cluster = Made::new(&format!("dc1 r1 {nodes}")).vnodes(4).keyspace("shop", "dc1=3");
    // As the sample of `describecluster` has it.
    cluster.schema_version = "4631f8b1-ca56-39c7-8dd5-52ba2e8b8a76".into();
    for (n, node) in (1..).zip(&mut cluster.nodes) {
        node.host_id = Some(HostId::new(host_id(n)));
        node.address = Address([10, 0, 0, n].into());
    }
    cluster.topology()
}

fn host_id(n: u8) -> String {
    format!("00000000-0000-0000-0000-0000000000{n:02x}")
}

/// Everything that the ports do and see, in order.
#[derive(Default)]
pub struct Tale {
    pub lines: Mutex<Vec<String>>,
}

impl Tale {
    pub fn tell(&self, line: String) {
        self.lines.lock().unwrap().push(line);
    }

    pub fn all(&self) -> Vec<String> {
        self.lines.lock().unwrap().clone()
    }

    /// The lines that begin with this text.
    pub fn beginning(&self, text: &str) -> Vec<String> {
        self.all().into_iter().filter(|line| line.starts_with(text)).collect()
    }

    /// The lines with this text.
    pub fn holding(&self, text: &str) -> Vec<String> {
        self.all().into_iter().filter(|line| line.contains(text)).collect()
    }

    pub fn has(&self, text: &str) -> bool {
        !self.holding(text).is_empty()
    }

    /// Where the first line with this text is; there must be one.
    pub fn place(&self, text: &str) -> usize {
        let all = self.all();
        all.iter().position(|l| l.contains(text)).unwrap_or_else(|| panic!("no {text} in {all:#?}"))
    }
}

/// How long a node's answer to a command takes: before it looks at the cluster, and from then on.
pub type Pace = Box<dyn Fn(u8, &str) -> [Duration; 2] + Send + Sync>;

/// What nodetool says on standard error in the place of a node's answer to a command.
pub type Failure = Box<dyn Fn(u8, &str) -> Option<&'static str> + Send + Sync>;

/// A node that is stopped and started: how long after its start nodetool answers, it serves, and
/// the others show it up.
#[derive(Clone, Copy)]
pub struct Boot {
    pub answers: Duration,
    pub serves: Duration,
    pub up: Duration,
}

/// Which boot a node is in so long after its last action ended; none: nobody gets in.
pub type Machine = Box<dyn Fn(Duration) -> Option<&'static str> + Send + Sync>;

#[derive(Default)]
pub struct Cluster {
    pub nodes: u8,
    /// 100 ms before a round, where absent.
    pub pace: Mutex<Option<Pace>>,
    /// What `stop` and `start` among the actions do; nothing where absent.
    pub boot: Option<Boot>,
    /// Nodes that were stopped: when each was started again, if it was, and how often that was.
    pub stopped: Mutex<BTreeMap<u8, (Option<Instant>, u64)>>,
    /// Not `UN` for anyone.
    pub down: Mutex<BTreeSet<u8>>,
    /// nodetool of these fails.
    pub mute: Mutex<BTreeSet<u8>>,
    /// These start: they answer, and don't serve yet.
    pub starting: Mutex<BTreeSet<u8>>,
    /// Nobody is at these hosts any more: to be told so takes as long as SSH waits for a
    /// connection, twice.
    pub deserted: Mutex<BTreeSet<String>>,
    /// Single commands of nodetool that fail.
    pub fails: Mutex<Option<Failure>>,
    pub tale: Arc<Tale>,
    /// How long an action takes and what it prints.
    pub takes: Duration,
    /// Its connection breaks when it has begun.
    pub breaks: bool,
    pub prints: Vec<(Stream, Vec<u8>)>,
    pub ends: Mutex<Option<Result<ActionEnd, TransportError>>>,
    /// How the next actions end, before `ends` counts.
    pub queued: Mutex<VecDeque<Result<ActionEnd, TransportError>>>,
    /// The actions that came.
    pub acted: Mutex<Vec<Action>>,
    /// How long a shell takes to open.
    pub way: Duration,
    /// These let nobody in.
    pub locked: BTreeSet<u8>,
    /// No shell opens.
    pub shut: bool,
    /// Always in the same boot, where absent.
    pub machine: Option<Machine>,
    /// When the last action ended.
    pub acted_at: Mutex<Option<Instant>>,
    /// What still runs can't be ended.
    pub unendable: bool,
}

impl Cluster {
    fn number(target: &NodeHost) -> u8 {
        target.key.0.rsplit('.').next().unwrap().parse().unwrap()
    }

    fn status(&self) -> String {
        let mut text = String::from(
            "Datacenter: dc1\n===============\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving\n\
             --  Address    Load        Tokens  Owns  Host ID                               Rack\n",
        );
        for n in 1..=self.nodes {
            let up = self.boot.is_none_or(|boot| self.has(n, boot.up));
            let state = if !up || self.down.lock().unwrap().contains(&n) { "DN" } else { "UN" };
            writeln!(text, "{state}  10.0.0.{n}  91.42 KiB   4       ?     {}  r1", host_id(n))
                .unwrap();
        }
        text.push('\n');
        text
    }

    fn describecluster(&self) -> String {
        let nodes: Vec<String> = (1..=self.nodes).map(|n| format!("10.0.0.{n}")).collect();
        include_str!("../../../../../tests/cassandra/samples/5.0.4/normal/describecluster.txt")
            .replace("127.0.0.1, 127.0.0.2, 127.0.0.3", &nodes.join(", "))
            .replace("127.0.0.1:7000, 127.0.0.2:7000, 127.0.0.3:7000", &nodes.join(", "))
    }

    fn info(&self, n: u8) -> String {
        let starts = self.stopped.lock().unwrap().get(&n).map_or(0, |(_, starts)| *starts);
        let starts_still = self.starting.lock().unwrap().contains(&n);
        let serves = !starts_still && self.boot.is_none_or(|boot| self.has(n, boot.serves));
        include_str!("../../../../../tests/cassandra/samples/5.0.4/normal/info.txt")
            .replace("b32e66dd-00e9-4b4d-833d-d29c4a2ecb8e", &host_id(n))
            .replace(": 1795308475", &format!(": {}", 1_795_308_475 + starts))
            .replace("Transport active: true", &format!("Transport active: {serves}"))
    }

    /// Whether so long has passed since a stopped node was started.
    fn has(&self, n: u8, after: Duration) -> bool {
        match self.stopped.lock().unwrap().get(&n) {
            None => true,
            Some((started, _)) => started.is_some_and(|at| at.elapsed() >= after),
        }
    }

    fn answers(&self, n: u8) -> bool {
        let boots = self.boot.is_none_or(|boot| self.has(n, boot.answers));
        boots && !self.mute.lock().unwrap().contains(&n)
    }
}

impl Transport for Cluster {
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<Answer, TransportError>> {
        Box::pin(async move {
            let n = Self::number(target);
            if self.locked.contains(&n) {
                return Err(fault(FaultKind::Authentication, "the password was refused"));
            }
            // Before it come flags, each with a value.
            let flags = query.argv[1..].iter().step_by(2).take_while(|word| word.starts_with('-'));
            let command = &query.argv[1 + 2 * flags.count()];
            let [before, after] = match &*self.pace.lock().unwrap() {
                Some(pace) => pace(n, command),
                None => [Duration::from_millis(100), Duration::ZERO],
            };
            if self.deserted.lock().unwrap().contains(&target.host) {
                tokio::time::sleep(Duration::from_secs(20)).await;
                return Err(fault(FaultKind::Unreachable, "timed out, twice"));
            }
            if before >= query.timeout {
                tokio::time::sleep(query.timeout).await;
                return Err(fault(FaultKind::TimedOut, "no answer in time"));
            }
            tokio::time::sleep(before).await;
            self.tale.tell(format!("query {n} {}", query.argv[1..].join(" ")));
            let failure = self.fails.lock().unwrap().as_ref().and_then(|fails| fails(n, command));
            if let Some(stderr) = failure {
                tokio::time::sleep(after).await;
                let stderr = stderr.into();
                return Ok(Answer { exit: Exit::Code(1), stdout: Vec::new(), stderr });
            }
            if !self.answers(n) {
                tokio::time::sleep(after).await;
                // Of a node that boots it is known what it says; of others it isn't.
                let stderr = match self.boot {
                    None => "nodetool: Failed to connect to '127.0.0.1:7199'\n",
                    Some(_) => {
                        "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused'.\n"
                    }
                };
                let stderr = stderr.as_bytes().to_vec();
                return Ok(Answer { exit: Exit::Code(1), stdout: Vec::new(), stderr });
            }
            let stdout = match command.as_str() {
                "status" => self.status(),
                "info" => self.info(n),
                "describecluster" => self.describecluster(),
                "netstats" => {
                    include_str!("../../../../../tests/cassandra/samples/5.0.4/normal/netstats.txt")
                        .into()
                }
                "version" => "ReleaseVersion: 5.0.4\n".into(),
                "compactionstats" => "pending tasks: 2\n".into(),
                other => panic!("nodetool {other}"),
            };
            let answer = Answer { exit: Exit::Code(0), stdout: stdout.into(), stderr: Vec::new() };
            tokio::time::sleep(after).await;
            Ok(answer)
        })
    }

    fn ready<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>> {
        Box::pin(async move {
            tokio::time::sleep(self.way).await;
            if self.shut {
                return Err(fault(FaultKind::Unreachable, "timed out, twice"));
            }
            let since = self.acted_at.lock().unwrap().map_or(Duration::ZERO, |at| at.elapsed());
            let boot = self.machine.as_ref().map_or(Some("b1"), |machine| machine(since));
            let Some(boot) = boot else {
                return Err(fault(FaultKind::Unreachable, "no route to host"));
            };
            if let Some(why) = boot.strip_prefix("refuses: ") {
                return Err(fault(FaultKind::HostKey, why));
            }
            let node = Waiting(self, target, NodeBoot(boot.into()));
            Ok(Box::new(node) as Box<dyn ReadyNode + 'a>)
        })
    }

    fn take_up<'a>(
        &'a self,
        _: &'a NodeHost,
        past: &'a PastAction,
        _: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("taken up {}", past.id));
            tokio::time::sleep(self.takes).await;
            Ok(ActionEnd::Exited(Exit::Code(0)))
        })
    }

    fn end<'a>(
        &'a self,
        _: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("end {}", past.id));
            match self.unendable {
                true => Err(fault(FaultKind::Node, "it can't be signalled")),
                false => Ok(()),
            }
        })
    }

    fn forget<'a>(
        &'a self,
        _: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("forget {id}"));
            Ok(())
        })
    }

    fn forget_job<'a>(
        &'a self,
        _: &'a NodeHost,
        job: &'a JobId,
        _: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        Box::pin(async move {
            self.tale.tell(format!("forget job {job}"));
            Ok(())
        })
    }
}

struct Waiting<'a>(&'a Cluster, &'a NodeHost, NodeBoot);

impl ReadyNode for Waiting<'_> {
    fn boot(&self) -> &NodeBoot {
        &self.2
    }

    fn act<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>
    where
        Self: 'a,
    {
        Box::pin(async move { self.0.act(self.1, action, watch).await })
    }
}

impl Cluster {
    async fn act(
        &self,
        target: &NodeHost,
        action: &Action,
        watch: &dyn ActionWatch,
    ) -> Result<ActionEnd, TransportError> {
        self.tale.tell(format!("act {} {:?}", action.id, action.program));
        self.acted.lock().unwrap().push(action.clone());
        for (stream, bytes) in &self.prints {
            while watch.output(*stream, bytes).is_err() {
                tokio::time::sleep(Duration::from_secs(20)).await;
            }
        }
        let n = Self::number(target);
        let does = |word: &str| {
            self.boot.is_some() && format!("{:?}", action.program).contains(&format!("\"{word}\""))
        };
        if does("stop") {
            let mut stopped = self.stopped.lock().unwrap();
            let starts = stopped.get(&n).map_or(0, |(_, starts)| *starts);
            stopped.insert(n, (None, starts));
        }
        if self.breaks {
            watch.connection("early eof");
        }
        tokio::time::sleep(self.takes).await;
        if does("start") {
            let mut stopped = self.stopped.lock().unwrap();
            let starts = stopped.get(&n).map_or(0, |(_, starts)| *starts);
            stopped.insert(n, (Some(Instant::now()), starts + 1));
        }
        self.tale.tell(format!("acted {n}"));
        *self.acted_at.lock().unwrap() = Some(Instant::now());
        let queued = self.queued.lock().unwrap().pop_front();
        let end = queued.or_else(|| self.ends.lock().unwrap().clone());
        end.unwrap_or(Ok(ActionEnd::Exited(Exit::Code(0))))
    }
}

pub struct MemoryStore {
    pub records: Mutex<Vec<Stamped>>,
    pub tale: Arc<Tale>,
    /// So many appends succeed; those that follow fail.
    pub appends_until_full: usize,
    /// Appends of a record with this text fail, for a reason that passes.
    pub busy: Mutex<Option<&'static str>>,
    /// Appends of a record with this text fail, since another process has the job now.
    pub deposed: Mutex<Option<&'static str>>,
}

impl MemoryStore {
    /// Whether an append of these lines is to fail so.
    fn fails(lines: &[String], on: &Mutex<Option<&'static str>>) -> bool {
        on.lock().unwrap().is_some_and(|text| lines.iter().any(|line| line.contains(text)))
    }
}

impl Store for MemoryStore {
    fn append<'a>(
        &'a self,
        job: &'a JobId,
        records: Vec<Stamped>,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let lines: Vec<_> =
                records.iter().map(|r| quorate_journal::encode(r).unwrap()).collect();
            if Self::fails(&lines, &self.deposed) {
                return Err(StoreError::Deposed(job.clone()));
            }
            if Self::fails(&lines, &self.busy) {
                let message = "database is locked".into();
                return Err(StoreError::Unavailable { path: "state.db".into(), message });
            }
            if self.records.lock().unwrap().len() >= self.appends_until_full {
                let message = "no space left on device".into();
                return Err(StoreError::Storage { path: "state.db".into(), message });
            }
            for line in &lines {
                self.tale.tell(format!("record {}", line.split_once("\"record\":").unwrap().1));
            }
            self.records.lock().unwrap().extend(records);
            Ok(())
        })
    }
}

/// What people ask of the job.
#[derive(Default)]
pub struct People {
    given: Mutex<Vec<Instructed>>,
    more: Notify,
}

impl People {
    pub fn ask(&self, what: Instruction) {
        let mut given = self.given.lock().unwrap();
        let id = given.len() as u64 + 1;
        given.push(Instructed { id, at: 0, by: "anna@bastion".into(), what });
        self.more.notify_one();
    }
}

impl Control for People {
    fn instructions<'a>(
        &'a self,
        _: &'a JobId,
        above: u64,
    ) -> BoxFuture<'a, Result<Vec<Instructed>, StoreError>> {
        Box::pin(async move {
            loop {
                let given = self.given.lock().unwrap()[above as usize..].to_vec();
                if !given.is_empty() {
                    return Ok(given);
                }
                self.more.notified().await;
            }
        })
    }
}

#[derive(Default)]
pub struct MemoryOutputs {
    pub files: Arc<Mutex<BTreeMap<String, Vec<u8>>>>,
    /// So many statuses can't be written.
    pub unwritable_statuses: Arc<AtomicU32>,
    /// So many times outputs can't be opened.
    pub failing_opens: AtomicU32,
    /// So many pieces of output can't be written.
    pub unwritable_pieces: Arc<AtomicU32>,
    pub tale: Arc<Tale>,
}

/// An error, so many times as are left.
fn refused(left: &AtomicU32, path: &str) -> Result<(), OutputsError> {
    let less = |left: u32| left.checked_sub(1);
    match left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, less) {
        Err(_) => Ok(()),
        Ok(_) => {
            let message = "no space left on device".into();
            Err(OutputsError { path: path.into(), message })
        }
    }
}

struct NodeFile {
    node: String,
    files: Arc<Mutex<BTreeMap<String, Vec<u8>>>>,
    unwritable_statuses: Arc<AtomicU32>,
    unwritable_pieces: Arc<AtomicU32>,
    tale: Arc<Tale>,
}

impl Outputs for MemoryOutputs {
    fn open(&self, _: &JobId, node: &NodeKey) -> Result<Arc<dyn NodeOutput>, OutputsError> {
        refused(&self.failing_opens, "out")?;
        Ok(Arc::new(NodeFile {
            node: node.0.clone(),
            files: self.files.clone(),
            unwritable_statuses: self.unwritable_statuses.clone(),
            unwritable_pieces: self.unwritable_pieces.clone(),
            tale: self.tale.clone(),
        }))
    }
}

impl NodeOutput for NodeFile {
    fn append(&self, stream: Stream, bytes: &[u8]) -> Result<(), OutputsError> {
        refused(&self.unwritable_pieces, "out")?;
        self.tale.tell(format!("output {}", self.node));
        let name = format!("{}/{stream:?}", self.node);
        self.files.lock().unwrap().entry(name).or_default().extend_from_slice(bytes);
        Ok(())
    }

    fn lengths(&self) -> Result<[u64; 2], OutputsError> {
        let files = self.files.lock().unwrap();
        let length = |stream: Stream| {
            files.get(&format!("{}/{stream:?}", self.node)).map_or(0, |bytes| bytes.len() as u64)
        };
        Ok([length(Stream::Stdout), length(Stream::Stderr)])
    }

    fn cut(&self, lengths: [u64; 2]) -> Result<(), OutputsError> {
        let mut files = self.files.lock().unwrap();
        for (stream, length) in [Stream::Stdout, Stream::Stderr].into_iter().zip(lengths) {
            if let Some(bytes) = files.get_mut(&format!("{}/{stream:?}", self.node)) {
                bytes.truncate(length as usize);
            }
        }
        Ok(())
    }

    fn sync(&self) -> Result<(), OutputsError> {
        self.tale.tell(format!("synced {}", self.node));
        Ok(())
    }

    fn status(&self, exit: Exit) -> Result<(), OutputsError> {
        refused(&self.unwritable_statuses, "status")?;
        self.files.lock().unwrap().insert(format!("{}/status", self.node), exit.to_string().into());
        Ok(())
    }
}

/// The clock of the ports: tokio's time, which stands still while a machine sleeps, and what it
/// slept.
pub struct SleepyClock {
    began: Instant,
    slept: AtomicU64,
    /// How far somebody has set the wall clock ahead, in milliseconds.
    pub ahead: AtomicU64,
}

impl SleepyClock {
    /// The machine sleeps: no timer moves, nothing arrives, the clock goes on.
    pub fn sleep(&self, time: Duration) {
        self.slept.fetch_add(time.as_millis() as u64, Ordering::Relaxed);
    }
}

impl Clock for SleepyClock {
    fn wall(&self) -> u64 {
        self.now() + self.ahead.load(Ordering::Relaxed)
    }

    fn now(&self) -> u64 {
        1_000_000 + self.began.elapsed().as_millis() as u64 + self.slept.load(Ordering::Relaxed)
    }
}

type Run = dyn Fn(RunInput, Arc<dyn HostCalls>) -> BoxFuture<'static, Outcome> + Send + Sync;

pub struct FakeCommand {
    manifest: Manifest,
    run: Box<Run>,
}

impl CommandHost for FakeCommand {
    fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn digest(&self) -> &str {
        "00"
    }

    fn plan(&self, _: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>> {
        Box::pin(async { Ok(PlanDocument::default()) })
    }

    fn run(&self, input: RunInput, effects: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome> {
        (self.run)(input, effects)
    }
}

pub fn command(
    run: impl Fn(RunInput, Arc<dyn HostCalls>) -> BoxFuture<'static, Outcome> + Send + Sync + 'static,
) -> Arc<dyn CommandHost> {
    let manifest = Manifest {
        name: "fake".into(),
        version: "1".into(),
        summary: String::new(),
        arguments: Vec::new(),
        strategy: None,
        cluster_parallel: false,
        dc_parallel: false,
        impact: Impact::Down,
        gates: Vec::new(),
        programs: Vec::new(),
        variables: Vec::new(),
        minimum_host: None,
        lighter_stages: Vec::new(),
    };
    Arc::new(FakeCommand { manifest, run: Box::new(run) })
}

/// Work that is these words, run by a shell.
pub fn shell(words: &[&str]) -> Work {
    Work {
        kind: WorkKind::Shell(words.iter().map(|word| (*word).to_owned()).collect()),
        stdin: Vec::new(),
        env: Vec::new(),
        timeout_ms: None,
        on_lost: OnLost::Fail,
        internal: false,
    }
}

/// A command that runs `true` once and reports how that ended.
pub fn once() -> Arc<dyn CommandHost> {
    command(|_, effects| {
        Box::pin(async move {
            match effects.act(shell(&["true"])).await {
                Ok(outcome) => Outcome::Done(outcome.exit.to_string()),
                Err(error) => Outcome::Failed { code: "act".into(), message: error.to_string() },
            }
        })
    })
}

/// Asks the made-up nodes through their nodetool.
pub fn nodetool(
    transport: Arc<dyn Transport>,
    call: NodetoolCall,
    policy: &Policy,
) -> Arc<dyn quorate_ports::Cluster> {
    let limit = Duration::from_millis(policy.nodetool_timeout_ms);
    Arc::new(Nodetool::new(transport, call, limit))
}

pub struct Play {
    pub cluster: Arc<Cluster>,
    pub store: Arc<MemoryStore>,
    pub outputs: Arc<MemoryOutputs>,
    pub tale: Arc<Tale>,
    pub view: JobView,
    pub stop: watch::Sender<Stop>,
    pub clock: Arc<SleepyClock>,
    pub deps: Deps,
    pub people: Arc<People>,
    pub take_up: TakeUp,
    /// What was told of a journal that couldn't be written, in order.
    pub journal_waits: Mutex<Vec<Option<String>>>,
}

impl Play {
    pub fn new(nodes: u8, policy: Policy, command: Arc<dyn CommandHost>) -> Self {
        Self::with(nodes, policy, command, |_| {}, usize::MAX)
    }

    pub fn with(
        nodes: u8,
        policy: Policy,
        command: Arc<dyn CommandHost>,
        change: impl FnOnce(&mut Cluster),
        appends_until_full: usize,
    ) -> Self {
        let tale = Arc::new(Tale::default());
        let mut cluster = Cluster {
            nodes,
            tale: tale.clone(),
            takes: Duration::from_secs(1),
            ..Cluster::default()
        };
        change(&mut cluster);
        let topology = topology(nodes);
        let created = quorate_fixtures::created(topology, policy);
        let first = Stamped { at: 0, record: Record::Created(Box::new(created)) };
        let view = JobView::new(&first).unwrap();
        let records = Mutex::new(vec![first]);
        let store = Arc::new(MemoryStore {
            records,
            tale: tale.clone(),
            appends_until_full,
            busy: Mutex::default(),
            deposed: Mutex::default(),
        });
        let outputs = Arc::new(MemoryOutputs { tale: tale.clone(), ..Default::default() });
        let cluster = Arc::new(cluster);
        let clock = Arc::new(SleepyClock {
            began: Instant::now(),
            slept: AtomicU64::new(0),
            ahead: AtomicU64::new(0),
        });
        let people = Arc::new(People::default());
        let deps = Deps {
            transport: cluster.clone(),
            store: store.clone(),
            control: people.clone(),
            operator: "ben@laptop".into(),
            outputs: outputs.clone(),
            command,
            strategy: None,
            clock: clock.clone(),
            cluster: nodetool(cluster.clone(), NodetoolCall::default(), &view.created.policy),
            variables: BTreeMap::new(),
            uploads: quorate_runner::Uploads::default(),
            leased: None,
        };
        let (stop, _) = watch::channel(Stop::No);
        let journal_waits = Mutex::default();
        let take_up = TakeUp::default();
        Self {
            cluster,
            store,
            outputs,
            tale,
            view,
            stop,
            clock,
            deps,
            people,
            take_up,
            journal_waits,
        }
    }

    /// The process that wrote these records is gone.
    pub fn goes_on(&mut self, records: Vec<Stamped>, retry: Retry) {
        self.view = JobView::fold(&records).unwrap();
        self.take_up = TakeUp::of(&self.view, &records, retry).unwrap();
        *self.store.records.lock().unwrap() = records;
    }

    /// Another job over the same nodes.
    pub fn takes(&mut self, job: Job) {
        self.view.roster.topology = job.topology().clone();
        self.view.job = job;
    }

    /// nodetool is called otherwise.
    pub fn calls(&mut self, call: NodetoolCall) {
        self.deps.cluster = nodetool(self.cluster.clone(), call, &self.view.created.policy);
    }

    pub async fn drive(
        &self,
    ) -> Result<Option<quorate_schedule::End>, quorate_runner::RunnerError> {
        let (live, mut events) = mpsc::unbounded_channel::<Live>();
        let limit = Duration::from_secs(3600);
        let driven = quorate_runner::drive(
            self.deps.clone(),
            self.view.clone(),
            self.take_up.clone(),
            live,
            self.stop.subscribe(),
        );
        let end = timeout(limit, driven).await.expect("an hour wasn't enough");
        // Whoever shows the job waits until nobody is left who could tell more of it.
        let rest = Duration::from_secs(1);
        let mut next = async || timeout(rest, events.recv()).await.expect("somebody goes on");
        while let Some(event) = next().await {
            if let Live::JournalWaits(why) = event {
                self.journal_waits.lock().unwrap().push(why);
            }
        }
        end
    }
}

pub fn fault(kind: FaultKind, message: &str) -> TransportError {
    TransportError {
        host: "10.0.0.1".into(),
        kind,
        message: message.into(),
        hint: "look at it".into(),
    }
}
