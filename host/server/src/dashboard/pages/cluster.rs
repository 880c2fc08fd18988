//! The page of one cluster.
use super::{
    cluster_coverage, cluster_nodes,
    cluster_parts::tabs,
    findings::findings_notice,
    node_table,
    queues::suspension_notice,
    reports,
    schedules::{alarm_notice, schedule_table},
    task_table::task_table,
};
use crate::{
    dashboard::{
        cluster_status::{ClusterStatus, latency_text},
        fields::{path, query_string},
        page::{Page, PageContext},
        widgets::{
            Input, Tone, card, dialog, empty, labels, notice, relative, sentence, table,
            with_cluster,
        },
    },
    live::ring_snapshot::RingSnapshot,
    problem::Problem,
    store::TaskFilter,
};
use maud::{Markup, html};
use quorate_fleet::{Cluster, Phase, Task};
use quorate_views::counted;

/// The number of ended jobs on the page.
const RECENT_JOBS: usize = 5;

/// The number of keyspaces on the page.
const MAX_ROWS: usize = 100;

/// Returns the queue in its order, and then the latest ended tasks.
async fn tasks_of(context: &PageContext, name: &str) -> Result<Vec<Task>, Problem> {
    let state = &context.state;
    let mut tasks: Vec<Task> = {
        let fleet = state.fleet();
        fleet.cluster_for(&context.rights, name)?;
        fleet.queue(name, state.now(), &state.limits).into_iter().map(|it| it.0.clone()).collect()
    };
    let filter = TaskFilter { clusters: Some(vec![name.into()]), ..TaskFilter::default() };
    let mut ended = state.reader.tasks(filter, tasks.len() + RECENT_JOBS).await?;
    ended.retain(|task| task.phase == Phase::Ended && tasks.iter().all(|it| it.id != task.id));
    tasks.extend(ended.into_iter().take(RECENT_JOBS));
    Ok(tasks)
}

pub(super) async fn render(context: &PageContext, name: &str) -> Result<Page, Problem> {
    let context = &context.on(name);
    let jobs = match &tasks_of(context, name).await?[..] {
        [] => {
            empty("No jobs yet", "The jobs of this cluster appear here as soon as they are queued.")
        }
        tasks => task_table(context, tasks, false).await?,
    };
    let (state, now, fleet) = (&context.state, context.state.now(), context.state.fleet());
    let cluster = fleet.cluster_for(&context.rights, name)?;
    let status = &ClusterStatus::of_all(state, &fleet, [cluster].into_iter())[0];
    let (selected, own) = (context.query.text("node"), query_string([("cluster", name)]));
    let body = html! {
        .heading {
            div {
                p.crumbs { a href="/" { "Fleet" } " /" }
                .title { h1 { (name) } (status.condition.badge()) }
                p.muted {
                    (labels(&cluster.spec.labels))
                    @if let Some(own) = cluster.cassandra_name.as_ref().filter(|it| *it != name) {
                        "“" (own) "” "
                    }
                    @if let Some(ring) = &status.ring {
                        "protects " (ring.overview.guarantee) " · ring read "
                        (relative(ring.read_at, now))
                    }
                }
            }
            .buttons #actions tabindex="-1" {
                @if context.is_operator() {
                    (suspend_dialog(context, cluster))
                    (super::lifecycle::deletion_link(cluster))
                    a.button.primary href={ "/run" (own) } { "Run a command here" }
                }
            }
        }
        (tabs(cluster, "Overview"))
        #notices { (notices(context, status)) (findings_notice(context, &fleet, Some(name))) }
        (tiles(status))
        (cluster_nodes::details(status, selected, now))
        (cluster_nodes::render(status, selected))
        (node_table::render(context, status))
        (card("jobs", "Jobs", html! { a href={ "/jobs" (own) } { "All its jobs" } }, jobs))
        @if !status.schedules.is_empty() {
            (card(
                "schedules",
                "Schedules",
                html! { a href={ "/schedules" (own) } { "Calendar" } },
                schedule_table(&fleet, &status.schedules, now),
            ))
        }
        @if let Some(coverage) = state.live.coverage(name) {
            (cluster_coverage::render(cluster, &coverage, now))
        }
        @if let Some(ring) = &status.ring { (findings(ring)) (keyspaces(ring)) }
    };
    Ok(Page::live(format!("{name}: {}", status.condition.badge().1), "/", with_cluster(name, body)))
}

