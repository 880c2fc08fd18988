//! Nodes that join or replace others, and starts that Cassandra refuses.
use std::fs;

use quorate_sim::SimRelease::{V3_11_17, V4_1_9, V5_0_4};
use quorate_sim::{KeyspaceSpec, RingState, Sim, SimSpec};

use crate::ring_helpers::{
    assert_start_fails, assert_unharmed, cluster, crash, expect, start, until,
};
use crate::ssh::fast;

fn edit_yaml(sim: &Sim, node: usize, old: &str, new: &str) {
    let yaml = sim.disk(node).yaml();
    fs::write(&yaml, fs::read_to_string(&yaml).unwrap().replace(old, new)).unwrap();
}

fn add_seed(sim: &Sim, node: usize, seed: usize) {
    edit_yaml(sim, node, "seeds: \"", &format!("seeds: \"{}:7000, ", sim.address(seed)));
}

fn set_flag(sim: &Sim, node: usize, flag: &str, dead: usize) {
    let line = format!("JVM_OPTS=\"$JVM_OPTS -Dcassandra.{flag}={}\" # note\n", sim.address(dead));
    fs::write(sim.disk(node).conf().join("cassandra-env.sh"), line).unwrap();
}

async fn stalled_join(sim: &Sim) {
    sim.stall_streams(4);
    sim.start_join(4, "dc1", "rack1");
    until(sim, |sim| sim.is_stalled(4)).await;
}

#[tokio::test]
async fn join_streams_rows_and_cleanup_drops_them() {
    let sim = cluster(V4_1_9).await;
    let probe = format!("nc -z -v -w 3 {} 7000", sim.address(4));
    expect(&sim, 0, &probe, 1, "Connection refused").await;
    stalled_join(&sim).await;
    expect(&sim, 0, &probe, 0, "succeeded").await;
    expect(&sim, 4, "ss -ltn", 0, &format!("{}:7000", sim.address(4))).await;
    expect(&sim, 0, "nodetool status", 0, &format!("UJ  {}", sim.address(4))).await;
    expect(&sim, 4, "nodetool netstats", 0, "Mode: JOINING\nBootstrap ").await;
    expect(&sim, 4, "nodetool netstats", 0, "bytes total (50.00%)").await;
    assert!(!sim.serves_clients(4));
    sim.configure_spare(5, "dc1", "rack1");
    assert_start_fails(&sim, 5, "Other bootstrapping/leaving/moving nodes detected").await;
    sim.resume_streams(4);
    until(&sim, |sim| sim.serves_clients(4)).await;
    assert!(!sim.surplus_rows().is_empty());
    for node in 0..4 {
        expect(&sim, node, "nodetool cleanup -j 2", 0, "").await;
    }
    let host_id = sim.host_id(4);
    sim.kill(4);
    start(&sim, 4).await;
    assert_eq!((sim.surplus_rows(), sim.ring().len(), sim.host_id(4)), (vec![], 5, host_id));

    // The rows come back, and node 0 compacts its index too late.
    sim.add_index("shop", "orders", "by_name");
    expect(&sim, 0, "nodetool tablestats", 0, "\t\tTable (index): orders.by_name\n").await;
    for node in 1..4 {
        expect(&sim, node, "nodetool compact shop orders.by_name", 0, "").await;
    }
    expect(&sim, 4, "nodetool decommission", 0, "").await;
    expect(&sim, 0, "nodetool compact shop orders.by_name", 0, "").await;
    assert_eq!(sim.nodes_with_unindexed_rows("shop"), [0]);
    assert_unharmed(&sim);
}

#[tokio::test]
async fn node_that_skips_bootstrap_joins_empty() {
    let sim = cluster(V5_0_4).await;
    sim.configure_spare(4, "dc1", "rack1");
    add_seed(&sim, 4, 4);
    sim.configure_spare(5, "dc1", "rack9");
    edit_yaml(&sim, 5, "num_tokens: 4", "num_tokens: 3\nauto_bootstrap: false");
    for node in [4, 5] {
        start(&sim, node).await;
        assert!(sim.missing_rows().iter().any(|line| line.starts_with(&sim.address(node))));
    }
    assert_eq!((sim.tokens(5).len(), sim.location(5).1), (3, "rack9".into()));
}

