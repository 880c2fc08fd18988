//! Shares the pinned host keys of a provider's machines between servers.
use super::{
    files::{persist, temporary_beside},
    store::PostgresStore,
};
use crate::home::storage_error;
use quorate_ports::StoreError;
use quorate_sql::sql;
use std::{fs, io::Write, path::Path, time::Duration};

const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Repeats a step for as long as the database is unavailable.
async fn through_outages<F: Future<Output = Result<(), StoreError>>>(
    step: impl Fn() -> F,
) -> Result<(), StoreError> {
    loop {
        match step().await {
            Err(StoreError::Unavailable { .. }) => tokio::time::sleep(RETRY_PAUSE).await,
            result => return result,
        }
    }
}

impl PostgresStore {
    async fn download_keys(&self, tag: &str, path: &Path) -> Result<(), StoreError> {
        let query = sql!("SELECT known_hosts FROM host_keys WHERE tag = $1", tag);
        let stored: Option<(Vec<u8>,)> = self.shared.queries.query(query).await?.first()?;
        let Some((stored,)) = stored.filter(|(it,)| fs::read(path).ok().as_ref() != Some(it))
        else {
            return Ok(());
        };
        let write = || {
            let mut file = temporary_beside(path)?;
            file.write_all(&stored)?;
            persist(file, path)
        };
        write().map_err(|error| storage_error(path, &error))
    }

    /// Replaces the file of a provider tag's host keys with the stored one, if there is one.
    ///
    /// # Errors
    /// The database cannot be read, or the file cannot be written.
    pub async fn fetch_host_keys(&self, tag: &str, path: &Path) -> Result<(), StoreError> {
        let _turn = self.shared.host_keys.lock().await;
        self.download_keys(tag, path).await
    }

    /// Fetches the file, lets `change` edit it, and stores the result. Waits out an outage of the
    /// database, because the machine has been created or deleted already.
    ///
    /// # Errors
    /// `change` fails, or the keys cannot be read or stored.
    pub async fn change_host_keys<E: From<StoreError>>(
        &self,
        tag: &str,
        path: &Path,
        change: impl Future<Output = Result<(), E>>,
    ) -> Result<(), E> {
        let _turn = self.shared.host_keys.lock().await;
        through_outages(|| self.download_keys(tag, path)).await?;
        change.await?;
        let keys = fs::read(path).map_err(|error| storage_error(path, &error))?;
        let upsert = "INSERT INTO host_keys VALUES ($1, $2)
                      ON CONFLICT (tag) DO UPDATE SET known_hosts = $2";
        let upload = || async {
            let statements = vec![self.check_leader()?, sql!(upsert, tag, keys.clone())];
            Ok(self.shared.queries.write(statements).await.map(drop)?)
        };
        Ok(through_outages(upload).await?)
    }
}
