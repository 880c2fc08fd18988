//! Help that fits one screen: a command's summary, examples, own flags and the most common others.
//! `quorate help options` has the rest.
mod examples;
mod flag_table;
mod groups;
mod notes;
#[cfg(test)]
mod reference_tests;
#[cfg(test)]
mod vocabulary_tests;

pub(crate) use examples::{examples, invalid_example};

use crate::{
    args::ProviderArgs,
    manifest_flags::{self, OWN_HEADING},
    ui::stdout_stderr::table_width,
    usage_errors,
    verbs::par,
};
use clap::{Arg, Command};
use flag_table::{Row, flag_row, name_list, section};
use groups::GROUPS;
use quorate_contract::Manifest;
use std::ffi::OsString;

/// The width of help, unless the terminal is narrower.
const MAX_WIDTH: usize = 100;

/// The verbs of the server.
const SERVER_VERBS: [&str; 12] = [
    "serve", "server", "shell", "schedule", "queue", "suspend", "findings", "check-in", "token",
    "audit", "login", "logout",
];

/// The end of the help of each verb that needs a server.
const SERVER_NOTE: &str =
    "\nThis command needs a server: add --server URL, or set QUORATE_SERVER.\n";
const TOKEN_NOTE: &str = "Set QUORATE_TOKEN_FILE or QUORATE_TOKEN to your token, or log in.\n";

/// The shared flags that a command's help shows, in this order.
const COMMON_FLAGS: [&str; 13] = [
    "cluster",
    "seed-host",
    "node",
    "dc",
    "rack",
    "except",
    "sudo",
    "dry-run",
    "canary",
    "max-concurrency",
    "detach",
    "verbose",
    "output",
];

/// The shared flags in the help of `create`.
const CREATION_FLAGS: [&str; 4] = ["provider", "provider-setting", "sudo", "dry-run"];

/// The shared flags in the help of other commands that use a provider. They have many of their own.
const MACHINE_FLAGS: [&str; 4] = ["cluster", "provider-setting", "dry-run", "detach"];

/// The shared flags in a help that needs room for flags with headings.
const FEW_FLAGS: [&str; 9] =
    ["cluster", "seed-host", "node", "dc", "rack", "except", "sudo", "dry-run", "detach"];

/// The shared flags that the help of `cluster add` and `cluster set` shows.
const COMMON_SETTINGS: [&str; 12] = [
    "seed-host",
    "ssh-username",
    "ssh-identity-file",
    "ssh-jump",
    "sudo",
    "service",
    "nodetool",
    "jmx-username",
    "jmx-password-from",
    "cql-username",
    "cql-password-from",
    "cql-ca",
];

/// Returns the width at which help is wrapped.
pub(crate) fn page_width() -> usize {
    table_width().clamp(60, MAX_WIDTH)
}

/// Returns `true` for `quorate help options`.
pub(crate) fn is_options_request(words: &[OsString]) -> bool {
    matches!(words, [_, help, options] if help == "help" && options == "options")
}

/// Returns the innermost command that a command line names, and the words that lead to it.
pub(crate) fn find_command<'a>(
    tree: &'a mut Command,
    words: &[OsString],
) -> (Vec<String>, &'a Command) {
    tree.build();
    let (mut path, mut command) = (vec![tree.get_name().to_owned()], &*tree);
    for word in words.iter().skip(1).filter(|word| *word != "help") {
        match command.find_subcommand(word) {
            Some(found) => {
                path.push(found.get_name().to_owned());
                command = found;
            }
            None if word.to_string_lossy().starts_with("-v") => {}
            None => break,
        }
    }
    (path, command)
}

/// Returns the manifest of the command to which `path` leads; `None` for a verb.
fn manifest_at<'a>(path: &[String], manifests: &'a [Manifest]) -> Option<&'a Manifest> {
    let name = path.iter().skip(1).find(|word| *word != "plan")?;
    let name = if name == par::NAME { par::COMPONENT } else { name };
    manifests.iter().find(|manifest| manifest.name == name)
}

/// Returns the text of the usage error in a command line.
pub(crate) fn usage_error(
    error: &clap::Error,
    tree: &mut Command,
    manifests: &[Manifest],
    words: &[OsString],
) -> String {
    let (path, command) = find_command(tree, words);
    usage_errors::render(error, command, manifest_at(&path, manifests), manifests, words)
}

fn visible_arguments(command: &Command) -> impl Iterator<Item = &Arg> {
    let mut all: Vec<&Arg> = command.get_arguments().collect();
    all.retain(|arg| !arg.is_hide_set() && !matches!(arg.get_id().as_str(), "help" | "version"));
    all.sort_by_key(|arg| (!arg.is_positional(), arg.get_display_order()));
    all.into_iter()
}

fn is_own(arg: &Arg) -> bool {
    arg.get_help_heading().is_none_or(|heading| heading == OWN_HEADING)
}

