//! Schedules, tokens, approvals, the audit log and TLS, through the command line.
use super::ServerEnv;
use crate::test_env::{RunningCli, TestEnv};
use quorate_sim::SimTable;
use std::fs;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dry_run_fails_and_schedule_only_warns() {
    let server = ServerEnv::start(2).await;
    let typo = "repair -c prod --table shop.shpo";
    server.run(&format!("{typo} --dry-run")).await.code(1).assert_stdout("found 1 problem");
    let add = format!("schedule add mend --cron '0 3 29 2 *' --zone UTC -- {typo}");
    server.run(&add).await.code(0).assert_stderr("its job would fail now").assert_stderr("shpo");
    server.run("schedule show mend").await.code(0);
    assert_eq!(server.json("jobs").await["jobs"], serde_json::json!([]));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn schedule_and_approval_run_and_are_audited() {
    let server = ServerEnv::start(1).await;
    let script = server.path("nightly.sh");
    fs::write(&script, "#!/bin/sh\necho at night\n").unwrap();
    let add = "schedule add nightly --cron '0 3 29 2 *' --zone UTC --";
    server.run(&format!("{add} rnu -c prod")).await.code(2).assert_stderr("no command 'rnu'");
    server
        .run(&format!("{add} run -c prod --impact none --script {}", script.display()))
        .await
        .code(0);
    fs::remove_file(script).unwrap();
    server.run("schedule run nightly").await.code(0);
    let job = server.json("jobs").await["jobs"][0]["job"].take();
    let job = job.as_str().unwrap();
    server.run(&format!("watch {job}")).await.code(0).assert_stdout("at night");

    let secret = server.run("token create ann --role operator --allow-shell").await.code(0).out;
    let mut command = server.command("run -c prod --impact none --command true");
    let mut waiting = RunningCli::new(command.env("QUORATE_TOKEN", &secret).spawn().unwrap());
    let line = waiting.wait_for_line("weakens a safety check").await;
    let approve = format!("queue approve {}", line.split(' ').nth(2).unwrap());
    server.run_with("QUORATE_TOKEN", &secret, &approve).await.code(3).assert_stderr("your own");
    server.run(&approve).await.code(0);
    waiting.finish().await.code(0).assert_stdout("1 node done");
    for line in
        ["suspend -c prod --for 1h --reason x --allow", "token create b --role operator --command"]
    {
        server.run(&format!("{line} bakup")).await.code(2).assert_stderr("no command 'bakup'");
    }
    let late = "schedule add late --cron '0 3 29 2 *' --zone UTC --deadline 9d -- status -c prod";
    let added = server.run(late).await.code(0).assert_stderr("will be overdue");
    assert_eq!(added.out.matches("-02-29 03:00 UTC").count(), 5, "{}", added.out);
    let own = "schedule add mine --cron '0 3 29 2 *' --zone UTC -- status -c prod";
    server.run_with("QUORATE_TOKEN", &secret, own).await.code(0);
    let detached = "run -c prod --impact none --command true --detach";
    let queued = server.run_with("QUORATE_TOKEN", &secret, detached).await.code(0);
    let task = queued.assert_stderr("needs an approval").out;
    server.run(&format!("cancel {}", task.trim())).await.code(0);
    server.run("token revoke ann").await.code(0).assert_stdout("schedule mine  prod     active");
    server.run("token revoke ann --pause").await.code(3).assert_stderr("token pause NAME");
    server.run("token pause ann").await.code(0).assert_stdout("schedule mine  prod     paused");
    let found = server.json("audit --by ann -c prod --kind schedule --since 1h").await;
    assert_eq!(found["entries"].as_array().unwrap().len(), 1, "{found}");
    server.run_with("QUORATE_TOKEN", &secret, "jobs").await.code(3).assert_stderr("token");
    let log = server.run("audit").await.code(0).assert_stdout("ann");
    assert!(!log.out.contains(secret.trim()));
    server.run("audit verify").await.code(0);
    for (line, text) in [
        ("login", "has no single sign-on"),
        ("logout", "no login to"),
        ("logout --person ann", "QUORATE_TOKEN_FILE"),
    ] {
        let done = server.run_with("QUORATE_TOKEN_FILE", "/missing/token", line).await;
        let printed = format!("{}{}", done.out, done.err);
        assert!(printed.contains(text), "{line}: {printed}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tls_needs_the_servers_certificate() {
    let env = TestEnv::new(1, 1, 1).await;
    let write = |name: &str, pem: String| {
        crate::scripts::write(&env.home.path().join(name), &pem, 0o600);
        env.home.path().join(name).display().to_string()
    };
    let make = || rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let (own, other) = (make(), write("other.pem", make().cert.pem()));
    let certificate = write("cert.pem", own.cert.pem());
    let key = write("key.pem", own.signing_key.serialize_pem());
    let server =
        ServerEnv::without_cluster(env, &["--tls-cert", &certificate, "--tls-key", &key]).await;
    assert!(server.url.starts_with("https://"), "{}", server.url);
    let list = async |ca: &str| server.run_with("QUORATE_SERVER_CA", ca, "jobs").await;
    list(&other).await.code(3).assert_stderr("QUORATE_SERVER_CA");
    list(&certificate).await.code(0).assert_stdout("no jobs yet");
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_jobs_are_removed_unless_unfinished() {
    let env = TestEnv::new(1, 1, 1).await;
    let server = ServerEnv::without_cluster(env, &["--keep-jobs", "1s"]).await;
    server.add_cluster("prod", &server.env).await;
    let mut running = server.spawn(&server.light_blocking_command());
    running.wait_for_line(" work begun").await;
    let old = server.run("status -c prod --detach").await.code(0).out;
    server.wait_for_log(&format!("removed the records of old job {}", old.trim())).await;
    server.run("jobs").await.code(0).assert_stdout(old.trim());
    server.run(&format!("logs {}", running.job_id())).await.code(0).assert_stdout("here");
    server.release();
    running.finish().await.code(0);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_admin_takes_job_out_of_clusters_window() {
    let server = ServerEnv::start(3).await;
    server.run("cluster set prod --between 'Mon-Sun UTC' --no-check").await.code(0);
    let line = format!("{} --host {}", server.blocking_command(), server.env.sim.seed());
    let mut running = server.spawn(&line);
    running.wait_for_line(" work begun").await;
    let secret = server.run("token create ann --role operator --allow-shell").await.code(0).out;
    let set = format!("set {} --any-time", running.job_id());
    server.run_with("QUORATE_TOKEN", &secret, &set).await.code(3).assert_stderr("only an admin");
    server.run(&set).await.code(0);
    let line = format!("suspend --server {} -c prod --for 1h --reason x --let-finish", server.url);
    let hint = format!("`quorate --server {} suspend -c prod --end`", server.url);
    server.run_with("QUORATE_SERVER", "", &line).await.code(0).assert_stdout(&hint);
    server.release();
    running.finish().await.code(0);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn scheduled_repair_leaves_twcs_out_by_default() {
    let server = ServerEnv::start(3).await;
    let sim = &server.env.sim;
    sim.set_table("shop", "events", SimTable { bytes: 0, is_twcs: true });
    let repair = "repair -c prod --keyspace-name shop --intensity 1";
    for (name, flag, tables) in
        [("a", "", &["customers", "orders"][..]), ("b", " --include-twcs", &[])]
    {
        let add = format!("schedule add {name} --cron '0 3 29 2 *' --zone UTC -- {repair}{flag}");
        server.run(&add).await.code(0);
        let before = sim.repairs().len();
        server.run(&format!("schedule run {name}")).await.code(0);
        server.env.wait_until(|sim| sim.repairs().len() > before).await;
        assert_eq!(sim.repairs().pop().unwrap().tables, tables);
    }
    server.shutdown().await;
}
