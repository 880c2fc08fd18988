//! Reads and writes the rows of one cluster's history.
//!
//! Adding repairs to a large ring takes long, and running jobs must append meanwhile. So a change
//! is made without a lock, and is written only if no other process has changed the history.
use quorate_journal::coverage::{ClusterHistory, KeyspaceRepairs, identity_keys};
use quorate_ports::StoreError;
use quorate_ring::RingIdentity;
use quorate_sql::{Connection, Lock, SqlError, Statement, sql};
use serde::{Serialize, de::DeserializeOwned};
use std::collections::{BTreeMap, BTreeSet};

/// The most keys in one statement.
const KEYS_AT_ONCE: usize = 500;

/// The id and the version of a stored history.
type Revision = (i64, i64);

/// The failure to read or change a history.
#[derive(Debug)]
pub(crate) enum HistoryError {
    /// A history or a journal is damaged, or a newer version wrote it. Others may be fine.
    Unreadable(StoreError),
    Database(StoreError),
}

impl From<SqlError> for HistoryError {
    fn from(error: SqlError) -> Self {
        Self::Database(error.into())
    }
}

impl From<HistoryError> for StoreError {
    fn from(error: HistoryError) -> Self {
        let (HistoryError::Unreadable(error) | HistoryError::Database(error)) = error;
        error
    }
}

pub(crate) fn unreadable(database: &dyn Connection, what: impl std::fmt::Display) -> HistoryError {
    HistoryError::Unreadable(SqlError::permanent(database.name(), what).into())
}

fn decode<T: DeserializeOwned>(database: &dyn Connection, text: &str) -> Result<T, HistoryError> {
    serde_json::from_str(text)
        .map_err(|error| unreadable(database, format!("the history of a cluster: {error}")))
}

fn encode(database: &dyn Connection, value: &impl Serialize) -> Result<String, HistoryError> {
    serde_json::to_string(value).map_err(|error| unreadable(database, error))
}

fn keys_of(rings: &[RingIdentity]) -> Vec<&str> {
    BTreeSet::from_iter(rings.iter().flat_map(identity_keys)).into_iter().collect()
}

/// Returns the history of the cluster that has or had one of these rings. Of several, it is the
/// newest.
pub(crate) fn find(
    database: &mut dyn Connection,
    rings: &[RingIdentity],
) -> Result<Option<(Revision, ClusterHistory)>, HistoryError> {
    let mut candidates = BTreeSet::<i64>::new();
    for keys in keys_of(rings).chunks(KEYS_AT_ONCE) {
        let mut query = sql!("SELECT DISTINCT history FROM history_key WHERE key IN (");
        query.bind(keys.iter().copied()).push(")");
        candidates.extend(database.query(query)?.column::<i64>()?);
    }
    for id in candidates.into_iter().rev() {
        let row = database.query(sql!("SELECT version, body FROM history WHERE id = $1", id))?;
        let Some((version, body)) = row.first::<(i64, String)>()? else { continue };
        let history: ClusterHistory = decode(database, &body)?;
        if rings.iter().any(|ring| history.is_of(ring)) {
            return Ok(Some(((id, version), history)));
        }
    }
    Ok(None)
}

/// Changes or creates the history of the cluster with this ring, and returns it.
pub(crate) fn edit(
    database: &mut dyn Connection,
    ring: RingIdentity,
    how: &dyn Fn(&mut ClusterHistory),
) -> Result<ClusterHistory, HistoryError> {
    let rings = [ring];
    loop {
        let mut change = HistoryChange::begin(database, &rings)?;
        how(&mut change.history);
        if let Some(history) = change.commit(database, None)? {
            return Ok(history);
        }
    }
}

/// Corrects the times after `now` in the history of the cluster with this ring, and returns it.
pub(crate) fn forget_after(
    database: &mut dyn Connection,
    ring: RingIdentity,
    now: u64,
) -> Result<ClusterHistory, HistoryError> {
    let rings = [ring];
    loop {
        let mut change = HistoryChange::begin(database, &rings)?;
        for keyspace in change.history.forget_after(now) {
            change.repairs_of(database, &keyspace)?.forget_after(now);
        }
        if let Some(history) = change.commit(database, None)? {
            return Ok(history);
        }
    }
}

