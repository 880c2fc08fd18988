//! Tests of the liveness monitor's signals. They hold nodes and save rounds, but never permit a
//! start.

use crate::world::{NodeBehaviour, World, meshed_cluster, racked_cluster};
use quorate_ring::NodeId;
use quorate_schedule::{
    Gate, GateFailure, Gauge, HoldReason, JobEnd, JobEvent, MonitorRequest, Policy, Suspicion,
};

const HOUR: u64 = 3_600_000;
const FIRST: NodeId = NodeId(0);
const SECOND: NodeId = NodeId(1);
const THIRD: NodeId = NodeId(2);

fn with_monitor(mut world: World) -> World {
    world.monitor = Some(MonitorRequest::default());
    world
}

/// Three nodes that share every range, the first of which has just been found healthy.
fn healthy(policy: Policy) -> World {
    healthy_among("dc1 r1 3", policy)
}

fn healthy_among(layout: &str, policy: Policy) -> World {
    let mut world = with_monitor(World::new(meshed_cluster(layout), policy));
    world.begin(None);
    while world.job().nodes()[&FIRST].healthy_at.is_none() {
        world.advance(100);
    }
    world
}

fn gated(gate: &str) -> Policy {
    Policy { gates: [gate.parse().unwrap()].into(), ..Policy::default() }
}

fn hold_text(world: &World, node: NodeId) -> String {
    world.scheduler.holds()[&node].text(world.job().topology())
}

#[test]
fn monitor_confirms_node_after_one_round() {
    let mut world = healthy(gated("new-process"));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    for node in 0..2 {
        let healthy_at = world.job().nodes()[&NodeId(node)].healthy_at.unwrap();
        assert_eq!(world.started_at(node + 1), Some(healthy_at + 5_000));
    }
    // One round precedes the first start, and one the end.
    assert_eq!(world.rounds, 5);
}

#[test]
fn long_stable_time_gets_a_final_round() {
    let policy = Policy { stable_ms: 120_000, ..Policy::default() };
    let mut world = healthy(policy.clone());
    world.advance(120_000);
    assert_eq!((world.rounds, world.start_order()), (3, vec![0, 1]));
    let mut world = healthy(policy);
    world.down_for_one_observer.insert(THIRD);
    world.advance(HOUR);
    assert_eq!(world.started_at(1), None);
}

#[test]
fn closed_connection_holds_neighbours_during_gossip_lag() {
    let mut world = healthy(Policy::default());
    world.closed.insert(THIRD);
    world.handle(JobEvent::Tick);
    world.advance(59_000);
    assert_eq!(world.start_order(), [0]);
    assert!(hold_text(&world, SECOND).ends_with("lost its CQL connection"));
    assert_eq!(world.scheduler.holds()[&THIRD], HoldReason::Suspected(Suspicion::Closed));
    world.advance(5_000);
    assert_eq!(world.start_order(), [0, 1]);
}

#[test]
fn failing_rounds_replace_a_reason_that_only_they_could_clear() {
    let mut world = healthy_among("dc1 r1 4", Policy::default());
    world.closed.insert(NodeId(3));
    world.advance(10_000);
    world.rounds_fail = true;
    world.advance(HOUR);
    let explained = world.job().clone().explain(world.now);
    for node in [SECOND, THIRD] {
        assert_eq!(hold_text(&world, node), "cannot poll the cluster: nobody answers");
        assert!(matches!(explained[&node], HoldReason::RoundFailed(_)), "{explained:?}");
    }
}

#[test]
fn reopened_port_permits_nothing_without_round() {
    let mut world = healthy(Policy::default());
    world.closed.insert(THIRD);
    world.advance(10_000);
    world.closed.clear();
    world.down_for_one_observer.insert(THIRD);
    world.handle(JobEvent::Tick);
    world.advance(HOUR);
    assert_eq!(world.start_order(), [0]);
}

#[test]
fn node_dying_within_stable_time_is_not_confirmed() {
    let mut world = healthy(Policy { stable_ms: 61_000, ..Policy::default() });
    world.advance(60_000);
    world.closed.insert(FIRST);
    world.handle(JobEvent::Tick);
    let suspected = Some(GateFailure::Suspected(Suspicion::Closed));
    assert_eq!(world.job().nodes()[&FIRST].gate, suspected);
    world.advance(30_000);
    assert_eq!((&world.job().nodes()[&FIRST].gate, world.start_order()), (&suspected, vec![0]));
}

#[test]
fn false_event_holds_until_next_round() {
    let mut world = healthy(Policy::default());
    world.advance(4_800);
    world.round_duration_ms = 3_000;
    world.liveness.record_down_event(THIRD, world.now);
    world.advance(2_000);
    assert!(hold_text(&world, SECOND).ends_with("was reported down by a CQL event"));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn lost_events_invalidate_the_round() {
    let mut world = healthy(Policy { node_done_pause_ms: 100, ..Policy::default() });
    while world.confirmed_at(0).is_none() {
        world.advance(10);
    }
    world.liveness.record_lost_events(THIRD, "n3", world.now);
    world.advance(150);
    assert!(hold_text(&world, SECOND).ends_with("n3 stopped sending CQL events"));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn without_most_subscriptions_only_a_round_confirms() {
    let mut world = healthy(Policy::default());
    world.liveness.record_subscription(THIRD, None);
    world.round_duration_ms = 9_000;
    world.advance(8_000);
    assert_eq!(world.confirmed_at(0), None);
}

#[test]
fn stalled_heartbeat_holds_and_prevents_confirmation() {
    let mut world = healthy(Policy::default());
    for ago in [10_000, 0] {
        world.liveness.record_heartbeat(THIRD, (1, 7), world.now - ago);
    }
    world.advance(30_000);
    assert!(hold_text(&world, SECOND).ends_with("stalled gossip heartbeat"));
    world.liveness.record_heartbeat(THIRD, (1, 8), world.now);
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));

    let mut world = healthy(Policy::default());
    for ago in [3_000, 0] {
        world.liveness.record_heartbeat(FIRST, (1, 7), world.now - ago);
    }
    world.round_duration_ms = 9_000;
    world.advance(8_000);
    assert_eq!(world.confirmed_at(0), None);
}

