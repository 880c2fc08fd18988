//! The journal's only writer.
use super::{Entry, EntryBody, REPLY_LIFETIME_MS, StoredReply, json_column, schema, to_json};
use crate::{digest::chain_hash, directories::file_error};
use quorate_engine::EngineError;
use quorate_fleet::{Fleet, Record, Task};
use rusqlite::{Connection, OptionalExtension, params};
use std::path::Path;

/// The number of records after which the fleet is stored again, which limits the fold at a start.
const SNAPSHOT_INTERVAL: u64 = 5_000;

/// Appends to the journal. The server's lock keeps other processes out.
pub(crate) struct Writer {
    connection: Connection,
    /// The number of the last entry, or 0.
    pub(crate) seq: u64,
    /// The hash of the last entry.
    pub(crate) hash: String,
    snapshot_seq: u64,
}

impl Writer {
    /// Opens the journal, and folds it from the newest snapshot.
    pub(crate) fn open(path: &Path) -> Result<(Self, Fleet), EngineError> {
        let connection = schema::open(path)?;
        let mut writer = Self { connection, seq: 0, hash: String::new(), snapshot_seq: 0 };
        let fleet = writer.fold().map_err(|error| {
            file_error(path, format!("cannot read past record {}: {error}", writer.seq))
                .hint("restore the file from a backup")
        })?;
        Ok((writer, fleet))
    }

    fn fold(&mut self) -> rusqlite::Result<Fleet> {
        let snapshot = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, json_column(row, 1)?));
        let snapshot = self.connection.query_row("SELECT seq, body FROM snapshot", [], snapshot);
        let (from, mut fleet): (i64, Fleet) = snapshot.optional()?.unwrap_or_default();
        fleet.restore();
        self.snapshot_seq = from as u64;
        let sql = "SELECT seq, body, hash FROM record WHERE seq >= ?1 ORDER BY seq";
        let mut query = self.connection.prepare(sql)?;
        let mut rows = query.query([from])?;
        while let Some(row) = rows.next()? {
            let seq: i64 = row.get(0)?;
            if seq > from {
                let EntryBody { at, record, .. } = json_column(row, 1)?;
                fleet.apply(&record, at);
            }
            (self.seq, self.hash) = (seq as u64, row.get(2)?);
        }
        self.seq = self.seq.max(self.snapshot_seq);
        Ok(fleet)
    }

    /// Appends records in one transaction with the tasks that they change and with the caller's
    /// answer. They are on disk when this returns.
    pub(crate) fn append<'a>(
        &mut self,
        (by, at): (Option<&str>, u64),
        records: &[Record],
        tasks: impl Iterator<Item = &'a Task>,
        reply: Option<&StoredReply>,
    ) -> rusqlite::Result<Vec<Entry>> {
        let transaction = self.connection.transaction()?;
        let mut entries: Vec<Entry> = Vec::new();
        let mut insert = transaction.prepare("INSERT INTO record VALUES (?1, ?2, ?3, ?4)")?;
        for (seq, record) in (self.seq + 1..).zip(records) {
            let by = by.map(str::to_owned);
            let body = to_json(&EntryBody { seq, at, by, record: record.clone() })?;
            let hash = chain_hash(entries.last().map_or(&self.hash, |last| &last.hash), &body);
            let schedule =
                if let Record::Slots { schedule, .. } = record { Some(schedule) } else { None };
            insert.execute(params![seq as i64, body, hash, schedule])?;
            entries.push(Entry { seq, body, hash });
        }
        drop(insert);
        for task in tasks {
            let Task { number, id, cluster, request, by, schedule, created_at, .. } = task;
            let (number, created_at, body) = (*number as i64, *created_at as i64, to_json(task)?);
            let (command, state) = (&request.command, task.state());
            transaction.execute(
                "INSERT OR REPLACE INTO task VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
                params![number, id, cluster, command, state, by, schedule, created_at, body],
            )?;
        }
        if let Some(StoredReply { key, status, body }) = reply {
            let expired = at.saturating_sub(REPLY_LIFETIME_MS) as i64;
            transaction.execute("DELETE FROM reply WHERE at < ?1", [expired])?;
            transaction.execute(
                "INSERT OR REPLACE INTO reply VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
                params![key.token, key.key, key.request, at as i64, status, body],
            )?;
        }
        transaction.commit()?;
        if let Some(last) = entries.last() {
            (self.seq, self.hash) = (last.seq, last.hash.clone());
        }
        Ok(entries)
    }

    /// Stores the fleet if enough records have been written since it was last stored.
    pub(crate) fn snapshot_if_due(&mut self, fleet: &Fleet) -> rusqlite::Result<()> {
        if self.seq - self.snapshot_seq < SNAPSHOT_INTERVAL {
            return Ok(());
        }
        self.snapshot(fleet)
    }

    /// Stores the fleet as it is after the last entry.
    pub(crate) fn snapshot(&mut self, fleet: &Fleet) -> rusqlite::Result<()> {
        // A failure is not retried at once: it would slow every request.
        self.snapshot_seq = self.seq;
        let transaction = self.connection.transaction()?;
        transaction.execute("DELETE FROM snapshot", [])?;
        let values = params![self.seq as i64, to_json(fleet)?];
        transaction.execute("INSERT INTO snapshot VALUES (?1, ?2)", values)?;
        transaction.commit()
    }

    /// Returns the number of the last entry that a webhook has handled. A new one begins now.
    pub(crate) fn webhook_position(&mut self, name: &str) -> rusqlite::Result<u64> {
        let values = params![name, self.seq as i64];
        self.connection.execute("INSERT OR IGNORE INTO webhook VALUES (?1, ?2)", values)?;
        let query = "SELECT seq FROM webhook WHERE name = ?1";
        self.connection.query_row(query, [name], |row| row.get::<_, i64>(0)).map(|seq| seq as u64)
    }

    pub(crate) fn set_webhook_position(&mut self, name: &str, seq: u64) -> rusqlite::Result<()> {
        let update = "UPDATE webhook SET seq = ?2 WHERE name = ?1";
        self.connection.execute(update, params![name, seq as i64]).map(drop)
    }
}
