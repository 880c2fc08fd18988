//! The repairs of a cluster: its unfinished repair jobs, and all its tables.
use super::{
    cluster_coverage::{repair_table, repair_warnings},
    cluster_parts::{ClusterPage, tabs},
    repair_pace,
    task_table::task_table,
};
use crate::{
    dashboard::{
        fields::Fields,
        page::{Page, PageContext},
        widgets::{card, empty, paginate, with_cluster},
    },
    problem::Problem,
};
use maud::{Markup, html};
use quorate_contract::{CommandRole, FieldContent};
use quorate_journal::coverage::{RepairState, TableStatus};
use quorate_views::RepairStatus;

const ROWS_PER_PAGE: usize = 50;

pub(super) async fn render(context: &PageContext, name: &str) -> Result<Page, Problem> {
    let context = &context.on(name);
    let (state, query, now) = (&context.state, &context.query, context.state.now());
    let page = ClusterPage::open(context, name).await?;
    let mut tasks = {
        let fleet = state.fleet();
        Vec::from_iter(fleet.queue(name, now, &state.limits).into_iter().map(|row| row.0.clone()))
    };
    tasks.retain(|task| page.command_has(&task.request.command, CommandRole::Repair));
    let (jobs, mut paces) = (task_table(context, &tasks, false).await?, Vec::new());
    for task in &tasks {
        paces.push(repair_pace::render(context, task).await);
    }
    let button = page.role_button("Repair now", CommandRole::Repair, &[]);
    let body = html! {
        (page.heading(html! { h1 { "Repairs of " (name) } }, button))
        (tabs(&page.cluster, "Repairs"))
        @if !tasks.is_empty() { (card("jobs", "Running and queued", "", jobs)) }
        @for pace in paces { (pace) }
        @match state.live.coverage(name) {
            Some(coverage) => (tables(&page, &coverage.status, query, now)),
            None => .card.loading { (empty("Reading the tables", "They will appear here.")) },
        }
    };
    Ok(Page::live(format!("Repairs of {name}"), "/", with_cluster(name, body)))
}

fn full_name(row: &TableStatus) -> String {
    format!("{}.{}", row.keyspace, row.table)
}

/// Returns the tables that the query selects: the worst first, and then by their deadlines.
fn selected<'a>(all: &'a [TableStatus], query: &Fields) -> Vec<&'a TableStatus> {
    let search = query.text("q").to_lowercase();
    let mut found = Vec::from_iter(all.iter().filter(|row| {
        query.trimmed("state").is_none_or(|state| state == row.state.as_str())
            && search.split_whitespace().all(|word| full_name(row).to_lowercase().contains(word))
    }));
    found.sort_by_key(|row| (row.state, row.deadline));
    found
}

fn tables(page: &ClusterPage, status: &RepairStatus, query: &Fields, now: u64) -> Markup {
    let found = selected(&status.tables, query);
    let (shown, pager) = paginate(&found, ROWS_PER_PAGE, query);
    let button = |row: &TableStatus| {
        // While the tables are unknown, a row stands for its keyspace.
        let name = if row.table == "*" { row.keyspace.clone() } else { full_name(row) };
        page.role_button("Repair", CommandRole::Repair, &[(FieldContent::Table, name.as_str())])
    };
    let body = html! {
        (repair_warnings(status))
        @if !shown.is_empty() {
            (repair_table(shown.iter().copied(), button, now))
            (pager)
        } @else if !status.tables.is_empty() {
            (empty("No table matches", "Change the search or the state."))
        }
    };
    let filters = html! {
        @if !status.tables.is_empty() { span.muted { (status.counts_text()) } }
        form.filters #filters role="search" {
            input #search type="search" name="q" value=(query.text("q")) autocomplete="off"
                placeholder="Keyspace or table" aria-label="Search the tables";
            select name="state" aria-label="State" {
                option value="" { "any state" }
                @for state in RepairState::ALL.map(RepairState::as_str) {
                    option selected[state == query.text("state")] { (state) }
                }
            }
            button.without-script { "Filter" }
        }
    };
    card("repairs", "Tables", filters, body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_tables_are_searched_and_sorted_by_urgency() {
        let all = Vec::from_iter((0..500).map(|number| TableStatus {
            keyspace: "Shop".into(),
            table: format!("t{number}"),
            state: if number % 250 == 0 { RepairState::Due } else { RepairState::Ok },
            ignored: None,
            gc_grace_s: None,
            repaired_at: None,
            fully_repaired_at: None,
            percent: 0,
            deadline: Some(1000 - number),
            restored_at: None,
            slow_repair: None,
            data_centers: Default::default(),
        }));
        let first = |query: &str| {
            let found = selected(&all, &Fields::parse(query.as_bytes()));
            Vec::from_iter(found.into_iter().take(3).map(|row| row.table.clone()))
        };
        assert_eq!(first(""), ["t250", "t0", "t499"]);
        assert_eq!(first("state=due"), ["t250", "t0"]);
        assert_eq!(first("q=shop.T123"), ["t123"]);
    }
}
