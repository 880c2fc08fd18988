//! Tests of the building blocks and their grants. `bundled.rs` has the steps of a restart.
use crate::support::{self, FakeCalls, engine, exited, input, run};
use quorate_ports::{Outcome, RunInput, Secret};
use quorate_wasm::GuestLimits;
use serde_json::json;
use std::sync::{Arc, atomic::Ordering};

const YAML: &str = "concurrent_reads: 32 # kept\nread_request_timeout_in_ms: 5\n\
    data_file_directories: [/d]\nclient_encryption_options:\n  keystore_password: hidden\n";

/// Returns a node whose first action is the search for its paths.
fn installed_node() -> Arc<FakeCalls> {
    let calls = FakeCalls::answering([exited(0, "conf /c\nyaml /c/cassandra.yaml\n", "")]);
    *calls.file.lock().unwrap() = Some(Secret::new(YAML));
    calls
}

fn steps(steps: &[&str]) -> RunInput {
    input("UN", json!({"step": steps, "service": "svc {verb}", "conf-dir": "/c"}))
}

/// Returns the result or the error code of each step.
async fn results(input: RunInput, calls: &Arc<FakeCalls>) -> String {
    let command = support::load(&engine(GuestLimits::default()), "blocks").await;
    let end = run(&command, input, calls).await;
    let Outcome::Done(summary) = end else { panic!("{end:?}") };
    summary
}

