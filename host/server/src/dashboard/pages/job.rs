//! The page of one task and its job.
use super::{
    job_actions,
    job_nodes::JobNodes,
    job_timeline, repair_pace, reports,
    task_table::{approval, queue_reason, step_link, task_badge},
};
use crate::{
    dashboard::{
        fields::query_string,
        followed_jobs::FollowedJob,
        page::{Page, PageContext},
        widgets::{
            Badge, Tone, card, clock, cluster_link, copyable, empty, error_notice, notice,
            progress_bar, relative, sentence, whole_seconds, with_button_names, with_cluster,
            with_whole_flags,
        },
    },
    problem::Problem,
    requests::previews,
};
use maud::{Markup, html};
use quorate_fleet::{Phase, Task, TaskResult};
use quorate_journal::JobView;
use quorate_rest::Preview;
use quorate_schedule::JobEnd;
use quorate_views::{
    JobOverview, StageOverview, Timeline, end_paragraph, has_partial_result, listed_state,
    undo_commands,
};
use std::{collections::BTreeMap, time::Duration};

/// The time for which the page waits for a plan. A later rendering shows one that takes longer.
const PREVIEW_PATIENCE: Duration = Duration::from_secs(1);

pub(super) async fn render(context: &PageContext, id: &str) -> Result<Page, Problem> {
    // The task comes first: if it has ended, all records of its job are on disk.
    let task = context.task(id).await?;
    let own = context.on(&task.cluster);
    context.state.prefer_runner(&task)?;
    let pace = repair_pace::render(context, &task).await;
    let preview = read_preview(&own, &task).await;
    context.jobs.read(&context.state, id, move |job| page(&own, &task, (pace, preview), job)).await
}

/// Returns what the task would do, if the user could approve it.
async fn read_preview(context: &PageContext, task: &Task) -> Option<Preview> {
    task.pending_approval().filter(|_| context.may_run(&task.request.command))?;
    let cluster = context.state.fleet().clusters.get(&task.cluster).cloned()?;
    Some(previews::read(&context.state, &cluster, task, PREVIEW_PATIENCE).await)
}

fn preview_card(task: &Task, preview: &Preview) -> Markup {
    let (cluster, command) = (task.cluster.as_str(), task.request.command.as_str());
    let form = query_string([("cluster", cluster), ("command", command), ("like", &task.id)]);
    let body = html! {
        .body {
            p { b { "Health: " } (preview.health) }
            @if let Some(targets) = &preview.targets { p { b { "Targets: " } (targets) } }
            @if let Some(problem) = &preview.problem { p { b { "No plan: " } (sentence(problem)) } }
            @for warning in &preview.warnings { (notice(Tone::Warn, sentence(warning))) }
        }
    };
    card("preview", "If it began now", html! { a href={ "/run" (form) } { "Open its form" } }, body)
}

