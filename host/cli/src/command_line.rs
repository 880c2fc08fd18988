//! Builds the clap tree of all verbs and commands, and parses a command line with it.
use crate::{
    args::{
        self, Cli, DetachArgs, DisplayArgs, DryRunArgs, IgnoredCommandArgs, OutputFormat, Verb,
    },
    clock::now,
    command_catalog::{CommandCatalog, LATER_VERBS},
    default_subcommand::with_default_subcommand,
    error_output, flags_to_spec, help,
    invoked_name::ProgramName,
    logging, manifest_flags, node_commands,
    terminal_client::Passwords,
    ui::{
        display_mode::display_mode,
        stdout_stderr::{eprint_line, print_line, set_report_mode},
    },
    usage_errors,
    verbs::{completions, par},
};
use clap::{ArgMatches, CommandFactory, FromArgMatches, Subcommand};
use quorate_contract::{ArgumentRole, CommandRole, Impact, Manifest};
use quorate_engine::{AppliedDescription, EngineError};
use quorate_spec::{ArgumentValue, CommandRoles, Spec};
use std::{ffi::OsString, ops::ControlFlow, path::PathBuf};

/// A command, with the flags that were given.
pub(crate) struct CommandCall<'a> {
    pub(crate) manifest: &'a Manifest,
    pub(crate) spec: Spec,
    pub(crate) passwords: Passwords,
    pub(crate) show: DisplayArgs,
    /// It follows `plan`, or has `--dry-run`.
    pub(crate) is_plan: bool,
    /// It has `--dry-run`, so the plan comes with checks.
    pub(crate) is_dry_run: bool,
    /// The values that `spec` has from `--file`.
    pub(crate) description: AppliedDescription,
    /// The server's template for a new cluster.
    pub(crate) template: Option<String>,
    /// The operator's reason, for a server.
    pub(crate) reason: Option<String>,
}

impl<'a> CommandCall<'a> {
    /// Reads a whole command line. Returns `None` if it names a built-in verb.
    pub(crate) fn from_matches(
        commands: &'a CommandCatalog,
        matches: &ArgMatches,
    ) -> Result<Option<Self>, EngineError> {
        let after_plan = matches.subcommand().filter(|it| it.0 == "plan").map(|it| it.1);
        let Some((name, matches)) = after_plan.unwrap_or(matches).subcommand() else {
            return Ok(None);
        };
        let component = if name == par::NAME { par::COMPONENT } else { name };
        let (path, matches) = match matches.subcommand() {
            Some((word, inner)) => (vec![name, word], inner),
            None => (vec![component], matches),
        };
        let found = node_commands::command_at(&path, &commands.manifests);
        let Some(manifest) = found else { return Ok(None) };
        let (mut spec, passwords, show) = parse_command_args(name, manifest, matches)?;
        let description = match matches.try_get_one::<PathBuf>(manifest_flags::DESCRIPTION_ID) {
            Ok(Some(path)) => AppliedDescription::apply(
                path,
                manifest,
                args::overridden_settings(matches),
                &mut spec,
            )?,
            // Other commands do not have the flag.
            Ok(None) | Err(_) => AppliedDescription::default(),
        };
        let mode = DryRunArgs::from_arg_matches(matches).map_err(EngineError::usage)?;
        let is_plan = after_plan.is_some() || mode.dry_run;
        Ok(Some(Self {
            manifest,
            spec,
            passwords,
            show,
            is_plan,
            is_dry_run: mode.dry_run,
            description,
            template: matches.try_get_one(manifest_flags::TEMPLATE_ID).ok().flatten().cloned(),
            reason: matches.try_get_one(manifest_flags::REASON_ID).ok().flatten().cloned(),
        }))
    }

    /// Says why the job is slow, if only the operator knows its impact and has not stated it.
    pub(crate) fn note_assumed_impact(&self) {
        let Spec { impact, order, .. } = &self.spec;
        let is_assumed = impact.is_none() && *order == Default::default();
        if self.manifest.help.shows_impact && is_assumed && self.show.output == OutputFormat::Text {
            eprint_line(
                "note: quorate assumes that this command stops its node. If it only reads, add \
                 --impact none --all",
            );
        }
    }

