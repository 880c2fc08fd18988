//! Settings for reading nodes over JMX. The port and the login are those of nodetool.
use crate::TlsVerify;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The use of quorate's own JMX client for reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JmxMode {
    /// JMX where it answers, else nodetool.
    Auto,
    /// JMX; a node on which it cannot be used is an error.
    Require,
    /// nodetool; no JMX port is touched.
    Off,
}

impl JmxMode {
    /// All values.
    pub const ALL: [Self; 3] = [Self::Auto, Self::Require, Self::Off];

    /// Returns the value as `--jmx` takes it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Require => "require",
            Self::Off => "off",
        }
    }
}

/// The settings of quorate's own JMX client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct JmxSettings {
    /// Absent in a request: [`JmxMode::Auto`]. A job stores its mode, so one without it is older
    /// than the client, and has [`JmxMode::Off`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<JmxMode>,
    /// The authorities that sign the nodes' certificates, in PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// The client's certificate, in PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cert: Option<PathBuf>,
    /// The key of the client's certificate, in PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
    /// Absent: [`TlsVerify::Ca`] with an own authority, else [`TlsVerify::Full`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verify: Option<TlsVerify>,
}

impl JmxSettings {
    /// Returns `true` if any setting of TLS is given.
    pub fn uses_tls(&self) -> bool {
        self.ca.is_some() || self.cert.is_some() || self.key.is_some() || self.verify.is_some()
    }

    /// Returns these settings, with unset ones taken from those that a job has stored.
    pub fn or_stored(self, stored: Self) -> Self {
        Self {
            mode: self.mode.or(stored.mode).or(Some(JmxMode::Off)),
            ca: self.ca.or(stored.ca),
            cert: self.cert.or(stored.cert),
            key: self.key.or(stored.key),
            verify: self.verify.or(stored.verify),
        }
    }

    pub(crate) fn is_unset(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn paths_mut(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        [&mut self.ca, &mut self.cert, &mut self.key].into_iter().flatten()
    }
}
