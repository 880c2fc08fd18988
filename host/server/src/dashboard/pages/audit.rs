//! The audit log, newest first.
use crate::{
    dashboard::{
        page::{Page, PageContext},
        widgets::{Tone, cluster_link, notice, pager, sentence, table},
    },
    json::Event,
    problem::Problem,
    store::{Entry, Head},
};
use maud::{Markup, html};
use quorate_views::{clock_time, date_time, timestamp};

const ROWS_PER_PAGE: u64 = 50;

/// The number of characters of an entry's text on the page.
const MAX_TEXT_CHARS: usize = 1_000;

fn row(entry: &Entry) -> Markup {
    let cells = match entry.parse() {
        Err(problem) => html! { td colspan="4" { (notice(Tone::Bad, problem.error.text)) } },
        Ok(body) => {
            let event = Event::new(&body.record);
            html! {
                td {
                    time datetime=(timestamp(body.at)) {
                        (date_time(body.at)[..11]) (clock_time(body.at))
                    }
                }
                td { @match &body.by { Some(name) => (name), None => span.muted { "the server" } } }
                td { @if let Some(name) = body.record.cluster() { (cluster_link(name)) } }
                td.wide {
                    span.label { (event.name) } " "
                    @match event.text.char_indices().nth(MAX_TEXT_CHARS) {
                        Some((end, _)) => { (event.text[..end]) "…" },
                        None => (event.text),
                    }
                }
            }
        }
    };
    html! { tr id={ "entry-" (entry.seq) } { td.muted { (entry.seq) } (cells) } }
}

pub(super) async fn render(context: &PageContext) -> Result<Page, Problem> {
    context.check_is_admin()?;
    let Head { seq: head, hash, .. } = context.state.head.borrow().clone();
    let query = &context.query;
    let last = query.number("last").map_or(head, |last| last.min(head));
    let after = last.saturating_sub(ROWS_PER_PAGE);
    let entries = context.state.reader.entries(after, (last - after) as usize).await?;
    let link = |last: u64| {
        query.link_with(&[("last", &if last < head { last.to_string() } else { String::new() })])
    };
    let newer = (last < head).then(|| ("Newer", link(last + ROWS_PER_PAGE)));
    let older = (after > 0).then(|| ("Older", link(after)));
    let body = html! {
        .heading {
            div {
                h1 { "Audit log" }
                p.muted {
                    (sentence("`quorate audit verify` checks the chain. Its head is "))
                    code.line { (head) ":" (hash) }
                }
            }
        }
        section.card #entries aria-label="Entries" {
            (table(
                &["No.", "Time", "By", "Cluster", "Event"],
                html! { @for entry in entries.iter().rev() { (row(entry)) } },
            ))
            (pager(newer, &format!("{}–{last} of {head}", after + 1), older))
        }
    };
    Ok(Page::live("Audit log", "/audit", body))
}
