//! Applies the flags of `cluster add` and `cluster set` to the settings that a server has sent.
use super::{api_client::ApiClient, commands::fetch_commands};
use crate::{args::ClusterEditArgs, verbs::cluster::change};
use quorate_engine::{ClusterChange, EngineError};
use quorate_spec::{
    ClusterSpec, KEYED_SETTINGS, PROTECT_SETTING, SettingValue, UNSET_HINT, find_setting,
    merge_entries, remove_entry,
};

pub(super) fn read_flags(
    client: &ApiClient,
    edit: &ClusterEditArgs,
) -> Result<ClusterChange, EngineError> {
    let commands = if edit.arg.is_empty() { Vec::new() } else { fetch_commands(client)?.manifests };
    change(edit, commands)
}

/// Removes a key of `--unset`. Returns `false` if it is not there.
fn unset(spec: &mut ClusterSpec, key: &str) -> bool {
    match key.split_once('.') {
        Some(("labels", label)) => spec.labels.remove(label).is_some(),
        Some(("arguments", rest)) => match rest.split_once('.') {
            Some((command, name)) => {
                spec.arguments.get_mut(command).and_then(|saved| saved.remove(name)).is_some()
            }
            None => spec.arguments.remove(rest).is_some(),
        },
        Some((list, entry)) if KEYED_SETTINGS.contains(&list) => {
            let mut entries = spec.texts(list);
            remove_entry(&mut entries, entry)
                && spec.settings.insert(list.into(), SettingValue::List(entries)).is_some()
        }
        // A server keeps the protection if the key is only left out.
        None if key == PROTECT_SETTING => {
            spec.settings.insert(key.into(), SettingValue::Switch(false)).is_some()
        }
        None if key == "labels" => !std::mem::take(&mut spec.labels).is_empty(),
        None if key == "arguments" => !std::mem::take(&mut spec.arguments).is_empty(),
        _ => spec.settings.remove(key).is_some(),
    }
}

/// Returns the settings after a change, by the rules for a local cluster file.
pub(super) fn edited(
    mut spec: ClusterSpec,
    change: ClusterChange,
) -> Result<ClusterSpec, EngineError> {
    if let Some(key) = change.unset.iter().find(|key| !unset(&mut spec, key)) {
        return Err(
            EngineError::usage(format!("--unset: the cluster has no key '{key}'")).hint(UNSET_HINT)
        );
    }
    let ClusterSpec { mut settings, arguments, labels } = change.values;
    // Dropping a blackout must be asked for, with `--unset`.
    if let Some((new, old)) = settings.get_mut("not-between").zip(spec.settings.get("not-between"))
    {
        let mut all = old.texts();
        all.extend(new.texts().into_iter().filter(|text| !old.texts().contains(text)));
        *new = SettingValue::List(all);
    }
    for (key, new) in settings.iter_mut().filter(|(key, _)| KEYED_SETTINGS.contains(&key.as_str()))
    {
        *new = SettingValue::List(merge_entries(spec.texts(key), new.texts()));
    }
    // A new source of a password takes the place of the old one.
    for setting in settings.keys().filter_map(|key| find_setting(key)) {
        spec.settings.retain(|key, _| !setting.is_replaced_by(key));
    }
    spec.settings.extend(settings);
    for (command, values) in arguments {
        spec.arguments.entry(command).or_default().extend(values);
    }
    spec.arguments.retain(|_, values| !values.is_empty());
    spec.labels.extend(labels);
    Ok(spec)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn alternatives_replace_and_blackouts_add_up() {
        let old = json!({
            "settings": {"ssh-password-file": "pw", "not-between": "Mon UTC", "sudo": true},
            "labels": {"a.b": "1", "env": "test"},
        });
        let new = json!({"settings": {"ssh-password-from": "file:p", "not-between": ["Tue UTC"]}});
        let unset = vec!["sudo".into(), "labels.a.b".into()];
        let change =
            ClusterChange { values: from_value(new).unwrap(), unset, ..Default::default() };
        let spec = edited(from_value(old).unwrap(), change.clone()).unwrap();
        let settings =
            json!({"ssh-password-from": "file:p", "not-between": ["Mon UTC", "Tue UTC"]});
        assert_eq!(
            spec,
            from_value(json!({"settings": settings, "labels": {"env": "test"}})).unwrap()
        );
        assert!(edited(spec, change).unwrap_err().message.contains("no key 'sudo'"));
    }
}
