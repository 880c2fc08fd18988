//! What `backup` and `restore` print: the list of backups, and TRUNCATE statements.
use crate::backup::{download_command, upload_command};
use crate::procedure_helpers::per_node;
use crate::test_env::TestEnv;
use quorate_sim::SimRelease;
use std::fs;

async fn listed_backups(env: &TestEnv) -> [String; 3] {
    let job = env.run_job("backup", &["--list"]).await.code(0).job_id();
    per_node(|node| fs::read_to_string(env.output_path(&job, node, "out")).unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn list_shows_only_complete_backups() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    env.run_job_on_seed("backup", &["--upload", "false"]).await.code(1);
    let flags = ["--upload", &upload_command(&env), "--keyspace-name", "shop", "--label", "night"];
    let job = env.run_job_on_seed("backup", &flags).await.code(0).job_id();
    let [seed, other, _] = listed_backups(&env).await;
    let (day, rest) = seed.split_once("  ").unwrap();
    assert_eq!((day.len(), rest), ("2026-01-02".len(), format!("night-{job}  shop\n").as_str()));
    assert!(other.starts_with("no backups recorded"), "{other}");
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn restore_prints_one_truncate_statement_per_table() {
    let env = TestEnv::small(SimRelease::V4_1_9, 2).await;
    let job = env.run_job("backup", &["--upload", &upload_command(&env)]).await.code(0).job_id();
    let (tag, download) = (format!("backup-{job}"), download_command(&env));
    let flags = ["--tag", &tag, "--download", &download, "--keyspace-name", "shop"];
    let statements = async |job: String| -> Vec<String> {
        let logs = env.run_cli(&["logs", &job]).await.code(0).out;
        logs.lines().filter(|line| line.starts_with("TRUNCATE")).map(Into::into).collect()
    };
    let whole = env.run_job("restore", &flags).await.code(4).assert_stdout("quorate logs");
    assert_eq!(
        statements(whole.job_id()).await,
        [r#"TRUNCATE "shop"."customers";"#, r#"TRUNCATE "shop"."orders";"#]
    );
    // A TRUNCATE would also empty the nodes that this job does not restore.
    let part = env.run_job_on_seed("restore", &flags).await.code(4);
    assert_eq!(statements(part.assert_stdout("Do not truncate").job_id()).await, [""; 0]);
    env.shutdown_unharmed().await;
}
