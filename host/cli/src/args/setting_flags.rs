//! The flags of `cluster add` and `cluster set`: a copy of each flag that a cluster can save.
use super::{
    cql::CqlArgs, nodetool::NodetoolArgs, notify::NotifyArgs, order::OrderArgs, ssh::SshArgs,
};
use crate::flag_names::has_long;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches, error::ErrorKind};
use quorate_spec::{
    BUNDLED_PROVIDERS, HEAL_COMMAND_SETTING, HEAL_SETTING, HEAL_WAIT_SETTING, NO_REPAIR_ALARM,
    POOL_SETTING, PROTECT_SETTING, SECRET_FLAGS, SETTINGS, STORE_KEY_SETTING, SecretReference,
    Setting, SettingKind, SettingValue, find_setting,
};
use std::{collections::BTreeMap, path::Path};

/// The settings that were given, by key. Paths are as they were typed.
#[derive(Clone, Debug, Default)]
pub(crate) struct SettingFlags(pub(crate) BTreeMap<String, SettingValue>);

/// Returns the flags of jobs from which the settings' flags are copied.
fn originals() -> Command {
    let flag = |name: &'static str, value: &'static str, help: &'static str| {
        Arg::new(name).long(name).value_name(value).help(help)
    };
    let seeds = flag("seed-host", "HOST", "Any nodes of the cluster, separated by commas");
    let command = Command::new("").next_help_heading("Hosts").args([
        seeds.value_delimiter(',').num_args(1..).action(clap::ArgAction::Append),
        flag("inventory", "FILE", "Ansible inventory that says how to reach the nodes"),
        flag("service", "COMMAND", "How to stop and start Cassandra; {verb} becomes stop or start"),
        flag("conf-dir", "DIR", "Directory of cassandra.yaml on the nodes"),
        flag("store", "URL", "Where the nodes keep their backups, such as s3://BUCKET/PREFIX"),
        flag(STORE_KEY_SETTING, "SOURCE", "Key of --store: file:PATH, env:NAME or exec:COMMAND")
            .value_parser(super::secret_reference::SecretReferenceParser),
    ]);
    // No job has these flags. Without a heading, the help lists them as the verb's own.
    let help = "Never report the repair of this KEYSPACE or KEYSPACE.TABLE as due; * means all";
    let no_alarm = flag(NO_REPAIR_ALARM, "NAME", help).help_heading(None);
    let command = command.arg(no_alarm.value_delimiter(',').action(clap::ArgAction::Append));
    let help = "Pool of a server's cluster; its leader runs the tasks [default: default]";
    let command = command.arg(flag(POOL_SETTING, "NAME", help).help_heading(None));
    let help = "Ask before a job stops nodes or cannot be undone; --unset protect ends that";
    let protect = Arg::new(PROTECT_SETTING).long(PROTECT_SETTING).help(help).help_heading(None);
    let command = command.arg(protect.action(clap::ArgAction::SetTrue));
    let healing = [
        flag(HEAL_SETTING, "RULE=MODE", "Let a server propose or act, such as start-stopped=act"),
        flag(HEAL_WAIT_SETTING, "NAME=TIME", "Change a wait of --heal, such as replace-dead=1h"),
        flag(
            HEAL_COMMAND_SETTING,
            "RULE=NAME",
            "Let a rule of --heal run the command of this name",
        ),
    ];
    let list = |it: Arg| it.help_heading(None).value_delimiter(',');
    let command = command.args(healing.map(|it| list(it).action(clap::ArgAction::Append)));
    let groups = [
        super::host_access::AddressingArgs::augment_args,
        super::host_access::VariablesArgs::augment_args,
        SshArgs::augment_args,
        NodetoolArgs::augment_args,
        CqlArgs::augment_args,
        super::provider::ProviderArgs::augment_args,
        OrderArgs::augment_args,
        NotifyArgs::augment_args,
    ];
    groups.into_iter().fold(command, |command, add| add(command))
}

/// Copies a flag without its default and its relations, which the saved settings may satisfy.
fn copy_flag(key: &'static str, from: &Arg) -> Arg {
    let long = from.get_long().unwrap_or(key);
    let mut arg = Arg::new(key)
        .long(long.to_owned())
        .aliases((long != key).then_some(key))
        .short(from.get_short())
        .action(from.get_action().clone())
        .help(from.get_help().cloned().unwrap_or_default())
        .long_help(
            from.get_long_help().cloned().map_or(clap::builder::Resettable::Reset, Into::into),
        )
        .help_heading(None);
    if let Some(heading) = from.get_help_heading() {
        arg = arg.help_heading(heading.to_owned());
    }
    if from.get_action().takes_values() {
        arg = arg
            .value_names(from.get_value_names().unwrap_or_default().to_vec())
            .value_parser(from.get_value_parser().clone())
            .num_args(from.get_num_args().unwrap_or_default())
            .value_delimiter(from.get_value_delimiter())
            .require_equals(from.is_require_equals_set())
            .allow_hyphen_values(from.is_allow_hyphen_values_set());
    }
    arg
}

