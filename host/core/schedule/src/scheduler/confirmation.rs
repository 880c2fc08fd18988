//! Confirmation of started nodes: judges their gates by rounds and by the liveness monitor.
use super::{
    change_rules::check_change, liveness_signals::PING_GRACE_MS, observations::Observations,
    readmissions::Readmissions,
};
use crate::{
    Gate, GateFailure, Job, NodePhase, NodeRun, Round, Suspicion, check_gates,
    gates::check_sees_peers,
};
use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use quorate_ring::NodeId;

/// How much further apart than their pauses the rounds of one stable time may be.
const ROUND_GAP_MARGIN_MS: u64 = 5_000;

/// The longest time for which the journal may lack the newest details of a failing gate.
const MAX_REPORT_PAUSE_MS: u64 = 60_000;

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

/// A round, with the facts that are the same for all nodes that it judges.
pub(super) struct RoundEvidence<'a> {
    round: &'a Round,
    /// The nodes that the job had out when the round arrived.
    out: BTreeSet<NodeId>,
    ring_size: usize,
    /// A longer gap between rounds means that this process was suspended, and the time in between
    /// is unknown.
    max_gap_ms: u64,
}

impl<'a> RoundEvidence<'a> {
    /// Takes `planned_ms`, the round duration that was expected before this round.
    pub(super) fn new(job: &Job, round: &'a Round, planned_ms: u64) -> Self {
        Self {
            round,
            out: job.out_nodes(),
            ring_size: job.topology().ids().count(),
            max_gap_ms: 2 * job.policy().round_pause_ms + planned_ms + ROUND_GAP_MARGIN_MS,
        }
    }
}

/// A round's news about a watched node.
pub(super) enum RoundVerdict {
    /// This gate can never hold.
    Failed(GateFailure),
    /// This gate does not hold yet.
    Unconfirmed(GateFailure),
    /// All gates have held for `stable_ms`. `is_new` if this round is the first to show that.
    Healthy { is_new: bool, stable_ms: u64 },
}

/// The liveness monitor's news about a node in its stable time.
pub(super) enum MonitorVerdict {
    /// The stable time has to begin again.
    Suspected(Suspicion),
    /// The node was monitored for its whole stable time.
    Stable { stable_ms: u64, sees_all_peers: bool },
}

/// The nodes whose health the job or their command waits for.
#[derive(Clone, Debug, Default)]
pub(super) struct Watchlist {
    /// Since when a node may be judged healthy, and since when its gates hold.
    watched: BTreeMap<NodeId, (u64, Option<HealthyStreak>)>,
    /// Nodes whose command waits for health.
    health_waiters: BTreeSet<NodeId>,
    /// When the failing gate of each node was last journalled.
    reported_at: BTreeMap<NodeId, u64>,
}

impl Watchlist {
    /// Watches the node from `now` on, unless it is watched already.
    pub(super) fn watch(&mut self, node: NodeId, now: u64) {
        self.watched.entry(node).or_insert((now, None));
    }

    /// Watches the nodes that an earlier run or stage left out. A running command reports by itself
    /// when it waits.
    pub(super) fn watch_out_nodes(&mut self, job: &Job, now: u64) {
        let waits = |run: &NodeRun| run.out && run.phase != NodePhase::Running && !run.stays_out;
        let ids = job.nodes().iter().filter(|(_, run)| waits(run));
        self.watched = ids.map(|(id, _)| (*id, (now, None))).collect();
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        self.watched.remove(&node);
    }

    pub(super) fn begin_health_wait(&mut self, node: NodeId, now: u64) {
        self.health_waiters.insert(node);
        self.watch(node, now);
    }

    /// Returns `true` if the node's command was waiting.
    pub(super) fn end_health_wait(&mut self, node: NodeId) -> bool {
        self.health_waiters.remove(&node)
    }

    pub(super) fn reset_streaks(&mut self) {
        self.watched.values_mut().for_each(|(_, streak)| *streak = None);
    }

