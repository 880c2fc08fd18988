//! `cql` and `stress` through a server: permissions, the audit log, and the end of a stream.
use super::ServerEnv;
use crate::{
    scripts::write,
    test_env::{TestEnv, files_containing, send_signal},
};
use quorate_sim::{CqlSpec, Sim};
use std::time::Duration;

async fn start() -> ServerEnv {
    let env = TestEnv::from_spec(TestEnv::cql_spec(1, CqlSpec::default())).await;
    let server = ServerEnv::without_cluster(env, &[]).await;
    server.add_cluster("prod", &server.env).await;
    server
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cql_needs_permission_and_is_audited_without_passwords() {
    let server = start().await;
    let token = async |flags: &str| server.run(&format!("token create {flags}")).await.code(0).out;
    let plain = token("plain --role operator --allow-shell").await;
    let reader = token("reader --role viewer --allow-cql").await;
    let run = async |token: &str, line: &str| server.run_with("QUORATE_TOKEN", token, line).await;
    let select = "cql -c prod 'SELECT * FROM shop.customers'";
    let insert = "cql -c prod \"USE shop; INSERT INTO customers (id, name) VALUES (7, 'seven')\"";
    run(&plain, select).await.code(3).assert_stderr("--allow-cql");
    run(&plain, "stress -c prod").await.code(3).assert_stderr("--allow-stress");
    run(&reader, insert).await.code(3).assert_stderr("may run only SELECT");
    server.run(insert).await.code(0).assert_stdout("statement 2 of 2: done");
    server.run("suspend -c prod --for 1h --reason sale").await.code(0);
    server.run(insert).await.code(3).assert_stderr("is suspended by admin: sale");
    run(&reader, select).await.code(0).assert_stdout("  7 | seven");
    server.run("suspend -c prod --end").await.code(0);

    let file = server.path("role.cql");
    write(&file, "USE shop; ALTER ROLE bob WITH PASSWORD = 'Mn7secret'", 0o600);
    let failed = server.run(&format!("cql -c prod -f {}", file.display())).await.code(1);
    assert!(!failed.assert_stderr("statement 1 has run").err.contains("Mn7secret"));
    let audit = server.run("audit").await.code(0).assert_stdout("SELECT * FROM shop.customers");
    audit.assert_stdout("ALTER ROLE bob WITH PASSWORD = '***'");
    assert!(files_containing(server.home.path(), "Mn7secret").is_empty());
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stress_runs_once_per_cluster_and_ends_with_its_client() {
    let server = start().await;
    let begin = async || {
        let mut run = server.spawn("stress -c prod --duration 1h --interval 1s");
        run.wait_for_line(" 3/3 ").await;
        run
    };
    let interrupted = begin().await;
    server.run("stress -c prod --remove").await.code(3).assert_stderr("already runs a stress");
    send_signal(&interrupted.child, "INT");
    interrupted.finish().await.code(0).assert_stdout("failed:   0");

    let mut killed = begin().await;
    killed.child.kill().await.unwrap();
    let is_idle = |sim: &Sim| (0..3).all(|node| sim.cql_connections(node) == 0);
    server.env.sim.wait_until(Duration::from_secs(60), is_idle).await.unwrap();

    let suspended = begin().await;
    server.run("suspend -c prod --for 1h --reason sale").await.code(0);
    suspended.finish().await.code(4).assert_stderr("stopping: cluster prod is suspended");
    server.run("audit").await.code(0).assert_stdout("stress at 100 requests a second");
    server.shutdown().await;
}
