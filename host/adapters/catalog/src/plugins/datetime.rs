//! Converts between Unix time and the calendar dates in `plugins.lock` and in files of allowed
//! signers.
use jiff::civil;
use quorate_ports::UnixMs;
use std::time::Duration;
use toml::value::{Date, Datetime, Offset, Time};

const EPOCH: civil::DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);

/// Returns the start of a day in UTC, in milliseconds since 1970; `None` for an earlier or invalid
/// date.
pub(crate) fn midnight_ms(year: u16, month: u8, day: u8) -> Option<UnixMs> {
    let (month, day) = (month.try_into().ok()?, day.try_into().ok()?);
    let date = civil::Date::new(year.try_into().ok()?, month, day).ok()?;
    civil::DateTime::from(date).duration_since(EPOCH).as_millis().try_into().ok()
}

/// Returns the date and time in UTC, to the second.
pub(crate) fn to_datetime(at: UnixMs) -> Datetime {
    let utc = EPOCH.saturating_add(Duration::from_millis(at));
    let date = Date {
        year: utc.year().unsigned_abs(),
        month: utc.month().unsigned_abs(),
        day: utc.day().unsigned_abs(),
    };
    let time = Time {
        hour: utc.hour().unsigned_abs(),
        minute: utc.minute().unsigned_abs(),
        second: Some(utc.second().unsigned_abs()),
        nanosecond: None,
    };
    Datetime { date: Some(date), time: Some(time), offset: Some(Offset::Z) }
}

/// For `#[serde(with)]`: a date and time in a TOML file, with its offset from UTC.
pub(crate) mod in_toml {
    use super::*;
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};

    pub(crate) fn serialize<S: Serializer>(at: &UnixMs, to: S) -> Result<S::Ok, S::Error> {
        to_datetime(*at).serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<UnixMs, D::Error> {
        let at = Datetime::deserialize(from)?;
        to_unix_ms(&at).ok_or_else(|| {
            D::Error::custom(
                "expected a date and time with a time zone, such as 2001-02-03T04:05:06Z",
            )
        })
    }

    fn to_unix_ms(at: &Datetime) -> Option<UnixMs> {
        let (date, time) = (at.date?, at.time?);
        let east = match at.offset? {
            Offset::Z => 0,
            Offset::Custom { minutes } => i64::from(minutes),
        };
        let minutes = u64::from(time.hour) * 60 + u64::from(time.minute);
        let seconds = minutes * 60 + u64::from(time.second.unwrap_or_default());
        let local = midnight_ms(date.year, date.month, date.day)? + seconds * 1000;
        local.checked_add_signed(-east * 60_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_convert_in_both_directions() {
        for (text, ms) in [
            ("1970-01-01T00:00:00Z", 0),
            ("2000-02-29T00:00:01Z", 951_782_401_000),
            ("2026-12-31T23:59:59Z", 1_798_761_599_000),
            ("2100-03-01T00:00:00Z", 4_107_542_400_000),
        ] {
            assert_eq!(to_datetime(ms).to_string(), text);
            let date = to_datetime(ms).date.unwrap();
            assert_eq!(
                midnight_ms(date.year, date.month, date.day),
                Some(ms / 86_400_000 * 86_400_000)
            );
        }
        let none = [(2100, 2, 29), (2026, 13, 1), (2026, 4, 31), (2026, 1, 0), (1969, 12, 31)];
        for (year, month, day) in none {
            assert_eq!(midnight_ms(year, month, day), None);
        }
    }
}
