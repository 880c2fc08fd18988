//! A single window: days and times of day in a time zone.
mod days;

use alloc::{format, string::String, vec::Vec};
use core::{fmt, str::FromStr};
use days::DayRange;
use jiff::{
    Timestamp,
    civil::{Date, Time},
    tz::{TimeZone, TimeZoneDatabase},
};
use serde::{Deserialize, Serialize};

/// A day without a change of the clocks, in milliseconds.
pub(crate) const DAY_MS: u64 = 86_400_000;

const SYNTAX_HINT: &str = "expected days, times or both, then a time zone: 'Mon-Fri 08:00-18:00 \
    Europe/Berlin', '2031-12-24..2031-12-26 UTC'";

/// Days and times in a zone, such as `Mon-Fri 08:00-18:00 Europe/Berlin`. The window covers a
/// moment if the zone's local time matches. An hour that occurs twice counts twice, and a skipped
/// hour does not count.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Window {
    /// As it was typed; all else follows from it.
    text: String,
    /// The days on which it begins; empty: every day.
    days: Vec<DayRange>,
    /// Its first moment, in milliseconds after 00:00.
    from_ms: u64,
    /// The first moment after it; on the next day where that is before `from`.
    to_ms: u64,
    zone: TimeZone,
}

/// The error for text that is not a valid window.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidWindow(String);

impl Window {
    /// Whether a moment lies in it.
    pub(crate) fn covers(&self, at: u64) -> bool {
        let local = self.zone.to_datetime(timestamp(at));
        let (date, time) = (local.date(), since_midnight(local.time()));
        let begins =
            |date: Date| self.days.is_empty() || self.days.iter().any(|d| d.contains(date));
        if self.from_ms < self.to_ms {
            return (self.from_ms..self.to_ms).contains(&time) && begins(date);
        }
        time >= self.from_ms && begins(date)
            || time < self.to_ms && date.yesterday().is_ok_and(begins)
    }

    /// Returns the next moment at which [`covers`](Self::covers) may change: local time reaches the
    /// start or the end, or the zone's offset changes.
    pub(crate) fn next_edge(&self, at: u64) -> u64 {
        let time = since_midnight(self.zone.to_datetime(timestamp(at)).time());
        let shows = |edge: u64| at + if edge > time { edge - time } else { edge + DAY_MS - time };
        let set = self.zone.following(timestamp(at)).next();
        let set = set.map_or(u64::MAX, |set| set.timestamp().as_millisecond() as u64);
        shows(self.from_ms).min(shows(self.to_ms)).min(set)
    }

    /// A moment after the last date that it names, if it names any.
    pub(crate) fn after_dates(&self) -> Option<u64> {
        let year = self.days.iter().filter_map(DayRange::last_year).max()?;
        Some((year - 1969) as u64 * 366 * DAY_MS)
    }

    /// Formats a moment in the window's zone.
    pub(crate) fn format_time(&self, at: u64) -> String {
        let zoned = timestamp(at).to_zoned_datetime(self.zone.clone());
        format!("{}", zoned.strftime("%a %Y-%m-%d %H:%M %Z"))
    }
}

/// The calendar ends with the year 9999.
fn timestamp(at: u64) -> Timestamp {
    let known = i64::try_from(at).ok().and_then(|at| Timestamp::from_millisecond(at).ok());
    known.unwrap_or(Timestamp::MAX)
}

fn since_midnight(time: Time) -> u64 {
    time.duration_since(Time::midnight()).as_millis() as u64
}

impl FromStr for Window {
    type Err = InvalidWindow;

    fn from_str(text: &str) -> Result<Self, InvalidWindow> {
        parse_window(text).map_err(InvalidWindow)
    }
}

fn parse_window(text: &str) -> Result<Window, String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let (days, times, zone) = match words[..] {
        [times, zone] if times.contains(':') => (None, Some(times), zone),
        [days, zone] => (Some(days), None, zone),
        [days, times, zone] => (Some(days), Some(times), zone),
        _ => return Err(SYNTAX_HINT.into()),
    };
    let known = TimeZoneDatabase::bundled().get(zone).ok().filter(|zone| !zone.is_unknown());
    let zone = known.ok_or_else(|| {
        format!(
            "{zone:?} is not a time zone: end the window with one, such as Europe/Berlin or UTC"
        )
    })?;
    let days = days.into_iter().flat_map(|days| days.split(','));
    let days = days.map(DayRange::parse).collect::<Result<_, _>>()?;
    let (from_ms, to_ms) = times.map_or(Ok((0, DAY_MS)), parse_time_span)?;
    Ok(Window { text: words.join(" "), days, from_ms, to_ms, zone })
}

fn parse_time_span(text: &str) -> Result<(u64, u64), String> {
    let both = text.split_once('-').and_then(|(from, to)| parse_time(from).zip(parse_time(to)));
    match both {
        None => Err(format!(
            "invalid times {text:?}: expected two times from 00:00 to 24:00, such as 08:00-18:00"
        )),
        Some((DAY_MS, _)) => {
            Err("a window cannot begin at 24:00: use 00:00 of the next day".into())
        }
        Some((from, to)) if from == to => Err(format!(
            "{text} begins and ends at the same time: for a whole day, write 00:00-24:00"
        )),
        Some(both) => Ok(both),
    }
}

fn parse_time(text: &str) -> Option<u64> {
    let (hour, minute) = text.split_once(':')?;
    let digits = hour.bytes().chain(minute.bytes()).all(|byte| byte.is_ascii_digit());
    if !digits || hour.len() > 2 || minute.len() != 2 {
        return None;
    }
    let (hour, minute): (u64, u64) = (hour.parse().ok()?, minute.parse().ok()?);
    Some((hour * 60 + minute) * 60_000).filter(|time| minute < 60 && *time <= DAY_MS)
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl PartialEq for Window {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Window {}

impl TryFrom<String> for Window {
    type Error = InvalidWindow;

    fn try_from(text: String) -> Result<Self, InvalidWindow> {
        text.parse()
    }
}

impl From<Window> for String {
    fn from(window: Window) -> Self {
        window.text
    }
}
