//! A host that answers from the table of cases.
use crate::support::{exited, facts};
use quorate_contract::{Condition, CqlRows, NodeFacts, RunResult, Topology, WaitResult};
use quorate_journal::{JobValues, RunResults};
use quorate_ports::{
    ActionKind, ActionOutcome, ActionRequest, BoxFuture, CallError, CapturedOutput, CqlCall,
    FileCall, FileOperation, FileResponse, HostCalls, JmxAnswer, JmxCall, JobCall, LogLevel,
    PeerRead, PeerScript, ProgressCount, Secret,
};
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, StageRun, Transition};
use serde_json::{Value, json};
use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
};

/// Host calls that answer as the case says, and record the requests.
pub(super) struct CaseHost {
    pub(super) answers: Mutex<VecDeque<Value>>,
    pub(super) calls: Mutex<Vec<String>>,
    pub(super) logged: Mutex<Vec<String>>,
    pub(super) result: Mutex<Value>,
    pub(super) further_targets: u32,
    /// Waits for health never end.
    pub(super) forever: bool,
    pub(super) waiting: AtomicUsize,
}

impl CaseHost {
    pub(super) fn new(case: &Value) -> Self {
        let answers = case["calls"].as_array().unwrap().clone().into();
        Self {
            answers: Mutex::new(answers),
            calls: Mutex::default(),
            logged: Mutex::default(),
            result: Mutex::default(),
            further_targets: 0,
            forever: false,
            waiting: AtomicUsize::new(0),
        }
    }

    fn answer(&self, call: String) -> Value {
        self.calls.lock().unwrap().push(call);
        self.answers.lock().unwrap().pop_front().unwrap_or_default()
    }

    /// Like [`Self::answer`], but fails if the answer has an `error`.
    fn try_answer(&self, call: String) -> Result<Value, CallError> {
        let answer = self.answer(call);
        let text = |name: &str| answer["error"][name].as_str().map(str::to_owned);
        match text("code").zip(text("message")) {
            Some((code, message)) => Err(CallError::Other { code, message }),
            None => Ok(answer),
        }
    }
}

/// This test's components ask for nothing else.
fn unexpected<T>(call: &str) -> BoxFuture<'_, T> {
    panic!("{call} isn't in any case")
}