/// Tells a verb of the server from a user's command of that name, which takes `--seed-host`.
fn is_server_verb(name: &str, command: &Command) -> bool {
    SERVER_VERBS.contains(&name)
        && command.get_arguments().all(|arg| arg.get_long() != Some("seed-host"))
}

fn summary(command: &Command) -> String {
    command.get_about().map(ToString::to_string).unwrap_or_default()
}

fn subcommand_rows(command: &Command) -> Vec<Row> {
    let visible =
        command.get_subcommands().filter(|it| !it.is_hide_set() && it.get_name() != "help");
    visible.map(|it| (it.get_name().to_owned(), summary(it))).collect()
}

/// Returns how the command is typed, with its required arguments.
fn usage(path: &[String], command: &Command) -> String {
    let mut words: Vec<String> = path.to_vec();
    // cstarpar has one command, and does not name it.
    if words[0] == "cstarpar" {
        words.truncate(1);
    }
    let spelling = |arg: &Arg| flag_row(arg).0.trim_start().to_owned();
    let arguments = || visible_arguments(command);
    words.extend(arguments().filter(|it| it.is_positional() && !it.is_last_set()).map(spelling));
    if arguments().any(|arg| arg.get_id() == "seed_host") {
        words.push("(-c NAME | --seed-host HOST)".into());
    }
    words
        .extend(arguments().filter(|it| !it.is_positional() && it.is_required_set()).map(spelling));
    if command.has_subcommands() {
        words.push(
            if command.is_subcommand_required_set() { "COMMAND" } else { "[COMMAND]" }.into(),
        );
    }
    words.push("[OPTIONS]".into());
    words.extend(arguments().filter(|arg| arg.is_last_set()).map(spelling));
    words.join(" ")
}

/// Returns the help of `command`, to which the words of `path` lead.
pub(crate) fn command_page(
    path: &[String],
    command: &Command,
    manifests: &[Manifest],
    width: usize,
) -> String {
    let (program, verb) = (&path[0], path[1..].join(" "));
    let head = format!("{}\n\nUsage: {}\n", summary(command), usage(path, command));
    let mut page = head;
    let mut examples = examples(&verb, command, manifests);
    if program == "cstarpar" {
        examples = examples.iter().map(|it| it.replacen("quorate par", program, 1)).collect();
    }
    if !examples.is_empty() {
        page.push_str(&format!("\nExamples:\n  {}\n", examples.join("\n  ")));
    }
    if verb.is_empty() {
        return page + &task_sections(program, command, manifests, width);
    }
    let (mut own, shared): (Vec<&Arg>, Vec<&Arg>) =
        visible_arguments(command).partition(|it| is_own(it));
    let manifest = manifest_at(path, manifests);
    let with_impact = [&["impact"], &COMMON_FLAGS[..]].concat();
    let is_shown = |id: &str| shared.iter().any(|arg| arg.get_id() == id);
    let headed = manifest.map(|manifest| take_headed_flags(manifest, &mut own, width));
    let headed = headed.unwrap_or_default();
    let names: &[&str] = match verb.as_str() {
        _ if manifest.is_some_and(|manifest| manifest.help.shows_impact) => &with_impact,
        "cluster add" | "cluster set" => &COMMON_SETTINGS,
        "cluster template add" | "cluster template set" => {
            &["provider", "provider-setting", "ssh-username", "ssh-identity-file", "sudo", "store"]
        }
        _ if is_shown("provider") && !is_shown("cluster") => &CREATION_FLAGS,
        _ if is_shown("provider") => &MACHINE_FLAGS,
        _ if !headed.is_empty() => &FEW_FLAGS,
        _ => &COMMON_FLAGS,
    };
    let approves_stage = examples.iter().any(|example| example.contains(" --yes-through "));
    let names =
        Vec::from_iter(names.iter().copied().chain(approves_stage.then_some("yes-through")));
    let find = |name: &&str| shared.iter().find(|arg| arg.get_long() == Some(name));
    let common: Vec<Row> = match shared.len() <= names.len() {
        true => shared.iter().map(|arg| flag_row(arg)).collect(),
        false => names.iter().filter_map(find).map(|arg| flag_row(arg)).collect(),
    };
    page.push_str(&section("Commands", &subcommand_rows(command), width));
    page.push_str(&section("Options", &Vec::from_iter(own.into_iter().map(flag_row)), width));
    page.push_str(&headed);
    page.push_str(&section("Common options", &common, width));
    if common.len() < shared.len() {
        page.push_str("\nAll other options (SSH, JMX, CQL, order, quorum): quorate help options\n");
    }
    let is_local = |verb: &String| crate::args::ServersVerb::LOCAL.contains(&verb.as_str());
    let needs_server =
        |verb: &String| verb != "serve" && verb != "shell" && is_server_verb(verb, command);
    if path.get(1).is_some_and(needs_server) && !path.get(2).is_some_and(is_local) {
        page.push_str(SERVER_NOTE);
        if !["login", "logout"].contains(&verb.as_str()) {
            page.push_str(TOKEN_NOTE);
        }
    }
    if manifest.is_none() {
        page.push_str(notes::note_of(&verb));
    }
    page
}

