//! The names of the entries that store a maintenance mark: `mark,HOST_ID,SERIAL,INDEX,COUNT,PART`.
//!
//! Entries are empty files, and a name has at most 255 bytes, so a mark may take several. It counts
//! once all are there.
use super::dir_names::{decode_name, percent_encode};
use quorate_ports::{MaintenanceMark, MarkEntry};
use std::collections::BTreeMap;

const PART_BYTES: usize = 160;
/// The content of an entry that ends a maintenance.
const ENDED: &str = "ended";

/// Returns the beginning of the names of all entries about a node.
pub(super) fn name_prefix(entry: &MarkEntry) -> String {
    format!("mark,{}", percent_encode(&entry.host_id))
}

/// Returns the names that store an entry. They have no character that is special to a shell.
pub(super) fn entry_names(entry: &MarkEntry) -> Vec<String> {
    let content = entry.mark.as_ref().map_or(ENDED.into(), |mark| {
        let MaintenanceMark { reason, by, since, until } = mark;
        format!("{since}+{until}+{}+{}", percent_encode(by), percent_encode(reason))
    });
    let parts = content.as_bytes().chunks(PART_BYTES).map(String::from_utf8_lossy);
    let (prefix, serial, count) = (name_prefix(entry), entry.serial, parts.len());
    let name = |(index, part)| format!("{prefix},{serial},{index},{count},{part}");
    parts.enumerate().map(name).collect()
}

/// Parses the complete entries among these names.
pub(crate) fn parse_marks<'a>(names: impl Iterator<Item = &'a str>) -> Vec<MarkEntry> {
    let mut found: BTreeMap<(&str, u64, usize), BTreeMap<usize, &str>> = BTreeMap::new();
    for name in names {
        if let ["mark", id, serial, index, count, part] = Vec::from_iter(name.split(','))[..]
            && let (Ok(serial), Ok(index), Ok(count)) =
                (serial.parse(), index.parse(), count.parse())
        {
            found.entry((id, serial, count)).or_default().insert(index, part);
        }
    }
    found.retain(|(.., count), parts| parts.keys().copied().eq(0..*count));
    let entries = found.into_iter().filter_map(|((id, serial, _), parts)| {
        let content: String = parts.into_values().collect();
        let mark = if content == ENDED { None } else { Some(parse_content(&content)?) };
        Some(MarkEntry { host_id: decode_name(id), serial, mark })
    });
    entries.collect()
}

fn parse_content(content: &str) -> Option<MaintenanceMark> {
    let [since, until, by, reason] = Vec::from_iter(content.split('+'))[..] else { return None };
    // A single `%` stands for the empty text.
    let text =
        |field: &str| decode_name(field.trim_end_matches('%')).replace(char::is_control, " ");
    let (since, until) = (since.parse().ok()?, until.parse().ok()?);
    Some(MaintenanceMark { reason: text(reason), by: text(by), since, until })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn half_written_mark_does_not_count() {
        let mark = MaintenanceMark::new(None, Some(&"é".repeat(99)), None, "ann", 1);
        let entry = MarkEntry { host_id: "a-1".into(), serial: 1, mark: Some(mark) };
        let names = entry_names(&entry);
        let parse = |count| parse_marks(names.iter().map(String::as_str).take(count));
        assert_eq!(parse(names.len() - 1), []);
        assert_eq!(parse(names.len()), [entry]);
    }
}
