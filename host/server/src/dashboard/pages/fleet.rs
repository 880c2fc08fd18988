//! The first page: all clusters, worst first.
use super::{
    cluster_coverage::ages,
    task_table::{job_summaries, task_table},
};
use crate::{
    dashboard::{
        cluster_status::{ClusterStatus, Condition, latency_text},
        fields::{Fields, path},
        page::{Page, PageContext},
        widgets::{
            Badge, Tone, bar, card, cluster_link, empty, labels, legend, notice, paginate,
            progress_bar, table,
        },
    },
    problem::Problem,
    state::State,
    store::TaskFilter,
};
use maud::{Markup, html};
use quorate_fleet::{Cluster, Phase, Task};
use quorate_ports::JobId;
use quorate_spec::is_production;
use quorate_views::{JobSummary, counted};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

const ROWS_PER_PAGE: usize = 50;

/// The number of jobs below the clusters.
const LATEST_JOBS: usize = 5;

/// The number of clusters from which a grid shows all of them above the table.
const MIN_CLUSTERS_FOR_GRID: usize = 13;

/// The limits of the lists that filter by label. The search finds any label.
const MAX_LABEL_KEYS: usize = 5;
const MAX_LABEL_VALUES: usize = 100;

/// Each tile's value of `show`, its text and its tone.
const GROUPS: [(&str, &str, Tone); 4] = [
    ("failing", "failing", Tone::Bad),
    ("warning", "with a warning", Tone::Warn),
    ("working", "running a job", Tone::Busy),
    ("healthy", "healthy", Tone::Ok),
];

fn is_in_group(status: &ClusterStatus<'_>, tone: Tone) -> bool {
    match tone {
        Tone::Busy => status.tasks.iter().any(|task| task.phase == Phase::Running),
        Tone::Ok if status.condition.badge().0 == Tone::Pause => true,
        _ => status.condition.badge().0 == tone,
    }
}

/// Returns `true` if the cluster has the chosen labels, and each word of the search is part of its
/// name, a label or an address.
fn matches(cluster: &Cluster, query: &Fields) -> bool {
    let own = &cluster.spec.labels;
    let has_label = |pair: &str| {
        pair.split_once('=').is_some_and(|(key, value)| own.get(key).is_some_and(|it| it == value))
    };
    let has_word = |word: &str| {
        let names = [&cluster.name].into_iter().chain(&cluster.cassandra_name);
        let names = names.chain(cluster.nodes.iter().map(|node| &node.address)).cloned();
        let mut texts = names.chain(own.iter().map(|(key, value)| format!("{key}={value}")));
        texts.any(|text| text.to_lowercase().contains(word))
    };
    query.all("label").all(has_label)
        && query.text("q").to_lowercase().split_whitespace().all(has_word)
}

