//! What a job tells those who don't watch: what of it is due, and who has it.
use crate::{Asked, Created, HeldBy, News, Notice, Record, Stamped, holds::Holds};
use quorate_ring::NodeId;
use quorate_schedule::{End, Instruction, Outcome, PassesBy, Reason, Transition};
use quorate_spec::Notify;
use std::collections::BTreeSet;

/// What comes so soon after the first failure, or the first hold, is told with it, in milliseconds.
const GATHERED_MS: u64 = 10_000;

/// Failures and holds are told no more often than this, in milliseconds.
const PAUSE_MS: u64 = 60_000;

/// A notice that is to be made, without words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    /// What happened.
    pub news: News,
    /// The nodes that it is about.
    pub nodes: Vec<NodeId>,
}

/// A notice that somebody doesn't have yet.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Open {
    notice: Notice,
    at: u64,
    told: BTreeSet<u32>,
}

/// The notices of a job as its records tell them. Whatever is due and not in the journal, or there
/// and not with everybody, is so for whoever takes the job up as well.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notices {
    to: Notify,
    /// Nodes whose failure is in no notice yet.
    failed: BTreeSet<NodeId>,
    /// When the first of these failed.
    failed_at: u64,
    /// Nodes that are held.
    held: Holds,
    /// The job runs, as far as its journal tells. One that doesn't holds nobody.
    runs: bool,
    /// The end that is in no notice yet.
    ended: Option<End>,
    /// When failures or holds were last told.
    newest: Option<u64>,
    open: Vec<Open>,
}

impl Notices {
    /// Those of a job that begins.
    pub(crate) fn new(created: &Created) -> Self {
        let to = match &created.spec {
            Some(Asked::Known(spec)) => spec.notify.clone(),
            Some(Asked::Newer(_)) | None => Notify::default(),
        };
        Self {
            to,
            failed: BTreeSet::new(),
            failed_at: 0,
            held: Holds::default(),
            runs: false,
            ended: None,
            newest: None,
            open: Vec::new(),
        }
    }

    /// Who is told.
    pub fn to(&self) -> &Notify {
        &self.to
    }

    /// What holds a node, where something does that is worth telling.
    pub fn held_by(&self, node: NodeId) -> Option<&HeldBy> {
        self.held.by(node)
    }

    /// The job starts no further node for now, or it does again.
    pub(crate) fn stands(&mut self, stands: bool, at: u64) {
        self.held.stands(stands, at);
    }

    /// Adds a record. `waits`: whether a node waited for its start before it.
    pub(crate) fn apply(
        &mut self,
        Stamped { at, record }: &Stamped,
        waits: impl Fn(NodeId) -> bool,
    ) {
        match record {
            Record::Step(step) => self.step(step, *at, waits),
            Record::Connection { node, text, broken: true } => {
                self.held.hold(*node, HeldBy::Connection(text.clone()), false, *at);
            }
            Record::Connection { node, broken: false, .. } => self.held.reached(*node),
            Record::Intended { node, sent, .. } => {
                self.held.reached(*node);
                if sent.as_ref().is_some_and(|sent| sent.goes_down) {
                    self.held.hold(*node, HeldBy::Reboot, false, *at);
                }
            }
            Record::Finished { node, .. } => self.held.ended(*node),
            Record::Notify(to) => {
                if self.to.receivers() == 0 {
                    // Nobody waits for what happened while nobody was told.
                    self.failed.clear();
                    self.ended = None;
                }
                let before = std::mem::replace(&mut self.to, (**to).clone());
                if (Notify { after_ms: to.after_ms, ..before }) != self.to {
                    // Nobody knows which of these had them.
                    self.open.iter_mut().for_each(|open| open.told.clear());
                }
            }
            Record::Notice(notice) => self.made(notice, *at),
            Record::Told { notice, receiver } => {
                let all = self.to.receivers();
                self.open.retain_mut(|open| {
                    if open.notice.id == *notice {
                        open.told.insert(*receiver);
                    }
                    open.told.len() < all
                });
            }
            Record::Created(_)
            | Record::Run { .. }
            | Record::Claimed { .. }
            | Record::Answered { .. }
            | Record::Blob(_)
            | Record::Diverged { .. }
            | Record::Observed { .. }
            | Record::Log { .. }
            | Record::Progress { .. }
            | Record::Found { .. }
            | Record::Addresses(_)
            | Record::Granted(_)
            | Record::ComponentReplaced(_)
            | Record::Corrected(_)
            | Record::HandedOver
            | Record::Adopted { .. }
            | Record::Warning { .. } => {}
        }
    }

    fn made(&mut self, notice: &Notice, at: u64) {
        match notice.news {
            News::Failed => self.failed.retain(|node| !notice.nodes.contains(node)),
            News::Held => self.held.told(&notice.nodes),
            News::Ended(_) | News::Left => {
                self.failed.clear();
                self.ended = None;
            }
        }
        if matches!(notice.news, News::Failed | News::Held) {
            self.newest = Some(at);
        }
        self.open.push(Open { notice: notice.clone(), at, told: BTreeSet::new() });
    }

