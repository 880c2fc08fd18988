//! Creates, tests and builds each language's templates outside this repository, as a user would.
//! One table of cases applies to all. Installs what each language needs.

use crate::support::{clear_build_env, engine, exited, facts, input, resident_bytes};
use quorate_contract::{
    Argument, ClusterChange, Condition, CqlRows, Group, Manifest, NodeFacts, NodeState,
    PlanContext, RunResult, StrategyManifest, StrategyNode, StrategyView, Topology, WaitResult,
};
use quorate_journal::{JobValues, RunResults};
use quorate_ports::{
    ActionKind, ActionOutcome, ActionRequest, BoxFuture, CallError, CapturedOutput, CommandHost,
    CqlCall, FileCall, FileOperation, FileResponse, HostCalls, JobCall, LogLevel, Outcome,
    PeerRead, PeerScript, ProgressCount, Secret, StrategyHost,
};
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, StageRun, Transition};
use quorate_templates::{SdkUpdate, UpdateOptions};
use quorate_wasm::{
    Capability, GuestLimits, WasmCommand, WasmEngine, WasmEngineOptions, WasmStrategy,
};
use serde_json::{Value, json};
use std::{
    collections::VecDeque,
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    task::Poll,
    time::{Duration, Instant},
};

fn templates() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../sdk/templates")
}

fn case_table() -> Value {
    serde_json::from_slice(&fs::read(templates().join("cases.json")).unwrap()).unwrap()
}

/// Runs a program to its end, which must be a good one.
fn run_successfully(directory: &Path, argv: &[&str]) {
    let mut program = process::Command::new(argv[0]);
    program.args(&argv[1..]).current_dir(directory);
    clear_build_env(&mut program);
    program.env_remove("CARGO_TARGET_DIR");
    let output = program.output().unwrap_or_else(|error| panic!("{}: {error}", argv[0]));
    let [out, err] = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    assert!(output.status.success(), "{argv:?} in {}:\n{out}\n{err}", directory.display());
}

/// A command of each language that does what is easily got wrong.
fn odd_plugins() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/odd-plugins")
}

/// Puts the files of a directory over those of a project.
fn copy_over(project: &Path, directory: &Path) {
    for entry in fs::read_dir(directory).unwrap() {
        let from = entry.unwrap().path();
        let to = project.join(from.file_name().unwrap());
        if from.is_dir() {
            copy_over(&to, &from);
        } else {
            fs::copy(&from, &to).unwrap();
        }
    }
}

/// Writes the files of a new project.
fn create_project(project: &Path, language: &str, kind: &str, name: &str) {
    for file in quorate_templates::project_files(language, kind, name) {
        let path = project.join(&file.path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, &file.bytes).unwrap();
        let mode = if file.is_executable { 0o755 } else { 0o644 };
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
    }
}

/// Replaces text in a file, which must contain it.
fn replace_in(file: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(old), "{} lacks {old}", file.display());
    fs::write(file, text.replace(old, new)).unwrap();
}

/// Replaces the template's import of `nodetool`. A Rust project has no world.
fn set_imports(project: &Path, language: &str, interfaces: &str) {
    if language != "rust" {
        let line = |name: &str| format!("  import quorate:plugin/{name}@0.1.0;\n");
        let lines: String = interfaces.split_whitespace().map(line).collect();
        replace_in(&project.join("wit/world.wit"), &line("nodetool"), &lines);
    }
}

/// Builds and loads the command of a project.
async fn build_command(project: &Path, language: &str) -> Arc<WasmCommand> {
    run_successfully(project, &["./build.sh"]);
    let bytes = fs::read(project.join("plugin.wasm")).unwrap();
    engine(GuestLimits::default()).load(language, bytes).await.unwrap()
}

