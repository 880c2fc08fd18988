//! Folds the records of a job into a [`JobView`]: its state machine, actions, progress and
//! messages.
use crate::{
    ActionClose, ActionId, BootId, ChangedAttributes, Exit, GrantRecord, JobDefinition,
    JournalEntry, LogLevel, Nonce, NoticeState, ProgressCount, Record, ResultNotes, Roster,
    RunResults, WorkClock,
    record::{FORMAT, OLDEST},
};
use quorate_ring::NodeId;
use quorate_schedule::{
    BeforeStop, IllegalTransition, Job, JobError, MachineEvent, NodeKey, NodePhase, NodeRun,
    Transition,
};
use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    sync::Arc,
};

/// How many messages a view keeps.
const MAX_MESSAGES: usize = 200;

/// The state of a job after some of its records.
#[derive(Clone, Debug)]
pub struct JobView {
    /// The job's definition, with the later corrections and node addresses applied.
    pub definition: JobDefinition,
    /// The grants of the plugins that the job was created with.
    pub grants: Vec<GrantRecord>,
    /// The name and host of each node.
    pub roster: Roster,
    /// The time of creation, in milliseconds since 1970.
    pub created_at: u64,
    /// When the newest record was written.
    pub last_record_at: u64,
    /// The state machine after all records.
    pub job: Job,
    /// The time of work on the current stage.
    pub work_clock: WorkClock,
    /// The failed runs of nodes that a later stage has selected again, such as for a cleanup.
    pub earlier_failures: Vec<(NodeId, NodeRun)>,
    /// Per node, its newest action. It is shared with `unsettled` until either changes.
    pub actions: BTreeMap<NodeId, Arc<ActionView>>,
    /// Per node, the actions of any attempt that are unfinished or lost. A lost action is settled
    /// by a later try of the same call that ran to its end.
    pub unsettled: BTreeMap<NodeId, Vec<Arc<ActionView>>>,
    /// The nodes that the job has stopped and not confirmed since, as they were before.
    pub own_stops: BTreeMap<NodeId, BeforeStop>,
    /// Nodes whose command cannot continue, because its replay made a different call.
    pub diverged: BTreeSet<NodeId>,
    /// Digests of the long values that the journal holds.
    pub blobs: BTreeSet<String>,
    /// Per node, what its command does now.
    pub progress: BTreeMap<NodeId, String>,
    /// The texts of `progress`, without their counts.
    pub progress_texts: BTreeMap<NodeId, String>,
    /// Per node, the progress that its command last reported.
    pub progress_counts: BTreeMap<NodeId, ProgressCount>,
    /// The latest messages, oldest first.
    pub messages: Vec<JobMessage>,
    /// The notes on the job's result.
    pub notes: ResultNotes,
    /// The JMX attributes that the job has set.
    pub attributes: ChangedAttributes,
    /// The values of the runs, and the report.
    pub results: RunResults,
    /// The state of the job's notices.
    pub notices: NoticeState,
    /// The job was exported, and continues elsewhere.
    pub handed_over: bool,
    /// Identifies this copy of an exported job. Part of every action digest.
    pub copy_nonce: Option<Nonce>,
    /// The nonces that identified the job before it was handed over and taken back.
    pub former_nonces: Vec<Nonce>,
}

/// An action of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionView {
    /// The action's id.
    pub id: ActionId,
    /// The program's name.
    pub summary: String,
    /// Its content's digest.
    pub digest: String,
    /// The node's boot when the action was journalled.
    pub boot: BootId,
    /// When the action was journalled.
    pub intended_at: u64,
    /// The `seq` of the first try of the same call.
    pub first_try: u32,
    /// The node has acknowledged the action.
    pub claimed: bool,
    /// How it ended, once it has.
    pub close: Option<ActionClose>,
}

/// A message for the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobMessage {
    /// When, in milliseconds since 1970.
    pub at: u64,
    /// The node that the message is about, if any.
    pub node: Option<NodeId>,
    /// The severity.
    pub level: LogLevel,
    /// The line.
    pub text: String,
}

