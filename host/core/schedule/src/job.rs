//! The state machine of a job, without I/O.
//!
//! The runner passes each [`JobEvent`] to [`Job::handle`] and carries out the [`Effect`]s from
//! [`Job::poll`]. Readers of a journal rebuild the state with [`Job::apply`].

mod admission;
mod apply_instructions;
mod claim_grants;
mod cluster_changes;
mod confirmation;
mod events;
mod idle_state;
mod liveness_signals;
mod machines;
mod neighbour_gauges;
mod ring_changes;
mod round_age;
mod round_scheduling;
mod stage_advance;
mod stop_and_finish;
mod topology_updates;
mod unexpected_outages;
mod window_state;
mod yield_to_other_jobs;

use crate::{
    CheckedProposal, ClearedBy, Gauge, Guard, HoldReason, IllegalTransition, IssuedInstruction,
    JobEnd, JobMachine, LeaseState, LivenessState, Measurements, NodePhase, Outages, Policy,
    SchemaView, StopCause, Transition, state::JobState, strategies::SeparatedNodes,
};
use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    format,
    string::String,
    sync::Arc,
    vec::Vec,
};
use quorate_ring::{NodeId, Topology};
use round_age::{NewestRound, RoundDurations};
use round_scheduling::RoundHistory;
use serde_json::Value;

pub use crate::state::NodeRun;
pub use events::{Effect, JobEvent};
pub use liveness_signals::MonitorRequest;

/// The reason why a job cannot be created.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JobError {
    /// No target.
    #[error("there is no node to run on")]
    NoTargets,
    /// A target that isn't in the topology.
    #[error("a target is not a node of the cluster")]
    UnknownTarget,
}

/// A job: its plan, what has happened, and what comes next.
#[derive(Clone, Debug)]
pub struct Job {
    topology: Arc<Topology>,
    /// The topology at the start of a job that changes the ring.
    first_topology: Option<Arc<Topology>>,
    /// The topology at the start of the present stage.
    stage_topology: Arc<Topology>,
    policy: Policy,
    targets: BTreeSet<NodeId>,
    machines: BTreeMap<NodeId, JobMachine>,
    stage_gap: stage_advance::StageGap,
    claims: claim_grants::ReplicaClaims,
    /// The command's arguments that the operator has changed.
    tunables: BTreeMap<String, Value>,
    /// Per release the number of schema versions when the job was made.
    schema_before: BTreeMap<String, usize>,
    state: JobState,
    /// The guard and the order of targets. Built on first use, so a fold over records never builds
    /// it.
    scheduling: Option<SchedulingState>,
    /// The newest usable round.
    newest_round: Option<NewestRound>,
    round_durations: RoundDurations,
    /// Gossip generations of nodes that were about to start, and when they were read.
    generations: BTreeMap<NodeId, (u64, Result<Option<u64>, String>)>,
    /// What the newest usable round measured.
    measured: Measurements,
    /// The time and value of each gauge's last answer since a node last became healthy.
    last_measured: BTreeMap<(NodeId, Gauge), (u64, u64)>,
    /// The liveness monitor's state, and the nodes that push events to it.
    liveness: LivenessState,
    reporters: BTreeSet<NodeId>,
    /// Nothing has changed since the last [`MonitorRequest`].
    monitor_request_is_current: bool,
    round_error: Option<String>,
    rounds: RoundHistory,
    /// Since when a node may be judged healthy, and since when its gates hold.
    watched: BTreeMap<NodeId, (u64, Option<HealthyStreak>)>,
    /// Nodes whose command waits for health.
    health_waiters: BTreeSet<NodeId>,
    /// Nodes whose interrupted command waits for readmission.
    awaiting_readmission: BTreeSet<NodeId>,
    /// When each node was readmitted.
    readmitted_at: BTreeMap<NodeId, u64>,
    /// Why the topology is outdated, and whether a new one is being read.
    topology_outdated: Option<HoldReason>,
    reading_topology: bool,
    /// This process has read the topology at least once.
    has_read_topology: bool,
    /// This process may only finish interrupted nodes, so it grants no claim. In a run that was
    /// taken over, the limit on starts does not show that.
    only_finishes: bool,
    /// A stop was requested before the runner started.
    stops_at_start: bool,
    /// The error of the last topology read. Cleared when a read succeeds or none is needed.
    topology_error: Option<String>,
    /// The strategy's component is being asked, and has to be asked again.
    proposing: bool,
    propose_again: bool,
    /// The state of the lease, if the job needs one.
    lease: Option<LeaseState>,
    idle: idle_state::IdleState,
    external_outages: unexpected_outages::ExternalOutages,
    window_state: window_state::WindowState,
    holds: BTreeMap<NodeId, HoldReason>,
    effects: VecDeque<Effect>,
}

