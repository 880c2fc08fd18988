//! The keyspaces and the user tables, which CQL statements may change. A change reaches all nodes
//! at once, and the quorum judge watches only the keyspaces of the spec.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use quorate_oracle::HeldRange;

use crate::sim_spec::KeyspaceSpec;

/// A keyspace with the replicas of its ranges.
pub(crate) type PlacedKeyspace = Arc<(KeyspaceSpec, Vec<HeldRange>)>;

/// The types that a user table's columns may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UserType {
    Int,
    Bigint,
    Text,
}

/// What nodes report of a user table, whatever its rows are.
#[derive(Clone, Copy, Debug, Default)]
pub struct SimTable {
    /// The size on each node's disk.
    pub bytes: u64,
    /// Whether the table uses `TimeWindowCompactionStrategy`.
    pub is_twcs: bool,
}

/// A table with one copy of its rows, which never expire. The first column is the primary key.
#[derive(Debug, Default)]
pub(crate) struct UserTable {
    pub(crate) columns: Vec<(String, UserType)>,
    pub(crate) comment: String,
    pub(crate) has_counters: bool,
    /// The name of a secondary index that has a table of its own, unlike SAI.
    pub(crate) index: Option<String>,
    /// `None` stands for Cassandra's default.
    pub(crate) gc_grace_seconds: Option<u32>,
    /// The time of its `CREATE TABLE` since 1970; zero if it has always existed.
    pub(crate) created_at: Duration,
    pub(crate) facts: SimTable,
    /// By key and then by column: a write's timestamp and its value.
    pub(crate) rows: BTreeMap<String, BTreeMap<String, (i64, String)>>,
}

pub(crate) struct Schema {
    pub(crate) keyspaces: Vec<PlacedKeyspace>,
    /// By keyspace and name.
    pub(crate) tables: BTreeMap<(String, String), UserTable>,
    /// The number of changes so far.
    pub(crate) changes: u64,
    /// The statements on roles and replication that have succeeded.
    pub(crate) admin_statements: Vec<String>,
}

impl Schema {
    /// Gives each user keyspace the empty table `items`.
    pub(crate) fn new(keyspaces: &[KeyspaceSpec], ranges: Vec<Vec<HeldRange>>) -> Self {
        let items = |keyspace: &KeyspaceSpec| {
            let columns = vec![("id".into(), UserType::Int), ("name".into(), UserType::Text)];
            ((keyspace.name.clone(), "items".into()), UserTable { columns, ..UserTable::default() })
        };
        Self {
            keyspaces: keyspaces.iter().cloned().zip(ranges).map(Arc::new).collect(),
            tables: keyspaces.iter().filter(|it| !it.is_system()).map(items).collect(),
            changes: 0,
            admin_statements: Vec::new(),
        }
    }

    /// Returns a keyspace's secondary indexes as nodetool names them: `TABLE.INDEX`.
    pub(crate) fn indexes(&self, keyspace: &str) -> Vec<String> {
        let own = self.tables.iter().filter(|(name, _)| name.0 == keyspace);
        own.filter_map(|(name, table)| Some(format!("{}.{}", name.1, table.index.as_ref()?)))
            .collect()
    }

    pub(crate) fn keyspace(&self, name: &str) -> Option<PlacedKeyspace> {
        self.keyspaces.iter().find(|it| it.0.name == name).cloned()
    }
}
