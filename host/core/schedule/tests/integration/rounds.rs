//! Tests of the limits on a round's age and duration. A late view may show a state from long ago.

use crate::world;
use crate::world::{NodeBehaviour, World, meshed_cluster, racked_cluster};
use quorate_fixtures::ClusterFixture;
use quorate_ring::NodeId;
use quorate_schedule::{
    Gate, GateFailure, HoldReason, JobEnd, JobEvent, Policy, Strategy, Transition,
};

const HOUR: u64 = 3_600_000;

/// Four nodes of which every pair shares a range; the last is no target.
fn three_of_four() -> World {
    let targets = [0, 1, 2].map(NodeId).into_iter().collect();
    World::with_targets(meshed_cluster("dc1 r1 4"), targets, Policy::default())
}

/// The same, in the midst of a round that is held up for so long: since it was asked for, the
/// fourth has died. Looks before took 200 ms.
fn bystander_died_during_a_round_of(duration_ms: u64) -> World {
    let mut world = three_of_four();
    world.down.insert(NodeId(3));
    world.begin(None);
    world.advance(60_000);
    assert!(world.starts.is_empty() && world.rounds > 10);
    while world.round.is_some() {
        world.advance(50);
    }
    world.down.clear();
    (world.round_duration_ms, world.views_are_delayed) = (duration_ms, true);
    while world.round.is_none() {
        world.advance(50);
    }
    world.down.insert(NodeId(3));
    world
}

#[test]
fn old_round_starts_no_node() {
    // Shorter than what counts for nothing at all: only the age, from asking, holds the start.
    for duration_ms in [8_000, 12_000, 40_000] {
        let mut world = bystander_died_during_a_round_of(duration_ms);
        world.advance(duration_ms + 30_000);
        assert!(world.starts.is_empty(), "{duration_ms}: {:?}", world.start_order());
        (world.round_duration_ms, world.views_are_delayed) = (200, false);
        world.down.clear();
        assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    }
}

#[test]
fn slow_round_confirms_no_node() {
    let mut world = World::new(meshed_cluster("dc1 r1 2"), Policy::default());
    world.begin(None);
    while world.job().nodes()[&NodeId(0)].healthy_at.is_none() || world.round.is_some() {
        world.advance(50);
    }
    (world.round_duration_ms, world.views_are_delayed) = (40_000, true);
    while world.round.is_none() {
        world.advance(50);
    }
    world.down.insert(NodeId(0));
    world.advance(45_000);
    assert!(world.confirmed_at(0).is_none());
    let gate = world.job().nodes()[&NodeId(0)].gate.clone().unwrap();
    let why = "status poll too slow: most nodes took 40 s to answer, and the limit is 15 s";
    assert_eq!(gate, GateFailure::NoRound(why.into()));
}

#[test]
fn slow_rounds_do_not_hold_for_ever() {
    let mut world = three_of_four();
    world.round_duration_ms = 25_000;
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    // From fast to slow: five of nine rounds make it usual.
    let mut world = three_of_four();
    world.down.insert(NodeId(3));
    world.begin(None);
    world.advance(60_000);
    world.down.clear();
    world.round_duration_ms = 25_000;
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
}

#[test]
fn very_slow_rounds_need_longer_nodetool_timeout() {
    let mut world = three_of_four();
    world.round_duration_ms = 40_000;
    assert_eq!(world.run(HOUR), None);
    assert!(world.starts.is_empty());
    let HoldReason::RoundFailed(why) = &world.scheduler.holds()[&NodeId(0)] else {
        panic!("{:?}", world.scheduler.holds())
    };
    assert!(why.ends_with("the limit is 30 s; raise --nodetool-timeout to allow more"), "{why}");
    let targets = [0, 1, 2].map(NodeId).into_iter().collect();
    // Nor is the old process known for less long than a round may take.
    let gates = [Gate::NewProcess].into();
    let policy = Policy { nodetool_timeout_ms: 120_000, gates, ..Policy::default() };
    let mut world = World::with_targets(meshed_cluster("dc1 r1 4"), targets, policy);
    world.round_duration_ms = 40_000;
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
}

#[test]
fn one_late_host_does_not_age_round() {
    let mut world = three_of_four();
    // As the runner ends a round where something would start: three seconds after most have
    // answered.
    (world.round_duration_ms, world.majority_after_ms) = (3_200, Some(200));
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
}

#[test]
fn sleep_discards_earlier_observations() {
    let mut world = World::new(meshed_cluster("dc1 r1 2"), Policy::default());
    world.begin(None);
    while world.job().nodes()[&NodeId(0)].healthy_at.is_none() || world.round.is_some() {
        world.advance(50);
    }
    world.now += HOUR;
    world.handle(JobEvent::Slept(HOUR));
    let woken = world.now;
    let gate = world.job().nodes()[&NodeId(0)].gate.clone().unwrap();
    let why = "this machine was suspended for 3600 s; checking the cluster again";
    assert_eq!(gate, GateFailure::NoRound(why.into()));
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    // Its stable time has begun anew.
    assert!(world.confirmed_at(0).unwrap() >= woken + 5_000);
}

