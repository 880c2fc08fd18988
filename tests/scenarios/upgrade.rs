//! `upgrade` with an install script that swaps the nodes' jars.
use crate::procedures::{each, words};
use crate::stage::{Said, Stage, script};
use quorate_sim::Version::{self, V3_11_17, V4_0_17, V4_1_9, V5_0_4};

/// Writes an install script that ends with `then`, and gives the flags that name the script.
pub fn installer(stage: &Stage, then: &str) -> String {
    let swap =
        "cd $CASSANDRA_HOME/lib && rm -f *.jar && echo classes >apache-cassandra-$VERSION.jar";
    let path = script(&stage.home.path().join("install"), &format!("{swap}\n{then}"));
    format!("--any-java --install-script {path}")
}

async fn upgrade(stage: &Stage, flags: &str, then: &str) -> Said {
    stage.job("upgrade", &words(&format!("{} {flags}", installer(stage, then)))).await
}

fn releases(stage: &Stage) -> [Version; 3] {
    let mut releases = each(|node| stage.sim.version(node));
    releases.sort();
    releases
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgrade_stops_behind_its_canary_and_before_its_point_of_no_return() {
    let stage = Stage::installed(V3_11_17).await;
    let rows = stage.orders();
    upgrade(&stage, "--to 5.0.4", "").await.code(3).complains("to 4.0 or 4.1 first");
    let job = upgrade(&stage, "--to 4.0.17 --sstables --soak-time 0s", "").await.code(4).job();
    assert_eq!(releases(&stage), [V3_11_17, V3_11_17, V4_0_17]);
    assert_eq!(each(|node| stage.sim.disk(node).snapshots().len()), [1; 3]);
    for _ in 0..2 {
        stage.call(&["continue", &job]).await.code(4).says("--yes-through sstables");
        assert_eq!((releases(&stage), stage.ran("upgradesstables")), ([V4_0_17; 3], [0; 3]));
    }
    stage.call(&["continue", &job, "--yes-through", "sstables"]).await.code(0);
    let files = each(|node| stage.sim.disk(node).sstables("shop", "orders")).concat();
    assert!(files.iter().all(|data| data.ends_with("nb-2-big-Data.db")), "{files:?}");
    assert_eq!((stage.orders(), stage.launches()), (rows, [1; 3]));
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_install_that_fails_is_taken_back_and_tried_again() {
    let stage = Stage::installed(V4_0_17).await;
    let fails_once = "test -e ~/tried || { touch ~/tried; echo no mirror >&2; exit 100; }";
    let said = upgrade(&stage, "--to 4.1.9", fails_once).await.code(1).says("no mirror");
    assert_eq!((releases(&stage), stage.launches()), ([V4_0_17; 3], [0, 0, 1]));
    stage.call(&["continue", &said.job(), "--retry-failed"]).await.code(4);
    assert_eq!(releases(&stage), [V4_0_17, V4_0_17, V4_1_9]);
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_service_that_its_install_has_started_ends_up_with_the_converted_settings() {
    let stage = Stage::installed(V4_1_9).await;
    let convert = "sed -i 's/reads: 32/reads: 48/' $CONF_DIR/cassandra.yaml";
    let convert = script(&stage.home.path().join("convert"), convert);
    let flags = format!("--to 5.0.4 --config-script {convert}");
    upgrade(&stage, &flags, "service cassandra start").await.code(4);
    let canary = (0..3).find(|node| stage.sim.version(*node) == V5_0_4).unwrap();
    assert_eq!(stage.sim.disk(canary).setting("concurrent_reads").unwrap(), "48");
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_does_not_come_up_gets_its_release_and_its_settings_back() {
    let stage = Stage::installed(V4_1_9).await;
    let before = stage.yamls();
    let breaks = "test $VERSION = 4.1.9 || echo 'rpc_port: 9160' >>$CONF_DIR/cassandra.yaml";
    let said = upgrade(&stage, "--to 5.0.4 --roll-back-after 5s", breaks).await;
    let job = said.code(1).says("Please remove properties [rpc_port]").says("a new job").job();
    let shown = stage.call(&["show", &job]).await.says("rolled back to 4.1.9, healthy");
    assert!(!shown.out.contains("still out"), "{}", shown.out);
    assert_eq!((releases(&stage), stage.launches()), ([V4_1_9; 3], [0, 0, 2]));
    assert_eq!(stage.yamls(), before);
    stage.end_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_key_on_one_node_stops_no_node() {
    let stage = Stage::installed(V4_1_9).await;
    let yaml = format!("{}commitlog_sync_batch_window_in_ms: 2\n", stage.yamls()[2]);
    std::fs::write(stage.sim.disk(2).yaml(), yaml).unwrap();
    upgrade(&stage, "--to 5.0.4", "").await.code(1).says("commitlog_sync_batch_window_in_ms");
    assert_eq!((stage.ran("drain"), stage.launches()), ([0; 3], [0; 3]));
    stage.end_unharmed().await;
}
