//! JMX logins: the sources of the password, and that it stays secret.
use crate::test_env::{TestEnv, files_containing};
use quorate_sim::{SimSpec, Timings};
use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::time::{sleep, timeout};

/// What each password here ends with: a shell, JSON and nodetool's file might trip over it. Before
/// it stands the part of its test, which looks the same however it is quoted.
const ODD: &str = "-'\"$x\\#";

async fn env_with_jmx_login(password: &str) -> TestEnv {
    let mut spec = SimSpec::uniform(1, 3, 1);
    spec.timings = Timings::fast();
    spec.jmx_login = Some(("ops".into(), password.into()));
    TestEnv::from_spec(spec).await
}

fn password_file(env: &TestEnv, password: &str) -> String {
    let path = env.home.path().join("jmx.password");
    fs::write(&path, format!("{password}\n")).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    path.display().to_string()
}

/// Waits until a file isn't there any more.
async fn wait_for_removal(path: &Path) {
    let gone = async {
        while path.exists() {
            sleep(Duration::from_millis(5)).await;
        }
    };
    let limit = Duration::from_secs(20);
    assert!(timeout(limit, gone).await.is_ok(), "{} stays", path.display());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_logs_in_and_never_stores_password() {
    const CORE: &str = "Kx9vQ2mLw7";
    let password = format!("{CORE}{ODD}");
    let env = env_with_jmx_login(&password).await;
    let file = password_file(&env, &password);
    let words = ["-vv", "--jmx-username", "ops", "--jmx-password-file", &file, "--stop-after", "1"];
    let output = env.run_job("restart", &words).await.code(4);
    let job = output.job_id();
    assert!(!output.out.contains(CORE) && !output.err.contains(CORE), "{output:?}");
    // The file's path is remembered, the password isn't.
    let output = env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    assert!(!output.out.contains(CORE) && !output.err.contains(CORE), "{output:?}");
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());

    fs::remove_file(&file).unwrap();
    assert_eq!(
        files_containing(env.home.path(), CORE),
        Vec::<PathBuf>::new(),
        "the operator's home"
    );
    for node in 0..3 {
        assert_eq!(
            files_containing(&env.sim.home(node), CORE),
            Vec::<PathBuf>::new(),
            "a node's home"
        );
        let calls = env.sim.nodetool_arguments(node);
        assert!(calls.iter().any(|words| words.contains(&"drain".to_owned())), "{calls:?}");
        for words in calls {
            assert_eq!((words[0].as_str(), words[1].as_str()), ("-u", "ops"), "{words:?}");
            assert!(words[2] == "-pwf" && !words.concat().contains(CORE), "{words:?}");
            // A call that nobody waited for ends with quorate's connection, just after quorate
            // itself.
            wait_for_removal(Path::new(&words[3])).await;
        }
        let commands = env.sim.commands(node);
        assert!(!commands.concat().contains(CORE), "{commands:?}");
    }
    env.shutdown_without_secrets(&[CORE]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn remote_password_file_follows_extra_args() {
    let password = format!("Np4cT8sRb1{ODD}");
    let env = env_with_jmx_login(&password).await;
    let on_node = env.home.path().join("on-the-nodes");
    fs::write(&on_node, format!("monitor x\nops {password}\n")).unwrap();
    let on_node = on_node.display().to_string();
    let words = [
        "--jmx-username",
        "ops",
        "--jmx-passwordfile",
        &on_node,
        "--jmx-port",
        "7199",
        "--addl-jmx-args",
        "-Dsome=thing --ssl",
        "--stop-after",
        "1",
    ];
    let [first, second] = [0, 1].map(|node| env.sim.address(node));
    let hosts = ["--host", &first, "--host", &second];
    let job = env.run_job("restart", &[&hosts[..], &words].concat()).await.code(4).job_id();
    env.run_cli(&["continue", &job]).await.code(0);
    for words in env.sim.nodetool_arguments(1) {
        let begins = words[..8].join(" ");
        let expected = format!("-Dsome=thing --ssl -p 7199 -u ops -pwf {on_node}");
        assert_eq!(begins, expected);
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn password_flag_warns_and_continue_needs_it() {
    const CORE: &str = "Hd6yW3jZe5";
    let password = format!("{CORE}{ODD}");
    let env = env_with_jmx_login(&password).await;
    let words = ["--jmx-username", "ops", "--jmx-password", &password, "--stop-after", "1"];
    let [first, second] = [0, 1].map(|node| env.sim.address(node));
    let hosts = ["--host", &first, "--host", &second];
    let output = env.run_job("restart", &[&hosts[..], &words].concat()).await.code(4);
    let job = output.job_id();
    output.assert_stderr("other local users can see --jmx-password");
    env.run_cli(&["continue", &job]).await.code(2).assert_stderr("cannot ask for the JMX password");
    let again = ["continue", &job, "--jmx-password", &password];
    env.run_cli(&again).await.code(0).assert_stdout("all 2 nodes done");
    assert_eq!(files_containing(env.home.path(), CORE), Vec::<PathBuf>::new());
    env.shutdown_without_secrets(&[CORE]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodetool_flag_selects_other_path() {
    let env = TestEnv::new(1, 1, 1).await;
    let other = env.sim.home(0).join("nodetool-5");
    fs::copy(env.sim.home(0).parent().unwrap().join("bin/nodetool"), &other).unwrap();
    let fault = quorate_sim::NodetoolFault::MissingFromPath;
    env.sim.break_nodetool(0, Some(fault)).unwrap();
    env.run_job("restart", &[]).await.code(3).assert_stderr("--nodetool PATH");
    env.sim.break_nodetool(0, None).unwrap();
    fs::remove_file(env.sim.home(0).parent().unwrap().join("bin/nodetool")).unwrap();
    let other = other.display().to_string();
    env.run_job("restart", &["--nodetool", &other]).await.code(0);
    env.shutdown().await;
}