    /// Returns the gossip generation with which the node's gates hold.
    pub(super) fn generation(&self, node: NodeId) -> Option<u64> {
        self.watched.get(&node)?.1?.generation
    }

    pub(super) fn newest_watched_at(&self) -> Option<u64> {
        self.watched.values().map(|(since, _)| *since).max()
    }

    pub(super) fn note_report(&mut self, node: NodeId, now: u64) {
        self.reported_at.insert(node, now);
    }

    /// Returns `true` if new details of a gate that still fails, such as a gauge's value, are worth
    /// a record. They can change with every round.
    pub(super) fn is_report_due(&self, job: &Job, node: NodeId, now: u64) -> bool {
        let waited_ms = self.watched.get(&node).map_or(0, |(since, _)| now.saturating_sub(*since));
        let pause_ms = (waited_ms / 10).min(MAX_REPORT_PAUSE_MS).max(job.policy().round_pause_ms);
        self.reported_at.get(&node).is_none_or(|at| now >= at + pause_ms)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.watched.is_empty()
    }

    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.watched.contains_key(&node)
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = &NodeId> {
        self.watched.keys()
    }

    pub(super) fn health_waiters(&self) -> &BTreeSet<NodeId> {
        &self.health_waiters
    }

    /// Returns the nodes that each round queries about themselves, to confirm them.
    pub(super) fn subjects(&self, job: &Job) -> impl Iterator<Item = NodeId> {
        self.watched.keys().copied().filter(|id| !job.awaits_departure(*id))
    }

    /// Returns the nodes that are in their stable time, each with the end of that time.
    pub(super) fn stable_times(&self, job: &Job) -> impl Iterator<Item = (NodeId, u64)> {
        self.watched.iter().filter_map(|(node, (_, streak))| {
            Some((*node, (*streak)?.first_ended_at + job.policy().stable_ms))
        })
    }

    /// Checks the node's gates, and updates its streak. Returns `None` if the round has no news.
    pub(super) fn judge_by_round(
        &mut self,
        job: &Job,
        observed: &Observations,
        evidence: &RoundEvidence<'_>,
        node: NodeId,
        now: u64,
    ) -> Option<RoundVerdict> {
        let RoundEvidence { round, ref out, ring_size, max_gap_ms } = *evidence;
        let (queried_at, ended) = (round.queried_at, round.ended_at);
        let (eligible, since) = *self.watched.get(&node)?;
        if round.started_at < eligible {
            return None;
        }
        let run = &job.nodes()[&node];
        let gates = job.policy().all_gates();
        let gates = gates.filter(|gate| !gate.is_waived_by(run.outcome.as_ref()));
        let gates: Vec<_> = gates.collect();
        let before = job.schema_before();
        let checked = match host_id_change(job, node) {
            Some(other) => Err(other),
            None => check_gates(round, node, ring_size, out, gates, run.generation, before),
        };
        // A liveness signal that arrived during the round counts too.
        let suspicion =
            observed.monitor.own_suspicion(job, node, queried_at).map(GateFailure::Suspected);
        let checked = checked.and(suspicion.map_or(Ok(()), Err));
        let checked = check_change(job, round, node, checked);
        let since = since
            .filter(|streak| observed.monitor.own_suspicion(job, node, streak.proved_at).is_none());
        let streak = since.filter(|streak| {
            queried_at.saturating_sub(streak.newest_ended_at) <= max_gap_ms
                || observed.monitor.is_monitored(job, node, streak.proved_at, now)
        });
        // A node that is up and was only too slow for this round keeps its streak.
        let late = round.subjects.iter().any(|own| own.node == node && own.late);
        let proves_nothing = late && round.worst_observed_status(node).is_none();
        if let Some(streak) = streak.filter(|_| proves_nothing) {
            self.watched
                .insert(node, (eligible, Some(HealthyStreak { newest_ended_at: ended, ..streak })));
            return None;
        }
        match checked {
            Err(gate @ GateFailure::OtherTokens { .. }) => Some(RoundVerdict::Failed(gate)),
            Err(gate) => {
                self.watched.insert(node, (eligible, None));
                // A late answer does not replace the node's answer from an earlier round. For a
                // node that waits to run again it is not even journalled: being late does not
                // show that the node is not back.
                let says_less = match &run.gate {
                    _ if run.phase == NodePhase::Waiting => true,
                    None
                    | Some(
                        GateFailure::NotUp { .. }
                        | GateFailure::NoRound(_)
                        | GateFailure::ObserversDown(_),
                    ) => false,
                    Some(_) => true,
                };
                (!(proves_nothing && says_less)).then_some(RoundVerdict::Unconfirmed(gate))
            }
            Ok(()) => {
                let generation = round.subject_state(node).map(|own| own.generation).ok();
                // Rounds for which the node was too slow may have missed a restart.
                let streak = streak.filter(|streak| streak.generation == generation);
                let since = HealthyStreak {
                    generation,
                    first_queried_at: streak.map_or(queried_at, |first| first.first_queried_at),
                    first_ended_at: streak.map_or(ended, |first| first.first_ended_at),
                    newest_ended_at: ended,
                    proved_at: queried_at,
                    sees_all_peers: sees_all_peers(round, node),
                };
                self.watched.insert(node, (eligible, Some(since)));
                let stable_ms = since.stable_ms_at(queried_at, ended);
                Some(RoundVerdict::Healthy { is_new: streak.is_none(), stable_ms })
            }
        }
    }

