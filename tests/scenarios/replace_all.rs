//! `replace --all`. Nodes 0 to 2 are members, and node 0 is the only seed.
use crate::procedure_helpers::per_node;
use crate::provider_helpers::TestProvider;
use crate::test_env::TestEnv;
use quorate_sim::{
    NodetoolFault, ProcessPhase,
    SimRelease::{V4_1_9, V5_0_4},
    SimSpec,
};

/// The stock `system_auth` has one replica. The check of hints would poll for 12 s per node.
const ALL: &str = "replace --all --no-repair-first --no-gate hints --accept-loss system_auth";

async fn three_racks_and_a_spare() -> TestEnv {
    TestEnv::from_spec(SimSpec { spares: 1, ..TestEnv::installed_spec(V5_0_4) }).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn replaces_one_rack_after_consent() {
    let env = three_racks_and_a_spare().await;
    let provider = TestProvider::owning_members(&env).await;
    let (place, tokens) = (env.sim.location(0), env.sim.tokens(0));
    let all = "replace --all --accept-loss system_auth --new-machine --delete-machines";
    let line = format!("{all} {} --only-rack {} --round-pause 1s", provider.flags(), place.1);
    env.expect_line(&line, 4, "--yes-through machine-1").await;
    assert_eq!(provider.changing_verbs(), "");
    env.sim.pending_hints(0, 1, 1);
    let mut job = env.spawn_cli("continue last --yes-through machine-1");
    job.wait_for_line("hint file to deliver").await;
    assert!(env.sim.serves_clients(0) && env.sim.unrepaired("shop").is_empty());
    env.sim.pending_hints(0, 1, 0);
    job.finish().await.code(0).assert_stdout("deleted machine old-0");
    assert_eq!(provider.changing_verbs(), "create delete");
    assert_eq!(env.sim.repairs().last().map(|repair| repair.coordinator), Some(3));
    assert_eq!((env.sim.location(3), env.sim.tokens(3)), (place, tokens));
    assert_eq!(env.written_seeds(1), env.with_addresses("@1,@2,@3"));
    env.shutdown_with_ring(&[1, 2, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refuses_mismatch_and_single_replicas() {
    let env = TestEnv::with_spares(V5_0_4, 3).await;
    env.expect_line(&format!("{ALL} --new-host @3"), 3, "needs 3 and has 1").await;
    let line = "replace --all --new-host @3 --new-host @4 --new-host @5";
    env.expect_line(line, 3, "--accept-loss system_auth").await;
    env.shutdown_unharmed().await;
}

/// The host for the last node is given up, and a new job finishes with another.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn seed_lists_always_have_a_live_seed() {
    let env = TestEnv::with_spares(V4_1_9, 4).await;
    (3..7).for_each(|host| env.sim.stall_streams(host));
    let assert_seed_during_join = async |host: usize, members: [usize; 2], seed: usize| {
        env.wait_until(|sim| sim.is_stalled(host)).await;
        assert!(env.sim.is_live(seed));
        for node in members.into_iter().chain([host]) {
            assert_eq!(env.written_seeds(node), env.sim.address(seed));
        }
        env.sim.resume_streams(host);
    };
    let all = format!("{ALL} --yes-through join-1");
    let with_repairs = all.replace(" --no-repair-first", "");
    let line = format!("{with_repairs} --new-host @3 --new-host @4 --new-host @5 --stop-after 2");
    let watch = async {
        assert_seed_during_join(3, [1, 2], 1).await;
        assert_seed_during_join(4, [2, 3], 3).await;
    };
    tokio::join!(env.expect_line(&line, 4, "replaced @1"), watch);
    env.expect_cli("skip last @5", 0, "takes effect").await;
    env.expect_cli("continue last", 4, "the replacement @5 was skipped").await;
    assert_eq!(env.nodetool_counts("drain"), [1, 1, 0]);
    env.expect_cli("cancel last", 0, "job").await;

    let access = env.access_flags();
    let line = format!("{all} --except @3 --except @4 --new-host @6 --seed-host @3 {access}");
    tokio::join!(env.expect_cli(&line, 0, "replaced @2"), assert_seed_during_join(6, [3, 4], 3));
    assert_eq!(env.nodetool_counts("drain"), [1; 3]);
    assert_eq!(per_node(|node| env.sim.is_service_enabled(node)), [false; 3]);
    assert_eq!([3, 4, 6].map(|node| env.sim.is_service_enabled(node)), [true; 3]);
    assert!(env.yamls().iter().all(|yaml| yaml.contains("deleted_by_quorate_job")));
    env.shutdown_with_ring(&[3, 4, 6]).await;
}

/// A provider setting that is corrected meanwhile applies, unless the job has its own.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn failed_stages_are_retried() {
    const RETRY: &str = "continue last --retry-failed";
    let env = three_racks_and_a_spare().await;
    let provider = TestProvider::owning_members(&env).await;
    let rack = env.sim.location(2).1;
    provider.set_quota(Some(3));
    let settings = ["image=old", "size=typo", "a=1", "b=2"].join(" --provider-setting ");
    let flags =
        format!("{} {} --provider-setting {settings}", env.access_flags(), provider.flags());
    env.expect_cli(&format!("cluster add prod --seed-host @0 {flags}"), 0, "prod").await;
    let all = format!("{ALL} -c prod --new-machine --delete-machines --provider-setting image=new");
    let line = format!("{all} --only-rack {rack} --keep-seeds --yes-through join-1");
    env.expect_cli(&line, 1, "@2 still serves").await;
    provider.set_quota(None);
    let fix = "cluster set prod --provider-setting size=big --unset provider-setting.b";
    env.expect_cli(fix, 0, "").await;
    let fault = NodetoolFault::Refuses { command: "drain".into(), code: 2, stderr: "no".into() };
    env.sim.break_nodetool(2, Some(fault)).unwrap();
    env.expect_cli(RETRY, 1, "@2 may be down").await;
    env.kill_node(2).await;
    provider.fail_next("delete", 1);
    env.expect_cli(RETRY, 1, "repaired, but cannot delete the old machine").await;
    env.expect_cli(RETRY, 0, "deleted machine old-2").await;
    let sent = provider.requests().pop().unwrap();
    assert_eq!(sent["settings"], serde_json::json!({"a": "1", "image": "new", "size": "big"}));
    env.shutdown_with_ring(&[0, 1, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn missing_jmx_file_stops_no_node() {
    let env = TestEnv::with_spares(V4_1_9, 1).await;
    let jmx = "-Dcom.sun.management.jmxremote";
    let options = format!("{jmx}.authenticate=true {jmx}.password.file=$CASSANDRA_HOME/logins");
    env.edit_members("cassandra-env.sh", "JMX_PORT", &format!("JVM_OPTS=\"{options}\"\nJMX_PORT"));
    let home = env.sim.disk(3).home();
    let line = format!("{ALL} --except @0 --except @1 --new-host @3 --keep-seeds");
    let missing = format!("the JMX file {}/logins is missing", home.display());
    let refused = env.spawn_line(&format!("{line} --yes-through join-1")).finish().await;
    assert_eq!(env.nodetool_counts("drain"), [0; 3]);
    refused.code(1).assert_stdout(&missing);

    // A newer patch release on the host is only a warning.
    let jar = |version| home.join(format!("lib/apache-cassandra-{version}.jar"));
    std::fs::rename(jar("4.1.9"), jar("4.1.10")).unwrap();
    std::fs::write(home.join("logins"), "").unwrap();
    env.expect_line(&line, 4, "Cassandra 4.1.10 is installed, and @0 runs 4.1.9").await;
    assert_eq!(env.nodetool_counts("drain"), [0; 3]);
    env.shutdown_unharmed().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn printed_steps_bring_the_old_node_back() {
    const BLOCK: &str = "deleted_by_quorate_job";
    let env = TestEnv::with_spares(V4_1_9, 1).await;
    let (yaml, broken) = (env.conf_text(2, "cassandra.yaml"), env.sim.disk(3).home());
    std::fs::write(broken.join("lib/apache-cassandra-4.1.9.jar"), "").unwrap();
    let line =
        format!("{ALL} --except @0 --except @1 --new-host @3 --keep-seeds --yes-through join-1");
    let failed = env.expect_line(&line, 1, "@2 is down, and still has its tokens").await;
    let cancel = format!("cancel {}", failed.job_id());
    failed.assert_stdout(&format!("`quorate {cancel}`")).assert_stdout(&format!("remove {BLOCK}"));
    env.sim.start_node(2);
    // The log has the error before the process ends, and until then another start does nothing.
    env.wait_until(|sim| sim.phase(2) == ProcessPhase::Down).await;
    assert!(std::fs::read_to_string(env.sim.disk(2).log()).unwrap().contains(BLOCK));
    assert!(!env.sim.is_service_enabled(2));

    env.sim.stop_node(3);
    assert_eq!(env.sim.ring(), [0, 1, 2]);
    env.expect_cli(&cancel, 0, "job").await;
    let blocked = env.conf_text(2, "cassandra.yaml");
    let lines = blocked.split_inclusive('\n').filter(|line| !line.contains(BLOCK));
    std::fs::write(env.sim.disk(2).yaml(), String::from_iter(lines)).unwrap();
    assert_eq!(env.conf_text(2, "cassandra.yaml"), yaml);
    env.sim.start_node(2);
    env.wait_until(|sim| {
        sim.serves_clients(2) && (0..2).all(|peer| sim.observed_up(peer, 2) == Some(true))
    })
    .await;
    env.expect_line("repair --node @2 --keyspace-name shop --segments 1", 0, "repaired").await;
    env.shutdown_with_ring(&[0, 1, 2]).await;
}
