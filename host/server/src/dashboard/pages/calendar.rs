//! Draws the coming runs of schedules as four weeks, in UTC.
use crate::dashboard::{
    fields::{Fields, path},
    widgets::card,
};
use maud::{Markup, html};
use quorate_fleet::Schedule;
use quorate_views::{clock_time, date_time};

const DAY_MS: u64 = 86_400_000;
const WEEKS: u64 = 4;
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// How many weeks ahead the calendar can begin.
const MAX_WEEK: u64 = 520;

/// The number of a day's entries that are visible without opening it.
const VISIBLE_ENTRIES: usize = 3;

/// A schedule on one day.
struct Entry<'a> {
    /// Its first run of the day.
    at: u64,
    repeats: bool,
    schedule: &'a Schedule,
}

/// Returns the entries of each day from `first_day`, which counts from 1970.
fn entries<'a>(schedules: &[&'a Schedule], first_day: u64) -> Vec<Vec<Entry<'a>>> {
    let mut days = Vec::from_iter((0..7 * WEEKS).map(|_| Vec::new()));
    for schedule in schedules {
        let mut from = first_day * DAY_MS;
        loop {
            let mut slots = schedule.slots_from(from);
            let Some(at) = slots.next() else { break };
            let Some(day) = days.get_mut((at / DAY_MS - first_day) as usize) else { break };
            from = (at / DAY_MS + 1) * DAY_MS;
            day.push(Entry { at, repeats: slots.next().is_some_and(|next| next < from), schedule });
        }
    }
    days.iter_mut().for_each(|day| day.sort_by_key(|entry| entry.at));
    days
}

fn entry(Entry { at, repeats, schedule }: &Entry<'_>) -> Markup {
    html! {
        a.late[schedule.is_overdue] href=(path(&["schedules", &schedule.name])) {
            b { @if *repeats { "from " } (clock_time(*at)[..5]) } " " (schedule.name)
            @if schedule.is_overdue { " (overdue)" }
        }
    }
}

/// Formats a day as `2 Mar`.
fn day_text(day: u64) -> String {
    let date = date_time(day * DAY_MS);
    let month = date[5..7].parse::<usize>().map_or("", |month| MONTHS[month - 1]);
    format!("{} {month}", date[8..10].trim_start_matches('0'))
}

pub(super) fn render(schedules: &[&Schedule], query: &Fields, now: u64) -> Markup {
    let (today, week) = (now / DAY_MS, query.number("week").unwrap_or(0).min(MAX_WEEK));
    // The first day of 1970 was a Thursday.
    let monday = today.saturating_sub((today + 3) % 7) + 7 * week;
    let link = |week: u64| query.link_with(&[("week", &week.to_string())]);
    let links = html! {
        .summary {
            span.muted { "from " (date_time(monday * DAY_MS)[..10]) ", in UTC" }
            @if week > 0 { a.button #earlier href=(link(week.saturating_sub(WEEKS))) { "Earlier" } }
            a.button #later href=(link(week + WEEKS)) { "Later" }
        }
    };
    let body = html! {
        ol.calendar {
            @for (index, entries) in entries(schedules, monday).iter().enumerate() {
                @let day = monday + index as u64;
                @let (visible, hidden) = entries.split_at(entries.len().min(VISIBLE_ENTRIES));
                li.past[day < today].free[entries.is_empty()]
                    aria-current=[(day == today).then_some("date")] {
                    h3 { (WEEKDAYS[index % 7]) " " (day_text(day)) @if day == today { ", today" } }
                    @for it in visible { (entry(it)) }
                    @if !hidden.is_empty() {
                        details {
                            summary { (hidden.len()) " more" } @for it in hidden { (entry(it)) }
                        }
                    }
                }
            }
        }
    };
    card("calendar", "Calendar of these schedules", links, body)
}