/// A project's component, after its own tests. `tools` is the directory in which its build keeps
/// what it installs; the second project takes that of the first.
fn build_project(home: &Path, language: &str, kind: &str, tools: &str, tests: &[&str]) -> Vec<u8> {
    let project = home.join(kind);
    match kind {
        "strategy" => create_project(&project, language, kind, "biggest-rack-first"),
        _ => create_project(&project, language, "command", "hello-restart"),
    }
    if kind != "command" {
        std::os::unix::fs::symlink(home.join("command").join(tools), project.join(tools)).unwrap();
    }
    match kind {
        "odd" => {
            copy_over(&project, &odd_plugins().join(language));
            set_imports(&project, language, "shell");
        }
        _ => run_successfully(&project, tests),
    }
    let started = Instant::now();
    run_successfully(&project, &["./build.sh"]);
    let bytes = fs::read(project.join("plugin.wasm")).unwrap();
    println!("{language}-{kind}: {} kB, built in {:.1?}", bytes.len() / 1000, started.elapsed());
    bytes
}

/// Host calls that answer as the case says, and record the requests.
struct CaseHost {
    answers: Mutex<VecDeque<Value>>,
    calls: Mutex<Vec<String>>,
    logged: Mutex<Vec<String>>,
    result: Mutex<Value>,
    further_targets: u32,
    /// Waits for health never end.
    forever: bool,
    waiting: AtomicUsize,
}

impl CaseHost {
    fn new(case: &Value) -> Self {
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
            .map(|ProgressCount { done, total }| format!(" {done}/{total}"))
            .unwrap_or_default();
        self.logged.lock().unwrap().push(format!("> {text}{part}"));
    }

    fn is_replaying(&self) -> bool {
        false
    }
}

fn facts_with_version(value: &Value) -> NodeFacts {
    NodeFacts { version: value["version"].as_str().map(str::to_owned), ..facts("UN") }
}

async fn check_command(language: &str, command: &Arc<WasmCommand>, table: &Value) {
    let manifest: Manifest = serde_json::from_value(table["manifests"]["command"].clone()).unwrap();
    assert_eq!(*command.manifest(), manifest);
    let granted: Vec<String> =
        command.capabilities().iter().map(|one| format!("{one:?}")).collect();
    assert_eq!(granted, ["Nodetool", "Service"]);
    check_runs(language, command, &table["command"]).await;
}

async fn check_runs(language: &str, command: &Arc<WasmCommand>, cases: &Value) {
    for case in cases.as_array().unwrap() {
        let host = Arc::new(CaseHost::new(case));
        let mut input = input("UN", case["arguments"].clone());
        input.node = facts_with_version(case);
        input.context.new_hosts.extend(case["new-host"].as_str().map(str::to_owned));
        if let Some(stage) = case["stage"].as_str() {
            input.context.stage = stage.into();
        }
        let end = match command.run(input, Arc::<CaseHost>::clone(&host)).await {
            Outcome::Done(what) => json!({"status": "done", "summary": what}),
            Outcome::Skipped(why) => json!({"status": "skipped", "summary": why}),
            Outcome::Failed { code, message, advice } => {
                if let Some(expected) = case.get("advice") {
                    assert_eq!(json!(advice), *expected, "{}", case["case"]);
                }
                json!({"code": code, "message": message})
            }
        };
        let expected: Vec<&str> = case["calls"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| one["call"].as_str().unwrap())
            .collect();
        assert_eq!(*host.calls.lock().unwrap(), expected, "{}", case["case"]);
        // What to type has another name in some.
        let answer = case.get(format!("answer in {language}")).unwrap_or(&case["answer"]);
        assert_eq!(end, *answer, "{}", case["case"]);
        assert_eq!(json!(*host.logged.lock().unwrap()), case["shown"], "{}", case["case"]);
        assert_eq!(*host.result.lock().unwrap(), case["result"], "{}", case["case"]);
    }
}

fn target(value: &Value) -> StrategyNode {
    let text = |at: usize| value[at].as_str().unwrap().to_owned();
    StrategyNode {
        id: value[0].as_u64().unwrap().try_into().unwrap(),
        key: format!("n{}", value[0]),
        data_center: text(1),
        rack: text(2),
        state: NodeState("UN".into()),
        phase: text(3),
        past_duration_ms: None,
        slack: Some(1),
        version: None,
        seed: None,
        load_bytes: None,
    }
}

