//! The options of a server.
use crate::backup::options::BackupSchedule;
use crate::sign_on::SignOn;
use ipnet::IpNet;
use quorate_contract::Manifest;
use quorate_engine::EngineError;
use quorate_sql::Postgres;
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

/// Lists the commands of this machine: bundled ones, plugins and scripts.
pub type CommandSource = Arc<dyn Fn() -> Result<Vec<Manifest>, EngineError> + Send + Sync>;

/// Receives the lines of the server's log. It must not block.
pub type LogSink = Arc<dyn Fn(&str) + Send + Sync>;

/// The PEM files of the server's TLS.
#[derive(Clone, Debug)]
pub struct TlsFiles {
    /// The certificate, followed by its chain.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

/// The files of a webhook, and the limits on its events.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WebhookFiles {
    /// The file with the URL.
    #[serde(rename = "url-file")]
    pub url: PathBuf,
    /// The file with the key of the signatures.
    #[serde(rename = "secret-file")]
    pub secret: PathBuf,
    /// The labels that the cluster of an event must have.
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    /// The kinds of events; `None` for all.
    pub events: Option<BTreeSet<String>>,
}

impl WebhookFiles {
    /// Returns `true` if the webhook gets an event of this kind. `has_labels` says whether the
    /// event's cluster has the webhook's labels, and is `None` for an event without a cluster.
    /// Such an event may name the clusters of others, so a webhook with labels must ask for it.
    pub(crate) fn wants(&self, kind: &str, has_labels: Option<bool>) -> bool {
        let is_named = self.events.as_ref().map(|kinds| kinds.contains(kind));
        match has_labels {
            Some(has_labels) => has_labels && is_named.unwrap_or(true),
            None => is_named.unwrap_or(self.labels.is_empty()),
        }
    }
}

/// The options of a server that shares a PostgreSQL database with others.
#[derive(Clone)]
pub struct SharedOptions {
    /// The database.
    pub database: Postgres,
    /// The environment variable with the database's password, if that comes from one.
    pub password_variable: Option<String>,
    /// The server's name; `None` for that of its machine.
    pub name: Option<String>,
    /// The URL at which clients reach it; `None` for the one that it listens on.
    pub url: Option<String>,
    /// The pools that it may lead.
    pub pools: BTreeSet<String>,
    /// The time without a heartbeat after which another server takes its pools.
    pub leader_timeout: Duration,
}

/// The options of a server.
#[derive(Clone)]
pub struct ServerOptions {
    /// Without these, the state is in SQLite.
    pub shared: Option<SharedOptions>,
    /// The address to listen on. Port 0 takes a free one.
    pub listen: SocketAddr,
    /// Without these, a server outside loopback makes a certificate of its own.
    pub tls: Option<TlsFiles>,
    /// The CA certificates that sign clients' certificates.
    pub client_ca: Option<PathBuf>,
    /// A proxy provides TLS, so plain HTTP is allowed outside loopback.
    pub behind_proxy: bool,
    /// The proxies that may name the addresses of their clients.
    pub trusted_proxies: Vec<IpNet>,
    /// The maximum number of running tasks.
    pub max_running: usize,
    /// The maximum number of one token's requests per second.
    pub rate_limit: u32,
    /// The time between two probes of a node.
    pub probe_interval: Duration,
    /// The time after a task's end for which its job's journal and output are kept.
    pub keep_jobs: Duration,
    /// The server's own backups.
    pub backups: Option<BackupSchedule>,
    /// The receivers of notifications.
    pub webhooks: Vec<WebhookFiles>,
    /// Without this, only tokens and client certificates identify a caller.
    pub sign_on: Option<Arc<SignOn>>,
    /// Replace the token `admin`, whose secret was lost.
    pub reset_admin_token: bool,
    /// The version of quorate.
    pub version: String,
    /// The commands.
    pub commands: CommandSource,
    /// The log.
    pub log: LogSink,
}