    /// Checks the monitor's signals, and ends the streak of a suspected node. Returns `None` if
    /// they have no news.
    pub(super) fn judge_by_monitor(
        &mut self,
        job: &Job,
        observed: &Observations,
        node: NodeId,
        now: u64,
    ) -> Option<MonitorVerdict> {
        let (_, streak) = self.watched.get_mut(&node)?;
        let (held, liveness) = ((*streak)?, observed.monitor.liveness());
        if let Some(suspicion) = observed.monitor.own_suspicion(job, node, held.proved_at) {
            *streak = None;
            return Some(MonitorVerdict::Suspected(suspicion));
        }
        let is_stable = job.phase(node) != Some(NodePhase::Running)
            && is_fully_monitored(job, observed, node, held, now)
            && liveness.answered_at(node) >= Some(held.first_ended_at + job.policy().stable_ms)
            && now <= monitor_deadline(job, held);
        is_stable.then(|| MonitorVerdict::Stable {
            stable_ms: now - held.first_ended_at,
            sees_all_peers: held.sees_all_peers,
        })
    }

    /// Returns when the next round is needed, if the monitor covers every node that waits for
    /// confirmation. That is shortly before a long stable time ends, or after a stable time that
    /// confirmed no node.
    pub(super) fn next_round_with_monitor(
        &self,
        job: &Job,
        observed: &Observations,
        now: u64,
    ) -> Option<u64> {
        let needed = |(node, (_, held)): (&NodeId, &(u64, Option<HealthyStreak>))| {
            let held = held.filter(|held| is_fully_monitored(job, observed, *node, *held, now))?;
            let due = held.first_ended_at + job.policy().stable_ms;
            let bridged = job.policy().max_round_age_ms;
            let at = if due <= held.newest_ended_at + bridged {
                due + PING_GRACE_MS
            } else {
                due - bridged
            };
            (!self.health_waiters.contains(node) && at > held.newest_ended_at).then_some(at)
        };
        self.watched.iter().map(needed).collect::<Option<Vec<u64>>>()?.into_iter().min()
    }

    /// Returns when a round of this duration must begin to end soon after the first stable time.
    /// Returns `None` if some node lacks more than the rest of its stable time.
    pub(super) fn next_confirming_round_at(&self, job: &Job, duration_ms: u64) -> Option<u64> {
        let stable = job.policy().stable_ms;
        let takes = duration_ms * 3 / 4;
        let begin = |since: HealthyStreak| {
            (since.first_ended_at + stable)
                .saturating_sub(takes)
                .max(since.first_queried_at + stable)
        };
        let last = |(node, (_, since)): (&NodeId, &(u64, Option<HealthyStreak>))| {
            // Time alone does not confirm a node whose command still runs.
            if job.phase(*node) == Some(NodePhase::Running) { None } else { since.map(begin) }
        };
        let last: Option<Vec<u64>> = self.watched.iter().map(last).collect();
        last?.into_iter().min()
    }

