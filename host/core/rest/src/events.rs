//! The audit log, and the events of streams.
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// An entry of the journal.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct AuditEntry {
    pub seq: u64,
    /// SHA-256 of the previous hash, a line feed and body.
    pub hash: String,
    pub body: String,
    pub event: Option<Event>,
}

/// The last entry that has left the audit log. Without an archive, it is 0 with an empty hash.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct ArchiveHead {
    pub seq: u64,
    pub hash: String,
}

/// The last entry to remove from the audit log. Save the entries first: the server keeps no copy.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewArchive {
    pub seq: u64,
    pub hash: String,
}

/// The server's state, compared with the state that follows from its journal.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct StateCheck {
    /// The last entry that was compared.
    pub seq: u64,
    /// The parts that differ.
    pub differences: Vec<String>,
}

/// An event of the server. Each kind has further keys.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Event {
    pub seq: u64,
    pub time: Timestamp,
    pub event: String,
    pub by: Option<String>,
    pub cluster: Option<String>,
    pub text: String,
    /// The further keys. A client reads them as their own type, such as [`TaskEvent`].
    #[serde(flatten, skip_deserializing)]
    #[schemars(skip)]
    pub details: Map<String, Value>,
}

/// The further keys that name an event's task. The event that queues it has all but `result`.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TaskEvent {
    pub task: String,
    pub schedule: Option<String>,
    pub command: Option<String>,
    /// Missing if the command declares no roles.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only_reads: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<String>,
}

/// The event `message` of a task or a statement.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Message {
    pub text: String,
}

/// The event `stalled` of a task.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Stalled {
    /// Why the job's journal cannot be written; null once it can.
    pub text: Option<String>,
}

/// The event `output` of a task.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeOutput {
    pub node: String,
    pub stream: String,
    pub skipped: usize,
    pub base64: String,
}

/// The event `output` of `cql` and `stress`.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StatementOutput {
    pub text: String,
    pub result: Value,
}
