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
    Sstables,
    /// The cells and deletions that are not flushed.
    MemtableCells,
}

impl TableMetric {
    /// Returns the number of each `KEYSPACE.TABLE` on the target `key`.
    pub(crate) fn read(
        self,
        node: &Node<impl Host + PeerScript>,
        key: &str,
        tables: &[String],
    ) -> Result<Vec<u64>, Failure> {
        let (name, attribute, label) = match self {
            Self::Writes => ("WriteLatency", "Count", "Local write count"),
            Self::Sstables => ("LiveSSTableCount", "Value", "SSTable count"),
            Self::MemtableCells => ("MemtableColumnsCount", "Value", "Memtable cell count"),
        };
        let beans = Vec::from_iter(tables.iter().map(|table| {
            let keys = format!("keyspace={},name={name}", table.replace('.', ",scope="));
            TABLE_BEANS.replace('*', &keys)
        }));
        let numbers = over_jmx(node, key, &beans, attribute);
        numbers.map_or_else(|| with_nodetool(node, key, label, tables), Ok)
    }
}

/// Returns `true` if no write and no truncation runs or waits on the target at this moment.
pub(crate) fn is_idle(node: &Node<impl Host + PeerScript>, key: &str) -> Result<bool, Failure> {
    // In this order, a task that starts between the two reads is not missed.
    let beans =
        ["name=PendingTasks", "name=ActiveTasks"].map(|name| MUTATION_BEANS.replace('*', name));
    let tasks = over_jmx(node, key, &beans, "Value")
        .map_or_else(|| with_nodetool(node, key, "tasks", &["tasks".into()]), Ok)?;
    Ok(tasks.iter().all(|count| *count == 0))
}

fn over_jmx(node: &Node<impl Host>, key: &str, beans: &[String], name: &str) -> Option<Vec<u64>> {
    let attributes = Vec::from_iter(beans.iter().map(|bean| (bean.as_str(), name)));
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
