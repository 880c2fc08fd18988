//! Shows a command's plan, with the buttons that run it or schedule it.
use crate::{
    dashboard::{
        command_form::PlannedRequest,
        page::PageContext,
        widgets::{
            Badge, Input, Tone, card, copyable, dialog, notice, sentence, time, with_cluster,
        },
    },
    problem::Problem,
    requests::tokens::random_text,
};
use maud::{Markup, html};
use quorate_contract::Manifest;
use quorate_fleet::{ArgumentInput, Cluster, Role, TaskRequest, takes_file};
use quorate_rest as rest;
use quorate_spec::{CommandRoles, Consequence, is_production, shell_quote};
use quorate_views::{counted, parse_date_time};
use serde_json::Value;
use std::net::IpAddr;

/// The number of nodes that a wave names, and of waves that are visible without opening the rest.
const MAX_NAMED: usize = 12;

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the command line that does the same as a request. It names files by their own names.
fn command_line(
    cluster: &str,
    command: &Manifest,
    request: &TaskRequest,
    server: Option<&str>,
) -> String {
    let mut request = request.clone();
    for argument in command.arguments.iter().filter(|argument| takes_file(argument)) {
        if let Some(input) = request.arguments.get_mut(&argument.name) {
            let name = |it: &String| it.split_once('/').map_or(&**it, |(_, name)| name).to_owned();
            *input = ArgumentInput::List(input.texts().iter().map(name).collect());
        }
    }
    let spellings = quorate_spec::FlagSpellings::of(command);
    let (name, line) = (&command.name, request.command_line_for(Some(&spellings)));
    let server = server.map(|url| format!(" --server {}", shell_quote(url))).unwrap_or_default();
    format!("quorate{server} {name} -c {cluster}{}", line.strip_prefix(name).unwrap_or_default())
}

fn wave(number: usize, nodes: &[Value]) -> Markup {
    let mut nodes = nodes.to_vec();
    nodes.sort_by_cached_key(|node| text(node).parse::<IpAddr>().ok());
    html! {
        li {
            b { "Wave " (number) }
            div {
                @for node in nodes.iter().take(MAX_NAMED) { span.label.mono { (text(node)) } " " }
                @if nodes.len() > MAX_NAMED {
                    span.muted { "and " (nodes.len() - MAX_NAMED) " more" }
                }
            }
        }
    }
}

fn stage(stage: &Value) -> Markup {
    let waves = Vec::from_iter((1..).zip(list(&stage["waves"])).map(|(at, it)| wave(at, list(it))));
    let ((first, rest), blocked) =
        (waves.split_at(waves.len().min(MAX_NAMED)), list(&stage["held"]));
    let is_change = stage["change"].is_string();
    let impact = if is_change { "changes the topology" } else { text(&stage["impact"]) };
    html! {
        .stage {
            .summary {
                h3 { (text(&stage["name"])) }
                span.muted { (counted(waves.len(), "wave")) " · " (impact) }
                @if stage["no_way_back"].is_string() { (Badge(Tone::Bad, "irreversible")) }
                @if stage["pause"].is_string() { (Badge(Tone::Pause, "pauses first")) }
            }
            @let notes = ["summary", "no_way_back", "pause"].map(|key| stage[key].as_str());
            @for note in notes.into_iter().flatten() {
                p.muted { (sentence(note)) }
            }
            @for exception in list(&stage["exceptions"]["text"]) {
                (notice(Tone::Warn, html! { "This stage " (text(exception)) "." }))
            }
            @if let Some(advice) = stage["if_stopped"].as_str().filter(|_| is_change) {
                p.muted { "If you stop here: " (sentence(advice)) }
            }
            ol.waves { @for wave in first { (wave) } }
            @if !rest.is_empty() {
                details {
                    summary { (counted(rest.len(), "more wave")) }
                    ol.waves { @for wave in rest { (wave) } }
                }
            }
            @if let Some(one) = blocked.first() {
                (notice(Tone::Warn, html! {
                    b { (counted(blocked.len(), "node")) " blocked now. " }
                    (text(&one["node"])) ": " (sentence(text(&one["reason"]["text"])))
                }))
            }
        }
    }
}

/// Returns the badge of a command or of a plan.
pub(super) fn consequence_badge(class: Consequence, command: &Manifest) -> Badge {
    let tone = match class {
        Consequence::Reads => Tone::Idle,
        Consequence::AddsLoad => Tone::Info,
        Consequence::StopsNodes => Tone::Warn,
        Consequence::Irreversible => Tone::Bad,
    };
    Badge(tone, class.text_for(&CommandRoles::of(command)))
}

/// Renders the fields that both forms have. `asks` is the kind of cluster that wants its name.
fn common_fields(
    context: &PageContext,
    (cluster, asks): (&Cluster, Option<&str>),
    planned: &str,
    id: &str,
) -> Markup {
    html! {
        (context.form_token_field())
        input type="hidden" name="planned" value=(planned);
        @if let Some(kind) = asks {
            .field {
                label for=(id) {
                    "This is a " (kind) " cluster. Type " code { (cluster.name) } " to confirm"
                }
                input id=(id) name="confirm" required autocomplete="off" autocapitalize="off"
                    spellcheck="false";
            }
        }
    }
}

