//! Running commands on nodes, storing their outputs, and continuing jobs.
use crate::test_env::{
    RunningCli, TestEnv, is_running, send_signal, suspend_process, wait_for_exit, wait_for_file,
};
use std::{collections::BTreeSet, fs};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn command_runs_through_sh_and_stores_outputs() {
    let env = TestEnv::new(1, 3, 1).await;
    let command = "echo one; echo two >&2; echo \"$((2 + 3))\" 'a  b'";
    let job =
        env.run_job("run", &["--impact", "none", "--command", command]).await.code(0).job_id();
    for node in 0..3 {
        let read = |name| fs::read_to_string(env.output_path(&job, node, name)).unwrap();
        assert_eq!(read("out"), "one\n5 a  b\n");
        assert_eq!(read("err"), "two\n");
        assert_eq!(read("status"), "0\n");
    }
    let nodes = env.sim.nodes();
    let first = nodes[0].address.to_string();
    let logs = env.run_cli(&["logs", &job, &first]).await.code(0);
    assert_eq!((logs.out.as_str(), logs.err.as_str()), ("one\n5 a  b\n", "two\n"));
    env.run_cli(&["logs", &job]).await.code(0).assert_stdout(&format!("==> {first} out <=="));
    env.run_cli(&["show", &job[..6]]).await.code(0).assert_stdout("3 of 3 done");
    env.run_cli(&["jobs"]).await.code(0).assert_stdout(&job);
    env.run_cli(&["continue", &job]).await.code(0).assert_stderr("is done");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn trailing_arguments_reach_program_verbatim() {
    let env = TestEnv::new(1, 1, 1).await;
    let odd =
        ["--impact", "none", "--", "printf", "%s|", "a b", "", "$HOME", "'", "\\", "*", "ü\n"];
    let job = env.run_job("run", &odd).await.code(0).job_id();
    let out = fs::read_to_string(env.output_path(&job, 0, "out")).unwrap();
    assert_eq!(out, "a b||$HOME|'|\\|*|ü\n|");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn local_script_runs_with_arguments() {
    let env = TestEnv::new(1, 1, 2).await;
    let script = env.home.path().join("probe.sh");
    fs::write(&script, "#!/bin/sh\necho \"$1-$2 on $QUORATE_NODE\"\nexit 0\n").unwrap();
    let script = script.display().to_string();
    let words = ["--impact", "none", "--script", &script, "--", "x y", "z"];
    let job = env.run_job("run", &words).await.code(0).job_id();
    for (node, known) in env.sim.nodes().iter().enumerate() {
        let out = fs::read_to_string(env.output_path(&job, node, "out")).unwrap();
        assert_eq!(out, format!("x y-z on {}\n", known.address));
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_failure_stops_and_continue_runs_rest() {
    let env = TestEnv::new(1, 3, 1).await;
    let first = env.sim.nodes()[0].address.to_string();
    let command = format!("test $QUORATE_NODE != {first} || {{ echo no such disk >&2; exit 7; }}");
    let output = env.run_job("run", &["--command", &command]).await.code(1);
    let job = output.job_id();
    output
        .assert_stdout("failed after 0.")
        .assert_stdout("s: exit status 7: no such disk")
        .assert_stdout("2 not begun")
        .assert_stdout(&format!("continue {job}"));
    let words = ["continue", &job];
    env.run_cli(&words).await.code(1).assert_stdout("2 done, 1 failed, 0 not begun");
    let status = fs::read_to_string(env.output_path(&job, 0, "status")).unwrap();
    assert_eq!(status, "7\n");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retry_failed_reruns_failed_nodes() {
    let env = TestEnv::new(1, 3, 1).await;
    let fixed = env.home.path().join("fixed");
    let text = format!("echo try $QUORATE_ACTION; test -e {}", fixed.display());
    let everybody = ["--max-failures", "1", "--command", &text];
    let job = env
        .run_job("run", &everybody)
        .await
        .code(1)
        .assert_stdout("2 failed, 1 not begun")
        .job_id();
    env.run_cli(&["continue", &job, "--retry-failed"])
        .await
        .code(1)
        .assert_stdout("failed, 1 not begun");
    fs::write(&fixed, "").unwrap();
    let output = env.run_cli(&["continue", &job, "--retry-failed"]).await.code(0);
    output.assert_stdout("work begun, attempt 3").assert_stdout("all 3 nodes done");
    let first = env.sim.nodes()[0].address;
    let tries: String = (1..=3).map(|n| format!("try {job}/{first}/main/{n}/1\n")).collect();
    assert_eq!(fs::read_to_string(env.output_path(&job, 0, "out")).unwrap(), tries);
    env.run_cli(&["show", &job]).await.code(0).assert_stdout("3 of 3 done");
    let nothing = env.run_cli(&["continue", &job, "--retry-failed"]).await.code(0);
    nothing.assert_stderr("is done");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retry_lost_kills_old_action_first() {
    let env = TestEnv::new(1, 1, 1).await;
    // Nobody is left to tell how it ends; the second time it does end.
    let pids = env.home.path().join("pids");
    let text =
        "echo $$ >>PIDS; echo begun; [ $(wc -l <PIDS) = 2 ] || { kill -9 $PPID; exec sleep 600; }";
    let text = text.replace("PIDS", &pids.display().to_string());
    let words = ["--impact", "none", "--command", &text];
    let output = env.run_job("run", &words).await.code(1).assert_stdout("--retry-lost");
    let job = output.job_id();
    let refused = env.run_cli(&["continue", &job, "--retry-failed"]).await.code(3);
    refused.assert_stderr("is unknown; it may still be running").assert_stderr("--retry-lost");
    let actions = TestEnv::actions_dir(&env.sim.home(0), &job);
    let left = fs::read_dir(actions).unwrap().next().unwrap().unwrap().path();
    assert_eq!(fs::read_to_string(left.join("out")).unwrap(), "begun\n");
    let pid = fs::read_to_string(&pids).unwrap();
    assert!(is_running(pid.trim()), "it ended by itself");
    env.run_cli(&["continue", &job, "--retry-lost"])
        .await
        .code(0)
        .assert_stdout("is no longer running");
    assert!(!is_running(pid.trim()), "both ran at the same time");
    let nothing = env.run_cli(&["continue", &job, "--retry-lost"]).await.code(2);
    nothing.assert_stderr(&format!("job {job} has no node with an unknown result"));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stop_after_leaves_nodes_that_continue_runs() {
    let env = TestEnv::new(1, 3, 1).await;
    let output = env.run_job("restart", &["--stop-after", "1"]).await.code(4);
    let job = output.job_id();
    output.assert_stdout("1 done, 2 not begun");
    env.run_cli(&["show", &job])
        .await
        .code(0)
        .assert_stdout("state    stopped")
        .assert_stdout(" not begun\n");
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(env.sim.quorum_losses(), Vec::<String>::new());
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interrupt_stops_starts_and_waits_for_running() {
    let env = TestEnv::new(1, 3, 1).await;
    let marker = env.home.path().join("started");
    let command = format!("touch {}; sleep 1; echo done", marker.display());
    let child = env.spawn_job("run", &["--command", &command]);
    wait_for_file(&marker).await;
    send_signal(&child, "INT");
    let output = wait_for_exit(child).await.code(4);
    let job = output.job_id();
    output
        .assert_stdout("stopping after the running nodes finish")
        .assert_stdout("1 done, 2 not begun");
    assert_eq!(fs::read_to_string(env.output_path(&job, 0, "out")).unwrap(), "done\n");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_reattaches_to_running_action() {
    let env = TestEnv::new(1, 3, 1).await;
    let (marker, go) = (env.home.path().join("started"), env.home.path().join("go"));
    let command = format!(
        "echo $QUORATE_NODE >>{}; echo one; while [ ! -f {} ]; do sleep 0.05; done; echo two",
        marker.display(),
        go.display()
    );
    let mut child = env.spawn_job("run", &["--command", &command]);
    wait_for_file(&marker).await;
    child.kill().await.unwrap();
    let jobs = env.run_cli(&["jobs"]).await.code(0).assert_stdout("interrupted");
    let job = jobs.out.lines().nth(1).unwrap().split_whitespace().next().unwrap().to_owned();
    let first = env.sim.nodes()[0].address.to_string();
    fs::write(go, "").unwrap();
    let output = env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    output
        .assert_stderr(&format!("{first}: continuing where it was interrupted, at `sh`"))
        .assert_stderr("2 nodes not begun");
    let ran = fs::read_to_string(&marker).unwrap();
    assert_eq!(ran.lines().collect::<BTreeSet<_>>().len(), 3, "{ran}");
    assert_eq!(ran.lines().count(), 3, "a node ran it twice: {ran}");
    assert_eq!(fs::read_to_string(env.output_path(&job, 0, "out")).unwrap(), "one\ntwo\n");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn immediate_stop_names_interrupted_nodes() {
    let env = TestEnv::new(1, 3, 1).await;
    env.sim.slow_start(0, Some(std::time::Duration::from_secs(600)));
    let mut lines = RunningCli::new(env.spawn_job("restart", &[]));
    let down = |sim: &quorate_sim::Sim| sim.max_down("dc1") == 1;
    env.sim.wait_until(std::time::Duration::from_secs(60), down).await.unwrap();
    send_signal(&lines.child, "INT");
    lines.wait_for_line("stopping after the running nodes finish").await;
    send_signal(&lines.child, "INT");
    let output = lines.finish().await.code(5);
    let (job, first) = (output.job_id(), env.sim.nodes()[0].address.to_string());
    output
        .assert_stdout(&format!("{first} was interrupted ("))
        .assert_stdout(&format!("); continue with `quorate continue {job}`"));
    env.run_cli(&["show", &job]).await.code(0).assert_stdout(" interrupted (");
    env.sim.slow_start(0, None);
    env.run_cli(&["continue", &job]).await.code(0).assert_stdout("all 3 nodes done");
    assert_eq!(env.sim.quorum_losses(), [""; 0]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn take_over_fences_suspended_process() {
    let env = TestEnv::new(1, 3, 1).await;
    let (marker, go) = (env.home.path().join("started"), env.home.path().join("go"));
    let command = format!(
        "echo $QUORATE_NODE >>{}; while [ ! -f {} ]; do sleep 0.05; done; echo said",
        marker.display(),
        go.display()
    );
    let child = env.spawn_job("run", &["--command", &command]);
    wait_for_file(&marker).await;
    suspend_process(&child, env.home.path()).await;
    let jobs = env.run_cli(&["jobs"]).await.code(0).assert_stdout("running");
    let job = jobs.out.lines().nth(1).unwrap().split_whitespace().next().unwrap().to_owned();
    env.run_cli(&["continue", &job]).await.code(3).assert_stderr("--take-over");
    fs::write(go, "").unwrap();
    env.run_cli(&["continue", &job, "--take-over"]).await.code(0).assert_stdout("all 3 nodes done");
    send_signal(&child, "CONT");
    wait_for_exit(child).await.code(5).assert_stderr("was taken over by another process");
    let ran = fs::read_to_string(&marker).unwrap();
    assert_eq!(ran.lines().count(), 3, "a node ran it twice: {ran}");
    for node in 0..3 {
        assert_eq!(fs::read_to_string(env.output_path(&job, node, "out")).unwrap(), "said\n");
    }
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sigterm_waits_for_running_nodes() {
    let env = TestEnv::new(1, 3, 1).await;
    let marker = env.home.path().join("started");
    let command = format!("touch {}; sleep 1; echo done", marker.display());
    let child = env.spawn_job("run", &["--command", &command]);
    wait_for_file(&marker).await;
    send_signal(&child, "TERM");
    wait_for_exit(child)
        .await
        .code(4)
        .assert_stdout("received SIGTERM")
        .assert_stdout("1 done, 2 not begun");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unterminated_last_line_is_shown() {
    let env = TestEnv::new(1, 1, 1).await;
    let output = env.run_job("run", &["-v", "--impact", "none", "--command", "printf hello"]).await;
    output.code(0).assert_stdout("| hello");
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_program_is_named_without_internals() {
    let env = TestEnv::new(1, 1, 1).await;
    let output = env.run_job("run", &["--impact", "none", "--", "no-such-program"]).await.code(1);
    assert!(!output.out.contains("bundle"), "{}", output.out);
    output.assert_stdout("exit status 127: no-such-program: not found");
    env.shutdown().await;
}
