//! Tests of rounds that start no JVM: their pace, and their agreement with nodetool's views.

use crate::world::{NodeBehaviour, World, meshed_cluster};
use quorate_ring::{NodeId, RingShape};
use quorate_schedule::{
    HoldReason, Job, JobEvent, LivenessState, NodePhase, Outcome, Policy, RoundCost, Scheduler,
    Suspicion,
};
use serde_json::{from_value, to_value};
use std::{collections::BTreeSet, sync::Arc};

const MINUTE: u64 = 60_000;
const TARGET: NodeId = NodeId(0);

/// A job whose only target never comes back. Each round takes 10 ms.
fn endless_start(nodes: u32) -> World {
    let cluster = meshed_cluster(&format!("dc1 r1 {nodes}"));
    let mut world = World::with_targets(cluster, [TARGET].into(), Policy::default());
    world.set_behaviour(0, NodeBehaviour { up_after_ms: 1_000 * MINUTE, ..Default::default() });
    (world.round_duration_ms, world.round_cost) = (10, RoundCost::Cheap);
    world.scheduler.allow_quick_polls();
    world
}

fn rounds_in_ten_seconds(world: &mut World) -> usize {
    let before = world.rounds;
    world.advance(10_000);
    world.rounds - before
}

#[test]
fn only_cheap_rounds_of_a_short_wait_are_quick() {
    for (nodes, cost, duration_ms, waited_ms, expected) in [
        (3, RoundCost::Cheap, 10, 5_000, 38..=39),
        (3, RoundCost::Cheap, 10, 4 * MINUTE, 4..=5),
        (3, RoundCost::Cheap, 600, 5_000, 3..=4),
        (3, RoundCost::CheapViews, 10, 5_000, 4..=5),
        (100, RoundCost::Cheap, 10, 5_000, 9..=10),
    ] {
        let mut world = endless_start(nodes);
        (world.round_duration_ms, world.round_cost) = (duration_ms, cost);
        world.run(waited_ms);
        let rounds = rounds_in_ten_seconds(&mut world);
        assert!(expected.contains(&rounds), "{rounds}: {nodes} {cost:?} {duration_ms} {waited_ms}");
    }
}

/// Other observers report the failing gate every two seconds.
#[test]
fn journal_does_not_grow_with_rounds() {
    let mut world = endless_start(12);
    world.run(10 * MINUTE);
    assert!(world.rounds > 400 && world.record.len() < 60, "{:#?}", world.record);
}

#[test]
fn large_ring_keeps_cheap_observers_for_a_while() {
    let mut world = endless_start(70);
    world.run(5_000);
    let mut choices = BTreeSet::new();
    for _ in 0..40 {
        world.advance(1_000);
        choices.insert(world.scheduler.clone().begin_round(world.now).observers);
    }
    assert_eq!(choices.len(), 2);
}

#[test]
fn observers_stay_while_other_nodes_go_down() {
    let mut world = endless_start(70);
    world.run_until_first_start();
    let mut observers_with_down = |node: u32| {
        world.down.insert(NodeId(node));
        let request = world.scheduler.begin_round(world.now);
        let round = world.observe(world.now, &request);
        world.scheduler.handle(JobEvent::RoundObserved(round), world.now);
        assert!(world.job().down().contains(&NodeId(node)));
        BTreeSet::from_iter(world.scheduler.begin_round(world.now).observers)
    };
    let first = observers_with_down(69);
    assert_eq!(observers_with_down(1), first);
    assert_eq!(&first - &observers_with_down(5), [NodeId(5)].into());
}

#[test]
fn rack_that_comes_back_gets_an_observer_at_once() {
    let (cluster, alone) = (meshed_cluster("dc1 r1 64,dc1 r2 1"), NodeId(64));
    let mut world = World::with_targets(cluster, [TARGET].into(), Policy::default());
    world.round_cost = RoundCost::Cheap;
    world.run_until_first_start();
    for is_down in [true, false] {
        world.down = is_down.then_some(alone).into_iter().collect();
        let request = world.scheduler.begin_round(world.now);
        let round = world.observe(world.now, &request);
        world.scheduler.handle(JobEvent::RoundObserved(round), world.now);
        assert_eq!(world.scheduler.begin_round(world.now).observers.contains(&alone), !is_down);
    }
}

