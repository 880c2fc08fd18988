//! Folds records into the state of a job's notices: which are due, and which receivers have them.
use crate::{
    HoldCause, JobDefinition, JournalEntry, Notice, NoticeKind, Record, StoredSpec, StreamState,
    held_nodes::Holds,
};
use quorate_ring::NodeId;
use quorate_schedule::{ClearedBy, HoldReason, Instruction, JobEnd, Outcome, Transition};
use quorate_spec::NotifySettings;
use std::collections::BTreeSet;

/// Failures or holds that follow the first one within this time go into the same notice.
const BATCH_WINDOW_MS: u64 = 10_000;

/// The shortest time between two notices of failures or holds.
const MIN_INTERVAL_MS: u64 = 60_000;

/// A notice that is due, before it has an id and a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DueNotice {
    /// What happened.
    pub kind: NoticeKind,
    /// The nodes that it is about.
    pub nodes: Vec<NodeId>,
}

/// A notice that some receiver does not have yet.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PendingNotice {
    notice: Notice,
    created_at: u64,
    delivered_to: BTreeSet<u32>,
}

/// The notices of a job, folded from its records. A process that continues the job therefore finds
/// the same notices due or undelivered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoticeState {
    settings: NotifySettings,
    /// Nodes whose failure is in no notice yet.
    failed: BTreeSet<NodeId>,
    /// When the first of these failed.
    first_failed_at: u64,
    /// Nodes that are held.
    held: Holds,
    /// The job is running, according to its journal. Holds are reported only then.
    is_running: bool,
    /// The end that is in no notice yet.
    unreported_end: Option<JobEnd>,
    /// When failures or holds were last reported.
    last_notice_at: Option<u64>,
    pending: Vec<PendingNotice>,
}

impl NoticeState {
    /// Returns the state of a new job.
    pub(crate) fn new(created: &JobDefinition) -> Self {
        let settings = match &created.spec {
            Some(StoredSpec::Known(spec)) => spec.notify.clone(),
            Some(StoredSpec::Newer(_)) | None => NotifySettings::default(),
        };
        Self {
            settings,
            failed: BTreeSet::new(),
            first_failed_at: 0,
            held: Holds::default(),
            is_running: false,
            unreported_end: None,
            last_notice_at: None,
            pending: Vec::new(),
        }
    }

    /// Returns the receivers and the delay for holds.
    pub fn settings(&self) -> &NotifySettings {
        &self.settings
    }

    /// Returns what holds a node, if the hold is of a kind that notices report.
    pub fn hold_cause(&self, node: NodeId) -> Option<&HoldCause> {
        self.held.cause(node)
    }

    /// Returns the nodes that have stalled or have been held for `--notify-after` at `now`,
    /// reported or not.
    pub fn long_held_nodes(&self, now: u64) -> Vec<NodeId> {
        self.held.overdue(self.settings.after_ms, now).filter(|_| self.is_running).collect()
    }

    /// Sets the state of a node's streams.
    pub(crate) fn set_streams(&mut self, node: NodeId, state: &StreamState, at: u64) {
        self.held.set_streams(node, state, at);
    }

    /// Forgets the streams of the nodes whose run has ended.
    pub(crate) fn retain_streams(&mut self, is_running: impl Fn(NodeId) -> bool, at: u64) {
        self.held.retain_streams(is_running, at);
    }

    /// Sets whether the job starts no further node for now.
    pub(crate) fn set_halted(&mut self, is_halted: bool, at: u64) {
        self.held.halted(is_halted, at);
    }

