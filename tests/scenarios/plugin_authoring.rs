//! The verbs for plugin authors: `plugin new`, `build`, `wrap` and `test`.
use crate::test_env::{CliOutput, TestEnv};
use std::fs;

async fn plugin(env: &TestEnv, words: &[&str]) -> CliOutput {
    env.run_cli(&[&["plugin"], words].concat()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn command_is_tested_without_nodes() {
    let env = TestEnv::new(1, 1, 1).await;
    let restart = quorate_bundled::commands().iter().find(|it| it.name == "restart").unwrap();
    let file = env.home.path().join("restart.wasm");
    fs::write(&file, restart.bytes()).unwrap();
    let file = file.to_str().unwrap();
    let first = plugin(&env, &["test", file]).await.code(0);
    let first = first
        .assert_stdout("on dc1-rack1-1, dc1-rack2-1, dc1-rack3-1")
        .assert_stdout("  nodetool drain\n")
        .assert_stdout("  shell service cassandra stop, retried if the result is unknown\n")
        .assert_stdout("  done: restarted");
    let second = plugin(&env, &["test", file]).await.code(0);
    assert_eq!(first.out, second.out, "it is the same text each time");
    plugin(&env, &["test", file, "--failing", "shell service cassandra start"])
        .await
        .code(1)
        .assert_stdout(
            "  shell service cassandra start, retried if the result is unknown -> exit status 1\n",
        )
        .assert_stdout("  failed, exit: ");
    plugin(&env, &["test", file, "--", "--service", "x"])
        .await
        .code(2)
        .assert_stderr("--service 'x' must contain {verb}");
    plugin(&env, &["test", file, "--failing", "df"])
        .await
        .code(2)
        .assert_stdout("  done: restarted")
        .assert_stderr("no remote command of the plugin begins with 'df'");
    let printed = env.home.path().join("service.txt");
    fs::write(&printed, "is there\n").unwrap();
    let printing = format!("shell service cassandra start={}", printed.display());
    plugin(&env, &["test", file, "--printing", &printing]).await.code(0);
    let missing = env.home.path().join("plugin.wasm");
    plugin(&env, &["test", missing.to_str().unwrap()])
        .await
        .code(3)
        .assert_stderr("to build a plugin project, run `quorate plugin build`");
    assert_eq!(env.sim.commands_run(0), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn strategy_is_tested_on_made_up_nodes() {
    let env = TestEnv::new(1, 1, 1).await;
    let canary = quorate_bundled::strategies().iter().find(|it| it.name == "canary").unwrap();
    let file = env.home.path().join("canary.wasm");
    fs::write(&file, canary.bytes()).unwrap();
    let file = file.to_str().unwrap();
    plugin(&env, &["test", file, "--nodes", "2", "--", "pause"]).await.code(0).assert_stdout(
        "1. dc1-rack1-1, then the job stops\n2. dc1-rack1-2\n3. dc1-rack2-1 dc1-rack2-2",
    );
    plugin(&env, &["test", file, "--", "speed=3"]).await.code(2).assert_stderr("no argument speed");
}

#[tokio::test(flavor = "multi_thread")]
async fn new_script_is_tested_wrapped_installed_and_run() {
    let env = TestEnv::new(1, 1, 1).await;
    let script = env.home.path().join("backlog");
    let (script, wrapped) = (script.to_str().unwrap(), env.home.path().join("backlog.wasm"));
    let wrapped = wrapped.to_str().unwrap();
    plugin(&env, &["new", script, "--lang", "script"]).await.code(0);
    plugin(&env, &["new", script, "--lang", "script"])
        .await
        .code(2)
        .assert_stderr("it already exists");
    plugin(&env, &["test", script, "--", "--max-pending", "3"])
        .await
        .code(0)
        .assert_stdout("  script '{quorate:nodetool}', MAX_PENDING=3")
        .assert_stdout("  | set -eu\n");
    let itself = plugin(&env, &["wrap", script, "-o", script]).await.code(2);
    itself.assert_stderr("would overwrite the script");
    plugin(&env, &["wrap", script, "-o", wrapped]).await.code(0).assert_stdout("(command backlog)");
    plugin(&env, &["add", wrapped, "--grant", "script"]).await.code(0);
    let words = env.job_args("backlog", &["-v"]);
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    env.run_cli(&words).await.code(0).assert_stdout("| 0 pending compactions");
}

#[tokio::test(flavor = "multi_thread")]
async fn new_script_needs_a_copy_only_outside_the_commands_directories() {
    let env = TestEnv::new(1, 1, 1).await;
    for (path, is_installed) in
        [("outside", false), (".quorate/commands/ours", true), (".cstar/commands/theirs", true)]
    {
        let script = env.home.path().join(path);
        let words = ["new", script.to_str().unwrap(), "--lang", "script"];
        let advice = plugin(&env, &words).await.code(0).out;
        assert_eq!(advice.contains(" && cp "), !is_installed, "{advice}");
        assert_eq!(advice.contains("  run: "), is_installed, "{advice}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_creates_project_in_each_language() {
    let env = TestEnv::new(1, 1, 1).await;
    for (language, file) in [
        ("python", "plugin.py"),
        ("rust", "src/lib.rs"),
        ("go", "plugin.go"),
        ("javascript", "plugin.js"),
    ] {
        let project = env.home.path().join(format!("first-{language}"));
        let at = project.to_str().unwrap();
        plugin(&env, &["new", at, "--lang", language, "--kind", "strategy"]).await.code(0);
        let text = fs::read_to_string(project.join(file)).unwrap();
        assert!(text.contains(&format!("first-{language}")), "{text}");
    }
    let nowhere = env.home.path().to_str().unwrap();
    plugin(&env, &["build", nowhere]).await.code(2).assert_stderr("build.sh not found");
    plugin(&env, &["new", "My_Own!", "--lang", "rust"]).await.code(2);
}

#[tokio::test(flavor = "multi_thread")]
async fn procedure_is_tested_stage_by_stage() {
    let env = TestEnv::new(1, 1, 1).await;
    let file = crate::plugins::component(&env, "repair");
    let printed = env.home.path().join("printed");
    fs::write(&printed, "Repair completed successfully\n").unwrap();
    let printing = format!("nodetool repair={}", printed.display());
    let words = ["test", file.to_str().unwrap(), "--printing", &printing, "--", "--segments", "1"];
    plugin(&env, &words)
        .await
        .code(0)
        .assert_stdout("1. check  3 nodes, no impact\n")
        .assert_stdout("2. repair  3 nodes, one task per replica at a time\n")
        .assert_stdout("  nodetool repair -full -st ");
    env.shutdown().await;
}
