//! Tests of windows alone: parsing, and when they are open, also compared with a naive oracle.
use jiff::{Timestamp, tz::TimeZone};
use quorate_schedule::{Window, Windows};

const MINUTE: u64 = 60_000;
/// Every edge of the oracle's windows, and every change of its zones' clocks, lies on this grid.
const STEP: u64 = 15 * MINUTE;

fn at(text: &str) -> u64 {
    text.parse::<Timestamp>().unwrap().as_millisecond() as u64
}

fn windows(between: &[&str], not_between: &[&str]) -> Windows {
    let read = |texts: &[&str]| texts.iter().map(|text| text.parse().unwrap()).collect();
    Windows { between: read(between), not_between: read(not_between) }
}

/// What a clock shows: the date as 20311224, the day of the week from Monday as 1, the time as 830.
#[derive(Clone, Copy)]
struct LocalTime {
    date: i32,
    day: i8,
    time: i32,
}

/// `--between` and `--not-between` in the zone `@`, and the same by hand, of the clocks there and
/// in UTC.
type Case = (&'static [&'static str], &'static [&'static str], fn(LocalTime, LocalTime) -> bool);

const CASES: [Case; 8] = [
    (&[], &["Mon-Fri 08:00-18:00 @"], |s, _| s.day > 5 || s.time < 800 || s.time >= 1800),
    (&["Sun @"], &[], |s, _| s.day == 7),
    (&["00:15-01:45 @", "02:15-02:45 @"], &[], |s, _| matches!(s.time, 15..145 | 215..245)),
    (&["Fri-Mon 23:30-02:30 @"], &[], |s, _| {
        matches!((s.day, s.time), (5..=7 | 1, 2330..) | (6 | 7 | 1 | 2, ..230))
    }),
    (&["Sat 23:00-24:00 @", "Sun 00:00-03:00 @", "Thu,Fri 23:15-00:00 @"], &[], |s, _| {
        matches!((s.day, s.time), (6, 2300..) | (7, ..300) | (4 | 5, 2315..))
    }),
    (&["2028-02-28..2028-02-29,2033-12-31 22:00-06:00 @"], &[], |s, _| {
        matches!(
            (s.date, s.time),
            (20280228 | 20280229 | 20331231, 2200..) | (20280229 | 20280301 | 20340101, ..600)
        )
    }),
    (&["01:00-05:00 @", "03:00-09:00 @"], &["Wed,2027-03-01..2030-11-05 @"], |s, _| {
        matches!(s.time, 100..900) && s.day != 3 && !matches!(s.date, 20270301..=20301105)
    }),
    (&["Sat-Sun @"], &["22:00-01:30 UTC"], |s, utc| s.day > 5 && matches!(utc.time, 130..2200)),
];

/// The oracle looks at a clock each quarter of an hour; it shares only the zones' rules.
#[test]
fn windows_match_oracle_over_ten_years_and_zones() {
    let (first, end) = (at("2025-01-01T00:00Z"), at("2035-01-01T00:00Z"));
    let clocks = |zone: &str| -> Vec<LocalTime> {
        let zone = TimeZone::get(zone).unwrap();
        let look = |at: u64| {
            let it = zone.to_datetime(Timestamp::from_millisecond(at as i64).unwrap());
            LocalTime {
                date: it.year() as i32 * 10_000 + it.month() as i32 * 100 + it.day() as i32,
                day: it.weekday().to_monday_one_offset(),
                time: it.hour() as i32 * 100 + it.minute() as i32,
            }
        };
        (first..end).step_by(STEP as usize).map(look).collect()
    };
    let (utc, mut changes) = (clocks("UTC"), 0);
    for zone in [
        "Europe/Berlin",
        "America/New_York",
        "Asia/Kolkata",
        // Clocks are set by half an hour, and by two hours.
        "Australia/Lord_Howe",
        "Antarctica/Troll",
        // Clocks are set at midnight.
        "America/Santiago",
        "America/Havana",
        "Africa/Cairo",
        "Pacific/Chatham",
        "Pacific/Kiritimati",
    ] {
        let local = clocks(zone);
        for (between, not_between, oracle) in CASES {
            let read = |texts: &[&str]| {
                texts.iter().map(|text| text.replace('@', zone).parse().unwrap()).collect()
            };
            let windows = Windows { between: read(between), not_between: read(not_between) };
            let (mut since, mut open) = (first, windows.is_open(first));
            for (step, local) in local.iter().enumerate() {
                if oracle(*local, utc[step]) == open {
                    continue;
                }
                let now = first + step as u64 * STEP;
                assert_eq!(windows.next_change(since), Some(now), "{windows} after {since}");
                assert_eq!(windows.next_change(now - 1), Some(now), "{windows} before {now}");
                (since, open, changes) = (now, !open, changes + 1);
                assert_eq!(windows.is_open(now), open, "{windows} at {now}");
            }
            assert!(windows.next_change(since).is_none_or(|at| at >= end), "{windows}");
        }
    }
    println!("{changes} openings and closings");
    assert!(changes > 300_000);
}

