//! Named clusters: `cluster add` and its siblings, and `-c` on other verbs.
use crate::test_env::{CliOutput, RunningCli, TestEnv, files_containing, wait_for_exit};
use quorate_sim::{CqlSpec, SimSpec};
use serde_json::{Value, json};
use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

/// Runs `cluster add NAME` for the simulated cluster of `nodes`, on the machine of `env`.
async fn add(env: &TestEnv, name: &str, nodes: &TestEnv, rest: &[&str]) -> CliOutput {
    let words = nodes.job_args("add", rest);
    let words = words[1..].iter().map(String::as_str);
    run(env, &["cluster", "add", name].into_iter().chain(words).collect::<Vec<_>>()).await
}

/// Runs quorate with the variable that the tests' password references name.
async fn run(env: &TestEnv, words: &[&str]) -> CliOutput {
    wait_for_exit(env.command(words).env("JMX_PW", "Zq8jmxsecret").spawn().unwrap()).await
}

fn cluster_file(env: &TestEnv, name: &str) -> PathBuf {
    env.home.path().join(".quorate/clusters").join(name)
}

fn write_cluster_file(env: &TestEnv, name: &str, text: &[u8], mode: u32) {
    let path = cluster_file(env, name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::set_permissions(path.parent().unwrap(), fs::Permissions::from_mode(0o700)).unwrap();
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
}

async fn shown(env: &TestEnv, name: &str) -> Value {
    let output = run(env, &["cluster", "show", name, "--output", "json"]).await.code(0);
    serde_json::from_str(&output.out).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn name_alone_logs_in_and_no_password_is_stored() {
    let cql = CqlSpec { login: Some(("anna".into(), "Zq8cqlsecret".into())), ..CqlSpec::default() };
    let jmx_login = Some(("ops".into(), "Zq8jmxsecret".into()));
    let env = TestEnv::from_spec(SimSpec { jmx_login, ..TestEnv::cql_spec(1, cql) }).await;
    let logins = |cql: &'static str| {
        let jmx = ["--jmx-username", "ops", "--jmx-password-from", "env:JMX_PW"];
        [jmx, ["--cql-username", "anna", "--cql-password-from", cql]].concat()
    };
    add(&env, "prod", &env, &logins("exec:echo wrong")).await.code(3).assert_stderr("nothing was");
    assert!(!cluster_file(&env, "prod.toml").exists());
    let from_command = logins("exec:printf Zq8cql%s secret");
    add(&env, "prod", &env, &from_command).await.code(0).assert_stdout("(3 nodes)");
    for verb in ["doctor", "health", "topology"] {
        run(&env, &[verb, "-c", "prod", "--via", "cql"]).await.code(0);
    }
    env.run_cli(&["health", "-c", "prod"]).await.code(3).assert_stderr("JMX_PW is not set");
    run(&env, &["restart", "-c", "prod", "--canary"]).await.code(4);

    // `continue` reads the logins again.
    let renewed = ["--jmx-password-from", "exec:printf Zq8jmx%s secret"];
    env.run_cli(&[&["cluster", "set", "prod"], &renewed[..]].concat()).await.code(0);
    env.run_cli(&["continue", "last"]).await.code(0).assert_stdout("all 3 nodes done");
    env.run_cli(&["jobs", "-c", "prod"]).await.code(0).assert_stdout("restart");
    env.run_cli(&["show", "last"]).await.code(0).assert_stdout("user     operator@");
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
    let file = env.home.path().join("job.jsonl").display().to_string();
    env.run_cli(&["jobs", "export", "last", &file]).await.code(0);
    let mut import = env.command(&["jobs", "import", &file]);
    import.env("QUORATE_HOME", env.home.path().join("elsewhere"));
    wait_for_exit(import.spawn().unwrap()).await.code(0).assert_stderr("printf Zq8cql%s secret");
    for secret in ["Zq8jmxsecret", "Zq8cqlsecret"] {
        assert_eq!(files_containing(env.home.path(), secret), Vec::<PathBuf>::new());
    }
    env.shutdown_without_secrets(&["Zq8jmxsecret"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn flags_override_the_file_and_the_variable() {
    let env = TestEnv::new(1, 3, 1).await;
    add(&env, "prod", &env, &["--service", "no-such-program {verb}"]).await.code(0);
    run(&env, &["doctor", "-c", "prod"]).await.code(1).assert_stdout("no-such-program");
    run(&env, &["restart", "-c", "prod"]).await.code(3).assert_stderr("no-such-program");
    let own = ["--service", "service cassandra {verb}"];
    for flags in [own, ["--without", "service"]] {
        run(&env, &[&["restart", "-c", "prod", "--canary"], &flags[..]].concat()).await.code(4);
    }
    let with_variable = async |name: &str, words: &[&str]| {
        wait_for_exit(env.command(words).env("QUORATE_CLUSTER", name).spawn().unwrap()).await
    };
    with_variable("prod", &["topology"]).await.code(0).assert_stderr("using cluster prod");
    with_variable("other", &["topology"]).await.code(2).assert_stderr("saved clusters: prod");
    with_variable("other", &["topology", "-c", "prod"]).await.code(0);
    with_variable("prod", &["topology", "-c", "none"]).await.code(2).assert_stderr("no cluster or");
    with_variable("prod", &["topology", "-c", ""]).await.code(2).assert_stderr("no cluster named");
    with_variable("other", &["cancel", "last"]).await.code(2).assert_stderr("is on cluster prod");
    with_variable("prod", &["cancel", "last"]).await.code(0);
    with_variable("other", &["demo", "--dcs", "1", "--nodes", "1"]).await.code(0);

    // A notification command has Cassandra's name of the cluster in that variable.
    let (seed, config) = (env.sim.seed(), env.sim.ssh_config().display().to_string());
    let mut hook = env.command(&["topology", "--seed-host", &seed, "-F", &config]);
    hook.env("QUORATE_CLUSTER", "Test Cluster").env("QUORATE_NOTICE", "1");
    wait_for_exit(hook.spawn().unwrap()).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_seed_does_not_matter() {
    let env = TestEnv::new(1, 3, 1).await;
    add(&env, "prod", &env, &[]).await.code(0);
    env.kill_node(0).await;
    env.sim.sshd_down(0).await;
    env.inspect("topology", &[]).await.code(3);
    run(&env, &["topology", "-c", "prod"]).await.code(0).assert_stderr("no seed host answered");
    // A typed seed may be meant to lead to another cluster.
    run(&env, &["topology", "-c", "prod", "--seed-host", &env.sim.seed()]).await.code(3);
    let words = ["run", "-c", "prod", "--impact", "none", "--ignore-down-nodes", "--", "true"];
    run(&env, &words).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn typed_inventory_selects_only_its_hosts() {
    let env = TestEnv::new(1, 3, 1).await;
    add(&env, "prod", &env, &[]).await.code(0);
    let inventory = env.home.path().join("one.ini").display().to_string();
    fs::write(&inventory, env.sim.nodes()[1].address.to_string()).unwrap();
    let words =
        ["run", "-c", "prod", "--inventory", &inventory, "--impact", "none", "--", "touch", "ran"];
    run(&env, &words).await.code(0);
    assert_eq!([0, 1, 2].map(|node| env.sim.home(node).join("ran").exists()), [false, true, false]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saved_arguments_can_be_required_and_can_be_ignored() {
    let env = TestEnv::new(1, 3, 1).await;
    let saved = ["--arg", "compact.keyspace-name=shop", "--arg", "restart.no-drain"];
    add(&env, "prod", &env, &saved).await.code(0);
    run(&env, &["plan", "compact", "-c", "prod"]).await.code(0);
    run(&env, &["compact", "-c", "prod", "--without", "keyspace-name"]).await.code(2);
    run(&env, &["plan", "restart", "-c", "prod"]).await.code(0).assert_stdout("--no-drain");
    let plan = run(&env, &["plan", "restart", "-c", "prod", "--without", "no-drain"]).await.code(0);
    assert!(!plan.out.contains("--no-drain"), "{plan:?}");
    for day in ["Sat UTC", "Sun UTC"] {
        run(&env, &["cluster", "set", "prod", "--no-check", "--not-between", day]).await.code(0);
    }
    assert_eq!(shown(&env, "prod").await["settings"]["not-between"], json!(["Sat UTC", "Sun UTC"]));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_ring_is_refused_until_it_is_accepted() {
    let env = TestEnv::new(1, 3, 1).await;
    let spec = SimSpec { cluster_name: "staging".into(), seed: 77, ..env.sim.spec().clone() };
    let other = TestEnv::from_spec(spec).await;
    add(&env, "prod", &env, &[]).await.code(0);
    add(&env, "prod", &env, &[]).await.code(2).assert_stderr("already exists");
    add(&env, "twin", &env, &[]).await.code(3).assert_stderr("saved as prod");
    let (seed, config) = (other.sim.seed(), other.sim.ssh_config().display().to_string());
    let there = ["--seed-host", &seed, "-F", &config];
    run(&env, &["run", "-c", "prod", "--impact", "none", "--canary", "--", "true"]).await.code(4);
    let before = shown(&env, "prod").await;
    for words in [&["restart", "-c", "prod"][..], &["cluster", "set", "prod"]] {
        run(&env, &[words, &there].concat()).await.code(3).assert_stderr("not in cluster prod");
    }
    assert!((0..3).all(|node| !other.sim.home(node).join(".quorate").exists()));
    assert_eq!(shown(&env, "prod").await, before);
    let accept = ["cluster", "set", "prod", "--accept-new-ring"];
    run(&env, &[&accept[..], &there].concat()).await.code(0);
    run(&env, &["topology", "-c", "prod"]).await.code(0).assert_stdout("staging");
    run(&env, &["continue", "last"]).await.code(0).assert_stderr("prod is now another cluster");
    add(&env, "prod", &env, &["--replace"]).await.code(0);
    run(&env, &["cluster", "remove", "prod"]).await.code(0);
    assert_eq!(fs::read_dir(cluster_file(&env, "")).unwrap().count(), 0);
    other.shutdown().await;
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saved_window_delays_changes_but_no_questions() {
    let env = TestEnv::new(1, 3, 1).await;
    add(&env, "prod", &env, &["--between", "2090-01-07 UTC"]).await.code(0);
    run(&env, &["status", "-c", "prod"]).await.code(0);
    let restart = ["restart", "-c", "prod", "--host", &env.sim.seed()];
    let mut job = RunningCli::new(env.command(&restart).spawn().unwrap());
    job.wait_for_line("2090-01-07").await;
    run(&env, &["cluster", "remove", "prod"]).await.code(0);
    run(&env, &["stop", "last"]).await.code(0);
    job.finish().await.code(4);
    run(&env, &["set", "last", "--any-time"]).await.code(0);
    run(&env, &["continue", "last"]).await.code(0).assert_stderr("logins that the job began with");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saved_window_applies_to_every_kind_of_load() {
    let env = TestEnv::new(1, 3, 1).await;
    add(&env, "prod", &env, &["--between", "2090-01-07 UTC"]).await.code(0);
    for (command, waits) in [
        (&["backup", "--upload", "true"][..], true),
        (&["repair"], true),
        (&["cleanup"], true),
        (&["snapshot", "--tag", "t"], false),
    ] {
        let plan = run(&env, &[&["plan"], command, &["-c", "prod"]].concat()).await.code(0);
        assert_eq!(plan.out.contains("2090-01-07"), waits, "{command:?}: {plan:?}");
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn misspelt_argument_is_refused_with_its_line() {
    let env = TestEnv::new(1, 1, 1).await;
    for (table, place, message) in [
        ("[arguments.repar]\nintensity = 1", "prod.toml:2", "did you mean [arguments.repair]?"),
        ("[arguments.repair]\nintensiti = 1", "prod.toml:3", "has no flag --intensiti"),
    ] {
        let text = format!("seed-host = '{}'\n{table}", env.sim.seed());
        write_cluster_file(&env, "prod.toml", text.as_bytes(), 0o600);
        let output = run(&env, &["repair", "-c", "prod"]).await.code(2);
        output.assert_stderr(place).assert_stderr(message);
    }
    let set = async |flags: &[&str]| {
        run(&env, &[&["cluster", "set", "prod", "--no-check"], flags].concat()).await
    };
    set(&["--sudo"]).await.code(2).assert_stderr("has no flag --intensiti");
    set(&["--unset", "arguments.repair.intensiti"]).await.code(0);

    // The tables of a colleague's plugins.
    let others = "[arguments.prune]\ncommand = 'x'\n[arguments.runs]\nday = 1";
    let text = format!("seed-host = '{}'\n{others}", env.sim.seed());
    write_cluster_file(&env, "prod.toml", text.as_bytes(), 0o600);
    let config = env.sim.ssh_config().display().to_string();
    run(&env, &["plan", "run", "-c", "prod", "-F", &config, "--command", "true"]).await.code(0);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn bad_input_is_refused_and_saves_nothing() {
    let env = TestEnv::new(1, 1, 1).await;
    for (flags, text) in [
        ("--ssh-password hunter2", "secrets are never saved"),
        ("--notify-url https://hooks.example/hunter2", "--notify-url-file"),
        ("--jmx-username a --jmx-password-from hunter2", "not the password itself"),
        ("--jmx-args -pw=hunter2", "contains a password"),
        ("--jmx-password-from env:A", "needs jmx-username"),
        ("--service systemctl", "lacks {verb}"),
        ("--arg repair.intensiti=1", "has no flag --intensiti"),
        ("--arg repar.intensity=1", "no command 'repar'"),
        ("--host-map -", "standard input"),
    ] {
        let flags: Vec<&str> = flags.split(' ').chain(["--no-check"]).collect();
        let output = add(&env, "prod", &env, &flags).await.code(2).assert_stderr(text);
        assert!(!output.err.contains("hunter2"), "{output:?}");
    }
    add(&env, "../prod", &env, &[]).await.code(2).assert_stderr("invalid cluster name");
    run(&env, &["cluster", "list"]).await.code(0).assert_stdout("no saved clusters");

    write_cluster_file(
        &env,
        "typo.toml",
        b"\xef\xbb\xbfseed-host = 'a'\r\nsudoo = true\r\n",
        0o600,
    );
    write_cluster_file(&env, "open.toml", b"seed-host = 'a'\n", 0o666);
    run(&env, &["restart", "-c", "open"]).await.code(3).assert_stderr("chmod go-w");
    let output = run(&env, &["restart", "-c", "typo"]).await.code(3);
    output.assert_stderr("typo.toml:2").assert_stderr("did you mean sudo?");
    run(&env, &["cluster", "set", "typo", "--unset", "sudoo", "--no-check"]).await.code(0);
    run(&env, &["cluster", "list"]).await.code(3).assert_stdout("typo").assert_stderr("open.toml");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn golden_cluster_files_open_whole() {
    let env = TestEnv::new(1, 1, 1).await;
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/golden");
    let samples = fs::read_dir(golden).unwrap().map(|it| it.unwrap().path().join("clusters"));
    let samples: Vec<PathBuf> = samples.filter(|directory| directory.is_dir()).collect();
    assert!(!samples.is_empty());
    for directory in samples {
        for name in ["prod.toml", "prod.ring.json"] {
            write_cluster_file(&env, name, &fs::read(directory.join(name)).unwrap(), 0o600);
        }
        let cluster = shown(&env, "prod").await;
        let text = fs::read_to_string(directory.join("prod.toml")).unwrap();
        for line in text.lines().skip(1).take_while(|line| !line.is_empty()) {
            let (key, value) = line.split_once(" = ").unwrap();
            assert_eq!(cluster["settings"][key], serde_json::from_str::<Value>(value).unwrap());
        }
        assert_eq!(
            cluster["arguments"]["repair"],
            json!({"intensity": "0.5", "incremental": true})
        );
        assert_eq!(cluster["labels"], json!({"team": "payments"}));
        assert_eq!(cluster["nodes"][0]["address"], "192.0.2.1");
    }
    env.shutdown().await;
}

/// After a `shrink`, and before a `grow`, the saved files name a host that the ring lacks.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn saved_files_may_name_hosts_outside_the_ring() {
    let env = TestEnv::new(1, 1, 2).await;
    let write = |name: &str, text: &str| {
        let path = env.home.path().join(name);
        fs::write(&path, env.with_addresses(text)).unwrap();
        path.display().to_string()
    };
    let map = write("map", "127.0.0.250 127.0.0.250");
    let variables = write("variables", r#"{"@0": {}, "@1": {}, "127.0.0.251": {"A": "b"}}"#);
    add(&env, "prod", &env, &["--host-map", &map, "--hosts-variables", &variables]).await.code(0);
    let warned = run(&env, &["status", "-c", "prod"]).await.code(0);
    warned.assert_stderr("127.0.0.250 isn't a node").assert_stderr("127.0.0.251 isn't a node");
    run(&env, &["status", "-c", "prod", "--host-map", &map]).await.code(2);
    // The entry may be meant for the node that has none.
    write("variables", r#"{"@0": {}, "127.0.0.251": {"A": "b"}}"#);
    run(&env, &["status", "-c", "prod"]).await.code(2).assert_stderr("127.0.0.251 isn't a node");
    env.shutdown().await;
}
