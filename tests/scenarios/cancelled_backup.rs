//! A backup whose quorate has died, and that is then cancelled.
use crate::{backup::upload_command, test_env::TestEnv};
use quorate_sim::SimRelease;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn next_backup_clears_its_snapshots() {
    let env = TestEnv::small(SimRelease::V4_1_9, 2).await;
    env.sim.hold("help");
    let held = format!("nodetool help >/dev/null; {}", upload_command(&env));
    let mut child = env.spawn_job("backup", &["--upload", &held, "--transfers", "1"]);
    env.wait_until(|sim| sim.held_calls() > 0).await;
    child.kill().await.unwrap();
    assert_eq!(env.snapshot_counts(), [1; 2]);
    let tag = Vec::from_iter(env.sim.disk(0).snapshots()).remove(0);
    let job = tag.trim_start_matches("backup-");

    let cancelled = env.run_cli(&["cancel", job]).await.code(0);
    let text = cancelled.assert_stdout("its work on 1 node is unfinished").out;
    assert!(!text.contains(&format!("job {job} is cancelled")), "{text}");
    env.sim.release_all();
    env.run_job("backup", &["--upload", &upload_command(&env)]).await.code(0);
    assert_eq!(env.snapshot_counts(), [0; 2]);
    // Without its snapshot, the old backup must never count as made.
    let reopened = env.run_cli(&["continue", job, "--reopen"]).await.code(1);
    assert!(!reopened.out.contains("backed up as"), "{}", reopened.out);
    env.shutdown_unharmed().await;
}
