//! Servers and pools.
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The servers of a database, and their pools.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Servers {
    /// The name of this server.
    pub answered_by: String,
    #[schemars(extend("enum" = ["sqlite", "postgresql"]))]
    pub database: String,
    pub servers: Vec<Server>,
    pub pools: Vec<Pool>,
}

/// One of the servers of a database.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Server {
    pub name: String,
    pub url: String,
    pub version: String,
    #[schemars(extend("enum" = ["leader", "standby", "drained", "down"]))]
    pub state: String,
    /// The pools that it may lead.
    pub pools: Vec<String>,
    pub leads: Vec<String>,
    /// The time of its last heartbeat.
    pub seen: Timestamp,
    /// The secrets and plugins that it lacks.
    pub problems: Vec<String>,
}

/// The clusters that one server leads at a time.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Pool {
    pub name: String,
    pub leader: Option<String>,
    pub standbys: Vec<String>,
    /// The number of leaders that it has had.
    pub term: u64,
    /// The time at which its leader last changed.
    pub since: Timestamp,
    pub blind: bool,
    pub clusters: usize,
}
