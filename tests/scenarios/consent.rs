//! Protected clusters: on the command line, in the shell and on a server.
use crate::{server::ServerEnv, shell::terminal::Terminal, test_env::TestEnv};
use quorate_sim::{CqlSpec, SimRelease, SimSpec};

const INSERT: &str = "INSERT INTO shop.customers (id) VALUES (1)";
const SELECT: &str = "SELECT * FROM shop.customers";

async fn node_with_cql() -> TestEnv {
    let spec = TestEnv::small_spec(SimRelease::V4_1_9, 1, 1);
    TestEnv::from_spec(SimSpec { cql: Some(CqlSpec::default()), data_directories: 0, ..spec }).await
}

/// Saves a simulated cluster as `shop`, with protection.
async fn protected(env: TestEnv) -> TestEnv {
    let words = env.job_args("shop", &["--protect"]);
    let words = ["cluster", "add"].into_iter().chain(words.iter().map(String::as_str));
    let output = env.run_cli(&Vec::from_iter(words)).await.code(0);
    output.assert_stdout("is now protected").assert_stdout("only to those who use this file");
    env
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn protected_cluster_refuses_scripts_without_consent() {
    let env = protected(TestEnv::new(1, 1, 1).await).await;
    let run = async |line: &str| env.run_cli(&Vec::from_iter(line.split(' '))).await;
    run(&format!("cluster add {}", env.job_args("shop", &["--replace"]).join(" "))).await.code(0);
    run("cluster list").await.code(0).assert_stdout(", protected");
    for line in [
        "run -c shop --confirm other -- true",
        "run -c shop --without protect -- true",
        "run -c shop --detach -- true",
        "run -c shop --all --force -- true",
        "restart -c shop --impact load",
        "clear-snapshots -c shop",
        &env.job_args("run", &["--", "true"]).join(" "),
    ] {
        run(line).await.code(2).assert_stderr("--confirm shop").assert_stderr("--unset protect");
    }
    run("run -c shop --all --confirm shop -- true").await.code(3).assert_stderr("add --force");
    run("run -c shop --all --dry-run -- true").await.code(1).assert_stdout("add --force");
    run("run -c shop --dry-run -- true").await.code(0).assert_stdout("effect   stops nodes");
    run("run -c shop --impact none -- true").await.code(0);
    run("run -c shop --all --force --confirm shop -- true").await.code(0);
    env.run_cli(&["shell", "--confirm", "shop", "-e", "run -c shop -- true"]).await.code(0);
    run("cluster set shop --no-check --unset protect").await.code(0).assert_stdout("no longer");
    run("run -c shop --all -- true").await.code(0).assert_stdout("whole cluster may be down");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn terminal_asks_once_and_can_cancel_an_outage() {
    let env = protected(TestEnv::new(1, 1, 1).await).await;
    let mut shell = Terminal::open(&env, "", &[("QUORATE_CLUSTER", "shop")]).await;
    let mut answer = async |line: &str, question: &str, keys: &str, result: &str| {
        shell.send(&format!("{line}\r")).await;
        shell.expect(question).await;
        shell.send(keys).await;
        shell.expect(result).await;
        shell.prompt().await;
    };
    let set = async |flags: &[&str]| {
        env.run_cli(&[&["cluster", "set", "shop", "--no-check"], flags].concat()).await.code(0);
    };
    let (line, question) = ("run --plain --all --force -- true", "name (shop): ");
    answer(line, question, "other\r", "you did not type shop").await;
    answer(line, question, "shop\r", "done").await;
    set(&["--label", "env=prod"]).await;
    answer(line, question, "shop\r", "done").await;
    answer("delete", "Type its name: ", "other\r", "you typed other").await;
    answer("delete --confirm shop", question, "\r", "cancelled").await;
    set(&["--unset", "protect,labels.env"]).await;
    answer("run --all -- true", "press Ctrl-C to cancel", "\x03", "nothing was changed").await;
    shell.exit().await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_wants_consent_for_new_tasks_and_schedules() {
    let server = ServerEnv::without_cluster(TestEnv::small(SimRelease::V4_1_9, 1).await, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let add = |name: &str| {
        format!("schedule add {name} --cron '0 3 29 2 *' --zone UTC -- clear-snapshots -c prod")
    };
    server.run(&add("old")).await.code(0);
    server.run("cluster set prod --protect").await.code(0).assert_stdout("applies to everyone");
    server.run("cluster list").await.code(0).assert_stdout(", protected");
    for line in ["clear-snapshots -c prod", "restart -c prod --detach", &add("new")] {
        server.run(line).await.code(2).assert_stderr("add --confirm prod");
    }
    server.run("clear-snapshots -c prod").await.assert_stderr("plan with --quorate-dry-run");
    server.run("clear-snapshots -c prod --quorate-dry-run").await.code(0);
    server.run(&(add("new") + " --confirm prod")).await.code(0);
    server.run("clear-snapshots -c prod --confirm prod").await.code(0);
    server.run("schedule pause old").await.code(0);
    server.run("schedule resume old").await.code(0);
    let queued = server.run("schedule run old").await;
    let watch = queued.code(0).out.split('`').nth(1).unwrap().replace("quorate ", "");
    server.run(&watch).await.code(0).assert_stdout("done");
    for flag in ["--protect", "--replace"] {
        server.run(&format!("cluster add b --seed-host b.invalid --no-check {flag}")).await.code(0);
    }
    server.run("cluster list").await.code(0).assert_stdout("not connected yet, protected");
    server.run("cluster set b --no-check --unset protect").await.code(0);
    assert_eq!(server.json("cluster show b").await["settings"].get("protect"), None);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cql_asks_before_changes_and_stress_does_not() {
    let env = protected(node_with_cql().await).await;
    let cql = async |words: &[&str]| env.run_cli(&[&["cql", "-c", "shop"], words].concat()).await;
    cql(&[INSERT]).await.code(2).assert_stderr("add --confirm shop");
    env.inspect("cql", &[INSERT]).await.code(2).assert_stderr("add --confirm shop");
    cql(&[SELECT]).await.code(0).assert_stdout("(0 rows)");
    cql(&[INSERT, "--confirm", "shop"]).await.code(0);
    let line = format!("cql -c shop {INSERT}");
    env.run_cli(&["shell", "--confirm", "shop", "-e", &line]).await.code(0);
    let mut shell = Terminal::open(&env, "", &[]).await;
    for (keys, rows) in [("y\r", "(1 row)"), ("shop\r", "(0 rows)")] {
        shell.send("cql -c shop TRUNCATE shop.customers;\r").await;
        shell.expect("name (shop): ").await;
        shell.send(keys).await;
        shell.prompt().await;
        cql(&[SELECT]).await.code(0).assert_stdout(rows);
    }
    shell.exit().await;
    env.run_cli(&["stress", "-c", "shop", "--duration", "1s", "--rate", "2"]).await.code(0);
    env.run_cli(&["stress", "-c", "shop", "--remove"]).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_refusals_of_cql_and_tasks_become_questions() {
    let server = ServerEnv::without_cluster(node_with_cql().await, &[]).await;
    server.add_cluster("prod", &server.env).await;
    server.run("cluster set prod --no-check --protect").await.code(0);
    let [insert, select] = [INSERT, SELECT].map(|text| format!("cql -c prod '{text}'"));
    server.run(&insert).await.code(2).assert_stderr("add --confirm prod");
    server.run(&select).await.code(0).assert_stdout("(0 rows)");
    let token = server.home.path().join(".quorate/server/admin-token");
    let variables =
        [("QUORATE_SERVER", server.url.as_str()), ("QUORATE_TOKEN_FILE", token.to_str().unwrap())];
    let mut shell = Terminal::open(&server.env, "", &variables).await;
    shell.send("restart -c prod\r").await;
    assert!(shell.expect("name (prod): ").await.contains("this command can stop nodes"));
    shell.send("\r").await;
    shell.prompt().await;
    shell.send(&format!("{insert}\r")).await;
    shell.expect("name (prod): ").await;
    shell.send("prod\r").await;
    shell.prompt().await;
    shell.exit().await;
    server.run(&select).await.code(0).assert_stdout("(1 row)");
    server.run(&format!("{insert} --confirm prod")).await.code(0);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pasted_hint_copies_a_protected_cluster_to_the_server() {
    let env = protected(TestEnv::new(1, 1, 1).await).await;
    env.run_cli(&["jobs"]).await.code(0).assert_stderr("add --server URL");
    env.run_cli(&["schedule", "--help"]).await.code(0).assert_stdout("nohup quorate serve");
    let server = ServerEnv::without_cluster(env, &[]).await;
    let refusal = server.run("cluster add shop --seed-host a.invalid -F /config").await.code(2);
    refusal.assert_stderr(".quorate/secrets on the server");
    let add = "schedule add s --cron '0 3 29 2 *' --zone UTC -- status -c shop";
    for line in server.run(add).await.code(2).err.lines().map(str::trim) {
        if let Some(paths) = line.strip_prefix("cp ").and_then(shlex::split) {
            std::fs::copy(&paths[0], &paths[1]).unwrap();
        } else if let Some(line) = line.strip_prefix("quorate ") {
            server.run(line).await.code(0).assert_stdout("is now protected");
        }
    }
    server.run(add).await.code(0);
    // The refusal comes before the question, and leaves no task.
    server.run("run -c shop --all -- true").await.code(3).assert_stderr("add --force");
    server.run("jobs").await.code(0).assert_stdout("no jobs yet");
    server.run("status -c shop").await.code(0);
    let job = server.json("jobs").await["jobs"][0].take();
    assert!(job["user"].is_string() && job["read_only"] == true, "{job}");
    server.shutdown().await;
}

/// An older server has no protected cluster, and refuses the key.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shell_sends_consent_only_for_protected_clusters() {
    let server = ServerEnv::start(1).await;
    let add = "schedule add s --replace --cron '0 3 29 2 *' --zone UTC -- run -c prod -- true";
    for (flag, is_sent) in [("--label env=prod", false), ("--protect", true)] {
        server.run(&format!("cluster set prod --no-check {flag}")).await.code(0);
        server.run(&format!("shell --confirm prod -e \"{add}\"")).await.code(0);
        let request = &server.json("schedule show s").await["schedule"]["definition"]["request"];
        assert_eq!(request.get("confirm").is_some(), is_sent, "{request}");
    }
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn schedule_add_warns_of_skipped_checks_and_outages() {
    let server = ServerEnv::start(1).await;
    let add = "schedule add --cron '0 3 29 2 *' --zone UTC";
    let output =
        server.run(&format!("{add} a -- restart -c prod --service 'my {{verb}}'")).await.code(0);
    output.assert_stderr("was not checked").assert_stderr("because --service");
    let output = server.run(&format!("{add} b -- run -c prod --all -- true")).await.code(0);
    output.assert_stderr("the whole cluster may be down");
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn raised_limit_cannot_stop_all_replicas() {
    let server =
        ServerEnv::without_cluster(protected(TestEnv::new(1, 3, 1).await).await, &[]).await;
    server.add_cluster("shop", &server.env).await;
    server.run("cluster set shop --no-check --protect").await.code(0);
    for site in ["none", server.url.as_str()] {
        let run = async |line: &str| server.run_with("QUORATE_SERVER", site, line).await;
        run("run -c shop --all -j 1 --stop-after 1 --confirm shop -- true").await.code(4);
        run("set last -j 3").await.code(3).assert_stderr("shop is protected: with -j 3");
        run("set last -j 2").await.code(0);
    }
    server.shutdown().await;
}
