//! The verbs that follow tasks on a server: any command, `continue` and `watch`.
use super::{
    api_client::{ApiClient, ApiError, with_query},
    consent::send_with_consent,
    instructions,
    received::Received,
    requests::{ClusterTarget, refused_flags},
    task::{Task, task_path},
    task_display::{submit_and_follow, watch_tasks},
    task_stream::History,
};
use crate::{
    args::{ContinueArgs, DisplayArgs, WatchArgs},
    stage_question::ask_to_continue,
    verbs::continue_::read_flags,
};
use quorate_engine::{ContinueRequest, EngineError};
use quorate_fleet::{ContinueOptions, TaskRequest, TaskState};
use quorate_rest::{self as rest, NewTask, Tasks};

/// Reads the answer to a request that queues tasks.
fn queued_tasks(answer: Result<Received<Tasks>, ApiError>) -> Result<Vec<Task>, EngineError> {
    let answer = answer.map_err(|failure| match failure.code {
        Some(_) => failure.into(),
        // The request may have arrived although its answer has not.
        None => EngineError::lost(failure.error.message)
            .hint("check with `quorate jobs` whether the task was queued"),
    })?;
    match answer.json["tasks"].as_array() {
        Some(tasks) if !tasks.is_empty() => tasks.iter().cloned().map(Task::read).collect(),
        _ => Err(EngineError::lost("the server's answer names no task")),
    }
}

/// Queues a command, and follows its tasks. Returns the exit code.
pub(super) async fn launch(
    client: &ApiClient,
    target: &ClusterTarget,
    request: &TaskRequest,
    reason: Option<String>,
    show: DisplayArgs,
) -> Result<u8, EngineError> {
    let mut body = NewTask { fail_fast: !show.detach, reason, ..NewTask::default() };
    match target {
        ClusterTarget::Named(name) => body.cluster = Some(name.clone()),
        ClusterTarget::Labelled(labels) => body.labels = Some(labels.clone()),
    }
    let (sender, request) = (client.clone(), request.clone());
    let send = move |request| {
        body.request = request;
        sender.post("/tasks", &body)
    };
    send_and_follow(client, show, move || send_with_consent(&request, send)).await
}

/// Sends a request that queues new tasks, and follows them. Returns the exit code.
pub(super) async fn send_and_follow(
    client: &ApiClient,
    show: DisplayArgs,
    send: impl FnOnce() -> Result<Received<Tasks>, ApiError> + Send + 'static,
) -> Result<u8, EngineError> {
    let submit = move || {
        let tasks = queued_tasks(send())?.into_iter();
        Ok(tasks.map(|task| History { task, records: Vec::new() }).collect())
    };
    let (code, followed) = submit_and_follow(client, show.clone(), submit).await?;
    if let [only] = &followed[..]
        && let Some(view) = only.view.as_ref().filter(|_| only.has_ended)
        && let yes_through @ Some(_) = ask_to_continue(view, &show)
    {
        let options = ContinueOptions { yes_through, ..ContinueOptions::default() };
        return queue_again(client, &only.task, options, show).await;
    }
    Ok(code)
}

/// Converts the flags of `continue`. The pattern names every field, so that none is dropped.
fn continue_options(request: ContinueRequest) -> Result<ContinueOptions, EngineError> {
    let ContinueRequest {
        password,
        nodetool,
        cql,
        job: _,
        lease,
        stop_after,
        yes_through,
        retry_failed,
        retry_lost,
        retry,
        sudo,
        service,
        allow_long_down,
        reopen,
        take_over,
        same_run: _,
        after_crash: _,
        max_age_ms,
        host_map,
        hosts_variables,
        notify,
    } = request;
    let local = [
        ("SSH options", password.is_some(), true),
        ("nodetool and JMX options", nodetool != Default::default(), true),
        ("CQL options", cql != Default::default(), true),
        ("--hosts-variables", hosts_variables.is_some(), true),
        ("--sudo", sudo.is_some(), false),
        ("--service", service.is_some(), false),
        ("--host-map", host_map.is_some(), false),
        ("--notify options", notify != Default::default(), false),
        ("--take-over", take_over, false),
        ("--max-job-age", max_age_ms.is_some(), false),
    ];
    if let Some((flags, _, is_setting)) = local.into_iter().find(|(_, is_given, _)| *is_given) {
        return Err(refused_flags(flags, is_setting));
    }
    Ok(ContinueOptions {
        stop_after,
        yes_through,
        retry_failed,
        retry_lost,
        retry,
        reopen,
        allow_long_down,
        steal_lease: lease.steal,
        accept_missing_leases: lease.accept_missing,
    })
}

/// Queues a task again, and follows it. Returns the exit code.
pub(super) async fn continue_task(
    client: &ApiClient,
    args: ContinueArgs,
) -> Result<u8, EngineError> {
    let name = args.job.clone();
    let (request, _, show) = read_flags(args);
    let options = continue_options(request)?;
    let task = Task::find_to_change(client, &name, "continue")?;
    let retry = options.retry.clone();
    let only_retries = options == ContinueOptions { retry, ..ContinueOptions::default() };
    if task.is_active() && only_retries && !options.retry.is_empty() {
        return instructions::retry(client, &task, &options.retry);
    }
    queue_again(client, &task, options, show).await
}

async fn queue_again(
    client: &ApiClient,
    task: &Task,
    options: ContinueOptions,
    show: DisplayArgs,
) -> Result<u8, EngineError> {
    // Before the request, so that every record of the new run is displayed.
    let history = History::read(client, task)?;
    if task.state == TaskState::Done && options.retry.is_empty() {
        return watch_tasks(client, DisplayArgs { plain: true, ..show }, vec![history]).await;
    }
    let path = task_path(task.id(), &format!("/continue?fail_fast={}", !show.detach));
    let sender = client.clone();
    let submit = move || {
        let task = queued_tasks(sender.post(&path, &options))?.remove(0);
        Ok(vec![History { task, ..history }])
    };
    Ok(submit_and_follow(client, show, submit).await?.0)
}

/// Displays the named tasks, or else all unfinished ones. Returns the exit code.
pub(super) async fn watch(client: &ApiClient, args: WatchArgs) -> Result<u8, EngineError> {
    let named = args.job.iter().map(|name| Task::find(client, name));
    let mut tasks = named.collect::<Result<Vec<_>, _>>()?;
    if tasks.is_empty() {
        let states = [TaskState::Running].into_iter().chain(TaskState::WAITING);
        let states = states.map(|state| ("state", state.to_string()));
        tasks.extend(client.list::<rest::Task>(&with_query("/tasks", states))?.into_iter().rev());
    }
    if tasks.is_empty() {
        return Err(EngineError::unreadable("no job is running or queued on the server").hint(
            "list past jobs with `quorate jobs`, or see your latest with `quorate show last`",
        ));
    }
    tasks.dedup_by(|one, other| one.id() == other.id());
    let histories = tasks.iter().map(|task| History::read(client, task));
    watch_tasks(client, args.show, histories.collect::<Result<_, _>>()?).await
}
