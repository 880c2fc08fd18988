//! Reads the journal into a fleet, and makes the statements that append to it.
use super::{
    Entry, EntryBody, PROVISIONAL_STATUS, REPLY_LIFETIME_MS, StoredReply, schema::VERSION, snapshot,
};
use crate::{json::Event, problem::Problem};
use quorate_fleet::{Fleet, Record, Task};
use quorate_sql::{Connection, Rows, Statement, Value, sql};
use quorate_store::chain_hash;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The number of records after which the fleet is stored again, which limits the fold at a start.
const SNAPSHOT_INTERVAL: u64 = 5_000;

/// The most rows that one statement reads or writes.
const PAGE_SIZE: usize = 1_000;

/// The last entry of a journal. An empty journal has the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Head {
    pub(crate) seq: u64,
    pub(crate) hash: String,
    /// The entry's time, in milliseconds since 1970.
    pub(crate) at: u64,
}

impl Head {
    /// Returns `true` if the journal has this entry, or has removed its number for an archive.
    pub(crate) fn is_in(&self, database: &mut dyn Connection) -> Result<bool, Problem> {
        let query = "SELECT coalesce((SELECT hash = $2 FROM record WHERE seq = $1),
                                     $1 < (SELECT max(until) FROM checkpoint), false)";
        Ok(self.seq == 0 || database.query(sql!(query, self.seq, &self.hash))?.value::<bool>()?)
    }

    /// Returns the last archived entry and the fleet after it; the defaults without an archive.
    pub(super) fn checkpoint(database: &mut dyn Connection) -> Result<(Self, Fleet), Problem> {
        let query =
            "SELECT seq, body, hash FROM record WHERE seq = (SELECT max(seq) FROM checkpoint)";
        let Some(entry) = Entry::all_of(database.query(sql!(query))?)?.pop() else {
            return Ok(Default::default());
        };
        let EntryBody { seq, at, record, .. } = entry.parse()?;
        let Record::Archived { until, hash, state } = record else {
            return Err(Problem::storage(format!("record {seq} is not a checkpoint")));
        };
        let mut fleet: Fleet = serde_json::from_str(&state)
            .map_err(|error| Problem::storage(format!("record {seq}: {error}")))?;
        fleet.restore();
        Ok((Self { seq: until, hash, at }, fleet))
    }

    /// Applies the entries after this one and up to number `last` to a fleet, a page at a time.
    /// Returns the new head.
    pub(super) fn fold_until(
        mut self,
        last: u64,
        fleet: &mut Fleet,
        database: &mut dyn Connection,
    ) -> Result<Self, Problem> {
        let query = "SELECT seq, body, hash FROM record WHERE seq > $1 AND seq <= $2
                     ORDER BY seq LIMIT $3";
        loop {
            let page = Entry::all_of(database.query(sql!(query, self.seq, last, PAGE_SIZE))?)?;
            let has_more = page.len() == PAGE_SIZE;
            for entry in page {
                if entry.seq != self.seq + 1 {
                    return Err(Problem::storage(format!("record {} is missing", self.seq + 1)));
                }
                let EntryBody { at, record, .. } = entry.parse()?;
                fleet.apply(&record, at);
                self = Self { seq: entry.seq, hash: entry.hash, at };
            }
            if !has_more {
                return Ok(self);
            }
        }
    }

    /// Returns the query for [`entries_after`](Self::entries_after). It reads this entry too, but
    /// without its body.
    pub(crate) fn news_query(&self) -> Statement {
        let query = "SELECT seq, CASE WHEN seq > $1 THEN body ELSE '' END, hash FROM record
                     WHERE seq >= $1 ORDER BY seq LIMIT $2";
        sql!(query, self.seq, PAGE_SIZE)
    }

    /// Returns all later entries, from the result of the query and further pages. Returns `None` if
    /// the journal no longer has this entry.
    pub(crate) fn entries_after(
        &self,
        rows: Rows,
        database: &mut dyn Connection,
    ) -> Result<Option<Vec<Entry>>, Problem> {
        let mut all = Entry::all_of(rows)?;
        let mut has_more = all.len() == PAGE_SIZE;
        while let Some(last) = all.last().filter(|_| has_more) {
            let next = Self { seq: last.seq, ..Self::default() }.news_query();
            let page = Entry::all_of(database.query(next)?)?;
            has_more = page.len() == PAGE_SIZE;
            all.extend(page.into_iter().skip(1));
        }
        // Another server may have archived entries, even between two pages.
        if !all.iter().zip(self.seq.max(1)..).all(|(entry, seq)| entry.seq == seq) {
            return Ok(None);
        }
        if self.seq == 0 {
            return Ok(Some(all));
        }
        let has_own = all.first().is_some_and(|it| (it.seq, &it.hash) == (self.seq, &self.hash));
        Ok(has_own.then(|| all.split_off(1)))
    }
}