#[tokio::test]
async fn stock_installation_forms_its_own_cluster() {
    let spec =
        SimSpec { data_directories: 1, spares: 1, spares_installed: false, ..SimSpec::default() };
    let sim = Sim::start(fast(spec)).await.unwrap();
    assert_start_fails(&sim, 3, "NoClassDefFoundError").await;
    let install = format!("VERSION=5.0.4 sh {}", sim.install_script().unwrap().display());
    expect(&sim, 3, &install, 0, "").await;
    start(&sim, 3).await;
    expect(&sim, 3, "nodetool status", 0, "Datacenter: datacenter1").await;
    assert_eq!(sim.observed_up(0, 3), None);
    sim.kill(3);
    sim.configure_spare(3, "dc1", "rack1");
    assert_start_fails(&sim, 3, "differs from previous data center").await;
}

#[tokio::test]
async fn wrong_settings_refuse_the_start() {
    let sim = cluster(V4_1_9).await;
    let (own, other) = (sim.address(4), sim.address(0));
    for (node, old, new, reason) in [
        (4, "Test Cluster", "other", "Unable to gossip with any peers"),
        (4, &own, &other, "Unable to bind to address"),
        (1, "num_tokens: 4", "num_tokens: 8", "Cannot change the number of tokens from 4 to 8"),
        (1, "Test Cluster", "other", "Saved cluster name Test Cluster != configured name other"),
    ] {
        sim.configure_spare(4, "dc1", "rack1");
        sim.kill(node);
        edit_yaml(&sim, node, old, new);
        assert_start_fails(&sim, node, reason).await;
    }
    assert_start_fails(&sim, 4, "Necessary replicas for strict consistency").await;
    until(&sim, |sim| sim.ring_state(4) == RingState::Outside).await;
}

#[tokio::test]
async fn failed_bootstrap_can_be_resumed() {
    let sim = cluster(V5_0_4).await;
    stalled_join(&sim).await;
    expect(&sim, 4, "nodetool netstats", 1, "Server is not initialized yet").await;
    sim.fail_streams(4);
    sim.resume_streams(4);
    expect(&sim, 4, "nodetool netstats", 0, "Mode: JOINING_FAILED\nNot sending").await;
    expect(&sim, 4, "nodetool bootstrap resume", 2, "is disabled").await;
    expect(&sim, 4, "nodetool bootstrap resume -f", 0, "Resuming bootstrap").await;
    assert_eq!(sim.ring_state(4), RingState::Normal);
    assert_unharmed(&sim);
}

#[tokio::test]
async fn judge_counts_pending_replicas_and_overlaps() {
    let sim = cluster(V4_1_9).await;
    stalled_join(&sim).await;
    sim.start_decommission(3);
    assert_eq!((sim.overlapping_changes().len(), sim.quorum_losses().len()), (1, 0));

    let sim = cluster(V4_1_9).await;
    stalled_join(&sim).await;
    sim.kill(1);
    assert!(sim.quorum_losses().is_empty());
    sim.kill(4);
    assert!(sim.quorum_losses()[0].contains("where 3 are needed"));
}

#[tokio::test]
async fn replacement_takes_tokens_of_dead_node() {
    let sim = cluster(V5_0_4).await;
    sim.configure_spare(4, "dc1", "rack1");
    set_flag(&sim, 4, "replace_address", 5);
    assert_start_fails(&sim, 4, "doesn't exist in gossip").await;
    set_flag(&sim, 4, "replace_address", 3);
    assert_start_fails(&sim, 4, "Cannot replace a live node").await;
    crash(&sim, 3).await;
    start(&sim, 4).await;
    assert_eq!((sim.ring(), sim.tokens(4)), (vec![0, 1, 2, 4], sim.tokens(3)));
    assert_ne!(sim.host_id(4), sim.host_id(3));
    sim.kill(4);
    assert_start_fails(&sim, 4, "already bootstrapped").await;
    set_flag(&sim, 4, "replace_address_first_boot", 3);
    start(&sim, 4).await;
    assert_unharmed(&sim);
}

