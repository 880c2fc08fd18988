//! Shared test support: the hostile components, and host calls that only record.
#![allow(dead_code, missing_docs, unreachable_pub, clippy::unwrap_used)]

mod engines;
mod guests;
pub mod made;

pub use engines::{bundled_engine, engine, lock, uncached_engine};
pub use guests::clear_build_env;
use guests::guest;
use quorate_contract::{
    Condition, CqlRows, NodeFacts, NodeState, RunContext, Topology, WaitResult,
};
use quorate_journal::JobValues;
use quorate_ports::{
    ActionKind, ActionOutcome, ActionRequest, AttributeResult, BoxFuture, CallError,
    CapturedOutput, CommandHost, CqlCall, Exit, FileCall, FileOperation, FileResponse, HostCalls,
    JmxAnswer, JmxCall, JmxRequest, LogLevel, PeerRead, ProgressCount, RunInput, Secret,
};
use quorate_wasm::{WasmCommand, WasmEngine};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Instant,
};
use tokio::sync::{Notify, Semaphore};

/// Returns a component of `tests/hostile-plugins`.
pub fn hostile(name: &str) -> Vec<u8> {
    guest("hostile-plugins", name)
}

/// Returns a component of `tests/frozen-plugins`.
pub fn frozen(name: &str) -> Vec<u8> {
    guest("frozen-plugins", name)
}

/// Touches as much stack as a real host call may. A guest must not keep that memory.
#[inline(never)]
fn use_deep_stack() {
    std::hint::black_box(&[std::hint::black_box(1_u8); 512 << 10]);
}

/// A bundled component.
pub fn bundled(name: &str) -> &'static [u8] {
    let commands = &quorate_fixtures::bundle().commands;
    commands.iter().find(|command| command.name == name).unwrap().bytes()
}

pub async fn load(engine: &WasmEngine, name: &str) -> Arc<WasmCommand> {
    let _lock = lock(name);
    engine.load(name, hostile(name)).await.unwrap()
}

/// Runs the current test in a child process, where no other test adds memory or threads. Returns
/// `true` once the child has passed, and `false` in the child.
pub fn passed_in_child() -> bool {
    const IS_CHILD: &str = "QUORATE_TEST_IS_CHILD";
    if std::env::var_os(IS_CHILD).is_some() {
        return false;
    }
    let output = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "--show-output", std::thread::current().name().unwrap()])
        .env(IS_CHILD, "1")
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    print!("{text}{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && text.contains(" 1 passed;"));
    true
}

pub fn facts(state: &str) -> NodeFacts {
    NodeFacts {
        live: None,
        key: "n1".into(),
        host_id: None,
        address: "192.0.2.1".into(),
        data_center: "dc1".into(),
        rack: "r1".into(),
        state: NodeState(state.into()),
        version: Some("5.0.4".into()),
    }
}

pub fn input(state: &str, arguments: serde_json::Value) -> RunInput {
    RunInput {
        seed: 42,
        counts_as_out: true,
        now_ms: 1_700_000_000_000,
        node: facts(state),
        context: RunContext {
            job: "j1".into(),
            stage: "main".into(),
            attempt: 1,
            cluster: "test".into(),
            arguments: serde_json::from_value::<BTreeMap<_, _>>(arguments).unwrap(),
            timeout_ms: None,
            left_out: 0,
            target_index: 0,
            target_count: 1,
            created_ms: 0,
            targets: None,
            health_check: None,
            new_hosts: Vec::new(),
        },
    }
}

pub fn default_input() -> RunInput {
    input("UN", serde_json::json!({}))
}

/// Returns the input that makes the component `misbehaves` do so in this way.
pub fn misbehaviour(how: &str) -> RunInput {
    input("UN", serde_json::json!({"how": how}))
}

/// How the calls' sleep ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SleepMode {
    /// At once.
    Short,
    /// When the test says so.
    UntilWoken,
}

/// Records all requests and answers actions in order, with exit status 0 once no answer is left.
pub struct FakeCalls {
    pub answers: Mutex<VecDeque<Result<ActionOutcome, CallError>>>,
    pub sleep: SleepMode,
    /// Guests that sleep now.
    pub asleep: AtomicUsize,
    pub fell_asleep: Notify,
    pub wake: Semaphore,
    /// Whether the run is a replay of an interrupted one.
    pub is_replay: AtomicBool,
    /// A wait for Cassandra to stop times out.
    pub never_stops: AtomicBool,
    /// The content that every read gets, if the test gives one. `stat` then finds no file.
    pub file: Mutex<Option<Secret>>,
    /// The options of each write of that content.
    pub writes: Mutex<Vec<quorate_contract::WriteOptions>>,
    /// The block of each program that a block has run.
    pub program_blocks: Mutex<Vec<String>>,
    pub values: Mutex<Arc<JobValues>>,
    lines: Mutex<Vec<String>>,
    began: Instant,
}

