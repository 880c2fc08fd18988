//! Which waiting nodes start now, and why the others wait.
use super::{Effect, Job, NodeRun, Phase, Ready};
use crate::{
    Guard, OutCause, Outs, PassesBy, Reason, StopCause, Transition, Verdict, Waves, may_start,
    strategies::{Apart, Occupied},
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    string::String,
    vec::Vec,
};
use quorate_ring::{Dispute, Liveness, NodeId};

/// How much longer than nodetool may take a node's generation is known, before it is read again:
/// until the round that comes after a slow answer.
const BASELINE_AGE_MS: u64 = 10_000;

/// Who starts, and why the others wait.
pub(super) struct Selection {
    pub(super) admitted: Vec<NodeId>,
    pub(super) holds: BTreeMap<NodeId, Reason>,
}

/// What a selection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum For {
    /// To start whom it admits: needs a round that is new enough.
    Starting,
    /// To know who would start, were the cluster just seen as it was seen last.
    Asking,
    /// To say what holds each node by itself as things are, whoever else might start.
    Explaining,
}

impl Job {
    pub(super) fn start(&mut self, now: u64) {
        self.leave_down(now);
        let selection = self.select(now, For::Starting);
        self.holds = selection.holds;
        for node in selection.admitted {
            let attempt = self.state.nodes[&node].attempt + 1;
            // It is of the process before this attempt: another attempt asks again.
            let read = self.generations.remove(&node).and_then(|(_, read)| read.ok());
            let generation = read.flatten();
            // What was seen of one that is tried again was seen before its command.
            self.watched.remove(&node);
            if self.step(Transition::Started { node, attempt, generation }, now) {
                self.effects.push_back(Effect::Start { node, attempt });
            }
        }
        if let Some(limit) = self.state.stop_after
            && self.state.started >= limit
            && self.state.nodes.values().any(|run| run.phase == Phase::Waiting)
        {
            self.stop(StopCause::StopAfter(limit), now);
        }
    }

    /// Lets commands go on that were cut off or that an outage affects, as far as their nodes may
    /// be out now. What else bounds a start was decided at the start.
    pub(super) fn let_go_on(&mut self, now: u64) {
        if self.asking.is_empty() {
            return;
        }
        // Where every node is out because of this job, nobody is left to look at, and nothing that
        // could get worse.
        let out = self.out();
        let matters = self.policy.guards() && self.topology.ids().any(|id| !out.contains(&id));
        let stale = if matters { self.stale(now) } else { None };
        let mut ready = self.make_ready();
        let Ready { guard, outs, .. } = &mut ready;
        self.bring_up_to_date(guard, outs);
        // Those that ask and are up aren't out until they go on: else two would wait for each other
        // for ever.
        self.asking_and_up().for_each(|node| outs.take_back(guard, node));
        // Whoever has the lease by now may be about to take a neighbour down. One that is down
        // already only comes back.
        let lease = self.no_lease(now);
        for node in self.asking.clone() {
            let is_up = !self.state.not_up.contains_key(&node);
            let held = match may_start(&self.topology, guard, outs, node) {
                // Only a new look shows that it was drained meanwhile.
                Verdict::Admit => stale.clone().or_else(|| lease.clone().filter(|_| is_up)),
                Verdict::Hold(reason) => Some(reason),
            };
            match held {
                Some(reason) => drop(self.holds.insert(node, reason)),
                None => {
                    outs.put_out(guard, node, OutCause::Job(Phase::Running));
                    self.asking.remove(&node);
                    self.outages.readmit(node);
                    self.went_on.insert(node, now);
                    self.effects.push_back(Effect::GoOn(node));
                }
            }
        }
        self.ready = Some(ready);
    }

    /// Those whose commands were cut off and ask to go on, and that serve meanwhile.
    fn asking_and_up(&self) -> impl Iterator<Item = NodeId> {
        let up = self.asking.iter().copied().filter(|id| !self.state.not_up.contains_key(id));
        up.filter(|id| !self.state.suspects.contains_key(id))
    }

    /// Skips down targets, where that is wanted: seen just now, and by everybody. Where nobody
    /// looks, the map says who is down, where this run of the job has read it. One on which
    /// something of its command may still run isn't left so, unless its machine doesn't answer.
    fn leave_down(&mut self, now: u64) {
        let observes = self.policy.observes();
        let is_new = self.state.runs <= 1 || self.between.has_map;
        let wanted = self.policy.ignore_down_nodes && (observes || is_new);
        if !wanted || self.stops(0).is_some() || observes && self.stale(now).is_some() {
            return;
        }
        let nodes = &self.state.nodes;
        let is_dead = |id: &NodeId| matches!(self.generations.get(id), Some((_, Err(_))));
        let is_left = |id: &NodeId| self.is_waiting(*id) && (!nodes[id].stays_out || is_dead(id));
        let is_down = |id: &NodeId| match observes {
            true => self.state.down.contains(id),
            // A person's retry is newer than the map.
            false if self.state.retried.contains(id) => false,
            false => self.topology.node(*id).status.liveness == Liveness::Down,
        };
        let down = nodes.keys().copied().filter(|id| is_down(id) && is_left(id));
        let down: Vec<_> = down.collect();
        for node in down {
            self.step(Transition::LeftDown { node }, now);
        }
    }

