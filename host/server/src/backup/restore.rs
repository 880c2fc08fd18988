//! `server restore`: verifies a backup, suspends the state in it, and only then puts it in place.
//!
//! The prepared files wait in a directory beside which no server starts. PostgreSQL commits after
//! that directory exists, and before any file leaves it. So a second try either only moves the
//! remaining files, or finds that nothing has changed and begins again.
use super::{
    archive::{self, BackupManifest},
    create::{SQLITE_FILES, ServerSite, check_schema_is_known},
    location::BackupLocation,
    names,
    options::BackupKey,
    postgres_dump,
    rclone::{self, ENCRYPTED_FILE},
    workspace::Workspace,
};
use crate::{
    files::directories::{Directories, UNFINISHED_RESTORE, file_error, write_private},
    problem::Problem,
    requests::tokens::{admin_token, new_secret},
    store::{
        Database, Head, Writer,
        database_marker::DatabaseMarker,
        postgres_schema::{self, database_error},
        schema,
    },
};
use quorate_engine::EngineError;
use quorate_sql::{Connection, Lock, PostgresConnection, Statement, sql};
use serde::{Deserialize, Serialize};
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

/// The files that a backup cannot be merged with.
const STATE_FILES: [&str; 7] = [
    "server/server.db",
    "server/server.db-wal",
    "server/database.json",
    "state.db",
    "state.db-wal",
    "machines",
    "plugins.lock",
];

const ADMIN_TOKEN_FILE: &str = "server/admin-token";
const REPORT_FILE: &str = "report.json";

/// A restore that has been prepared or finished.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct RestoreReport {
    /// The backup's path or URL.
    pub file: String,
    /// Its description.
    pub manifest: BackupManifest,
    /// The number of clusters.
    pub clusters: usize,
    /// The number of unfinished tasks, which are now stopped or blocked.
    pub unfinished_tasks: usize,
    /// The file with the new admin token.
    pub token_file: PathBuf,
    /// The files that were there already, and stay instead of the backup's.
    pub kept: Vec<PathBuf>,
    digest: String,
    /// The last record that the restore has appended.
    head: Head,
}

/// Moves a file or a tree, and adds the files that exist already to `kept`.
fn move_missing(from: &Path, to: &Path, kept: &mut Vec<PathBuf>) -> io::Result<()> {
    if to.symlink_metadata().is_err() {
        return fs::rename(from, to);
    }
    if !from.symlink_metadata()?.is_dir() {
        kept.push(to.into());
        return Ok(());
    }
    for entry in fs::read_dir(from)?.collect::<io::Result<Vec<_>>>()? {
        move_missing(&entry.path(), &to.join(entry.file_name()), kept)?;
    }
    File::open(to)?.sync_all()
}

/// Checks a copy of a SQLite database, and turns on the write-ahead log, which a copy lacks.
fn prepare_sqlite(path: &Path) -> Result<(), EngineError> {
    let check = || -> rusqlite::Result<String> {
        let flags = rusqlite::OpenFlags::SQLITE_OPEN_READ_WRITE;
        let connection = rusqlite::Connection::open_with_flags(path, flags)?;
        connection.pragma_update(None, "journal_mode", "WAL")?;
        connection.query_row("PRAGMA quick_check", [], |row| row.get(0))
    };
    match check().unwrap_or_else(|error| error.to_string()).as_str() {
        "ok" => Ok(()),
        why => Err(file_error(path, why).hint("restore an older backup")),
    }
}

/// Begins a transaction in a database that no server has used.
fn begin_in_empty(to: &mut dyn Connection) -> Result<(), EngineError> {
    let is_used = sql!("SELECT EXISTS (SELECT FROM record) OR EXISTS (SELECT FROM job)");
    let is_used = to.begin(Lock::ServerJournal, is_used).and_then(|rows| rows.value::<bool>());
    if is_used.map_err(database_error)? {
        let text = format!("cannot restore into the {}: a server has used it", to.name());
        return Err(EngineError::not_started(text).hint("create an empty database"));
    }
    postgres_dump::lift_timeouts(to)
}

struct Restore {
    site: ServerSite,
    workspace: Workspace,
    directories: Directories,
    /// The directory in which the prepared files wait.
    prepared: PathBuf,
}