/// A change of one history that is not written yet.
pub(crate) struct HistoryChange<'a> {
    rings: &'a [RingIdentity],
    /// `None` for a new history.
    revision: Option<Revision>,
    pub(crate) history: ClusterHistory,
    /// The keyspaces that have changed.
    repairs: BTreeMap<String, KeyspaceRepairs>,
}

impl<'a> HistoryChange<'a> {
    /// Reads or creates the history of the cluster that had these rings, in this order.
    pub(crate) fn begin(
        database: &mut dyn Connection,
        rings: &'a [RingIdentity],
    ) -> Result<Self, HistoryError> {
        let (revision, history) = find(database, rings)?.unzip();
        let mut history = history.unwrap_or_default();
        rings.iter().for_each(|ring| history.add_ring(ring));
        Ok(Self { rings, revision, history, repairs: BTreeMap::new() })
    }

    /// Like [`Self::begin`], for rings that a command has named: creates no history, and adds no
    /// node to one.
    pub(crate) fn of_known(
        database: &mut dyn Connection,
        rings: &'a [RingIdentity],
    ) -> Result<Option<Self>, HistoryError> {
        Ok(find(database, rings)?.map(|(revision, history)| Self {
            rings,
            revision: Some(revision),
            history,
            repairs: BTreeMap::new(),
        }))
    }

    pub(crate) fn repairs_of(
        &mut self,
        database: &mut dyn Connection,
        keyspace: &str,
    ) -> Result<&mut KeyspaceRepairs, HistoryError> {
        if let Some((id, _)) = self.revision.filter(|_| !self.repairs.contains_key(keyspace)) {
            let query = "SELECT body FROM history_repairs WHERE history = $1 AND keyspace = $2";
            if let Some((body,)) =
                database.query(sql!(query, id, keyspace))?.first::<(String,)>()?
            {
                self.repairs.insert(keyspace.into(), decode(database, &body)?);
            }
        }
        Ok(self.repairs.entry(keyspace.into()).or_default())
    }

    /// Writes the change, and runs `also` in the same transaction. Returns `None` if another
    /// process came first; the caller then begins again.
    pub(crate) fn commit(
        mut self,
        database: &mut dyn Connection,
        also: Option<Statement>,
    ) -> Result<Option<ClusterHistory>, HistoryError> {
        let mut bodies = Vec::new();
        for (keyspace, mut repairs) in self.repairs {
            self.history.set_repairs(&keyspace, &mut repairs);
            bodies.push((keyspace, encode(database, &repairs)?));
        }
        let body = encode(database, &self.history)?;
        let next_id = sql!("SELECT coalesce(max(id), 0) + 1 FROM history");
        let next_id: i64 = database.begin(Lock::Histories, next_id)?.value()?;
        let current = find(database, self.rings).map(|found| found.map(|(revision, _)| revision));
        if current.as_ref().ok() != Some(&self.revision) {
            database.rollback()?;
            return current.map(|_| None);
        }
        let (id, version) = self.revision.unwrap_or((next_id, 0));
        let upsert = "INSERT INTO history (id, version, body) VALUES ($1, $2, $3)
                      ON CONFLICT (id) DO UPDATE SET version = $2, body = $3";
        let mut statements = vec![sql!(upsert, id, version + 1, body)];
        statements.extend(keys_of(self.rings).chunks(KEYS_AT_ONCE).map(|keys| {
            let rows = keys.iter().map(|key| vec![(*key).into(), id.into()]);
            Statement::insert("INSERT INTO history_key", rows, "ON CONFLICT DO NOTHING")
        }));
        let upsert = "INSERT INTO history_repairs VALUES ($1, $2, $3)
                      ON CONFLICT (history, keyspace) DO UPDATE SET body = $3";
        statements.extend(bodies.into_iter().map(|(name, body)| sql!(upsert, id, name, body)));
        statements.extend(also);
        database.commit(statements)?;
        Ok(Some(self.history))
    }
}
