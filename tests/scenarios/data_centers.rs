//! `add-dc`, `remove-dc` and `move-dc`. Kills in every stage are in `lifecycle_kills`.
use crate::procedure_helpers::split_args;
use crate::provider_helpers::TestProvider;
use crate::test_env::{CliOutput, TestEnv};
use quorate_sim::{
    CqlSpec, KeyspaceSpec,
    SimRelease::{self, V3_11_17, V4_0_17, V4_1_9, V5_0_4},
    SimSpec,
};
use std::{fs, os::unix::fs::PermissionsExt};

const REMOVE: &str = "remove-dc --from dc1 --whole --quiet-time 1ms";
const CONFIRM: &str = "continue last --yes-through drop-replicas";
const RETRY: &str = "continue last --retry-failed";
const CLOSED: &str = "start_native_transport: false";

/// Returns a cluster with stock system keyspaces, where `shop` has a replica on every node.
fn spec(version: SimRelease, centers: usize, nodes_each: usize, spares: usize) -> SimSpec {
    SimSpec {
        cql: Some(CqlSpec::default()),
        spares,
        ..TestEnv::small_spec(version, centers, nodes_each)
    }
}

/// Starts a cluster with logins, and returns it with the flags of its admin.
async fn with_logins(spec: SimSpec) -> (TestEnv, String) {
    let cql = CqlSpec { login: Some(("anna".into(), "made-up-1".into())), ..CqlSpec::default() };
    let env = TestEnv::from_spec(SimSpec { cql: Some(cql), ..spec }).await;
    let file = env.home.path().join("password");
    fs::write(&file, "made-up-1").unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
    (env, format!("--cql-username anna --cql-password-file {}", file.display()))
}

/// Returns the flags that put these spares into `dc2`.
fn new_hosts(env: &TestEnv, spares: &[usize]) -> String {
    let file = env.home.path().join("hosts");
    let lines = spares.iter().map(|node| format!("{} dc=dc2 rack=a\n", env.sim.address(*node)));
    fs::write(&file, String::from_iter(lines)).unwrap();
    format!("--new-hosts {} --clients-are-local --whole", file.display())
}

fn set_factors(env: &TestEnv, keyspace: &str, factors: &[(&str, usize)]) {
    env.sim.set_keyspace(KeyspaceSpec::network_topology(keyspace, factors));
}

#[track_caller]
fn assert_factors(env: &TestEnv, keyspace: &str, factors: &[(&str, usize)]) {
    let expected = KeyspaceSpec::network_topology(keyspace, factors).replication;
    assert_eq!(env.sim.replication(keyspace), expected);
}

/// Runs a job, and calls `meanwhile` during its first call of a nodetool command.
async fn interfere(env: &TestEnv, line: &str, call: &str, meanwhile: impl FnOnce()) -> CliOutput {
    env.sim.hold(call);
    let mut job = std::pin::pin!(env.spawn_line(line).finish());
    tokio::select! {
        () = env.wait_until(|sim| sim.held_calls() > 0) => meanwhile(),
        output = &mut job => panic!("{}{}", output.out, output.err),
    }
    env.sim.release_all();
    job.await
}

