//! Reads over JMX that save a start of nodetool, and the beans that a command lists for them as
//! `optional_jmx` of `export_command!`.
//!
//! Each read gives a whole answer or `None`. `None` says nothing about the node, least of all that
//! it is stopped: the caller then runs nodetool, whose answer or error counts.
use quorate_sdk::{BeanValue, Host, Jmx, JmxOptions, Node};
use std::collections::BTreeSet;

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
/// One bean of each thread pool. A node has a pool for each repair that it coordinates.
pub const THREAD_POOLS: &str = "org.apache.cassandra.metrics:type=ThreadPools,name=ActiveTasks,*";
/// The `optional_jmx_change` with which a command ends a hung repair. It needs [`THREAD_POOLS`].
pub const REPAIR_OPERATIONS: [&str; 2] = ["count-repairs", "terminate-repairs"];
/// The beans of [`system_table_metric`].
pub const SYSTEM_TABLES: &str = "org.apache.cassandra.metrics:type=Table,keyspace=system,*";

/// A node that hangs has nodetool's time limit too. `SchemaVersions` can take ten seconds.
const TIMEOUT_MS: u64 = 20_000;
/// The largest token map that is read. The journal keeps 40 bytes for each token.
const MAX_TOKENS: u64 = 4096;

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

    /// Reads attributes of [`STORAGE_SERVICE`] that grow with the tokens, if the ring has few.
    pub fn in_small_ring<const N: usize>(self, names: [&str; N]) -> Option<[BeanValue; N]> {
        let [own] = self.attributes(STORAGE_SERVICE, ["Tokens"])?;
        if self.endpoint_count()?.saturating_mul(own.as_array()?.len() as u64) > MAX_TOKENS {
            return None;
        }
        self.attributes(STORAGE_SERVICE, names)
    }

    /// Counts the rows of `nodetool status`, if the ring is small and no node joins, leaves or
    /// moves. Needs [`STORAGE_SERVICE`] and [`FAILURE_DETECTOR`].
    pub fn stable_ring(self) -> Option<RingCounts> {
        let [owners, live, changing @ ..] = self.in_small_ring(RING_ATTRIBUTES)?;
        // Gossip also has live nodes that own no tokens.
        let owners: BTreeSet<&str> =
            owners.as_object()?.values().map(BeanValue::as_str).collect::<Option<_>>()?;
        let live = BTreeSet::from_iter(live.as_array()?.iter().filter_map(BeanValue::as_str));
        let counts = RingCounts { members: owners.len(), up: owners.intersection(&live).count() };
        let is_stable = changing.iter().all(|list| list.as_array().is_some_and(Vec::is_empty));
        (is_stable && counts.up > 0).then_some(counts)
    }
}

const RING_ATTRIBUTES: [&str; 5] =
    ["TokenToEndpointMap", "LiveNodes", "JoiningNodes", "LeavingNodes", "MovingNodes"];

/// A node's view of a ring that does not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RingCounts {
    /// The nodes that own tokens.
    pub members: usize,
    /// Those of them that it sees as up.
    pub up: usize,
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Scripted, attribute_values};

    #[test]
    fn stable_ring_counts_only_owners_of_tokens() {
        let read = |bean: &str, names: &[&str], values: &[BeanValue]| {
            let words = String::from_iter(names.iter().map(|name| format!(" {bean} {name}")));
            let values = Vec::from_iter(values.iter().cloned().map(Ok));
            (&*format!("jmx read{words}").leak(), attribute_values(&values))
        };
        let list = |text: &str| BeanValue::from_iter(text.split_whitespace());
        for (live, moving, expected) in [
            ("a outsider", list(""), Some(RingCounts { members: 2, up: 1 })),
            ("outsider", list(""), None),
            ("a b", list("b"), None),
            ("a b", BeanValue::Null, None),
        ] {
            let owners = BeanValue::from_iter([("1", "b"), ("2", "a"), ("3", "b")]);
            let ring = [owners, list(live), list(""), list(""), moving];
            let counts = ["UpEndpointCount", "DownEndpointCount"];
            let host = Scripted::new([
                read(STORAGE_SERVICE, &["Tokens"], &[list("2")]),
                read(FAILURE_DETECTOR, &counts, &[2.into(), 1.into()]),
                read(STORAGE_SERVICE, &RING_ATTRIBUTES, &ring),
            ]);
            assert_eq!(BeanReader::own(&host.node("UN").with_jmx()).stable_ring(), expected);
            host.assert_finished();
        }
    }
}
