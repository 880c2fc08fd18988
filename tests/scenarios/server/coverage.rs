//! The server's view of repairs and backups, after real jobs.
use super::{ServerEnv, spawn_server};
use crate::{
    backup::upload_command,
    backup_store::create_store,
    repair_status::{spec_with_cql, table},
    test_env::{TestEnv, write_script},
};
use quorate_sim::{SimRelease, SimSpec};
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
    server.run("repairs status -c prod").await.code(0).assert_stdout("due for a repair");
    server.run("repairs status -c prod --fail-when-due").await.code(1);
    server.wait_for_log("prod: repair is due in shop").await;
    server.run("repair -c prod --keyspace-name shop --segments 1 --intensity 1").await.code(0);
    server.wait_for_log("prod: no repair is due any more").await;
    let rare = "schedule add rare --zone UTC --cron '0 3 29 2 *' -- repair -c prod --table shop";
    server.run(rare).await.code(0).assert_stderr("repairs (rare) are too far apart");

    let backup = format!("backup -c prod --upload '{}'", upload_command(&server.env));
    server.run(&format!("{backup} --host {}", server.env.sim.seed())).await.code(0);
    let status = server.json("repairs status -c prod --keyspace-name shop").await;
    assert_eq!(table(&status, "customers")["state"], "ok");
    assert_eq!(status["last_backup"], Value::Null);
    assert_eq!(status["rare_schedules"][0], "rare");
    server.run(&backup).await.code(0);
    let job = server.json("show last").await;
    assert_eq!(server.json("repairs status -c prod").await["last_backup"]["job"], job["job"]);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn production_cluster_warns_until_it_is_repaired_or_waived() {
    let env = TestEnv::from_spec(spec_with_cql()).await;
    let server = ServerEnv::without_cluster(env, &["--probe-interval", "1s"]).await;
    server.add_cluster("prod", &server.env).await;
    server.run("cluster set prod --no-check --label env=prod").await.code(0);
    server.run("cluster list").await.code(0).assert_stdout("(no backup and no repair on record)");

    let last_hint = |text: &str| text.rsplit('`').nth(1).unwrap().replace("quorate ", "");
    let waive = last_hint(&server.run("cluster show prod").await.code(0).out);
    let end = last_hint(&server.run(&waive).await.code(0).out);
    server.run("cluster show prod").await.assert_stdout("# needs no repair, says admin: TEXT");
    server.run("cluster list").await.assert_stdout("(no backup on record)");
    server.run(&end).await.code(0);

    server.run("repair -c prod --keyspace-name shop --segments 1 --intensity 1").await.code(0);
    let backup = format!("backup -c prod --upload '{}'", upload_command(&server.env));
    server.run(&backup).await.code(0);
    let warnings_end =
        async { while server.run("cluster list").await.code(0).out.contains("on record") {} };
    tokio::time::timeout(std::time::Duration::from_secs(120), warnings_end).await.unwrap();
    server.shutdown().await;
}

/// A drill fails on a host that lacks a jar, and passes once it has one.
async fn check_drill_alarm(server: &ServerEnv, store: &str) {
    let sim = &server.env.sim;
    let on_host = |address| format!("backups drill -c prod --store {store} --machine {address}");
    server.run(&on_host(sim.nodes()[0].address)).await.assert_stderr("needs a spare host");
    sim.show_no_cassandra_process(1).unwrap();
    let drill = on_host(sim.spares()[0].address);
    let schedule = format!("schedule add drill --zone UTC --cron '0 0 2 7 *' -- {drill}");
    server.run(&schedule).await.code(0);
    server.run(&drill).await.code(1).assert_stderr("has no jamm");
    server.wait_for_log("prod: the restore drill has failed").await;
    std::fs::write(sim.disk(1).home().join("lib/jamm-1.jar"), "classes").unwrap();
    write_script(&sim.home(1).with_file_name("bin").join("java"), "exit 0");
    server.run(&drill).await.code(0);
    server.wait_for_log("prod: the alarm of the restore drill has ended").await;
    server.run("repairs status -c prod").await.assert_stdout("ago, passed in");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn failed_drill_and_purge_of_the_last_backup_alarm() {
    let spec = SimSpec { spares: 1, ..TestEnv::small_spec(SimRelease::V4_1_9, 1, 1) };
    let env = TestEnv::from_spec(spec).await;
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
    check_drill_alarm(&server, &store).await;
    let purge = format!("backups purge -c prod --store {store} --tag backup-{job}");
    server.run(&purge).await.code(1).assert_stderr("add --allow-last");
    server.run("repairs status -c prod").await.assert_stdout(&format!("(job {job})"));
    server.run(&format!("{purge} --allow-last")).await.code(0);
    server.wait_for_log("prod: the backup is overdue").await;
    assert!(!server.run("repairs status -c prod").await.out.contains(&format!("(job {job})")));
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn backup_deleted_by_others_alarms_until_it_is_back() {
    let env = TestEnv::from_spec(TestEnv::small_spec(SimRelease::V4_1_9, 1, 1)).await;
    let store = create_store(&env);
    let mut server = ServerEnv::without_cluster(env, &[]).await;
    server.add_cluster("prod", &server.env).await;
    // The saved label must not hide the backup from the server.
    let save = format!("cluster set prod --no-check --store {store} --arg backups.label=other");
    server.run(&save).await.code(0);
    server.run("schedule add yearly --zone UTC --cron '0 0 1 7 *' -- backup -c prod").await.code(0);
    server.run("backup -c prod").await.code(0);
    let flags = ["--probe-interval", "200ms"];
    for (from, to, news) in [("store", "away", "overdue"), ("away", "store", "no longer overdue")] {
        // A server lists the stores when it starts.
        server.process.child.kill().await.unwrap();
        std::fs::rename(server.path(from), server.path(to)).unwrap();
        std::fs::create_dir(server.path(from)).unwrap();
        (server.process, server.url) =
            spawn_server(server.home.path(), "127.0.0.1:0", &flags).await;
        server.wait_for_log(&format!("prod: the backup is {news}")).await;
    }
    server.process.child.kill().await.unwrap();
    std::fs::rename(server.path("store"), server.path("gone")).unwrap();
    (server.process, server.url) = spawn_server(server.home.path(), "127.0.0.1:0", &flags).await;
    server.wait_for_log("alarm (backup-store): cannot read the backup store of prod").await;
    std::fs::rename(server.path("gone"), server.path("store")).unwrap();
    server.wait_for_log("alarm (backup-store) has ended").await;
    server.shutdown().await;
}