#[tokio::test]
async fn service_needs_a_node_that_counts_as_out() {
    let calls = installed_node();
    for is_replay in [true, false] {
        calls.is_replay.store(is_replay, Ordering::SeqCst);
        let available =
            RunInput { counts_as_out: false, ..steps(&["stop", "start", "edit start_rpc"]) };
        assert_eq!(results(available, &calls).await, "denied denied denied");
    }
    assert_eq!(calls.calls(), [""; 0]);

    assert_eq!(results(steps(&["stop", "paths"]), &calls).await, r#"stopped Some(["/d"])"#);
    let calls = calls.calls();
    assert!(calls[0].ends_with(r#"["paths", "/c"] lost=Again"#), "the search comes first");
    assert_eq!(calls[4], r#"shell ["svc", "stop"] lost=Again"#);
    assert_eq!(calls.len(), 7, "{calls:?}");
}

#[tokio::test]
async fn own_dry_run_neither_stops_nor_starts() {
    let (calls, mut dry_run) = (installed_node(), steps(&["stop", "start", "stop"]));
    dry_run.context.arguments.insert("dry-run".into(), true.into());
    assert_eq!(results(dry_run.clone(), &calls).await, "denied denied denied");
    assert_eq!(calls.calls(), [""; 0]);

    let replay = installed_node();
    replay.is_replay.store(true, Ordering::SeqCst);
    assert_eq!(results(dry_run, &replay).await, "stopped started stopped");
}

#[tokio::test]
async fn stop_without_a_start_is_reported() {
    for (taken, warns) in [(["start", "stop"], true), (["stop", "start"], false)] {
        let calls = installed_node();
        results(steps(&["paths", taken[0], taken[1]]), &calls).await;
        assert_eq!(calls.lines().iter().any(|line| line.contains("has not started it")), warns);
    }
}

#[tokio::test]
async fn settings_withhold_secrets() {
    let read = "read concurrent_reads;data_file_directories;num_tokens;client_encryption_options;\
        client_encryption_options.keystore_password";
    assert_eq!(
        results(steps(&[read, "read *", "read", "read num_tokns"]), &installed_node()).await,
        r#"[Text("32"), Items(["/d"]), Unset, Withheld, Withheld] invalid invalid refused"#
    );
}

#[tokio::test]
async fn only_listed_settings_change() {
    let cases = [
        ("edit concurrent_reads=64;concurrent_writes=64", "denied"),
        ("edit concurrent_writes", "denied"),
        ("edit audit_logging_options.archive_command=/bin/true", "denied"),
        ("edit audit_logging_options={archive_command: /bin/true}", "denied"),
        ("edit concurrent_reads=1\nauthenticator: Other", "denied"),
        ("edit concurrent_reads=1\u{2028}authenticator: Other", "denied"),
        ("edit concurrent_reads=!!java.lang.Integer 1", "denied"),
        ("edit concurrent_reads=*other", "denied"),
        ("edit concurrent_reads='open", "invalid"),
        ("edit concurrent_reads=1;concurrent_reads=2", "invalid"),
        ("edit concurrent_reads=64;start_rpc=true", "refused"),
    ];
    let calls = installed_node();
    let codes = results(steps(&cases.map(|(step, _)| step)), &calls).await;
    assert_eq!(codes, cases.map(|(_, code)| code).join(" "));
    assert!(calls.writes.lock().unwrap().is_empty());
}

#[tokio::test]
async fn edit_without_a_restart_fails_and_writes_nothing() {
    let command = support::load(&engine(GuestLimits::default()), "blocks").await;
    for last in ["paths", "stop", "start"] {
        let calls = installed_node();
        let end = run(&command, steps(&["edit concurrent_reads=1", last]), &calls).await;
        assert!(format!("{end:?}").contains("no setting was changed"), "{end:?}");
        assert!(calls.writes.lock().unwrap().is_empty());
    }
}

#[tokio::test]
async fn start_writes_all_edits_at_once() {
    let (calls, edit) = (installed_node(), "edit concurrent_reads=64;read_request_timeout=9s");
    let all = steps(&["edit concurrent_reads=64", "stop", edit, "start"]);
    assert_eq!(results(all, &calls).await, "true stopped true started");
    let file = calls.file.lock().unwrap().clone().unwrap();
    let text = String::from_utf8_lossy(file.expose());
    assert!(text.contains("64 # kept\n") && text.contains("read_request_timeout: 9s"), "{text}");
    assert!(text.contains("password: hidden") && !text.contains("_in_ms"), "{text}");
    let writes = calls.writes.lock().unwrap();
    let [write] = &writes[..] else { panic!("{writes:?}") };
    assert_eq!(write.replaces, Some("ab".repeat(32)));
    assert_eq!(write.backup.as_deref(), Some("/c/cassandra.yaml.quorate-was"));
    assert_eq!(calls.lines().iter().filter(|line| line.contains("32 -> 64")).count(), 1);
}

#[tokio::test]
async fn value_that_cassandra_has_not_read_needs_a_restart() {
    for (uptime, expected) in [(100, "true"), (1, "false")] {
        let calls = installed_node();
        let info = exited(0, &format!("Uptime (seconds) : {uptime}"), "");
        calls.answers.lock().unwrap().extend([info, exited(0, "100", "")]);
        assert_eq!(results(steps(&["edit concurrent_reads=32"]), &calls).await, expected);
    }
}

/// The runner repeats the quorum check before a program of `service.stop`.
#[tokio::test]
async fn stop_of_a_rollback_counts_as_a_stop() {
    let calls = installed_node();
    // The three actions of the stop succeed. The start fails, and nodetool gets no answer.
    calls.answers.lock().unwrap().extend([0, 0, 0, 1, 1].map(|code| exited(code, "", "")));
    results(steps(&["edit concurrent_reads=64", "stop", "start"]), &calls).await;
    assert_eq!(*calls.program_blocks.lock().unwrap(), ["service.stop", "service.start"].repeat(2));
}

/// The node runs with 64 concurrent reads.
#[tokio::test]
async fn only_listed_running_values_are_saved() {
    let cases = [
        ("save concurrent_reads=8", "not-applied"),
        ("save concurrent_reads=64;concurrent_writes=64", "denied"),
        ("save read_request_timeout=5ms", "denied"),
        ("save audit_logging_options.archive_command=/bin/true", "denied"),
        ("save concurrent_reads=64\nauthenticator: Other", "denied"),
        ("save concurrent_reads=!!java.lang.Integer 64", "denied"),
        ("save concurrent_reads=64;concurrent_reads=64", "invalid"),
    ];
    let calls = installed_node();
    let codes = results(steps(&cases.map(|(step, _)| step)), &calls).await;
    assert_eq!(codes, cases.map(|(_, code)| code).join(" "));
    assert!(calls.writes.lock().unwrap().is_empty());

    // It needs no stop, and so no node that counts as out.
    let calls = installed_node();
    let twice = RunInput { counts_as_out: false, ..steps(&["save concurrent_reads=064"; 2]) };
    assert_eq!(results(twice, &calls).await, "true false");
    let file = calls.file.lock().unwrap().clone().unwrap();
    assert_eq!(file.expose(), YAML.replace("32 # kept", "64 # kept").as_bytes());
    assert!(calls.writes.lock().unwrap()[0].replaces.is_some());
}

#[tokio::test]
async fn only_listed_attributes_are_set() {
    let cases = [
        ("db:type=T,table=a;Size;1.5", "1.5"),
        ("db:table=a,type=T;Size;text", "text"),
        ("db:type=T;Other;1", "denied"),
        ("db:type=T;size;1", "denied"),
        ("db:type=Other;Size;1", "denied"),
        ("net:type=T;Size;1", "denied"),
        (r#"db:name="a,type=T",type=Other;Size;1"#, "denied"),
        ("db:type=T,type=Other;Size;1", "invalid"),
        ("db:type=T,*;Size;1", "invalid"),
        ("db:type=T;Size of org.apache.cassandra.db:type=T;1", "invalid"),
        ("db:type=T;Size;NaN", "invalid"),
        (&format!("db:type=T;Size;{}", "x".repeat(1_500)), "invalid"),
    ];
    let (calls, words) =
        (FakeCalls::new(), cases.map(|case| format!("set org.apache.cassandra.{}", case.0)));
    let codes = results(steps(&words.each_ref().map(String::as_str)), &calls).await;
    assert_eq!(codes, cases.map(|(_, code)| code).join(" "));
    assert_eq!(calls.calls().len(), 2);
}

#[tokio::test]
async fn dry_run_neither_sets_nor_saves() {
    let changes = steps(&["set org.apache.cassandra.db:type=T;Size;1", "save concurrent_reads=64"]);
    let (mut own_flag, mut preview) = (changes.clone(), changes);
    own_flag.context.arguments.insert("dry-run".into(), true.into());
    preview.context.stage = "preview".into();
    for input in [own_flag, preview] {
        let calls = installed_node();
        assert_eq!(results(input, &calls).await, "denied denied");
        assert_eq!(calls.calls(), [""; 0]);
    }
}

#[tokio::test]
async fn refusal_of_a_value_names_a_limit_that_takes_it() {
    let mut input = steps(&["value 20000", "value 50000"]);
    input.context.target_count = 3_000;
    let refusal = results(input.clone(), &FakeCalls::new()).await;
    assert!(refusal.starts_with("set the run's value would have 50002 bytes"), "{refusal}");
    let mut limits = GuestLimits::default();
    limits.set(refusal.rsplit_once("--plugin-limit ").unwrap().1.trim_end_matches(')')).unwrap();
    let command = support::load(&engine(limits), "blocks").await;
    assert_eq!(run(&command, input, &FakeCalls::new()).await, Outcome::Done("set set".into()));
}
