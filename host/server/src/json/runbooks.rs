//! A runbook as JSON, built from its tasks.
use super::tasks::{approval_json, verdict_json};
use crate::{problem::Problem, state::State};
use quorate_fleet::{Fleet, Phase, Refusal, StepEnd, Task, TaskRequest, Token, Verdict};
use quorate_rest as rest;
use quorate_views::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

fn step_json(task: &Task, verdict: Option<&Verdict<'_>>, now: u64) -> rest::RunbookStep {
    let state = match task.step.as_ref().and_then(|step| step.end) {
        Some(StepEnd::Passed) => "passed",
        Some(StepEnd::Skipped | StepEnd::ClusterSkipped) => "skipped",
        Some(StepEnd::Cancelled) | None => {
            task.result.map_or(task.state().as_str(), |result| result.as_str())
        }
    };
    let reason = match (&task.error, task.phase) {
        (Some(error), _) => {
            let text = [&error.text].into_iter().chain(&error.hints).cloned();
            let text = Vec::from_iter(text).join("; ");
            Some(rest::Reason { kind: "decision".into(), text, ..rest::Reason::default() })
        }
        (None, Phase::Blocked | Phase::Ended) => None,
        (None, Phase::Waiting | Phase::Running) => {
            verdict.and_then(|verdict| verdict_json(task, verdict, now))
        }
    };
    rest::RunbookStep {
        job: task.id.clone(),
        state: state.into(),
        is_open: task.open_step().is_some(),
        has_job: task.has_job,
        holds_queue: task.phase == Phase::Blocked && task.holds_queue,
        reason,
        approval: approval_json(task),
    }
}

/// Returns a task's command line without the consent, which only some clusters have.
fn line_of(task: &Task) -> String {
    let request = TaskRequest { confirm: Vec::new(), ..task.request.clone() };
    request.command_line_for(task.spellings.as_ref())
}

/// Returns the runbook of these tasks, which are in its order; `None` if the caller sees none.
pub(crate) fn runbook_json(
    fleet: &Fleet,
    caller: &Token,
    tasks: &[Task],
    now: u64,
) -> Option<rest::Runbook> {
    let first = tasks.first()?;
    let head = first.step.as_ref()?;
    let is_open = |task: &Task| task.open_step().is_some();
    let queues = if tasks.iter().any(is_open) { fleet.all_queues(now) } else { Vec::new() };
    let verdicts = BTreeMap::from_iter(queues.iter().map(|(task, verdict)| (&task.id, verdict)));
    let cluster_json = |steps: &[Task]| {
        let current = steps.iter().position(is_open);
        let step = |(index, task): (usize, &Task)| {
            let verdict = verdicts.get(&task.id).filter(|_| current == Some(index));
            step_json(task, verdict.copied(), now)
        };
        rest::RunbookCluster {
            name: steps[0].cluster.clone(),
            group: steps[0].step.as_ref().map_or(0, |step| step.group),
            steps: steps.iter().enumerate().map(step).collect(),
        }
    };
    let rows = tasks.chunk_by(|one, other| one.cluster == other.cluster);
    let rows = rows.filter(|steps| fleet.may_see_cluster(caller, &steps[0].cluster));
    let clusters = Some(Vec::from_iter(rows.map(cluster_json))).filter(|all| !all.is_empty())?;
    let mut ends = tasks.iter().filter_map(|task| task.step.as_ref()?.end);
    Some(rest::Runbook {
        id: head.runbook.clone(),
        name: head.name.clone(),
        state: rest::Runbook::state_of(
            tasks.iter().any(is_open),
            tasks.iter().any(|task| is_open(task) && task.phase == Phase::Blocked),
            ends.any(|end| end == StepEnd::Cancelled),
        ),
        parallel: head.parallel,
        by: first.by.clone(),
        request_reason: first.reason.clone(),
        created: Timestamp::new(first.created_at),
        lines: tasks.iter().take(head.count as usize).map(line_of).collect(),
        clusters,
    })
}

/// Reads a runbook as the caller may see it.
pub(crate) async fn read_runbook(
    state: &State,
    caller: &Token,
    id: &str,
) -> Result<rest::Runbook, Problem> {
    let tasks = state.reader.steps(id.into()).await?;
    let found = runbook_json(&state.fleet(), caller, &tasks, state.now());
    Ok(found.ok_or_else(|| Refusal::not_found("unknown-runbook", id, "quorate runbook show"))?)
}

/// Reads the unfinished runbooks that the caller may see, and the latest others; newest first.
pub(crate) async fn read_runbooks(
    state: &State,
    caller: &Token,
) -> Result<Vec<rest::Runbook>, Problem> {
    const LATEST: usize = 10;
    let scope = state.fleet().scope_of(caller);
    let mut ids = BTreeSet::from_iter(state.reader.runbooks(scope, LATEST).await?);
    ids.extend(
        state.fleet().tasks.values().filter_map(|task| Some(task.open_step()?.runbook.clone())),
    );
    let mut runbooks = Vec::new();
    for id in ids.into_iter().rev() {
        let tasks = state.reader.steps(id).await?;
        runbooks.extend(runbook_json(&state.fleet(), caller, &tasks, state.now()));
    }
    Ok(runbooks)
}