#[test]
fn generation_is_read_again_for_each_attempt() {
    let gates = [Gate::NewProcess].into();
    let policy = Policy {
        gates,
        max_failures: quorate_schedule::FailureBudget::Nodes(9),
        ..Policy::default()
    };
    let targets = [NodeId(0)].into_iter().collect();
    let mut world = World::with_targets(meshed_cluster("dc1 r1 2"), targets, policy);
    let failed = quorate_schedule::Outcome::failed("exit", "exit status 1");
    world.set_behaviour(
        0,
        world::NodeBehaviour { outcome: failed, ..world::NodeBehaviour::default() },
    );
    world.begin(None);
    while world.end.is_none() {
        world.advance(500);
    }
    // At once again: what is known is of the process before the first attempt.
    world.unreadable.insert(NodeId(0));
    world.begin_retry();
    world.advance(20_000);
    let starts = world.record.iter().filter(|(_, t)| matches!(t, Transition::Started { .. }));
    assert_eq!(starts.count(), 1);
}

#[test]
fn round_before_release_starts_no_node() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy);
    world.run_until_first_start();
    // The round that releases the first can't start the second.
    world.unreadable.insert(NodeId(1));
    world.handle(JobEvent::Ended(NodeId(0), quorate_schedule::Outcome::Done("done".into())));
    while world.confirmed_at(0).is_none() {
        world.advance(100);
    }
    world.unreadable.clear();
    let (released, request) =
        (world.confirmed_at(0).unwrap(), world.scheduler.begin_round(world.now));
    assert_eq!(request.starters, [NodeId(1)]);
    let old = world.observe(released - 1, &request);
    world.handle(JobEvent::RoundObserved(old));
    assert!(world.started_at(1).is_none());
    let new = world.observe(world.now, &request);
    world.handle(JobEvent::RoundObserved(new));
    assert_eq!(world.started_at(1), Some(world.now));
}

/// That no process ran before the command counts for as long as none runs.
#[test]
fn self_started_node_has_generation_read_again() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 2"), policy);
    world.run_until_first_start();
    world.handle(JobEvent::Ended(NodeId(0), quorate_schedule::Outcome::Done("done".into())));
    // Nobody's generation is read by then.
    world.unreadable.insert(NodeId(1));
    while world.confirmed_at(0).is_none() {
        world.advance(100);
    }
    let (released, request) =
        (world.confirmed_at(0).unwrap(), world.scheduler.begin_round(world.now));
    assert_eq!(request.starters, [NodeId(1)]);
    world.down.insert(NodeId(1));
    let mut old = world.observe(released - 1, &request);
    old.generations.insert(NodeId(1), Ok(None));
    world.handle(JobEvent::RoundObserved(old));
    world.down.clear();
    world.unreadable.clear();
    let request = world.scheduler.begin_round(world.now);
    assert!(request.starters.is_empty(), "it is known that it has none");
    let up = world.observe(world.now, &request);
    world.handle(JobEvent::RoundObserved(up));
    assert_eq!(world.started_at(1), None);
    let request = world.scheduler.begin_round(world.now);
    assert_eq!(request.starters, [NodeId(1)]);
    let read = world.observe(world.now, &request);
    world.handle(JobEvent::RoundObserved(read));
    assert_eq!(world.started_at(1), Some(world.now));
}

#[test]
fn nodes_released_together_must_see_each_other() {
    let racks = || World::new(racked_cluster("dc1 r1 2, dc1 r2 2, dc1 r3 2"), Policy::default());
    let both = |world: &World| {
        let at = world.confirmed_at(0);
        at.filter(|at| world.confirmed_at(1) == Some(*at))
    };
    // The first doesn't see the second, which everyone else does; both are out until one round
    // releases them.
    let mut world = racks();
    world.blind.insert(NodeId(0), [NodeId(1)].into());
    world.begin(None);
    world.advance(120_000);
    assert!(both(&world).is_some(), "{:?}", world.record);
    assert_eq!(world.start_order(), [0, 1], "one replica is out for a node that coordinates");
    world.blind.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    // Where they see each other, that round starts the next rack.
    let mut world = racks();
    assert_eq!(world.run(HOUR), Some(JobEnd::Completed));
    assert_eq!(world.started_at(2), both(&world));
}

#[test]
fn differing_views_are_reported_once() {
    // More nodes than are asked in one round: the observers change from round to round.
    let mut world = World::new(meshed_cluster("dc1 r1 12"), Policy::default());
    world.other_ring = Some(world.cluster.clone().joining("dc1", "r1", 4));
    assert_eq!(world.run(60_000), None);
    let held = |world: &World| {
        let held = world.record.iter().filter(|(_, t)| matches!(t, Transition::Held { .. }));
        held.cloned().collect::<Vec<_>>()
    };
    assert_eq!(held(&world).len(), 1, "{:#?}", held(&world));
    // Something else that they show is told.
    world.other_ring = Some(world.cluster.clone().joining("dc1", "r9", 4).joining("dc1", "r9", 4));
    world.other_ring.as_mut().unwrap().left.insert(12);
    assert_eq!(world.advance(60_000), None);
    assert_eq!(held(&world).len(), 2, "{:#?}", held(&world));
}

