//! `create`. All machines are spares. The simulator's judge notes any moment at which the default
//! login works from the network. Kills are in `lifecycle_kills`.
use crate::test_env::{TestEnv, write_script};
use quorate_sim::{
    SimRelease::{self, V3_11_17, V4_0_17, V4_1_9, V5_0_4},
    SimReplication, SimSpec,
};
use std::fs;

/// Returns a command line for machines 0, 1... in these places, each of which is `DC/RACK`.
fn create(env: &TestEnv, places: &str, flags: &str) -> String {
    let line =
        |(node, place): (usize, &str)| format!("@{node} dc={}\n", place.replace('/', " rack="));
    let hosts: String = places.split(' ').enumerate().map(line).collect();
    let file = env.home.path().join("hosts");
    fs::write(&file, env.with_addresses(&hosts)).unwrap();
    let access = env.access_flags();
    format!("create --name prod --new-hosts {} {access} {flags}", file.display()).trim().into()
}

fn edit_yaml(env: &TestEnv, node: usize, old: &str, new: &str) {
    let text = env.conf_text(node, "cassandra.yaml");
    assert!(text.contains(old), "{text}");
    fs::write(env.sim.disk(node).conf().join("cassandra.yaml"), text.replace(old, new)).unwrap();
}

fn assert_secured(env: &TestEnv, admin: &str) {
    let password =
        fs::read_to_string(env.home.path().join(".quorate/clusters/prod.password")).unwrap();
    assert!(env.sim.can_log_in(admin, password.trim()));
    assert!(env.sim.role(admin).unwrap().is_superuser);
    let default = env.sim.role("cassandra").unwrap();
    assert!(!default.can_login && !default.is_superuser);
}

fn assert_replicated_evenly(env: &TestEnv, factors: &[(&str, usize)]) {
    let expected = factors.iter().map(|(dc, factor)| (dc.to_string(), *factor)).collect();
    let expected = SimReplication::NetworkTopology(expected);
    for keyspace in ["system_auth", "system_distributed", "system_traces"] {
        assert_eq!(env.sim.replication(keyspace), expected, "{keyspace}");
    }
    for (dc, factor) in factors.iter().flat_map(|(dc, factor)| [(dc, 1), (dc, *factor)]) {
        let shares = env.sim.ownership(dc, factor);
        let even = factor as f64 / shares.len() as f64;
        assert!(shares.iter().all(|it| (it.1 / even - 1.0).abs() < 0.001), "{shares:?}");
    }
}

/// CASSANDRA-12525: a new node finds no role, and creates cassandra/cassandra again.
#[tokio::test]
#[ignore = "slow"]
async fn revived_default_role_is_locked_before_any_node_opens() {
    let env = TestEnv::bare(V4_0_17, 3).await;
    env.sim.hold("repair");
    let line = create(&env, "dc1/a dc1/b dc1/c", "--set concurrent_reads=48");
    let mut job = std::pin::pin!(env.spawn_cli(&line).finish());
    tokio::select! {
        () = env.wait_until(|sim| sim.held_calls() > 0) => env.sim.revive_default_role(),
        output = &mut job => panic!("{}{}", output.out, output.err),
    }
    env.sim.release_all();
    job.await.code(0).assert_stdout("created the role cassandra again");
    assert_secured(&env, "admin");
    assert_replicated_evenly(&env, &[("dc1", 3)]);
    assert_eq!((env.launch_counts(), env.nodetool_counts("repair")), ([1, 1, 2], [1, 0, 0]));
    for node in 0..3 {
        assert!(env.sim.serves_clients(node));
        assert_eq!(env.sim.tokens(node).len(), 16);
        assert_eq!(env.written_seeds(node), env.with_addresses("@0,@1,@2"));
        assert_eq!(env.sim.disk(node).setting("concurrent_reads").unwrap(), "48");
        let yaml = env.conf_text(node, "cassandra.yaml");
        assert!(yaml.contains("start_native_transport: true") && !yaml.contains("\ninitial_token"));
    }
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test]
async fn invalid_arguments_are_refused() {
    let env = TestEnv::bare(V5_0_4, 1).await;
    for (flags, message) in [
        ("--admin cassandra", "--admin needs another name"),
        ("--install apt", "with --cassandra-version"),
        ("--cassandra-version 6.0.0", "supports Cassandra 3.11 to 5.0"),
        ("--cassandra-version 5.0.4 --set concurent_reads=1", "did you mean concurrent_reads"),
        ("--set authenticator=AllowAllAuthenticator", "--no-auth"),
        ("--num-tokens 0", "from 1 to 1536"),
    ] {
        env.expect_cli(&create(&env, "dc1/a", flags), 2, message).await;
    }
    env.shutdown().await;
}

