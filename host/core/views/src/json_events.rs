//! Renders a job's events as JSON objects. `docs/reference/json.md` describes each.
use crate::{
    event_lines::call_texts,
    forecast::windows_json,
    job_progress::{count_phases, end_line},
    job_result::JobResult,
    output_line_splitter::OutputLine,
    own_flags::cause_text,
    plan::{guarantee_text, strategy_name},
    plugin_report::report_items_json,
    stage_text::planned_json,
    time_format::timestamp,
    wait_explanations::reason_json,
};
use quorate_journal::{
    ActionClose, ActionId, Exit, JobDefinition, JobView, JournalEntry, LogLevel, Record, remedy_of,
};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{
    CheckedProposal, FailureBudget, GateFailure, Impact, JobEnd, MachineEvent, MaxOut, NodePhase,
    Outcome, StopCause, Transition,
};
use serde_json::{Value, json};

/// The version of the objects. Members are only ever added to it.
const FORMAT: u32 = 1;

/// Returns the event for a record, or `None` if it has none at this verbosity. The record must
/// already be applied to `view`.
pub fn event_json(view: &JobView, entry: &JournalEntry, verbosity: u8) -> Option<Value> {
    let at = |node: &NodeId, name, extra| Some(event(view, entry.at, name, Some(*node), extra));
    match &entry.record {
        Record::Created(created) => {
            Some(event(view, entry.at, "created", None, created_json(created)))
        }
        Record::Step(step) => Some(step_event(view, step, entry.at)),
        Record::Intended { action, node, summary, .. } => {
            let mut extra = action_json(action);
            extra["summary"] = json!(summary);
            at(node, "action-intended", extra)
        }
        Record::Claimed { .. } => None,
        Record::Finished { action, node, close } => {
            let mut extra = action_json(action);
            add_close_members(close, &mut extra);
            at(node, "action-finished", extra)
        }
        Record::Connection { node, text, .. } => at(node, "connection", json!({ "text": text })),
        Record::Observed { node, request, answer } => match verbosity {
            0 | 1 => None,
            _ => at(node, "observed", json!({ "request": request, "answer": answer })),
        },
        Record::Answered { node, request: Some(request), answer, .. } if verbosity >= 2 => {
            let (request, answer) = call_texts(request, answer);
            at(node, "observed", json!({ "request": request, "answer": answer }))
        }
        Record::Diverged { node, call, before, now } => {
            at(node, "diverged", json!({ "call": call, "before": before, "now": now }))
        }
        Record::Run { .. } | Record::Answered { .. } | Record::Blob(_) => None,
        Record::Log { level: LogLevel::Debug, .. } if verbosity < 1 => None,
        Record::Log { node, level, text } => {
            let extra = json!({ "level": level_word(*level), "text": text });
            Some(event(view, entry.at, "log", *node, extra))
        }
        Record::Progress { node, text, count } => {
            let mut fields = json!({ "text": text });
            set_if_some(&mut fields, "done", count.map(|count| count.done));
            set_if_some(&mut fields, "total", count.map(|count| count.total));
            set_if_some(&mut fields, "left_ms", count.and_then(|count| count.left_ms));
            at(node, "progress", fields)
        }
        Record::NodeLocated { node, address, host } => {
            at(node, "found", json!({ "address": address.to_string(), "host": host }))
        }
        // Reported as progress, and a stall also as a warning.
        Record::Streams { .. } => None,
        // A retry may replace it, so the whole report is one event at the end.
        Record::Returned { .. } => None,
        // Its call is reported.
        Record::BackupReported { .. } | Record::Repaired { .. } | Record::Noted { .. } => None,
        // Reported through their consequences, and by `plugin why`.
        Record::Addresses(_) | Record::Granted(_) => None,
        // A warning follows it.
        Record::ComponentReplaced(_) | Record::Corrected(_) => None,
        // Nothing is running at that point.
        Record::HandedOver | Record::Adopted { .. } => None,
        // Meant for notice receivers.
        Record::ReceiversChanged(_) | Record::Notice(_) | Record::Delivered { .. } => None,
        Record::Warning { text } => {
            Some(event(view, entry.at, "warning", None, json!({ "text": text })))
        }
    }
}

