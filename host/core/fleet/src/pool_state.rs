//! A pool of clusters, and the server that leads it.
use crate::cluster::Cluster;
use quorate_spec::{ClusterSpec, POOL_SETTING};
use serde::{Deserialize, Serialize};

/// The pool of a cluster that names none.
pub const DEFAULT_POOL: &str = "default";

/// The random number of one process of a server. A restart gives a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Instance(pub i64);

/// The server that leads a pool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leader {
    /// Its name.
    pub server: String,
    /// Its process.
    pub instance: Instance,
    /// The URL at which clients reach it.
    pub url: String,
}

/// The reason why a server no longer leads a pool.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeaderEnd {
    /// Its heartbeat has stopped.
    Lost,
    /// An operator drained it.
    Drained,
    /// It was stopped.
    Shutdown,
    /// Most clusters of the pool did not answer it.
    Blind,
}

/// The state of a pool. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pool {
    /// Its leader. A server on SQLite leads all pools without being named here.
    pub leader: Option<Leader>,
    /// The number of leaders that it has had.
    pub term: u64,
    /// The time at which its leader last changed.
    pub since: u64,
    /// Most of its clusters do not answer, so the fault is probably the leader's.
    pub(crate) is_blind: bool,
    /// The time at which `is_blind` last changed.
    pub(crate) sighted_since: u64,
    /// The last server that gave it up because it was blind, and the time.
    pub(crate) blind_handover: Option<(String, u64)>,
}

/// Returns the pool that a cluster's settings name.
pub fn pool_of(spec: &ClusterSpec) -> String {
    spec.texts(POOL_SETTING).pop().unwrap_or_else(|| DEFAULT_POOL.into())
}

impl Cluster {
    /// Returns the name of its pool.
    pub fn pool(&self) -> String {
        pool_of(&self.spec)
    }
}
