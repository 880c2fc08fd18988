//! Watches and empties tables on all nodes, from the one run of a stage.
//!
//! Hints and batches need no wait. Cassandra discards those from before a truncation
//! (`Hint.applyFuture`, `BatchlogManager`), and any that it applies count as writes.
use crate::{
    schema_report::short_list,
    table_metrics::{
        Counts, ROWS, TableMetric, WRITES, growth, has_client_writes, is_idle, read_both, total,
    },
};
use quorate_sdk::{CqlChange, CqlOptions, Failure, Host, Node, PeerScript};
use std::collections::{BTreeMap, BTreeSet};

/// Longer than Cassandra's own limit, after which a node drops a request that has not begun.
const STATEMENT_TIMEOUT_MS: u64 = 600_000;
const IDLE_POLLS: usize = 1200;
/// Half of the calls that a run may make in a small ring. In a large one, it has 40 for each node.
const MAX_IDLE_READS: usize = 5000;
const MAX_IDLE_READS_PER_NODE: usize = 10;
const IDLE_PAUSE_MS: u64 = 500;

/// The chosen tables and their views, on all nodes.
pub(crate) struct ClusterTables<'a, H> {
    pub(crate) node: &'a Node<H>,
    pub(crate) keys: Vec<String>,
    pub(crate) bases: Vec<String>,
    /// The base table of each view.
    pub(crate) views: BTreeMap<String, String>,
}

impl<H: Host + PeerScript + CqlChange> ClusterTables<'_, H> {
    /// Returns each table's sum over the nodes.
    fn sums(&self, metrics: [TableMetric; 2], tables: &[String]) -> Result<Vec<Counts>, Failure> {
        let mut sums = vec![[0; 2]; tables.len()];
        for key in &self.keys {
            let counts = read_both(self.node, key, metrics, tables)?;
            sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum = total([*sum, count]));
        }
        Ok(sums)
    }

    /// Returns the base tables that have rows on some node, or whose views have.
    fn filled_tables(&self) -> Result<BTreeSet<String>, Failure> {
        let tables = Vec::from_iter(self.bases.iter().chain(self.views.keys()).cloned());
        let filled = tables.iter().zip(self.sums(ROWS, &tables)?).filter(|(_, sum)| *sum != [0; 2]);
        Ok(filled.map(|(table, _)| self.views.get(table).unwrap_or(table).clone()).collect())
    }

    pub(crate) fn write_counts(&self) -> Result<Counts, Failure> {
        self.sums(WRITES, &self.bases).map(total)
    }

    /// Returns the write counts, if no client writes for this time.
    pub(crate) fn require_quiet(&self, quiet_ms: u64) -> Result<Counts, Failure> {
        self.node.progress("counting writes");
        let before = self.sums(WRITES, &self.bases)?;
        self.node.sleep_ms(quiet_ms);
        let after = self.sums(WRITES, &self.bases)?;
        let written =
            (0..after.len()).filter(|at| has_client_writes(growth(before[*at], after[*at])));
        let Some(names) = short_list(written.map(|at| self.bases[at].clone()).collect()) else {
            return Ok(total(after));
        };
        let advice = "stop the clients, wait until hints and batches are delivered, and retry";
        Err(Failure::new("refused", format!("writes still arrive in {names}: {advice}")))
    }

    /// Waits until no earlier `TRUNCATE` can still run. Each holds a thread of `MutationStage` from
    /// start to end, so one idle moment of that pool is proof. Returns the number of reads.
    pub(crate) fn wait_for_truncations(&self) -> Result<usize, Failure> {
        let mut polls = 0;
        for key in &self.keys {
            while !is_idle(self.node, key)? {
                polls += 1;
                if polls == IDLE_POLLS {
                    let why = format!(
                        "a TRUNCATE may still run on {key}, whose MutationStage is never idle: see \
                         its log, reduce the writes to other tables, and retry"
                    );
                    return Err(Failure::new("refused", why));
                }
                if polls % 20 == 1 {
                    self.node.progress(&format!("waiting for the end of a TRUNCATE on {key}"));
                }
                self.node.sleep_ms(IDLE_PAUSE_MS);
            }
        }
        Ok(self.keys.len() + polls)
    }

    /// Truncates the base tables, and checks that no node has kept a row. `done` counts the tables
    /// that are truncated. Those of an earlier attempt are left out if they are still empty.
    pub(crate) fn truncate(&self, done: &mut usize) -> Result<(), Failure> {
        let filled = if *done > 0 { self.filled_tables()? } else { BTreeSet::new() };
        let (count, mut reads) = (self.bases.len() as u64, 0);
        for (at, table) in self.bases.iter().enumerate() {
            if reads > MAX_IDLE_READS.max(MAX_IDLE_READS_PER_NODE * self.keys.len()) {
                let why = format!(
                    "TRUNCATE has timed out too often, after {at} of {count} tables: run `nodetool \
                     settimeout truncate 500000` on all nodes, and retry"
                );
                return Err(Failure::new("refused", why));
            }
            // Even an empty table needs one TRUNCATE, so that its hints are discarded.
            if at >= *done || filled.contains(table) {
                self.node.progress_of(&format!("truncating {table}"), at as u64, count);
                reads += self.truncate_table(table)?;
                *done = (at + 1).max(*done);
            }
        }
        // A node that cannot stop a compaction keeps its rows, and still reports success. A read
        // repair can copy rows from a slow node into the memtable of an emptied one.
        short_list(Vec::from_iter(self.filled_tables()?)).map_or(Ok(()), |names| {
            let advice = "stop its readers and writers, see `nodetool compactionstats`, and retry";
            Err(Failure::new("refused", format!("TRUNCATE has left rows in {names}: {advice}")))
        })
    }

    /// Returns the number of reads that it took to see the end.
    fn truncate_table(&self, table: &str) -> Result<usize, Failure> {
        let options = CqlOptions { timeout_ms: Some(STATEMENT_TIMEOUT_MS), ..Default::default() };
        let statement = format!("TRUNCATE \"{}\"", table.replace('.', "\".\""));
        let Err(error) = self.node.host().execute(&statement, &options) else { return Ok(0) };
        // Cassandra reports its own timeout as a general error of the truncation.
        if error.code != "cql-unavailable" && !error.message.contains("timed out") {
            return Err(Failure::from(error).because(format!("cannot truncate {table}")));
        }
        self.node.warn(&format!("the TRUNCATE of {table} may still run: {}", error.message));
        self.wait_for_truncations()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Scripted, attribute_values, ok};

    #[test]
    fn read_repair_from_another_node_is_no_write() {
        let bean = "org.apache.cassandra.metrics:type=Table,keyspace=k,scope=t,name";
        let read = |place: &str, counts: Counts| {
            let call =
                format!("jmx read {bean}=WriteLatency Count {bean}=ReadRepairRequests Count");
            (&*(call + place).leak(), attribute_values(&counts.map(|count| Ok(count.into()))))
        };
        for (writes, expected) in [(7, Some([12, 4])), (8, None), (6, None)] {
            let host = Scripted::new([
                read("", [5, 1]),
                read(" on n2", [5, 1]),
                ("sleep 9", ok()),
                read("", [5, 3]),
                read(" on n2", [writes, 1]),
            ]);
            let (node, keys) = (&host.node("UN").with_jmx(), vec!["n1".into(), "n2".into()]);
            let cluster = ClusterTables { node, keys, bases: vec!["k.t".into()], views: [].into() };
            assert_eq!(cluster.require_quiet(9).ok(), expected);
        }
    }
}