impl FakeCalls {
    pub fn new() -> Arc<Self> {
        Self::with(SleepMode::Short, [])
    }

    pub fn sleeping() -> Arc<Self> {
        Self::with(SleepMode::UntilWoken, [])
    }

    pub fn answering(
        answers: impl IntoIterator<Item = Result<ActionOutcome, CallError>>,
    ) -> Arc<Self> {
        Self::with(SleepMode::Short, answers)
    }

    fn with(
        sleep: SleepMode,
        answers: impl IntoIterator<Item = Result<ActionOutcome, CallError>>,
    ) -> Arc<Self> {
        Arc::new(Self {
            answers: Mutex::new(answers.into_iter().collect()),
            sleep,
            values: Mutex::default(),
            asleep: AtomicUsize::new(0),
            fell_asleep: Notify::new(),
            wake: Semaphore::new(0),
            is_replay: AtomicBool::new(false),
            never_stops: AtomicBool::new(false),
            file: Mutex::default(),
            writes: Mutex::default(),
            program_blocks: Mutex::default(),
            lines: Mutex::default(),
            began: Instant::now(),
        })
    }

    /// Everything that was asked for, in order.
    pub fn lines(&self) -> Vec<String> {
        self.lines.lock().unwrap().clone()
    }

    /// The same without log lines and progress.
    pub fn calls(&self) -> Vec<String> {
        let own = |line: &String| !line.starts_with("log ") && !line.starts_with("> ");
        self.lines().into_iter().filter(own).collect()
    }

    /// Waits until so many guests sleep.
    pub async fn until_asleep(&self, count: usize) {
        loop {
            let notified = self.fell_asleep.notified();
            if self.asleep.load(Ordering::SeqCst) >= count {
                return;
            }
            notified.await;
        }
    }

    fn record(&self, line: String) {
        self.lines.lock().unwrap().push(line);
    }
}

/// Counts down also where the sleeping future is dropped.
struct SleepGuard<'a>(&'a FakeCalls);

impl Drop for SleepGuard<'_> {
    fn drop(&mut self) {
        self.0.asleep.fetch_sub(1, Ordering::SeqCst);
    }
}

pub fn exited(code: i32, stdout: &str, stderr: &str) -> Result<ActionOutcome, CallError> {
    let captured = |text: &str| CapturedOutput {
        head: text.as_bytes().to_vec(),
        tail: Vec::new(),
        total_bytes: text.len() as u64,
    };
    Ok(ActionOutcome { exit: Exit::Code(code), stdout: captured(stdout), stderr: captured(stderr) })
}

impl HostCalls for FakeCalls {
    fn job_values(&self) -> Arc<JobValues> {
        self.values.lock().unwrap().clone()
    }

