//! The list of all jobs, newest first.
use super::task_table::task_table;
use crate::{
    dashboard::{
        page::{Page, PageContext},
        widgets::{empty, pager},
    },
    problem::Problem,
    store::TaskFilter,
};
use maud::html;
use quorate_fleet::TASK_STATES;

const ROWS_PER_PAGE: usize = 30;

pub(super) async fn render(context: &PageContext) -> Result<Page, Problem> {
    let (state, query) = (&context.state, &context.query);
    let clusters = match query.trimmed("cluster") {
        Some(name) => {
            let is_visible = state.fleet().may_see_cluster(&context.rights, name);
            Some(Vec::from_iter(is_visible.then(|| name.to_owned())))
        }
        None => state.fleet().scope_of(&context.rights),
    };
    let filter = TaskFilter {
        clusters,
        states: query.all("state").map(str::to_owned).collect(),
        command: query.trimmed("command").map(str::to_owned),
        before: query.number("before"),
        ..TaskFilter::default()
    };
    let mut tasks = state.reader.tasks(filter, ROWS_PER_PAGE + 1).await?;
    let has_more = tasks.len() > ROWS_PER_PAGE;
    tasks.truncate(ROWS_PER_PAGE);
    let link = |before: &str| query.link_with(&[("before", before)]);
    let newest = query.is_set("before").then(|| ("Newest", link("")));
    let older = tasks.last().filter(|_| has_more).map(|it| ("Older", link(&it.number.to_string())));
    let is_filtered = ["cluster", "command", "state"].iter().any(|name| query.is_set(name));
    let body = html! {
        .heading {
            h1 { "Jobs" }
            form.filters #filters role="search" {
                input #search type="search" name="cluster" value=(query.text("cluster"))
                    placeholder="Cluster" aria-label="The cluster's whole name";
                input #command type="search" name="command" value=(query.text("command"))
                    placeholder="Command" aria-label="The command's whole name";
                select #state name="state" aria-label="State" {
                    option value="" { "state: any" }
                    @for state in TASK_STATES {
                        option selected[state == query.text("state")] { (state) }
                    }
                }
                button.without-script { "Filter" }
            }
        }
        section.card #jobs aria-label="Jobs" {
            @if !tasks.is_empty() { (task_table(context, &tasks, true).await?) }
            @else if is_filtered { (empty("No job matches", "The filters need whole names.")) }
            @else { (empty("No jobs yet", "Jobs appear here as soon as they are queued.")) }
            (pager(newest, "", older))
        }
    };
    Ok(Page::live("Jobs", "/jobs", body))
}
