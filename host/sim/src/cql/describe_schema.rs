//! `DESCRIBE SCHEMA`, which nodes answer from 4.0.
use super::column_types::{CqlType, scalar};
use super::error_response::ErrorResponse;
use super::table_contents::QueryContext;
use super::user_statements::Selection;
use crate::cqlsh::replication_map;
use crate::sim_spec::SimRelease;

pub(super) fn describe(context: &QueryContext<'_>) -> Result<Selection, ErrorResponse> {
    let world = context.world;
    // Without stored rows, a snapshot's `schema.cql` does not match these definitions.
    if !world.spec.stores_rows || world.version_of(context.node) < SimRelease::V4_0_17 {
        let why = "line 1:0 no viable alternative at input 'DESCRIBE'";
        return Err(ErrorResponse::Syntax(why.into()));
    }
    let (schema, mut rows) = (world.schema(), Vec::new());
    for keyspace in schema.keyspaces.iter().map(|placed| &placed.0).filter(|it| !it.is_system()) {
        let (name, map) = (keyspace.name.as_str(), replication_map(&keyspace.replication));
        let statement =
            format!("CREATE KEYSPACE {name} WITH replication = {map}  AND durable_writes = true;");
        rows.push([name, "keyspace", name, &statement].map(scalar).into());
        for ((_, table), definition) in schema.tables.iter().filter(|(own, _)| own.0 == name) {
            let statement = format!("CREATE TABLE {name}.{table} {}", definition.to_cql());
            rows.push([name, "table", table, &statement].map(scalar).into());
        }
    }
    let columns = ["keyspace_name", "type", "name", "create_statement"];
    Ok((columns.map(|name| (name.to_owned(), CqlType::Text)).into(), rows))
}
