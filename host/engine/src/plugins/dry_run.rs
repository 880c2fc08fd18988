//! Dry runs of a component without a cluster. The nodes are simulated, and each call is recorded
//! and answered, but not carried out.
mod simulated_disk;
mod simulated_ring;
mod simulated_topology;

use crate::{
    EngineError,
    plugins::plan_permissions::check_plan,
    prepare::{command_arguments, policy, stage_validation, upload_arguments},
};
use quorate_contract::{
    AfterFailure, Claimed, Condition, CqlRows, Machine, NodeFacts, NodeState, Permission,
    PlanContext, Proposal, RunContext, StrategyNode, StrategyView, Topology, WaitResult,
};
use quorate_journal::{
    ActionKind, ActionOutcome, ActionRequest, CallAnswer, CallError, CallRequest, CapturedOutput,
    CqlCall, Exit, JobCall, LogLevel, MachineCall, NodeHost, ProgressCount,
};
use quorate_ports::{
    BoxFuture, CommandHost, FileCall, FileOperation, FileResponse, HostCalls, Outcome, PeerRead,
    PeerScript, RunInput, Secret, StrategyHost,
};
use quorate_ring::NodeId;
use quorate_schedule::{NodeKey, NodePhase, Policy, StageRun};
use quorate_spec::Spec;
use quorate_wasm::Permissions;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use simulated_disk::SimulatedDisk;
use simulated_ring::SimulatedRing;
use std::{
    collections::BTreeMap,
    future::ready,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

/// The start time of every run: 2001-09-09, in milliseconds since 1970.
const START_MS: u64 = 1_000_000_000_000;

/// The simulated nodes of a dry run, and their answers.
#[derive(Clone, Debug)]
pub struct DryRun {
    /// The numbers of data centers, of racks in each, and of nodes in each rack.
    pub nodes: [u16; 3],
    /// Their state, such as `UN`.
    pub state: String,
    /// Their Cassandra version.
    pub version: String,
    /// Prefixes of the actions that exit with status 1. All others succeed.
    pub failing: Vec<String>,
    /// Prefixes of actions, each with the output that such an action prints.
    pub printing: Vec<(String, Vec<u8>)>,
    /// The initial files of each node: path and content.
    pub files: Vec<(String, Vec<u8>)>,
    /// The permissions that a command's plan has besides those of its manifest.
    pub granted: Vec<Permission>,
}

/// One thing that a component did during a dry run.
#[derive(Clone, Debug, PartialEq)]
pub enum DryRunEvent {
    /// A call to the host, with its answer.
    Call(Box<(CallRequest, CallAnswer)>),
    /// A log line.
    Log(LogLevel, String),
    /// A progress report.
    Progress(String, Option<ProgressCount>),
}

/// The result of a dry run.
#[derive(Clone, Debug, PartialEq)]
pub enum DryRunResult {
    /// The policy from a command's plan, and for each started stage the command's events and
    /// outcome on each node.
    Command(Box<Policy>, Vec<Vec<(NodeFacts, Vec<DryRunEvent>, Outcome)>>),
    /// The nodes, a strategy's proposal for them, and its log lines.
    Strategy(Vec<NodeFacts>, Proposal, Vec<(LogLevel, String)>),
}

impl DryRun {
    fn node_facts(&self) -> Vec<NodeFacts> {
        let [dcs, racks, nodes] = self.nodes;
        let mut all = Vec::new();
        for dc in 1..=dcs {
            for rack in 1..=racks {
                for node in 1..=nodes {
                    all.push(NodeFacts {
                        live: None,
                        key: format!("dc{dc}-rack{rack}-{node}"),
                        host_id: None,
                        address: format!("10.{dc}.{rack}.{node}"),
                        data_center: format!("dc{dc}"),
                        rack: format!("rack{rack}"),
                        state: NodeState(self.state.clone()),
                        version: Some(self.version.clone()),
                    });
                }
            }
        }
        all
    }

    /// Plans a command with the arguments of `spec`, and runs its stages.
    ///
    /// # Errors
    /// An argument is invalid, or the command refuses to plan.
    pub async fn run_command(
        &self,
        command: &dyn CommandHost,
        spec: &Spec,
    ) -> Result<DryRunResult, EngineError> {
        let arguments = command_arguments::parse_command_arguments(command.manifest(), spec)?;
        let nodes = self.node_facts();
        let context = PlanContext {
            cluster: "test".into(),
            arguments: arguments.clone(),
            nodes: nodes.clone(),
            targets: nodes.iter().map(|node| node.key.clone()).collect(),
            new_hosts: Vec::new(),
        };
        let plan =
            command.plan(context).await.map_err(|error| EngineError::usage(error.message))?;
        let uploads = upload_arguments::open(command.manifest(), spec, &arguments)?;
        let disk = || Mutex::new(SimulatedDisk::new(&self.files, uploads.clone()));
        let disks: Arc<[_]> = nodes.iter().map(|_| disk()).collect();
        let stages = stage_validation::validate_plan(command.manifest(), plan)
            .map_err(EngineError::usage)?;
        let permissions = Permissions::with_grants(&self.granted);
        check_plan(&permissions, command.manifest(), spec, &nodes, &stages)?;
        let mut policy = policy::with_stages(Policy::default(), spec, command.manifest(), &stages)?;
        policy::resolve_stage_names(&mut policy, &node_hosts(&nodes))?;
        let topology = Arc::new(simulated_topology::build_topology(&nodes)?);
        let (targets, ring) = (topology.ids().collect(), Arc::new(SimulatedRing::new(&topology)));
        let (mut started, mut all) = (Vec::new(), Vec::new());
        for stage in &stages {
            ring.set_all_ranges(stage.all_ranges);
            let selected = policy.select_stage_nodes(&started, &topology, &targets);
            let (mut run, mut runs) = (StageRun::default(), Vec::new());
            let selected = if policy.stages.is_empty() { &targets } else { &selected };
            for id in selected {
                let node = &nodes[id.index()];
                let calls = Arc::new(DryRunCalls::new(
                    self.clone(),
                    *id,
                    nodes.clone(),
                    disks.clone(),
                    ring.clone(),
                ));
                let mut input = self.run_input(node, &stage.name, &arguments, spec);
                input.context.left_out = (targets.len() - selected.len()) as u32;
                let outcome = command.run(input, calls.clone()).await;
                run.nodes.insert(*id, outcome.phase());
                runs.push((node.clone(), calls.events(), outcome));
            }
            let has_failed = run.nodes.values().any(|phase| *phase == NodePhase::Failed);
            started.push(run);
            all.push(runs);
            if has_failed && stage.after_failure == AfterFailure::Stop {
                break;
            }
        }
        Ok(DryRunResult::Command(Box::new(policy), all))
    }

    /// Returns a prefix of `failing` or `printing` that matched no action, if there is one.
    pub fn unmatched_prefix(
        &self,
        runs: &[(NodeFacts, Vec<DryRunEvent>, Outcome)],
    ) -> Option<&str> {
        let requested =
            runs.iter().flat_map(|(_, event, _)| event).filter_map(|event| match event {
                DryRunEvent::Call(call) => match &call.0 {
                    CallRequest::Act(work) => Some(action_line(work)),
                    other @ (CallRequest::PeerScript(_)
                    | CallRequest::PeerRead(_)
                    | CallRequest::Cql(_)
                    | CallRequest::Job(JobCall::Machine(_))) => Some(other.to_string()),
                    _ => None,
                },
                DryRunEvent::Log(..) | DryRunEvent::Progress(..) => None,
            });
        let requested: Vec<String> = requested.collect();
        let mut named = self.failing.iter().chain(self.printing.iter().map(|(prefix, _)| prefix));
        named
            .find(|prefix| !requested.iter().any(|line| line.starts_with(*prefix)))
            .map(String::as_str)
    }

    fn run_input(
        &self,
        node: &NodeFacts,
        stage: &str,
        arguments: &BTreeMap<String, Value>,
        spec: &Spec,
    ) -> RunInput {
        let context = RunContext {
            job: "test".into(),
            stage: stage.into(),
            attempt: 1,
            cluster: "test".into(),
            arguments: arguments.clone(),
            timeout_ms: spec.limits.timeout_ms,
            left_out: 0,
            target_index: 0,
            target_count: 1,
            created_ms: 0,
            new_hosts: Vec::new(),
        };
        RunInput { seed: 1, now_ms: START_MS, node: node.clone(), context }
    }

    /// Asks a strategy for one proposal, with arguments given as `NAME=VALUE`.
    ///
    /// # Errors
    /// An argument is invalid, or the strategy fails to propose.
    pub async fn run_strategy(
        &self,
        strategy: &dyn StrategyHost,
        given: &[String],
    ) -> Result<DryRunResult, EngineError> {
        let arguments =
            command_arguments::parse_strategy_arguments(&strategy.manifest().arguments, given)?;
        let nodes = self.node_facts();
        let node = |(id, facts): (usize, &NodeFacts)| StrategyNode {
            id: id as u32,
            key: facts.key.clone(),
            data_center: facts.data_center.clone(),
            rack: facts.rack.clone(),
            state: facts.state.clone(),
            phase: "waiting".into(),
            past_duration_ms: None,
            slack: Some(1),
        };
        let view = StrategyView {
            cluster: "test".into(),
            arguments,
            nodes: nodes.iter().enumerate().map(node).collect(),
        };
        let answer = strategy.propose(view).await;
        Ok(DryRunResult::Strategy(
            nodes,
            answer.proposal.map_err(EngineError::usage)?,
            answer.lines,
        ))
    }
}

fn node_hosts(nodes: &[NodeFacts]) -> Vec<NodeHost> {
    nodes
        .iter()
        .map(|it| NodeHost { key: NodeKey(it.key.clone()), host: it.address.clone() })
        .collect()
}

/// Formats an action as the line that the prefixes are matched against.
fn action_line(work: &ActionRequest) -> String {
    let requested = CallRequest::Act(work.clone());
    match &work.kind {
        ActionKind::Shell(_) => format!("shell {requested}"),
        ActionKind::Nodetool(_) | ActionKind::Files(_) | ActionKind::Script { .. } => {
            requested.to_string()
        }
    }
}

/// The host calls of one run, which are recorded and not carried out.
struct DryRunCalls {
    dry_run: DryRun,
    node: NodeId,
    nodes: Vec<NodeFacts>,
    /// The disk of each node.
    disks: Arc<[Mutex<SimulatedDisk>]>,
    ring: Arc<SimulatedRing>,
    events: Mutex<Vec<DryRunEvent>>,
    /// The simulated time that the run has slept.
    slept_ms: AtomicU64,
}

impl DryRunCalls {
    fn new(
        dry_run: DryRun,
        node: NodeId,
        nodes: Vec<NodeFacts>,
        disks: Arc<[Mutex<SimulatedDisk>]>,
        ring: Arc<SimulatedRing>,
    ) -> Self {
        Self {
            dry_run,
            node,
            nodes,
            disks,
            ring,
            events: Mutex::default(),
            slept_ms: AtomicU64::new(0),
        }
    }

    fn events(&self) -> Vec<DryRunEvent> {
        std::mem::take(&mut *self.events.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn record(&self, event: DryRunEvent) {
        self.events.lock().unwrap_or_else(PoisonError::into_inner).push(event);
    }

    /// Returns the node's facts in the state `UN`.
    fn healthy_node(&self) -> NodeFacts {
        NodeFacts { state: NodeState("UN".into()), ..self.nodes[self.node.index()].clone() }
    }

    fn fails(&self, line: &str) -> bool {
        self.dry_run.failing.iter().any(|prefix| line.starts_with(prefix))
    }

    fn peer_index(&self, key: &str) -> Result<usize, CallError> {
        self.nodes.iter().position(|node| node.key == key).ok_or_else(|| {
            CallError::Invalid(format!("cannot reach {key:?}: it is not a target of this job"))
        })
    }

    /// Answers a file call from the disk of the node with this index.
    fn file_answer(
        &self,
        line: &str,
        index: usize,
        call: &FileCall,
    ) -> Result<FileResponse, CallError> {
        if self.fails(line) {
            let message = format!("{}: simulated failure (--failing)", call.path);
            return Err(CallError::Other { code: "file".into(), message });
        }
        self.disks[index].lock().unwrap_or_else(PoisonError::into_inner).answer(call)
    }

    /// Returns the document that `--printing` gives for a call, if any, or the call's failure.
    fn given_document<T: DeserializeOwned>(
        &self,
        request: &CallRequest,
        code: &str,
    ) -> Result<Option<T>, CallError> {
        let line = request.to_string();
        if self.fails(&line) {
            let message = "simulated failure (--failing)".into();
            return Err(CallError::Other { code: code.into(), message });
        }
        let given = self.dry_run.printing.iter().find(|(prefix, _)| line.starts_with(prefix));
        given.map(|(_, text)| serde_json::from_slice(text)).transpose().map_err(|error| {
            CallError::Invalid(format!("--printing: expected the call's result as JSON: {error}"))
        })
    }

    /// Answers as if the cluster owned a machine for each node.
    fn machine_answer(&self, call: &MachineCall) -> Result<Value, CallError> {
        let index = call.parts().1.map_or(Ok(self.node.index()), |key| self.peer_index(key))?;
        let NodeFacts { key, address, .. } = self.nodes[index].clone();
        let request = CallRequest::Job(JobCall::Machine(call.clone()));
        Ok(self.given_document(&request, "provider")?.unwrap_or_else(|| match call {
            MachineCall::Create | MachineCall::Find(_) => {
                json!(Machine { id: format!("id-{key}"), name: key, address })
            }
            MachineCall::Stop(_) | MachineCall::Delete(_) => Value::Null,
        }))
    }

    fn action_outcome(&self, line: &str, work: &ActionRequest) -> ActionOutcome {
        let fails = self.fails(line);
        let given = self.dry_run.printing.iter().find(|(prefix, _)| line.starts_with(prefix));
        let response = match (given, &work.kind) {
            (Some((_, text)), _) => text.clone(),
            (None, ActionKind::Nodetool(args)) if *args == ["version"] => {
                format!("ReleaseVersion: {}\n", self.dry_run.version).into()
            }
            _ => Vec::new(),
        };
        let stdout =
            CapturedOutput { total_bytes: response.len() as u64, head: response, tail: Vec::new() };
        ActionOutcome { exit: Exit::Code(fails.into()), stdout, stderr: CapturedOutput::default() }
    }
}

impl HostCalls for DryRunCalls {
    fn run_action(&self, work: ActionRequest) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        let outcome = Ok(self.action_outcome(&action_line(&work), &work));
        self.record(DryRunEvent::Call(Box::new((
            CallRequest::Act(work),
            CallAnswer::Act(outcome.clone()),
        ))));
        Box::pin(ready(outcome))
    }

    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileResponse, CallError>> {
        let work = call.to_work(None);
        let line = action_line(&work);
        let outcome = self.action_outcome(&line, &work);
        let answer = self.file_answer(&line, self.node.index(), &call);
        let response = CallAnswer::Act(answer.clone().map(|_| outcome));
        self.record(DryRunEvent::Call(Box::new((CallRequest::Act(work), response))));
        Box::pin(ready(answer))
    }

    fn peer_script(&self, script: PeerScript) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        let (peer, work) = (self.peer_index(&script.node), script.to_work());
        let request = CallRequest::PeerScript(script);
        let outcome = peer.map(|_| self.action_outcome(&request.to_string(), &work));
        self.record(DryRunEvent::Call(Box::new((
            request,
            CallAnswer::PeerScript(outcome.clone()),
        ))));
        Box::pin(ready(outcome))
    }

    fn peer_read(&self, read: PeerRead) -> BoxFuture<'_, Result<Secret, CallError>> {
        let request = CallRequest::PeerRead(read.clone());
        let call = FileCall { path: read.path, operation: FileOperation::Read(read.max_bytes) };
        let peer = self.peer_index(&read.node);
        let file = peer.and_then(|index| self.file_answer(&request.to_string(), index, &call));
        let digest =
            file.clone().map(|file| file.facts.and_then(|it| it.sha256).unwrap_or_default());
        self.record(DryRunEvent::Call(Box::new((request, CallAnswer::PeerRead(digest)))));
        Box::pin(ready(file.map(|file| file.content.unwrap_or_else(|| Secret::new("")))))
    }

    fn cql(&self, call: CqlCall) -> BoxFuture<'_, Result<CqlRows, CallError>> {
        let peer = call.options.node.as_deref().map(|key| self.peer_index(key)).transpose();
        let request = CallRequest::Cql(call);
        let rows = peer.and(self.given_document(&request, "cql")).map(Option::unwrap_or_default);
        self.record(DryRunEvent::Call(Box::new((request, CallAnswer::Cql(rows.clone())))));
        Box::pin(ready(rows))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        let result = Ok(WaitResult { waited_ms: 0, node: self.healthy_node() });
        let request = CallRequest::Wait { condition, timeout_ms };
        self.record(DryRunEvent::Call(Box::new((request, CallAnswer::Wait(result.clone())))));
        Box::pin(ready(result))
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        let known = self.nodes.iter().find(|known| known.key == node).cloned();
        let facts =
            known.ok_or_else(|| CallError::Invalid(format!("{node} isn't a node of this cluster")));
        self.record(DryRunEvent::Call(Box::new((
            CallRequest::Refresh(node),
            CallAnswer::Refresh(facts.clone()),
        ))));
        Box::pin(ready(facts))
    }

    fn topology(&self) -> BoxFuture<'_, Result<Topology, CallError>> {
        let topology = Ok(Topology { cluster: "test".into(), nodes: self.nodes.clone() });
        self.record(DryRunEvent::Call(Box::new((
            CallRequest::Topology,
            CallAnswer::Topology(topology.clone()),
        ))));
        Box::pin(ready(topology))
    }

    fn job_call(&self, call: JobCall) -> BoxFuture<'_, Result<Value, CallError>> {
        let answer = match &call {
            JobCall::Keyspaces => Ok(json!(self.ring.ranges.keyspaces())),
            JobCall::Ranges(name) => self
                .ring
                .ranges
                .for_node(self.node, name, &node_hosts(&self.nodes))
                .map(|it| json!(it)),
            JobCall::Claim(_) => Ok(json!(Claimed::default())),
            JobCall::Release(_) => Ok(Value::Null),
            JobCall::Backups(call) => Ok(self.ring.answer_backups(call)),
            JobCall::Tunables => Ok(json!({})),
            JobCall::Repairs(call) => {
                let now = START_MS.saturating_add(self.slept_ms.load(Ordering::Relaxed));
                self.ring.answer(self.node, call, &node_hosts(&self.nodes), now)
            }
            JobCall::Machine(call) => self.machine_answer(call),
        };
        self.record(DryRunEvent::Call(Box::new((
            CallRequest::Job(call),
            CallAnswer::Job(answer.clone()),
        ))));
        Box::pin(ready(answer))
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        // A component may sleep for ever, and makes one call at a time.
        let slept = self.slept_ms.load(Ordering::Relaxed).saturating_add(duration_ms);
        self.slept_ms.store(slept, Ordering::Relaxed);
        let end = START_MS.saturating_add(slept);
        self.record(DryRunEvent::Call(Box::new((
            CallRequest::Sleep(duration_ms),
            CallAnswer::Sleep(end),
        ))));
        Box::pin(ready(()))
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        let now = START_MS.saturating_add(self.slept_ms.load(Ordering::Relaxed));
        self.record(DryRunEvent::Call(Box::new((CallRequest::Now, CallAnswer::Now(now)))));
        Box::pin(ready(now))
    }

    fn recorded_refusal(&self, _call: &str) -> Option<CallError> {
        None
    }

    fn record_refusal(&self, call: &str, why: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        let refused = (CallRequest::Refused(call.to_owned()), CallAnswer::Refused(why));
        self.record(DryRunEvent::Call(Box::new(refused)));
        Box::pin(ready(Ok(())))
    }

    fn log(&self, level: LogLevel, text: String) {
        self.record(DryRunEvent::Log(level, text));
    }

    fn progress(&self, text: String, part: Option<ProgressCount>) {
        self.record(DryRunEvent::Progress(text, part));
    }

    fn is_replaying(&self) -> bool {
        false
    }
}
