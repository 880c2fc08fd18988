//! Reads the settings of a cluster file or a cluster's description. No error quotes a value.
use crate::{CatalogError, toml_file};
use quorate_spec::{
    BUNDLED_PROVIDERS, JMX_SETTINGS, SECRET_FLAGS, SETTINGS, SecretReference, SettingKind,
    SettingValue, find_setting,
};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};
use toml_edit::{Item, TableLike, Value};

/// The format that this version writes and reads.
pub(super) const FORMAT: i64 = 1;

/// A setting that is also a common name of a label or of a script's argument. If the setting itself
/// is misplaced, its `provider-tag` usually is too, and that is refused.
const COMMON_NAME: &str = "provider";

/// The settings whose names released files may use for labels and arguments, besides JMX's.
const LATER_SETTINGS: [&str; 2] = ["pool", "heal"];

/// Returns `true` if a key in a table is a misplaced setting.
fn is_setting(key: &str) -> bool {
    find_setting(key).is_some() && !LATER_SETTINGS.contains(&key) && !JMX_SETTINGS.contains(&key)
}

/// Reads values from the tables of one file, and names the line in each error.
pub(super) struct TableReader<'a> {
    pub(super) path: &'a Path,
    pub(super) text: &'a str,
}

impl TableReader<'_> {
    pub(super) fn error(
        &self,
        table: &dyn TableLike,
        key: &str,
        why: impl std::fmt::Display,
    ) -> CatalogError {
        toml_file::key_error(self.path, self.text, table, key, why)
    }

    pub(super) fn unknown_key(
        &self,
        table: &dyn TableLike,
        key: &str,
        other_keys: &[&str],
    ) -> CatalogError {
        let flag = key.trim_start_matches('-').to_ascii_lowercase().replace('_', "-");
        if let Some((_, instead)) = SECRET_FLAGS.iter().find(|(secret, _)| *secret == flag) {
            return self
                .error(table, key, "secrets cannot be saved in a cluster file")
                .hint(format!("remove the line, and use {instead}"));
        }
        let known = SETTINGS.iter().map(|setting| setting.key).chain(other_keys.iter().copied());
        let nearest = known.map(|known| (strsim::damerau_levenshtein(known, &flag), known)).min();
        self.error(table, key, "unknown key").hint(match nearest {
            Some((0..=3, known)) => format!("did you mean {known}?"),
            _ => "the keys are the names of the flags in `quorate help options`".into(),
        })
    }

    pub(super) fn table<'t>(
        &self,
        table: &'t dyn TableLike,
        key: &str,
    ) -> Result<&'t dyn TableLike, CatalogError> {
        let found = table.get(key).and_then(Item::as_table_like);
        found.ok_or_else(|| {
            self.error(table, key, "expected a table, such as [labels] or [arguments.backup]")
        })
    }

    pub(super) fn value(
        &self,
        table: &dyn TableLike,
        key: &str,
    ) -> Result<SettingValue, CatalogError> {
        let value = match table.get(key).and_then(Item::as_value) {
            Some(Value::Boolean(is_on)) => Some(SettingValue::Switch(*is_on.value())),
            Some(Value::Integer(number)) => Some(SettingValue::Number(*number.value())),
            Some(Value::Float(number)) => Some(SettingValue::Text(number.value().to_string())),
            Some(Value::String(text)) => Some(SettingValue::Text(text.value().clone())),
            Some(Value::Array(items)) => {
                let texts = items.iter().map(|item| item.as_str().map(str::to_owned));
                texts.collect::<Option<_>>().map(SettingValue::List)
            }
            Some(Value::Datetime(_) | Value::InlineTable(_)) | None => None,
        };
        value.ok_or_else(|| {
            self.error(
                table,
                key,
                "expected a string, a number, true, false or an array of strings",
            )
        })
    }

    pub(super) fn values(
        &self,
        table: &dyn TableLike,
    ) -> Result<BTreeMap<String, SettingValue>, CatalogError> {
        let read = |(key, _): (&str, _)| {
            if key != COMMON_NAME {
                self.check_not_misplaced(table, key)?;
            }
            Ok((key.to_owned(), self.value(table, key)?))
        };
        table.iter().map(read).collect()
    }

    pub(super) fn labels(
        &self,
        table: &dyn TableLike,
    ) -> Result<BTreeMap<String, String>, CatalogError> {
        let label = |(key, value): (String, SettingValue)| match value {
            SettingValue::Text(text) if key == COMMON_NAME || !is_setting(&key) => Ok((key, text)),
            SettingValue::Text(_) => Err(self.misplaced(table, &key)),
            _ => Err(self.error(table, &key, "expected a string")),
        };
        self.values(table)?.into_iter().map(label).collect()
    }

    /// Refuses a setting that was appended to the file, and so became part of its last table.
    pub(super) fn check_not_misplaced(
        &self,
        table: &dyn TableLike,
        key: &str,
    ) -> Result<(), CatalogError> {
        match is_setting(key)
            && quorate_spec::SHARED_ARGUMENTS.iter().all(|(shared, _)| *shared != key)
        {
            true => Err(self.misplaced(table, key)),
            false => Ok(()),
        }
    }

    pub(super) fn misplaced(&self, table: &dyn TableLike, key: &str) -> CatalogError {
        self.error(table, key, "this setting is inside a [table], where it has no effect")
            .hint("move the line above the first line that begins with [")
    }

    /// Refuses a format that this version cannot read.
    pub(super) fn check_format(&self, root: &dyn TableLike) -> Result<(), CatalogError> {
        if root.get("format").is_some_and(|format| format.as_integer() != Some(FORMAT)) {
            let what = format!(
                "unknown format; this version of quorate reads format = {FORMAT}, without quotes"
            );
            return Err(self.error(root, "format", what));
        }
        Ok(())
    }

    /// Expands `~/`, and takes a relative path from the file's directory.
    pub(super) fn resolve_paths(
        &self,
        kind: SettingKind,
        value: SettingValue,
        user_home: Option<&Path>,
    ) -> Result<SettingValue, &'static str> {
        let resolve = |text: &str| {
            let path = match text.strip_prefix("~/") {
                _ if text == "-" => return Err("standard input cannot be saved; name a file"),
                // `ssh-config` takes `none`; an empty value is refused later.
                _ if text == "none" || text.trim().is_empty() => PathBuf::from(text),
                Some(rest) => {
                    user_home.ok_or("cannot expand ~ because HOME is not set")?.join(rest)
                }
                None => self.path.with_file_name("").join(text),
            };
            Ok(path.display().to_string())
        };
        Ok(match (kind, value) {
            (SettingKind::Path | SettingKind::Paths, SettingValue::Text(text)) => {
                SettingValue::Text(resolve(&text)?)
            }
            (SettingKind::Provider, SettingValue::Text(text))
                if !BUNDLED_PROVIDERS.contains(&text.as_str()) =>
            {
                SettingValue::Text(resolve(&text)?)
            }
            (SettingKind::Paths, SettingValue::List(all)) => {
                SettingValue::List(all.iter().map(|it| resolve(it)).collect::<Result<_, _>>()?)
            }
            (SettingKind::Secret, SettingValue::Text(text)) => match text.parse() {
                Ok(SecretReference::File(path)) => {
                    SettingValue::Text(format!("file:{}", resolve(&path.to_string_lossy())?))
                }
                _ => SettingValue::Text(text),
            },
            (_, value) => value,
        })
    }
}
