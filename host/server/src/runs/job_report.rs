//! Reads from a job's view what the fleet needs to know about it.
use quorate_fleet::{JobReport, StopReason, TaskResult};
use quorate_journal::JobView;
use quorate_schedule::{Impact, JobEnd, StagePolicy, StopCause};

/// Returns `true` if a run has begun and not ended.
pub(super) fn has_unfinished_run(view: &JobView) -> bool {
    view.job.has_ever_run() && view.job.end().is_none()
}

/// Returns `true` if a new run would lose nothing. It would count failures from zero, and forget a
/// pause that a strategy has asked for.
pub(super) fn is_parkable(view: &JobView) -> bool {
    let pauses = view.job.proposal().is_some_and(|it| it.groups.iter().any(|it| it.pause_after));
    !pauses && view.job.failed_nodes().is_empty()
}

/// Returns `true` if the job is a procedure with pauses, such as an upgrade, and has taken a node
/// down.
fn is_halfway(view: &JobView) -> bool {
    let stages = &view.job.policy().stages;
    let is_checkpoint = |stage: &StagePolicy| {
        let planned = &stage.planned;
        planned.pause.is_some() || planned.no_way_back.is_some() || planned.soak_ms > 0
    };
    let mut begun = stages.iter().zip(view.job.stages());
    stages.iter().any(is_checkpoint)
        && begun.any(|(stage, run)| stage.impact == Impact::Down && !run.nodes.is_empty())
}

/// Describes a job whose run has ended.
pub(super) fn report(view: &JobView) -> JobReport {
    let job = &view.job;
    let result = match job.end() {
        Some(JobEnd::Completed) => TaskResult::Done,
        _ if job.cancelled().is_some() => TaskResult::Cancelled,
        Some(JobEnd::Failed { .. }) => TaskResult::Failed,
        Some(JobEnd::Stopped { .. }) | None => TaskResult::Stopped,
    };
    let is_before_stage =
        matches!(job.stopping(), Some(StopCause::BeforeStage { .. } | StopCause::NoWayBack { .. }));
    let is_half_done = result != TaskResult::Done && (is_before_stage || is_halfway(view));
    let stop_reason = if job.stopping() == Some(&StopCause::Requested) {
        StopReason::Requested
    } else if matches!(job.stopping(), Some(StopCause::StopAfter(_))) {
        StopReason::Limit
    } else {
        StopReason::Other
    };
    JobReport {
        runs: job.run_number(),
        result,
        stop_reason,
        starts: job.start_count(),
        is_parkable: is_parkable(view),
        holds_queue: is_half_done || job.nodes().values().any(|run| run.out),
    }
}
