//! What a component asks of a node, and how a run ends.
use crate::{Remedy, is_default};
use alloc::{collections::BTreeMap, string::String};
use serde::{Deserialize, Serialize};

/// What belongs to an action beside its program: the text `options` of `nodetool`, `shell` and
/// `script`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ActionOptions {
    /// Variables added to its environment.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// Variables that get the value of a secret argument, each given as the argument's handle.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub secret_env: BTreeMap<String, String>,
    /// The handle of a secret argument whose value becomes the first line of standard input.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_stdin: Option<String>,
    /// Its own time limit in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// What to do when it is lost.
    #[serde(default, skip_serializing_if = "is_default")]
    pub on_lost: OnLost,
    /// What runs a script, where its own first line shouldn't decide. Other actions have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interpreter: Option<String>,
    /// What it prints is for the component: nobody is shown it, and it isn't among the outputs. The
    /// job's journal keeps what the component gets of it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub internal: bool,
}

/// What to do when it can't be known whether an action ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum OnLost {
    /// The node fails.
    #[default]
    Fail,
    /// Run it again as a new attempt: for what may run twice.
    Again,
    /// The action takes its own shell away (a reboot): another boot of the node is its end. A node
    /// that runs on for the action's time limit after it is an error, `no-reboot`; five minutes
    /// where it has none.
    Expected,
}

/// The member `extra` of an action that ended by itself. There is nothing in it yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct FinishedExtra {}

/// The member `extra` of an error.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct ErrorExtra {
    /// After how many milliseconds the host gave up, where it did (`timed-out`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// What kept the node from being healthy when a `wait` timed out: `not-serving`, `hints`, …
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gate: Option<String>,
    /// The end of what an action had printed on standard output until then.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub stdout: String,
    /// The same of standard error.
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

/// How a run ended well. What a newer component says besides is passed over: its work is done, and
/// the node mustn't count as failed for a word too many.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Told", into = "Told")]
pub enum Outcome {
    /// The command did its work; what it did, in a few words.
    Done(String),
    /// There was nothing to do on this node; the reason.
    Skipped(String),
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for Outcome {
    fn schema_name() -> alloc::borrow::Cow<'static, str> {
        "Outcome".into()
    }

    /// The document also has `notes`, which the host reads separately.
    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let mut schema = Told::json_schema(generator);
        let notes = generator.subschema_for::<alloc::vec::Vec<crate::ResultNote>>();
        schema.ensure_object()["properties"]["notes"] = notes.into();
        schema
    }
}

/// The JSON document that a successful run returns.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Told {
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

impl From<Told> for Outcome {
    fn from(Told { status, summary }: Told) -> Self {
        match status {
            Status::Done => Self::Done(summary),
            Status::Skipped => Self::Skipped(summary),
        }
    }
}

impl From<Outcome> for Told {
    fn from(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Done(summary) => Self { status: Status::Done, summary },
            Outcome::Skipped(summary) => Self { status: Status::Skipped, summary },
        }
    }
}

impl Outcome {
    /// The command did its work.
    pub fn done(what: impl Into<String>) -> Self {
        Self::Done(what.into())
    }

    /// There was nothing to do on this node.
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
    fn options_hold_what_differs_from_none() {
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
    fn an_outcome_is_a_word_and_a_summary() {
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
