//! Protected clusters: on the command line, in the shell and on a server.
use crate::{server::ServerEnv, shell::terminal::Terminal, test_env::TestEnv};
use quorate_sim::SimRelease;

/// Saves a simulated cluster of one node as `shop`, with protection.
async fn protected_cluster() -> TestEnv {
    let env = TestEnv::new(1, 1, 1).await;
    let words = env.job_args("shop", &["--protect"]);
    let words = ["cluster", "add"].into_iter().chain(words.iter().map(String::as_str));
    env.run_cli(&Vec::from_iter(words)).await.code(0);
    env
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn protected_cluster_refuses_scripts_without_consent() {
    let env = protected_cluster().await;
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
        run(line).await.code(2).assert_stderr("--confirm shop");
    }
    run("run -c shop --all --confirm shop -- true").await.code(3).assert_stderr("add --force");
    run("run -c shop --dry-run -- true").await.code(0).assert_stdout("effect   stops nodes");
    run("run -c shop --impact none -- true").await.code(0);
    run("run -c shop --all --force --confirm shop -- true").await.code(0);
    env.run_cli(&["shell", "--confirm", "shop", "-e", "run -c shop -- true"]).await.code(0);
    run("cluster set shop --no-check --unset protect").await.code(0);
    run("run -c shop --all -- true").await.code(0).assert_stdout("whole cluster may be down");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn terminal_asks_once_and_can_cancel_an_outage() {
    let env = protected_cluster().await;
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
    server.run("cluster set prod --protect").await.code(0);
    server.run("cluster list").await.code(0).assert_stdout(", protected");
    for line in ["clear-snapshots -c prod", "restart -c prod --detach", &add("new")] {
        server.run(line).await.code(2).assert_stderr("add --confirm prod");
    }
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
    server.shutdown().await;
}
