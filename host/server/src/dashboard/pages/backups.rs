//! The backups of a cluster, as its store has them.
use super::{
    cluster_coverage,
    cluster_parts::{ClusterPage, reading_age, reading_body, tabs},
};
use crate::{
    dashboard::{
        fields::{Fields, query_string},
        page::{Page, PageContext},
        widgets::{
            Badge, Tone, card, empty, job_link, notice, paginate, relative, table, time,
            with_cluster,
        },
    },
    live::backup_list::{BackupList, CheckedBackup},
    problem::Problem,
    requests::readings,
};
use maud::{Markup, html};
use quorate_contract::{CommandRole, FieldContent, ListedState, Purpose};
use quorate_journal::coverage::ClusterHistory;
use quorate_views::{bytes_text, counted, date_time};

const ROWS_PER_PAGE: usize = 30;

/// The number of keyspaces and tables that a row names.
const MAX_NAMES: usize = 3;

pub(super) async fn render(context: &PageContext, name: &str) -> Result<Page, Problem> {
    let (state, query) = (&context.state, &context.query);
    let page = ClusterPage::open(context, name).await?;
    let history = readings::history(state, &page.cluster).await?;
    let (reading, now) = (readings::backups(state, &page.cluster).latest(), state.now());
    let is_current = !reading.is_running && reading.problem.is_none();
    let search = html! {
        (reading_age(&reading, now))
        form.filters #filters role="search" {
            input #search type="search" name="q" value=(query.text("q")) autocomplete="off"
                placeholder="Tag, date, state or “pinned”" aria-label="Search the backups";
            button.without-script { "Filter" }
        }
    };
    let buttons = html! {
        (page.refresh_button())
        (page.role_button("Back up now", CommandRole::Backup, &[]))
    };
    let rows =
        reading_body(&reading, "the store", |all| list(&page, all.checked(&history), query, now));
    let schedules =
        html! { a href={ "/schedules" (query_string([("cluster", name)])) } { "Schedules" } };
    let body = html! {
        (page.heading(html! { h1 { "Backups of " (name) } }, buttons))
        (tabs(&page.cluster, "Backups"))
        #notices {
            @if let Some((all, read_at)) = reading.value.as_ref().filter(|_| is_current) {
                (disagreement(all, *read_at, &history))
            }
        }
        @if let Some(coverage) = state.live.coverage(name) {
            (card("last", "By this server", schedules, cluster_coverage::backup(&coverage, now)))
        }
        (card("stored", "In the store", search, rows))
    };
    Ok(Page::live(format!("Backups of {name}"), "/", with_cluster(name, body)))
}

/// Warns if the backup on which the alarm relies cannot be restored from the store.
fn disagreement(list: &BackupList, read_at: u64, history: &ClusterHistory) -> Markup {
    let Some(last) = history.last_backup.as_ref().filter(|last| last.began_at < read_at) else {
        return html! {};
    };
    let fault = match list.backups.iter().find(|backup| backup.created_ms == last.began_at) {
        Some(backup) if backup.state == ListedState::Complete => return html! {},
        Some(backup) => format!("is {} in this store.", badge(backup.state).1),
        None => "is not in this store. It was purged elsewhere, or made in another store.".into(),
    };
    let content = html! {
        "The server's last backup, of job " (job_link(&last.job.0)) ", " (fault)
        " The backup alarm still counts it."
    };
    notice(Tone::Warn, content)
}

fn badge(state: ListedState) -> Badge {
    match state {
        ListedState::Complete => Badge(Tone::Ok, "complete"),
        ListedState::Partial => Badge(Tone::Warn, "partial"),
        ListedState::Incomplete => Badge(Tone::Idle, "incomplete"),
        ListedState::Damaged => Badge(Tone::Bad, "damaged"),
        ListedState::Unreadable => Badge(Tone::Bad, "unreadable"),
    }
}

