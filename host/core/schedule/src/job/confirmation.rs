//! What a round, an end or the time says of nodes that have been started.
use super::{Effect, Holding, Job, NodeRun, Phase, age::Newest};
use crate::{GateFailure, Outcome, Round, Transition, gates::sees_the_others, judge};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use quorate_ring::NodeId;

/// Rounds of one stable time may lie so much further apart than their pauses make them.
const GAP_MS: u64 = 5_000;

impl Job {
    pub(super) fn observed(&mut self, round: Round, now: u64) {
        // The round is of the stage before.
        if !self.policy.observes() {
            return;
        }
        let out = self.out();
        // The pause before this round was planned with the length of the one before it.
        let planned = self.rounds.took;
        self.take_in(&round, now);
        // Before this round releases anybody: the release asks for a new round, which may release
        // the next one. Where many come back one after the other, those that nothing holds any more
        // would wait for all of them.
        if self.state.end.is_none() {
            self.start_allowed(now);
        }
        self.confirm(&round, &out, planned, now);
    }

    /// Takes in what a round shows of the cluster.
    fn take_in(&mut self, round: &Round, now: u64) {
        self.rounds.made += 1;
        self.rounds.ended = now;
        self.rounds.took = round.ended.saturating_sub(round.asked);
        self.round_error = None;
        self.rounds.viewless = self.rounds.views && round.views.is_empty();
        // Without a view there is only the silence of those that were asked for their own.
        if !round.views.is_empty() {
            let was_down = self.state.down.clone();
            self.newest = Some(Newest { asked: round.asked, released: None });
            let trouble = |id: NodeId| Some((id, round.worst_shown(id)?.1));
            let not_up: BTreeMap<_, _> = self.topology.ids().filter_map(trouble).collect();
            let down = not_up.keys().copied().filter(|id| round.all_show_down(*id)).collect();
            let first = self.state.down_first.is_none();
            if first || (&not_up, &down) != (&self.state.not_up, &self.state.down) {
                self.step(Transition::Looked { not_up, down }, now);
            }
            self.compare(round, now);
            self.take_measurements(round);
            // That no process ran counts for as long as nobody shows one: who came up by itself is
            // asked anew. So is who went down or came back since: its process may be another one.
            self.generations.retain(|node, (_, read)| match read {
                Ok(None) => round.shown_up(*node).is_none(),
                Ok(Some(_)) => round.all_show_down(*node) == was_down.contains(node),
                Err(_) => true,
            });
            for (node, read) in &round.generations {
                // One that can't be read now doesn't undo what was read a moment ago; that a round
                // in a hurry didn't wait for it says less than what it said in one that did.
                let known = match self.generations.get(node) {
                    Some((_, Err(_))) => self.rounds.patience.is_short(),
                    _ => self.knows_generation(*node, round.ended),
                };
                if read.is_ok() || !known {
                    self.generations.insert(*node, (round.asked, read.clone()));
                }
            }
        }
    }

