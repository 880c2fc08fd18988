//! The gauges of a node, as its virtual tables tell them.
use crate::{
    error::error,
    rows::{Cell, needed},
    session::Session,
    tables::{if_told, is_set},
};
use quorate_ports::{CqlError, CqlFault};
use quorate_ring::ThreadPools;

async fn pools(session: &Session) -> Result<ThreadPools, CqlError> {
    let columns = ["name", "active_tasks", "pending_tasks"];
    let rows = session.select(columns, "system_views.thread_pools").await?;
    let pool = |[name, active, pending]: &[Cell; 3]| {
        Some((name.text()?.to_owned(), active.count()? + pending.count()?))
    };
    needed(rows.iter().map(pool).collect(), "count of tasks").map(ThreadPools)
}

/// The streams that haven't ended: all, or those of one operation.
pub(crate) async fn streams(session: &Session, only: Option<&str>) -> Result<u64, CqlError> {
    let rows = session.select(["operation", "status"], "system_views.streaming").await?;
    if is_set(session, "streaming_stats_enabled", "false").await? {
        return Err(error(CqlFault::Untold, "streaming_stats_enabled is off", ""));
    }
    let runs = |[operation, status]: &&[Cell; 2]| {
        let has_ended = matches!(status.text(), Some("success" | "failure"));
        !has_ended && (only.is_none() || operation.text() == only)
    };
    Ok(rows.iter().filter(runs).count() as u64)
}

pub(crate) async fn repairs(session: &Session) -> Result<u64, CqlError> {
    Ok(pools(session).await?.repairs() + streams(session, Some("Repair")).await?)
}

pub(crate) async fn hints(session: &Session) -> Result<u64, CqlError> {
    // The list comes first: a file goes from the list to the pool.
    let rows = if_told(session.select(["status", "files"], "system_views.pending_hints").await)?;
    let waiting = rows.iter().flatten().filter(|[status, _]| status.text() == Some("UP"));
    let waiting: u64 = needed(waiting.map(|[_, files]| files.count()).sum(), "files")?;
    Ok(waiting + pools(session).await?.deliveries())
}
