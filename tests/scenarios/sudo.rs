//! `--sudo`: what it runs on the nodes, and that `continue` remembers it.
use crate::test_env::{TestEnv, write_script};
use std::{fs, path::PathBuf};

impl TestEnv {
    /// Replaces `sudo` on a node. Returns a file that the replacement may write to.
    fn replace_sudo(&self, node: usize, text: &str) -> PathBuf {
        let home = self.sim.home(node);
        write_script(&home.parent().unwrap().join("bin/sudo"), text);
        home.join("sudo-was-given")
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn everything_runs_under_sudo_and_continue_remembers_it() {
    let env = TestEnv::new(1, 1, 2).await.without_jmx();
    let logs: Vec<_> = (0..2)
        .map(|node| {
            env.replace_sudo(
                node,
                "echo \"$1 $2 $3 $4 $5\" >>sudo-was-given; while [ \"$1\" != -- ]; do shift; done; shift\n\
                 AS=somebody exec \"$@\"",
            )
        })
        .collect();
    let flags = ["--sudo=somebody", "--sudo-args", "-g staff", "--impact", "none"];
    let only_under_sudo = "[ \"$AS\" = somebody ] && exec nodetool \"$@\"";
    let nodetool = write_script(&env.home.path().join("checked"), only_under_sudo);
    let rest = ["--nodetool", &nodetool, "--stop-after", "1", "--command", "echo as $AS"];
    let output = env.run_job("run", &[&flags[..], &rest].concat()).await.code(4);
    let job = output.job_id();
    let lines = || {
        let text = |log: &PathBuf| fs::read_to_string(log).unwrap_or_default();
        let lines: Vec<String> = logs
            .iter()
            .flat_map(|log| text(log).lines().map(str::to_owned).collect::<Vec<_>>())
            .collect();
        assert!(lines.iter().all(|line| line == "-n -H -u somebody -g"), "{lines:?}");
        lines.len()
    };
    let before = lines();
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 2 nodes done");
    assert!(lines() > before);
    for node in 0..2 {
        assert_eq!(
            fs::read_to_string(env.output_path(&job, node, "out")).unwrap(),
            "as somebody\n"
        );
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_sudo_fails_before_touching_anything() {
    let env = TestEnv::new(1, 1, 1).await;
    env.replace_sudo(0, "echo 'sudo: a password is required' >&2; exit 1");
    let run = ["--sudo", "--impact", "none", "--command", "true"];
    env.run_job("run", &run)
        .await
        .code(3)
        .assert_stderr("sudo denied: cassandra needs a password to become root")
        .assert_stderr("cassandra ALL=(root) NOPASSWD: ALL")
        .assert_stderr("nothing was touched");
    let odd = ["--sudo=a'b", "--impact", "none", "--command", "true"];
    env.run_job("run", &odd).await.code(3).assert_stderr("some login shells cannot pass on");
    let alone = ["--sudo-args", "-g x", "--command", "true"];
    env.run_job("run", &alone).await.code(2).assert_stderr("--sudo");
    env.shutdown().await;
}
