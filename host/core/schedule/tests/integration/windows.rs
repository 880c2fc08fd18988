//! Jobs with windows, in virtual time. The world begins on Thursday, 1970-01-01, at 00:16:40 UTC.

use crate::world::{Manner, World, meshed};
use quorate_ring::NodeId;
use quorate_schedule::{
    End, Event, Impact, Instruction, Policy, Reason, Setting, StopCause, Transition, Windows,
};

const HOUR: u64 = 3_600_000;

fn between(text: &str) -> Windows {
    Windows { between: vec![text.parse().unwrap()], ..Windows::default() }
}

/// Three nodes, one at a time, each of which takes 40 minutes.
fn world(window: &str, impact: Impact) -> World {
    let policy = Policy { windows: between(window), impact, ..Policy::default() };
    let mut world = World::new(meshed("dc1 r1 3"), policy);
    (0..3).for_each(|node| world.manner(node, Manner { takes: 2_400_000, ..Manner::default() }));
    world
}

#[test]
fn what_runs_ends_and_its_successor_waits_for_the_next_window_without_rounds() {
    for (impact, round) in [(Impact::Down, 200), (Impact::None, 0)] {
        let mut world = world("02:00-03:00 UTC", impact);
        world.run(HOUR);
        assert_eq!((world.rounds, world.starts.len()), (0, 0));
        world.go_on(3 * HOUR);
        assert_eq!((world.starts[0].0, world.ended.len()), (2 * HOUR + round, 2));
        assert!(world.job.out_by_job().is_empty());
        let held = world.record.iter().rfind(|(_, it)| matches!(it, Transition::Held { .. }));
        let Some((at, Transition::Held { reason, .. })) = held else { panic!() };
        assert_eq!(*at, 3 * HOUR);
        let text = reason.text(world.job.topology());
        assert_eq!(text, "the next window opens Fri 1970-01-02 02:00 UTC");
        let before = (world.rounds, world.record.len());
        world.go_on(20 * HOUR);
        assert_eq!((world.rounds, world.record.len()), before);
        assert_eq!(world.go_on(9 * HOUR), Some(End::Completed));
        assert_eq!(world.starts[2].0, 26 * HOUR + round);
    }
}

#[test]
fn a_round_from_before_the_opening_starts_nobody_however_young_it_is() {
    let mut world = world("02:00-03:00 UTC", Impact::Down);
    world.run(2 * HOUR - 100 - world.now);
    world.round = Some((world.now, world.job.round(world.now)));
    world.go_on(60_000);
    assert_eq!((world.rounds, world.starts.len()), (2, 1));
}

#[test]
fn a_window_that_closes_during_the_round_starts_nobody() {
    let mut world = world("02:00-03:00 UTC", Impact::Down);
    world.now = 3 * HOUR - 100;
    world.run(HOUR);
    assert_eq!((world.rounds, world.starts.len()), (1, 0));
}

#[test]
fn the_wall_clock_decides_whichever_way_it_is_set() {
    let mut world = world("02:00-03:00 UTC", Impact::None);
    world.run(1000);
    world.job.wall_clock_shows(2 * HOUR, world.now);
    world.tell(Event::Tick);
    assert_eq!(world.starts.len(), 1);
    let set_back = world.now;
    world.job.wall_clock_shows(0, set_back);
    assert_eq!(world.go_on(9 * HOUR), Some(End::Completed));
    assert_eq!(world.starts[1].0, set_back + 2 * HOUR);
}

#[test]
fn after_its_last_window_a_job_stops_and_goes_on_with_another() {
    let mut world = world("1970-01-01 02:00-03:00 UTC", Impact::Down);
    assert_eq!(world.run(4 * HOUR), Some(End::Stopped { left: 1 }));
    assert!(world.job.out_by_job().is_empty());
    assert_eq!(world.run(1), Some(End::Stopped { left: 1 }));
    assert_eq!(world.job.stopping(), Some(&StopCause::NoWindow));
    world.instruct(Instruction::Set(Setting::Windows(between("Sat UTC"))));
    assert_eq!(world.run(50 * HOUR), Some(End::Completed));
    assert_eq!(world.starts[2].0, 48 * HOUR + 200);
}

#[test]
fn windows_can_be_dropped_while_the_last_node_that_fitted_runs() {
    let mut world = world("1970-01-01 00:00-00:20 UTC", Impact::Down);
    world.run(HOUR / 2);
    assert_eq!(world.job.holds()[&NodeId(2)], Reason::Window(None));
    world.instruct(Instruction::Set(Setting::Windows(Windows::default())));
    assert_eq!(world.go_on(2 * HOUR), Some(End::Completed));
}