/// Records that are ready to be written in one transaction.
pub(crate) struct Append {
    pub(crate) statements: Vec<Statement>,
    pub(crate) entries: Vec<(Entry, EntryBody)>,
}

/// This process's position in the journal.
pub(crate) struct Writer {
    /// The last entry that the fleet has.
    pub(crate) head: Head,
    snapshot_seq: u64,
    /// The reason why the stored snapshot was not used.
    pub(crate) snapshot_problem: Option<&'static str>,
}

fn to_json(value: &impl Serialize) -> Result<String, Problem> {
    serde_json::to_string(value).map_err(Problem::storage)
}

/// Returns statements that insert these rows; none if there are no rows.
fn inserts(head: &str, rows: &[Vec<Value>], tail: &str) -> Vec<Statement> {
    rows.chunks(PAGE_SIZE).map(|it| Statement::insert(head, it.iter().cloned(), tail)).collect()
}

/// Returns the statement that moves the fence of a pool's jobs, if a record changes its leader.
fn fence_statement(record: &Record) -> Option<Statement> {
    if let Record::LeaderEnded { pool, .. } = record {
        return Some(sql!("UPDATE pool SET instance = NULL WHERE name = $1", pool));
    }
    let Record::LeaderElected { pool, leader, term } = record else { return None };
    let upsert = "INSERT INTO pool VALUES ($1, $2, $3)
                  ON CONFLICT (name) DO UPDATE SET instance = $2, term = $3";
    Some(sql!(upsert, pool, leader.instance.0, *term))
}

impl Writer {
    /// Folds the journal: from the newest snapshot if this version of quorate wrote it and it is
    /// whole, and else from the checkpoint or the first record. Without a version, no snapshot is
    /// used.
    pub(crate) fn open(
        database: &mut dyn Connection,
        version: Option<&str>,
    ) -> Result<(Self, Fleet), Problem> {
        loop {
            let (first, fleet) = Head::checkpoint(database)?;
            let opened = Self::open_from((first.clone(), fleet), database, version);
            // Another server may have archived the entries during the fold.
            if opened.is_ok() || Head::checkpoint(database)?.0 == first {
                return opened;
            }
        }
    }

    fn open_from(
        (mut head, mut fleet): (Head, Fleet),
        database: &mut dyn Connection,
        version: Option<&str>,
    ) -> Result<(Self, Fleet), Problem> {
        let query = "SELECT seq, snapshot.body, hash, record.body
                     FROM snapshot LEFT JOIN record USING (seq)
                     WHERE seq > $1 ORDER BY seq DESC LIMIT 1";
        let stored =
            database
                .query(sql!(query, head.seq))?
                .first::<(u64, String, Option<String>, Option<String>)>()?;
        let mut snapshot_problem = None;
        if let Some((seq, body, hash, entry)) = stored {
            let missing = || Problem::storage(format!("record {seq} is missing"));
            let (hash, entry) = hash.zip(entry).ok_or_else(missing)?;
            match version.map(|version| snapshot::decode(&body, version, &hash)) {
                Some(Ok(decoded)) => {
                    let entry = Entry { seq, body: entry, hash };
                    head = Head { seq, at: entry.parse()?.at, hash: entry.hash };
                    fleet = decoded;
                }
                Some(Err(why)) => snapshot_problem = Some(why),
                None => {}
            }
        }
        let snapshot_seq = head.seq;
        let head = head.fold_until(u64::MAX, &mut fleet, database)?;
        Ok((Self { head, snapshot_seq, snapshot_problem }, fleet))
    }

