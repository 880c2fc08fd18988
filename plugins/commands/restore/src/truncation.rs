//! Watches and empties tables on all nodes, from the one run of a stage.
//!
//! Hints and batches need no wait. Cassandra discards those from before a truncation
//! (`Hint.applyFuture`, `BatchlogManager`), and any that it applies count as writes.
use crate::{
    schema_report::short_list,
    table_metrics::{TableMetric, is_idle},
};
use quorate_sdk::{CqlChange, CqlOptions, Failure, Host, Node, PeerScript};

/// Longer than Cassandra's own limit, after which a node drops a request that has not begun.
const STATEMENT_TIMEOUT_MS: u64 = 600_000;
const IDLE_POLLS: u32 = 1200;
const IDLE_PAUSE_MS: u64 = 500;

/// The chosen tables and their views, on all nodes.
pub(crate) struct ClusterTables<'a, H> {
    pub(crate) node: &'a Node<H>,
    pub(crate) keys: Vec<String>,
    pub(crate) tables: Vec<String>,
}

impl<H: Host + PeerScript + CqlChange> ClusterTables<'_, H> {
    /// Returns each table's sum over the nodes.
    fn sums(&self, metric: TableMetric) -> Result<Vec<u64>, Failure> {
        let mut sums = vec![0; self.tables.len()];
        for key in &self.keys {
            let counts = metric.read(self.node, key, &self.tables)?;
            sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
        }
        Ok(sums)
    }

    fn names_where(&self, holds: impl Fn(usize) -> bool) -> Option<String> {
        let found = self.tables.iter().enumerate().filter(|(index, _)| holds(*index));
        short_list(found.map(|(_, table)| table.clone()).collect())
    }

    pub(crate) fn write_count(&self) -> Result<u64, Failure> {
        Ok(self.sums(TableMetric::Writes)?.iter().sum())
    }

    /// Returns the write count, if it stays the same for this time.
    pub(crate) fn require_quiet(&self, quiet_ms: u64) -> Result<u64, Failure> {
        self.node.progress("counting writes");
        let before = self.sums(TableMetric::Writes)?;
        self.node.sleep_ms(quiet_ms);
        let after = self.sums(TableMetric::Writes)?;
        let Some(names) = self.names_where(|index| before[index] != after[index]) else {
            return Ok(after.iter().sum());
        };
        let advice = "stop the clients, wait until hints and batches are delivered, and retry";
        Err(Failure::new("refused", format!("writes still arrive in {names}: {advice}")))
    }

    /// Waits until no earlier `TRUNCATE` can still run. Each holds a thread of `MutationStage` from
    /// start to end, so one idle moment of that pool is proof.
    pub(crate) fn wait_for_truncations(&self) -> Result<(), Failure> {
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
                self.node.progress(&format!("waiting for the end of a TRUNCATE on {key}"));
                self.node.sleep_ms(IDLE_PAUSE_MS);
            }
        }
        Ok(())
    }

    /// Truncates the base tables, and checks that no node has kept an SSTable.
    pub(crate) fn truncate(&self, bases: &[String]) -> Result<(), Failure> {
        let options = CqlOptions { timeout_ms: Some(STATEMENT_TIMEOUT_MS), ..Default::default() };
        for (done, table) in (0..).zip(bases) {
            self.node.progress_of(&format!("truncating {table}"), done, bases.len() as u64);
            let statement = format!("TRUNCATE \"{}\"", table.replace('.', "\".\""));
            let Err(error) = self.node.host().execute(&statement, &options) else { continue };
            // Cassandra reports its own timeout as a general error of the truncation.
            if error.code != "cql-unavailable" && !error.message.contains("timed out") {
                return Err(Failure::from(error).because(format!("cannot truncate {table}")));
            }
            self.node.warn(&format!("the TRUNCATE of {table} may still run: {}", error.message));
            self.wait_for_truncations()?;
        }
        // A node that cannot stop a compaction keeps its rows, and still reports success.
        let sstables = self.sums(TableMetric::Sstables)?;
        self.names_where(|index| sstables[index] > 0).map_or(Ok(()), |names| {
            let advice = "stop its clients, see `nodetool compactionstats`, and retry";
            Err(Failure::new("refused", format!("TRUNCATE has left rows in {names}: {advice}")))
        })
    }
}
