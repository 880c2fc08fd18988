//! The diagnostic log: `tracing` events on standard error, enabled by `-vv` or `QUORATE_LOG`.
//!
//! Only events of our own crates are logged. Those of wasmtime-wasi hold the arguments of a
//! component's calls, which may be secret.
mod level_filter;
mod stderr_writer;

pub(crate) use stderr_writer::HeldLogs;

use crate::{invoked_name::COMPILER_VERB, ui::stdout_stderr};
use clap::{Arg, ArgAction, ArgMatches, Command};
use level_filter::VARIABLE;
use quorate_engine::EngineError;
use std::{env, sync::OnceLock};
use stderr_writer::LogWriter;
use tracing_subscriber::{filter::filter_fn, fmt, prelude::*};

/// The id of `-v` in every verb.
const VERBOSE: &str = "verbose";

/// The number of `-v` flags. Set only if this process logs.
static VERBOSITY: OnceLock<u8> = OnceLock::new();

/// Adds `-v` to a built-in verb and its subcommands, unless the verb has that flag already.
pub(crate) fn with_verbose_flag(verb: Command) -> Command {
    if verb.get_arguments().any(|arg| arg.get_id() == VERBOSE) {
        return verb;
    }
    let flag = Arg::new(VERBOSE).short('v').long(VERBOSE).action(ArgAction::Count).global(true);
    verb.arg(
        flag.help("Print quorate's own log: -vv info, -vvv debug, -vvvv trace").help_heading(None),
    )
}

/// Starts logging if the command line or the environment asks for it. Does nothing if logging has
/// started already, as in the command line that `demo` runs.
///
/// # Errors
/// `QUORATE_LOG` is invalid.
pub(crate) fn init(matches: &ArgMatches) -> Result<(), EngineError> {
    // The parent of a compiler reads its standard error as the reason of a failure.
    if VERBOSITY.get().is_some() || matches.subcommand_name() == Some(COMPILER_VERB) {
        return Ok(());
    }
    let verbosity = verbosity(matches);
    let variable = env::var_os(VARIABLE).unwrap_or_default();
    let Some(targets) = level_filter::targets(&variable.to_string_lossy(), verbosity)? else {
        return Ok(());
    };
    VERBOSITY.get_or_init(|| verbosity);
    stdout_stderr::queue_stderr();
    let filter = filter_fn(move |metadata| match metadata.is_span() {
        // An event names its job and node even if the span's own target is not enabled.
        true => level_filter::is_ours(metadata.target()),
        false => targets.would_enable(metadata.target(), metadata.level()),
    });
    let lines = fmt::layer().with_writer(|| LogWriter);
    tracing_subscriber::registry()
        .with(lines)
        .with(filter)
        .try_init()
        .map_err(EngineError::not_started)
}

/// Returns the flag that makes a child `quorate` log as this process does. The child inherits
/// `QUORATE_LOG` with the environment.
pub(crate) fn inherited_flag() -> Option<String> {
    let count = VERBOSITY.get().filter(|count| **count > 0)?;
    Some(format!("-{}", "v".repeat(usize::from(*count))))
}

/// Counts the `-v` flags of the innermost verb.
fn verbosity(matches: &ArgMatches) -> u8 {
    match matches.subcommand() {
        Some((_, inner)) => verbosity(inner),
        None => matches.get_count(VERBOSE),
    }
}