fn matches(CheckedBackup { listed, state, .. }: &CheckedBackup<'_>, word: &str) -> bool {
    listed.tag.to_lowercase().contains(word)
        || date_time(listed.created_ms).contains(word)
        || badge(*state).1.starts_with(word)
        || listed.pinned && "pinned".starts_with(word)
}

fn list(page: &ClusterPage, mut all: Vec<CheckedBackup<'_>>, query: &Fields, now: u64) -> Markup {
    let (count, search) = (all.len(), query.text("q").to_lowercase());
    all.retain(|backup| search.split_whitespace().all(|word| matches(backup, word)));
    let (shown, pager) = paginate(&all, ROWS_PER_PAGE, query);
    let rows = html! { @for backup in shown { (row(page, backup, now)) } };
    html! {
        @if count == 0 {
            (empty("No backups yet", "The store has no backup of this cluster."))
        } @else if all.is_empty() {
            (empty("No backup matches", &format!("The store has {}.", counted(count, "backup"))))
        } @else {
            (table(&["State", "Backup", "Began", "Size", "Verified", ""], rows))
            (pager)
        }
    }
}

fn row(page: &ClusterPage, backup: &CheckedBackup<'_>, now: u64) -> Markup {
    let (listed, tables) = (backup.listed, &backup.listed.tables);
    let values = &[(FieldContent::Backup, listed.tag.as_str())];
    let button = |label: &str, purpose: Purpose| page.offer_button(label, purpose, values);
    let is_finished = !matches!(backup.state, ListedState::Incomplete | ListedState::Unreadable);
    html! {
        tr id={ "backup-" (listed.tag) } {
            td { (badge(backup.state)) }
            td.wide {
                b.mono { (listed.tag) }
                @if listed.pinned { " " span.label { "pinned" } }
                @if listed.other_ring { " " span.mark.warn { "of another ring" } }
                @if !tables.is_empty() {
                    small {
                        "only " (tables[..tables.len().min(MAX_NAMES)].join(", "))
                        @if tables.len() > MAX_NAMES { " and " (tables.len() - MAX_NAMES) " more" }
                    }
                }
            }
            td {
                @if listed.created_ms > 0 {
                    (time(listed.created_ms)) small { (relative(listed.created_ms, now)) }
                }
            }
            td { @if let Some(bytes) = listed.bytes { (bytes_text(bytes)) } }
            td data-label="verified" {
                @match backup.verified_at {
                    Some(at) => span.mark.ok { (relative(at, now)) },
                    None => span.muted { "not by this server" },
                }
            }
            td.buttons {
                @if backup.state != ListedState::Unreadable {
                    (page.reading_button("Show", Purpose::ShowBackup, values))
                }
                @if listed.pinned { (button("Unpin", Purpose::UnpinBackup)) }
                @else if is_finished { (button("Pin", Purpose::PinBackup)) }
                @if is_finished {
                    (button("Verify", Purpose::VerifyBackup))
                    (button("Restore", Purpose::RestoreBackup))
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_contract::ListedBackup;
    use quorate_journal::coverage::{CompleteBackup, JobStores};
    use quorate_ports::JobId;

    #[test]
    fn last_backup_that_the_store_has_lost_is_named() {
        let mut history = ClusterHistory::default();
        let last = CompleteBackup { began_at: 5, job: JobId("nightly".into()) };
        history.add_backup(last, &JobStores::default());
        let warning = |created_ms, state, read_at| {
            let backups = vec![ListedBackup { created_ms, state, ..ListedBackup::default() }];
            disagreement(&BackupList { stores: JobStores::default(), backups }, read_at, &history).0
        };
        assert_eq!(warning(5, ListedState::Complete, 9), "");
        assert_eq!(warning(3, ListedState::Complete, 4), "");
        assert!(warning(3, ListedState::Complete, 9).contains("purged elsewhere"));
        assert!(warning(5, ListedState::Damaged, 9).contains("is damaged in this store"));
    }
}
