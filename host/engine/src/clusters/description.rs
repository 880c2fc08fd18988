//! Fills a request with the description of `create --file`. The request's own flags win.
use super::command_defaults::is_replaced_by;
use crate::{EngineError, hosts::new_host_list::parse_new_hosts};
use quorate_catalog::{
    CatalogError,
    clusters::{ClusterDescription, DescribedValue},
};
use quorate_contract::{ArgumentRole, Manifest};
use quorate_spec::{ArgumentValue, ClusterSelection, CommandRoles, Spec};
use std::{collections::BTreeSet, path::Path};

/// The values that a request has taken from a description.
#[derive(Clone, Debug, Default)]
pub struct AppliedDescription(Vec<DescribedValue>);

/// Returns the key of a value of `--set`.
fn key_of(text: &str) -> &str {
    text.split_once('=').map_or(text, |(key, _)| key)
}

impl AppliedDescription {
    /// Reads the description at `path` into `spec`. `overrides` are the settings for which the
    /// request has a flag.
    ///
    /// # Errors
    /// The file is unreadable or invalid.
    pub fn apply(
        path: &Path,
        manifest: &Manifest,
        overrides: BTreeSet<String>,
        spec: &mut Spec,
    ) -> Result<Self, EngineError> {
        let read = ClusterDescription::read(path, manifest, std::env::home_dir().as_deref());
        let ClusterDescription { cluster, mut arguments } =
            read.map_err(|CatalogError { message, at, hints }| {
                EngineError::usage(message).at(at).hints(hints)
            })?;
        if cluster.is_protected() {
            return Err(EngineError::usage("protect: only a cluster that exists can be protected")
                .at(path.display())
                .hint("remove the key, and run `quorate cluster set NAME --protect` afterwards"));
        }
        let own = spec.cluster.replace(ClusterSelection { overrides, ..Default::default() });
        cluster.apply(spec, |_| true).map_err(|why| EngineError::usage(why).at(path.display()))?;
        spec.cluster = own;
        spec.provider.settings = spec.provider.merged_settings();
        spec.provider.saved_settings.clear();
        let roles = &CommandRoles::of(manifest);
        arguments.retain(|value| !is_overridden(value, manifest, roles, spec));
        check_hosts(&arguments, manifest, roles)?;
        for DescribedValue { flag, text, .. } in arguments.iter().cloned() {
            let first = if text.is_some() {
                ArgumentValue::Texts(Vec::new())
            } else {
                ArgumentValue::Flag(true)
            };
            if let ArgumentValue::Texts(texts) = spec.arguments.entry(flag).or_insert(first) {
                texts.extend(text);
            }
        }
        Ok(Self(arguments))
    }

    /// Adds the line of the file to an error about an argument from that line. The command checks
    /// most values, and knows only flags.
    pub fn locate(&self, error: EngineError) -> EngineError {
        let Some(fault) = error.argument() else { return error };
        let is_meant = |DescribedValue { flag, text, .. }: &&DescribedValue| {
            let text = text.as_deref().unwrap_or_default();
            *flag == fault.name
                && fault.value.as_deref().is_none_or(|value| value == text || value == key_of(text))
        };
        match self.0.iter().find(is_meant) {
            Some(value) if error.at.is_empty() => error.at(&value.at),
            _ => error,
        }
    }
}

fn is_overridden(
    value: &DescribedValue,
    manifest: &Manifest,
    roles: &CommandRoles,
    spec: &Spec,
) -> bool {
    if roles.argument_has(&value.flag, ArgumentRole::Settings)
        && let Some(ArgumentValue::Texts(given)) = spec.arguments.get(&value.flag)
    {
        return given.iter().any(|text| Some(key_of(text)) == value.text.as_deref().map(key_of));
    }
    let find = |name: &str| manifest.arguments.iter().find(|it| it.name == name);
    let Some(argument) = find(&value.flag) else { return false };
    spec.arguments.keys().any(|name| {
        is_replaced_by(manifest, argument, name)
            || argument.new_hosts && find(name).is_some_and(|it| it.new_hosts)
    })
}

/// Checks each host alone, so that an error has its line.
fn check_hosts(
    values: &[DescribedValue],
    manifest: &Manifest,
    roles: &CommandRoles,
) -> Result<(), EngineError> {
    let mut addresses = BTreeSet::new();
    let is_host = |value: &&DescribedValue| roles.argument_has(&value.flag, ArgumentRole::NewHost);
    for DescribedValue { flag, text, at } in values.iter().filter(is_host) {
        let invalid = |why: &str| EngineError::usage(format!("hosts: {why}")).at(at);
        let hosts = parse_new_hosts(manifest, &[(flag.clone(), text.clone().into())].into())
            .map_err(|error| invalid(error.message.trim_start_matches(&format!("--{flag}: "))))?;
        if let Some(twice) = hosts.iter().find(|host| !addresses.insert(host.address)) {
            return Err(invalid(&format!("{} is listed twice", twice.address)));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::{ArgumentFault, CommandError, ComponentKind};

    #[test]
    fn locates_declared_and_legacy_faults() {
        let line = |text: &str, at: &str| DescribedValue {
            flag: "set".into(),
            text: Some(text.into()),
            at: at.into(),
        };
        let description = AppliedDescription(vec![line("a=1", "f:1"), line("b=2", "f:2")]);
        let old = r#"{"name": "make", "version": "1", "summary": "", "impact": "down"}"#;
        let old: Manifest = serde_json::from_str(old).unwrap();
        let new = Manifest { roles: Some(Vec::new()), ..old.clone() };
        let locate = |manifest: &Manifest, message: &str, value: Option<&str>| {
            let argument =
                value.map(|value| ArgumentFault { name: "set".into(), value: Some(value.into()) });
            let (kind, command) = (ComponentKind::Command, "make".into());
            let refusal = CommandError { kind, command, message: message.into(), argument };
            description.locate(EngineError::plan_refused(manifest, refusal)).at
        };
        assert_eq!(locate(&new, "too large", Some("b")), "f:2");
        assert_eq!(locate(&old, "--set a: too large", Some("from_a_flag")), "");
        assert_eq!(locate(&new, "--set b: too large", None), "");
        assert_eq!(locate(&old, "--set b: too large", None), "f:2");
    }
}
