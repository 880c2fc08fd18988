//! Schedules rounds: when the next one starts, and which nodes it queries.
use super::{
    change_rules::may_have_left, confirmation::Watchlist, observations::Observations,
    readmissions::Readmissions, unexpected_outages::AffectedRuns,
};
use crate::{
    ClearedBy, Gate, HoldReason, Job, NodePhase, RoundCost, RoundRequest, RoundWait,
    pick_observers,
    quick_polls::{PAUSE_PER_NODE_MS, quick_pause_ms},
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::{Liveness, NodeId};

/// The maximum number of observers in one round.
const MAX_OBSERVERS: usize = 9;

/// The longest pause between two rounds that wait for a joining node.
const MAX_JOIN_PAUSE_MS: u64 = 30_000;

/// The parts that decide about the next round. Changes none of them.
pub(super) struct RoundPlanner<'a> {
    pub(super) job: &'a Job,
    pub(super) observed: &'a Observations,
    pub(super) watchlist: &'a Watchlist,
    pub(super) readmissions: &'a Readmissions,
    pub(super) affected: &'a AffectedRuns,
    pub(super) holds: &'a BTreeMap<NodeId, HoldReason>,
}

impl RoundPlanner<'_> {
    /// When the next round should begin, if one is wanted: milliseconds since 1970.
    pub(super) fn next_round_at(&self, now: u64) -> Option<u64> {
        let (at, history) = (self.wanted_round_at(now)?, &self.observed.history);
        // Each round then causes a read and its record, and each read a round. Without JVMs,
        // nothing else would slow them down.
        if self.observed.topology.stays_outdated() && history.cost() != RoundCost::Full {
            return Some(at.max(history.ended_at() + self.job.policy().round_pause_ms));
        }
        Some(at)
    }

    fn wanted_round_at(&self, now: u64) -> Option<u64> {
        if self.job.end().is_some() {
            return None;
        }
        if !self.job.policy().observes() {
            let restarts = &self.observed.restarts;
            let at = if restarts.failed_polls() > 0 { self.round_pause_end() } else { now };
            return restarts.needs_last_poll(self.job).then_some(at);
        }
        if self.watchlist.is_empty() && !self.wants_views() {
            return None;
        }
        // The new topology would void the round.
        if self.observed.topology.is_reading() && self.job.policy().change.is_some() {
            return None;
        }
        if self.has_watched_port_reopened() {
            return Some(self.earliest_extra_round_at().max(now));
        }
        // A stale round is repeated at once, unless it was too old on arrival or got no views. Then
        // the pause applies.
        let seen = self.observed.rounds.queried_at().is_some_and(|queried_at| {
            queried_at >= self.job.state().released_at
                && queried_at >= self.job.state().runner_started_at
        });
        Some(match self.needs_fresh_round() && self.observed.rounds.error().is_none() {
            true if seen || self.observed.history.got_no_views() => self.round_pause_end().max(now),
            true => now,
            false if self.wants_views() => self.next_regular_round_at(),
            false if self.join_pause_ms() > self.job.policy().round_pause_ms => {
                self.observed.history.ended_at() + self.join_pause_ms()
            }
            false => self
                .watchlist
                .next_round_with_monitor(self.job, self.observed, now)
                .unwrap_or_else(|| self.next_regular_round_at()),
        })
    }

    /// Returns those of the coming nodes whose generation a round that ends at `then` must read.
    pub(super) fn starters(&self, coming: &BTreeSet<NodeId>, then: u64) -> Vec<NodeId> {
        // Do not read a generation again if it is known and stays fresh enough.
        let bridged = if self.observed.monitor.liveness().is_working() {
            self.job.policy().max_round_age_ms
        } else {
            0
        };
        let is_unknown =
            |node: &NodeId| !self.observed.generations.is_known(self.job, *node, then + bridged);
        match self.job.policy().needs_generation() {
            true => coming.iter().copied().filter(is_unknown).collect(),
            false => Vec::new(),
        }
    }

    /// Describes the round that begins.
    pub(super) fn request(
        &self,
        subjects: Vec<NodeId>,
        starters: Vec<NodeId>,
        views: bool,
        wait: RoundWait,
    ) -> RoundRequest {
        let holding = self.watchlist.stable_times(self.job).map(|(id, _)| id);
        let steady: BTreeSet<NodeId> =
            holding.filter(|id| !self.job.awaits_departure(*id)).collect();
        let down = match self.observed.rounds.queried_at() {
            Some(_) => self.job.down().clone(),
            // No round yet: use the statuses from the job's topology.
            None => {
                let down =
                    |id: &NodeId| self.job.topology().node(*id).status.liveness == Liveness::Down;
                self.job.topology().ids().filter(down).collect()
            }
        };
        RoundRequest {
            observers: self.round_observers(&down),
            subjects,
            starters,
            reads_gossip: false,
            needs_views: views || !steady.is_empty(),
            steady,
            queries: self.job.policy().all_gates().flat_map(Gate::queries).copied().collect(),
            gauges: self.observed.gauges.requested().clone(),
            wait,
            quick_pause_ms: self
                .observed
                .history
                .allows_quick_polls()
                .then(|| self.quick_pause_ms()),
        }
    }

    /// Chooses a round's observers. Includes the reporters, because only a reporter's own view
    /// overrules an event that it pushed.
    fn round_observers(&self, down: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let mut observers = self.best_observers(down, MAX_OBSERVERS);
        let has_no_view = observers.is_empty() && self.watchlist.is_empty();
        if has_no_view && !self.readmissions.awaiting().is_disjoint(down) {
            // Only a round can show whether that node is still down, so out nodes must do.
            let running: BTreeSet<NodeId> = self.job.in_phase(NodePhase::Running).collect();
            let busy = &running - self.readmissions.awaiting();
            return pick_observers(
                self.job.topology(),
                &busy,
                self.observed.history.turn(),
                MAX_OBSERVERS,
            );
        }
        if observers.len() == MAX_OBSERVERS && self.observed.monitor.liveness().is_working() {
            let reporters = self.observed.monitor.reporters();
            observers.retain(|node| !reporters.contains(node));
            observers.truncate(MAX_OBSERVERS - reporters.len());
            observers.extend(reporters - &self.job.out_nodes());
        }
        if self.job.policy().change.is_none() {
            self.keep_known_observers(&mut observers, down);
        }
        observers
    }

    /// Replaces new observers with those of this turn that are still fit, within each rack.
    /// The choice shifts whenever any node goes out or comes back, and a new observer must send all
    /// tokens and racks.
    fn keep_known_observers(&self, observers: &mut [NodeId], down: &BTreeSet<NodeId>) {
        let (known, topology) = (self.observed.history.observers(), self.job.topology());
        let is_fit = |node: &NodeId| {
            !down.contains(node)
                && !topology.gone.contains(node)
                && !self.job.nodes().get(node).is_some_and(|run| run.out)
        };
        let rack = |node: NodeId| (&topology.node(node).data_center, &topology.node(node).rack);
        for node in known.iter().copied().filter(is_fit) {
            let may_yield = |other: &NodeId| {
                !known.contains(other)
                    && !self.observed.monitor.reporters().contains(other)
                    && rack(*other) == rack(node)
            };
            if !observers.contains(&node)
                && let Some(index) = observers.iter().position(may_yield)
            {
                observers[index] = node;
            }
        }
    }

    /// Chooses at most `max` nodes to query about the cluster.
    ///
    /// If no node is known to be fit, chooses among those that are not out. If all are out, chooses
    /// none, and the started nodes' own views must do. It also chooses none if the others were last
    /// seen down, this process has asked for views, and no node waits for a start or readmission.
    /// If no node has been started, any node may be chosen, serving or not.
    pub(super) fn best_observers(&self, down: &BTreeSet<NodeId>, max: usize) -> Vec<NodeId> {
        // Of three nodes with one dead, the third alone would be too few for a round.
        let mut out =
            &self.job.out_nodes() - &(&self.affected.held_by_outage(self.readmissions) - down);
        match &self.job.policy().change {
            Some(change) if change.has_coordinator() => out.retain(|id| !self.job.is_in_stage(*id)),
            // A node that joins or has left knows too little of the ring.
            Some(_) => out.extend(self.job.out_nodes()),
            // Some node has to report on the ring, and these still serve.
            None if self.job.policy().serves_on_stable_ring()
                && self.job.topology().ids().all(|id| out.contains(&id) || down.contains(&id)) =>
            {
                out.clear()
            }
            None => {}
        }
        // The ring omits a node that is being replaced, so `down` lacks it. In a small cluster its
        // silence would fail every round.
        out.extend(
            self.job
                .policy()
                .change
                .iter()
                .flat_map(|change| change.dead.iter().chain(&change.also_dead)),
        );
        let unfit = [&out | down, out, BTreeSet::new()];
        let pick = |unfit: &BTreeSet<NodeId>| {
            pick_observers(self.job.topology(), unfit, self.observed.history.turn(), max)
        };
        let started = self.job.active_nodes().next().is_some();
        let waits = self.job.nodes().values().any(|run| run.phase == NodePhase::Waiting);
        let has_queried = self.observed.rounds.queried_at().is_some()
            || self.observed.history.got_no_views()
            || self.observed.history.ever_failed();
        let only_confirms = started && !waits && self.readmissions.awaiting().is_empty();
        if only_confirms && has_queried && pick(&(&unfit[0] | self.job.down())).is_empty() {
            return Vec::new();
        }
        let candidates = if started { &unfit[..2] } else { &unfit[..] };
        candidates.iter().map(pick).find(|chosen| !chosen.is_empty()).unwrap_or_default()
    }

    pub(super) fn needs_fresh_round(&self) -> bool {
        self.holds.values().any(|reason| matches!(reason, HoldReason::NoFreshRound))
            || self.observed.restarts.needs_last_poll(self.job)
    }

    /// Returns `true` if a node's hold may have changed without this job doing anything.
    pub(super) fn wants_views(&self) -> bool {
        let by_cluster = |reason: &HoldReason| reason.cleared_by() == ClearedBy::Cluster;
        // A blocked run reopens its CQL port, and only a later round clears the suspicion.
        let may_serve_again =
            self.readmissions.serving(self.job).count() < self.readmissions.awaiting().len();
        let awaits_departure = self
            .watchlist
            .nodes()
            .any(|id| self.job.awaits_departure(*id) || may_have_left(self.job, *id));
        self.needs_fresh_round()
            || self.observed.restarts.is_last()
            || may_serve_again
            || awaits_departure
            || self.holds.values().any(by_cluster)
    }

    /// Returns `true` if the port of a down observer, or of a node that waits for confirmation, has
    /// opened since the newest round began.
    fn has_watched_port_reopened(&self) -> bool {
        let is_back = |node: &NodeId| {
            self.observed.monitor.liveness().reopened_at(*node)
                > Some(self.observed.history.started_at())
        };
        self.watchlist.nodes().chain(self.observed.history.down_observers()).any(is_back)
    }

    /// Returns when the next regular round starts: normally after the pause. If only the rest of a
    /// stable time is missing, times the round to end soon after it. A round that ended or began
    /// too early would require another.
    fn next_regular_round_at(&self) -> u64 {
        let last =
            self.watchlist.next_confirming_round_at(self.job, self.observed.history.duration_ms());
        let Some(last) = last else {
            return self.round_pause_end();
        };
        // Quick rounds cannot shorten a stable time.
        let regular = self.observed.history.ended_at() + self.job.policy().round_pause_ms;
        // Another regular round fits in before it, or it is too late for that.
        let fits = regular + self.observed.history.duration_ms() + self.job.policy().round_pause_ms
            <= last;
        if fits { regular } else { last.max(self.observed.history.ended_at()) }
    }

    /// Returns the pause between rounds that only wait for a node to finish streaming; otherwise 0.
    /// It grows with the wait, since a join can take days and each round starts a JVM on the node.
    fn join_pause_ms(&self) -> u64 {
        let waited = |node: &NodeId| {
            let is_joining = self.job.policy().change.is_some()
                && self.watchlist.health_waiters().contains(node);
            let since = self.job.nodes()[node].started_at.filter(|_| is_joining);
            since.map_or(0, |since| self.observed.history.ended_at().saturating_sub(since))
        };
        (self.watchlist.nodes().map(waited).min().unwrap_or(0) / 30).min(MAX_JOIN_PAUSE_MS)
    }

    fn round_pause_end(&self) -> u64 {
        let pause_ms = match self.observed.history.is_quick() {
            true => self.quick_pause_ms(),
            false => self.job.policy().round_pause_ms,
        };
        self.observed.history.ended_at() + pause_ms.max(self.observed.history.min_pause_ms())
    }

    /// Returns the pause after a cheap round. It grows with the time since the job last advanced.
    fn quick_pause_ms(&self) -> u64 {
        let (history, state) = (&self.observed.history, self.job.state());
        let liveness = self.observed.monitor.liveness();
        let reopened = self.watchlist.nodes().filter_map(|node| liveness.reopened_at(*node));
        let advanced_at = reopened
            .chain(self.watchlist.newest_watched_at())
            .chain(self.job.stages().last().map(|stage| stage.started_at))
            .fold(state.released_at.max(state.runner_started_at), u64::max);
        let waited_ms = history.ended_at().saturating_sub(advanced_at);
        quick_pause_ms(waited_ms, history.warm_duration_ms(), self.job.topology().nodes.len())
            .min(self.job.policy().round_pause_ms)
    }

    /// Returns when a node's return may begin a round. In a large ring some node returns all the
    /// time, and rounds that no JVM slows down would follow each other without a break.
    fn earliest_extra_round_at(&self) -> u64 {
        if self.observed.history.cost() == RoundCost::Full {
            return 0;
        }
        let pause_ms = PAUSE_PER_NODE_MS * self.job.topology().nodes.len() as u64;
        self.observed.history.ended_at() + pause_ms.min(self.job.policy().round_pause_ms)
    }
}
