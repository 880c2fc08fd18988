//! Asks on a terminal whether a job that has stopped before an irreversible stage shall go on.
use crate::{
    args::{DisplayArgs, OutputFormat},
    control::signals::stop_requested,
    ui::{prompt, stdout_stderr::flush_unless_stalled},
};
use quorate_contract::ArgumentRole;
use quorate_journal::JobView;
use quorate_schedule::StopCause;
use std::io::{IsTerminal, stdin, stdout};

/// Returns the stage that the operator has approved. Asks only for a job whose flags want that, so
/// that no other job waits for an answer. The job holds no lock meanwhile.
pub(crate) fn ask_to_continue(view: &JobView, show: &DisplayArgs) -> Option<String> {
    let Some(StopCause::NoWayBack { stage, .. }) = view.job.stopping() else { return None };
    let command = &view.definition.command;
    let flag = command.roles().value(ArgumentRole::AsksToContinue, &command.arguments)?;
    let is_watched =
        show.output == OutputFormat::Text && stdin().is_terminal() && stdout().is_terminal();
    if flag.as_bool() != Some(true) || !is_watched || show.detach || stop_requested() {
        return None;
    }
    flush_unless_stalled();
    prompt::confirm("Continue now? [y/N] ").then(|| stage.clone())
}
