//! Jobs with windows, in virtual time. The world begins on Thursday, 1970-01-01, at 00:16:40 UTC.

use crate::world::{NodeBehaviour, World, meshed_cluster};
use quorate_ring::NodeId;
use quorate_schedule::{
    HoldReason, Impact, Instruction, JobEnd, JobEvent, JobSetting, Policy, StopCause, Transition,
    Windows,
};

const HOUR: u64 = 3_600_000;

fn between(text: &str) -> Windows {
    Windows { between: vec![text.parse().unwrap()], ..Windows::default() }
}

/// Three nodes, one at a time, each of which takes 40 minutes.
fn world(window: &str, impact: Impact) -> World {
    let policy = Policy { windows: between(window), impact, ..Policy::default() };
    let mut world = World::new(meshed_cluster("dc1 r1 3"), policy);
    (0..3).for_each(|node| {
        world.set_behaviour(
            node,
            NodeBehaviour { duration_ms: 2_400_000, ..NodeBehaviour::default() },
        )
    });
    world
}

#[test]
fn successor_waits_for_next_window_without_rounds() {
    for (impact, round) in [(Impact::Down, 200), (Impact::None, 0)] {
        let mut world = world("02:00-03:00 UTC", impact);
        world.run(HOUR);
        assert_eq!((world.rounds, world.starts.len()), (0, 0));
        world.advance(3 * HOUR);
        assert_eq!((world.starts[0].0, world.ended.len()), (2 * HOUR + round, 2));
        assert!(world.job().out_by_job().is_empty());
        let held = world.record.iter().rfind(|(_, it)| matches!(it, Transition::Held { .. }));
        let Some((at, Transition::Held { reason, .. })) = held else { panic!() };
        assert_eq!(*at, 3 * HOUR);
        let text = reason.text(world.job().topology());
        assert_eq!(text, "the next window opens Fri 1970-01-02 02:00 UTC");
        let before = (world.rounds, world.record.len());
        world.advance(20 * HOUR);
        assert_eq!((world.rounds, world.record.len()), before);
        assert_eq!(world.advance(9 * HOUR), Some(JobEnd::Completed));
        assert_eq!(world.starts[2].0, 26 * HOUR + round);
    }
}

#[test]
fn round_before_opening_starts_no_node() {
    let mut world = world("02:00-03:00 UTC", Impact::Down);
    world.run(2 * HOUR - 100 - world.now);
    world.round = Some((world.now, world.scheduler.begin_round(world.now)));
    world.advance(60_000);
    assert_eq!((world.rounds, world.starts.len()), (2, 1));
}

#[test]
fn window_closing_during_round_starts_no_node() {
    let mut world = world("02:00-03:00 UTC", Impact::Down);
    world.now = 3 * HOUR - 100;
    world.run(HOUR);
    assert_eq!((world.rounds, world.starts.len()), (1, 0));
}

#[test]
fn windows_follow_wall_clock_changes() {
    let mut world = world("02:00-03:00 UTC", Impact::None);
    world.run(1000);
    world.scheduler.set_wall_clock(2 * HOUR, world.now);
    world.handle(JobEvent::Tick);
    assert_eq!(world.starts.len(), 1);
    let set_back = world.now;
    world.scheduler.set_wall_clock(0, set_back);
    assert_eq!(world.advance(9 * HOUR), Some(JobEnd::Completed));
    assert_eq!(world.starts[1].0, set_back + 2 * HOUR);
}

#[test]
fn job_stops_after_last_window_until_given_another() {
    let mut world = world("1970-01-01 02:00-03:00 UTC", Impact::Down);
    assert_eq!(world.run(4 * HOUR), Some(JobEnd::Stopped { left: 1 }));
    assert!(world.job().out_by_job().is_empty());
    assert_eq!(world.run(1), Some(JobEnd::Stopped { left: 1 }));
    assert_eq!(world.job().stopping(), Some(&StopCause::NoWindow));
    world.instruct(Instruction::Set(JobSetting::Windows(between("Sat UTC"))));
    assert_eq!(world.run(50 * HOUR), Some(JobEnd::Completed));
    assert_eq!(world.starts[2].0, 48 * HOUR + 200);
}

#[test]
fn windows_can_be_dropped_while_node_runs() {
    let mut world = world("1970-01-01 00:00-00:20 UTC", Impact::Down);
    world.run(HOUR / 2);
    assert_eq!(world.scheduler.holds()[&NodeId(2)], HoldReason::Window(None));
    world.instruct(Instruction::Set(JobSetting::Windows(Windows::default())));
    assert_eq!(world.advance(2 * HOUR), Some(JobEnd::Completed));
}
