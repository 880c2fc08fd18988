//! Settings that are lists of `KEY=VALUE`, and that `cluster set` changes entry by entry.
use crate::{HEALTH_CHECK_SETTING, PROVIDER_SETTING};

/// The keys of these settings.
pub const KEYED_SETTINGS: [&str; 2] = [PROVIDER_SETTING, HEALTH_CHECK_SETTING];

/// The forms of a key in `cluster set --unset`.
pub const UNSET_HINT: &str =
    "write KEY, labels.KEY, provider-setting.KEY, health-check.NAME or arguments.COMMAND.NAME";

fn key_of(entry: &str) -> &str {
    entry.split_once('=').map_or(entry, |(key, _)| key).trim()
}

/// Removes the entry with the key of `text`, which is `KEY` or `KEY=VALUE`. Returns `false` if
/// there was none.
pub fn remove_entry(entries: &mut Vec<String>, text: &str) -> bool {
    entries.extract_if(.., |entry| key_of(entry) == key_of(text)).count() > 0
}

/// Returns the `new` entries, after the `saved` ones that have other keys.
pub fn merge_entries(mut saved: Vec<String>, new: Vec<String>) -> Vec<String> {
    for entry in &new {
        remove_entry(&mut saved, entry);
    }
    [saved, new].concat()
}