fn schedule_form(common: Markup) -> Markup {
    let input =
        |name, label, help| Input { name, label, help, is_required: true, ..Input::default() };
    let deadline = input("deadline", "Overdue after", "The time without a success, such as `8d`");
    html! {
        form method="post" action="/schedules" data-quick {
            (input("name", "Name", "").text())
            (input("cron", "When", "Five cron fields such as `0 2 * * SUN`, or `@every 6h`").text())
            (Input { value: "UTC", ..input("zone", "Time zone", "Such as `Europe/Berlin`") }.text())
            (Input { is_required: false, ..deadline }.text())
            (common)
            .buttons { button.primary { "Save the schedule" } }
        }
    }
}

/// Renders the API's report of a plan. `server` is the URL at which the user reaches the server.
pub(in crate::dashboard) fn render(
    context: &PageContext,
    (cluster, command): (&Cluster, &Manifest),
    request: TaskRequest,
    report: &rest::Report,
    server: Option<&str>,
) -> Result<Markup, Problem> {
    let (plan, line) = (&report.result, command_line(&cluster.name, command, &request, server));
    let flags = [request.weakening_flags(&cluster.spec), request.declared_risks(command)];
    let weakening = quorate_spec::FlagSpellings::of(command).shown_list(&flags.concat());
    let needs_approval = !weakening.is_empty() && context.rights.role != Role::Admin;
    let class: Consequence =
        serde_json::from_value(plan["effect"].clone()).map_err(|_| Problem::internal())?;
    // A lower `--impact` does not spare a restart the question.
    let is_lowered = request.impact.is_some() && command.impact == quorate_contract::Impact::Down;
    let needs_consent = cluster.spec.is_protected() && (class.needs_consent() || is_lowered);
    let asks = is_production(&cluster.spec.labels).then_some("production");
    let asks = asks.or(needs_consent.then_some("protected"));
    let (digest, key) = (report.digest.clone().unwrap_or_default(), random_text()?);
    let planned = PlannedRequest { cluster: cluster.name.clone(), request, digest, key }.encode();
    let targets = counted(plan["targets"].as_u64().unwrap_or(0) as usize, "node");
    // All nodes are targets of a topology change, but few of them join or leave.
    let changes_ring = list(&plan["stages"]).iter().any(|it| it["change"].is_string());
    let schedule =
        schedule_form(common_fields(context, (cluster, asks), &planned, "confirm-schedule"));
    let help = "The approver sees it, and the audit log keeps it";
    let reason = Input { name: "reason", label: "Reason", help, ..Input::default() };
    let body = html! {
        .body {
            dl.facts {
                div { dt { "Effect" } dd #effect { (consequence_badge(class, command)) } }
                div { dt { "Targets" } dd { (targets) } }
                div { dt { "Strategy" } dd { (text(&plan["strategy"])) } }
                div.long { dt { "Protects" } dd { (text(&plan["keeps"])) } }
                @if let Some(pauses) = plan["pauses"]["text"].as_str() {
                    div.long { dt { "Pauses" } dd { (pauses) } }
                }
                @if let Some(start) = plan["windows"]["starts"].as_str().and_then(parse_date_time) {
                    div { dt { "Its window opens" } dd { (time(start)) } }
                }
            }
            @for warning in list(&plan["warnings"]) {
                (notice(Tone::Warn, sentence(text(warning))))
            }
            @if let Some(problem) = list(&plan["checks"]["problems"]).first() {
                (notice(Tone::Bad, html! {
                    b { "This job would fail now. " } (sentence(text(&problem["text"])))
                }))
            }
            @for it in list(&plan["stages"]) { (stage(it)) }
            p.muted { "The real order may differ: each node begins as soon as it is safe." }
            h3 { "Checks" }
            (super::plan_checks::render(&plan["checks"]))
            details {
                summary { "The whole plan as text" }
                pre.output tabindex="0" {
                    @for message in &report.messages { (message) "\n" }
                    (report.text)
                }
            }
            details #as-command {
                summary { "The same on the command line" }
                (copyable("command-line", &line))
            }
            @if !weakening.is_empty() {
                (notice(Tone::Warn, html! {
                    (sentence(&weakening)) " weakens a safety check."
                    @if needs_approval { " The job waits until another operator approves it." }
                }))
            }
            #stale hidden { (notice(Tone::Info, "The form has changed. Show the plan again.")) }
            form #start method="post" action="/jobs" data-quick {
                @if needs_approval { (reason.text()) }
                (common_fields(context, (cluster, asks), &planned, "confirm-run"))
            }
            .buttons {
                button.primary #run form="start" {
                    @if needs_approval { "Ask for approval" }
                    @else if changes_ring { "Run " (command.name) }
                    @else { "Run " (command.name) " on " (targets) }
                }
                (dialog("schedule", ("Schedule it", ""), schedule))
            }
        }
    };
    Ok(card(
        "plan-card",
        "Plan",
        html! { span.muted { "Nothing was changed" } },
        with_cluster(&cluster.name, body),
    ))
}