pub(super) async fn render(context: &PageContext) -> Result<Page, Problem> {
    let (state, query) = (&context.state, &context.query);
    let is_running = |task: &&Task| task.phase == Phase::Running;
    let running = Vec::from_iter(state.fleet().tasks.values().filter(is_running).cloned());
    let jobs = job_summaries(state, running.iter()).await?;
    let latest_jobs = latest_jobs(context).await?;
    let fleet = state.fleet();
    let visible = Vec::from_iter(fleet.clusters.values().filter(|it| context.rights.may_see(it)));
    let found = visible.iter().copied().filter(|cluster| matches(cluster, query));
    let mut found = ClusterStatus::of_all(state, &fleet, found);
    let (tiles, failing) =
        (tiles(&found, query), found.iter().filter(|it| is_in_group(it, Tone::Bad)).count());
    if let Some((.., tone)) = GROUPS.iter().find(|group| group.0 == query.text("show")) {
        found.retain(|status| is_in_group(status, *tone));
    }
    found.sort_by_cached_key(|it| {
        (it.condition, Reverse(it.unavailable_count()), !is_production(&it.cluster.spec.labels))
    });
    let (shown, pager) = paginate(&found, ROWS_PER_PAGE, query);
    let nodes: usize = visible.iter().map(|cluster| cluster.nodes.len()).sum();
    let body = html! {
        .heading {
            div {
                h1 { "Fleet" }
                p.muted { (counted(visible.len(), "cluster")) ", " (counted(nodes, "node")) }
            }
            @if !visible.is_empty() { (filters(&visible, query)) }
            (super::lifecycle::creation_link(context, &fleet))
        }
        @if fleet.pools.keys().any(|pool| fleet.is_blind(pool)) {
            (notice(Tone::Bad, "Most clusters do not answer. Check the server's own network."))
        }
        (super::findings::findings_notice(context, &fleet, None))
        @if visible.is_empty() {
            .card {
                (empty("No clusters yet", "An admin adds one with `quorate cluster add NAME \
                    --seed-host HOST --server URL`. A token with labels sees only their clusters."))
            }
        } @else {
            (tiles)
            @if found.len() >= MIN_CLUSTERS_FOR_GRID { (grid(&found)) }
            section.card #clusters aria-label="Clusters" {
                @if found.is_empty() {
                    (empty("No cluster matches", "Change the search or the filters."))
                } @else {
                    (table(
                        &["State", "Cluster", "Available", "More may fail", "Slowest", "Version",
                            "Repair and backup", "Activity"],
                        html! { @for status in shown { (row(state, status, &jobs)) } },
                    ))
                    (pager)
                }
            }
            (latest_jobs)
        }
    };
    let title = if failing > 0 { format!("Fleet: {failing} failing") } else { "Fleet".into() };
    Ok(Page::live(title, "/", body))
}

/// Renders the newest jobs of the whole fleet; nothing while the page is filtered.
async fn latest_jobs(context: &PageContext) -> Result<Markup, Problem> {
    if ["q", "label", "show"].iter().any(|name| context.query.all(name).next().is_some()) {
        return Ok(html! {});
    }
    let clusters = context.state.fleet().scope_of(&context.rights);
    let filter = TaskFilter { clusters, ..TaskFilter::default() };
    let tasks = context.state.reader.tasks(filter, LATEST_JOBS).await?;
    let (link, table) =
        (html! { a href="/jobs" { "All jobs" } }, task_table(context, &tasks, true).await?);
    Ok(html! { @if !tasks.is_empty() { (card("jobs", "Latest jobs", link, table)) } })
}

fn filters(clusters: &[&Cluster], query: &Fields) -> Markup {
    let mut values: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (key, value) in clusters.iter().flat_map(|cluster| &cluster.spec.labels) {
        values.entry(key).or_default().insert(value);
    }
    let lists = values.iter().filter(|(_, values)| values.len() <= MAX_LABEL_VALUES);
    html! {
        form.filters #filters role="search" {
            input #search type="search" name="q" value=(query.text("q")) autocomplete="off"
                placeholder="Name, label or address" aria-label="Search the clusters";
            @for (key, values) in lists.take(MAX_LABEL_KEYS) {
                select id={ "label-" (key) } name="label" aria-label={ "Label " (key) } {
                    option value="" { (key) ": any" }
                    @for value in values {
                        @let pair = format!("{key}={value}");
                        option selected[query.all("label").any(|it| it == pair)] { (pair) }
                    }
                }
            }
            input type="hidden" name="show" value=(query.text("show"));
            button.without-script { "Filter" }
        }
    }
}

fn tiles(found: &[ClusterStatus<'_>], query: &Fields) -> Markup {
    html! {
        .tiles #groups {
            @for (key, text, tone) in GROUPS {
                @let count = found.iter().filter(|status| is_in_group(status, tone)).count();
                @let is_chosen = query.text("show") == key;
                a.tile.(tone).none[count == 0] aria-current=[is_chosen.then_some("true")]
                    href=(query.link_with(&[("show", if is_chosen { "" } else { key }),
                        ("page", "")])) {
                    b { (count) } span.mark { (text) }
                }
            }
        }
    }
}

