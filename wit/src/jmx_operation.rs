//! The operations of `jmx-change`.
use alloc::{string::String, vec, vec::Vec};
use core::fmt;
use serde::{Deserialize, Serialize};

/// An operation of one of Cassandra's MBeans.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(tag = "operation", deny_unknown_fields)]
#[serde(rename_all = "kebab-case", rename_all_fields = "kebab-case")]
#[non_exhaustive]
pub enum JmxOperation {
    /// Fails the repairs that the node coordinates, and forgets those in which it takes part.
    TerminateRepairs,
    /// Returns the number of repairs that the node coordinates or takes part in. It only reads.
    CountRepairs,
    /// Does what `nodetool import` does. Returns the directories that have failed.
    ImportSstables {
        /// The keyspace's name, without quotes.
        keyspace: String,
        /// The table's name, without quotes.
        table: String,
        /// The absolute path from which Cassandra moves the SSTables.
        directory: String,
        /// Refuses SSTables with tokens that the node does not own.
        verify_tokens: bool,
    },
    /// Does what `nodetool refresh` does.
    LoadNewSstables {
        /// The keyspace's name, without quotes.
        keyspace: String,
        /// The table's name, without quotes.
        table: String,
    },
    /// Streams SSTables to the nodes that own their rows.
    BulkLoad {
        /// An absolute path that ends in `KEYSPACE/TABLE`.
        directory: String,
    },
}

impl JmxOperation {
    /// The names that a manifest may list.
    pub const NAMES: &[&str] = &[
        "terminate-repairs",
        "count-repairs",
        "import-sstables",
        "load-new-sstables",
        "bulk-load",
    ];

    /// Returns its name in a manifest.
    pub fn name(&self) -> &'static str {
        match self {
            Self::TerminateRepairs => "terminate-repairs",
            Self::CountRepairs => "count-repairs",
            Self::ImportSstables { .. } => "import-sstables",
            Self::LoadNewSstables { .. } => "load-new-sstables",
            Self::BulkLoad { .. } => "bulk-load",
        }
    }

    /// Returns `false` if it only reads.
    pub fn is_change(&self) -> bool {
        *self != Self::CountRepairs
    }

    /// Returns the keyspace and the table that it names.
    pub fn table(&self) -> Option<[&str; 2]> {
        match self {
            Self::ImportSstables { keyspace, table, .. }
            | Self::LoadNewSstables { keyspace, table } => Some([keyspace, table]),
            Self::TerminateRepairs | Self::CountRepairs | Self::BulkLoad { .. } => None,
        }
    }

    /// Returns the directory that it names.
    pub fn directory(&self) -> Option<&str> {
        match self {
            Self::ImportSstables { directory, .. } | Self::BulkLoad { directory } => {
                Some(directory)
            }
            Self::TerminateRepairs | Self::CountRepairs | Self::LoadNewSstables { .. } => None,
        }
    }

    /// Returns its name, then its keyspace, table and directory as far as it has them.
    pub fn words(&self) -> Vec<&str> {
        let mut words = vec![self.name()];
        words.extend(self.table().into_iter().flatten().chain(self.directory()));
        words
    }
}

impl fmt::Display for JmxOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.words().join(" "))
    }
}
