//! Turns a line into the arguments of a child process for one site, and finds out what it changes.
use super::{
    effect::{Call, Effect, Subject},
    line::{Line, PROGRAM},
    lookup::Lookup,
    production::ProductionChange,
    secrets::has_secret,
    servers::Selection,
};
use crate::{
    args::Cli,
    command_catalog::{CommandCatalog, LATER_VERBS, YIELDING_VERBS, load_commands},
    command_line::{is_built_in, normalize, with_commands},
    help,
    invoked_name::ProgramName,
    manifest_flags::without_required_arguments,
    usage_errors::join_jvm_options,
};
use clap::{ArgMatches, Command, CommandFactory, error::ErrorKind};
use quorate_engine::EngineError;
use quorate_spec::{begins_with_cql_keyword, redact_cql, shell_quote, split_cql_statements};
use std::{ffi::OsString, time::Duration};
use tokio::runtime::Handle;

/// The time that a server has to show that it is not hung. The verbs themselves wait for minutes.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// The verbs that need no answer from a server.
const OFFLINE_VERBS: [&str; 5] = ["completions", "demo", "man", "plugin", "serve"];

/// A line that is ready to run on one site.
#[derive(Debug)]
pub(super) struct PreparedLine {
    pub(super) selection: Selection,
    /// The arguments of the child process.
    pub(super) words: Vec<String>,
    pub(super) is_change: bool,
    pub(super) production: ProductionChange,
    /// The arguments that print its plan; `None` if the verb has no plan.
    pub(super) plan: Option<Vec<String>>,
    /// The child process asks for the cluster's name, so the shell does not.
    pub(super) asks_itself: bool,
    /// The place in `words` for quorate's `--confirm`, and its name in this command.
    consent_flag: Option<(usize, String)>,
}

fn os_words(words: &[String]) -> Vec<OsString> {
    let all = [PROGRAM].into_iter().chain(words.iter().map(String::as_str));
    normalize(all.map(OsString::from).collect()).1
}

/// Parses a command line. Returns `None` if it only prints help. The child process checks for a
/// command's required arguments, because the cluster may supply them.
fn parse(
    tree: &Command,
    commands: &CommandCatalog,
    words: &[String],
) -> Result<Option<ArgMatches>, EngineError> {
    use ErrorKind::{DisplayHelp, DisplayHelpOnMissingArgumentOrSubcommand, DisplayVersion};
    let words = join_jvm_options(tree, &os_words(words));
    let words = crate::default_subcommand::with_default_subcommand(tree, words);
    match without_required_arguments(tree.clone()).try_get_matches_from(&words) {
        Ok(matches) => Ok(Some(matches)),
        Err(error) => match error.kind() {
            DisplayHelp | DisplayHelpOnMissingArgumentOrSubcommand | DisplayVersion => Ok(None),
            _ => {
                let mut tree = tree.clone();
                let text = help::usage_error(&error, &mut tree, &commands.manifests, &words);
                Err(EngineError::usage(text.trim_start_matches("error: ").trim_end()))
            }
        },
    }
}

/// Adds a flag of `command` before `--`. Returns `false` if the command has no such flag.
fn add_flag(words: &mut Vec<String>, command: &Command, id: &str, value: &str) -> bool {
    let long = command.get_arguments().find(|arg| arg.get_id() == id).and_then(|it| it.get_long());
    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    long.map(|long| words.insert(end, format!("--{long}={value}"))).is_some()
}

