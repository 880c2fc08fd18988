//! The server's view of repairs and backups, after real jobs.
use super::ServerEnv;
use crate::{
    backup::upload_command,
    backup_store::create_store,
    repair_status::{spec_with_cql, table},
    test_env::TestEnv,
};
use quorate_sim::SimRelease;
use serde_json::Value;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repair_ends_the_alarm_and_only_whole_backups_count() {
    let env = TestEnv::from_spec(spec_with_cql()).await;
    let server = ServerEnv::without_cluster(env, &["--probe-interval", "1s"]).await;
    server.add_cluster("prod", &server.env).await;
    server.run("repairs status -c prod --fail-when-due").await.code(0);

    let database =
        rusqlite::Connection::open(server.home.path().join(".quorate/state.db")).unwrap();
    let nine_days_earlier = "UPDATE history SET version = version + 1, body = json_set(body,
        '$.watched-since', json_extract(body, '$.watched-since') - 9 * 86400000)";
    assert_eq!(database.execute(nine_days_earlier, []).unwrap(), 1);
    server.run("repairs status -c prod").await.code(0).assert_stdout("close to gc_grace");
    server.run("repairs status -c prod --fail-when-due").await.code(1);
    server.wait_for_log("prod: repair is due in shop").await;
    server.run("repair -c prod --keyspace-name shop --segments 1 --intensity 1").await.code(0);
    server.wait_for_log("prod: no repair is due any more").await;

    let backup = format!("backup -c prod --upload '{}'", upload_command(&server.env));
    server.run(&format!("{backup} --host {}", server.env.sim.seed())).await.code(0);
    let status = server.json("repairs status -c prod --keyspace-name shop").await;
    assert_eq!(table(&status, "customers")["state"], "ok");
    assert_eq!(status["last_backup"], Value::Null);
    server.run(&backup).await.code(0);
    let job = server.json("show last").await;
    assert_eq!(server.json("repairs status -c prod").await["last_backup"]["job"], job["job"]);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn purge_of_the_last_backup_needs_a_flag_and_alarms() {
    let env = TestEnv::small(SimRelease::V4_1_9, 1).await;
    let store = create_store(&env);
    let server = ServerEnv::without_cluster(env, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let backup = format!("backup -c prod --store {store}");
    server
        .run(&format!("schedule add yearly --zone UTC --cron '0 0 1 7 *' -- {backup}"))
        .await
        .code(0);
    server.run(&backup).await.code(0);
    let job = server.json("show last").await["job"].as_str().unwrap().to_owned();
    let purge = format!("backups purge -c prod --store {store} --tag backup-{job}");
    server.run(&purge).await.code(1).assert_stderr("add --allow-last");
    server.run("repairs status -c prod").await.assert_stdout(&format!("(job {job})"));
    server.run(&format!("{purge} --allow-last")).await.code(0);
    server.wait_for_log("prod: the backup is overdue").await;
    assert!(!server.run("repairs status -c prod").await.out.contains(&job));
    server.shutdown().await;
}