    fn run_action(&self, work: ActionRequest) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        let ActionRequest { kind, stdin, env, secrets, timeout_ms, on_lost, block, .. } = work;
        if matches!(kind, ActionKind::Shell(_)) {
            self.program_blocks.lock().unwrap().extend(block);
        }
        let mut line = match kind {
            ActionKind::Shell(argv) => format!("shell {argv:?}"),
            ActionKind::Nodetool(args) => format!("nodetool {args:?}"),
            ActionKind::Files(words) => format!("files {words:?}"),
            ActionKind::Script { text, interpreter, args } => {
                let text = String::from_utf8_lossy(&text);
                format!("script {text:?} {interpreter:?} {args:?}")
            }
        };
        if !stdin.is_empty() {
            line += &format!(" stdin={:?}", String::from_utf8_lossy(&stdin));
        }
        if !env.is_empty() {
            line += &format!(" env={env:?}");
        }
        line.extend(secrets.descriptions().map(|secret| format!(" {secret}")));
        if let Some(timeout_ms) = timeout_ms {
            line += &format!(" timeout={timeout_ms}");
        }
        self.record(format!("{line} lost={on_lost:?}"));
        let answer = self.answers.lock().unwrap().pop_front();
        Box::pin(std::future::ready(answer.unwrap_or_else(|| exited(0, "", ""))))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        self.record(format!("wait {condition:?} {timeout_ms:?}"));
        if matches!(condition, Condition::Stopped {}) && self.never_stops.load(Ordering::Relaxed) {
            return Box::pin(std::future::ready(Err(CallError::TimedOut(timeout_ms.unwrap_or(0)))));
        }
        Box::pin(std::future::ready(Ok(WaitResult { waited_ms: 61_500, node: facts("UN") })))
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        self.record(format!("refresh {node}"));
        Box::pin(std::future::ready(Ok(facts("UN"))))
    }

    fn topology(&self) -> BoxFuture<'_, Result<Topology, CallError>> {
        self.record("topology".into());
        let topology = Topology { cluster: "test".into(), nodes: vec![facts("UN")] };
        Box::pin(std::future::ready(Ok(topology)))
    }

    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileResponse, CallError>> {
        self.record(format!("files {} {:?}", call.path, call.limits));
        let mut file = self.file.lock().unwrap();
        if file.is_some() && matches!(call.operation, FileOperation::Stat) {
            return Box::pin(std::future::ready(Ok(FileResponse { facts: None, content: None })));
        }
        if let (Some(old), FileOperation::Write(new, options)) = (&mut *file, call.operation) {
            *old = new;
            self.writes.lock().unwrap().push(options);
        }
        let facts = serde_json::from_value(serde_json::json!({
            "sha256": "ab".repeat(32),
            "path": call.path, "size": 0, "mode": "600", "modified-ms": 9000, "replaceable": true,
        }));
        Box::pin(std::future::ready(Ok(FileResponse {
            facts: facts.unwrap(),
            content: file.clone(),
        })))
    }

    fn peer_read(&self, read: PeerRead) -> BoxFuture<'_, Result<Secret, CallError>> {
        self.record(format!("peer-files {} {:?}", read.path, read.limits));
        Box::pin(std::future::ready(Ok(Secret::new(""))))
    }

    fn jmx(&self, call: JmxCall) -> BoxFuture<'_, Result<JmxAnswer, CallError>> {
        self.record(format!("jmx {:?}", call.request));
        if call.request.words().iter().any(|word| word.ends_with("Unavailable")) {
            let error = CallError::Other { code: "jmx-unavailable".into(), message: "off".into() };
            return Box::pin(std::future::ready(Err(error)));
        }
        Box::pin(std::future::ready(Ok(match call.request {
            JmxRequest::Read(all) => {
                JmxAnswer::Values(vec![AttributeResult::Json("7".into()); all.len()])
            }
            JmxRequest::Names { .. } => JmxAnswer::Names(Vec::new()),
            JmxRequest::Invoke(_) => JmxAnswer::Returned("null".into()),
            JmxRequest::Set(write) => JmxAnswer::Written { before: "0".into(), after: write.json },
        })))
    }

    fn cql(&self, call: CqlCall) -> BoxFuture<'_, Result<CqlRows, CallError>> {
        self.record(format!("{} {}", call.interface(), call.statement));
        let mut answer = CqlRows::default();
        if call.statement.ends_with("system_views.settings WHERE name IN ('concurrent_reads')") {
            answer.rows.push(vec!["concurrent_reads".into(), "64".into()]);
        }
        Box::pin(std::future::ready(Ok(answer)))
    }

    fn job_call(
        &self,
        call: quorate_ports::JobCall,
    ) -> BoxFuture<'_, Result<serde_json::Value, CallError>> {
        self.record(format!("job {call:?}"));
        Box::pin(std::future::ready(Ok(serde_json::Value::Null)))
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        self.record(format!("sleep {duration_ms}"));
        Box::pin(async move {
            if self.sleep == SleepMode::UntilWoken {
                use_deep_stack();
                self.asleep.fetch_add(1, Ordering::SeqCst);
                let _asleep = SleepGuard(self);
                self.fell_asleep.notify_one();
                self.wake.acquire().await.unwrap().forget();
            }
        })
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        // Never 0, however fast the machine is.
        Box::pin(std::future::ready(self.began.elapsed().as_millis() as u64 + 1))
    }

    fn recorded_refusal(&self, _: &str) -> Option<CallError> {
        None
    }

    fn record_refusal(&self, _: &str, _: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn log(&self, level: LogLevel, text: String) {
        self.record(format!("log {level:?} {text}"));
    }

    fn progress(&self, text: String, _: Option<ProgressCount>) {
        self.record(format!("> {text}"));
    }

    fn is_replaying(&self) -> bool {
        self.is_replay.load(Ordering::SeqCst)
    }
}

/// Runs a command to its end.
pub async fn run(
    command: &Arc<WasmCommand>,
    input: RunInput,
    calls: &Arc<FakeCalls>,
) -> quorate_ports::Outcome {
    command.run(input, Arc::<FakeCalls>::clone(calls)).await
}

/// Memory of this process, as Linux tells it.
pub fn resident_bytes() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse::<usize>().unwrap() * 1024
}
