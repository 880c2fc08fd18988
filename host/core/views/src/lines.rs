//! One plain line per event, stable to search: time, node, what.
use crate::{
    stages::{begun_text, position},
    time::{clock_time, duration},
};
use quorate_journal::{
    AWAY, ActionClose, Answer, Exit, JobView, LogLevel, Noted, Record, Request, Stamped,
};
use quorate_ring::NodeId;
use quorate_schedule::{Instructed, NodeRun, Outcome, Phase, Reason, Transition};

/// The line of a record, where it has one at this verbosity. The record is applied already.
pub fn event_line(view: &JobView, stamped: &Stamped, verbosity: u8) -> Option<String> {
    let line = |node: NodeId, text: String| {
        Some(format!("{} {} {text}", clock_time(stamped.at), view.key(node)))
    };
    match &stamped.record {
        Record::Created(created) => Some(format!(
            "{} job {} on {}: {}",
            clock_time(stamped.at),
            created.job,
            created.topology.cluster,
            created.command.summary
        )),
        Record::Step(step) => {
            let (node, text) = step_text(view, step, stamped.at)?;
            match node {
                Some(node) => line(node, text),
                None => Some(format!("{} {text}", clock_time(stamped.at))),
            }
        }
        Record::Claimed { .. } => None,
        // The board shows each step.
        Record::Progress { part: Some(part), .. } if part.percent() % 10 != 0 => None,
        Record::Progress { node, text, part: None } => line(*node, text.clone()),
        Record::Progress { node, text, part: Some(part) } => line(*node, format!("{text} {part}")),
        Record::Connection { node, text, .. } => line(*node, text.clone()),
        Record::Found { node, .. } => {
            let told = view.messages.last().map(|message| message.text.clone());
            line(*node, told.unwrap_or_default())
        }
        Record::Warning { text } => Some(format!("{} warning: {text}", clock_time(stamped.at))),
        Record::Log { level: LogLevel::Debug, .. } if verbosity < 1 => None,
        Record::Log { node, level, text } => {
            let warns = matches!(level, LogLevel::Warn | LogLevel::Error);
            let text = format!("{}{text}", if warns { "warning: " } else { "" });
            match node {
                Some(node) => line(*node, text),
                None => Some(format!("{} the strategy: {text}", clock_time(stamped.at))),
            }
        }
        Record::Intended { node, action, summary, .. } if verbosity >= 1 => {
            line(*node, format!("action {} {summary}", action.seq))
        }
        Record::Finished { node, action, close } => match close {
            ActionClose::Exited(Exit::Code(0)) | ActionClose::TookDown if verbosity < 1 => None,
            ActionClose::Exited(exit) => line(*node, format!("action {}: {exit}", action.seq)),
            ActionClose::TimedOut(ms) => {
                line(*node, format!("action {} ended after its {}", action.seq, duration(*ms)))
            }
            ActionClose::Lost(why) => line(*node, format!("action {} lost: {why}", action.seq)),
            ActionClose::NotStarted(why) => {
                line(*node, format!("action {} not started: {why}", action.seq))
            }
            ActionClose::TookDown => {
                line(*node, format!("action {} took the node down", action.seq))
            }
            ActionClose::Ended => {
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
            let (request, answer) = told(request, answer);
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
        | Record::Notify(_)
        | Record::Notice(_)
        | Record::Told { .. } => None,
    }
}

/// A call and its answer as people read them.
pub(crate) fn told(request: &Noted<Request>, answer: &Noted<Answer>) -> (String, String) {
    let long = || "(long)".to_owned();
    (
        request.here().map_or_else(long, ToString::to_string),
        answer.here().map_or_else(long, ToString::to_string),
    )
}

fn step_text(view: &JobView, step: &Transition, at: u64) -> Option<(Option<NodeId>, String)> {
    let topology = view.job.topology();
    let some = |node: &NodeId, text: String| Some((Some(*node), text));
    match step {
        Transition::TakenUp { .. } | Transition::StageEnded
            if view.job.soaks_until() > Some(at) =>
        {
            Some((None, position(view, at)?))
        }
        Transition::TakenUp { .. } | Transition::StageEnded | Transition::Finished { .. } => None,
        Transition::StageBegun { nodes } => Some((None, begun_text(view, nodes.len(), at)?)),
        Transition::Elsewhere { node, other } => {
            some(node, format!("the stage is tried on {} instead", view.key(*other)))
        }
        Transition::GivenUp { node } if view.job.policy().observes() => {
            let waits = view.job.nodes().get(node).is_some_and(|run| run.phase == Phase::Waiting);
            let until =
                if waits { " until its command runs again" } else { ": it is waited for no more" };
            some(node, format!("stays out{until}"))
        }
        Transition::GivenUp { node } => some(node, "it is waited for no more".into()),
        Transition::Started { node, attempt: 1, .. } => some(node, "started".into()),
        Transition::Started { node, attempt, .. } => {
            some(node, format!("started, attempt {attempt}"))
        }
        Transition::PutBack { node } => some(node, "waits again: nothing had reached it".into()),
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
                    some(node, format!("failed{after}: {}", failure(code, message)))
                }
            }
        }
        Transition::Confirmed { node } => some(node, "confirmed".into()),
        Transition::TimedOut { node, limit_ms, gate } => {
            let gate = gate.as_ref().map(|g| format!(": {}", g.text(topology))).unwrap_or_default();
            some(node, format!("failed: not confirmed within {}{gate}", duration(*limit_ms)))
        }
        Transition::LeftDown { node } => some(node, "skipped: it is down".into()),
        Transition::LeftCluster { node } => some(node, "skipped: it left the cluster".into()),
        // Told by the reasons of those that wait.
        Transition::Looked { .. } => None,
        Transition::Suspected { nodes } => {
            let (node, sign) = nodes.first_key_value()?;
            let more = match nodes.len() - 1 {
                0 => String::new(),
                more => format!(" (and {more} more under suspicion)"),
            };
            Some((None, format!("{} {} and counts as out{more}", view.key(*node).0, sign.text())))
        }
        // Told by the message that the view makes of it.
        Transition::Mapped(_) | Transition::Remapped(_) => {
            let told = view.messages.last().map(|message| message.text.clone());
            Some((None, told.unwrap_or_else(|| "a new map".into())))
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
        Transition::Instructed { instructed, refused } => {
            Some((instructed.what.node(), instructed_text(instructed, refused.as_deref())))
        }
        Transition::Stopping { cause } => {
            Some((None, format!("no further node is started: {cause}")))
        }
    }
}