/// Moves a cluster with logins from 2 to 4 tokens, while one rebuild fails.
/// A node that is restarted with another `num_tokens` fails: "Cannot change the number of tokens".
/// The manual's test moves a cluster of 4.1, and `lifecycle_kills` one of 5.0.
#[tokio::test]
#[ignore = "slow"]
async fn num_tokens_changes_in_a_live_cluster() {
    let (env, login) = with_logins(spec(V3_11_17, 1, 2, 2)).await;
    let new = [2, 3];
    let hosts = new_hosts(&env, &new);
    let line = format!("move-dc --from dc1 {hosts} {login} --num-tokens 4 --quiet-time 1ms --wipe");
    let paused = interfere(&env, &line, "rebuild", || {
        assert!(new.iter().all(|node| !env.sim.serves_clients(*node)));
        env.sim.fail_streams(2);
    });
    paused.await.code(4).assert_stdout("resuming it").assert_stdout("dc2 is ready");
    assert!(env.sim.can_log_in("anna", "made-up-1"));
    assert_factors(&env, "shop", &[("dc1", 2), ("dc2", 2)]);
    env.sim.write_rows_in("dc1");
    env.expect_cli(CONFIRM, 0, "left the ring").await;
    assert_factors(&env, "shop", &[("dc2", 2)]);
    assert_factors(&env, "system_auth", &[("dc2", 1)]);
    assert!(env.sim.can_log_in("anna", "made-up-1"));
    for node in new {
        assert_eq!(env.sim.tokens(node).len(), 4);
        assert_eq!(env.written_seeds(node), env.sim.address(2));
        assert!(!env.conf_text(node, "cassandra-env.sh").contains("reset_bootstrap_progress"));
    }
    env.shutdown_with_ring(&new).await;
}

#[tokio::test]
async fn refusals_come_before_any_machine() {
    let env = TestEnv::from_spec(spec(V5_0_4, 1, 2, 1)).await;
    let provider = TestProvider::start(&env).await;
    env.sim.set_keyspace(KeyspaceSpec::simple("Old", 1));
    let flags = provider.flags();
    let mut flags = [split_args(&flags), vec!["--new-machines", "1 dc=dc2"]].concat();
    env.run_job("add-dc", &flags).await.code(2).assert_stderr("add --clients-are-local");
    flags.push("--clients-are-local");
    let output = env.run_job("add-dc", &flags).await.code(1).assert_stdout("--replication shop=1");
    output.assert_stdout(
        "ALTER KEYSPACE \"Old\" WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': '1'}",
    );
    assert_eq!((provider.machines(), env.sim.cql_statements()), (vec![], vec![]));
    env.shutdown_with_ring(&[0, 1]).await;
}

