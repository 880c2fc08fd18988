//! Creates and checks the tables in PostgreSQL.
use crate::requests::tokens::random_text;
use quorate_engine::EngineError;
use quorate_sql::{Connection, Lock, PostgresConnection, SqlError, SqlErrorKind, sql};
use quorate_store::POSTGRES_TABLES;

/// The version of the schema and of the records in it.
pub(crate) const VERSION: i64 = 1;

/// The oldest supported PostgreSQL, as `server_version_num` has it.
const MIN_POSTGRES_VERSION: i64 = 130_000;

const TABLES: &str = include_str!("postgres_schema.sql");

/// Converts an error from before the server runs, and adds a hint.
pub(crate) fn database_error(error: SqlError) -> EngineError {
    let has = |words: &[&str]| words.iter().any(|word| error.message.contains(word));
    let hint = match error.kind {
        _ if has(&["CaUsedAsEndEntity"]) => {
            "the database's certificate is marked as a CA; give it one that is not, or that a CA \
             has signed"
        }
        _ if has(&["certificate"]) => {
            "sslrootcert=FILE in the URL must name the database's CA, and the host must be a name \
             from the database's certificate"
        }
        _ if has(&["no encryption", "SSL off"]) => {
            "on loopback, quorate uses TLS only if you add ?sslrootcert=FILE to the URL"
        }
        _ if has(&["does not support TLS"]) => {
            "turn on TLS in PostgreSQL; on a network that you trust, add sslmode=disable to the URL"
        }
        _ if has(&["password", "authentication"]) => "check the user, and --database-password-from",
        _ if has(&["permission denied", "already exists", "no schema"]) => {
            "use an empty database that the user owns: createdb --owner USER quorate"
        }
        _ if has(&["does not exist"]) => "create it with createuser or createdb",
        SqlErrorKind::Temporary | SqlErrorKind::Interrupted => {
            "check that PostgreSQL runs there, and its pg_hba.conf"
        }
        SqlErrorKind::Duplicate | SqlErrorKind::Fenced | SqlErrorKind::Permanent => "",
    };
    EngineError::unreadable(format!("cannot use {error}")).hint(hint)
}

fn check_server(database: &mut PostgresConnection) -> Result<(), SqlError> {
    let query = "SELECT current_setting('server_version_num')::bigint >= $1,
                        current_setting('server_encoding')";
    let found = database.query(sql!(query, MIN_POSTGRES_VERSION))?.first::<(bool, String)>()?;
    let why = match found {
        Some((true, encoding)) if encoding == "UTF8" => return Ok(()),
        Some((true, encoding)) => format!("its encoding is {encoding}, and quorate needs UTF8"),
        _ => "quorate needs PostgreSQL 13 or later".into(),
    };
    Err(SqlError::permanent(database.name(), why))
}

/// Returns the database's id. Creates the tables first if it has none. Blocks.
pub(crate) fn open(database: &mut PostgresConnection) -> Result<String, EngineError> {
    let new_id = random_text()?;
    let mut open = || {
        let exists = sql!(
            "SELECT EXISTS (SELECT FROM pg_tables WHERE tablename = 'quorate'
                                          AND schemaname = ANY(current_schemas(false)))"
        );
        if !database.begin(Lock::Schema, exists)?.value::<bool>()? {
            check_server(database)?;
            database.run_script(&[POSTGRES_TABLES, TABLES].concat())?;
            database.query(sql!("INSERT INTO quorate VALUES ($1, $2)", VERSION, &new_id))?;
        }
        let found = database.query(sql!("SELECT version, id FROM quorate"))?.first()?;
        database.commit(Vec::new())?;
        found.ok_or_else(|| SqlError::permanent(database.name(), "the table quorate is empty"))
    };
    match open().map_err(database_error)? {
        (VERSION, id) => Ok(id),
        (newer, _) => Err(EngineError::unreadable(format!(
            "cannot use {}: a newer quorate wrote it (schema {newer})",
            database.name()
        ))
        .hint("start that version of quorate")),
    }
}

/// Returns a warning for each setting with which the database may lose a commit. Blocks.
pub(crate) fn durability_warnings(
    database: &mut dyn Connection,
) -> Result<Vec<&'static str>, SqlError> {
    let query = "SELECT current_setting('fsync') = 'off',
                        EXISTS (SELECT FROM pg_stat_replication)
                        AND (current_setting('synchronous_standby_names') = ''
                             OR current_setting('synchronous_commit') = 'local')";
    let (no_fsync, is_asynchronous): (bool, bool) =
        database.query(sql!(query))?.first()?.unwrap_or_default();
    let all = [
        (no_fsync, "PostgreSQL has fsync off, so a power cut may lose records"),
        (
            is_asynchronous,
            "PostgreSQL's replication is not synchronous, so a failover may lose records; set \
             synchronous_standby_names",
        ),
    ];
    Ok(all.into_iter().filter_map(|(applies, text)| applies.then_some(text)).collect())
}
