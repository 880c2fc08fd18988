//! Prints a runbook: what it will do, where it stands, and how it goes on.
use super::file::RunbookFile;
use crate::{
    args::{FormatArg, OutputFormat},
    error_output::ExitStatus,
    exit_code::more_severe,
    remote::listing::{cell, print_as, print_text, time_cell, titled_table},
    ui::{prompt, stdout_stderr::eprint_line},
};
use quorate_engine::EngineError;
use quorate_rest::{Runbook, RunbookCluster, RunbookStep};
use quorate_views::counted;
use serde_json::json;

/// The state of a runbook without a server that has steps left, and no process.
pub(crate) const INTERRUPTED: &str = "interrupted";

/// The number of holding steps whose ways out are printed.
const MAX_HOLDS: usize = 3;

/// Prints the steps and the groups of a runbook that is about to start.
pub(crate) fn print_plan(file: &RunbookFile<'_>, groups: &[Vec<String>], output: OutputFormat) {
    if output == OutputFormat::Json {
        return;
    }
    let clusters = counted(groups.iter().flatten().count(), "cluster");
    print_text(&format!("{}: {} on {clusters}", file.name, counted(file.lines.len(), "step")));
    for (number, line) in (1..).zip(&file.lines) {
        print_text(&format!("  step {number}: {}", cell(&line.shown)));
    }
    for (number, group) in (1..).zip(groups) {
        print_text(&format!("  group {number}: {}", group.join(", ")));
    }
}

/// Says what a dry run has not shown.
pub(crate) fn print_dry_run_limit(file: &RunbookFile<'_>, output: OutputFormat) {
    if output == OutputFormat::Text && file.lines.len() > 1 {
        print_text(
            "\nOnly the first step was planned. Of the others, only the flags were checked.",
        );
    }
}

/// Turns the refusal for protected clusters into one question. Returns those clusters.
pub(crate) fn ask_consent(refusal: EngineError, name: &str) -> Result<Vec<String>, EngineError> {
    if !prompt::is_interactive() {
        return Err(refusal);
    }
    eprint_line(&format!("quorate: {}: {}", refusal.message, refusal.at.replace(',', ", ")));
    match prompt::ask_line(&format!("To continue, type the runbook's name ({name}): ")) {
        Some(answer) if answer.trim() == name.trim() => {
            Ok(refusal.at.split(',').map(String::from).collect())
        }
        Some(_) | None => Err(EngineError::not_started(format!("you did not type {name}"))),
    }
}

/// Returns the first word of a step's command line.
pub(crate) fn command_of(runbook: &Runbook, index: usize) -> &str {
    runbook.lines.get(index).and_then(|line| line.split(' ').next()).unwrap_or_default()
}

fn state_text(runbook: &Runbook) -> String {
    let mut holders = Vec::from_iter(
        runbook
            .steps()
            .filter(|(_, _, step)| step.holds())
            .map(|(cluster, ..)| cell(&cluster.name)),
    );
    holders.dedup();
    let skipped = runbook.steps().filter(|(_, _, step)| step.state == "skipped").count();
    match (holders.len(), skipped) {
        (1..=MAX_HOLDS, _) => format!("held by {}", holders.join(", ")),
        (0, 0) => runbook.state.clone(),
        (0, _) => format!("{}, with {}", runbook.state, counted(skipped, "skipped step")),
        (count, _) => format!("held by {count} clusters"),
    }
}

/// Returns the steps whose jobs have stopped, perhaps for a question.
fn stopped_steps(runbook: &Runbook) -> Vec<(&RunbookCluster, usize, &RunbookStep)> {
    runbook.steps().filter(|(_, _, step)| step.has_job && step.goes_on_with_runbook()).collect()
}

fn hold_line(
    runbook: &Runbook,
    (cluster, index, step): (&RunbookCluster, usize, &RunbookStep),
) -> String {
    let line = cell(runbook.lines.get(index));
    format!("step {} on {} {}\n  command:   {line}", index + 1, cluster.name, step.hold_text())
}

