//! Gets the operator's consent on a terminal: a cluster's name, or time to cancel.
use crate::{
    args::OutputFormat,
    control::signals::SignalReceiver,
    ui::{
        prompt::{ask_line, is_interactive},
        stdout_stderr::{eprint_line, print_line},
    },
};
use quorate_engine::EngineError;
use std::{
    io::{IsTerminal, stdout},
    time::Duration,
};

/// How long the operator has to cancel after a warning.
const COUNTDOWN: Duration = Duration::from_secs(5);

/// Makes the operator type a cluster's name.
pub(crate) fn ask_for_name(name: &str) -> Result<(), EngineError> {
    let answer = ask_line(&format!("To continue, type the cluster's name ({name}): "));
    match answer.as_deref().map(str::trim) {
        Some(answer) if answer == name => Ok(()),
        Some("") | None => Err(EngineError::not_started("cancelled")),
        Some(_) => Err(EngineError::not_started(format!("you did not type {name}"))),
    }
}

/// Turns the refusal of a protected cluster into a question, if there is a terminal.
pub(crate) fn ask_instead_of(
    refusal: EngineError,
    cluster: &str,
    details: &[String],
) -> Result<(), EngineError> {
    if !is_interactive() {
        return Err(refusal);
    }
    eprint_line(&format!("quorate: {}", refusal.message));
    details.iter().for_each(|line| eprint_line(&format!("  {line}")));
    ask_for_name(cluster)
}

/// Gives the operator of a terminal a moment to cancel. Returns `false` if they do.
pub(crate) async fn count_down(output: OutputFormat, warnings: &[String]) -> bool {
    // No countdown if a program reads the output.
    if !stdout().is_terminal() || output == OutputFormat::Json {
        return true;
    }
    let mut signals = SignalReceiver::new();
    warnings.iter().for_each(|text| print_line(&format!("warning: {text}")));
    print_line(&format!("beginning in {} seconds; press Ctrl-C to cancel", COUNTDOWN.as_secs()));
    tokio::time::timeout(COUNTDOWN, signals.next()).await.is_err()
}
