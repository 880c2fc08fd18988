//! Judges a cluster from its probes, its ring, its queue and its schedules.
use super::widgets::{Badge, Tone};
use crate::{live::lock, ring_snapshot::RingSnapshot, state::State};
use quorate_fleet::{Cluster, Fleet, NodeHealth, Phase, Schedule, Task};
use quorate_ring::NodeId;
use quorate_schedule::CqlPortState;
use quorate_views::FailureTolerance;
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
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
    NeedsApproval,
    Slow,
    Working,
    Suspended,
    Checking,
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
            Self::NeedsApproval => Badge(Tone::Warn, "needs approval"),
            Self::Slow => Badge(Tone::Warn, "slow"),
            Self::Working => Badge(Tone::Busy, "job running"),
            Self::Suspended => Badge(Tone::Pause, "suspended"),
            Self::Checking => Badge(Tone::Idle, "checking"),
            Self::Healthy => Badge(Tone::Ok, "healthy"),
        }
    }
}

pub(super) struct NodeStatus<'a> {
    pub(super) health: Option<&'a NodeHealth>,
    pub(super) latency: Option<Duration>,
    /// A running job has begun it and not yet verified it.
    pub(super) is_in_job: bool,
    /// Gossip did not show it as `UN` when the ring was read.
    was_not_up: bool,
}

impl NodeStatus<'_> {
    /// Returns `None` if the server cannot tell.
    pub(super) fn is_available(&self) -> Option<bool> {
        match self.health.map(|health| health.state) {
            _ if self.is_in_job => Some(false),
            Some(CqlPortState::Down | CqlPortState::Timeout) => Some(false),
            Some(CqlPortState::Up | CqlPortState::Slow | CqlPortState::Unauthorised) => Some(true),
            Some(CqlPortState::Error) | None => self.was_not_up.then_some(false),
        }
    }

    fn condition(&self) -> Condition {
        match self.health.map(|health| (health.state, health.is_expected)) {
            _ if self.is_in_job => Condition::Working,
            Some((CqlPortState::Up, _) | (_, true)) => Condition::Healthy,
            _ if self.is_available() == Some(false) => Condition::NodeDown,
            Some((CqlPortState::Slow, _)) => Condition::Slow,
            Some(_) => Condition::CannotCheck,
            None => Condition::Checking,
        }
    }

    pub(super) fn badge(&self) -> Badge {
        match self.health.map(|health| (health.state, health.is_expected)) {
            _ if self.is_in_job => Badge(Tone::Busy, "in a job"),
            Some((CqlPortState::Up, _)) => Badge(Tone::Ok, "up"),
            Some((CqlPortState::Slow, _)) => Badge(Tone::Warn, "slow"),
            Some((_, true)) => Badge(Tone::Pause, "down as expected"),
            Some((CqlPortState::Down, _)) => Badge(Tone::Bad, "down"),
            Some((CqlPortState::Timeout, _)) => Badge(Tone::Bad, "no answer"),
            _ if self.was_not_up => Badge(Tone::Bad, "down in gossip"),
            Some((CqlPortState::Unauthorised, _)) => Badge(Tone::Warn, "login refused"),
            Some((CqlPortState::Error, _)) => Badge(Tone::Warn, "cannot check"),
            None => Badge(Tone::Idle, "not probed yet"),
        }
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
}

impl<'a> ClusterStatus<'a> {
    /// Judges these clusters of a fleet.
    pub(super) fn of_all(
        state: &State,
        fleet: &'a Fleet,
        clusters: impl Iterator<Item = &'a Cluster>,
    ) -> Vec<Self> {
        let mut work: HashMap<&str, (Vec<&Task>, Vec<&Schedule>)> = HashMap::new();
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
        (tasks, schedules): (Vec<&'a Task>, Vec<&'a Schedule>),
    ) -> Self {
        let (live, name) = (&state.live, &cluster.name);
        let (ring, ring_error) = (live.ring(name), lock(&live.ring_errors).get(name).cloned());
        let mut nodes = BTreeMap::new();
        for address in cluster.nodes.iter().map(|node| node.address.as_str()) {
            let latency = lock(&live.probes).get(name).and_then(|it| it.get(address)?.latency);
            let (health, is_in_job) =
                (cluster.health.get(address), live.is_out_by_job(name, address));
            nodes.insert(address, NodeStatus { health, latency, is_in_job, was_not_up: false });
        }
        let unavailable = ring.as_deref().and_then(|ring| find_unavailable(ring, &mut nodes));
        let tolerance = ring.as_ref().zip(unavailable).and_then(|(ring, it)| ring.tolerance(it));
        let has_task = |matches: fn(&Task) -> bool| tasks.iter().any(|task| matches(task));
        let own = [
            (tolerance.as_ref().is_some_and(|it| !it.lost.is_empty()), Condition::QuorumLost),
            (
                has_task(|it| it.phase == Phase::Blocked || it.has_failed_recovery),
                Condition::Blocked,
            ),
            (ring_error.is_some(), Condition::CannotCheck),
            (schedules.iter().any(|schedule| schedule.is_overdue), Condition::Overdue),
            (has_task(|it| it.approval.is_some()), Condition::NeedsApproval),
            (has_task(|it| it.phase == Phase::Running), Condition::Working),
            (cluster.suspension.is_some(), Condition::Suspended),
            (nodes.is_empty(), Condition::Checking),
        ];
        let own = own.into_iter().filter_map(|(applies, condition)| applies.then_some(condition));
        let condition = own.chain(nodes.values().map(NodeStatus::condition)).min();
        let condition = condition.unwrap_or(Condition::Healthy);
        Self { cluster, condition, nodes, ring, ring_error, tolerance, tasks, schedules }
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
        let mut all = Vec::from_iter(self.nodes.values().filter_map(|node| node.latency));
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

/// Adds the ring's view to the nodes, and returns the unavailable ones. Returns `None` if the state
/// of some node is unknown.
fn find_unavailable(
    ring: &RingSnapshot,
    nodes: &mut BTreeMap<&str, NodeStatus<'_>>,
) -> Option<BTreeSet<NodeId>> {
    let (mut unavailable, mut is_known) = (BTreeSet::new(), true);
    for member in ring.overview.data_centers.iter().flat_map(|it| &it.nodes) {
        let was_not_up = !ring.overview.topology.node(member.id).status.is_up_normal();
        let is_available = match nodes.get_mut(member.address.as_str()) {
            Some(node) => {
                node.was_not_up = was_not_up;
                node.is_available()
            }
            None => was_not_up.then_some(false),
        };
        is_known &= is_available.is_some();
        unavailable.extend((is_available == Some(false)).then_some(member.id));
    }
    is_known.then_some(unavailable)
}

pub(super) fn latency_text(latency: Duration) -> String {
    match latency.as_secs_f64() * 1e3 {
        ms @ ..10.0 => format!("{ms:.1} ms"),
        ms => format!("{ms:.0} ms"),
    }
}
