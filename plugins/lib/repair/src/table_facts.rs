//! Reads the names, settings and sizes of tables: over CQL or JMX if possible, which start no JVM,
//! and otherwise with `nodetool tablestats`.
use quorate_lifecycle::{
    Release,
    beans::{self, BeanReader},
    nodetool::TableStats,
};
use quorate_sdk::{
    Cql, CqlOptions, CqlRows, Failure, Host, Node, PeerScript, Script, bean_property,
};
use std::{cell::OnceCell, collections::BTreeMap};

const SIZES: &str = "SELECT keyspace_name, table_name, mebibytes FROM system_views.disk_usage";
const CQL_TIMEOUT_MS: u64 = 15_000;

/// A table or a materialized view.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Table {
    pub(crate) keyspace: String,
    pub(crate) name: String,
    /// Whether it uses TimeWindowCompactionStrategy; `None` if that is unknown.
    pub(crate) is_twcs: Option<bool>,
    pub(crate) gc_grace_seconds: Option<u64>,
    /// The size on disk, or for an incremental repair its unrepaired part. 0 in the schema.
    pub(crate) bytes: u64,
}

pub(crate) type Tables = Result<Vec<Table>, Failure>;

/// The facts of one run's node. Each source is asked at most once.
pub(crate) struct TableFacts<'a, H> {
    node: &'a Node<H>,
    is_incremental: bool,
    schema: OnceCell<Tables>,
    stats: OnceCell<Tables>,
}

/// Only 5.0 and later show the compaction strategy in `nodetool tablestats`.
fn from_stats(all: Vec<TableStats>, shows_twcs: bool, only_unrepaired: bool) -> Vec<Table> {
    let convert = |stats: TableStats| {
        let left_out = if only_unrepaired { stats.percent_repaired / 100.0 } else { 0.0 };
        Table {
            keyspace: stats.keyspace,
            name: stats.name,
            is_twcs: shows_twcs.then_some(stats.is_twcs),
            gc_grace_seconds: None,
            bytes: (stats.bytes as f64 * (1.0 - left_out)) as u64,
        }
    };
    all.into_iter().map(convert).collect()
}

fn unreadable(source: &str) -> Failure {
    Failure::new("nodetool", format!("cannot parse the answer of {source}"))
}

/// Reads one table without a name for each keyspace, with the size of all its tables. Unlike the
/// beans of 5,000 tables, these are few enough for the journal.
fn keyspace_totals(reader: BeanReader<'_>) -> Option<Vec<Table>> {
    let names = reader.names(beans::KEYSPACE_SIZES).filter(|names| !names.is_empty())?;
    let sizes = reader.read(&Vec::from_iter(names.iter().map(|name| (name.as_str(), "Value"))))?;
    let totals = names.iter().zip(sizes).map(|(name, size)| {
        let keyspace = bean_property(name, "keyspace")?;
        Some(Table { keyspace: keyspace.into(), bytes: size.as_u64()?, ..Table::default() })
    });
    totals.collect()
}

/// Returns `false` for the totals of keyspaces.
pub(crate) fn has_names(tables: &[Table]) -> bool {
    tables.iter().all(|table| !table.name.is_empty())
}

/// Reads the sizes on the run's node. Without `by_table`, they may be the totals of keyspaces.
pub(crate) fn own_sizes(node: &Node<impl Host + Script>, by_table: bool) -> Tables {
    let totals = if by_table { None } else { keyspace_totals(BeanReader::own(node)) };
    totals.map_or_else(|| own_stats(node, false), Ok)
}

/// Reads the tables of the run's node with nodetool.
fn own_stats(node: &Node<impl Host + Script>, only_unrepaired: bool) -> Tables {
    let shows_twcs = Release::of(node.facts()).is_ok_and(|it| it.shows_time_windows());
    Ok(from_stats(TableStats::ask(node)?, shows_twcs, only_unrepaired))
}

/// Like [`own_sizes`], on another target.
pub(crate) fn peer_sizes(node: &Node<impl Host + PeerScript>, key: &str, by_table: bool) -> Tables {
    let stats = || Ok(from_stats(TableStats::ask_peer(node, key)?, false, false));
    let totals = if by_table { None } else { keyspace_totals(BeanReader::peer(node, key)) };
    totals.map_or_else(stats, Ok)
}

impl<'a, H: Host + Cql + Script> TableFacts<'a, H> {
    pub(crate) fn new(node: &'a Node<H>, is_incremental: bool) -> Self {
        Self { node, is_incremental, schema: OnceCell::new(), stats: OnceCell::new() }
    }

    fn query(&self, statement: &str, node: Option<&String>) -> Result<CqlRows, Failure> {
        let options = CqlOptions {
            node: node.cloned(),
            consistency: Some("ONE".into()),
            timeout_ms: Some(CQL_TIMEOUT_MS),
            ..CqlOptions::default()
        };
        Ok(self.node.host().query(statement, &options)?)
    }

