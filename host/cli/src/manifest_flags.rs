//! Builds the clap subcommand of a command from its manifest.
use crate::args::{
    AddressingArgs, CqlArgs, DetachArgs, DisplayArgs, DryRunArgs, HostArgs, IgnoredCommandArgs,
    JobArgs, LeaseArgs, LimitArgs, NodeFilterArgs, NodetoolArgs, NotifyArgs, OrderArgs,
    ProviderArgs, SshArgs, VariablesArgs,
};
use crate::flag_names::{has_long, is_reserved};
use clap::{Arg, ArgAction, ArgGroup, Args, Command};
use quorate_contract::{Argument, ArgumentKind, ArgumentRole, ClusterChange, Manifest};
use quorate_schedule::Policy;
use quorate_spec::{
    CommandRoles, legacy_names, narrows_tables, parse_long_duration, released_spelling,
    takes_tables,
};
use std::collections::BTreeSet;

/// The heading of a command's own arguments.
pub(crate) const OWN_HEADING: &str = "Command";

/// The clap id of the group of a command's own arguments that take keyspaces.
const KEYSPACES_ID: &str = "own keyspaces";

/// The clap id of `create --file`.
pub(crate) const DESCRIPTION_ID: &str = "cluster description";

/// The id of `--template`, which only commands that create a cluster have.
pub(crate) const TEMPLATE_ID: &str = "cluster template";

/// The id of `--reason`, which a command has unless it has an argument of that name.
pub(crate) const REASON_ID: &str = "request reason";

/// Builds a command's subcommand: its own arguments and the flags that all commands have.
pub(crate) fn subcommand(manifest: &Manifest) -> Command {
    let mut command = Command::new(manifest.name.clone()).version(manifest.version.clone());
    command = NodeFilterArgs::augment_args(HostArgs::augment_args(command));
    command = AddressingArgs::augment_args(command);
    for argument in &manifest.arguments {
        // The engine checks the conflicts that depend on values.
        let conflicts =
            argument.conflicts.iter().filter(|other| !narrows_tables(manifest, argument, other));
        let arg = to_clap_arg(argument).conflicts_with_all(conflicts.map(|other| arg_id(other)));
        command = command.arg(arg.help_heading(OWN_HEADING));
    }
    command = crate::positional_flags::with_bare_words(command);
    command = DryRunArgs::augment_args(VariablesArgs::augment_args(command));
    command =
        LeaseArgs::augment_args(with_order_defaults(OrderArgs::augment_args(command), manifest));
    command = SshArgs::augment_args(command);
    command = NodetoolArgs::augment_args(command);
    command = CqlArgs::augment_args(command);
    command = ProviderArgs::augment_args(command);
    let roles = CommandRoles::of(manifest);
    if roles.argument(ArgumentRole::Keyspaces).is_some() {
        let ids = roles.arguments(ArgumentRole::Keyspaces).map(arg_id);
        command = command.group(ArgGroup::new(KEYSPACES_ID).multiple(true).args(ids));
    }
    if !uses_provider(manifest, &roles) {
        command = hide(command, &ProviderArgs::IDS);
    }
    command = LimitArgs::augment_args(command);
    command = IgnoredCommandArgs::augment_args(command);
    command = DetachArgs::augment_args(JobArgs::augment_args(command));
    command = NotifyArgs::augment_args(command);
    // Otherwise the doc comment of an argument group would become the command's description.
    command = DisplayArgs::augment_args(command).about(manifest.summary.clone()).long_about(None);
    // A new cluster is not protected, and a deletion has its own confirmation.
    if manifest.cluster_change.is_some() {
        command = hide(command, &["confirm"]);
    }
    // A command that requires its nodes by name leaves nothing to narrow.
    let names_nodes = |own: &Argument| own.required && own.value_name.as_deref() == Some("NODE");
    if manifest.arguments.iter().any(names_nodes) {
        command = hide(command, &NodeFilterArgs::IDS);
    }
    if manifest.cluster_change != Some(ClusterChange::Create)
        && !manifest.arguments.iter().any(|own| own.is_spelled("reason"))
    {
        let reason = Arg::new(REASON_ID).long("reason").value_name("TEXT").help_heading("Output");
        command =
            command.arg(reason.help("With a server: the reason, for approvers and the audit log"));
    }
    if manifest.no_canary.is_some() {
        command = hide(command, &["canary"]);
    }
    command = match manifest.cluster_change {
        Some(ClusterChange::Create) => for_new_cluster(command),
        Some(ClusterChange::Delete) => {
            hide(command, &["host", "dc_filter", "rack", "except", "canary"])
        }
        None => command,
    };
    for argument in &manifest.arguments {
        for name in argument.shown_as.iter().chain([&argument.name]) {
            command = rename_conflicting_flag(command, name, &arg_id(&argument.name));
        }
    }
    manifest.arguments.iter().fold(command, |command, Argument { name, .. }| {
        crate::positional_flags::with_flag_for(command, &arg_id(name), name)
    })
}

