//! Renders the notices that a job sends to its receivers, as text and JSON.
use crate::{
    counted, event_lines, failure_text::failure_text, job_progress::end_line,
    job_result::JobResult, json_events::end_word, own_flags::reason_text,
    plugin_report::quoted_findings, time_format::timestamp,
};
use quorate_journal::{DueNotice, HoldCause, JobView, Notice, NoticeKind};
use quorate_ring::NodeId;
use quorate_schedule::Outcome;
use serde_json::{Value, json};

/// The maximum number of nodes that a notice's text names.
const MAX_NAMED_NODES: usize = 5;

/// The maximum length of a notice's text.
const MAX_TEXT_CHARS: usize = 2_000;

/// Renders a notice as self-contained text. `why` is the journal error, if the notice is about one.
/// Such an error holds the whole job, so no node is named.
pub fn notice_text(view: &JobView, due: &DueNotice, why: &str) -> String {
    let what = match &due.kind {
        NoticeKind::Failed => failed_text(view, &due.nodes),
        NoticeKind::Held if due.nodes.is_empty() => event_lines::journal_error_text(why),
        NoticeKind::Held => held_text(view, &due.nodes),
        NoticeKind::Ended(end) => {
            let findings =
                quoted_findings(view).into_iter().map(|text| format!("; finding: {text}"));
            end_line(view, Some(end)) + &String::from_iter(findings)
        }
        NoticeKind::Detached => format!("{}: {why}", end_line(view, None)),
    };
    let created = &view.definition;
    let (command, cluster) = (&created.command.name, created.cluster_label());
    // The text of an end already names its stage.
    let stage =
        view.job.stage().filter(|_| matches!(due.kind, NoticeKind::Failed | NoticeKind::Held));
    let stage = stage.map(|it| format!(", stage {}", it.planned.name)).unwrap_or_default();
    let text = format!("{command} on {cluster}, job {}{stage}: {what}", created.job);
    // A command's failure message is arbitrary text, and this goes into an environment variable.
    text.chars().filter(|c| *c != '\0').take(MAX_TEXT_CHARS).collect()
}

/// Renders a notice as JSON, in the form of an event. `at` is its creation time.
pub fn notice_json(view: &JobView, notice: &Notice, at: u64) -> Value {
    let (event, result) = match &notice.kind {
        NoticeKind::Failed => ("failed", None),
        NoticeKind::Held => ("held", None),
        NoticeKind::Ended(end) => ("ended", Some(end_word(Some(end)))),
        NoticeKind::Detached => ("ended", Some(end_word(None))),
    };
    let nodes: Vec<&str> = notice.nodes.iter().map(|node| view.key(*node).0.as_str()).collect();
    let mut value = json!({
        "format": 1,
        "time": timestamp(at),
        "event": event,
        "job": view.definition.job.0,
        "cluster": view.definition.topology.cluster.as_str(),
        "notice": notice.id,
        "command": view.definition.command.name,
        "nodes": nodes,
        "text": notice.text,
    });
    if let NoticeKind::Ended(end) = &notice.kind {
        JobResult::new(view, Some(end)).add_to(&mut value);
    }
    if let Some(result) = result {
        value["result"] = json!(result);
    }
    value
}

/// Names the first few nodes, with their count if there are several.
fn nodes_text(view: &JobView, nodes: &[NodeId]) -> String {
    let few: Vec<&str> =
        nodes.iter().take(MAX_NAMED_NODES).map(|id| view.key(*id).0.as_str()).collect();
    let few = few.join(", ");
    match nodes.len() {
        0..=1 => few,
        all if all <= MAX_NAMED_NODES => format!("{} ({few})", counted(all, "node")),
        all => format!("{} ({few}, …)", counted(all, "node")),
    }
}

fn failed_text(view: &JobView, nodes: &[NodeId]) -> String {
    let why = nodes.first().and_then(|node| {
        let run = view.job.nodes().get(node)?;
        Some(match &run.outcome {
            Some(Outcome::Failed { code, message, .. }) => failure_text(code, message),
            _ => event_lines::timeout_text(view, *node, run),
        })
    });
    let first = if nodes.len() > 1 { "; first failure" } else { "" };
    format!("{} failed{first}: {}", nodes_text(view, nodes), why.unwrap_or_default())
}

fn held_text(view: &JobView, nodes: &[NodeId]) -> String {
    let topology = view.job.topology();
    let why = nodes.first().and_then(|node| {
        Some(match view.notices.hold_cause(*node)? {
            HoldCause::Reason(reason) => reason_text(&view.definition, topology, reason),
            HoldCause::Gate(gate) => gate.text(topology),
            HoldCause::Connection(text) | HoldCause::Stall(text) => text.clone(),
            HoldCause::Reboot => "it has not come back from its reboot".into(),
        })
    });
    let is = if nodes.len() > 1 { "are blocked; first reason" } else { "is blocked" };
    format!("{} {is}: {}", nodes_text(view, nodes), why.unwrap_or_default())
}
