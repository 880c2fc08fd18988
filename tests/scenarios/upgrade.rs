//! `upgrade` with an install script that swaps the nodes' jars.
use crate::procedure_helpers::{per_node, split_args};
use crate::server::ServerEnv;
use crate::test_env::{CliOutput, TestEnv, write_script};
use quorate_sim::SimRelease::{self, V3_11_17, V4_0_17, V4_1_9, V5_0_4};
use quorate_sim::SimSpec;

/// Writes an install script that ends with `then`, and returns the flags that name the script.
pub fn installer(env: &TestEnv, then: &str) -> String {
    let swap =
        "cd $CASSANDRA_HOME/lib && rm -f *.jar && echo classes >apache-cassandra-$VERSION.jar";
    let path = write_script(&env.home.path().join("install"), &format!("{swap}\n{then}"));
    format!("--any-java --install-script {path}")
}

async fn upgrade(env: &TestEnv, flags: &str, then: &str) -> CliOutput {
    env.run_job("upgrade", &split_args(&format!("{} {flags}", installer(env, then)))).await
}

fn releases(env: &TestEnv) -> [SimRelease; 3] {
    let mut releases = per_node(|node| env.sim.version(node));
    releases.sort();
    releases
}

/// AtlasDB issue 4683: a wait for one schema version blocks throughout a major upgrade.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn upgrade_pauses_after_canary_and_before_sstables() {
    let env = TestEnv::installed(V3_11_17).await;
    let rows = env.order_rows();
    upgrade(&env, "--to 5.0.4", "").await.code(3).assert_stderr("to 4.0 or 4.1 first");
    let job = upgrade(&env, "--to 4.0.17 --sstables --soak-time 0s", "").await.code(4).job_id();
    assert_eq!(releases(&env), [V3_11_17, V3_11_17, V4_0_17]);
    assert_eq!(env.snapshot_counts(), [1; 3]);
    for _ in 0..2 {
        env.run_cli(&["continue", &job]).await.code(4).assert_stdout("--yes-through sstables");
        assert_eq!(
            (releases(&env), env.nodetool_counts("upgradesstables")),
            ([V4_0_17; 3], [0; 3])
        );
    }
    env.run_cli(&["continue", &job, "--yes-through", "sstables"]).await.code(0);
    let files = per_node(|node| env.sim.disk(node).sstables("shop", "orders")).concat();
    assert!(files.iter().all(|data| data.ends_with("nb-2-big-Data.db")), "{files:?}");
    let tag = format!("pre-4.0.17-{job}");
    let kept = env.run_job("clear-snapshots", &["--older-than", "0"]).await.code(0);
    kept.assert_stdout(&format!("add --tag {tag}"));
    assert_eq!(env.snapshot_counts(), [1; 3]);
    env.run_job("clear-snapshots", &["--older-than", "0", "--tag", &tag]).await.code(0);
    assert_eq!(env.snapshot_counts(), [0; 3]);
    assert_eq!((env.order_rows(), env.launch_counts()), (rows, [1; 3]));
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn canary_soak_keeps_the_queue_despite_a_crash() {
    let mut server = ServerEnv::without_cluster(TestEnv::installed(V4_0_17).await, &[]).await;
    server.add_cluster("prod", &server.env).await;
    let flags = installer(&server.env, "");
    let mut client =
        server.spawn(&format!("upgrade -c prod --to 4.1.9 {flags} --canary-soak 12h --plain"));
    client.wait_for_line("soaking until").await;
    let job = client.job_id();
    client.child.kill().await.unwrap();
    server.process.child.kill().await.unwrap();
    server.restart().await;

    let other = server.run("run -c prod --command true --detach").await.code(0).out;
    let other = other.trim();
    server
        .run(&format!("show {other}"))
        .await
        .code(0)
        .assert_stdout(&format!("waiting for task {job}"));
    assert_eq!(releases(&server.env), [V4_0_17, V4_0_17, V4_1_9]);
    server.run(&format!("set {job} --soak 1ms")).await.code(0);
    server.run(&format!("watch {job}")).await.code(0);
    assert_eq!(releases(&server.env), [V4_1_9; 3]);
    server.run(&format!("watch {other}")).await.code(0);
    server.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_install_is_rolled_back_and_retried() {
    let env = TestEnv::installed(V4_0_17).await;
    let fails_once = "test -e ~/tried || { touch ~/tried; echo no mirror >&2; exit 100; }";
    let output = upgrade(&env, "--to 4.1.9", fails_once).await.code(1).assert_stdout("no mirror");
    assert_eq!((releases(&env), env.launch_counts()), ([V4_0_17; 3], [0, 0, 1]));
    env.run_cli(&["continue", &output.job_id(), "--retry-failed"]).await.code(4);
    assert_eq!(releases(&env), [V4_0_17, V4_0_17, V4_1_9]);
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn service_started_by_install_gets_converted_settings() {
    let env = TestEnv::installed(V4_1_9).await;
    let convert = "sed -i 's/reads: 32/reads: 48/' $CONF_DIR/cassandra.yaml";
    let convert = write_script(&env.home.path().join("convert"), convert);
    let flags = format!("--to 5.0.4 --config-script {convert}");
    upgrade(&env, &flags, "service cassandra start").await.code(4);
    let canary = (0..3).find(|node| env.sim.version(*node) == V5_0_4).unwrap();
    assert_eq!(env.sim.disk(canary).setting("concurrent_reads").unwrap(), "48");
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_start_restores_release_and_settings() {
    let env = TestEnv::installed(V4_1_9).await;
    let before = env.yamls();
    let breaks = "test $VERSION = 4.1.9 || echo 'rpc_port: 9160' >>$CONF_DIR/cassandra.yaml";
    let output = upgrade(&env, "--to 5.0.4 --roll-back-after 15s --round-pause 1s", breaks).await;
    let job = output
        .code(1)
        .assert_stdout("Please remove properties [rpc_port]")
        .assert_stdout("a new job")
        .job_id();
    let shown = env.run_cli(&["show", &job]).await.assert_stdout("rolled back to 4.1.9, healthy");
    assert!(!shown.out.contains("still unavailable"), "{}", shown.out);
    assert!(!shown.out.contains("health not verified"), "{}", shown.out);
    assert_eq!((releases(&env), env.launch_counts()), ([V4_1_9; 3], [0, 0, 2]));
    assert_eq!(env.yamls(), before);
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removed_key_on_one_node_stops_no_node() {
    let env = TestEnv::installed(V4_1_9).await;
    let yaml = format!("{}commitlog_sync_batch_window_in_ms: 2\n", env.yamls()[2]);
    std::fs::write(env.sim.disk(2).yaml(), yaml).unwrap();
    upgrade(&env, "--to 5.0.4", "")
        .await
        .code(1)
        .assert_stdout("commitlog_sync_batch_window_in_ms");
    assert_eq!((env.nodetool_counts("drain"), env.launch_counts()), ([0; 3], [0; 3]));
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replacement_during_an_upgrade_names_the_way_out() {
    let env = TestEnv::with_spares(V4_1_9, 1).await;
    let script = format!("--install-script {}", env.sim.install_script().unwrap().display());
    let upgrade = format!("upgrade --to 5.0.4 --any-java {script}");
    let job = env.expect_line(&upgrade, 4, "stopped before stage").await.job_id();
    env.kill_node(1).await;
    env.sim.power_off(1).await;
    let grow = env.expect_line(&format!("grow --new-host @3 {script}"), 3, "is not safe").await;
    assert!(!grow.err.contains("LOCAL_ONE"), "{}", grow.err);
    let replace = format!("replace --node @1 --new-host @3 --yes-through join {script}");
    env.expect_line(&replace, 3, "add --keep LOCAL_ONE").await;
    env.run_cli(&["cancel", &job]).await.code(0);
    env.expect_line(&format!("{upgrade} --ignore-down-nodes --keep LOCAL_ONE"), 0, "left out")
        .await;
    env.expect_line(&replace, 0, "stages done").await;
    assert_eq!(env.sim.ring(), [0, 2, 3]);
    env.shutdown().await;
}

/// CASSANDRA-20048: repairs must not run while major versions are mixed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repair_refuses_mixed_versions() {
    let spec = SimSpec { other_versions: vec![(1, V5_0_4)], ..TestEnv::installed_spec(V4_1_9) };
    let env = TestEnv::from_spec(spec).await;
    env.expect_line("repair", 3, "upgrade").await;
    assert_eq!(env.sim.repairs(), []);
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn overridden_setting_fails_the_canary_until_the_cause_is_removed() {
    let env = TestEnv::from_spec(crate::drift::readable(TestEnv::installed_spec(V4_0_17))).await;
    let script = env.sim.disk(0).conf().join("cassandra-env.sh");
    let options = "-Dcassandra.config.allow_system_properties=true \
        -Dcassandra.settings.concurrent_reads=32";
    std::fs::write(&script, format!("JVM_OPTS=\"$JVM_OPTS {options}\"\n")).unwrap();
    let edit = "sed -i 's/reads: 32/reads: 64/' $CONF_DIR/cassandra.yaml";
    let failed = upgrade(&env, "--to 4.1.9", edit).await.code(1);
    let failed =
        failed.assert_stdout("concurrent_reads is 32, not 64, because cassandra-env.sh sets");
    std::fs::write(&script, "").unwrap();
    env.retry_failed(&failed).await.code(4);
    assert_eq!(env.sim.disk(0).setting("concurrent_reads").unwrap(), "64");
    assert_eq!(releases(&env), [V4_0_17, V4_0_17, V4_1_9]);
    env.shutdown_unharmed().await;
}
