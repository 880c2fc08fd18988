//! The findings of self-healing, with their evidence and their buttons, and those of checks.
use super::reports::check_notices;
use crate::{
    dashboard::{
        fields::{path, query_string},
        page::{Page, PageContext},
        widgets::{
            Action, Badge, Tone, card, cluster_link, copyable, empty, job_link, notice, paginate,
            relative, sentence, table, time, with_cluster,
        },
    },
    json::findings::{demoted_rules, hold_text, holds_of, repair_line},
};
use maud::{Markup, html};
use quorate_fleet::{Finding, FindingEnd, Fleet, HoldKind};
use quorate_spec::HealRule;
use quorate_views::{counted, timestamp};

const FINDINGS_PER_PAGE: usize = 20;

/// The number of ended findings that are shown.
const MAX_ENDED: usize = 20;

fn visible<'a>(
    context: &PageContext,
    fleet: &Fleet,
    all: impl Iterator<Item = &'a Finding>,
) -> Vec<&'a Finding> {
    all.filter(|finding| fleet.cluster_for(&context.rights, &finding.cluster).is_ok()).collect()
}

/// Points to the findings that wait for a decision, in one cluster or in all.
pub(super) fn findings_notice(context: &PageContext, fleet: &Fleet, only: Option<&str>) -> Markup {
    let mut open = visible(context, fleet, fleet.healing.findings());
    open.retain(|it| it.state() == "open" && only.is_none_or(|name| name == it.cluster));
    let content = html! {
        p {
            b { (counted(open.len(), "open finding")) }
            @if let [finding] = open[..] { ": " (finding.summary()) }
            ". " a href="/findings" { "See the findings" }
        }
    };
    html! {
        @if only.is_none() { (breaker_notice(context, fleet)) }
        @if !open.is_empty() { (notice(Tone::Warn, content)) }
    }
}

fn breaker_notice(context: &PageContext, fleet: &Fleet) -> Markup {
    let Some(hold) = fleet.breaker() else { return html! {} };
    let reset = Action::new("reset-breaker", "Reset the breaker", path(&["findings", "reset"]))
        .confirmed("The server may then act on the open findings of all clusters.");
    let content = html! {
        p { b { "Self-healing is stopped: " } (sentence(&hold.text)) }
        @if context.rights.is_full_admin() { .buttons { (reset) } }
    };
    notice(Tone::Bad, content)
}

fn demotion_notices(context: &PageContext, fleet: &Fleet) -> Markup {
    let one = |(cluster, rule): (&str, HealRule)| {
        let target = path(&["clusters", cluster, "reset-rules"]);
        let reset = Action::new(format!("reset-{cluster}-{rule}"), "Let it act again", target)
            .confirmed(format!("The rules of {cluster} that have failed will act again."));
        let content = html! {
            p { b { (rule.as_str()) " has failed twice in " (cluster_link(cluster)) } ", and only proposes." }
            @if context.rights.is_full_admin() { .buttons { (reset) } }
        };
        notice(Tone::Warn, content)
    };
    html! { @for it in demoted_rules(fleet, &context.rights) { (one(it)) } }
}

fn buttons(context: &PageContext, fleet: &Fleet, finding: &Finding) -> Markup {
    let id = finding.id();
    let action = |verb, label, query: &str| {
        Action::new(format!("{verb}-{id}"), label, path(&["findings", &id, verb]) + query)
    };
    let as_shown = query_string([("diagnosed", &*timestamp(finding.diagnosed_at))]);
    let doubts = finding.diagnosis.holds.iter().filter(|hold| hold.kind == HoldKind::Doubt);
    let doubts = String::from_iter(doubts.map(|hold| format!(" Note that {}.", hold.text)));
    let may_trust = finding.diagnosis.needs_keys_of.is_none() || context.rights.is_full_admin();
    html! {
        @if finding.task.is_none() && context.may_run(&fleet.command_of(finding)) {
            .buttons {
                @if let Some(line) = repair_line(finding).filter(|_| may_trust) {
                    (action("accept", "Accept", &as_shown).primary().confirmed(format!("This queues `{line}`.{doubts}")))
                }
                @if !finding.is_declined { (action("decline", "Decline", "")) }
            }
        }
    }
}