impl Args for SettingFlags {
    fn augment_args(command: Command) -> Command {
        let originals = originals();
        let copies = SETTINGS.iter().filter_map(|setting| {
            let mut all = originals.get_arguments();
            Some(copy_flag(setting.key, all.find(|arg| has_long(arg, setting.key))?))
        });
        let refused = SECRET_FLAGS.map(|(flag, _)| Arg::new(flag).long(flag).hide(true));
        command.args(copies).args(refused)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

/// Makes a path independent of the working directory.
fn saved_path(text: &str) -> Result<String, String> {
    if ["-", "none"].contains(&text) || text.starts_with("~/") {
        return Ok(text.to_owned());
    }
    let path = std::path::absolute(Path::new(text)).map_err(|error| error.to_string())?;
    if path.starts_with("/dev") && !path.is_file() || path.starts_with("/proc") {
        return Err("a pipe cannot be saved; name a regular file".into());
    }
    path.into_os_string().into_string().map_err(|_| "the path is not UTF-8".into())
}

fn to_value(setting: &Setting, texts: Vec<String>) -> Result<SettingValue, String> {
    let first = texts.first().cloned().unwrap_or_default();
    Ok(match setting.kind {
        SettingKind::Switch => SettingValue::Switch(true),
        SettingKind::SwitchOrText if texts.is_empty() => SettingValue::Switch(true),
        SettingKind::SwitchOrText
        | SettingKind::Text
        | SettingKind::Path
        | SettingKind::Provider
        | SettingKind::Secret => SettingValue::Text(first),
        SettingKind::Number => SettingValue::Number(first.parse().map_err(|_| "too large")?),
        SettingKind::List | SettingKind::Paths => SettingValue::List(texts),
    })
}

fn with_saved_paths(key: &str, value: &SettingValue) -> Result<SettingValue, String> {
    Ok(match (find_setting(key).map(|setting| setting.kind), value) {
        (Some(SettingKind::Path), SettingValue::Text(text)) => {
            SettingValue::Text(saved_path(text)?)
        }
        (Some(SettingKind::Provider), SettingValue::Text(text))
            if !BUNDLED_PROVIDERS.contains(&text.as_str()) =>
        {
            SettingValue::Text(saved_path(text)?)
        }
        (Some(SettingKind::Paths), SettingValue::List(texts)) => {
            SettingValue::List(texts.iter().map(|it| saved_path(it)).collect::<Result<_, _>>()?)
        }
        (Some(SettingKind::Secret), SettingValue::Text(text)) => match text.parse()? {
            SecretReference::File(path) => {
                SettingValue::Text(format!("file:{}", saved_path(&path.to_string_lossy())?))
            }
            SecretReference::Env(_) | SecretReference::Exec(_) => value.clone(),
        },
        _ => value.clone(),
    })
}

impl SettingFlags {
    /// Returns the settings for a local file, with paths that are absolute or begin with `~/`.
    pub(crate) fn with_absolute_paths(&self) -> Result<BTreeMap<String, SettingValue>, String> {
        let convert = |(key, value): (&String, &SettingValue)| {
            Ok((
                key.clone(),
                with_saved_paths(key, value).map_err(|why| format!("--{key}: {why}"))?,
            ))
        };
        self.0.iter().map(convert).collect()
    }
}

impl FromArgMatches for SettingFlags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let invalid = |key: &str, why: &str| {
            clap::Error::raw(ErrorKind::ValueValidation, format!("--{key}: {why}"))
        };
        let is_given =
            |key: &str| matches.value_source(key) == Some(clap::parser::ValueSource::CommandLine);
        if let Some((flag, instead)) = SECRET_FLAGS.iter().find(|(flag, _)| is_given(flag)) {
            let value = match instead.ends_with("-from") {
                true => "file:PATH, env:NAME or exec:COMMAND",
                false => "FILE",
            };
            return Err(invalid(
                flag,
                &format!("secrets are never saved; use --{instead} {value}"),
            ));
        }
        let mut settings = BTreeMap::new();
        for setting in SETTINGS.iter().filter(|setting| is_given(setting.key)) {
            let raw = matches.get_raw(setting.key).into_iter().flatten();
            let texts: Option<Vec<String>> = raw.map(|it| it.to_str().map(str::to_owned)).collect();
            let texts = texts.ok_or_else(|| invalid(setting.key, "the value is not UTF-8"))?;
            let value = to_value(setting, texts).map_err(|why| invalid(setting.key, &why))?;
            settings.insert(setting.key.to_owned(), value);
        }
        Ok(Self(settings))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_setting_has_a_flag() {
        let command = SettingFlags::augment_args(Command::new("add"));
        for Setting { key, .. } in SETTINGS {
            assert!(command.get_arguments().any(|arg| has_long(arg, key)), "{key}");
        }
    }
}
