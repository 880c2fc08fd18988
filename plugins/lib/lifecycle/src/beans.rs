//! Reads over JMX that save a start of nodetool, and the beans that a command lists for them as
//! `optional_jmx` of `export_command!`.
//!
//! Each read gives a whole answer or `None`. `None` says nothing about the node, least of all that
//! it is stopped: the caller then runs nodetool, whose answer or error counts.
use quorate_sdk::{BeanValue, Host, Jmx, JmxOptions, Node};

/// The node's mode, identity and release, and its view of the ring.
pub const STORAGE_SERVICE: &str = "org.apache.cassandra.db:type=StorageService";
/// The schema versions.
pub const STORAGE_PROXY: &str = "org.apache.cassandra.db:type=StorageProxy";
/// Gossip.
pub const FAILURE_DETECTOR: &str = "org.apache.cassandra.net:type=FailureDetector";
/// The node's data center and rack.
pub const SNITCH: &str = "org.apache.cassandra.db:type=EndpointSnitchInfo";
/// A bean that exists only if the node can repair by itself.
pub const AUTO_REPAIR: &str = "org.apache.cassandra.db:type=AutoRepairService";
/// The secondary indexes that have a table of their own.
pub const INDEX_TABLES: &str = "org.apache.cassandra.db:type=IndexTables,*";
/// The size of each keyspace.
pub const KEYSPACE_SIZES: &str =
    "org.apache.cassandra.metrics:type=Keyspace,name=LiveDiskSpaceUsed,*";
/// The beans of [`system_table_metric`].
pub const SYSTEM_TABLES: &str = "org.apache.cassandra.metrics:type=Table,keyspace=system,*";

/// A node that hangs has nodetool's time limit too. `SchemaVersions` can take ten seconds.
const TIMEOUT_MS: u64 = 20_000;

/// Returns the bean with a metric of a table in the keyspace `system`.
pub fn system_table_metric(table: &str, metric: &str) -> String {
    format!("{}scope={table},name={metric}", SYSTEM_TABLES.trim_end_matches('*'))
}

/// The beans of one node.
#[derive(Clone, Copy)]
pub struct BeanReader<'a> {
    jmx: Option<&'a dyn Jmx>,
    /// `None` for the run's node.
    peer: Option<&'a str>,
}

impl<'a> BeanReader<'a> {
    /// Reads the run's node.
    pub fn own(node: &'a Node<impl Host>) -> Self {
        Self { jmx: node.optional_jmx(), peer: None }
    }

    /// Reads the node with this key, which may be the run's.
    pub fn peer(node: &'a Node<impl Host>, key: &'a str) -> Self {
        Self { jmx: node.optional_jmx(), peer: (key != node.facts().key).then_some(key) }
    }

    fn options(self) -> JmxOptions {
        let mut options = JmxOptions::default().with_timeout_ms(TIMEOUT_MS);
        options.node = self.peer.map(Into::into);
        options
    }

    /// Returns the value for each pair of a bean and an attribute, if all have one.
    pub fn read(self, attributes: &[(&str, &str)]) -> Option<Vec<BeanValue>> {
        let values = self.jmx?.read_attributes(attributes, &self.options()).ok()?;
        let values = Vec::from_iter(values.into_iter().flatten());
        (values.len() == attributes.len()).then_some(values)
    }

    /// Like [`Self::read`], for one bean.
    pub fn attributes<const N: usize>(
        self,
        bean: &str,
        names: [&str; N],
    ) -> Option<[BeanValue; N]> {
        self.read(&names.map(|name| (bean, name)))?.try_into().ok()
    }

    /// Returns one attribute, if it is a text that is not empty.
    pub fn text(self, bean: &str, name: &str) -> Option<String> {
        let [value] = self.attributes(bean, [name])?;
        value.as_str().filter(|text| !text.is_empty()).map(Into::into)
    }

    /// Returns the names of the beans that match a pattern.
    pub fn names(self, pattern: &str) -> Option<Vec<String>> {
        self.jmx?.bean_names(pattern, &self.options()).ok()
    }

    /// Returns the number of endpoints in gossip. Ask before a read that grows with the ring.
    pub fn endpoint_count(self) -> Option<u64> {
        let [up, down] =
            self.attributes(FAILURE_DETECTOR, ["UpEndpointCount", "DownEndpointCount"])?;
        up.as_u64()?.checked_add(down.as_u64()?)
    }
}
