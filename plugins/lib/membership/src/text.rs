//! Formats sizes, times, nodes and nodetool's output for messages.
use quorate_sdk::{Failure, Finished, NodeFacts};

/// Formats a size: `1.5 GiB`.
pub fn bytes(count: u64) -> String {
    let power = (count.max(1).ilog2() / 10).min(5);
    if power == 0 {
        return format!("{count} B");
    }
    let tenths = (count >> (10 * (power - 1))) * 10 / 1024;
    let unit = ["KiB", "MiB", "GiB", "TiB", "PiB"][power as usize - 1];
    format!("{}.{} {unit}", tenths / 10, tenths % 10)
}

/// Returns the FNV-1a hash of a text in hex. Nodes and stores keep it, so it must not change.
pub fn digest(text: &str) -> String {
    let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    format!("{:016x}", text.bytes().fold(0xcbf2_9ce4_8422_2325, step))
}

/// Adds up the lines `size NAME BYTES` of a script's output, as in `logs 12 B, shop 1.5 GiB`.
pub fn sizes(output: &str) -> String {
    let mut sums = std::collections::BTreeMap::<&str, u64>::new();
    let entries = output.lines().filter_map(|line| line.strip_prefix("size ")?.split_once(' '));
    for (name, size) in entries.filter_map(|(name, size)| Some((name, size.parse::<u64>().ok()?))) {
        *sums.entry(name).or_default() += size;
    }
    let all = Vec::from_iter(sums.iter().map(|(name, size)| format!("{name} {}", bytes(*size))));
    if all.is_empty() { "no data".into() } else { all.join(", ") }
}

/// Formats milliseconds since 1970: `2026-01-31 09:05:00 UTC`.
pub fn utc(ms: u64) -> String {
    const DAYS_IN_400_YEARS: u64 = 146_097;
    let (days, seconds) = (ms / 86_400_000, ms / 1000 % 86_400);
    let mut year = 1970 + days / DAYS_IN_400_YEARS * 400;
    let (mut month, mut day) = (1, days % DAYS_IN_400_YEARS);
    while day >= days_in_month(year, month) {
        day -= days_in_month(year, month);
        (year, month) = (year + month / 12, month % 12 + 1);
    }
    let (hour, minute, second) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    format!("{year}-{month:02}-{:02} {hour:02}:{minute:02}:{second:02} UTC", day + 1)
}

/// Formats the time since `then_ms` in one unit, rounded down: `90m`, `47h`, `2d`.
pub fn age(then_ms: u64, now_ms: u64) -> String {
    match now_ms.saturating_sub(then_ms) / 60_000 {
        minutes @ ..120 => format!("{minutes}m"),
        minutes @ 120..2880 => format!("{}h", minutes / 60),
        minutes => format!("{}d", minutes / 1440),
    }
}

fn days_in_month(year: u64, month: u64) -> u64 {
    let is_leap = year.is_multiple_of(4) && !year.is_multiple_of(100) || year.is_multiple_of(400);
    match month {
        2 => 28 + u64::from(is_leap),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// Lists the addresses of the first three nodes, and counts the others.
pub fn addresses(nodes: &[&NodeFacts]) -> String {
    let first: Vec<_> = nodes.iter().take(3).map(|node| node.address.as_str()).collect();
    match nodes.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

/// Describes how a nodetool call ended, in one line and without its stack trace. The operation may
/// go on in Cassandra however nodetool ended, so the caller has to read the node's state.
///
/// # Errors
/// The host refused the call, or has ended the run.
pub fn nodetool_report(end: Result<Finished, Failure>) -> Result<String, Failure> {
    let finished = match end {
        Err(failure) if ["lost", "transport"].contains(&failure.code.as_str()) => {
            return Ok(failure.message);
        }
        end => end?,
    };
    let output = [&finished.stderr.head[..], b"\n", &finished.stdout.head].concat();
    let output = String::from_utf8_lossy(&output);
    let report = output
        .lines()
        .rev()
        .find_map(|line| line.strip_prefix("error: ").or_else(|| line.strip_prefix("nodetool: ")));
    let line = match finished.succeeded() {
        true => finished.stdout.last_line(),
        false => report.map(|line| line.chars().take(300).collect()),
    };
    Ok(line.unwrap_or_else(|| finished.describe()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_sizes_and_times() {
        let sizes = [0, 1023, 1536, 3 << 30, u64::MAX].map(bytes);
        assert_eq!(sizes, ["0 B", "1023 B", "1.5 KiB", "3.0 GiB", "16383.9 PiB"]);
        assert_eq!(utc(1_767_225_599_999), "2025-12-31 23:59:59 UTC");
        assert_eq!(utc(1_709_164_800_000), "2024-02-29 00:00:00 UTC");
    }
}
