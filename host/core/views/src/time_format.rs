//! Formats times and durations, and parses the times that `jobs` prints.

/// A time of day in UTC: `02:51:07Z`.
pub fn clock_time(unix_ms: u64) -> String {
    let seconds = unix_ms / 1000 % 86_400;
    format!("{:02}:{:02}:{:02}Z", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// A date and time in UTC: `2001-02-03 04:05`.
pub fn date_time(unix_ms: u64) -> String {
    format!("{} {}", date(unix_ms), &clock_time(unix_ms)[..5])
}

/// A point in time as RFC 3339 has it, in UTC with milliseconds: `2001-02-03T04:05:06.789Z`.
pub fn timestamp(unix_ms: u64) -> String {
    format!("{}T{}.{:03}Z", date(unix_ms), &clock_time(unix_ms)[..8], unix_ms % 1000)
}

/// A date in UTC: `2001-02-03`.
pub(crate) fn date(unix_ms: u64) -> String {
    let epoch = jiff::civil::date(1970, 1, 1);
    epoch.saturating_add(core::time::Duration::from_millis(unix_ms)).to_string()
}

/// Parses `2001-02-03` or `2001-02-03 04:05`, in UTC, into milliseconds since 1970. Returns `None`
/// for other texts, and for times before 1970.
pub fn parse_date_time(text: &str) -> Option<u64> {
    // The parser accepts an offset or a time zone and ignores it, which would shift the time.
    let time = text.get(10..)?;
    if time.contains(['+', '-', '[']) {
        return None;
    }
    let parsed: jiff::civil::DateTime = text.strip_suffix('Z').unwrap_or(text).parse().ok()?;
    let epoch = jiff::civil::date(1970, 1, 1).at(0, 0, 0, 0);
    parsed.duration_since(epoch).as_millis().try_into().ok()
}

/// A duration: `0.4s`, `12s`, `3m05s`, `2h07m`, `3d04h`.
pub fn duration(ms: u64) -> String {
    let seconds = ms / 1000;
    match seconds {
        0..10 => format!("{}.{}s", seconds, ms % 1000 / 100),
        10..60 => format!("{seconds}s"),
        60..3600 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        3600..86_400 => format!("{}h{:02}m", seconds / 3600, seconds / 60 % 60),
        _ => format!("{}d{:02}h", seconds / 86_400, seconds / 3600 % 24),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_calendar_dates() {
        assert_eq!(date_time(0), "1970-01-01 00:00");
        assert_eq!(date_time(951_782_400_000), "2000-02-29 00:00");
        assert_eq!(date_time(981_173_106_000), "2001-02-03 04:05");
        assert_eq!(clock_time(981_173_106_000), "04:05:06Z");
        assert_eq!(timestamp(981_173_106_007), "2001-02-03T04:05:06.007Z");
    }

    #[test]
    fn parses_only_utc_dates_and_times() {
        assert_eq!(parse_date_time("2000-02-29"), Some(951_782_400_000));
        assert_eq!(parse_date_time("2001-02-03 04:05"), Some(981_173_100_000));
        assert_eq!(parse_date_time("2001-02-03T04:05:06.007Z"), Some(981_173_106_007));
        for text in ["", "today", "2001-02-30", "1969-12-31", "2001-02-03T04:05+02:00"] {
            assert_eq!(parse_date_time(text), None, "{text}");
        }
    }

    #[test]
    fn durations_keep_two_units() {
        let cases = [(400, "0.4s"), (59_999, "59s"), (185_000, "3m05s"), (7_620_000, "2h07m")];
        for (ms, text) in cases {
            assert_eq!(duration(ms), text);
        }
    }
}
