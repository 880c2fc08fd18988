//! The TOML file that describes a new cluster for `create --file`.
use super::{
    description_tables::{DescribedValue, cassandra_settings, data_centers, provider_settings},
    table_reader::TableReader,
};
use crate::{CatalogError, toml_file};
use quorate_contract::{Argument, ArgumentKind, ArgumentRole, Manifest};
use quorate_spec::{
    ClusterSpec, CommandRoles, PROVIDER_SETTING, SHARED_ARGUMENTS, SecretReference, SettingKind,
    SettingValue, find_setting,
};
use std::{fs::File, path::Path};
use toml_edit::{Item, TableLike};

const NOUN: &str = "description";
const TABLES: [&str; 3] = ["cassandra", "data-center", "provider-settings"];

const LIST_NODES: &str = "list the nodes in [[data-center]]";

/// The arguments that a description gives in tables, each with the alternative.
const REFUSED_ROLES: [(ArgumentRole, &str); 3] = [
    (ArgumentRole::NewHost, LIST_NODES),
    (ArgumentRole::NewMachines, LIST_NODES),
    (ArgumentRole::Settings, "write these settings below [cassandra]"),
];

/// Other keys that a description does not take, each with the alternative.
const REFUSED_KEYS: [(&[&str], &str); 4] = [
    (&["seed-host", "inventory"], LIST_NODES),
    (&[PROVIDER_SETTING], "write these settings below [provider-settings]"),
    (&["labels", "arguments"], "add them afterwards, with `quorate cluster set`"),
    (&["admin-password"], "use admin-password-from, or let quorate make a password"),
];

/// The checked contents of a description. Paths are absolute.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterDescription {
    /// The settings that a cluster file has too.
    pub cluster: ClusterSpec,
    /// The values of the command's own arguments, in the file's order.
    pub arguments: Vec<DescribedValue>,
}

impl ClusterDescription {
    /// Reads a description for this command. The operator names the file, as with any flag, so it
    /// may have any owner, and may be a pipe.
    ///
    /// # Errors
    /// The file is unreadable, too large or invalid. The error names the line.
    pub fn read(
        path: &Path,
        manifest: &Manifest,
        user_home: Option<&Path>,
    ) -> Result<Self, CatalogError> {
        let fault = |error| CatalogError::in_file(path, format!("cannot read the {NOUN}: {error}"));
        let bytes = toml_file::read_limited(File::open(path).map_err(fault)?, path, NOUN)?;
        Self::parse(&std::path::absolute(path).map_err(fault)?, &bytes, manifest, user_home)
    }

    fn parse(
        path: &Path,
        bytes: &[u8],
        manifest: &Manifest,
        user_home: Option<&Path>,
    ) -> Result<Self, CatalogError> {
        let document = toml_file::parse(path, bytes, NOUN)?;
        let (reader, root) = (&TableReader { path, text: document.raw() }, document.as_table());
        reader.check_format(root)?;
        let flags: Vec<&str> = manifest.arguments.iter().map(|it| it.name.as_str()).collect();
        let (mut cluster, mut arguments) = (ClusterSpec::default(), Vec::new());
        let roles = &CommandRoles::of(manifest);
        for (key, _) in root {
            let by_key =
                REFUSED_KEYS.iter().find_map(|(keys, hint)| keys.contains(&key).then_some(hint));
            let by_role = REFUSED_ROLES
                .iter()
                .find_map(|(role, hint)| roles.argument_has(key, *role).then_some(hint));
            if let Some(hint) = by_key.or(by_role) {
                return Err(reader
                    .error(root, key, "a description cannot have this key")
                    .hint(hint));
            }
            let shared = SHARED_ARGUMENTS.iter().find(|(setting, _)| *setting == key);
            let name = shared.and_then(|(_, role)| roles.argument(*role)).unwrap_or(key);
            match (
                key,
                manifest.arguments.iter().find(|argument| argument.name == name),
                find_setting(key),
            ) {
                ("format", ..) => {}
                ("cassandra", ..) => {
                    arguments.extend(cassandra_settings(reader, root, &flags, roles)?)
                }
                ("data-center", ..) => arguments.extend(data_centers(reader, root, &flags, roles)?),
                ("provider-settings", ..) => {
                    let entries = provider_settings(reader, root, &flags)?;
                    cluster.settings.insert(PROVIDER_SETTING.into(), SettingValue::List(entries));
                }
                (_, Some(argument), _) => {
                    arguments.extend(read_argument(reader, root, key, argument, user_home)?)
                }
                (_, None, Some(setting)) => {
                    let value =
                        reader.resolve_paths(setting.kind, reader.value(root, key)?, user_home);
                    cluster
                        .settings
                        .insert(key.into(), value.map_err(|why| reader.error(root, key, why))?);
                }
                (_, None, None) => {
                    return Err(reader.unknown_key(root, key, &[&flags[..], &TABLES].concat()));
                }
            }
        }
        // The job or a flag supplies these settings.
        let mut complete = cluster.clone();
        for key in ["seed-host", "provider", "provider-tag"] {
            complete.settings.entry(key.into()).or_insert(SettingValue::Text("later".into()));
        }
        complete.validate().map_err(|(key, why)| match key {
            Some(PROVIDER_SETTING) => reader.error(root, "provider-settings", why),
            _ => reader.error(root, key.unwrap_or(NOUN), why),
        })?;
        Ok(Self { cluster, arguments })
    }
}

fn read_argument(
    reader: &TableReader<'_>,
    root: &dyn TableLike,
    key: &str,
    argument: &Argument,
    user_home: Option<&Path>,
) -> Result<Vec<DescribedValue>, CatalogError> {
    let invalid = |why: &str| reader.error(root, key, why);
    let described = |text| DescribedValue { flag: argument.name.clone(), text, at: invalid("").at };
    let value = match (argument.kind, reader.value(root, key)?) {
        (ArgumentKind::Flag, SettingValue::Switch(is_on)) => {
            return Ok(Vec::from_iter(is_on.then(|| described(None))));
        }
        (ArgumentKind::Flag, _) => return Err(invalid("expected true or false, without quotes")),
        (_, SettingValue::List(_)) if !argument.repeated => {
            return Err(invalid("expected one value"));
        }
        (ArgumentKind::Integer, value) if value.texts().concat().parse::<i64>().is_err() => {
            return Err(invalid("expected a whole number"));
        }
        // The number 4.10 would become the version 4.1.
        _ if root.get(key).is_some_and(|it: &Item| it.is_float() || it.is_bool()) => {
            return Err(invalid("expected a string in quotes"));
        }
        (_, value) => value,
    };
    let kind = if argument.secret {
        value.texts().concat().parse::<SecretReference>().map_err(|why| invalid(&why))?;
        SettingKind::Secret
    } else if matches!(argument.kind, ArgumentKind::File | ArgumentKind::Upload) {
        SettingKind::Paths
    } else {
        SettingKind::List
    };
    let texts = reader.resolve_paths(kind, value, user_home).map_err(invalid)?.texts();
    Ok(texts.into_iter().map(Some).map(described).collect())
}

#[cfg(test)]
#[path = "description_tests.rs"]
mod tests;
