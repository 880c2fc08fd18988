//! The state machine of a job.

mod admission;
mod age;
mod calendar;
mod claims;
mod confirmation;
mod end;
mod instructions;
mod lease;
mod lookout;
mod map;
mod neighbours;
mod outages;
mod rounds;
mod stages;

use crate::{
    End, Gauge, Group, Guard, IllegalTransition, Instructed, Measurements, Outcome, Outs, PassesBy,
    Phase, Policy, Proposed, Reason, Round, SchemaView, Signs, Standing, StopCause, Transition,
    state::State, strategies::Apart,
};
use age::{Newest, Pace};
use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet, VecDeque},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use quorate_ring::{NodeId, Topology};
use rounds::Rounds;
use serde_json::Value;

pub use crate::state::NodeRun;
pub use lookout::LookoutRequest;

/// What the job is told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A runner takes it up.
    TakeUp {
        /// `--stop-after` of this run.
        stop_after: Option<u32>,
        /// The run before goes on, in another process, with what bounds it.
        same_run: bool,
        /// Nodes that failed and are to run again.
        again: BTreeSet<NodeId>,
    },
    /// A round ended.
    Observed(Round),
    /// A round failed; why.
    RoundFailed(String),
    /// The runner's machine slept for so many milliseconds. A round that was under way is no more.
    Slept(u64),
    /// An action begins on the node: whatever was observed of it before counts no more.
    Acting(NodeId),
    /// The node's command waits until the node is healthy.
    WaitHealthy(NodeId),
    /// The node's command was cut off, or is in [`Job::must_ask`], and would touch the node again.
    AsksToGoOn(NodeId),
    /// The node's command asks no more: its Cassandra is down, and it can only bring it back.
    GoesOnUnasked(NodeId),
    /// The nodes on which an action of another job runs; see [`Job::check_other_actions`].
    OtherActions(BTreeSet<NodeId>),
    /// The node's start took too long to be written down, and nothing has reached the node: it
    /// waits again.
    PutBack(NodeId),
    /// The node refused its first action, because another job is at work there: in words.
    Fenced(NodeId, String),
    /// The node's command wants these replicas, or asks whether it may go on with them.
    Claims(NodeId, BTreeSet<NodeId>),
    /// The node's command has its replicas no more; they rest for so many milliseconds.
    Releases(NodeId, u64),
    /// The node's command ended.
    Ended(NodeId, Outcome),
    /// It isn't known what the node's failed command did: it stays out in this run of the job.
    Lost(NodeId),
    /// The cluster was read anew.
    Mapped(Box<Topology>),
    /// It couldn't be read; why.
    MapFailed(String),
    /// The strategy's component answered, or why it didn't.
    Proposed(Result<Vec<Group>, String>),
    /// A person asks something of the job.
    Instructed(Instructed),
    /// How the job stands to the lease. From the first of these on it needs one to start nodes.
    Lease(Standing),
    /// Time has passed.
    Tick,
}

/// What the job asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Write it down, durably, before any effect that follows.
    Record(Transition),
    /// Run the command on the node.
    Start {
        /// The node.
        node: NodeId,
        /// 1 for the first attempt.
        attempt: u32,
    },
    /// All gates of a node whose command waits hold.
    Healthy(NodeId),
    /// The node's command, which was cut off, may touch the node again.
    GoOn(NodeId),
    /// The node's command has the replicas that it claims.
    Granted(NodeId),
    /// End the node's command: its time is over.
    Cancel(NodeId),
    /// End the node's command where it is, and tell when nothing of it runs any more.
    Kill(NodeId),
    /// Wait for the node's command no more; what it does on the node goes on there.
    GiveUp(NodeId),
    /// Read the cluster anew, from one of these nodes.
    ReadMap(Vec<NodeId>),
    /// Ask the strategy's component.
    Propose,
    /// The job is over.
    Over(End),
}