/// CASSANDRA-7069 forbids two joins at once, and 4.0 refuses an ALTER that names a data center
/// without nodes. The simulator enforces both.
#[tokio::test]
#[ignore = "slow"]
async fn nodes_join_in_turn_before_the_alter() {
    let env = TestEnv::from_spec(spec(V4_0_17, 1, 2, 2)).await;
    set_factors(&env, "local", &[("dc1", 2)]);
    let line = format!("add-dc {} --replication local=0 --keep-seeds", new_hosts(&env, &[2, 3]));
    let create_keyspace = || {
        set_factors(&env, "late", &[("dc1", 2)]);
        env.sim.write_rows_in("dc1");
    };
    interfere(&env, &line, "rebuild", create_keyspace).await.code(0);
    assert_factors(&env, "late", &[("dc1", 2), ("dc2", 2)]);
    assert_factors(&env, "local", &[("dc1", 2)]);
    for node in 0..4 {
        let calls = env.sim.nodetool_arguments(node).into_iter().map(|words| words.join(" "));
        assert_eq!(
            calls
                .filter(|call| call.contains("repair -full -st") && call.ends_with(" shop"))
                .count(),
            1
        );
    }
    env.shutdown_with_ring(&[0, 1, 2, 3]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn restart_and_skip_leave_the_data_center_closed() {
    let env = TestEnv::from_spec(spec(V5_0_4, 1, 2, 2)).await;
    let line = format!("add-dc {} --strategy one --num-tokens 2", new_hosts(&env, &[2, 3]));
    interfere(&env, &line, "rebuild", || env.sim.kill(2)).await.code(1);
    env.sim.start_node(2);
    env.wait_until(|sim| sim.is_live(2)).await;
    env.expect_cli("skip last @2", 0, "").await;
    env.expect_cli("continue last", 1, "quorate add-dc --finish dc2").await;
    assert!(!env.sim.serves_clients(2) && !env.sim.serves_clients(3));
    env.expect_cli("cancel last", 0, "").await;
    let finish = "add-dc --finish dc2 --clients-are-local --segments 1 --keep-seeds";
    env.expect_line(finish, 0, "accepts clients").await;
    assert!(env.sim.serves_clients(2) && env.sim.serves_clients(3));
    assert_eq!([env.sim.missing_rows(), env.sim.served_without_rows()].concat(), [""; 0]);
    assert_eq!(env.sim.quorum_losses().len(), 1, "only the test's own kill");
    env.shutdown().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn remove_dc_undoes_an_unfinished_addition() {
    let env = TestEnv::from_spec(spec(V4_1_9, 1, 1, 1)).await;
    let line = format!("add-dc {}", new_hosts(&env, &[1]));
    let create_keyspace = || set_factors(&env, "wide", &[("dc1", 2)]);
    interfere(&env, &line, "start", create_keyspace).await.code(1).assert_stdout("wide needs 2");
    env.expect_cli("cancel last", 0, "").await;
    env.expect_line("remove-dc --from dc2 --yes-through drop-replicas", 0, "closed already").await;
    env.shutdown_with_ring(&[0]).await;
}

/// Cassandra refuses a decommission below the stock factor 3 of `system_distributed`.
#[tokio::test]
async fn system_distributed_does_not_block_the_removal() {
    let env = TestEnv::from_spec(spec(V4_1_9, 2, 1, 0)).await;
    env.sim.set_clients(0, 1);
    env.expect_line(REMOVE, 1, "clients are connected: ").await;
    assert!(env.sim.serves_clients(0));
    env.sim.write_rows_in("dc1");
    env.expect_cli("set last allow-clients=idle", 0, "").await;
    env.expect_cli(RETRY, 1, "clients have sent requests").await;
    env.sim.set_clients(0, 0);
    env.expect_cli(RETRY, 4, "--yes-through drop-replicas").await;
    assert!(!env.sim.serves_clients(0) && env.conf_text(0, "cassandra.yaml").contains(CLOSED));
    env.expect_cli(CONFIRM, 0, "left the ring").await;
    assert_factors(&env, "shop", &[("dc2", 1)]);
    env.shutdown_with_ring(&[1]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn removal_notices_late_keyspaces_and_open_ports() {
    let env = TestEnv::from_spec(spec(V5_0_4, 2, 1, 0)).await;
    let job = env.expect_line(REMOVE, 4, "--yes-through drop-replicas").await.job_id();
    set_factors(&env, "late", &[("dc1", 1)]);
    env.expect_cli(CONFIRM, 1, "late has no replica outside dc1").await;
    set_factors(&env, "late", &[("dc1", 1), ("dc2", 1)]);
    env.expect_cli(RETRY, 1, "late was created or altered after the repair began").await;
    env.expect_line("repair --keyspace-name late --whole", 0, "").await;
    set_factors(&env, "late", &[("dc2", 1)]);
    env.expect_line("run --strategy all -- nodetool enablebinary", 0, "").await;
    env.expect_cli(&RETRY.replace("last", &job), 1, "@0 accepts clients again").await;
    assert_factors(&env, "shop", &[("dc1", 1), ("dc2", 1)]);
    env.shutdown_with_ring(&[0, 1]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn skipped_close_keeps_the_replicas() {
    let env = TestEnv::from_spec(spec(V5_0_4, 2, 1, 0)).await;
    env.sim.set_clients(0, 1);
    env.expect_line(REMOVE, 1, "clients are connected: ").await;
    env.expect_cli("skip last @0", 0, "").await;
    env.expect_cli(CONFIRM, 1, "a node of the ring was skipped").await;
    assert_factors(&env, "shop", &[("dc1", 1), ("dc2", 1)]);
    env.shutdown_with_ring(&[0, 1]).await;
}
