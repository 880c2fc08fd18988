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
    /// The file of each variable that comes from `group_vars` or `host_vars`.
    pub(super) files: BTreeMap<String, String>,
}

impl Variables {
    pub(super) fn set(&mut self, name: &str, value: Value, line: usize) {
        self.values.insert(name.to_owned(), value);
        self.lines.insert(name.to_owned(), line);
    }

    /// Adds the variables of `other`, which override those of the same name.
    pub(super) fn extend(&mut self, other: &Self) {
        self.values.extend(other.values.clone());
        self.lines.retain(|name, _| !other.values.contains_key(name));
        self.lines.extend(other.lines.clone());
        self.files.retain(|name, _| !other.values.contains_key(name));
        self.files.extend(other.files.clone());
    }

    /// Returns `line LINE` of a variable, or `FILE:LINE` if it is not set in the inventory itself.
    pub(super) fn place(&self, name: &str) -> Option<String> {
        let line = self.lines.get(name)?;
        Some(match self.files.get(name) {
            Some(file) => format!("{file}:{line}"),
            None => format!("line {line}"),
        })
    }

    /// Returns `:LINE` or `: FILE:LINE` of a variable, or nothing if the line is not known.
    pub(super) fn line_suffix(&self, name: &str) -> String {
        let file = self.files.get(name).map(|file| format!(": {file}")).unwrap_or_default();
        self.lines.get(name).map(|line| format!("{file}:{line}")).unwrap_or_default()
    }
}
