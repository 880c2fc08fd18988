//! Schedules rounds: when the next one starts, and which nodes it queries.
use super::{HealthyStreak, Job, NodePhase, admission::SelectionPurpose};
use crate::{
    ClearedBy, Gate, Gauge, HoldReason, Outcome, RoundRequest, RoundWait, Transition, round,
};
use alloc::{collections::BTreeSet, string::String, vec::Vec};
use quorate_ring::{Liveness, NodeId};

/// After this many rounds in which some node gave no answer and none was healthy, one round waits
/// for slow nodes. The interval then doubles each time, because a node may hang for ever.
const UNANSWERED_ROUNDS_BEFORE_LONG_WAIT: u32 = 3;

/// The maximum number of observers in one round.
const MAX_OBSERVERS: usize = 9;

/// The longest pause between two rounds that wait for a joining node.
const MAX_JOIN_PAUSE_MS: u64 = 30_000;

/// The facts about past rounds that are needed to time the next one.
#[derive(Clone, Debug, Default)]
pub(super) struct RoundHistory {
    /// The number of rounds so far.
    pub(super) count: u64,
    /// When the newest began.
    pub(super) started_at: u64,
    /// When the newest ended.
    pub(super) ended_at: u64,
    /// How long the newest round took, from querying its observers.
    pub(super) duration_ms: u64,
    /// The current round is needed for its views of the cluster.
    pub(super) wants_views: bool,
    /// The newest round that needed views got none.
    pub(super) got_no_views: bool,
    /// A round of this process has failed, however long ago.
    pub(super) ever_failed: bool,
    /// How long the current round waits for late nodes.
    pub(super) wait: RoundWait,
    /// The gauges that the current round measures.
    pub(super) gauges: BTreeSet<(NodeId, Gauge)>,
    /// A gauge was too slow for the newest, and has no earlier value.
    pub(super) lacks_gauge: bool,
    /// The newest round that waited for single nodes, with no start pending, was brief.
    was_brief: bool,
    /// The number of consecutive rounds in which some node gave no answer and none was healthy.
    pub(super) unanswered: u32,
}

impl Job {
    /// When the next round should begin, if one is wanted: milliseconds since 1970.
    pub fn next_round_at(&self, now: u64) -> Option<u64> {
        if !self.policy.observes() || self.state.end.is_some() {
            return None;
        }
        if self.watched.is_empty() && !self.wants_views() {
            return None;
        }
        // The new topology would void the round.
        if self.reading_topology && self.policy.change.is_some() {
            return None;
        }
        if self.has_watched_port_reopened() {
            return Some(now);
        }
        // A stale round is repeated at once, unless it was too old on arrival or got no views. Then
        // the pause applies.
        let seen = self.newest_round.is_some_and(|newest| {
            newest.queried_at >= self.state.released_at
                && newest.queried_at >= self.state.runner_started_at
        });
        Some(match self.needs_fresh_round() && self.round_error.is_none() {
            true if seen || self.rounds.got_no_views => self.round_pause_end().max(now),
            true => now,
            false if self.wants_views() => self.next_regular_round_at(),
            false if self.join_pause_ms() > self.policy.round_pause_ms => {
                self.rounds.ended_at + self.join_pause_ms()
            }
            false => {
                self.next_round_with_monitor(now).unwrap_or_else(|| self.next_regular_round_at())
            }
        })
    }