    fn step(&mut self, step: &Transition, at: u64, waits: impl Fn(NodeId) -> bool) {
        match step {
            Transition::TakenUp { same_run, .. } => {
                self.runs = true;
                self.held.taken_up(*same_run, at);
                // Where the clock was set back since, nothing would be told for as long.
                self.newest = self.newest.map(|newest| newest.min(at));
                self.failed_at = self.failed_at.min(at);
            }
            Transition::Ended { node, outcome } => {
                self.held.free(*node);
                if matches!(outcome, Outcome::Failed { .. }) {
                    self.fail(*node, at);
                }
            }
            Transition::TimedOut { node, .. } => {
                self.held.free(*node);
                self.fail(*node, at);
            }
            Transition::Started { node, .. }
            | Transition::PutBack { node }
            | Transition::Retried { node }
            | Transition::Confirmed { node }
            | Transition::GivenUp { node }
            | Transition::LeftDown { node }
            | Transition::LeftCluster { node }
            | Transition::Healthy { node } => self.held.free(*node),
            Transition::Held { node, reason } => match holds(reason) {
                Some(true) => {
                    let by = HeldBy::Reason(reason.clone());
                    self.held.hold(*node, by, waits(*node), at);
                }
                Some(false) => self.held.free(*node),
                None => {}
            },
            Transition::Unconfirmed { node, gate } => {
                self.held.hold(*node, HeldBy::Gate(gate.clone()), false, at);
            }
            Transition::Instructed { instructed, refused } => {
                // Whoever has it skipped knows of it, and waits for it no more.
                if let (&Instruction::Skip(node), None) = (&instructed.what, refused) {
                    self.held.free(node);
                }
            }
            Transition::Finished { end } => {
                self.runs = false;
                self.ended = Some(end.clone());
            }
            Transition::Elsewhere { node, .. } => drop(self.failed.remove(node)),
            Transition::Looked { .. }
            | Transition::StageBegun { .. }
            | Transition::StageEnded
            | Transition::Suspected { .. }
            | Transition::Mapped(_)
            | Transition::Remapped(_)
            | Transition::Proposed(_)
            | Transition::Stopping { .. } => {}
        }
    }

    fn fail(&mut self, node: NodeId, at: u64) {
        if self.failed.is_empty() {
            self.failed_at = at;
        }
        self.failed.insert(node);
    }

    /// Nodes that are held and in no notice yet, and since when.
    fn held(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.held.untold().filter(move |_| self.runs)
    }

    /// No sooner than this, and a while after the last one.
    fn after_pause(&self, at: u64) -> u64 {
        self.newest.map_or(at, |newest| at.max(newest.saturating_add(PAUSE_MS)))
    }

    /// When the next notice is due, in milliseconds since 1970, unless something happens before.
    pub fn next(&self) -> Option<u64> {
        if self.to.receivers() == 0 {
            return None;
        }
        if self.ended.is_some() {
            return Some(0);
        }
        let failed = (!self.failed.is_empty()).then(|| self.failed_at.saturating_add(GATHERED_MS));
        let held = self.held().map(|(_, since)| since).min();
        let held = held.map(|since| since.saturating_add(self.to.after_ms));
        failed.into_iter().chain(held).min().map(|at| self.after_pause(at))
    }

    /// The notice that is to be made at this moment, in milliseconds since 1970.
    pub fn due(&self, now: u64) -> Option<Due> {
        if self.next().is_none_or(|at| at > now) {
            return None;
        }
        let failed = || self.failed.iter().copied().collect();
        if let Some(end) = &self.ended {
            return Some(Due { news: News::Ended(end.clone()), nodes: failed() });
        }
        if !self.failed.is_empty() && self.failed_at.saturating_add(GATHERED_MS) <= now {
            return Some(Due { news: News::Failed, nodes: failed() });
        }
        // Who is about to be due is told with who is.
        let soon = now.saturating_add(GATHERED_MS.min(self.to.after_ms));
        let long = |since: u64| since.saturating_add(self.to.after_ms) <= soon;
        let nodes = self.held().filter(|(_, since)| long(*since)).map(|(node, _)| node);
        Some(Due { news: News::Held, nodes: nodes.collect() })
    }

    /// The oldest notice that this receiver doesn't have, and when it was made.
    pub fn missing(&self, receiver: u32) -> Option<(&Notice, u64)> {
        let open = self.open.iter().find(|open| !open.told.contains(&receiver));
        open.map(|open| (&open.notice, open.at))
    }

    /// How many notices this receiver doesn't have, those that aren't made yet left out.
    pub fn missing_count(&self, receiver: u32) -> usize {
        self.open.iter().filter(|open| !open.told.contains(&receiver)).count()
    }
}

/// Whether a reason holds a node until somebody does something about it, or the cluster changes.
/// None: it says nothing of what held the node before.
fn holds(reason: &Reason) -> Option<bool> {
    match reason.passes_by() {
        PassesBy::Cluster | PassesBy::OtherJobs | PassesBy::Never => Some(true),
        // The job goes on by itself; and who asked for a stop knows of it.
        PassesBy::ThisJob | PassesBy::Window | PassesBy::Person => Some(false),
        PassesBy::Time(_) => None,
    }
}
