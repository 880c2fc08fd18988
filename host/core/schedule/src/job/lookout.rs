//! Where the lookout looks between rounds, and what follows from its signs.
use super::{Holding, Job, Phase};
use crate::{Gate, GateFailure, Signs, Suspicion, Transition, observers};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::{Liveness, Mode, NodeId, NodeStatus};

/// So many nodes push their events.
const REPORTERS: usize = 3;

/// Most connections to nodes that the job hasn't out.
const HELD: usize = 200;

/// The last ping of a stable time may take so long.
const LATE_MS: u64 = 500;

/// Where the lookout should look.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LookoutRequest {
    /// To whose CQL ports a connection is held.
    pub held: BTreeSet<NodeId>,
    /// Those of them that push events and tell heartbeats.
    pub reporters: BTreeSet<NodeId>,
    /// When stable times end, in milliseconds since 1970: each of these nodes is pinged just then.
    pub due: BTreeMap<NodeId, u64>,
}

impl Job {
    /// Takes over what the lookout knows by now. The next event has the job act on it.
    pub fn hear(&mut self, signs: &Signs) {
        self.lookout_is_posted &= self.signs.works() == signs.works();
        self.signs.clone_from(signs);
    }

    /// Where the lookout should look from now on. None: where it was told last.
    pub fn lookout(&mut self) -> Option<LookoutRequest> {
        if core::mem::replace(&mut self.lookout_is_posted, true) {
            return None;
        }
        if !self.policy.observes() || self.state.end.is_some() {
            return Some(LookoutRequest::default());
        }
        self.choose_reporters();
        let mut held = self.reporters.clone();
        if self.signs.works() {
            held.extend(self.near_coming_starts());
            held.extend(self.out());
        }
        let due = self.holding().map(|(node, held)| (node, held.ended + self.policy.stable_ms));
        Some(LookoutRequest { held, reporters: self.reporters.clone(), due: due.collect() })
    }

    /// The nodes that are in their stable times.
    fn holding(&self) -> impl Iterator<Item = (NodeId, Holding)> {
        self.watched.iter().filter_map(|(node, (_, held))| Some((*node, (*held)?)))
    }

    /// A reporter stays one for as long as it is well: a new subscription knows nothing of the time
    /// before it.
    fn choose_reporters(&mut self) {
        let mut unfit = &self.out() | &self.topology.gone;
        unfit.extend(self.state.not_up.keys().chain(self.state.suspects.keys()));
        if self.state.down_first.is_none() {
            let is_down = |id: &NodeId| self.topology.node(*id).status.liveness != Liveness::Up;
            unfit.extend(self.topology.ids().filter(is_down));
        }
        self.reporters.retain(|node| !unfit.contains(node));
        let missing = REPORTERS - self.reporters.len();
        if missing > 0 {
            unfit.extend(&self.reporters);
            self.reporters.extend(observers(&self.topology, &unfit, 0, missing));
        }
    }

    /// The nodes that run or wait, and their neighbours. Those that run come first: no round may be
    /// made before their drains. Then those first that start first.
    fn near_coming_starts(&self) -> BTreeSet<NodeId> {
        let mut near = BTreeSet::new();
        let Some(ready) = &self.ready else { return near };
        let waiting = self.preferred(&ready.order).into_iter().filter(|id| self.is_waiting(*id));
        let most = HELD.min(self.topology.nodes.len());
        for node in self.in_phase(Phase::Running).chain(waiting) {
            for neighbour in ready.guard.neighbourhood(node) {
                near.insert(neighbour);
                if near.len() == most {
                    return near;
                }
            }
        }
        near
    }

    /// Puts nodes under suspicion, and ends suspicions that a round has overruled.
    pub(super) fn suspect(&mut self, now: u64) {
        let Some(newest) = self.newest else { return };
        let is_news = |(node, sign): &(NodeId, Suspicion)| {
            let by_job = self.state.nodes.get(node).is_some_and(|run| run.out);
            let is_out = by_job && !self.asking.contains(node);
            // The guard counts on a node that joins, whose port is closed as a rule.
            let joins = Some(NodeStatus { liveness: Liveness::Up, mode: Mode::Joining });
            let shown = self.state.not_up.get(node);
            let counts = shown.is_none_or(|shown| *shown == joins && *sign != Suspicion::Closed);
            !is_out && counts && !self.topology.gone.contains(node)
        };
        let occupied = self.occupied().iter().map(|node| (*node, Suspicion::OtherJob));
        let signs = self.signs.suspects(newest.asked).chain(occupied);
        let nodes: BTreeMap<_, _> = signs.filter(is_news).collect();
        if nodes != self.state.suspects {
            self.step(Transition::Suspected { nodes }, now);
        }
        // A node whose port came back may have another process.
        let signs = &self.signs;
        self.generations
            .retain(|node, (read, _)| signs.back_at(*node).is_none_or(|at| at <= *read));
    }