impl Restore {
    fn check_home_is_empty(&self) -> Result<(), EngineError> {
        let home = self.site.home.root();
        let Some(name) = STATE_FILES.iter().find(|name| home.join(name).exists()) else {
            return Ok(());
        };
        let text = format!("cannot restore into {}: it already has {name}", home.display());
        Err(EngineError::not_started(text)
            .hint("move all but `secrets` out of it, or set QUORATE_HOME to a new directory"))
    }

    /// Downloads and decrypts a backup. Returns its URL.
    fn fetch(
        &self,
        (from, key): (&BackupLocation, Option<&BackupKey>),
        to: &Path,
    ) -> Result<String, EngineError> {
        let home = self.site.home.root();
        let name = match &from.file {
            Some(name) => name.clone(),
            None => names::newest(&from.list(home)?, self.site.now)?.to_owned(),
        };
        from.get(home, &name, to)?;
        let url = from.url_of(&name);
        match (rclone::is_encrypted(to)?, key) {
            (false, None) => Ok(url),
            (true, Some(key)) => {
                let renamed = fs::rename(to, to.with_file_name(ENCRYPTED_FILE));
                renamed.map_err(|error| file_error(to, error))?;
                rclone::decrypt(to, &key.0).map(|()| url)
            }
            (true, None) => Err(EngineError::usage(format!("{url} is encrypted"))
                .hint("add --encrypt-key-from file:PATH")),
            // Anybody who can write to the store could have put it there.
            (false, Some(_)) => Err(EngineError::usage(format!("{url} is not encrypted"))
                .hint("if you expect that, leave out --encrypt-key-from")),
        }
    }

    /// Folds the copied journal and writes a new admin token. Returns the statements that suspend
    /// the server.
    fn suspension(
        &self,
        database: &mut dyn Connection,
        new_home: &Path,
        report: &mut RestoreReport,
    ) -> Result<Vec<Statement>, EngineError> {
        let (writer, fleet) = Writer::open(database, None)?;
        // A new machine may have a clock that is behind.
        let (secret, at) = (new_secret()?, self.site.now.max(writer.head.at));
        write_private(&new_home.join(ADMIN_TOKEN_FILE), &format!("{secret}\n"))?;
        let admin = admin_token(&secret, at);
        let records = fleet.suspend_after_restore(report.manifest.copied_at, admin);
        let tasks = fleet.tasks_after(&records, at);
        let mut append = writer.prepare((None, at), records, &tasks, None)?;
        if let Some((last, _)) = append.entries.pop() {
            report.head = Head { seq: last.seq, hash: last.hash, at };
        }
        (report.clusters, report.unfinished_tasks) = (fleet.clusters.len(), fleet.tasks.len());
        Ok(append.statements)
    }

    fn mark_prepared(&self, unpacked: &Path, report: &RestoreReport) -> Result<(), EngineError> {
        let text = serde_json::to_string(report).map_err(EngineError::unreadable)?;
        write_private(&unpacked.join(REPORT_FILE), &text)?;
        let replace = || {
            if self.prepared.exists() {
                fs::rename(&self.prepared, self.workspace.path.join("abandoned"))?;
            }
            fs::rename(unpacked, &self.prepared)?;
            File::open(&self.directories.server)?.sync_all()
        };
        replace().map_err(|error| file_error(&self.prepared, error))
    }

    fn prepare(
        &self,
        unpacked: &Path,
        shared: Option<&mut PostgresConnection>,
        report: &mut RestoreReport,
    ) -> Result<(), EngineError> {
        let new_home = unpacked.join("home");
        check_schema_is_known(&report.manifest)?;
        match (shared, report.manifest.postgres_schema) {
            (Some(to), Some(_)) => {
                begin_in_empty(to)?;
                postgres_dump::load(unpacked, to)?;
                let statements = self.suspension(to, &new_home, report)?;
                self.mark_prepared(unpacked, report)?;
                to.commit(statements).map_err(database_error)
            }
            (None, None) => {
                SQLITE_FILES.iter().try_for_each(|name| prepare_sqlite(&new_home.join(name)))?;
                let journal = new_home.join(SQLITE_FILES[0]);
                schema::create(&journal)?;
                Database::sqlite(journal).with(|to| {
                    to.begin(Lock::ServerJournal, sql!("SELECT 1"))?;
                    let statements = self.suspension(to, &new_home, report)?;
                    to.commit(statements).map_err(Problem::from)
                })?;
                self.mark_prepared(unpacked, report)
            }
            (None, Some(_)) => Err(EngineError::usage("this is a backup of PostgreSQL")
                .hint("give an empty database with --database")),
            (Some(_), None) => Err(EngineError::usage("this is a backup of SQLite").hint(
                "restore it without --database, then run `quorate server migrate --database URL`",
            )),
        }
    }

