//! Opens connections to PostgreSQL, and runs them on a thread of their own.
use super::{pipeline::convert_error, tls, url::DatabaseUrl};
use crate::error::{SqlError, SqlErrorKind};
use quorate_ports::Secret;
use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    runtime::{self, Handle, Runtime},
    task::AbortHandle,
    time::timeout,
};
use tokio_postgres::{Config, error::SqlState};
use tokio_postgres_rustls::MakeRustlsConnect;

/// The time limit of a login, for each host of the URL.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Reads the password. It is called again after the database has refused one, and may block.
pub type PasswordSource = Arc<dyn Fn() -> Result<Secret, String> + Send + Sync>;

/// An open connection. Dropping it closes the socket, even if an answer is outstanding.
pub(super) struct Client {
    pub(super) inner: tokio_postgres::Client,
    driver: AbortHandle,
}

impl Drop for Client {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

pub(super) struct Connector {
    pub(super) name: String,
    pub(super) handle: Handle,
    config: Mutex<Config>,
    tls: MakeRustlsConnect,
    password: Option<PasswordSource>,
    runtime: Option<Runtime>,
}

impl Connector {
    pub(super) fn new(
        url: DatabaseUrl,
        password: Option<PasswordSource>,
    ) -> Result<Self, SqlError> {
        let name = url.to_string();
        let failed = |why: String| SqlError::permanent(&name, why);
        let tls = MakeRustlsConnect::new(tls::client_config(&url.tls).map_err(failed)?);
        let mut config = *url.config;
        if let Some(read) = &password {
            config.password(read().map_err(failed)?.expose());
        }
        let mut builder = runtime::Builder::new_multi_thread();
        let built = builder.worker_threads(1).thread_name("database").enable_all().build();
        let runtime = built.map_err(|error| failed(error.to_string()))?;
        let (handle, config) = (runtime.handle().clone(), Mutex::new(config));
        Ok(Self { name, handle, config, tls, password, runtime: Some(runtime) })
    }

    fn config(&self) -> MutexGuard<'_, Config> {
        self.config.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn failed(&self, why: impl std::fmt::Display) -> SqlError {
        let message = format!("cannot connect: {why}");
        SqlError { kind: SqlErrorKind::Temporary, database: self.name.clone(), message }
    }

    async fn log_in(&self) -> Result<Result<Client, tokio_postgres::Error>, SqlError> {
        let (config, tls) = (self.config().clone(), self.tls.clone());
        let limit = LOGIN_TIMEOUT * config.get_hosts().len() as u32;
        let connect = async move {
            let (inner, connection) = config.connect(tls).await?;
            Ok(Client { inner, driver: tokio::spawn(connection).abort_handle() })
        };
        let login = self.handle.spawn(async move { timeout(limit, connect).await });
        let login = login.await.map_err(|error| self.failed(error))?;
        login.map_err(|_| self.failed(format!("no answer within {} s", limit.as_secs())))
    }

    /// Opens a connection. Every failure is temporary: even a password can be corrected.
    pub(super) async fn connect(&self) -> Result<Client, SqlError> {
        let mut client = self.log_in().await?;
        // PgBouncer reports a wrong password as a violation of the protocol.
        let refusals = [SqlState::INVALID_PASSWORD, SqlState::PROTOCOL_VIOLATION];
        let code = client.as_ref().err().and_then(|error| error.code());
        let is_refused = code.is_some_and(|code| refusals.contains(code));
        if let Some(read) = self.password.clone().filter(|_| is_refused) {
            let password = self.handle.spawn_blocking(move || read()).await;
            let password = password.map_err(|it| self.failed(it))?.map_err(|it| self.failed(it))?;
            if self.config().get_password() != Some(password.expose()) {
                self.config().password(password.expose());
                client = self.log_in().await?;
            }
        }
        client.map_err(|error| {
            let why = convert_error(&self.name, &error).message;
            self.failed(why.trim_start_matches("error connecting to server: "))
        })
    }
}

impl Drop for Connector {
    fn drop(&mut self) {
        // Dropping a runtime would block this thread, which may run other tasks.
        self.runtime.take().into_iter().for_each(Runtime::shutdown_background);
    }
}