/// A job that can't be made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JobError {
    /// No target.
    #[error("there is no node to run on")]
    NoTargets,
    /// A target that isn't in the topology.
    #[error("a target isn't a node of the cluster")]
    UnknownTarget,
}

/// A job: its plan, what has happened, and what comes next.
#[derive(Clone, Debug)]
pub struct Job {
    topology: Arc<Topology>,
    policy: Policy,
    targets: BTreeSet<NodeId>,
    between: stages::Between,
    claims: claims::Claims,
    /// The arguments that people have changed.
    tuned: BTreeMap<String, Value>,
    /// Per release the number of schema versions when the job was made.
    schema_before: BTreeMap<String, usize>,
    state: State,
    /// What is guarded and in which order targets are tried; made when it is first needed, which a
    /// fold over records never does.
    ready: Option<Ready>,
    /// The newest usable round.
    newest: Option<Newest>,
    pace: Pace,
    /// Gossip generations of nodes that were about to start, and when they were read.
    generations: BTreeMap<NodeId, (u64, Result<Option<u64>, String>)>,
    /// What the newest usable round measured.
    measured: Measurements,
    /// When each gauge last answered, and what, since a node last became healthy.
    last_measured: BTreeMap<(NodeId, Gauge), (u64, u64)>,
    /// What the lookout knows, and who pushes events to it.
    signs: Signs,
    reporters: BTreeSet<NodeId>,
    /// Nothing has changed since the lookout was told where to look.
    lookout_is_posted: bool,
    round_error: Option<String>,
    rounds: Rounds,
    /// Since when a node may be judged healthy, and since when its gates hold.
    watched: BTreeMap<NodeId, (u64, Option<Holding>)>,
    /// Nodes whose command waits for health.
    waits: BTreeSet<NodeId>,
    /// Nodes whose command was cut off, and asks whether it may go on.
    asking: BTreeSet<NodeId>,
    /// When those that asked went on.
    went_on: BTreeMap<NodeId, u64>,
    /// Why the map doesn't hold any more, and whether a new one is being read.
    outdated: Option<Reason>,
    reading_map: bool,
    /// Why the newest attempt to read it failed, until one succeeds or none is needed.
    map_error: Option<String>,
    /// The strategy's component is being asked, and has to be asked again.
    proposing: bool,
    propose_again: bool,
    /// Where it needs one: how it stands to the lease.
    lease: Option<Standing>,
    idle: lease::Idle,
    outages: outages::Outages,
    calendar: calendar::Calendar,
    holds: BTreeMap<NodeId, Reason>,
    effects: VecDeque<Effect>,
}

/// Rounds, one after the other, in which all gates of a node held. Some between the first and the
/// newest may have ended before it had answered.
#[derive(Clone, Copy, Debug)]
struct Holding {
    /// Its process.
    generation: Option<u64>,
    /// When the observers of the first were asked.
    asked: u64,
    /// When the first had ended.
    ended: u64,
    /// When the newest had ended.
    newest: u64,
    /// When the observers of the newest round were asked in which the node answered.
    proved: u64,
    /// In that round the node showed as up whom its observers did, the job's own nodes as well.
    shows_all: bool,
}

impl Holding {
    /// How long the gates have held by a later round: what is told may be as old as the asking, and
    /// a round that somebody keeps open proves nothing of the time until it ended.
    fn until(self, asked: u64, ended: u64) -> u64 {
        asked.saturating_sub(self.asked).min(ended.saturating_sub(self.ended))
    }
}

/// What follows from the map and the policy.
#[derive(Clone, Debug)]
struct Ready {
    guard: Guard,
    outs: Outs,
    apart: Apart,
    order: Vec<NodeId>,
}

