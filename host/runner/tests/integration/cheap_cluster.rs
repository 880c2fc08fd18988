//! A fake cluster with JMX.
use crate::fake::RunnerEnv;
use quorate_ports::{
    BeanError, BoxFuture, Cluster, ClusterError, ClusterErrorKind, CommandLine, DiscoveredTopology,
    Gauge, Invoked, Jmx, JmxFuture, JmxOperation, NodeHost, NodetoolCheck, OwnState,
    ReplicationOverrides, SchemaReport,
};
use quorate_ring::{Address, ClusterName, ExpectedNode, RingMember, parse::NetStats};
use serde_json::{Value, json};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
};

type Answer<'a, T> = BoxFuture<'a, Result<T, ClusterError>>;

/// Answers from the fake nodetool, and calls that cheap for the hosts whose identity it was given.
pub(crate) struct CheapCluster {
    nodetool: Arc<dyn Cluster>,
    expected: Mutex<BTreeSet<String>>,
    /// The hosts of the reads whose `Stopped` needs nodetool.
    pub(crate) strict_reads: Mutex<Vec<String>>,
    /// The node and the attribute or operation of each call of a bean.
    pub(crate) bean_reads: Mutex<Vec<String>>,
    /// The value of the attributes `Size` and `Ignored`. Only a write of `Size` changes it.
    pub(crate) size: Mutex<Value>,
    /// The keys of the nodes whose nodetool reaches another Cassandra.
    pub(crate) wrong_nodetools: Mutex<BTreeSet<String>>,
}

impl CheapCluster {
    /// Puts itself in front of the job's nodetool.
    pub(crate) fn install(env: &mut RunnerEnv) -> Arc<Self> {
        let cluster = Arc::new(Self {
            nodetool: env.deps.cluster.clone(),
            expected: Mutex::default(),
            strict_reads: Mutex::default(),
            bean_reads: Mutex::default(),
            size: Mutex::new(json!(1)),
            wrong_nodetools: Mutex::default(),
        });
        env.deps.cluster = cluster.clone();
        cluster
    }
}

macro_rules! forward {
    ($($method:ident($($name:ident: $input:ty)?) -> $output:ty;)*) => {$(
        fn $method<'a>(&'a self, node: &'a NodeHost $(, $name: $input)?) -> Answer<'a, $output> {
            self.nodetool.$method(node $(, $name)?)
        }
    )*};
}

impl Cluster for CheapCluster {
    forward! {
        read_topology(overrides: &'a ReplicationOverrides) -> DiscoveredTopology;
        ring_members() -> Vec<RingMember>;
        loads() -> Vec<(Address, u64)>;
        poll_own_state() -> OwnState;
        streams() -> Vec<String>;
        schema_versions() -> SchemaReport;
        cluster_name() -> ClusterName;
        metadata_members() -> Vec<Address>;
        version() -> String;
        net_stats() -> NetStats;
        measure(gauge: Gauge) -> u64;
    }

    fn own_state<'a>(&'a self, node: &'a NodeHost) -> Answer<'a, OwnState> {
        self.strict_reads.lock().unwrap().push(node.key.0.clone());
        self.nodetool.own_state(node)
    }

    fn jmx(&self) -> Option<&dyn Jmx> {
        Some(self)
    }

    fn program(&self) -> &str {
        self.nodetool.program()
    }

    fn runs_locally(&self) -> bool {
        false
    }

    fn nodetool_command(&self, host: &str, args: &[String]) -> CommandLine {
        self.nodetool.nodetool_command(host, args)
    }
}

impl Jmx for CheapCluster {
    fn expect_nodes(&self, nodes: Vec<(String, ExpectedNode)>) {
        self.expected.lock().unwrap().extend(nodes.into_iter().map(|(host, _)| host));
    }

    fn is_cheap(&self, node: &NodeHost) -> bool {
        self.expected.lock().unwrap().contains(&node.host)
    }

    fn check<'a>(&'a self, _: &'a NodeHost) -> JmxFuture<'a, ()> {
        unreachable!("only the engine checks")
    }

    fn check_nodetool<'a>(&'a self, node: &'a NodeHost, _: NodetoolCheck<'a>) -> Answer<'a, ()> {
        let is_wrong = self.wrong_nodetools.lock().unwrap().contains(&node.key.0);
        let (kind, message) = (ClusterErrorKind::Unusable, "another Cassandra".into());
        let error = ClusterError { kind, message, hint: String::new() };
        Box::pin(async move { if is_wrong { Err(error) } else { Ok(()) } })
    }

    fn read_attributes<'a>(
        &'a self,
        node: &'a NodeHost,
        attributes: &'a [(String, String)],
    ) -> JmxFuture<'a, Vec<Result<Value, BeanError>>> {
        Box::pin(async move {
            let mut values = Vec::new();
            for (_, name) in attributes {
                self.bean_reads.lock().unwrap().push(format!("{} {name}", node.key.0));
                values.push(match name.as_str() {
                    "InputArguments" => Ok(json!(["-Da.password=hunter2"])),
                    "Size" | "Ignored" => Ok(self.size.lock().unwrap().clone()),
                    "Frozen" => std::future::pending().await,
                    _ => Err(BeanError::Failed("NullPointerException".into())),
                });
            }
            Ok(values)
        })
    }

    fn invoke<'a>(
        &'a self,
        node: &'a NodeHost,
        operation: &'a JmxOperation,
    ) -> JmxFuture<'a, Invoked> {
        Box::pin(async move {
            self.bean_reads.lock().unwrap().push(format!("{} {operation}", node.key.0));
            match operation.directory() {
                Some(_) => std::future::pending().await,
                None => Ok(Invoked::Returned(Value::Null)),
            }
        })
    }

    fn set_attribute<'a>(
        &'a self,
        _: &'a NodeHost,
        write: &'a quorate_ports::AttributeWrite,
    ) -> JmxFuture<'a, Invoked> {
        self.bean_reads.lock().unwrap().push(format!("set {}", write.attribute));
        if write.attribute == "Size" {
            *self.size.lock().unwrap() = write.value();
        }
        Box::pin(async { Ok(Invoked::Returned(Value::Null)) })
    }

    fn bean_names<'a>(
        &'a self,
        _: &'a NodeHost,
        _: &'a str,
    ) -> JmxFuture<'a, Result<Vec<String>, BeanError>> {
        Box::pin(async { Ok(Ok(vec!["d:k=a".into(), "other:k=a".into()])) })
    }
}
