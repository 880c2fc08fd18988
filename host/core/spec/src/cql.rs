//! Settings for querying nodes over CQL. They name the password's source and never hold the
//! password.
use crate::SecretReference;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The source used for queries that both CQL and nodetool can answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum QueryVia {
    /// CQL where it answers, else nodetool.
    Auto,
    /// CQL; a port that fails is an error.
    #[serde(rename = "cql")]
    CqlOnly,
    /// nodetool; no CQL port is touched.
    #[serde(rename = "nodetool")]
    NodetoolOnly,
}

impl QueryVia {
    /// All values.
    pub const ALL: [Self; 3] = [Self::Auto, Self::CqlOnly, Self::NodetoolOnly];

    /// Returns the value as `--via` takes it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::CqlOnly => "cql",
            Self::NodetoolOnly => "nodetool",
        }
    }
}

/// The checks made on a node's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TlsVerify {
    /// Its signature, its dates, and that it names the node.
    Full,
    /// Its signature and its dates.
    Ca,
}

impl TlsVerify {
    /// All values.
    pub const ALL: [Self; 2] = [Self::Full, Self::Ca];

    /// Returns the value as `--cql-verify` and `--jmx-verify` take it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Full => "full",
            Self::Ca => "ca",
        }
    }
}

/// How CQL ports are reached and logged in to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct CqlSettings {
    /// Absent: [`QueryVia::Auto`].
    pub via: Option<QueryVia>,
    /// TCP from this machine, instead of a channel of each node's SSH connection.
    pub direct: bool,
    /// The port of all nodes.
    pub port: Option<u16>,
    /// How long one answer may take, in milliseconds.
    pub timeout_ms: Option<u64>,
    /// The role.
    pub user: Option<String>,
    /// A file whose first line is the role's password.
    pub password_file: Option<PathBuf>,
    /// The source of the role's password, instead of `password_file`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password_from: Option<SecretReference>,
    /// A `cqlshrc` that supplies the settings not given here.
    pub cqlshrc: Option<PathBuf>,
    /// Use TLS. Each of the following fields implies it.
    pub tls: bool,
    /// The authorities that sign the nodes' certificates, in PEM.
    pub ca: Option<PathBuf>,
    /// The client's certificate, in PEM.
    pub cert: Option<PathBuf>,
    /// The key of the client's certificate, in PEM.
    pub key: Option<PathBuf>,
    /// Absent: [`TlsVerify::Ca`] through SSH with an own authority, else [`TlsVerify::Full`].
    pub verify: Option<TlsVerify>,
}

impl CqlSettings {
    /// Returns these settings, with unset ones taken from `other`.
    pub fn or_fallback(self, other: Self) -> Self {
        // Another role has another password.
        let same_role = self.user.is_none() || self.user == other.user;
        let (password_file, password_from) = match (self.password_file, self.password_from) {
            (None, None) if same_role => (other.password_file, other.password_from),
            own => own,
        };
        Self {
            via: self.via.or(other.via),
            direct: self.direct || other.direct,
            port: self.port.or(other.port),
            timeout_ms: self.timeout_ms.or(other.timeout_ms),
            user: self.user.or(other.user),
            password_file,
            password_from,
            cqlshrc: self.cqlshrc.or(other.cqlshrc),
            tls: self.tls || other.tls,
            ca: self.ca.or(other.ca),
            cert: self.cert.or(other.cert),
            key: self.key.or(other.key),
            verify: self.verify.or(other.verify),
        }
    }

    /// Every path that the settings name.
    pub fn paths_mut(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let Self { password_file, password_from, cqlshrc, ca, cert, key, .. } = self;
        let referenced = password_from.as_mut().and_then(SecretReference::path_mut);
        [password_file, cqlshrc, ca, cert, key].into_iter().flatten().chain(referenced)
    }
}