/// The reason why records cannot be folded into a job.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FoldError {
    /// The first record isn't `created`.
    #[error("invalid journal: the first record is not the job's creation")]
    NotCreated,
    /// A second `created`.
    #[error("invalid journal: the job is created twice")]
    CreatedTwice,
    /// Written by another version.
    #[error(
        "the journal has format {0}, but this version reads formats {OLDEST} to {FORMAT}: {whose} \
         quorate wrote it",
        whose = age_of(*.0)
    )]
    Format(u32),
    /// The job's definition is invalid.
    #[error(transparent)]
    Job(#[from] JobError),
    /// The journal holds an illegal transition.
    #[error("inconsistent journal: {0}")]
    Illegal(#[from] IllegalTransition),
}

/// Says whether a newer or an older quorate wrote a journal of this unsupported format.
fn age_of(format: u32) -> &'static str {
    if format > FORMAT { "a newer" } else { "an older" }
}

impl JobView {
    /// Begins a fold with the first record.
    ///
    /// # Errors
    /// It isn't a `created` that this version can read.
    pub fn new(first: &JournalEntry) -> Result<Self, FoldError> {
        let Record::Created(created) = &first.record else { return Err(FoldError::NotCreated) };
        if !(OLDEST..=FORMAT).contains(&created.format) {
            return Err(FoldError::Format(created.format));
        }
        let job = Job::new(created.topology.clone(), &created.targets, created.policy.clone())?;
        Ok(Self {
            definition: (**created).clone(),
            grants: Vec::new(),
            roster: Roster::new(created, job.topology().clone()),
            created_at: first.at,
            last_record_at: first.at,
            work_clock: WorkClock::new(first.at),
            earlier_failures: Vec::new(),
            job,
            actions: BTreeMap::new(),
            unsettled: BTreeMap::new(),
            own_stops: BTreeMap::new(),
            diverged: BTreeSet::new(),
            blobs: BTreeSet::new(),
            progress: BTreeMap::new(),
            progress_texts: BTreeMap::new(),
            progress_counts: BTreeMap::new(),
            messages: Vec::new(),
            notes: ResultNotes::default(),
            attributes: ChangedAttributes::default(),
            results: RunResults::default(),
            notices: NoticeState::new(created),
            handed_over: false,
            copy_nonce: None,
            former_nonces: Vec::new(),
        })
    }

