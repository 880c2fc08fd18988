//! Judges a cluster from its probes, its ring, its queue and its schedules.
use super::widgets::{Badge, Tone};
use crate::{
    live::{NodeVerdict, ring_snapshot::RingSnapshot},
    state::State,
};
use quorate_fleet::{Cluster, Fleet, NodeHealth, Phase, Schedule, Task, TaskResult};
use quorate_ring::{Liveness, NodeMode, NodeStatus as GossipStatus};
use quorate_schedule::CqlPortState;
use quorate_views::{FailureTolerance, RingOutages};
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

/// What matters most about a cluster, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Condition {
    QuorumLost,
    NodeDown,
    Blocked,
    CannotCheck,
    Overdue,
    NeedsDecision,
    NeedsApproval,
    Findings,
    RepairDue,
    /// It is protected or for production, and has no backup or no repair on record.
    Forgotten,
    Slow,
    Deleting,
    Creating,
    Working,
    Maintenance,
    Suspended,
    Checking,
    /// Another server leads it, and only that one has its ring.
    Elsewhere,
    Healthy,
}

impl Condition {
    pub(super) fn badge(self) -> Badge {
        match self {
            Self::QuorumLost => Badge(Tone::Bad, "quorum lost"),
            Self::NodeDown => Badge(Tone::Bad, "node down"),
            Self::Blocked => Badge(Tone::Bad, "job blocked"),
            Self::CannotCheck => Badge(Tone::Warn, "cannot check"),
            Self::Overdue => Badge(Tone::Warn, "overdue"),
            Self::NeedsDecision => Badge(Tone::Warn, "needs a decision"),
            Self::NeedsApproval => Badge(Tone::Warn, "needs approval"),
            Self::Findings => Badge(Tone::Warn, "has findings"),
            Self::RepairDue => Badge(Tone::Warn, "repair due"),
            Self::Forgotten => Badge(Tone::Warn, "not covered"),
            Self::Slow => Badge(Tone::Warn, "slow"),
            Self::Deleting => Badge(Tone::Busy, "being deleted"),
            Self::Creating => Badge(Tone::Busy, "being created"),
            Self::Working => Badge(Tone::Busy, "job running"),
            Self::Maintenance => Badge(Tone::Pause, "in maintenance"),
            Self::Suspended => Badge(Tone::Pause, "suspended"),
            Self::Checking => Badge(Tone::Idle, "checking"),
            Self::Elsewhere => Badge(Tone::Idle, "on another server"),
            Self::Healthy => Badge(Tone::Ok, "healthy"),
        }
    }
}

pub(super) struct NodeStatus<'a> {
    pub(super) health: Option<&'a NodeHealth>,
    /// The time of its latest probe, and the latency if it answered.
    probe: Option<(u64, Option<Duration>)>,
    /// A running job has begun it and not yet verified it.
    is_in_job: bool,
    verdict: Option<NodeVerdict>,
    /// Its status in gossip when the ring was read.
    gossip: Option<GossipStatus>,
}

