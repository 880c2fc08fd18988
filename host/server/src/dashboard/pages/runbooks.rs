//! The list of runbooks, and the page of one: a grid of clusters by steps.
use super::task_table::short_line;
use crate::{
    dashboard::{
        fields::{path, query_string},
        page::{Page, PageContext},
        widgets::{
            Action, Badge, Tone, card, cluster_link, empty, legend, notice, paginate, relative,
            sentence, table, table_with_head, with_whole_flags,
        },
    },
    json::{read_runbook, read_runbooks},
    problem::Problem,
};
use maud::{Markup, html};
use quorate_rest::{Runbook, RunbookCluster, RunbookStep};
use quorate_views::counted;

const SECTION: &str = "/runbooks";
const CLUSTERS_PER_PAGE: usize = 50;

/// The number of holding steps that get a notice with buttons.
const MAX_NOTICES: usize = 5;

fn runbook_badge(runbook: &Runbook) -> Badge {
    match runbook.state.as_str() {
        "running" => Badge(Tone::Busy, "running"),
        "held" => Badge(Tone::Warn, "held"),
        "cancelled" => Badge(Tone::Skip, "cancelled"),
        _ => Badge(Tone::Ok, "done"),
    }
}

fn step_badge(step: &RunbookStep) -> Badge {
    match step.state.as_str() {
        _ if step.approval.is_some() => Badge(Tone::Warn, "needs approval"),
        "passed" => Badge(Tone::Ok, "passed"),
        "skipped" => Badge(Tone::Skip, "skipped"),
        "cancelled" => Badge(Tone::Skip, "cancelled"),
        "running" => Badge(Tone::Busy, "running"),
        "parked" => Badge(Tone::Pause, "parked"),
        "interrupted" => Badge(Tone::Warn, "interrupted"),
        "stopped" => Badge(Tone::Pause, "stopped"),
        "failed" => Badge(Tone::Bad, "failed"),
        "done" if step.is_open => Badge(Tone::Warn, "not passed"),
        "done" => Badge(Tone::Ok, "done"),
        _ => Badge(Tone::Idle, "waiting"),
    }
}

fn created(runbook: &Runbook, now: u64) -> Markup {
    relative(runbook.created.to_ms().unwrap_or_default(), now)
}

pub(super) async fn render_list(context: &PageContext) -> Result<Page, Problem> {
    let runbooks = read_runbooks(&context.state, &context.rights).await?;
    let rows = html! {
        @for runbook in &runbooks {
            tr id={ "runbook-" (runbook.id) } {
                td { (runbook_badge(runbook)) }
                td.wide {
                    a.title href=(path(&["runbooks", &runbook.id])) { (runbook.name) }
                    small { span.mono { (runbook.id) } " by " (runbook.by) }
                }
                td { (legend(runbook.steps().map(|(_, _, step)| step_badge(step)))) }
                td { (created(runbook, context.state.now())) }
            }
        }
    };
    let advice = "Start one with `quorate runbook start FILE -c CLUSTER`.";
    let body = html! {
        .heading {
            div { h1 { "Runbooks" } p.muted { "A runbook runs a file of commands on many clusters." } }
        }
        section.card #runbooks aria-label="Runbooks" {
            @if runbooks.is_empty() { (empty("No runbooks yet", advice)) }
            @else { (table(&["State", "Runbook", "Steps", "Started"], rows)) }
        }
    };
    Ok(Page::live("Runbooks", SECTION, body))
}

fn skip_action<'a>(runbook: &Runbook, label: &'a str, name: &str, question: String) -> Action<'a> {
    let target = path(&["runbooks", &runbook.id, "continue"]) + &query_string([("skip", name)]);
    Action::new(format!("skip-{name}"), label, target).confirmed(question)
}

/// Says what holds the runbook, with the ways to go on.
fn hold_notice(
    context: &PageContext,
    runbook: &Runbook,
    (cluster, index, step): (&RunbookCluster, usize, &RunbookStep),
) -> Markup {
    let (job, name, number) = (path(&["jobs", &step.job]), &cluster.name, index + 1);
    let line = runbook.lines.get(index).map_or("", String::as_str);
    let again = format!("Step {number} continues on {name}: `{line}`. The later steps follow.");
    let accept = format!(
        "Step {number} stays as it is on {name}, even if it is half done. The later steps and the \
         scheduled repairs then begin, so the cluster must be sound."
    );
    let leave = format!("No further step runs on {name}. The other clusters go on.");
    let content = html! {
        p {
            b { "Held by " (name) ". " } "Step " (number) " " (sentence(&step.hold_text())) ": "
            code.line { (with_whole_flags(&short_line(line))) }
        }
        .buttons {
            @if context.is_operator() && step.goes_on_with_runbook() {
                @let target = path(&["jobs", &step.job, "continue"]);
                (Action::new(format!("continue-{}", step.job), "Continue", target)
                    .confirmed(again).primary())
            }
            a.button href=(job) { "Open the job" }
            @if context.is_operator() {
                (skip_action(runbook, "Skip the step", &step.job, accept))
                (skip_action(runbook, "Skip the cluster", name, leave))
            }
        }
    };
    notice(step_badge(step).0, content)
}