async fn check_strategy(strategy: &WasmStrategy, table: &Value) {
    let manifest = table["manifests"]["strategy"].clone();
    assert_eq!(*strategy.manifest(), serde_json::from_value::<StrategyManifest>(manifest).unwrap());
    for case in table["strategy"].as_array().unwrap() {
        let view = StrategyView {
            cluster: "test".into(),
            arguments: serde_json::from_value(case["arguments"].clone()).unwrap(),
            nodes: case["nodes"].as_array().unwrap().iter().map(target).collect(),
        };
        match (strategy.propose(view).await.proposal, case["answer"]["message"].as_str()) {
            (Ok(proposal), None) => {
                let groups: Vec<Group> = serde_json::from_value(case["answer"].clone()).unwrap();
                assert_eq!(proposal.groups, groups, "{}", case["case"]);
            }
            (Err(error), Some(message)) => assert_eq!(error.message, message, "{}", case["case"]),
            (other, _) => panic!("{}: {other:?}", case["case"]),
        }
    }
}

/// What is needed to build a language's projects: where its build keeps what it installs, and how
/// their own tests are run.
const LANGUAGES: [(&str, &str, &[&str]); 4] = [
    ("rust", "target", &["cargo", "test", "--quiet"]),
    ("python", ".build", &["python3", "-m", "unittest", "--quiet"]),
    ("javascript", "node_modules", &["node", "--test"]),
    ("go", ".build", &["go", "test", "./..."]),
];

async fn check(language: &str) {
    let (_, tools, tests) = LANGUAGES.into_iter().find(|one| one.0 == language).unwrap();
    let home = tempfile::tempdir().unwrap();
    let [command, strategy, odd] = ["command", "strategy", "odd"]
        .map(|kind| build_project(home.path(), language, kind, tools, tests));
    let (engine, table): (WasmEngine, Value) = (engine(GuestLimits::default()), case_table());
    check_command(language, &engine.load(language, command).await.unwrap(), &table).await;
    check_strategy(&engine.load_strategy(language, strategy).await.unwrap(), &table).await;
    check_runs(language, &engine.load(language, odd).await.unwrap(), &table["odd"]).await;
}

#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn rust() {
    check("rust").await;
}

#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn python() {
    check("python").await;
}

#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn javascript() {
    check("javascript").await;
}

#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn go() {
    check("go").await;
}

/// Runs the cases of the optional interfaces. `replicas` and `tunables` need no permission.
async fn check_interfaces(language: &str) {
    let home = tempfile::tempdir().unwrap();
    let project = home.path();
    create_project(project, language, "command", "interfaces");
    copy_over(project, &templates().join("../../tests/interface-plugins").join(language));
    let imports = "shell files peer-files peer-script cql cql-change machines backups \
        settings settings-change";
    set_imports(project, language, imports);
    let command = build_command(project, language).await;
    let table = fs::read(templates().join("interface-cases.json")).unwrap();
    let table: Value = serde_json::from_slice(&table).unwrap();
    assert_eq!(
        command.capabilities(),
        [
            Capability::Shell,
            Capability::Files,
            Capability::PeerScript,
            Capability::PeerFiles,
            Capability::Cql,
            Capability::CqlChange,
            Capability::Machines,
            Capability::Service,
            Capability::Settings,
            Capability::SettingsChange
        ]
    );
    let arguments: Vec<Argument> = serde_json::from_value(table["arguments"].clone()).unwrap();
    // The host adds the arguments of the blocks.
    assert_eq!(command.manifest().arguments[..arguments.len()], arguments);
    assert_eq!(json!(command.manifest().help), table["help"]);
    let plan = command.plan(PlanContext::default()).await.unwrap();
    assert_eq!(json!(plan.stages), table["stages"]);
    let context = PlanContext { new_hosts: vec!["n4".into()], ..PlanContext::default() };
    let plan = command.plan(context).await.unwrap();
    assert_eq!(json!(plan.stages), table["stages with a new host"]);
    assert_eq!(command.manifest().cluster_change, Some(ClusterChange::Delete));
    let plan = command.plan(PlanContext { cluster: "cloud".into(), ..PlanContext::default() });
    assert_eq!(json!(plan.await.unwrap().stages), table["stages in the cloud"]);
    check_runs(language, &command, &table["cases"]).await;

    // An answer of this size starts a garbage collection while the host writes it.
    let host =
        Arc::new(CaseHost { further_targets: 3_000, ..CaseHost::new(&json!({"calls": []})) });
    let mut input = input("UN", json!({}));
    input.context.stage = "results".into();
    let end = command.run(input, Arc::<CaseHost>::clone(&host)).await;
    let rows = host.result.lock().unwrap()["report"][1]["table"]["rows"].as_array().map(Vec::len);
    assert_eq!(rows, Some(3_004), "{end:?}");
}

