//! Parses durations as they are typed on the command line.
use quorate_schedule::parse_duration_units;

/// The longest duration that can be asked for: a year.
pub(crate) const YEAR_MS: u64 = 365 * 86_400_000;

/// Parses a duration such as `500ms`, `1.5m`, `1h30m` or `2d` into milliseconds. A number without a
/// unit means seconds, as in cstar.
///
/// # Errors
/// A description of valid durations.
pub fn parse_duration(text: &str) -> Result<u64, String> {
    parse_up_to(text, YEAR_MS, "one year")
}

/// Like [`parse_duration`], for a command's argument, which may be the retention of backups.
///
/// # Errors
/// A description of valid durations.
pub fn parse_long_duration(text: &str) -> Result<u64, String> {
    parse_up_to(text, 30 * YEAR_MS, "30 years")
}

fn parse_up_to(text: &str, max_ms: u64, max_text: &str) -> Result<u64, String> {
    let is_bare = text.chars().all(|c| c.is_ascii_digit() || c == '.');
    match parse_duration_units(&format!("{text}{}", if is_bare { "s" } else { "" })) {
        Some(ms) if ms <= max_ms => Ok(ms),
        Some(_) => Err(format!("the maximum is {max_text}")),
        None => Err("expected a number with ms, s, m, h or d, such as 90s or 1h30m".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_units() {
        assert_eq!(parse_duration("500ms"), Ok(500));
        assert_eq!(parse_duration("90"), Ok(90_000));
        assert_eq!(parse_duration("10m"), Ok(600_000));
        assert_eq!(parse_duration("0.5"), Ok(500));
        assert_eq!(parse_duration("1.25m"), Ok(75_000));
        assert_eq!(parse_duration("2.s"), Ok(2_000));
        assert!(parse_duration(".5s").is_err());
        assert!(parse_duration("1.2.3s").is_err());
        assert_eq!(parse_long_duration("2555d"), Ok(7 * YEAR_MS));
        assert_eq!(parse_duration("1d"), Ok(86_400_000));
        assert_eq!(parse_duration("3d04h"), Ok(76 * 3_600_000));
        assert_eq!(parse_duration("1h30m05s20ms"), Ok(5_405_020));
        for text in ["", "1h30", "30m1h", "1m1m", "1h 30m", "-1s", "1w", "1µs", "366d"] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
        assert!(parse_duration("s").is_err());
        assert!(parse_duration("99999999999999999h").is_err());
    }
}
