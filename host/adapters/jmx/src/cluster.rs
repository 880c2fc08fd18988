//! Implements the [`Cluster`] and [`Jmx`] ports with JMX first and nodetool as the fallback.
use crate::{
    access::{
        nodetool_check,
        router::{Router, StopProof},
    },
    operations::PreparedOperation,
    options::JmxOptions,
    reads::{
        beans::{NodeBeans, ReadResult},
        gauges, json, own_state, ring,
        ring_cache::{RingCache, RingUse},
        schema, streams,
        topology::{self, TopologyGap},
    },
};
use quorate_ports::{
    AttributeWrite, BeanError, BoxFuture, Cluster, ClusterError, CommandLine, DiscoveredTopology,
    Gauge, Invoked, Jmx, JmxFuture, JmxOperation, NodeHost, NodetoolCheck, OwnState,
    ReplicationOverrides, SchemaReport,
};
use quorate_ring::{
    Address, ClusterName, ExpectedNode, RingMember, canonical_release,
    parse::{Compaction, JvmStats, NetStats},
};
use serde_json::Value;
use std::sync::Arc;

type ClusterFuture<'a, T> = BoxFuture<'a, Result<T, ClusterError>>;
type Beans = Arc<NodeBeans>;

/// Cluster adapter that gives nodetool's answers without starting it.
pub struct JmxFirstCluster {
    router: Router,
    rings: RingCache,
}

impl JmxFirstCluster {
    /// Creates the adapter without connecting.
    pub fn new(nodetool: Arc<dyn Cluster>, options: JmxOptions) -> Self {
        Self { router: Router::new(nodetool, options), rings: RingCache::default() }
    }

    fn nodetool(&self) -> &dyn Cluster {
        &*self.router.connector.nodetool
    }

    fn read<'a, T: Send + 'a, F: Future<Output = ReadResult<T>> + Send + 'a>(
        &'a self,
        node: &'a NodeHost,
        by_jmx: impl Fn(Beans) -> F + Send + Sync + 'a,
        by_nodetool: impl Fn() -> ClusterFuture<'a, T> + Send + Sync + 'a,
    ) -> ClusterFuture<'a, T> {
        let by_jmx = boxed(by_jmx);
        Box::pin(
            async move { self.router.read(node, StopProof::Nodetool, &by_jmx, &by_nodetool).await },
        )
    }

    async fn read_own_state(
        &self,
        node: &NodeHost,
        proof: StopProof,
    ) -> Result<OwnState, ClusterError> {
        let by_jmx = |beans| self.router.own_state(beans);
        let own =
            self.router.read(node, proof, &by_jmx, &|| self.nodetool().own_state(node)).await?;
        self.router.connector.host(&node.host).record().identity.note_read(&own);
        Ok(own)
    }

    async fn discover(
        &self,
        seed: &NodeHost,
        given: &ReplicationOverrides,
    ) -> Result<DiscoveredTopology, ClusterError> {
        let discovered =
            |topology| DiscoveredTopology { topology, notes: Vec::new(), from_tables: false };
        let by_jmx = |beans: Beans| async move {
            Ok(topology::read(&beans, &self.rings, given).await?.map(discovered))
        };
        let by_nodetool = || self.nodetool().read_topology(seed, given);
        let read = self.read(seed, by_jmx, || {
            Box::pin(async move { by_nodetool().await.map(Ok::<_, TopologyGap>) })
        });
        let found = match read.await? {
            Ok(found) => found,
            // That reader can ask cqlsh, and its errors name commands that the operator can repeat.
            Err(gap) => {
                let mut found = by_nodetool().await?;
                found.notes.push(format!("nodetool read the ring: {gap}"));
                found
            }
        };
        self.expect_addresses(&found.topology);
        Ok(found)
    }
}

/// Boxes a read's future, so that the router is compiled once for each type of answer.
fn boxed<'a, F: Future + Send + 'a>(
    read: impl Fn(Beans) -> F + Send + Sync + 'a,
) -> impl Fn(Beans) -> BoxFuture<'a, F::Output> + Send + Sync + 'a {
    move |beans| Box::pin(read(beans))
}

