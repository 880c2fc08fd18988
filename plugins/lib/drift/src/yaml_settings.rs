//! The keys of `cassandra.yaml`, and their rows in `system_views.settings`.
//!
//! That table shows passwords on 4.1, and whole maps with commands and parameters on 4.0. So a
//! query names each row, and only rows that hold a plain value in every release.
use crate::{
    Setting, Value,
    defaults::{
        default_directory, defaults, essential_keys, is_default_compactors, is_replaced_at_start,
        needs_key,
    },
    units::{looks_old, normalize, quantity},
    yaml_copy::{is_amount_key, is_word_key},
};
use quorate_confedit::{Yaml, is_false, is_true};
use quorate_lifecycle::{
    Line,
    setting_access::{may_record, may_run_code},
    settings::{is_known, other_names, top},
};
use quorate_sdk::{CallError, Cql, CqlOptions, cql::quote_string};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const YAML: &str = "cassandra.yaml";
const COMPACTORS: &str = "concurrent_compactors";
const QUERY_TIMEOUT_MS: u64 = 20_000;

/// The members of maps that are read, and whether the process shows them as the file has them.
pub(crate) const NESTED: [(&str, bool); 16] = [
    ("audit_logging_options.enabled", true),
    ("client_encryption_options.accepted_protocols", false),
    ("client_encryption_options.cipher_suites", false),
    ("client_encryption_options.enabled", true),
    ("client_encryption_options.optional", false),
    ("client_encryption_options.require_client_auth", true),
    ("replica_filtering_protection.cached_rows_fail_threshold", true),
    ("replica_filtering_protection.cached_rows_warn_threshold", true),
    ("server_encryption_options.accepted_protocols", false),
    ("server_encryption_options.cipher_suites", false),
    ("server_encryption_options.internode_encryption", true),
    ("server_encryption_options.optional", false),
    ("server_encryption_options.require_client_auth", true),
    ("server_encryption_options.require_endpoint_verification", true),
    ("sstable.selected_format", false),
    ("transparent_data_encryption_options.enabled", true),
];

/// The keys whose own row is the name of a class. Where they are maps, they have no such row.
const CLASS_KEYS: [&str; 7] = [
    "authenticator",
    "authorizer",
    "endpoint_snitch",
    "internode_authenticator",
    "network_authorizer",
    "partitioner",
    "role_manager",
];

/// Returns `true` if this key of `cassandra.yaml` is read. Others are unknown, or may be secret.
pub fn is_readable(key: &str) -> bool {
    is_known(key) || NESTED.iter().any(|(nested, _)| *nested == key)
}

/// A setting, and the rows that may hold its running value.
struct Entry {
    file: Value,
    default: Option<String>,
    rows: Vec<String>,
}

/// The settings of one file, by the names that the node's release prefers.
pub(crate) struct YamlSettings {
    entries: BTreeMap<String, Entry>,
    data_directories: usize,
}

/// The rows of `system_views.settings`. `None` is a null.
pub(crate) type RunningValues = BTreeMap<String, Option<String>>;

pub(crate) fn file_value(yaml: &Yaml, key: &str) -> Value {
    let text = match yaml.scalar(key) {
        Ok(None) => return Value::Unset,
        Ok(Some(text)) => text.to_owned(),
        Err(_) => match (yaml.list(key), yaml.scalar(&format!("{key}.class_name"))) {
            (Ok(Some(items)), _) => format!("[{}]", items.join(", ")),
            (_, Ok(Some(class))) => class.to_owned(),
            _ => return Value::Hidden,
        },
    };
    // The first conditions need no search in the table of settings, which is slow.
    let is_public = is_true(&text)
        || is_false(&text)
        || is_amount_key(key) && quantity(key, &text).is_some()
        || is_word_key(key) && !text.contains(['=', '@', '{'])
        || key == "seed_provider" && text.ends_with(".SimpleSeedProvider")
        || may_record(key, &text)
        || key == "sstable.selected_format";
    if is_public { Value::Text(normalize(key, &text)) } else { Value::Hidden }
}

