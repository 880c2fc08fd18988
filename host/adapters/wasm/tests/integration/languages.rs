//! Creates, tests and builds each language's templates outside this repository, as a user would.
//! One table of cases applies to all. Installs what each language needs.

mod case_host;

use crate::support::{clear_build_env, engine, input, resident_bytes};
use case_host::{CaseHost, facts_with_version};
use quorate_contract::{
    Argument, ClusterChange, Group, Manifest, NodeState, PlanContext,
    latest::{StrategyManifest, StrategyNode, StrategyView},
};
use quorate_ports::{BoxFuture, CommandHost, Outcome, StrategyHost};
use quorate_templates::{SdkUpdate, UpdateOptions};
use quorate_wasm::{
    Capability, GuestLimits, WasmCommand, WasmEngine, WasmEngineOptions, WasmStrategy,
};
use serde_json::{Value, json};
use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process,
    sync::{Arc, atomic::Ordering},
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
        assert_eq!(*host.calls.lock().unwrap(), expected, "{}: {end}", case["case"]);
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

/// An update of the SDK leaves a project its tools, whose bindings have other names.
#[tokio::test]
#[ignore = "builds with the tools of the language"]
async fn python_with_the_released_tools() {
    let home = tempfile::tempdir().unwrap();
    create_project(home.path(), "python", "command", "hello-restart");
    replace_in(&home.path().join("build.sh"), "componentize-py==0.26.0", "componentize-py==0.25.1");
    check_command("python", &build_command(home.path(), "python").await, &case_table()).await;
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
    let imports = "shell files peer-files peer-script cql cql-change jmx machines backups \
        jmx-change jmx-write settings settings-change settings-save";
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
            Capability::Jmx,
            Capability::JmxChange,
            Capability::JmxWrite,
            Capability::Machines,
            Capability::Service,
            Capability::Settings,
            Capability::SettingsChange,
            Capability::SettingsSave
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
    // As in a stage with `once`, whose limits grow with the values.
    input.context.targets = Some(Vec::new());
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

    let import = "  import quorate:plugin/service@0.1.0;\n";
    replace_in(&world, import, "");
    let output = process::Command::new(project.join("build.sh")).output().unwrap();
    assert!(!output.status.success() && output.stderr.ends_with(import.as_bytes()), "{output:?}");
}

/// The number of runs for the median, and of instances that wait at the same time.
const COUNT: usize = 101;

/// Whether a run goes on after it was polled once.
async fn polled_once(run: &mut BoxFuture<'_, Outcome>) -> bool {
    std::future::poll_fn(|context| Poll::Ready(run.as_mut().poll(context).is_pending())).await
}

/// Prints the figures under "Plugins" in `docs/measurements.md`.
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
                // Tokio's channels stay pending for a task that has used up its turn.
                tokio::task::yield_now().await;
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
