//! Shortens the journal. One commit writes a checkpoint, after which no fold needs the older
//! entries. They are then deleted in small transactions, which any server can continue.
use super::{DELIVERY_WINDOW_MS, Database, Head, Reader};
use crate::problem::Problem;
use quorate_fleet::{Record, Refusal};
use quorate_sql::{Lock, sql};

/// The most entries that one transaction deletes. Changes wait for it.
const BATCH_SIZE: u64 = 2_000;

impl Reader {
    /// Returns the checkpoint for the entries up to this one. Its state comes from those entries,
    /// so that a forged snapshot cannot enter the chain.
    pub(crate) async fn checkpoint(&self, until: u64, hash: String) -> Result<Record, Problem> {
        self.with_connection(move |database| {
            let (first, mut fleet) = Head::checkpoint(database)?;
            let last = first.fold_until(until, &mut fleet, database)?;
            if until == 0 || (last.seq, &last.hash) != (until, &hash) {
                let text = format!("the audit log has no entry {until} with this hash");
                let hint = "check that it is from this server, and not yet archived";
                return Err(Refusal::conflict("unknown-head", text, hint).into());
            }
            let state = serde_json::to_string(&fleet).map_err(Problem::storage)?;
            Ok(Record::Archived { until, hash, state })
        })
        .await
    }

    /// Deletes the oldest archived entries. Returns `false` if there were none. The last one stays,
    /// and so do those that a webhook may still post.
    pub(crate) async fn delete_archived(&self, now: u64) -> Result<bool, Problem> {
        let is_protected = matches!(self.database, Database::Postgres(_));
        self.with_connection(move |database| {
            let query = "SELECT (SELECT min(seq) FROM record), (SELECT min(seq) FROM webhook),
                                until, at FROM checkpoint JOIN record USING (seq)";
            let bounds = sql!(query);
            let batch_end = |rows: Vec<(u64, Option<u64>, u64, u64)>| {
                let ends = rows.into_iter().filter_map(|(first, posted, until, at)| {
                    let posted = posted.filter(|_| now < at + DELIVERY_WINDOW_MS);
                    let end = until.min(posted.unwrap_or(until)).min(first + BATCH_SIZE);
                    (first < end).then_some(end)
                });
                ends.max()
            };
            if batch_end(database.query(bounds.clone())?.all()?).is_none() {
                return Ok(false);
            }
            // The database may have been rolled back since, so the transaction reads them again.
            let end = batch_end(database.begin(Lock::ServerJournal, bounds)?.all()?).unwrap_or(0);
            let mut statements = vec![
                sql!("DELETE FROM record WHERE seq < $1", end),
                sql!("DELETE FROM checkpoint WHERE seq < $1", end),
            ];
            if is_protected {
                statements.insert(0, sql!("GRANT DELETE ON record TO CURRENT_USER"));
                statements.push(sql!("REVOKE DELETE ON record FROM CURRENT_USER"));
            }
            database.commit(statements)?;
            Ok(true)
        })
        .await
    }
}