/// Returns the rows that are safe to select for a key.
fn rows_of(key: &str) -> Vec<String> {
    if key.contains('.') {
        let is_shown = NESTED.contains(&(key, true));
        // 4.0 joins the names with an underscore, and leaves out `require`.
        let joined = key.replace(".require_", ".").replace('.', "_");
        let rows = [key.into(), key.replace('.', "_"), joined];
        let rows = BTreeSet::from_iter(rows.into_iter().filter(|_| is_shown));
        return rows.into_iter().collect();
    }
    if CLASS_KEYS.contains(&key) {
        vec![format!("{key}.class_name"), key.into()]
    } else if is_amount_key(key) || is_word_key(key) || key.ends_with("_enabled") {
        vec![key.into()]
    } else if key == "replica_filtering_protection" {
        Vec::new()
    } else if !may_run_code(key) || key.starts_with("enable_") && is_known(key) {
        vec![key.into()]
    } else if is_known(key) {
        vec![format!("{key}.class_name")]
    } else {
        Vec::new()
    }
}

/// Reads these rows of `system_views.settings` from the current node.
pub(crate) fn query_rows<'a>(
    host: &impl Cql,
    names: impl Iterator<Item = &'a str>,
) -> Result<RunningValues, CallError> {
    let names = Vec::from_iter(names.map(quote_string)).join(", ");
    if names.is_empty() {
        return Ok(RunningValues::new());
    }
    let options = CqlOptions {
        consistency: Some("ONE".into()),
        timeout_ms: Some(QUERY_TIMEOUT_MS),
        ..CqlOptions::default()
    };
    let query = format!("SELECT name, value FROM system_views.settings WHERE name IN ({names})");
    let rows = host.query(&query, &options)?.rows;
    let pairs = rows.iter().filter_map(|row| {
        Some((row.first()?.as_str()?.to_owned(), row.get(1)?.as_str().map(str::to_owned)))
    });
    Ok(pairs.collect())
}

pub(crate) fn preferred_name(key: &str, line: Line) -> &str {
    if line < Line(4, 1) || !looks_old(key) {
        return key;
    }
    other_names(key).into_iter().find(|name| !looks_old(name)).unwrap_or(key)
}

impl YamlSettings {
    /// Takes the settings with these names or parents, or all if `only` is empty.
    pub(crate) fn new(yaml: &Yaml, line: Line, only: &[String]) -> Self {
        let is_wanted =
            |key: &str| only.is_empty() || only.iter().any(|name| name == key || name == top(key));
        let is_parent = |key: &str| NESTED.iter().any(|(nested, _)| top(nested) == key);
        let is_name =
            |key: &str| key.chars().all(|c| c.is_ascii_alphanumeric() || "_.".contains(c));
        let keys = yaml.keys().into_iter().filter(|key| is_name(key) && !is_parent(key));
        let mut entries = BTreeMap::new();
        for key in keys.chain(NESTED.map(|(key, _)| key)).filter(|key| is_wanted(key)) {
            let file = file_value(yaml, key);
            if file != Value::Unset {
                let rows = if file == Value::Hidden { Vec::new() } else { rows_of(key) };
                entries
                    .insert(preferred_name(key, line).into(), Entry { file, default: None, rows });
            }
        }
        for (key, default) in defaults(line).filter(|(key, _)| is_wanted(key)) {
            let absent = || {
                let is_plain = !key.contains('.') && !CLASS_KEYS.contains(&key);
                let rows = if is_plain { vec![key.into()] } else { rows_of(key) };
                Entry { file: Value::Default(default.into()), default: None, rows }
            };
            entries.entry(key.to_owned()).or_insert_with(absent).default = Some(default.into());
        }
        // The running value of any other absent key is read only if the caller names that key.
        let named =
            only.iter().map(String::as_str).filter(|key| is_readable(key) && !is_parent(key));
        let essential: Vec<&str> = essential_keys().chain([COMPACTORS]).collect();
        for key in named.chain(essential.into_iter().filter(|key| is_wanted(key))) {
            if !entries.contains_key(key)
                && other_names(key).iter().all(|it| !entries.contains_key(*it))
            {
                let entry = Entry { file: Value::Unset, default: None, rows: rows_of(key) };
                entries.entry(preferred_name(key, line).into()).or_insert(entry);
            }
        }
        let directories = yaml.list("data_file_directories").ok().flatten();
        Self { entries, data_directories: directories.map_or(1, |list| list.len()) }
    }

