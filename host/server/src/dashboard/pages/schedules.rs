//! The list of schedules, and the page of one.
use super::{
    calendar,
    task_table::{last_result_link, short_line, task_table},
};
use crate::{
    dashboard::{
        fields::{path, query_string},
        page::{Page, PageContext},
        widgets::{
            Action, Badge, Tone, card, cluster_link, empty, labels, notice, paginate, relative,
            sentence, table, time,
        },
    },
    json::Event,
    problem::Problem,
    store::TaskFilter,
};
use maud::{Markup, html};
use quorate_fleet::{Fleet, Schedule, TaskResult};
use quorate_views::counted;

const ROWS_PER_PAGE: usize = 25;

/// The number of a schedule's past jobs and slots on its page.
const RECENT: usize = 10;

fn has_alarm(fleet: &Fleet, schedule: &Schedule) -> bool {
    fleet.parts_of(&schedule.name).iter().any(|part| part.alarm().is_some())
}

fn badge(fleet: &Fleet, schedule: &Schedule) -> Badge {
    match (schedule.is_overdue, schedule.spec.paused) {
        (false, false) if has_alarm(fleet, schedule) => Badge(Tone::Warn, "needs a decision"),
        (true, true) => Badge(Tone::Warn, "overdue, paused"),
        (true, false) => Badge(Tone::Warn, "overdue"),
        (false, true) => Badge(Tone::Pause, "paused"),
        (false, false) => Badge(Tone::Ok, "active"),
    }
}

fn next_run(schedule: &Schedule) -> Option<u64> {
    schedule.next_run().filter(|_| !schedule.spec.paused && !schedule.is_held())
}

/// Renders a schedule's cluster, or its labels.
pub(super) fn clusters_of(schedule: &Schedule) -> Markup {
    schedule.spec.labels().map_or_else(|| cluster_link(&schedule.spec.cluster), |all| labels(&all))
}

/// Says why a member of a schedule by label does not run as it was saved; nothing if it does.
pub(super) fn alarm_notice(context: &PageContext, schedule: &Schedule) -> Markup {
    let Some((member, text)) = schedule.member.as_ref().zip(schedule.alarm()) else {
        return html! {};
    };
    let (line, target) = (schedule.command_line(), path(&["schedules", &schedule.name, "consent"]));
    let consent = Action::new(format!("consent-{}", member.of), "Consent", target)
        .confirmed(format!("`{line}` will run on {} at each due time.", schedule.spec.cluster));
    let may_consent = member.awaits_consent() && context.may_run(&schedule.spec.request.command);
    notice(Tone::Warn, html! { p { (sentence(&text)) } @if may_consent { .buttons { (consent) } } })
}

/// Renders the members of a schedule by label, worst first.
fn members(context: &PageContext, name: &str, now: u64) -> Markup {
    let fleet = context.state.fleet();
    let mut all = Vec::from_iter(fleet.members_of(name));
    all.sort_by_cached_key(|own| {
        let is_done = own.last_task.as_ref().is_none_or(|last| last.1 == TaskResult::Done);
        (own.alarm().is_none(), !own.is_overdue, is_done)
    });
    let (shown, pager) = paginate(&all, ROWS_PER_PAGE, &context.query);
    let body = match shown {
        [] => empty("No cluster has these labels", "A cluster that gets them appears here."),
        _ => html! { (schedule_table(&fleet, shown, now)) (pager) },
    };
    card("members", "Clusters", html! { span.muted { (counted(all.len(), "cluster")) } }, body)
}

/// Renders the times of a schedule in words, with its cron line and its zone below.
fn times(schedule: &Schedule) -> Markup {
    let (cron, zone) = (&schedule.spec.cron, &schedule.spec.zone);
    html! {
        @match schedule.timing().and_then(|timing| timing.description()) {
            Some(words) => { (words) " " small { span.mono { (cron) } " " (zone) } },
            None => { (cron.trim_start_matches('@')) " " small { (zone) } },
        }
    }
}

pub(super) fn schedule_table(fleet: &Fleet, schedules: &[&Schedule], now: u64) -> Markup {
    let rows = html! {
        @for schedule in schedules {
            tr id={ "schedule-" (schedule.name) } {
                td { (badge(fleet, schedule)) }
                td.wide {
                    a.title href=(path(&["schedules", &schedule.name])) { (schedule.name) }
                    small { (short_line(&schedule.command_line())) }
                }
                td {
                    (clusters_of(schedule))
                    @if schedule.is_by_label() {
                        small { (counted(fleet.members_of(&schedule.name).count(), "cluster")) }
                    }
                }
                td.when {
                    (times(schedule))
                    @if schedule.cron_warning().is_some() { small { "differs from a crontab" } }
                }
                td data-label="next" {
                    @if let Some(at) = next_run(schedule) { (relative(at, now)) }
                }
                td { (last_result_link(schedule)) }
                td data-label="last success" {
                    @match schedule.last_success {
                        Some(at) => (relative(at, now)), None => "never"
                    }
                }
            }
        }
    };
    table(&["State", "Schedule", "Cluster", "When", "Next run", "Last job", "Last success"], rows)
}

