//! Asking the nodes of a cluster how well they are, without a job.
use crate::{Questions, rounds::statuses};
use quorate_ports::{Cluster, ClusterError, Cql, CqlError, CqlFault, Gauge, NodeHost};
use quorate_ring::{NodeId, RingShape, Topology};
use quorate_schedule::{Health, NodeHealth, PortState, RingView, SchemaView, observers};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use tokio::{sync::Semaphore, task::JoinSet};

/// So many nodes are asked for their views.
const OBSERVERS: usize = 3;

/// Nodes that are asked at a time: more would have this machine's queues counted as their latency.
const PARALLEL: usize = 64;

/// What shows a node's work.
const WORK: [Gauge; 4] = [Gauge::Compactions, Gauge::Streams, Gauge::Hints, Gauge::Repairs];

/// Who is asked, and how.
pub struct Checkup {
    /// Asks.
    pub cluster: Arc<dyn Cluster>,
    /// The map.
    pub topology: Topology,
    /// How each node is reached.
    pub hosts: Vec<NodeHost>,
    /// A port that takes so many milliseconds is slow.
    pub max_latency_ms: u64,
    /// What CQL doesn't tell of a node stays unknown: only observers run a nodetool.
    pub quick: bool,
}

impl Checkup {
    /// Asks these nodes about themselves, and then observers about all.
    pub async fn health(self: Arc<Self>, nodes: &BTreeSet<NodeId>) -> Health {
        let (nodes, schema) = (self.of_nodes(nodes).await, SchemaView::of(&self.topology));
        let mut health = Health { nodes, schema, ..Health::default() };
        let unfit = self.topology.ids().filter(|id| !self.topology.node(*id).status.is_up_normal());
        let asked = observers(&self.topology, &unfit.collect(), 0, OBSERVERS);
        let views: JoinSet<_> = asked.into_iter().map(|id| self.clone().view(id)).collect();
        for view in views.join_all().await {
            match view {
                Ok(view) => health.views.push(view),
                Err(error) => health.silent.push(error.told()),
            }
        }
        health.views.sort_by_key(|view| view.observer);
        health
    }

    /// Asks these nodes about themselves.
    pub async fn of_nodes(
        self: &Arc<Self>,
        nodes: &BTreeSet<NodeId>,
    ) -> BTreeMap<NodeId, NodeHealth> {
        let turns = Arc::new(Semaphore::new(PARALLEL));
        let asked: JoinSet<_> =
            nodes.iter().map(|id| self.clone().of(*id, turns.clone())).collect();
        asked.join_all().await.into_iter().collect()
    }

    async fn view(self: Arc<Self>, observer: NodeId) -> Result<RingView, ClusterError> {
        let members = self.cluster.view(&self.hosts[observer.index()]).await?;
        let statuses = statuses(&self.topology, &members);
        Ok(RingView { observer, statuses, shape: RingShape::of(&members) })
    }

    async fn of(self: Arc<Self>, node: NodeId, turns: Arc<Semaphore>) -> (NodeId, NodeHealth) {
        let _turn = turns.acquire().await;
        let reached = self.hosts[node.index()].clone();
        let asked = Questions { cluster: &*self.cluster, topology: &self.topology, node, reached };
        let mut told = NodeHealth::default();
        if let Some(cql) = self.cluster.cql()
            && let Err(error) = self.over_cql(cql, &asked, &mut told).await
        {
            told.port = Some(match error.fault {
                CqlFault::Closed => PortState::Down,
                CqlFault::Mute => PortState::Timeout,
                CqlFault::Unauthorised => PortState::Unauthorised,
                CqlFault::Unreached | CqlFault::Refused | CqlFault::Untold => PortState::Error,
            });
            told.problem = Some(ClusterError::from(error).whole());
        }
        if told.port.is_none() && !self.quick {
            let not_serving = format!("{}: it accepts no CQL clients", asked.reached.host);
            match asked.own().await {
                Ok(own) if own.serving => told.started = Some(own.generation),
                Ok(_) => told.problem = Some(not_serving),
                Err(error) => told.problem = Some(error.told()),
            }
        }
        let is_gone = matches!(told.port, Some(PortState::Down | PortState::Timeout));
        for gauge in WORK {
            if self.quick || is_gone || told.gauges.contains_key(&gauge) {
                continue;
            }
            match self.cluster.measure(&asked.reached, gauge).await {
                Ok(value) => drop(told.gauges.insert(gauge, value)),
                Err(error) => {
                    told.problem.get_or_insert(error.told());
                    break;
                }
            }
        }
        (node, told)
    }

    async fn over_cql(
        &self,
        cql: &dyn Cql,
        asked: &Questions<'_>,
        told: &mut NodeHealth,
    ) -> Result<(), CqlError> {
        let connection = asked.connect(cql).await?;
        let latency = connection.measure(Gauge::Latency).await?;
        told.gauges.insert(Gauge::Latency, latency);
        told.started = Some(connection.own().await?.generation);
        told.port =
            Some(if latency < self.max_latency_ms { PortState::Up } else { PortState::Slow });
        for gauge in WORK {
            match connection.measure(gauge).await {
                Ok(value) => drop(told.gauges.insert(gauge, value)),
                Err(error) if error.fault != CqlFault::Untold => return Err(error),
                Err(_) if self.quick => {}
                Err(error) => cql.fall_back(error)?,
            }
        }
        told.repairs_by_itself = connection.repairs_by_itself().await == Ok(true);
        Ok(())
    }
}