#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn interfaces_in_rust() {
    check_interfaces("rust").await;
}

#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn interfaces_in_python() {
    check_interfaces("python").await;
}

#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn interfaces_in_javascript() {
    check_interfaces("javascript").await;
}

#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn interfaces_in_go() {
    check_interfaces("go").await;
}

/// With `text/template`, Go's linker keeps every exported method of `Node`. The build fails if one
/// of them uses an interface that the world lacks, as the worlds of older projects do.
#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn renamed_go_module_with_reflection_builds() {
    let home = tempfile::tempdir().unwrap();
    let project = home.path();
    create_project(project, "go", "command", "hello-restart");
    for file in ["go.mod", "plugin.go", "plugin_test.go"] {
        replace_in(&project.join(file), "component", "example.org/hello");
    }
    SdkUpdate::for_project(project).unwrap().unwrap().apply(UpdateOptions::default()).unwrap();
    let world = project.join("wit/world.wit");
    replace_in(&world, "  import quorate:plugin/replicas@0.1.0;\n", "");
    replace_in(&world, "plugin/tunables@", "plugin/script@");
    replace_in(&world, "plugin/results@", "plugin/shell@");
    let reflection = r#"package main
        import ("io"; "text/template"; "example.org/hello/quorate")
        func init() { template.Must(template.New("").Parse("")).Execute(io.Discard, &quorate.Node{}) }"#;
    fs::write(project.join("reflection.go"), reflection).unwrap();
    run_successfully(project, &["go", "test", "./..."]);
    let command = build_command(project, "go").await;
    assert_eq!(
        command.capabilities(),
        [Capability::Nodetool, Capability::Shell, Capability::Script, Capability::Service]
    );
}

/// The number of runs for the median, and of instances that wait at the same time.
const COUNT: usize = 101;

/// Whether a run goes on after it was polled once.
async fn polled_once(run: &mut BoxFuture<'_, Outcome>) -> bool {
    std::future::poll_fn(|context| Poll::Ready(run.as_mut().poll(context).is_pending())).await
}

/// The figures of `docs/reference/plugins.md`.
#[tokio::test]
#[ignore = "tells times and memory, which nothing can be expected of"]
async fn measure_cost_per_language() {
    let case = &case_table()["command"][0];
    for (language, tools, tests) in LANGUAGES {
        let home = tempfile::tempdir().unwrap();
        let bytes = build_project(home.path(), language, "command", tools, tests);
        let options = WasmEngineOptions {
            cache_dir: Some(home.path().join("cache")),
            ..WasmEngineOptions::default()
        };
        let load = async || {
            let (engine, started) = (WasmEngine::new(options.clone()).unwrap(), Instant::now());
            (engine.load(language, bytes.clone()).await.unwrap(), started.elapsed())
        };
        let (_, compiled) = load().await;
        let (command, loaded) = load().await;
        let run = |host: &Arc<CaseHost>| {
            command.run(input("UN", case["arguments"].clone()), Arc::<CaseHost>::clone(host))
        };
        let mut times: Vec<Duration> = Vec::new();
        for _ in 0..COUNT {
            let started = Instant::now();
            run(&Arc::new(CaseHost::new(case))).await;
            times.push(started.elapsed());
        }
        times.sort();

        let mut waiting = Vec::new();
        let mut before = 0;
        for _ in 0..=COUNT {
            let host = Arc::new(CaseHost { forever: true, ..CaseHost::new(case) });
            let mut guest = run(&host);
            while host.waiting.load(Ordering::SeqCst) == 0 {
                assert!(polled_once(&mut guest).await, "{language} ended");
            }
            waiting.push(guest);
            before = if before == 0 { resident_bytes() } else { before };
        }
        let each = (resident_bytes() - before) / COUNT / 1024;
        println!(
            "{language}: compiled in {compiled:.1?}, loaded in {loaded:.1?}, a run {:.1?}, \
             {each} KiB for one that waits",
            times[COUNT / 2]
        );
    }
}