pub(super) fn render_list(context: &PageContext) -> Page {
    let (query, now) = (&context.query, context.state.now());
    let fleet = context.state.fleet();
    let (word, cluster) = (query.text("q").trim().to_lowercase(), query.trimmed("cluster"));
    let matches = |it: &&Schedule| {
        let texts = [&it.name, &it.spec.cluster, &it.spec.request.command];
        texts.iter().any(|text| text.to_lowercase().contains(&word))
    };
    let listed = fleet.listed_schedules(&context.rights, cluster).into_iter().filter(matches);
    let mut found = Vec::from_iter(listed.map(|schedule| fleet.with_state_of_members(schedule)));
    found.sort_by_cached_key(|own| (!own.is_overdue, !has_alarm(&fleet, own), own.spec.paused));
    let overdue = found.iter().filter(|schedule| schedule.is_overdue).count();
    let (shown, pager) = paginate(&found, ROWS_PER_PAGE, query);
    let shown = Vec::from_iter(shown);
    let table = schedule_table(&fleet, &shown, now);
    // The calendar is slow, and changes must not wait for it.
    drop(fleet);
    let body = html! {
        .heading {
            h1 { "Schedules" @if let Some(name) = cluster { " of " (name) } }
            form.filters #filters role="search" {
                input #search type="search" name="q" value=(query.text("q"))
                    placeholder="Name, cluster or command" aria-label="Search the schedules";
                input type="hidden" name="cluster" value=(query.text("cluster"));
                button.without-script { "Filter" }
                @if context.is_operator() {
                    @let fields = [("schedule", "new"), ("cluster", query.text("cluster"))];
                    a.button.primary #new-schedule href={ "/run" (query_string(fields)) } {
                        "New schedule"
                    }
                }
            }
        }
        #notices {
            @if overdue > 0 {
                (notice(Tone::Warn, html! {
                    b { (counted(overdue, "schedule")) " overdue: " }
                    "no job has succeeded within the deadline."
                }))
            }
        }
        section.card #schedules aria-label="Schedules" {
            @if !shown.is_empty() { (table) (pager) }
            @else if word.is_empty() {
                (empty("No schedules yet", "An operator adds one with “New schedule”."))
            } @else { (empty("No schedule matches", "Change the search.")) }
        }
        @if !shown.is_empty() { (calendar::render(&shown, query, now)) }
    };
    Page::live("Schedules", "/schedules", body)
}

fn actions(schedule: &Schedule) -> Markup {
    let (name, spec) = (&schedule.name, &schedule.spec);
    let action = |id, label, verb| Action::new(id, label, path(&["schedules", name, verb]));
    let line = schedule.command_line();
    html! {
        @let question = format!("`{line}` will run on {}.", spec.cluster);
        (action("run", "Run now", "run").confirmed(question))
        @if schedule.member.is_none() {
            @if spec.paused { (action("next", "Resume", "resume").primary()) }
            @else { (action("next", "Pause", "pause")) }
            a.button #edit href=(path(&["schedules", name, "edit"])) { "Edit" }
            (action("remove", "Remove", "remove").confirmed("Its past and queued jobs stay."))
        }
    }
}

pub(super) async fn render_one(context: &PageContext, name: &str) -> Result<Page, Problem> {
    let (state, now) = (&context.state, context.state.now());
    let (badge, parent, schedule) = {
        let fleet = state.fleet();
        let schedule = fleet.with_state_of_members(fleet.schedule_for(&context.rights, name)?);
        let parent = schedule.member.as_ref().map(|member| member.of.clone());
        let parent = parent.filter(|name| fleet.schedule_for(&context.rights, name).is_ok());
        (badge(&fleet, &schedule), parent, schedule)
    };
    let context = &context.on(&schedule.spec.cluster);
    let spec = &schedule.spec;
    // An earlier schedule of this name may have had another cluster.
    let clusters = Some(vec![spec.cluster.clone()]);
    let filter = TaskFilter { schedule: Some(name.into()), clusters, ..TaskFilter::default() };
    let jobs = match &state.reader.tasks(filter, RECENT).await?[..] {
        [] => empty("No jobs yet", "They appear here from the first run on."),
        tasks => task_table(context, tasks, false).await?,
    };
    let slots = state.reader.slots(name.into(), None, RECENT).await?;
    let mut slots = slots.iter().map(|entry| entry.parse()).collect::<Result<Vec<_>, _>>()?;
    slots.retain(|slot| slot.record.cluster() == Some(&spec.cluster));
    let fact = |title: &str, value: Option<Markup>| {
        html! { div { dt { (title) } dd { (value.unwrap_or_else(|| html! { "none" })) } } }
    };
    let body = html! {
        .heading {
            div {
                p.crumbs {
                    a href="/schedules" { "Schedules" } " /"
                    @if let Some(parent) = &parent {
                        " " a href=(path(&["schedules", parent])) { (parent) } " /"
                    }
                }
                .title { h1 { (name) } (badge) }
                p.muted {
                    code.line { (schedule.command_line()) } " on " (clusters_of(&schedule))
                    ", saved by " (schedule.by)
                }
            }
            .buttons #actions tabindex="-1" {
                @if context.may_run(&spec.request.command) { (actions(&schedule)) }
            }
        }
        #notices {
            (alarm_notice(context, &schedule))
            @if let Some(warning) = schedule.cron_warning() {
                (notice(Tone::Warn, html! { b { "Check the cron line: " } (warning) "." }))
            }
        }
        dl.facts.card.body #facts {
            (fact("When", Some(times(&schedule))))
            (fact("Next run", next_run(&schedule).map(time)))
            (fact("Last success", schedule.last_success.map(time)))
            (fact("Overdue from", schedule.deadline_at().map(time)))
            (fact("Jitter", spec.jitter.as_ref().map(|jitter| html! { (jitter) })))
        }
        @if schedule.is_by_label() { (members(context, name, now)) }
        @else { (card("jobs", "Latest jobs", "", jobs)) }
        @if !slots.is_empty() {
            (card("slots", "Latest due times", "", html! {
                ul.rows {
                    @for slot in &slots {
                        li { (time(slot.at)) div { (Event::new(&slot.record).text) } }
                    }
                }
            }))
        }
        (calendar::render(&[&schedule], &context.query, now))
    };
    Ok(Page::live(format!("Schedule {name}"), "/schedules", body))
}