    /// Begins a round and returns the nodes to query.
    pub fn begin_round(&mut self, now: u64) -> RoundRequest {
        let views = self.wants_views();
        self.rounds.wants_views = views;
        self.rounds.started_at = now;
        let then = now.saturating_add(self.rounds.duration_ms);
        let coming = self.upcoming_starts(now, then, views);
        // Do not read a generation again if it is known and stays fresh enough.
        let bridged = if self.liveness.is_working() { self.policy.max_round_age_ms } else { 0 };
        let is_unknown = |node: &NodeId| !self.knows_generation(*node, then + bridged);
        let starters: Vec<NodeId> = match self.policy.needs_generation() {
            true => coming.iter().copied().filter(is_unknown).collect(),
            false => Vec::new(),
        };
        let hurry = self.needs_fresh_round();
        let waits = !starters.is_empty() || !self.watched.is_empty();
        // Of the rounds that wait for single nodes, the first and then every second one is brief.
        if !views || waits && !hurry {
            self.rounds.was_brief = views && !self.rounds.was_brief;
        }
        let unanswered = self.rounds.unanswered / UNANSWERED_ROUNDS_BEFORE_LONG_WAIT;
        self.rounds.gauges = self.gauges_to_measure(&coming);
        let lacks_gauge = core::mem::take(&mut self.rounds.lacks_gauge);
        self.rounds.wait = match () {
            () if lacks_gauge => RoundWait::Long,
            () if hurry => RoundWait::Minimal,
            () if waits && self.rounds.was_brief => RoundWait::Brief,
            () if self.rounds.unanswered.is_multiple_of(UNANSWERED_ROUNDS_BEFORE_LONG_WAIT)
                && unanswered.is_power_of_two() =>
            {
                RoundWait::Long
            }
            () => RoundWait::Normal,
        };
        let holding = self
            .watched
            .iter()
            .filter(|(id, (_, since))| since.is_some() && !self.awaits_departure(**id));
        let steady: BTreeSet<NodeId> = holding.map(|(id, _)| *id).collect();
        let down = match self.newest_round {
            Some(_) => self.state.down.clone(),
            // No round yet: use the statuses from the job's topology.
            None => {
                let down = |id: &NodeId| self.topology.node(*id).status.liveness == Liveness::Down;
                self.topology.ids().filter(down).collect()
            }
        };
        RoundRequest {
            observers: self.round_observers(&down),
            subjects: self.watched().collect(),
            starters,
            needs_views: views || !steady.is_empty(),
            steady,
            queries: self.policy.all_gates().flat_map(Gate::queries).copied().collect(),
            gauges: self.rounds.gauges.clone(),
            wait: self.rounds.wait,
        }
    }

    /// Chooses a round's observers. Includes the reporters, because only a reporter's own view
    /// overrules an event that it pushed.
    fn round_observers(&self, down: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let mut observers = self.best_observers(down, MAX_OBSERVERS);
        let has_no_view = observers.is_empty() && self.watched.is_empty();
        if has_no_view && !self.awaiting_readmission.is_disjoint(down) {
            // Only a round can show whether that node is still down, so out nodes must do.
            let running: BTreeSet<NodeId> = self.in_phase(NodePhase::Running).collect();
            let busy = &running - &self.awaiting_readmission;
            return round::pick_observers(&self.topology, &busy, self.rounds.count, MAX_OBSERVERS);
        }
        if observers.len() == MAX_OBSERVERS && self.liveness.is_working() {
            observers.retain(|node| !self.reporters.contains(node));
            observers.truncate(MAX_OBSERVERS - self.reporters.len());
            observers.extend(&self.reporters - &self.out_nodes());
        }
        observers
    }

    /// Chooses at most `max` nodes to query about the cluster.
    ///
    /// If no node is known to be fit, chooses among those that are not out. If all are out, chooses
    /// none, and the started nodes' own views must do. It also chooses none if the others were last
    /// seen down, this process has asked for views, and no node waits for a start or readmission.
    /// If no node has been started, any node may be chosen, serving or not.
    pub(super) fn best_observers(&self, down: &BTreeSet<NodeId>, max: usize) -> Vec<NodeId> {
        // Of three nodes with one dead, the third alone would be too few for a round.
        let mut out = &self.out_nodes() - &(&self.held_by_outage() - down);
        match &self.policy.change {
            Some(change) if change.has_coordinator() => out.retain(|id| !self.is_in_stage(*id)),
            // A node that joins or has left knows too little of the ring.
            Some(_) => out.extend(self.out_nodes()),
            // Some node has to report on the ring, and these still serve.
            None if self.policy.serves_on_stable_ring()
                && self.topology.ids().all(|id| out.contains(&id) || down.contains(&id)) =>
            {
                out.clear()
            }
            None => {}
        }
        // The ring omits a node that is being replaced, so `down` lacks it. In a small cluster its
        // silence would fail every round.
        out.extend(self.policy.change.iter().flat_map(|it| it.dead.iter().chain(&it.also_dead)));
        let unfit = [&out | down, out, BTreeSet::new()];
        let pick = |unfit: &BTreeSet<NodeId>| {
            round::pick_observers(&self.topology, unfit, self.rounds.count, max)
        };
        let started = self.active_nodes().next().is_some();
        let waits = self.state.nodes.values().any(|run| run.phase == NodePhase::Waiting);
        let has_queried =
            self.newest_round.is_some() || self.rounds.got_no_views || self.rounds.ever_failed;
        let only_confirms = started && !waits && self.awaiting_readmission.is_empty();
        if only_confirms && has_queried && pick(&(&unfit[0] | &self.state.down)).is_empty() {
            return Vec::new();
        }
        let candidates = if started { &unfit[..2] } else { &unfit[..] };
        candidates.iter().map(pick).find(|chosen| !chosen.is_empty()).unwrap_or_default()
    }