#[test]
fn window_length_follows_local_time() {
    for (text, opens, minutes) in [
        ("2025-03-30 Europe/Berlin", "2025-03-29T23:00Z", 23 * 60),
        ("2025-10-26 Europe/Berlin", "2025-10-25T22:00Z", 25 * 60),
        ("2025-11-02 00:00-24:00 America/New_York", "2025-11-02T04:00Z", 25 * 60),
        ("2025-10-05 Australia/Lord_Howe", "2025-10-04T13:30Z", 23 * 60 + 30),
        ("2025-03-30 Asia/Kolkata", "2025-03-29T18:30Z", 24 * 60),
        ("2025-09-07 America/Santiago", "2025-09-07T04:00Z", 23 * 60),
        ("2025-03-30 02:30-04:00 Europe/Berlin", "2025-03-30T01:00Z", 60),
        ("2099-12-31 23:59-0:01 utc", "2099-12-31T23:59Z", 2),
    ] {
        let windows = windows(&[text], &[]);
        assert_eq!(windows.next_open(at("2025-01-01T00:00Z")), Some(at(opens)), "{text}");
        assert_eq!(windows.next_change(at(opens)), Some(at(opens) + minutes * MINUTE), "{text}");
    }
}

#[test]
fn repeated_local_time_opens_twice() {
    let windows = windows(&["2025-10-26 02:10-02:20 Europe/Berlin"], &[]);
    let next = |from| windows.zoned_time(windows.next_open(at(from)).unwrap()).unwrap().text;
    assert_eq!(next("2025-10-26T00:00Z"), "Sun 2025-10-26 02:10 CEST");
    assert_eq!(next("2025-10-26T00:20Z"), "Sun 2025-10-26 02:10 CET");
}

#[test]
fn some_windows_never_open() {
    let now = at("2025-01-01T00:00Z");
    for never in [
        windows(&["2024-12-31 UTC"], &[]),
        windows(&["2025-03-30 02:00-03:00 Europe/Berlin"], &[]),
        windows(&[], &["Mon-Sun Europe/Berlin"]),
        windows(&[], &["08:00-18:00 Europe/Berlin", "18:00-08:00 Europe/Berlin"]),
        windows(&["Sat 10:00-11:00 UTC"], &["Sat Asia/Kolkata"]),
    ] {
        assert_eq!(never.next_open(now), None, "{never}");
    }
    let in_summer = windows(&["10:00-11:00 Europe/Berlin"], &["09:00-10:00 UTC"]);
    assert_eq!(in_summer.next_open(now), Some(at("2025-03-30T08:00Z")));
}

#[test]
fn rejects_malformed_windows() {
    for (text, why) in [
        ("", "expected days, times or both"),
        ("UTC", "expected days, times or both"),
        ("Mon, Tue 08:00-18:00 UTC", "expected days, times or both"),
        ("Mon-Fri 08:00-18:00", "end the window with one"),
        ("Mon Europe/Berlim", "not a time zone"),
        ("Mon Etc/Unknown", "not a time zone"),
        ("Mon +02:00", "not a time zone"),
        ("Mön UTC", "not a day of the week"),
        ("Mon, UTC", "not a day of the week"),
        ("Mon-Tue-Wed UTC", "not a day of the week"),
        ("Mon 8-18 UTC", "two times"),
        ("08:00 UTC", "two times"),
        ("+8:00-09:00 UTC", "two times"),
        ("08:60-10:00 UTC", "two times"),
        ("08:00-24:01 UTC", "two times"),
        ("24:00-06:00 UTC", "cannot begin at 24:00"),
        ("08:00-08:00 UTC", "begins and ends at the same time"),
        ("2031-02-29 UTC", "not a date"),
        ("2031-02-01T10 UTC", "not a date"),
        ("2031-02-01.. UTC", "not a date"),
        ("9999-01-01 UTC", "not a date"),
        ("2031-02-02..2031-02-01 UTC", "ends before it begins"),
    ] {
        let error = text.parse::<Window>().unwrap_err().to_string();
        assert!(error.contains(why), "{text}: {error}");
    }
}
