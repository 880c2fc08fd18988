//! The options of remote commands, and the outcome of a run.
use crate::{Remedy, is_default};
use alloc::{collections::BTreeMap, string::String};
use serde::{Deserialize, Serialize};

/// The `options` document of `nodetool`, `shell` and `script`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ActionOptions {
    /// Variables that are added to the action's environment.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// Variables that get the value of a secret argument, each given as the argument's handle.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub secret_env: BTreeMap<String, String>,
    /// The handle of a secret argument whose value becomes the first line of standard input.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_stdin: Option<String>,
    /// The action's time limit in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// The policy for an action whose result is lost.
    #[serde(default, skip_serializing_if = "is_default")]
    pub on_lost: OnLost,
    /// The program that runs a script, overriding its first line. Only scripts take one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interpreter: Option<String>,
    /// Hides the output from the operator, and leaves it out of the job's outputs. The journal
    /// keeps the part that the component receives.
    #[serde(default, skip_serializing_if = "is_default")]
    pub internal: bool,
}

/// The policy for an action of which the host cannot find out whether it ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum OnLost {
    /// The node fails.
    #[default]
    Fail,
    /// The action runs again as a new attempt. Use this only if it is safe to run twice.
    Again,
    /// The action is expected to kill its own shell, as a reboot does, and ends when the node has
    /// booted again. The error is `no-reboot` if the node keeps running for the action's time
    /// limit, or for five minutes if there is no limit.
    Expected,
}

/// The `extra` member of a finished action. It has no members yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct FinishedExtra {}

/// The member `extra` of an error.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct ErrorExtra {
    /// The time in milliseconds after which the host gave up. Set with the code `timed-out`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// The gate at which a `wait` timed out, such as `hints`; or `starting`, with `nodetool`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gate: Option<String>,
    /// The end of the action's standard output at the time of the error.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub stdout: String,
    /// The end of the action's standard error at the time of the error.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub stderr: String,
    /// The step that helps after a command's failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<Remedy>,
    /// The name of the command's argument that is at fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub argument: Option<String>,
    /// The value at fault, if that argument is repeated. Of `KEY=VALUE`, the key is enough.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
}

/// The outcome of a successful run. Unknown members from a newer component are ignored, because
/// they must not fail a node whose work is done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "OutcomeDocument", into = "OutcomeDocument")]
pub enum Outcome {
    /// The command did its work. The text is a short summary.
    Done(String),
    /// There was nothing to do on this node. The text is the reason.
    Skipped(String),
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for Outcome {
    fn schema_name() -> alloc::borrow::Cow<'static, str> {
        "Outcome".into()
    }

    /// The document also has `notes`, which the host reads separately.
    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let mut schema = OutcomeDocument::json_schema(generator);
        let notes = generator.subschema_for::<alloc::vec::Vec<crate::ResultNote>>();
        schema.ensure_object()["properties"]["notes"] = notes.into();
        schema
    }
}

/// The JSON document that a successful run returns.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct OutcomeDocument {
    status: Status,
    #[serde(default)]
    summary: String,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", schemars(rename = "OutcomeStatus"))]
enum Status {
    Done,
    Skipped,
}

impl From<OutcomeDocument> for Outcome {
    fn from(OutcomeDocument { status, summary }: OutcomeDocument) -> Self {
        match status {
            Status::Done => Self::Done(summary),
            Status::Skipped => Self::Skipped(summary),
        }
    }
}

impl From<Outcome> for OutcomeDocument {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Done(summary) => Self { status: Status::Done, summary },
            Outcome::Skipped(summary) => Self { status: Status::Skipped, summary },
        }
    }
}

impl Outcome {
    /// Reports that the command did its work.
    pub fn done(what: impl Into<String>) -> Self {
        Self::Done(what.into())
    }

    /// Reports that there was nothing to do on this node.
    pub fn skipped(reason: impl Into<String>) -> Self {
        Self::Skipped(reason.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;
    use serde_json::json;

    #[test]
    fn options_omit_default_values() {
        let none = ActionOptions::default();
        assert_eq!(serde_json::to_string(&none).unwrap(), "{}");
        let all = json!({
            "env": {"DAYS": "7"}, "timeout-ms": 5, "on-lost": "again", "interpreter": "python3",
            "internal": true,
        });
        let read: ActionOptions = serde_json::from_value(all.clone()).unwrap();
        assert_eq!((read.on_lost, read.internal), (OnLost::Again, true));
        assert_eq!(serde_json::to_value(&read).unwrap(), all);
        let wrong = serde_json::from_value::<ActionOptions>(json!({"nice": 5})).unwrap_err();
        assert!(wrong.to_string().contains("nice"), "{wrong}");
    }

    #[test]
    fn outcome_has_status_and_summary() {
        let text = r#"{"status":"skipped","summary":"other version"}"#;
        let read: Outcome = serde_json::from_str(text).unwrap();
        assert_eq!(read, Outcome::Skipped("other version".into()));
        assert_eq!(serde_json::to_string(&read).unwrap(), text);
        let newer = r#"{"status":"done","data":{"a":1}}"#;
        assert_eq!(serde_json::from_str::<Outcome>(newer).unwrap(), Outcome::done(""));
        for wrong in [r#"{"status":"fine","summary":""}"#, "{}", "null"] {
            assert!(serde_json::from_str::<Outcome>(wrong).is_err(), "{wrong}");
        }
    }
}
