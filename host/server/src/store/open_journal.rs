//! Opens the journal at a start, and refuses a database that does not belong to the home directory.
use super::{
    Database, Head, Writer,
    database_marker::DatabaseMarker,
    postgres_schema::{self, database_error},
    schema,
};
use crate::{
    files::directories::{Directories, file_error},
    options::{ServerOptions, SharedOptions},
    peers::membership::Membership,
    problem::Problem,
    state::{OpenJournal, host_name},
};
use quorate_engine::EngineError;
use quorate_fleet::Instance;
use quorate_sql::Connection;
use quorate_store::new_nonce;

/// Opens `server.db`, and creates it if it is missing. For `version`, see [`Writer::open`]. Blocks.
pub(crate) fn open_sqlite(
    directories: &Directories,
    version: Option<&str>,
) -> Result<OpenJournal, EngineError> {
    let path = directories.journal();
    schema::create(&path)?;
    let database = Database::sqlite(path.clone());
    let opened = database.with(|connection| Writer::open(connection, version));
    let (writer, fleet) = opened.map_err(|problem| {
        file_error(&path, problem.error.text).hint("restore the file from a backup")
    })?;
    Ok(OpenJournal { database, writer, fleet, membership: None })
}

/// Refuses to start without the clusters that this home directory has in SQLite.
fn check_is_migrated(
    directories: &Directories,
    to: &mut dyn Connection,
) -> Result<(), EngineError> {
    if !directories.journal().exists() {
        return Ok(());
    }
    let OpenJournal { writer, fleet, .. } = open_sqlite(directories, None)?;
    if fleet.clusters.is_empty() || writer.head.is_in(to)? {
        return Ok(());
    }
    let path = directories.journal();
    Err(EngineError::unreadable(format!(
        "{} has clusters or changes that are not in the {}",
        path.display(),
        to.name()
    ))
    .hint("copy them into an empty database with `quorate server migrate --database URL`")
    .hint("to start without them, move that file away"))
}

fn open_postgres(
    directories: &Directories,
    (options, shared): (&ServerOptions, &SharedOptions),
    marker: Option<DatabaseMarker>,
) -> Result<OpenJournal, EngineError> {
    let pool = &shared.database;
    let mut connection = pool.block_on(pool.connect()).map_err(database_error)?;
    let id = postgres_schema::open(&mut connection)?;
    if let Some(other) = marker.as_ref().filter(|marker| marker.id != id) {
        let hint = format!("check --database: the {} does not have that state", pool.name());
        return Err(other.refusal(directories, &hint));
    }
    if postgres_schema::upgrade(&mut connection).map_err(database_error)? {
        (options.log)(&format!("migrated the {} to schema {}", pool.name(), schema::VERSION));
    }
    let marker = match marker {
        Some(marker) => marker,
        None => {
            check_is_migrated(directories, &mut connection)?;
            DatabaseMarker::new(id, pool.name(), Head::default())
        }
    };
    let unreadable = |problem: Problem| {
        EngineError::unreadable(problem.error.text)
            .hint("if a newer quorate wrote it, start that one")
    };
    let (mut writer, fleet) =
        Writer::open(&mut connection, Some(&options.version)).map_err(unreadable)?;
    if !marker.head.is_in(&mut connection)? {
        // The first change finds this entry missing, and handles the rollback.
        writer.head = marker.head.clone();
    }
    for warning in postgres_schema::durability_warnings(&mut connection).map_err(database_error)? {
        (options.log)(&format!("warning: {warning}"));
    }
    let name = shared.name.clone().unwrap_or_else(host_name);
    let lock = directories.lock_identity()?;
    // The process that wrote a copied marker may still run.
    let predecessor = marker.instance.filter(|_| marker.lock == lock);
    let marker = DatabaseMarker { name: pool.name().into(), instance: predecessor, lock, ..marker };
    let instance = Instance(new_nonce()?.0.cast_signed());
    let membership = Some(Membership::new(shared.clone(), name, instance, marker));
    Ok(OpenJournal {
        database: Database::Postgres(pool.separate_pool(1)),
        writer,
        fleet,
        membership,
    })
}

/// Opens the journal and folds it. Blocks.
pub(crate) fn open(
    directories: &Directories,
    options: &ServerOptions,
) -> Result<OpenJournal, EngineError> {
    let journal = match (&options.shared, DatabaseMarker::read(directories)?) {
        (Some(shared), marker) => open_postgres(directories, (options, shared), marker),
        (None, Some(marker)) => {
            Err(marker.refusal(directories, "start the server with --database"))
        }
        (None, None) => {
            if schema::copy_if_older(&directories.journal())? {
                let copy = directories.server.join(schema::COPY_BEFORE_UPGRADE);
                (options.log)(&format!(
                    "kept the older version's state in {}; delete it once the upgrade has worked",
                    copy.display()
                ));
            }
            open_sqlite(directories, Some(&options.version))
        }
    }?;
    if let Some(why) = journal.writer.snapshot_problem {
        (options.log)(&format!("read the whole journal instead of its snapshot: {why}"));
    }
    Ok(journal)
}
