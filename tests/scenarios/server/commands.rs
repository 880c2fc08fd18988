//! Commands and reports through a server, compared with local ones.
use super::{ServerEnv, events};
use crate::{
    scripts::{install_script, write},
    shared_cache::compile_script,
    test_env::{CliOutput, TestEnv},
};
use quorate_sim::{SimRelease, SimSpec};
use std::fs;

/// Returns the lines without times, ids and addresses. Reasons for waiting depend on timing.
fn comparable(output: &CliOutput) -> Vec<String> {
    let job = if output.out.contains(" job ") { output.job_id() } else { "JOB".into() };
    let is_timed = |line: &&str| line.contains(" waiting: ") || line.contains(" not healthy yet");
    let text = output.out.replace(&job, "JOB") + &output.err;
    text.lines()
        .filter(|it| !is_timed(it))
        .map(|it| it.replace(|c: char| c.is_ascii_digit() || c == '.', ""))
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn client_that_connects_after_the_start_gets_the_first_messages() {
    let server = ServerEnv::start(1).await;
    let task =
        server.run(&format!("{} --detach", server.light_blocking_command())).await.code(0).out;
    server.wait_for_log(&format!("task {}: reading the ring from", task.trim())).await;
    let mut watch = server.spawn(&format!("watch -v {}", task.trim()));
    watch.wait_for_line("| here").await;
    server.release();
    watch.finish().await.code(0).assert_stderr("reading the ring from");
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn output_and_exit_codes_equal_local_ones() {
    let server = ServerEnv::start(3).await;
    let words = server.env.job_args("prod", &[]);
    server.run(&format!("--server none cluster add {}", words.join(" "))).await.code(0);
    let both = async |line: &str, code| {
        let local = server.run_with("QUORATE_SERVER", "", line).await.code(code);
        (local, server.run(line).await.code(code))
    };
    for (line, code) in [
        ("run -c prod -j 1 --impact none --command 'echo hello; echo bad >&2'", 0),
        ("logs last", 0),
        ("run -c prod -j 1 --impact none --command 'exit 3'", 1),
        ("run -c prod --canary --impact none --command true", 4),
        ("run -c prod --max-concurrency many", 2),
        ("run -c prod --script /no/such/file", 2),
        ("run -c prod --host 127.0.0.254 --command true", 3),
        ("plan restart -c prod --strict", 0),
        ("run -c prod --rack rack9 --command true", 3),
        ("topology -c prod", 0),
        ("node show -c prod", 0),
        ("restart --help", 0),
    ] {
        let (local, remote) = both(line, code).await;
        assert_eq!(comparable(&remote), comparable(&local), "{line}");
    }
    // A server that refuses a report sends the error without the progress messages.
    for line in ["doctor -c prod --except 127.0.0.254", "node log 127.0.0.254 -c prod"] {
        let (local, remote) = both(line, 3).await;
        let mut expected = comparable(&local);
        expected.retain(|it| !it.starts_with("quorate: "));
        assert_eq!(comparable(&remote), expected, "{line}");
        remote.assert_stderr("127.0.0.254");
    }
    let (local, remote) =
        both("run -c prod -j 1 --impact none --command true --output json", 0).await;
    let shape = |output| {
        let events = events(output).into_iter().filter(|it| it["event"] != "held");
        let keys = |it: &serde_json::Value| Vec::from_iter(it.as_object().unwrap().keys().cloned());
        events.map(|it| (it["event"].clone(), keys(&it))).collect::<Vec<_>>()
    };
    assert_eq!(shape(&remote), shape(&local));
    let (local, remote) = both("jobs --state done --limit 1 --output json", 0).await;
    let (local, remote) = (&events(&local)[0]["jobs"][0], &events(&remote)[0]["jobs"][0]);
    for key in ["cluster", "command", "state", "counts", "total_counts"] {
        assert_eq!(remote[key], local[key], "{key}");
    }
    let (local, remote) = both("plugin list --output json", 0).await;
    assert_eq!(remote.out, local.out);
    let (local, remote) = both("plugin why last --output json", 0).await;
    assert_eq!(events(&remote)[0]["actions"], events(&local)[0]["actions"]);
    server.run("plugin why last").await.code(0).assert_stdout("built-in command: needs no grant");
    server.run("plugin remove x").await.code(2).assert_stderr("`plugin remove` does not work");
    // The simulated CQL ports are closed.
    both("health -c prod --quick", 1).await.1.assert_stdout("0 of 3 nodes healthy");
    server.run("doctor -c prod").await.code(0);
    server.run("restart -c prod --sudo").await.code(2).assert_stderr("the cluster's settings");
    server
        .run("run -c prod -j 1 --command 'exit 3'")
        .await
        .code(1)
        .assert_stderr("is blocked: it has failed");
    let line = format!("--server {} plugin test x", server.url);
    server.run(&line).await.code(2).assert_stderr("only on this machine");
    server.run("cleanup-jobs").await.code(2).assert_stderr("--server none");
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_plugins_and_labels_reach_the_server() {
    let server = ServerEnv::start(1).await;
    let second = TestEnv::from_spec(SimSpec { seed: 77, ..server.env.sim.spec().clone() }).await;
    let script = server.path("a: b.sh");
    fs::write(&script, "#!/bin/sh\necho from a file\n").unwrap();
    let line = format!("run -c prod --impact none --script '{}'", script.display());
    server.run(&line).await.code(0).assert_stdout("from a file");

    let header = r#"# C* argument: {"option":"--server", "name":"TO", "description":"Mirror"}"#;
    let mirror = format!("#!/bin/sh\n{header}\necho \"to $TO\"\n");
    compile_script("mirror", mirror.as_bytes());
    write(&server.home.path().join(".cstar/commands/mirror"), &mirror, 0o755);
    server.run("--help").await.code(0).assert_stdout("mirror");
    let line = "mirror -c prod --impact none --server elsewhere";
    server.run(line).await.code(0).assert_stdout("to elsewhere");

    server.add_cluster("second", &second).await;
    let all =
        server.run("run -c env=test --impact none --command true --output json").await.code(0);
    assert_eq!(super::count(&events(&all), "ended"), 2);
    let line = "run -c env=test --impact load --strategy all --command false";
    server.run(line).await.code(1).assert_stdout("went first, and is not done");
    server.run("show last").await.code(0).assert_stdout("it has no job");

    server
        .run("cluster set second --no-check --unset labels.env --arg repair.intensity=0.5")
        .await
        .code(0);
    let saved = server.json("cluster show second").await;
    assert_eq!(saved["settings"]["ssh-config"], "second");
    assert_eq!(saved["arguments"]["repair"]["intensity"], "0.5");
    server.run("cluster show second").await.code(0).assert_stdout("ssh-config = \"second\"");
    server.run("cluster add prod --no-check").await.code(2).assert_stderr("already exists");
    server.run("cluster remove second").await.code(0);
    assert_eq!(server.json("cluster list").await["clusters"].as_array().unwrap().len(), 1);
    second.shutdown().await;
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn own_commands_keep_their_names_without_server() {
    let env = TestEnv::new(1, 1, 1).await;
    env.run_cli(&["queue"]).await.code(2).assert_stderr("needs a server");
    let header = r#"# C* argument: {"option":"--server", "name":"TO", "description":"Mirror"}"#;
    for name in ["queue", "serve"] {
        install_script(&env, name, &format!("#!/bin/sh\n{header}\necho \"to $TO\"\n"));
        let flags = ["--impact", "none", "--server", "elsewhere"];
        env.run_job(name, &flags).await.code(0).assert_stdout("to elsewhere");
    }
    let top_page = env.run_cli(&["--help"]).await.code(0).out;
    assert!(top_page.split("Your plugins").nth(1).unwrap().contains("queue"), "{top_page}");
    assert!(!env.run_cli(&["queue", "--help"]).await.code(0).out.contains("needs a server"));
    env.run_cli(&["quorate-serve", "--help"]).await.code(0).assert_stdout("--listen");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upload_is_larger_than_a_request_may_be() {
    let server =
        ServerEnv::without_cluster(TestEnv::installed(SimRelease::V5_0_4).await, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let (local, remote) =
        (server.path("table.bin"), server.env.sim.disk(0).conf().join("table.bin"));
    let content = Vec::from_iter(0..=255).repeat(5_000);
    fs::write(&local, &content).unwrap();
    let (node, file) =
        (server.env.sim.seed(), format!("{}:{}:640", local.display(), remote.display()));
    server.run(&format!("configure -c prod --host {node} --file {file}")).await.code(0);
    assert!(fs::read(&remote).unwrap() == content);
    server.shutdown().await;
}