impl Cluster for JmxFirstCluster {
    fn read_topology<'a>(
        &'a self,
        seed: &'a NodeHost,
        given: &'a ReplicationOverrides,
    ) -> ClusterFuture<'a, DiscoveredTopology> {
        Box::pin(self.discover(seed, given))
    }

    fn own_state<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, OwnState> {
        Box::pin(self.read_own_state(node, StopProof::Nodetool))
    }

    fn poll_own_state<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, OwnState> {
        Box::pin(self.read_own_state(node, StopProof::ClosedPort))
    }

    fn ring_members<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, Vec<RingMember>> {
        let by_jmx = move |beans: Beans| async move {
            ring::members(&beans, &self.rings, RingUse::Placement).await
        };
        self.read(node, by_jmx, move || self.nodetool().ring_members(node))
    }

    fn poll_ring_members<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, Vec<RingMember>> {
        let by_jmx = move |beans: Beans| async move {
            ring::members(&beans, &self.rings, RingUse::States).await
        };
        self.read(node, by_jmx, move || self.nodetool().poll_ring_members(node))
    }

    fn running_compactions<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> ClusterFuture<'a, Option<Vec<Compaction>>> {
        let by_jmx =
            |beans: Beans| async move { gauges::running_compactions(&beans).await.map(Some) };
        self.read(node, by_jmx, move || self.nodetool().running_compactions(node))
    }

    fn jvm_stats<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, Option<JvmStats>> {
        let by_jmx = |beans: Beans| async move { own_state::jvm_stats(&beans).await.map(Some) };
        self.read(node, by_jmx, move || self.nodetool().jvm_stats(node))
    }

    fn dropped_messages<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, Option<u64>> {
        let by_jmx = |beans: Beans| async move { gauges::dropped_messages(&beans).await.map(Some) };
        self.read(node, by_jmx, move || self.nodetool().dropped_messages(node))
    }

    fn loads<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, Vec<(Address, u64)>> {
        let by_jmx = move |beans: Beans| async move { ring::loads(&beans, &self.rings).await };
        self.read(node, by_jmx, move || self.nodetool().loads(node))
    }

    fn generations<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, Vec<(Address, u64)>> {
        let by_jmx = |beans: Beans| async move {
            let gossip = schema::gossip(&beans).await?;
            Ok(gossip.into_iter().map(|(address, state)| (address, state.generation)).collect())
        };
        self.read(node, by_jmx, move || self.nodetool().generations(node))
    }

    fn schema_versions<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, SchemaReport> {
        let by_jmx = |beans: Beans| async move { Ok(schema::read(&beans).await?.0) };
        self.read(node, by_jmx, move || self.nodetool().schema_versions(node))
    }

    fn cluster_name<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, ClusterName> {
        let by_jmx = |beans: Beans| async move {
            beans.storage_text("ClusterName").await.map(ClusterName::new)
        };
        self.read(node, by_jmx, move || self.nodetool().cluster_name(node))
    }

    fn metadata_members<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, Vec<Address>> {
        let by_jmx = |beans: Beans| async move { schema::metadata_members(&beans).await };
        self.read(node, by_jmx, move || self.nodetool().metadata_members(node))
    }

    fn version<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, String> {
        let by_jmx = |beans: Beans| async move {
            Ok(canonical_release(&beans.storage_text("ReleaseVersion").await?))
        };
        self.read(node, by_jmx, move || self.nodetool().version(node))
    }

    fn mode<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, String> {
        let by_jmx = |beans: Beans| async move { beans.mode().await };
        self.read(node, by_jmx, move || self.nodetool().mode(node))
    }

    fn net_stats<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, NetStats> {
        let by_jmx = |beans: Beans| async move { streams::read(&beans).await };
        self.read(node, by_jmx, move || self.nodetool().net_stats(node))
    }

    fn streams<'a>(&'a self, node: &'a NodeHost) -> ClusterFuture<'a, Vec<String>> {
        Box::pin(async move {
            let stats = self.net_stats(node).await?;
            Ok(stats.topology_streams().map(|plan| plan.operation.description().into()).collect())
        })
    }

    fn measure<'a>(&'a self, node: &'a NodeHost, gauge: Gauge) -> ClusterFuture<'a, u64> {
        let by_nodetool = move || self.nodetool().measure(node, gauge);
        match gauge {
            Gauge::Compactions => self.read(
                node,
                |beans| async move { gauges::compactions(&beans).await },
                by_nodetool,
            ),
            Gauge::Repairs => {
                self.read(node, |beans| async move { gauges::repairs(&beans).await }, by_nodetool)
            }
            Gauge::Hints => {
                self.read(node, |beans| async move { gauges::hints(&beans).await }, by_nodetool)
            }
            Gauge::Streams => {
                Box::pin(async move { Ok(self.net_stats(node).await?.streams.len() as u64) })
            }
            // Only CQL measures it. nodetool's adapter says so, and starts nothing.
            Gauge::Latency => by_nodetool(),
        }
    }

    fn jmx(&self) -> Option<&dyn Jmx> {
        Some(self)
    }

    fn program(&self) -> &str {
        self.nodetool().program()
    }

    fn runs_locally(&self) -> bool {
        self.nodetool().runs_locally()
    }

    fn nodetool_command(&self, host: &str, args: &[String]) -> CommandLine {
        self.nodetool().nodetool_command(host, args)
    }
}