    /// Adds the default directories, if `-Dcassandra.storagedir` of the process is known.
    pub(crate) fn in_storage(mut self, storage_dir: Option<&str>) -> Self {
        for (key, entry) in &mut self.entries {
            let Some(path) = storage_dir.and_then(|dir| default_directory(key, dir)) else {
                continue;
            };
            let path = normalize(key, &path);
            if entry.file == Value::Unset {
                entry.file = Value::Default(path.clone());
            }
            entry.default = Some(path);
        }
        self
    }

    /// Reads the running values of these settings from the current node.
    pub(crate) fn query(&self, host: &impl Cql) -> Result<RunningValues, CallError> {
        query_rows(host, self.entries.values().flat_map(|entry| &entry.rows).map(String::as_str))
    }

    /// Pairs each setting with its running value.
    pub(crate) fn compare(self, rows: &RunningValues) -> BTreeMap<String, Setting> {
        let compare = |(name, entry): (String, Entry)| {
            let running = match entry.rows.iter().find_map(|row| rows.get_key_value(row)) {
                None => Value::Unknown,
                Some((row, Some(text))) => Value::Text(normalize(row, text)),
                Some((_, None)) => entry.default.map_or(Value::Unset, Value::Default),
            };
            let is_pending = match (entry.file.text(), &running) {
                (_, Value::Unknown) => false,
                (None, Value::Text(count)) if name == COMPACTORS => {
                    !is_default_compactors(count, self.data_directories)
                }
                (None, Value::Text(text)) => entry.file == Value::Unset && needs_key(&name, text),
                (None, _) => false,
                // The node has answered the query, so `nodetool enablebinary` has opened its port.
                (Some("true"), _) if name == "start_native_transport" => false,
                (Some(file), _) if is_replaced_at_start(&name, file) => false,
                // Since 4.1, null stands for the former -1.
                (Some(file), Value::Unset) => file != "-1",
                (Some(file), _) => !running.text().is_some_and(|text| is_same(&name, file, text)),
            };
            (name, Setting { source: YAML.into(), file: entry.file, running, is_pending })
        };
        self.entries.into_iter().map(compare).collect()
    }
}

/// Compares two normalised values. Cassandra reads the constants of its enums in any case, and
/// keeps some fractions with only seven digits.
pub(crate) fn is_same(key: &str, file: &str, running: &str) -> bool {
    let has_case = key == "cluster_name" || key.ends_with("_datacenters") || file.contains('/');
    let lower = |text: &str| normalize(key, &text.to_ascii_lowercase());
    let fraction = |text: &str| text.parse::<f32>().ok().filter(|_| text.contains('.'));
    file == running
        || !has_case && lower(file) == lower(running)
        || !has_case && fraction(file).is_some_and(|number| fraction(running) == Some(number))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_switch_is_found_under_its_name_in_4_0() {
        let yaml = Yaml::parse("client_encryption_options: {require_client_auth: true}\n").unwrap();
        let rows = [("client_encryption_options_client_auth".into(), Some("false".into()))].into();
        let settings = YamlSettings::new(&yaml, Line(4, 0), &[]).compare(&rows);
        assert!(settings["client_encryption_options.require_client_auth"].is_pending);
    }
}
