//! Alarms about the servers themselves.
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A fault that keeps a server from its work, or soon will.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Alarm {
    /// The server that has it; null if it concerns all servers of the database.
    pub server: Option<String>,
    pub kind: String,
    /// The file, token or other thing that tells it from the others of its kind; may be empty.
    pub subject: String,
    #[schemars(extend("enum" = ["critical", "warning"]))]
    pub severity: String,
    /// The fault and its remedy.
    pub text: String,
    pub since: Timestamp,
}

impl Alarm {
    /// The severity of a fault that has already stopped some work.
    pub const CRITICAL: &str = "critical";

    pub fn is_critical(&self) -> bool {
        self.severity == Self::CRITICAL
    }
}