impl NodeStatus<'_> {
    /// Returns `true` if a job has verified it since the probes saw it down. The state lags by a
    /// probe, during which the job already stops the next replica.
    fn is_just_back(&self) -> bool {
        let (Some(NodeVerdict::Verified(at)), Some(health)) = (self.verdict, self.health) else {
            return false;
        };
        let has_failed_since = self.probe.is_some_and(|(probed, it)| probed > at && it.is_none());
        health.state <= CqlPortState::Timeout && health.since <= at && !has_failed_since
    }

    pub(super) fn latency(&self) -> Option<Duration> {
        self.probe?.1
    }

    /// Returns whether it was seen down; `None` if the server cannot tell.
    fn is_down(&self) -> Option<bool> {
        match self.health.map(|health| health.state) {
            _ if self.is_just_back() => Some(false),
            Some(CqlPortState::Down | CqlPortState::Timeout) => Some(true),
            Some(CqlPortState::Up | CqlPortState::Slow | CqlPortState::Unauthorised) => Some(false),
            Some(CqlPortState::Error) | None => {
                self.gossip.is_some_and(|status| status.liveness == Liveness::Down).then_some(true)
            }
        }
    }

    /// Returns `None` if the server cannot tell.
    pub(super) fn is_available(&self) -> Option<bool> {
        if self.is_in_job { Some(false) } else { self.is_down().map(|is_down| !is_down) }
    }

    fn judge(&self) -> (Condition, Badge) {
        let is_changing =
            |it: GossipStatus| it.mode != NodeMode::Normal && it.liveness != Liveness::Down;
        let is_marked = self.health.is_some_and(|health| health.maintenance.is_some());
        let (condition, tone, word) = match self.health.map(|it| (it.state, it.is_expected)) {
            _ if self.is_in_job && self.verdict == Some(NodeVerdict::Failed) => {
                (Condition::NodeDown, Tone::Bad, "failed in a job")
            }
            Some((CqlPortState::Down | CqlPortState::Timeout, false)) if self.is_in_job => {
                (Condition::NodeDown, Tone::Bad, "down in a job")
            }
            _ if self.is_in_job => (Condition::Working, Tone::Busy, "in a job"),
            Some((_, true)) if is_marked => (Condition::Maintenance, Tone::Pause, "in maintenance"),
            Some((CqlPortState::Up, _)) if is_marked => {
                (Condition::Maintenance, Tone::Pause, "up, in maintenance")
            }
            _ if is_marked && self.is_down() == Some(true) => {
                (Condition::NodeDown, Tone::Bad, "maintenance overdue")
            }
            _ if self.is_just_back() => (Condition::Healthy, Tone::Ok, "just back"),
            Some((CqlPortState::Up, _)) => (Condition::Healthy, Tone::Ok, "up"),
            Some((CqlPortState::Slow, _)) => (Condition::Slow, Tone::Warn, "slow"),
            Some((_, true)) if self.gossip.is_some_and(is_changing) => {
                (Condition::Healthy, Tone::Pause, "joining or leaving")
            }
            Some((CqlPortState::Timeout, _)) => (Condition::NodeDown, Tone::Bad, "no answer"),
            _ if self.is_down() == Some(true) => (Condition::NodeDown, Tone::Bad, "down"),
            Some((CqlPortState::Unauthorised, _)) => {
                (Condition::CannotCheck, Tone::Warn, "login refused")
            }
            Some(_) => (Condition::CannotCheck, Tone::Warn, "cannot check"),
            None => (Condition::Checking, Tone::Idle, "not probed yet"),
        };
        (condition, Badge(tone, word))
    }

    pub(super) fn badge(&self) -> Badge {
        self.judge().1
    }
}

pub(super) struct ClusterStatus<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) condition: Condition,
    /// By address.
    pub(super) nodes: BTreeMap<&'a str, NodeStatus<'a>>,
    pub(super) ring: Option<Arc<RingSnapshot>>,
    pub(super) ring_error: Option<String>,
    /// `None` unless the ring and the state of every node are known.
    pub(super) tolerance: Option<Arc<FailureTolerance>>,
    /// Its unfinished tasks.
    pub(super) tasks: Vec<&'a Task>,
    pub(super) schedules: Vec<&'a Schedule>,
    /// The number of findings of self-healing that wait for a decision.
    pub(super) open_findings: usize,
}

impl<'a> ClusterStatus<'a> {
    /// Judges these clusters of a fleet.
    pub(super) fn of_all(
        state: &State,
        fleet: &'a Fleet,
        clusters: impl Iterator<Item = &'a Cluster>,
    ) -> Vec<Self> {
        let mut work: HashMap<&str, (Vec<&Task>, Vec<&Schedule>, usize)> = HashMap::new();
        for finding in fleet.healing.findings().filter(|finding| finding.state() == "open") {
            work.entry(&finding.cluster).or_default().2 += 1;
        }
        for task in fleet.tasks.values() {
            work.entry(&task.cluster).or_default().0.push(task);
        }
        for schedule in fleet.schedules.values() {
            work.entry(&schedule.spec.cluster).or_default().1.push(schedule);
        }
        let judge =
            |it: &'a Cluster| Self::new(state, it, work.remove(&*it.name).unwrap_or_default());
        clusters.map(judge).collect()
    }

