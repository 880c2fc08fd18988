//! The audit log, and the events of streams.
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// An entry of the journal.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct AuditEntry {
    pub seq: u64,
    /// SHA-256 of the previous hash, a line feed and body.
    pub hash: String,
    pub body: String,
    pub event: Option<Event>,
}

/// The server's state, compared with the state that follows from its journal.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct StateCheck {
    /// The last entry that was compared.
    pub seq: u64,
    /// The parts that differ.
    pub differences: Vec<String>,
}

/// An event of the server. Each kind has further keys.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Event {
    pub seq: u64,
    pub time: Timestamp,
    pub event: String,
    pub by: Option<String>,
    pub cluster: Option<String>,
    pub text: String,
    /// The further keys.
    #[serde(flatten)]
    #[schemars(skip)]
    pub details: Map<String, Value>,
}

impl Event {
    /// Returns the text of a further key. It is empty if this kind of event has none.
    pub fn detail(&self, key: &str) -> &str {
        self.details.get(key).and_then(Value::as_str).unwrap_or_default()
    }
}

/// The event `message` of a task or a statement.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Message {
    pub text: String,
}

/// The event `stalled` of a task.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Stalled {
    /// Why the job's journal cannot be written; null once it can.
    pub text: Option<String>,
}

/// The event `output` of a task.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeOutput {
    pub node: String,
    pub stream: String,
    pub skipped: usize,
    pub base64: String,
}

/// The event `output` of `cql` and `stress`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StatementOutput {
    pub text: String,
    pub result: Value,
}
