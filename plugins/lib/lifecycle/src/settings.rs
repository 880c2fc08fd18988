//! The top-level keys of cassandra.yaml that each release accepts. Cassandra refuses to start with
//! any other key. Deprecated and ignored keys count as accepted.
use crate::{Line, Release};
use quorate_confedit::spelling;

const TABLE: &str = include_str!("settings.txt");
/// The newest patch release of each line in the table.
const NEWEST: [(Line, u32); 5] =
    [(Line(3, 0), 31), (Line(3, 11), 19), (Line(4, 0), 19), (Line(4, 1), 10), (Line(5, 0), 9)];

/// The table's answer for one key and one release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// The release's line has the key.
    Accepted,
    /// The release does not start with the key.
    Rejected,
    /// The table lacks the key, but the release is a later patch or a vendor's build.
    Doubtful,
    /// The table does not cover the release's line.
    NoTable,
}

struct Row {
    name: &'static str,
    lines: &'static str,
    newest_name: &'static str,
}

impl Row {
    /// Returns the first patch release that may have the key; `None` if the line lacks the key.
    fn first_patch(&self, line: Line) -> Option<u32> {
        let line = line.to_string();
        self.lines.split(',').find_map(|entry| match entry.strip_prefix(&line)? {
            "" => Some(0),
            patch => patch.strip_prefix('.')?.parse().ok(),
        })
    }
}

fn rows() -> impl Iterator<Item = Row> {
    TABLE.lines().filter(|row| !row.starts_with('#')).filter_map(|row| {
        let (name, rest) = row.split_once(' ')?;
        let (lines, newest_name) = rest.split_once(' ').unwrap_or((rest, name));
        Some(Row { name, lines, newest_name })
    })
}

fn row(key: &str) -> Option<Row> {
    rows().find(|row| row.name == key)
}

fn names(line: Line) -> impl Iterator<Item = &'static str> {
    rows().filter(move |row| row.first_patch(line).is_some()).map(|row| row.name)
}

/// Returns `true` if some release in the table has this top-level key.
pub fn is_known(key: &str) -> bool {
    row(key).is_some()
}

/// Returns the top-level part of `name.child`.
pub fn top(key: &str) -> &str {
    key.split_once('.').map_or(key, |(top, _)| top)
}

/// Returns `None` for vendors' builds and pre-releases, which have no plain patch number.
fn patch_number(release: &Release) -> Option<u32> {
    release.to_string().splitn(3, '.').nth(2)?.parse().ok()
}

/// Returns `true` if the table has every key of the release.
pub(crate) fn has_all_keys_of(release: &Release) -> bool {
    patch_number(release).is_some_and(|patch| {
        NEWEST.iter().any(|(line, newest)| *line == release.line() && patch <= *newest)
    })
}

/// Returns the keys of all releases.
pub(crate) fn all_names() -> impl Iterator<Item = &'static str> {
    rows().map(|row| row.name)
}

/// Looks up whether the release starts with the key. Of `name.child`, only `name` is looked up.
pub fn support(key: &str, release: &Release) -> Support {
    let (key, line) = (top(key), release.line());
    let Some((_, newest)) = NEWEST.into_iter().find(|(covered, _)| *covered == line) else {
        return Support::NoTable;
    };
    let patch = patch_number(release);
    let row = row(key);
    if let Some(first) = row.as_ref().and_then(|row| row.first_patch(line)) {
        let is_too_old = patch.is_some_and(|patch| patch < first);
        return if is_too_old { Support::Rejected } else { Support::Accepted };
    }
    // No patch release renames a setting, or adds one that is a single letter away from another.
    let is_renamed = name_in(key, line).is_some();
    let is_typo = row.is_none() && names(line).any(|name| spelling::distance(key, name) <= 1);
    match patch {
        Some(patch) if patch <= newest || is_renamed => Support::Rejected,
        _ if is_typo => Support::Rejected,
        _ => Support::Doubtful,
    }
}

/// Returns whether the text gives a value to a name such as `keystore_password`, at any depth.
pub fn holds_secret(text: &str) -> bool {
    let endings = ["password", "passwd", "passphrase", "secret", "secret_key", "secretkey"];
    text.to_ascii_lowercase().rsplit(['=', ':']).skip(1).any(|name| {
        endings.iter().any(|ending| name.trim_end_matches([' ', '"', '\'']).ends_with(ending))
    })
}

