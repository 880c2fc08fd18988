//! How old a round may be, and how long it may take: what is shown late may have been seen long
//! ago.

use crate::world;
use crate::world::{Manner, World, meshed, racked};
use quorate_fixtures::Cluster;
use quorate_ring::NodeId;
use quorate_schedule::{End, Event, Gate, GateFailure, Policy, Reason, Strategy, Transition};

const HOUR: u64 = 3_600_000;

/// Four nodes of which every pair shares a range; the last is no target.
fn three_of_four() -> World {
    let targets = [0, 1, 2].map(NodeId).into_iter().collect();
    World::with_targets(meshed("dc1 r1 4"), targets, Policy::default())
}

/// The same, in the midst of a round that is held up for so long: since it was asked for, the
/// fourth has died. Looks before took 200 ms.
fn bystander_died_during_a_round_of(takes: u64) -> World {
    let mut world = three_of_four();
    world.down.insert(NodeId(3));
    world.begin(None);
    world.go_on(60_000);
    assert!(world.starts.is_empty() && world.rounds > 10);
    while world.round.is_some() {
        world.go_on(50);
    }
    world.down.clear();
    (world.round_takes, world.held_up) = (takes, true);
    while world.round.is_none() {
        world.go_on(50);
    }
    world.down.insert(NodeId(3));
    world
}

#[test]
fn no_node_starts_on_a_round_that_was_asked_for_long_ago() {
    // Shorter than what counts for nothing at all: only the age, from asking, holds the start.
    for takes in [8_000, 12_000, 40_000] {
        let mut world = bystander_died_during_a_round_of(takes);
        world.go_on(takes + 30_000);
        assert!(world.starts.is_empty(), "{takes}: {:?}", world.order());
        (world.round_takes, world.held_up) = (200, false);
        world.down.clear();
        assert_eq!(world.go_on(HOUR), Some(End::Completed));
    }
}

#[test]
fn a_round_that_took_too_long_confirms_nobody() {
    let mut world = World::new(meshed("dc1 r1 2"), Policy::default());
    world.begin(None);
    while world.job.nodes()[&NodeId(0)].healthy_at.is_none() || world.round.is_some() {
        world.go_on(50);
    }
    (world.round_takes, world.held_up) = (40_000, true);
    while world.round.is_none() {
        world.go_on(50);
    }
    world.down.insert(NodeId(0));
    world.go_on(45_000);
    assert!(world.confirmed_at(0).is_none());
    let gate = world.job.nodes()[&NodeId(0)].gate.clone().unwrap();
    let why = "most nodes gave their view of it 40 s after they were asked: 15 s are the most that counts";
    assert_eq!(gate, GateFailure::NoRound(why.into()));
}

#[test]
fn rounds_that_have_become_slow_hold_nobody_for_ever() {
    let mut world = three_of_four();
    world.round_takes = 25_000;
    assert_eq!(world.run(HOUR), Some(End::Completed));
    // From fast to slow: five of nine rounds make it usual.
    let mut world = three_of_four();
    world.down.insert(NodeId(3));
    world.begin(None);
    world.go_on(60_000);
    world.down.clear();
    world.round_takes = 25_000;
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
}

#[test]
fn rounds_beyond_half_of_nodetools_time_limit_start_nothing_until_it_is_raised() {
    let mut world = three_of_four();
    world.round_takes = 40_000;
    assert_eq!(world.run(HOUR), None);
    assert!(world.starts.is_empty());
    let Reason::RoundFailed(why) = &world.job.holds()[&NodeId(0)] else {
        panic!("{:?}", world.job.holds())
    };
    assert!(
        why.ends_with("30 s are the most that counts; a longer --nodetool-timeout allows more"),
        "{why}"
    );
    let targets = [0, 1, 2].map(NodeId).into_iter().collect();
    // Nor is the old process known for less long than a round may take.
    let gates = [Gate::NewProcess].into();
    let policy = Policy { nodetool_timeout_ms: 120_000, gates, ..Policy::default() };
    let mut world = World::with_targets(meshed("dc1 r1 4"), targets, policy);
    world.round_takes = 40_000;
    assert_eq!(world.run(HOUR), Some(End::Completed));
}

#[test]
fn one_late_host_neither_ages_a_round_nor_ends_it() {
    let mut world = three_of_four();
    // As the runner ends a round where something would start: three seconds after most have
    // answered.
    (world.round_takes, world.seen_after) = (3_200, Some(200));
    assert_eq!(world.run(HOUR), Some(End::Completed));
}