    /// Judges the nodes that wait for their confirmation. `planned`: how long a round takes, as was
    /// thought before this one.
    fn confirm(&mut self, round: &Round, out: &BTreeSet<NodeId>, planned: u64, now: u64) {
        let watched: Vec<_> = self.watched.iter().map(|(id, w)| (*id, *w)).collect();
        let (mut released, mut healthy) = (Vec::new(), false);
        // Nobody looked for longer than that where this process was stopped: what was between isn't
        // known.
        let gap = 2 * self.policy.round_pause_ms + planned + GAP_MS;
        let (asked, ended) = (round.asked, round.ended);
        // The lookout may have released a node while this round was under way.
        let knows_releases = asked >= self.state.released_at;
        for (node, (eligible, since)) in watched {
            if round.began < eligible {
                continue;
            }
            let run = &self.state.nodes[&node];
            let gates = self.policy.all_gates();
            let gates = gates.filter(|gate| !gate.waived_by(run.outcome.as_ref()));
            let gates: Vec<_> = gates.collect();
            let before = &self.schema_before;
            let judged = match self.came_back_as(node) {
                Some(other) => Err(other),
                None => judge(round, node, out, gates, run.generation, before),
            };
            // A sign that came while the round was under way counts, too.
            let suspicion = self.signs.suspicion(node, asked).map(GateFailure::Suspected);
            let judged = judged.and(suspicion.map_or(Ok(()), Err));
            let since = since.filter(|held| self.signs.suspicion(node, held.proved).is_none());
            let held = since.filter(|held| {
                asked.saturating_sub(held.newest) <= gap || self.is_in_sight(node, *held, now)
            });
            // Who is up, and was merely too slow for this round, has lost nothing by it.
            let late = round.selves.iter().any(|own| own.node == node && own.late);
            let proves_nothing = late && round.worst_shown(node).is_none();
            if let Some(held) = held.filter(|_| proves_nothing) {
                self.watched.insert(node, (eligible, Some(Holding { newest: ended, ..held })));
                continue;
            }
            match judged {
                Err(gate) => {
                    self.watched.insert(node, (eligible, None));
                    // A late answer doesn't replace what the node said in an earlier round. Of a
                    // node that waits to run again it isn't even written down: that it was late
                    // doesn't show that it isn't back.
                    let says_less = match &run.gate {
                        _ if run.phase == Phase::Waiting => true,
                        None | Some(GateFailure::NotUp { .. } | GateFailure::NoRound(_)) => false,
                        Some(_) => true,
                    };
                    if !(proves_nothing && says_less) {
                        self.unconfirmed(node, gate, now);
                    }
                }
                Ok(()) => {
                    healthy = true;
                    let generation = round.own(node).map(|own| own.generation).ok();
                    // Rounds that it was too slow for may have missed its end, and another process.
                    let held = held.filter(|held| held.generation == generation);
                    if held.is_none() {
                        self.step(Transition::Healthy { node }, now);
                        // Its return makes work for its neighbours.
                        self.last_measured.clear();
                    }
                    let since = Holding {
                        generation,
                        asked: held.map_or(asked, |first| first.asked),
                        ended: held.map_or(ended, |first| first.ended),
                        newest: ended,
                        proved: asked,
                        shows_all: shows_all(round, node),
                    };
                    self.watched.insert(node, (eligible, Some(since)));
                    if self.healthy(node, since.until(asked, ended), now) {
                        released.push(node);
                    }
                }
            }
        }
        let barren = !healthy && round.selves.iter().any(|own| own.answer.is_err());
        self.rounds.barren = if barren { self.rounds.barren + 1 } else { 0 };
        if !released.is_empty()
            && knows_releases
            && released.iter().all(|node| shows_all(round, *node))
            && let Some(newest) = self.newest.as_mut().filter(|newest| newest.asked == round.asked)
        {
            newest.released = Some(now);
        }
    }

    /// Whether its Cassandra began as another node, which has nothing of its data.
    fn came_back_as(&self, node: NodeId) -> Option<GateFailure> {
        let other = self.topology.in_place_of(node)?;
        let host_id = |id: NodeId| self.topology.node(id).host_id.clone();
        Some(GateFailure::OtherNode { was: host_id(node)?, is: host_id(other)? })
    }

    /// All gates of a node hold, for so long. Whether that releases it.
    pub(super) fn healthy(&mut self, node: NodeId, stable_ms: u64, now: u64) -> bool {
        if self.waits.remove(&node) {
            self.effects.push_back(Effect::Healthy(node));
        }
        let ended = self.state.nodes[&node].phase != Phase::Running;
        if ended && stable_ms >= self.policy.stable_ms {
            self.watched.remove(&node);
            self.step(Transition::Confirmed { node }, now);
            self.propose_if_dynamic();
            return true;
        }
        false
    }

    /// A round that proves nothing: no node is known to have been healthy meanwhile.
    pub(super) fn round_failed(&mut self, why: String, now: u64) {
        self.rounds.made += 1;
        self.rounds.ended = now;
        self.rounds.ever_failed = true;
        for (_, since) in self.watched.values_mut() {
            *since = None;
        }
        let watched: Vec<_> = self.watched.keys().copied().collect();
        for node in watched {
            self.unconfirmed(node, GateFailure::NoRound(why.clone()), now);
        }
        self.round_error = Some(why);
    }

