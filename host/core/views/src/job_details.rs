//! Renders the output of `show`: a job's header and one line for each target, or JSON.
use crate::{
    cluster_warnings::is_initial_warning,
    event_lines::{hold_reason, timeout_text},
    failure_text::failure_text,
    job_percent::job_percent,
    job_progress::{
        count_overall_phases, interrupted_text, job_state_word, overall_phases, paused_runs,
        reported_percent, unselected_targets,
    },
    job_result::JobResult,
    job_summary::JobSummary,
    json_events::{gate_json, outcome_json},
    own_flags::reason_text,
    plugin_report::report_items_json,
    rolled_back_nodes::health_suffix,
    stage_text::{
        dropped_targets, earlier_failed_stage, position_suffix, stages_json, stages_table,
    },
    time_format::{date_time, duration, timestamp},
    undo_commands::{undo_commands, undo_text},
    wait_explanations::reason_json,
};
use quorate_journal::{JobView, StoredSpec};
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, NodeRun, Outcome};
use serde_json::{Value, json};
use std::fmt::Write;

/// Renders one job: its header, then one line per target.
pub fn job_report(view: &JobView, running: bool) -> String {
    header_text(view, running) + "\n" + &nodes_text(view, running)
}

/// Returns the whole command line of a job; `None` if its journal has none that can be read.
fn command_line(view: &JobView) -> Option<String> {
    let Some(StoredSpec::Known(spec)) = &view.definition.spec else { return None };
    Some(spec.to_command_line(&view.definition.command.roles().spellings))
}

fn header_text(view: &JobView, running: bool) -> String {
    let mut text = String::new();
    let (sum, unselected) = (count_overall_phases(view), unselected_targets(view).len());
    let elapsed = duration(view.last_record_at - view.created_at);
    let command = command_line(view).unwrap_or_else(|| view.definition.command.summary.clone());
    let _ = writeln!(text, "job      {}", view.definition.job);
    let _ = writeln!(text, "created  {} UTC", date_time(view.created_at));
    if let Some(operator) = &view.definition.operator {
        let _ = writeln!(text, "user     {operator}");
    }
    let saved = view.definition.cluster_name().map(|name| format!(" (saved as {name})"));
    let _ = writeln!(
        text,
        "cluster  {}{}",
        view.definition.topology.cluster,
        saved.unwrap_or_default()
    );
    let _ = writeln!(text, "command  {command}");
    let _ = writeln!(
        text,
        "state    {}, {} of {} done, {} failed, {} skipped{}, {elapsed}",
        job_state_word(view, running),
        sum.done,
        sum.targets - unselected,
        sum.failed,
        sum.skipped - unselected,
        position_suffix(view)
    );
    let result = JobResult::new(view, view.job.end());
    if result.findings > 0 {
        let _ = writeln!(text, "findings {}", result.findings);
    }
    for reason in &result.partial {
        let _ = writeln!(text, "partial  {reason}");
    }
    for step in &result.next_steps {
        let _ = writeln!(text, "next     {step}");
    }
    if is_interrupted_between_runs(view, running) {
        let _ = writeln!(text, "next     run `quorate continue {}`", view.definition.job);
    }
    if running && view.job.paused().is_some() {
        let has_pieces = view.job.stage().is_some_and(|stage| stage.planned.claims);
        let what = if has_pieces { "running nodes begin no new work" } else { "no node begins" };
        let _ = writeln!(text, "paused   {what} until `quorate resume {}`", view.definition.job);
    }
    if let percent @ ..100 = job_percent(view) {
        let stage = reported_percent(view).filter(|_| view.job.stage().is_some());
        let stage = stage.map(|percent| format!(" ({percent} % of this stage)"));
        let _ = writeln!(text, "progress {percent} %{}", stage.unwrap_or_default());
    }
    for warning in view.messages.iter().filter(|message| is_initial_warning(view, message)) {
        let _ = writeln!(text, "warning  {}", warning.text);
    }
    text.push_str(&undo_text(view));
    text.push_str(&stages_table(view));
    let dropped = dropped_targets(view).join(", ");
    if view.job.stage().is_some() && !dropped.is_empty() {
        let _ = writeln!(text, "skipped  {dropped}");
    }
    text
}

/// Returns `true` if the job was interrupted, and no node's line says how to continue it.
fn is_interrupted_between_runs(view: &JobView, running: bool) -> bool {
    let is_open = view.job.end().is_none() && view.job.cancelled().is_none() && !view.handed_over;
    is_open && !running && view.job.in_phase(NodePhase::Running).next().is_none()
}