fn page(
    context: &PageContext,
    task: &Task,
    (pace, preview): (Markup, Option<Preview>),
    mut job: Option<&mut FollowedJob>,
) -> Page {
    let (clock, now) = (context.state.clock.for_job(), context.state.now());
    let holds = match &mut job {
        Some(job) if task.phase == Phase::Running && job.timeline.view.job.end().is_none() => {
            job.timeline.view.job.set_wall_clock(now, clock.now());
            job.timeline.view.job.explain(clock.now())
        }
        _ => BTreeMap::new(),
    };
    let (job, mut progress) = (job.as_deref(), String::new());
    let view = job.map(|job| &job.timeline.view);
    let is_paused = view.is_some_and(|view| view.job.paused().is_some());
    let is_partial = view.is_some_and(has_partial_result);
    let has_findings = view.is_some_and(|view| view.results.findings().next().is_some());
    let badge = task_badge(task, is_paused, listed_state("done", is_partial, has_findings));
    let may_run = context.may_run(&task.request.command);
    let actions = if may_run { job_actions::for_job(task, view) } else { Vec::new() };
    let approval = preview.as_ref().and_then(|preview| approval(task, preview));
    let details = match job {
        None => html! { .card { (without_job(task)) } },
        Some(FollowedJob { timeline, periods, .. }) => {
            let (view, is_running) = (&timeline.view, task.phase == Phase::Running);
            let overview = JobOverview::new(view, &holds, now);
            let nodes = JobNodes {
                context,
                task,
                view,
                periods,
                holds: &holds,
                overall_phases: &overview.overall_phases,
                now,
            };
            progress = format!(" {}/{}", overview.counts.succeeded(), overview.counts.targets);
            html! {
                #job-notices { (job_notices(task, view, &overview, is_partial || has_findings)) }
                (reports::job_report(view))
                (progress_card(task, &overview, now))
                (pace)
                .columns.answer[view.definition.consequence().is_read_only()] #columns {
                    div { (nodes.grid()) }
                    .first-if-narrow {
                        (nodes.activity(&overview.waits))
                        @if let Some(node) = nodes.selected() { (nodes.details(node)) }
                    }
                }
                @let end = if is_running { now } else { view.last_record_at };
                (job_timeline::render(view, periods, end))
                @if !is_running { (undo(view)) }
                (events(timeline))
                (warnings(&overview))
            }
        }
    };
    let body = html! {
        .heading {
            div {
                p.crumbs { a href="/jobs" { "Jobs" } " / " span.mono { (task.id) } }
                .title {
                    h1 { (task.request.command) " on " (cluster_link(&task.cluster)) }
                    span #state role="status" { (badge) }
                }
                p.muted {
                    code.line { (with_whole_flags(&task.command_line())) }
                    " queued by " (task.by) " " (relative(task.created_at, now)) (step_link(task))
                }
                @if let Some(reason) = &task.reason { p #reason { "Reason: " (reason) } }
            }
            .buttons #actions tabindex="-1" {
                @if may_run { (job_actions::render(task, &actions, approval.as_ref())) }
            }
        }
        #notices {
            @if let Some(reason) = queue_reason(&context.state, task) {
                (notice(badge.0, sentence(&reason)))
            }
            @if let Some(error) = &task.error { (error_notice(error)) }
        }
        @if let Some(preview) = &preview { (preview_card(task, preview)) }
        (details)
    };
    let title = format!("{}{progress}: {} on {}", badge.1, task.request.command, task.cluster);
    let body = with_button_names(actions.iter().chain(&approval), body);
    Page::live(title, "/jobs", with_cluster(&task.cluster, body))
}

fn without_job(task: &Task) -> Markup {
    match task.phase {
        Phase::Running => html! {
            .loading {
                (empty("Preparing the job", "The server reads the ring and checks the nodes."))
            }
        },
        Phase::Waiting => empty("The job has not begun", "This page follows it when it does."),
        _ if task.has_job => {
            empty("The job's records were removed", "See `--keep-jobs` of the server.")
        }
        _ if task.deletes_cluster && task.started_at.is_some() => empty(
            "The deletion ran on no node",
            "The audit log names any machines that it deleted.",
        ),
        Phase::Blocked | Phase::Ended => empty("The job never began", "No node was touched."),
    }
}

fn job_notices(
    task: &Task,
    view: &JobView,
    overview: &JobOverview<'_>,
    needs_attention: bool,
) -> Markup {
    if matches!(task.phase, Phase::Running | Phase::Waiting) {
        return html! {
            @if let Some(text) = &overview.halt { (notice(Tone::Pause, sentence(text))) }
        };
    }
    let tone = match view.job.end() {
        Some(JobEnd::Completed) if needs_attention => Tone::Warn,
        Some(JobEnd::Completed) => Tone::Ok,
        Some(JobEnd::Stopped { .. }) => Tone::Pause,
        Some(JobEnd::Failed { .. }) | None => Tone::Bad,
    };
    let text = end_paragraph(view, view.job.end());
    let content = html! {
        @for line in text.lines() { p { (sentence(line.trim())) } }
        // A job with stages has its reason in the text.
        @if task.result == Some(TaskResult::Stopped) && overview.stages.is_empty() {
            @if let Some(why) = &overview.halt { p { (sentence(why)) } }
        }
    };
    notice(tone, content)
}