#[test]
fn what_was_seen_before_the_machine_slept_counts_for_nothing() {
    let mut world = World::new(meshed("dc1 r1 2"), Policy::default());
    world.begin(None);
    while world.job.nodes()[&NodeId(0)].healthy_at.is_none() || world.round.is_some() {
        world.go_on(50);
    }
    world.now += HOUR;
    world.tell(Event::Slept(HOUR));
    let woken = world.now;
    let gate = world.job.nodes()[&NodeId(0)].gate.clone().unwrap();
    let why = "this machine slept for 3600 s; what was seen before counts for nothing";
    assert_eq!(gate, GateFailure::NoRound(why.into()));
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    // Its stable time has begun anew.
    assert!(world.confirmed_at(0).unwrap() >= woken + 5_000);
}

#[test]
fn a_generation_from_before_one_attempt_is_none_for_the_next() {
    let gates = [Gate::NewProcess].into();
    let policy = Policy {
        gates,
        max_failures: quorate_schedule::FailureBudget::Nodes(9),
        ..Policy::default()
    };
    let targets = [NodeId(0)].into_iter().collect();
    let mut world = World::with_targets(meshed("dc1 r1 2"), targets, policy);
    let failed =
        quorate_schedule::Outcome::Failed { code: "exit".into(), message: "exit status 1".into() };
    world.manner(0, world::Manner { outcome: failed, ..world::Manner::default() });
    world.begin(None);
    while world.end.is_none() {
        world.go_on(500);
    }
    // At once again: what is known is of the process before the first attempt.
    world.unreadable.insert(NodeId(0));
    world.begin_again();
    world.go_on(20_000);
    let starts = world.record.iter().filter(|(_, t)| matches!(t, Transition::Started { .. }));
    assert_eq!(starts.count(), 1);
}

#[test]
fn a_round_from_before_a_release_starts_nobody() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    let mut world = World::new(meshed("dc1 r1 2"), policy);
    world.play_the_first_command();
    // The round that releases the first can't start the second.
    world.unreadable.insert(NodeId(1));
    world.tell(Event::Ended(NodeId(0), quorate_schedule::Outcome::Done("done".into())));
    while world.confirmed_at(0).is_none() {
        world.go_on(100);
    }
    world.unreadable.clear();
    let (released, request) = (world.confirmed_at(0).unwrap(), world.job.round(world.now));
    assert_eq!(request.starters, [NodeId(1)]);
    let old = world.observe(released - 1, &request);
    world.tell(Event::Observed(old));
    assert!(world.started_at(1).is_none());
    let new = world.observe(world.now, &request);
    world.tell(Event::Observed(new));
    assert_eq!(world.started_at(1), Some(world.now));
}

/// That no process ran before the command counts for as long as none runs.
#[test]
fn who_came_up_by_itself_is_asked_for_its_generation_anew() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    let mut world = World::new(meshed("dc1 r1 2"), policy);
    world.play_the_first_command();
    world.tell(Event::Ended(NodeId(0), quorate_schedule::Outcome::Done("done".into())));
    // Nobody's generation is read by then.
    world.unreadable.insert(NodeId(1));
    while world.confirmed_at(0).is_none() {
        world.go_on(100);
    }
    let (released, request) = (world.confirmed_at(0).unwrap(), world.job.round(world.now));
    assert_eq!(request.starters, [NodeId(1)]);
    world.down.insert(NodeId(1));
    let mut old = world.observe(released - 1, &request);
    old.generations.insert(NodeId(1), Ok(None));
    world.tell(Event::Observed(old));
    world.down.clear();
    world.unreadable.clear();
    let request = world.job.round(world.now);
    assert!(request.starters.is_empty(), "it is known that it has none");
    let up = world.observe(world.now, &request);
    world.tell(Event::Observed(up));
    assert_eq!(world.started_at(1), None);
    let request = world.job.round(world.now);
    assert_eq!(request.starters, [NodeId(1)]);
    let read = world.observe(world.now, &request);
    world.tell(Event::Observed(read));
    assert_eq!(world.started_at(1), Some(world.now));
}

#[test]
fn nodes_released_together_vouch_for_each_other_before_the_same_round_starts_anybody() {
    let racks = || World::new(racked("dc1 r1 2, dc1 r2 2, dc1 r3 2"), Policy::default());
    let both = |world: &World| {
        let at = world.confirmed_at(0);
        at.filter(|at| world.confirmed_at(1) == Some(*at))
    };
    // The first doesn't see the second, which everyone else does; both are out until one round
    // releases them.
    let mut world = racks();
    world.blind.insert(NodeId(0), [NodeId(1)].into());
    world.begin(None);
    world.go_on(120_000);
    assert!(both(&world).is_some(), "{:?}", world.record);
    assert_eq!(world.order(), [0, 1], "one replica is out for a node that coordinates");
    world.blind.clear();
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    // Where they see each other, that round starts the next rack.
    let mut world = racks();
    assert_eq!(world.run(HOUR), Some(End::Completed));
    assert_eq!(world.started_at(2), both(&world));
}

