//! Tables of tasks, with their states, their progress and the reasons why they wait.
use crate::{
    dashboard::{
        fields::path,
        page::PageContext,
        widgets::{
            Action, Badge, Tone, cluster_link, job_link, progress_bar, relative, sentence, table,
            whole_seconds, with_whole_flags,
        },
    },
    json::task_with_reason,
    problem::Problem,
    state::State,
};
use maud::{Markup, html};
use quorate_fleet::{Phase, Schedule, Task, TaskResult};
use quorate_ports::JobId;
use quorate_rest::Preview;
use quorate_views::{JobSummary, listed_state};
use std::collections::BTreeMap;

/// The number of characters of a command line in a table.
const MAX_LINE_CHARS: usize = 120;

fn result_tone(result: TaskResult) -> Tone {
    match result {
        TaskResult::Done => Tone::Ok,
        TaskResult::Failed => Tone::Bad,
        TaskResult::Stopped => Tone::Pause,
        TaskResult::Cancelled => Tone::Skip,
    }
}

/// Returns a task's badge. `done_state` is its text if it is done, as [`listed_state`] gives it.
pub(super) fn task_badge(task: &Task, is_paused: bool, done_state: &'static str) -> Badge {
    let tone = match (task.phase, task.result) {
        (Phase::Running, _) if task.is_stopping() => return Badge(Tone::Busy, "stopping"),
        (Phase::Running, _) if task.held.is_some() => return Badge(Tone::Bad, "held"),
        (Phase::Running, _) if is_paused => return Badge(Tone::Pause, "paused"),
        (Phase::Waiting, _) if task.approvals.missing().is_some() => {
            return Badge(Tone::Warn, "needs approval");
        }
        (Phase::Blocked, Some(TaskResult::Stopped | TaskResult::Done)) => {
            return Badge(Tone::Warn, "needs a decision");
        }
        (Phase::Ended, Some(TaskResult::Done)) if done_state != task.state().as_str() => {
            return Badge(Tone::Warn, done_state);
        }
        (Phase::Waiting, _) if task.recovery.is_needed() => Tone::Warn,
        (Phase::Waiting, _) if task.parking.has_happened() => Tone::Pause,
        (Phase::Waiting, _) => Tone::Idle,
        (Phase::Running, _) => Tone::Busy,
        (Phase::Ended, Some(result)) => result_tone(result),
        (Phase::Blocked, _) | (Phase::Ended, None) => Tone::Bad,
    };
    Badge(tone, task.state().as_str())
}

/// Returns the reason why a task waits, is stopping or is blocked. Locks the fleet.
pub(super) fn queue_reason(state: &State, task: &Task) -> Option<String> {
    if task.phase == Phase::Blocked && task.open_step().is_none() {
        let text =
            "The cluster's other disruptive jobs wait until you continue or cancel this one.";
        return Some(text.into());
    }
    let json = (task.phase != Phase::Ended).then(|| task_with_reason(state, task))?;
    json.reason.map(|reason| reason.text)
}

/// Returns the summaries of those tasks' jobs that exist.
pub(super) async fn job_summaries(
    state: &State,
    tasks: impl Iterator<Item = &Task>,
) -> Result<BTreeMap<JobId, JobSummary>, Problem> {
    let started = tasks.filter(|task| task.started_at.is_some());
    match &Vec::from_iter(started.map(|task| JobId(task.id.clone())))[..] {
        [] => Ok(BTreeMap::new()),
        jobs => Ok(state.session.job_summaries(jobs).await?),
    }
}

pub(super) fn short_line(line: &str) -> String {
    match line.char_indices().nth(MAX_LINE_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.into(),
    }
}

/// Names the runbook in which a task is a step.
pub(super) fn step_link(task: &Task) -> Markup {
    let Some(step) = &task.step else { return html! {} };
    html! {
        " · step " (step.index) "/" (step.count) " of "
        a href=(path(&["runbooks", &step.runbook])) { (step.name) }
    }
}

