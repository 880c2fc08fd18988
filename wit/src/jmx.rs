//! The documents and constants of `jmx` and `jmx-write`.
use crate::is_default;
use alloc::string::String;
use serde::{Deserialize, Serialize};

/// The error code for a node that cannot be read over JMX, although nodetool may work.
pub const JMX_UNAVAILABLE: &str = "jmx-unavailable";

/// The beans of a command whose manifest lists none. Operators have consented to exactly these, so
/// the list must never grow.
pub const DEFAULT_BEANS: &[&str] = &[
    "java.lang:type=GarbageCollector,*",
    "java.lang:type=Memory",
    "java.lang:type=MemoryPool,*",
    "java.nio:type=BufferPool,*",
    "org.apache.cassandra.metrics:*",
];

/// The node and the time limit of a call over JMX.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct JmxOptions {
    /// The key of the node. If absent, the current node.
    #[serde(skip_serializing_if = "is_default")]
    pub node: Option<String>,
    /// The time limit in milliseconds. If absent, a read has one minute, and a change 30 days.
    #[serde(skip_serializing_if = "is_default")]
    pub timeout_ms: Option<u64>,
}

impl JmxOptions {
    /// Reads the node with this key.
    #[must_use]
    pub fn with_node(self, key: &str) -> Self {
        Self { node: Some(key.into()), ..self }
    }

    /// Sets the time limit.
    #[must_use]
    pub fn with_timeout_ms(self, timeout_ms: u64) -> Self {
        Self { timeout_ms: Some(timeout_ms), ..self }
    }
}

/// An attribute that a command may set through `jmx-write`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct WritableAttribute {
    /// The name or pattern of beans in one of Cassandra's own domains.
    pub bean: String,
    /// The attribute's name, without wildcards.
    pub attribute: String,
}

impl WritableAttribute {
    /// Pairs a pattern of beans with an attribute's name.
    pub fn new(bean: &str, attribute: &str) -> Self {
        Self { bean: bean.into(), attribute: attribute.into() }
    }
}
