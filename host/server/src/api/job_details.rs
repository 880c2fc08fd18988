//! Routes that read a task's job: its nodes and calls, the reason for a wait, and the output.
use super::call::Call;
use crate::{files::output_files, http::reply::Reply, problem::Problem};
use quorate_engine::{EngineErrorCode, Session};
use quorate_fleet::{Phase, Refusal, Role, Task, TaskResult};
use quorate_journal::JobView;
use quorate_ports::{JobId, NodeKey, OutputStream};
use quorate_rest as rest;
use quorate_views::{explain as explain_text, explain_json, job_json, show_as_cancelled};

/// The size limit of one piece of output.
pub(super) const MAX_OUTPUT_BYTES: u64 = 1 << 20;

/// Returns the task of the path, and its job.
async fn task_and_job(call: &Call) -> Result<(Task, JobView), Problem> {
    let task = call.task().await?;
    match call.state.session.view(&JobId(task.id.clone())).await {
        Err(error) if error.code == EngineErrorCode::NoSuchJob => {
            let why = if task.has_job { "its records were removed" } else { "it has not begun" };
            let message = format!("task {} has no job: {why}", task.id);
            Err(Refusal::conflict("no-job", message, &format!("see `quorate show {}`", task.id))
                .into())
        }
        view => {
            let mut view = view?;
            if task.phase == Phase::Ended && task.result == Some(TaskResult::Cancelled) {
                show_as_cancelled(&mut view);
            }
            Ok((task, view))
        }
    }
}

fn node_name(call: &Call) -> &str {
    call.names.get(1).map_or("", String::as_str)
}

pub(super) async fn job(call: Call) -> Result<Reply, Problem> {
    let (task, view) = task_and_job(&call).await?;
    Ok(Reply::json(&job_json(&view, task.phase == Phase::Running)))
}

pub(super) async fn calls(call: Call) -> Result<Reply, Problem> {
    let (_, view) = task_and_job(&call).await?;
    let mut report = call.state.session.call_report(&view).await?;
    if call.token.role != Role::Admin
        && let Some(grant) = &mut report.plugin
    {
        grant.source.clear();
    }
    Ok(Reply::json(&report))
}

pub(super) async fn explain(call: Call) -> Result<Reply, Problem> {
    let (task, mut view) = task_and_job(&call).await?;
    let (node, now) = (Session::find_node(&view, node_name(&call))?, call.state.now());
    let (reason, is_running) = (view.job.explain(now).remove(&node), task.phase == Phase::Running);
    Ok(Reply::json(&rest::Report {
        result: explain_json(&view, node, reason.as_ref(), now, is_running),
        text: explain_text(&view, node, reason.as_ref(), now, is_running),
        fine: true,
        ..rest::Report::default()
    }))
}

pub(super) async fn outputs(call: Call) -> Result<Reply, Problem> {
    let (task, view) = task_and_job(&call).await?;
    call.state.prefer_runner(&task)?;
    let nodes = Vec::from_iter(view.definition.targets.iter().map(|it| view.key(*it).clone()));
    let sizes = output_files::sizes(call.state, view.definition.job.clone(), nodes.clone()).await?;
    let item =
        |(node, [out, err]): (NodeKey, [u64; 2])| rest::OutputSizes { node: node.0, out, err };
    Ok(Reply::json(&rest::Outputs { nodes: nodes.into_iter().zip(sizes).map(item).collect() }))
}

async fn output(call: Call, stream: OutputStream) -> Result<Reply, Problem> {
    let (task, node) = (call.task().await?, node_name(&call));
    call.state.prefer_runner(&task)?;
    // The name becomes part of a path. Checking it against the job would fold the whole journal.
    let is_key = (1..=253).contains(&node.len())
        && !node.starts_with('.')
        && node.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:[]".contains(c));
    if !is_key {
        return Err(Refusal::invalid("node", "expected a node as `quorate show` lists it").into());
    }
    let is_tail = call.query.switch("tail") == Some(true);
    let offset = (!is_tail).then(|| call.query.number("offset").unwrap_or(0));
    let limit = call.query.number("bytes").unwrap_or(MAX_OUTPUT_BYTES);
    let output = (&JobId(task.id), &NodeKey(node.into()), stream);
    let (offset, size, bytes) =
        output_files::read_piece(&call.state, output, offset, limit).await?;
    let reply = Reply::bytes("application/octet-stream", bytes);
    Ok(reply.header("quorate-offset", offset).header("quorate-size", size))
}

pub(super) async fn standard_output(call: Call) -> Result<Reply, Problem> {
    output(call, OutputStream::Stdout).await
}

pub(super) async fn standard_error(call: Call) -> Result<Reply, Problem> {
    output(call, OutputStream::Stderr).await
}
