//! Jumps of the clock. `year` tests them together with other faults.
use crate::fixtures::*;
use quorate_fleet::{
    ClockProblem, Fleet, Record, RefusalCause, RunOutcome, ScheduleSpec, Suspension, TaskError,
};

const AHEAD: u64 = START + 30 * DAY;

/// Returns a fleet with the schedule `s`, which runs every hour.
fn hourly() -> Fleet {
    let mut fleet = fleet_of(&["a"]);
    let spec = ScheduleSpec { deadline: Some("90m".into()), ..backup_schedule("0 * * * *") };
    let saved = fleet.save_schedule(&admin(), "s", (spec, BACKUP, None), START);
    fleet.apply(&saved.unwrap(), START);
    fleet
}

fn restart(fleet: &mut Fleet, now: u64) {
    let jump = fleet.clock.find_jump(None, now).map(Record::ClockJumped);
    let started = Record::ServerStarted { version: String::new(), server: None, home: None };
    commit(fleet, now, |_| jump.into_iter().chain([started]).collect());
}

fn jump(fleet: &mut Fleet, from: u64, to: u64) {
    let jump = fleet.clock.find_jump(Some(from), to).unwrap();
    fleet.apply(&Record::ClockJumped(jump), from);
    assert_eq!(fleet.clock.find_jump(Some(to), to), None);
}

/// Runs the task that is due. Returns `false` if there is none.
fn run(fleet: &mut Fleet, now: u64, outcome: RunOutcome) -> bool {
    commit(fleet, now, |fleet| fleet.tick(now, &LIMITS));
    let started = commit(fleet, now, |fleet| fleet.advance_queues(now, &LIMITS));
    let [Record::TaskChanged { task, .. }] = &started[..] else { return false };
    commit(fleet, now, |fleet| fleet.finish_try(task, outcome, now));
    true
}

fn succeed(fleet: &mut Fleet, now: u64) -> bool {
    run(fleet, now, RunOutcome::Ended(DONE))
}

#[test]
fn schedule_counts_from_the_corrected_time() {
    let (mut fleet, now) = (hourly(), START + 2 * HOUR);
    restart(&mut fleet, AHEAD);
    assert!(succeed(&mut fleet, AHEAD));
    restart(&mut fleet, now);
    assert!(matches!(fleet.clock.problem(now), Some(ClockProblem::Jumped(_))));
    assert!(!succeed(&mut fleet, now));
    assert_eq!((fleet.schedules["s"].is_overdue, fleet.schedules["s"].last_success), (true, None));
    assert!(succeed(&mut fleet, now + HOUR));
    assert_eq!(fleet.schedules["s"].last_success, Some(now + HOUR));
    assert_eq!(fleet.clock.problem(now + DAY), None);
}

#[test]
fn small_step_back_raises_the_alarm_and_repeats_no_slot() {
    let (mut fleet, slot) = (hourly(), START + HOUR);
    assert!(succeed(&mut fleet, slot));
    restart(&mut fleet, slot - 30 * MINUTE);
    assert_eq!(fleet.clock.problem(slot - 30 * MINUTE), Some(ClockProblem::Behind(slot)));
    assert!(!succeed(&mut fleet, slot));
    assert_eq!(fleet.clock.problem(slot), None);
}

#[test]
fn jump_back_must_undo_a_gap_or_last_a_day() {
    let mut fleet = hourly();
    let follows = |fleet: &Fleet, now| {
        let jump = fleet.clock.find_jump(None, now).unwrap();
        [0, DAY - 1, DAY].map(|lasted_ms| fleet.clock.is_credible(jump, lasted_ms))
    };
    assert_eq!(follows(&fleet, MINUTE), [false; 3]);
    assert_eq!(follows(&fleet, START - 2 * HOUR), [false, false, true]);
    restart(&mut fleet, AHEAD);
    assert_eq!(follows(&fleet, START), [true; 3]);
    assert_eq!(follows(&fleet, START - DAY), [false, false, true]);
}

