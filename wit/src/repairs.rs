//! The ranges that a job has repaired, and those that are left.
use crate::{Range, is_default};
use alloc::{string::String, vec::Vec};
use serde::{Deserialize, Serialize};

/// The tokens after `start`, up to and including `end`. It may wrap around the ring.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct TokenSpan {
    /// The start token, exclusive, in nodetool's format.
    pub start: String,
    /// The end token, inclusive, in nodetool's format.
    pub end: String,
}

impl From<&Range> for TokenSpan {
    fn from(range: &Range) -> Self {
        Self { start: range.start.clone(), end: range.end.clone() }
    }
}

/// One repair for which Cassandra has reported success.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RepairedRanges {
    /// The keyspace.
    pub keyspace: String,
    /// The tables; empty for every table that existed at `began_ms`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tables: Vec<String>,
    /// The tables that were left out on purpose.
    #[serde(default, skip_serializing_if = "is_default")]
    pub excluded_tables: Vec<String>,
    /// The only data center whose replicas took part; `None` if all replicas did.
    #[serde(default, skip_serializing_if = "is_default")]
    pub data_center: Option<String>,
    /// Only data that was not marked as repaired took part.
    #[serde(default, skip_serializing_if = "is_default")]
    pub incremental: bool,
    /// The start of the repair, in milliseconds since 1970.
    pub began_ms: u64,
    /// The tokens.
    pub ranges: Vec<TokenSpan>,
}

impl RepairedRanges {
    /// Returns `true` if the repair included this table, provided that the table existed.
    pub fn covers_table(&self, table: &str) -> bool {
        let has = |names: &[String]| names.iter().any(|name| name == table);
        (self.tables.is_empty() || has(&self.tables)) && !has(&self.excluded_tables)
    }
}

/// The repair that a run wants. A journalled repair counts if it did at least as much.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RepairQuery {
    /// The keyspace.
    pub keyspace: String,
    /// A repair counts only if it included all of these tables; without any, every table.
    #[serde(default, skip_serializing_if = "is_default")]
    pub tables: Vec<String>,
    /// Only the replicas in this data center matter, and they divide the ring among themselves.
    #[serde(default, skip_serializing_if = "is_default")]
    pub data_center: Option<String>,
    /// Incremental repairs count too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub incremental: bool,
    /// A repair counts only if it began at this time or later, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "is_default")]
    pub since_ms: u64,
    /// Asks for [`RemainingRanges::shared`] too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub shared: bool,
}

/// The ranges that are not repaired yet. None crosses a token of the current ring, and each has at
/// least two replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct RemainingRanges {
    /// The node's work: its primary ranges at the start of the stage, as far as it still holds
    /// them, and ranges that it has taken over from other nodes of the stage.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ranges: Vec<Range>,
    /// The work of other unfinished nodes, as far as its replicas are those of one of `ranges`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub shared: Vec<Range>,
    /// Ranges that have moved, and that no unfinished node of the stage holds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stranded: Vec<Range>,
    /// Keys of the nodes of the stage that would repair stranded ranges if they ran again.
    #[serde(default, skip_serializing_if = "is_default")]
    pub retry: Vec<String>,
}

/// The ring as the job knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct RingState {
    /// Changes when tokens, members or keyspaces change.
    pub id: String,
    /// The current node is no longer in the ring.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_left: bool,
}
