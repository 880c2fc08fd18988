//! Decides which running values may be saved in cassandra.yaml without a restart.
//!
//! No start shows whether Cassandra can read such a value. So the file gets Cassandra's own
//! spelling of it, and only if the checks of a start would pass.
use crate::{
    configuration::NO_SETTINGS_TABLE,
    saving_tables::{
        AUDIT_LOG, COMPACTORS, INEXACT_NAMES, LINKED_KEYS, MIN_DEFAULT_COMPACTORS, RANGES,
        UNSAVABLE, VALIDATIONS,
    },
    units::{normalize, quantity},
    yaml_settings::{RunningValues, file_value, is_same, preferred_name, query_rows},
};
use quorate_confedit::Yaml;
use quorate_lifecycle::{
    Line, Release, beans::STORAGE_SERVICE, setting_access::may_run_code,
    setting_edits::SettingEdit, settings::other_names,
};
use quorate_sdk::{Cql, Failure, Host, Jmx, Node};

/// Returns `true` if quorate can read the key's running value, and that value names no code.
pub fn is_savable(key: &str) -> bool {
    let exact = other_names(key).into_iter().filter(|name| !INEXACT_NAMES.contains(name));
    let is_excluded =
        exact.chain([key]).any(|name| UNSAVABLE.iter().any(|start| name.starts_with(start)));
    key == AUDIT_LOG || !key.contains('.') && !may_run_code(key) && !is_excluded
}

/// The values with which a node's Cassandra runs, for some settings that are to be saved.
pub struct RunningSettings {
    line: Line,
    rows: RunningValues,
}

impl RunningSettings {
    /// Reads the running values of these settings.
    ///
    /// # Errors
    /// The node cannot be read, or its release does not show its settings.
    pub fn read<H: Host + Cql + Jmx>(
        node: &Node<H>,
        settings: &[(String, String)],
    ) -> Result<Self, Failure> {
        let line = readable_line(node)?;
        let names = Vec::from_iter(settings.iter().map(|(key, _)| preferred_name(key, line)));
        let mut rows =
            query_rows(node.host(), names.iter().copied().filter(|name| *name != AUDIT_LOG))?;
        if names.contains(&AUDIT_LOG) {
            let is_on = node.host().read_attribute(STORAGE_SERVICE, "AuditLogEnabled")?;
            rows.insert(AUDIT_LOG.into(), is_on.as_bool().map(|is_on| is_on.to_string()));
        }
        Ok(Self { line, rows })
    }

    /// Takes the wanted values for the running ones, on a mock node.
    ///
    /// # Errors
    /// The node's release does not show its settings.
    pub fn assume(node: &Node<impl Host>, settings: &[(String, String)]) -> Result<Self, Failure> {
        let line = readable_line(node)?;
        let row = |(key, value): &(String, String)| {
            (preferred_name(key, line).to_owned(), Some(normalize(key, value)))
        };
        Ok(Self { line, rows: settings.iter().map(row).collect() })
    }

    /// Compares each value with the running one. Returns the edits that `yaml` needs to have them.
    ///
    /// # Errors
    /// Code `not-applied`: Cassandra runs with another value. Code `refused`: it does not show a
    /// value, or may not start with the edits.
    pub fn edits_to_save(
        &self,
        yaml: &Yaml,
        settings: &[(String, String)],
    ) -> Result<Vec<SettingEdit>, Failure> {
        let Self { line, rows } = self;
        let names = Vec::from_iter(settings.iter().map(|(key, _)| preferred_name(key, *line)));
        let mut edits = Vec::new();
        for ((key, wanted), name) in settings.iter().zip(&names) {
            let Some(Some(row)) = rows.get(*name) else {
                return Err(refused(format!("Cassandra {line} shows no running value of {key}")));
            };
            let running = normalize(name, row);
            if !is_same(name, &normalize(key, wanted), &running) {
                let why = format!("Cassandra runs with {name} {row}, not {wanted}: apply it first");
                return Err(Failure::new("not-applied", why));
            }
            let is_inexact = |old: &&str| INEXACT_NAMES.contains(old) && yaml.has(old);
            if let Some(old) = other_names(name).into_iter().find(is_inexact) {
                return Err(refused(format!(
                    "the file has {old}, which counts differently from {name}; replace it with `quorate configure`"
                )));
            }
            let has_it = |name: &str| {
                file_value(yaml, name).text().is_some_and(|saved| is_same(name, saved, &running))
            };
            if !has_it(name) && !other_names(name).into_iter().any(has_it) {
                check_linked_keys(yaml, name, &names)?;
                edits.push(((*name).to_owned(), Some(yaml_spelling(name, row)?)));
            }
        }
        check_ranges(yaml, &edits)?;
        Ok(edits)
    }
}

