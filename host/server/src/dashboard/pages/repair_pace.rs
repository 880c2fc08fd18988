//! The work of a running repair, and the buttons that set its intensity.
use crate::{
    dashboard::{
        fields::{path, query_string},
        page::PageContext,
        widgets::{card, error_notice, job_link, sentence, whole_seconds},
    },
    problem::Problem,
    requests::readings,
};
use maud::{Markup, html};
use quorate_contract::FieldContent;
use quorate_fleet::{Phase, Task};
use quorate_journal::JobView;
use quorate_schedule::NodePhase;
use quorate_views::{JobOverview, counted};
use std::collections::BTreeMap;

const INTENSITIES: [&str; 6] = ["0.1", "0.25", "0.5", "0.75", "0.9", "1"];

const MAX_ACTIVITIES: usize = 8;

/// Renders nothing unless the task runs, and its command has an intensity that can change.
pub(super) async fn render(context: &PageContext, task: &Task) -> Markup {
    if task.phase != Phase::Running {
        return html! {};
    }
    read(context, task).await.unwrap_or_else(|problem| error_notice(&problem.error))
}

async fn read(context: &PageContext, task: &Task) -> Result<Markup, Problem> {
    let (state, name) = (&context.state, &task.request.command);
    let commands = readings::commands(state).await?;
    let argument = commands.iter().find(|command| command.name == *name).and_then(|command| {
        let name = command.help.argument_for(FieldContent::Intensity)?;
        command.arguments.iter().find(|argument| argument.name == name && argument.tunable)
    });
    let Some(argument) = argument.map(|argument| argument.name.clone()) else {
        return Ok(html! {});
    };
    let rights = context.rights.on(state.fleet().cluster_for(&context.rights, &task.cluster)?);
    let (may_set, now) = (rights.check_command(name).is_ok(), state.now());
    let rendered = context.jobs.read(state, &task.id, move |job| {
        html! { @if let Some(job) = job { (pace(&job.timeline.view, &argument, may_set, now)) } }
    });
    rendered.await
}

fn pace(view: &JobView, argument: &str, may_set: bool, now: u64) -> Markup {
    let (id, overview) = (&view.definition.job.0, JobOverview::new(view, &BTreeMap::new(), now));
    let value =
        view.job.tunables().get(argument).or(view.definition.command.arguments.get(argument));
    let current = value.map(|value| value.as_str().map_or_else(|| value.to_string(), String::from));
    let target = |value: &str| {
        let setting = format!("{argument}={value}");
        path(&["jobs", id, "set"]) + &query_string([("argument", setting.as_str())])
    };
    let body = html! {
        .body {
            .summary role="group" aria-label="Intensity" {
                b { "Intensity " (current.as_deref().unwrap_or("not set")) }
                .segments {
                    @for value in INTENSITIES.into_iter().filter(|_| may_set) {
                        @let is_current = current.as_deref() == Some(value);
                        button.primary[is_current] form="act" formaction=(target(value)) { (value) }
                    }
                }
                span.muted {
                    "Nodes take turns. At 0.5, they rest as long as they repair. "
                    "At 1, they never rest."
                }
            }
            (activities(view))
        }
    };
    let aside = html! {
        p.muted {
            @if let Some(ms) = overview.time_left_ms { "about " (whole_seconds(ms)) " left · " }
            (job_link(id))
        }
    };
    card(&format!("pace-{id}"), "Pace", aside, body)
}

/// Groups the running nodes by what they do. Most wait for their turn, so small groups come first.
fn activities(view: &JobView) -> Markup {
    let mut groups = BTreeMap::<&str, Vec<&str>>::new();
    for node in view.job.in_phase(NodePhase::Running) {
        // Percentages would split the waiting nodes into so many groups that they hide the work.
        let text = view.progress_texts.get(&node).map_or("", String::as_str);
        groups.entry(text).or_default().push(&view.key(node).0);
    }
    let mut groups = Vec::from_iter(groups.into_iter().filter(|(text, _)| !text.is_empty()));
    groups.sort_by_key(|(_, nodes)| nodes.len());
    let others: usize = groups.iter().skip(MAX_ACTIVITIES).map(|(_, nodes)| nodes.len()).sum();
    html! {
        ul {
            @for (text, nodes) in groups.iter().take(MAX_ACTIVITIES) {
                li {
                    span.mono { (nodes[0]) }
                    @if nodes.len() > 1 { " and " (nodes.len() - 1) " more" }
                    ": " (sentence(text))
                }
            }
            @if others > 0 { li.muted { "and " (counted(others, "other node")) } }
        }
    }
}
