//! A plugin's CQL statements and secret arguments, from its flags to the nodes' ports.
#[path = "../../host/adapters/wasm/tests/support/guests.rs"]
pub(crate) mod guests;

use crate::{
    cql_logins::{PASSWORD, authority, with_login, with_tls, write_private_file},
    shared_cache::compile_component,
    test_env::{CliOutput, RunningCli, SuccessorGuard, TestEnv, files_containing, wait_for_exit},
};
use quorate_sim::CqlSpec;
use std::fs;
use tempfile::TempDir;

const SECRET: &str = "it's -- zäh 0815";
const CREATE: &str =
    "cql-change|{}|CREATE ROLE IF NOT EXISTS 'bob' WITH LOGIN = true AND PASSWORD = ?";
const SELECT: &str = "SELECT rack FROM system.local";

/// Builds a component of `tests/hostile-plugins`, and returns the path of a copy in the home.
pub fn write_guest(env: &TestEnv, name: &str) -> String {
    let file = env.home.path().join(format!("{name}.wasm"));
    let component = guests::guest("hostile-plugins", name);
    compile_component(&component);
    fs::write(&file, component).unwrap();
    file.display().to_string()
}

/// Installs the plugin `statements`, and returns the path of its file.
async fn install(env: &TestEnv) -> String {
    let file = write_guest(env, "statements");
    env.run_cli(&["plugin", "add", &file, "--grant", "cql,cql-change"]).await.code(0);
    file
}

/// Makes the calls from the first node, and asserts how each result begins.
async fn assert_calls(env: &TestEnv, flags: &[&str], calls: &[(&str, &str)]) -> CliOutput {
    let mut words = [flags, &["--stop-after", "1"]].concat();
    let texts = Vec::from_iter(calls.iter().map(|(call, _)| env.with_addresses(call)));
    words.extend(texts.iter().flat_map(|call| ["--call", call]));
    let output = env.run_job("statements", &words).await.code(4);
    calls.iter().enumerate().fold(output, |output, (index, (_, result))| {
        output.assert_stdout(&format!("call {index}: {}", env.with_addresses(result)))
    })
}