#[test]
fn routine_events_do_not_repeat_the_selection() {
    let mut world = World::new(meshed_cluster("dc1 r1 3"), Policy::default());
    world.run_until_first_start();
    let running = world.starts[0].1;
    let mut hold_after = |event: JobEvent| {
        world.scheduler.handle(event, world.now);
        let hold = world.scheduler.holds().values().next();
        let Some(HoldReason::ReplicaSet(set)) = hold else { panic!("{hold:?}") };
        set.clone()
    };
    let first = hold_after(JobEvent::Tick);
    assert!(Arc::ptr_eq(&first, &hold_after(JobEvent::ActionStarting(running))));
    assert_ne!(first, hold_after(JobEvent::Ended(running, Outcome::Done(String::new()))));
}

#[test]
fn second_opinion_on_a_blocked_run_waits_for_the_full_pause() {
    let mut world = endless_start(4);
    world.run_until_first_start();
    world.down.extend([TARGET, NodeId(1)]);
    world.advance(20_000);
    let asked_at = world.now;
    world.handle(JobEvent::ReadmitRequested(TARGET));
    world.advance(10_000);
    assert!(world.continued[0].0 >= asked_at + 2_000, "{asked_at}: {:?}", world.continued);
}

#[test]
fn useless_topology_reads_keep_the_full_pause() {
    let mut world = endless_start(3);
    let outdated = world.topology();
    world.cluster.schema_version = "newer".into();
    world.begin(None);
    for pause_ms in [0, 2_000, 2_000] {
        let request = world.scheduler.begin_round(world.now);
        let round = world.observe(world.now, &request);
        world.scheduler.handle(JobEvent::RoundObserved(round), world.now);
        world.scheduler.handle(JobEvent::TopologyRead(outdated.clone().into()), world.now);
        assert_eq!(world.scheduler.next_round_at(world.now), Some(world.now + pause_ms));
        world.now += pause_ms;
    }
}

#[test]
fn only_signals_of_other_nodes_change_suspects() {
    let mut world = endless_start(3);
    world.run_until_first_start();
    let mut liveness = LivenessState::default();
    liveness.record_answer(NodeId(2), world.now);
    for (node, is_urgent) in [(TARGET, false), (NodeId(1), true)] {
        liveness.record_silence(node, Suspicion::Closed, world.now);
        assert_eq!(world.scheduler.changes_suspects(&liveness), is_urgent);
        assert_eq!(world.scheduler.adds_suspects(&liveness), is_urgent);
    }
    world.scheduler.update_liveness(&liveness);
    world.scheduler.handle(JobEvent::Tick, world.now);
    assert!(!world.scheduler.adds_suspects(&liveness));
    let quiet = LivenessState::default();
    assert!(world.scheduler.changes_suspects(&quiet) && !world.scheduler.adds_suspects(&quiet));
}

/// Cassandra 5.0 prints the count, 6.0 the token, and JMX gives both.
#[test]
fn forms_of_a_single_token_hold_no_job() {
    let cluster = meshed_cluster("dc1 r1 3");
    let shapes = [(Some(1), false), (None, true), (Some(1), true)].map(|(count, has_token)| {
        let mut rows = cluster.members(|number| cluster.nodes[number].status);
        for (number, row) in rows.iter_mut().enumerate() {
            (row.token_count, row.token) = (count, has_token.then(|| number.to_string()));
        }
        RingShape::from_members(&rows)
    });
    for journalled in &shapes {
        let mut world = endless_start(3);
        let mut topology = world.topology();
        topology.shape = from_value(to_value(journalled).unwrap()).unwrap();
        let job = Job::new(topology, &[TARGET].into(), Policy::default()).unwrap();
        world.scheduler = Scheduler::new(job);
        world.begin(None);
        let request = world.scheduler.begin_round(world.now);
        let mut round = world.observe(world.now, &request);
        round.views.iter_mut().zip(&shapes).for_each(|(view, shape)| view.shape = shape.clone());
        world.scheduler.handle(JobEvent::RoundObserved(round), world.now);
        assert_eq!(world.job().nodes()[&TARGET].phase, NodePhase::Running);
    }
}