fn step_event(view: &JobView, step: &Transition, at: u64) -> Value {
    let topology = view.job.topology();
    let of = |node: &NodeId, name, extra| event(view, at, name, Some(*node), extra);
    let all = |name, extra| event(view, at, name, None, extra);
    match step {
        Transition::RunnerStarted { stop_after, same_run } => {
            let mut extra = json!({
                "summary": view.definition.command.summary,
                "counts": counts_json(view),
            });
            set_if_some(&mut extra, "stop_after", *stop_after);
            set_if_some(&mut extra, "same_run", same_run.then_some(true));
            all("taken-up", extra)
        }
        Transition::Started { node, attempt, generation } => {
            let mut extra = json!({ "attempt": attempt });
            set_if_some(&mut extra, "generation", *generation);
            of(node, "started", extra)
        }
        Transition::Ended { node, outcome } => {
            let mut extra = outcome_json(view, outcome);
            set_if_some(&mut extra, "after_ms", ms_since_start(view, *node, at));
            of(node, "command-ended", extra)
        }
        Transition::Confirmed { node } => {
            let mut extra = json!({});
            set_if_some(&mut extra, "after_ms", ms_since_start(view, *node, at));
            of(node, "confirmed", extra)
        }
        Transition::AfterRestart { node, state } => {
            of(node, "after-restart", json!({ "result": state.as_str() }))
        }
        Transition::TimedOut { node, limit_ms, gate } => {
            let mut extra = json!({ "limit_ms": limit_ms });
            set_if_some(&mut extra, "gate", gate.as_ref().map(|gate| gate_json(topology, gate)));
            of(node, "timed-out", extra)
        }
        Transition::StageStarted { nodes } => {
            let nodes: Vec<&str> = nodes.iter().map(|id| view.key(*id).0.as_str()).collect();
            all("stage-begun", json!({ "nodes": nodes }))
        }
        Transition::Checked { problem: None, .. } => all("checked", json!({ "result": "passed" })),
        Transition::Checked { problem: Some(problem), .. } => all(
            "checked",
            json!({ "result": problem.state, "check": problem.name, "detail": problem.detail }),
        ),
        Transition::StageEnded => {
            all("stage-ended", json!({ "soaks_until": view.job.soaks_until().map(timestamp) }))
        }
        Transition::Machine { node, event } => {
            let result = match event {
                MachineEvent::Created(_) => "created",
                MachineEvent::Found(_) => "found",
                MachineEvent::Deleted => "deleted",
            };
            let machine = view.job.machines().get(node).map(|known| &known.machine);
            of(node, "machine", json!({ "result": result, "machine": machine }))
        }
        Transition::StageReassigned { node, other } => {
            of(node, "elsewhere", json!({ "other": view.key(*other).0 }))
        }
        Transition::GivenUp { node } => of(node, "given-up", json!({})),
        Transition::Requeued { node } => of(node, "put-back", json!({})),
        Transition::Retried { node } => of(node, "retried", json!({})),
        Transition::SkippedDown { node } => of(node, "left-down", json!({})),
        Transition::LeftCluster { node } => of(node, "left-cluster", json!({})),
        Transition::RoundObserved { not_up, down } => {
            let shown = not_up.iter().map(|(node, status)| {
                let shown = status.map(|status| status.to_string());
                json!({ "node": view.key(*node).0, "shown": shown, "down": down.contains(node) })
            });
            all("looked", json!({ "not_up": shown.collect::<Vec<_>>() }))
        }
        Transition::Suspected { nodes } => {
            let suspects =
                nodes.iter().map(|(id, sign)| json!({ "node": view.key(*id).0, "sign": sign }));
            all("suspected", json!({ "suspects": suspects.collect::<Vec<_>>() }))
        }
        Transition::TopologyRead(_) | Transition::TopologyChanged(_) => {
            // The view's latest message describes the change.
            let text = view.messages.last().map(|message| message.text.clone());
            all("map", json!({ "text": text, "nodes": topology.nodes.len() }))
        }
        Transition::Proposed(proposed) => all("proposed", proposed_json(view, proposed)),
        Transition::Held { node, reason } => {
            of(node, "held", json!({ "reason": reason_json(&view.definition, topology, reason) }))
        }
        Transition::Unconfirmed { node, gate } => {
            of(node, "unconfirmed", json!({ "gate": gate_json(topology, gate) }))
        }
        Transition::Healthy { node } => {
            of(node, "healthy", json!({ "stable_ms": view.job.policy().stable_ms }))
        }
        Transition::Instructed { issued, refused } => {
            let (what, by) = (issued.instruction.to_string(), &issued.by);
            let issued_at = timestamp(issued.at);
            let extra = json!({ "what": what, "by": by, "asked": issued_at, "refused": refused });
            event(view, at, "instructed", issued.instruction.node(), extra)
        }
        Transition::Stopping { cause } => {
            all("stopping", json!({ "cause": cause_json(view, cause) }))
        }
        Transition::Finished { end } => all("finished", json!({ "result": end_word(Some(end)) })),
    }
}

