//! What those read who don't watch.
use crate::{counted, events::end_word, lines, progress::end_line, time::timestamp};
use quorate_journal::{Due, HeldBy, JobView, News, Notice};
use quorate_ring::NodeId;
use quorate_schedule::Outcome;
use serde_json::{Value, json};

/// How many nodes a notice names in its words.
const NAMED: usize = 5;

/// Most characters of its words.
const LONGEST: usize = 2_000;

/// A notice in words that can stand alone. `why`: what is wrong with the journal, where that is the
/// news; a job that is held by it is so as a whole, and no node is named.
pub fn notice_text(view: &JobView, due: &Due, why: &str) -> String {
    let what = match &due.news {
        News::Failed => failed(view, &due.nodes),
        News::Held if due.nodes.is_empty() => {
            format!(
                "it waits until its journal can be written, and starts nothing meanwhile: {why}"
            )
        }
        News::Held => held(view, &due.nodes),
        News::Ended(end) => end_line(view, Some(end)),
        News::Left => format!("{}: {why}", end_line(view, None)),
    };
    let created = &view.created;
    let (command, cluster) = (&created.command.name, &created.topology.cluster);
    // An end names its stage itself.
    let stage = view.job.stage().filter(|_| matches!(due.news, News::Failed | News::Held));
    let stage = stage.map(|it| format!(", stage {}", it.planned.name)).unwrap_or_default();
    let text = format!("{command} on {cluster}, job {}{stage}: {what}", created.job);
    // What a command says of its failure may be anything, and this goes into an environment.
    text.chars().filter(|c| *c != '\0').take(LONGEST).collect()
}

/// A notice for programs, as an event is told. `at`: when it was made.
pub fn notice_json(view: &JobView, notice: &Notice, at: u64) -> Value {
    let (event, result) = match &notice.news {
        News::Failed => ("failed", None),
        News::Held => ("held", None),
        News::Ended(end) => ("ended", Some(end_word(Some(end)))),
        News::Left => ("ended", Some(end_word(None))),
    };
    let nodes: Vec<&str> = notice.nodes.iter().map(|node| view.key(*node).0.as_str()).collect();
    let mut value = json!({
        "format": 1,
        "time": timestamp(at),
        "event": event,
        "job": view.created.job.0,
        "cluster": view.created.topology.cluster.as_str(),
        "notice": notice.id,
        "command": view.created.command.name,
        "nodes": nodes,
        "text": notice.text,
    });
    if let Some(result) = result {
        value["result"] = json!(result);
    }
    value
}

/// Several nodes, of which the first stands for all.
fn named(view: &JobView, nodes: &[NodeId]) -> String {
    let few: Vec<&str> = nodes.iter().take(NAMED).map(|id| view.key(*id).0.as_str()).collect();
    let few = few.join(", ");
    match nodes.len() {
        0..=1 => few,
        all if all <= NAMED => format!("{} ({few})", counted(all, "node")),
        all => format!("{} ({few}, …)", counted(all, "node")),
    }
}

fn failed(view: &JobView, nodes: &[NodeId]) -> String {
    let why = nodes.first().and_then(|node| {
        let run = view.job.nodes().get(node)?;
        Some(match &run.outcome {
            Some(Outcome::Failed { code, message }) => lines::failure(code, message),
            _ => lines::out_of_time(view, *node, run),
        })
    });
    let first = if nodes.len() > 1 { ", the first of them" } else { "" };
    format!("{} failed{first}: {}", named(view, nodes), why.unwrap_or_default())
}

fn held(view: &JobView, nodes: &[NodeId]) -> String {
    let topology = view.job.topology();
    let why = nodes.first().and_then(|node| {
        Some(match view.notices.held_by(*node)? {
            HeldBy::Reason(reason) => reason.text(topology),
            HeldBy::Gate(gate) => gate.text(topology),
            HeldBy::Connection(text) => text.clone(),
            HeldBy::Reboot => "it was told to go down, and isn't back".into(),
        })
    });
    let is = if nodes.len() > 1 { "are held, the first of them" } else { "is held" };
    format!("{} {is}: {}", named(view, nodes), why.unwrap_or_default())
}
