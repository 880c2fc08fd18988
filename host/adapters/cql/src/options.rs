//! Connection and login options for CQL ports.
use quorate_dial::{ClientTls, Dialer};
use quorate_ports::Secret;
use std::{sync::Arc, time::Duration};

/// A role and its password.
#[derive(Clone, Debug)]
pub struct CqlCredentials {
    /// The role.
    pub user: String,
    /// Its password.
    pub password: Secret,
}

/// Connection and login options for CQL ports.
#[derive(Clone)]
pub struct CqlOptions {
    /// Opens streams.
    pub dialer: Arc<dyn Dialer>,
    /// Opens streams from the node itself, even if `dialer` connects directly.
    pub tunnel: Arc<dyn Dialer>,
    /// The port of all nodes. `None` means the port that a node's peers report, or 9042.
    pub port: Option<u16>,
    /// Client encryption, if the nodes require it.
    pub tls: Option<ClientTls>,
    /// The login, if the nodes require one.
    pub credentials: Option<CqlCredentials>,
    /// How long one answer may take.
    pub timeout: Duration,
    /// Forbids the fallback to nodetool when a port fails (`--via cql`).
    pub required: bool,
    /// Notifies the operator of a fallback to nodetool.
    pub on_fallback: Arc<dyn Fn(&str) + Send + Sync>,
}
