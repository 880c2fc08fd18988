//! A cluster's repairs and its last backup, as parts of several pages.
use crate::{
    dashboard::{
        fields::path,
        widgets::{Badge, Tone, card, job_link, notice, relative, sentence, table},
    },
    live::coverage_snapshot::CoverageSnapshot,
};
use maud::{Markup, html};
use quorate_fleet::Cluster;
use quorate_journal::coverage::{RepairState, TableStatus};
use quorate_views::{RepairStatus, counted, date_time, drill_text, gc_grace_text, repair_remarks};
use std::collections::BTreeSet;

/// The number of tables on the cluster's own page.
const MAX_ROWS: usize = 10;

/// The number of keyspaces that a notice names.
const MAX_NAMES: usize = 5;

fn badge(state: RepairState) -> Badge {
    let tone = match state {
        RepairState::Overdue => Tone::Bad,
        RepairState::Due | RepairState::Unknown => Tone::Warn,
        RepairState::New => Tone::Idle,
        RepairState::Ok => Tone::Ok,
        RepairState::Ignored => Tone::Skip,
    };
    Badge(tone, state.as_str())
}

fn names(keyspaces: &BTreeSet<String>) -> Markup {
    let shown = Vec::from_iter(keyspaces.iter().take(MAX_NAMES).map(String::as_str));
    html! {
        a href="#repairs" { (shown.join(", ")) }
        @if keyspaces.len() > MAX_NAMES { " and " (keyspaces.len() - MAX_NAMES) " more" }
    }
}

/// Renders the cluster's alarms, for the top of its page.
pub(super) fn notices(cluster: &Cluster) -> Markup {
    let alarm = &cluster.repair_alarm;
    html! {
        @if !alarm.overdue.is_empty() {
            (notice(Tone::Warn, html! {
                b { "Repair is overdue: " } "deleted rows may come back in "
                (names(&alarm.overdue)) "."
            }))
        }
        @if !alarm.due.is_empty() {
            (notice(Tone::Warn, html! {
                b { "Repair is due: " } "see the tables of "
                (names(&alarm.due)) "."
            }))
        }
        @if cluster.is_drill_overdue {
            (notice(Tone::Warn, html! {
                b { "Backups may not restore: " } "a "
                a href="#backup" { "restore drill" } " has failed or is overdue."
            }))
        }
        @if cluster.is_backup_overdue {
            (notice(Tone::Warn, html! {
                b { "Backup is overdue: " } "the schedule has made no "
                a href="#backup" { "complete backup" } " in time."
            }))
        }
    }
}

pub(super) fn render(cluster: &Cluster, coverage: &CoverageSnapshot, now: u64) -> Markup {
    let (status, all) = (&coverage.status, &coverage.status.tables);
    let backups = html! { a href=(backups_path(cluster)) { "All backups" } };
    let counts = html! {
        .summary {
            @if !all.is_empty() { span.muted { (status.counts_text()) } }
            a href=(repairs_path(cluster)) { "All tables" }
        }
    };
    let tables = html! {
        (repair_warnings(status))
        @if !all.is_empty() { (repair_table(all.iter().take(MAX_ROWS), |_| html! {}, now)) }
    };
    html! {
        (card("backup", "Backup", backups, backup(coverage, now)))
        (card("repairs", "Repairs", counts, tables))
    }
}

pub(super) fn backups_path(cluster: &Cluster) -> String {
    path(&["clusters", &cluster.name, "backups"])
}

pub(super) fn repairs_path(cluster: &Cluster) -> String {
    path(&["clusters", &cluster.name, "repairs"])
}

