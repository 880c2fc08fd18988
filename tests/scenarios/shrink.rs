//! `shrink`.
use crate::kills::run_with_kills;
use crate::procedure_helpers::split_args;
use crate::test_env::{TestEnv, files_containing, wait_for_file, write_script};
use quorate_sim::{
    CqlSpec, KeyspaceSpec, ProcessPhase, RingState,
    SimRelease::{V3_11_17, V4_0_17, V4_1_9, V5_0_4},
};

const SHRINK: &str = "shrink --node @3 --yes-through leave";

#[tokio::test]
async fn only_seed_leaves_despite_kills() {
    let env = TestEnv::one_rack(V5_0_4, 4).await;
    let row = env.order_rows()[0][0].clone();
    let flags = env.with_addresses("--node @0 --wipe --yes-through leave");
    let job = run_with_kills(&env, "shrink", &split_args(&flags)).await;
    assert_eq!(env.nodetool_counts("decommission"), [1, 0, 0]);
    assert_eq!(env.nodetool_counts("cleanup"), [0, 1, 1]);
    assert!((1..4).all(|node| env.written_seeds(node) == env.sim.address(1)));
    assert_eq!((env.sim.phase(0), env.sim.is_service_enabled(0)), (ProcessPhase::Down, false));
    let kept = files_containing(env.sim.disk(0).home(), &row);
    assert!(kept[0].to_str().unwrap().contains(&job), "{kept:?}");
    assert_eq!(env.launch_counts(), [0; 3]);
    assert_eq!((env.sim.ring(), env.sim.missing_rows()), (vec![1, 2, 3], vec![]));
    // The former seed is started by accident, and must not join without data.
    env.sim.start_node(0);
    env.wait_until(|sim| sim.serves_clients(0)).await;
    env.shutdown_with_ring(&[0, 1, 2, 3]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refusals_name_keyspace_rack_and_disk() {
    let mut spec = TestEnv::installed_spec(V4_1_9);
    spec.data_centers[0].racks[2].nodes = 2;
    let env = TestEnv::from_spec(spec).await;
    env.run_cli(&["decommission"]).await.code(2).assert_stderr("did you mean `shrink`?");
    let factor = "keyspace shop has replication factor 3 in dc1, but 2 nodes would be left";
    let fix = "`quorate replication set --factor shop=2 --dc dc1 ";
    env.expect_line("shrink --node @2 --node @3", 3, factor).await.assert_stderr(fix);
    env.expect_line("shrink --node @1", 3, "keyspace shop has more replicas than racks").await;
    let asked =
        env.expect_line("shrink --node @3", 4, "if you stop here: The ring is unchanged").await;
    asked.assert_stdout("--yes-through cleanup");
    assert_eq!(env.nodetool_counts("cleanup"), [0; 3]);
    env.fill_data_disks();
    let continued = env.run_cli(&["continue", "last", "--yes-through", "cleanup"]).await;
    continued.code(1).assert_stdout("not enough disk space: 1.0 KiB free");
    env.shutdown_with_ring(&[0, 1, 2, 3]).await;
}

/// Without `--force`, Cassandra refuses: "Not enough live nodes … system_distributed (RF = 3".
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn system_distributed_does_not_block_two_nodes() {
    let mut spec = TestEnv::one_rack_spec(V4_1_9, 3);
    *spec.keyspaces.last_mut().unwrap() = KeyspaceSpec::network_topology("shop", &[("dc1", 2)]);
    let env = TestEnv::from_spec(spec).await;
    let line = "shrink --node @2 --keep-seeds --no-cleanup --yes-through leave";
    env.expect_line(line, 0, "left the ring, confirmed by").await;
    assert!(env.sim.calls_of(2, "decommission")[0].contains(&"--force".into()));
    env.shutdown_with_ring(&[0, 1]).await;
}

/// CASSANDRA-18555: a node stays in the mode `DECOMMISSION_FAILED`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failed_decommission_is_named_and_resumed() {
    let env = TestEnv::one_rack(V5_0_4, 4).await;
    env.sim.fail_streams(3);
    let line = format!("{SHRINK} --keep-seeds");
    let failed = env.expect_line(&line, 1, "did not finish (mode DECOMMISSION_FAILED)").await;
    failed.assert_stdout("To undo it while the node is UL, restart its Cassandra");
    assert!(env.sim.serves_clients(3));
    env.run_cli(&["continue", "last", "--retry-failed"]).await.code(0);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

/// cass-operator issue 261: a node counted as decommissioned while it was still streaming.
/// CASSANDRA-16290: the second decommission skips the ranges that the first has sent.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_killed_while_streaming_has_not_left() {
    let mut spec = TestEnv::one_rack_spec(V4_1_9, 4);
    spec.cql = Some(CqlSpec::default());
    let env = TestEnv::from_spec(spec).await;
    let rows = env.order_rows();
    env.sim.stall_streams(2);
    let job = env.spawn_line("shrink --node @2 --wipe --yes-through leave");
    env.wait_until(|sim| sim.is_stalled(2)).await;
    env.sim.kill(2);
    let failed = job.finish().await.code(1);
    let job = failed.job_id();
    failed.assert_stdout("Cassandra stopped before the decommission finished");
    assert!(env.order_rows() == rows && env.sim.is_service_enabled(2));
    env.sim.resume_streams(2);
    env.wait_until(|sim| [0, 1, 3].map(|node| sim.observed_up(node, 2)) == [Some(false); 3]).await;
    env.expect_line("restart --host @2", 0, "1 node done").await;
    env.sim.write_rows();
    let retry = env.run_cli(&["continue", &job, "--retry-failed"]).await.code(0);
    env.shutdown_with_ring(&[0, 1, 3]).await;
    retry.assert_stdout("cleared system.transferred_ranges");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn decommission_aborted_by_hand_needs_cql() {
    let mut spec = TestEnv::one_rack_spec(V3_11_17, 4);
    spec.cql = Some(CqlSpec::default());
    let env = TestEnv::from_spec(spec).await;
    env.sim.stall_streams(3);
    env.sim.start_decommission(3);
    env.wait_until(|sim| sim.is_stalled(3)).await;
    env.kill_node(3).await;
    env.sim.resume_streams(3);
    env.sim.start_node(3);
    env.wait_until(|sim| sim.serves_clients(3) && sim.observed_up(0, 3) == Some(true)).await;
    env.sim.write_rows();
    let line = format!("{SHRINK} --keep-seeds --no-cleanup --disk-margin 0 --via nodetool");
    let refused = env.spawn_line(&line).finish().await;
    assert_eq!([env.sim.missing_rows(), env.sim.lost_rows()].concat(), [""; 0]);
    refused.code(1).assert_stdout("Run `TRUNCATE system.transferred_ranges` in cqlsh");
    assert_eq!(env.sim.ring_state(3), RingState::Normal);
    let (config, seed) = (env.sim.ssh_config().display().to_string(), env.sim.address(0));
    let truncate = "TRUNCATE system.transferred_ranges";
    env.run_cli(&["cql", "-F", &config, "--seed-host", &seed, truncate]).await.code(0);
    env.expect_line(&line, 0, "left the ring").await;
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

/// k8ssandra issue 446: a decommission on 4.0 hung, and nothing said so.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hanging_decommission_shows_progress_and_stall() {
    let env = TestEnv::one_rack(V4_0_17, 4).await;
    env.sim.stall_streams(3);
    let notified = env.home.path().join("notified");
    let script = format!("! grep -q 'is blocked: stalled at ' || touch '{}'", notified.display());
    let notify = write_script(&env.home.path().join("notify"), &script);
    let line = format!(
        "{SHRINK} --keep-seeds --no-cleanup --stall-after 1s --output json --notify {notify}"
    );
    let mut job = env.spawn_line(&line);
    job.wait_for_line_with_all(&["streamed ", "iB of "]).await;
    job.wait_for_line_with_all(&["stalled at ", "no byte was streamed for over 1"]).await;
    wait_for_file(&notified).await;
    assert!(env.sim.serves_clients(3));
    env.sim.resume_streams(3);
    job.finish().await.code(0);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

/// scylla-operator issue 1189: the next change began before a decommission had ended.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn running_decommission_must_finish_first() {
    let mut spec = TestEnv::one_rack_spec(V3_11_17, 5);
    spec.spares = 1;
    let env = TestEnv::from_spec(spec).await;
    env.sim.stall_streams(4);
    env.sim.start_decommission(4);
    env.wait_until(|sim| sim.is_stalled(4)).await;
    for line in [SHRINK, "grow --new-host @5"] {
        env.expect_line(line, 3, "@4 is leaving: that topology change must finish first").await;
    }
    let mut job = env.spawn_line(&format!("{SHRINK} --node @4 --output json"));
    job.wait_for_line("streamed ").await;
    assert_eq!(env.sim.ring_state(3), RingState::Normal);
    env.sim.resume_streams(4);
    job.finish().await.code(0);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}
