//! The server's own alarms, at the top of every page.
use super::{
    page::{Page, PageContext},
    widgets::{Tone, notice, relative, sentence},
};
use crate::json::alarms_json;
use maud::html;
use quorate_rest::Alarm;
use quorate_views::counted;

/// The number of alarms that are shown without a click.
const MAX_OPEN: usize = 3;

pub(super) fn with_alarms(page: Page, context: &PageContext) -> Page {
    let (state, alarms) = (&context.state, alarms_json(&context.state, &context.rights));
    let Some(worst) = alarms.first() else { return page };
    let line = |alarm: &Alarm| {
        let server = alarm.server.as_deref().filter(|_| state.is_shared());
        html! {
            p {
                b { "Server alarm" @if let Some(server) = server { " on " (server) } ": " }
                (sentence(&alarm.text))
                @if let Some(at) = alarm.since.to_ms() { " (" (relative(at, state.now())) ")" }
            }
        }
    };
    let (open, more) = alarms.split_at(alarms.len().min(MAX_OPEN));
    let content = html! {
        @for alarm in open { (line(alarm)) }
        @if !more.is_empty() {
            details {
                summary { (counted(more.len(), "more alarm")) }
                @for alarm in more { (line(alarm)) }
            }
        }
    };
    let tone = if worst.is_critical() { Tone::Bad } else { Tone::Warn };
    let body = html! {
        section #server-alarms aria-label="Server alarms" { (notice(tone, content)) }
        (page.body)
    };
    Page { body, ..page }
}