impl Jmx for JmxFirstCluster {
    fn expect_nodes(&self, nodes: Vec<(String, ExpectedNode)>) {
        for (host, expected) in nodes {
            self.router.connector.host(&host).record().identity.expected = Some(expected);
        }
    }

    fn is_cheap(&self, node: &NodeHost) -> bool {
        self.router.connector.host(&node.host).record().is_cheap()
    }

    fn check<'a>(&'a self, node: &'a NodeHost) -> JmxFuture<'a, ()> {
        Box::pin(self.router.check(node))
    }

    fn check_nodetool<'a>(
        &'a self,
        node: &'a NodeHost,
        check: NodetoolCheck<'a>,
    ) -> ClusterFuture<'a, ()> {
        Box::pin(nodetool_check::run(&self.router, node, check))
    }

    fn read_attributes<'a>(
        &'a self,
        node: &'a NodeHost,
        attributes: &'a [(String, String)],
    ) -> JmxFuture<'a, Vec<Result<Value, BeanError>>> {
        let read = boxed(move |beans| async move { json::attributes(&beans, attributes).await });
        Box::pin(async move {
            let values = self.router.read_beans(node, &read).await?;
            if values.iter().any(|value| matches!(value, Err(BeanError::Denied(_)))) {
                self.router.warn_of_denial(node);
            }
            Ok(values)
        })
    }

    fn invoke<'a>(
        &'a self,
        node: &'a NodeHost,
        operation: &'a JmxOperation,
    ) -> JmxFuture<'a, Invoked> {
        let prepare = boxed(move |beans| PreparedOperation::new(beans, operation));
        Box::pin(async move { Ok(self.router.read_beans(node, &prepare).await?.send().await) })
    }

    fn set_attribute<'a>(
        &'a self,
        node: &'a NodeHost,
        write: &'a AttributeWrite,
    ) -> JmxFuture<'a, Invoked> {
        let prepare = boxed(move |beans| PreparedOperation::for_write(beans, write));
        Box::pin(async move {
            Ok(match self.router.read_beans(node, &prepare).await? {
                Ok(prepared) => prepared.send().await,
                Err(refusal) => Invoked::Failed(refusal),
            })
        })
    }

    fn bean_names<'a>(
        &'a self,
        node: &'a NodeHost,
        pattern: &'a str,
    ) -> JmxFuture<'a, Result<Vec<String>, BeanError>> {
        let read = boxed(move |beans| async move { json::names(&beans, pattern).await });
        Box::pin(async move {
            let names = self.router.read_beans(node, &read).await?;
            if matches!(names, Err(BeanError::Denied(_))) {
                self.router.warn_of_denial(node);
            }
            Ok(names)
        })
    }
}