/// Returns the event for a line that a node printed on `stdout` or `stderr`. `skipped` bytes were
/// dropped before it.
pub fn output_json(
    view: &JobView,
    at: u64,
    node: NodeId,
    stream: &str,
    skipped: usize,
    line: &OutputLine,
) -> Value {
    let mut extra = json!({ "stream": stream, "text": line.text });
    for (name, set) in [("lossy", line.lossy), ("partial", line.partial)] {
        if set {
            extra[name] = json!(true);
        }
    }
    if skipped > 0 {
        extra["skipped_bytes"] = json!(skipped);
    }
    event(view, at, "output", Some(node), extra)
}

/// Returns the event for a stop request: no further node starts, or (`at_once`) the job is left
/// with nodes running.
pub fn stop_requested_json(view: &JobView, at: u64, at_once: bool) -> Value {
    event(view, at, "asked-to-stop", None, json!({ "at_once": at_once }))
}

/// Returns the event for a journal that cannot be written; nothing starts until it can. If `why` is
/// `None`, it can be written again.
pub fn journal_status_json(view: &JobView, at: u64, why: Option<&str>) -> Value {
    match why {
        Some(why) => event(view, at, "journal-waits", None, json!({ "text": why })),
        None => event(view, at, "journal-written", None, json!({})),
    }
}

/// Returns the event for a period without news, with the node counts.
pub fn waiting_json(view: &JobView, at: u64) -> Value {
    event(view, at, "waiting", None, json!({ "counts": counts_json(view) }))
}

/// Returns the event with the report of a job that has ended; `None` if it has no report.
pub fn report_json(view: &JobView, at: u64) -> Option<Value> {
    let mut value = event(view, at, "report", None, json!({}));
    value["report"] = report_items_json(view)?;
    Some(value)
}

/// Returns the last event of a job in this process.
pub fn ended_json(view: &JobView, at: u64, end: Option<&JobEnd>, exit_code: u8) -> Value {
    let left = view.job.in_phase(NodePhase::Running).map(|node| {
        let mut entry = json!({ "node": view.key(node).0 });
        set_if_some(&mut entry, "progress", view.progress.get(&node).map(String::as_str));
        entry
    });
    let mut extra = json!({
        "result": end_word(end),
        "exit_code": exit_code,
        "counts": counts_json(view),
        "text": end_line(view, end),
    });
    JobResult::new(view, end).add_to(&mut extra);
    if end.is_none() {
        extra["left_running"] = left.collect();
    }
    event(view, at, "ended", None, extra)
}

/// Returns the last event of a job in this process if the process `pid` continues it. Without a
/// `pid`, a server does.
pub fn detached_json(view: &JobView, at: u64, pid: impl Into<Option<u32>>) -> Value {
    event(view, at, "left", None, json!({ "pid": pid.into(), "counts": counts_json(view) }))
}

/// Returns the event for a task that waits on a server. `reason` is the server's, and may be null.
pub fn queued_json(time: u64, job: &str, cluster: &str, reason: &Value) -> Value {
    json!({
        "format": FORMAT,
        "time": timestamp(time),
        "event": "queued",
        "job": job,
        "cluster": cluster,
        "reason": reason,
    })
}

/// An error that ended a call, for rendering.
#[derive(Clone, Copy, Debug)]
pub struct ErrorView<'a> {
    /// The error message.
    pub text: &'a str,
    /// The location; may be empty.
    pub at: &'a str,
    /// The suggested next step; may be empty.
    pub hint: &'a str,
    /// The name of the command's argument that is at fault.
    pub argument: Option<&'a str>,
    /// The exit code.
    pub exit_code: u8,
    /// Whether the call failed before it changed anything.
    pub nothing_touched: bool,
}