    /// Prepares the append of records, with the tasks that they change and the caller's answer.
    pub(crate) fn prepare(
        &self,
        (by, at): (Option<&str>, u64),
        records: Vec<Record>,
        tasks: &BTreeMap<String, Task>,
        reply: Option<StoredReply>,
    ) -> Result<Append, Problem> {
        let mut statements = Vec::from_iter(records.iter().filter_map(fence_statement));
        let (mut entries, mut rows) = (Vec::<(Entry, EntryBody)>::new(), Vec::new());
        for (seq, record) in (self.head.seq + 1..).zip(records) {
            let schedule =
                if let Record::Slots { schedule, .. } = &record { Some(schedule) } else { None };
            let schedule = Value::from(schedule);
            if let Record::Archived { until, .. } = &record {
                statements.push(sql!("INSERT INTO checkpoint VALUES ($1, $2)", seq, *until));
            }
            let keys: [Value; 6] = [
                schedule,
                Event::new(&record).name.into(),
                at.into(),
                by.into(),
                record.cluster().into(),
                VERSION.into(),
            ];
            let parsed = EntryBody { seq, at, by: by.map(str::to_owned), record };
            let body = to_json(&parsed)?;
            let hash = chain_hash(entries.last().map_or(&self.head.hash, |it| &it.0.hash), &body);
            rows.push(
                [Value::from(seq), (&body).into(), (&hash).into()]
                    .into_iter()
                    .chain(keys)
                    .collect(),
            );
            entries.push((Entry { seq, body, hash }, parsed));
        }
        statements.extend(inserts("INSERT INTO record", &rows, ""));
        let task_row = |task: &Task| {
            let Task { number, id, cluster, request, by, schedule, created_at, .. } = task;
            let texts = [id, cluster, &request.command, task.state().as_str(), by].map(Value::from);
            let runbook = task.step.as_ref().map(|step| &step.runbook).into();
            let rest =
                [schedule.as_ref().into(), (*created_at).into(), to_json(task)?.into(), runbook];
            Ok([(*number).into()].into_iter().chain(texts).chain(rest).collect())
        };
        let rows = tasks.values().map(task_row).collect::<Result<Vec<_>, Problem>>()?;
        let update =
            "ON CONFLICT (number) DO UPDATE SET state = excluded.state, body = excluded.body";
        statements.extend(inserts("INSERT INTO task", &rows, update));
        if let Some(StoredReply { key, status, body }) = reply {
            let expired = at.saturating_sub(REPLY_LIFETIME_MS);
            statements.push(sql!("DELETE FROM reply WHERE at < $1", expired));
            if status != PROVISIONAL_STATUS {
                let delete = "DELETE FROM reply WHERE token = $1 AND key = $2 AND status = $3";
                statements.push(sql!(delete, &key.token, &key.key, i64::from(PROVISIONAL_STATUS)));
            }
            // This fails if another server has answered the same key meanwhile.
            let insert = "INSERT INTO reply VALUES ($1, $2, $3, $4, $5, $6)";
            statements.push(sql!(
                insert,
                key.token,
                key.key,
                key.request,
                at,
                i64::from(status),
                body
            ));
        }
        Ok(Append { statements, entries })
    }

    /// Returns `true` if enough records have been written since the fleet was last stored.
    pub(crate) fn is_snapshot_due(&self) -> bool {
        self.head.seq - self.snapshot_seq >= SNAPSHOT_INTERVAL
    }

    /// Stores the fleet as it is after the last entry, unless the journal has lost that entry.
    pub(crate) fn snapshot(
        &mut self,
        database: &mut dyn Connection,
        fleet: &Fleet,
        version: &str,
    ) -> Result<(), Problem> {
        // A failure is not retried at once: it would slow every request.
        self.snapshot_seq = self.head.seq;
        let insert = "INSERT INTO snapshot SELECT seq, $3 FROM record WHERE seq = $1 AND hash = $2
                      ON CONFLICT (seq) DO UPDATE SET body = excluded.body";
        let body = snapshot::encode(fleet, version, &self.head.hash)?;
        database.query(sql!(insert, self.head.seq, &self.head.hash, body))?;
        database.query(sql!("DELETE FROM snapshot WHERE seq < (SELECT max(seq) FROM snapshot)"))?;
        Ok(())
    }
}
