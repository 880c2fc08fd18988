//! The queries of the API.
use super::{Entry, REPLY_LIFETIME_MS, Reader, ReplyKey, StoredReply, json_column, to_json};
use crate::problem::Problem;
use quorate_fleet::Task;
use rusqlite::{OptionalExtension, Row, params, params_from_iter, types::Value};

/// The conditions that listed tasks must meet.
#[derive(Clone, Debug, Default)]
pub(crate) struct TaskFilter {
    /// One of these clusters; `None` for any.
    pub(crate) clusters: Option<Vec<String>>,
    /// One of these states; any if there are none.
    pub(crate) states: Vec<String>,
    pub(crate) command: Option<String>,
    pub(crate) schedule: Option<String>,
    pub(crate) by: Option<String>,
    pub(crate) id_prefix: Option<String>,
    /// The earliest time of creation.
    pub(crate) since: Option<u64>,
    /// Only tasks with a lower number.
    pub(crate) before: Option<u64>,
}

fn entry(row: &Row<'_>) -> rusqlite::Result<Entry> {
    Ok(Entry { seq: row.get::<_, i64>(0)? as u64, body: row.get(1)?, hash: row.get(2)? })
}

fn integer(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

impl TaskFilter {
    /// Returns each condition with its value.
    fn conditions(self) -> rusqlite::Result<Vec<(&'static str, Value)>> {
        let one_of = |single, several, values: Vec<String>| match &values[..] {
            // With one value, SQLite can read an index in order.
            [value] => Ok((single, Value::Text(value.clone()))),
            _ => to_json(&values).map(|list| (several, Value::Text(list))),
        };
        let text = |sql, value: Option<String>| Some((sql, Value::Text(value?)));
        let number = |sql, value: Option<u64>| Some((sql, Value::Integer(integer(value?))));
        let clusters =
            |names| one_of("cluster = ?", "cluster IN (SELECT value FROM json_each(?))", names);
        let states =
            |names| one_of("state = ?", "state IN (SELECT value FROM json_each(?))", names);
        let all = [
            self.clusters.map(clusters).transpose()?,
            Some(self.states).filter(|it| !it.is_empty()).map(states).transpose()?,
            text("command = ?", self.command),
            text("schedule = ?", self.schedule),
            text("by = ?", self.by),
            text("id < ?", self.id_prefix.as_ref().map(|prefix| format!("{prefix}~"))),
            text("id >= ?", self.id_prefix),
            number("created_at >= ?", self.since),
            number("number < ?", self.before),
        ];
        Ok(all.into_iter().flatten().collect())
    }
}

impl Reader {
    /// Returns a task that is known to exist. Blocks.
    pub(crate) fn task_blocking(&self, id: &str) -> Result<Task, Problem> {
        let sql = "SELECT body FROM task WHERE id = ?1";
        self.read_blocking(|connection| connection.query_row(sql, [id], |row| json_column(row, 0)))
    }

    /// Returns matching tasks, newest first.
    pub(crate) async fn tasks(
        &self,
        filter: TaskFilter,
        limit: usize,
    ) -> Result<Vec<Task>, Problem> {
        self.read(move |connection| {
            // With a prefix, the index of ids is the short way. Ids sort like numbers.
            let order = if filter.id_prefix.is_some() { "id" } else { "number" };
            let (conditions, values): (Vec<_>, Vec<_>) = filter.conditions()?.into_iter().unzip();
            let conditions = conditions.iter().fold("1".to_owned(), |all, it| all + " AND " + it);
            let sql = format!(
                "SELECT body FROM task WHERE {conditions} ORDER BY {order} DESC LIMIT {limit}"
            );
            connection
                .prepare(&sql)?
                .query_map(params_from_iter(values), |row| json_column(row, 0))?
                .collect()
        })
        .await
    }

    /// Returns the entries after a number, oldest first.
    pub(crate) async fn entries(&self, after: u64, limit: usize) -> Result<Vec<Entry>, Problem> {
        let sql = "SELECT seq, body, hash FROM record WHERE seq > ?1 ORDER BY seq LIMIT ?2";
        self.read(move |it| {
            it.prepare(sql)?.query_map([integer(after), limit as i64], entry)?.collect()
        })
        .await
    }

    /// Returns the entries of a schedule's slots before a number, newest first.
    pub(crate) async fn slots(
        &self,
        schedule: String,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<Entry>, Problem> {
        let sql = "SELECT seq, body, hash FROM record WHERE schedule = ?1 AND seq < ?2
                   ORDER BY seq DESC LIMIT ?3";
        let before = integer(before.unwrap_or(u64::MAX));
        self.read(move |connection| {
            connection
                .prepare(sql)?
                .query_map(params![schedule, before, limit as i64], entry)?
                .collect()
        })
        .await
    }

    /// Returns the answer to an earlier request with the same token and key.
    pub(crate) async fn reply(
        &self,
        key: ReplyKey,
        now: u64,
    ) -> Result<Option<StoredReply>, Problem> {
        let sql =
            "SELECT request, status, body FROM reply WHERE token = ?1 AND key = ?2 AND at >= ?3";
        self.read(move |connection| {
            let values =
                params![key.token, key.key, integer(now.saturating_sub(REPLY_LIFETIME_MS))];
            let reply = |row: &Row<'_>| {
                let key = ReplyKey { request: row.get(0)?, ..key.clone() };
                Ok(StoredReply { key, status: row.get(1)?, body: row.get(2)? })
            };
            connection.query_row(sql, values, reply).optional()
        })
        .await
    }
}
