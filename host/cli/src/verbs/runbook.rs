//! `runbook` without a server: one process runs one step at a time.
use crate::{
    args::{DisplayArgs, OutputFormat, RunbookStartArgs, RunbookVerb},
    clock::clock,
    command_catalog::CommandCatalog,
    control::signals::stop_requested,
    exit_code::{combined_exit_code, more_severe},
    hint_cluster,
    refusals::{not_started_error, usage_error},
    remote::{listing::print_text, requests::open_and_hash},
    runbook::{
        file::{FileLine, RunbookFile, at_line, split_path},
        groups::{ClusterLabels, select_groups},
        local_progress,
        local_record::{self, Definition, RunbookRecord, StoredLine, lock_name},
        table,
    },
    terminal_client::{Passwords, open_session},
    verbs::plan::plan,
};
use quorate_engine::{
    ClusterManager, ContinueRequest, EngineError, EngineErrorCode, JobOutcome, Session,
    current_operator, runbook_consent_error,
};
use quorate_fleet::{
    StepEnd, TaskRequest, already_started, cannot_skip_first_step, cannot_skip_running_step,
    changed_since_start, check_runbook, check_same_plugins, nothing_to_skip, takes_file,
};
use quorate_ports::{Clock as _, StoreError};
use quorate_rest::{Runbook, RunbookCluster, RunbookStep};
use quorate_spec::Spec;
use quorate_store::JobLock;
use std::collections::BTreeMap;

/// The number of ended runbooks that the list shows.
const LATEST: usize = 10;

/// Runs the subcommand. Returns the exit code.
pub(crate) async fn runbook(
    verb: RunbookVerb,
    commands: &CommandCatalog,
) -> Result<u8, EngineError> {
    let session = &open_session(DisplayArgs::default(), Passwords::default())?;
    match verb {
        RunbookVerb::Start(args) => return start(session, args, commands).await,
        RunbookVerb::Continue { detach: true, .. } => return Err(needs_server("--detach")),
        RunbookVerb::Continue { id, skip, show, .. } => {
            let _lock = lock(session, &id)?;
            skip_steps(session, &id, &skip).await?;
            let resumes = skip.is_empty()
                && !table::choose_jobs(&local_progress::read(session, &id).await?.1)?.is_empty();
            return run(session, &id, resumes, &show).await;
        }
        RunbookVerb::Show { id: Some(id), format } => {
            table::print_runbook(&local_progress::read(session, &id).await?.1, format.output, true);
        }
        RunbookVerb::Show { id: None, format } => {
            let mut runbooks = Vec::new();
            for (id, has_ended) in local_record::stored_ids(&session.home)? {
                if !has_ended || runbooks.len() < LATEST {
                    runbooks.push(local_progress::read(session, &id).await?.1);
                }
            }
            table::print_list(&runbooks, format);
        }
        RunbookVerb::Cancel { id } => cancel(session, &id).await?,
    }
    Ok(0)
}

fn needs_server(flag: &str) -> EngineError {
    EngineError::usage(format!("{flag} needs a server"))
        .hint("remove it: without a server, this process runs one cluster at a time")
}

fn has_ended(id: &str) -> EngineError {
    EngineError::not_started("this runbook has ended")
        .hint(format!("see `quorate runbook show {id}`"))
}

fn lock(session: &Session, id: &str) -> Result<JobLock, EngineError> {
    RunbookRecord::read(&session.home, id)?;
    JobLock::take(&session.home, &lock_name(id)).map_err(|error| match error {
        StoreError::Busy { .. } => {
            EngineError::not_started(format!("another process is running runbook {id}"))
                .hint(format!("see `quorate runbook show {id}`"))
        }
        other => other.into(),
    })
}

fn step_spec(
    session: &Session,
    request: &TaskRequest,
    (cluster, has_consent): (&str, bool),
) -> Result<Spec, EngineError> {
    let saved = ClusterManager::new(&session.home).get(cluster)?.spec;
    let mut spec = request.to_job_spec(cluster, &saved).map_err(usage_error)?;
    spec.confirm.extend(has_consent.then(|| cluster.to_owned()));
    Ok(spec)
}

fn digest_of(path: &str) -> Result<String, EngineError> {
    let hashed = open_and_hash(path, false);
    Ok(hashed.map_err(|error| EngineError::usage(format!("cannot read {path}: {error}")))?.1)
}

/// Returns a line with the digests of what it uses.
async fn pin(session: &Session, line: &FileLine<'_>) -> Result<StoredLine, EngineError> {
    let (mut request, mut files) = (line.request.clone(), BTreeMap::new());
    for argument in line.manifest.arguments.iter().filter(|argument| takes_file(argument)) {
        for text in request.texts_mut(argument) {
            let path = split_path(argument, text).0;
            files.insert(path.to_owned(), digest_of(path)?);
        }
    }
    let spec = request.to_spec("").map_err(usage_error)?;
    let plugins = session.components.installed_digests(&spec).await?;
    Ok(StoredLine { request, shown: line.shown.clone(), plugins, files })
}

