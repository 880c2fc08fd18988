//! `show` of a `configure` job prints the commands that undo it.
use crate::procedure_helpers::{per_node, split_args};
use crate::test_env::TestEnv;
use quorate_sim::SimRelease;
use std::{fs, os::unix::fs::PermissionsExt};

/// The job stops after two of three nodes, and each node had another value.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn printed_commands_restore_the_files_of_changed_nodes() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    for (node, yaml) in env.yamls().iter().enumerate() {
        let disk = env.sim.disk(node);
        fs::write(disk.yaml(), yaml.replace("reads: 32", &format!("reads: 1{node}"))).unwrap();
        fs::write(disk.conf().join("keys"), "old keys").unwrap();
    }
    let read = |node, name| {
        let path = env.sim.disk(node).conf().join(name);
        Some((fs::read_to_string(&path).ok()?, path.metadata().unwrap().permissions().mode()))
    };
    let names = ["cassandra.yaml", "jvm-server.options", "keys", "added"];
    let files = || per_node(|node| names.map(|name| read(node, name)));
    let (before, local) = (files(), env.home.path().join("new"));
    fs::write(&local, "new keys").unwrap();
    let change = format!(
        "--set concurrent_reads=64 --set concurrent_compactors=2 --jvm=-Xmx8G --canary \
         --file {0}:keys:640 --file {0}:added:644",
        local.display()
    );
    let job = env.run_job("configure", &split_args(&change)).await.code(4).job_id();
    env.run_cli(&["continue", &job, "--stop-after", "1"]).await.code(4);
    assert_eq!(env.launch_counts(), [0, 1, 1]);

    let shown = env.run_cli(&["show", &job]).await.code(0).out;
    let lines = shown.lines().filter_map(|line| line.trim_start().strip_prefix("quorate "));
    for line in lines {
        let words = shlex::split(line).unwrap();
        env.run_cli(&Vec::from_iter(words.iter().map(String::as_str))).await.code(0);
    }
    assert_eq!((files(), env.launch_counts()), (before, [0, 2, 2]), "{shown}");
    env.shutdown_unharmed().await;
}