/// Returns the stopped jobs that the operator wants to continue. That may answer a question which
/// leads past a point of no return, so one command never answers several unseen.
pub(crate) fn choose_jobs(runbook: &Runbook) -> Result<Vec<String>, EngineError> {
    let mut stopped = stopped_steps(runbook);
    if prompt::is_interactive() {
        stopped.retain(|held| {
            eprint_line(&hold_line(runbook, *held));
            prompt::confirm("Continue it? [y/N] ")
        });
    } else if stopped.len() > 1 {
        let hint = |(cluster, _, step): &(&RunbookCluster, _, &RunbookStep)| {
            format!("for {}: `quorate continue {}`", cluster.name, step.job)
        };
        let what = format!("{} steps have stopped, and each needs its own decision", stopped.len());
        return Err(EngineError::not_started(what).hints(stopped.iter().map(hint)));
    }
    Ok(stopped.into_iter().map(|(_, _, step)| step.job.clone()).collect())
}

/// Says why a step holds its runbook, and lists the ways to go on.
fn hold_lines(
    runbook: &Runbook,
    held @ (cluster, _, step): (&RunbookCluster, usize, &RunbookStep),
    is_local: bool,
) -> Vec<String> {
    let (id, job) = (&runbook.id, &step.job);
    let (mut lines, go_on) =
        (vec![hold_line(runbook, held)], format!("quorate runbook continue {id}"));
    lines.extend(step.has_job.then(|| format!("  details:   `quorate show {job}`")));
    if step.goes_on_with_runbook() && step.has_job && stopped_steps(runbook).len() > 1 {
        lines.push(format!("  go on:     `quorate continue {job}`"));
    } else if step.goes_on_with_runbook() {
        lines.push(format!("  go on:     `{go_on}`"));
    } else if step.state == "failed" {
        let then = if is_local { format!(", then `{go_on}`") } else { String::new() };
        lines.push(format!("  try again: `quorate continue {job} --retry-failed`{then}"));
    }
    let warning = "but only if the cluster is sound: its later steps and repairs then begin";
    lines.push(format!("  accept it: `{go_on} --skip {job}`, {warning}"));
    lines.push(format!("  leave out: `{go_on} --skip {}`", cluster.name));
    lines.push(format!(
        "  give up:   `quorate runbook cancel {id}`; a changed file needs a new start"
    ));
    lines
}

fn runbook_text(runbook: &Runbook, is_local: bool) -> String {
    let row = |cluster: &RunbookCluster| {
        let (index, step) = cluster.current_step()?;
        let reason = step.reason.as_ref().filter(|_| step.is_open && !step.holds());
        Some([
            cluster.group.to_string(),
            cell(&cluster.name),
            format!("{}/{}", index + 1, cluster.steps.len()),
            command_of(runbook, index).to_owned(),
            cell(&step.job),
            match reason {
                Some(reason) if reason.kind == "runbook" => cell(&reason.text),
                Some(reason) => format!("{}: {}", step.state, cell(&reason.text)),
                None => step.state.clone(),
            },
        ])
    };
    let (id, titles) = (&runbook.id, ["GROUP", "CLUSTER", "STEP", "COMMAND", "JOB", "STATE"]);
    let mut lines = vec![format!("runbook {id} ({}): {}", runbook.name, state_text(runbook))];
    lines.extend(runbook.request_reason.iter().map(|reason| format!("reason: {reason}")));
    lines.push(titled_table(titles, runbook.clusters.iter().filter_map(row)));
    for held in runbook.steps().filter(|(_, _, step)| step.holds()).take(MAX_HOLDS) {
        lines.extend(hold_lines(runbook, held, is_local));
    }
    let skipped = runbook.steps().filter(|(_, _, step)| step.state == "skipped" && step.has_job);
    lines.extend(skipped.map(|(cluster, index, step)| {
        let place = format!("step {} on {}", index + 1, cluster.name);
        format!("warning: {place} was left unfinished or in doubt; see `quorate show {}`", step.job)
    }));
    lines.extend(queue_warnings(runbook));
    lines.extend(approval_line(runbook));
    if runbook.state == INTERRUPTED {
        lines.push(format!("no process runs it; go on with `quorate runbook continue {id}`"));
    }
    lines.join("\n")
}

