//! How CQL ports are reached and logged in to.
use crate::{Dial, Tls};
use quorate_ports::Secret;
use std::{sync::Arc, time::Duration};

/// A role and its password.
#[derive(Clone, Debug)]
pub struct Credentials {
    /// The role.
    pub user: String,
    /// Its password.
    pub password: Secret,
}

/// How CQL ports are reached and logged in to.
pub struct CqlOptions {
    /// Opens streams.
    pub dial: Arc<dyn Dial>,
    /// The port of all nodes; absent: the one that a node's peers tell, or 9042.
    pub port: Option<u16>,
    /// Encryption, where the nodes want it.
    pub tls: Option<Tls>,
    /// The login, where the nodes want one.
    pub credentials: Option<Credentials>,
    /// How long one answer may take.
    pub timeout: Duration,
    /// nodetool doesn't answer in the stead of a port that fails (`--via cql`).
    pub required: bool,
    /// Tells a person that nodetool answers instead.
    pub tell: Arc<dyn Fn(&str) + Send + Sync>,
}