fn nodes_text(view: &JobView, running: bool) -> String {
    let mut text = String::new();
    // A job ends with running nodes only if they wait for a claim.
    let left = if view.job.end().is_some() { "stopped" } else { "interrupted" };
    let width = view.roster.hosts.iter().map(|h| h.key.0.len()).max().unwrap_or(0);
    let (paused, unselected) = (paused_runs(view), unselected_targets(view));
    for (node, overall) in overall_phases(view) {
        let place = view.job.topology().node(node);
        let run = view.job.nodes().get(&node);
        let failed_stage =
            earlier_failed_stage(view, node).filter(|_| overall == NodePhase::Failed);
        let (state, spent, detail) = match (run, failed_stage) {
            // A later success must not hide the failure.
            (_, Some(stage)) if run.is_none_or(|run| run.phase != NodePhase::Failed) => {
                (overall.word(), String::new(), format!("in stage {stage}"))
            }
            (Some(run), _) => {
                let is_left = run.phase == NodePhase::Running && !running;
                let times = run.started_at.zip(run.confirmed_at.or(run.ended_at));
                let spent = times.map(|(start, end)| duration(end.saturating_sub(start)));
                let word = if paused.contains(&node) { "paused" } else { run.phase.word() };
                let state = if is_left { left } else { word };
                (state, spent.unwrap_or_default(), node_detail(view, node, run, running))
            }
            (None, _) if unselected.contains(&node) => ("not chosen", String::new(), String::new()),
            (None, _) => (overall.word(), String::new(), other_stage_detail(overall).into()),
        };
        let is_over = view.job.end().is_some() || view.job.cancelled().is_some();
        let is_untouched = state == NodePhase::Waiting.word()
            && run.is_none_or(|run| run.attempt == 0 && !run.out);
        let state = if is_over && is_untouched { "not begun" } else { state };
        let (key, dc, rack) = (view.key(node), &place.data_center, &place.rack);
        let line = format!("{key:<width$}  {dc:<6} {rack:<6} {state:<11} {spent:>7}  {detail}");
        let _ = writeln!(text, "{}", line.trim_end());
    }
    text
}

/// Returns the detail of a target that takes no part in the current stage.
fn other_stage_detail(overall: NodePhase) -> &'static str {
    match overall {
        NodePhase::Done => "in an earlier stage",
        NodePhase::Waiting => "for a later stage",
        _ => "",
    }
}

fn node_detail(view: &JobView, node: NodeId, run: &NodeRun, running: bool) -> String {
    let topology = view.job.topology();
    let gate = || run.gate.as_ref().map(|gate| gate.text(topology)).unwrap_or_default();
    match (&run.outcome, run.phase) {
        (Some(Outcome::Failed { code, message, .. }), _) => {
            format!("{}{}", failure_text(code, message), health_suffix(view, run))
        }
        (None, NodePhase::Failed) => timeout_text(view, node, run),
        (_, NodePhase::Confirming) => gate(),
        (Some(Outcome::Done(text) | Outcome::Skipped(text)), _) => text.clone(),
        (None, NodePhase::Running) if !running => interrupted_text(view, node),
        (None, NodePhase::Running) => {
            let is_acting = view.actions.get(&node).is_some_and(|action| action.close.is_none());
            let gate = (!is_acting && run.gate.is_some()).then(gate);
            Vec::from_iter(view.progress.get(&node).cloned().into_iter().chain(gate)).join(": ")
        }
        // The reason that held it when the job ended is out of date.
        (None, NodePhase::Waiting) if running => hold_reason(view, run)
            .map(|reason| reason_text(&view.definition, topology, &reason))
            .unwrap_or_default(),
        // An earlier stage may have changed the node.
        (None, NodePhase::Waiting) if view.job.stages().len() > 1 => "in this stage".into(),
        (None, _) => String::new(),
    }
}

/// Returns one line for each node that was interrupted in its command, which `continue` picks up.
pub fn interrupted_lines(view: &JobView) -> Vec<String> {
    let line = |node: NodeId| format!("{} was {}", view.key(node), interrupted_text(view, node));
    view.job.in_phase(NodePhase::Running).map(line).collect()
}

/// Renders one job as JSON: its summary and each of its targets.
pub fn job_json(view: &JobView, running: bool) -> Value {
    let mut value = json!(JobSummary::new(view).to_json(running));
    value["format"] = json!(1);
    if let Some(line) = command_line(view) {
        value["line"] = json!(line);
    }
    JobResult::new(view, view.job.end()).add_to(&mut value);
    if let Some(items) = report_items_json(view) {
        value["report"] = items;
    }
    let undo = undo_commands(view);
    if !undo.is_empty() {
        value["undo"] = json!(undo);
    }
    value["user"] = json!(view.definition.operator);
    value["percent"] = json!(reported_percent(view));
    if !view.job.policy().stages.is_empty() {
        value["stages"] = stages_json(view);
        value["left_out"] = json!(dropped_targets(view));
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
        "state": run.phase.as_str(),
        "out": run.out,
        "attempt": run.attempt,
        // Its command was interrupted, and no process continues it.
        "left": run.phase == NodePhase::Running && !running,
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
        value["outcome"] = outcome_json(view, outcome);
    }
    if let Some(gate) = &run.gate {
        value["gate"] = gate_json(topology, gate);
    }
    // The reason that held it when the job ended is out of date.
    if let (NodePhase::Waiting, true, Some(reason)) = (run.phase, running, hold_reason(view, run)) {
        value["reason"] = reason_json(&view.definition, topology, &reason);
    }
    if let Some(progress) = view.progress.get(&node) {
        value["progress"] = json!(progress);
    }
    value
}
