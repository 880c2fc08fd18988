//! Keeps a decommission from skipping the ranges that an earlier one has sent.
//!
//! Cassandra records each finished stream session of a decommission in a system table, and never
//! sends those ranges again (CASSANDRA-16290). That is right only while the node stays leaving. A
//! restart ends that state but keeps the table, and the receivers then miss all further writes.
use quorate_lifecycle::{
    Line, Release,
    beans::{self, BeanReader},
};
use quorate_sdk::{
    Cql, CqlChange, CqlOptions, Failure, Host, Node, NodeFacts, Nodetool, OnLost, cql::quote_string,
};
use std::collections::BTreeSet;

/// From 4.0 on, Cassandra writes both tables, and a start fills an empty new one from the old one.
const TABLES: [&str; 2] = ["transferred_ranges", "transferred_ranges_v2"];
const TIMEOUT_MS: u64 = 600_000;

/// A way to remove entries from the table.
#[derive(Clone, Copy)]
pub(crate) enum TableAccess<'a> {
    /// The command has no CQL.
    Unavailable,
    /// The node's own CQL port.
    Own(&'a dyn Cql, &'a dyn CqlChange),
    /// The CQL port of another node. From there only a `TRUNCATE` reaches the table, on all nodes.
    /// That loses nothing, since no other node is leaving.
    Peer(&'a dyn CqlChange, &'a NodeFacts),
}

/// The table of a node that may have entries.
pub(crate) struct TransferTable<'a, H> {
    node: &'a Node<H>,
    /// The table that a decommission reads.
    name: &'static str,
    /// All tables that a decommission writes.
    copies: &'static [&'static str],
}

impl<'a, H: Host + Nodetool> TransferTable<'a, H> {
    /// Returns `None` if the table is known to be empty. Needs neither CQL nor the node's files.
    pub(crate) fn find_used(node: &'a Node<H>) -> Result<Option<Self>, Failure> {
        let line = Release::of(node.facts()).or_else(|_| Release::of(&node.refresh()?))?.line();
        // A decommission can resume since 3.10.
        if line < Line(3, 10) {
            return Ok(None);
        }
        let index = usize::from(line >= Line(4, 0));
        let table = Self { node, name: TABLES[index], copies: &TABLES[..=index] };
        if table.is_unwritten() {
            return Ok(None);
        }
        let context = "cannot check for an earlier decommission of this node";
        Ok(table.has_sstables().map_err(|failure| failure.because(context))?.then_some(table))
    }

    /// Returns `true` if JMX shows no SSTable, and no write since the start. The replay of the
    /// commit log counts as writes, so no flush is needed.
    fn is_unwritten(&self) -> bool {
        let [sstables, writes] = ["LiveSSTableCount", "WriteLatency"]
            .map(|metric| beans::system_table_metric(self.name, metric));
        let counts = BeanReader::own(self.node).read(&[(&sstables, "Value"), (&writes, "Count")]);
        counts.is_some_and(|counts| counts.iter().all(|count| count.as_u64() == Some(0)))
    }

    fn has_sstables(&self) -> Result<bool, Failure> {
        let run = |words: &[&str]| {
            let call = self.node.nodetool(words.iter().copied()).timeout_ms(Some(TIMEOUT_MS));
            call.on_lost(OnLost::Again).internal().check()?.stdout.text()
        };
        run(&["flush", "system", self.name])?;
        let stats = run(&["tablestats", &format!("system.{}", self.name)])?;
        let count = stats.lines().find_map(|line| line.trim().strip_prefix("SSTable count: "));
        let unknown = || Failure::new("nodetool", "nodetool tablestats shows no SSTable count");
        count.map(|count| count != "0").ok_or_else(unknown)
    }

    /// Checks that the entries can be read. Changes nothing.
    pub(crate) fn check(&self, cql: &dyn Cql) -> Result<(), Failure> {
        self.entries(cql).map(drop).map_err(|failure| self.refusal(&failure))
    }

