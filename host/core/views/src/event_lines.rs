//! Renders one plain line per event, in a stable form for searching: time, node, text.
use crate::{
    stage_text::{position_text, stage_started_text},
    time_format::{clock_time, duration},
};
use quorate_journal::{
    ActionClose, CallAnswer, CallRequest, Exit, JobView, JournalEntry, LogLevel, REBOOTING_STATUS,
    Record, RecordValue,
};
use quorate_ring::NodeId;
use quorate_schedule::{HoldReason, IssuedInstruction, NodePhase, NodeRun, Outcome, Transition};

/// Returns the line for a record, or `None` if it has none at this verbosity. The record must
/// already be applied to `view`.
pub fn event_line(view: &JobView, entry: &JournalEntry, verbosity: u8) -> Option<String> {
    let line = |node: NodeId, text: String| {
        Some(format!("{} {} {text}", clock_time(entry.at), view.key(node)))
    };
    match &entry.record {
        Record::Created(created) => Some(format!(
            "{} job {} on {}: {}",
            clock_time(entry.at),
            created.job,
            created.topology.cluster,
            created.command.summary
        )),
        Record::Step(step) => {
            let (node, text) = step_text(view, step, entry.at)?;
            match node {
                Some(node) => line(node, text),
                None => Some(format!("{} {text}", clock_time(entry.at))),
            }
        }
        Record::Claimed { .. } => None,
        // The board shows each step.
        Record::Progress { count: Some(part), .. } if part.percent() % 10 != 0 => None,
        Record::Progress { node, text, count: None } => line(*node, text.clone()),
        Record::Progress { node, text, count: Some(part) } => line(*node, format!("{text} {part}")),
        Record::Connection { node, text, .. } => line(*node, text.clone()),
        Record::NodeLocated { node, .. } => {
            let latest = view.messages.last().map(|message| message.text.clone());
            line(*node, latest.unwrap_or_default())
        }
        Record::Warning { text } => Some(format!("{} warning: {text}", clock_time(entry.at))),
        Record::Log { level: LogLevel::Debug, .. } if verbosity < 1 => None,
        Record::Log { node, level, text } => {
            let warns = matches!(level, LogLevel::Warn | LogLevel::Error);
            let text = format!("{}{text}", if warns { "warning: " } else { "" });
            match node {
                Some(node) => line(*node, text),
                None => Some(format!("{} the strategy: {text}", clock_time(entry.at))),
            }
        }
        Record::Intended { node, action, summary, .. } if verbosity >= 1 => {
            line(*node, format!("action {} {summary}", action.seq))
        }
        Record::Finished { node, action, close } => match close {
            ActionClose::Exited(Exit::Code(0)) | ActionClose::TookNodeDown if verbosity < 1 => None,
            ActionClose::Exited(exit) => line(*node, format!("action {}: {exit}", action.seq)),
            ActionClose::TimedOut(ms) => {
                line(*node, format!("action {} ended after its {}", action.seq, duration(*ms)))
            }
            ActionClose::Lost(why) => line(*node, format!("action {} lost: {why}", action.seq)),
            ActionClose::NotStarted(why) => {
                line(*node, format!("action {} not started: {why}", action.seq))
            }
            ActionClose::TookNodeDown => {
                line(*node, format!("action {} took the node down", action.seq))
            }
            ActionClose::Terminated => {
                let text = format!(
                    "action {} of attempt {}, which was lost, runs no more",
                    action.seq, action.attempt
                );
                line(*node, text)
            }
        },
        Record::Observed { node, request, answer } if verbosity >= 2 => {
            line(*node, format!("{request}: {answer}"))
        }
        Record::Answered { node, request: Some(request), answer, .. } if verbosity >= 2 => {
            let (request, answer) = call_texts(request, answer);
            line(*node, format!("{request}: {answer}"))
        }
        Record::Diverged { node, call, before, now } => {
            let text =
                format!("its command can't go on: call {call} was `{before}`, and is `{now}` now");
            line(*node, text)
        }
        Record::Run { .. }
        | Record::Intended { .. }
        | Record::Answered { .. }
        | Record::Observed { .. }
        | Record::Blob(_)
        | Record::Addresses(_)
        | Record::Granted(_)
        | Record::ComponentReplaced(_)
        | Record::Corrected(_)
        | Record::HandedOver
        | Record::Adopted { .. }
        | Record::ReceiversChanged(_)
        | Record::Notice(_)
        | Record::Delivered { .. } => None,
    }
}