#[tokio::test]
async fn check_refuses_old_data_and_mixed_versions() {
    let env = TestEnv::bare(V5_0_4, 2).await;
    let stock = env.conf_text(0, "cassandra.yaml");
    let commitlog = env.sim.disk(0).home().join("data/commitlog");
    fs::create_dir_all(&commitlog).unwrap();
    fs::write(commitlog.join("CommitLog-7-1.log"), "old").unwrap();
    let jar = |version| env.sim.disk(1).home().join(format!("lib/apache-cassandra-{version}.jar"));
    fs::rename(jar("5.0.4"), jar("4.1.9")).unwrap();
    // Another directory must not hide that the host has been a node.
    let flags = format!("--set commitlog_directory={}2", commitlog.display());
    let output = env.expect_cli(&create(&env, "dc1/a dc1/a", &flags), 1, "old data in").await;
    output.assert_stdout("Cassandra 4.1.9 is installed");
    assert_eq!(env.conf_text(0, "cassandra.yaml"), stock);
    env.shutdown().await;
}

#[tokio::test]
async fn single_node_is_installed_without_logins() {
    let spec = SimSpec { spares_installed: false, ..TestEnv::bare_spec(V4_1_9, 1) };
    let env = TestEnv::from_spec(spec).await;
    let flags = format!(
        "--no-auth --cluster-name #1 --num-tokens 1 --cassandra-version 4.1.9 \
         --install-script {}",
        env.sim.install_script().unwrap().display()
    );
    env.expect_cli(&create(&env, "dc1/a", &flags), 0, "clients need no login").await;
    assert_eq!((env.sim.cluster_name(), env.sim.tokens(0).len()), ("#1".into(), 1));
    assert_replicated_evenly(&env, &[("dc1", 1)]);
    env.shutdown_with_ring(&[0]).await;
}

/// Creates the data centers `east` and `west` with these replication factors, and adds a node to
/// the larger one.
async fn create_two_and_grow(release: SimRelease, places: &str, [east, west]: [usize; 2]) {
    let spare = places.split(' ').count();
    let env = TestEnv::bare(release, spare + 1).await;
    let line = create(&env, places, "--admin O'ps --num-tokens 4 --seeds-per-dc 1");
    env.expect_cli(&line, 0, "O'ps can log in, and cassandra cannot").await;
    assert_secured(&env, "O'ps");
    assert_replicated_evenly(&env, &[("east", east), ("west", west)]);
    let first_west = places.matches("east").count();
    assert_eq!(env.written_seeds(spare - 1), env.with_addresses(&format!("@0,@{first_west}")));
    let larger = if east > west { "east" } else { "west" };
    let host = format!("{} dc={larger} rack=a", env.sim.address(spare));
    env.run_cli(&["grow", "-c", "prod", "--new-host", &host, "--no-cleanup", "--keep-seeds"])
        .await
        .code(0);
    env.shutdown_with_ring(&Vec::from_iter(0..=spare)).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn two_data_centers_get_even_rings_and_can_grow() {
    create_two_and_grow(V5_0_4, "east/a east/a east/b east/b west/a", [3, 1]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn two_data_centers_of_cassandra_3_can_grow() {
    create_two_and_grow(V3_11_17, "east/a west/a west/b", [1, 2]).await;
}

/// Each failure is fixed as an operator would, and retried. A skipped host gets no replicas.
#[tokio::test]
#[ignore = "slow"]
async fn failed_starts_and_reverted_files_are_retried() {
    let env = TestEnv::bare(V5_0_4, 3).await;
    edit_yaml(&env, 1, "Murmur3Partitioner", "ByteOrderedPartitioner");
    let text = "echo 'no_such_setting: 1' >>\"$CONF_DIR/cassandra.yaml\"";
    let script = write_script(&env.home.path().join("script"), text);
    let line = create(&env, "dc1/a dc1/a dc1/a", &format!("--config-script {script}"));
    let failed = env.expect_cli(&line, 1, "cannot compute tokens").await;
    env.expect_cli("skip last @1", 0, "").await;
    env.expect_cli("continue last", 1, "no_such_setting").await;
    [0, 2]
        .into_iter()
        .for_each(|node| edit_yaml(&env, node, "no_such_setting", "#no_such_setting"));
    for (safe, reverted) in [
        ("start_native_transport: false", "start_native_transport: on"),
        ("PasswordAuthenticator", "AllowAllAuthenticator"),
    ] {
        edit_yaml(&env, 2, safe, reverted);
        env.retry_failed(&failed).await.code(1).assert_stdout(safe);
        edit_yaml(&env, 2, reverted, safe);
    }
    edit_yaml(&env, 0, "#no_such_setting", "no_such_setting");
    env.retry_failed(&failed)
        .await
        .code(1)
        .assert_stdout("no_such_setting")
        .assert_stdout("system keyspaces: 2 in dc1");
    assert!(!env.sim.serves_clients(2));
    edit_yaml(&env, 0, "no_such_setting", "#no_such_setting");
    env.retry_failed(&failed).await.code(1).assert_stdout("admin can log in, and cassandra cannot");
    assert_secured(&env, "admin");
    env.shutdown_with_ring(&[0, 2]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn nothing_starts_without_the_first_host() {
    let env = TestEnv::bare(V4_1_9, 3).await;
    edit_yaml(&env, 0, "Murmur3Partitioner", "ByteOrderedPartitioner");
    env.expect_cli(&create(&env, "dc1/a dc1/a", ""), 1, "cannot compute tokens").await;
    env.expect_cli("skip last @0", 3, "the new cluster begins with it").await;
    assert_eq!(env.launch_counts(), [0; 3]);
    env.shutdown().await;
}
