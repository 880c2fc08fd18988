//! Decides from a job's journal what a process does when it starts to run the job: which runs it
//! replays, and which nodes it retries.
use quorate_contract::RepairedRanges;
use quorate_journal::{HistoryError, JobView, JournalEntry, Record, RunHistory};
use quorate_ports::STUBS_VERSION;
use quorate_ring::NodeId;
use quorate_schedule::{NodePhase, NodeRun};
use std::collections::{BTreeMap, BTreeSet};

/// The work of one run of a job. The default suits a new job.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RecoveryPlan {
    /// The most nodes to start.
    pub stop_after: Option<u32>,
    /// This process continues the run of another process, with that run's limits.
    pub same_run: bool,
    /// The failed nodes to run again.
    pub retry_nodes: BTreeSet<NodeId>,
    /// The history of each interrupted run, for every node that is running.
    pub interrupted: BTreeMap<NodeId, RunHistory>,
    /// The repairs that the job has journalled.
    pub repaired: Vec<RepairedRanges>,
}

/// The kinds of failed nodes to run again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetryOptions {
    /// Nodes on which the command's effect is known.
    pub failed: bool,
    /// Nodes on which it is unknown. Whatever still runs there is terminated first.
    pub lost: bool,
}

/// The reason why a job cannot be continued.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryError {
    /// The command's effect on this node is unknown, and the operator has not allowed a retry.
    #[error("the result on node {} is unknown", .0.0)]
    Lost(NodeId),
    /// Lost nodes were to be retried, but there are none.
    #[error("no node has an unknown result")]
    NothingLost,
    /// This node's run cannot be replayed: the version that started it journalled too little, or
    /// gave components other stubs.
    #[error("this version cannot replay the journal of node {}", .0.0)]
    OtherVersion(NodeId),
    /// The journal is inconsistent.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// Every target has ended.
    #[error("nothing is left to run")]
    NothingLeft,
    /// The named operator has cancelled the job, and no started node is unfinished.
    #[error("{0} cancelled the job")]
    Cancelled(String),
}

impl RecoveryPlan {
    /// Plans how to continue a job. `view` is the fold of `records`.
    ///
    /// # Errors
    /// Nothing is left to run, or the operator has to decide first.
    pub fn from_journal(
        view: &JobView,
        records: &[JournalEntry],
        retry: RetryOptions,
    ) -> Result<Self, RecoveryError> {
        let lost = view.lost_nodes();
        let has = |phase: NodePhase| view.job.in_phase(phase).next().is_some();
        let runs = has(NodePhase::Running);
        let run = |id: &NodeId| view.job.nodes().get(id);
        let matters = |id: &&NodeId| retry.failed || run(id).is_some_and(|run| run.out);
        // Lost nodes that an earlier `continue` was to retry, but did not reach.
        let waits_lost = view
            .unsettled
            .keys()
            .any(|id| run(id).is_some_and(|run| run.phase == NodePhase::Waiting));
        if let Some(cancelled) = view.job.cancelled()
            // Other runs that outlast the job's end wait for claims, and have nothing in progress.
            && !view.job.has_blocked_runs()
            && (!runs || view.job.end().is_some())
            && !has(NodePhase::Confirming)
        {
            return Err(RecoveryError::Cancelled(cancelled.by.clone()));
        }
        let undecided = lost.iter().find(matters).filter(|_| !retry.lost);
        match undecided {
            Some(node) if !runs => return Err(RecoveryError::Lost(*node)),
            None if !runs && retry.lost && lost.is_empty() && !waits_lost => {
                return Err(RecoveryError::NothingLost);
            }
            _ => {}
        }
        let is_wanted = |id: &NodeId| if lost.contains(id) { retry.lost } else { retry.failed };
        let failed = view.job.in_phase(NodePhase::Failed).filter(|id| view.job.may_retry(*id));
        let retry_nodes: BTreeSet<NodeId> = failed.filter(is_wanted).collect();
        let interrupted = replayable_runs(view, records)?;
        let waits = has(NodePhase::Waiting) || has(NodePhase::Confirming) || has_later_work(view);
        if retry_nodes.is_empty() && interrupted.is_empty() && !waits {
            return Err(RecoveryError::NothingLeft);
        }
        let repaired = journalled_repairs(records);
        let mut plan = Self { retry_nodes, interrupted, repaired, ..Self::default() };
        if undecided.is_some() {
            plan.finish_interrupted_only();
        }
        Ok(plan)
    }

    /// Plans how to take a job over from another process and continue the same run. This needs no
    /// decision of the operator.
    ///
    /// # Errors
    /// That run has finished, or this version cannot replay the journal.
    pub fn for_handover(view: &JobView, records: &[JournalEntry]) -> Result<Self, RecoveryError> {
        let is_active = |run: &NodeRun| {
            matches!(run.phase, NodePhase::Waiting | NodePhase::Running | NodePhase::Confirming)
        };
        // A job that was never started has no run.
        let is_finished = view.job.end().is_some() || !view.job.has_ever_run();
        if is_finished || !view.job.nodes().values().any(is_active) && !has_later_work(view) {
            return Err(RecoveryError::NothingLeft);
        }
        let interrupted = replayable_runs(view, records)?;
        let repaired = journalled_repairs(records);
        Ok(Self { same_run: true, interrupted, repaired, ..Self::default() })
    }

    /// Limits the plan to finishing the interrupted runs: no other node starts, and no failed node
    /// is queued for a retry.
    pub fn finish_interrupted_only(&mut self) {
        self.stop_after = Some(0);
        self.retry_nodes.clear();
    }
}

/// Returns `true` if a stage, the last evaluation of the health checks or the last poll is still to
/// come.
fn has_later_work(view: &JobView) -> bool {
    view.job.has_pending_stage()
        || view.job.awaits_only_checks()
        || view.job.awaits_poll_of_restarted_nodes()
}

fn journalled_repairs(records: &[JournalEntry]) -> Vec<RepairedRanges> {
    let repair = |entry: &JournalEntry| {
        let Record::Repaired { repaired, .. } = &entry.record else { return None };
        Some((**repaired).clone())
    };
    records.iter().filter_map(repair).collect()
}

/// Returns the histories of the interrupted runs, if all of them can be replayed.
fn replayable_runs(
    view: &JobView,
    records: &[JournalEntry],
) -> Result<BTreeMap<NodeId, RunHistory>, RecoveryError> {
    let running: BTreeSet<NodeId> = view.job.in_phase(NodePhase::Running).collect();
    let interrupted = RunHistory::from_journal(records, &running)?;
    let is_replayable = |id: &&NodeId| {
        interrupted.get(id).is_some_and(|run| run.start.stubs_version == STUBS_VERSION)
    };
    match running.iter().find(|id| !is_replayable(id)) {
        Some(node) => Err(RecoveryError::OtherVersion(*node)),
        None => Ok(interrupted),
    }
}
