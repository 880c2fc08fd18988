//! The rules for stopping a job, and for how it ends.
use super::{
    change_rules::skipped_change_cause, claim_grants::ReplicaClaims, readmissions::Readmissions,
};
use crate::{ClearedBy, HoldReason, Job, JobEnd, NodePhase, StopCause};
use alloc::collections::{BTreeMap, BTreeSet};
use quorate_ring::NodeId;

/// Returns `true` if `cause` becomes the job's cause to stop. The first wins, with exceptions:
///
/// - `--stop-after` yields to any other cause, because a requeued start undoes it.
/// - Failures yield to the remaining causes, because the operator may allow more.
/// - A cause that ends the run yields to one that ends the job.
pub(super) fn replaces_stop_cause(job: &Job, cause: &StopCause) -> bool {
    let weight = |cause: &StopCause| match cause {
        StopCause::StopAfter(1..) => 0,
        // It also stops claims.
        StopCause::StopAfter(0) => 1,
        StopCause::Failures { .. } => 2,
        StopCause::Requested
        | StopCause::Stuck
        | StopCause::KeyspaceExposed(_)
        | StopCause::GroupDone(_)
        | StopCause::NotProposed
        | StopCause::NoWindow
        | StopCause::BeforeStage { .. }
        | StopCause::NoWayBack { .. }
        | StopCause::TopologyUnreadable(_)
        | StopCause::ChangeRefused(_)
        | StopCause::CheckFailed(_)
        | StopCause::Strategy(_)
        | StopCause::LeaseStolen(_) => 3,
        StopCause::Cancelled(_) => 4,
    };
    job.stopping().is_none_or(|current| weight(current) < weight(cause))
}

/// Returns how the job would end if it finished now.
pub(super) fn current_end(job: &Job) -> JobEnd {
    let left = match job.count_in_phase(NodePhase::Waiting) + job.count_in_phase(NodePhase::Running)
    {
        0 if job.has_pending_stage() => job.targets_for_later_stages().len() as u32,
        left => left,
    };
    match (job.failed_nodes().len() as u32, left) {
        (0, 0)
            if job.next_stage().is_none()
                && skipped_change_cause(job).is_none()
                && !job.awaits_checks() =>
        {
            JobEnd::Completed
        }
        (0, left) => JobEnd::Stopped { left },
        (failed, left) => JobEnd::Failed { failed, left },
    }
}

/// Returns `true` if the job has nodes out besides `running`, and waits for none of them.
fn has_given_up_on_all_but(job: &Job, running: &BTreeSet<NodeId>) -> bool {
    let out = job.nodes().iter().filter(|(id, run)| run.out && !running.contains(id));
    let mut out = out.peekable();
    out.peek().is_some() && out.all(|(_, run)| run.stays_out)
}

/// Returns a cause to stop if none of the waiting nodes can start in this run of the job.
pub(super) fn dead_end_cause(job: &Job, holds: &BTreeMap<NodeId, HoldReason>) -> Option<StopCause> {
    if holds.values().all(|reason| matches!(reason, HoldReason::NotProposed)) {
        Some(StopCause::NotProposed)
    } else if holds.values().any(|reason| *reason == HoldReason::Window(None)) {
        Some(StopCause::NoWindow)
    } else {
        is_stuck(job, holds).then_some(StopCause::Stuck)
    }
}

/// Returns `true` if the waiting nodes are held only by nodes that are out and no longer waited
/// for.
fn is_stuck(job: &Job, holds: &BTreeMap<NodeId, HoldReason>) -> bool {
    has_given_up_on_all_but(job, &BTreeSet::new())
        && holds.values().all(|reason| reason.cleared_by() == ClearedBy::ThisJob)
}

/// Returns `true` if there are running commands, and nodes that are no longer waited for block
/// all of them. Nothing in this run of the job can readmit them.
pub(super) fn are_runs_stuck(
    job: &Job,
    readmissions: &Readmissions,
    claims: &ReplicaClaims,
    holds: &BTreeMap<NodeId, HoldReason>,
) -> bool {
    let blocked = readmissions.blocked_by_job(job, holds);
    if blocked.is_empty() {
        return false;
    }
    let active: BTreeSet<NodeId> = job.active_nodes().collect();
    let never_starts =
        |reason: &HoldReason| matches!(reason.cleared_by(), ClearedBy::ThisJob | ClearedBy::Never);
    active.iter().all(|id| blocked.contains(id) || claims.waits_for(*id, &blocked))
        && has_given_up_on_all_but(job, &active)
        && (job.stopping().is_some() || holds.values().all(never_starts))
}