impl Job {
    /// A new job over these targets.
    ///
    /// # Errors
    /// No target, or one that isn't a node of the topology.
    pub fn new(
        topology: impl Into<Arc<Topology>>,
        targets: &BTreeSet<NodeId>,
        mut policy: Policy,
    ) -> Result<Self, JobError> {
        let topology = topology.into();
        if targets.is_empty() {
            return Err(JobError::NoTargets);
        }
        if targets.iter().any(|id| id.index() >= topology.nodes.len()) {
            return Err(JobError::UnknownTarget);
        }
        policy.enter(0);
        let has_stages = !policy.stages.is_empty();
        let nodes =
            targets.iter().filter(|_| !has_stages).map(|id| (*id, NodeRun::default())).collect();
        Ok(Self {
            schema_before: SchemaView::of(&topology).counts(),
            topology,
            policy,
            targets: targets.clone(),
            between: stages::Between::default(),
            claims: claims::Claims::default(),
            tuned: BTreeMap::new(),
            state: State { nodes, has_stages, ..State::default() },
            ready: None,
            newest: None,
            pace: Pace::default(),
            generations: BTreeMap::new(),
            measured: Measurements::new(),
            last_measured: BTreeMap::new(),
            signs: Signs::default(),
            reporters: BTreeSet::new(),
            lookout_is_posted: false,
            round_error: None,
            rounds: Rounds::default(),
            watched: BTreeMap::new(),
            waits: BTreeSet::new(),
            asking: BTreeSet::new(),
            went_on: BTreeMap::new(),
            outdated: None,
            reading_map: false,
            map_error: None,
            proposing: false,
            propose_again: false,
            lease: None,
            idle: lease::Idle::default(),
            outages: outages::Outages::default(),
            calendar: calendar::Calendar::default(),
            holds: BTreeMap::new(),
            effects: VecDeque::new(),
        })
    }

    /// The cluster as it was read last for this job.
    pub fn topology(&self) -> &Arc<Topology> {
        &self.topology
    }

    /// What bounds the job.
    pub fn policy(&self) -> &Policy {
        &self.policy
    }

    /// The newest values of the command's arguments that people have changed.
    pub fn tuned(&self) -> &BTreeMap<String, Value> {
        &self.tuned
    }

    /// The targets and where they are. In a job with stages: those of the present stage, and those
    /// that an earlier one left failed or out.
    pub fn nodes(&self) -> &BTreeMap<NodeId, NodeRun> {
        &self.state.nodes
    }

    /// The targets that are in this phase.
    pub fn in_phase(&self, phase: Phase) -> impl Iterator<Item = NodeId> {
        self.state.nodes.iter().filter(move |(_, run)| run.phase == phase).map(|(id, _)| *id)
    }

    /// Why no further node is started, if so.
    pub fn stopping(&self) -> Option<&StopCause> {
        self.state.stopping.as_ref()
    }

    /// The instruction by which no node is started until it is undone, if there is one.
    pub fn paused(&self) -> Option<&Instructed> {
        self.state.paused.as_ref()
    }

    /// The instruction that ended the job for good, if there is one.
    pub fn cancelled(&self) -> Option<&Instructed> {
        self.state.cancelled.as_ref()
    }

    /// Whether any process has run it.
    pub fn was_taken_up(&self) -> bool {
        self.state.taken_up_at > 0
    }

    /// The number of its present run, from 1; who goes on with one that was left has the same.
    pub fn run(&self) -> u32 {
        self.state.runs
    }

    /// How many starts of this run of the job `--stop-after` has counted.
    pub fn starts(&self) -> u32 {
        self.state.started
    }

    /// Returns the last attempt on this node that a person has seen and had run again; 0 without a
    /// retry. `u32::MAX` if the person overrides another copy of the job, whatever it has run.
    pub fn retried_after(&self, node: NodeId) -> u32 {
        self.state.retried_after.get(&node).copied().unwrap_or(0)
    }

    /// The number of the newest instruction that the job has answered; 0: none.
    pub fn answered(&self) -> u64 {
        self.state.answered
    }

    /// How the job ended, if it has.
    pub fn end(&self) -> Option<&End> {
        self.state.end.as_ref()
    }

