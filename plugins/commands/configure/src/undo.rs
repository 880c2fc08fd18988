//! Works out the arguments with which another job takes back the change of one node.
//!
//! An edit is undone with its old value, so that later changes of the file stay. The job's copy of
//! the whole file serves if that value may be a secret, or if no arguments lead back exactly.
use crate::{
    diff::names_secret,
    jmx::JmxSetter,
    jvm_files::JvmFiles,
    old_values::may_record_option,
    request::{ALLOW_UNKNOWN, ConfigureRequest, REMOVE_FILE, RESTORE_FILE, SKIP_JVM_CHECK},
    settings::IDENTITY_PROPERTIES,
};
use quorate_confedit::{Yaml, jvm};
use quorate_lifecycle::{
    setting_access::may_record,
    setting_edits::{self, SettingEdit},
    settings::other_names,
};
use quorate_sdk::ResultNote;
use std::collections::{BTreeMap, BTreeSet};

/// A longer value is not put on a command line.
const MAX_VALUE_BYTES: usize = 300;

/// The way back for one file.
#[derive(Clone)]
pub(crate) enum FileUndo {
    /// Arguments with their values.
    Edits(Vec<(&'static str, String)>),
    Restore,
    Remove,
}

impl FileUndo {
    pub(crate) fn of_yaml(old: &Yaml, new: &Yaml, edits: &[SettingEdit]) -> Self {
        let argument = |(key, value): SettingEdit| match value {
            Some(value) => ("set", format!("{key}={value}")),
            None => ("unset", key),
        };
        let inverse = inverse_edits(old, new, edits);
        inverse.map_or(Self::Restore, |edits| Self::if_printable(edits.into_iter().map(argument)))
    }

    pub(crate) fn of_jvm(old: &JvmFiles, new: &JvmFiles) -> Self {
        let (before, after) = (options_by_file(old), options_by_file(new));
        let pairs = || before.iter().zip(&after);
        let set = Vec::from_iter(BTreeSet::from_iter(pairs().flat_map(|(old, new)| old - new)));
        let names = BTreeSet::from_iter(set.iter().map(|option| jvm::name(option)));
        let added = BTreeSet::from_iter(pairs().flat_map(|(old, new)| new - old));
        let unset = Vec::from_iter(added.into_iter().filter(|it| !names.contains(&jvm::name(it))));
        let mut properties = names.iter().filter_map(|name| name.strip_prefix("-Dcassandra."));
        let mut undone = new.clone();
        if properties.any(|property| IDENTITY_PROPERTIES.contains(&property))
            || undone.edit(&set, &unset).is_err()
            || options_by_file(&undone) != before
        {
            return Self::Restore;
        }
        let unset = unset.into_iter().map(|option| ("unset", option));
        Self::if_printable(set.into_iter().map(|option| ("jvm", option)).chain(unset))
    }

    fn if_printable(edits: impl Iterator<Item = (&'static str, String)>) -> Self {
        let edits = Vec::from_iter(edits);
        let is_printable = |name: &str, text: &str| {
            let is_harmless = match name {
                "jvm" => may_record_option(text),
                _ => text.split_once('=').is_some_and(|(key, value)| may_record(key, value)),
            };
            is_harmless && !names_secret(text) && text.len() <= MAX_VALUE_BYTES
        };
        match edits.iter().all(|(name, text)| *name == "unset" || is_printable(name, text)) {
            true => Self::Edits(edits),
            false => Self::Restore,
        }
    }
}

fn options_by_file(files: &JvmFiles) -> Vec<BTreeSet<String>> {
    files.all().map(|file| jvm::options(&file.text).map(String::from).collect()).collect()
}

/// Returns a value that the file has without double quotes, as it is written there.
fn written_scalar(yaml: &Yaml, key: &str) -> Option<String> {
    let value = yaml.scalar(key).ok()?.filter(|value| !value.is_empty())?;
    let start = format!("{}:", key.rsplit('.').next()?);
    let written = || yaml.text().lines().filter_map(|line| line.trim_start().strip_prefix(&start));
    let mut forms = [value.to_owned(), format!("'{value}'")].into_iter();
    forms.find(|form| written().any(|rest| rest.trim_start().starts_with(form)))
}

/// Returns the edits that give `new` the values of `old`; `None` if there are no such edits.
fn inverse_edits(old: &Yaml, new: &Yaml, edits: &[SettingEdit]) -> Option<Vec<SettingEdit>> {
    let mut inverse = BTreeMap::new();
    for (key, _) in edits {
        // To set the old name of a setting removes its other names.
        let name = other_names(key).into_iter().find(|name| old.has(name)).unwrap_or(key.as_str());
        let value = old.one_line(name).ok()?;
        if value != new.one_line(name).ok()? {
            inverse.insert(name.to_owned(), written_scalar(old, name).or(value));
        }
    }
    let (inverse, mut undone) = (Vec::from_iter(inverse), new.clone());
    setting_edits::validate(&inverse).ok()?;
    setting_edits::apply(&mut undone, &inverse).ok()?;
    let [undone, old] = [&undone, old].map(|yaml| yaml.one_line_values().map(BTreeMap::from_iter));
    (!inverse.is_empty() && undone.ok()? == old.ok()?).then_some(inverse)
}

/// Returns the note for a node's changed files. `planned` says that they are not written yet.
pub(crate) fn note<'a>(
    request: &ConfigureRequest,
    files: impl Iterator<Item = (&'a str, &'a FileUndo)>,
    (conf_dir, job): (&str, &str),
    planned: bool,
) -> ResultNote {
    let mut arguments = BTreeMap::<String, Vec<String>>::new();
    if let Some(key) = request.irreversible_key() {
        let text = format!("changing {key} is irreversible");
        return ResultNote::Undo { arguments, keep: Vec::new(), planned, text };
    }
    let mut edits = BTreeSet::new();
    for (path, undo) in files {
        // With relative paths, nodes with different directories share one command.
        let path = path.strip_prefix(&format!("{conf_dir}/")).unwrap_or(path);
        edits.extend(match undo {
            FileUndo::Edits(edits) => edits.clone(),
            FileUndo::Restore => vec![(RESTORE_FILE, format!("{path}.quorate-{job}"))],
            FileUndo::Remove => vec![(REMOVE_FILE, path.to_owned())],
        });
    }
    let mut keep = vec!["service", "conf-dir", "roll-back-after", ALLOW_UNKNOWN, SKIP_JVM_CHECK];
    let mut remarks = Vec::new();
    let has_setter = |(name, text): &(&str, String)| {
        let setter = text.split_once('=').map(|(key, value)| JmxSetter::new(key, value));
        *name == "set" && matches!(setter, Some(Ok(_)))
    };
    match request.setters {
        Some(_) if edits.iter().all(has_setter) => keep.push("apply"),
        Some(_) => remarks.push("needs a restart, because JMX cannot set the old value"),
        None => {}
    }
    for (name, text) in edits {
        arguments.entry(name.into()).or_default().push(text);
    }
    if arguments.contains_key(RESTORE_FILE) {
        remarks.push("a restored file also loses its later changes");
    }
    let keep = keep.into_iter().map(Into::into).collect();
    ResultNote::Undo { arguments, keep, planned, text: remarks.join("; ") }
}