    /// Returns the nodes that would start after a round from `now` to `then`, if that round
    /// released every node that it can. Empty if no gate needs to know. With a liveness monitor,
    /// any round may be a subject's last.
    fn upcoming_starts(&mut self, now: u64, then: u64, views: bool) -> BTreeSet<NodeId> {
        if !self.policy.needs_generation() && self.policy.gauge_limits().next().is_none() {
            return BTreeSet::new();
        }
        let stable = self.policy.stable_ms;
        let may_be_last =
            self.liveness.is_working() && self.policy.all_gates().all(Gate::lasts_between_rounds);
        let due = |(node, (_, since)): (&NodeId, &(u64, Option<HealthyStreak>))| {
            let ended = self.phase(*node) != Some(NodePhase::Running);
            let due = ended && since.is_some_and(|since| since.stable_ms_at(now, then) >= stable);
            (due || may_be_last).then_some(*node)
        };
        let due: Vec<NodeId> = self.watched.iter().filter_map(due).collect();
        if !views && due.is_empty() {
            return BTreeSet::new();
        }
        // Also select in the present state: a node that is due may be late, again and again.
        let mut admitted = self.select(now, SelectionPurpose::Predicting).admitted;
        if !due.is_empty() {
            let saved_state = self.state.clone();
            for node in due {
                // A node that is due is out. `Ended` is refused if the command has ended already.
                let outcome = Outcome::Done(String::new());
                let _ = self.state.apply(&Transition::Ended { node, outcome }, now, true);
                let _ = self.state.apply(&Transition::Confirmed { node }, now, true);
            }
            admitted.extend(self.select(now, SelectionPurpose::Predicting).admitted);
            self.state = saved_state;
        }
        admitted.into_iter().collect()
    }

    fn needs_fresh_round(&self) -> bool {
        self.holds.values().any(|reason| matches!(reason, HoldReason::NoFreshRound))
    }

    /// Returns `true` if a node's hold may have changed without this job doing anything.
    fn wants_views(&self) -> bool {
        let by_cluster = |reason: &HoldReason| reason.cleared_by() == ClearedBy::Cluster;
        // A blocked run reopens its CQL port, and only a later round clears the suspicion.
        let may_serve_again =
            self.up_awaiting_readmission().count() < self.awaiting_readmission.len();
        let awaits_departure =
            self.watched.keys().any(|id| self.awaits_departure(*id) || self.may_have_left(*id));
        self.needs_fresh_round()
            || may_serve_again
            || awaits_departure
            || self.holds.values().any(by_cluster)
    }

    /// Returns when the next regular round starts: normally after the pause. If only the rest of a
    /// stable time is missing, times the round to end soon after it. A round that ended or began
    /// too early would require another.
    fn next_regular_round_at(&self) -> u64 {
        let regular = self.round_pause_end();
        let stable = self.policy.stable_ms;
        let takes = self.rounds.duration_ms * 3 / 4;
        let begin = |since: HealthyStreak| {
            (since.first_ended_at + stable)
                .saturating_sub(takes)
                .max(since.first_queried_at + stable)
        };
        let last = |(node, (_, since)): (&NodeId, &(u64, Option<HealthyStreak>))| {
            // Time alone does not confirm a node whose command still runs.
            if self.phase(*node) == Some(NodePhase::Running) { None } else { since.map(begin) }
        };
        let last: Option<Vec<u64>> = self.watched.iter().map(last).collect();
        let Some(last) = last.and_then(|last| last.into_iter().min()) else {
            return regular;
        };
        // Another regular round fits in before it, or it is too late for that.
        let fits = regular + self.rounds.duration_ms + self.policy.round_pause_ms <= last;
        if fits { regular } else { last.max(self.rounds.ended_at) }
    }

    /// Returns the pause between rounds that only wait for a node to finish streaming; otherwise 0.
    /// It grows with the wait, since a join can take days and each round starts a JVM on the node.
    fn join_pause_ms(&self) -> u64 {
        let waited = |node: &NodeId| {
            let is_joining = self.policy.change.is_some() && self.health_waiters.contains(node);
            let since = self.state.nodes[node].started_at.filter(|_| is_joining);
            since.map_or(0, |since| self.rounds.ended_at.saturating_sub(since))
        };
        (self.watched.keys().map(waited).min().unwrap_or(0) / 30).min(MAX_JOIN_PAUSE_MS)
    }

    fn round_pause_end(&self) -> u64 {
        self.rounds.ended_at + self.policy.round_pause_ms
    }
}
