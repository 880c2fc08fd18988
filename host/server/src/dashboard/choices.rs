//! The tables and the backups that forms offer.
use super::page::PageContext;
use crate::{problem::Problem, requests::readings};
use quorate_fleet::{Cluster, Refusal};
use quorate_rest::word;
use quorate_views::{bytes_text, date_time};
use std::time::Duration;
use tokio::time::timeout;

/// The time for which a selector waits for the store.
const STORE_WAIT: Duration = Duration::from_secs(20);

/// Returns each replicated table as `KEYSPACE.TABLE`, sorted.
pub(super) async fn table_names(
    context: &PageContext,
    cluster: &Cluster,
) -> Result<Vec<String>, Problem> {
    let history = readings::history(&context.state, cluster).await?;
    if history.tables_read_at.is_none() {
        let why = history.tables_problem.as_deref().unwrap_or("they have not been read yet");
        let text = format!("the tables are unknown: {why}");
        return Err(Refusal::conflict("not-read", text, "type the name").into());
    }
    let tables = history.table_statuses(&[], context.state.now());
    let mut names =
        Vec::from_iter(tables.iter().map(|row| format!("{}.{}", row.keyspace, row.table)));
    names.sort();
    Ok(names)
}

/// Returns the tag of each backup with a short description, newest first.
pub(super) async fn backup_tags(
    context: &PageContext,
    cluster: &Cluster,
) -> Result<Vec<(String, String)>, Problem> {
    context.state.check_leads(&cluster.pool())?;
    let read = readings::backups(&context.state, cluster);
    let (list, _) = timeout(STORE_WAIT, read.finished()).await.map_err(|_| {
        let hint = "type the tag, or reload the page in a moment";
        Refusal::conflict("not-read", "the server is still reading the store", hint)
    })??;
    let history = readings::history(&context.state, cluster).await?;
    let tags = list.checked(&history).into_iter().map(|backup| {
        let listed = backup.listed;
        let facts = [
            (listed.created_ms > 0).then(|| date_time(listed.created_ms) + " UTC"),
            Some(word(backup.state)),
            listed.bytes.map(bytes_text),
            (!listed.tables.is_empty()).then(|| "some tables".into()),
            listed.other_ring.then(|| "of another ring".into()),
        ];
        (listed.tag.clone(), Vec::from_iter(facts.into_iter().flatten()).join(", "))
    });
    Ok(tags.collect())
}