    /// Returns the report of an earlier try with this backup, if that has only files left to move.
    fn earlier_try(
        &self,
        digest: &str,
        shared: Option<&mut PostgresConnection>,
    ) -> Result<Option<RestoreReport>, EngineError> {
        let path = self.prepared.join(REPORT_FILE);
        if !path.exists() {
            return Ok(None);
        }
        let text = fs::read(&path).map_err(|error| file_error(&path, error))?;
        let report: RestoreReport =
            serde_json::from_slice(&text).map_err(|error| file_error(&path, error))?;
        if report.digest != digest {
            let text = format!("the restore of {} has not finished", report.file);
            return Err(EngineError::not_started(text)
                .hint("run it again, or set QUORATE_HOME to a new directory"));
        }
        let is_committed = match shared {
            Some(database) => report.head.is_in(database)?,
            None => report.manifest.postgres_schema.is_none(),
        };
        Ok(is_committed.then_some(report))
    }

    fn move_into_place(&self, report: &mut RestoreReport) -> io::Result<()> {
        let (home, new_home) = (self.site.home.root(), self.prepared.join("home"));
        report.token_file = home.join(ADMIN_TOKEN_FILE);
        if new_home.join(ADMIN_TOKEN_FILE).exists() {
            fs::rename(new_home.join(ADMIN_TOKEN_FILE), &report.token_file)?;
        }
        move_missing(&new_home, home, &mut report.kept)?;
        fs::rename(&self.prepared, self.workspace.path.join("finished"))?;
        File::open(&self.directories.server)?.sync_all()
    }

    fn run(
        &self,
        source: (&BackupLocation, Option<&BackupKey>),
    ) -> Result<RestoreReport, EngineError> {
        if !self.prepared.exists() {
            self.check_home_is_empty()?;
        }
        let [path, unpacked] = ["archive", "unpacked"].map(|name| self.workspace.path.join(name));
        let file = self.fetch(source, &path)?;
        let fault =
            |error: io::Error| EngineError::unreadable(format!("cannot restore {file}: {error}"));
        let digest = archive::verify(&path)
            .map_err(|error| fault(error).hint("copy it again, or name an older backup's file"))?;
        let shared = self.site.database.as_ref().map(|pool| pool.block_on(pool.connect()));
        let mut shared = shared.transpose().map_err(database_error)?;
        let id = shared.as_mut().map(postgres_schema::open).transpose()?;
        let mut report = match self.earlier_try(&digest, shared.as_mut())? {
            Some(report) => report,
            None => {
                self.check_home_is_empty()?;
                fs::create_dir(&unpacked).map_err(fault)?;
                let manifest = archive::unpack(&path, &unpacked).map_err(fault)?;
                let mut report =
                    RestoreReport { file: file.clone(), manifest, digest, ..Default::default() };
                self.prepare(&unpacked, shared.as_mut(), &mut report)?;
                report
            }
        };
        if let Some((id, pool)) = id.zip(self.site.database.as_ref()) {
            DatabaseMarker::new(id, pool.name(), report.head.clone()).write(&self.directories)?;
        }
        let hint = "remove the cause, and run the same command again";
        self.move_into_place(&mut report).map_err(|error| fault(error).hint(hint))?;
        Ok(report)
    }
}

/// Restores a file, or the newest backup of a store, into an empty home directory and database.
///
/// # Errors
/// The backup is unusable, or the home directory or the database is in use or not empty.
pub async fn restore_server(
    site: ServerSite,
    from: BackupLocation,
    key: Option<BackupKey>,
) -> Result<RestoreReport, EngineError> {
    let directories = Directories::open_for_restore(&site.home).await?;
    let restored = tokio::task::spawn_blocking(move || {
        let workspace = Workspace::open(site.home.root())?;
        let prepared = site.home.root().join(UNFINISHED_RESTORE);
        Restore { site, workspace, directories, prepared }.run((&from, key.as_ref()))
    });
    restored.await.map_err(EngineError::unreadable)?
}