    /// Returns the nodes that a round from `now` to `then` may release. With a liveness monitor,
    /// any round may be a subject's last.
    pub(super) fn due_nodes(
        &self,
        job: &Job,
        observed: &Observations,
        now: u64,
        then: u64,
    ) -> Vec<NodeId> {
        let stable = job.policy().stable_ms;
        let may_be_last = observed.monitor.liveness().is_working()
            && job.policy().all_gates().all(Gate::lasts_between_rounds);
        let due = |(node, (_, since)): (&NodeId, &(u64, Option<HealthyStreak>))| {
            let ended = job.phase(*node) != Some(NodePhase::Running);
            let due = ended && since.is_some_and(|since| since.stable_ms_at(now, then) >= stable);
            (due || may_be_last).then_some(*node)
        };
        self.watched.iter().filter_map(due).collect()
    }
}

/// Returns `true` if the newest round found the node healthy, the node has been monitored since,
/// and no later event can have been missed.
fn is_fully_monitored(
    job: &Job,
    observed: &Observations,
    node: NodeId,
    held: HealthyStreak,
    now: u64,
) -> bool {
    observed.rounds.queried_at() == Some(held.proved_at)
        && observed.monitor.is_monitored(job, node, held.proved_at, now)
        && observed.monitor.has_event_coverage(held.proved_at, now)
        && observed.monitor.liveness().has_advancing_heartbeat(node)
}

/// Returns until when the monitor may replace a round. Events can be lost, so it covers no more
/// time than a round may wait for a start anyway.
fn monitor_deadline(job: &Job, held: HealthyStreak) -> u64 {
    held.newest_ended_at + job.policy().max_round_age_ms + PING_GRACE_MS
}

/// Returns a failure if the node's Cassandra started as a new node, without its data.
fn host_id_change(job: &Job, node: NodeId) -> Option<GateFailure> {
    let other = job.topology().successor_of(node)?;
    let host_id = |id: NodeId| job.topology().node(id).host_id.clone();
    Some(GateFailure::HostIdChanged { old: host_id(node)?, new: host_id(other)? })
}

/// Returns `true` if a node that this round releases shows as up every node that the observers do,
/// including the job's own. Nodes released together are not observers, and their gates did not
/// require them to see each other.
pub(super) fn sees_all_peers(round: &Round, node: NodeId) -> bool {
    let nobody_out = BTreeSet::new();
    round
        .subject_state(node)
        .is_ok_and(|own| check_sees_peers(round, node, own, &nobody_out).is_ok())
}

/// Returns when the node times out. An interrupted command does not time out while it is held.
pub(super) fn deadline(
    job: &Job,
    readmissions: &Readmissions,
    node: NodeId,
    run: &NodeRun,
) -> Option<u64> {
    let awaited = match run.phase {
        NodePhase::Running | NodePhase::Confirming => true,
        // A node that waits for a retry has the same deadline as one that does not.
        NodePhase::Failed | NodePhase::Waiting => run.out,
        // A stage without an impact may have run on it since it went out.
        NodePhase::Done | NodePhase::Skipped => run.out && job.state().has_stages,
    };
    if !awaited || run.stays_out || job.end().is_some() || readmissions.awaiting().contains(&node) {
        return None;
    }
    // A runner that was away didn't watch: the node's time counts from its return.
    let since = run.started_at.unwrap_or(0).max(job.state().runner_started_at);
    let since = since.max(job.stages().last().map_or(0, |stage| stage.started_at));
    let since = since.max(readmissions.readmitted_at(node).unwrap_or(0));
    Some(since.saturating_add(job.policy().timeout_ms?))
}
