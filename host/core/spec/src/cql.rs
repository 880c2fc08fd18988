//! Whether and how nodes are asked over CQL. The password is named, never held.
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// What answers the questions that both CQL and nodetool can answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Via {
    /// CQL where it answers, else nodetool.
    Auto,
    /// CQL; a port that fails is an error.
    Cql,
    /// nodetool; no CQL port is touched.
    Nodetool,
}

impl Via {
    /// As `--via` takes it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Cql => "cql",
            Self::Nodetool => "nodetool",
        }
    }
}

/// What is checked of a node's certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verify {
    /// Its signature, its dates, and that it names the node.
    Full,
    /// Its signature and its dates.
    Ca,
}

impl Verify {
    /// As `--cql-verify` takes it.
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
pub struct Cql {
    /// Absent: [`Via::Auto`].
    pub via: Option<Via>,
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
    /// A `cqlshrc` that tells what isn't told here.
    pub cqlshrc: Option<PathBuf>,
    /// The ports want TLS; each of the following says so as well.
    pub tls: bool,
    /// The authorities that sign the nodes' certificates, in PEM.
    pub ca: Option<PathBuf>,
    /// The client's certificate, in PEM.
    pub cert: Option<PathBuf>,
    /// The key of the client's certificate, in PEM.
    pub key: Option<PathBuf>,
    /// Absent: [`Verify::Ca`] through SSH with an own authority, else [`Verify::Full`].
    pub verify: Option<Verify>,
}

impl Cql {
    /// These settings, and the `other` ones where these say nothing.
    pub fn or(self, other: Self) -> Self {
        // Another role has another password.
        let same_role = self.user.is_none() || self.user == other.user;
        Self {
            via: self.via.or(other.via),
            direct: self.direct || other.direct,
            port: self.port.or(other.port),
            timeout_ms: self.timeout_ms.or(other.timeout_ms),
            user: self.user.or(other.user),
            password_file: self.password_file.or(other.password_file.filter(|_| same_role)),
            cqlshrc: self.cqlshrc.or(other.cqlshrc),
            tls: self.tls || other.tls,
            ca: self.ca.or(other.ca),
            cert: self.cert.or(other.cert),
            key: self.key.or(other.key),
            verify: self.verify.or(other.verify),
        }
    }

    /// Every path that the settings name.
    pub fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let Self { password_file, cqlshrc, ca, cert, key, .. } = self;
        [password_file, cqlshrc, ca, cert, key].into_iter().flatten()
    }
}
