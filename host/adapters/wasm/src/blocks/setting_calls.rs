//! The checks of a call that reads, edits or saves settings, against its grant and limits.
use quorate_confedit::Yaml;
use quorate_lifecycle::{
    setting_access::{covers, is_plain_value, may_run_code},
    setting_edits::{self, IDENTITY_KEYS, IRREVERSIBLE_KEYS, SettingEdit},
    settings::{holds_secret, top},
};
use quorate_ports::CallError;

/// The most keys in a manifest and in one edit. Each edit parses the file again.
pub(super) const MAX_KEYS: usize = 50;
const MAX_READ_KEYS: usize = 1_000;
const MAX_KEY_BYTES: usize = 200;
const MAX_VALUE_BYTES: usize = 4_096;

fn check_key(key: &str) -> Result<(), String> {
    if key.len() > MAX_KEY_BYTES {
        return Err(format!("a key is longer than {MAX_KEY_BYTES} bytes"));
    }
    let looked_up = Yaml::parse("").and_then(|empty| empty.scalar(key).map(drop));
    looked_up.map_err(|refusal| refusal.why)
}

/// Checks that a command may be granted this key.
pub(super) fn check_editable(key: &str, has_full_shell: bool) -> Result<(), String> {
    check_key(key)?;
    if IDENTITY_KEYS.contains(&top(key)) {
        Err(format!("{key} is part of a node's identity, and cannot be changed"))
    } else if IRREVERSIBLE_KEYS.contains(&top(key)) {
        Err(format!("a change of {key} cannot be undone; make it with `quorate configure`"))
    } else if may_run_code(key) && !has_full_shell {
        Err(format!(
            "{key} is unknown, or can make Cassandra run code or use other files, so it needs \
             `shell` without a list of programs, or `script`"
        ))
    } else {
        Ok(())
    }
}

/// Checks that a command may be granted to save this key.
pub(super) fn check_savable(key: &str) -> Result<(), String> {
    check_editable(key, true)?;
    if quorate_drift::is_savable(key) {
        return Ok(());
    }
    Err(format!(
        "{key} cannot be saved without a restart; check its spelling, or use `quorate configure`"
    ))
}

/// The manifest's list that allows an edit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyList {
    Settings,
    SavedSettings,
}

/// The edits that a command may make.
pub(crate) struct EditGrant {
    pub(super) list: KeyList,
    pub(super) keys: Vec<String>,
    pub(super) has_full_shell: bool,
}

impl EditGrant {
    /// Checks a call of `edit` or `save`. An error never quotes a value.
    pub(crate) fn check(&self, edits: &[SettingEdit]) -> Result<(), CallError> {
        let (call, verb, list) = match self.list {
            KeyList::Settings => ("an edit", "change", "settings"),
            KeyList::SavedSettings => ("a save", "save", "saved-settings"),
        };
        if edits.len() > MAX_KEYS {
            return Err(CallError::Invalid(format!("{call} has more than {MAX_KEYS} keys")));
        }
        for (key, value) in edits {
            check_key(key).map_err(CallError::Invalid)?;
            if !self.keys.iter().any(|listed| covers(listed, key)) {
                return Err(CallError::Denied(format!(
                    "the plugin may not {verb} {key}: add it to `{list}` in its manifest"
                )));
            }
            if self.list == KeyList::SavedSettings {
                check_savable(key).map_err(CallError::Denied)?;
            }
            check_editable(key, self.has_full_shell).map_err(CallError::Denied)?;
            let Some(value) = value else { continue };
            let problem = |what: &str| format!("the value of {key} {what}");
            if value.len() > MAX_VALUE_BYTES {
                let what = format!("is longer than {MAX_VALUE_BYTES} bytes");
                return Err(CallError::Invalid(problem(&what)));
            }
            if holds_secret(&format!("{key}: {value}")) {
                return Err(CallError::Invalid(problem("is a password, which the log would show")));
            }
            if !self.has_full_shell && !is_plain_value(value) {
                let what = "may have only letters, digits, spaces, quotes and _-+.,:/=[]";
                return Err(CallError::Denied(problem(what)));
            }
        }
        setting_edits::validate(edits).map_err(|failure| CallError::Invalid(failure.message))
    }
}

/// Checks a call of `read`.
pub(crate) fn check_read(keys: &[String]) -> Result<(), CallError> {
    if keys.len() > MAX_READ_KEYS {
        return Err(CallError::Invalid(format!("a read has more than {MAX_READ_KEYS} keys")));
    }
    keys.iter().try_for_each(|key| check_key(key).map_err(CallError::Invalid))
}
