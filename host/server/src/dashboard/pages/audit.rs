//! The audit log, newest first.
use crate::{
    dashboard::{
        page::{Page, PageContext},
        widgets::{Tone, cluster_link, empty, notice, pager, sentence, table},
    },
    json::Event,
    problem::Problem,
    store::{Entry, Head, search::AuditFilter},
};
use maud::{Markup, html};
use quorate_views::{clock_time, date_time, timestamp};

const ROWS_PER_PAGE: usize = 50;

/// Each filter's id, name, label and placeholder.
const FILTERS: [[&str; 4]; 6] = [
    ["search", "text", "Text", "any part"],
    ["by", "by", "Token or person", "whole name"],
    ["cluster", "cluster", "Cluster", "whole name"],
    ["kind", "kind", "Kind of event", "such as token"],
    ["since", "since", "Since (UTC)", "7d or 2030-01-31"],
    ["until", "until", "Before (UTC)", "1h or 2030-01-31"],
];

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

async fn entries(context: &PageContext, filter: AuditFilter, head: u64) -> Result<Markup, Problem> {
    let (state, query) = (&context.state, &context.query);
    let first = state.fleet().archived_until + 1;
    let last = query.number("last").map_or(head, |last| last.min(head));
    let found = state.reader.search(filter, (first..last + 1, true), ROWS_PER_PAGE).await?;
    let link = |last: &str| query.link_with(&[("last", last)]);
    let newest = (last < head).then(|| ("Newest", link("")));
    let label = if found.entries.len() == ROWS_PER_PAGE { "Older" } else { "Search older entries" };
    let older = found.cursor.map(|seq| (label, link(&(seq - 1).to_string())));
    let searched = format!("{}–{last} of {head}", found.cursor.unwrap_or(first));
    Ok(html! {
        @if found.entries.is_empty() {
            (empty("No entry matches", &format!("Entries {searched} were searched.")))
        } @else {
            (table(
                &["No.", "Time", "By", "Cluster", "Event"],
                html! { @for entry in &found.entries { (row(entry)) } },
            ))
        }
        (pager(newest, &searched, older))
    })
}

pub(super) async fn render(context: &PageContext) -> Result<Page, Problem> {
    context.check_is_admin()?;
    let (state, query) = (&context.state, &context.query);
    let Head { seq: head, hash, .. } = state.head.borrow().clone();
    let archived = state.fleet().archived_until;
    let entries = match AuditFilter::read(|name| query.trimmed(name).map(String::from), state.now())
    {
        Ok(filter) => entries(context, filter, head).await?,
        // The form must stay while a time is being typed.
        Err(refusal) => empty("The filter is incomplete", &refusal.message),
    };
    let body = html! {
        .heading {
            div {
                h1 { "Audit log" }
                p.muted {
                    (sentence("`quorate audit verify` checks the chain. Its head is "))
                    code.line { (head) ":" (hash) }
                }
                @if archived > 0 { p.muted { "Entries 1 to " (archived) " are archived." } }
            }
        }
        form.labelled-filters #filters role="search" {
            @for [id, name, label, placeholder] in FILTERS {
                .field {
                    label for=(id) { (label) }
                    input id=(id) type="search" name=(name) value=(query.text(name))
                        placeholder=(placeholder) autocapitalize="off";
                }
            }
            button.without-script { "Filter" }
        }
        section.card #entries aria-label="Entries" { (entries) }
    };
    Ok(Page::live("Audit log", "/audit", body))
}
