//! Reads the materialized views over CQL.
use quorate_sdk::{CallError, Cql, CqlOptions};
use std::collections::BTreeMap;

const VIEWS: &str = "SELECT keyspace_name, view_name, base_table_name FROM system_schema.views";

/// Returns the base table of each view, both as `KEYSPACE.NAME`.
///
/// # Errors
/// The query failed.
pub fn query_views(host: &impl Cql) -> Result<BTreeMap<String, String>, CallError> {
    let rows = host.query(VIEWS, &CqlOptions::default())?.rows;
    let views = rows.iter().filter_map(|row| {
        let name =
            |at: usize| Some(format!("{}.{}", row.first()?.as_str()?, row.get(at)?.as_str()?));
        name(1).zip(name(2))
    });
    Ok(views.collect())
}
