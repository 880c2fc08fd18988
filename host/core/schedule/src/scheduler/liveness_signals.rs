//! The scheduler's side of the liveness monitor: which nodes to monitor between rounds, and which
//! times their signals cover.
use super::restart_watch::latest_restarts;
use crate::{Gate, Impact, Job, LivenessState, NodePhase, Suspicion, pick_observers};
use alloc::collections::{BTreeMap, BTreeSet};
use quorate_ring::{Liveness, NodeId};

/// The number of nodes that push events.
const REPORTERS: usize = 3;

/// The maximum number of connections to nodes that the job does not have out.
const MAX_CONNECTIONS: usize = 200;

/// The time allowed for the last ping of a stable time.
pub(super) const PING_GRACE_MS: u64 = 500;

/// The nodes that the liveness monitor should watch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MonitorRequest {
    /// The nodes to whose CQL ports a connection stays open.
    pub connections: BTreeSet<NodeId>,
    /// Those of them that push events and report heartbeats.
    pub reporters: BTreeSet<NodeId>,
    /// When stable times end, in milliseconds since 1970: each of these nodes is pinged just then.
    pub ping_at: BTreeMap<NodeId, u64>,
}

/// The liveness monitor's state, and the nodes that push events to it.
#[derive(Clone, Debug, Default)]
pub(super) struct LivenessSignals {
    liveness: LivenessState,
    reporters: BTreeSet<NodeId>,
    /// Nothing has changed since the last [`MonitorRequest`].
    request_is_current: bool,
}

impl LivenessSignals {
    pub(super) fn liveness(&self) -> &LivenessState {
        &self.liveness
    }

    /// Returns a suspicion against a node that the job has out. There is none in a stage without
    /// clients: it does not watch such a node, so any signal is older than the node's run.
    pub(super) fn own_suspicion(&self, job: &Job, node: NodeId, since: u64) -> Option<Suspicion> {
        self.liveness.suspicion(node, since).filter(|_| !job.policy().without_clients)
    }

    pub(super) fn reporters(&self) -> &BTreeSet<NodeId> {
        &self.reporters
    }

    pub(super) fn update(&mut self, liveness: &LivenessState) {
        self.request_is_current &= self.liveness.is_working() == liveness.is_working();
        self.liveness.copy_from(liveness);
    }

    pub(super) fn outdate_request(&mut self) {
        self.request_is_current = false;
    }

    /// Returns what the liveness monitor should watch from now on, or `None` if the last request
    /// still applies.
    pub(super) fn request(
        &mut self,
        job: &Job,
        ping_at: impl Iterator<Item = (NodeId, u64)>,
    ) -> Option<MonitorRequest> {
        if core::mem::replace(&mut self.request_is_current, true) {
            return None;
        }
        let closes_ports = job.policy().without_clients;
        if !job.policy().observes() || closes_ports && !may_stop_nodes(job) || job.end().is_some() {
            return Some(MonitorRequest::default());
        }
        self.choose_reporters(job);
        let mut connections = self.reporters.clone();
        if self.liveness.is_working() {
            connections.extend(near_coming_starts(job));
            connections.extend(job.out_nodes());
            connections.extend(latest_restarts(job));
            // The port of a node that joins or leaves is closed by plan.
            let leaves = |id: NodeId| {
                job.departure().is_some_and(|it| it.departing_node(id) == Some(id))
                    && job.nodes().get(&id).is_some_and(|run| run.started_at.is_some())
            };
            connections.retain(|id| {
                self.reporters.contains(id)
                    || !(job.topology().new_hosts.contains(id) || leaves(*id))
            });
        }
        if closes_ports {
            // These may come back without clients, and must not be suspects then.
            connections = &connections - &job.out_nodes();
        }
        Some(MonitorRequest {
            connections,
            reporters: self.reporters.clone(),
            ping_at: ping_at.collect(),
        })
    }

    /// Chooses the reporters. A reporter stays one while it is healthy, because a new subscription
    /// knows nothing about earlier events.
    fn choose_reporters(&mut self, job: &Job) {
        let mut unfit = &job.out_nodes() | &job.topology().gone;
        unfit.extend(job.not_up().keys().chain(job.state().suspects.keys()));
        if job.state().down_first.is_none() {
            let is_down = |id: &NodeId| job.topology().node(*id).status.liveness != Liveness::Up;
            unfit.extend(job.topology().ids().filter(is_down));
        }
        self.reporters.retain(|node| !unfit.contains(node));
        let missing = REPORTERS - self.reporters.len();
        if missing > 0 {
            unfit.extend(&self.reporters);
            self.reporters.extend(pick_observers(job.topology(), &unfit, 0, missing));
        }
    }

    /// Returns how much older than usual a round may be for a start. Without this, a very fast
    /// round would be too old at the last ping of the usual stable time.
    pub(super) fn round_age_grace_ms(&self, queried_at: u64, now: u64) -> u64 {
        if self.has_event_coverage(queried_at, now) { PING_GRACE_MS } else { 0 }
    }

    /// Returns `true` if most reporters have been subscribed since `then`, and no alarm was raised
    /// since.
    pub(super) fn has_event_coverage(&self, then: u64, now: u64) -> bool {
        let listened = self
            .reporters
            .iter()
            .filter(|id| self.liveness.was_subscribed_throughout(**id, then, now));
        listened.count() * 2 > self.reporters.len() && self.liveness.alarm_since(then).is_none()
    }

    /// Returns `true` if the node has been monitored without a break from `since` until `now`.
    pub(super) fn is_monitored(&self, job: &Job, node: NodeId, since: u64, now: u64) -> bool {
        job.policy().all_gates().all(Gate::lasts_between_rounds)
            && self.liveness.was_connected_throughout(node, since, now)
    }
}

/// Returns `true` if the stage may stop Cassandra. `--impact load` does not keep it from that.
fn may_stop_nodes(job: &Job) -> bool {
    job.policy().impact == Impact::Down
        || job.stage().is_some_and(|it| it.planned.impact.is_none() && it.change.is_none())
}

/// Returns the running and waiting nodes and their neighbours. Running nodes come first,
/// because no round may happen before they drain. Waiting nodes follow in start order.
fn near_coming_starts(job: &Job) -> BTreeSet<NodeId> {
    let mut near = BTreeSet::new();
    let Some(scheduling) = job.scheduling() else { return near };
    let waiting =
        job.preferred_order(&scheduling.order).into_iter().filter(|id| job.is_waiting(*id));
    let max = MAX_CONNECTIONS.min(job.topology().nodes.len());
    for node in job.in_phase(NodePhase::Running).chain(waiting) {
        for neighbour in scheduling.guard.neighbourhood(node) {
            near.insert(neighbour);
            if near.len() == max {
                return near;
            }
        }
    }
    near
}
