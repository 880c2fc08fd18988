//! What the lookout's signs do to a job: they hold, they spare rounds, and they permit nothing.

use crate::world::{Manner, World, meshed, racked};
use quorate_ring::NodeId;
use quorate_schedule::{
    End, Event, Gate, GateFailure, Gauge, LookoutRequest, Policy, Reason, Suspicion,
};

const HOUR: u64 = 3_600_000;
const FIRST: NodeId = NodeId(0);
const SECOND: NodeId = NodeId(1);
const THIRD: NodeId = NodeId(2);

fn with_lookout(mut world: World) -> World {
    world.lookout = Some(LookoutRequest::default());
    world
}

/// Three nodes that share every range, the first of which has just been found healthy.
fn healthy(policy: Policy) -> World {
    let mut world = with_lookout(World::new(meshed("dc1 r1 3"), policy));
    world.begin(None);
    while world.job.nodes()[&FIRST].healthy_at.is_none() {
        world.go_on(100);
    }
    world
}

fn gated(gate: &str) -> Policy {
    Policy { gates: [gate.parse().unwrap()].into(), ..Policy::default() }
}

fn why(world: &World, node: NodeId) -> String {
    world.job.holds()[&node].text(world.job.topology())
}

#[test]
fn one_round_confirms_a_node_and_the_next_starts_when_the_stable_time_ends() {
    let mut world = healthy(gated("new-process"));
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    for node in 0..2 {
        let healthy_at = world.job.nodes()[&NodeId(node)].healthy_at.unwrap();
        assert_eq!(world.started_at(node + 1), Some(healthy_at + 5_000));
    }
    assert_eq!(world.rounds, 4);
}

#[test]
fn a_long_stable_time_has_one_more_round_near_its_end_which_sees_what_no_event_told() {
    let policy = Policy { stable_ms: 120_000, ..Policy::default() };
    let mut world = healthy(policy.clone());
    world.go_on(120_000);
    assert_eq!((world.rounds, world.order()), (3, vec![0, 1]));
    let mut world = healthy(policy);
    world.dissent.insert(THIRD);
    world.go_on(HOUR);
    assert_eq!(world.started_at(1), None);
}

#[test]
fn a_closed_connection_holds_the_neighbours_for_as_long_as_gossip_may_lag() {
    let mut world = healthy(Policy::default());
    world.closed.insert(THIRD);
    world.tell(Event::Tick);
    world.go_on(59_000);
    assert_eq!(world.order(), [0]);
    assert!(why(&world, SECOND).ends_with("lost its CQL connection"));
    assert_eq!(world.job.holds()[&THIRD], Reason::Suspected(Suspicion::Closed));
    world.go_on(5_000);
    assert_eq!(world.order(), [0, 1]);
}

#[test]
fn a_port_that_is_back_permits_nothing_before_a_round() {
    let mut world = healthy(Policy::default());
    world.closed.insert(THIRD);
    world.go_on(10_000);
    world.closed.clear();
    world.dissent.insert(THIRD);
    world.tell(Event::Tick);
    world.go_on(HOUR);
    assert_eq!(world.order(), [0]);
}

#[test]
fn a_node_that_dies_a_minute_after_it_came_up_is_not_confirmed() {
    let mut world = healthy(Policy { stable_ms: 61_000, ..Policy::default() });
    world.go_on(60_000);
    world.closed.insert(FIRST);
    world.tell(Event::Tick);
    let suspected = Some(GateFailure::Suspected(Suspicion::Closed));
    assert_eq!(world.job.nodes()[&FIRST].gate, suspected);
    world.go_on(30_000);
    assert_eq!((&world.job.nodes()[&FIRST].gate, world.order()), (&suspected, vec![0]));
}