    /// Ends the stable time of nodes that fell under suspicion, and confirms nodes whose stable
    /// time passed under the lookout's eyes.
    pub(super) fn follow_signs(&mut self, now: u64) {
        for (node, held) in self.holding().collect::<Vec<_>>() {
            if let Some(suspicion) = self.signs.suspicion(node, held.proved) {
                self.watched.entry(node).and_modify(|(_, held)| *held = None);
                self.unconfirmed(node, GateFailure::Suspected(suspicion), now);
                continue;
            }
            if self.phase(node) == Some(Phase::Running) || !self.is_looked_after(node, held, now) {
                continue;
            }
            let due = held.ended + self.policy.stable_ms;
            if self.signs.answered_at(node) >= Some(due) && now <= self.reach_of(held) {
                self.confirm_unbroken(node, held, now);
            }
        }
    }

    /// Confirms a node without another round. The round that found the node healthy may allow the
    /// next start, as a round does that releases a node itself.
    fn confirm_unbroken(&mut self, node: NodeId, held: Holding, now: u64) {
        let released_before = self.state.released_at;
        self.healthy(node, now - held.ended, now);
        if let Some(newest) = &mut self.newest {
            let allows = held.shows_all && newest.knows_release(released_before);
            newest.released = allows.then_some(now);
        }
    }

    /// Until when the lookout may stand in for a round. Events get lost, so the lookout bridges no
    /// more time than a round may wait for a start anyway.
    fn reach_of(&self, held: Holding) -> u64 {
        held.newest + self.policy.round_max_age_ms + LATE_MS
    }

    /// How much older than usual a round may be for a start. A round that takes next to no time
    /// would otherwise be too old by the last ping, at the end of the usual stable time.
    pub(super) fn grace(&self, asked: u64, now: u64) -> u64 {
        if self.has_listened(asked, now) { LATE_MS } else { 0 }
    }

    /// Whether most reporters have pushed their events since then, and none had anything to report
    /// that concerns the whole ring.
    fn has_listened(&self, then: u64, now: u64) -> bool {
        let listened = self.reporters.iter().filter(|id| self.signs.has_listened(**id, then, now));
        listened.count() * 2 > self.reporters.len() && self.signs.alarm_since(then).is_none()
    }

    /// Whether the lookout has had the node in sight since a round last found the node healthy.
    pub(super) fn is_in_sight(&self, node: NodeId, held: Holding, now: u64) -> bool {
        self.policy.all_gates().all(Gate::lasts_between_rounds)
            && self.signs.is_unbroken(node, held.proved, now)
    }

    /// The same, where that round is the newest one, and no event since can have been missed.
    fn is_looked_after(&self, node: NodeId, held: Holding, now: u64) -> bool {
        self.newest.is_some_and(|newest| newest.asked == held.proved)
            && self.is_in_sight(node, held, now)
            && self.has_listened(held.proved, now)
            && self.signs.beats(node)
    }

    /// When the next round is needed, where the lookout sees to every node that waits for its
    /// confirmation: shortly before a long stable time ends, or after a stable time that confirmed
    /// nobody.
    pub(super) fn next_beside_lookout(&self, now: u64) -> Option<u64> {
        let needed = |(node, (_, held)): (&NodeId, &(u64, Option<Holding>))| {
            let held = held.filter(|held| self.is_looked_after(*node, *held, now))?;
            let due = held.ended + self.policy.stable_ms;
            let bridged = self.policy.round_max_age_ms;
            let at = if due <= held.newest + bridged { due + LATE_MS } else { due - bridged };
            (!self.waits.contains(node) && at > held.newest).then_some(at)
        };
        self.watched.iter().map(needed).collect::<Option<Vec<u64>>>()?.into_iter().min()
    }

    /// Whether the port of a node that waits for its confirmation has opened since the newest round
    /// began.
    pub(super) fn somebody_is_back(&self) -> bool {
        let is_back = |node: &NodeId| self.signs.back_at(*node) > Some(self.rounds.began);
        self.watched.keys().any(is_back)
    }
}