    /// Makes what follows from the map and the policy, where it isn't there.
    pub(super) fn make_ready(&mut self) -> Ready {
        self.ready.take().unwrap_or_else(|| {
            let guard = Guard::new(&self.topology, &self.policy);
            let targets = self.state.nodes.keys().copied().collect();
            let order = Waves::plan(&self.topology, &guard, &self.policy, &targets).order;
            Ready { outs: guard.nobody_out(), guard, apart: Apart::default(), order }
        })
    }

    /// Who starts now and why the others wait.
    pub(super) fn select(&mut self, now: u64, purpose: For) -> Selection {
        if self.state.nodes.is_empty() {
            return Selection { admitted: Vec::new(), holds: BTreeMap::new() };
        }
        let mut ready = self.make_ready();
        let selection = self.select_with(&mut ready, now, purpose);
        self.ready = Some(ready);
        selection
    }

    fn select_with(&self, ready: &mut Ready, now: u64, purpose: For) -> Selection {
        let fresh = purpose == For::Starting;
        let Ready { guard, outs, apart, order } = ready;
        self.bring_up_to_date(guard, outs);
        let order = self.preferred(order);
        let waiting: Vec<_> = order.into_iter().filter(|id| self.is_waiting(*id)).collect();
        let observes = self.policy.observes();
        // The first down target, and the one that runs now, if any: each goes alone.
        let down = observes.then(|| self.down_first(&waiting, now)).flatten();
        let mut occupied = Occupied::new(
            &self.topology,
            &self.policy,
            guard,
            &self.state.nodes,
            self.state.proposed.as_ref(),
            apart,
            now,
        );
        let mut selection = Selection { admitted: Vec::new(), holds: BTreeMap::new() };
        let stale = if observes && fresh { self.stale(now) } else { None };
        // What the journal has of the cluster is as old as the run before.
        let unseen = stale.clone().filter(|_| self.state.down_first.is_none());
        // A round changes nothing for a job that hasn't the lease: while another has it, none is
        // made. While it is being asked for, the round is under way.
        let lease = if fresh { self.no_lease(now) } else { None };
        let unsure = lease.clone().filter(|reason| reason.passes_by() == PassesBy::Time(None));
        let lease = lease.filter(|_| unsure.is_none());
        let mut started = self.state.started as usize;
        for node in waiting {
            // A node that was cut off and asks to go on waits for one that may still be taken down
            // by what its command began. That one goes first: they would wait for each other.
            let goes_first = self.state.nodes[&node].stays_out && !self.asking.is_empty();
            let asking = || self.asking_and_up().filter(|_| goes_first);
            asking().for_each(|id| outs.take_back(guard, id));
            let guarded = || match may_start(&self.topology, guard, outs, node) {
                Verdict::Admit => None,
                Verdict::Hold(reason) => Some(reason),
            };
            let unblocks = selection.admitted.is_empty() && self.goes_before_held_runs(node);
            let held = match self.holds_back(node, started, down, &occupied) {
                _ if goes_first || unblocks => self.stops(started),
                // The guard knows more: the range, its level, and everybody who is out.
                Some(shares @ Reason::NeighbourRuns { .. }) => Some(guarded().unwrap_or(shares)),
                other => other,
            };
            // A round wouldn't change what the job's own nodes hold: the guard comes first.
            let held = held
                .or_else(|| self.still_fenced(node, now))
                .or_else(|| lease.clone())
                .or_else(|| unseen.clone())
                .or_else(guarded)
                .or_else(|| stale.clone())
                .or_else(|| if fresh { self.baseline_holds(node, now) } else { None })
                .or_else(|| match purpose {
                    For::Starting => self.busy(guard, node),
                    For::Explaining => self.told_busy(guard, node),
                    For::Asking => None,
                })
                .or_else(|| unsure.clone());
            asking().for_each(|id| outs.put_out(guard, id, OutCause::Job(Phase::Running)));
            match held {
                Some(reason) => {
                    selection.holds.insert(node, reason);
                }
                None => {
                    selection.admitted.push(node);
                    // One that can't be read won't start: whoever comes after it is read as well.
                    let unreadable = matches!(self.generations.get(&node), Some((_, Err(_))));
                    let is_busy = || matches!(self.busy(guard, node), Some(Reason::Busy { .. }));
                    if fresh || purpose == For::Asking && !unreadable && !is_busy() {
                        started += usize::from(!self.state.starts_are_free);
                        occupied.occupy(node);
                        if observes {
                            outs.put_out(guard, node, OutCause::Job(Phase::Running));
                        }
                    }
                }
            }
        }
        selection
    }