/// Renders a call and its answer as text.
pub(crate) fn call_texts(
    request: &RecordValue<CallRequest>,
    answer: &RecordValue<CallAnswer>,
) -> (String, String) {
    let long = || "(long)".to_owned();
    (
        request.as_inline().map_or_else(long, ToString::to_string),
        answer.as_inline().map_or_else(long, ToString::to_string),
    )
}

fn step_text(view: &JobView, step: &Transition, at: u64) -> Option<(Option<NodeId>, String)> {
    let topology = view.job.topology();
    let some = |node: &NodeId, text: String| Some((Some(*node), text));
    match step {
        Transition::RunnerStarted { .. } | Transition::StageEnded
            if view.job.soaks_until() > Some(at) =>
        {
            Some((None, position_text(view, at)?))
        }
        Transition::RunnerStarted { .. } | Transition::StageEnded | Transition::Finished { .. } => {
            None
        }
        Transition::StageStarted { nodes } => {
            Some((None, stage_started_text(view, nodes.len(), at)?))
        }
        Transition::StageReassigned { node, other } => {
            some(node, format!("the stage is tried on {} instead", view.key(*other)))
        }
        Transition::GivenUp { node } if view.job.policy().observes() => {
            let waits =
                view.job.nodes().get(node).is_some_and(|run| run.phase == NodePhase::Waiting);
            let until =
                if waits { " until its command runs again" } else { ": it is waited for no more" };
            some(node, format!("stays out{until}"))
        }
        Transition::GivenUp { node } => some(node, "it is waited for no more".into()),
        Transition::Started { node, attempt: 1, .. } => some(node, "started".into()),
        Transition::Started { node, attempt, .. } => {
            some(node, format!("started, attempt {attempt}"))
        }
        Transition::Requeued { node } => some(node, "waits again: nothing had reached it".into()),
        Transition::Retried { node } => some(node, "failed before; it is to run again".into()),
        Transition::Ended { node, outcome } => {
            let after = match view.job.nodes().get(node).and_then(|run| run.started_at) {
                Some(start) => format!(" after {}", duration(at.saturating_sub(start))),
                None => String::new(),
            };
            match outcome {
                Outcome::Done(text) => some(node, format!("ended{after}: {text}")),
                Outcome::Skipped(text) => some(node, format!("skipped{after}: {text}")),
                Outcome::Failed { code, message } => {
                    some(node, format!("failed{after}: {}", failure_text(code, message)))
                }
            }
        }
        Transition::Confirmed { node } => some(node, "confirmed".into()),
        Transition::TimedOut { node, limit_ms, gate } => {
            let gate = gate.as_ref().map(|g| format!(": {}", g.text(topology))).unwrap_or_default();
            some(node, format!("failed: not confirmed within {}{gate}", duration(*limit_ms)))
        }
        Transition::SkippedDown { node } => some(node, "skipped: it is down".into()),
        Transition::LeftCluster { node } => some(node, "skipped: it left the cluster".into()),
        // Reported through the reasons of waiting nodes.
        Transition::RoundObserved { .. } => None,
        Transition::Suspected { nodes } => {
            let (node, sign) = nodes.first_key_value()?;
            let more = match nodes.len() - 1 {
                0 => String::new(),
                more => format!(" (and {more} more under suspicion)"),
            };
            Some((None, format!("{} {} and counts as out{more}", view.key(*node).0, sign.text())))
        }
        // The view's latest message describes the change.
        Transition::TopologyRead(_) | Transition::TopologyChanged(_) => {
            let latest = view.messages.last().map(|message| message.text.clone());
            Some((None, latest.unwrap_or_else(|| "a new map".into())))
        }
        Transition::Proposed(proposed) => {
            let groups: Vec<String> =
                proposed.groups.iter().map(|group| group.nodes.len().to_string()).collect();
            let dropped: String =
                proposed.dropped.iter().map(|dropped| format!("; dropped: {dropped}")).collect();
            let proposed = match groups.as_slice() {
                [] => "none".to_owned(),
                [one] if one == "1" => "1 node".to_owned(),
                groups => format!("{} nodes", groups.join(", then ")),
            };
            Some((None, format!("the strategy's groups: {proposed}{dropped}")))
        }
        Transition::Held { node, reason } => {
            some(node, format!("waits: {}", reason.text(topology)))
        }
        Transition::Healthy { node } => some(node, "healthy".into()),
        Transition::Unconfirmed { node, gate } => {
            some(node, format!("not confirmed yet: {}", gate.text(topology)))
        }
        Transition::Instructed { issued, refused } => {
            Some((issued.instruction.node(), instructed_text(issued, refused.as_deref())))
        }
        Transition::Stopping { cause } => {
            Some((None, format!("no further node is started: {cause}")))
        }
    }
}

