//! The report of a job, and the alarms that findings raise on a cluster.
use crate::dashboard::widgets::{Tone, card, job_link, notice, sentence, table};
use maud::{Markup, html};
use quorate_fleet::Cluster;
use quorate_journal::{JobView, ReportItem};
use quorate_views::{PluginReport, counted, quoted_findings};

/// The size above which a page shows only the first findings. An open page is rendered often.
const MAX_SHOWN_BYTES: usize = 1 << 20;

/// Renders the report of a job that has ended, if it has one.
pub(super) fn job_report(view: &JobView) -> Markup {
    let size: usize = view.results.report().map(|(_, _, item)| item.size()).sum();
    if size == 0 || view.job.end().is_none() {
        return html! {};
    }
    let body = html! {
        @if size <= MAX_SHOWN_BYTES {
            @for item in &PluginReport::new(view.results.report()).items { (report_item(item)) }
        } @else {
            @for text in quoted_findings(view) { (report_item(&ReportItem::Finding(text))) }
            p.body {
                "The report is too large for this page. Read it with "
                code { "quorate logs " (view.definition.job.0) } "."
            }
        }
    };
    card("report", "Report", "", body)
}

fn report_item(item: &ReportItem) -> Markup {
    match item {
        ReportItem::Text(text) => html! { pre.output tabindex="0" { (text) } },
        ReportItem::Table { columns, rows } => table(
            &Vec::from_iter(columns.iter().map(String::as_str)),
            html! { @for row in rows { tr { @for cell in row { td { (cell) } } } } },
        ),
        ReportItem::Finding(text) => html! {
            .body { (notice(Tone::Warn, html! { b { "Finding: " } (sentence(text)) })) }
        },
    }
}

/// Renders the alarms of a cluster's checks.
pub(super) fn check_notices(cluster: &Cluster) -> Markup {
    html! {
        @for alarm in &cluster.check_alarms {
            (notice(Tone::Warn, html! {
                p {
                    b { (counted(alarm.findings.count, "finding")) } " of "
                    code { (alarm.check.command_line()) } " in job " (job_link(&alarm.task))
                }
                ul { @for text in &alarm.findings.texts { li { (sentence(text)) } } }
                p {
                    "This alarm ends with a clean run of the check, or with "
                    code { "quorate findings dismiss " (alarm.task) } "."
                }
            }))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fix_in_a_finding_is_shown_as_code() {
        let page = report_item(&ReportItem::Finding("run `a <b>`".into())).into_string();
        assert!(page.contains("run <code>a &lt;b&gt;</code>"), "{page}");
    }

    #[test]
    fn html_of_a_plugin_is_shown_as_text() {
        let markup = || "<script>".to_owned();
        let table = ReportItem::Table { columns: vec![markup()], rows: vec![vec![markup()]] };
        for item in [ReportItem::Text(markup()), table, ReportItem::Finding(markup())] {
            let page = report_item(&item).into_string();
            assert!(page.contains("&lt;script&gt;") && !page.contains("<script"), "{page}");
        }
    }
}
