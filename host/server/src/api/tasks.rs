//! Routes that create, list and show tasks.
use super::{call::Call, query::bad_query};
use crate::{
    http::reply::Reply,
    json::{task_json, task_with_reason},
    problem::Problem,
    requests::{previews, specs},
    state::State,
    store::TaskFilter,
};
use hyper::StatusCode;
use quorate_contract::ClusterChange;
use quorate_fleet::{
    Cluster, Record, Refusal, Submission, Task, TaskState, check_digest, check_keeps_cluster,
};
use quorate_ports::JobId;
use quorate_rest as rest;
use quorate_views::parse_date_time;

/// The time for which a request waits for the plan of a task.
const PREVIEW_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(60);

/// Adds the `Location` of the task, if the body lists exactly one.
pub(super) fn with_location(reply: Reply, body: &rest::Tasks) -> Reply {
    match &body.tasks[..] {
        [task] => reply.header("location", format!("/api/v1/tasks/{}", task.id)),
        _ => reply,
    }
}

/// Returns the records and the answer for tasks that enter their queues.
pub(super) fn enqueue(tasks: Vec<Task>, now: u64) -> (Vec<Record>, Reply) {
    let body = rest::Tasks { tasks: tasks.iter().map(|task| task_json(task, None, now)).collect() };
    let reply = with_location(Reply::json(&body).status(StatusCode::ACCEPTED), &body);
    (tasks.into_iter().map(|task| Record::TaskQueued(Box::new(task))).collect(), reply)
}

/// Returns the clusters of a request, by name.
fn select_clusters(call: &Call, new: &rest::NewTask) -> Result<Vec<Cluster>, Refusal> {
    let fleet = call.state.fleet();
    match (&new.cluster, &new.labels) {
        (Some(name), None) => Ok(vec![fleet.cluster_for(&call.token, name)?.clone()]),
        (None, Some(_)) if new.plan_digest.is_some() => {
            Err(Refusal::invalid("plan_digest", "a plan belongs to one cluster, not to labels"))
        }
        (None, Some(labels)) if !labels.is_empty() => {
            let matches = |it: &&Cluster| {
                call.all_groups.may_see(it) && it.has_labels(labels) && it.life.is_ready()
            };
            let found: Vec<Cluster> = fleet.clusters.values().filter(matches).cloned().collect();
            for cluster in &found {
                fleet.cluster_for(&call.token, &cluster.name)?;
            }
            let none = Refusal::invalid("labels", "no cluster has all of them");
            Some(found)
                .filter(|it| !it.is_empty())
                .ok_or(none.with_hint("see `quorate cluster list`"))
        }
        _ => Err(Refusal::invalid("cluster", "give either a cluster or at least one label")),
    }
}

/// Checks a reason that an operator gives for others to read.
pub(super) fn check_reason(reason: &str) -> Result<(), Refusal> {
    let is_line =
        !reason.contains(char::is_control) && reason.chars().count() <= rest::MAX_REASON_CHARS;
    match is_line && !reason.trim().is_empty() {
        true => Ok(()),
        false => Err(Refusal::invalid("reason", "expected one line of at most 500 characters")),
    }
}

pub(super) async fn create(call: Call) -> Result<Reply, Problem> {
    let new: rest::NewTask = call.json()?;
    let checked = new.plan_digest.as_deref().map(check_digest).transpose();
    checked.map_err(|why| Refusal::invalid("plan_digest", why))?;
    new.reason.as_deref().map_or(Ok(()), check_reason)?;
    let mut clusters = Vec::new();
    for cluster in select_clusters(&call, &new)? {
        let needs = specs::check(&call.state, &call.token, &cluster, &new.request).await;
        // Only the leader need have the cluster's plugins and files.
        if needs.is_err() && new.cluster.is_some() {
            call.state.prefer_leader(&cluster.pool())?;
        }
        clusters.push((cluster.name, needs?));
    }
    let rest::NewTask { request, fail_fast: fails_fast, plan_digest, labels, reason, .. } = new;
    let command = specs::manifest(&call.state, &request).await?;
    if labels.is_some() {
        check_keeps_cluster(&command)?;
    }
    let (risks, spellings) =
        (request.declared_risks(&command), quorate_spec::FlagSpellings::of(&command));
    let submission = Submission { request, clusters, risks, fails_fast, plan_digest };
    call.commit(move |fleet, token, now| {
        let mut tasks = fleet.submit(token, submission, now)?;
        for task in &mut tasks {
            (task.spellings, task.reason) = (Some(spellings.clone()), reason.clone());
            if command.cluster_change == Some(ClusterChange::Delete) {
                fleet.request_deletion(token, task, &command)?;
            }
            fleet.cluster_for(token, &task.cluster)?.check_admits(task)?;
        }
        Ok(enqueue(tasks, now))
    })
    .await
}

