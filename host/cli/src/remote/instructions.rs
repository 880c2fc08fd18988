//! The verbs that send an instruction to a task on a server.
use super::{
    api_client::ApiClient,
    follower::Follower,
    task::{Task, task_path},
    task_stream::History,
};
use crate::{
    args::{CancelArgs, SetArgs, SkipArgs},
    invoked_name::with_invoked_name,
    ui::stdout_stderr::{eprint_line, print_line},
    verbs,
};
use quorate_engine::{EngineError, InstructionDelivery, Session};
use quorate_fleet::TaskState;
use quorate_rest::{Delivery, Instruction, JobSettings};
use quorate_schedule::{JobSetting, Window};
use quorate_spec::{duration_text, failure_budget_text};
use std::num::NonZeroU32;

/// Sends an instruction, and prints the result: the confirmation if the job follows it at once.
/// Returns `true` in that case. `confirm` gets the instructions as the server has read them.
fn instruct(
    client: &ApiClient,
    task: &Task,
    body: &Instruction,
    confirm: impl FnOnce(Vec<&str>) -> String,
) -> Result<bool, EngineError> {
    let (id, answer) =
        (task.id(), client.post::<Delivery>(&task_path(task.id(), "/instructions"), body)?);
    let tell = |text: &str| print_line(&with_invoked_name(text));
    let warn = |text: &str| eprint_line(&with_invoked_name(text));
    match answer.delivery.as_str() {
        "followed" => {
            tell(&confirm(answer.instructions.iter().map(String::as_str).collect()));
            return Ok(true);
        }
        "dequeued" if matches!(body, Instruction::Cancel { .. }) => tell(&format!(
            "job {id} is cancelled, and is not in the queue; if you change your mind, run \
             `quorate continue {id} --reopen`"
        )),
        "dequeued" => tell(&format!(
            "job {id} is stopped, and is not in the queue; continue later with `quorate continue \
             {id}`"
        )),
        "stored" if task.is_active() => warn(&format!(
            "job {id} is not running now; the request takes effect when the server continues it"
        )),
        "stored" if task.state == TaskState::Cancelled => warn(&format!(
            "job {id} is cancelled; the request takes effect with `quorate continue {id} --reopen`"
        )),
        "stored" => {
            InstructionDelivery::Stored.describe(&task.job_id()).iter().for_each(|it| warn(it))
        }
        _ => warn(&format!("job {id} has not answered yet; the request takes effect when it does")),
    }
    Ok(false)
}

pub(super) fn pause(client: &ApiClient, name: &str) -> Result<u8, EngineError> {
    let task = Task::find_to_change(client, name, "pause")?;
    let confirm = |_: Vec<&str>| verbs::pause::confirmation(&task.job_id());
    instruct(client, &task, &Instruction::Pause {}, confirm).map(|_| 0)
}

pub(super) fn resume(client: &ApiClient, name: &str) -> Result<u8, EngineError> {
    let task = Task::find_to_change(client, name, "resume")?;
    let stopping = task.reason().and_then(|(kind, _)| match kind {
        "stopping" => Some("a stop was requested"),
        "parking" => Some("the server is parking it"),
        _ => None,
    });
    let confirm = |_: Vec<&str>| verbs::resume::confirmation(&task.job_id(), stopping);
    instruct(client, &task, &Instruction::Resume {}, confirm).map(|_| 0)
}

pub(super) fn stop(client: &ApiClient, name: &str) -> Result<u8, EngineError> {
    let task = Task::find_to_change(client, name, "stop")?;
    let confirm = |_: Vec<&str>| verbs::stop::confirmation(&task.job_id());
    instruct(client, &task, &Instruction::Stop {}, confirm).map(|_| 0)
}

pub(super) async fn cancel(client: &ApiClient, args: &CancelArgs) -> Result<u8, EngineError> {
    let task = Task::find_to_change(client, &args.job, "cancel")?;
    let body = Instruction::Cancel { kill: args.kill };
    let confirm = |_: Vec<&str>| verbs::cancel::confirmation(&task.job_id(), args.kill);
    let is_followed = instruct(client, &task, &body, confirm)?;
    if let Some(step) = task.step.as_ref().filter(|step| step.is_open) {
        let id = &step.runbook;
        let text = match Task::find(client, task.id())?.step.as_ref().is_some_and(|now| now.is_open)
        {
            true => {
                format!("its runbook {id} is held now, because you may not control all its steps")
            }
            false => verbs::cancel::runbook_is_cancelled(id),
        };
        print_line(&with_invoked_name(&text));
    }
    // A task that has never begun has no job, and leaves nothing.
    if let Ok(view) = History::read(client, &task).and_then(|history| history.required_view()) {
        verbs::cancel::print_leftovers(&view);
    }
    if !is_followed || !args.kill {
        return Ok(0);
    }
    let mut follower = Follower::start(client, vec![History::read(client, &task)?], None)?;
    let unconfirmed = follower.tasks[0].view.iter().flat_map(verbs::cancel::unconfirmed_node_lines);
    unconfirmed.for_each(|line| print_line(&with_invoked_name(&line)));
    follower.forward().await;
    let followed = follower.tasks.remove(0);
    followed.view.iter().for_each(verbs::cancel::print_killed_nodes);
    followed.failure.map_or(Ok(0), Err)
}

pub(super) fn skip(client: &ApiClient, args: &SkipArgs) -> Result<u8, EngineError> {
    let task = Task::find_to_change(client, &args.job, "skip")?;
    let view = History::read(client, &task)?.required_view()?;
    let node = Session::find_node(&view, &args.node)?;
    let body = Instruction::Skip { node: args.node.clone() };
    instruct(client, &task, &body, |_| verbs::skip::confirmation(&view, node)).map(|_| 0)
}

/// Retries nodes of a task that is still running.
pub(super) fn retry(client: &ApiClient, task: &Task, nodes: &[String]) -> Result<u8, EngineError> {
    for node in nodes {
        let body = Instruction::Retry { node: node.clone() };
        instruct(client, task, &body, |_| format!("job {} will retry {node}", task.id()))?;
    }
    Ok(0)
}

pub(super) fn set(client: &ApiClient, args: &SetArgs) -> Result<u8, EngineError> {
    let task = Task::find_to_change(client, &args.job, "set")?;
    let mut body = JobSettings { arguments: args.tunables.clone(), ..JobSettings::default() };
    let texts = |windows: &[Window]| windows.iter().map(Window::to_string).collect();
    for setting in args.settings() {
        match setting {
            JobSetting::MaxConcurrency(max) => body.max_concurrency = NonZeroU32::new(max),
            JobSetting::MaxFailures(max) => body.max_failures = Some(failure_budget_text(max)),
            JobSetting::NodeDonePause(ms) => body.node_done_pause = Some(duration_text(ms)),
            JobSetting::YesThrough(stage) => body.yes_through = Some(stage),
            JobSetting::Soak(ms) => body.soak = Some(duration_text(ms)),
            JobSetting::NoGate(name) => body.no_gate.push(name),
            JobSetting::Windows(windows) => {
                body.any_time = windows.is_empty();
                body.between = texts(&windows.between);
                body.not_between = texts(&windows.not_between);
            }
            // The server reads these from `arguments`.
            JobSetting::Tunable { .. } => {}
        }
    }
    let line =
        |text: &&str| format!("job {}: {}", task.id(), text.strip_prefix("set ").unwrap_or(text));
    instruct(client, &task, &Instruction::Set(body), |texts| {
        Vec::from_iter(texts.iter().map(line)).join("\n")
    })
    .map(|_| 0)
}