/// Adds `--file` and `--template`, and hides the flags that select existing nodes. Both may supply
/// required arguments, so it is the engine that checks for them.
fn for_new_cluster(command: Command) -> Command {
    let file = Arg::new(DESCRIPTION_ID)
        .long("file")
        .value_name("FILE")
        .value_parser(clap::value_parser!(std::path::PathBuf))
        .help("Cluster description in TOML; flags override it")
        .help_heading(OWN_HEADING)
        .display_order(0);
    let template = Arg::new(TEMPLATE_ID)
        .long("template")
        .value_name("NAME")
        .help("With a server: its template for the cluster")
        .help_heading(OWN_HEADING)
        .display_order(0);
    let hidden = [
        "cluster",
        "without",
        "seed_host",
        "host",
        "host_file",
        "inventory",
        "inventory_group",
        "dc_filter",
        "rack",
        "except",
        "canary",
    ];
    hide(without_required_arguments(command).args([file, template]), &hidden)
}

fn hide(command: Command, ids: &[&str]) -> Command {
    ids.iter().fold(command, |command, id| command.mut_arg(id, |arg| arg.hide(true)))
}

/// Adds the default order to the help text. A command may have defaults of its own.
fn with_order_defaults(command: Command, manifest: &Manifest) -> Command {
    let usual = Policy::default().strategy;
    let strategy = manifest.strategy.as_deref().unwrap_or(usual.name());
    let flag = |what: &str, is_parallel| match is_parallel {
        true => format!("{what}_parallel"),
        false => format!("{what}_serial"),
    };
    let defaults = [
        ("strategy".to_owned(), format!("[default: {strategy}]")),
        (flag("cluster", manifest.cluster_parallel), "(default)".to_owned()),
        (flag("dc", manifest.dc_parallel), "(default)".to_owned()),
    ];
    defaults.into_iter().fold(command, |command, (flag, default)| {
        command.mut_arg(flag, |arg| {
            let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
            let with_default = format!("{help} {default}");
            // Man pages show the long help, whose first paragraph is the short one.
            let long = arg.get_long_help().map(ToString::to_string);
            let more = long.as_deref().and_then(|long| long.split_once("\n\n"));
            match more {
                Some((_, more)) => arg.long_help(format!("{with_default}\n\n{more}")),
                None => arg,
            }
            .help(with_default)
        })
    })
}

fn uses_provider(manifest: &Manifest, roles: &CommandRoles) -> bool {
    roles.argument(ArgumentRole::NewMachines).is_some()
        || roles.argument(ArgumentRole::DeletesMachines).is_some()
        || !roles.is_declared && manifest.arguments.iter().any(legacy_names::suggests_provider)
}

/// Returns `true` if this argument of a command has the role `keyspaces`.
pub(crate) fn takes_keyspace(command: &Command, arg: &Arg) -> bool {
    let groups = command.get_groups().filter(|group| group.get_id() == KEYSPACES_ID);
    groups.flat_map(ArgGroup::get_args).any(|id| id == arg.get_id())
}

/// Returns the clap id of a command's own argument. It never equals the id of a quorate flag.
pub(crate) fn arg_id(name: &str) -> String {
    format!("command {name}")
}

/// Makes the own arguments of all commands below `tree` optional.
pub(crate) fn without_required_arguments(tree: Command) -> Command {
    let relax = |arg: Arg| match arg.get_id().as_str().starts_with(&arg_id("")) {
        true => arg.required(false),
        false => arg,
    };
    tree.mut_args(relax).mut_subcommands(without_required_arguments)
}