/// Adds to each listed task the summary of its job, if it has one. The jobs that this server runs
/// come from memory, because the store would fold each of their journals.
pub(super) async fn add_jobs(state: &State, tasks: &mut [rest::Task]) -> Result<(), Problem> {
    for task in tasks.iter_mut().filter(|task| task.state == TaskState::Running) {
        task.job = state.live.summaries.lock().get(&task.id).map(|summary| summary.to_json(true));
    }
    add_stored_jobs(state, tasks).await
}

/// Adds the missing summaries, with all that the journals have now.
async fn add_stored_jobs(state: &State, tasks: &mut [rest::Task]) -> Result<(), Problem> {
    let id = |task: &rest::Task| JobId(task.id.clone());
    let started = tasks.iter().filter(|task| task.started.is_some() && task.job.is_none());
    let jobs: Vec<JobId> = started.map(id).collect();
    if jobs.is_empty() {
        return Ok(());
    }
    let summaries = state.session.job_summaries(&jobs).await?;
    for task in tasks.iter_mut().filter(|task| task.job.is_none()) {
        task.job = summaries
            .get(&id(task))
            .map(|summary| summary.to_json(task.state == TaskState::Running));
    }
    Ok(())
}

/// Returns a task with its reason and its job.
pub(super) async fn full_json(state: &State, task: &Task) -> Result<rest::Task, Problem> {
    let mut json = task_with_reason(state, task);
    add_stored_jobs(state, std::slice::from_mut(&mut json)).await?;
    Ok(json)
}

pub(super) async fn get(call: Call) -> Result<Reply, Problem> {
    Ok(Reply::json(&full_json(&call.state, &call.task().await?).await?))
}

pub(super) async fn preview(call: Call) -> Result<Reply, Problem> {
    let task = call.task().await?;
    let cluster = { call.state.fleet().cluster_for(&call.token, &task.cluster).cloned() }?;
    call.state.check_leads(&cluster.pool())?;
    if task.pending_approval().is_none() {
        let message = format!("task {} is not waiting for an approval", task.id);
        return Err(Refusal::conflict("wrong-state", message, "see `quorate queue`").into());
    }
    Ok(Reply::json(&previews::read(&call.state, &cluster, &task, PREVIEW_TIMEOUT).await))
}

pub(super) async fn list(call: Call) -> Result<Reply, Problem> {
    let query = &call.query;
    let since = query.text("since").map(|text| {
        let parsed = parse_date_time(text.strip_suffix('Z').unwrap_or(&text));
        parsed.ok_or_else(|| {
            bad_query("since", "expected a time in UTC, such as 2031-03-02T04:00:00Z")
        })
    });
    let clusters = match (query.text("cluster"), call.scope()) {
        (Some(name), scope) => {
            Some(Vec::from_iter(Some(name).filter(|it| scope.is_none_or(|all| all.contains(it)))))
        }
        (None, scope) => scope,
    };
    let filter = TaskFilter {
        clusters,
        states: query.texts("state"),
        command: query.text("command"),
        schedule: query.text("schedule"),
        runbook: query.text("runbook"),
        by: query.text("by"),
        id_prefix: None,
        since: since.transpose()?,
        before: query.numeric_cursor()?,
    };
    let tasks = call.state.reader.tasks(filter, query.limit() + 1).await?;
    let mut items: Vec<rest::Task> =
        tasks.iter().map(|task| task_with_reason(&call.state, task)).collect();
    add_jobs(&call.state, &mut items).await?;
    Ok(query.page(tasks.iter().map(|task| task.number.to_string()).zip(items)))
}