fn finding_card(context: &PageContext, fleet: &Fleet, finding: &Finding, now: u64) -> Markup {
    let (id, holds) = (finding.id(), holds_of(fleet, finding, now));
    let tone = match finding.state() {
        "acting" => Tone::Busy,
        "declined" => Tone::Skip,
        _ => Tone::Warn,
    };
    let body = html! {
        .body.finding {
            p.muted {
                (id) " in " (cluster_link(&finding.cluster)) ", by the rule " code { (finding.rule.as_str()) }
                ". First seen " (relative(finding.since, now)) "."
            }
            h3 { "Evidence of " (time(finding.diagnosed_at)) }
            ul { @for fact in &finding.diagnosis.evidence { li { (fact) } } }
            @if let Some(line) = repair_line(finding) {
                h3 { "Command" }
                (copyable(&format!("line-{id}"), &format!("quorate {line}")))
            }
            @if let Some(task) = &finding.task {
                p { "Job " (job_link(&task.id)) " repairs it." }
            } @else if holds.is_empty() {
                p { "The server acts after its next reading of the cluster." }
            } @else {
                h3 { "Why the server does not act" }
                ul { @for hold in &holds { li { (with_cluster(&finding.cluster, sentence(&hold_text(hold)))) } } }
            }
            @if let Some(task) = &finding.failed_task { p { "Job " (job_link(task)) " has failed." } }
            (buttons(context, fleet, finding))
        }
    };
    card(&format!("finding-{id}"), &finding.summary(), Badge(tone, finding.state()), body)
}

fn ended_row(finding: &Finding, now: u64) -> Markup {
    let Some((end, at)) = finding.end else { return html! {} };
    let badge = match end {
        FindingEnd::Repaired => Badge(Tone::Ok, "repaired"),
        FindingEnd::Gone => Badge(Tone::Ok, "gone"),
        FindingEnd::RuleOff => Badge(Tone::Skip, "rule off"),
    };
    html! {
        tr id={ "finding-" (finding.id()) } {
            td.mono { (finding.id()) }
            td { (cluster_link(&finding.cluster)) }
            td.wide { (finding.summary()) }
            td { (badge) }
            td { @if let Some(task) = &finding.task { (job_link(&task.id)) } }
            td data-label="ended" { (relative(at, now)) }
        }
    }
}

pub(super) fn render(context: &PageContext) -> Page {
    let (fleet, now) = (context.state.fleet(), context.state.now());
    let mut current = visible(context, &fleet, fleet.healing.findings().rev());
    current.sort_by_key(|finding| finding.state() != "open");
    let (shown, pager) = paginate(&current, FINDINGS_PER_PAGE, &context.query);
    let ended = visible(context, &fleet, fleet.healing.ended_findings());
    let rows = html! { @for it in ended.iter().rev().take(MAX_ENDED) { (ended_row(it, now)) } };
    let mut checked = Vec::from_iter(fleet.clusters.iter());
    checked.retain(|(name, cluster)| {
        !cluster.check_alarms.is_empty() && fleet.cluster_for(&context.rights, name).is_ok()
    });
    let advice = "Self-healing needs a rule: `quorate cluster set NAME --heal all=propose`.";
    let body = html! {
        .heading {
            div { h1 { "Findings" } p.muted { "Faults that a job can repair, and results of checks." } }
        }
        (breaker_notice(context, &fleet))
        (demotion_notices(context, &fleet))
        @for finding in shown { (finding_card(context, &fleet, finding, now)) }
        @if current.is_empty() && checked.is_empty() { .card { (empty("No open findings", advice)) } }
        (pager)
        @for (name, cluster) in checked { h2 { (cluster_link(name)) } (with_cluster(name, check_notices(cluster))) }
        @if !ended.is_empty() {
            @let headings = ["Finding", "Cluster", "Fault", "End", "Job", "Ended"];
            (card("ended-findings", "Ended", "", table(&headings, rows)))
        }
    };
    Page::live("Findings", "/findings", body)
}
