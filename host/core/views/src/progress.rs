//! How far a job is, and how a run of it ended.
use crate::{
    counted,
    rollback::all_rolled_back,
    stages::{dropped, position, stopped_between},
    time::duration,
};
use quorate_journal::JobView;
use quorate_ring::NodeId;
use quorate_schedule::{End, Phase};

/// Targets by where they are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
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
pub fn progress(view: &JobView) -> Progress {
    let mut sum = Progress { targets: view.job.nodes().len(), ..Progress::default() };
    for run in view.job.nodes().values() {
        *match run.phase {
            Phase::Waiting => &mut sum.waiting,
            Phase::Running => &mut sum.running,
            Phase::Confirming => &mut sum.confirming,
            Phase::Done => &mut sum.done,
            Phase::Skipped => &mut sum.skipped,
            Phase::Failed => &mut sum.failed,
        } += 1;
    }
    sum
}

/// Where a job is, in a word.
pub(crate) fn state(view: &JobView, running: bool) -> &'static str {
    match view.job.end() {
        _ if running && view.job.paused().is_some() => "paused",
        _ if running => "running",
        _ if view.handed_over => "exported",
        Some(End::Completed) => "done",
        _ if view.job.cancelled().is_some() => "cancelled",
        Some(End::Failed { .. }) => "failed",
        Some(End::Stopped { .. }) => "stopped",
        None => "interrupted",
    }
}

/// The nodes that are done, and those that were skipped if there are any.
fn over(sum: &Progress) -> String {
    let done = format!("{} done", sum.done);
    if sum.skipped == 0 { done } else { format!("{done}, {} skipped", sum.skipped) }
}

/// How a run of a job ended, with what to type next.
pub fn end_line(view: &JobView, end: Option<&End>) -> String {
    let job = match view.job.cancelled() {
        None => view.created.job.to_string(),
        Some(_) => format!("{} --reopen", view.created.job),
    };
    let time = duration(view.newest_at.saturating_sub(view.created_at));
    let stages = view.job.policy().stages.len();
    if stages > 0 && end == Some(&End::Completed) {
        let dropped = dropped(view).len();
        let without = if dropped > 0 {
            format!(", {} left out", counted(dropped, "node"))
        } else {
            String::new()
        };
        return format!("{} done in {time}{without}", counted(stages, "stage"));
    }
    if let Some(line) = end.and_then(|_| stopped_between(view, &job)) {
        return line;
    }
    let stage = position(view, view.newest_at).map(|it| format!("{it}: ")).unwrap_or_default();
    stage + &nodes_end(view, end, &job, &time) + &missing_nodes(view, end)
}

/// Names the failed nodes of a job that went on without them: their failures may be hours old.
fn missing_nodes(view: &JobView, end: Option<&End>) -> String {
    const MAX_NAMES: usize = 20;
    let goes_on = view.job.policy().outlives_failures();
    if !goes_on || !matches!(end, Some(End::Failed { .. })) {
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

/// The same of the nodes of one stage. `job`: as `continue` takes it.
fn nodes_end(view: &JobView, end: Option<&End>, job: &str, time: &str) -> String {
    let sum = progress(view);
    match end {
        Some(End::Completed) if sum.skipped == 0 && sum.done != 1 => {
            format!("all {} nodes done in {time}", sum.done)
        }
        Some(End::Completed) if sum.skipped == 0 => format!("1 node done in {time}"),
        Some(End::Completed) => {
            format!("{} done, {} skipped in {time}", counted(sum.done, "node"), sum.skipped)
        }
        Some(End::Failed { failed, left }) => format!(
            "{}, {failed} failed, {left} left; see `quorate show {}`{}",
            over(&sum),
            view.created.job,
            if !view.lost_nodes().is_empty() {
                // It may still run there.
                format!(
                    "; look at those that were lost, then `quorate continue {job} --retry-lost`"
                )
            } else if let Some(node) = lacking_data(view) {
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
            } else if view.job.next_stage().is_some() && !view.job.has_stage_to_come() {
                format!(
                    "; no later stage begins before `quorate continue {job} --retry-failed` or `quorate skip`"
                )
            } else if *left > 0 {
                format!(", go on with `quorate continue {job}`")
            } else if !view.job.in_phase(Phase::Failed).any(|node| view.job.may_retry(node)) {
                String::new()
            } else {
                format!(", run these again with `quorate continue {job} --retry-failed`")
            }
        ),
        Some(End::Stopped { left }) if view.job.cancelled().is_some() => format!(
            "cancelled with {} and {left} left; `quorate continue {job}` goes on with it",
            over(&sum)
        ),
        Some(End::Stopped { left }) => {
            format!("{}, {left} left; go on with `quorate continue {job}`", over(&sum))
        }
        None => format!(
            "left with {} running and {} unconfirmed; go on with `quorate continue {job}`",
            sum.running, sum.confirming
        ),
    }
}

/// A node of the present stage that no round confirms, however healthy it looks.
fn lacking_data(view: &JobView) -> Option<NodeId> {
    let mut failed = view.job.in_phase(Phase::Failed);
    failed.find(|node| view.job.nodes()[node].lacks_data && view.job.takes_part(*node))
}

/// Whether a node failed in a way that another `--service`, or `--sudo`, can fix.
fn failed_on_service(view: &JobView) -> bool {
    use quorate_schedule::Outcome;
    view.job.in_phase(Phase::Failed).filter(|node| view.job.may_retry(*node)).any(|node| {
        let outcome = &view.job.nodes()[&node].outcome;
        matches!(outcome, Some(Outcome::Failed { code, .. }) if code == "service")
    })
}

/// What the command of a node did last whose process died, and what goes on with it.
pub(crate) fn cut_off(view: &JobView, node: NodeId) -> String {
    let progress = view.progress.get(&node).map_or("its command ran", String::as_str);
    let is_over = view.job.end().is_some() && view.job.cancelled().is_some();
    let reopen = if is_over { " --reopen" } else { "" };
    format!("left while {progress}; `quorate continue {}{reopen}` goes on there", view.created.job)
}