    /// Removes all entries, for a node that is not leaving.
    pub(crate) fn clear(&self, access: TableAccess) -> Result<(), Failure> {
        if self.remove_all(access).map_err(|failure| self.refusal(&failure))? {
            self.node.warn(&format!(
                "an earlier decommission of this node was aborted: cleared system.{}, so that \
                 Cassandra streams all ranges again",
                self.name
            ));
        }
        Ok(())
    }

    /// Returns `false` if the table had only tombstones.
    fn remove_all(&self, access: TableAccess) -> Result<bool, Failure> {
        let (had_entries, has_entries) = match access {
            TableAccess::Unavailable => return Err(no_cql()),
            TableAccess::Own(cql, change) => {
                let entries = self.entries(cql)?;
                self.delete(change, &entries, "")?;
                (!entries.is_empty(), !self.entries(cql)?.is_empty())
            }
            TableAccess::Peer(change, peer) => {
                let via = CqlOptions { node: Some(peer.key.clone()), ..local() };
                for statement in self.truncations() {
                    change.execute(&statement, &via)?;
                }
                (true, self.has_sstables()?)
            }
        };
        match has_entries {
            true => Err(Failure::new("cql", "the entries are still there")),
            false => Ok(had_entries),
        }
    }

    /// Removes the entries from before the start of the running Cassandra, for a node that is
    /// leaving. Returns `true` if there were any.
    pub(crate) fn clear_outdated(&self, access: TableAccess) -> Result<bool, Failure> {
        let TableAccess::Own(cql, change) = access else { return Err(no_cql()) };
        let before = self.entries(cql)?;
        let started_s = self.node.refresh()?.live.and_then(|live| live.generation);
        let unknown = || Failure::new("nodetool", "the node shows no gossip generation");
        let started_us = started_s.ok_or_else(unknown)?.saturating_mul(1_000_000);
        self.delete(change, &before, &format!(" USING TIMESTAMP {started_us}"))?;
        Ok(!before.is_subset(&self.entries(cql)?))
    }

    /// Returns the keyspace and the receiver of each entry. Only a decommission writes any.
    fn entries(&self, cql: &dyn Cql) -> Result<BTreeSet<(String, String)>, Failure> {
        let query = format!("SELECT keyspace_name, peer FROM system.{}", self.name);
        let rows = cql.query(&query, &local())?.rows;
        let entries =
            rows.iter().map(|row| Some((row.first()?.as_str()?.into(), row.get(1)?.to_string())));
        entries.collect::<Option<_>>().ok_or_else(|| Failure::new("cql", "unexpected columns"))
    }

    fn delete(
        &self,
        change: &dyn CqlChange,
        entries: &BTreeSet<(String, String)>,
        using: &str,
    ) -> Result<(), Failure> {
        for keyspace in BTreeSet::from_iter(entries.iter().map(|entry| quote_string(&entry.0))) {
            for table in self.copies {
                let key = format!("operation = 'Unbootstrap' AND keyspace_name = {keyspace}");
                change
                    .execute(&format!("DELETE FROM system.{table}{using} WHERE {key}"), &local())?;
            }
        }
        Ok(())
    }

    fn truncations(&self) -> Vec<String> {
        self.copies.iter().map(|table| format!("TRUNCATE system.{table}")).collect()
    }

    fn refusal(&self, cause: &Failure) -> Failure {
        let message = format!(
            "an earlier decommission of this node was aborted, and another one would lose data \
             unless system.{} is cleared. Run `{}` in cqlsh and retry, or start a job with a CQL \
             login that may read and modify the keyspace system. This job cannot clear it: {cause}",
            self.name,
            self.truncations().join("; ")
        );
        Failure::new("refused", message)
    }
}

fn local() -> CqlOptions {
    CqlOptions { consistency: Some("ONE".into()), ..CqlOptions::default() }
}

fn no_cql() -> Failure {
    Failure::new("cql", "the command has no CQL access to this node")
}
