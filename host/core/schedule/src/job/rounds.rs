//! When the next round of observation begins, and whom it asks.
use super::{Holding, Job, Phase, admission::For};
use crate::{Gate, Gauge, Outcome, PassesBy, Patience, Reason, RoundRequest, Transition, observe};
use alloc::{collections::BTreeSet, string::String, vec::Vec};
use quorate_ring::{Liveness, NodeId};

/// After so many rounds in which a node gave no answer, and none was healthy, one waits for those
/// that are slow; then after twice as many, and so on: a node may hang for ever.
const BARREN: u32 = 3;

/// Most nodes asked in one round.
const OBSERVERS: usize = 9;

/// What the job remembers of its rounds, to begin the next one at the right time.
#[derive(Clone, Debug, Default)]
pub(super) struct Rounds {
    /// How many were made.
    pub(super) made: u64,
    /// When the newest began.
    pub(super) began: u64,
    /// When the newest ended.
    pub(super) ended: u64,
    /// How long the newest took from asking its observers.
    pub(super) took: u64,
    /// The one under way is wanted for what it shows of the cluster.
    pub(super) views: bool,
    /// The newest of those showed nothing.
    pub(super) viewless: bool,
    /// A round of this process has failed, however long ago.
    pub(super) ever_failed: bool,
    /// How long the one under way waits for who is late.
    pub(super) patience: Patience,
    /// What the one under way is to measure.
    pub(super) gauges: BTreeSet<(NodeId, Gauge)>,
    /// A gauge was too slow for the newest, and has no earlier value.
    pub(super) lacks_gauge: bool,
    /// Of those that wait for single nodes, and in which nobody would start, the newest was brief.
    brief: bool,
    /// In how many, one after the other, a node gave no answer and none was healthy.
    pub(super) barren: u32,
}

impl Job {
    /// When the next round should begin, if one is wanted: milliseconds since 1970.
    pub fn next_round(&self, now: u64) -> Option<u64> {
        if !self.policy.observes() || self.state.end.is_some() {
            return None;
        }
        if self.watched.is_empty() && !self.wants_views() {
            return None;
        }
        if self.somebody_is_back() {
            return Some(now);
        }
        // At once; but a round that wasn't new enough, or to which nobody gave a view, isn't
        // repeated without a pause.
        let seen = self.newest.is_some_and(|newest| {
            newest.asked >= self.state.released_at && newest.asked >= self.state.taken_up_at
        });
        Some(match self.is_stale() && self.round_error.is_none() {
            true if seen || self.rounds.viewless => self.after_pause().max(now),
            true => now,
            false if self.wants_views() => self.next_regular(),
            false => self.next_beside_lookout(now).unwrap_or_else(|| self.next_regular()),
        })
    }

    /// Whom to ask in a round that begins now.
    pub fn round(&mut self, now: u64) -> RoundRequest {
        let views = self.wants_views();
        self.rounds.views = views;
        self.rounds.began = now;
        let then = now.saturating_add(self.rounds.took);
        let coming = self.coming(now, then, views);
        // What is known and stays young enough isn't asked for again.
        let bridged = if self.signs.works() { self.policy.round_max_age_ms } else { 0 };
        let is_unknown = |node: &NodeId| !self.knows_generation(*node, then + bridged);
        let starters: Vec<NodeId> = match self.policy.needs_generation() {
            true => coming.iter().copied().filter(is_unknown).collect(),
            false => Vec::new(),
        };
        let hurry = self.is_stale();
        let waits = !starters.is_empty() || !self.watched.is_empty();
        // Of the rounds that wait for single nodes every other one, and the first.
        if !views || waits && !hurry {
            self.rounds.brief = views && !self.rounds.brief;
        }
        let barren = self.rounds.barren / BARREN;
        self.rounds.gauges = self.to_measure(&coming);
        let lacks_gauge = core::mem::take(&mut self.rounds.lacks_gauge);
        self.rounds.patience = match () {
            () if lacks_gauge => Patience::Long,
            () if hurry => Patience::Hurry,
            () if waits && self.rounds.brief => Patience::Brief,
            () if self.rounds.barren.is_multiple_of(BARREN) && barren.is_power_of_two() => {
                Patience::Long
            }
            () => Patience::Usual,
        };
        let holding = self.watched.iter().filter(|(_, (_, since))| since.is_some());
        let steady: BTreeSet<NodeId> = holding.map(|(id, _)| *id).collect();
        let down = match self.newest {
            Some(_) => self.state.down.clone(),
            // Nobody has looked yet: as it was when the job was made.
            None => {
                let down = |id: &NodeId| self.topology.node(*id).status.liveness == Liveness::Down;
                self.topology.ids().filter(down).collect()
            }
        };
        RoundRequest {
            observers: self.observers(&down),
            subjects: self.watched.keys().copied().collect(),
            starters,
            views: views || !steady.is_empty(),
            steady,
            questions: self.policy.all_gates().flat_map(Gate::asks).copied().collect(),
            gauges: self.rounds.gauges.clone(),
            patience: self.rounds.patience,
        }
    }

