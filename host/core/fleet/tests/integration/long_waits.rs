//! The alarm for tasks that wait for hours.
use crate::fixtures::*;
use quorate_fleet::{Fleet, Limits, LongWaits, RunOutcome};
use std::ops::Range;

#[test]
fn scheduled_repairs_take_turns_without_an_alarm() {
    for (first, expected) in [(REPAIR, 0), (DISRUPTIVE, 1)] {
        let (mut fleet, mut waits) = (fleet_of(&["a", "b"]), LongWaits::default());
        for (cluster, needs) in [("a", first), ("a", REPAIR), ("b", REPAIR)] {
            let work = submission(cluster, request("work"), needs);
            let mut task = fleet.submit(&admin(), work, START).unwrap().remove(0);
            task.schedule = Some("weekly".into());
            fleet.apply(&queued(task), START);
        }
        let limits = Limits { max_running: 1, ..LIMITS };
        commit(&mut fleet, START, |fleet| fleet.advance_queues(START, &limits));
        let alarms = (240..260).map(|at| waits.update(&fleet, START + at * MINUTE, &limits).len());
        assert_eq!(alarms.max(), Some(expected));
    }
}

#[test]
fn long_wait_has_one_alarm_for_each_cause_until_it_ends() {
    let (mut fleet, mut waits) = (fleet_of(&["a", "b", "c"]), LongWaits::default());
    let ids = ["a", "a", "b", "c"].map(|cluster| {
        let restart = submission(cluster, request("restart"), DISRUPTIVE);
        let task = fleet.submit(&admin(), restart, START).unwrap().remove(0);
        fleet.apply(&queued(task.clone()), START);
        task.id
    });
    commit(&mut fleet, START, |it| it.advance_queues(START, &Limits { max_running: 1, ..LIMITS }));
    let mut after = |fleet: &Fleet, minutes: Range<u64>| {
        minutes.fold(Vec::new(), |_, minute| waits.update(fleet, START + minute * MINUTE, &LIMITS))
    };
    assert!(after(&fleet, 0..250).is_empty());
    let [busy, behind] = <[_; 2]>::try_from(after(&fleet, 250..251)).unwrap();
    assert!(busy.0.is_empty() && busy.1.contains("--max-running"), "{busy:?}");
    assert!(behind.1.contains(&ids[1]) && behind.1.contains("(behind)"), "{behind:?}");

    let now = START + 251 * MINUTE;
    commit(&mut fleet, now, |it| it.finish_try(&ids[0], RunOutcome::Ended(DONE), now));
    commit(&mut fleet, now, |it| it.advance_queues(now, &LIMITS));
    assert_eq!(after(&fleet, 251..253).len(), 2, "these tries may still fail");
    assert!(after(&fleet, 253..254).is_empty());
}
