//! Points in time as files for people have them.
use quorate_ports::UnixMs;
use toml::value::{Date, Datetime, Offset, Time};

/// Milliseconds since 1970 at the beginning of a day in UTC. None before 1970, and for days that
/// there are not.
pub(crate) fn midnight(year: u16, month: u8, day: u8) -> Option<UnixMs> {
    let is_leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    let days = match month {
        2 if is_leap => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        1..=12 => 31,
        _ => return None,
    };
    if year < 1970 || !(1..=days).contains(&day) {
        return None;
    }
    // After Howard Hinnant's `days_from_civil`: years begin in March.
    let (year, month, day) = (u64::from(year), u64::from(month), u64::from(day));
    let year = if month <= 2 { year - 1 } else { year };
    let (era, year_of_era) = (year / 400, year % 400);
    let day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;
    let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    Some((era * 146_097 + day_of_era - 719_468) * 86_400_000)
}

/// The date and time in UTC, to the second.
pub(crate) fn datetime(at: UnixMs) -> Datetime {
    let days = at / 86_400_000 + 719_468;
    let (era, day_of_era) = (days / 146_097, days % 146_097);
    let year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let shifted = (5 * day_of_year + 2) / 153;
    let month = if shifted < 10 { shifted + 3 } else { shifted - 9 };
    let seconds = at / 1000 % 86_400;
    // Each is in its range by what it is the rest of.
    let date = Date {
        year: (year_of_era + era * 400 + u64::from(month <= 2)) as u16,
        month: month as u8,
        day: (day_of_year - (153 * shifted + 2) / 5 + 1) as u8,
    };
    let time = Time {
        hour: (seconds / 3600) as u8,
        minute: (seconds / 60 % 60) as u8,
        second: Some((seconds % 60) as u8),
        nanosecond: None,
    };
    Datetime { date: Some(date), time: Some(time), offset: Some(Offset::Z) }
}

/// For `#[serde(with)]`: a date and time in a TOML file, with its offset from UTC.
pub(crate) mod in_toml {
    use super::*;
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};

    pub(crate) fn serialize<S: Serializer>(at: &UnixMs, to: S) -> Result<S::Ok, S::Error> {
        datetime(*at).serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<UnixMs, D::Error> {
        let at = Datetime::deserialize(from)?;
        milliseconds(&at).ok_or_else(|| {
            D::Error::custom("a date and time with its zone is wanted, as 2001-02-03T04:05:06Z")
        })
    }

    fn milliseconds(at: &Datetime) -> Option<UnixMs> {
        let (date, time) = (at.date?, at.time?);
        let east = match at.offset? {
            Offset::Z => 0,
            Offset::Custom { minutes } => i64::from(minutes),
        };
        let minutes = u64::from(time.hour) * 60 + u64::from(time.minute);
        let seconds = minutes * 60 + u64::from(time.second.unwrap_or_default());
        let local = midnight(date.year, date.month, date.day)? + seconds * 1000;
        local.checked_add_signed(-east * 60_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_those_of_the_calendar_both_ways() {
        for (text, ms) in [
            ("1970-01-01T00:00:00Z", 0),
            ("2000-02-29T00:00:01Z", 951_782_401_000),
            ("2026-12-31T23:59:59Z", 1_798_761_599_000),
            ("2100-03-01T00:00:00Z", 4_107_542_400_000),
        ] {
            assert_eq!(datetime(ms).to_string(), text);
            let date = datetime(ms).date.unwrap();
            assert_eq!(
                midnight(date.year, date.month, date.day),
                Some(ms / 86_400_000 * 86_400_000)
            );
        }
        let none = [(2100, 2, 29), (2026, 13, 1), (2026, 4, 31), (2026, 1, 0), (1969, 12, 31)];
        for (year, month, day) in none {
            assert_eq!(midnight(year, month, day), None);
        }
    }
}
