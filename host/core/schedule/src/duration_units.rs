//! The one syntax of durations. Callers add their limits, and the meaning of a bare number.

/// The units with their milliseconds, longest first.
const UNITS: [(&str, u64); 5] =
    [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];

/// Parses numbers with units, such as `500ms`, `1.5h` or `3d04h`, into milliseconds. Returns `None`
/// unless each number has a unit, and each unit is shorter than the one before it.
pub fn parse_duration_units(mut text: &str) -> Option<u64> {
    let (mut units, mut total_ms) = (UNITS.into_iter(), 0_u64);
    loop {
        let (number, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.')?);
        text = rest.trim_start_matches(char::is_alphabetic);
        let (_, unit_ms) = units.find(|(unit, _)| *unit == &rest[..rest.len() - text.len()])?;
        total_ms = total_ms.checked_add(multiply(number, unit_ms)?)?;
        if text.is_empty() {
            return Some(total_ms);
        }
    }
}

fn multiply(number: &str, unit_ms: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    // Ignore fractional digits beyond the ninth.
    let fraction_ms = match &fraction[..fraction.len().min(9)] {
        "" => 0,
        digits => digits.parse::<u64>().ok()? * unit_ms / 10_u64.pow(digits.len() as u32),
    };
    whole.parse::<u64>().ok()?.checked_mul(unit_ms)?.checked_add(fraction_ms)
}
