//! Reads from a job's view what the fleet needs to know about it.
use quorate_fleet::{JobFindings, JobReport, StopReason, TaskResult};
use quorate_journal::{DueNotice, HoldCause, JobView, NoticeKind};
use quorate_ring::NodeId;
use quorate_schedule::{ChangeKind, Impact, JobEnd, NodePhase, StagePolicy, StopCause};
use quorate_views::{has_partial_result, notice_text, quoted_findings};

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

fn is_at_work(view: &JobView, node: NodeId) -> bool {
    let phase = view.job.nodes().get(&node).map(|run| run.phase);
    matches!(phase, Some(NodePhase::Running | NodePhase::Confirming))
}

/// Returns the time for which the job explains a node's closed CQL port, in milliseconds. It is 0
/// unless the job works on the node, in a stage that stops it or starts it for the first time.
pub(super) fn excused_ms(view: &JobView, node: NodeId) -> u64 {
    let closes_port = |kind| match kind {
        ChangeKind::Join | ChangeKind::Replace | ChangeKind::Leave | ChangeKind::Stop => true,
        // The run's node only coordinates these.
        ChangeKind::Remove | ChangeKind::Assassinate => false,
    };
    let change = view.job.stage().and_then(|stage| stage.planned.change.as_ref());
    let stops = view.job.policy().impact == Impact::Down
        || change.is_some_and(|change| closes_port(change.kind));
    if stops && is_at_work(view, node) { view.notices.settings().after_ms } else { 0 }
}

/// Describes the nodes for which the job has waited too long, with the way out. Returns the node
/// that the text is about too; `None` if there is none.
pub(super) fn long_hold(view: &JobView, now: u64) -> Option<(NodeId, String)> {
    // A failed check begins a soak again, so that one may never end, and no node waits in it.
    if let Some(problem) = view.job.soaks_until().and(view.job.check_problem()) {
        let (name, job) = (&problem.name, &view.definition.job);
        let text = format!("its soak does not end until the health check {name} passes");
        return Some((
            *view.definition.targets.first()?,
            format!("{text}; see `quorate show {job}`"),
        ));
    }
    let mut nodes = view.notices.long_held_nodes(now);
    // The nodes that wait for their start usually wait for those at work.
    nodes.sort_by_key(|node| !is_at_work(view, *node));
    let (first, job) = (*nodes.first()?, &view.definition.job);
    let text = notice_text(view, &DueNotice { kind: NoticeKind::Held, nodes }, "");
    let key = view.key(first);
    // A skip would abandon a change of the ring, or the node's data, halfway.
    let is_stalled = matches!(view.notices.hold_cause(first), Some(HoldCause::Stall(_)));
    let may_skip = view.job.policy().change.is_none() && !is_stalled && !view.job.needs_all_nodes();
    let advice = match is_at_work(view, first) && may_skip {
        true => format!("fix the node, or stop waiting for it with `quorate skip {job} {key}`"),
        false => format!("see `quorate explain {job} {key}`"),
    };
    Some((first, format!("{text}; {advice}")))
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
    // An operator may have shortened a soak to nothing.
    stages.iter().chain(&view.definition.policy.stages).any(is_checkpoint)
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
    let count = view.results.findings().count();
    JobReport {
        runs: job.run_number(),
        result,
        is_partial: has_partial_result(view),
        has_skipped_nodes: !view.notes.skipped_nodes().is_empty(),
        holds_back_followers: view.holds_back_other_clusters(),
        stop_reason,
        starts: job.start_count(),
        is_parkable: is_parkable(view),
        holds_queue: is_half_done || job.nodes().values().any(|run| run.out),
        findings: (count > 0).then(|| JobFindings { count, texts: quoted_findings(view) }),
    }
}
