//! Reads the top level of a `cassandra.yaml` in block style. The reader shares no code with the
//! product's editor.
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use crate::sim_spec::SimRelease;

/// The keys of `Config.java`, each with the releases that have it.
const KEYS: &str = include_str!("../../../../plugins/lib/lifecycle/src/settings.txt");

/// Each key with its value, or with the items of its list.
#[derive(Debug, Default)]
pub(super) struct YamlSettings(BTreeMap<String, Vec<String>>);

impl YamlSettings {
    /// Refuses a key that the release doesn't know, or a wrong number, in Cassandra's words.
    pub(super) fn read(text: &str, version: SimRelease) -> io::Result<Self> {
        let mut found: Vec<(String, Vec<String>)> = Vec::new();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            let line = line.split(" #").next().unwrap_or_default().trim_end();
            let item = line.trim_start().strip_prefix("- ");
            if let (Some(item), Some((_, values))) = (item, found.last_mut()) {
                values.extend(scalar(item));
            } else if !line.is_empty() && !line.starts_with(' ') {
                let (key, value) = line.split_once(':').ok_or(io::Error::other("Invalid yaml"))?;
                if !is_known_key(version, key) {
                    return Err(io::Error::other(format!(
                        "Invalid yaml. Please remove properties [{key}] from your cassandra.yaml"
                    )));
                }
                scalar(value).map_or(Ok(()), |value| check_number(key, &value))?;
                found.push((key.to_owned(), scalar(value).into_iter().collect()));
            }
        }
        let settings = Self(found.into_iter().collect());
        match ["partitioner", "endpoint_snitch"].iter().find(|key| settings.values(key).is_empty())
        {
            Some(key) => Err(io::Error::other(format!("Missing directive: {key}"))),
            None => Ok(settings),
        }
    }

    pub(super) fn values(&self, key: &str) -> &[String] {
        self.0.get(key).map_or(&[], Vec::as_slice)
    }

    /// Returns the settings as Java prints them, except for lists and maps.
    pub(super) fn printed(&self) -> BTreeMap<String, String> {
        let print = |(key, values): (&String, &Vec<String>)| match key.as_str() {
            "seed_provider" | "client_encryption_options" | "data_file_directories" => None,
            _ => Some((key.clone(), values.first()?.clone())),
        };
        self.0.iter().filter_map(print).collect()
    }

    pub(super) fn data_directories(&self, home: &Path) -> Vec<PathBuf> {
        match self.values("data_file_directories") {
            [] => vec![home.join("data/data")],
            named => named.iter().map(PathBuf::from).collect(),
        }
    }

    /// The format of the SSTables that the release writes with these settings.
    pub(super) fn format(&self, version: SimRelease) -> &'static str {
        match (version, self.values("storage_compatibility_mode")) {
            (SimRelease::V3_11_17, _) => "me",
            (SimRelease::V5_0_4 | SimRelease::V6_0_ALPHA2, [mode]) if mode != "CASSANDRA_4" => "oa",
            _ => "nb",
        }
    }
}

fn scalar(text: &str) -> Option<String> {
    let text = text.trim();
    let value = match text.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')) {
        Some(quoted) => quoted.replace("''", "'"),
        None => text.trim_matches(['"', '\'']).to_owned(),
    };
    Some(value).filter(|value| !value.is_empty())
}

fn check_number(key: &str, value: &str) -> io::Result<()> {
    let is_numeric = key.starts_with("concurrent_")
        || ["_in_ms", "_mb_per_sec", "_port"].iter().any(|unit| key.ends_with(unit));
    match value.parse::<i64>() {
        Err(_) if is_numeric && !["null", "~"].contains(&value) => {
            Err(io::Error::other(format!("Invalid yaml: {key}")))
        }
        Ok(..2) if matches!(key, "concurrent_reads" | "concurrent_writes") => {
            Err(io::Error::other(format!("{key} must be at least 2, but was {value}")))
        }
        _ => Ok(()),
    }
}

/// The table ends with 5.0, so a later release is taken to have the same keys.
fn is_known_key(version: SimRelease, key: &str) -> bool {
    let (line, patch) = match version {
        SimRelease::V3_11_17 => ("3.11", 17),
        SimRelease::V4_0_17 => ("4.0", 17),
        SimRelease::V4_1_9 => ("4.1", 9),
        SimRelease::V5_0_4 => ("5.0", 4),
        SimRelease::V6_0_ALPHA2 => ("5.0", u32::MAX),
    };
    let has_it = |since: &str| match since.strip_prefix(line) {
        Some("") => true,
        Some(first) => first.trim_start_matches('.').parse().is_ok_and(|first: u32| first <= patch),
        None => false,
    };
    let row = KEYS.lines().find_map(|row| row.strip_prefix(key)?.strip_prefix(' '));
    row.and_then(|row| row.split(' ').next()).is_some_and(|lines| lines.split(',').any(has_it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_key_or_wrong_number_is_refused() {
        for (line, is_accepted) in [
            ("concurrent_reads: 2 # few", true),
            ("concurrent_reads: 1", false),
            ("concurrent_reads: banana", false),
            ("read_request_timeout_in_ms: 5s", false),
            ("read_request_timeout: 5s", true),
            ("audit_logging_options:\n  enabled: true", true),
            ("auto_repair:\n  enabled: true", false),
            ("start_rpc: true", false),
        ] {
            let text = format!("partitioner: a\nendpoint_snitch: b\n{line}\n");
            assert_eq!(
                YamlSettings::read(&text, SimRelease::V5_0_4).is_ok(),
                is_accepted,
                "{line}"
            );
        }
    }
}
