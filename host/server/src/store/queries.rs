//! The queries of the API.
use super::{Entry, Head, REPLY_LIFETIME_MS, Reader, ReplyKey, StoredReply};
use crate::problem::Problem;
use quorate_fleet::{Fleet, Task};
use quorate_sql::{Rows, Statement, Value, sql};

/// The conditions that listed tasks must meet.
#[derive(Clone, Debug, Default)]
pub(crate) struct TaskFilter {
    /// One of these clusters; `None` for any.
    pub(crate) clusters: Option<Vec<String>>,
    /// One of these states; any if there are none.
    pub(crate) states: Vec<String>,
    pub(crate) command: Option<String>,
    pub(crate) schedule: Option<String>,
    pub(crate) runbook: Option<String>,
    pub(crate) by: Option<String>,
    pub(crate) id_prefix: Option<String>,
    /// The earliest time of creation.
    pub(crate) since: Option<u64>,
    /// Only tasks with a lower number.
    pub(crate) before: Option<u64>,
}

impl TaskFilter {
    fn into_query(self, limit: usize) -> Statement {
        let mut query = sql!("SELECT body FROM task WHERE true");
        let states = Some(self.states).filter(|it| !it.is_empty());
        for (column, names) in [(" AND cluster", self.clusters), (" AND state", states)] {
            match names {
                None => &mut query,
                Some(names) if names.is_empty() => query.push(" AND false"),
                Some(names) => query.push(column).push(" IN (").bind(names).push(")"),
            };
        }
        // With a prefix, the index of ids is the short way. Ids sort like numbers.
        let order = if self.id_prefix.is_some() { "id" } else { "number" };
        let comparisons: [(&str, Value); 8] = [
            ("command = ", self.command.into()),
            ("schedule = ", self.schedule.into()),
            ("runbook = ", self.runbook.into()),
            ("by = ", self.by.into()),
            ("id < ", self.id_prefix.as_ref().map(|prefix| format!("{prefix}~")).into()),
            ("id >= ", self.id_prefix.into()),
            ("created_at >= ", self.since.into()),
            ("number < ", self.before.into()),
        ];
        for (comparison, value) in comparisons.into_iter().filter(|it| it.1 != Value::Null) {
            query.push(" AND ").push(comparison).bind([value]);
        }
        query.push(&format!(" ORDER BY {order} DESC LIMIT {limit}"));
        query
    }
}

fn parse_tasks(rows: Rows) -> Result<Vec<Task>, Problem> {
    let parse = |body: &String| serde_json::from_str(body).map_err(Problem::storage);
    rows.column()?.iter().map(parse).collect()
}

impl Reader {
    /// Returns a task that is known to exist. Blocks.
    pub(crate) fn task_blocking(&self, id: &str) -> Result<Task, Problem> {
        let query = sql!("SELECT body FROM task WHERE id = $1", id);
        let found = parse_tasks(self.database.with(|connection| connection.query(query))?)?.pop();
        found.ok_or_else(|| Problem::storage(format!("task {id} is missing")))
    }

    /// Folds the whole journal up to an entry, and names the parts in which `fleet` differs.
    pub(crate) async fn differences(&self, seq: u64, fleet: Fleet) -> Result<Vec<String>, Problem> {
        self.with_connection(move |database| {
            let (first, mut folded) = Head::checkpoint(database)?;
            if first.seq > seq {
                return Err(Problem::storage("the log was archived during the check"));
            }
            first.fold_until(seq, &mut folded, database)?;
            let to_json = |fleet| serde_json::to_value(fleet).map_err(Problem::storage);
            let (folded, live) = (to_json(folded)?, to_json(fleet)?);
            let parts = folded.as_object().into_iter().flatten();
            let differing = parts.filter(|(name, part)| live[name.as_str()] != **part);
            Ok(differing.map(|(name, _)| name.clone()).collect())
        })
        .await
    }

    /// Returns matching tasks, newest first.
    pub(crate) async fn tasks(
        &self,
        filter: TaskFilter,
        limit: usize,
    ) -> Result<Vec<Task>, Problem> {
        parse_tasks(self.query(filter.into_query(limit)).await?)
    }

    /// Returns the ids of the newest runbooks that have a step on one of these clusters.
    pub(crate) async fn runbooks(
        &self,
        clusters: Option<Vec<String>>,
        limit: usize,
    ) -> Result<Vec<String>, Problem> {
        let mut query = sql!("SELECT runbook FROM task WHERE runbook IS NOT NULL");
        match clusters {
            None => &mut query,
            Some(names) if names.is_empty() => return Ok(Vec::new()),
            Some(names) => query.push(" AND cluster IN (").bind(names).push(")"),
        };
        query.push(&format!(" GROUP BY runbook ORDER BY max(number) DESC LIMIT {limit}"));
        Ok(self.query(query).await?.column()?)
    }

    /// Returns all steps of a runbook, in its order. Thousands take too long for an async thread.
    pub(crate) async fn steps(&self, runbook: String) -> Result<Vec<Task>, Problem> {
        let query = sql!("SELECT body FROM task WHERE runbook = $1 ORDER BY number", runbook);
        self.with_connection(move |database| parse_tasks(database.query(query)?)).await
    }

    /// Returns the entries after a number, oldest first.
    pub(crate) async fn entries(&self, after: u64, limit: usize) -> Result<Vec<Entry>, Problem> {
        let query = "SELECT seq, body, hash FROM record WHERE seq > $1 ORDER BY seq LIMIT $2";
        Ok(Entry::all_of(self.query(sql!(query, after, limit)).await?)?)
    }

    /// Returns the entries of a schedule's slots before a number, newest first.
    pub(crate) async fn slots(
        &self,
        schedule: String,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<Entry>, Problem> {
        let query = "SELECT seq, body, hash FROM record WHERE schedule = $1 AND seq < $2
                     ORDER BY seq DESC LIMIT $3";
        let query = sql!(query, schedule, before.unwrap_or(u64::MAX), limit);
        Ok(Entry::all_of(self.query(query).await?)?)
    }

    /// Returns the answer to an earlier request with the same token and key.
    pub(crate) async fn reply(
        &self,
        key: ReplyKey,
        now: u64,
    ) -> Result<Option<StoredReply>, Problem> {
        let query =
            "SELECT request, status, body FROM reply WHERE token = $1 AND key = $2 AND at >= $3";
        let query = sql!(query, &key.token, &key.key, now.saturating_sub(REPLY_LIFETIME_MS));
        let found = self.query(query).await?.first::<(_, u64, _)>()?;
        Ok(found.map(|(request, status, body)| StoredReply {
            key: ReplyKey { request, ..key },
            status: status as u16,
            body,
        }))
    }
}