    /// Applies a record. `awaits_start` says whether a node waited for its start before that
    /// record.
    pub(crate) fn apply(
        &mut self,
        JournalEntry { at, record }: &JournalEntry,
        awaits_start: impl Fn(NodeId) -> bool,
    ) {
        match record {
            Record::Step(step) => self.apply_transition(step, *at, awaits_start),
            Record::Connection { node, text, broken: true } => {
                self.held.hold(*node, HoldCause::Connection(text.clone()), false, *at);
            }
            Record::Connection { node, broken: false, .. } => self.held.on_reached(*node),
            Record::Intended { node, details, .. } => {
                self.held.on_reached(*node);
                if details.as_ref().is_some_and(|details| details.takes_node_down) {
                    self.held.hold(*node, HoldCause::Reboot, false, *at);
                }
            }
            Record::Finished { node, .. } => self.held.on_action_ended(*node),
            Record::ReceiversChanged(settings) => {
                if self.settings.receiver_count() == 0 {
                    // Events from the time without receivers are not reported.
                    self.failed.clear();
                    self.unreported_end = None;
                }
                let before = std::mem::replace(&mut self.settings, (**settings).clone());
                if (NotifySettings { after_ms: settings.after_ms, ..before }) != self.settings {
                    // It is unknown which of the new receivers have these notices.
                    self.pending.iter_mut().for_each(|pending| pending.delivered_to.clear());
                }
            }
            Record::Notice(notice) => self.add_notice(notice, *at),
            Record::Delivered { notice, receiver } => {
                let all = self.settings.receiver_count();
                self.pending.retain_mut(|pending| {
                    if pending.notice.id == *notice {
                        pending.delivered_to.insert(*receiver);
                    }
                    pending.delivered_to.len() < all
                });
            }
            Record::Created(_)
            | Record::Run { .. }
            | Record::Claimed { .. }
            | Record::Answered { .. }
            | Record::Blob(_)
            | Record::Diverged { .. }
            | Record::BackupReported { .. }
            | Record::Repaired { .. }
            | Record::Noted { .. }
            | Record::Returned { .. }
            | Record::Streams { .. }
            | Record::Observed { .. }
            | Record::Log { .. }
            | Record::Progress { .. }
            | Record::NodeLocated { .. }
            | Record::Addresses(_)
            | Record::Granted(_)
            | Record::ComponentReplaced(_)
            | Record::Corrected(_)
            | Record::HandedOver
            | Record::Adopted { .. }
            | Record::Warning { .. } => {}
        }
    }

    fn add_notice(&mut self, notice: &Notice, created_at: u64) {
        match notice.kind {
            NoticeKind::Failed => self.failed.retain(|node| !notice.nodes.contains(node)),
            NoticeKind::Held => self.held.mark_notified(&notice.nodes),
            NoticeKind::Ended(_) | NoticeKind::Detached => {
                self.failed.clear();
                self.unreported_end = None;
            }
        }
        if matches!(notice.kind, NoticeKind::Failed | NoticeKind::Held) {
            self.last_notice_at = Some(created_at);
        }
        self.pending.push(PendingNotice {
            notice: notice.clone(),
            created_at,
            delivered_to: BTreeSet::new(),
        });
    }

    fn apply_transition(
        &mut self,
        step: &Transition,
        at: u64,
        awaits_start: impl Fn(NodeId) -> bool,
    ) {
        match step {
            Transition::RunnerStarted { same_run, .. } => {
                self.is_running = true;
                self.held.on_runner_started(*same_run, at);
                // If the clock was set back, these times would delay every notice by as much.
                self.last_notice_at = self.last_notice_at.map(|newest| newest.min(at));
                self.first_failed_at = self.first_failed_at.min(at);
            }
            Transition::Ended { node, outcome } => {
                self.held.free(*node);
                if matches!(outcome, Outcome::Failed { .. }) {
                    self.add_failure(*node, at);
                }
            }
            Transition::TimedOut { node, .. } => {
                self.held.free(*node);
                self.add_failure(*node, at);
            }
            Transition::AfterRestart { node, state } => {
                if state.failure().is_some() {
                    self.add_failure(*node, at);
                }
            }
            Transition::Started { node, .. }
            | Transition::Requeued { node }
            | Transition::Retried { node }
            | Transition::Confirmed { node }
            | Transition::GivenUp { node }
            | Transition::SkippedDown { node }
            | Transition::LeftCluster { node }
            | Transition::Healthy { node } => self.held.free(*node),
            Transition::Held { node, reason } => match is_lasting_hold(reason) {
                Some(true) => {
                    let cause = HoldCause::Reason(reason.clone());
                    self.held.hold(*node, cause, awaits_start(*node), at);
                }
                Some(false) => self.held.free(*node),
                None => {}
            },
            Transition::Unconfirmed { node, gate } => {
                self.held.hold(*node, HoldCause::Gate(gate.clone()), false, at);
            }
            Transition::Instructed { issued, refused } => {
                // The operator who skips the node knows of its hold, and no longer waits for it.
                if let (&Instruction::Skip(node), None) = (&issued.instruction, refused) {
                    self.held.free(node);
                }
            }
            Transition::Finished { end } => {
                self.is_running = false;
                self.unreported_end = Some(end.clone());
            }
            Transition::StageReassigned { node, .. } => drop(self.failed.remove(node)),
            Transition::RoundObserved { .. }
            | Transition::StageStarted { .. }
            | Transition::StageEnded
            | Transition::Machine { .. }
            | Transition::Suspected { .. }
            | Transition::TopologyRead(_)
            | Transition::TopologyChanged(_)
            | Transition::Proposed(_)
            | Transition::Checked { .. }
            | Transition::Stopping { .. } => {}
        }
    }