fn notices(context: &PageContext, status: &ClusterStatus<'_>) -> Markup {
    html! {
        @for text in status.tolerance.iter().flat_map(|tolerance| &tolerance.lost) {
            (notice(Tone::Bad, html! {
                b { "Quorum is lost: " } "in some token ranges, " (text) "."
            }))
        }
        @if let Some(error) = &status.ring_error {
            (notice(Tone::Warn, html! { b { "Cannot read the ring: " } (sentence(error)) }))
        }
        @if let Some(error) = status.ring.as_ref().and_then(|ring| ring.policy_error.as_ref()) {
            (notice(Tone::Warn, html! { b { "A saved setting is wrong: " } (sentence(error)) }))
        }
        (cluster_coverage::notices(status.cluster))
        @for schedule in &status.schedules { (alarm_notice(context, schedule)) }
        (super::waivers::notices(context, status.cluster))
        (reports::check_notices(status.cluster))
        (super::lifecycle::state_notice(status.cluster))
        (suspension_notice(context, status.cluster))
    }
}

fn tile(value: &str, text: &str) -> Markup {
    html! { .tile { b { (value) } span { (text) } } }
}

fn tolerance_tile(tolerated: Option<u32>, is_known: bool) -> Markup {
    match tolerated {
        Some(0) => html! { .tile.warn { b { "0" } span.mark { "more nodes may safely fail" } } },
        Some(1) => tile("1", "more node may fail, whichever it is"),
        Some(count) => tile(&count.to_string(), "more nodes may fail, whichever they are"),
        None if is_known => {
            tile("No limit", "no keyspace is protected, so a job may stop several nodes at once")
        }
        None => tile("?", "how many may fail is unknown"),
    }
}

fn tiles(status: &ClusterStatus<'_>) -> Markup {
    let (latencies, versions) = (status.latencies(), status.versions());
    html! {
        .tiles #figures {
            (tile(&format!("{} of {}", status.available_count(), status.nodes.len()),
                "nodes are available"))
            (tolerance_tile(status.failures_tolerated(), status.tolerance.is_some()))
            @match latencies.last() {
                Some(slowest) => (tile(
                    &latency_text(latencies[latencies.len() / 2]),
                    &format!("server's CQL probe; slowest {}", latency_text(*slowest)),
                )),
                None => (tile("?", "no CQL port has answered")),
            }
            @match &Vec::from_iter(&versions)[..] {
                [] => (tile("?", "the version is unknown")),
                [(version, count)] => (tile(version, &format!("on {}", counted(**count, "node")))),
                all => .tile.warn {
                    b { (all.len()) " versions" }
                    span.mark {
                        @let texts = all.iter().map(|(it, count)| format!("{it} on {count}"));
                        (Vec::from_iter(texts).join(", "))
                    }
                },
            }
        }
    }
}

fn suspend_dialog(context: &PageContext, cluster: &Cluster) -> Markup {
    if cluster.suspension.is_some() || !context.rights.commands.is_empty() {
        return html! {};
    }
    let input =
        |name, label, help| Input { name, label, help, form: Some("act"), ..Input::default() };
    let form = html! {
        p { "No job begins on " (cluster.name) ", and its schedules are skipped." }
        (input("reason", "Reason", "Your colleagues will see it").text())
        (Input { value: "2h", ..input("duration", "For", "Such as `2h` or `3d`") }.text())
        (input("let_finish", "Let running jobs finish", "Otherwise they are parked").checkbox())
        .buttons {
            button.primary form="act" formaction=(path(&["clusters", &cluster.name, "suspend"])) {
                "Suspend"
            }
        }
    };
    dialog("suspend", ("Suspend", ""), form)
}

fn keyspaces(ring: &RingSnapshot) -> Markup {
    let mut all = Vec::from_iter(&ring.overview.keyspaces);
    all.sort_by_key(|it| (it.level.is_err(), it.name.starts_with("system")));
    let rows = html! {
        @for keyspace in all.iter().take(MAX_ROWS) {
            tr {
                td.mono { (keyspace.name) }
                td { (keyspace.replication) }
                td.wide {
                    @match &keyspace.level {
                        Ok(level) => span.mark.ok { "protected at " (level) },
                        Err(why) => span.muted { "ignored: " (why) },
                    }
                }
            }
        }
    };
    let body = table(&["Keyspace", "Replication", "Quorum check"], rows);
    let count = html! {
        @if all.len() > MAX_ROWS { span.muted { "the first " (MAX_ROWS) " of " (all.len()) } }
    };
    card("keyspaces", "Keyspaces", count, body)
}

fn findings(ring: &RingSnapshot) -> Markup {
    let all = &ring.overview.findings;
    let body = html! { .body { @for finding in all { (notice(Tone::Info, sentence(finding))) } } };
    html! {
        @if !all.is_empty() { (card("findings", "Findings when the ring was read", "", body)) }
    }
}

#[cfg(test)]
mod tests {
    use super::tolerance_tile;

    #[test]
    fn cluster_without_protected_keyspace_says_so() {
        assert!(tolerance_tile(None, true).0.contains("no keyspace is protected"));
        assert!(tolerance_tile(None, false).0.contains("unknown"));
    }
}
