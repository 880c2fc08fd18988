//! `backup --list` beside the flags that only a backup uses.
use crate::test_env::TestEnv;
use quorate_sim::SimRelease;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn list_refuses_given_backup_flags_but_not_saved_ones() {
    let env = TestEnv::installed(SimRelease::V4_1_9).await;
    for flag in ["--upload", "--tool", "--keyspace-name", "--table"] {
        env.run_job("backup", &["--list", flag, "x"])
            .await
            .code(2)
            .assert_stderr("cannot be used with");
    }
    let flags = env.job_args("add", &["--arg", "backup.upload=true"]);
    let flags = flags[1..].iter().map(String::as_str);
    let add: Vec<&str> = ["cluster", "add", "prod"].into_iter().chain(flags).collect();
    env.run_cli(&add).await.code(0);
    let listed = env.run_cli(&["backup", "-c", "prod", "--list"]).await.code(0);
    listed.assert_stdout("no backups recorded");
    env.shutdown_unharmed().await;
}