/// Gives a command's argument priority over a quorate flag of the same name. cstar has no such
/// flag, and its command lines must mean the same here. quorate's flag becomes `--quorate-NAME`.
/// If it chooses nodes, it is also hidden, so that the command offers one flag for that subject.
fn rename_conflicting_flag(mut command: Command, name: &str, own_id: &str) -> Command {
    let find_id = |known: fn(&Arg, &str) -> bool| {
        let mut own = command.get_arguments().filter(|arg| *arg.get_id() != own_id);
        own.find(|arg| known(arg, name)).map(|arg| arg.get_id().clone())
    };
    let long = find_id(|arg, name| arg.get_long() == Some(name));
    let alias = find_id(|arg, name| aliases(arg).contains(&name));
    let short = find_id(|arg, name| arg.get_short().is_some_and(|short| name == short.to_string()));
    if let Some(long) = long {
        let chooses_nodes = long == "host" || NodeFilterArgs::IDS.contains(&long.as_str());
        let (released, prefixed) = (released_spelling(name), format!("quorate-{name}"));
        command = command.mut_arg(long, |arg| match chooses_nodes {
            // Errors name the flag as operators type it.
            true if aliases(&arg) == [released] => {
                arg.hide(true).long(released.to_owned()).alias(None).alias(prefixed)
            }
            true => arg.hide(true).long(prefixed),
            false => arg.long(prefixed),
        });
    }
    if let Some(alias) = alias {
        command = command.mut_arg(alias, |arg| {
            let others = aliases(&arg).into_iter().filter(|alias| *alias != name);
            let others: Vec<String> = others.map(str::to_owned).collect();
            arg.alias(None).aliases(others)
        });
    }
    if let Some(short) = short {
        command = command.mut_arg(short, |arg| arg.short(None));
    }
    match name {
        "version" => command.disable_version_flag(true),
        _ => command,
    }
}

/// Returns the flags of quorate that give way to the command's arguments, with their dashes.
pub(crate) fn taken_flags(manifest: &Manifest) -> BTreeSet<String> {
    let shared = subcommand(&Manifest { arguments: Vec::new(), ..manifest.clone() });
    let taken = |name: &str, arg: &Arg| match arg.get_short() {
        Some(short) if name == short.to_string() => Some(format!("-{name}")),
        _ => (has_long(arg, name) && arg.get_id() != REASON_ID).then(|| format!("--{name}")),
    };
    let names = manifest.arguments.iter().flat_map(|own| [own.name.as_str(), own.shown_name()]);
    names.filter_map(|name| shared.get_arguments().find_map(|arg| taken(name, arg))).collect()
}

/// Returns the aliases of a flag.
fn aliases(arg: &Arg) -> Vec<&str> {
    arg.get_all_aliases().unwrap_or_default()
}

/// Returns why a new command's arguments are refused: quorate has a flag of the same name, and the
/// author can still choose another. An installed command keeps its arguments, whatever flags a
/// later quorate has.
pub(crate) fn argument_conflict(manifest: &Manifest) -> Option<String> {
    let mut names = manifest.arguments.iter().flat_map(|own| [own.name.as_str(), own.shown_name()]);
    let is_creation = manifest.cluster_change == Some(ClusterChange::Create);
    let name = names.find(|name| is_reserved(name) || is_creation && *name == "file")?;
    Some(format!("its argument --{name} has the name of one of quorate's own flags"))
}

fn to_clap_arg(argument: &Argument) -> Arg {
    let mut arg = Arg::new(arg_id(&argument.name))
        .help(argument.help.clone())
        .hide(argument.hidden)
        .required(argument.required);
    if !argument.trailing && !argument.positional {
        arg = arg.long(argument.shown_name().to_owned());
        arg = arg.aliases(argument.shown_as.is_some().then(|| argument.name.clone()));
    }
    // As in cstar, whose scripts may have `-d`.
    if let ([letter], false) = (argument.name.as_bytes(), argument.positional) {
        arg = arg.short(char::from(*letter));
    }
    if let Some(default) = &argument.default {
        arg = match argument.positional {
            // The engine fills it in. Here it would pass for the value of the flag or the cluster.
            true => arg.help(format!("{} [default: {default}]", argument.help)),
            false => arg.default_value(default.clone()),
        };
    }
    if !argument.choices.is_empty() {
        let is_explained = argument.choices.iter().all(|choice| argument.help.contains(choice));
        arg = arg.value_parser(argument.choices.clone()).hide_possible_values(is_explained);
    }
    match argument.kind {
        ArgumentKind::Flag => return arg.action(ArgAction::SetTrue),
        // Scripts have no switches: `--dry-run` stands for `--dry-run yes`.
        ArgumentKind::Text if matches!(argument.default.as_deref(), Some("yes" | "no")) => {
            arg = arg.value_name("yes|no").num_args(0..=1).default_missing_value("yes");
        }
        ArgumentKind::Text if argument.secret => arg = arg.value_name("SOURCE"),
        ArgumentKind::Text => {
            arg = arg.value_name(value_name(argument)).allow_negative_numbers(true);
        }
        ArgumentKind::File | ArgumentKind::Upload => arg = arg.value_name("FILE"),
        ArgumentKind::Duration => {
            arg = arg
                .value_name("TIME")
                .value_parser(|text: &str| parse_long_duration(text).map(|_| text.to_owned()));
        }
        ArgumentKind::Integer => {
            arg = arg.value_name("N").value_parser(|text: &str| match text.parse::<i64>() {
                Ok(_) => Ok(text.to_owned()),
                Err(_) => Err("expected a whole number"),
            });
        }
    }
    if argument.trailing {
        arg = arg.last(true).num_args(0..).value_name("ARG");
    } else if argument.repeated {
        arg = arg.action(ArgAction::Append).value_delimiter(takes_tables(argument).then_some(','));
    }
    match &argument.value_name {
        Some(name) => arg.value_name(name.clone()),
        None => arg,
    }
}

