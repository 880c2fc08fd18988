//! The rules about the data in one node's tables, from its virtual tables.
use crate::{
    rule::Rule,
    verdicts::{NODES, Verdicts},
};
use quorate_drift::{Configuration, Part};
use quorate_sdk::{Cql, CqlOptions};

/// The limits are those at which Cassandra 4 logs a warning.
pub(crate) const PARTITIONS: &str = "SELECT keyspace_name, table_name, mebibytes \
    FROM system_views.max_partition_size WHERE mebibytes > 100 ALLOW FILTERING";
pub(crate) const TOMBSTONES: &str = "SELECT keyspace_name, table_name, p99th \
    FROM system_views.tombstones_per_read WHERE p99th > 1000 ALLOW FILTERING";

/// Cassandra's own keyspaces whose loss does no harm, or which it replicates by itself.
pub(crate) const UNCHECKED_KEYSPACES: [&str; 6] = [
    "system",
    "system_accord",
    "system_cluster_metadata",
    "system_distributed",
    "system_schema",
    "system_traces",
];

/// Returns the options of a query that one node can answer.
pub(crate) fn local_query() -> CqlOptions {
    CqlOptions {
        consistency: Some("ONE".into()),
        timeout_ms: Some(20_000),
        ..CqlOptions::default()
    }
}

pub(crate) fn check(host: &impl Cql, found: &Configuration, verdicts: &mut Verdicts) {
    // These tables fail for the same reasons as that of the settings.
    if let Some(gap) = found.gaps.iter().find(|gap| gap.part == Part::RunningSettings) {
        let rules = [Rule::LargePartitions, Rule::Tombstones];
        return match gap.is_permanent {
            true => verdicts.skip_always(&rules, "they need Cassandra 4.0"),
            false => verdicts.skip(&rules, &gap.why),
        };
    }
    for (table, mebibytes) in query(host, Rule::LargePartitions, PARTITIONS, verdicts) {
        verdicts.fault(
            Rule::LargePartitions,
            &table,
            format!("{table} has a partition over 100 MiB, which can exhaust the heap"),
            format!("up to {mebibytes:.0} MiB"),
            format!(
                "split the partitions in the data model; `quorate run --command 'nodetool \
                 tablestats {table}' {NODES}` names their keys from 4.1"
            ),
        );
    }
    for (table, count) in query(host, Rule::Tombstones, TOMBSTONES, verdicts) {
        verdicts.fault(
            Rule::Tombstones,
            &table,
            format!("reads of {table} scan over 1000 tombstones, so they can time out or fail"),
            format!("{count:.0} in the 99th percentile"),
            format!(
                "`quorate compact --table {table} --split-output {NODES}`, and delete less in the \
                 data model"
            ),
        );
    }
}

/// Returns each table with its number, the worst first.
fn query(host: &impl Cql, rule: Rule, text: &str, verdicts: &mut Verdicts) -> Vec<(String, f64)> {
    let rows = host.query(text, &local_query()).map_err(|error| error.to_string());
    let tables = rows.and_then(|rows| {
        let tables = rows.rows.iter().map(|row| match &row[..] {
            [keyspace, table, number] => {
                Some((format!("{}.{}", keyspace.as_str()?, table.as_str()?), number.as_f64()?))
            }
            _ => None,
        });
        tables.collect::<Option<Vec<_>>>().ok_or_else(|| "a row has an unexpected form".into())
    });
    let mut tables = tables.inspect_err(|why| verdicts.skip(&[rule], why)).unwrap_or_default();
    let is_checked = |table: &str| {
        table.split_once('.').is_none_or(|(keyspace, _)| !UNCHECKED_KEYSPACES.contains(&keyspace))
    };
    tables.retain(|(table, _)| is_checked(table));
    tables.sort_by(|left, right| right.1.total_cmp(&left.1));
    tables
}
