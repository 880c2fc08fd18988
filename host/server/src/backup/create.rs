//! Makes a backup of a server that may be running. It takes no lock that the server waits for.
//!
//! Whatever refers to something is copied before it: first the tasks, then their jobs, and then the
//! files of both. So a job is never behind its task, which is also all that a crash can cause.
pub use super::archive::BackupManifest;

use super::{
    archive::{ArchiveWriter, FORMAT},
    home_files,
    names::{MANUAL_SERIES, file_name},
    options::BackupRequest,
    postgres_dump,
    rclone::{self, ENCRYPTED_FILE},
    workspace::Workspace,
};
use crate::{
    files::directories::{check_restore_has_ended, file_error},
    store::{database_marker::DatabaseMarker, schema::VERSION},
};
use quorate_engine::EngineError;
use quorate_sql::Postgres;
use quorate_store::Home;
use rusqlite::OpenFlags;
use std::{fs, io, path::Path};

/// The SQLite databases, in the order in which they are copied.
pub(super) const SQLITE_FILES: [&str; 2] = ["server/server.db", "state.db"];

/// The place of a server's state, as a backup or a restore finds it.
pub struct ServerSite {
    /// The home directory.
    pub home: Home,
    /// The database; `None` for SQLite.
    pub database: Option<Postgres>,
    /// The version of this quorate.
    pub version: String,
    /// The time, in milliseconds since 1970.
    pub now: u64,
}

/// A backup that has been stored.
#[derive(Debug)]
pub struct BackupReport {
    /// Its path or URL.
    pub file: String,
    /// Its size.
    pub bytes: u64,
    /// Its description.
    pub manifest: BackupManifest,
}

fn add_sqlite(archive: &mut ArchiveWriter, home: &Path, copy: &Path) -> Result<(), EngineError> {
    for name in SQLITE_FILES {
        let path = home.join(name);
        rusqlite::Connection::open_with_flags(&path, OpenFlags::SQLITE_OPEN_READ_WRITE)
            .and_then(|from| from.execute("VACUUM INTO ?1", [&*copy.to_string_lossy()]))
            .map_err(|error| file_error(&path, format!("its copy failed: {error}")))?;
        let added = archive.add_file(&Path::new("home").join(name), copy);
        added.and_then(|()| fs::remove_file(copy)).map_err(|error| file_error(copy, error))?;
    }
    Ok(())
}

impl ServerSite {
    /// Returns the server's PostgreSQL with the id that it must have; `None` for SQLite.
    fn shared_database(&self) -> Result<Option<(&Postgres, String)>, EngineError> {
        let home = self.home.root();
        let path = home.join("server/database.json");
        let marker: Option<DatabaseMarker> = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(file_error(&path, error)),
            Ok(text) => serde_json::from_slice(&text).map_err(|error| file_error(&path, error))?,
        };
        match (marker, &self.database) {
            (Some(marker), Some(database)) => Ok(Some((database, marker.id))),
            (Some(marker), None) => {
                Err(EngineError::usage(format!("this server's state is in the {}", marker.name))
                    .hint("give the same --database as to `quorate serve`"))
            }
            (None, _) if !home.join(SQLITE_FILES[0]).exists() => {
                Err(EngineError::not_started(format!("no server has run in {}", home.display()))
                    .hint("run this on the server's machine, as its user, with its QUORATE_HOME"))
            }
            (None, Some(_)) => {
                Err(EngineError::usage("this server uses SQLite").hint("leave out --database"))
            }
            (None, None) => Ok(None),
        }
    }

    /// Makes a backup. Blocks.
    ///
    /// # Errors
    /// The state cannot be read, or the backup cannot be stored. No part of it is left then.
    pub fn back_up(&self, request: &BackupRequest) -> Result<BackupReport, EngineError> {
        self.back_up_in_series(request, MANUAL_SERIES)
    }

    pub(super) fn back_up_in_series(
        &self,
        request @ BackupRequest { to, key, .. }: &BackupRequest,
        series: &str,
    ) -> Result<BackupReport, EngineError> {
        let home = self.home.root();
        check_restore_has_ended(home)?;
        let (shared, workspace) = (self.shared_database()?, Workspace::open(home)?);
        let fault = |error: io::Error| file_error(&workspace.path, error);
        let mut manifest = BackupManifest {
            format: FORMAT,
            version: self.version.clone(),
            copied_at: self.now,
            has_secrets: request.has_secrets(),
            ..BackupManifest::default()
        };
        let mut path = workspace.path.join("archive");
        let mut archive = ArchiveWriter::create(&path, self.now).map_err(fault)?;
        if let Some((database, id)) = shared {
            manifest.postgres_schema = Some(postgres_dump::dump(&mut archive, database, &id)?);
        } else {
            add_sqlite(&mut archive, home, &workspace.path.join("copy.db"))?;
        }
        check_schema_is_known(&manifest)?;
        home_files::add_all(&mut archive, &mut manifest, home)?;
        archive.finish(&manifest).map_err(fault)?;
        if let Some(key) = key {
            rclone::encrypt(&path, &key.0)?;
            path.set_file_name(ENCRYPTED_FILE);
        }
        let name = to.file.clone().unwrap_or_else(|| file_name(series, self.now, key.is_some()));
        let bytes = path.metadata().map_err(fault)?.len();
        to.put(home, &path, &name)?;
        Ok(BackupReport { file: to.url_of(&name), bytes, manifest })
    }
}

/// Refuses a schema that may have tables which this version would leave out.
pub(super) fn check_schema_is_known(manifest: &BackupManifest) -> Result<(), EngineError> {
    match manifest.postgres_schema.filter(|schema| *schema > VERSION) {
        None => Ok(()),
        Some(schema) => Err(EngineError::not_started(format!(
            "a newer quorate wrote the server's state (schema {schema})"
        ))
        .hint("use that version of quorate")),
    }
}