/// Returns the older and newer names of the key's setting.
pub fn other_names(key: &str) -> Vec<&'static str> {
    let Some(newest) = row(key).map(|row| row.newest_name) else { return Vec::new() };
    let same = rows().filter(|row| row.newest_name == newest && row.name != key);
    same.map(|row| row.name).collect()
}

/// Returns the line's name for the key's setting, which is the key itself if the line accepts it.
pub fn name_in(key: &str, line: Line) -> Option<&'static str> {
    let others = other_names(key);
    names(line).find(|name| *name == key).or_else(|| names(line).find(|it| others.contains(it)))
}

/// Returns the line's key of which this one is most likely a misspelling.
pub fn closest(key: &str, line: Line) -> Option<&'static str> {
    spelling::closest(top(key), names(line))
}

/// Returns the end of a message about a key that isn't accepted: empty, or `; ` and a hint.
pub fn advice(key: &str, line: Line) -> String {
    let key = top(key);
    let Some(row) = row(key) else {
        return closest(key, line).map(|it| format!("; did you mean {it}?")).unwrap_or_default();
    };
    if row.first_patch(line).is_some() {
        return format!("; it needs a later patch version of {line}");
    }
    if let Some(name) = name_in(key, line) {
        return format!("; {line} calls it {name}");
    }
    let lines = NEWEST.iter().map(|(line, _)| *line).filter(|it| row.first_patch(*it).is_some());
    match (lines.clone().find(|it| *it > line), lines.max()) {
        (Some(later), _) => format!("; it was added in {later}"),
        (None, Some(last)) => format!("; it was removed after {last}"),
        (None, None) => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::{Support::*, *};

    #[test]
    fn support_depends_on_line_and_patch() {
        for (key, release, expected) in [
            ("concurrent_reads", "3.0.9", Accepted),
            ("client_encryption_options.enabled", "3.11.19", Accepted),
            ("read_request_timeout_in_ms", "5.0.4", Accepted),
            ("commitlog_sync_batch_window_in_ms", "4.1.9", Accepted),
            ("commitlog_sync_batch_window_in_ms", "5.0.4", Rejected),
            ("thrift_max_message_length_in_mb", "4.0.17", Rejected),
            ("read_request_timeout", "3.11.19", Rejected),
            ("read_request_timeout", "4.0.99", Rejected),
            ("auto_repair", "5.0.4", Rejected),
            ("auto_repair", "5.0.9", Accepted),
            ("concurent_reads", "5.0.99", Rejected),
            ("a_future_key", "5.0.9", Rejected),
            ("a_future_key", "5.0.99", Doubtful),
            ("a_vendors_key", "4.0.0.2284", Doubtful),
            ("a_future_key", "6.0-alpha2", NoTable),
        ] {
            assert_eq!(
                support(key, &Release::parse(release).unwrap()),
                expected,
                "{key} {release}"
            );
        }
    }

    #[test]
    fn advice_names_the_likely_cause() {
        for (key, line, expected) in [
            ("concurent_reads", Line(4, 1), "; did you mean concurrent_reads?"),
            ("Concurrent-Reads", Line(4, 1), "; did you mean concurrent_reads?"),
            ("read_request_timeout", Line(3, 11), "; 3.11 calls it read_request_timeout_in_ms"),
            ("start_rpc", Line(4, 1), "; it was removed after 3.11"),
            ("storage_compatibility_mode", Line(4, 0), "; it was added in 5.0"),
            ("auto_repair", Line(5, 0), "; it needs a later patch version of 5.0"),
            ("nonsense", Line(4, 1), ""),
        ] {
            assert_eq!(advice(key, line), expected);
        }
    }

    #[test]
    fn every_row_has_a_covered_line() {
        for row in rows() {
            let covered = NEWEST.iter().filter(|(line, _)| row.first_patch(*line).is_some());
            assert_eq!(covered.count(), row.lines.split(',').count(), "{}", row.name);
        }
    }
}