/// Consecutive rounds in which all gates of a node held. Rounds between the first and the newest
/// may have ended before the node answered.
#[derive(Clone, Copy, Debug)]
struct HealthyStreak {
    /// The gossip generation of the node's process.
    generation: Option<u64>,
    /// When the first round queried its observers.
    first_queried_at: u64,
    /// When the first round ended.
    first_ended_at: u64,
    /// When the newest round ended.
    newest_ended_at: u64,
    /// When the newest round in which the node answered queried its observers.
    proved_at: u64,
    /// In that round, the node showed as up every node that the observers did, including the job's
    /// own.
    sees_all_peers: bool,
}

impl HealthyStreak {
    /// Returns how long the gates have held as of a later round. Takes the shorter of two spans: an
    /// answer may be as old as its query, and a round that stays open proves nothing about the time
    /// until it ends.
    fn stable_ms_at(self, queried_at: u64, ended: u64) -> u64 {
        queried_at
            .saturating_sub(self.first_queried_at)
            .min(ended.saturating_sub(self.first_ended_at))
    }
}

/// State derived from the topology and the policy.
#[derive(Clone, Debug)]
struct SchedulingState {
    guard: Guard,
    outages: Outages,
    separated: SeparatedNodes,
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
        policy.enter_stage(0);
        let first_topology = policy.changes().next().map(|_| Arc::clone(&topology));
        let has_stages = !policy.stages.is_empty();
        let nodes =
            targets.iter().filter(|_| !has_stages).map(|id| (*id, NodeRun::default())).collect();
        Ok(Self {
            schema_before: SchemaView::from_topology(&topology).versions_per_release(),
            first_topology,
            stage_topology: Arc::clone(&topology),
            topology,
            policy,
            targets: targets.clone(),
            machines: BTreeMap::new(),
            stage_gap: stage_advance::StageGap::default(),
            claims: claim_grants::ReplicaClaims::default(),
            tunables: BTreeMap::new(),
            state: JobState { nodes, has_stages, ..JobState::default() },
            scheduling: None,
            newest_round: None,
            round_durations: RoundDurations::default(),
            generations: BTreeMap::new(),
            measured: Measurements::new(),
            last_measured: BTreeMap::new(),
            liveness: LivenessState::default(),
            reporters: BTreeSet::new(),
            monitor_request_is_current: false,
            round_error: None,
            rounds: RoundHistory::default(),
            watched: BTreeMap::new(),
            health_waiters: BTreeSet::new(),
            awaiting_readmission: BTreeSet::new(),
            readmitted_at: BTreeMap::new(),
            topology_outdated: None,
            reading_topology: false,
            has_read_topology: false,
            only_finishes: false,
            stops_at_start: false,
            topology_error: None,
            proposing: false,
            propose_again: false,
            lease: None,
            idle: idle_state::IdleState::default(),
            external_outages: unexpected_outages::ExternalOutages::default(),
            window_state: window_state::WindowState::default(),
            holds: BTreeMap::new(),
            effects: VecDeque::new(),
        })
    }

    /// Returns the topology last read for this job.
    pub fn topology(&self) -> &Arc<Topology> {
        &self.topology
    }

    /// Returns the topology at the start of the present stage, or of a job without stages.
    pub fn stage_topology(&self) -> &Arc<Topology> {
        &self.stage_topology
    }

    /// Returns the job's policy.
    pub fn policy(&self) -> &Policy {
        &self.policy
    }

    /// Returns the newest values of the arguments that the operator has changed.
    pub fn tunables(&self) -> &BTreeMap<String, Value> {
        &self.tunables
    }

    /// Returns the targets and their states. In a job with stages, these are the targets of the
    /// present stage and those that an earlier stage left failed or out.
    pub fn nodes(&self) -> &BTreeMap<NodeId, NodeRun> {
        &self.state.nodes
    }

    /// The targets that are in this phase.
    pub fn in_phase(&self, phase: NodePhase) -> impl Iterator<Item = NodeId> {
        self.state.nodes.iter().filter(move |(_, run)| run.phase == phase).map(|(id, _)| *id)
    }

    /// Why no further node is started, if so.
    pub fn stopping(&self) -> Option<&StopCause> {
        self.state.stopping.as_ref()
    }

    /// Returns the instruction that paused the job, if it is paused.
    pub fn paused(&self) -> Option<&IssuedInstruction> {
        self.state.paused.as_ref()
    }

    /// The instruction that ended the job for good, if there is one.
    pub fn cancelled(&self) -> Option<&IssuedInstruction> {
        self.state.cancelled.as_ref()
    }

    /// Returns `true` if any process has run the job.
    pub fn has_ever_run(&self) -> bool {
        self.state.runner_started_at > 0
    }

    /// Returns the number of the present run, from 1. A process that takes over a detached job
    /// keeps the number.
    pub fn run_number(&self) -> u32 {
        self.state.runs
    }

    /// Returns `true` if any run has started a node, in any stage.
    pub fn has_started_a_node(&self) -> bool {
        self.state.nodes.values().any(|run| run.attempt > 0)
            || self.state.stages.iter().any(|it| it.ended_at.is_some() && !it.nodes.is_empty())
    }

    /// How many starts of this run of the job `--stop-after` has counted.
    pub fn start_count(&self) -> u32 {
        self.state.started
    }

    /// Returns the last attempt on this node that the operator has seen and retried; 0 without a
    /// retry. Returns `u32::MAX` if the operator overrides another copy of the job, whatever it has
    /// run.
    pub fn retried_after(&self, node: NodeId) -> u32 {
        self.state.retried_after.get(&node).copied().unwrap_or(0)
    }

    /// Returns the number of the newest instruction that the job has answered, or 0 if there is
    /// none.
    pub fn last_instruction_id(&self) -> u64 {
        self.state.last_instruction_id
    }

    /// How the job ended, if it has.
    pub fn end(&self) -> Option<&JobEnd> {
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
    pub fn proposal(&self) -> Option<&CheckedProposal> {
        self.state.proposal.as_ref()
    }

    /// The nodes that this job has out, and what each of them does.
    pub fn out_by_job(&self) -> BTreeMap<NodeId, crate::OutCause> {
        let out = self.state.nodes.iter().filter(|(_, run)| run.out);
        out.map(|(id, run)| (*id, crate::OutCause::Job(run.phase))).collect()
    }

    /// Returns the nodes that each round queries about themselves, to confirm them.
    pub fn watched(&self) -> impl Iterator<Item = NodeId> {
        self.watched.keys().copied().filter(|id| !self.awaits_departure(*id))
    }

    /// Why each waiting node waits, as of the newest event.
    pub fn holds(&self) -> &BTreeMap<NodeId, HoldReason> {
        &self.holds
    }

    /// Applies a journalled transition. Views and later runs of the job rebuild its state this way.
    ///
    /// # Errors
    /// The transition is illegal in the present state. Nothing has changed.
    pub fn apply(&mut self, transition: &Transition, at: u64) -> Result<(), IllegalTransition> {
        self.check_stage(transition)?;
        self.state.apply(transition, at, self.policy.observes())?;
        self.update_limits(transition);
        if let Transition::Machine { node, event } = transition {
            self.apply_machine_event(*node, event);
        }
        if let Transition::TopologyRead(topology) = transition {
            self.topology = (**topology).clone().into();
            self.scheduling = None;
        }
        if let Transition::TopologyChanged(change) = transition {
            Arc::make_mut(&mut self.topology).apply_diff((**change).clone());
            self.scheduling = None;
        }
        Ok(())
    }

    /// Takes the next effect.
    pub fn poll(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// Handles an event. `now` is in milliseconds since 1970.
    pub fn handle(&mut self, event: JobEvent, now: u64) {
        match event {
            JobEvent::RunnerStarted { stop_after, same_run, retry } => {
                self.record(Transition::RunnerStarted { stop_after, same_run }, now);
                self.only_finishes = stop_after == Some(0) || self.state.stop_after == Some(0);
                for node in retry {
                    if self.phase(node) == Some(NodePhase::Failed) && self.is_in_stage(node) {
                        self.record(Transition::Retried { node }, now);
                    }
                }
                if let Some(issued) = &self.state.cancelled {
                    let (by, kill) = (issued.by.clone(), issued.kills());
                    self.stop(StopCause::Cancelled(by), now);
                    if kill {
                        self.kill_running();
                    }
                }
                if core::mem::take(&mut self.stops_at_start) {
                    self.stop(StopCause::Requested, now);
                }
                self.propose();
                self.watch_out_nodes(now);
            }
            JobEvent::RoundObserved(round) => {
                let round = round.with_fallback_views();
                match self.reject_slow_round(&round) {
                    Some(reason) => self.on_round_failed(reason, now),
                    None => self.on_round(round, now),
                }
            }
            JobEvent::RoundFailed(reason) => self.on_round_failed(reason, now),
            JobEvent::Slept(ms) => {
                let seconds = ms.div_ceil(1000);
                let reason = format!(
                    "this machine was suspended for {seconds} s; checking the cluster again"
                );
                self.on_round_failed(reason, now);
            }
            JobEvent::ActionStarting(node) => {
                self.watched.remove(&node);
            }
            // A run that has timed out may still send this, but its node is no longer watched.
            JobEvent::WaitHealthy(node) if self.phase(node) == Some(NodePhase::Running) => {
                self.health_waiters.insert(node);
                self.watched.entry(node).or_insert((now, None));
            }
            JobEvent::ReadmitRequested(node) if self.phase(node) == Some(NodePhase::Running) => {
                self.awaiting_readmission.insert(node);
                let is_down = self.state.down.contains(&node);
                self.external_outages.note_readmission_request(node, is_down, now);
            }
            JobEvent::WaitHealthy(_) | JobEvent::ReadmitRequested(_) => {}
            JobEvent::SafeToInterrupt(node) => self.external_outages.note_safe_to_interrupt(node),
            JobEvent::ContinuedWithoutGuard(node) => {
                self.awaiting_readmission.remove(&node);
                self.readmitted_at.insert(node, now);
            }
            JobEvent::OtherActions(nodes) => self.on_other_actions(nodes, now),
            JobEvent::ClaimRequested(node, replicas) => self.claims.request(node, replicas),
            JobEvent::ClaimReleased(node, rest_ms) => {
                self.claims.release(node, now.saturating_add(rest_ms))
            }
            JobEvent::Requeued(node) => self.requeue(node, now),
            JobEvent::Fenced(node, by) => self.on_fenced(node, by, now),
            JobEvent::Ended(node, outcome) => self.on_command_ended(node, outcome, now),
            JobEvent::CassandraEnded { node, attempt, failure } => {
                if self.state.nodes.get(&node).is_some_and(|run| run.attempt == attempt) {
                    self.fail_confirmation(node, failure, now);
                }
            }
            JobEvent::Lost(node) => {
                self.watched.remove(&node);
                self.record(Transition::GivenUp { node }, now);
            }
            JobEvent::TopologyRead(topology) => self.on_topology_read(*topology, now),
            JobEvent::TopologyReadFailed(reason) => self.on_topology_read_failed(reason),
            JobEvent::Proposed(answer) => self.on_proposal(answer, now),
            JobEvent::Instructed(issued) => self.on_instruction(issued, now),
            JobEvent::Lease(lease_state) => self.on_lease_state(lease_state, now),
            JobEvent::Machine(node, event) => {
                self.apply_machine_event(node, &event);
                self.record(Transition::Machine { node, event }, now);
            }
            JobEvent::Tick => {}
        }
        self.advance(now);
    }

    /// Returns the next time at which the job changes without any event.
    pub fn next_deadline(&self) -> Option<u64> {
        let timeouts = self.state.nodes.iter().filter_map(|(id, run)| self.deadline(*id, run));
        let passes = |reason: &HoldReason| match reason.cleared_by() {
            ClearedBy::Time(at) => at,
            ClearedBy::ThisJob
            | ClearedBy::Cluster
            | ClearedBy::OtherJobs
            | ClearedBy::Window
            | ClearedBy::Operator
            | ClearedBy::Never => None,
        };
        let others =
            [self.window_state.next_change(), self.stage_gap.wakes_at, self.claims.next_deadline()];
        timeouts
            .chain(self.holds.values().filter_map(passes))
            .chain(others.into_iter().flatten())
            .min()
    }

    fn phase(&self, node: NodeId) -> Option<NodePhase> {
        self.state.nodes.get(&node).map(|run| run.phase)
    }

    /// Applies a transition and queues it for the journal. Returns `true` if it was applied.
    ///
    /// An illegal transition is a bug in this state machine. It is neither applied nor journalled,
    /// and the caller must not act on it.
    fn record(&mut self, transition: Transition, now: u64) -> bool {
        let applied = self.state.apply(&transition, now, self.policy.observes());
        debug_assert_eq!(applied, Ok(()));
        if applied.is_ok() {
            self.monitor_request_is_current = false;
            self.update_limits(&transition);
            self.effects.push_back(Effect::Record(transition));
        }
        applied.is_ok()
    }

    /// Watches the nodes that an earlier run or stage left out. A running command reports by itself
    /// when it waits.
    fn watch_out_nodes(&mut self, now: u64) {
        let waits = |run: &NodeRun| run.out && run.phase != NodePhase::Running && !run.stays_out;
        let ids = self.state.nodes.iter().filter(|(_, run)| waits(run));
        self.watched = ids.map(|(id, _)| (*id, (now, None))).collect();
    }

    fn out_nodes(&self) -> BTreeSet<NodeId> {
        self.state.nodes.iter().filter(|(_, run)| run.out).map(|(id, _)| *id).collect()
    }

    fn advance(&mut self, now: u64) {
        if self.state.end.is_some() {
            return;
        }
        self.apply_liveness(now);
        self.start_allowed(now);
        while self.advance_stage(now) {
            self.start_allowed(now);
        }
        self.grant_claims(now);
        self.update_idle_state(now);
        self.record_holds(now);
        self.finish_if_done(now);
    }

    /// Starts the nodes that may start, after checking what could stop the job.
    fn start_allowed(&mut self, now: u64) {
        self.update_window_state(now);
        self.apply_timeouts(now);
        self.update_suspects(now);
        self.recheck_affected_runs();
        let allowed = self.allowed_failures();
        if self.state.failed as usize > allowed {
            let cause = StopCause::Failures { failed: self.state.failed, allowed: allowed as u32 };
            self.stop(cause, now);
        }
        self.pause_between_groups(now);
        self.stop_after_failed_change(now);
        self.stop_without_replacement(now);
        self.stop_before_needless_replacement(now);
        self.stop_after_skipped_host(now);
        self.start_admitted(now);
        self.readmit_waiting_runs(now);
        self.stop_if_change_is_refused(now);
    }

    fn count_in_phase(&self, phase: NodePhase) -> u32 {
        self.in_phase(phase).count() as u32
    }
}