    fn new(
        state: &State,
        cluster: &'a Cluster,
        (tasks, schedules, open_findings): (Vec<&'a Task>, Vec<&'a Schedule>, usize),
    ) -> Self {
        let (live, name) = (&state.live, &cluster.name);
        let (ring, ring_error) = (live.ring(name), live.ring_errors.lock().get(name).cloned());
        let mut nodes = BTreeMap::new();
        for address in cluster.nodes.iter().map(|node| node.address.as_str()) {
            let probe = live
                .probes
                .lock()
                .get(name)
                .and_then(|it| it.get(address).map(|it| (it.at, it.latency)));
            let verdict = live.verdicts.lock().get(name).and_then(|it| it.get(address).copied());
            let (health, is_in_job) =
                (cluster.health.get(address), live.is_out_by_job(name, address));
            nodes.insert(address, NodeStatus { health, probe, is_in_job, verdict, gossip: None });
        }
        let unavailable = ring.as_deref().and_then(|ring| find_unavailable(ring, &mut nodes));
        let tolerance = ring.as_ref().zip(unavailable).and_then(|(ring, it)| ring.tolerance(it));
        let has_task = |matches: fn(&Task) -> bool| tasks.iter().any(|task| matches(task));
        let own = [
            (tolerance.as_ref().is_some_and(|it| !it.lost.is_empty()), Condition::QuorumLost),
            (has_task(is_stuck), Condition::Blocked),
            (has_task(|it| it.phase == Phase::Blocked), Condition::NeedsDecision),
            (ring_error.is_some(), Condition::CannotCheck),
            (schedules.iter().any(|schedule| schedule.is_overdue), Condition::Overdue),
            (schedules.iter().any(|own| own.alarm().is_some()), Condition::NeedsDecision),
            (!cluster.repair_alarm.overdue.is_empty(), Condition::Overdue),
            (cluster.is_backup_overdue || cluster.is_drill_overdue, Condition::Overdue),
            (!cluster.check_alarms.is_empty() || open_findings > 0, Condition::Findings),
            (!cluster.repair_alarm.due.is_empty(), Condition::RepairDue),
            (cluster.forgotten_duties().next().is_some(), Condition::Forgotten),
            (has_task(|it| it.approvals.missing().is_some()), Condition::NeedsApproval),
            (has_task(|it| it.phase == Phase::Running), Condition::Working),
            (cluster.suspension.is_some(), Condition::Suspended),
            (cluster.life.deletion.is_some(), Condition::Deleting),
            (cluster.life.creation.is_some(), Condition::Creating),
            // Its creation or deletion has failed, or was cancelled.
            (!cluster.life.is_ready() && tasks.is_empty(), Condition::NeedsDecision),
            (nodes.is_empty(), Condition::Checking),
            (!state.leads(cluster), Condition::Elsewhere),
        ];
        let own = own.into_iter().filter_map(|(applies, condition)| applies.then_some(condition));
        let condition = own.chain(nodes.values().map(|node| node.judge().0)).min();
        let condition = condition.unwrap_or(Condition::Healthy);
        Self {
            cluster,
            condition,
            nodes,
            ring,
            ring_error,
            tolerance,
            tasks,
            schedules,
            open_findings,
        }
    }

    pub(super) fn available_count(&self) -> usize {
        self.nodes.values().filter(|node| node.is_available() == Some(true)).count()
    }

    pub(super) fn unavailable_count(&self) -> usize {
        self.nodes.values().filter(|node| node.is_available() == Some(false)).count()
    }

    /// Returns how many more nodes may fail, whichever they are.
    pub(super) fn failures_tolerated(&self) -> Option<u32> {
        self.tolerance.as_ref()?.by_node.values().min().copied()
    }

    /// Returns the latencies of the latest probes, in ascending order.
    pub(super) fn latencies(&self) -> Vec<Duration> {
        let mut all = Vec::from_iter(self.nodes.values().filter_map(NodeStatus::latency));
        all.sort();
        all
    }

    /// Returns the number of nodes of each version.
    pub(super) fn versions(&self) -> BTreeMap<&str, usize> {
        let (mut counts, ring) = (BTreeMap::new(), self.ring.as_deref());
        for node in ring.iter().flat_map(|ring| &ring.overview.topology.nodes) {
            node.version.iter().for_each(|it| *counts.entry(it.as_str()).or_default() += 1);
        }
        counts
    }
}

