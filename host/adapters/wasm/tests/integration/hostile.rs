//! Guests that misbehave end with the right code, and harm nobody else.

use crate::support::{
    FakeCalls, default_input, engine, hostile, input, load, made, misbehaviour, run,
    uncached_engine,
};
use quorate_contract::{Permission, PlanContext};
use quorate_journal::{RunResult, RunResults};
use quorate_ports::{CommandHost, Outcome};
use quorate_ring::NodeId;
use quorate_schedule::Transition;
use quorate_wasm::{GuestLimits, Permissions, WasmEngine, inspect};
use serde_json::json;
use std::sync::atomic::Ordering;

fn limits() -> GuestLimits {
    GuestLimits {
        cpu_ms: 60_000,
        actions: 50,
        log_lines: 100,
        log_bytes: 10_000,
        ..GuestLimits::default()
    }
}

/// Only a guest that loops gets a short CPU limit: on a busy machine, any other might hit it before
/// the limit under test.
fn limits_for(loops: bool) -> GuestLimits {
    if loops { GuestLimits { cpu_ms: 300, ..limits() } } else { limits() }
}

/// Runs a hostile component and a well-behaved one on one thread. Returns the hostile one's failure
/// code and message.
async fn run_with_good_guest(name: &str) -> (String, String) {
    let engine = engine(limits_for(matches!(name, "loops" | "random")));
    let (bad, good) = (load(&engine, "misbehaves").await, load(&engine, "behaves").await);
    let (for_bad, for_good) = (FakeCalls::new(), FakeCalls::new());
    let (bad_end, good_end) = tokio::join!(
        run(&bad, misbehaviour(name), &for_bad),
        run(&good, default_input(), &for_good)
    );
    let Outcome::Done(done) = good_end else { panic!("the good one: {good_end:?}") };
    assert!(done.starts_with("asked at "), "{done}");
    let Outcome::Failed { code, message, .. } = bad_end else { panic!("{name}: {bad_end:?}") };
    assert!(message.contains("command misbehaves"), "{message}");
    assert!(!message.contains('\n'), "{message}");
    (code, message)
}

async fn assert_limit(name: &str, code: &str, limit: &str) {
    let (got, message) = run_with_good_guest(name).await;
    assert_eq!(got, code, "{message}");
    assert!(message.contains(limit), "{message}");
    let field = limit.split(' ').next().unwrap();
    assert!(message.contains(&format!("--plugin-limit {field}=VALUE")), "{message}");
}

#[tokio::test]
async fn looping_guest_hits_cpu_limit() {
    assert_limit("loops", "cpu-limit", "cpu-ms is 300 ms").await;
}

#[tokio::test]
async fn unjournalled_calls_do_not_reset_cpu_limit() {
    assert_limit("random", "cpu-limit", "cpu-ms is 300 ms").await;
}

#[tokio::test]
async fn only_a_single_run_gets_room_for_values() {
    let (mut results, calls) = (RunResults::default(), FakeCalls::new());
    let next_stage = Transition::StageStarted { nodes: [].into() };
    results.apply(&next_stage);
    for node in (0..3_000).map(NodeId) {
        results.set(node, RunResult { value: Some("1".repeat(100)), report: Vec::new() });
    }
    results.apply(&next_stage);
    *calls.values.lock().unwrap() = results.values([], []).into();
    let engine = engine(limits());
    let command = load(&engine, "misbehaves").await;
    for (targets, room) in [(None, 0), (Some(Vec::new()), 16 * 300_000)] {
        let mut input = misbehaviour("allocates");
        input.context.targets = targets;
        let end = format!("{:?}", run(&command, input, &calls).await);
        let limit = limits().memory_bytes + room;
        assert!(end.contains(&format!("memory-bytes is {limit} bytes")), "{end}");
    }
}

#[tokio::test]
async fn allocating_guest_hits_memory_limit() {
    assert_limit("allocates", "memory-limit", "memory-bytes is 67108864 bytes").await;
}

#[tokio::test]
async fn logging_guest_hits_log_limit() {
    assert_limit("logs", "log-limit", "log-lines is 100 lines").await;
    assert_limit("progresses", "log-limit", "log-lines is 100 lines").await;
}

#[tokio::test]
async fn printing_guest_hits_log_limit() {
    assert_limit("prints", "log-limit", "log-bytes is 10000 bytes").await;
}

