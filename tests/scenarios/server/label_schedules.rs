//! A schedule by label, from the command line and with real jobs.
use super::ServerEnv;
use crate::{backup_store::create_store, test_env::TestEnv};
use quorate_sim::SimRelease;

/// Returns the last command line that a text suggests.
fn suggested(text: &str) -> String {
    text.rsplit('`').nth(1).unwrap().replace("quorate ", "")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs rclone"]
async fn later_cluster_is_purged_only_after_consent() {
    let env = TestEnv::from_spec(TestEnv::small_spec(SimRelease::V4_1_9, 1, 1)).await;
    let store = create_store(&env);
    let server = ServerEnv::without_cluster(env, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let label = format!("cluster set prod --no-check --label env=prod --store {store}");
    server.run(&label).await.code(0);
    let add = "schedule add all --zone UTC --cron '0 0 1 7 *' -- backup -c env=prod --keep-last 1";
    server.run(add).await.code(0).assert_stdout("for env=prod (1 cluster)");
    let unlabel = "cluster set prod --no-check --unset labels.env";
    server.run(unlabel).await.code(0).assert_stdout("end with the label: all@prod");
    server.run("schedule resume all").await.code(0).assert_stdout("no cluster has the labels");
    server.run(&label).await.code(0);
    server.wait_for_log("schedule all@prod runs without its purge").await;

    let run_has_purge = async || {
        let watch = suggested(&server.run("schedule run all@prod").await.code(0).out);
        server.run(&watch).await.code(0);
        server.json(&watch.replace("watch", "show")).await["stages"]
            .to_string()
            .contains("\"sweep\"")
    };
    assert!(!run_has_purge().await);
    let consent = suggested(&server.run("schedule list").await.code(0).out);
    server.run(&consent).await.code(0).assert_stdout("has your consent");
    server.run("schedule show all").await.code(0).assert_stdout("no cluster has a problem");
    assert!(run_has_purge().await);

    server.run("cluster remove prod").await.code(0);
    server.run("schedule remove all").await.code(0);
    server.shutdown().await;
}
