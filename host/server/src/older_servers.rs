//! Waits until the servers of an older release have left the database.
//!
//! They could not read this release's records, and would ignore its new members.
use crate::{
    files::directories::Directories,
    http::tls::Tls,
    notifications::webhook,
    options::ServerOptions,
    store::{
        Database,
        postgres_schema::{database_error, older_servers},
    },
};
use quorate_engine::EngineError;
use quorate_store::Home;
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const REMINDER_INTERVAL: Duration = Duration::from_secs(600);

async fn running(database: Database) -> Result<Vec<String>, EngineError> {
    let read = tokio::task::spawn_blocking(move || database.with(older_servers));
    read.await.map_err(EngineError::unreadable)?.map_err(database_error)
}

/// Completes when a server can start and migrate the database. Writes nothing to the database and
/// opens no port, so clients go on using the older servers.
///
/// # Errors
/// The database or a file is unusable from the beginning.
pub async fn wait_for_older_servers(
    home: &Home,
    options: &ServerOptions,
) -> Result<(), EngineError> {
    // The start reads these only after the migration, when no older server could run any more.
    options.webhooks.iter().try_for_each(|files| webhook::read_files(files).map(drop))?;
    let Some(shared) = &options.shared else { return Ok(()) };
    let database = Database::Postgres(shared.database.clone());
    if running(database.clone()).await?.is_empty() {
        return Ok(());
    }
    // The operator must learn of a bad file before stopping the servers that work.
    let directories = Directories::open(home).await?;
    Tls::open(options, &directories)?;
    let (mut logged, mut logged_at) = (String::new(), Instant::now());
    loop {
        let text = match running(database.clone()).await {
            Ok(names) if names.is_empty() => return Ok(()),
            Ok(names) => format!(
                "waiting for the servers of an older quorate to stop: {}; stop or upgrade them \
                 without a drain; this server then migrates the database and takes over",
                names.join(", ")
            ),
            Err(error) => format!("still waiting: {}", error.message),
        };
        if text != logged || logged_at.elapsed() > REMINDER_INTERVAL {
            (options.log)(&text);
            (logged, logged_at) = (text, Instant::now());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
