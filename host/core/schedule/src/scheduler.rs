//! The state machine that runs a [`Job`], without I/O.
//!
//! The runner passes each [`JobEvent`] to [`Scheduler::handle`] and carries out the [`Effect`]s
//! from [`Scheduler::poll`]. Each part of the scheduler owns its state, reads the job, and returns
//! results. Only this file, `handlers` and `advance` turn those into transitions and effects.

mod activity;
mod admission;
mod advance;
mod change_rules;
mod check_results;
mod claim_grants;
mod confirmation;
mod ending;
mod events;
mod generations;
mod handlers;
mod lease_use;
mod liveness_signals;
mod neighbour_gauges;
mod observations;
mod offline;
mod other_actions;
mod proposals;
mod readmissions;
mod restart_watch;
mod round_age;
mod round_history;
mod round_scheduling;
mod stage_gap;
mod standing_holds;
mod topology_updates;
mod unexpected_outages;

use crate::{
    ClearedBy, HoldReason, Job, LeaseNeed, LivenessState, RoundRequest, StopCause, Transition,
};
use admission::{Admission, slack};
use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    vec::Vec,
};
use check_results::CheckResults;
use claim_grants::ReplicaClaims;
use confirmation::{Watchlist, deadline};
use ending::replaces_stop_cause;
use lease_use::LeaseUse;
use observations::Observations;
use proposals::ProposalRequests;
use quorate_ring::NodeId;
use readmissions::Readmissions;
use round_history::{RoundNeeds, RoundWaits};
use round_scheduling::RoundPlanner;
use stage_gap::StageGap;
use standing_holds::StandingHolds;
use unexpected_outages::AffectedRuns;

pub use events::{Effect, JobEvent};
pub use liveness_signals::MonitorRequest;

/// How many nodes are tried for a topology read.
const MAX_TOPOLOGY_READERS: usize = 3;

/// A running job, with the state that is not journalled and ends with this process.
#[derive(Clone, Debug)]
pub struct Scheduler {
    job: Job,
    observed: Observations,
    round_waits: RoundWaits,
    watchlist: Watchlist,
    readmissions: Readmissions,
    affected: AffectedRuns,
    claims: ReplicaClaims,
    lease: LeaseUse,
    proposals: ProposalRequests,
    stage_gap: StageGap,
    /// This process may only finish interrupted nodes, so it grants no claim. In a run that was
    /// taken over, the limit on starts does not show that.
    only_finishes: bool,
    /// A stop was requested before the runner started.
    stops_at_start: bool,
    holds: BTreeMap<NodeId, HoldReason>,
    standing_holds: StandingHolds,
    effects: VecDeque<Effect>,
}

impl Scheduler {
    /// Creates the scheduler of a job that is new, or was rebuilt from its journal.
    pub fn new(job: Job) -> Self {
        Self {
            observed: Observations { checks: CheckResults::of(&job), ..Observations::default() },
            job,
            round_waits: RoundWaits::default(),
            watchlist: Watchlist::default(),
            readmissions: Readmissions::default(),
            affected: AffectedRuns::default(),
            claims: ReplicaClaims::default(),
            lease: LeaseUse::default(),
            proposals: ProposalRequests::default(),
            stage_gap: StageGap::default(),
            only_finishes: false,
            stops_at_start: false,
            holds: BTreeMap::new(),
            standing_holds: StandingHolds::default(),
            effects: VecDeque::new(),
        }
    }

    /// Returns the job with all transitions so far, including those that were not polled yet.
    pub fn job(&self) -> &Job {
        &self.job
    }

