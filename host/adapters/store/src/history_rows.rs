//! Reads and writes the rows of one cluster's history.
//!
//! Adding repairs to a large ring takes long, and running jobs must append meanwhile. So a change
//! is made without a lock, and is written only if no other process has changed the history.
use crate::{connection_pool::CallError, home::storage_error};
use quorate_journal::coverage::{ClusterHistory, KeyspaceRepairs, identity_keys};
use quorate_ring::RingIdentity;
use rusqlite::{Connection, OptionalExtension, Transaction, TransactionBehavior, params};
use serde::{Serialize, de::DeserializeOwned};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

/// The id and the version of a stored history.
type Revision = (i64, i64);

fn decode<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, CallError> {
    let invalid = |error| storage_error(path, &format!("the history of a cluster: {error}"));
    Ok(serde_json::from_str(text).map_err(invalid)?)
}

fn encode(path: &Path, value: &impl Serialize) -> Result<String, CallError> {
    Ok(serde_json::to_string(value).map_err(|error| storage_error(path, &error))?)
}

/// Returns the history of the cluster that has or had one of these rings. Of several, it is the
/// newest. `path` names the database in errors.
pub(crate) fn find(
    connection: &Connection,
    path: &Path,
    rings: &[RingIdentity],
) -> Result<Option<(Revision, ClusterHistory)>, CallError> {
    let mut by_key = connection.prepare_cached("SELECT history FROM history_key WHERE key = ?1")?;
    let mut candidates = BTreeSet::<i64>::new();
    for key in rings.iter().flat_map(identity_keys) {
        for id in by_key.query_map([key], |row| row.get(0))? {
            candidates.insert(id?);
        }
    }
    let mut by_id = connection.prepare_cached("SELECT version, body FROM history WHERE id = ?1")?;
    for id in candidates.into_iter().rev() {
        let (version, body): (i64, String) =
            by_id.query_row([id], |row| Ok((row.get(0)?, row.get(1)?)))?;
        let history: ClusterHistory = decode(path, &body)?;
        if rings.iter().any(|ring| history.is_of(ring)) {
            return Ok(Some(((id, version), history)));
        }
    }
    Ok(None)
}

/// A change of one history that is not written yet.
pub(crate) struct HistoryChange<'a> {
    path: &'a Path,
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
        connection: &Connection,
        path: &'a Path,
        rings: &'a [RingIdentity],
    ) -> Result<Self, CallError> {
        let (revision, history) = find(connection, path, rings)?.unzip();
        let mut history = history.unwrap_or_default();
        rings.iter().for_each(|ring| history.add_ring(ring));
        Ok(Self { path, rings, revision, history, repairs: BTreeMap::new() })
    }

    pub(crate) fn repairs_of(
        &mut self,
        connection: &Connection,
        keyspace: &str,
    ) -> Result<&mut KeyspaceRepairs, CallError> {
        if let Some((id, _)) = self.revision.filter(|_| !self.repairs.contains_key(keyspace)) {
            let query = "SELECT body FROM history_repairs WHERE history = ?1 AND keyspace = ?2";
            let body = connection.query_row(query, params![id, keyspace], |row| row.get(0));
            if let Some::<String>(body) = body.optional()? {
                self.repairs.insert(keyspace.into(), decode(self.path, &body)?);
            }
        }
        Ok(self.repairs.entry(keyspace.into()).or_default())
    }

    /// Writes the change, and runs `also` in the same transaction. Returns `None` if another
    /// process came first; the caller then begins again.
    pub(crate) fn commit(
        mut self,
        connection: &mut Connection,
        also: impl FnOnce(&Transaction<'_>) -> rusqlite::Result<()>,
    ) -> Result<Option<ClusterHistory>, CallError> {
        let mut bodies = Vec::new();
        for (keyspace, mut repairs) in self.repairs {
            self.history.set_repairs(&keyspace, &mut repairs);
            bodies.push((keyspace, encode(self.path, &repairs)?));
        }
        let body = encode(self.path, &self.history)?;
        let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        if find(&transaction, self.path, self.rings)?.map(|(now, _)| now) != self.revision {
            return Ok(None);
        }
        let id: i64 = transaction.query_row(
            "INSERT INTO history (id, version, body) VALUES (?1, 1, ?2)
             ON CONFLICT (id) DO UPDATE SET version = version + 1, body = ?2 RETURNING id",
            params![self.revision.map(|(id, _)| id), body],
            |row| row.get(0),
        )?;
        for key in self.rings.iter().flat_map(identity_keys) {
            let insert = "INSERT OR IGNORE INTO history_key (key, history) VALUES (?1, ?2)";
            transaction.prepare_cached(insert)?.execute(params![key, id])?;
        }
        for (keyspace, body) in bodies {
            let replace = "INSERT OR REPLACE INTO history_repairs VALUES (?1, ?2, ?3)";
            transaction.execute(replace, params![id, keyspace, body])?;
        }
        also(&transaction)?;
        transaction.commit()?;
        Ok(Some(self.history))
    }
}