/// Renders the ages of the last repair and of the last backup, for the fleet's table.
pub(super) fn ages(cluster: &Cluster, coverage: &CoverageSnapshot, now: u64) -> Markup {
    let status = &coverage.status;
    let watched = || status.tables.iter().filter(|row| row.ignored.is_none());
    let unrepaired = watched().filter(|row| row.repaired_at.is_none()).count();
    let repair_tone = status.tables.first().map_or(Tone::Idle, |worst| badge(worst.state).0);
    let is_lost = coverage.history.all_backups_lost_at().is_some();
    let backup_tone = match (&status.last_backup, coverage.backup_deadline) {
        _ if is_lost || coverage.is_backup_overdue() => Tone::Bad,
        (None, _) => Tone::Warn,
        (Some(_), None) => Tone::Idle,
        (Some(_), Some(_)) => Tone::Ok,
    };
    html! {
        div { a.mark.(repair_tone) href=(repairs_path(cluster)) { span {
            @match watched().filter_map(|row| row.repaired_at).min() {
                Some(at) if unrepaired == 0 => { "repaired " (relative(at, now)) },
                Some(_) => { (counted(unrepaired, "table")) " not repaired" },
                None if unrepaired > 0 => "no repair known",
                None if status.tables_read_at.is_none() => "tables unknown",
                None => "no repair needed",
            }
        } } }
        div { a.mark.(backup_tone) href=(backups_path(cluster)) { span {
            @match &status.last_backup {
                Some(last) => { "backed up " (relative(last.began_at, now)) },
                None if is_lost => "no backup left",
                None => "no backup known",
            }
        } } }
    }
}

/// Renders the sentences about the last backup and the last drill.
pub(super) fn backup(coverage: &CoverageSnapshot, now: u64) -> Markup {
    let last = &coverage.status.last_backup;
    let badge = match (last, coverage.backup_deadline) {
        _ if coverage.is_backup_overdue() => Badge(Tone::Bad, "overdue"),
        (_, None) => Badge(Tone::Idle, "not scheduled"),
        (None, Some(_)) => Badge(Tone::Idle, "new"),
        (Some(_), Some(_)) => Badge(Tone::Ok, "ok"),
    };
    html! {
        .body { p {
            (badge) " "
            @match last {
                Some(it) => {
                    "The last complete backup began " (relative(it.began_at, now)) ", in job "
                    (job_link(&it.job.0)) ". "
                },
                None => {
                    "No complete backup is known. "
                    @if coverage.status.has_damaged_backup { "A check has found damage. " }
                    @else { "A backup with --table does not count. " }
                },
            }
            @match coverage.backup_deadline {
                Some(at) if at > now => { "It is overdue " (relative(at, now)) "." },
                Some(at) => { "It became overdue " (relative(at, now)) "." },
                None => "No schedule backs up the whole cluster, so it is never overdue.",
            }
            @if let Some(missing) = coverage.history.missing_backup() {
                " The backup of job " (job_link(&missing.job.0))
                " does not count, because the store no longer lists it as complete."
            }
        } (drill(coverage, now)) }
    }
}

fn drill(coverage: &CoverageSnapshot, now: u64) -> Markup {
    let last = &coverage.status.drills.last;
    let badge = match last {
        Some(drill) if !drill.has_started() && coverage.status.drill_failure.is_none() => {
            Badge(Tone::Bad, "not started")
        }
        _ if coverage.status.drill_failed_at().is_some() => Badge(Tone::Bad, "failed"),
        _ if coverage.is_drill_overdue() => Badge(Tone::Bad, "overdue"),
        Some(_) => Badge(Tone::Ok, "passed"),
        None => Badge(Tone::Idle, "no drill"),
    };
    html! {
        p {
            (badge) " "
            @match last {
                Some(drill) => {
                    "The last restore drill ended " (relative(drill.ended_at, now)) ", in job "
                    (job_link(&drill.job.0)) ". It " (drill_text(drill)) ". "
                },
                None => "No drill has tested a restore yet. ",
            }
            @if let Some(text) = coverage.status.drill_failure_text() { "Warning: " (text) ". " }
            @if let Some(at) = coverage.drill_deadline.filter(|at| *at > now) {
                "A drill is overdue " (relative(at, now)) "."
            }
        }
    }
}