    /// Reserves standard output for the command's answer, if it gives one.
    pub(crate) fn with_report_output(mut self) -> Self {
        let is_json = self.show.output == OutputFormat::Json;
        let roles = CommandRoles::of(self.manifest);
        let json_flag = roles.argument(ArgumentRole::JsonOutput);
        let has_json = json_flag.is_some();
        self.show.is_question = display_mode(&self.show).0 && is_question(self.manifest);
        if self.manifest.report && !self.is_plan && !self.show.detach && (has_json || !is_json) {
            if let Some(flag) = json_flag.filter(|_| is_json) {
                self.spec.arguments.insert(flag.into(), ArgumentValue::Flag(true));
            }
            self.show.output = OutputFormat::Text;
            set_report_mode(true);
        }
        self
    }
}

/// Returns `true` if the command is run for a quick answer, so that a terminal needs no board. A
/// command with an impact may wait for hours, even if it only reads.
fn is_question(manifest: &Manifest) -> bool {
    let only_reads = CommandRoles::of(manifest).has(CommandRole::OnlyReads);
    manifest.report || only_reads && manifest.impact == Impact::None
}

/// Returns the program's name, and the command line in the form that clap expects.
pub(crate) fn normalize(words: Vec<OsString>) -> (ProgramName, Vec<OsString>) {
    let program = ProgramName::from_args(&words);
    let words = par::move_line_first(program, program.normalize_args(words));
    (program, words)
}

/// Returns the word after the program's name; empty if there is none.
pub(crate) fn first_word(words: &[OsString]) -> &str {
    words.get(1).and_then(|word| word.to_str()).unwrap_or_default()
}

/// Returns `true` for a verb that can be parsed without the list of commands.
pub(crate) fn is_built_in(verb: &str) -> bool {
    Verb::has_subcommand(verb)
}

/// Returns `true` if the word asks for the program's version.
pub(crate) fn is_version_flag(word: &str) -> bool {
    ["--version", "-V"].contains(&word)
}

/// Reads the arguments of a built-in verb.
pub(crate) fn parse_verb(matches: &ArgMatches) -> Result<Verb, EngineError> {
    let invalid =
        |error: clap::Error| EngineError::usage(error.to_string().trim_start_matches("error: "));
    Ok(Cli::from_arg_matches(matches).map_err(invalid)?.verb)
}

/// Parses a command line. Breaks with the exit code if it has printed help or a usage error.
pub(crate) fn parse_or_report(
    program: ProgramName,
    commands: &CommandCatalog,
    words: &[OsString],
) -> Result<ControlFlow<u8, ArgMatches>, EngineError> {
    match called_part(program, commands, words).map(|part| part.try_get_matches_from(words)) {
        Some(Ok(matches)) => return Ok(ControlFlow::Continue(matches)),
        Some(Err(version)) if version.kind() == clap::error::ErrorKind::DisplayVersion => {
            let text = version.render().to_string();
            return completions::print_bytes(text.as_bytes()).map(ControlFlow::Break);
        }
        // Help and errors may name other verbs and commands.
        Some(Err(_)) | None => {}
    }
    let tree = with_commands(Cli::command(), program, commands);
    let printed = match parse(&tree, words) {
        _ if help::is_options_request(words) => {
            completions::print_bytes(help::options_page(help::page_width()).as_bytes())
        }
        Ok(matches) => return Ok(ControlFlow::Continue(matches)),
        Err(error) => {
            report_clap_error(&error, tree, &commands.manifests, words, wants_json(words))
        }
    };
    printed.map(ControlFlow::Break)
}

/// Builds only the part of the tree that the command line calls, which is much quicker than
/// [`with_commands`]. Returns `None` if the first words name no such part.
fn called_part(
    program: ProgramName,
    commands: &CommandCatalog,
    words: &[OsString],
) -> Option<clap::Command> {
    let command = |name: &str, program| match name {
        par::NAME => commands.find(par::COMPONENT).map(|run| par_command(program, run)),
        _ => commands.find(name).map(manifest_flags::subcommand),
    };
    let root = clap::Command::new(program.name());
    match first_word(words) {
        "plan" => command(first_word(&words[1..]), ProgramName::Quorate)
            .map(|planned| root.subcommand(clap::Command::new("plan").subcommand(planned))),
        verb if commands.find(verb).is_none() && (is_built_in(verb) || is_version_flag(verb)) => {
            Some(with_commands(Cli::command(), program, &CommandCatalog::default()))
        }
        name => command(name, program).map(|called| root.subcommand(called)),
    }
}

