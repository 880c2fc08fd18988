//! The variables of a host or group, with the lines that set them.
use super::connection_variables::AnsibleVariables;
use serde_json::Value;
use std::collections::BTreeMap;

/// Variables and their lines.
#[derive(Default)]
pub(super) struct Variables {
    pub(super) values: AnsibleVariables,
    /// Empty for JSON, whose parser gives no lines.
    pub(super) lines: BTreeMap<String, usize>,
}

impl Variables {
    pub(super) fn set(&mut self, name: &str, value: Value, line: usize) {
        self.values.insert(name.to_owned(), value);
        self.lines.insert(name.to_owned(), line);
    }

    /// Adds the variables of `other`, which override those of the same name.
    pub(super) fn extend(&mut self, other: &Self) {
        self.values.extend(other.values.clone());
        self.lines.extend(other.lines.clone());
    }

    /// Returns `:LINE` of a variable, or nothing if the line is not known.
    pub(super) fn line_suffix(&self, name: &str) -> String {
        self.lines.get(name).map(|line| format!(":{line}")).unwrap_or_default()
    }
}