    /// Returns all tables and views, as CQL shows them.
    pub(crate) fn schema(&self) -> Result<&[Table], Failure> {
        self.schema.get_or_init(|| self.schema_on(None)).as_deref().map_err(Failure::clone)
    }

    /// Like [`Self::all`], but first asks this member, since the run's node may have left the ring.
    pub(crate) fn all_on(&self, member: Option<&String>) -> Tables {
        self.schema_on(member).or_else(|_| self.all().map(Vec::from))
    }

    fn schema_on(&self, node: Option<&String>) -> Tables {
        let read = |column: &str, source: &str| -> Tables {
            let columns = format!("keyspace_name, {column}, compaction, gc_grace_seconds");
            let found = self.query(&format!("SELECT {columns} FROM {source}"), node)?;
            let tables = found.rows.iter().map(|row| {
                let [keyspace, name, compaction, grace] = &row[..] else { return None };
                let class = compaction["class"].as_str();
                Some(Table {
                    keyspace: keyspace.as_str()?.into(),
                    name: name.as_str()?.into(),
                    is_twcs: class.map(|it| it.ends_with("TimeWindowCompactionStrategy")),
                    gc_grace_seconds: grace.as_u64(),
                    bytes: 0,
                })
            });
            tables.collect::<Option<_>>().ok_or_else(|| unreadable(source))
        };
        let tables = read("table_name", "system_schema.tables")?;
        Ok([tables, read("view_name", "system_schema.views")?].concat())
    }

    fn stats(&self) -> Result<&[Table], Failure> {
        let read = || own_stats(self.node, self.is_incremental);
        self.stats.get_or_init(read).as_deref().map_err(Failure::clone)
    }

    /// Returns all tables and views.
    pub(crate) fn all(&self) -> Result<&[Table], Failure> {
        self.schema().or_else(|_| self.stats()).map_err(|it| it.because("cannot list the tables"))
    }

    /// Completes an answer of [`Self::sizes`], which has no names or lacks the empty tables. A
    /// table may then be listed twice.
    pub(crate) fn with_all_names(&self, sizes: &[Table]) -> Tables {
        if has_names(sizes) {
            Ok([sizes, self.all()?].concat())
        } else {
            self.stats().map(Vec::from)
        }
    }

    /// Asks a node, by default the run's, for its sizes over CQL.
    pub(crate) fn disk_usage(&self, node: Option<&String>) -> Tables {
        let rows = self.query(SIZES, node)?.rows;
        let tables = rows.iter().map(|row| {
            let [keyspace, name, mebibytes] = &row[..] else { return None };
            Some(Table {
                keyspace: keyspace.as_str()?.into(),
                name: name.as_str()?.into(),
                bytes: mebibytes.as_u64()?.saturating_mul(1 << 20),
                ..Table::default()
            })
        });
        tables.collect::<Option<_>>().ok_or_else(|| unreadable("system_views.disk_usage"))
    }

    /// Returns the size of each table that has data: the largest on this node and on `peers`. A
    /// node that has lost its data would otherwise repair everything in one segment. Peers are
    /// asked only over CQL, and may not answer. With `by_keyspace`, the tables may have no names.
    pub(crate) fn sizes(&self, peers: &[&String], by_keyspace: bool) -> Tables {
        let read = |node| self.disk_usage(node).ok();
        // No virtual table has the unrepaired size.
        let Some(own) = (!self.is_incremental).then(|| read(None)).flatten() else {
            let totals = (by_keyspace && !self.is_incremental)
                .then(|| keyspace_totals(BeanReader::own(self.node)));
            return totals.flatten().map_or_else(|| self.stats().map(Vec::from), Ok);
        };
        let mut largest = BTreeMap::<_, u64>::new();
        for Table { keyspace, name, bytes, .. } in
            peers.iter().filter_map(|key| read(Some(key))).flatten().chain(own)
        {
            largest.entry((keyspace, name)).and_modify(|it| *it = bytes.max(*it)).or_insert(bytes);
        }
        let table = |((keyspace, name), bytes)| Table { keyspace, name, bytes, ..Table::default() };
        Ok(largest.into_iter().map(table).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Scripted, attribute_values, bean_names, printed};

    #[test]
    fn keyspace_without_a_size_is_measured_by_nodetool() {
        for (size, expected) in [(Ok(7.into()), 7), (Err("no-bean"), 9)] {
            let list = &*format!("jmx names {}", beans::KEYSPACE_SIZES).leak();
            let host = Scripted::new([
                (list, bean_names(&["d:keyspace=shop,name=n"])),
                ("jmx read d:keyspace=shop,name=n Value", attribute_values(&[size])),
                ("script [] {quorate:nodetool}", printed("shop carts 9 0 0 0 0 0")),
            ]);
            let sizes = own_sizes(&host.node("UN").with_jmx(), false).unwrap();
            assert_eq!((sizes[0].keyspace.as_str(), sizes[0].bytes), ("shop", expected));
        }
    }
}
