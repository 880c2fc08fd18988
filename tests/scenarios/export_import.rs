//! Jobs that are exported and continued on another machine.
use crate::shared_cache::create_state_dir;
use crate::test_env::{CliOutput, RunningCli, TestEnv, send_signal, wait_for_exit, wait_for_file};
use quorate_sim::SimEvent;
use std::{fs, os::unix::fs::PermissionsExt, path::Path};

/// A call on another machine: it has nothing of this one's but compiled components.
async fn run_elsewhere(env: &TestEnv, home: &Path, words: &[&str]) -> CliOutput {
    if !home.exists() {
        create_state_dir(home);
    }
    wait_for_exit(env.command(words).env("QUORATE_HOME", home).spawn().unwrap()).await
}

/// The nodes on which a command ran, one for each time.
fn ran(marker: &Path) -> Vec<String> {
    let mut nodes: Vec<_> =
        fs::read_to_string(marker).unwrap().lines().map(str::to_owned).collect();
    nodes.sort();
    nodes
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exported_job_continues_elsewhere_and_returns() {
    let env = TestEnv::new(1, 3, 1).await;
    let (marker, there) = (env.home.path().join("ran"), env.home.path().join("there"));
    let command = format!("echo $QUORATE_NODE >>{}; echo said", marker.display());
    let words = ["--stop-after", "1", "--notify", "true secret", "--command", &command];
    let job = env.run_job("run", &words).await.code(4).job_id();
    let file = env.home.path().join("job").display().to_string();
    env.run_cli(&["jobs", "export", &job, &file])
        .await
        .code(0)
        .assert_stderr("can no longer continue on this machine");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    env.run_cli(&["jobs", "export", &job, &file]).await.code(3).assert_stderr("exists");
    env.run_cli(&["jobs"]).await.code(0).assert_stdout("exported");
    env.run_cli(&["continue", &job]).await.code(3).assert_stderr("exported to another machine");

    let output = run_elsewhere(&env, &there, &["jobs", "import", &file]).await.code(0);
    let output = output
        .assert_stdout(&format!("continue with `quorate continue {job}`"))
        .assert_stderr("from this machine, even if no work is left");
    assert!(
        output.err.contains("--notify `true …`") && !output.err.contains("secret"),
        "{}",
        output.err
    );
    run_elsewhere(&env, &there, &["jobs", "import", &file])
        .await
        .code(3)
        .assert_stderr(&format!("job {job} already exists"));
    let words = ["continue", &job, "--stop-after", "1"];
    run_elsewhere(&env, &there, &words).await.code(4).assert_stdout("2 done, 1 not begun");

    let back = env.home.path().join("back").display().to_string();
    let piped = run_elsewhere(&env, &there, &["jobs", "export", &job, "-"]).await.code(0);
    let piped =
        piped.assert_stderr(&format!("import failed, run `quorate continue {job} --take-over"));
    fs::write(&back, piped.out).unwrap();
    env.run_cli(&["jobs", "import", &back]).await.code(0);
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    let nodes = ran(&marker);
    let mut all: Vec<_> = env.sim.nodes().iter().map(|node| node.address.to_string()).collect();
    all.sort();
    assert_eq!(nodes, all, "each node once");
    for node in 0..3 {
        assert_eq!(fs::read_to_string(env.output_path(&job, node, "out")).unwrap(), "said\n");
        assert_eq!(fs::read_to_string(env.output_path(&job, node, "status")).unwrap(), "0\n");
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reclaimed_job_is_not_blocked_by_own_lease() {
    let env = TestEnv::new(1, 3, 1).await;
    let words = ["--plain", "--command", "true", "--node-done-pause", "10m"];
    let mut lines = RunningCli::new(env.spawn_job("run", &words));
    lines.wait_for_line(" verified healthy").await;
    let job = lines.job_id();
    // Its lease stays on the nodes.
    lines.child.kill().await.unwrap();
    let file = env.home.path().join("job").display().to_string();
    env.run_cli(&["jobs", "export", &job, &file]).await.code(0);
    env.run_cli(&["continue", &job, "--take-over", "--stop-after", "0"]).await.code(4);
    env.run_cli(&["set", &job, "--node-done-pause", "0"]).await.code(0);
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_copy_repeats_no_finished_node() {
    let env = TestEnv::new(1, 3, 1).await;
    let (marker, there) = (env.home.path().join("ran"), env.home.path().join("there"));
    let command = format!("echo $QUORATE_NODE >>{}", marker.display());
    let words = ["--stop-after", "1", "--command", &command];
    let job = env.run_job("run", &words).await.code(4).job_id();
    let file = env.home.path().join("job").display().to_string();
    let copied = env.run_cli(&["jobs", "export", &job, &file, "--copy", "--without-outputs"]).await;
    copied.code(0).assert_stderr("it is a copy");
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");

    let taken = run_elsewhere(&env, &there, &["jobs", "import", &file]).await;
    taken.code(0).assert_stderr("it is a copy");
    let output = run_elsewhere(&env, &there, &["continue", &job]).await;
    output
        .code(1)
        .assert_stdout("another copy of this job has already worked on this node")
        .assert_stdout("1 failed, 1 not begun");
    assert_eq!(ran(&marker).len(), 3, "a node ran it twice");
    // A person who has looked may have it run again.
    let again = ["continue", &job, "--retry-failed", "--stop-after", "1"];
    run_elsewhere(&env, &there, &again).await;
    assert_eq!(ran(&marker).len(), 4);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copied_restart_stops_no_restarted_node() {
    let env = TestEnv::new(1, 3, 1).await;
    let there = env.home.path().join("there");
    let job = env
        .run_job("restart", &["--stop-after", "1", "--max-failures", "3"])
        .await
        .code(4)
        .job_id();
    let file = env.home.path().join("job").display().to_string();
    env.run_cli(&["jobs", "export", &job, &file, "--copy"]).await.code(0);
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    run_elsewhere(&env, &there, &["jobs", "import", &file]).await.code(0);
    let stops = || {
        let history = env.sim.history();
        history.iter().filter(|(_, _, what)| *what == SimEvent::Stopped).count()
    };
    assert_eq!(stops(), 3);
    let output = run_elsewhere(&env, &there, &["continue", &job]).await.code(1);
    // Whether that node is about to go down isn't known here, so that its neighbour waits.
    output.assert_stdout("1 failed, 1 not begun").assert_stdout("has already worked on this node");
    assert_eq!(stops(), 3, "a node was stopped again");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn job_of_dead_machine_continues_from_disk() {
    let env = TestEnv::new(1, 3, 1).await;
    let (marker, go) = (env.home.path().join("ran"), env.home.path().join("go"));
    let command = format!(
        "echo $QUORATE_NODE >>{}; while [ ! -f {} ]; do sleep 0.05; done; echo said",
        marker.display(),
        go.display()
    );
    let mut child = env.spawn_job("run", &["--command", &command]);
    wait_for_file(&marker).await;
    // While it runs there is no more than a copy.
    let jobs = env.run_cli(&["jobs"]).await.code(0).assert_stdout("running");
    let job = jobs.out.lines().nth(1).unwrap().split_whitespace().next().unwrap().to_owned();
    let copy = env.home.path().join("copy").display().to_string();
    env.run_cli(&["jobs", "export", &job, &copy]).await.code(0).assert_stderr("it is a copy");
    send_signal(&child, "KILL");
    child.wait().await.unwrap();

    let disk = env.home.path().join(".quorate");
    let file = env.home.path().join("job").display().to_string();
    run_elsewhere(&env, &disk, &["jobs", "export", &job, &file]).await.code(0);
    let there = env.home.path().join("there");
    run_elsewhere(&env, &there, &["jobs", "import", &file]).await.code(0);
    fs::write(go, "").unwrap();
    // The machine may come back: for some minutes the lease is its own. A node in the middle of its
    // command doesn't wait for that.
    let output = run_elsewhere(&env, &there, &["continue", &job]).await.code(4);
    output
        .assert_stdout("1 done, 2 not begun")
        .assert_stderr("continuing where it was interrupted");
    let steals = ["continue", &job, "--steal-lease", &job];
    run_elsewhere(&env, &there, &steals).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(ran(&marker).len(), 3, "a node ran it twice");
    // The machine isn't dead after all.
    env.run_cli(&["continue", &job]).await.code(3).assert_stderr("exported to another machine");
    env.shutdown().await;
}