    pub(super) fn unconfirmed(&mut self, node: NodeId, gate: GateFailure, now: u64) {
        if self.state.nodes[&node].gate.as_ref() != Some(&gate) {
            self.step(Transition::Unconfirmed { node, gate }, now);
        }
    }

    pub(super) fn ended(&mut self, node: NodeId, outcome: Outcome, now: u64) {
        self.waits.remove(&node);
        self.asking.remove(&node);
        if self.state.nodes.get(&node).is_none_or(|run| run.phase != Phase::Running) {
            return; // Its time was over before; the end comes too late to count.
        }
        self.step(Transition::Ended { node, outcome }, now);
        self.try_elsewhere(node, now);
        self.propose_if_dynamic();
        let given_up = self.state.nodes.get(&node).is_some_and(|run| run.stays_out);
        if given_up {
            self.watched.remove(&node);
        } else if self.policy.observes() {
            self.watched.entry(node).or_insert((now, None));
        }
    }

    /// A start that came to nothing. What was seen before it is taken for too old, so that a new
    /// round decides.
    pub(super) fn put_back(&mut self, node: NodeId, now: u64) {
        if self.phase(node) != Some(Phase::Running) {
            return; // Its time was over before.
        }
        self.waits.remove(&node);
        self.asking.remove(&node);
        self.watched.remove(&node);
        self.step(Transition::PutBack { node }, now);
        self.newest = None;
        self.propose_if_dynamic();
        if self.state.nodes.get(&node).is_some_and(|run| run.out && !run.lacks_data) {
            self.watched.insert(node, (now, None));
        }
    }

    /// When the node's time is over. That of a command that was interrupted doesn't pass while it
    /// is held.
    pub(super) fn deadline(&self, node: NodeId, run: &NodeRun) -> Option<u64> {
        let awaited = match run.phase {
            Phase::Running | Phase::Confirming => true,
            // Who waits to run again is waited for no longer than who doesn't.
            Phase::Failed | Phase::Waiting => run.out,
            // A stage without an impact may have run on it since it went out.
            Phase::Done | Phase::Skipped => run.out && self.state.has_stages,
        };
        if !awaited || run.stays_out || self.state.end.is_some() || self.asking.contains(&node) {
            return None;
        }
        // A runner that was away didn't watch: the node's time counts from its return.
        let since = run.started_at.unwrap_or(0).max(self.state.taken_up_at);
        let since = since.max(self.state.stages.last().map_or(0, |stage| stage.began_at));
        let since = since.max(self.went_on.get(&node).copied().unwrap_or(0));
        Some(since.saturating_add(self.policy.timeout_ms?))
    }

    pub(super) fn time_out(&mut self, now: u64) {
        let Some(limit_ms) = self.policy.timeout_ms else {
            return;
        };
        let over: Vec<_> = self
            .state
            .nodes
            .iter()
            .filter(|(id, run)| self.deadline(**id, run).is_some_and(|deadline| deadline <= now))
            .map(|(id, run)| (*id, run.phase, run.gate.clone()))
            .collect();
        for (node, phase, gate) in over {
            self.watched.remove(&node);
            self.waits.remove(&node);
            self.asking.remove(&node);
            if !matches!(phase, Phase::Running | Phase::Confirming) {
                self.step(Transition::GivenUp { node }, now);
                continue;
            }
            self.step(Transition::TimedOut { node, limit_ms, gate }, now);
            self.propose_if_dynamic();
            if phase == Phase::Running {
                self.effects.push_back(Effect::Cancel(node));
            }
        }
    }
}

/// Whether a node that this round releases shows as up whom its observers do, the job's own nodes
/// as well: those that are released with it were none of the observers, and their gates asked
/// nobody to see them.
fn shows_all(round: &Round, node: NodeId) -> bool {
    let nobody_out = BTreeSet::new();
    round.own(node).is_ok_and(|own| sees_the_others(round, node, own, &nobody_out).is_ok())
}