/// Each node in turn is too slow for a round by whose end anybody gains. It is seen as healthy
/// while the command of another one runs, and not for long enough: whoever would start if both were
/// released isn't who may once the other one is.
#[test]
fn slow_node_does_not_block_starts() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    for slow in (0..9).map(NodeId) {
        for duration_ms in (1..8).map(|seconds| 1_000 * seconds) {
            let cluster = ClusterFixture::new("dc1 r1 3, dc1 r2 3, dc1 r3 3").shop_keyspace();
            let mut world = World::new(cluster, policy.clone());
            for node in 0..9 {
                world
                    .set_behaviour(node, NodeBehaviour { duration_ms, ..NodeBehaviour::default() });
            }
            world.slow.insert(slow);
            let end = world.run(HOUR);
            assert_eq!(
                end,
                Some(JobEnd::Completed),
                "{slow:?} {duration_ms}: {:?}",
                world.scheduler.holds()
            );
        }
    }
}

/// A bystander is slow to answer every other time, so that rounds take now 200 ms, now 11 s.
#[test]
fn slow_bystander_does_not_restart_stable_time() {
    for stable_ms in [20_000, 60_000] {
        let mut world =
            World::new(meshed_cluster("dc1 r1 3"), Policy { stable_ms, ..Policy::default() });
        world.majority_after_ms = Some(200);
        world.begin(None);
        let mut asked = 0;
        while world.advance(50).is_none() {
            assert!(world.now < HOUR, "{stable_ms}: {:?}", world.scheduler.holds());
            if world.round.is_none() && world.rounds > asked {
                asked = world.rounds;
                world.round_duration_ms = if asked.is_multiple_of(2) { 11_000 } else { 200 };
            }
        }
        let healthy =
            world.record.iter().filter(|(_, step)| matches!(step, Transition::Healthy { .. }));
        assert_eq!(healthy.count(), 3, "{stable_ms}: nobody's time began anew");
    }
}

/// A node is healthy, then too slow for some rounds. Meanwhile its process ends, and another one
/// begins.
#[test]
fn unobserved_restart_restarts_stable_time() {
    let policy =
        Policy { strategy: Strategy::All, unguarded: true, stable_ms: 60_000, ..Policy::default() };
    let targets = [0, 1].map(NodeId).into();
    let mut world = World::with_targets(meshed_cluster("dc1 r1 5"), targets, policy);
    world.set_behaviour(1, NodeBehaviour { duration_ms: 20_000, ..NodeBehaviour::default() });
    world.streams.insert(NodeId(1), "Rebuild".into());
    world.slow.insert(NodeId(0));
    world.begin(None);
    world.advance(45_000);
    assert!(
        world.job().nodes()[&NodeId(0)].healthy_at.is_some() && world.confirmed_at(0).is_none()
    );
    world.restarts.insert(NodeId(0), 1);
    let began = world.now;
    world.slow.clear();
    world.streams.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    assert!(world.confirmed_at(0).unwrap() >= began + 60_000);
}

/// The second node's generation is read before the first one is back. Then its process ends by
/// itself.
#[test]
fn generation_of_ended_process_is_read_again() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 3"), policy);
    world.begin(None);
    while !world.round.as_ref().is_some_and(|(_, request)| request.starters.contains(&NodeId(1))) {
        world.advance(50);
    }
    world.streams.insert(NodeId(0), "Rebuild".into());
    world.advance(5_000);
    world.down.insert(NodeId(1));
    world.advance(5_000);
    world.down.clear();
    world.restarts.insert(NodeId(1), 1);
    world.streams.clear();
    assert_eq!(world.advance(HOUR), Some(JobEnd::Completed));
    let before = world.record.iter().find_map(|(_, step)| match step {
        Transition::Started { node: NodeId(1), generation, .. } => Some(*generation),
        _ => None,
    });
    assert_eq!(before, Some(Some(11)));
}

/// Everybody shows it as down, and its process lives: what it says of itself takes longer than a
/// round may be old.
#[test]
fn down_node_starts_despite_slow_generation() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    let mut world = World::with_targets(meshed_cluster("dc1 r1 4"), [NodeId(0)].into(), policy);
    world.down.insert(NodeId(0));
    world.slow.insert(NodeId(0));
    world.majority_after_ms = Some(1_500);
    world.begin(None);
    while world.starts.is_empty() {
        let brief = world.round.as_ref().is_some_and(|(_, request)| request.wait.is_short());
        world.round_duration_ms = if brief { 4_500 } else { 10_000 };
        world.advance(50);
        assert!(world.now < HOUR, "{:?}", world.scheduler.holds());
    }
}
