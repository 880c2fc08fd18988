//! What `show` prints of a job: its head and a line for each target, or JSON.
use crate::{
    events::{gate_json, outcome_json},
    jobs::head,
    lines::{failure, held, out_of_time},
    progress::{cut_off, progress, state},
    reasons::reason_json,
    rollback::is_still_out,
    stages::{counted_in, dropped, stages_json, stages_table},
    time::{duration, timestamp},
};
use quorate_journal::{Asked, JobView};
use quorate_ring::NodeId;
use quorate_schedule::{NodeRun, Outcome, Phase};
use serde_json::{Value, json};
use std::fmt::Write;

/// Everything about one job: its head, then one line per target.
pub fn job_report(view: &JobView, running: bool) -> String {
    let mut text = String::new();
    let sum = progress(view);
    let elapsed = duration(view.newest_at - view.created_at);
    let _ = writeln!(text, "job      {}", view.created.job);
    let _ = writeln!(text, "command  {}", view.created.command.summary);
    let _ = writeln!(text, "cluster  {}", view.created.topology.cluster);
    let _ = writeln!(
        text,
        "state    {}, {} of {} done, {} failed, {} skipped{}, {elapsed}",
        state(view, running),
        sum.done,
        sum.targets,
        sum.failed,
        sum.skipped,
        counted_in(view)
    );
    text.push_str(&stages_table(view));
    let dropped = dropped(view).join(", ");
    if view.job.stage().is_some() && !dropped.is_empty() {
        let _ = writeln!(text, "left out {dropped}");
    }
    let _ = writeln!(text);
    // A job ends with runs only where they wait for a claim.
    let left = if view.job.end().is_some() { "stopped" } else { "cut off" };
    let width = view.roster.hosts.iter().map(|h| h.key.0.len()).max().unwrap_or(0);
    for (node, run) in view.job.nodes() {
        let place = view.job.topology().node(*node);
        let spent = match (run.started_at, run.confirmed_at.or(run.ended_at)) {
            (Some(start), Some(end)) => duration(end.saturating_sub(start)),
            _ => String::new(),
        };
        let line = format!(
            "{:<width$}  {:<6} {:<6} {:<10} {:>7}  {}",
            view.key(*node),
            place.data_center,
            place.rack,
            if run.phase == Phase::Running && !running { left } else { run.phase.word() },
            spent,
            what(view, *node, run, running),
        );
        let _ = writeln!(text, "{}", line.trim_end());
    }
    text
}

fn what(view: &JobView, node: NodeId, run: &NodeRun, running: bool) -> String {
    let topology = view.job.topology();
    let gate = || run.gate.as_ref().map(|gate| gate.text(topology)).unwrap_or_default();
    match (&run.outcome, run.phase) {
        (Some(Outcome::Failed { code, message }), _) => {
            let out = if is_still_out(view, run) { ", still out" } else { "" };
            format!("{}{out}", failure(code, message))
        }
        (None, Phase::Failed) => out_of_time(view, node, run),
        (_, Phase::Confirming) => gate(),
        (Some(Outcome::Done(text) | Outcome::Skipped(text)), _) => text.clone(),
        (None, Phase::Running) if !running => cut_off(view, node),
        // What held it when the job ended says nothing of now.
        (None, Phase::Waiting) if running => {
            held(view, run).map(|reason| reason.text(topology)).unwrap_or_default()
        }
        (None, _) => String::new(),
    }
}

/// One line for each node that was left in the middle of its command, which `continue` goes on
/// with.
pub fn left_lines(view: &JobView) -> Vec<String> {
    let line = |node: NodeId| format!("{} was {}", view.key(node), cut_off(view, node));
    view.job.in_phase(Phase::Running).map(line).collect()
}

/// One job: its head, and each of its targets.
pub fn job_json(view: &JobView, running: bool) -> Value {
    let mut value = head(view, running);
    value["format"] = json!(1);
    if let Some(Asked::Known(spec)) = &view.created.spec {
        value["line"] = json!(spec.to_line());
    }
    if !view.job.policy().stages.is_empty() {
        value["stages"] = stages_json(view);
        value["left_out"] = json!(dropped(view));
    }
    value["nodes"] =
        view.job.nodes().iter().map(|(node, run)| node_json(view, *node, run, running)).collect();
    value
}

fn node_json(view: &JobView, node: NodeId, run: &NodeRun, running: bool) -> Value {
    let (topology, place) = (view.job.topology(), view.job.topology().node(node));
    let mut value = json!({
        "node": view.key(node).0,
        "host": view.roster.hosts[node.index()].host,
        "data_center": place.data_center.as_str(),
        "rack": place.rack.as_str(),
        "state": run.phase.word(),
        "out": run.out,
        "attempt": run.attempt,
        // Its command was cut off, and nobody goes on with it.
        "left": run.phase == Phase::Running && !running,
    });
    let times = [
        ("started", run.started_at),
        ("command_ended", run.ended_at),
        ("confirmed", run.confirmed_at),
    ];
    for (name, at) in times {
        if let Some(at) = at {
            value[name] = json!(timestamp(at));
        }
    }
    if let Some(outcome) = &run.outcome {
        value["outcome"] = outcome_json(outcome);
    }
    if let Some(gate) = &run.gate {
        value["gate"] = gate_json(topology, gate);
    }
    // What held it when the job ended says nothing of now.
    if let (Phase::Waiting, true, Some(reason)) = (run.phase, running, held(view, run)) {
        value["reason"] = reason_json(topology, &reason);
    }
    if let Some(progress) = view.progress.get(&node) {
        value["progress"] = json!(progress);
    }
    value
}
