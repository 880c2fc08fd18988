//! The form that changes a schedule's times and its request.
use super::{
    run::{allowed_command, runnable_command},
    schedules::clusters_of,
};
use crate::{
    dashboard::{
        command_form::{edit_request, read_consent, render_fields, shown_values},
        fields::{Fields, path},
        page::{Page, PageContext},
        widgets::Input,
    },
    problem::Problem,
};
use hyper::StatusCode;
use maud::{Markup, html};
use quorate_contract::Manifest;
use quorate_fleet::{Cluster, Overlap, Refusal, Schedule, ScheduleSpec};
use quorate_spec::{ClusterSpec, is_production};
use serde_json::json;

fn time_fields(spec: &ScheduleSpec) -> Markup {
    let json = json!(spec);
    let input = |name: &'static str, label: &'static str, help: &'static str| Input {
        name,
        label,
        help,
        value: json[name].as_str().unwrap_or_default(),
        is_required: matches!(name, "cron" | "zone"),
        ..Input::default()
    };
    let is_set = spec.jitter.is_some() || spec.grace.is_some() || spec.overlap == Overlap::Skip;
    let overlaps = [("queue", "Queue one more job"), ("skip", "Skip this run")];
    html! {
        (input("cron", "When", "Five cron fields such as `0 2 * * SUN`, or `@every 6h`").text())
        (input("zone", "Time zone", "Such as `Europe/Berlin`").text())
        (input("deadline", "Overdue after", "The time without a success, such as `8d`").text())
        details open[is_set] {
            summary { "Delayed runs" }
            (input("jitter", "Jitter", "The longest random delay of a run, such as `10m`").text())
            (input("grace", "Catch up a missed run within", "`1h` by default").text())
            (input("overlap", "If the last job has not ended", "").select(&overlaps))
        }
    }
}

/// Returns the cluster and the command of the form. A cluster without saved values stands for all
/// clusters of a schedule by label.
async fn subject(
    context: &PageContext,
    schedule: &Schedule,
) -> Result<(Cluster, Manifest), Problem> {
    schedule.check_is_no_member()?;
    let ScheduleSpec { cluster: name, request, .. } = &schedule.spec;
    let Some(labels) = schedule.spec.labels() else {
        return runnable_command(context, name, &request.command).await;
    };
    let spec = ClusterSpec { labels, ..ClusterSpec::default() };
    let cluster = Cluster { name: name.clone(), spec, ..Cluster::default() };
    Ok((cluster, allowed_command(context, &request.command).await?))
}

pub(super) async fn render(context: &PageContext, name: &str) -> Result<Page, Problem> {
    let schedule = { context.state.fleet().schedule_for(&context.rights, name).cloned() }?;
    let (spec, own) = (&schedule.spec, path(&["schedules", name]));
    let context = &context.on(&spec.cluster);
    let (cluster, mut command) = subject(context, &schedule).await?;
    for argument in &mut command.arguments {
        argument.default = argument.scheduled_default.take().or(argument.default.take());
    }
    let consent = Input {
        name: "confirm",
        label: &format!("Type {} to confirm", cluster.name),
        flag: "--confirm",
        help: "Only needed if you change the options of the command",
        ..Input::default()
    };
    let values = shown_values(&command, &spec.request);
    let body = html! {
        .heading {
            div {
                p.crumbs { a href="/schedules" { "Schedules" } " / " a href=(own) { (name) } " /" }
                h1 { "Edit " (name) }
                p.muted {
                    code.line { (schedule.command_line()) } " on " (clusters_of(&schedule))
                }
            }
        }
        .columns {
            form.card.body #command-form method="post" action={ (own) "/edit" } data-quick
                autocomplete="off" {
                (context.form_token_field())
                input type="hidden" name="version" value=(schedule.version);
                (time_fields(spec))
                h2 { "Options of " (command.name) }
                (render_fields((&cluster, &command), &context.rights, &values))
                @if cluster.spec.is_protected() || is_production(&cluster.spec.labels) {
                    (consent.text())
                }
                p.muted { "Queued jobs and settings without a field do not change." }
                .buttons.sticky {
                    button.primary { "Save the schedule" }
                    a.button href=(own) { "Cancel" }
                }
            }
        }
    };
    Ok(Page::fixed(format!("Edit schedule {name}"), "/schedules", body))
}

/// Returns the definition of `schedule` with the changes of a sent form.
///
/// # Errors
/// A field is invalid, or the form shows another version of the schedule.
pub(in crate::dashboard) async fn read_form(
    context: &PageContext,
    schedule: &Schedule,
    form: &Fields,
) -> Result<ScheduleSpec, Problem> {
    let old = &schedule.spec;
    let context = &context.on(&old.cluster);
    let (cluster, command) = subject(context, schedule).await?;
    if form.number("version") != Some(schedule.version) {
        let text = format!("{} has changed this schedule since you opened it", schedule.by);
        let hint = "nothing was saved; reload the page, and make your change again";
        return Err(Problem::new(StatusCode::PRECONDITION_FAILED, "changed", text, hint));
    }
    let mut request = edit_request(&command, &old.request, form)?;
    if request != old.request {
        // The earlier consent was for another request.
        request.confirm = Vec::from_iter(read_consent(&cluster, form)?);
    }
    let period = |name: &str| form.trimmed(name).map(String::from);
    let overlap = serde_json::from_value(json!(form.text("overlap")));
    // Any new text would make an interval count from now.
    let cron = form.text("cron").trim();
    Ok(ScheduleSpec {
        request,
        cron: if cron == old.cron.trim() { old.cron.clone() } else { cron.into() },
        zone: form.text("zone").trim().into(),
        deadline: period("deadline"),
        jitter: period("jitter"),
        grace: period("grace"),
        overlap: overlap.map_err(|why| Refusal::invalid("overlap", why))?,
        ..old.clone()
    })
}