fn row(status: &TableStatus, button: Markup, now: u64) -> Markup {
    let age = |time: Option<u64>| {
        time.map_or_else(|| html! { span.muted { "never" } }, |at| relative(at, now))
    };
    let date = |time: Option<u64>| time.map_or("never".into(), |at| date_time(at) + " UTC");
    html! {
        tr {
            td { (badge(status.state)) }
            td.mono.name { (status.keyspace) "." (status.table) }
            td data-label="last repair" { (age(status.repaired_at)) }
            td data-label="last full" { (age(status.fully_repaired_at)) }
            td data-label="gc_grace" { (status.gc_grace_s.map_or("?".into(), gc_grace_text)) }
            td data-label=[status.deadline.map(|_| "deadline")] {
                @if let Some(at) = status.deadline { (relative(at, now)) }
            }
            td.wide.muted { (repair_remarks(status, date)) }
            td.buttons { (button) }
        }
    }
}

pub(super) fn repair_table<'a>(
    tables: impl Iterator<Item = &'a TableStatus>,
    button: impl Fn(&TableStatus) -> Markup,
    now: u64,
) -> Markup {
    let head = ["State", "Table", "Last repair", "Last full", "gc_grace", "Deadline", "Note", ""];
    table(&head, html! { @for status in tables { (row(status, button(status), now)) } })
}

pub(super) fn repair_warnings(status: &RepairStatus) -> Markup {
    let note = status.unrepaired_note();
    html! {
        @for warning in status.pace_warning().into_iter().chain(status.schedule_warning.clone()) {
            .body { (notice(Tone::Warn, sentence(&warning))) }
        }
        @if status.problem.is_some() || note.is_some() {
            .body {
                @if let Some(problem) = &status.problem { (notice(Tone::Warn, sentence(problem))) }
                @if let Some(note) = note { p.muted { (note) "." } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_contract::{RepairedRanges, TokenSpan};
    use quorate_fixtures::ClusterFixture;
    use quorate_fleet::Fleet;
    use quorate_journal::coverage::{
        ClusterHistory, CompleteBackup, JobStores, KeyspaceRepairs, TableSchema,
    };
    use quorate_ports::JobId;
    use quorate_ring::Partitioner;

    #[test]
    fn ages_are_of_the_oldest_repair_and_the_newest_backup() {
        let hour = |hours: u64| hours * 3_600_000;
        let topology = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
        let tables = ["old", "new"].map(|name| TableSchema {
            keyspace: "shop".into(),
            name: name.into(),
            id: String::new(),
            gc_grace_s: 864_000,
            compaction: String::new(),
        });
        let (mut history, mut repairs) = (ClusterHistory::default(), KeyspaceRepairs::default());
        history.set_schema(&topology, Ok(&tables), hour(1));
        for (table, began_ms) in [("old", hour(3)), ("new", hour(5))] {
            let repaired = RepairedRanges {
                keyspace: "shop".into(),
                tables: vec![table.into()],
                began_ms,
                ranges: vec![TokenSpan { start: "0".into(), end: "0".into() }],
                ..RepairedRanges::default()
            };
            repairs.add(Partitioner::Murmur3, &repaired, began_ms);
            let backup = CompleteBackup { began_at: began_ms + hour(1), job: JobId(table.into()) };
            history.add_backup(backup, &JobStores::default());
        }
        history.set_repairs("shop", &mut repairs);
        let (cluster, now) = (Cluster::default(), hour(10));
        let coverage = CoverageSnapshot::new(&Fleet::default(), &cluster, history.into(), now);
        let page = ages(&cluster, &coverage, now).0;
        let (repair, backup) = page.split_once("backed up ").unwrap();
        assert!(repair.contains(">7 h ago<") && backup.contains(">4 h ago<"), "{page}");
    }
}