    /// Folds all records of a job.
    ///
    /// # Errors
    /// The records do not form a valid job.
    pub fn fold<'a>(
        records: impl IntoIterator<Item = &'a JournalEntry>,
    ) -> Result<Self, FoldError> {
        let mut records = records.into_iter();
        let mut view = Self::new(records.next().ok_or(FoldError::NotCreated)?)?;
        for record in records {
            view.apply(record)?;
        }
        Ok(view)
    }

    /// Adds one record.
    ///
    /// # Errors
    /// A second `created`, or a transition that can't follow those before it.
    pub fn apply(&mut self, entry: &JournalEntry) -> Result<(), FoldError> {
        self.last_record_at = self.last_record_at.max(entry.at);
        let nodes = self.job.nodes();
        let waits =
            |node: NodeId| nodes.get(&node).is_some_and(|run| run.phase == NodePhase::Waiting);
        self.notices.apply(entry, waits);
        self.work_clock.apply(&self.job, entry);
        match &entry.record {
            Record::Created(_) => return Err(FoldError::CreatedTwice),
            Record::Step(transition) => self.apply_transition(entry.at, transition)?,
            Record::Intended { action, node, digest, summary, first_try, details } => {
                let first_try = first_try.or_else(|| self.infer_first_try(*node, action, digest));
                let view = Arc::new(ActionView {
                    id: action.clone(),
                    summary: summary.clone(),
                    digest: digest.clone(),
                    boot: details.as_ref().map(|details| details.boot.clone()).unwrap_or_default(),
                    intended_at: entry.at,
                    first_try: first_try.unwrap_or(action.seq),
                    claimed: false,
                    close: None,
                });
                self.unsettled.entry(*node).or_default().push(view.clone());
                self.actions.insert(*node, view);
                let stop = details.as_ref().and_then(|details| details.before_stop.clone());
                self.own_stops.extend(stop.map(|stop| (*node, stop)));
            }
            Record::Claimed { action, node } => {
                let open = self.unsettled.get_mut(node).into_iter().flatten();
                open.filter(|view| view.id == *action)
                    .for_each(|view| Arc::make_mut(view).claimed = true);
            }
            Record::Finished { action, node, close } => self.close_action(action, *node, close),
            Record::Progress { node, text, count } => {
                self.progress_texts.insert(*node, text.clone());
                self.progress_counts.extend(count.map(|count| (*node, count)));
                let count = count.map(|count| format!(" {count}")).unwrap_or_default();
                self.progress.insert(*node, format!("{text}{count}"));
            }
            Record::Connection { node, text, .. } => {
                self.push_message(entry.at, Some(*node), LogLevel::Warn, text);
            }
            Record::Log { node, level, text } => {
                self.push_message(entry.at, *node, *level, text);
            }
            Record::NodeLocated { node, address, host } => {
                self.roster.moved_addresses.insert(*node, *address);
                self.roster.set_located(*node, host);
                let text = format!(
                    "is now reached at {host}, found by its host id or given by the operator"
                );
                self.push_message(entry.at, Some(*node), LogLevel::Info, &text);
            }
            Record::Addresses(addresses) => {
                let more = addresses.iter().map(|(node, host)| (node.clone(), host.clone()));
                self.definition.addresses.extend(more);
                self.roster.addresses.clone_from(&self.definition.addresses);
            }
            Record::Granted(granted) => self.grants.push((**granted).clone()),
            Record::ComponentReplaced(replacement) => replacement.apply_to(&mut self.definition),
            Record::Corrected(correction) => correction.apply_to(&mut self.definition),
            Record::Noted { node, notes } => self.notes.set(&self.job, *node, notes),
            Record::Returned { node, result } => self.results.set(*node, (**result).clone()),
            Record::Streams { node, state } => {
                self.notices.set_streams(*node, state, entry.at);
                // This record may be written after the end of its run.
                self.forget_ended_streams(entry.at);
            }
            Record::HandedOver => self.handed_over = true,
            Record::Adopted { copy_nonce, former_nonce } => {
                self.handed_over = false;
                self.former_nonces.extend(former_nonce);
                self.copy_nonce = Some(*copy_nonce);
            }
            Record::Warning { text } => self.push_message(entry.at, None, LogLevel::Warn, text),
            Record::Blob(blob) => {
                self.blobs.insert(blob.digest.clone());
            }
            Record::Diverged { node, call, before: former_nonce, now } => {
                self.diverged.insert(*node);
                let text = format!(
                    "cannot replay the plugin: call {call} was `{former_nonce}`, and is \
                         `{now}` now"
                );
                self.push_message(entry.at, Some(*node), LogLevel::Error, &text);
            }
            Record::Answered { node, request: Some(request), answer, .. } => {
                if let Some((request, answer)) = request.as_inline().zip(answer.as_inline()) {
                    self.attributes.apply(*node, request, answer);
                }
            }
            Record::Run { .. }
            | Record::Answered { .. }
            | Record::BackupReported { .. }
            | Record::Repaired { .. }
            | Record::Observed { .. }
            | Record::ReceiversChanged(_)
            | Record::Notice(_)
            | Record::Delivered { .. } => {}
        }
        Ok(())
    }

    fn forget_ended_streams(&mut self, at: u64) {
        let nodes = self.job.nodes();
        let is_running = |node| nodes.get(&node).is_some_and(|run| run.phase == NodePhase::Running);
        self.notices.retain_streams(is_running, at);
    }

    /// Adds a transition of the job.
    fn apply_transition(
        &mut self,
        at: u64,
        transition: &Transition,
    ) -> Result<(), IllegalTransition> {
        if let Transition::StageStarted { nodes } = transition {
            let failed = self.job.in_phase(NodePhase::Failed).filter(|node| nodes.contains(node));
            let runs = self.job.nodes();
            self.earlier_failures.extend(failed.map(|node| (node, runs[&node].clone())));
        }
        self.job.apply(transition, at)?;
        self.notes.apply(&self.job, transition);
        self.results.apply(transition);
        if let Transition::Started { node, .. } = transition {
            self.attributes.begin_run(*node);
        }
        self.forget_ended_streams(at);
        self.notices.set_halted(self.job.paused().is_some() || self.job.stopping().is_some(), at);
        if let Transition::Proposed(proposed) = transition {
            for dropped in &proposed.dropped {
                let text = format!("ignored in the strategy's answer: {dropped}");
                self.push_message(at, None, LogLevel::Warn, &text);
            }
        }
        if let Transition::StageStarted { nodes } = transition {
            self.progress.retain(|node, _| !nodes.contains(node));
            self.progress_texts.retain(|node, _| !nodes.contains(node));
        }
        if let Transition::Started { node, .. } = transition {
            self.actions.remove(node);
            self.progress.remove(node);
            self.progress_texts.remove(node);
            self.progress_counts.remove(node);
            self.diverged.remove(node);
        }
        if let Some(node) = self.job.returned_node(transition) {
            self.own_stops.remove(&node);
        }
        if let Transition::Machine { event: MachineEvent::Created(_), .. } = transition {
            self.roster.add_new_addresses(self.job.topology().clone());
        }
        if matches!(transition, Transition::TopologyRead(_) | Transition::TopologyChanged(_)) {
            let now = self.job.topology().clone();
            let changes = now.describe_changes(&self.roster.topology);
            self.roster.update_topology(now);
            self.push_message(at, None, LogLevel::Warn, &changes);
        }
        Ok(())
    }

    /// Returns the job's name for a node.
    pub fn key(&self, node: NodeId) -> &NodeKey {
        self.roster.key(node)
    }

    /// Finds a node by its name; see [`Roster::by_key`].
    pub fn by_key(&self, key: &str) -> Option<NodeId> {
        self.roster.by_key(key)
    }

    /// Returns the first try of the call that this action retries, for jobs too old to journal it.
    /// An action is a retry if the node's last action was lost, in the same attempt, and had the
    /// same digest.
    fn infer_first_try(&self, node: NodeId, action: &ActionId, digest: &str) -> Option<u32> {
        let is_old = self.definition.nonce.is_none();
        let last = self.actions.get(&node).filter(|_| is_old)?;
        let lost = matches!(last.close, Some(ActionClose::Lost(_)));
        let same = last.id.attempt == action.attempt && last.digest == digest;
        (lost && same).then_some(last.first_try)
    }

    fn close_action(&mut self, action: &ActionId, node: NodeId, close: &ActionClose) {
        // Settle first: the view is then no longer shared, and changes without a copy.
        self.settle_action(action, node, close);
        if let Some(view) = self.actions.get_mut(&node).filter(|view| view.id == *action) {
            Arc::make_mut(view).close = Some(close.clone());
        }
    }

    fn settle_action(&mut self, action: &ActionId, node: NodeId, close: &ActionClose) {
        let Entry::Occupied(mut entry) = self.unsettled.entry(node) else { return };
        let unsettled = entry.get_mut();
        let Some(index) = unsettled.iter().position(|view| view.id == *action) else { return };
        if matches!(close, ActionClose::Lost(_)) {
            Arc::make_mut(&mut unsettled[index]).close = Some(close.clone());
            return;
        }
        let ended = unsettled.remove(index);
        // This try ran after the earlier ones, whatever became of them, so it settles them.
        if matches!(close, ActionClose::Exited(_) | ActionClose::TookNodeDown) {
            unsettled.retain(|view| {
                view.id.attempt != ended.id.attempt || view.first_try != ended.first_try
            });
        }
        if unsettled.is_empty() {
            entry.remove();
        }
    }

    /// Returns the actions that were sent to a node and have no journalled end.
    pub fn unfinished_actions(&self) -> impl Iterator<Item = (NodeId, &ActionView)> {
        self.unsettled_actions().filter(|(_, action)| action.close.is_none())
    }

    /// Returns the failed nodes on which the effect of the command is unknown: an action was lost
    /// or has no end, or the replay diverged. Nodes that the operator has given up are left out,
    /// since nothing remains to decide.
    pub fn lost_nodes(&self) -> BTreeSet<NodeId> {
        let unclear = self.unsettled.keys().chain(&self.diverged).copied();
        let is_lost = |run: &NodeRun| run.phase == NodePhase::Failed && !run.is_given_up();
        let unclear = unclear.filter(|id| self.job.may_retry(*id));
        unclear.filter(|id| self.job.nodes().get(id).is_some_and(is_lost)).collect()
    }

    /// Returns the lost actions, each with its node.
    pub fn lost_actions(&self) -> impl Iterator<Item = (NodeId, &ActionView)> {
        self.unsettled_actions().filter(|(_, action)| action.close.is_some())
    }

    fn unsettled_actions(&self) -> impl Iterator<Item = (NodeId, &ActionView)> {
        self.unsettled
            .iter()
            .flat_map(|(id, actions)| actions.iter().map(|action| (*id, &**action)))
    }

    /// Returns the exit of a node's latest action.
    pub fn last_exit(&self, node: NodeId) -> Option<Exit> {
        match self.actions.get(&node)?.close {
            Some(ActionClose::Exited(exit)) => Some(exit),
            _ => None,
        }
    }

    fn push_message(&mut self, at: u64, node: Option<NodeId>, level: LogLevel, text: &str) {
        if self.messages.len() == MAX_MESSAGES {
            self.messages.remove(0);
        }
        self.messages.push(JobMessage { at, node, level, text: text.to_owned() });
    }
}
