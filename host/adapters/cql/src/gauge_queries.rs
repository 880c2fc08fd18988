//! Reads a node's gauges from its virtual tables.
use crate::{
    error::cql_error,
    query_session::CqlSession,
    row_decoder::{Cell, required},
    system_table_queries::{if_table_exists, setting_equals},
};
use quorate_ports::{CqlError, CqlErrorKind};
use quorate_ring::ThreadPools;

async fn thread_pools(session: &CqlSession) -> Result<ThreadPools, CqlError> {
    let columns = ["name", "active_tasks", "pending_tasks"];
    let rows = session.select(columns, "system_views.thread_pools").await?;
    let pool = |[name, active, pending]: &[Cell; 3]| {
        Some((name.text()?.to_owned(), active.count()? + pending.count()?))
    };
    required(rows.iter().map(pool).collect(), "task count").map(ThreadPools)
}

/// Counts unfinished streams: all, or those of one operation.
pub(crate) async fn streams(session: &CqlSession, only: Option<&str>) -> Result<u64, CqlError> {
    let rows = session.select(["operation", "status"], "system_views.streaming").await?;
    if setting_equals(session, "streaming_stats_enabled", "false").await? {
        return Err(cql_error(CqlErrorKind::Unsupported, "streaming_stats_enabled is off", ""));
    }
    let runs = |[operation, status]: &&[Cell; 2]| {
        let has_ended = matches!(status.text(), Some("success" | "failure"));
        !has_ended && (only.is_none() || operation.text() == only)
    };
    Ok(rows.iter().filter(runs).count() as u64)
}

pub(crate) async fn repairs(session: &CqlSession) -> Result<u64, CqlError> {
    Ok(thread_pools(session).await?.repairs() + streams(session, Some("Repair")).await?)
}

pub(crate) async fn hints(session: &CqlSession) -> Result<u64, CqlError> {
    // The list comes first: a file goes from the list to the pool.
    let rows =
        if_table_exists(session.select(["status", "files"], "system_views.pending_hints").await)?;
    let waiting = rows.iter().flatten().filter(|[status, _]| status.text() == Some("UP"));
    let waiting: u64 = required(waiting.map(|[_, files]| files.count()).sum(), "files")?;
    Ok(waiting + thread_pools(session).await?.hint_deliveries())
}
