//! The fold: records in, the job as a person wants to see it out.
use crate::{
    ActionClose, ActionId, Boot, Created, Exit, Granted, LogLevel, Nonce, Notices, Part, Record,
    Roster, Stamped,
    record::{FORMAT, OLDEST},
};
use quorate_ring::NodeId;
use quorate_schedule::{IllegalTransition, Job, JobError, NodeKey, NodeRun, Phase, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// How many messages a view keeps.
const MESSAGES: usize = 200;

/// A job as its records tell it.
#[derive(Clone, Debug)]
pub struct JobView {
    /// What the job is, and how nodes are reached that a person named since.
    pub created: Created,
    /// What its plugins were granted, as far as it began with any.
    pub granted: Vec<Granted>,
    /// How its nodes are called and reached.
    pub roster: Roster,
    /// When it was made, in milliseconds since 1970.
    pub created_at: u64,
    /// When the newest record was written.
    pub newest_at: u64,
    /// The state machine after all records.
    pub job: Job,
    /// Per node, its newest action.
    pub actions: BTreeMap<NodeId, ActionView>,
    /// Per node, every action of whatever attempt whose end isn't known: it has none, or it was
    /// lost. One that was lost is settled by a later try of the same call that ran to its end.
    pub unsettled: BTreeMap<NodeId, Vec<ActionView>>,
    /// Nodes whose command can't go on, since its run asked for something else when it was
    /// repeated.
    pub diverged: BTreeSet<NodeId>,
    /// Digests of the long values that the journal holds.
    pub blobs: BTreeSet<String>,
    /// Per node, what its command does now.
    pub progress: BTreeMap<NodeId, String>,
    /// Per node, how far its command last said it was.
    pub parts: BTreeMap<NodeId, Part>,
    /// The newest lines for people, oldest first.
    pub messages: Vec<Message>,
    /// What those are told who don't watch.
    pub notices: Notices,
    /// It was exported, and goes on elsewhere.
    pub handed_over: bool,
    /// Part of the digests of actions, in a copy of a job.
    pub mark: Option<Nonce>,
    /// What told the job from others before it was handed over and taken back.
    pub former: Vec<Nonce>,
}

/// An action of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionView {
    /// Which.
    pub id: ActionId,
    /// The program's name.
    pub summary: String,
    /// Its content's digest.
    pub digest: String,
    /// The node's when it was intended.
    pub boot: Boot,
    /// When it was intended.
    pub since: u64,
    /// The `seq` of the first try of the same call.
    pub first_try: u32,
    /// Its node has said that it has it.
    pub claimed: bool,
    /// How it ended, once it has.
    pub close: Option<ActionClose>,
}

/// A line for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// When, in milliseconds since 1970.
    pub at: u64,
    /// About which node, if about one.
    pub node: Option<NodeId>,
    /// How much it matters.
    pub level: LogLevel,
    /// The line.
    pub text: String,
}

/// Records that make no job.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FoldError {
    /// The first record isn't `created`.
    #[error("the journal doesn't begin with the job's creation")]
    NotCreated,
    /// A second `created`.
    #[error("the journal holds a second creation")]
    CreatedTwice,
    /// Written by another version.
    #[error(
        "the journal has format {0}, this version reads {OLDEST} to {FORMAT}: {whose} quorate wrote it",
        whose = age_of(*.0)
    )]
    Format(u32),
    /// The job itself is impossible.
    #[error(transparent)]
    Job(#[from] JobError),
    /// What the journal tells can't have happened.
    #[error("the journal tells what can't be: {0}")]
    Illegal(#[from] IllegalTransition),
}

/// Which quorate wrote a journal that this version can't read.
fn age_of(format: u32) -> &'static str {
    if format > FORMAT { "a newer" } else { "an older" }
}

impl JobView {
    /// Begins a fold with the first record.
    ///
    /// # Errors
    /// It isn't a `created` that this version can read.
    pub fn new(first: &Stamped) -> Result<Self, FoldError> {
        let Record::Created(created) = &first.record else { return Err(FoldError::NotCreated) };
        if !(OLDEST..=FORMAT).contains(&created.format) {
            return Err(FoldError::Format(created.format));
        }
        let job = Job::new(created.topology.clone(), &created.targets, created.policy.clone())?;
        Ok(Self {
            created: (**created).clone(),
            granted: Vec::new(),
            roster: Roster::new(created, job.topology().clone()),
            created_at: first.at,
            newest_at: first.at,
            job,
            actions: BTreeMap::new(),
            unsettled: BTreeMap::new(),
            diverged: BTreeSet::new(),
            blobs: BTreeSet::new(),
            progress: BTreeMap::new(),
            parts: BTreeMap::new(),
            messages: Vec::new(),
            notices: Notices::new(created),
            handed_over: false,
            mark: None,
            former: Vec::new(),
        })
    }

