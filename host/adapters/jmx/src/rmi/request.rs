//! The reads of a session. No request changes a node, so each may be sent twice.
use crate::{serial::ReadError, value::JavaValue};

/// The result of one attribute, operation or search.
pub(crate) type Reply = Result<JavaValue, ReadError>;

/// One call to a node.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Request<'a> {
    Attribute {
        bean: &'a str,
        name: &'a str,
    },
    /// Has one reply for each name.
    Attributes {
        bean: &'a str,
        names: &'a [&'a str],
    },
    /// Replies with the sorted names of the beans that match.
    Names {
        pattern: &'a str,
    },
    Invoke(Operation<'a>),
}

/// The operations that only read. Any other needs a `SingleCall`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Operation<'a> {
    /// The data center of the node with this address.
    Datacenter(&'a str),
    /// The rack of the node with this address.
    Rack(&'a str),
    /// The replication settings of this keyspace.
    KeyspaceReplication(&'a str),
    /// The ranges of this keyspace with their replicas.
    DescribeRing(&'a str),
    /// The state of the cluster metadata service, from Cassandra 6.0.
    DescribeCms,
}

impl<'a> Operation<'a> {
    /// Returns the bean, the operation's name and its argument.
    pub(super) fn parts(self) -> (&'static str, &'static str, Option<&'a str>) {
        const SNITCH: &str = "org.apache.cassandra.db:type=EndpointSnitchInfo";
        const STORAGE: &str = "org.apache.cassandra.db:type=StorageService";
        const CMS: &str = "org.apache.cassandra.tcm:type=CMSOperations";
        match self {
            Self::Datacenter(address) => (SNITCH, "getDatacenter", Some(address)),
            Self::Rack(address) => (SNITCH, "getRack", Some(address)),
            Self::KeyspaceReplication(name) => (STORAGE, "getKeyspaceReplicationInfo", Some(name)),
            Self::DescribeRing(keyspace) => (STORAGE, "describeRingJMX", Some(keyspace)),
            Self::DescribeCms => (CMS, "describeCMS", None),
        }
    }
}
