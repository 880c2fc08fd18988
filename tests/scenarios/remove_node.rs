//! `remove-node`.
use crate::kills::run_with_kills;
use crate::test_env::TestEnv;
use quorate_sim::{
    RingState,
    SimRelease::{V3_11_17, V4_1_9, V5_0_4},
};
use std::fs;

const REMOVE: &str = "remove-node --node @3 --yes-through remove";

/// Cassandra completes a removal whose streams fail, so only the repair restores the rows.
#[tokio::test]
async fn removes_and_repairs_despite_kills() {
    let env = TestEnv::one_rack(V5_0_4, 4).await;
    env.write_seeds("@3");
    env.sim.power_off(3).await;
    env.kill_node(3).await;
    env.sim.fail_streams(3);
    let flags = ["--node", &env.sim.host_id(3), "--yes-through", "remove"];
    run_with_kills(&env, "remove-node", &flags).await;
    assert_eq!(env.nodetool_counts("removenode").iter().sum::<usize>(), 1);
    assert_eq!(env.written_seeds(1), env.sim.address(0));
    assert!(env.sim.unrepaired("shop").is_empty() && env.sim.repair_overlaps().is_empty());
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refuses_live_and_hibernating_node() {
    let env = TestEnv::one_rack(V4_1_9, 4).await;
    env.expect_line(REMOVE, 3, "@3 is up: use `quorate shrink --seed-host ").await;
    // A replacement at the same address starts only if its peers have loaded it as a seed.
    env.expect_line("seeds --seed @0 --seed @3", 0, "2 stages done").await;
    env.write_seeds("@0");
    env.sim.wipe(3);
    env.kill_node(3).await;
    let flag = env.with_addresses("-Dcassandra.replace_address_first_boot=@3\n");
    fs::write(env.sim.disk(3).yaml().with_file_name("jvm-server.options"), flag).unwrap();
    env.sim.stall_streams(3);
    env.sim.start_node(3);
    env.wait_until(|sim| sim.is_stalled(3)).await;
    env.expect_line(REMOVE, 1, "@3 is being replaced by a node at the same address").await;
    assert_eq!(env.nodetool_counts("removenode"), [0; 3]);
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stalled_removal_is_followed_and_never_forced() {
    let env = TestEnv::one_rack(V3_11_17, 4).await;
    env.kill_node(3).await;
    env.sim.stall_streams(3);
    let nodetool = env.sim.home(1).with_file_name("bin").join("nodetool");
    let words = ["removenode", &env.sim.host_id(3)];
    let mut by_hand = env.command_as(&nodetool, &words).spawn().unwrap();
    env.wait_until(|sim| sim.is_stalled(3)).await;
    env.expect_line("restart --host @3", 1, "the node is being removed").await;
    let mut job = env.spawn_line(&format!("{REMOVE} --stall-after 1s"));
    job.wait_for_line("stalled at ").await;
    assert_eq!(env.sim.ring_state(3), RingState::Removing(1));
    env.sim.resume_streams(3);
    job.finish().await.code(0);
    assert!(by_hand.wait().await.unwrap().success());
    let calls = (0..3).flat_map(|node| env.sim.calls_of(node, "removenode"));
    assert_eq!(calls.filter(|words| !words.contains(&"status".into())).count(), 1);
    env.shutdown_with_ring(&[0, 1, 2]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_dead_nodes_are_removed_in_turn() {
    let env = TestEnv::one_rack(V4_1_9, 5).await.without_jmx();
    env.kill_node(3).await;
    env.sim.kill(4);
    env.wait_until(|sim| (0..3).all(|node| sim.observed_up(node, 4) == Some(false))).await;
    env.expect_line(REMOVE, 3, "if it is dead: --also-dead @4").await;
    let first = format!("{REMOVE} --also-dead @4 --no-repair");
    env.expect_line(&first, 0, "removed @3; now run `quorate repair --seed-host ").await;
    assert!(env.conf_text(3, "cassandra.yaml").contains("deleted_by_quorate_job"));
    let second = "remove-node --node @4 --keep-seeds --yes-through remove";
    env.expect_line(second, 0, "removed @4").await;
    assert_eq!((env.sim.ring(), env.sim.missing_rows()), (vec![0, 1, 2], vec![]));
    env.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refuses_full_disk() {
    let env = TestEnv::one_rack(V5_0_4, 4).await;
    env.kill_node(3).await;
    env.fill_data_disks();
    env.expect_line(REMOVE, 1, "not enough disk space: 1.0 KiB free").await;
    env.expect_line("remove-node --node @3 --disk-margin 0", 4, "@3 can be removed").await;
    assert_eq!(env.nodetool_counts("cleanup"), [0; 3]);
    assert!(!env.conf_text(3, "cassandra.yaml").contains("deleted_by_quorate_job"));
    assert_eq!(env.nodetool_counts("removenode"), [0; 3]);
    env.shutdown().await;
}