    /// Folds all records of a job.
    ///
    /// # Errors
    /// They make no job.
    pub fn fold<'a>(records: impl IntoIterator<Item = &'a Stamped>) -> Result<Self, FoldError> {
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
    pub fn apply(&mut self, stamped: &Stamped) -> Result<(), FoldError> {
        self.newest_at = self.newest_at.max(stamped.at);
        let nodes = self.job.nodes();
        let waits = |node: NodeId| nodes.get(&node).is_some_and(|run| run.phase == Phase::Waiting);
        self.notices.apply(stamped, waits);
        match &stamped.record {
            Record::Created(_) => return Err(FoldError::CreatedTwice),
            Record::Step(transition) => self.step(stamped.at, transition)?,
            Record::Intended { action, node, digest, summary, first_try, sent } => {
                let first_try = first_try.or_else(|| self.repeated(*node, action, digest));
                let view = ActionView {
                    id: action.clone(),
                    summary: summary.clone(),
                    digest: digest.clone(),
                    boot: sent.as_ref().map(|sent| sent.boot.clone()).unwrap_or_default(),
                    since: stamped.at,
                    first_try: first_try.unwrap_or(action.seq),
                    claimed: false,
                    close: None,
                };
                self.unsettled.entry(*node).or_default().push(view.clone());
                self.actions.insert(*node, view);
            }
            Record::Claimed { action, node } => {
                let open = self.unsettled.get_mut(node).into_iter().flatten();
                open.filter(|view| view.id == *action).for_each(|view| view.claimed = true);
            }
            Record::Finished { action, node, close } => self.finished(action, *node, close),
            Record::Progress { node, text, part } => {
                self.parts.extend(part.map(|part| (*node, part)));
                let part = part.map(|part| format!(" {part}")).unwrap_or_default();
                self.progress.insert(*node, format!("{text}{part}"));
            }
            Record::Connection { node, text, .. } => {
                self.message(stamped.at, Some(*node), LogLevel::Warn, text);
            }
            Record::Log { node, level, text } => {
                self.message(stamped.at, *node, *level, text);
            }
            Record::Found { node, address, host } => {
                self.roster.places.insert(*node, *address);
                self.roster.found(*node, host);
                let text = format!(
                    "is reached at {host} now: its host id was told there, or a person named that host for it"
                );
                self.message(stamped.at, Some(*node), LogLevel::Info, &text);
            }
            Record::Addresses(addresses) => {
                let more = addresses.iter().map(|(node, host)| (node.clone(), host.clone()));
                self.created.addresses.extend(more);
                self.roster.addresses.clone_from(&self.created.addresses);
            }
            Record::Granted(granted) => self.granted.push((**granted).clone()),
            Record::ComponentReplaced(replacement) => replacement.apply_to(&mut self.created),
            Record::Corrected(correction) => correction.apply_to(&mut self.created),
            Record::HandedOver => self.handed_over = true,
            Record::Adopted { mark, before } => {
                self.handed_over = false;
                self.former.extend(before);
                self.mark = Some(*mark);
            }
            Record::Warning { text } => self.message(stamped.at, None, LogLevel::Warn, text),
            Record::Blob(blob) => {
                self.blobs.insert(blob.digest.clone());
            }
            Record::Diverged { node, call, before, now } => {
                self.diverged.insert(*node);
                let text = format!("call {call} of its command was `{before}`, and is `{now}` now");
                self.message(stamped.at, Some(*node), LogLevel::Error, &text);
            }
            Record::Run { .. }
            | Record::Answered { .. }
            | Record::Observed { .. }
            | Record::Notify(_)
            | Record::Notice(_)
            | Record::Told { .. } => {}
        }
        Ok(())
    }

    /// Adds a transition of the job.
    fn step(&mut self, at: u64, transition: &Transition) -> Result<(), IllegalTransition> {
        self.job.apply(transition, at)?;
        self.notices.stands(self.job.paused().is_some() || self.job.stopping().is_some(), at);
        if let Transition::Proposed(proposed) = transition {
            for dropped in &proposed.dropped {
                let text = format!("the strategy's answer: {dropped}");
                self.message(at, None, LogLevel::Warn, &text);
            }
        }
        if let Transition::StageBegun { nodes } = transition {
            self.progress.retain(|node, _| !nodes.contains(node));
        }
        if let Transition::Started { node, .. } = transition {
            self.actions.remove(node);
            self.progress.remove(node);
            self.parts.remove(node);
            self.diverged.remove(node);
        }
        if matches!(transition, Transition::Mapped(_) | Transition::Remapped(_)) {
            let now = self.job.topology().clone();
            let changes = now.changes(&self.roster.topology).join(", ");
            self.roster.follow(now);
            match changes.is_empty() {
                true => self.message(at, None, LogLevel::Debug, "the cluster was read anew"),
                false => self.message(at, None, LogLevel::Warn, &format!("a new map: {changes}")),
            }
        }
        Ok(())
    }

    /// The job's name of a node.
    pub fn key(&self, node: NodeId) -> &NodeKey {
        self.roster.key(node)
    }

    /// The node that the job calls so; see [`Roster::by_key`].
    pub fn by_key(&self, key: &str) -> Option<NodeId> {
        self.roster.by_key(key)
    }

    /// The first try of the call that this action repeats, if it repeats one, in a job that is
    /// older than the record of it: the node's last action was lost, in the same attempt, and was
    /// the same.
    fn repeated(&self, node: NodeId, action: &ActionId, digest: &str) -> Option<u32> {
        let is_old = self.created.nonce.is_none();
        let last = self.actions.get(&node).filter(|_| is_old)?;
        let lost = matches!(last.close, Some(ActionClose::Lost(_)));
        let same = last.id.attempt == action.attempt && last.digest == digest;
        (lost && same).then_some(last.first_try)
    }

    fn finished(&mut self, action: &ActionId, node: NodeId, close: &ActionClose) {
        if let Some(view) = self.actions.get_mut(&node).filter(|view| view.id == *action) {
            view.close = Some(close.clone());
        }
        let Some(unsettled) = self.unsettled.get_mut(&node) else { return };
        let Some(place) = unsettled.iter().position(|view| view.id == *action) else { return };
        if matches!(close, ActionClose::Lost(_)) {
            unsettled[place].close = Some(close.clone());
            return;
        }
        let ended = unsettled.remove(place);
        // Whatever became of the tries before, this one came after them.
        if matches!(close, ActionClose::Exited(_) | ActionClose::TookDown) {
            unsettled.retain(|view| {
                view.id.attempt != ended.id.attempt || view.first_try != ended.first_try
            });
        }
        if unsettled.is_empty() {
            self.unsettled.remove(&node);
        }
    }

    /// Actions that were sent to a node and have no end.
    pub fn unfinished(&self) -> impl Iterator<Item = (NodeId, &ActionView)> {
        self.unsettled_actions().filter(|(_, action)| action.close.is_none())
    }

    /// Failed nodes of which it isn't known what their command did there: an action was lost, or
    /// told no end, or the command can't go on. Those that a person has given up aren't among them:
    /// there is nothing left to decide.
    pub fn lost_nodes(&self) -> BTreeSet<NodeId> {
        let unclear = self.unsettled.keys().chain(&self.diverged).copied();
        let is_lost = |run: &NodeRun| run.phase == Phase::Failed && !run.is_given_up();
        let unclear = unclear.filter(|id| self.job.may_retry(*id));
        unclear.filter(|id| self.job.nodes().get(id).is_some_and(is_lost)).collect()
    }

    /// Actions that were lost, each with its node.
    pub fn lost(&self) -> impl Iterator<Item = (NodeId, &ActionView)> {
        self.unsettled_actions().filter(|(_, action)| action.close.is_some())
    }

    fn unsettled_actions(&self) -> impl Iterator<Item = (NodeId, &ActionView)> {
        self.unsettled.iter().flat_map(|(id, actions)| actions.iter().map(|action| (*id, action)))
    }

    /// The exit of a node's newest action.
    pub fn last_exit(&self, node: NodeId) -> Option<Exit> {
        match self.actions.get(&node)?.close {
            Some(ActionClose::Exited(exit)) => Some(exit),
            _ => None,
        }
    }

    fn message(&mut self, at: u64, node: Option<NodeId>, level: LogLevel, text: &str) {
        if self.messages.len() == MESSAGES {
            self.messages.remove(0);
        }
        self.messages.push(Message { at, node, level, text: text.to_owned() });
    }
}