fn par_command(program: ProgramName, run: &Manifest) -> clap::Command {
    match program {
        ProgramName::Cstarpar => {
            par::cstarpar_command(run).override_usage("cstarpar COMMAND --seed-host HOST [OPTIONS]")
        }
        _ => par::subcommand(run),
    }
}

/// Returns whether JSON output is requested. Errors, including usage errors, are then also printed
/// as JSON on standard output.
pub(crate) fn wants_json(words: &[OsString]) -> bool {
    let ours: Vec<_> = words.iter().skip(1).map_while(|word| word.to_str()).collect();
    let ours = ours.split(|word| *word == "--").next().unwrap_or_default();
    ours.contains(&"--output=json") || ours.windows(2).any(|pair| pair == ["--output", "json"])
}

/// Parses a command line. A named cluster may supply a command's required arguments, so with one
/// it is the engine that checks for them.
pub(crate) fn parse(tree: &clap::Command, words: &[OsString]) -> Result<ArgMatches, clap::Error> {
    let words = &with_default_subcommand(tree, usage_errors::join_jvm_options(tree, words));
    let error = match tree.clone().try_get_matches_from(words) {
        Err(error) if error.kind() == clap::error::ErrorKind::MissingRequiredArgument => error,
        parsed => return parsed,
    };
    let relaxed = manifest_flags::without_required_arguments(tree.clone());
    let Ok(matches) = relaxed.try_get_matches_from(words) else { return Err(error) };
    let innermost = std::iter::successors(Some(&matches), |it| Some(it.subcommand()?.1)).last();
    match innermost.map(args::ClusterChoice::from_arg_matches) {
        Some(Ok(choice)) if choice.is_made() => Ok(matches),
        _ => Err(error),
    }
}

/// Like [`parse`], for a command line inside another one or in a file, whose error is not printed.
pub(crate) fn parse_inner(
    tree: &clap::Command,
    commands: &CommandCatalog,
    words: &[OsString],
) -> Result<ArgMatches, EngineError> {
    parse(tree, words).map_err(|error| {
        let text = help::usage_error(&error, &mut tree.clone(), &commands.manifests, words);
        EngineError::usage(text.trim_start_matches("error: ").trim_end())
    })
}

/// Builds the whole command line: the built-in verbs, the commands, and `plan` for each command.
pub(crate) fn with_commands(
    own: clap::Command,
    program: ProgramName,
    plugins: &CommandCatalog,
) -> clap::Command {
    let own = own.mut_subcommands(logging::with_verbose_flag);
    let mut cli = own.name(program.name()).subcommand_required(true).arg_required_else_help(true);
    let mut plan = clap::Command::new("plan")
        .about("Show what a command would do, and change nothing")
        .subcommand_required(true)
        .subcommand_value_name("COMMAND");
    for plugin in &plugins.manifests {
        if LATER_VERBS.contains(&plugin.name.as_str()) {
            let renamed = format!("quorate-{}", plugin.name);
            cli = cli.mut_subcommand(&plugin.name, |verb| verb.name(renamed).hide(true));
        }
        let mut subcommand = manifest_flags::subcommand(plugin);
        if let Some(word) = node_commands::word_of(plugin, &plugins.manifests) {
            cli = node_commands::mount(cli, word, subcommand.clone());
            plan = node_commands::mount(plan, word, subcommand.clone());
            subcommand = subcommand.hide(true);
        }
        plan = plan.subcommand(subcommand.clone());
        cli = cli.subcommand(subcommand);
        if plugin.name == par::COMPONENT {
            plan = plan.subcommand(par::subcommand(plugin));
            cli = cli.subcommand(par_command(program, plugin));
        }
    }
    if !plugins.unusable.is_empty() {
        cli =
            cli.after_help(format!("Scripts that cannot be run:\n{}", plugins.unusable.join("\n")));
    }
    cli.subcommand(plan)
}

/// Prints a usage error or the requested help. Returns the exit code.
fn report_clap_error(
    refused: &clap::Error,
    mut tree: clap::Command,
    manifests: &[Manifest],
    words: &[OsString],
    is_json: bool,
) -> Result<u8, EngineError> {
    use clap::error::ErrorKind::{DisplayHelp, DisplayHelpOnMissingArgumentOrSubcommand};
    let text = match refused.kind() {
        DisplayHelp | DisplayHelpOnMissingArgumentOrSubcommand => {
            let (path, command) = help::find_command(&mut tree, words);
            help::command_page(&path, command, manifests, help::page_width())
        }
        _ => help::usage_error(refused, &mut tree, manifests, words),
    };
    if !refused.use_stderr() {
        return completions::print_bytes(text.as_bytes());
    }
    if is_json {
        let text = text.trim_start_matches("error: ").trim_end();
        print_line(&error_output::json(&EngineError::usage(text), now()));
    }
    eprint_line(text.trim_end());
    Ok(error_output::ExitStatus::Usage as u8)
}