fn approval_notice(runbook: &Runbook) -> Markup {
    let waiting = Vec::from_iter(runbook.steps().filter(|(_, _, step)| step.approval.is_some()));
    if waiting.is_empty() {
        return html! {};
    }
    let text = format!(
        "A second operator must approve {}. Open each, or run `quorate queue approve {}`.",
        counted(waiting.len(), "step"),
        runbook.id
    );
    notice(Tone::Warn, sentence(&text))
}

fn grid(runbook: &Runbook, clusters: &[RunbookCluster]) -> Markup {
    let head = html! {
        th scope="col" { "Cluster" } th scope="col" { "Group" }
        @for (number, line) in (1..).zip(&runbook.lines) {
            th scope="col" title=(line) { (number) " " (line.split(' ').next().unwrap_or_default()) }
        }
    };
    let rows = html! {
        @for cluster in clusters {
            @let current = cluster.current_step().filter(|(_, step)| !step.holds());
            tr id={ "cluster-" (cluster.name) } {
                td.wide {
                    (cluster_link(&cluster.name))
                    @if let Some(reason) = current.and_then(|(_, step)| step.reason.as_ref()) {
                        small { (sentence(&reason.text)) }
                    }
                }
                td data-label="group" { (cluster.group) }
                @for (number, step) in (1..).zip(&cluster.steps) {
                    td data-label=(number) { a href=(path(&["jobs", &step.job])) { (step_badge(step)) } }
                }
            }
        }
    };
    table_with_head(head, rows)
}

pub(super) async fn render_one(context: &PageContext, id: &str) -> Result<Page, Problem> {
    let runbook = read_runbook(&context.state, &context.rights, id).await?;
    let holding = Vec::from_iter(runbook.steps().filter(|(_, _, step)| step.holds()));
    let (shown, pager) = paginate(&runbook.clusters, CLUSTERS_PER_PAGE, &context.query);
    let cancel = Action::new("cancel", "Cancel the runbook", path(&["runbooks", id, "cancel"]))
        .confirmed(
            "The steps that have not begun never will. Running ones go on. Nothing is undone.",
        );
    let lines = html! {
        ol.body { @for line in &runbook.lines { li { code.line { (with_whole_flags(line)) } } } }
    };
    let states = legend(runbook.steps().map(|(_, _, step)| step_badge(step)));
    let body = html! {
        .heading {
            div {
                p.crumbs { a href=(SECTION) { "Runbooks" } " / " span.mono { (runbook.id) } }
                .title {
                    h1 { (runbook.name) }
                    span #state role="status" { (runbook_badge(&runbook)) }
                }
                p.muted {
                    "Started by " (runbook.by) " " (created(&runbook, context.state.now())) ", for "
                    (counted(runbook.parallel as usize, "cluster")) " at a time."
                    @if let Some(reason) = &runbook.request_reason { " Reason: " (reason) }
                }
            }
            .buttons #actions tabindex="-1" {
                @if context.is_operator() && runbook.steps().any(|(_, _, step)| step.is_open) {
                    (cancel)
                }
            }
        }
        #notices {
            @for held in holding.iter().take(MAX_NOTICES) { (hold_notice(context, &runbook, *held)) }
            @if holding.len() > MAX_NOTICES {
                @let more = counted(holding.len() - MAX_NOTICES, "more step");
                (notice(Tone::Warn, html! { "It is also held by " (more) "." }))
            }
            @for (cluster, _, step) in runbook.steps() {
                @if let Some(text) = step.queue_warning(&cluster.name) {
                    (notice(Tone::Bad, sentence(&text)))
                }
            }
            (approval_notice(&runbook))
        }
        (card("grid", "Clusters", states, html! { (grid(&runbook, shown)) (pager) }))
        (card("lines", "Steps", "", lines))
    };
    Ok(Page::live(format!("{}: {}", runbook.state, runbook.name), SECTION, body))
}
