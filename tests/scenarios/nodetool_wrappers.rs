//! A nodetool as it stands on real nodes: behind banners, behind other programs, and failing for a
//! reason that is known. `cases/nodetool` answers from the files of a case.
use crate::{
    file_cluster::{CASES, FileCluster},
    test_env::{RunningCli, TestEnv, write_script},
};
use quorate_sim::NodetoolFault;
use std::{fs, time::Duration};

const PLAN: [&str; 2] = ["plan", "par"];
const FIRST: &str = "192.0.2.1";
/// The node of the cases that is down, where one is.
const DOWN: &str = "192.0.2.3";
const REFUSED: &str = "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: 'Connection refused (Connection refused)'.";

impl FileCluster {
    /// What the down node's nodetool prints on standard error.
    fn set_down_node_stderr(&self, text: &str) {
        for entry in fs::read_dir(self.path(DOWN)).unwrap().flatten() {
            if entry.path().extension().is_some_and(|kind| kind == "err") {
                fs::write(entry.path(), text).unwrap();
            }
        }
    }

    /// A command after which the down node is up, and its nodetool answers.
    fn revive_command(&self) -> String {
        let up = self.read("status.txt").replace("DN ", "UN ");
        let id = |address: &str| {
            let row = up.lines().find(|line| line.contains(&format!("{address} "))).unwrap();
            row.split_whitespace().find(|word| word.len() == 36).unwrap().to_owned()
        };
        self.write("after/status.txt", &up);
        let info = self.read(&format!("{FIRST}/info.txt")).replace(&id(FIRST), &id(DOWN));
        self.write(&format!("after/{DOWN}/info.txt"), &info);
        format!("cd \"$FAKE_DIR\" && rm -r '{DOWN}' && cp -r after/. .")
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn down_node_with_stderr_banner_is_started() {
    for before in [
        "Picked up JAVA_TOOL_OPTIONS: -Dfile.encoding=UTF-8\n",
        "NOTE: Picked up JDK_JAVA_OPTIONS: -Xmx64m\nWARNING: A terminally deprecated method in java.lang.System has been called\nWARNING: System::setSecurityManager has been called by org.apache.cassandra.tools.NodeTool\n",
        "sudo: unable to resolve host db3: Name or service not known\n",
        "bash: warning: setlocale: LC_ALL: cannot change locale (xx_YY.UTF-8)\nSLF4J: No SLF4J providers were found.\n",
        "Welcome to db3, which nobody may use!\nOpenJDK 64-Bit Server VM warning: ignoring option MaxPermSize\n",
    ] {
        let case = FileCluster::new("jvm-banner-on-stderr");
        case.set_down_node_stderr(&format!("{before}{REFUSED}\n"));
        let back = case.revive_command();
        let words = ["--host", DOWN, "--gate", "new-process", "--command", &back];
        let ran = case.run(&["par"], FIRST, &words);
        let output = tokio::time::timeout(Duration::from_secs(60), ran).await;
        output
            .unwrap_or_else(|_| panic!("{before}: it waits"))
            .code(0)
            .assert_stdout("1 node done");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn seed_with_banner_still_gives_reason_and_hint() {
    let case = FileCluster::new("jvm-banner-on-stderr");
    let output = case.run(&PLAN, DOWN, &["--command", "true"]).await.code(3);
    output.assert_stderr(REFUSED).assert_stderr("check that Cassandra is running on the node");
}

/// The reason isn't known: the job waits, and says with what, and what to do.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unqueryable_node_is_held_with_output_and_hint() {
    for (text, output, hint) in [
        ("Picked up JAVA_TOOL_OPTIONS: x\nwho knows\n", "who knows", "to see the full error"),
        ("sudo: a password is required\n", "sudo: a password is required", "NOPASSWD"),
        ("Error: No such container: cassandra\n", "No such container", "docker ps"),
        // A wrapper that tries one port after the other: where the second answers, something runs
        // there.
        (
            &format!(
                "{REFUSED}\nnodetool: Failed to connect to '127.0.0.1:7299' - SecurityException: 'Authentication failed!'.\n"
            ),
            "SecurityException: 'Authentication failed!'",
            "--jmx-username NAME",
        ),
    ] {
        let case = FileCluster::new("jvm-banner-on-stderr");
        case.set_down_node_stderr(text);
        let words =
            ["--output", "json", "--host", DOWN, "--gate", "new-process", "--command", "true"];
        let mut lines = RunningCli::new(case.par(&["par"], FIRST, &words).spawn().unwrap());
        lines.wait_for_line_with_all(&["\"no-baseline\"", output, hint]).await;
        lines.child.kill().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stdout_ignores_jvm_noise_and_rejects_banners() {
    let case = FileCluster::new("nodetool-in-a-container");
    let talking = |name: &str, text: &str| {
        let nodetool = FileCluster::nodetool();
        case.install_program(name, &format!("cat <<'E'\n{text}\nE\nexec {nodetool} \"$@\""))
    };
    let command = ["--command", "true"];
    for (name, text) in [
        (
            "vm",
            "OpenJDK 64-Bit Server VM warning: Sharing is only supported for boot loader classes\n",
        ),
        ("log", "[0.004s][warning][cds] The shared archive file has a bad magic number\nSLF4J: x"),
        ("pod", "Defaulted container \"cassandra\" out of: cassandra, metrics"),
    ] {
        let output =
            case.run_with_nodetool(&talking(name, text), &PLAN, FIRST, &command).await.code(0);
        output.assert_stdout("This is only a plan; nothing was touched.");
    }
    for (name, text) in [
        ("motd", "Picked up JAVA_TOOL_OPTIONS: x\nWelcome to db1!"),
        ("bastion", "*** Authorized use only: all is logged ***\n"),
        ("proxy", "forwarding to 10.0.0.1"),
    ] {
        let output =
            case.run_with_nodetool(&talking(name, text), &PLAN, FIRST, &command).await.code(3);
        let line = text.lines().last().unwrap();
        let line = if line.is_empty() { text.lines().next().unwrap() } else { line };
        output
            .assert_stderr(&format!("unexpected line `{line}` before the output of nodetool"))
            .assert_stderr("silence whatever prints this to standard output");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodetool_accepts_any_command_line() {
    let case = FileCluster::new("nodetool-in-a-container");
    let nodetool = FileCluster::nodetool();
    let behind = |name: &str, words: usize| {
        case.install_program(name, &format!("shift {words}; exec {nodetool} \"$@\""))
    };
    behind("kubectl", 6);
    behind("sudo", 3);
    let docker = format!("{CASES}/nodetool-in-a-container/docker");
    for line in [
        format!("{docker} exec cassandra nodetool"),
        "sudo -u cassandra nodetool".into(),
        "kubectl exec -c cassandra 'db 0' -- nodetool".into(),
        format!("sh '{nodetool}'"),
        format!("env A=b {nodetool}"),
    ] {
        let words = ["--host", FIRST, "--impact", "none", "--command", "true"];
        let output = case.run_with_nodetool(&line, &["par"], FIRST, &words).await.code(0);
        output.assert_stdout("1 node done");
    }
    let command = ["--command", "true"];
    let output = case.run_with_nodetool("nopod exec c nodetool", &PLAN, FIRST, &command).await;
    output.code(3).assert_stderr("nopod exec c nodetool: nopod wasn't found");
    // A password from here can't reach it; nobody is asked for one.
    let words = ["--jmx-username", "ops", "--command", "true"];
    let output =
        case.run_with_nodetool("sudo -u cassandra nodetool", &PLAN, FIRST, &words).await.code(2);
    output
        .assert_stderr("may run as another user or in a container")
        .assert_stderr("--jmx-remote-password-file PATH");
}

/// Covers SSH, a command's actions, the preflight and `doctor`, and again after `continue`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_uses_nodetool_in_container() {
    let env = TestEnv::new(1, 3, 1).await;
    let line = ["--nodetool", "boxes exec cassandra nodetool"];
    let output = env.run_job("restart", &line).await.code(3);
    output
        .assert_stderr("boxes exec cassandra nodetool: boxes wasn't found")
        .assert_stderr("boxes exec cassandra nodetool version");
    for node in 0..3 {
        let bin = env.sim.home(node).parent().unwrap().join("bin");
        // Where the container's own nodetool lies, no login looks.
        let inside = env.sim.home(node).parent().unwrap().join("container");
        fs::create_dir_all(&inside).unwrap();
        fs::rename(bin.join("nodetool"), inside.join("nodetool")).unwrap();
        let text = format!(
            "[ \"$1 $2\" = 'exec cassandra' ] || exit 9\nshift 2\necho 'Emulate Docker CLI using podman.' >&2\nPATH='{}':$PATH\nexec \"$@\"",
            inside.display()
        );
        write_script(&bin.join("boxes"), &text);
    }
    let [first, second] = [0, 1].map(|node| env.sim.address(node));
    let hosts = ["--host", &first, "--host", &second];
    let job = env
        .run_job("restart", &[&line[..], &hosts, &["--stop-after", "1"]].concat())
        .await
        .code(4)
        .job_id();
    let output = env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 2 nodes done");
    let warnings = output.err.matches("instead of JMX: --nodetool is a wrapper").count();
    assert_eq!(warnings, usize::from(env.jmx_flags.is_empty()), "{}", output.err);
    assert_eq!(env.sim.jmx_tunnels(0), 0);
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
    for node in 0..2 {
        let calls = env.sim.nodetool_arguments(node);
        assert!(calls.iter().any(|words| words.as_slice() == ["drain"]), "{calls:?}");
    }
    let words = env.job_args("doctor", &line);
    let words: Vec<_> = words.iter().map(String::as_str).filter(|word| !is_wait(word)).collect();
    env.run_cli(&words).await.code(0);
    env.shutdown().await;
}

/// Flags of a job that `doctor` has no use for, and their values.
fn is_wait(word: &str) -> bool {
    ["--stable", "200ms", "--round-pause", "100ms"].contains(&word)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn known_errors_have_hints() {
    let case = FileCluster::new("rmi-uri-after-a-java-update");
    let flag = "-Dcom.sun.jndi.rmiURLParsing=legacy";
    let hint = format!("--jmx-args '{flag}'");
    let command = ["--command", "true"];
    let output = case.run(&PLAN, FIRST, &command).await.code(3);
    output.assert_stderr("URISyntaxException").assert_stderr(&hint);
    // With the flag it works: it reaches nodetool before its command.
    let healed = FileCluster::new("nodetool-in-a-container");
    let text = format!(
        "[ \"$1\" = '{flag}' ] || {{ cat {}; exit 1; }} >&2\nexec {} \"$@\"",
        case.path("status.err").display(),
        FileCluster::nodetool()
    );
    let strict = healed.install_program("strict", &text);
    healed.run_with_nodetool(&strict, &PLAN, FIRST, &command).await.code(3).assert_stderr(&hint);
    let words = [&["--jmx-args", flag][..], &command].concat();
    healed.run_with_nodetool(&strict, &PLAN, FIRST, &words).await.code(0);
    for (message, hint) in [
        ("/usr/bin/nodetool: line 107: java: command not found", "env JAVA_HOME=PATH"),
        ("Error response from daemon: No such container: cassandra", "docker ps"),
        (
            "Exception in thread \"main\" java.lang.OutOfMemoryError: Java heap space",
            "MAX_HEAP_SIZE",
        ),
    ] {
        case.write("status.err", &format!("SLF4J: x\n{message}\n"));
        let output = case.run(&PLAN, FIRST, &command).await.code(3);
        output.assert_stderr(message).assert_stderr(hint);
    }
}

/// Plain nodetool on the second node reaches the first, as on a machine that runs both.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodetool_that_reaches_a_peer_is_named() {
    let env = TestEnv::new(1, 3, 1).await.without_jmx();
    env.sim.break_nodetool(1, Some(NodetoolFault::Reaches(0))).unwrap();
    let (node, hint) = (env.sim.nodes()[1].address.to_string(), "with --nodetool or --jmx-port");
    let mut job = RunningCli::new(env.spawn_job("restart", &["--plain", "--node", &node]));
    job.wait_for_line_with_all(&["waiting: ", "several Cassandras", hint]).await;
    env.run_cli(&["cancel", &job.job_id()]).await.code(0);
    job.finish().await.assert_stdout("cancelled");
    assert_eq!(env.nodetool_counts("drain"), [0; 3]);
    env.run_job("restart", &["--node", &node, "--jmx-port", "7199"]).await.code(0);
    assert_eq!(env.nodetool_counts("drain"), [0, 1, 0]);

    let map = env.home.path().join("map").display().to_string();
    fs::write(&map, format!("{node} {node}\n")).unwrap();
    let run = ["--host-map", &map, "--impact", "none", "--command", "true"];
    env.run_job("run", &run).await.code(3).assert_stderr(hint);
    env.run_job("run", &[&run[..], &["--nodetool", "nodetool -p 7199"]].concat()).await.code(0);
    env.shutdown().await;
}