/// Checks every line on a cluster. Returns `true` if one needs the operator's consent there.
async fn check_cluster(
    session: &Session,
    file: &RunbookFile<'_>,
    cluster: &str,
) -> Result<bool, EngineError> {
    let mut needs_consent = false;
    for line in &file.lines {
        let spec = step_spec(session, &line.request, (cluster, false));
        match async { session.check_request(spec?).await }.await {
            Ok(_) => {}
            // The engine checks the consent last.
            Err(error) if error.code == EngineErrorCode::ConsentNeeded => needs_consent = true,
            Err(error) => {
                let error = at_line(error, &format!("on cluster {cluster}"));
                return Err(at_line(error, &line.location));
            }
        }
    }
    Ok(needs_consent)
}

/// Refuses a second start of a runbook, whose steps would mix with those of the first.
async fn check_is_new(
    session: &Session,
    name: &str,
    clusters: &[String],
) -> Result<(), EngineError> {
    for (id, _) in local_record::stored_ids(&session.home)?.iter().filter(|(_, ended)| !ended) {
        let (_, other) = local_progress::read(session, id).await?;
        let mut open = other.steps().filter(|(_, _, step)| step.is_open && other.name == name);
        if let Some((cluster, ..)) = open.find(|(cluster, ..)| clusters.contains(&cluster.name)) {
            return Err(not_started_error(already_started(id, &cluster.name)));
        }
    }
    Ok(())
}

async fn start(
    session: &Session,
    args: RunbookStartArgs,
    commands: &CommandCatalog,
) -> Result<u8, EngineError> {
    let for_server = [
        ("--detach", args.detach),
        ("--parallel", args.parallel.get() > 1),
        ("--reason", args.reason.is_some()),
    ];
    if let Some((flag, _)) = for_server.iter().find(|(_, is_given)| *is_given) {
        return Err(needs_server(flag));
    }
    let (file, manager) =
        (RunbookFile::read(&args.file, commands)?, ClusterManager::new(&session.home));
    let mut labels = ClusterLabels::new();
    // A cluster whose file is damaged may have the labels, so it is not just left out.
    let has_labels = args.cluster.iter().any(|text| text.contains('='));
    for name in
        manager.names()?.into_iter().filter(|name| has_labels || args.cluster.contains(name))
    {
        labels.insert(name.clone(), manager.get(&name)?.spec.labels);
    }
    let groups = select_groups(&args, &labels)?;
    check_runbook(&file.name, file.lines.len(), &groups).map_err(usage_error)?;
    check_is_new(session, &file.name, &groups.concat()).await?;
    let (mut lines, mut unconfirmed) = (Vec::new(), Vec::new());
    for line in &file.lines {
        lines.push(pin(session, line).await.map_err(|error| at_line(error, &line.location))?);
    }
    for cluster in groups.iter().flatten() {
        if check_cluster(session, &file, cluster).await? && !args.confirm.contains(cluster) {
            unconfirmed.push(cluster.clone());
        }
    }
    table::print_plan(&file, &groups, args.show.output);
    if args.dry_run {
        let mut code = 0;
        for cluster in groups.iter().flatten() {
            let spec = step_spec(session, &lines[0].request, (cluster, false))?;
            code =
                more_severe(code, plan(spec, true, Passwords::default(), args.show.clone()).await?);
        }
        table::print_dry_run_limit(&file, args.show.output);
        return Ok(code);
    }
    let mut confirm = args.confirm;
    if !unconfirmed.is_empty() {
        confirm.extend(table::ask_consent(runbook_consent_error(&unconfirmed), &file.name)?);
    }
    let (format, by, created_at) = (local_record::FORMAT, current_operator(), clock().wall_now());
    let definition = Definition { format, name: file.name, by, created_at, lines, groups, confirm };
    let id = RunbookRecord::create(&session.home, &definition)?;
    let _lock = lock(session, &id)?;
    run(session, &id, false, &args.show).await
}

/// Returns the step whose turn it is. With `resumes`, that may be one that has stopped.
fn next_step(runbook: &Runbook, resumes: bool) -> Option<(&RunbookCluster, usize, &RunbookStep)> {
    runbook.steps().find(|(_, _, step)| {
        step.is_open
            && step.reason.is_none()
            && (!step.holds() || resumes && step.goes_on_with_runbook())
    })
}