#[tokio::test]
async fn endless_actions_hit_action_limit() {
    let engine = engine(limits());
    let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
    let end = run(&command, misbehaviour("acts"), &calls).await;
    assert!(matches!(&end, Outcome::Failed { code, .. } if code == "action-limit"), "{end:?}");
    assert_eq!(calls.calls().len(), 50, "no more actions than the limit came about");
    assert_limit("acts", "action-limit", "actions is 50 calls").await;
}

#[tokio::test]
async fn total_request_size_is_limited() {
    let engine = engine(GuestLimits { journal_bytes: 60, ..limits() });
    let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
    let end = run(&command, misbehaviour("acts"), &calls).await;
    let Outcome::Failed { code, message, .. } = &end else { panic!("{end:?}") };
    assert!(code == "action-limit" && message.contains("journal-bytes is 60 bytes"), "{message}");
    assert!((1..50).contains(&calls.calls().len()), "{:?}", calls.calls());
}

#[tokio::test]
async fn oversized_request_is_never_made() {
    assert_limit("requests", "action-limit", "request-bytes is 8388608 bytes").await;
    let engine = engine(limits());
    let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
    run(&command, misbehaviour("requests"), &calls).await;
    assert_eq!(calls.calls(), [""; 0]);
}

#[tokio::test]
async fn a_trap_names_its_reason_and_its_function() {
    let (code, message) = run_with_good_guest("traps").await;
    assert_eq!(code, "trap");
    assert!(message.contains("divide_the_ring"), "{message}");
    assert!(message.contains("panic or abort"), "{message}");
    let (code, message) = run_with_good_guest("overflows").await;
    assert_eq!(code, "trap");
    assert!(message.contains("crashed in misbehaves::deeper: "), "{message}");
}

#[tokio::test]
async fn the_words_of_a_panic_are_logged() {
    let engine = engine(limits());
    let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
    run(&command, misbehaviour("traps"), &calls).await;
    let lines = calls.lines().join("\n");
    assert!(lines.contains("log Warn there is nothing to divide by"), "{lines}");
}

#[tokio::test]
async fn exit_and_wasi_sleep_end_the_guest() {
    let (code, message) = run_with_good_guest("exits").await;
    assert_eq!(code, "plugin", "{message}");
    let (code, message) = run_with_good_guest("sleeps_by_wasi").await;
    assert_eq!(code, "plugin");
    assert!(message.contains("use `sleep` from the quorate SDK"), "{message}");
}

#[tokio::test]
async fn cpu_limit_applies_between_calls() {
    let engine = engine(GuestLimits { cpu_ms: 400, actions: u64::MAX, ..GuestLimits::default() });
    let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
    assert_eq!(
        run(&command, misbehaviour("computes"), &calls).await,
        Outcome::Done("computes".into())
    );
}

#[tokio::test]
async fn waiting_does_not_count_as_cpu_time() {
    let engine = engine(GuestLimits { cpu_ms: 200, ..GuestLimits::default() });
    let (waits, loops) = (load(&engine, "waits").await, load(&engine, "misbehaves").await);
    let calls = FakeCalls::sleeping();
    let looping = async {
        calls.until_asleep(1).await;
        // Ticks for longer than the limit of the one that waits, and wakes it then.
        for _ in 0..2 {
            run(&loops, misbehaviour("loops"), &FakeCalls::new()).await;
        }
        calls.wake.add_permits(1);
    };
    let (end, ()) = tokio::join!(run(&waits, default_input(), &calls), looping);
    assert_eq!(end, Outcome::Done("woken".into()));
}

#[tokio::test]
async fn invalid_requests_return_errors() {
    let engine = engine(limits());
    let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
    assert_eq!(
        run(&command, misbehaviour("asks_wrongly"), &calls).await,
        Outcome::Skipped("asked".into())
    );
    let lines = calls.lines();
    for (line, what) in lines.iter().zip([
        "condition",
        "argv is empty",
        "NUL byte",
        "`nice`",
        "nodetool needs a command",
    ]) {
        assert!(line.contains("invalid") && line.contains(what), "{line}");
    }
    assert_eq!(lines.len(), 5, "{lines:?}");
}