/// Returns `true` for a task that has waited for a node for too long, or that holds its queue after
/// a failure. A planned stop does not count.
fn is_stuck(task: &Task) -> bool {
    task.recovery.has_failed()
        || task.phase == Phase::Running && task.held.is_some()
        || task.phase == Phase::Blocked
            && !matches!(task.result, Some(TaskResult::Stopped | TaskResult::Done))
}

/// Adds the ring's view to the nodes, and returns the unavailable ones. Returns `None` if the state
/// of some node is unknown.
fn find_unavailable(
    ring: &RingSnapshot,
    nodes: &mut BTreeMap<&str, NodeStatus<'_>>,
) -> Option<RingOutages> {
    let (mut outages, mut is_known) = (RingOutages::default(), true);
    for member in ring.overview.data_centers.iter().flat_map(|it| &it.nodes) {
        let gossip = ring.overview.topology.node(member.id).status;
        let Some(node) = nodes.get_mut(member.address.as_str()) else {
            // It is about to join, and has no host id yet.
            outages.in_job.insert(member.id);
            continue;
        };
        node.gossip = Some(gossip);
        is_known &= node.is_available().is_some();
        // A joining node has no CQL port, but it takes writes.
        match node.is_down() == Some(true) && gossip.mode != NodeMode::Joining {
            true => outages.down.extend([member.id]),
            false => {
                outages.in_job.extend((node.is_available() == Some(false)).then_some(member.id))
            }
        }
    }
    is_known.then_some(outages)
}

pub(super) fn latency_text(latency: Duration) -> String {
    match latency.as_secs_f64() * 1e3 {
        ms @ ..10.0 => format!("{ms:.1} ms"),
        ms => format!("{ms:.0} ms"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The probes have seen the node down since the time 10, as a job expected.
    const DOWN: NodeHealth = NodeHealth {
        state: CqlPortState::Down,
        since: 10,
        problem: None,
        maintenance: None,
        is_expected: true,
    };

    fn judge(
        is_in_job: bool,
        verdict: Option<NodeVerdict>,
        probed: u64,
    ) -> (Option<bool>, Condition) {
        let (health, probe) = (Some(&DOWN), Some((probed, None)));
        let node = NodeStatus { health, probe, is_in_job, verdict, gossip: None };
        (node.is_down(), node.judge().0)
    }

    #[test]
    fn lagging_probes_raise_no_false_alarm() {
        assert_eq!(judge(true, None, 15), (Some(true), Condition::Working));
        let verified = Some(NodeVerdict::Verified(20));
        assert_eq!(judge(false, verified, 15), (Some(false), Condition::Healthy));
        assert_eq!(judge(false, verified, 25), (Some(true), Condition::NodeDown));
    }

    #[test]
    fn job_does_not_hide_an_unexpected_outage() {
        let unexpected = NodeHealth { is_expected: false, ..DOWN };
        let health = Some(&unexpected);
        let node = NodeStatus { health, probe: None, is_in_job: true, verdict: None, gossip: None };
        assert_eq!(node.judge().0, Condition::NodeDown);
    }

    #[test]
    fn maintenance_is_no_fault_until_it_is_overdue() {
        let mark = Box::new(quorate_schedule::MaintenanceMark::new(None, None, None, "ann", 0));
        for (is_expected, condition) in
            [(true, Condition::Maintenance), (false, Condition::NodeDown)]
        {
            let marked = NodeHealth { is_expected, maintenance: Some(mark.clone()), ..DOWN };
            let health = Some(&marked);
            let node =
                NodeStatus { health, probe: None, is_in_job: false, verdict: None, gossip: None };
            assert_eq!((node.judge().0, node.is_available()), (condition, Some(false)));
        }
    }

    #[test]
    fn node_that_a_job_left_down_is_down() {
        let failed = Some(NodeVerdict::Failed);
        for (is_in_job, verdict) in [(true, failed), (false, failed), (false, None)] {
            assert_eq!(judge(is_in_job, verdict, 15), (Some(true), Condition::NodeDown));
        }
    }
}