    /// Takes the next effect.
    pub fn poll(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// Returns `true` if an effect that is not taken yet records a new topology.
    pub fn has_new_topology(&self) -> bool {
        self.effects.iter().any(|effect| {
            matches!(
                effect,
                Effect::Record(Transition::TopologyRead(_) | Transition::TopologyChanged(_))
            )
        })
    }

    /// Why each waiting node waits, as of the newest event.
    pub fn holds(&self) -> &BTreeMap<NodeId, HoldReason> {
        &self.holds
    }

    /// Makes the next run stop as it begins. A later request would come too late for a job without
    /// rounds, whose first nodes start at once.
    pub fn stop_at_start(&mut self) {
        self.stops_at_start = true;
    }

    /// Lets a [cheap](crate::RoundCost::Cheap) round be repeated before the policy's pause ends.
    pub fn allow_quick_polls(&mut self) {
        self.observed.history.allow_quick_polls();
    }

    /// Returns `true` after [`Self::allow_quick_polls`].
    pub fn allows_quick_polls(&self) -> bool {
        self.observed.history.allows_quick_polls()
    }

    /// Returns the next time at which the job changes without any event.
    pub fn next_deadline(&self) -> Option<u64> {
        let timeouts = self
            .job
            .nodes()
            .iter()
            .filter_map(|(id, run)| deadline(&self.job, &self.readmissions, *id, run));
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
            [self.job.next_window_change(), self.stage_gap.wakes_at(), self.claims.next_deadline()];
        timeouts
            .chain(self.holds.values().filter_map(passes))
            .chain(others.into_iter().flatten())
            .min()
    }

    /// See [`Job::set_wall_clock`].
    pub fn set_wall_clock(&mut self, wall: u64, now: u64) {
        self.job.set_wall_clock(wall, now);
    }

    /// See [`Job::slack`].
    pub fn slack(&mut self) -> BTreeMap<NodeId, u32> {
        slack(&mut self.job, &self.readmissions)
    }

    /// When the next round should begin, if one is wanted: milliseconds since 1970.
    pub fn next_round_at(&self, now: u64) -> Option<u64> {
        self.round_planner().next_round_at(now)
    }

    /// Begins a round and returns the nodes to query.
    pub fn begin_round(&mut self, now: u64) -> RoundRequest {
        let views = self.round_planner().wants_views();
        self.observed.history.note_start(views, now);
        let then = now.saturating_add(self.observed.history.duration_ms());
        let due = self.watchlist.due_nodes(&self.job, &self.observed, now, then);
        let (admission, job) = self.admission();
        let coming = admission.upcoming_starts(job, due, views, now);
        let starters = self.round_planner().starters(&coming, then);
        let subjects: Vec<NodeId> = self.watched().collect();
        let slow_gauge = self.observed.gauges.begin_round(&self.job, &subjects, &coming);
        let single_nodes = !starters.is_empty() || !self.watchlist.is_empty();
        let hurry = self.round_planner().needs_fresh_round();
        let wait = self.round_waits.choose(RoundNeeds { views, single_nodes, hurry, slow_gauge });
        let mut request = self.round_planner().request(subjects, starters, views, wait);
        request.reads_gossip = self.observed.restarts.begin_round(&self.job, now);
        self.observed.history.note_observers(&self.job, &request.observers);
        self.standing_holds.outdate();
        request
    }

    /// Returns when the job's own health checks should be evaluated next, if at all.
    pub fn next_checks_at(&self, now: u64) -> Option<u64> {
        self.observed.checks.next_at(&self.job, &self.holds, now)
    }

    /// Begins an evaluation, which [`JobEvent::Checked`] must end. Returns the nodes to examine.
    pub fn begin_checks(&mut self, now: u64) -> BTreeSet<NodeId> {
        let nodes = self.job.nodes_to_check();
        self.observed.checks.begin(nodes.len(), now);
        nodes
    }

    /// Returns the nodes that each round queries about themselves, to confirm them.
    pub fn watched(&self) -> impl Iterator<Item = NodeId> {
        self.watchlist.subjects(&self.job)
    }

    /// Stores the liveness monitor's current state. The job acts on it at the next event.
    pub fn update_liveness(&mut self, liveness: &LivenessState) {
        self.observed.monitor.update(liveness);
    }

    /// Returns `true` if these signals would change the suspects, which running commands must learn
    /// at once. Signals of the nodes that the job has out do not.
    pub fn changes_suspects(&self, liveness: &LivenessState) -> bool {
        let suspects = self.observed.suspects(&self.job, &self.readmissions, liveness);
        suspects.is_some_and(|nodes| nodes != self.job.state().suspects)
    }

    /// Returns `true` if these signals would put another node under suspicion.
    pub fn adds_suspects(&self, liveness: &LivenessState) -> bool {
        let suspects = self.observed.suspects(&self.job, &self.readmissions, liveness);
        let known = &self.job.state().suspects;
        suspects.is_some_and(|nodes| nodes.keys().any(|node| !known.contains_key(node)))
    }

    /// Returns what the liveness monitor should watch from now on, or `None` if the last request
    /// still applies.
    pub fn monitor_request(&mut self) -> Option<MonitorRequest> {
        self.observed.monitor.request(&self.job, self.watchlist.stable_times(&self.job))
    }

    /// Returns the running nodes that must send [`JobEvent::ReadmitRequested`] before their
    /// next action: an outage began or the topology changed after their start, and the guard would
    /// not start them now.
    pub fn needs_readmission(&self) -> &BTreeSet<NodeId> {
        self.affected.needs_readmission()
    }

    /// Returns the running nodes that were allowed only because they were down. Such a node may
    /// come back by itself; its run must then send [`JobEvent::ReadmitRequested`] before it
    /// stops Cassandra.
    pub fn admitted_while_down(&self) -> &BTreeSet<NodeId> {
        self.affected.admitted_down()
    }

    /// Returns the nodes on which an action of another job runs.
    pub fn nodes_with_other_actions(&self) -> &BTreeSet<NodeId> {
        self.observed.other_actions.occupied()
    }

    /// Holds every start until [`JobEvent::OtherActions`] comes. Returns the nodes to check
    /// for it: the targets, and the nodes that share a replica set with a target.
    pub fn check_other_actions(&mut self) -> BTreeSet<NodeId> {
        self.observed.other_actions.begin_check(&self.job)
    }

    /// Holds every start until [`JobEvent::Marked`] comes.
    pub fn await_marks(&mut self) {
        self.observed.other_actions.await_marks();
    }

    /// Returns `true` if the job has given up the poll that should have preceded its end.
    pub fn lacks_last_poll(&self) -> bool {
        self.observed.restarts.has_given_up()
    }

    /// Restores the claim of an interrupted run. The runner calls this before any run requests
    /// replicas.
    pub fn restore_claim(&mut self, run: NodeId, replicas: &BTreeSet<NodeId>) {
        self.claims.restore(run, replicas);
    }

    /// Makes all further starts depend on the lease.
    pub fn require_lease(&mut self) {
        self.lease.require();
    }

    /// Limits the lease to dead nodes, because another job has reserved it.
    pub fn borrow_lease(&mut self) {
        self.lease.begin_borrowing();
    }

    /// Returns the way in which the job has to hold the lease now.
    pub fn lease_need(&self) -> LeaseNeed {
        self.lease.need(&self.job)
    }

    /// Returns `true` while the job only waits: for its window, the operator, the end of a soak, or
    /// a dead node. Its lease is given back meanwhile.
    pub fn is_idle(&self) -> bool {
        self.lease.is_idle()
    }

    fn admission(&mut self) -> (Admission<'_>, &mut Job) {
        let Self { job, observed, readmissions, affected, lease, .. } = self;
        (Admission { observed, readmissions, affected, lease }, job)
    }

    fn round_planner(&self) -> RoundPlanner<'_> {
        let Self { job, observed, watchlist, readmissions, affected, holds, .. } = self;
        RoundPlanner { job, observed, watchlist, readmissions, affected, holds }
    }