    pub(super) fn bring_up_to_date(&self, guard: &Guard, outs: &mut Outs) {
        let mut out = self.out_by_job();
        // Who began as another node holds ranges in the other's name, without their data.
        let others = out
            .iter()
            .filter_map(|(id, cause)| Some((self.topology.in_place_of(*id)?, cause.clone())));
        out.extend(others.collect::<Vec<_>>());
        for (node, suspicion) in &self.state.suspects {
            out.entry(*node).or_insert(OutCause::Suspected(*suspicion));
        }
        outs.update(guard, &self.state.not_up, &self.state.down, out);
    }

    /// The order in which targets are tried: the component's, where there is one.
    pub(super) fn preferred(&self, order: &[NodeId]) -> Vec<NodeId> {
        match &self.state.proposed {
            None => order.to_vec(),
            Some(proposed) => {
                let named: Vec<NodeId> =
                    proposed.groups.iter().flat_map(|group| group.nodes.iter().copied()).collect();
                let known: BTreeSet<NodeId> = named.iter().copied().collect();
                let rest = order.iter().copied().filter(|id| !known.contains(id));
                named.iter().copied().chain(rest).collect()
            }
        }
    }

    /// Why each waiting node would wait now, were the cluster just seen as it was seen last: for
    /// one who reads the records of a job that runs elsewhere, or has ended.
    pub fn explain(&mut self, now: u64) -> BTreeMap<NodeId, Reason> {
        self.look_at_windows(now);
        let mut holds = self.select(now, For::Explaining).holds;
        if let Some(reason) =
            self.suspended().filter(|_| self.stage().is_some_and(|it| it.planned.claims))
        {
            holds.extend(self.in_phase(Phase::Running).map(|node| (node, reason.clone())));
        }
        holds
    }

    /// Per target the least number of further nodes that may go out in any of its replica sets;
    /// absent for nodes that are in no guarded set.
    pub fn slack(&mut self) -> BTreeMap<NodeId, u32> {
        let mut ready = self.make_ready();
        self.bring_up_to_date(&ready.guard, &mut ready.outs);
        let slack = |id: &NodeId| Some((*id, ready.guard.slack(&ready.outs, *id)?));
        let slack = self.state.nodes.keys().filter_map(slack).collect();
        self.ready = Some(ready);
        slack
    }

    pub(super) fn is_waiting(&self, node: NodeId) -> bool {
        self.state.nodes.get(&node).is_some_and(|run| run.phase == Phase::Waiting)
    }

    /// A target that was down when this run of the job began: one that has been started and isn't
    /// confirmed, or else the first that waits. One that goes down later holds its neighbours and
    /// nobody else.
    fn down_first(&self, waiting: &[NodeId], now: u64) -> Option<NodeId> {
        let listed = self.state.down_first.as_ref()?;
        self.active().find(|id| listed.contains(id)).or_else(|| {
            // One that can't even be asked won't be started, nor one where another job is at work:
            // they hold nobody.
            let unreadable = |id: &NodeId| matches!(self.generations.get(id), Some((_, Err(_))));
            let is_down = |id: &NodeId| listed.contains(id) && self.state.down.contains(id);
            let is_fenced = |id: &NodeId| self.still_fenced(*id, now).is_some();
            let waits = |id: &NodeId| is_down(id) && !unreadable(id) && !is_fenced(id);
            waiting.iter().copied().find(waits)
        })
    }

    pub(super) fn active(&self) -> impl Iterator<Item = NodeId> {
        let active = |run: &NodeRun| matches!(run.phase, Phase::Running | Phase::Confirming);
        self.state.nodes.iter().filter(move |(_, run)| active(run)).map(|(id, _)| *id)
    }

    /// What holds the node back before the cluster is looked at: the operator's limits and the
    /// strategy.
    fn holds_back(
        &self,
        node: NodeId,
        started: usize,
        down: Option<NodeId>,
        occupied: &Occupied<'_>,
    ) -> Option<Reason> {
        self.stops(started).or_else(|| match down {
            Some(down) if down != node => Some(Reason::DownFirst(down)),
            Some(_) => self.active().next().map(Reason::OneAtATime),
            None => occupied.holds(node),
        })
    }

    /// Why nobody is started now, whoever it is.
    fn stops(&self, started: usize) -> Option<Reason> {
        let limit = self.state.stop_after.filter(|limit| started >= *limit as usize);
        let cause = self.state.stopping.clone().or_else(|| limit.map(StopCause::StopAfter));
        cause.map(Reason::Stopping).or_else(|| self.suspended())
    }

