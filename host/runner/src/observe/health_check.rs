//! Checks the health of a cluster's nodes without a job.
use crate::{
    NodeQueries,
    observe::rounds::{schema_by_node, statuses_by_node},
};
use quorate_ports::{Cluster, ClusterError, Cql, CqlError, CqlErrorKind, Gauge, NodeHost};
use quorate_ring::{NodeId, RingShape, Topology};
use quorate_schedule::{
    ClusterHealth, CqlPortState, NodeHealth, RingView, SchemaView, pick_observers,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use tokio::{sync::Semaphore, task::JoinSet};

/// How many nodes are asked for their view of the ring.
const OBSERVER_COUNT: usize = 3;

/// How many nodes are asked at a time. With more, this machine's queues would count as their
/// latency.
const MAX_PARALLEL: usize = 64;

/// The gauges that show a node's background work.
const ACTIVITY_GAUGES: [Gauge; 4] =
    [Gauge::Compactions, Gauge::Streams, Gauge::Hints, Gauge::Repairs];

/// The cluster to check, and the options of the check.
pub struct HealthCheck {
    /// Queries the nodes.
    pub cluster: Arc<dyn Cluster>,
    /// The cluster's topology.
    pub topology: Topology,
    /// How each node is reached.
    pub hosts: Vec<NodeHost>,
    /// The latency from which a CQL port counts as slow.
    pub max_latency_ms: u64,
    /// Run nodetool on observers only. Whatever CQL does not report about a node stays unknown.
    pub quick: bool,
}

impl HealthCheck {
    /// Asks these nodes about themselves, and then observers about all.
    pub async fn health(self: Arc<Self>, nodes: &BTreeSet<NodeId>) -> ClusterHealth {
        let (nodes, schema) =
            (self.check_nodes(nodes).await, SchemaView::from_topology(&self.topology));
        let mut health = ClusterHealth { nodes, schema, ..ClusterHealth::default() };
        health.is_upgrade_unfinished = self.topology.awaits_metadata_service();
        let unfit = self.topology.ids().filter(|id| !self.topology.node(*id).status.is_up_normal());
        let queries = pick_observers(&self.topology, &unfit.collect(), 0, OBSERVER_COUNT);
        let views: JoinSet<_> = queries.into_iter().map(|id| self.clone().ring_view(id)).collect();
        for view in views.join_all().await {
            match view {
                Ok(view) => health.views.push(view),
                Err(error) => health.observer_errors.push(error.waiting_text()),
            }
        }
        health.views.sort_by_key(|view| view.observer);
        // The topology of a drained seed has no schema version.
        for view in &health.views {
            if !health.schema.versions.is_empty() {
                break;
            }
            match self.cluster.schema_versions(&self.hosts[view.observer.index()]).await {
                Ok(report) => health.schema = schema_by_node(&self.topology, &report),
                Err(error) => health.observer_errors.push(error.waiting_text()),
            }
        }
        health
    }

    /// Asks these nodes about themselves.
    pub async fn check_nodes(
        self: &Arc<Self>,
        nodes: &BTreeSet<NodeId>,
    ) -> BTreeMap<NodeId, NodeHealth> {
        let slots = Arc::new(Semaphore::new(MAX_PARALLEL));
        let queries: JoinSet<_> =
            nodes.iter().map(|id| self.clone().check_node(*id, slots.clone())).collect();
        queries.join_all().await.into_iter().collect()
    }

    async fn ring_view(self: Arc<Self>, observer: NodeId) -> Result<RingView, ClusterError> {
        let members = self.cluster.ring_members(&self.hosts[observer.index()]).await?;
        let statuses = statuses_by_node(&self.topology, &members).into_iter().collect();
        Ok(RingView { observer, statuses, shape: RingShape::from_members(&members) })
    }

    async fn check_node(
        self: Arc<Self>,
        node: NodeId,
        slots: Arc<Semaphore>,
    ) -> (NodeId, NodeHealth) {
        let _slot = slots.acquire().await;
        let host = self.hosts[node.index()].clone();
        let queries = NodeQueries { cluster: &*self.cluster, topology: &self.topology, node, host };
        let mut health = NodeHealth::default();
        if let Some(cql) = self.cluster.cql()
            && let Err(error) = self.check_over_cql(cql, &queries, &mut health).await
        {
            health.port = Some(match error.kind {
                CqlErrorKind::Closed => CqlPortState::Down,
                CqlErrorKind::Unresponsive => CqlPortState::Timeout,
                CqlErrorKind::Unauthorised => CqlPortState::Unauthorised,
                CqlErrorKind::Unreachable | CqlErrorKind::Refused | CqlErrorKind::Unsupported => {
                    CqlPortState::Error
                }
            });
            // The hint is about quorate's settings, which do not explain a node that is down.
            let is_down = error.kind == CqlErrorKind::Closed
                && !self.topology.node(node).status.is_up_normal();
            let may_be_off = error.kind == CqlErrorKind::Closed && !is_down;
            let is_off = may_be_off
                && !self.quick
                && self.cluster.own_state(&queries.host).await.is_ok_and(|own| !own.serving);
            health.problem = Some(match is_down {
                true => error.message,
                false if is_off => {
                    format!("{}: Cassandra runs, but accepts no CQL clients", queries.host.host)
                }
                false if may_be_off && self.quick => {
                    format!("{} (CQL is switched off, or --cql-port is wrong)", error.message)
                }
                false => ClusterError::from(error).with_hint_text(),
            });
        }
        if health.port.is_none() && !self.quick {
            let not_serving = format!("{}: it accepts no CQL clients", queries.host.host);
            match queries.own_state().await {
                Ok(own) if own.serving => health.started_at_s = Some(own.generation),
                Ok(_) => health.problem = Some(not_serving),
                Err(error) => health.problem = Some(error.waiting_text()),
            }
        }
        let is_gone = matches!(health.port, Some(CqlPortState::Down | CqlPortState::Timeout));
        for gauge in ACTIVITY_GAUGES {
            if self.quick || is_gone || health.gauges.contains_key(&gauge) {
                continue;
            }
            match self.cluster.measure(&queries.host, gauge).await {
                Ok(value) => drop(health.gauges.insert(gauge, value)),
                Err(error) => {
                    health.problem.get_or_insert(error.waiting_text());
                    break;
                }
            }
        }
        if !self.quick && !is_gone && health.problem.is_none() {
            // The count may be weeks old, so neither it nor its absence makes a node unhealthy.
            match self.cluster.dropped_messages(&queries.host).await {
                // A node without JMX never has a count, which is not worth a line in every run.
                Ok(count) => health.dropped_messages = count,
                Err(error) => health.why_dropped_is_unknown = Some(error.message),
            }
        }
        (node, health)
    }

    async fn check_over_cql(
        &self,
        cql: &dyn Cql,
        queries: &NodeQueries<'_>,
        health: &mut NodeHealth,
    ) -> Result<(), CqlError> {
        let connection = queries.connect(cql).await?;
        let latency = connection.measure(Gauge::Latency).await?;
        health.gauges.insert(Gauge::Latency, latency);
        health.started_at_s = Some(connection.own_state().await?.generation);
        health.port =
            Some(if latency < self.max_latency_ms { CqlPortState::Up } else { CqlPortState::Slow });
        for gauge in ACTIVITY_GAUGES {
            match connection.measure(gauge).await {
                Ok(value) => drop(health.gauges.insert(gauge, value)),
                Err(error) if error.kind != CqlErrorKind::Unsupported => return Err(error),
                Err(_) if self.quick => {}
                Err(error) => cql.fall_back(error)?,
            }
        }
        health.has_auto_repair = connection.has_auto_repair().await == Ok(true);
        Ok(())
    }
}