/// What a person asked for, and why it isn't followed if it isn't.
fn instructed_text(instructed: &Instructed, refused: Option<&str>) -> String {
    let Instructed { by, what, .. } = instructed;
    match refused {
        None => format!("{by} asked for `{what}`"),
        Some(why) => format!("{by} asked for `{what}`, which isn't done: {why}"),
    }
}

/// The journal can't be written now, and why; or, without a reason, it can again.
pub fn journal_line(now: u64, why: Option<&str>) -> String {
    let text = match why {
        Some(why) => journal_text(why),
        None => "the journal can be written again".into(),
    };
    format!("{} {text}", clock_time(now))
}

pub(crate) fn journal_text(why: &str) -> String {
    format!("nothing starts until the journal can be written: {why}")
}

/// A failure in words: its code says nothing new where the message begins with it.
pub(crate) fn failure(code: &str, message: &str) -> String {
    match message.starts_with(code) {
        true => message.to_owned(),
        false => format!("{code}: {message}"),
    }
}

/// What became of a node whose time was over before its command had ended.
pub(crate) fn out_of_time(view: &JobView, node: NodeId, run: &NodeRun) -> String {
    let topology = view.job.topology();
    let gate = run.gate.as_ref().map(|gate| format!(": {}", gate.text(topology)));
    let gate = gate.unwrap_or_default();
    let did = view.progress.get(&node).map(|did| format!(" ({did})")).unwrap_or_default();
    let next = match view.progress.get(&node) {
        // Its command is over: nobody starts what it stopped.
        Some(did) if did == AWAY => {
            "when it is back, start its Cassandra; --retry-failed reboots it again"
        }
        _ => "look at what it left",
    };
    format!("its time was over in the middle of its command{did}, {next}{gate}")
}

/// What keeps a node from its confirmation: the gate that doesn't hold, or time alone.
pub(crate) fn health(view: &JobView, run: &NodeRun, now: u64) -> String {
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

/// Why a node waits, as far as the journal tells: because a person had the job pause or stop, or
/// for what held it last.
pub(crate) fn held(view: &JobView, run: &NodeRun) -> Option<Reason> {
    let paused = || view.job.paused().map(|it| Reason::Paused(it.by.clone()));
    let stops = view.job.stopping().cloned().map(Reason::Stopping);
    stops.or_else(paused).or_else(|| run.held.clone())
}

/// What runs, what isn't confirmed and what is held now: said once a minute where nothing is drawn.
pub fn waiting_lines(view: &JobView, now: u64) -> Vec<String> {
    let topology = view.job.topology();
    let mut lines = Vec::new();
    for (node, run) in view.job.nodes() {
        let since = |at: Option<u64>| duration(now.saturating_sub(at.unwrap_or(now)));
        let text = match run.phase {
            Phase::Running => {
                let doing = view.progress.get(node).map(|p| format!(": {p}")).unwrap_or_default();
                format!("running for {}{doing}", since(run.started_at))
            }
            Phase::Confirming => {
                format!("unconfirmed for {}: {}", since(run.ended_at), health(view, run, now))
            }
            Phase::Waiting => match held(view, run) {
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