/// Describes an operator's instruction, and why it was refused if it was.
fn instructed_text(instructed: &IssuedInstruction, refused: Option<&str>) -> String {
    let IssuedInstruction { by, instruction, .. } = instructed;
    match refused {
        None => format!("{by} asked for `{instruction}`"),
        Some(why) => format!("{by} asked for `{instruction}`, which isn't done: {why}"),
    }
}

/// Returns the line for a journal that cannot be written. If `why` is `None`, it can be written
/// again.
pub fn journal_status_line(now: u64, why: Option<&str>) -> String {
    let text = match why {
        Some(why) => journal_error_text(why),
        None => "the journal can be written again".into(),
    };
    format!("{} {text}", clock_time(now))
}

pub(crate) fn journal_error_text(why: &str) -> String {
    format!("nothing starts until the journal can be written: {why}")
}

/// Describes a failure. Omits the code if the message starts with it.
pub(crate) fn failure_text(code: &str, message: &str) -> String {
    match message.starts_with(code) {
        true => message.to_owned(),
        false => format!("{code}: {message}"),
    }
}

/// Describes a node that timed out before its command ended.
pub(crate) fn timeout_text(view: &JobView, node: NodeId, run: &NodeRun) -> String {
    let topology = view.job.topology();
    let gate = run.gate.as_ref().map(|gate| format!(": {}", gate.text(topology)));
    let gate = gate.unwrap_or_default();
    let did = view.progress.get(&node).map(|did| format!(" ({did})")).unwrap_or_default();
    let next = match view.progress.get(&node) {
        // Its command has ended, so nothing will start what it stopped.
        Some(did) if did == REBOOTING_STATUS => {
            "when it is back, start its Cassandra; --retry-failed reboots it again"
        }
        _ => "look at what it left",
    };
    format!("its time was over in the middle of its command{did}, {next}{gate}")
}

/// Describes what a node's confirmation waits for: a failing gate, or only time.
pub(crate) fn confirmation_text(view: &JobView, run: &NodeRun, now: u64) -> String {
    match (&run.gate, run.healthy_at) {
        (Some(gate), _) => gate.text(view.job.topology()),
        (None, Some(since)) => format!(
            "healthy for {} of {}",
            duration(now.saturating_sub(since).min(view.job.policy().stable_ms)),
            duration(view.job.policy().stable_ms)
        ),
        (None, None) => "looking at the cluster".into(),
    }
}

/// Returns why a node waits according to the journal: a stop, a pause, or whatever held it last.
pub(crate) fn hold_reason(view: &JobView, run: &NodeRun) -> Option<HoldReason> {
    let paused = || view.job.paused().map(|it| HoldReason::Paused(it.by.clone()));
    let stops = view.job.stopping().cloned().map(HoldReason::Stopping);
    stops.or_else(paused).or_else(|| run.held.clone())
}

/// Returns lines for running, unconfirmed and held nodes. Without a board, they are printed once a
/// minute.
pub fn waiting_lines(view: &JobView, now: u64) -> Vec<String> {
    let topology = view.job.topology();
    let mut lines = Vec::new();
    for (node, run) in view.job.nodes() {
        let since = |at: Option<u64>| duration(now.saturating_sub(at.unwrap_or(now)));
        let text = match run.phase {
            NodePhase::Running => {
                let doing = view.progress.get(node).map(|p| format!(": {p}")).unwrap_or_default();
                format!("running for {}{doing}", since(run.started_at))
            }
            NodePhase::Confirming => {
                format!(
                    "unconfirmed for {}: {}",
                    since(run.ended_at),
                    confirmation_text(view, run, now)
                )
            }
            NodePhase::Waiting => match hold_reason(view, run) {
                Some(reason) if run.held.is_some() => format!("waits: {}", reason.text(topology)),
                _ => continue,
            },
            _ => continue,
        };
        lines.push(format!("{} {} {text}", clock_time(now), view.key(*node)));
        if lines.len() == 20 {
            lines.push(format!("{} … and others", clock_time(now)));
            break;
        }
    }
    lines
}
