//! One node's run in a dry run: records its calls, crashes it after each, and replays it.
//!
//! A crash drops the component's instance when a call is recorded and not yet answered. The next
//! instance gets the recorded answers from the runner's [`PastCalls`], as in `quorate continue`.
use super::simulated_nodes::SimulatedNodes;
use parking_lot::{Mutex, MutexGuard};
use quorate_contract::{Condition, CqlRows, NodeFacts, Topology, WaitResult};
use quorate_journal::{
    ActionOutcome, ActionRequest, CallAnswer, CallError, CallRequest, CqlCall, JmxAnswer, JmxCall,
    JobCall, JobValues, LogLevel, PastCall, ProgressCount, RunResult,
};
use quorate_ports::{
    BoxFuture, CommandHost, FileCall, FileResponse, HostCalls, Outcome, PeerRead, PeerScript,
    RunInput, Secret,
};
use quorate_ring::NodeId;
use quorate_runner::PastCalls;
use serde_json::Value;
use std::{collections::VecDeque, future::pending, sync::Arc};
use tokio::sync::mpsc;

/// The calls of a run that are all followed by a crash. Every replay repeats all earlier calls, so
/// a longer run crashes only when their number has doubled.
const ALWAYS_CRASHED_CALLS: usize = 128;

/// One thing that a component did during a dry run.
#[derive(Clone, Debug, PartialEq)]
pub enum DryRunEvent {
    /// A call to the host, with its answer.
    Call(Box<(CallRequest, CallAnswer)>),
    /// A log line.
    Log(LogLevel, String),
    /// A progress report.
    Progress(String, Option<ProgressCount>),
    /// The value that the run returned, as JSON.
    Value(String),
}

/// The part of a run that survives a crash.
#[derive(Default)]
pub(super) struct RunRecord {
    pub(super) events: Vec<DryRunEvent>,
    pub(super) crashes: usize,
    pub(super) result: RunResult,
    calls: Vec<PastCall>,
    /// The answers of the file calls. A real node keeps a copy of each file that was read.
    files: VecDeque<Result<FileResponse, CallError>>,
    now_ms: u64,
}

/// The reason for which an instance is dropped.
enum Interruption {
    Crash,
    Diverged(String),
}

/// Runs a command on one node to its end. A replay that differs fails the node as `diverged`.
pub(super) async fn run_node(
    command: &dyn CommandHost,
    input: RunInput,
    node: NodeId,
    nodes: &Arc<SimulatedNodes>,
    values: &Arc<JobValues>,
    crashes: bool,
) -> (RunRecord, Outcome) {
    let mut record = RunRecord { now_ms: input.now_ms, ..RunRecord::default() };
    loop {
        let (interruptions, mut interrupted) = mpsc::unbounded_channel();
        let calls = Arc::new(InstanceCalls {
            node,
            nodes: nodes.clone(),
            values: values.clone(),
            past: PastCalls::new(record.calls.clone()),
            past_files: Mutex::new(record.files.clone()),
            record: Mutex::new(record),
            crashes,
            interruptions,
        });
        let end = tokio::select! {
            outcome = command.run(input.clone(), calls.clone()) => match calls.past.finish() {
                Ok(()) => Ok(outcome),
                Err(divergence) => Err(Interruption::Diverged(divergence.to_string())),
            },
            Some(interruption) = interrupted.recv() => Err(interruption),
        };
        record = std::mem::take(&mut *calls.record());
        match end {
            Ok(outcome) => return (record, outcome),
            Err(Interruption::Crash) => record.crashes += 1,
            Err(Interruption::Diverged(why)) => {
                let message = format!("{why} (simulated crash after call {})", record.calls.len());
                return (record, Outcome::failed("diverged", message));
            }
        }
    }
}

/// The host of one instance of the component.
struct InstanceCalls {
    node: NodeId,
    nodes: Arc<SimulatedNodes>,
    values: Arc<JobValues>,
    past: PastCalls,
    past_files: Mutex<VecDeque<Result<FileResponse, CallError>>>,
    record: Mutex<RunRecord>,
    crashes: bool,
    interruptions: mpsc::UnboundedSender<Interruption>,
}

impl InstanceCalls {
    fn record(&self) -> MutexGuard<'_, RunRecord> {
        self.record.lock()
    }

    /// Has the instance dropped, and never returns.
    async fn interrupt<T>(&self, interruption: Interruption) -> T {
        // The receiver lives as long as the instance.
        let _ = self.interruptions.send(interruption);
        pending().await
    }

    /// Returns the recorded answer to a request, or `None` if the call is new.
    async fn recall(&self, request: &CallRequest) -> Option<CallAnswer> {
        match self.past.recall(request) {
            Ok(call) => call?.answer,
            Err(divergence) => self.interrupt(Interruption::Diverged(divergence.to_string())).await,
        }
    }

    /// Records a new call. Never returns if a crash follows it.
    async fn record_call(&self, request: CallRequest, answer: CallAnswer) {
        let count = {
            let mut record = self.record();
            record.events.push(DryRunEvent::Call(Box::new((request.clone(), answer.clone()))));
            record.calls.push(PastCall { request, tries: Vec::new(), answer: Some(answer) });
            record.calls.len()
        };
        if self.crashes && (count <= ALWAYS_CRASHED_CALLS || count.is_power_of_two()) {
            self.interrupt(Interruption::Crash).await
        }
    }

    /// Records an event, unless an earlier instance has recorded it.
    fn record_event(&self, event: DryRunEvent) {
        if !self.is_replaying() {
            self.record().events.push(event);
        }
    }

    fn recall_file(&self) -> Option<Result<FileResponse, CallError>> {
        self.past_files.lock().pop_front()
    }

    /// Reads a peer's file for a replay. As in a job, only its digest was recorded.
    async fn read_again(&self, read: &PeerRead, digest: &str) -> Secret {
        let what = format!("{} on {}", read.path, read.node);
        let why = match self.nodes.peer_read(read) {
            Ok((found, content)) if found == digest => return content,
            Ok(_) => format!("{what} has changed since the plugin read it"),
            Err(error) => format!("cannot read {what} again: {error}"),
        };
        self.interrupt(Interruption::Diverged(format!("cannot replay the plugin: {why}"))).await
    }

    /// Advances the run's clock, and returns the time.
    fn advance(&self, duration_ms: u64) -> u64 {
        let mut record = self.record();
        record.now_ms = record.now_ms.saturating_add(duration_ms);
        record.now_ms
    }
}