/// The arguments of `widens`: its own default, a word of the operator's, and a tuned value.
fn widening_input() -> quorate_ports::RunInput {
    input("UN", json!({"list": ["sh"], "mode": "bash", "speed": "dash"}))
}

#[tokio::test]
async fn arguments_variables_and_nodetool_words_widen_no_grant() {
    let engine = engine(GuestLimits::default());
    let (command, calls) = (load(&engine, "widens").await, FakeCalls::new());
    assert_eq!(run(&command, widening_input(), &calls).await, Outcome::Done("tried".into()));
    let granted = [r#"shell ["ldd", "--version"] lost=Fail"#, r#"nodetool ["status"] lost=Fail"#];
    assert_eq!(calls.calls(), granted);
    let denials = Vec::from_iter(calls.lines().into_iter().filter(|line| line.contains("denied")));
    let shell = ["sh", "bash", "dash", "BASH_ENV", "PATH", "LD_PRELOAD", "LANG"];
    let grants = shell.map(|name| format!("`shell` for {name},"));
    let grants = Vec::from_iter(grants.iter().map(String::as_str).chain(["`script`"; 10]));
    assert_eq!(denials.len(), grants.len(), "{denials:?}");
    for (denial, grant) in denials.iter().zip(grants) {
        assert!(denial.contains(&format!("needs the grant {grant}")), "{denial}");
    }

    // A replay repeats what an earlier release allowed; the journal decides whether it fits.
    let replay = FakeCalls::new();
    replay.is_replay.store(true, Ordering::SeqCst);
    run(&command, widening_input(), &replay).await;
    assert_eq!(replay.calls().len(), denials.len() + granted.len());
}

#[tokio::test]
async fn operator_may_grant_more_than_the_manifest() {
    let (programs, variables) = (["bash".into()].into(), ["PATH".into()].into());
    let (engine, calls) = (engine(GuestLimits::default()), FakeCalls::new());
    let permissions =
        Permissions::Plugin { programs, variables, granted: [].into(), local_name: None };
    let command =
        engine.load_with_permissions("widens", hostile("widens"), permissions).await.unwrap();
    run(&command, widening_input(), &calls).await;
    let calls = calls.calls();
    assert!(
        calls[0].contains("bash") && calls[1].contains("PATH") && calls.len() == 4,
        "{calls:?}"
    );
}

#[tokio::test]
async fn logins_reports_and_paths_each_need_a_grant() {
    use Permission::{DefaultLogin, NodetoolFiles, ReportBackups, ReportRepairs};
    let needed = [
        DefaultLogin,
        DefaultLogin,
        ReportRepairs,
        NodetoolFiles,
        NodetoolFiles,
        NodetoolFiles,
        ReportBackups,
        ReportBackups,
    ];
    let engine = engine(GuestLimits::default());
    // A replay repeats what an earlier release allowed.
    let cases = Permission::ALL.iter().flat_map(|&granted| [(granted, false), (granted, true)]);
    for (granted, is_replay) in cases {
        let permissions = Permissions::Plugin {
            programs: [].into(),
            variables: [].into(),
            granted: [granted].into(),
            local_name: Some("alias".into()),
        };
        let calls = FakeCalls::new();
        calls.is_replay.store(is_replay, Ordering::SeqCst);
        for (name, arguments) in
            [("oversteps", json!({"accept-loss": "shop"})), ("reports_backups", json!({}))]
        {
            let loaded = engine.load_with_permissions(name, hostile(name), permissions.clone());
            run(&loaded.await.unwrap(), input("UN", arguments), &calls).await;
        }
        let results =
            Vec::from_iter(calls.lines().into_iter().filter(|line| line.starts_with("log ")));
        assert_eq!(results.len(), needed.len(), "{results:?}");
        for (result, needed) in results.iter().zip(needed) {
            let is_denied = needed != granted && !is_replay;
            assert_eq!(result.contains(": denied: "), is_denied, "{granted}: {result}");
            assert_eq!(result.contains(&format!("plugin grant alias {needed}`")), is_denied);
        }
        assert!(is_replay || needed.contains(&granted) || calls.calls().is_empty());
    }
}

#[tokio::test]
async fn default_of_a_program_argument_must_be_declared() {
    let loaded = engine(limits()).load("widens", hostile("widens_by_default")).await;
    let why = loaded.err().unwrap().message;
    assert!(why.contains("runs 'sh', which must be listed in `programs`"), "{why}");
}

#[tokio::test]
async fn rejects_invalid_describe() {
    for (name, what) in [
        ("describes_garbage", "did not return a valid manifest"),
        ("describes_slowly", "cpu-ms is 300 ms"),
        ("describes_the_cluster", "called cluster.topology in `describe`"),
    ] {
        let engine = engine(limits_for(name == "describes_slowly"));
        let error = engine.load(name, hostile(name)).await.err().unwrap();
        assert_eq!(error.command, name);
        assert!(error.message.contains(what), "{error}");
        assert!(!error.message.contains('\u{1b}'), "{error}");
    }
}

#[tokio::test]
async fn imported_types_need_no_permission() {
    let bytes = hostile("imports_types");
    assert_eq!(inspect(&bytes).unwrap().capabilities, []);
    engine(limits()).load_strategy("imports-types", bytes).await.unwrap();
}

#[tokio::test]
async fn unsupported_imports_are_rejected_by_name() {
    let engine = engine(limits());
    for (name, what) in [
        ("unknown_import", "quorate:plugin/oracle@0.1.0"),
        ("newer", "quorate:plugin/command-plugin@0.2.0"),
        ("another_shape", "does not match quorate's plugin interface"),
    ] {
        let error = engine.load(name, hostile(name)).await.err().unwrap();
        assert!(error.message.contains(what), "{error}");
    }
    for bytes in [b"".as_slice(), b"(component)", b"\0asm\x01\0\0\0", b"\0asm\x0d\0\x01\0"] {
        let error = engine.load("file.wasm", bytes).await.err().unwrap();
        assert!(error.to_string().starts_with("command file.wasm: it is not a "), "{error}");
    }
}

#[tokio::test]
async fn a_hundred_thousand_arguments_are_one_request() {
    let engine = engine(GuestLimits { actions: 1, ..GuestLimits::default() });
    let (command, calls) = (load(&engine, "misbehaves").await, FakeCalls::new());
    assert_eq!(
        run(&command, misbehaviour("many_arguments"), &calls).await,
        Outcome::Done("many_arguments".into())
    );
    let [asked] = &calls.calls()[..] else { panic!("one request") };
    assert!(asked.contains("\"00000000000000099999\"]"));
}

/// Loads an invalid component while a well-behaved one runs on the same thread. Returns the error
/// message.
async fn load_error(engine: &WasmEngine, name: &str, bytes: Vec<u8>) -> String {
    let (good, calls) = (load(engine, "behaves").await, FakeCalls::new());
    let (bad, end) = tokio::join!(engine.load(name, bytes), run(&good, default_input(), &calls));
    assert!(matches!(end, Outcome::Done(_)), "the good one: {end:?}");
    let text = bad.err().unwrap_or_else(|| panic!("{name} is loaded")).to_string();
    assert!(text.starts_with(&format!("command {name}: ")), "{text}");
    assert!(!text.contains(['\n', '\u{1b}']), "{text}");
    text
}

#[tokio::test]
async fn host_memory_of_small_file_is_limited() {
    let minimal = hostile("minimal");
    let memory = "it used too much memory: the limit memory-bytes is 67108864 bytes (raise it with \
         --plugin-limit memory-bytes=VALUE)";
    for (name, module, instances, limit) in [
        ("globals", made::globals(100_000), 500, memory),
        ("memories", made::memories(100), 100, memory),
        ("tables", made::tables(100, 0), 100, memory),
        ("places", made::tables(1, 10_000_000), 1, memory),
        ("grows", made::grows_its_table(), 1, memory),
        ("starts", made::loops_at_its_start(), 1, "the limit cpu-ms is 300 ms"),
    ] {
        let bytes = made::with_module(&minimal, &module, instances);
        let text = load_error(&engine(limits_for(name == "starts")), name, bytes).await;
        assert!(text.contains(limit), "{text}");
    }
    // As many as real components have do no harm.
    let usual = made::with_module(&minimal, &made::globals(500), 50);
    engine(limits()).load("usual", usual).await.unwrap();
}

#[tokio::test]
async fn rejects_trapping_or_oversized_describe() {
    let engine = engine(GuestLimits::default());
    for (name, what) in [
        ("describes_and_traps", "; its last warning was: no manifest today"),
        ("describes_in_latin1", "utf-8"),
        ("describes_a_book", "bytes, limit 262144)"),
    ] {
        let text = load_error(&engine, name, hostile(name)).await;
        assert!(text.contains(what), "{text}");
    }
}

#[tokio::test]
async fn describe_is_deterministic() {
    let mut manifests = Vec::new();
    for _ in 0..2 {
        let command = load(&uncached_engine(), "describes_by_chance").await;
        manifests.push(command.manifest().clone());
    }
    assert_eq!(manifests[0], manifests[1]);
}

#[tokio::test]
async fn invalid_plan_or_outcome_is_component_error() {
    let relaxed = load(&engine(limits()), "answers_badly").await;
    let strict = load(&engine(limits_for(true)), "answers_badly").await;
    for (how, of_plan, of_run) in [
        ("trap", "it crashed", "answers-badly crashed"),
        ("loop", "cpu-ms is 300 ms", "cpu-ms is 300 ms"),
        ("allocate", "memory-bytes is", "memory-bytes is"),
        ("latin1", "utf-8", "utf-8"),
        ("latin1-refusal", "utf-8", "utf-8"),
        ("large", "request-bytes is", "invalid result"),
        ("escape", "invalid plan", "invalid result"),
        ("[", "invalid plan", "invalid result"),
    ] {
        let command = if how == "loop" { &strict } else { &relaxed };
        let arguments = json!({"plan": how, "run": how});
        let input = input("UN", arguments);
        let context = PlanContext {
            cluster: String::new(),
            arguments: input.context.arguments.clone(),
            ..Default::default()
        };
        let planned = command.plan(context).await.unwrap_err().to_string();
        let Outcome::Failed { message: ran, .. } = run(command, input, &FakeCalls::new()).await
        else {
            panic!("{how}: it ended well");
        };
        for (text, what) in [(planned, of_plan), (ran, of_run)] {
            assert!(text.contains(what), "{how}: {text}");
            assert!(!text.contains(['\n', '\u{1b}']), "{how}: {text}");
        }
    }
}

#[tokio::test]
async fn limits_apply_during_replay() {
    let engine = engine(limits());
    for (name, expected) in [
        ("loops", "cpu-limit"),
        ("allocates", "memory-limit"),
        ("logs", "log-limit"),
        ("prints", "log-limit"),
        ("acts", "action-limit"),
        ("requests", "action-limit"),
        ("traps", "trap"),
        ("overflows", "trap"),
        ("exits", "plugin"),
        ("sleeps_by_wasi", "plugin"),
    ] {
        let engine = engine.with_limits(limits_for(name == "loops"), None);
        let (bad, good) = (load(&engine, "misbehaves").await, load(&engine, "behaves").await);
        let (for_bad, for_good) = (FakeCalls::new(), FakeCalls::new());
        for_bad.is_replay.store(true, Ordering::SeqCst);
        let (end, good_end) = tokio::join!(
            run(&bad, misbehaviour(name), &for_bad),
            run(&good, default_input(), &for_good)
        );
        assert!(matches!(&end, Outcome::Failed { code, .. } if code == expected), "{end:?}");
        assert!(matches!(good_end, Outcome::Done(_)), "beside {name}: {good_end:?}");
    }
}

#[test]
fn inspect_rejects_hostile_components_safely() {
    let behaves = hostile("behaves");
    let both = made::exporting(&behaves, "quorate:plugin/strategy-plugin@0.1.0");
    let drives = made::importing(&behaves, "quorate:\u{1b}[2J\n/x@0.1.0", 1);
    let wants = made::importing(&behaves, "evil:net/x@0.1.0", 50_000);
    for (bytes, what) in [
        (both, "both a command and a strategy"),
        (drives, "it imports quorate:\u{fffd}[2J\u{fffd}/x@0.1.0"),
        (wants, "it imports evil:net/x@0.1.0, which quorate does not provide"),
        (behaves[..100_000].to_vec(), "damaged or incomplete"),
        (Vec::new(), "not a WebAssembly component"),
        (made::memories(1), "core module"),
    ] {
        let why = inspect(&bytes).unwrap_err();
        assert!(why.contains(what) && !why.contains(['\n', '\u{1b}']), "{why}");
    }
}
