//! A restore job that was created before the stage `statements` existed.
use crate::{
    backup::{download_command, upload_command},
    test_env::TestEnv,
};
use quorate_sim::SimRelease;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn continues_without_its_plugin_and_the_new_stage() {
    let env = TestEnv::small(SimRelease::V4_1_9, 2).await;
    let job = env.run_job("backup", &["--upload", &upload_command(&env)]).await.code(0).job_id();
    let (tag, download) = (format!("backup-{job}"), download_command(&env));
    let flags =
        ["--tag", &tag, "--download", &download, "--keyspace-name", "shop", "--stop-after", "1"];
    let job = env.run_job("restore", &flags).await.code(4).job_id();

    let database = rusqlite::Connection::open(env.home.path().join(".quorate/state.db")).unwrap();
    let make_older = "
        UPDATE record SET body = json_set(
            json_remove(body, '$.record.created.policy.stages[3]'),
            '$.record.created.command.digest', ?2)
        WHERE job = ?1 AND seq = 0
        AND instr(body -> '$.record.created.policy.stages[3]', '\"statements\"')";
    assert_eq!(database.execute(make_older, [job.clone(), "0".repeat(64)]).unwrap(), 1);
    drop(database);

    let output = env.run_cli(&["continue", &job, "--yes-through", "load"]).await.code(0);
    output.assert_stdout("the current built-in version").assert_stdout("stage 4 of 5, load");
    env.shutdown_unharmed().await;
}