#[test]
fn return_from_the_past_repeats_no_slot() {
    let (mut fleet, slot) = (hourly(), START + HOUR);
    assert!(succeed(&mut fleet, slot));
    jump(&mut fleet, slot, START - 300 * DAY);
    restart(&mut fleet, slot + MINUTE);
    assert_eq!(fleet.schedules["s"].next_run(), Some(slot + HOUR));
}

#[test]
fn retry_does_not_wait_for_the_wrong_date() {
    let mut fleet = hourly();
    let refused = RunOutcome::Refused(RefusalCause::Temporary, TaskError::default());
    assert!(run(&mut fleet, AHEAD, refused));
    jump(&mut fleet, AHEAD, START);
    assert!(succeed(&mut fleet, START));
    assert_eq!(fleet.schedules["s"].last_success, Some(START));
}

/// Returns a fleet whose cluster `a` is suspended for a day.
fn suspended() -> Fleet {
    let mut fleet = fleet_of(&["a"]);
    let suspension = Suspension {
        reason: String::new(),
        by: String::new(),
        since: START,
        until: START + DAY,
        allow: Default::default(),
        let_finish: false,
    };
    fleet.apply(&Record::Suspended { cluster: "a".into(), suspension }, START);
    fleet
}

fn until(fleet: &Fleet) -> u64 {
    fleet.clusters["a"].suspension.as_ref().unwrap().until
}

#[test]
fn suspension_keeps_its_remaining_time() {
    let mut fleet = suspended();
    jump(&mut fleet, START, AHEAD);
    assert_eq!(until(&fleet), AHEAD + DAY);
    jump(&mut fleet, AHEAD, START);
    assert_eq!(until(&fleet), START + DAY);
    jump(&mut fleet, START, START - 300 * DAY);
    restart(&mut fleet, START + HOUR);
    assert_eq!(until(&fleet), START + DAY);
}

#[test]
fn start_with_clock_ahead_extends_a_suspension() {
    let mut fleet = suspended();
    let start_ahead = |fleet: &mut Fleet, runs_ms: u64| {
        restart(fleet, AHEAD);
        commit(fleet, AHEAD + runs_ms, |fleet| fleet.tick(AHEAD + runs_ms, &LIMITS));
    };
    restart(&mut fleet, START + 2 * HOUR);
    assert_eq!(until(&fleet), START + DAY);
    start_ahead(&mut fleet, 0);
    assert_eq!(until(&fleet), AHEAD + 22 * HOUR);
    assert_eq!(fleet.clusters_with_extended_suspension(), ["a"]);
    jump(&mut fleet, AHEAD, START + 3 * HOUR);
    assert_eq!(until(&fleet), START + DAY);
    assert!(fleet.clusters_with_extended_suspension().is_empty());

    let mut fleet = suspended();
    start_ahead(&mut fleet, DAY);
    assert_eq!(fleet.clusters["a"].suspension, None);
    assert!(fleet.clusters_with_extended_suspension().is_empty());
    jump(&mut fleet, AHEAD + DAY, START + HOUR);
    assert_eq!(until(&fleet), START + DAY);

    let mut fleet = suspended();
    start_ahead(&mut fleet, 0);
    fleet.apply(&Record::SuspensionEnded { cluster: "a".into() }, AHEAD);
    jump(&mut fleet, AHEAD, START + HOUR);
    assert_eq!(fleet.clusters["a"].suspension, None, "an operator has ended it");
}

#[test]
fn unseen_time_does_not_age_data_for_a_month() {
    let mut fleet = fleet_of(&["a"]);
    restart(&mut fleet, AHEAD);
    restart(&mut fleet, AHEAD + DAY);
    assert_eq!([2, 30].map(|days| fleet.clock.doubtful_ms(AHEAD + days * DAY)), [30 * DAY, 0]);
    restart(&mut fleet, START + DAY);
    assert_eq!(fleet.clock.doubtful_ms(START + DAY), 0);
    jump(&mut fleet, START + DAY, AHEAD);
    assert_eq!(fleet.clock.doubtful_ms(AHEAD), 29 * DAY);
}