    /// Applies a transition and queues it for the journal. Returns `true` if it was applied.
    ///
    /// An illegal transition is a bug in this state machine. It is neither applied nor journalled,
    /// and the caller must not act on it.
    fn record(&mut self, transition: Transition, now: u64) -> bool {
        let applied = self.job.apply_to_state(&transition, now);
        debug_assert_eq!(applied, Ok(()));
        if applied.is_ok() {
            self.observed.monitor.outdate_request();
            self.standing_holds.outdate();
            self.effects.push_back(Effect::Record(transition));
        }
        applied.is_ok()
    }

    /// Stops starting nodes.
    fn stop(&mut self, cause: StopCause, now: u64) {
        if replaces_stop_cause(&self.job, &cause) {
            self.record(Transition::Stopping { cause }, now);
        }
    }

    /// Has the topology read again, unless a read is under way.
    fn request_topology(&mut self) {
        if self.observed.topology.begin_read() {
            let mut readers =
                self.round_planner().best_observers(self.job.down(), MAX_TOPOLOGY_READERS);
            readers.extend(self.job.unread_first_node());
            self.effects.push_back(Effect::ReadTopology(readers));
        }
    }

    /// Asks the strategy's component, if there is one.
    fn propose(&mut self) {
        if self.proposals.request(&self.job) {
            self.effects.push_back(Effect::Propose);
        }
    }

    /// Asks again after a node has ended or is back, where the component wants that.
    fn propose_if_dynamic(&mut self) {
        if self.job.policy().strategy_is_dynamic {
            self.propose();
        }
    }
}