    /// Reporters are among them: only its own view overrules what a reporter pushed.
    fn observers(&self, down: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let mut observers = self.fittest(down, OBSERVERS);
        if observers.len() == OBSERVERS && self.signs.works() {
            observers.retain(|node| !self.reporters.contains(node));
            observers.truncate(OBSERVERS - self.reporters.len());
            observers.extend(&self.reporters - &self.out());
        }
        observers
    }

    /// So many nodes, at most, to ask about the cluster. Where nobody is known to be fit, those are
    /// asked that aren't out. Where everybody is out, the own views of those that have been started
    /// have to do, and nobody is chosen; so too where those who aren't out were last seen down,
    /// this process has asked for views, and nobody waits for a start or to go on. Where none has
    /// been started, all are asked, whether they serve or not.
    pub(super) fn fittest(&self, down: &BTreeSet<NodeId>, most: usize) -> Vec<NodeId> {
        // Of three nodes with one dead, the third alone would be too few for a round.
        let out = &self.out() - &self.held_by_outage();
        let unfit = [&out | down, out, BTreeSet::new()];
        let pick = |unfit: &BTreeSet<NodeId>| {
            observe::observers(&self.topology, unfit, self.rounds.made, most)
        };
        let started = self.active().next().is_some();
        let waits = self.state.nodes.values().any(|run| run.phase == Phase::Waiting);
        let has_asked = self.newest.is_some() || self.rounds.viewless || self.rounds.ever_failed;
        let only_confirms = started && !waits && self.asking.is_empty();
        if only_confirms && has_asked && pick(&(&unfit[0] | &self.state.down)).is_empty() {
            return Vec::new();
        }
        let candidates = if started { &unfit[..2] } else { &unfit[..] };
        candidates.iter().map(pick).find(|chosen| !chosen.is_empty()).unwrap_or_default()
    }

    /// Who would start after a round from `now` until `then`, were the round to release whom it
    /// may; nobody where no gate asks. Beside a lookout, any round may be a subject's last.
    fn coming(&mut self, now: u64, then: u64, views: bool) -> BTreeSet<NodeId> {
        if !self.policy.needs_generation() && self.policy.limits().next().is_none() {
            return BTreeSet::new();
        }
        let stable = self.policy.stable_ms;
        let may_be_last =
            self.signs.works() && self.policy.all_gates().all(Gate::lasts_between_rounds);
        let due = |(node, (_, since)): (&NodeId, &(u64, Option<Holding>))| {
            let ended = self.phase(*node) != Some(Phase::Running);
            let due = ended && since.is_some_and(|since| since.until(now, then) >= stable);
            (due || may_be_last).then_some(*node)
        };
        let due: Vec<NodeId> = self.watched.iter().filter_map(due).collect();
        if !views && due.is_empty() {
            return BTreeSet::new();
        }
        // As things are, too: who is due may be late, and late again the next time.
        let mut admitted = self.select(now, For::Asking).admitted;
        if !due.is_empty() {
            let as_it_is = self.state.clone();
            for node in due {
                // Who is due is out. The end is refused where the command has ended already.
                let outcome = Outcome::Done(String::new());
                let _ = self.state.apply(&Transition::Ended { node, outcome }, now, true);
                let _ = self.state.apply(&Transition::Confirmed { node }, now, true);
            }
            admitted.extend(self.select(now, For::Asking).admitted);
            self.state = as_it_is;
        }
        admitted.into_iter().collect()
    }

    fn is_stale(&self) -> bool {
        self.holds.values().any(|reason| matches!(reason, Reason::NoFreshRound))
    }

    /// Whether what holds a node may have changed by itself.
    fn wants_views(&self) -> bool {
        let by_cluster = |reason: &Reason| reason.passes_by() == PassesBy::Cluster;
        self.is_stale() || self.holds.values().any(by_cluster)
    }

    /// When the next round begins: after the pause; but where all that is missing is the rest of a
    /// stable time, so that the round ends soon after it. One that ended before it, or began too
    /// soon, would ask for another.
    fn next_regular(&self) -> u64 {
        let regular = self.after_pause();
        let stable = self.policy.stable_ms;
        let takes = self.rounds.took * 3 / 4;
        let begin =
            |since: Holding| (since.ended + stable).saturating_sub(takes).max(since.asked + stable);
        let last = |(node, (_, since)): (&NodeId, &(u64, Option<Holding>))| {
            // One whose command goes on isn't confirmed by the time alone.
            if self.phase(*node) == Some(Phase::Running) { None } else { since.map(begin) }
        };
        let last: Option<Vec<u64>> = self.watched.iter().map(last).collect();
        let Some(last) = last.and_then(|last| last.into_iter().min()) else {
            return regular;
        };
        // Another regular round fits in before it, or it is too late for that.
        let fits = regular + self.rounds.took + self.policy.round_pause_ms <= last;
        if fits { regular } else { last.max(self.rounds.ended) }
    }

    fn after_pause(&self) -> u64 {
        self.rounds.ended + self.policy.round_pause_ms
    }
}