#[test]
fn an_event_that_lies_holds_until_a_round_overrules_it() {
    let mut world = healthy(Policy::default());
    world.go_on(4_800);
    world.round_takes = 3_000;
    world.signs.reported_down(THIRD, world.now);
    world.go_on(2_000);
    assert!(why(&world, SECOND).ends_with("was reported down by an event"));
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn events_that_stop_coming_make_the_round_old() {
    let mut world = healthy(Policy { node_done_pause_ms: 100, ..Policy::default() });
    while world.confirmed_at(0).is_none() {
        world.go_on(10);
    }
    world.signs.lost_events(THIRD, "n3", world.now);
    world.go_on(150);
    assert!(why(&world, SECOND).ends_with("the events of n3 stopped coming"));
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn without_most_subscriptions_only_a_round_confirms() {
    let mut world = healthy(Policy::default());
    world.signs.subscribed(THIRD, None);
    world.round_takes = 9_000;
    world.go_on(8_000);
    assert_eq!(world.confirmed_at(0), None);
}

#[test]
fn a_heartbeat_that_stands_still_holds_and_one_that_falters_confirms_nothing() {
    let mut world = healthy(Policy::default());
    for ago in [10_000, 0] {
        world.signs.heartbeat(THIRD, (1, 7), world.now - ago);
    }
    world.go_on(30_000);
    assert!(why(&world, SECOND).ends_with("heartbeat that stands still"));
    world.signs.heartbeat(THIRD, (1, 8), world.now);
    assert_eq!(world.go_on(HOUR), Some(End::Completed));

    let mut world = healthy(Policy::default());
    for ago in [3_000, 0] {
        world.signs.heartbeat(FIRST, (1, 7), world.now - ago);
    }
    world.round_takes = 9_000;
    world.go_on(8_000);
    assert_eq!(world.confirmed_at(0), None);
}

#[test]
fn a_large_cluster_has_three_reporters_and_two_hundred_held_connections() {
    let cluster = racked("dc1 r1 100, dc1 r2 100, dc1 r3 100");
    let policy = Policy { max_concurrency: Some(1), ..Policy::default() };
    let mut world = with_lookout(World::new(cluster, policy));
    world.run(500);
    let LookoutRequest { held, reporters, .. } = world.lookout.unwrap();
    assert!(reporters.is_subset(&world.job.round(world.now).observers.into_iter().collect()));
    assert!(reporters.len() == 3 && (200..=204).contains(&held.len()), "{}", held.len());
}

#[test]
fn a_gauge_that_rises_within_the_stable_time_keeps_its_node_out() {
    let mut world = healthy(gated("pending-compactions<20"));
    for value in [Ok(20), Err("no answer".into())] {
        world.gauges.insert((FIRST, Gauge::Compactions), value);
        world.go_on(60_000);
        assert_eq!(world.job.nodes()[&FIRST].gate.as_ref().unwrap().kind(), "pending-compactions");
    }
    world.gauges.insert((FIRST, Gauge::Compactions), Ok(19));
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn the_work_of_a_neighbour_holds_a_start_and_that_of_a_stranger_does_not() {
    for name in ["hints<1", "no-repair", "no-streams"] {
        let policy = Policy { dc_parallel: true, ..gated(name) };
        let (gauge, _) = policy.limits().next().unwrap();
        let mut world = World::new(meshed("dc1 r1 3, dc2 r1 3"), policy);
        world.gauges.insert((THIRD, gauge), Ok(1));
        world.run(HOUR);
        assert_eq!(world.order(), [3, 4, 5]);
        assert!(why(&world, FIRST).contains(name));
        assert_eq!(world.job.clone().round(world.now).gauges, [(THIRD, gauge)].into());
        assert_eq!(world.job.explain(world.now)[&SECOND].kind(), "busy");
        world.gauges.clear();
        assert_eq!(world.go_on(HOUR), Some(End::Completed));
    }
}

#[test]
fn a_gate_that_is_left_out_holds_nothing() {
    let policy = Policy { no_gates: [Gate::SeesOthers].into(), ..Policy::default() };
    let mut world = World::new(meshed("dc1 r1 3"), policy);
    world.manner(0, Manner { sees_after: u64::MAX, ..Manner::default() });
    assert_eq!(world.run(HOUR), Some(End::Completed));
}

#[test]
fn gates_are_read_as_they_are_written_and_limits_that_nothing_is_below_are_refused() {
    for gate in Gate::OPTIONAL {
        assert_eq!(gate.to_string().parse(), Ok(gate));
    }
    assert_eq!("latency<2s".parse(), Ok(Gate::Below(Gauge::Latency, 2_000)));
    for text in ["latency<0ms", "latency<5", "hints", "hints<-1", "hints<0", "no-repair<2", "up<1"]
    {
        assert!(text.parse::<Gate>().is_err(), "{text}");
    }
}

#[test]
fn a_node_that_freezes_in_the_last_second_is_not_confirmed_and_an_overdue_neighbour_holds() {
    let mut world = healthy(Policy::default());
    world.go_on(4_500);
    world.frozen.insert(FIRST);
    world.round_takes = 9_000;
    world.go_on(5_000);
    assert_eq!(world.confirmed_at(0), None);

    let mut world = healthy(Policy::default());
    world.frozen.insert(THIRD);
    world.signs.overdue(THIRD);
    world.go_on(10_000);
    assert!(why(&world, SECOND).ends_with("doesn't answer on its CQL port"));
}

#[test]
fn noise_elsewhere_asks_for_rounds_and_does_not_begin_a_long_stable_time_anew() {
    let mut world = healthy(Policy { stable_ms: 120_000, ..Policy::default() });
    for _ in 0..4 {
        world.signs.alarm("a keyspace changed".into(), world.now);
        world.tell(Event::Tick);
        world.go_on(31_000);
    }
    assert!(world.confirmed_at(0).is_some());
}

#[test]
fn a_gauge_that_is_slower_than_a_round_may_be_old_holds_nobody_for_ever() {
    let mut world = World::new(meshed("dc1 r1 3"), gated("no-repair"));
    world.slow.insert(THIRD);
    world.seen_after = Some(200);
    world.begin(None);
    for _ in 0..3_000 {
        let is_short = world.round.as_ref().is_none_or(|(_, it)| it.patience.is_short());
        world.round_takes = if is_short { 3_000 } else { 20_000 };
        world.go_on(100);
    }
    assert!(!world.starts.is_empty());
}

#[test]
fn a_node_whose_latency_can_not_be_measured_is_not_taken_down() {
    let mut world = World::new(meshed("dc1 r1 3"), gated("latency<1s"));
    world.gauges.insert((FIRST, Gauge::Latency), Err("no tunnel".into()));
    world.run(HOUR);
    assert_eq!(world.order(), [1, 2]);
}
