//! `show` and `logs` on a server.
use super::{
    api_client::ApiClient,
    follower::Follower,
    server_jobs::ServerJobs,
    task::{Task, task_path},
    task_list::job_json,
    task_stream::History,
};
use crate::{
    args::{LogsArgs, OutputFormat, ShowArgs},
    error_output,
    invoked_name::with_invoked_name,
    ui::stdout_stderr::print_line,
    verbs::{logs, show::print_job},
};
use quorate_engine::EngineError;
use quorate_fleet::TaskState;
use quorate_rest::{Preview, ReportedState};
use quorate_views::date_time;
use serde_json::json;

/// Returns what a task that waits for an approval would do, with the cluster's health.
pub(super) fn preview_lines(client: &ApiClient, id: &str) -> Vec<(&'static str, String)> {
    match client.get::<Preview>(&task_path(id, "/preview")) {
        Ok(preview) => {
            preview.lines().into_iter().map(|(name, text)| (name, text.into())).collect()
        }
        Err(failure) => vec![("no plan", failure.error.message)],
    }
}

/// Returns the lines about a task that its job, if it has one, does not tell.
fn task_lines(task: &Task, has_job: bool) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    if !has_job {
        let created = date_time(task.created.to_ms().unwrap_or_default());
        let why = match task.state {
            ReportedState::Known(TaskState::Done) => "the records of its job were removed",
            _ if task.is_active() => "its job has not begun",
            _ => "it has no job",
        };
        lines.extend([
            ("task", task.id().into()),
            ("created", format!("{created} UTC")),
            ("user", task.by.clone()),
            ("cluster", task.cluster().into()),
            ("command", task.line.clone()),
            ("state", format!("{}; {why}", task.state())),
        ]);
    } else if task.is_waiting() || task.state.is_any(&[TaskState::Blocked, TaskState::Cancelled]) {
        lines.push(("task", task.state().into()));
    }
    lines.extend(task.step.iter().map(|step| {
        ("runbook", format!("{} ({}), step {}/{}", step.runbook, step.name, step.index, step.count))
    }));
    lines.extend(task.request_reason.clone().map(|text| ("purpose", text)));
    let until = task.approved_until.as_ref().and_then(|until| until.to_ms());
    lines.extend(until.map(|until| ("approved", format!("until {} UTC", date_time(until)))));
    lines.extend(task.reason().map(|(_, text)| ("reason", text.into())));
    lines.extend(task.error().map(|(error, _)| ("error", error_output::warning(&error))));
    lines
}

/// Prints a task and its job. Returns the exit code.
pub(super) fn show(client: &ApiClient, args: &ShowArgs) -> Result<u8, EngineError> {
    let History { task, records } = History::read(client, &Task::find(client, &args.job)?)?;
    crate::hint_cluster::remember_name(task.cluster());
    let (mut json, has_job) = (job_json(&task), !records.is_empty());
    let mut lines = task_lines(&task, has_job);
    if task.approval.is_some() && args.output == OutputFormat::Text {
        lines.extend(preview_lines(client, task.id()));
    }
    match args.output {
        OutputFormat::Text => lines.iter().for_each(|(name, text)| {
            let text = with_invoked_name(text).replace('\n', "\n         ");
            print_line(&format!("{name:<8} {text}"));
        }),
        OutputFormat::Json if has_job => {}
        OutputFormat::Json => {
            (json["format"], json["nodes"]) = (json!(1), json!([]));
            print_line(&json.to_string());
        }
    }
    if has_job {
        let is_cancelled = !task.is_active() && task.result.as_deref() == Some("cancelled");
        print_job(
            &records,
            task.state == TaskState::Running,
            is_cancelled,
            args,
            Some(&json["task"]),
        )?;
    }
    Ok(0)
}

/// Prints the nodes' output. With `--follow`, waits for a queued task. Returns the exit code.
pub(super) async fn logs(client: &ApiClient, args: &LogsArgs) -> Result<u8, EngineError> {
    let history = History::read(client, &Task::find(client, &args.job)?)?;
    let (jobs, id) = (ServerJobs::new(client, args.follow), history.task.id().to_owned());
    if !args.follow {
        return logs::print_stored(&jobs, &history.required_view()?, args, || Ok(false));
    }
    let mut follower = Follower::start(client, vec![history], None)?;
    if !follower.wait_until(|it| it.view.is_some()).await {
        let followed = follower.tasks.remove(0);
        let no_job = || History { task: followed.task, records: Vec::new() }.required_view();
        return followed.failure.map_or_else(|| no_job().map(|_| 0), Err);
    }
    let (views, events) = follower.open_display();
    if args.node.is_some() {
        drop(follower);
        return logs::print_stored(&jobs, &views[0], args, || jobs.is_active(&id));
    }
    let feed = async {
        follower.forward().await;
        follower.close_display();
        std::future::pending().await
    };
    let code = tokio::select! {
        code = logs::follow_all(views, events) => code?,
        code = feed => code,
    };
    follower.tasks.remove(0).failure.map_or(Ok(code), Err)
}