/// Answers a request from the record. If the call is new, evaluates `$new` and records it.
macro_rules! answer {
    ($self:ident, $request:expr, $kind:path, $new:expr) => {
        Box::pin(async move {
            let request = $request;
            if let Some($kind(answer)) = $self.recall(&request).await {
                return answer;
            }
            let answer = $new;
            $self.record_call(request, $kind(Clone::clone(&answer))).await;
            answer
        })
    };
}

impl HostCalls for InstanceCalls {
    fn run_action(&self, work: ActionRequest) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        let request = CallRequest::Act(work.clone());
        answer!(self, request, CallAnswer::Act, Ok(self.nodes.action(self.node, &work)))
    }

    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileResponse, CallError>> {
        Box::pin(async move {
            let work = call.to_work(None);
            let request = CallRequest::Act(work.clone());
            if let Some(response) = self.recall(&request).await.and_then(|_| self.recall_file()) {
                return response;
            }
            let response = self.nodes.file(self.node, &call);
            self.record().files.push_back(response.clone());
            let outcome = response.clone().map(|_| self.nodes.action(self.node, &work));
            self.record_call(request, CallAnswer::Act(outcome)).await;
            response
        })
    }

    fn peer_script(&self, script: PeerScript) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        let request = CallRequest::PeerScript(script.clone());
        answer!(self, request, CallAnswer::PeerScript, self.nodes.peer_script(&script))
    }

    fn peer_read(&self, read: PeerRead) -> BoxFuture<'_, Result<Secret, CallError>> {
        Box::pin(async move {
            let request = CallRequest::PeerRead(read.clone());
            if let Some(CallAnswer::PeerRead(digest)) = self.recall(&request).await {
                return Ok(self.read_again(&read, &digest?).await);
            }
            let file = self.nodes.peer_read(&read);
            let digest = file.clone().map(|(digest, _)| digest);
            self.record_call(request, CallAnswer::PeerRead(digest)).await;
            file.map(|(_, content)| content)
        })
    }

    fn jmx(&self, call: JmxCall) -> BoxFuture<'_, Result<JmxAnswer, CallError>> {
        let request = CallRequest::Jmx(call.clone());
        answer!(self, request, CallAnswer::Jmx, self.nodes.jmx(self.node, &call))
    }

    fn cql(&self, call: CqlCall) -> BoxFuture<'_, Result<CqlRows, CallError>> {
        let request = CallRequest::Cql(call.clone());
        answer!(self, request, CallAnswer::Cql, self.nodes.cql(self.node, &call))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        let request = CallRequest::Wait { condition, timeout_ms };
        answer!(self, request, CallAnswer::Wait, Ok(self.nodes.wait(self.node)))
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        let request = CallRequest::Refresh(node.clone());
        answer!(self, request, CallAnswer::Refresh, self.nodes.refresh(&node))
    }

    fn topology(&self) -> BoxFuture<'_, Result<Topology, CallError>> {
        answer!(self, CallRequest::Topology, CallAnswer::Topology, Ok(self.nodes.topology()))
    }

    fn job_call(&self, call: JobCall) -> BoxFuture<'_, Result<Value, CallError>> {
        let (request, now_ms) = (CallRequest::Job(call.clone()), self.record().now_ms);
        answer!(self, request, CallAnswer::Job, self.nodes.job_call(self.node, &call, now_ms))
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let request = CallRequest::Sleep(duration_ms);
            if self.recall(&request).await.is_none() {
                self.record_call(request, CallAnswer::Sleep(self.advance(duration_ms))).await;
            }
        })
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        let now_ms = self.record().now_ms;
        answer!(self, CallRequest::Now, CallAnswer::Now, now_ms)
    }

    fn recorded_refusal(&self, call: &str) -> Option<CallError> {
        self.past.recall_refusal(call)
    }

    fn record_refusal(&self, call: &str, why: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        let request = CallRequest::Refused(call.to_owned());
        Box::pin(async move {
            if self.recall(&request).await.is_none() {
                self.record_call(request, CallAnswer::Refused(why)).await;
            }
            Ok(())
        })
    }

    fn job_values(&self) -> Arc<JobValues> {
        self.values.clone()
    }

    fn set_result(&self, result: RunResult) {
        let mut record = self.record();
        record.events.extend(result.value.clone().map(DryRunEvent::Value));
        record.result = result;
    }

    fn log(&self, level: LogLevel, text: String) {
        self.record_event(DryRunEvent::Log(level, text));
    }

    fn progress(&self, text: String, part: Option<ProgressCount>) {
        self.record_event(DryRunEvent::Progress(text, part));
    }

    fn is_replaying(&self) -> bool {
        !self.past.is_empty()
    }

    fn is_mock_node(&self) -> bool {
        true
    }
}
