//! The text of `continue`: what happens next, or why the job cannot continue.
use crate::EngineError;
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_runner::{RecoveryError, RecoveryPlan};
use quorate_schedule::NodePhase;
use quorate_views::counted;

/// Describes for the operator what happens next.
pub(super) fn recovery_summary(view: &JobView, recovery: &RecoveryPlan) -> Vec<String> {
    let mut lines = Vec::new();
    let mut say = |nodes: Vec<NodeId>, what: &str| {
        if !nodes.is_empty() {
            lines.push(format!("{}: {what}", node_list(view, &nodes)));
        }
    };
    let open = |id: &NodeId| view.unsettled.get(id).and_then(|actions| actions.last());
    let (attached, between): (Vec<_>, Vec<_>) =
        recovery.interrupted.keys().copied().partition(|id| open(id).is_some());
    for id in attached {
        let action = open(&id).map(|action| action.summary.as_str()).unwrap_or_default();
        say(vec![id], &format!("goes on where it was cut off, with `{action}`"));
    }
    say(between, "goes on where it was cut off");
    say(view.job.in_phase(NodePhase::Confirming).collect(), "is looked at until it is healthy");
    say(recovery.retry_nodes.iter().copied().collect(), "failed before, and runs again");
    let lost = view.lost_nodes().difference(&recovery.retry_nodes).copied().collect();
    say(lost, "it isn't known what its command did; stays as it is until --retry-lost");
    let waiting = view.job.in_phase(NodePhase::Waiting).count();
    if waiting > 0 && !lines.is_empty() {
        lines.push(format!("{} not started yet", counted(waiting, "node")));
    }
    lines
}

/// Builds the error for a job that cannot continue, with hints.
pub(super) fn recovery_error(view: &JobView, why: RecoveryError) -> EngineError {
    let job = &view.definition.job;
    let show = format!("quorate show {job}");
    let failed = view.job.in_phase(NodePhase::Failed).any(|node| view.job.may_retry(node));
    let again = format!("quorate continue {job} --retry-failed runs the failed nodes again");
    let or_again = |error: EngineError| if failed { error.hint(&again) } else { error };
    match why {
        RecoveryError::Lost(node) => lost_action_error(view, node),
        RecoveryError::NothingLost => {
            let what = format!("--retry-lost: nothing of job {job} was lost");
            or_again(EngineError::usage(what).hint(show))
        }
        RecoveryError::NothingLeft if view.job.next_stage().is_some() => {
            let what = format!("job {job} begins no further stage, since a node has failed");
            or_again(EngineError::unreadable(what).hint(show))
                .hint(format!("quorate skip {job} NODE lets the job go on without that node"))
        }
        RecoveryError::NothingLeft => or_again(
            EngineError::unreadable(format!("nothing of job {job} is left to run")).hint(show),
        ),
        RecoveryError::Cancelled(by) => {
            EngineError::unreadable(format!("job {job} was cancelled by {by}"))
                .hint(format!("quorate continue {job} --reopen goes on with it all the same"))
        }
        RecoveryError::OtherVersion(node) => {
            let what = "another version of quorate was cut off in the middle of its command \
                        there, and this one can't repeat what it wrote down";
            let key = view.key(node);
            EngineError::unreadable(what).at(key).hint(format!(
                "look at {key}, and start a new job with --host for what is left ({show})"
            ))
        }
        RecoveryError::History(error) => EngineError::unreadable(format!(
            "the journal of job {job} can't be gone on with: {error}"
        ))
        .with_source(error),
    }
}

/// The maximum number of nodes that one line names.
const MAX_LISTED_NODES: usize = 10;

/// Formats nodes as a list for the operator.
fn node_list(view: &JobView, nodes: &[NodeId]) -> String {
    let named = nodes.iter().take(MAX_LISTED_NODES).map(|id| view.key(*id).0.as_str());
    let named = named.collect::<Vec<_>>().join(", ");
    match nodes.len().saturating_sub(MAX_LISTED_NODES) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

/// Builds the error for a node whose command has an unknown outcome. The hints cover all such
/// nodes.
pub(super) fn lost_action_error(view: &JobView, node: NodeId) -> EngineError {
    let (job, key) = (&view.definition.job, view.key(node));
    let lost: Vec<NodeId> = view.lost_nodes().into_iter().collect();
    let there = if lost.len() > 1 { "on all of them" } else { "there" };
    let what = match view.unsettled.get(&node).and_then(|actions| actions.first()) {
        Some(action) => format!(
            "it isn't known how the action {} ({}) ended; it may still run there",
            action.id, action.summary
        ),
        None => {
            "its command can't go on: it asks for something else than before it was cut off".into()
        }
    };
    EngineError::unreadable(what).at(key).hint(format!("look at {}", node_list(view, &lost))).hint(format!(
        "quorate continue {job} --retry-lost ends what still runs {there}, and runs the command from its beginning"
    ))
}