    fn add_failure(&mut self, node: NodeId, at: u64) {
        if self.failed.is_empty() {
            self.first_failed_at = at;
        }
        self.failed.insert(node);
    }

    /// Returns the held nodes that are in no notice yet, each with the time when one is due.
    fn held(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.held.unnotified(self.settings.after_ms).filter(move |_| self.is_running)
    }

    /// Returns `at`, or a later time that keeps the minimum interval after the last notice.
    fn rate_limited(&self, at: u64) -> u64 {
        self.last_notice_at.map_or(at, |newest| at.max(newest.saturating_add(MIN_INTERVAL_MS)))
    }

    /// Returns when the next notice is due if nothing else happens, in milliseconds since 1970.
    pub fn next_due_at(&self) -> Option<u64> {
        if self.settings.receiver_count() == 0 {
            return None;
        }
        if self.unreported_end.is_some() {
            return Some(0);
        }
        let failed =
            (!self.failed.is_empty()).then(|| self.first_failed_at.saturating_add(BATCH_WINDOW_MS));
        let held = self.held().map(|(_, due_at)| due_at).min();
        failed.into_iter().chain(held).min().map(|at| self.rate_limited(at))
    }

    /// Returns the notice that is due at `now`, in milliseconds since 1970.
    pub fn due(&self, now: u64) -> Option<DueNotice> {
        if self.next_due_at().is_none_or(|at| at > now) {
            return None;
        }
        let failed = || self.failed.iter().copied().collect();
        if let Some(end) = &self.unreported_end {
            return Some(DueNotice { kind: NoticeKind::Ended(end.clone()), nodes: failed() });
        }
        if !self.failed.is_empty() && self.first_failed_at.saturating_add(BATCH_WINDOW_MS) <= now {
            return Some(DueNotice { kind: NoticeKind::Failed, nodes: failed() });
        }
        // Include the holds that are about to become due.
        let soon = now.saturating_add(BATCH_WINDOW_MS.min(self.settings.after_ms));
        let nodes = self.held().filter(|(_, due_at)| *due_at <= soon).map(|(node, _)| node);
        Some(DueNotice { kind: NoticeKind::Held, nodes: nodes.collect() })
    }

    /// Returns the oldest notice that this receiver does not have, and its time of creation.
    pub fn next_undelivered(&self, receiver: u32) -> Option<(&Notice, u64)> {
        let pending = self.pending.iter().find(|pending| !pending.delivered_to.contains(&receiver));
        pending.map(|pending| (&pending.notice, pending.created_at))
    }

    /// Returns how many of the notices created so far this receiver does not have.
    pub fn undelivered_count(&self, receiver: u32) -> usize {
        self.pending.iter().filter(|pending| !pending.delivered_to.contains(&receiver)).count()
    }
}

/// Returns whether a reason holds a node until the operator acts or the cluster changes. Returns
/// `None` if the reason leaves the node's earlier hold as it is.
fn is_lasting_hold(reason: &HoldReason) -> Option<bool> {
    match reason.cleared_by() {
        ClearedBy::Cluster | ClearedBy::OtherJobs | ClearedBy::Never => Some(true),
        // The job continues by itself, and the operator who asked for a stop knows of it.
        ClearedBy::ThisJob | ClearedBy::Window | ClearedBy::Operator => Some(false),
        ClearedBy::Time(_) => None,
    }
}