#[test]
fn views_that_differ_are_told_once_whoever_is_asked() {
    // More nodes than are asked in one round: the observers change from round to round.
    let mut world = World::new(meshed("dc1 r1 12"), Policy::default());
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
    assert_eq!(world.go_on(60_000), None);
    assert_eq!(held(&world).len(), 2, "{:#?}", held(&world));
}

/// Each node in turn is too slow for a round by whose end anybody gains. It is seen as healthy
/// while the command of another one runs, and not for long enough: whoever would start if both were
/// released isn't who may once the other one is.
#[test]
fn who_is_late_wherever_a_node_would_start_keeps_nobody_from_starting() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    for slow in (0..9).map(NodeId) {
        for takes in (1..8).map(|seconds| 1_000 * seconds) {
            let cluster = Cluster::new("dc1 r1 3, dc1 r2 3, dc1 r3 3").shop();
            let mut world = World::new(cluster, policy.clone());
            for node in 0..9 {
                world.manner(node, Manner { takes, ..Manner::default() });
            }
            world.slow.insert(slow);
            let end = world.run(HOUR);
            assert_eq!(end, Some(End::Completed), "{slow:?} {takes}: {:?}", world.job.holds());
        }
    }
}

/// A bystander is slow to answer every other time, so that rounds take now 200 ms, now 11 s.
#[test]
fn a_long_stable_time_passes_beside_a_bystander_that_is_slow_now_and_then() {
    for stable_ms in [20_000, 60_000] {
        let mut world = World::new(meshed("dc1 r1 3"), Policy { stable_ms, ..Policy::default() });
        world.seen_after = Some(200);
        world.begin(None);
        let mut asked = 0;
        while world.go_on(50).is_none() {
            assert!(world.now < HOUR, "{stable_ms}: {:?}", world.job.holds());
            if world.round.is_none() && world.rounds > asked {
                asked = world.rounds;
                world.round_takes = if asked.is_multiple_of(2) { 11_000 } else { 200 };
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
fn a_process_that_began_while_nobody_waited_for_it_is_healthy_for_the_whole_stable_time() {
    let policy =
        Policy { strategy: Strategy::All, unguarded: true, stable_ms: 60_000, ..Policy::default() };
    let targets = [0, 1].map(NodeId).into();
    let mut world = World::with_targets(meshed("dc1 r1 5"), targets, policy);
    world.manner(1, Manner { takes: 20_000, ..Manner::default() });
    world.streams.insert(NodeId(1), "Rebuild".into());
    world.slow.insert(NodeId(0));
    world.begin(None);
    world.go_on(45_000);
    assert!(world.job.nodes()[&NodeId(0)].healthy_at.is_some() && world.confirmed_at(0).is_none());
    world.relapses.insert(NodeId(0), 1);
    let began = world.now;
    world.slow.clear();
    world.streams.clear();
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    assert!(world.confirmed_at(0).unwrap() >= began + 60_000);
}

/// The second node's generation is read before the first one is back. Then its process ends by
/// itself.
#[test]
fn what_was_read_of_a_process_that_has_ended_since_is_read_anew() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    let mut world = World::new(meshed("dc1 r1 3"), policy);
    world.begin(None);
    while !world.round.as_ref().is_some_and(|(_, request)| request.starters.contains(&NodeId(1))) {
        world.go_on(50);
    }
    world.streams.insert(NodeId(0), "Rebuild".into());
    world.go_on(5_000);
    world.down.insert(NodeId(1));
    world.go_on(5_000);
    world.down.clear();
    world.relapses.insert(NodeId(1), 1);
    world.streams.clear();
    assert_eq!(world.go_on(HOUR), Some(End::Completed));
    let before = world.record.iter().find_map(|(_, step)| match step {
        Transition::Started { node: NodeId(1), generation, .. } => Some(*generation),
        _ => None,
    });
    assert_eq!(before, Some(Some(11)));
}

/// Everybody shows it as down, and its process lives: what it says of itself takes longer than a
/// round may be old.
#[test]
fn a_node_that_is_down_starts_although_it_tells_its_generation_slowly() {
    let policy = Policy { gates: [Gate::NewProcess].into(), ..Policy::default() };
    let mut world = World::with_targets(meshed("dc1 r1 4"), [NodeId(0)].into(), policy);
    world.down.insert(NodeId(0));
    world.slow.insert(NodeId(0));
    world.seen_after = Some(1_500);
    world.begin(None);
    while world.starts.is_empty() {
        let brief = world.round.as_ref().is_some_and(|(_, request)| request.patience.is_short());
        world.round_takes = if brief { 4_500 } else { 10_000 };
        world.go_on(50);
        assert!(world.now < HOUR, "{:?}", world.job.holds());
    }
}
