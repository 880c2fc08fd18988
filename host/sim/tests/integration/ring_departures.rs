//! Nodes that are decommissioned, removed or assassinated.
use std::time::{Duration, UNIX_EPOCH};

use quorate_sim::SimRelease::{V3_11_17, V4_1_9, V5_0_4};
use quorate_sim::{RingState, Sim};

use crate::ring_helpers::{
    assert_start_fails, assert_unharmed, cluster, crash, expect, start, until,
};
use crate::ssh::{connect, run};

/// Runs a command on `node` until the streams of `subject` stall, and then ends its nodetool.
async fn stall(sim: &Sim, node: usize, command: &str, subject: usize) {
    sim.stall_streams(subject);
    let client = connect(sim, node).await.unwrap();
    let _channel = client.start(command).await;
    until(sim, |sim| sim.is_stalled(subject)).await;
    sim.drop_connections(node);
}

#[tokio::test]
async fn decommission_outlives_nodetool_and_is_final() {
    let sim = cluster(V4_1_9).await;
    stall(&sim, 3, "nodetool decommission", 3).await;
    expect(&sim, 3, "nodetool decommission", 1, "still decommissioning").await;
    expect(&sim, 3, "nodetool netstats", 0, "Mode: LEAVING\nUnbootstrap").await;
    expect(&sim, 0, "nodetool cleanup", 2, "Not safe to run cleanup").await;
    expect(&sim, 0, "nodetool decommission -f", 1, "data is currently moving").await;
    sim.resume_streams(3);
    until(&sim, |sim| !sim.serves_clients(3)).await;
    expect(&sim, 3, "nodetool netstats", 0, "Mode: DECOMMISSIONED").await;
    let disable = "systemctl disable --now cassandra; systemctl is-enabled cassandra";
    expect(&sim, 3, disable, 1, "disabled").await;
    assert_start_fails(&sim, 3, "was decommissioned and will not rejoin").await;
    sim.wipe(3);
    start(&sim, 3).await;
    assert_ne!(sim.host_id(3), sim.nodes()[3].host_id);
    assert_unharmed(&sim);
}

#[tokio::test]
async fn failed_or_refused_decommission_can_be_repeated() {
    let sim = cluster(V5_0_4).await;
    sim.fail_streams(3);
    for (node, code, why) in [(3, 2, "Stream failed"), (2, 1, "system_distributed (RF = 3, N = 3)")]
    {
        expect(&sim, node, "nodetool decommission", code, why).await;
        expect(&sim, node, "nodetool netstats", 0, "Mode: DECOMMISSION_FAILED").await;
        expect(&sim, node, "nodetool decommission --force", 0, "").await;
    }
    assert_eq!(sim.ring(), [0, 1]);
    assert_unharmed(&sim);
}

#[tokio::test]
async fn restart_aborts_a_decommission() {
    let sim = cluster(V4_1_9).await;
    stall(&sim, 3, "nodetool decommission", 3).await;
    crash(&sim, 3).await;
    expect(&sim, 0, "nodetool status", 0, "DL  ").await;
    start(&sim, 3).await;
    assert_eq!(sim.ring_state(3), RingState::Normal);
    assert_unharmed(&sim);
}

#[tokio::test]
async fn cleanup_drops_pending_rows_on_3_11() {
    let sim = cluster(V3_11_17).await;
    stall(&sim, 3, "nodetool decommission", 3).await;
    expect(&sim, 0, "nodetool cleanup", 0, "").await;
    sim.resume_streams(3);
    until(&sim, |sim| sim.ring_state(3) == RingState::Left).await;
    assert!(sim.missing_rows()[0].starts_with(&format!("{} lacks", sim.address(0))));
}

#[tokio::test]
async fn removal_restores_replicas_unless_forced() {
    for forced in [false, true] {
        let sim = cluster(V5_0_4).await;
        let remove = format!("nodetool removenode {}", sim.host_id(3));
        expect(&sim, 0, &remove, 2, "is alive and owns this ID").await;
        crash(&sim, 3).await;
        stall(&sim, 0, &remove, 3).await;
        expect(&sim, 0, &remove, 2, "already processing a removal").await;
        expect(&sim, 1, "nodetool removenode status", 0, "No token removals").await;
        match forced {
            true => expect(&sim, 0, "nodetool removenode force", 0, "Removing token (").await,
            false => sim.resume_streams(3),
        }
        until(&sim, |sim| sim.ring_state(3) == RingState::Removed).await;
        expect(&sim, 0, &remove, 2, "Host ID not found").await;
        assert_eq!(sim.missing_rows().is_empty(), !forced);
    }
}

#[tokio::test]
async fn assassination_streams_nothing() {
    let sim = cluster(V4_1_9).await;
    for node in 1..4 {
        let assassinate = format!("nodetool assassinate {}", sim.address(node));
        expect(&sim, 0, &assassinate, 2, "Endpoint still alive").await;
        expect(&sim, node, "systemctl kill --signal=KILL cassandra", 0, "").await;
        expect(&sim, 0, &assassinate, 0, "").await;
        assert!(!sim.missing_rows().is_empty());
        assert_eq!(sim.lost_rows().is_empty(), node < 3);
    }
}

#[tokio::test]
async fn ghost_is_unreachable_until_assassinated() {
    let sim = cluster(V4_1_9).await;
    sim.add_ghost(4, Duration::from_hours(72));
    let expiry = run(&sim, 0, "nodetool gossipinfo | sed -n 's/.*:LEFT,.*,//p'").await.out;
    let expiry = Duration::from_millis(String::from_utf8(expiry).unwrap().trim().parse().unwrap());
    assert!(UNIX_EPOCH.elapsed().unwrap().abs_diff(expiry) < Duration::from_secs(600));
    sim.survive_assassinations(4, 1);
    let command = format!("nodetool assassinate {} && nodetool describecluster", sim.address(4));
    expect(&sim, 0, &command, 0, "Unreachable: 1").await;
    expect(&sim, 0, &command, 0, "Unreachable: 0").await;
}

#[tokio::test]
async fn second_decommission_skips_finished_ranges() {
    let sim = cluster(V5_0_4).await;
    stall(&sim, 3, "nodetool decommission", 3).await;
    crash(&sim, 3).await;
    sim.resume_streams(3);
    start(&sim, 3).await;
    sim.write_rows();
    expect(&sim, 3, "nodetool decommission", 0, "").await;
    assert!(!sim.missing_rows().is_empty());
}
