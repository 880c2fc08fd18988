//! The present settings of the replicated tables, as another node shows them.
use quorate_membership::{nodes, repair};
use quorate_sdk::{Cql, CqlOptions, Failure, Host, Node, NodeFacts, Replicas};

const TABLES: &str =
    "SELECT keyspace_name, table_name, gc_grace_seconds, flags FROM system_schema.tables";
const VIEWS: &str = "SELECT keyspace_name, view_name, gc_grace_seconds FROM system_schema.views";
const MAX_WITNESSES: usize = 3;
const TIMEOUT_MS: u64 = 15_000;

/// A table or view with more than one replica.
pub(crate) struct LiveTable {
    pub(crate) keyspace: String,
    pub(crate) name: String,
    pub(crate) gc_grace_seconds: u64,
    pub(crate) has_counters: bool,
}

impl LiveTable {
    pub(crate) fn qualified_name(&self) -> String {
        format!("{}.{}", self.keyspace, self.name)
    }
}

/// The tables, or the reason why they are unknown.
pub(crate) type LiveSchema = Result<Vec<LiveTable>, Failure>;

/// Reads the tables from the first other member that answers over CQL.
pub(crate) fn read(node: &Node<impl Host + Cql + Replicas>, members: &[NodeFacts]) -> LiveSchema {
    let replicated = repair::keyspaces(node.host())?;
    let mut failure = Failure::new("cql-unreachable", "no other node is up");
    for witness in nodes::observers(members, node.facts()).into_iter().take(MAX_WITNESSES) {
        match read_from(node.host(), witness) {
            Ok(mut tables) => {
                tables.retain(|table| replicated.contains(&table.keyspace));
                return Ok(tables);
            }
            Err(other) => failure = other,
        }
    }
    Err(failure)
}

fn read_from(host: &impl Cql, witness: &NodeFacts) -> LiveSchema {
    let options = CqlOptions {
        node: Some(witness.key.clone()),
        consistency: Some("ONE".into()),
        timeout_ms: Some(TIMEOUT_MS),
        ..CqlOptions::default()
    };
    let rows = [host.query(TABLES, &options)?.rows, host.query(VIEWS, &options)?.rows].concat();
    let tables = rows.iter().map(|row| {
        // A table with compact storage may have no flags, and a view has no such column.
        let flags = row.get(3).filter(|flags| !flags.is_null());
        Some(LiveTable {
            keyspace: row.first()?.as_str()?.into(),
            name: row.get(1)?.as_str()?.into(),
            gc_grace_seconds: row.get(2)?.as_u64()?,
            has_counters: match flags {
                Some(flags) => flags.as_array()?.iter().any(|flag| flag == "counter"),
                None => false,
            },
        })
    });
    let unreadable = || Failure::new("cql", "system_schema has unexpected values");
    tables.collect::<Option<_>>().ok_or_else(unreadable)
}