/// Prepares a line for one site. `is_alone` says that the line goes to no other site.
pub(super) fn prepare(
    line: &Line,
    selection: Selection,
    is_alone: bool,
    runtime: &Handle,
) -> Result<PreparedLine, EngineError> {
    let (verb, site) = (line.verb(), selection.site.clone());
    let mut prepared = PreparedLine {
        selection,
        words: line.words.clone(),
        is_change: false,
        production: ProductionChange::default(),
        plan: None,
        asks_itself: false,
        consent_flag: None,
    };
    if verb == "help" {
        return Ok(prepared);
    }
    if line.statement.is_some() {
        prepared.words.extend(["-f".into(), "-".into()]);
    }
    let lookup = Lookup::new(&site, runtime)?;
    let probe = || lookup.probe(PROBE_TIMEOUT).map_err(|error| site.locate(error));
    let may_be_command = !is_built_in(verb)
        || YIELDING_VERBS.contains(&verb)
        || site.server.is_none() && LATER_VERBS.contains(&verb);
    let commands = match (may_be_command, &site.server) {
        (false, _) => CommandCatalog::default(),
        (true, Some(_)) => probe().and_then(|_| lookup.commands())?,
        (true, None) => match lookup.commands()? {
            found if found.find(verb).is_some() => found,
            // With the words, a command that is unusable is an error.
            _ => load_commands(&os_words(&line.words))?,
        },
    };
    let tree = with_commands(Cli::command(), ProgramName::Quorate, &commands);
    let Some(matches) = parse(&tree, &commands, &prepared.words)? else { return Ok(prepared) };
    let (call, selected) = (Call::new(&matches), prepared.selection.cluster.clone());
    if matches!(call.path[..], ["shell" | "quorate-shell"]) && !call.is_command(&commands) {
        return Err(EngineError::usage("you are already in the shell"));
    }
    let command = call.path.iter().fold(&tree, |it, name| it.find_subcommand(name).unwrap_or(it));
    if let Some(name) = selected.as_ref().filter(|_| call.uses_selected_cluster(&commands)) {
        add_flag(&mut prepared.words, command, "cluster", name);
    }
    let plan = call.is_command(&commands).then(|| [&["plan".into()], &prepared.words[..]].concat());
    prepared.plan = plan;
    if line.is_json && !add_flag(&mut prepared.words, command, "output", "json") {
        return Err(EngineError::usage(format!("`{}` has no JSON output", call.path.join(" "))));
    }
    let effect = call.effect(&commands, selected.as_deref(), line.statement.as_deref());
    prepared.is_change = effect != Effect::Read;
    // A slow server must still get a pause or a stop.
    let is_urgent = effect == Effect::Halt && is_alone;
    if !may_be_command && !is_urgent && !OFFLINE_VERBS.contains(&verb) {
        probe()?;
    }
    let Effect::Change(mut subjects) = effect else { return Ok(prepared) };
    prepared.find_consent_flag(command, 0);
    prepared.asks_itself = is_alone
        && site.server.is_none()
        && matches!(subjects[..], [Subject::Cluster(_)])
        && call.is_unconfirmed_deletion(&commands);
    if call.path == ["schedule", "add"] {
        let commands = lookup.commands()?;
        let tree = with_commands(Cli::command(), ProgramName::Quorate, &commands);
        let scheduled = parse(&tree, &commands, &call.texts("command"))?;
        let path = scheduled.as_ref().map(|matches| Call::new(matches).path).unwrap_or_default();
        if let Some(command) = path.iter().try_fold(&tree, |it, name| it.find_subcommand(name)) {
            prepared.find_consent_flag(command, 1);
        }
        subjects.extend(scheduled.iter().flat_map(|it| Call::new(it).targets(selected.as_deref())));
    }
    prepared.production = ProductionChange::find(&lookup, subjects)?;
    if prepared.plan.is_none() {
        prepared.describe(line, command);
    }
    prepared.pin_last_job();
    Ok(prepared)
}

impl PreparedLine {
    /// Notes the flag of a command whose words follow `depth` separators.
    fn find_consent_flag(&mut self, command: &Command, depth: usize) {
        let mut separators = (0..self.words.len()).filter(|index| self.words[*index] == "--");
        let end = separators.nth(depth).unwrap_or(self.words.len());
        let flag = command.get_arguments().find(|arg| arg.get_id() == "confirm");
        self.consent_flag = flag.and_then(|arg| arg.get_long()).map(|long| (end, long.to_owned()));
    }

    /// Returns the child's arguments, with which it does not ask for these clusters again.
    pub(super) fn words_with_consent(&self, clusters: &[String]) -> Vec<String> {
        let (mut words, mut clusters) = (self.words.clone(), clusters.to_vec());
        clusters.retain(|name| self.production.protected.contains(name));
        if let Some((index, long)) = self.consent_flag.as_ref().filter(|_| !clusters.is_empty()) {
            words.insert(*index, format!("--{long}={}", clusters.join(",")));
        }
        words
    }

    /// Adds a plain statement of what a verb without a plan will do.
    fn describe(&mut self, line: &Line, command: &Command) {
        let typed = Vec::from_iter(line.words.iter().map(|word| shell_quote(word))).join(" ");
        let typed = if has_secret(&typed, &[]) { line.verb() } else { &typed };
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        let details = &mut self.production.details;
        details.insert(0, format!("{typed}: {about}"));
        // A mask reaches to the end of its text, and would hide the next statements.
        let text = line.statement.as_deref().unwrap_or_default();
        let statements = split_cql_statements(text).unwrap_or_else(|_| vec![text.into()]);
        let is_cql = |statement: &&String| begins_with_cql_keyword(statement);
        details.extend(statements.iter().take_while(is_cql).map(|it| redact_cql(it)));
    }

    /// Replaces `last` with the job that the operator confirms. Another may begin meanwhile.
    fn pin_last_job(&mut self) {
        let ProductionChange { job: Some(job), clusters, .. } = &self.production else { return };
        let mut aliases = self.words.iter_mut().filter(|word| *word == quorate_store::LATEST_JOB);
        if let (Some(alias), None, false) = (aliases.next(), aliases.next(), clusters.is_empty()) {
            alias.clone_from(job);
        }
    }
}
