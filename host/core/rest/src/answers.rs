//! The answers that belong to no single subject.
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An error, as in RFC 9457.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Problem {
    pub title: String,
    pub status: u16,
    /// The cause, for programs.
    pub code: String,
    pub detail: String,
    /// The host, job or file concerned.
    pub at: Option<String>,
    pub hint: String,
    /// The command's argument that is at fault.
    #[schemars(skip_serializing_if = "crate::is_default")]
    pub argument: Option<String>,
    /// The command line's exit code for this error.
    pub exit_code: u8,
}

/// The output of a verb.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Report {
    /// As with --output json.
    #[schemars(with = "serde_json::Map<String, Value>")]
    pub result: Value,
    pub text: String,
    /// The exit code would be 0.
    pub fine: bool,
    pub messages: Vec<String>,
    /// Only in a plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub digest: Option<String>,
}

/// The manifests of the server's commands.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Commands {
    #[schemars(with = "Vec<serde_json::Map<String, Value>>")]
    pub commands: Value,
}

/// A part of a list.
#[derive(Serialize, Deserialize)]
pub struct Page {
    pub items: Vec<Value>,
    /// The cursor of the next page; null on the last.
    pub next: Option<String>,
}

/// An object whose keys are described elsewhere, or that has none.
#[derive(Serialize, JsonSchema)]
pub struct Object {}