/// Removes the flags with a heading from `own`, and returns the lines that name them.
fn take_headed_flags(manifest: &Manifest, own: &mut Vec<&Arg>, width: usize) -> String {
    let mut lists: Vec<(&String, Vec<String>)> = Vec::new();
    for argument in manifest.arguments.iter().filter(|argument| !argument.hidden) {
        let Some(heading) = &argument.heading else { continue };
        own.retain(|arg| arg.get_long() != Some(argument.shown_name()));
        let flag = format!("--{}", argument.shown_name());
        match lists.iter_mut().find(|(known, _)| *known == heading) {
            Some((_, flags)) => flags.push(flag),
            None => lists.push((heading, vec![flag])),
        }
    }
    let text: String =
        lists.iter().map(|(heading, flags)| name_list(heading, flags, width)).collect();
    if text.is_empty() { text } else { format!("\n{text}") }
}

fn task_sections(program: &str, tree: &Command, manifests: &[Manifest], width: usize) -> String {
    let mut rows = subcommand_rows(tree);
    let longest = GROUPS.iter().flat_map(|group| group.members(manifests)).map(str::len).max();
    let aligned = |(name, text): Row| (format!("{name:0$}", longest.unwrap_or_default()), text);
    let mut take_section = |title: &str, names: &[&str]| {
        let take = |name: &&str| Some(rows.remove(rows.iter().position(|row| row.0 == *name)?));
        section(title, &Vec::from_iter(names.iter().filter_map(take).map(aligned)), width)
    };
    let mut page = String::new();
    for group in &GROUPS {
        page.push_str(&take_section(group.title, &group.members(manifests)));
    }
    let is_servers =
        |name: &&str| tree.find_subcommand(name).is_some_and(|it| is_server_verb(name, it));
    let server_verbs = Vec::from_iter(SERVER_VERBS.into_iter().filter(is_servers));
    page.push_str(&take_section("Run a server, and use it with --server URL", &server_verbs));
    let own: Vec<Row> = rows.into_iter().map(aligned).collect();
    page.push_str(&section("Your plugins and scripts", &own, width));
    page.push_str(&format!(
        "\nMore: {program} COMMAND --help, {program} help options, {program} --version\n"
    ));
    page.extend(tree.get_after_help().map(|text| format!("\n{text}\n")));
    page
}

/// Returns the flags that all commands share, by heading.
fn shared_flags() -> Vec<(String, Vec<Arg>)> {
    let mut command = manifest_flags::subcommand(&Manifest {
        name: "command".into(),
        version: String::new(),
        summary: String::new(),
        arguments: Vec::new(),
        strategy: None,
        cluster_parallel: false,
        dc_parallel: false,
        impact: quorate_contract::Impact::Down,
        gates: Vec::new(),
        programs: Vec::new(),
        variables: Vec::new(),
        minimum_host: None,
        cluster_change: None,
        optional_cql: false,
        optional_ring: false,
        roles: None,
        heal_through: None,
        dry_run_stages: Vec::new(),
        settings: Vec::new(),
        help: Default::default(),
        no_canary: None,
        report: false,
        permissions: Vec::new(),
        lighter_stages: Vec::new(),
        nodetool_commands: Vec::new(),
        tables: Vec::new(),
        writable_tables: Vec::new(),
        directories: Vec::new(),
        writable_directories: Vec::new(),
        beans: Vec::new(),
        jmx_operations: Vec::new(),
        writable_attributes: Vec::new(),
        saved_settings: Vec::new(),
    });
    for id in ProviderArgs::IDS {
        command = command.mut_arg(id, |arg| arg.hide(false));
    }
    command.build();
    let mut groups: Vec<(String, Vec<Arg>)> = Vec::new();
    for arg in visible_arguments(&command) {
        let heading = arg.get_help_heading().unwrap_or_default();
        match groups.iter_mut().find(|(known, _)| known == heading) {
            Some((_, flags)) => flags.push(arg.clone()),
            None => groups.push((heading.to_owned(), vec![arg.clone()])),
        }
    }
    groups
}

/// Returns the page of `quorate help options`.
pub(crate) fn options_page(width: usize) -> String {
    let mut page = "Options of all commands that run on nodes\n\n\
                    `quorate cluster add` saves the options that describe a cluster.\n\
                    A TIME has the units ms, s, m, h or d, as in 1h30m. A bare number is seconds.\n\
                    If a command has its own --NAME, write --quorate-NAME for the option below.\n\
                    --server URL, or QUORATE_SERVER, runs the command on a `quorate serve`.\n"
        .to_owned();
    for (heading, flags) in shared_flags() {
        let rows: Vec<Row> = flags.iter().map(flag_table::long_flag_row).collect();
        page.push_str(&section(&heading, &rows, width));
    }
    page
}
