//! Streams and other transfers of a stage that leaves the ring as it is.
use crate::is_default;
use serde::{Deserialize, Serialize};

/// The streams that each run of a stage starts. The host shows their bytes, and reports a stall.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct Streams {
    /// The kind of streams.
    pub kind: StreamKind,
    /// The host reports a stall after this many milliseconds without a streamed byte. If absent,
    /// after 30 minutes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stall_ms: Option<u64>,
}

impl Streams {
    /// Describes streams of one kind.
    pub fn new(kind: StreamKind, stall_ms: Option<u64>) -> Self {
        Self { kind, stall_ms }
    }
}

/// The kinds of [`Streams`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum StreamKind {
    /// The run's node fetches its ranges with `nodetool rebuild`.
    Rebuild,
    /// The run's node sends SSTables, with `sstableloader` or the JMX operation `bulkLoad`.
    BulkLoad,
}

/// The data that each run of a stage sends or fetches. A plan shows its size and the expected time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[non_exhaustive]
pub struct DataTransfer {
    /// The limit that the command keeps on each node, if it has one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub bytes_per_second: Option<u64>,
}

impl DataTransfer {
    /// Describes a transfer with this limit.
    pub fn new(bytes_per_second: Option<u64>) -> Self {
        Self { bytes_per_second }
    }
}
