//! Outages that a job did not cause: a node that dies in the middle of a run, actions that other
//! jobs left behind, and copies of a job.
use crate::stage::{Lines, Stage, appears, end_of, operator, script, used_home};
use quorate_sim::{CqlSpec, Phase};
use std::{fs, path::Path, time::Duration};
use tokio::process::Child;

/// Runs quorate in another home directory.
fn spawn_in(home: &Path, words: &[impl AsRef<str>]) -> Child {
    let words: Vec<&str> = words.iter().map(AsRef::as_ref).collect();
    operator(home, Path::new(env!("CARGO_BIN_EXE_quorate")), &words).spawn().unwrap()
}

fn address(stage: &Stage, node: usize) -> String {
    stage.sim.nodes()[node].address.to_string()
}

/// Begins a restart of node 0 that waits for the file `go` after this nodetool command. Returns
/// when the job knows that node 1 has died meanwhile.
async fn restart_beside_a_death(after: &str) -> (Stage, Lines) {
    let stage = Stage::with(Stage::cql(1, CqlSpec::default())).await;
    let home = stage.home.path().display();
    let waits = format!(
        "nodetool \"$@\" || exit\ncase $* in *{after}*) : >{home}/there\n\
         until test -e {home}/go; do sleep 0.05; done ;; esac"
    );
    let nodetool = script(&stage.home.path().join("waits"), &waits);
    let words = ["--plain", "--host", &address(&stage, 0), "--nodetool", &nodetool];
    let mut job = Lines::of(stage.spawn("restart", &words));
    appears(&stage.home.path().join("there")).await;
    stage.sim.kill(1);
    job.until_all(&[&address(&stage, 1), "counts as out"]).await;
    fs::write(stage.home.path().join("go"), "").unwrap();
    (stage, job)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restart_serves_and_waits_while_a_neighbour_is_dead() {
    let (stage, mut job) = restart_beside_a_death("disablebinary").await;
    job.until("to open the CQL port while held").await;
    assert!(stage.sim.serves_clients(0) && stage.sim.is_live(0));
    stage.sim.start_node(1);
    job.end().await.code(0).says("to close the CQL port again");
    assert_eq!(stage.sim.quorum_losses(), Vec::<String>::new());
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn drained_node_is_brought_back_beside_a_dead_neighbour() {
    let (stage, job) = restart_beside_a_death("drain").await;
    stage.sim.wait_until(Duration::from_secs(60), |sim| sim.serves_clients(0)).await.unwrap();
    assert_eq!(stage.sim.phase(1), Phase::Down);
    stage.sim.start_node(1);
    job.end().await.code(0);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn skipped_action_holds_the_job_of_another_operator() {
    let (stage, anna) = (Stage::new(1, 3, 1).await, used_home());
    let (home, node) = (stage.home.path().display(), address(&stage, 0));
    let command = format!(": >{home}/began; until test -e {home}/go; do sleep 0.05; done");
    let words = ["--plain", "--host", &node, "--command", &command];
    let mut first = Lines::of(stage.spawn("run", &words));
    first.until(" job ").await;
    appears(&stage.home.path().join("began")).await;
    let job = first.job();
    stage.call(&["skip", &job, &node]).await.code(0);
    first.end().await.code(1);

    let words = ["--plain", "--host", &address(&stage, 1), "--command", "touch ran"];
    let mut second = Lines::of(spawn_in(anna.path(), &stage.words("run", &words)));
    second
        .until_all(&["needs 2 of 3", &format!("{node} still runs an action of another job")])
        .await;
    assert!(!stage.sim.home(1).join("ran").exists());
    fs::write(stage.home.path().join("go"), "").unwrap();
    let said = second.end().await.code(0);
    let all = format!("{}{}", said.out, said.err);
    assert!(all.contains(&format!("job {job} (run) of operator@")), "{all}");
    assert!(stage.sim.home(1).join("ran").exists());
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copy_does_not_repeat_a_later_attempt() {
    let (stage, there) = (Stage::new(1, 3, 1).await, used_home());
    let (first, second) = (address(&stage, 0), address(&stage, 1));
    let hosts = ["--host", &first, "--host", &second, "--strategy", "one", "--stop-after", "1"];
    let words = [&hosts[..], &["--impact", "none", "--command", "echo x >>ran"]].concat();
    let job = stage.job("run", &words).await.code(4).job();
    let file = stage.home.path().join("job").display().to_string();
    stage.call(&["jobs", "export", &job, &file, "--copy"]).await.code(0);
    // The first attempt never reaches the node, and leaves no claim there.
    stage.sim.sshd_down(1).await;
    stage.call(&["continue", &job]).await.code(1);
    stage.sim.sshd_up(1).await.unwrap();
    stage.call(&["continue", &job, "--retry-failed"]).await.code(0);
    let runs = || fs::read_to_string(stage.sim.home(1).join("ran")).unwrap().lines().count();

    end_of(spawn_in(there.path(), &["jobs", "import", &file])).await.code(0);
    let said = end_of(spawn_in(there.path(), &["continue", &job])).await;
    assert_eq!(runs(), 1);
    said.code(1).says("another copy of this job got there first");
    // One retry is enough, although the other copy has used its attempt number.
    end_of(spawn_in(there.path(), &["continue", &job, "--retry-failed"])).await.code(0);
    assert_eq!(runs(), 2);
    stage.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn job_outside_its_window_blocks_no_other_job() {
    let stage = Stage::new(1, 3, 1).await;
    let (home, node) = (stage.home.path().display(), address(&stage, 0));
    let waits = async || {
        let words =
            ["--plain", "--host", &node, "--command", "true", "--between", "2090-01-07 UTC"];
        let mut lines = Lines::of(stage.spawn("run", &words));
        lines.until("the next window opens").await;
        lines
    };
    let mut before = waits().await;
    let command = format!(": >{home}/began; until test -e {home}/go; do sleep 0.05; done");
    let mut other = Lines::of(stage.spawn("run", &["--host", &node, "--command", &command]));
    other.until(" job ").await;
    appears(&stage.home.path().join("began")).await;
    // Nor does the other job's lease refuse one that would only wait.
    let after = waits().await;
    stage.call(&["stop", &after.job()]).await.code(0);
    after.end().await.code(4);
    stage.call(&["set", &before.job(), "--any-time"]).await.code(0);
    before.until(&format!("no lease: job {}", other.job())).await;
    fs::write(stage.home.path().join("go"), "").unwrap();
    other.end().await.code(0);
    before.end().await.code(0);
    stage.end().await;
}