    /// Nodes that the newest round didn't show as `UN`.
    pub fn not_up(&self) -> &BTreeMap<NodeId, Option<quorate_ring::NodeStatus>> {
        &self.state.not_up
    }

    /// Nodes that every observer of the newest round showed as down.
    pub fn down(&self) -> &BTreeSet<NodeId> {
        &self.state.down
    }

    /// The groups of the strategy's component, once it has answered.
    pub fn proposed(&self) -> Option<&Proposed> {
        self.state.proposed.as_ref()
    }

    /// The nodes that this job has out, and what each of them does.
    pub fn out_by_job(&self) -> BTreeMap<NodeId, crate::OutCause> {
        let out = self.state.nodes.iter().filter(|(_, run)| run.out);
        out.map(|(id, run)| (*id, crate::OutCause::Job(run.phase))).collect()
    }

    /// Nodes that wait for their confirmation: each round asks them for their own.
    pub fn watched(&self) -> impl Iterator<Item = NodeId> {
        self.watched.keys().copied()
    }

    /// Why each waiting node waits, as of the newest event.
    pub fn holds(&self) -> &BTreeMap<NodeId, Reason> {
        &self.holds
    }

    /// Applies a journalled transition: how a view, or the next run of the job, learns what
    /// happened.
    ///
    /// # Errors
    /// It can't follow those before it; nothing has changed.
    pub fn apply(&mut self, transition: &Transition, at: u64) -> Result<(), IllegalTransition> {
        self.check_stage(transition)?;
        self.state.apply(transition, at, self.policy.observes())?;
        self.follow(transition);
        if let Transition::Mapped(topology) = transition {
            self.topology = (**topology).clone().into();
            self.ready = None;
        }
        if let Transition::Remapped(change) = transition {
            Arc::make_mut(&mut self.topology).follow((**change).clone());
            self.ready = None;
        }
        Ok(())
    }