#[tokio::test]
async fn same_address_replacement_needs_repair() {
    let sim = cluster(V4_1_9).await;
    sim.wipe(3);
    assert_start_fails(&sim, 3, "already exists, cancelling join").await;
    set_flag(&sim, 3, "replace_address_first_boot", 3);
    assert_start_fails(&sim, 3, "Unable to contact any seeds").await;
    add_seed(&sim, 0, 3);
    expect(&sim, 0, "nodetool getseeds", 0, "does not contain any remote").await;
    expect(&sim, 0, "nodetool reloadseeds", 0, &format!("IP: /{}:7000\n", sim.address(3))).await;
    sim.stall_streams(3);
    sim.start_node(3);
    until(&sim, |sim| sim.is_stalled(3)).await;
    expect(&sim, 0, "nodetool status", 0, &format!("DN  {}", sim.address(3))).await;
    sim.resume_streams(3);
    until(&sim, |sim| sim.serves_clients(3)).await;
    assert_eq!(sim.host_id(3), sim.nodes()[3].host_id);
    expect(&sim, 3, "nodetool repair -full -pr shop", 0, "").await;
    assert!(!sim.missing_rows().is_empty());
    expect(&sim, 3, "nodetool repair -full shop", 0, "").await;
    assert_unharmed(&sim);
}

#[tokio::test]
async fn self_seeded_replacement_joins_empty_on_3_11() {
    let (old, new) = (cluster(V3_11_17).await, cluster(V4_1_9).await);
    for sim in [&old, &new] {
        crash(sim, 3).await;
        sim.configure_spare(4, "dc1", "rack1");
        add_seed(sim, 4, 4);
        set_flag(sim, 4, "replace_address_first_boot", 3);
    }
    assert_start_fails(&new, 4, "Replacing a node without bootstrapping").await;
    start(&old, 4).await;
    assert!(old.ring().len() == 5 && !old.missing_rows().is_empty());
}

#[tokio::test]
async fn restarted_join_skips_finished_ranges_unless_reset() {
    for (version, resets) in [(V4_1_9, false), (V4_1_9, true), (V5_0_4, false)] {
        let sim = cluster(version).await;
        stalled_join(&sim).await;
        crash(&sim, 4).await;
        sim.write_rows();
        sim.resume_streams(4);
        if version == V5_0_4 {
            assert_start_fails(&sim, 4, "Discovered existing bootstrap data").await;
            continue;
        }
        let line = format!("JVM_OPTS=-Dcassandra.reset_bootstrap_progress={resets}\n");
        fs::write(sim.disk(4).conf().join("cassandra-env.sh"), line).unwrap();
        start(&sim, 4).await;
        assert_eq!(sim.missing_rows().is_empty(), resets);
    }
}

#[tokio::test]
async fn first_start_and_restart_log_their_completion() {
    let sim = cluster(V5_0_4).await;
    crash(&sim, 1).await;
    start(&sim, 1).await;
    let log = std::fs::read_to_string(sim.disk(1).log()).unwrap();
    assert_eq!(log.matches("Startup complete").count(), 2, "{log}");
    sim.stop().await.unwrap();
}

#[tokio::test]
async fn replacement_awaits_schema_of_other_dead_nodes() {
    let sim = cluster(V5_0_4).await;
    crash(&sim, 2).await;
    crash(&sim, 3).await;
    sim.set_keyspace(KeyspaceSpec::simple("system_traces", 3));
    sim.configure_spare(4, "dc1", "rack1");
    set_flag(&sim, 4, "replace_address", 3);
    assert_start_fails(&sim, 4, "Could not achieve schema readiness").await;
    let skip = format!("-Dcassandra.skip_schema_check_for_endpoints={}\n", sim.address(2));
    fs::write(sim.disk(4).conf().join("jvm-server.options"), skip).unwrap();
    start(&sim, 4).await;
    assert_eq!(sim.ring(), [0, 1, 2, 4]);
}