/// Returns the button that approves a task, if that needs an approval. Its dialog has the preview.
pub(super) fn approval<'a>(task: &Task, preview: &Preview) -> Option<Action<'a>> {
    let approval = task.pending_approval()?;
    let mut question = format!(
        "{} asks to run `{}` on {}. This weakens a safety check: {}.",
        approval.requested_by,
        task.command_line(),
        task.cluster,
        task.flag_list(&approval.flags)
    );
    let reason = task.reason.as_deref().map(|reason| ("reason", reason));
    for (label, text) in reason.into_iter().chain(preview.lines()) {
        question += &format!("\n{label}: {text}");
    }
    let revision = task.approvals.revision();
    let target = format!("{}?revision={revision}", path(&["jobs", &task.id, "approve"]));
    // With another id, a live page closes the open dialog instead of changing its text.
    let id = format!("approve-{}-{revision}", task.id);
    Some(Action::new(id, "Approve", target).confirmed(question).same_as(task.approve_command()))
}

/// Renders that button. The page's script disables it for the requester.
pub(super) fn approve_button(task: &Task, action: Option<&Action<'_>>) -> Markup {
    let Some((action, approval)) = action.zip(task.pending_approval()) else {
        return html! {};
    };
    let requester = quorate_fleet::person_of(&approval.requested_by);
    html! { span.approval data-requester=(requester) { (action) } }
}

pub(super) async fn task_table(
    context: &PageContext,
    tasks: &[Task],
    with_cluster: bool,
) -> Result<Markup, Problem> {
    let (state, now) = (&context.state, context.state.now());
    let jobs = job_summaries(state, tasks.iter()).await?;
    let rows = html! {
        @for task in tasks {
            @let job = jobs.get(&JobId(task.id.clone()));
            @let is_paused = job.is_some_and(|job| job.state(true) == "paused");
            @let may_run = context.may_run(&task.request.command);
            tr id={ "task-" (task.id) } {
                td { (task_badge(task, is_paused, job.map_or("done", JobSummary::done_state))) }
                td.wide {
                    a.title href=(path(&["jobs", &task.id])) {
                        (with_whole_flags(&short_line(&task.command_line())))
                    }
                    small {
                        span.mono { (task.id) } " by " (task.by) (step_link(task))
                        @if let Some(reason) = queue_reason(state, task) {
                            " · " (sentence(&reason))
                        }
                        @if let Some(error) = &task.error { " · " (short_line(&error.text)) }
                    }
                }
                @if with_cluster { td { (cluster_link(&task.cluster)) } }
                td.progress {
                    @if let Some(job) = job {
                        (progress_bar(job.percent, &job.total_counts)) (job.percent) " %"
                    }
                }
                td { (relative(task.created_at, now)) }
                td data-label="took" {
                    @if let Some(start) = task.started_at {
                        (whole_seconds(task.ended_at.unwrap_or(now).saturating_sub(start)))
                    }
                }
                td.buttons {
                    // Only the job's page shows what an approval would allow.
                    @if may_run && task.pending_approval().is_some() {
                        a.button href=(path(&["jobs", &task.id])) { "Review" }
                    }
                }
            }
        }
    };
    let headings = ["State", "Command", "Cluster", "Progress", "Queued", "Time", ""];
    let headings =
        Vec::from_iter(headings.into_iter().filter(|it| with_cluster || *it != "Cluster"));
    Ok(table(&headings, rows))
}

/// Renders a link to a schedule's last task, with its result.
pub(super) fn last_result_link(schedule: &Schedule) -> Markup {
    let Some((id, result)) = &schedule.last_task else { return html! {} };
    let state = listed_state(result.as_str(), schedule.is_last_partial, schedule.last_has_findings);
    let tone = if state == result.as_str() { result_tone(*result) } else { Tone::Warn };
    html! { span.mark.(tone) { (state) } " " (job_link(id)) }
}
