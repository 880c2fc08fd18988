//! Words the scheduler's reasons with the flags of the job's command.
use quorate_journal::JobDefinition;
use quorate_ring::Topology;
use quorate_schedule::{HoldReason, StopCause};

/// Says why a node waits.
pub(crate) fn reason_text(job: &JobDefinition, topology: &Topology, reason: &HoldReason) -> String {
    match (&job.command.roles, reason) {
        (
            Some(roles),
            HoldReason::RingChange(_) | HoldReason::Stopping(StopCause::ChangeRefused(_)),
        ) => roles.with_own_flags(&reason.text(topology)),
        _ => reason.text(topology),
    }
}

/// Returns the hint for a hold that a down node causes.
pub fn down_node_hint(topology: &Topology, reason: &HoldReason) -> Option<String> {
    let address = topology.node(reason.down_node()?).address;
    Some(format!("to look for the cause, run `quorate node show {address}`"))
}

/// Returns that hint as the last clause of a line, or the empty text.
pub(crate) fn down_node_clause(topology: &Topology, reason: &HoldReason) -> String {
    down_node_hint(topology, reason).map(|hint| format!("; {hint}")).unwrap_or_default()
}

/// Says why a job stops.
pub(crate) fn cause_text(job: &JobDefinition, cause: &StopCause) -> String {
    match (&job.command.roles, cause) {
        (Some(roles), StopCause::ChangeRefused(text)) => roles.with_own_flags(text),
        _ => cause.to_string(),
    }
}