/// Returns the placeholder of a text argument that declares none, from its role or else from the
/// last word of its name.
fn value_name(Argument { name, roles, .. }: &Argument) -> &'static str {
    use ArgumentRole::{
        Admin, ClusterName, ConfDir, Confirmation, Keyspaces, SavedName, Service, Store,
    };
    for role in roles {
        match role {
            Service => return "COMMAND",
            ConfDir => return "DIR",
            Store => return "URL",
            Admin | ClusterName | Confirmation | Keyspaces | SavedName => return "NAME",
            _ => {}
        }
    }
    match name.rsplit('-').next().unwrap_or(name) {
        "command" | "service" | "upload" | "download" => "COMMAND",
        "install" | "tool" => "TOOL",
        "name" | "table" | "label" | "cluster" | "sstable" | "admin" | "confirm" | "dc"
        | "rack" => "NAME",
        "dir" | "into" => "DIR",
        "link" | "location" => "PATH",
        "set" => "KEY=VALUE",
        "unset" => "KEY",
        "jvm" => "OPTION",
        "to" | "version" => "VERSION",
        "tag" => "TAG",
        "url" | "store" => "URL",
        "action" => "ACTION",
        "bandwidth" => "RATE",
        "days" | "jobs" => "N",
        _ => "VALUE",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renamed_flags_keep_their_placeholders() {
        let commands = ["backup", "configure", "create", "reboot", "repair", "restore", "scrub"];
        let all = crate::bundled_manifests().unwrap().into_iter();
        for manifest in all.filter(|manifest| commands.contains(&manifest.name.as_str())) {
            for argument in manifest.arguments {
                let own = to_clap_arg(&argument);
                let renamed = to_clap_arg(&Argument { name: "other".into(), ..argument });
                assert_eq!(own.get_value_names(), renamed.get_value_names(), "{}", own.get_id());
            }
        }
    }

    #[test]
    fn new_plugin_may_use_names_of_later_flags() {
        let bundled = crate::bundled_manifests().unwrap().remove(0);
        let shared = subcommand(&Manifest { arguments: Vec::new(), ..bundled });
        let later =
            shared.get_arguments().filter_map(Arg::get_long).filter(|name| !is_reserved(name));
        for name in later.chain(["c", "canary", "cluster", "jmx", "node", "dc", "rack", "except"]) {
            let manifest = serde_json::json!({
                "name": "clear", "version": "1.0.0", "summary": "s", "impact": "none",
                "arguments": [{"name": name, "help": "h", "kind": "flag"}],
            });
            let manifest: Manifest = serde_json::from_value(manifest).unwrap();
            assert_eq!(argument_conflict(&manifest), None);
            let flag = if name == "c" { "-c".to_owned() } else { format!("--{name}") };
            let matches = subcommand(&manifest).try_get_matches_from(["clear", &flag]).unwrap();
            assert!(matches.get_flag(&arg_id(name)), "{name}");
        }
    }

    #[test]
    fn installed_command_keeps_argument_named_like_flag() {
        for name in ["force", "node-done-pause-time", "jmx-addlargs"] {
            let text = format!(
                r#"{{"name": "clear", "version": "1.0.0", "summary": "s", "impact": "none",
                    "arguments": [{{"name": "{name}", "help": "h", "kind": "flag"}}]}}"#
            );
            let manifest: Manifest = serde_json::from_str(&text).unwrap();
            assert!(argument_conflict(&manifest).is_some_and(|why| why.contains(name)));
            let command = subcommand(&manifest);
            command.clone().debug_assert();
            let words = ["clear", "--seed-host", "a", &format!("--{name}")];
            let matches = command.try_get_matches_from(words).unwrap();
            assert!(matches.get_flag(&arg_id(name)), "{name}");
        }
    }
}
