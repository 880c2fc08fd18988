//! Finds out where a runbook without a server stands, from its record and its jobs' journals.
use super::{
    local_record::{RunbookRecord, lock_name},
    table::INTERRUPTED,
};
use quorate_engine::{EngineError, EngineErrorCode, Session};
use quorate_fleet::{OpenStep, RunbookOrder, Step, StepEnd, TaskRequest, WorkKind, step_passes};
use quorate_journal::JobView;
use quorate_ports::JobId;
use quorate_rest::{Reason, Runbook, RunbookCluster, RunbookStep};
use quorate_schedule::JobEnd;
use quorate_store::JobLock;
use quorate_views::{Timestamp, has_partial_result};

/// Returns the state of a step whose job exists.
async fn job_state(
    session: &Session,
    job: &JobId,
    request: &TaskRequest,
) -> Result<Option<&'static str>, EngineError> {
    let view: JobView = match session.view(job).await {
        Err(error) if error.code == EngineErrorCode::NoSuchJob => return Ok(None),
        view => view?,
    };
    let has_doubt =
        view.results.findings().next().is_some() || !view.notes.skipped_nodes().is_empty();
    let kind = WorkKind::of(&view.definition.command.roles());
    let passes = step_passes(request, kind, has_partial_result(&view), has_doubt);
    Ok(Some(match view.job.end() {
        Some(JobEnd::Completed) if passes => "passed",
        Some(JobEnd::Completed) => "done",
        _ if view.job.cancelled().is_some() || session.is_cancelled(job).await? => "cancelled",
        _ if JobLock::is_held(&session.home, job)? => "running",
        Some(JobEnd::Failed { .. }) => "failed",
        Some(JobEnd::Stopped { .. }) => "stopped",
        None => INTERRUPTED,
    }))
}

/// Reads the steps of one cluster, and stores those that have passed. `first` numbers its jobs.
async fn read_steps(
    session: &Session,
    record: &mut RunbookRecord,
    first: usize,
) -> Result<Vec<RunbookStep>, EngineError> {
    let (mut steps, mut may_have_job) = (Vec::new(), true);
    for (number, line) in (first..).zip(record.definition.lines.clone()) {
        let job = JobId(format!("{}-{number}", record.id));
        let end = record.ends.get(&job.0).copied();
        let found = match end {
            Some(StepEnd::Cancelled) | None if std::mem::take(&mut may_have_job) => {
                job_state(session, &job, &line.request).await?
            }
            Some(_) | None => None,
        };
        if end.is_none() && found == Some("passed") {
            record.close(StepEnd::Passed, vec![job.0.clone()])?;
            may_have_job = true;
        }
        let state = match end {
            Some(StepEnd::Passed) => "passed",
            Some(StepEnd::Skipped | StepEnd::ClusterSkipped) => "skipped",
            Some(StepEnd::Cancelled) => found.unwrap_or("cancelled"),
            None => found.unwrap_or("queued"),
        };
        let has_job = match state {
            "skipped" => session.store.contains(&job).await?,
            _ => found.is_some() || state == "passed",
        };
        steps.push(RunbookStep {
            is_open: !record.ends.contains_key(&job.0),
            has_job,
            job: job.0,
            state: state.into(),
            ..RunbookStep::default()
        });
    }
    Ok(steps)
}

/// Gives each open step that may not begin the rule's reason.
fn add_waits(clusters: &mut [RunbookCluster]) {
    let mut places = Vec::new();
    for (row, cluster) in clusters.iter().enumerate() {
        for (column, _) in cluster.steps.iter().enumerate().filter(|(_, step)| step.is_open) {
            let (group, index) = (cluster.group, column as u32 + 1);
            places.push((row, column, Step { group, index, parallel: 1, ..Step::default() }));
        }
    }
    let open = Vec::from_iter(places.iter().map(|(row, column, step)| {
        let (cluster, own) = (&clusters[*row], &clusters[*row].steps[*column]);
        let (has_begun, has_ended) = (own.has_job, own.holds());
        OpenStep { job: &own.job, cluster: &cluster.name, step, has_begun, has_ended }
    }));
    let mut order = RunbookOrder::default();
    open.iter().for_each(|step| order.add(*step));
    let waits = Vec::from_iter(open.iter().map(|step| Some(order.wait_of(*step)?.text())));
    for ((row, column, _), text) in places.iter().zip(waits) {
        let reason = |text| Reason { kind: "runbook".into(), text, ..Reason::default() };
        clusters[*row].steps[*column].reason = text.map(reason);
    }
}

/// Stores that all open steps are cancelled.
pub(crate) fn cancel(record: &mut RunbookRecord, runbook: &Runbook) -> Result<(), EngineError> {
    let open = runbook.steps().filter(|(_, _, step)| step.is_open);
    record.close(StepEnd::Cancelled, open.map(|(_, _, step)| step.job.clone()).collect())
}

/// Reads a runbook, and stores what its jobs have decided since: a step has passed, or was
/// cancelled and so cancels the runbook.
pub(crate) async fn read(
    session: &Session,
    id: &str,
) -> Result<(RunbookRecord, Runbook), EngineError> {
    let mut record = RunbookRecord::read(&session.home, id)?;
    record.mark_if_ended()?;
    let (definition, mut clusters) = (record.definition.clone(), Vec::new());
    for (group, names) in (1..).zip(definition.groups) {
        for name in names {
            let first = clusters.len() * definition.lines.len() + 1;
            let steps = read_steps(session, &mut record, first).await?;
            clusters.push(RunbookCluster { name, group, steps });
        }
    }
    add_waits(&mut clusters);
    let steps = || clusters.iter().flat_map(|cluster| &cluster.steps);
    let is_cancelled = steps().any(|step| step.is_open && step.state == "cancelled");
    let mut state = Runbook::state_of(
        steps().any(|step| step.is_open),
        steps().any(RunbookStep::holds),
        record.ends.values().any(|end| *end == StepEnd::Cancelled),
    );
    if state == "running" && !JobLock::is_held(&session.home, &lock_name(id))? {
        state = INTERRUPTED.into();
    }
    let runbook = Runbook {
        id: id.into(),
        name: definition.name,
        state,
        parallel: 1,
        by: definition.by,
        request_reason: None,
        created: Timestamp::new(definition.created_at),
        lines: definition.lines.into_iter().map(|line| line.shown).collect(),
        clusters,
    };
    if is_cancelled {
        cancel(&mut record, &runbook)?;
        return Box::pin(read(session, id)).await;
    }
    Ok((record, runbook))
}
