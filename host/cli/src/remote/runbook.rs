//! `runbook` on a server, and the approval of its steps.
use super::{
    api_client::{ApiClient, ApiError, encoded},
    inspection,
    listing::{cell, print_text},
    requests::{ClusterTarget, upload_files},
    task::Task,
    task_reading::preview_lines,
    task_stream::History,
};
use crate::{
    args::{OutputFormat, RunbookStartArgs, RunbookVerb},
    command_catalog::CommandCatalog,
    exit_code::more_severe,
    runbook::{
        file::{RunbookFile, at_line},
        groups::select_groups,
        table,
    },
    ui::{prompt, stdout_stderr::eprint_line},
};
use quorate_engine::EngineError;
use quorate_rest::{
    Cluster, NewRunbook, Object, Runbook, RunbookApproval, RunbookContinuation, RunbookStep,
    Runbooks,
};
use quorate_views::{counted, end_paragraph};
use serde::Serialize;
use serde_json::json;
use std::{collections::BTreeMap, time::Duration};

/// The shortest pause between two looks at a runbook, and the addition for each of its steps.
const POLL_PAUSE: Duration = Duration::from_millis(500);
const POLL_PAUSE_PER_STEP: Duration = Duration::from_millis(3);

/// The number of clusters whose plan an approver sees.
const MAX_PREVIEWS: usize = 3;

fn path(id: &str, below: &str) -> String {
    format!("/runbooks/{}{below}", encoded(id))
}

fn explain(failure: ApiError) -> EngineError {
    match failure.is_server_too_old() {
        true => EngineError::not_started("this server has no runbooks").hint("update the server"),
        false => failure.into(),
    }
}

pub(super) fn read(client: &ApiClient, id: &str) -> Result<Runbook, ApiError> {
    Ok(client.get::<Runbook>(&path(id, ""))?.into_object())
}

fn post(client: &ApiClient, path: &str, body: &impl Serialize) -> Result<(), EngineError> {
    client.post::<serde_json::Value>(path, body).map(drop).map_err(explain)
}

/// Runs the subcommand. Returns the exit code.
pub(super) async fn run(
    verb: RunbookVerb,
    client: &ApiClient,
    commands: &CommandCatalog,
) -> Result<u8, EngineError> {
    match verb {
        RunbookVerb::Start(args) => return start(client, args, commands).await,
        RunbookVerb::Continue { id, skip, detach, show } => {
            let jobs = match skip.is_empty() {
                true => table::choose_jobs(&read(client, &id).map_err(explain)?)?,
                false => Vec::new(),
            };
            post(client, &path(&id, "/continue"), &RunbookContinuation { skip, jobs })?;
            return follow(client, read(client, &id)?, detach, show.output).await;
        }
        RunbookVerb::Show { id: Some(id), format } => {
            table::print_runbook(&read(client, &id).map_err(explain)?, format.output, false);
        }
        RunbookVerb::Show { id: None, format } => {
            let all = client.get::<Runbooks>("/runbooks").map_err(explain)?;
            table::print_list(&all.runbooks, format);
        }
        RunbookVerb::Cancel { id } => {
            post(client, &path(&id, "/cancel"), &Object {})?;
            table::print_cancelled(&read(client, &id)?);
        }
    }
    Ok(0)
}

/// Puts the file's line into an error about a step.
fn locate(failure: ApiError, file: &RunbookFile<'_>) -> EngineError {
    let error = explain(failure);
    let index = error.at.strip_prefix("steps[").and_then(|rest| rest.strip_suffix(']'));
    match index.and_then(|index| file.lines.get(index.parse::<usize>().ok()?)) {
        Some(line) => error.at(&line.location),
        None => error,
    }
}

