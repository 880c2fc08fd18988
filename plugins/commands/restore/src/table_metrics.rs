//! Reads a few numbers of any target, over JMX or else with nodetool.
use quorate_lifecycle::beans::BeanReader;
use quorate_sdk::{Failure, Host, NODETOOL_CALL, Node, PeerScript};
use std::collections::BTreeMap;

pub(crate) const TABLE_BEANS: &str = "org.apache.cassandra.metrics:type=Table,*";
pub(crate) const MUTATION_BEANS: &str =
    "org.apache.cassandra.metrics:type=ThreadPools,path=request,scope=MutationStage,*";

#[derive(Clone, Copy)]
pub(crate) enum TableMetric {
    /// All writes since Cassandra started, with hints, batches and read repairs.
    Writes,
    /// The read repairs that the node has sent to replicas. nodetool does not show them.
    ReadRepairs,
    /// The writes that the node has coordinated, without the conditional ones.
    CoordinatedWrites,
    /// The conditional writes that the node has applied.
    PaxosCommits,
    Sstables,
    /// The cells and deletions that are not flushed.
    MemtableCells,
}

impl TableMetric {
    /// Returns the names of the bean, of its attribute, and of the line in `nodetool tablestats`.
    fn names(self) -> (&'static str, &'static str, Option<&'static str>) {
        match self {
            Self::Writes => ("WriteLatency", "Count", Some("Local write count")),
            Self::ReadRepairs => ("ReadRepairRequests", "Count", None),
            Self::CoordinatedWrites => ("CoordinatorWriteLatency", "Count", None),
            Self::PaxosCommits => ("CasCommitLatency", "Count", None),
            Self::Sstables => ("LiveSSTableCount", "Value", Some("SSTable count")),
            Self::MemtableCells => ("MemtableColumnsCount", "Value", Some("Memtable cell count")),
        }
    }

    fn attributes(self, tables: &[String]) -> Vec<(String, &'static str)> {
        let (name, attribute, _) = self.names();
        Vec::from_iter(tables.iter().map(|table| {
            let keys = format!("keyspace={},name={name}", table.replace('.', ",scope="));
            (TABLE_BEANS.replace('*', &keys), attribute)
        }))
    }

    /// Returns the number of each `KEYSPACE.TABLE` on the target `key`. Unknown read repairs are
    /// zero, so that they count as writes of clients.
    pub(crate) fn read(
        self,
        node: &Node<impl Host + PeerScript>,
        key: &str,
        tables: &[String],
    ) -> Result<Vec<u64>, Failure> {
        match (over_jmx(node, key, &self.attributes(tables)), self.names().2) {
            (Some(numbers), _) => Ok(numbers),
            (None, Some(label)) => with_nodetool(node, key, label, tables),
            (None, None) => Ok(vec![0; tables.len()]),
        }
    }
}

/// The numbers of two metrics.
pub(crate) type Counts = [u64; 2];

pub(crate) const WRITES: [TableMetric; 2] = [TableMetric::Writes, TableMetric::ReadRepairs];
/// Only for [`read_over_jmx`], because an unknown count must not pass as zero.
pub(crate) const CLIENT_WRITES: [TableMetric; 2] =
    [TableMetric::CoordinatedWrites, TableMetric::PaxosCommits];
/// In this order, a flush between the two reads hides no row.
pub(crate) const ROWS: [TableMetric; 2] = [TableMetric::MemtableCells, TableMetric::Sstables];

/// Like [`TableMetric::read`] for two metrics, in one call if it can.
pub(crate) fn read_both(
    node: &Node<impl Host + PeerScript>,
    key: &str,
    metrics: [TableMetric; 2],
    tables: &[String],
) -> Result<Vec<Counts>, Failure> {
    if let Some(counts) = read_over_jmx(node, key, metrics, tables) {
        return Ok(counts);
    }
    let first = metrics[0].read(node, key, tables)?;
    Ok(first.into_iter().zip(metrics[1].read(node, key, tables)?).map(Counts::from).collect())
}

/// Like [`read_both`]; `None` unless JMX shows all numbers.
pub(crate) fn read_over_jmx(
    node: &Node<impl Host>,
    key: &str,
    metrics: [TableMetric; 2],
    tables: &[String],
) -> Option<Vec<Counts>> {
    let numbers = over_jmx(node, key, &metrics.map(|metric| metric.attributes(tables)).concat())?;
    Some((0..tables.len()).map(|at| [numbers[at], numbers[tables.len() + at]]).collect())
}

pub(crate) fn total(counts: impl IntoIterator<Item = Counts>) -> Counts {
    counts.into_iter().fold([0; 2], |sum, more| [0, 1].map(|at| sum[at].wrapping_add(more[at])))
}

/// A count that a restart has reset gives a large number.
pub(crate) fn growth(before: Counts, after: Counts) -> Counts {
    [0, 1].map(|at| after[at].wrapping_sub(before[at]))
}

/// Returns `true` unless read repairs explain this growth of [`WRITES`] exactly. The coordinator
/// counts a read repair and the replica its write, so the growth must be that of all nodes.
pub(crate) fn has_client_writes([writes, read_repairs]: Counts) -> bool {
    writes != 0 && writes != read_repairs
}

/// Returns `true` if no write and no truncation runs or waits on the target at this moment.
pub(crate) fn is_idle(node: &Node<impl Host + PeerScript>, key: &str) -> Result<bool, Failure> {
    // In this order, a task that starts between the two reads is not missed.
    let beans = ["name=PendingTasks", "name=ActiveTasks"]
        .map(|name| (MUTATION_BEANS.replace('*', name), "Value"));
    let tasks = over_jmx(node, key, &beans)
        .map_or_else(|| with_nodetool(node, key, "tasks", &["tasks".into()]), Ok)?;
    Ok(tasks.iter().all(|count| *count == 0))
}

fn over_jmx(node: &Node<impl Host>, key: &str, beans: &[(String, &str)]) -> Option<Vec<u64>> {
    let attributes = Vec::from_iter(beans.iter().map(|(bean, name)| (bean.as_str(), *name)));
    BeanReader::peer(node, key).read(&attributes)?.iter().map(|value| value.as_u64()).collect()
}

fn with_nodetool(
    node: &Node<impl Host + PeerScript>,
    key: &str,
    label: &str,
    names: &[String],
) -> Result<Vec<u64>, Failure> {
    let call = node.peer_script(key, include_str!("table_metrics.sh"), [label, NODETOOL_CALL]);
    let output = call.check()?.stdout.text()?;
    let shown = BTreeMap::from_iter(output.lines().filter_map(|line| line.split_once(' ')));
    let number = |name: &String| {
        shown.get(name.as_str()).and_then(|text| text.parse().ok()).ok_or_else(|| {
            Failure::new("nodetool", format!("nodetool on {key} shows no {label:?} for {name}"))
        })
    };
    names.iter().map(number).collect()
}