#[test]
fn large_cluster_limits_reporters_and_connections() {
    let cluster = racked_cluster("dc1 r1 100, dc1 r2 100, dc1 r3 100");
    let policy = Policy { max_concurrency: Some(1), ..Policy::default() };
    let mut world = with_monitor(World::new(cluster, policy));
    world.run(500);
    let MonitorRequest { connections, reporters, .. } = world.monitor.unwrap();
    assert!(
        reporters
            .is_subset(&world.scheduler.begin_round(world.now).observers.into_iter().collect())
    );
    assert!(
        reporters.len() == 3 && (200..=204).contains(&connections.len()),
        "{}",
        connections.len()
    );
}

#[test]
fn rising_gauge_keeps_node_out() {
    let mut world = healthy(gated("pending-compactions<20"));
    for value in [Ok(20), Err("no answer".into())] {
        world.gauges.insert((FIRST, Gauge::Compactions), value);
        world.advance(60_000);
        assert_eq!(
            world.job().nodes()[&FIRST].gate.as_ref().unwrap().kind(),
            "pending-compactions"
        );
    }
    world.gauges.insert((FIRST, Gauge::Compactions), Ok(19));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn only_neighbours_work_holds_a_start() {
    for name in ["hints<1", "no-repair", "no-streams"] {
        let policy = Policy { dc_parallel: true, ..gated(name) };
        let (gauge, _) = policy.gauge_limits().next().unwrap();
        let mut world = World::new(meshed_cluster("dc1 r1 3, dc2 r1 3"), policy);
        world.gauges.insert((THIRD, gauge), Ok(1));
        world.run(HOUR);
        assert_eq!(world.start_order(), [3, 4, 5]);
        assert!(hold_text(&world, FIRST).contains(name));
        assert_eq!(world.scheduler.clone().begin_round(world.now).gauges, [(THIRD, gauge)].into());
        assert_eq!(world.job().clone().explain(world.now)[&SECOND].kind(), "busy");
        world.gauges.clear();
        assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    }
}

#[test]
fn disabled_gate_holds_nothing() {
    let policy = Policy { disabled_gates: [Gate::SeesOthers].into(), ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 3"), policy);
    world.set_behaviour(0, NodeBehaviour { sees_after_ms: u64::MAX, ..NodeBehaviour::default() });
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
}

#[test]
fn gates_round_trip_and_reject_bad_limits() {
    for gate in Gate::OPTIONAL {
        assert_eq!(gate.to_string().parse(), Ok(gate));
    }
    assert_eq!("latency<2s".parse(), Ok(Gate::Below(Gauge::Latency, 2_000)));
    assert_eq!("latency<1.5s".parse(), Ok(Gate::Below(Gauge::Latency, 1_500)));
    for text in ["latency<0ms", "latency<5", "hints", "hints<-1", "hints<0", "no-repair<2", "up<1"]
    {
        assert!(text.parse::<Gate>().is_err(), "{text}");
    }
}

#[test]
fn frozen_node_is_unconfirmed_and_overdue_neighbour_holds() {
    let mut world = healthy(Policy::default());
    world.advance(4_500);
    world.frozen.insert(FIRST);
    world.round_duration_ms = 9_000;
    world.advance(5_000);
    assert_eq!(world.confirmed_at(0), None);

    let mut world = healthy(Policy::default());
    world.frozen.insert(THIRD);
    world.liveness.record_overdue(THIRD);
    world.advance(10_000);
    assert!(hold_text(&world, SECOND).ends_with("is not responding on its CQL port"));
}

#[test]
fn alarms_do_not_restart_stable_time() {
    let mut world = healthy(Policy { stable_ms: 120_000, ..Policy::default() });
    for _ in 0..4 {
        world.liveness.alarm("a keyspace changed".into(), world.now);
        world.handle(JobEvent::Tick);
        world.advance(31_000);
    }
    assert!(world.confirmed_at(0).is_some());
}

#[test]
fn slow_gauge_does_not_hold_for_ever() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), gated("no-repair"));
    world.slow.insert(THIRD);
    world.majority_after_ms = Some(200);
    world.begin(None);
    for _ in 0..3_000 {
        let is_short = world.round.as_ref().is_none_or(|(_, it)| it.wait.is_short());
        world.round_duration_ms = if is_short { 3_000 } else { 20_000 };
        world.advance(100);
    }
    assert!(!world.starts.is_empty());
}

#[test]
fn unmeasurable_latency_prevents_start() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), gated("latency<1s"));
    world.gauges.insert((FIRST, Gauge::Latency), Err("no tunnel".into()));
    world.run(HOUR);
    assert_eq!(world.start_order(), [1, 2]);
}
