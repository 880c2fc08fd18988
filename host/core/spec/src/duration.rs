//! Parses durations as they are typed on the command line.

/// The longest duration that can be asked for: a year.
pub(crate) const YEAR_MS: u64 = 365 * 86_400_000;

/// Parses a duration such as `500ms`, `90s`, `1.5m` or `1h` into milliseconds. A number without a
/// unit means seconds, as in cstar.
///
/// # Errors
/// A description of valid durations.
pub fn parse_duration(text: &str) -> Result<u64, String> {
    let split = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (digits, unit) = text.split_at(split);
    let factor = match unit {
        "ms" => 1,
        "" | "s" => 1_000,
        "m" => 60_000,
        "h" => 3_600_000,
        _ => return Err("expected a number with ms, s, m or h, such as 90s".into()),
    };
    let wrong = |_| "expected a number first, such as 90s".to_owned();
    let (whole, part) = digits.split_once('.').unwrap_or((digits, ""));
    let number: u64 = whole.parse().map_err(wrong)?;
    // Ignore fractional digits beyond the ninth.
    let part = &part[..part.len().min(9)];
    let more = match part.is_empty() {
        true => 0,
        false => part.parse::<u64>().map_err(wrong)? * factor / 10_u64.pow(part.len() as u32),
    };
    match number.checked_mul(factor).and_then(|ms| ms.checked_add(more)) {
        Some(ms) if ms <= YEAR_MS => Ok(ms),
        _ => Err("the maximum is one year".into()),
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
        assert!(parse_duration("1d").is_err());
        assert!(parse_duration("s").is_err());
        assert!(parse_duration("99999999999999999h").is_err());
    }
}
