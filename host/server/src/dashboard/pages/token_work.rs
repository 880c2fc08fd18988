//! The schedules and unfinished jobs of each token and person, on the page of the tokens.
use crate::dashboard::{
    fields::path,
    widgets::{Action, card, job_link, table},
};
use maud::{Markup, html};
use quorate_fleet::{Fleet, TokenWork};
use std::collections::{BTreeMap, BTreeSet};

/// The most schedules, and the most jobs, that are named for one author.
const MAX_NAMES: usize = 20;

/// The work that goes on, by the name of its token or person.
pub(super) type ActiveWork<'a> = BTreeMap<&'a str, TokenWork<'a>>;

pub(super) fn active_work(fleet: &Fleet) -> ActiveWork<'_> {
    fleet.work_by_author().into_iter().map(|(name, work)| (name, work.active())).collect()
}

/// Returns the sentences that the confirmation of a revocation ends with; none without any work.
pub(super) fn warning(work: &ActiveWork<'_>, name: &str) -> String {
    let Some(TokenWork { schedules, tasks }) = work.get(name) else { return String::new() };
    let schedules = schedules.iter().map(|schedule| format!("schedule {}", schedule.name));
    let mut all =
        Vec::from_iter(schedules.chain(tasks.iter().map(|task| format!("job {}", task.id))));
    if all.is_empty() {
        return String::new();
    }
    if all.len() > MAX_NAMES {
        let rest = all.split_off(MAX_NAMES);
        all.push(format!("and {} more", rest.len()));
    }
    format!(" Its work goes on: {}. You can pause that on this page, also later.", all.join(", "))
}

fn row(
    index: usize,
    author: &str,
    TokenWork { schedules, tasks }: &TokenWork<'_>,
) -> Option<Markup> {
    let target = path(&["tokens", author, "pause"]);
    let pause = Action::new(format!("pause-work-{index}"), "Pause", target).confirmed(format!(
        "The schedules of {author} are paused, even backups and repairs. The jobs stop once their \
         running nodes finish."
    ));
    let more =
        |count: usize| html! { @if count > MAX_NAMES { "and " (count - MAX_NAMES) " more" } };
    let row = html! {
        tr {
            td { b { (author) } }
            td.wide data-label="schedules" {
                @for schedule in schedules.iter().take(MAX_NAMES) {
                    a href=(path(&["schedules", &schedule.name])) { (schedule.name) } " "
                }
                (more(schedules.len()))
            }
            td.wide data-label="jobs" {
                @for task in tasks.iter().take(MAX_NAMES) { (job_link(&task.id)) " " }
                (more(tasks.len()))
            }
            td.buttons { (pause) }
        }
    };
    (schedules.len() + tasks.len() > 0).then_some(row)
}

/// Renders the card. It also has the authors whose tokens are revoked.
pub(super) fn render(fleet: &Fleet, work: &ActiveWork<'_>) -> Markup {
    let of_tasks = fleet.tasks.values().map(|task| task.scheduled_by.as_ref().unwrap_or(&task.by));
    let all = fleet.saved_schedules().map(|schedule| &schedule.by).chain(of_tasks);
    // A name with a colon stands for the server itself.
    let authors = BTreeSet::from_iter(all.filter(|by| !by.contains(':'))).into_iter().enumerate();
    let rows =
        Vec::from_iter(authors.filter_map(|(index, by)| row(index, by, work.get(by.as_str())?)));
    let list = table(&["By", "Schedules", "Jobs", ""], html! { @for row in &rows { (row) } });
    html! {
        @if !rows.is_empty() { (card("work", "Work that outlives a token", "", list)) }
    }
}