async fn start(
    client: &ApiClient,
    args: RunbookStartArgs,
    commands: &CommandCatalog,
) -> Result<u8, EngineError> {
    let file = RunbookFile::read(&args.file, commands)?;
    let clusters = client.list::<Cluster>("/clusters")?;
    let labels = |cluster: &Cluster| cluster.labels.clone().unwrap_or_default();
    let labels = clusters.iter().map(|cluster| (cluster.name.clone(), labels(cluster))).collect();
    let (groups, mut steps) = (select_groups(&args, &labels)?, Vec::new());
    for line in &file.lines {
        let mut request = line.request.clone();
        upload_files(client, line.manifest, &mut request)
            .map_err(|error| at_line(error, &line.location))?;
        steps.push(request);
    }
    table::print_plan(&file, &groups, args.show.output);
    let RunbookStartArgs { parallel, confirm, reason, show, .. } = args;
    let (name, parallel) = (file.name.clone(), Some(parallel));
    let mut new = NewRunbook { name, steps, groups, parallel, confirm, reason };
    if args.dry_run {
        let checked = client.call("POST", "/runbook-checks", &[], Some(&json!(new)));
        checked.map_err(|failure| locate(failure, &file))?;
        let mut code = 0;
        for name in new.groups.concat() {
            let target = ClusterTarget::Named(name);
            code =
                more_severe(code, inspection::plan(client, &target, &new.steps[0], true, &show)?);
        }
        table::print_dry_run_limit(&file, show.output);
        return Ok(code);
    }
    let started = loop {
        match client.post::<Runbook>("/runbooks", &new) {
            Ok(started) => break started.into_object(),
            Err(failure) if failure.code.as_deref() == Some("consent-needed") => {
                new.confirm.extend(table::ask_consent(failure.into(), &new.name)?);
            }
            // The request may have arrived although its answer has not.
            Err(failure) if failure.code.is_none() => {
                return Err(EngineError::lost(failure.error.message)
                    .hint("check with `quorate runbook show` whether it was started"));
            }
            Err(failure) => return Err(locate(failure, &file)),
        }
    };
    follow(client, started, args.detach, show.output).await
}

/// Returns `true` if no step runs or will run until an operator decides.
fn is_at_rest(runbook: &Runbook) -> bool {
    let waits = |step: &RunbookStep| step.reason.as_ref().is_some_and(|why| why.kind == "runbook");
    let mut current = runbook.clusters.iter().filter_map(|cluster| cluster.current_step());
    runbook.state != "running"
        && current.all(|(_, step)| !step.is_open || step.holds() || waits(step))
}

/// Describes a step's state; `None` if it only waits for its turn.
fn step_state(step: &RunbookStep) -> Option<String> {
    let is_routine = |kind: &str| ["runbook", "starting"].contains(&kind);
    match step.reason.as_ref().filter(|reason| !is_routine(&reason.kind)) {
        Some(reason) => {
            Some(format!("{}: {}; see `quorate show {}`", step.state, cell(&reason.text), step.job))
        }
        None => Some(step.state.clone()).filter(|state| state != "queued" && state != "cancelled"),
    }
}

/// Prints the end of the first job that holds the runbook, since that names the flags it needs.
fn print_holding_job(client: &ApiClient, runbook: &Runbook) -> Result<(), EngineError> {
    let held = runbook.steps().find(|(_, _, step)| step.holds() && step.has_job);
    let Some((cluster, _, step)) = held else { return Ok(()) };
    if let Some(view) = History::read(client, &Task::find(client, &step.job)?)?.view()? {
        crate::hint_cluster::remember_name(&cluster.name);
        print_text(&format!("\n{}\n", end_paragraph(&view, view.job.end())));
        crate::hint_cluster::remember_flags(String::new());
    }
    Ok(())
}

