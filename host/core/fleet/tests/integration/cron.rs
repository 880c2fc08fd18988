//! Compares cron lines with an oracle that walks through time in quarters of an hour.
use crate::fixtures::{DAY, HOUR, MINUTE, START};
use jiff::{Timestamp, tz::TimeZoneDatabase};
use quorate_fleet::{Timing, parse_period};

const STEP: u64 = 15 * MINUTE;

/// 2010-01-01 00:00 UTC. In the next ten years Apia skipped a day, and Sao_Paulo and Havana
/// changed their clocks at midnight.
const FIRST: u64 = 14_610 * DAY;
const DAYS: u64 = 3_652;

/// Zones that change their clocks on quarters of an hour, as the oracle needs.
const ZONES: [&str; 20] = [
    "UTC",
    "Africa/Cairo",
    "Africa/Casablanca",
    "America/Asuncion",
    "America/Caracas",
    "America/Havana",
    "America/New_York",
    "America/Santiago",
    "America/Sao_Paulo",
    "Antarctica/Troll",
    "Asia/Amman",
    "Asia/Kathmandu",
    "Asia/Pyongyang",
    "Asia/Tehran",
    "Australia/Lord_Howe",
    "Europe/Berlin",
    "Europe/Dublin",
    "Europe/Moscow",
    "Pacific/Apia",
    "Pacific/Chatham",
];

/// A reading of a local clock. Sunday is weekday 0.
#[derive(Clone, Copy)]
struct Local {
    minute: u64,
    hour: u64,
    day: i8,
    month: i8,
    weekday: u64,
}