/// Returns the event for an error, for the same stream as the other events.
pub fn error_json(time: u64, error: &ErrorView<'_>) -> Value {
    let mut value = json!({
        "format": FORMAT,
        "time": timestamp(time),
        "event": "error",
        "text": error.text,
        "exit_code": error.exit_code,
        "nothing_touched": error.nothing_touched,
    });
    set_if_some(&mut value, "at", Some(error.at).filter(|at| !at.is_empty()));
    set_if_some(&mut value, "argument", error.argument);
    set_if_some(&mut value, "hint", Some(error.hint).filter(|hint| !hint.is_empty()));
    value
}

/// Returns the event for clusters whose jobs did not start because of how an earlier cluster's job
/// ended.
pub fn not_started_json(time: u64, clusters: &[String]) -> Value {
    json!({
        "format": FORMAT,
        "time": timestamp(time),
        "event": "not-begun",
        "clusters": clusters,
    })
}

/// Returns an event of `cql` or `stress`, which have no job, with the members of `details`.
pub fn request_event_json(time: u64, event: &str, mut details: Value) -> Value {
    details["format"] = json!(FORMAT);
    details["time"] = json!(timestamp(time));
    details["event"] = json!(event);
    details
}

/// Returns the event that stands for lines dropped because the reader was too far behind.
pub fn dropped_lines_json(time: u64, lines: usize) -> Value {
    json!({
        "format": FORMAT,
        "time": timestamp(time),
        "event": "left-out",
        "lines": lines,
    })
}

/// Builds an event from the common members and its own.
fn event(view: &JobView, at: u64, name: &str, node: Option<NodeId>, extra: Value) -> Value {
    let mut value = json!({
        "format": FORMAT,
        "time": timestamp(at),
        "event": name,
        "job": view.definition.job.0,
        "cluster": view.definition.topology.cluster.as_str(),
    });
    set_if_some(&mut value, "stage", view.job.stage().map(|stage| stage.planned.name.as_str()));
    if let Some(node) = node {
        value["node"] = json!(view.key(node).0);
        if let Some(run) = view.job.nodes().get(&node) {
            value["state"] = json!(run.phase.as_str());
            value["out"] = json!(run.out);
        }
    }
    if let (Some(all), Value::Object(extra)) = (value.as_object_mut(), extra) {
        all.extend(extra);
    }
    value
}

/// Sets a member if there is a value for it.
fn set_if_some(object: &mut Value, name: &str, value: Option<impl Into<Value>>) {
    if let Some(value) = value {
        object[name] = value.into();
    }
}

fn created_json(created: &JobDefinition) -> Value {
    let policy = &created.policy;
    let targets = created.targets.iter().map(|id| {
        let (host, node) = (&created.hosts[id.index()], created.topology.node(*id));
        json!({
            "node": host.key.0,
            "host": host.host,
            "data_center": node.data_center.as_str(),
            "rack": node.rack.as_str(),
        })
    });
    let mut value = json!({
        "command": {
            "name": created.command.name,
            "version": created.command.version,
            "stage": created.command.stage,
            "summary": created.command.summary,
        },
        "nodes": created.topology.nodes.len(),
        "targets": targets.collect::<Vec<_>>(),
        "policy": {
            "strategy": strategy_name(created),
            "impact": impact_word(policy.impact),
            "guarded": policy.is_guarded(),
            "keeps": guarantee_text(created),
            "max_out": max_out_json(policy.guarantee.max_out),
            "dc_parallel": policy.dc_parallel,
            "max_concurrency": policy.max_concurrency,
            "max_failures": max_failures_text(policy.max_failures),
            "ignore_down_nodes": policy.ignore_down_nodes,
            "node_done_pause_ms": policy.node_done_pause_ms,
            "stable_ms": policy.stable_ms,
            "timeout_ms": policy.timeout_ms,
        },
    });
    if !policy.stages.is_empty() {
        value["stages"] = policy.stages.iter().map(planned_json).collect();
    }
    if !policy.windows.is_empty() {
        value["policy"]["windows"] = windows_json(&policy.windows);
    }
    value
}

