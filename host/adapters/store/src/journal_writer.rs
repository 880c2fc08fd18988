//! The writer of one journal, which owns an epoch and numbers its appends.
use crate::{
    append_receipts::AppendReceipts,
    encoded_append::{EncodedAppend, WriterIdentity},
    history_queue::is_backup_report,
    journal_owner::{FIRST_EPOCH, append_refusal},
    write_thread::WriteThread,
};
use quorate_journal::JournalEntry;
use quorate_ports::{JobId, JournalWriter, NumberedAppend, StoreError, StoreFuture};
use rusqlite::{OptionalExtension, Transaction, params};
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

pub(crate) struct SqliteWriter {
    thread: Arc<WriteThread>,
    identity: WriterIdentity,
    next_number: AtomicU64,
}

impl SqliteWriter {
    /// Returns the writer of this epoch. Without an epoch, it creates the job.
    pub(crate) fn open(
        thread: Arc<WriteThread>,
        job: &JobId,
        epoch: Option<i64>,
    ) -> Result<Arc<dyn JournalWriter>, StoreError> {
        let identity = WriterIdentity::new(job, epoch)?;
        Ok(Arc::new(Self { thread, identity, next_number: AtomicU64::new(0) }))
    }
}

impl JournalWriter for SqliteWriter {
    fn number(&self, records: Vec<JournalEntry>) -> NumberedAppend {
        NumberedAppend { number: self.next_number.fetch_add(1, Ordering::Relaxed), records }
    }

    fn write<'a>(&'a self, append: &'a NumberedAppend) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            let writer = self.identity.clone();
            let append = EncodedAppend::new(&writer.job, append, &self.thread.path)?;
            let job = Some(writer.job.clone());
            self.thread.commit(job, move |transaction| append.write(transaction, &writer)).await
        })
    }
}

impl EncodedAppend {
    /// Inserts the records, unless they are there already. Returns the reason for a refusal.
    fn write(
        &self,
        transaction: &Transaction<'_>,
        writer: &WriterIdentity,
    ) -> rusqlite::Result<Option<StoreError>> {
        let job = &writer.job;
        let own = read_receipts(transaction, job)?.filter(|receipts| receipts.writer == writer.id);
        let epoch = match (writer.epoch, &own) {
            (Some(epoch), _) => Some(epoch),
            (None, Some(_)) => Some(FIRST_EPOCH),
            (None, None) if self.creates => None,
            (None, None) => return Ok(Some(StoreError::OwnershipLost(job.clone()))),
        };
        // This comes before the check for a repeat: a deposed writer must not act on a success.
        if let Some(refusal) = append_refusal(transaction, job, epoch)? {
            return Ok(Some(refusal));
        }
        let mut receipts = own.unwrap_or_else(|| AppendReceipts::new(writer.id));
        if !receipts.insert(self.number) {
            return Ok(None);
        }
        if self.creates && epoch.is_some() {
            return Ok(Some(StoreError::Exists(job.clone())));
        }
        let mut insert = transaction.prepare_cached(
            "INSERT INTO record (job, seq, at, body)
             VALUES (?1, (SELECT coalesce(max(seq) + 1, 0) FROM record WHERE job = ?1), ?2, ?3)",
        )?;
        for (at, body) in &self.lines {
            insert.execute(params![job.0, *at as i64, body])?;
            if is_backup_report(body) {
                let queue = "INSERT OR IGNORE INTO history_queue (job, seq)
                             SELECT ?1, max(seq) FROM record WHERE job = ?1";
                transaction.execute(queue, params![job.0])?;
            }
        }
        let receipts = serde_json::to_string(&receipts)
            .map_err(|error| rusqlite::Error::ToSqlConversionFailure(error.into()))?;
        let store_receipts = "UPDATE job SET receipts = ?2 WHERE id = ?1";
        transaction.prepare_cached(store_receipts)?.execute([&job.0, &receipts])?;
        let activate = "UPDATE job SET active = 1 WHERE id = ?1 AND active = 0";
        transaction.prepare_cached(activate)?.execute([&job.0])?;
        Ok(None)
    }
}

fn read_receipts(
    transaction: &Transaction<'_>,
    job: &JobId,
) -> rusqlite::Result<Option<AppendReceipts>> {
    let query = "SELECT receipts FROM job WHERE id = ?1 AND receipts IS NOT NULL";
    let text: Option<String> =
        transaction.prepare_cached(query)?.query_row([&job.0], |row| row.get(0)).optional()?;
    // Unreadable receipts are those of another version, and so of another writer.
    Ok(text.and_then(|text| serde_json::from_str(&text).ok()))
}
