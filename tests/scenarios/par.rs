//! `par`: commands that run on the operator's machine, once for each node.
use crate::test_env::{CliOutput, TestEnv, is_running, wait_for_exit, wait_for_file, write_script};
use quorate_sim::{SimEvent, SimSpec, Timings};
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::process::Child;

/// Begins `par` in a directory of its own.
fn spawn(env: &TestEnv, rest: &[&str]) -> (Child, PathBuf) {
    let words = env.job_args("par", rest);
    let words: Vec<_> = words.iter().map(String::as_str).collect();
    let directory = env.home.path().join("here it's");
    fs::create_dir_all(&directory).unwrap();
    (env.command(&words).current_dir(&directory).spawn().unwrap(), directory)
}

async fn par(env: &TestEnv, rest: &[&str]) -> CliOutput {
    wait_for_exit(spawn(env, rest).0).await
}

/// Runs `par` into its `--timeout`, and returns the output and the limit in seconds. On a busy
/// machine a short limit can pass before the step under test, so it grows until `has_reached_step`.
async fn par_until_timeout(
    env: &TestEnv,
    rest: &[&str],
    has_reached_step: impl Fn(&CliOutput) -> bool,
) -> (CliOutput, u32) {
    let mut seconds = 2;
    loop {
        let limit = format!("--timeout={seconds}s");
        let output = par(env, &[&[limit.as_str()], rest].concat()).await.code(1);
        if has_reached_step(&output) {
            return (output, seconds);
        }
        assert!(seconds < 32, "{}", output.out);
        seconds *= 4;
    }
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

fn has_ssh() -> bool {
    let found = std::process::Command::new("ssh").arg("-V").output().is_ok();
    if !found {
        eprintln!("ssh is not installed: not tried");
    }
    found
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn runs_locally_per_node_with_node_variables() {
    let mut spec = SimSpec::uniform(1, 3, 1);
    spec.timings = Timings::fast();
    spec.cluster_name = "Test 'Cluster' $x".into();
    spec.data_centers[0].racks[1].name = "r'$(touch$IFS./hurt)\"`id`\\".into();
    let env = TestEnv::from_spec(spec).await;
    let text = "printf '%s\\n' \"$1\" \"$NODE_ADDRESS\" \"$NODE_HOST\" \"$FQDN\" \"$NODE_HOST_ID\" \"$NODE_DC\" \
                \"$NODE_RACK\" \"$NODE_STATUS\" \"$NODE_CLUSTER\" \"$QUORATE_NODE\" \"${NODE_VERSION+set}\" \"$PWD\"";
    let words = ["--impact", "none", "--", "sh", "-c", text, "sh", "at {}:7000"];
    let (child, directory) = spawn(&env, &words);
    let output = wait_for_exit(child).await.code(0).assert_stdout("all 3 nodes done");
    let (job, directory) = (output.job_id(), directory.canonicalize().unwrap());
    let before: Vec<usize> = (0..3).map(|node| env.sim.commands_run(node)).collect();
    for (node, known) in env.sim.nodes().iter().enumerate() {
        let address = known.address.to_string();
        let (colon, place) = (format!("at {address}:7000"), directory.display().to_string());
        let (id, dc, rack) = (&known.host_id, &known.dc, &known.rack);
        let expected: [&str; 12] = [
            &colon,
            &address,
            &address,
            &address,
            id,
            dc,
            rack,
            "UN",
            "Test 'Cluster' $x",
            &address,
            "set",
            &place,
        ];
        let out = read(&env.output_path(&job, node, "out"));
        assert_eq!(out.lines().collect::<Vec<_>>(), expected);
        assert_eq!(read(&env.output_path(&job, node, "status")), "0\n");
    }
    assert!(!directory.join("hurt").exists());
    // A line in one word, a line for the shell, a script: none of them on a node.
    let script = env.home.path().join("probe.sh");
    fs::write(&script, "echo \"$1 {} $NODE_ADDRESS\"\n").unwrap();
    let script = script.display().to_string();
    for (words, expected) in [
        (&["echo  'a  b' {} $NODE_ADDRESS"][..], "a  b % $NODE_ADDRESS\n"),
        (&["--command", "echo \"{}\" '{}' $NODE_ADDRESS"], "% % %\n"),
        (&["--script", &script, "--", "{}"], "% {} %\n"),
    ] {
        let job = par(&env, &[&["--impact", "none"], words].concat()).await.code(0).job_id();
        for (node, known) in env.sim.nodes().iter().enumerate() {
            let expected = expected.replace('%', &known.address.to_string());
            assert_eq!(read(&env.output_path(&job, node, "out")), expected);
        }
    }
    let ran: Vec<usize> = (1..3).map(|node| env.sim.commands_run(node) - before[node]).collect();
    assert_eq!(ran, [0, 0], "{:?}", env.sim.commands(1));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarts_nodes_in_safe_order() {
    if !has_ssh() {
        return;
    }
    let env = TestEnv::new(2, 3, 2).await;
    let line = format!("ssh -F {} {{}} service cassandra restart", env.sim.ssh_config().display());
    let output = par(&env, &["--dc-parallel", "--gate", "new-process", &line]).await.code(0);
    output.assert_stdout("all 12 nodes done");
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
    let stopped: Vec<usize> = env
        .sim
        .history()
        .iter()
        .filter(|(_, _, what)| *what == SimEvent::Stopped)
        .map(|(_, node, _)| *node)
        .collect();
    assert_eq!(stopped.len(), 12, "each once: {stopped:?}");
    assert_eq!(stopped.iter().collect::<BTreeSet<_>>().len(), 12);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn runs_for_a_dead_machine_only_if_that_is_chosen_alone() {
    let env = TestEnv::new(1, 3, 1).await;
    let job = par(&env, &["--stop-after", "1", "touch {}"]).await.code(4).job_id();
    let has_run = |node| env.home.path().join("here it's").join(env.sim.address(node)).exists();
    let dead = (1..3).find(|node| !has_run(*node)).unwrap();
    env.kill_node(dead).await;
    env.sim.power_off(dead).await;

    let refusal = "cannot check that it still has its data";
    let hint = format!("run it with --node {} alone", env.sim.address(dead));
    par(&env, &["touch {}"]).await.code(3).assert_stderr(refusal).assert_stderr(&hint);
    env.run_cli(&["continue", &job]).await.code(3).assert_stderr(refusal);
    assert!(!has_run(dead));
    let alone = par(&env, &["--node", &env.sim.address(dead), "sh -c 'touch {}; false'"]).await;
    alone.code(1).assert_stdout("reads can miss rows");
    assert!(has_run(dead));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn machine_that_dies_during_the_job_is_not_switched_on() {
    let env = TestEnv::new(2, 3, 1).await;
    let nodes = env.with_addresses("@1,@4");
    let wait = "touch {} begun; until test -e go; do sleep 0.05; done";
    let (child, directory) = spawn(&env, &["--node", &nodes, "--one", "--command", wait]);
    wait_for_file(&directory.join("begun")).await;
    let has_run = |node| directory.join(env.sim.address(node)).exists();
    let dead = if has_run(1) { 4 } else { 1 };
    env.kill_node(dead).await;
    env.sim.power_off(dead).await;
    fs::write(directory.join("go"), "").unwrap();
    let failed = wait_for_exit(child).await.code(1).assert_stdout("switch the machine on");
    env.retry_failed(&failed).await.code(3).assert_stderr("switch the machine on");
    let skipping = par(&env, &["--node", &nodes, "--ignore-down-nodes", "touch {}"]).await;
    skipping.code(0).assert_stdout("1 skipped");
    assert!(!has_run(dead));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_that_never_restarted_is_not_confirmed() {
    let env = TestEnv::new(1, 3, 1).await;
    // Asks for a reboot, and nothing comes of it.
    let words = ["--gate", "new-process", "echo reboot {}"];
    let has_checked = |output: &CliOutput| output.out.contains("it is still the same process");
    let (output, _) = par_until_timeout(&env, &words, has_checked).await;
    output.assert_stdout("not verified healthy within").assert_stdout("2 not begun");
    // Without the gate it is taken for done, and a person is told so before.
    let output = par(&env, &["echo reboot {}", "--host", &env.sim.seed()]).await.code(0);
    output.assert_stdout("--gate new-process").assert_stdout("1 node done");
    let both = ["--gate", "new-process", "--impact", "none", "true"];
    par(&env, &both).await.code(2).assert_stderr("--impact none");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failure_stops_job_and_continue_runs_locally() {
    let env = TestEnv::new(1, 3, 1).await;
    let first = env.sim.nodes()[0].address.to_string();
    let text = format!(
        "echo for {{}}; touch ran-{{}}; test {{}} != {first} || {{ echo no such instance >&2; exit 7; }}"
    );
    let (child, directory) = spawn(&env, &["--command", &text]);
    let output = wait_for_exit(child).await.code(1);
    let job = output.job_id();
    output.assert_stdout("exit status 7: no such instance").assert_stdout("2 not begun");
    assert_eq!(read(&env.output_path(&job, 0, "out")), format!("for {first}\n"));
    assert_eq!(read(&env.output_path(&job, 0, "err")), "no such instance\n");
    assert_eq!(read(&env.output_path(&job, 0, "status")), "7\n");
    env.run_cli(&["jobs"]).await.code(0).assert_stdout("par --command");
    // From another directory: it runs where the job began.
    env.run_cli(&["continue", &job]).await.code(1).assert_stdout("2 done, 1 failed, 0 not begun");
    for node in env.sim.nodes() {
        assert!(directory.join(format!("ran-{}", node.address)).exists());
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn action_survives_kill_and_runs_once() {
    let env = TestEnv::new(1, 3, 1).await;
    let text = "echo run >>count; touch begun; while [ ! -f go ]; do sleep 0.05; done; echo end >>count; touch over";
    let (mut child, directory) = spawn(&env, &["--command", text]);
    wait_for_file(&directory.join("begun")).await;
    child.kill().await.unwrap();
    let jobs = env.run_cli(&["jobs"]).await.code(0).assert_stdout("interrupted");
    let job = jobs.out.lines().nth(1).unwrap().split_whitespace().next().unwrap().to_owned();
    fs::write(directory.join("go"), "").unwrap();
    wait_for_file(&directory.join("over")).await;
    assert_eq!(read(&directory.join("count")), "run\nend\n");
    // It is told how the first ended, and runs the others.
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(read(&directory.join("count")), "run\nend\n".repeat(3));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn timeout_kills_command_and_children() {
    let env = TestEnv::new(1, 1, 1).await;
    let pid_file = env.home.path().join("pid");
    let text = format!("sleep 1000 & echo $! >'{}'; wait", pid_file.display());
    let words = ["--impact", "none", "--command", &text];
    let (output, seconds) = par_until_timeout(&env, &words, |_| !read(&pid_file).is_empty()).await;
    output
        .assert_stdout(&format!("not verified healthy within {seconds}"))
        .assert_stdout("` timed out after ");
    let pid = read(&pid_file);
    let ends = async {
        while is_running(&pid) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), ends).await.expect("it still runs");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn local_nodetool_needs_no_login() {
    if !has_ssh() {
        return;
    }
    let env = TestEnv::new(1, 3, 1).await;
    let bin = env.home.path().join("bin");
    fs::create_dir(&bin).unwrap();
    // In place of JMX over the network: what `-h` names is asked.
    let text = format!(
        "[ \"$1\" = -h ] || exit 9\nhost=$2\nshift 2\nexec ssh -F '{}' \"$host\" nodetool \"$@\"",
        env.sim.ssh_config().display()
    );
    write_script(&bin.join("nodetool"), &text);
    let seed = env.sim.seed();
    // This configuration leads to no node.
    let words =
        ["par", "--seed-host", &seed, "-F", "none", "--stable", "200ms", "--round-pause", "100ms"];
    let call = |rest: &[&str]| {
        let mut command = env.command(&[&words, rest].concat());
        let path = format!("{}:/usr/local/bin:/usr/bin:/bin", bin.display());
        command.env("PATH", path).spawn().unwrap()
    };
    let hosts = ["--host", &seed, "--host", &env.sim.address(1)];
    let flags = ["--local-nodetool", "--stop-after", "1", "echo {}"];
    let output = wait_for_exit(call(&[hosts, flags].concat())).await.code(4);
    let output = output.assert_stderr("with --local-nodetool, the job takes no cluster lock");
    let job = output.job_id();
    assert_eq!(read(&env.output_path(&job, 0, "out")), format!("{seed}\n"));
    let mut again = env.command(&["continue", &job]);
    let path = format!("{}:/usr/local/bin:/usr/bin:/bin", bin.display());
    wait_for_exit(again.env("PATH", path).spawn().unwrap())
        .await
        .code(0)
        .assert_stdout("all 2 nodes done");
    wait_for_exit(call(&["echo {}"])).await.code(3).assert_stderr("nothing was touched");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_command_line_is_refused_upfront() {
    let env = TestEnv::new(1, 1, 1).await;
    par(&env, &["ssh {} 'oops"]).await.code(2).assert_stderr("unclosed quote");
    par(&env, &["true", "--command", "true"]).await.code(2).assert_stderr("cannot be used with");
    par(&env, &["ssh", "{}"]).await.code(2).assert_stderr("'{}'");
    par(&env, &[]).await.code(2).assert_stderr("nothing to run");
    let words = env.job_args("par", &["--", "true"]);
    let words: Vec<_> = ["plan"].into_iter().chain(words.iter().map(String::as_str)).collect();
    env.run_cli(&words).await.code(0).assert_stdout("This is only a plan; nothing was touched.");
    env.shutdown().await;
}