/// Returns the number of targets in each phase.
pub(crate) fn counts_json(view: &JobView) -> Value {
    json!(count_phases(view))
}

pub(crate) fn gate_json(topology: &Topology, gate: &GateFailure) -> Value {
    json!({ "kind": gate.kind(), "text": gate.text(topology) })
}

pub(crate) fn outcome_json(view: &JobView, outcome: &Outcome) -> Value {
    match outcome {
        Outcome::Done(text) => json!({ "outcome": "done", "text": text }),
        Outcome::Skipped(text) => json!({ "outcome": "skipped", "text": text }),
        Outcome::Failed { code, message, advice } => {
            let mut value = json!({ "outcome": "failed", "code": code, "text": message });
            set_if_some(
                &mut value,
                "remedy",
                remedy_of(&view.definition.command, outcome).map(|remedy| json!(remedy)),
            );
            set_if_some(&mut value, "argument", advice.argument.as_deref());
            value
        }
    }
}

fn action_json(action: &ActionId) -> Value {
    json!({ "action": action.to_string(), "seq": action.seq })
}

fn add_close_members(close: &ActionClose, into: &mut Value) {
    match close {
        ActionClose::Exited(Exit::Code(code)) => {
            into["result"] = json!("exited");
            into["exit_status"] = json!(code);
        }
        ActionClose::Exited(Exit::Signal(signal)) => {
            into["result"] = json!("signalled");
            into["signal"] = json!(signal);
        }
        ActionClose::TimedOut(limit_ms) => {
            into["result"] = json!("timed-out");
            into["limit_ms"] = json!(limit_ms);
        }
        ActionClose::Lost(why) => {
            into["result"] = json!("lost");
            into["text"] = json!(why);
        }
        ActionClose::NotStarted(why) => {
            into["result"] = json!("not-started");
            into["text"] = json!(why);
        }
        ActionClose::Terminated => into["result"] = json!("ended"),
        ActionClose::TookNodeDown => into["result"] = json!("took-down"),
    }
}

fn proposed_json(view: &JobView, proposed: &CheckedProposal) -> Value {
    let groups = proposed.groups.iter().map(|group| {
        let nodes: Vec<&str> = group.nodes.iter().map(|id| view.key(*id).0.as_str()).collect();
        json!({ "nodes": nodes, "max_out": group.max_out, "pause_after": group.pause_after })
    });
    json!({ "groups": groups.collect::<Vec<_>>(), "dropped": proposed.dropped })
}

fn cause_json(view: &JobView, cause: &StopCause) -> Value {
    let mut value = json!({ "kind": cause.kind(), "text": cause_text(&view.definition, cause) });
    if let StopCause::BeforeStage { stage, text } | StopCause::NoWayBack { stage, text } = cause {
        (value["stage"], value["why"]) = (json!(stage), json!(text));
    }
    value
}

fn ms_since_start(view: &JobView, node: NodeId, at: u64) -> Option<u64> {
    let start = view.job.nodes().get(&node)?.started_at?;
    Some(at.saturating_sub(start))
}

/// Returns the word for how a job, or this run of it, ended.
pub(crate) fn end_word(end: Option<&JobEnd>) -> &'static str {
    match end {
        Some(JobEnd::Completed) => "completed",
        Some(JobEnd::Failed { .. }) => "failed",
        Some(JobEnd::Stopped { .. }) => "stopped",
        None => "left",
    }
}

fn level_word(level: LogLevel) -> &'static str {
    match level {
        LogLevel::Debug => "debug",
        LogLevel::Info => "info",
        LogLevel::Warn => "warn",
        LogLevel::Error => "error",
    }
}

fn impact_word(impact: Impact) -> &'static str {
    match impact {
        Impact::None => "none",
        Impact::Load => "load",
        Impact::Down => "down",
    }
}

fn max_out_json(max_out: MaxOut) -> Value {
    match max_out {
        MaxOut::Default => Value::Null,
        MaxOut::Nodes(n) => json!(n.to_string()),
        MaxOut::Percent(percent) => json!(format!("{percent}%")),
    }
}

fn max_failures_text(budget: FailureBudget) -> String {
    match budget {
        FailureBudget::Nodes(n) => n.to_string(),
        FailureBudget::Percent(percent) => format!("{percent}%"),
    }
}