    /// Takes the next effect.
    pub fn poll(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// Tells the job what happened. `now` is milliseconds since 1970.
    pub fn handle(&mut self, event: Event, now: u64) {
        match event {
            Event::TakeUp { stop_after, same_run, again } => {
                self.step(Transition::TakenUp { stop_after, same_run }, now);
                for node in again {
                    if self.phase(node) == Some(Phase::Failed) && self.takes_part(node) {
                        self.step(Transition::Retried { node }, now);
                    }
                }
                if let Some(instructed) = &self.state.cancelled {
                    let (by, kill) = (instructed.by.clone(), instructed.kills());
                    self.stop(StopCause::Cancelled(by), now);
                    if kill {
                        self.kill_running();
                    }
                }
                self.propose();
                self.watch_those_out(now);
            }
            Event::Observed(round) => {
                let round = round.with_views();
                match self.too_slow(&round) {
                    Some(why) => self.round_failed(why, now),
                    None => self.observed(round, now),
                }
            }
            Event::RoundFailed(why) => self.round_failed(why, now),
            Event::Slept(ms) => {
                let seconds = ms.div_ceil(1000);
                let why = format!(
                    "this machine slept for {seconds} s; what was seen before counts for nothing"
                );
                self.round_failed(why, now);
            }
            Event::Acting(node) => {
                self.watched.remove(&node);
            }
            // A run whose time is over may still ask; nobody looks at its node any more.
            Event::WaitHealthy(node) if self.phase(node) == Some(Phase::Running) => {
                self.waits.insert(node);
                self.watched.entry(node).or_insert((now, None));
            }
            Event::AsksToGoOn(node) if self.phase(node) == Some(Phase::Running) => {
                self.asking.insert(node);
            }
            Event::WaitHealthy(_) | Event::AsksToGoOn(_) => {}
            Event::GoesOnUnasked(node) => {
                self.asking.remove(&node);
                self.went_on.insert(node, now);
            }
            Event::OtherActions(nodes) => self.other_actions(nodes, now),
            Event::Claims(node, replicas) => self.claims.ask(node, replicas),
            Event::Releases(node, rest_ms) => {
                self.claims.release(node, now.saturating_add(rest_ms))
            }
            Event::PutBack(node) => self.put_back(node, now),
            Event::Fenced(node, by) => self.fenced(node, by, now),
            Event::Ended(node, outcome) => self.ended(node, outcome, now),
            Event::Lost(node) => {
                self.watched.remove(&node);
                self.step(Transition::GivenUp { node }, now);
            }
            Event::Mapped(topology) => self.mapped(*topology, now),
            Event::MapFailed(why) => self.map_failed(why),
            Event::Proposed(answer) => self.proposal(answer, now),
            Event::Instructed(instructed) => self.instructed(instructed, now),
            Event::Lease(standing) => self.leased(standing, now),
            Event::Tick => {}
        }
        self.advance(now);
    }

    /// The next moment at which time alone changes something.
    pub fn next_deadline(&self) -> Option<u64> {
        let timeouts = self.state.nodes.iter().filter_map(|(id, run)| self.deadline(*id, run));
        let passes = |reason: &Reason| match reason.passes_by() {
            PassesBy::Time(at) => at,
            PassesBy::ThisJob
            | PassesBy::Cluster
            | PassesBy::OtherJobs
            | PassesBy::Window
            | PassesBy::Person
            | PassesBy::Never => None,
        };
        let others =
            [self.calendar.next_change(), self.between.wakes_at, self.claims.next_deadline()];
        timeouts
            .chain(self.holds.values().filter_map(passes))
            .chain(others.into_iter().flatten())
            .min()
    }

    fn phase(&self, node: NodeId) -> Option<Phase> {
        self.state.nodes.get(&node).map(|run| run.phase)
    }

    /// Makes a transition, which is to be written down. One that can't be is a mistake of this
    /// state machine: neither it nor the journal takes it, and nothing may follow from it. Whether
    /// it was made.
    fn step(&mut self, transition: Transition, now: u64) -> bool {
        let made = self.state.apply(&transition, now, self.policy.observes());
        debug_assert_eq!(made, Ok(()));
        if made.is_ok() {
            self.lookout_is_posted = false;
            self.follow(&transition);
            self.effects.push_back(Effect::Record(transition));
        }
        made.is_ok()
    }

    /// Rounds look at whom an earlier run or stage left out. What runs says itself when it waits.
    fn watch_those_out(&mut self, now: u64) {
        let waits = |run: &NodeRun| run.out && run.phase != Phase::Running && !run.stays_out;
        let ids = self.state.nodes.iter().filter(|(_, run)| waits(run));
        self.watched = ids.map(|(id, _)| (*id, (now, None))).collect();
    }

    fn out(&self) -> BTreeSet<NodeId> {
        self.state.nodes.iter().filter(|(_, run)| run.out).map(|(id, _)| *id).collect()
    }

    fn advance(&mut self, now: u64) {
        if self.state.end.is_some() {
            return;
        }
        self.follow_signs(now);
        self.start_allowed(now);
        while self.change_stage(now) {
            self.start_allowed(now);
        }
        self.grant_claims(now);
        self.follow_idleness(now);
        self.record_holds(now);
        self.finish(now);
    }

    /// Starts who may, unless something ends the starting first.
    fn start_allowed(&mut self, now: u64) {
        self.look_at_windows(now);
        self.time_out(now);
        self.suspect(now);
        self.follow_outages();
        let allowed = self.allowed_failures();
        if self.state.failed as usize > allowed {
            let cause = StopCause::Failures { failed: self.state.failed, allowed: allowed as u32 };
            self.stop(cause, now);
        }
        self.pause_between_groups(now);
        self.start(now);
        self.let_go_on(now);
    }

    fn count(&self, phase: Phase) -> u32 {
        self.in_phase(phase).count() as u32
    }
}