async fn skip_steps(session: &Session, id: &str, names: &[String]) -> Result<(), EngineError> {
    let (mut record, runbook) = local_progress::read(session, id).await?;
    let (mut jobs, mut of_clusters) = (Vec::new(), Vec::new());
    for name in names {
        let open = runbook.steps().filter(|(_, _, step)| step.is_open);
        let named = open.filter(|(cluster, _, step)| [&cluster.name, &step.job].contains(&name));
        let named = Vec::from_iter(named);
        if named.is_empty() {
            return Err(usage_error(nothing_to_skip(id, name)));
        }
        for (cluster, index, step) in named {
            let has_turn = next_step(&runbook, false).is_some_and(|next| next.2.job == step.job);
            if step.state == table::INTERRUPTED {
                let what = format!("cannot skip step {}: a node may be down", step.job);
                let hint = format!("first run `quorate continue {} --stop-after 0`", step.job);
                return Err(EngineError::not_started(what).hint(hint));
            } else if step.has_job && !step.holds() {
                return Err(usage_error(cannot_skip_running_step(&step.job)));
            } else if step.job != *name {
                of_clusters.push(step.job.clone());
            } else if index > 0 || step.has_job || has_turn {
                jobs.push(step.job.clone());
            } else {
                return Err(usage_error(cannot_skip_first_step(name, &cluster.name)));
            }
        }
    }
    let ends = [(StepEnd::ClusterSkipped, of_clusters), (StepEnd::Skipped, jobs)];
    let mut ends = ends.into_iter().filter(|(_, jobs)| !jobs.is_empty());
    ends.try_for_each(|(end, jobs)| record.close(end, jobs))
}

async fn cancel(session: &Session, id: &str) -> Result<(), EngineError> {
    let (mut record, before) = local_progress::read(session, id).await?;
    if !before.steps().any(|(_, _, step)| step.is_open) {
        return Err(has_ended(id));
    }
    local_progress::cancel(&mut record, &before)?;
    table::print_cancelled(&local_progress::read(session, id).await?.1);
    let next = next_step(&before, false).filter(|(_, _, step)| !step.has_job);
    if let Some((_, _, RunbookStep { job, .. })) = next.filter(|_| before.state == "running") {
        print_text(&format!("its process may be preparing job {job}; stop that with Ctrl-C there"));
    }
    Ok(())
}

/// Launches a step's job, or continues it if it exists.
async fn run_step(
    definition: &Definition,
    (cluster, index, step): (&RunbookCluster, usize, &RunbookStep),
    show: &DisplayArgs,
) -> Result<Vec<JobOutcome>, EngineError> {
    let session = open_session(show.clone(), Passwords::default())?;
    if step.has_job {
        let view = session.view(&quorate_ports::JobId(step.job.clone())).await?;
        let after_crash = view.job.has_ever_run() && view.job.end().is_none();
        let job = step.job.clone();
        let request = ContinueRequest { job, after_crash, ..ContinueRequest::default() };
        return session.continue_job(&request).await;
    }
    let StoredLine { request, plugins, files, .. } = &definition.lines[index];
    let has_consent = definition.confirm.contains(&cluster.name);
    let mut spec = step_spec(&session, request, (&cluster.name, has_consent))?;
    spec.job = Some(step.job.clone());
    check_same_plugins(plugins, &session.components.installed_digests(&spec).await?)
        .map_err(not_started_error)?;
    for (path, digest) in files {
        if digest_of(path)? != *digest {
            return Err(not_started_error(changed_since_start(path)));
        }
    }
    Ok(session.launch(spec).await?.jobs)
}

/// Runs steps until the runbook has ended or is held. The caller has its lock.
async fn run(
    session: &Session,
    id: &str,
    mut resumes: bool,
    show: &DisplayArgs,
) -> Result<u8, EngineError> {
    let mut unfinished_code = None;
    loop {
        let (record, mut runbook) = local_progress::read(session, id).await?;
        let next = next_step(&runbook, std::mem::take(&mut resumes));
        let Some(next) = next.filter(|_| unfinished_code.is_none() && !stop_requested()) else {
            if runbook.state == "running" {
                runbook.state = table::INTERRUPTED.into();
            }
            hint_cluster::remember_flags(String::new());
            table::print_runbook(&runbook, show.output, true);
            return Ok(more_severe(table::exit_code(&runbook), unfinished_code.unwrap_or(0)));
        };
        let (cluster, index, _) = next;
        if show.output == OutputFormat::Text {
            let place = format!("step {}/{} on {}", index + 1, runbook.lines.len(), cluster.name);
            print_text(&format!("\nrunbook {id}, {place}: {}", runbook.lines[index]));
        }
        hint_cluster::remember_name(&cluster.name);
        let ended = Box::pin(run_step(&record.definition, next, show)).await;
        let go_on = format!("quorate runbook continue {id}");
        let ended = ended.map_err(|error| {
            let leave_out = format!("to leave out this cluster: `{go_on} --skip {}`", cluster.name);
            error.hints([format!("to try this step again: `{go_on}`"), leave_out])
        })?;
        // Such a job has another process now, or none.
        if ended.is_empty() || ended.iter().any(|job| job.is_handed_over || job.end.is_none()) {
            unfinished_code = Some(combined_exit_code(&ended));
        }
    }
}