fn progress_card(task: &Task, overview: &JobOverview<'_>, now: u64) -> Markup {
    let elapsed = task.started_at.map(|start| task.ended_at.unwrap_or(now).saturating_sub(start));
    let time_left =
        overview.time_left_ms.filter(|_| task.phase == Phase::Running && !task.is_stopping());
    html! {
        section.card.body #progress aria-label="Progress" {
            .progress-text {
                div {
                    b.percent { (overview.percent) " %" }
                    @if let Some(position) = &overview.position { (position) ": " }
                    (overview.counts_text)
                }
                .muted {
                    @if let Some(ms) = elapsed { (whole_seconds(ms)) " elapsed" }
                    @if let Some(ms) = time_left {
                        ", about " b { (whole_seconds(ms)) " left" }
                        @if overview.position.is_some() { " of this stage" }
                    }
                }
            }
            (progress_bar(overview.percent, &overview.counts))
            @if !overview.stages.is_empty() {
                ol.stages {
                    @for it in &overview.stages { (stage(it, task.phase == Phase::Running)) }
                }
            }
        }
    }
}

fn stage(stage: &StageOverview<'_>, is_running: bool) -> Markup {
    let planned = &stage.policy.planned;
    let Badge(tone, word) = match (stage.counts, stage.duration_ms) {
        (None, _) => Badge(Tone::Idle, "not begun"),
        (Some(counts), _) if counts.failed > 0 => Badge(Tone::Bad, "failed"),
        (Some(counts), Some(_)) if counts.targets == 0 => Badge(Tone::Skip, "no nodes"),
        (Some(_), Some(_)) => Badge(Tone::Ok, "done"),
        (Some(_), None) if is_running => Badge(Tone::Busy, "running"),
        (Some(_), None) => Badge(Tone::Pause, "stopped"),
    };
    html! {
        li.(tone) title=(planned.summary) {
            b.mark { (planned.name) }
            small {
                (word)
                @match stage.counts {
                    Some(counts) if counts.targets > 0 => {
                        " · " (counts.succeeded()) "/" (counts.targets)
                    },
                    Some(_) => {},
                    None if planned.no_way_back.is_some() => " · irreversible",
                    None if planned.pause.is_some() => " · pauses first",
                    None => { " · " (stage.impact) },
                }
                @if let Some(ms) = stage.duration_ms { " · " (whole_seconds(ms)) }
            }
        }
    }
}

fn undo(view: &JobView) -> Markup {
    let commands = undo_commands(view);
    if commands.is_empty() {
        return html! {};
    }
    let body = html! {
        .body {
            @for (index, command) in commands.iter().enumerate() {
                p { "Undo " (command.description()) "." }
                @if let Some(line) = &command.line { (copyable(&format!("undo-{index}"), line)) }
            }
        }
    };
    let advice = sentence("add `--server` with this server's address");
    card("undo", "Undo", html! { span.muted { (advice) } }, body)
}

fn events(timeline: &Timeline) -> Markup {
    let body = html! {
        ol.events {
            @for event in timeline.events().rev() {
                li {
                    (clock(event.at))
                    span.mono { @if let Some(node) = event.node { (timeline.view.key(node).0) } }
                    span { (sentence(&event.text)) }
                }
            }
        }
    };
    let all = format!("all: `quorate show {} --timeline`", timeline.view.definition.job);
    card("events", "Latest events", html! { span.muted { (sentence(&all)) } }, body)
}

fn warnings(overview: &JobOverview<'_>) -> Markup {
    if overview.warnings.is_empty() {
        return html! {};
    }
    let body = html! {
        .body { @for text in &overview.warnings { (notice(Tone::Warn, sentence(text))) } }
    };
    card("warnings", "Warnings when the job began", "", body)
}