fn readable_line(node: &Node<impl Host>) -> Result<Line, Failure> {
    let line = Release::of(node.facts())?.line();
    if line < Line(4, 0) {
        return Err(refused(format!("cannot read the running values: {NO_SETTINGS_TABLE}")));
    }
    Ok(line)
}

/// Returns a row's value in a form that the parser of cassandra.yaml reads.
fn yaml_spelling(key: &str, row: &str) -> Result<String, Failure> {
    let is_word = |word: &str| {
        word.starts_with(|sign: char| sign.is_ascii_alphabetic())
            && word.chars().all(|sign| sign.is_ascii_alphanumeric() || "_-".contains(sign))
    };
    let is_list = |items: &str| items.is_empty() || items.split(", ").all(is_word);
    let number = row.trim_end_matches(|sign: char| sign.is_ascii_alphabetic() || sign == '/');
    let is_decimal = number == row && !row.contains('E') && row.parse::<f64>().is_ok();
    let items = row.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    if number.parse::<u64>().is_ok() || is_decimal || is_word(row) || items.is_some_and(is_list) {
        return Ok(row.into());
    }
    // Cassandra may print a rate such as `2.5E7B/s`, but reads only a whole number with a unit.
    quantity(key, row).filter(|rate| rate.ends_with("/s")).ok_or_else(|| {
        refused(format!("cannot save {key} {row} without a restart; use `quorate configure`"))
    })
}

/// The file could hold a pair with which Cassandra has never run, if only one of it were saved.
fn check_linked_keys(yaml: &Yaml, key: &str, saved: &[&str]) -> Result<(), Failure> {
    let levels = [("_warn_threshold", "_fail_threshold"), ("_fail_threshold", "_warn_threshold")];
    let other_level =
        levels.iter().find_map(|(own, other)| Some(format!("{}{other}", key.strip_suffix(own)?)));
    // The limits of batches are no guardrail.
    let other_level = other_level.filter(|_| !key.starts_with("batch_size_"));
    let listed = LINKED_KEYS.iter().filter(|pair| pair.contains(&key)).flatten().copied();
    let is_in_file =
        |name: &str| yaml.has(name) || other_names(name).iter().any(|old| yaml.has(old));
    // A guardrail that the file lacks is off, and so limits nothing.
    let counts = |name: &&str| is_in_file(name) || !name.ends_with("_threshold");
    match listed.chain(other_level.as_deref()).filter(counts).find(|name| !saved.contains(name)) {
        Some(other) => Err(refused(format!(
            "Cassandra compares {key} with {other} when it starts, so save both in one call"
        ))),
        None => Ok(()),
    }
}

fn check_ranges(yaml: &Yaml, edits: &[SettingEdit]) -> Result<(), Failure> {
    let edited = |key: &str| {
        edits.iter().find(|(own, _)| own == key).and_then(|(_, value)| value.as_ref()?.parse().ok())
    };
    for (key, lowest, highest) in RANGES {
        if let Some(value) = edited(key).filter(|value: &f64| !(lowest..=highest).contains(value)) {
            return Err(refused(format!(
                "Cassandra runs with {key} {value}, but would not start with it"
            )));
        }
    }
    let resulting = |key| edited(key).or_else(|| file_value(yaml, key).text()?.parse().ok());
    let compactors = resulting(COMPACTORS).unwrap_or(MIN_DEFAULT_COMPACTORS);
    if edited(COMPACTORS).or(edited(VALIDATIONS)).is_some()
        && resulting(VALIDATIONS).is_some_and(|validations| validations > compactors)
    {
        return Err(refused(format!(
            "Cassandra starts only if the file has at least as many {COMPACTORS} as {VALIDATIONS}"
        )));
    }
    Ok(())
}

fn refused(why: String) -> Failure {
    Failure::new("refused", why)
}

#[cfg(test)]
#[path = "saving_tests.rs"]
mod tests;
