//! Jobs whose process was killed, and that meet another fault before they are continued.
use crate::shared_cache::compile_component;
use crate::test_env::{TestEnv, wait_for_file};
use rusqlite::Connection;
use std::{fs, path::PathBuf, time::Duration};

fn database(env: &TestEnv) -> Connection {
    Connection::open(env.home.path().join(".quorate/state.db")).unwrap()
}

/// A job of three nodes whose process was killed while the first node ran its command.
struct InterruptedJob {
    env: TestEnv,
    job: String,
    /// Each node that began writes its address here.
    began: PathBuf,
}

impl InterruptedJob {
    async fn new() -> Self {
        let env = TestEnv::new(1, 3, 1).await;
        let (began, go) = (env.home.path().join("began"), env.home.path().join("go"));
        let command = format!(
            "echo $QUORATE_NODE >>{}; while [ ! -f {} ]; do sleep 0.05; done",
            began.display(),
            go.display()
        );
        let mut child = env.spawn_job("run", &["--command", &command]);
        wait_for_file(&began).await;
        let claimed = "SELECT count(*) FROM record WHERE body LIKE '%\"claimed\"%'";
        let is_claimed = async {
            while database(&env).query_row(claimed, [], |row| row.get(0)) != Ok(1) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), is_claimed).await.unwrap();
        child.kill().await.unwrap();
        fs::write(go, "").unwrap();
        let jobs = env.run_cli(&["jobs"]).await.code(0).assert_stdout("interrupted");
        let job = jobs.out.lines().nth(1).unwrap().split_whitespace().next().unwrap().to_owned();
        Self { env, job, began }
    }

    fn change(&self, change: &str) {
        assert_eq!(database(&self.env).execute(change, []).unwrap(), 1, "{change}");
    }

    /// No node but the one that ran its command has begun, and that one once.
    async fn end(self) {
        assert_eq!(fs::read_to_string(&self.began).unwrap().lines().count(), 1);
        self.env.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn journal_gap_is_refused_with_position() {
    let job = InterruptedJob::new().await;
    job.change("DELETE FROM record WHERE seq = 2");
    let output = job.env.run_cli(&["continue", &job.job]).await.code(3);
    output.assert_stderr(&format!("record 2 of job {}", job.job));
    job.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn truncated_record_is_refused_with_position() {
    let job = InterruptedJob::new().await;
    job.change("UPDATE record SET body = substr(body, 1, 20) WHERE seq = 3");
    let output = job.env.run_cli(&["continue", &job.job]).await.code(3);
    output.assert_stderr(&format!("record 3 of job {}", job.job));
    job.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn modified_component_is_not_run() {
    let job = InterruptedJob::new().await;
    let components = job.env.home.path().join(".quorate/components");
    let kept = fs::read_dir(&components).unwrap().next().unwrap().unwrap().path();
    let digest = kept.file_stem().unwrap().to_str().unwrap();
    // One that this quorate has no other copy of.
    let other = "0".repeat(digest.len());
    fs::rename(&kept, components.join(format!("{other}.wasm"))).unwrap();
    job.change(&format!(
        "UPDATE record SET body = replace(body, '{digest}', '{other}') WHERE seq = 0"
    ));
    let output = job.env.run_cli(&["continue", &job.job]).await.code(3);
    output.assert_stderr(&format!("components/{other}.wasm: the file was changed"));
    job.end().await;
}

/// As after an upgrade: the component of the job is another than this quorate's.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continue_uses_component_that_started_job() {
    let job = InterruptedJob::new().await;
    let components = job.env.home.path().join(".quorate/components");
    let kept = fs::read_dir(&components).unwrap().next().unwrap().unwrap().path();
    let digest = kept.file_stem().unwrap().to_str().unwrap();
    // A remark at its end makes another of it, which does the same.
    let mut bytes = fs::read(&kept).unwrap();
    bytes.extend(b"\0\x02\x01x");
    compile_component(&bytes);
    let older = components.join("older");
    fs::write(&older, bytes).unwrap();
    let sum = std::process::Command::new("sha256sum").arg(&older).output().unwrap();
    let sum = String::from_utf8(sum.stdout).unwrap();
    let other = sum.split(' ').next().unwrap();
    fs::rename(&older, components.join(format!("{other}.wasm"))).unwrap();
    fs::remove_file(&kept).unwrap();
    job.change(&format!(
        "UPDATE record SET body = replace(body, '{digest}', '{other}') WHERE seq = 0"
    ));
    job.env.run_cli(&["continue", &job.job]).await.code(0).assert_stdout("all 3 nodes done");
    // Each node started once, including the interrupted one.
    assert_eq!(fs::read_to_string(&job.began).unwrap().lines().count(), 3);
    job.env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn diverging_replay_shows_both_requests() {
    let job = InterruptedJob::new().await;
    let intended = "seq > 0 AND body LIKE '%\"request\"%sleep 0.05%'";
    job.change(&format!(
        "UPDATE record SET body = replace(body, 'sleep 0.05', 'sleep 0.07') WHERE {intended}"
    ));
    let output = job.env.run_cli(&["continue", &job.job]).await.code(1);
    output
        .assert_stdout("call 1 was")
        .assert_stdout("sleep 0.07")
        .assert_stdout("sleep 0.05")
        .assert_stdout("2 not begun");
    job.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn action_with_missing_files_is_not_restarted() {
    let job = InterruptedJob::new().await;
    // Moved, not removed: the command's end may be written there at this moment.
    let home = job.env.sim.home(0);
    fs::rename(home.join(".quorate"), home.join("lost")).unwrap();
    let output = job.env.run_cli(&["continue", &job.job]).await.code(1);
    output.assert_stdout("has disappeared").assert_stdout("--retry-lost");
    job.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_node_continues_despite_other_failed_preflight() {
    let env = TestEnv::new(1, 3, 1).await;
    env.sim.slow_start(0, Some(Duration::from_secs(600)));
    let mut child = env.spawn_job("restart", &["--enforced-job-id", "nightly"]);
    env.sim.wait_until(Duration::from_secs(60), |sim| sim.max_down("dc1") == 1).await.unwrap();
    child.kill().await.unwrap();
    env.sim.slow_start(0, None);
    let kept = env.sim.home(2).join(".quorate");
    if kept.exists() {
        fs::rename(&kept, env.sim.home(2).join("lost")).unwrap();
    }
    fs::write(&kept, "").unwrap();
    let output = env.run_cli(&["continue", "nightly"]).await.code(4);
    output.assert_stdout("failed the preflight checks").assert_stdout("1 done, 2 not begun");
    assert!(env.sim.is_live(0));
    fs::remove_file(&kept).unwrap();
    env.run_cli(&["continue", "nightly"]).await.code(0).assert_stdout("3 nodes done");
    // Continuing a finished job reports that it is done.
    env.run_cli(&["continue", "nightly"]).await.code(0).assert_stderr("job nightly is done");
    assert_eq!(env.sim.quorum_losses(), [""; 0]);
    env.shutdown().await;
}