/// Prints the changes of a runbook until it is at rest. Returns the exit code.
async fn follow(
    client: &ApiClient,
    mut runbook: Runbook,
    detaches: bool,
    output: OutputFormat,
) -> Result<u8, EngineError> {
    let (id, is_text) = (runbook.id.clone(), output == OutputFormat::Text);
    if detaches {
        table::print_runbook(&runbook, output, false);
        return Ok(0);
    }
    if is_text && !is_at_rest(&runbook) {
        print_text(&format!(
            "runbook {id} runs on the server, and goes on if you press Ctrl-C; see it with \
             `quorate runbook show {id}`"
        ));
        table::approval_line(&runbook).iter().for_each(|line| print_text(line));
    }
    let ended = runbook.steps().filter(|(_, _, step)| !step.is_open);
    let mut printed =
        BTreeMap::from_iter(ended.map(|(_, _, step)| (step.job.clone(), step_state(step))));
    let mut is_connected = true;
    loop {
        for (cluster, index, step) in runbook.steps().filter(|_| is_text) {
            let state = step_state(step);
            if printed.insert(step.job.clone(), state.clone()).flatten() != state
                && let Some(state) = state
            {
                let (command, count) = (table::command_of(&runbook, index), runbook.lines.len());
                let place = format!("{} step {}/{count}", cluster.name, index + 1);
                print_text(&format!("{place} ({command}, job {}): {state}", step.job));
            }
        }
        if is_at_rest(&runbook) {
            break;
        }
        tokio::time::sleep(POLL_PAUSE + POLL_PAUSE_PER_STEP * runbook.steps().count() as u32).await;
        match read(client, &id) {
            Ok(newer) => (runbook, is_connected) = (newer, true),
            // A runbook lasts days, and the server may be restarted meanwhile.
            Err(failure) if failure.is_temporary => {
                if std::mem::take(&mut is_connected) {
                    eprint_line(&format!("warning: {}; trying again", failure.error.message));
                }
            }
            Err(failure) => return Err(failure.into()),
        }
    }
    if is_text {
        print_holding_job(client, &runbook)?;
    }
    table::print_runbook(&runbook, output, false);
    Ok(table::exit_code(&runbook))
}

/// Lists the steps of a runbook that wait for an approval, and approves exactly those.
pub(super) fn approve(client: &ApiClient, runbook: &Runbook) -> Result<(), EngineError> {
    let (id, mut steps) = (&runbook.id, BTreeMap::new());
    let mut requests = BTreeMap::<_, Vec<(&str, &str)>>::new();
    for (cluster, index, step) in runbook.steps() {
        let Some(approval) = &step.approval else { continue };
        steps.insert(step.job.clone(), approval.revision);
        let request = (index, approval.flags.join(", "), &approval.requested_by);
        requests.entry(request).or_default().push((&cluster.name, &step.job));
    }
    if steps.is_empty() {
        return Err(EngineError::not_started(format!("no step of runbook {id} needs an approval"))
            .hint(format!("see `quorate runbook show {id}`")));
    }
    runbook.request_reason.iter().for_each(|reason| print_text(&format!("reason: {reason}")));
    for ((index, flags, by), places) in &requests {
        let clusters = Vec::from_iter(places.iter().map(|(cluster, _)| *cluster)).join(", ");
        let line = cell(runbook.lines.get(*index));
        print_text(&format!(
            "step {}: {line}\n  on {clusters}\n  {by} asks for {flags}",
            index + 1
        ));
        for (cluster, job) in places.iter().take(MAX_PREVIEWS) {
            for (label, text) in preview_lines(client, job) {
                print_text(&format!("  {cluster}: {label}: {text}"));
            }
        }
        if let Some((_, job)) = places.get(MAX_PREVIEWS) {
            print_text(&format!(
                "  see the plans of the others by their jobs: `quorate show {job}`"
            ));
        }
    }
    let count = counted(steps.len(), "step");
    if prompt::is_interactive() && !prompt::confirm(&format!("Approve {count}? [y/N] ")) {
        return Err(EngineError::not_started("cancelled; nothing was approved"));
    }
    post(client, &path(id, "/approve"), &RunbookApproval { steps })?;
    print_text(&format!("approved {count}; follow them with `quorate runbook show {id}`"));
    Ok(())
}
