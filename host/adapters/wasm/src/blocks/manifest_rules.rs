//! The rules for the manifest of a command that imports a block.
use super::{
    has_full_shell,
    setting_calls::{MAX_KEYS, check_editable, check_savable},
    uses_paths,
};
use crate::import_capabilities::Capability;
use quorate_contract::{Argument, ArgumentRole, Manifest};
use quorate_lifecycle::Paths;
use quorate_sdk::ServiceCommand;

/// Returns the manifest with the arguments that the command's blocks read. The cluster's saved
/// values, the preflight and `continue --service` then apply as they do to any command.
///
/// # Errors
/// The manifest would choose the service command or the file, or lists a key that it may not edit.
pub(crate) fn complete(
    mut manifest: Manifest,
    capabilities: &[Capability],
) -> Result<Manifest, String> {
    if capabilities.contains(&Capability::Service) {
        // Without `program`, the operator's value adds nothing to what `shell` may run.
        let standard = Argument { program: false, ..ServiceCommand::argument() };
        provide(&mut manifest, ArgumentRole::Service, standard)?;
    } else if capabilities.contains(&Capability::SettingsChange) {
        return Err("`settings-change` needs `service`: only a restart applies an edit".into());
    }
    if uses_paths(capabilities) {
        provide(&mut manifest, ArgumentRole::ConfDir, Paths::argument())?;
    }
    if manifest.settings.len() > MAX_KEYS {
        return Err(format!("`settings` has more than {MAX_KEYS} keys"));
    }
    let has_full_shell = has_full_shell(&manifest, capabilities);
    for key in &manifest.settings {
        check_editable(key, has_full_shell).map_err(|why| format!("`settings`: {why}"))?;
    }
    for key in &manifest.saved_settings {
        check_savable(key).map_err(|why| format!("`saved-settings`: {why}"))?;
    }
    Ok(manifest)
}

/// Adds the standard argument, or checks that the command's own gets only the operator's value.
fn provide(
    Manifest { arguments, roles, .. }: &mut Manifest,
    role: ArgumentRole,
    standard: Argument,
) -> Result<(), String> {
    let by_role = arguments.iter().position(|own| own.roles.contains(&role));
    let Some(index) =
        by_role.or_else(|| arguments.iter().position(|own| own.name == standard.name))
    else {
        arguments.push(Argument { roles: vec![role], ..standard });
        return Ok(());
    };
    let own = &mut arguments[index];
    // The block would read this argument, but it would get no saved value and no preflight.
    if roles.is_none() && own.name != standard.name {
        return Err(format!(
            "--{} has a role, so the manifest needs `roles`, even if empty",
            own.name
        ));
    }
    let is_single_text = own.kind == standard.kind && !(own.repeated || own.trailing || own.secret);
    let suggests_values = own.default.is_some() && own.default != standard.default
        || own.scheduled_default.is_some()
        || !own.choices.is_empty();
    // A tunable changes without the checks of a new job, and a conflict hides the saved value.
    let has_other_uses =
        own.tunable || !own.conflicts.is_empty() || own.roles.iter().any(|other| *other != role);
    if !is_single_text || suggests_values || has_other_uses {
        return Err(format!(
            "only the operator may choose --{}, so it must be a plain text without a default, \
             choices or roles of its own; remove it, and quorate adds --{}",
            own.name, standard.name
        ));
    }
    own.roles = vec![role];
    own.default = standard.default.filter(|_| !own.required);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{Capability::*, *};
    use serde_json::{Value, from_value, json};

    fn completed(mut manifest: Value, capabilities: &[Capability]) -> Result<Manifest, String> {
        for (key, value) in [("name", "a"), ("version", "1"), ("summary", "s"), ("impact", "down")]
        {
            manifest[key] = value.into();
        }
        complete(from_value(manifest).unwrap(), capabilities)
    }

    #[test]
    fn blocks_bring_their_arguments() {
        assert_eq!(completed(json!({}), &[Shell]).unwrap().arguments, []);
        let arguments = completed(json!({}), &[Service, Settings]).unwrap().arguments;
        assert_eq!(arguments[0].roles, [ArgumentRole::Service]);
        assert_eq!(arguments[1].roles, [ArgumentRole::ConfDir]);
        assert!(!arguments[0].program);
        assert!(completed(json!({}), &[SettingsChange]).unwrap_err().contains("needs `service`"));
        let unit = json!({"name": "unit", "kind": "text", "help": "h", "roles": ["service"]});
        let why = completed(json!({"arguments": [unit]}), &[Service]).unwrap_err();
        assert!(why.contains("needs `roles`"), "{why}");
    }

    #[test]
    fn plugin_chooses_neither_service_nor_directory() {
        for role in ["service", "conf-dir"] {
            for (name, roles) in [("own", json!([role])), (role, json!([]))] {
                let with = |key: &str, value| {
                    let mut own =
                        json!({"name": name, "kind": "text", "help": "h", "roles": roles});
                    own[key] = value;
                    completed(
                        json!({"roles": [], "arguments": [own]}),
                        &[Service, SettingsChange, Shell],
                    )
                };
                assert_eq!(with("help", json!("other")).unwrap().arguments.len(), 2);
                for (key, value) in [
                    ("default", json!("/own {verb}")),
                    ("scheduled-default", json!("/own {verb}")),
                    ("choices", json!(["/own {verb}"])),
                    ("roles", json!([role, "identifier"])),
                    ("tunable", json!(true)),
                    ("kind", json!("file")),
                ] {
                    assert!(with(key, value).unwrap_err().contains("only the operator"), "{key}");
                }
            }
        }
    }

    #[test]
    fn only_plain_running_values_can_be_saved() {
        let listing =
            |key: &str| completed(json!({"saved-settings": [key]}), &[SettingsSave, Script]);
        assert_eq!(
            listing("concurrent_reads").unwrap().arguments[0].roles,
            [ArgumentRole::ConfDir]
        );
        assert!(listing("audit_logging_options.enabled").is_ok());
        let refused = "num_tokens authenticator storage_compatibility_mode audit_logging_options \
            client_encryption_options.enabled a_future_key";
        for key in refused.split(' ') {
            assert!(listing(key).is_err(), "{key}");
        }
    }

    #[test]
    fn class_names_need_a_full_shell() {
        let listing = |key: &str, programs: &[&str], other| {
            completed(
                json!({"settings": [key], "programs": programs}),
                &[Service, SettingsChange, other],
            )
        };
        assert!(listing("concurrent_reads", &[], Service).is_ok());
        assert!(listing("authenticator", &[], Shell).is_ok());
        assert!(listing("authenticator", &[], Service).unwrap_err().contains("`shell`"));
        assert!(listing("authenticator", &["sync"], Shell).unwrap_err().contains("`shell`"));
        for key in ["num_tokens", "storage_compatibility_mode", "a.b.c", "*", ""] {
            assert!(listing(key, &[], Shell).is_err(), "{key}");
        }
    }
}