/// Reads the spec, passwords and display options for a job of this command.
fn parse_command_args(
    name: &str,
    command: &Manifest,
    matches: &ArgMatches,
) -> Result<(Spec, Passwords, DisplayArgs), EngineError> {
    let cstar = IgnoredCommandArgs::from_arg_matches(matches).map_err(EngineError::usage)?;
    cstar.notes().iter().for_each(|note| eprint_line(&format!("quorate: {note}")));
    if let Some(why) = command.no_canary.as_ref().filter(|_| matches.get_flag("canary")) {
        return Err(EngineError::usage(format!("`{name}` has no --canary: {why}")));
    }
    let (mut spec, passwords) = flags_to_spec::from_matches(command, matches)?;
    if name == par::NAME {
        par::apply_par_args(&mut spec, matches)?;
    }
    let DetachArgs { detach } =
        DetachArgs::from_arg_matches(matches).map_err(EngineError::usage)?;
    let show = DisplayArgs::from_arg_matches(matches).map_err(EngineError::usage)?;
    let show = DisplayArgs { detach, ..show };
    Ok((spec, passwords, show))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the words that lead to the innermost command, and that command's values.
    fn values(matches: &ArgMatches) -> Vec<String> {
        if let Some((name, inner)) = matches.subcommand() {
            return [vec![name.to_owned()], values(inner)].concat();
        }
        let raw = |id: &clap::Id| matches.get_raw(id.as_str()).map(Vec::from_iter);
        matches.ids().map(|id| format!("{id}={:?}", raw(id))).collect()
    }

    #[test]
    fn reading_command_with_an_impact_keeps_its_board() {
        let manifests = crate::bundled_manifests().unwrap();
        let asks = |name: &str| is_question(manifests.iter().find(|it| it.name == name).unwrap());
        assert_eq!(["nodetool", "wait", "restart"].map(asks), [true, false, false]);
    }

    #[test]
    fn group_with_only_flags_runs_its_reading_subcommand() {
        let manifests = crate::bundled_manifests().unwrap();
        let commands = CommandCatalog { manifests, unusable: Vec::new() };
        let tree = with_commands(Cli::command(), ProgramName::Quorate, &commands);
        for (line, expected) in [
            ("repairs -c a", Some("status")),
            ("schedule -c a", Some("list")),
            ("node -c a", Some("show")),
            ("cluster -v remove a", Some("remove")),
            ("cluster", None),
            ("cluster remov", None),
            ("plan -c a", None),
        ] {
            let words = Vec::from_iter(format!("quorate {line}").split(' ').map(OsString::from));
            let called = parse(&tree, &words).ok().map(|matches| values(&matches).remove(1));
            assert_eq!(called.as_deref(), expected, "{line}");
        }
    }

    #[test]
    fn called_part_parses_like_the_whole_tree() {
        let mut manifests = crate::bundled_manifests().unwrap();
        manifests.retain(|manifest| manifest.name == "run");
        manifests.push(Manifest { name: "stress".into(), ..manifests[0].clone() });
        let commands = CommandCatalog { manifests, unusable: Vec::new() };
        for line in [
            "quorate --version",
            "quorate run --version",
            "quorate plan run --version",
            "quorate show last -vv",
            "quorate run --seed-host a --command true",
            "quorate stress --seed-host a --command true",
            "quorate plan par --seed-host a true",
            "cstarpar true --seed-host a b",
        ] {
            let (program, words) = normalize(line.split(' ').map(OsString::from).collect());
            let read = |tree: clap::Command| {
                let parsed = tree.try_get_matches_from(&words);
                parsed.map(|matches| values(&matches)).map_err(|error| error.to_string())
            };
            let part = read(called_part(program, &commands, &words).unwrap());
            assert_eq!(part.is_err(), line.ends_with("--version"), "{line}: {part:?}");
            assert_eq!(part, read(with_commands(Cli::command(), program, &commands)), "{line}");
        }
    }
}