/// A cron line, and its meaning.
type Line = (&'static str, fn(Local) -> bool);

const LINES: [Line; 11] = [
    ("30 2 * * *", |it| (it.hour, it.minute) == (2, 30)),
    ("@daily", |it| (it.hour, it.minute) == (0, 0)),
    ("30 1,2,3 * * *", |it| it.minute == 30 && (1..=3).contains(&it.hour)),
    ("15,45 23 * * *", |it| it.hour == 23 && it.minute % 30 == 15),
    ("0,45 0-3 * * SUN", |it| it.weekday == 0 && it.hour <= 3 && it.minute % 45 == 0),
    ("0 12 30 * MON", |it| (it.hour, it.minute) == (12, 0) && (it.day == 30 || it.weekday == 1)),
    ("0 3 29 2 *", |it| (it.month, it.day, it.hour, it.minute) == (2, 29, 3, 0)),
    ("*/15 2 * * 7", |it| it.weekday == 0 && it.hour == 2),
    ("*/30 0,23 * * FRI,SAT", |it| it.weekday >= 5 && it.hour % 23 == 0 && it.minute % 30 == 0),
    ("0 */6 * * *", |it| it.minute == 0 && it.hour % 6 == 0),
    ("30 * * 3,4,9-12 0", |it| {
        it.minute == 30 && it.weekday == 0 && matches!(it.month, 3 | 4 | 9..=12)
    }),
];

fn timestamp(at: u64) -> Timestamp {
    Timestamp::from_millisecond(at as i64).unwrap()
}

/// The number of steps before `FIRST` at which the readings begin, for zones west of UTC.
const MARGIN: u64 = DAY / STEP;

/// Returns every reading that a clock can show, in order.
fn readings() -> Vec<Local> {
    let days = FIRST / DAY - 1..FIRST / DAY + DAYS + 1;
    let of_day = |number: u64| {
        let date = jiff::tz::TimeZone::UTC.to_datetime(timestamp(number * DAY)).date();
        let (day, month, weekday) = (date.day(), date.month(), (number + 4) % 7);
        (0..96).map(move |it| Local { minute: it % 4 * 15, hour: it / 4, day, month, weekday })
    };
    days.flat_map(of_day).collect()
}

/// Returns the index of the zone's reading at each step.
fn clock_of(zone: &str) -> Vec<usize> {
    let zone = TimeZoneDatabase::bundled().get(zone).unwrap();
    let reading = |step: u64| {
        let offset = i64::from(zone.to_offset(timestamp(FIRST + step * STEP)).seconds());
        assert_eq!(offset % 900, 0);
        ((step + MARGIN) as i64 + offset / 900) as usize
    };
    (0..DAYS * DAY / STEP).map(reading).collect()
}

/// Returns the slots of a line. A fixed time fires when the clock first reaches or passes it.
fn oracle(clock: &[usize], matches: &[bool], is_fixed: bool) -> Vec<u64> {
    let (mut slots, mut reached) = (Vec::new(), clock[0]);
    for (step, &reading) in clock.iter().enumerate().skip(1) {
        let mut fires = !is_fixed && matches[reading];
        while is_fixed && reached < reading {
            reached += 1;
            fires |= matches[reached];
        }
        if fires {
            slots.push(FIRST + step as u64 * STEP);
        }
    }
    slots
}

/// Searches from around each change of clocks, and from every `stride`-th slot.
fn compare_with_oracle(stride: usize) {
    let readings = readings();
    let matches = LINES.map(|(_, meaning)| Vec::from_iter(readings.iter().copied().map(meaning)));
    for zone in ZONES {
        let clock = clock_of(zone);
        let changes = (1..clock.len()).filter(|step| clock[*step] != clock[step - 1] + 1);
        let near = changes.flat_map(|step| step - 5..step + 5).map(|it| FIRST + it as u64 * STEP);
        let near = Vec::from_iter(near.flat_map(|at| [at - 1, at]));
        for ((line, _), matches) in LINES.iter().zip(&matches) {
            let is_fixed = !line.split(' ').take(2).any(|field| field.starts_with('*'));
            let slots = oracle(&clock, matches, is_fixed);
            assert!(slots.len() >= 2, "{line}");
            let timing = Timing::parse(line, zone).unwrap();
            for &after in [FIRST].iter().chain(slots.iter().step_by(stride)).chain(&near) {
                let Some(&next) = slots.get(slots.partition_point(|it| *it <= after)) else {
                    continue;
                };
                let found = timing.next_after(after).map(timestamp);
                let from = timestamp(after);
                assert_eq!(found, Some(timestamp(next)), "{line} in {zone} after {from}");
            }
        }
    }
}

#[test]
fn cron_agrees_with_oracle_for_ten_years() {
    compare_with_oracle(29);
}

#[test]
#[ignore = "takes about a minute without optimisation"]
fn every_slot_of_ten_years_agrees_with_oracle() {
    compare_with_oracle(1);
}

#[test]
fn skipped_time_runs_at_end_of_gap() {
    for (line, zone, expected) in [
        ("30 2 30 3 *", "Europe/Berlin", "Sun 2031-03-30 03:00 CEST"),
        ("30 2-22/4 30 3 *", "Europe/Berlin", "Sun 2031-03-30 03:00 CEST"),
        ("30 23 29 3 *", "America/Nuuk", "Sun 2031-03-30 00:00 -01"),
    ] {
        let timing = Timing::parse(line, zone).unwrap();
        assert_eq!(timing.local_time(timing.next_after(START).unwrap()).unwrap(), expected);
    }
}

#[test]
fn rejects_invalid_lines_and_zones() {
    let long = format!("{}0 * * * *", "0,".repeat(100));
    let lines = ["", "* * * *", "0 0 0 * * *", "60 * * * *", "*/0 * * * *", "0 0 * * MÖN", &long];
    for line in lines.into_iter().chain(["@every", "@every 4s", "@every 60", "@reboot"]) {
        assert!(Timing::parse(line, "UTC").unwrap_err().message.starts_with("cron: "), "{line}");
    }
    let message = Timing::parse("0 25 * * *", "UTC").unwrap_err().message;
    assert_eq!(message, "cron: invalid hour '25': expected 0 to 23");
    for zone in ["", "Europe/Nowhere", "Etc/Unknown", "+02:00"] {
        assert!(Timing::parse("@daily", zone).unwrap_err().message.starts_with("zone: "), "{zone}");
    }
}

#[test]
fn period_needs_a_unit() {
    assert_eq!((parse_period("8d"), parse_period("1.5h")), (Ok(8 * DAY), Ok(3 * HOUR / 2)));
    assert_eq!(parse_period("1d12h"), Ok(36 * HOUR));
    for text in ["", "8", "d", "-1d", "1w", "3651d"] {
        assert!(parse_period(text).is_err(), "{text}");
    }
}