impl HostCalls for CaseHost {
    fn run_action(&self, work: ActionRequest) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        let limit = work.timeout_ms.map(|limit| format!(" within {limit}")).unwrap_or_default();
        let call = match work.kind {
            ActionKind::Nodetool(args) => format!("nodetool {}", args.join(" ")),
            ActionKind::Shell(argv) => format!("shell {}", argv.join(" ")),
            ActionKind::Files(words) => format!("files {}", words.join(" ")),
            ActionKind::Script { args, .. } => format!("script {}", args.join(" ")),
        };
        let secrets = match work.secrets.is_empty() {
            true => String::new(),
            false => format!(" {}", json!(work.secrets)),
        };
        let answer = self.answer(call + &limit + &secrets);
        let bytes = |name: &str| answer[name].as_str().unwrap_or_default().as_bytes();
        let number = |name: &str| answer[name].as_u64();
        let captured = |name: &str| {
            let all = bytes(name);
            let (head, tail) = match number("head") {
                Some(head) => all.split_at(all.len().min(usize::try_from(head).unwrap())),
                None => (all, [].as_slice()),
            };
            let total_bytes = number("total").unwrap_or(all.len() as u64);
            CapturedOutput { head: head.into(), tail: tail.into(), total_bytes }
        };
        let [stdout, stderr] = ["stdout", "stderr"].map(captured);
        let code = answer["exit"].as_i64().unwrap_or(0);
        let outcome = match (answer["lost"].as_str(), number("timed-out")) {
            (Some(why), _) => {
                let lost = CallError::Other { code: "lost".into(), message: why.into() };
                Err(lost.with_output(stdout, stderr))
            }
            (None, Some(ms)) => Err(CallError::TimedOut(ms).with_output(stdout, stderr)),
            (None, None) => exited(code.try_into().unwrap(), "", "").map(|end| ActionOutcome {
                stdout,
                stderr,
                ..end
            }),
        };
        Box::pin(std::future::ready(outcome))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        let limit = timeout_ms.map(|limit| format!(" {limit}")).unwrap_or_default();
        let answer = self.try_answer(format!("wait {condition}{limit}"));
        if self.forever && matches!(condition, Condition::Healthy {}) {
            self.waiting.fetch_add(1, Ordering::SeqCst);
            return Box::pin(std::future::pending());
        }
        let waited = |answer| WaitResult { waited_ms: 42_000, node: facts_with_version(&answer) };
        Box::pin(std::future::ready(answer.map(waited)))
    }

    fn refresh(&self, _: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        let live = serde_json::from_value(self.answer("refresh".into())["live"].take()).unwrap();
        Box::pin(std::future::ready(Ok(NodeFacts { live, ..facts("UN") })))
    }

    fn topology(&self) -> BoxFuture<'_, Result<Topology, CallError>> {
        unexpected("topology")
    }

    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileResponse, CallError>> {
        let (path, encode) = (call.path, |options| serde_json::to_string(options).unwrap());
        let call = match &call.operation {
            FileOperation::Stat => format!("stat {path}"),
            FileOperation::Read(max_bytes) => format!("read {path} {max_bytes}"),
            FileOperation::Write(content, options) => {
                format!("write {path} {:02x?} {}", content.expose(), encode(options))
            }
            FileOperation::Put(sha256, options) => {
                format!("put {sha256} {path} {}", encode(options))
            }
            FileOperation::Copy(from, options) => format!("copy {from} {path} {}", encode(options)),
            FileOperation::Remove(sha256) => format!("remove {path} {sha256}"),
        };
        let response = self.try_answer(call).map(|answer| FileResponse {
            facts: serde_json::from_value(answer["facts"].clone()).unwrap(),
            content: answer["content"].as_str().map(|text| Secret::new(text.as_bytes().to_vec())),
        });
        Box::pin(std::future::ready(response))
    }

    fn peer_script(&self, script: PeerScript) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        let PeerScript { node, text, args, timeout_ms, .. } = script;
        let text = String::from_utf8(text).unwrap();
        let call = format!("peer-script {node} {text} {} {timeout_ms:?}", args.join(" "));
        let printed = |answer: Value| exited(0, answer["stdout"].as_str().unwrap(), "");
        Box::pin(std::future::ready(self.try_answer(call).and_then(printed)))
    }

    fn peer_read(&self, read: PeerRead) -> BoxFuture<'_, Result<Secret, CallError>> {
        let call = format!("peer-read {} {} {}", read.node, read.path, read.max_bytes);
        let content = |answer: Value| Secret::new(answer["content"].as_str().unwrap());
        Box::pin(std::future::ready(self.try_answer(call).map(content)))
    }

    fn cql(&self, call: CqlCall) -> BoxFuture<'_, Result<CqlRows, CallError>> {
        let options = serde_json::to_string(&call.options).unwrap();
        let call = format!("{} {} {options}", call.interface(), call.statement);
        let rows = |mut answer: Value| serde_json::from_value(answer["result"].take()).unwrap();
        Box::pin(std::future::ready(self.try_answer(call).map(rows)))
    }

    fn jmx(&self, call: JmxCall) -> BoxFuture<'_, Result<JmxAnswer, CallError>> {
        let call = format!("jmx {} {}", call.request.words().join(" "), json!(call.options));
        let parse = |mut answer: Value| serde_json::from_value(answer["result"].take()).unwrap();
        Box::pin(std::future::ready(self.try_answer(call).map(parse)))
    }

    fn job_call(&self, call: JobCall) -> BoxFuture<'_, Result<Value, CallError>> {
        let call = match call {
            JobCall::Keyspaces => "keyspaces".into(),
            JobCall::Ranges(keyspace) => format!("ranges {keyspace}"),
            JobCall::Claim(claim) => format!("claim {}", serde_json::to_string(&claim).unwrap()),
            JobCall::Release(rest_ms) => format!("release {rest_ms}"),
            JobCall::Backups(call) => format!("backups {}", serde_json::to_string(&call).unwrap()),
            JobCall::Tunables => "tunables".into(),
            JobCall::Repairs(call) => format!("repairs {}", serde_json::to_string(&call).unwrap()),
            JobCall::Machine(call) => match call.parts() {
                (verb, Some(key)) => format!("machines {verb} {key}"),
                (verb, None) => format!("machines {verb}"),
            },
        };
        Box::pin(std::future::ready(self.try_answer(call).map(|answer| answer["result"].clone())))
    }

    /// The earlier stage `read` has a node with each status. `n1` has a value, and so has
    /// each of the further targets.
    fn job_values(&self) -> Arc<JobValues> {
        let mut results = RunResults::default();
        let next_stage = Transition::StageStarted { nodes: [].into() };
        results.apply(&next_stage);
        let value = Some(r#"{"free-bytes":"zä"}"#.into());
        results.set(NodeId(1), RunResult { value, report: Vec::new() });
        let further = (5..5 + self.further_targets).map(NodeId);
        for node in further.clone() {
            let value = Some(json!({"free-bytes": "1", "more": "x".repeat(2_000)}).to_string());
            results.set(node, RunResult { value, report: Vec::new() });
        }
        results.apply(&next_stage);
        let phases = [NodePhase::Done, NodePhase::Skipped, NodePhase::Failed];
        let mut read =
            StageRun { nodes: (1..).map(NodeId).zip(phases).collect(), ..StageRun::default() };
        read.nodes.extend(further.map(|node| (node, NodePhase::Done)));
        let targets =
            (1..5 + self.further_targets).map(|number| (NodeId(number), format!("n{number}")));
        Arc::new(results.values(targets, [("read", &read)]))
    }

    fn set_result(&self, result: RunResult) {
        *self.result.lock().unwrap() = json!(result);
    }

    fn sleep(&self, ms: u64) -> BoxFuture<'_, ()> {
        self.answer(format!("sleep {ms}"));
        Box::pin(std::future::ready(()))
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        unexpected("now")
    }

    fn recorded_refusal(&self, _: &str) -> Option<CallError> {
        None
    }

    fn record_refusal(&self, _: &str, _: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn log(&self, level: LogLevel, text: String) {
        self.logged.lock().unwrap().push(format!("{level:?}: {text}"));
    }

    fn progress(&self, text: String, part: Option<ProgressCount>) {
        let part = part
            .map(|ProgressCount { done, total, .. }| format!(" {done}/{total}"))
            .unwrap_or_default();
        self.logged.lock().unwrap().push(format!("> {text}{part}"));
    }

    fn is_replaying(&self) -> bool {
        false
    }
}

pub(super) fn facts_with_version(value: &Value) -> NodeFacts {
    NodeFacts { version: value["version"].as_str().map(str::to_owned), ..facts("UN") }
}