fn select_with(options: &str) -> String {
    format!("cql|{{{options}}}|{SELECT}")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn secret_reaches_only_cassandra() {
    let (env, files) = (with_login(false).await, TempDir::new().unwrap());
    install(&env).await;
    let own = write_private_file(&files, "own", PASSWORD);
    let secret = format!("file:{}", write_private_file(&files, "secret", SECRET));
    let flags = ["--cql-username", "anna", "--cql-password-file", &own, "--secret", &secret];
    let as_bob = select_with(r#""login": {"user": "bob", "password": "?"}"#);
    let calls = [
        (&*as_bob, "cql-login"),
        (CREATE, "[] []"),
        (&as_bob, r#"[["rack1"]]"#),
        ("cql-change|{}|ALTER ROLE bob WITH PASSWORD = LITERAL", "invalid"),
        (
            "cql-change|{}|ALTER ROLE bob WITH PASSWORD = ? AND AND",
            "cql: @0: syntax error: Cassandra's text is not shown",
        ),
        ("cql|{}|DROP ROLE bob", "invalid"),
        ("cql|{}|SELECT * FROM system_auth.roles", "invalid"),
    ];
    let output = assert_calls(&env, &flags, &calls).await;
    assert!(env.sim.can_log_in("bob", SECRET));
    let why = env.run_cli(&["plugin", "why", &output.job_id()]).await.code(0);
    why.assert_stdout("PASSWORD = {quorate:secret:secret}")
        .assert_stdout("as bob")
        .assert_stdout("quorate refused 3 calls");
    let literal = env.run_job("statements", &["--secret", SECRET]).await.code(2);
    let literal = literal.assert_stderr("not the password itself");
    for password in ["zäh", "hunter2"] {
        assert!(!format!("{output:?}{literal:?}").contains(password));
        let mut files = files_containing(env.home.path(), password);
        files.retain(|path| !fs::read(path).unwrap().starts_with(b"\0asm"));
        assert!(files.is_empty(), "{files:?}");
    }

    // The job's own login is now refused, and is tried once. That does not stop bob's.
    write_private_file(&files, "own", "wrong");
    let before = env.sim.cql_logins();
    assert_calls(&env, &flags, &[(&select_with(""), "cql-login"), (&as_bob, "[[")]).await;
    assert_eq!(env.sim.cql_logins(), before + 2);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn secret_is_handed_over_and_read_again_by_continue() {
    let (env, files) = (with_login(false).await, TempDir::new().unwrap());
    install(&env).await;
    let call = select_with(r#""login": {"user": "anna", "password": "?"}"#);
    let run_in_directory = async |flags: &[&str]| {
        let mut command = env.command(&[]);
        command.args(env.job_args("statements", flags)).args(["--call", &call]);
        wait_for_exit(command.current_dir(&files).spawn().unwrap()).await
    };
    write_private_file(&files, "p", PASSWORD);
    let job = run_in_directory(&["--secret", "file:p", "--stop-after", "1"]).await.code(4).job_id();

    let once =
        ["--secret", "exec:cat p && rm p", "--detach", "-j", "1", "--node-done-pause-time", "1"];
    let detached = run_in_directory(&once).await.code(0);
    let _successor = SuccessorGuard::from_output(&detached);
    env.run_cli(&["watch", &detached.job_id()]).await.code(0);
    assert_eq!(env.sim.cql_logins(), 4);

    env.run_cli(&["continue", &job]).await.code(3).assert_stderr("--secret: /");
    write_private_file(&files, "p", PASSWORD);
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout(r#"[["rack3"]]"#);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn statements_over_tls_report_each_kind_of_failure() {
    let (ca, files) = (authority(), TempDir::new().unwrap());
    let env = with_tls(&ca, (2000, 2200), false).await;
    install(&env).await;
    env.run_job("statements", &["--via", "nodetool"]).await.code(2).assert_stderr("needs CQL");
    env.kill_node(2).await;
    let keyspace = "cql-change|{}|CREATE KEYSPACE k WITH replication = \
                    {'class': 'NetworkTopologyStrategy', 'dc1': 3}";
    let calls = [
        (keyspace, "[] []"),
        (&select_with(r#""node": "@1""#), r#"[["rack2"]]"#),
        (&select_with(r#""node": "@2""#), "cql-unreachable"),
        (&select_with(r#""node": "other""#), "invalid"),
        (&select_with(r#""consistency": "MOST""#), "invalid"),
        ("cql-change|{}|CREATE TABLE k.t (a int PRIMARY KEY)", "[] []"),
        (r#"cql|{"consistency": "ALL"}|SELECT a FROM k.t WHERE a = 1"#, "cql-unavailable"),
        ("cql|{}|SELECT a FROM k.missing", "cql: @0: invalid request"),
    ];
    assert_calls(&env, &["--cql-ca", &write_private_file(&files, "ca", &ca.pem())], &calls).await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dry_runs_read_no_secret() {
    let env = TestEnv::new(1, 1, 1).await;
    let file = install(&env).await;
    let arguments = ["--secret", "exec:false", "--call", CREATE, "--call", "cql|{}|LIST ROLES"];
    let mut plan = env.command(&["plan"]);
    wait_for_exit(plan.args(env.job_args("statements", &arguments)).spawn().unwrap()).await.code(0);

    let rows = write_private_file(&env.home, "rows", r#"{"rows": [["bob"]]}"#);
    let printing = format!("cql LIST={rows}");
    let test = ["plugin", "test", &file, "--failing", "cql-change", "--printing", &printing, "--"];
    let output = env.run_cli(&[&test[..], &arguments].concat()).await.code(0);
    output
        .assert_stdout("{quorate:secret:secret} -> simulated failure")
        .assert_stdout(r#"call 1: [["bob"]]"#);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn direct_sessions_close_and_loopback_still_tunnels() {
    let cql = CqlSpec { direct: true, ..CqlSpec::default() };
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, cql)).await;
    install(&env).await;
    env.sim.refuse_tunnels(0, true);
    let port = env.sim.cql_port().to_string();
    let peer = env.with_addresses(&select_with(r#""node": "@1""#));
    let loopback = select_with(r#""loopback": true"#);
    let flags = ["--cql-direct", "--cql-port", &port, "-j", "1", "--node-done-pause-time", "600"];
    let words = [&flags[..], &["--call", &peer].repeat(3), &["--call", &loopback]].concat();
    let mut job = RunningCli::new(env.spawn_job("statements", &words));
    job.wait_for_line(r#"call 2: [["rack2"]]"#).await;
    let refusal = job.wait_for_line("sshd refuses a tunnel to the CQL port 127.0.0.1").await;
    assert!(!refusal.contains("--cql-direct"), "{refusal}");
    // Two connections remain from reading the ring.
    // The limit is below the idle timeout, which would close the session too.
    let limit = std::time::Duration::from_secs(30);
    env.sim.wait_until(limit, |sim| sim.cql_connections(1) <= 2).await.unwrap();
    drop(job);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn default_superuser_is_beyond_the_cql_grants() {
    let (env, files) = (with_login(false).await, TempDir::new().unwrap());
    env.sim.revive_default_role();
    install(&env).await;
    let own = write_private_file(&files, "own", PASSWORD);
    let login = r#"{"login": {"user": "cassandra", "password": "{quorate:default-password}"}}"#;
    let call = format!("cql-change|{login}|CREATE ROLE eve WITH SUPERUSER = true");
    let flags = ["--cql-username", "anna", "--cql-password-file", &own];
    let output = assert_calls(&env, &flags, &[(&call, "")]).await;
    assert_eq!(env.sim.role("eve"), None);
    output.assert_stdout("call 0: denied");
    env.shutdown().await;
}