    /// Why nothing begins for a while: a person's pause, or the windows.
    pub(super) fn suspended(&self) -> Option<Reason> {
        let paused = self.state.paused.as_ref().map(|it| Reason::Paused(it.by.clone()));
        paused.or_else(|| self.calendar.closed.clone())
    }

    /// Whether the node's generation is known, and will be young enough then.
    pub(super) fn knows_generation(&self, node: NodeId, then: u64) -> bool {
        let oldest = self.policy.nodetool_timeout_ms + BASELINE_AGE_MS;
        let known = self.generations.get(&node);
        known.is_some_and(|(at, read)| read.is_ok() && then.saturating_sub(*at) <= oldest)
    }

    /// Where a new process is asked for, the old one must be known first.
    fn baseline_holds(&self, node: NodeId, now: u64) -> Option<Reason> {
        if !self.policy.needs_generation() {
            return None;
        }
        match self.generations.get(&node) {
            Some((_, Err(why))) => Some(Reason::NoBaseline(why.clone())),
            _ if self.knows_generation(node, now) => None,
            _ => Some(Reason::NoFreshRound),
        }
    }

    /// Whether what waits is held by nodes that are out and waited for no more, and by nothing
    /// else.
    pub(super) fn is_stuck(&self) -> bool {
        let mut out = self.state.nodes.values().filter(|run| run.out).peekable();
        let given_up = out.peek().is_some() && out.all(|run| run.stays_out);
        given_up && self.holds.values().all(|reason| reason.passes_by() == PassesBy::ThisJob)
    }

    /// A start needs a round that was asked for after the last node was released, or that released
    /// it, and that is new.
    fn stale(&self, now: u64) -> Option<Reason> {
        if let Some(why) = &self.round_error {
            return Some(Reason::RoundFailed(why.clone()));
        }
        if let Some(reason) = &self.outdated {
            return Some(reason.clone());
        }
        if let Some(what) = self.newest.and_then(|newest| self.signs.alarm_since(newest.asked)) {
            return Some(Reason::Alarm(what.into()));
        }
        let fresh = self.newest.is_some_and(|newest| {
            let now = now - self.grace(newest.asked, now);
            newest.knows_release(self.state.released_at)
                && newest.asked >= self.state.taken_up_at
                && newest.asked >= self.calendar.opened_at
                && self.outages.trusts_round(newest.asked)
                && now.saturating_sub(newest.asked) <= self.pace.oldest(&self.policy)
        });
        (!fresh).then_some(Reason::NoFreshRound)
    }

    /// Records what holds the first waiting node of each data center, where it changed.
    pub(super) fn record_holds(&mut self, now: u64) {
        let mut centers = BTreeSet::new();
        let mut changed = Vec::new();
        let order = self.ready.as_ref().map(|ready| self.preferred(&ready.order));
        for node in order.unwrap_or_default().iter() {
            let Some(reason) = self.holds.get(node) else {
                continue;
            };
            if !centers.insert(&self.topology.node(*node).data_center) {
                continue;
            }
            // What passes in a moment isn't worth a line, and why the job stops is told by itself.
            let passing = matches!(reason.passes_by(), PassesBy::Time(None) | PassesBy::Person);
            let told = self.state.nodes[node].held.as_ref();
            if !passing && !told.is_some_and(|told| is_told(told, reason)) {
                changed.push((*node, reason.clone()));
            }
        }
        for (node, reason) in changed {
            self.step(Transition::Held { node, reason }, now);
        }
    }
}

/// Whether who has been told the one reason needn't be told the other. Who says what of a member
/// that views show differently changes from round to round, as other nodes are asked.
fn is_told(told: &Reason, reason: &Reason) -> bool {
    let hows = |dispute: &Dispute| -> BTreeSet<String> {
        dispute.says.iter().map(|saying| saying.how.clone()).collect()
    };
    if let Reason::ViewsDiffer { dispute: a, .. } = told
        && let Reason::ViewsDiffer { dispute: b, .. } = reason
    {
        return a.member == b.member && hows(a) == hows(b);
    }
    if let (Reason::Fenced { by: a, .. }, Reason::Fenced { by: b, .. }) = (told, reason) {
        return a == b;
    }
    if let Reason::MaxOut { data_center: a, cap: was, .. } = told
        && let Reason::MaxOut { data_center: b, cap: is, .. } = reason
    {
        return (a, was) == (b, is);
    }
    if let (Reason::Busy { node: was, excess: a }, Reason::Busy { node: is, excess: b }) =
        (told, reason)
    {
        return (was, a.gauge, a.value.is_ok()) == (is, b.gauge, b.value.is_ok());
    }
    told == reason || matches!((told, reason), (Reason::Alarm(_), Reason::Alarm(_)))
}