fn queue_warnings(runbook: &Runbook) -> impl Iterator<Item = String> {
    let texts = runbook.steps().filter_map(|(cluster, _, step)| step.queue_warning(&cluster.name));
    texts.map(|text| format!("warning: {text}"))
}

/// Says that steps need an approval, if some do.
pub(crate) fn approval_line(runbook: &Runbook) -> Option<String> {
    let count = runbook.steps().filter(|(_, _, step)| step.approval.is_some()).count();
    let (steps, id) = (counted(count, "step"), &runbook.id);
    (count > 0)
        .then(|| format!("a second operator must approve {steps}: `quorate queue approve {id}`"))
}

/// Prints where a runbook stands.
pub(crate) fn print_runbook(runbook: &Runbook, output: OutputFormat, is_local: bool) {
    print_as(FormatArg { output }, &runbook_text(runbook, is_local), json!({ "runbook": runbook }));
}

/// Prints one line for each runbook.
pub(crate) fn print_list(runbooks: &[Runbook], format: FormatArg) {
    let row = |runbook: &Runbook| {
        let passed = runbook.steps().filter(|(_, _, step)| step.state == "passed").count();
        let (passed, state) =
            (format!("{passed}/{}", runbook.steps().count()), state_text(runbook));
        let [id, name, by] = [&runbook.id, &runbook.name, &runbook.by].map(cell);
        [id, name, time_cell(&runbook.created), by, passed, state]
    };
    let titles = ["RUNBOOK", "NAME", "STARTED (UTC)", "BY", "PASSED", "STATE"];
    let text = match runbooks {
        [] => "no runbook has been started; see `quorate runbook start --help`".into(),
        _ => titled_table(titles, runbooks.iter().map(row)),
    };
    print_as(format, &text, json!({ "runbooks": runbooks }));
}

/// Reports a cancellation, with the steps that it does not reach.
pub(crate) fn print_cancelled(runbook: &Runbook) {
    print_text(&format!("runbook {} is cancelled; no further step begins", runbook.id));
    let left = runbook.steps().filter(|(_, _, step)| {
        !["passed", "skipped", "cancelled", "done"].contains(&step.state.as_str())
    });
    for (cluster, index, RunbookStep { job, state, .. }) in left {
        let (command, name) = (command_of(runbook, index), &cluster.name);
        print_text(&match state.as_str() {
            "failed" | "stopped" => {
                format!("{command} on {name} stays as it is ({state}); see `quorate show {job}`")
            }
            _ => format!(
                "{command} on {name} has begun, and goes on; to end it: `quorate stop {job}`"
            ),
        });
    }
    queue_warnings(runbook).for_each(|line| print_text(&line));
}

/// Returns the exit code for a runbook that has ended, or cannot go on by itself.
pub(crate) fn exit_code(runbook: &Runbook) -> u8 {
    let of_step = |step: &RunbookStep| match step.state.as_str() {
        "failed" if step.has_job => ExitStatus::NodeFailed,
        "failed" => ExitStatus::NotStarted,
        "done" => ExitStatus::Findings,
        _ => ExitStatus::Stopped,
    };
    let holding = runbook.steps().filter(|(_, _, step)| step.holds());
    match holding.map(|(_, _, step)| of_step(step) as u8).reduce(more_severe) {
        None if runbook.state == "done" => 0,
        code => code.unwrap_or(ExitStatus::Stopped as u8),
    }
}
