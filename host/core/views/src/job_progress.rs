//! Counts a job's progress and describes how a run ended.
use crate::{
    counted,
    rolled_back_nodes::all_rolled_back,
    stage_text::{dropped_targets, position_text, stopped_between_stages_text},
    time_format::duration,
};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::{JobEnd, NodePhase};

/// The number of targets in each phase.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PhaseCounts {
    /// All targets.
    pub targets: usize,
    /// Done and confirmed.
    pub done: usize,
    /// Nothing to do, or left down.
    pub skipped: usize,
    /// Failed.
    pub failed: usize,
    /// Command running.
    pub running: usize,
    /// Command ended, gates not yet.
    pub confirming: usize,
    /// Not started.
    pub waiting: usize,
}

/// Counts a job's targets.
pub fn count_phases(view: &JobView) -> PhaseCounts {
    let mut sum = PhaseCounts { targets: view.job.nodes().len(), ..PhaseCounts::default() };
    for run in view.job.nodes().values() {
        *match run.phase {
            NodePhase::Waiting => &mut sum.waiting,
            NodePhase::Running => &mut sum.running,
            NodePhase::Confirming => &mut sum.confirming,
            NodePhase::Done => &mut sum.done,
            NodePhase::Skipped => &mut sum.skipped,
            NodePhase::Failed => &mut sum.failed,
        } += 1;
    }
    sum
}

/// Returns a job's state as one word.
pub(crate) fn job_state_word(view: &JobView, running: bool) -> &'static str {
    match view.job.end() {
        _ if running && view.job.paused().is_some() => "paused",
        _ if running => "running",
        _ if view.handed_over => "exported",
        Some(JobEnd::Completed) => "done",
        _ if view.job.cancelled().is_some() => "cancelled",
        Some(JobEnd::Failed { .. }) => "failed",
        Some(JobEnd::Stopped { .. }) => "stopped",
        None => "interrupted",
    }
}

/// Describes the number of done nodes, and of skipped ones if there are any.
fn finished_text(sum: &PhaseCounts) -> String {
    let done = format!("{} done", sum.done);
    if sum.skipped == 0 { done } else { format!("{done}, {} skipped", sum.skipped) }
}

/// Describes how a run of a job ended, and what to type next.
pub fn end_line(view: &JobView, end: Option<&JobEnd>) -> String {
    let job = match view.job.cancelled() {
        None => view.definition.job.to_string(),
        Some(_) => format!("{} --reopen", view.definition.job),
    };
    let time = duration(view.last_record_at.saturating_sub(view.created_at));
    let stages = view.job.policy().stages.len();
    if stages > 0 && end == Some(&JobEnd::Completed) {
        let dropped = dropped_targets(view).len();
        let without = if dropped > 0 {
            format!(", {} left out", counted(dropped, "node"))
        } else {
            String::new()
        };
        return format!("{} done in {time}{without}", counted(stages, "stage"));
    }
    if let Some(line) = end.and_then(|_| stopped_between_stages_text(view, &job)) {
        return line;
    }
    let stage =
        position_text(view, view.last_record_at).map(|it| format!("{it}: ")).unwrap_or_default();
    stage + &stage_end_text(view, end, &job, &time) + &failed_nodes_text(view, end)
}

/// Names the failed nodes of a job that went on without them: their failures may be hours old.
fn failed_nodes_text(view: &JobView, end: Option<&JobEnd>) -> String {
    const MAX_NAMES: usize = 20;
    let continues = view.job.policy().continues_after_failures();
    if !continues || !matches!(end, Some(JobEnd::Failed { .. })) {
        return String::new();
    }
    let failed = view.job.failed_nodes();
    let names: Vec<&str> =
        failed.iter().take(MAX_NAMES).map(|node| view.key(*node).0.as_str()).collect();
    let more = match failed.len() - names.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    format!("; not done on {}{more}", names.join(", "))
}

/// Describes how the nodes of one stage ended. `job` is the argument for `continue`.
fn stage_end_text(view: &JobView, end: Option<&JobEnd>, job: &str, time: &str) -> String {
    let sum = count_phases(view);
    match end {
        Some(JobEnd::Completed) if sum.skipped == 0 && sum.done != 1 => {
            format!("all {} nodes done in {time}", sum.done)
        }
        Some(JobEnd::Completed) if sum.skipped == 0 => format!("1 node done in {time}"),
        Some(JobEnd::Completed) => {
            format!("{} done, {} skipped in {time}", counted(sum.done, "node"), sum.skipped)
        }
        Some(JobEnd::Failed { failed, left }) => format!(
            "{}, {failed} failed, {left} left; see `quorate show {}`{}",
            finished_text(&sum),
            view.definition.job,
            if !view.lost_nodes().is_empty() {
                // It may still run there.
                format!(
                    "; look at those that were lost, then `quorate continue {job} --retry-lost`"
                )
            } else if let Some(node) = node_lacking_data(view) {
                let key = view.key(node);
                format!(
                    "; {key} may lack data, and stays out until `quorate continue {job} --retry {key}` has run there"
                )
            } else if all_rolled_back(view) {
                // A retry would repeat the change that has just failed.
                "; rolled back and healthy: correct the change, then start a new job".into()
            } else if failed_on_service(view) {
                format!(
                    "; fix the service command: `quorate continue {job} --retry-failed` takes --sudo and --service"
                )
            } else if view.job.next_stage().is_some() && !view.job.has_pending_stage() {
                format!(
                    "; no later stage begins before `quorate continue {job} --retry-failed` or `quorate skip`"
                )
            } else if *left > 0 {
                format!(", go on with `quorate continue {job}`")
            } else if !view.job.in_phase(NodePhase::Failed).any(|node| view.job.may_retry(node)) {
                String::new()
            } else {
                format!(", run these again with `quorate continue {job} --retry-failed`")
            }
        ),
        Some(JobEnd::Stopped { left }) if view.job.cancelled().is_some() => format!(
            "cancelled with {} and {left} left; `quorate continue {job}` goes on with it",
            finished_text(&sum)
        ),
        Some(JobEnd::Stopped { left }) => {
            format!("{}, {left} left; go on with `quorate continue {job}`", finished_text(&sum))
        }
        None => format!(
            "left with {} running and {} unconfirmed; go on with `quorate continue {job}`",
            sum.running, sum.confirming
        ),
    }
}

/// Returns a node of the current stage that may lack data. No round confirms it, however healthy it
/// looks.
fn node_lacking_data(view: &JobView) -> Option<NodeId> {
    let mut failed = view.job.in_phase(NodePhase::Failed);
    failed.find(|node| view.job.nodes()[node].lacks_data && view.job.is_in_stage(*node))
}

/// Whether a node failed in a way that another `--service`, or `--sudo`, can fix.
fn failed_on_service(view: &JobView) -> bool {
    use quorate_schedule::Outcome;
    view.job.in_phase(NodePhase::Failed).filter(|node| view.job.may_retry(*node)).any(|node| {
        let outcome = &view.job.nodes()[&node].outcome;
        matches!(outcome, Some(Outcome::Failed { code, .. }) if code == "service")
    })
}

/// Describes the last step of an interrupted node's command, and how to continue it.
pub(crate) fn interrupted_text(view: &JobView, node: NodeId) -> String {
    let progress = view.progress.get(&node).map_or("its command ran", String::as_str);
    let is_cancelled = view.job.end().is_some() && view.job.cancelled().is_some();
    let reopen = if is_cancelled { " --reopen" } else { "" };
    format!(
        "left while {progress}; `quorate continue {}{reopen}` goes on there",
        view.definition.job
    )
}
