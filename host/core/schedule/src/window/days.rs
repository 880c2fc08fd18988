//! The days of a window: of the week, or of the calendar.
use alloc::{format, string::String};
use jiff::civil::{Date, Weekday};

const WEEKDAY_NAMES: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// Consecutive days, given by the first and the last.
#[derive(Clone, Debug)]
pub(super) enum DayRange {
    Weekly(Weekday, Weekday),
    Dates(Date, Date),
}

impl DayRange {
    /// Reads `Sat`, `Fri-Mon`, `2031-12-24` or `2031-12-24..2031-12-26`.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        if !text.starts_with(|first: char| first.is_ascii_digit()) {
            let (first, last) = text.split_once('-').unwrap_or((text, text));
            return Ok(Self::Weekly(parse_weekday(first)?, parse_weekday(last)?));
        }
        let (first, last) = text.split_once("..").unwrap_or((text, text));
        match (parse_date(first)?, parse_date(last)?) {
            (first, last) if first <= last => Ok(Self::Dates(first, last)),
            _ => Err(format!("{text} ends before it begins")),
        }
    }

    pub(super) fn contains(&self, date: Date) -> bool {
        match *self {
            Self::Weekly(first, last) => date.weekday().since(first) <= last.since(first),
            Self::Dates(first, last) => (first..=last).contains(&date),
        }
    }

    pub(super) fn last_year(&self) -> Option<i16> {
        match self {
            Self::Weekly(..) => None,
            Self::Dates(_, last) => Some(last.year()),
        }
    }
}

fn parse_weekday(text: &str) -> Result<Weekday, String> {
    let mut week = WEEKDAY_NAMES.iter().zip(Weekday::Monday.cycle_forward());
    let found = week.find_map(|(name, day)| name.eq_ignore_ascii_case(text).then_some(day));
    found.ok_or_else(|| {
        format!("{text:?} is not a day of the week: use {}", WEEKDAY_NAMES.join(", "))
    })
}

/// Parses a date. The years are bounded, because the next opening is searched day by day.
fn parse_date(text: &str) -> Result<Date, String> {
    let is_plain = |date: &Date| format!("{date}") == text && (1970..2100).contains(&date.year());
    text.parse().ok().filter(is_plain).ok_or_else(|| {
        format!(
            "{text:?} is not a date from 1970 to 2099: write 2031-12-24 or 2031-12-24..2031-12-26"
        )
    })
}