fn grid(found: &[ClusterStatus<'_>]) -> Markup {
    let cells = html! {
        .cells.body data-grid {
            @for status in found {
                @let (name, Badge(tone, word)) = (&status.cluster.name, status.condition.badge());
                a.(tone) id={ "g-" (name) } href=(path(&["clusters", name]))
                    title={ (name) ": " (word) } {}
            }
        }
    };
    card("grid", "All clusters", legend(found.iter().map(|it| it.condition.badge())), cells)
}

fn row(state: &State, status: &ClusterStatus<'_>, jobs: &BTreeMap<JobId, JobSummary>) -> Markup {
    let (cluster, up, all) = (status.cluster, status.available_count(), status.nodes.len());
    let is_expected = status.condition > Condition::NodeDown;
    let missing = (if is_expected { Tone::Busy } else { Tone::Bad }, status.unavailable_count());
    let versions = Vec::from_iter(status.versions().into_keys()).join(", ");
    html! {
        tr id={ "cluster-" (cluster.name) } {
            td { (status.condition.badge()) }
            td.wide { b { (cluster_link(&cluster.name)) } " " (labels(&cluster.spec.labels)) }
            td.progress { (bar(&[(Tone::Ok, up), missing], all)) (up) "/" (all) }
            td data-label="more may fail" {
                @match status.failures_tolerated() {
                    Some(0) => span.mark.warn { "none" },
                    Some(count) => (count),
                    None if status.tolerance.is_some() => span.muted { "no limit" },
                    None => span.muted { "unknown" },
                }
            }
            td data-label="slowest" {
                @if let Some(latency) = status.latencies().pop() { (latency_text(latency)) }
            }
            td { (versions) }
            td.ages {
                @match state.live.coverage(&cluster.name) {
                    Some(coverage) => (ages(cluster, &coverage, state.now())),
                    None => span.muted { "unknown" },
                }
            }
            td.activity { (activity(status, jobs)) }
        }
    }
}

fn activity(status: &ClusterStatus<'_>, jobs: &BTreeMap<JobId, JobSummary>) -> Markup {
    let (waiting, others): (Vec<&Task>, Vec<&Task>) =
        status.tasks.iter().partition(|task| task.phase == Phase::Waiting);
    let overdue = status.schedules.iter().filter(|schedule| schedule.is_overdue).count();
    let repairs = &status.cluster.repair_alarm;
    let failed = Vec::from_iter(status.nodes.iter().filter(|it| it.1.badge().0 == Tone::Bad));
    html! {
        @if let Some((address, node)) = failed.first() {
            div {
                (address) @if failed.len() > 1 { " and " (failed.len() - 1) " more" }
                ": " (node.badge().1)
            }
        }
        @for task in others {
            div {
                a href=(path(&["jobs", &task.id])) { (task.request.command) } " "
                @match jobs.get(&JobId(task.id.clone())) {
                    Some(job) => {
                        (progress_bar(job.percent, &job.total_counts)) (job.percent) " %"
                        @if job.state(true) == "paused" { ", paused" }
                    },
                    None => (task.state()),
                }
            }
        }
        @if !waiting.is_empty() { div { (waiting.len()) " queued" } }
        @if overdue > 0 { div { (counted(overdue, "schedule")) " overdue" } }
        @if status.schedules.iter().any(|own| own.alarm().is_some()) {
            div { "a schedule has an alarm" }
        }
        @if !repairs.overdue.is_empty() { div { "repair overdue" } }
        @else if !repairs.due.is_empty() { div { "repair due" } }
        @if status.cluster.is_backup_overdue { div { "backup overdue" } }
        @for duty in status.cluster.forgotten_duties() { div { "no " (duty) " on record" } }
        @if status.cluster.is_drill_overdue { div { "drill failed or overdue" } }
        @if !status.cluster.check_alarms.is_empty() { div { "a check has findings" } }
        @if status.open_findings > 0 {
            div { a href="/findings" { (counted(status.open_findings, "open finding")) } }
        }
        @if status.cluster.suspension.is_some() { div { "suspended" } }
    }
}
