//! Reads a runbook's file into requests. One filter, `TaskRequest::from_spec`, makes a line mean
//! the same on a server and without one.
use crate::{
    args::{Cli, OutputFormat},
    command_catalog::CommandCatalog,
    command_line::{self, CommandCall, first_word, with_commands},
    invoked_name::ProgramName,
    node_commands::NODE_VERB,
    refusals::usage_error,
    shell::{
        script,
        tokens::{TokenKind, tokenize},
    },
    verbs::par,
};
use clap::{Arg, Command, CommandFactory, parser::ValueSource};
use quorate_contract::{Argument, ArgumentKind, Manifest};
use quorate_engine::EngineError;
use quorate_fleet::{
    MAX_RUNBOOK_LINES, MAX_RUNBOOK_NAME_CHARS, TaskRequest, check_runbook_line, takes_file,
};
use quorate_spec::FlagSpellings;
use std::{ffi::OsString, path::Path};

/// The size limit of a runbook, in bytes and in words.
const SIZE_LIMIT: (u64, &str) = (64 << 10, "64 KiB");

const CLUSTER_ID: &str = "cluster";

/// One command of a runbook.
pub(crate) struct FileLine<'a> {
    /// Its place, for errors: `FILE:LINE`.
    pub(crate) location: String,
    pub(crate) manifest: &'a Manifest,
    /// Its file arguments are absolute paths.
    pub(crate) request: TaskRequest,
    /// The command line, as the table shows it.
    pub(crate) shown: String,
}

/// A runbook whose lines are all commands that can be steps.
pub(crate) struct RunbookFile<'a> {
    pub(crate) name: String,
    pub(crate) lines: Vec<FileLine<'a>>,
}

/// Returns an error at a line of the file. Its own place becomes part of its message.
pub(crate) fn at_line(mut error: EngineError, location: &str) -> EngineError {
    if !error.at.is_empty() {
        error.message = format!("{}: {}", error.at, error.message);
    }
    error.at(location)
}

/// Splits the value of a file argument into its path and the rest, such as `:PATH` on the nodes.
pub(crate) fn split_path<'t>(argument: &Argument, text: &'t str) -> (&'t str, &'t str) {
    let colon = text.find(':').filter(|_| argument.kind != ArgumentKind::File);
    text.split_at(colon.unwrap_or(text.len()))
}

/// Selects a cluster for each command. Its flags then parse as they do with a saved one, and
/// `QUORATE_CLUSTER` has no effect.
fn with_some_cluster(tree: Command) -> Command {
    let select = |arg: Arg| if arg.get_id() == CLUSTER_ID { arg.default_value("any") } else { arg };
    tree.mut_args(select).mut_subcommands(with_some_cluster)
}

fn words_of(text: &str) -> Result<Vec<OsString>, EngineError> {
    let mut words = vec![OsString::from(ProgramName::Quorate.name())];
    for token in tokenize(text) {
        if token.is_unfinished {
            return Err(EngineError::usage("this line has an open quote, or ends in a backslash"));
        }
        if token.kind != TokenKind::Word {
            return Err(EngineError::usage(format!("a runbook cannot use `{}`", token.text)).hint(
                "write one command in each line; put the character into quotes if it is text",
            ));
        }
        let typed = &text[token.span];
        if typed.starts_with(['‘', '“', '„']) {
            return Err(
                EngineError::usage("this line has curly quotes").hint("use ' or \" instead")
            );
        }
        if typed.strip_prefix('\\').is_some_and(|rest| rest.trim().is_empty()) {
            return Err(EngineError::usage("this line has a space after a backslash")
                .hint("to continue a command in the next line, end this one with the backslash"));
        }
        words.push(token.text.into());
    }
    // A line may be pasted from a terminal.
    if words.get(1) == words.first() {
        words.remove(0);
    }
    Ok(words)
}

fn parse_line<'a>(
    (tree, commands): (&Command, &'a CommandCatalog),
    text: &str,
) -> Result<(&'a Manifest, TaskRequest), EngineError> {
    let words = words_of(text)?;
    let name = first_word(&words);
    let no_command = || {
        let name = name.escape_debug();
        EngineError::usage(format!("'{name}' is no command that runs as a job"))
            .hint("a step is a command such as backup, upgrade or wait, a script or a plugin")
    };
    if name == par::NAME || name != NODE_VERB && commands.find(name).is_none() {
        return Err(no_command());
    }
    let matches = command_line::parse_inner(tree, commands, &words)?;
    let call = CommandCall::from_matches(commands, &matches)?.ok_or_else(no_command)?;
    let own = std::iter::successors(Some(&matches), |outer| Some(outer.subcommand()?.1)).last();
    let source = own.and_then(|own| own.value_source(CLUSTER_ID));
    let for_start = [
        ("-c", source == Some(ValueSource::CommandLine)),
        ("--dry-run", call.is_plan),
        ("--detach", call.show.detach),
        ("--output", call.show.output != OutputFormat::Text),
        ("--reason", call.reason.is_some()),
    ];
    if let Some((flag, _)) = for_start.iter().find(|(_, is_given)| *is_given) {
        return Err(EngineError::usage(format!("a step of a runbook cannot have {flag}"))
            .hint("give it to `quorate runbook start` instead"));
    }
    let bare = TaskRequest { command: name.into(), ..TaskRequest::default() };
    check_runbook_line(&bare, call.manifest).map_err(usage_error)?;
    let request = TaskRequest::from_spec(&call.spec).map_err(|flags| {
        EngineError::usage(format!("a step of a runbook cannot have {flags}"))
            .hint("save what reaches a cluster with `quorate cluster set NAME`")
    })?;
    check_runbook_line(&request, call.manifest).map_err(usage_error)?;
    Ok((call.manifest, request))
}

impl<'a> RunbookFile<'a> {
    /// Reads and parses a runbook. Paths in it start at its directory.
    pub(crate) fn read(path: &Path, commands: &'a CommandCatalog) -> Result<Self, EngineError> {
        let texts = script::read_up_to(path, SIZE_LIMIT)?;
        if texts.is_empty() {
            return Err(EngineError::usage("this runbook has no command")
                .at(path.display())
                .hint("write one command in each line, such as: repair"));
        }
        if let Some(surplus) = texts.get(MAX_RUNBOOK_LINES) {
            let what = format!("a runbook can have at most {MAX_RUNBOOK_LINES} commands");
            return Err(EngineError::usage(what).at(&surplus.location).hint("split the file"));
        }
        let whole = std::path::absolute(path).map_err(EngineError::usage)?;
        let tree = with_some_cluster(with_commands(Cli::command(), ProgramName::Quorate, commands));
        let mut lines = Vec::new();
        for script::ScriptLine { location, text } in texts {
            let (manifest, mut request) =
                parse_line((&tree, commands), &text).map_err(|error| at_line(error, &location))?;
            let shown = request.command_line_for(Some(&FlagSpellings::of(manifest)));
            for argument in manifest.arguments.iter().filter(|argument| takes_file(argument)) {
                for text in request.texts_mut(argument) {
                    let (file, rest) = split_path(argument, text);
                    *text = format!("{}{rest}", whole.with_file_name("").join(file).display());
                }
            }
            lines.push(FileLine { location, manifest, request, shown });
        }
        let name = whole.file_name().unwrap_or_default().to_string_lossy();
        let name = name.strip_suffix(".runbook").filter(|stem| !stem.is_empty()).unwrap_or(&name);
        let name =
            name.replace(char::is_control, " ").chars().take(MAX_RUNBOOK_NAME_CHARS).collect();
        Ok(Self { name, lines })
    }
}
