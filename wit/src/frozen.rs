//! The released forms of the documents in [`crate::latest`]. Plugins name all of their fields, so
//! they cannot get new ones.
//!
//! [`ActionOptions`] and [`ErrorExtra`] are parts of the SDK's `Request` and `Failure`, which
//! cannot grow either. They therefore carry the newer members inside a released field. That packing
//! is private to this file, and never appears in JSON.
use crate::{Argument, NodeState, OnLost, action, is_default, strategy};
use alloc::{collections::BTreeMap, format, string::String, vec::Vec};
use serde::{Deserialize, Serialize};
use serde_json::Value;

// No variable's name can contain a NUL, and JSON escapes it.
const SECRET_ENV_PREFIX: &str = "\0secret-env:";
const SECRET_STDIN_KEY: &str = "\0secret-stdin";
const ADVICE_MARKER: &str = "\0advice:";

/// The options of `nodetool`, `shell` and `script`. Convert them to
/// [`latest::ActionOptions`](crate::latest::ActionOptions) to read or set secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "action::ActionOptions", into = "action::ActionOptions")]
pub struct ActionOptions {
    /// Variables that are added to the action's environment. Secrets have private entries here.
    pub env: BTreeMap<String, String>,
    /// The action's time limit in milliseconds.
    pub timeout_ms: Option<u64>,
    /// The policy for an action whose result is lost.
    pub on_lost: OnLost,
    /// The program that runs a script, overriding its first line.
    pub interpreter: Option<String>,
    /// Hides the output from the operator.
    pub internal: bool,
}

impl From<action::ActionOptions> for ActionOptions {
    fn from(options: action::ActionOptions) -> Self {
        let action::ActionOptions {
            mut env,
            secret_env,
            secret_stdin,
            timeout_ms,
            on_lost,
            interpreter,
            internal,
        } = options;
        for (name, handle) in secret_env {
            env.insert(format!("{SECRET_ENV_PREFIX}{name}"), handle);
        }
        env.extend(secret_stdin.map(|handle| (SECRET_STDIN_KEY.into(), handle)));
        Self { env, timeout_ms, on_lost, interpreter, internal }
    }
}

impl From<ActionOptions> for action::ActionOptions {
    fn from(options: ActionOptions) -> Self {
        let ActionOptions { env, timeout_ms, on_lost, interpreter, internal } = options;
        let mut options = Self { timeout_ms, on_lost, interpreter, internal, ..Self::default() };
        for (key, value) in env {
            match key.strip_prefix(SECRET_ENV_PREFIX) {
                Some(name) => options.secret_env.insert(name.into(), value),
                None if key == SECRET_STDIN_KEY => options.secret_stdin.replace(value),
                None => options.env.insert(key, value),
            };
        }
        options
    }
}

/// The details of an error. Convert them to [`latest::ErrorExtra`](crate::latest::ErrorExtra) to
/// read or set the remedy and the argument at fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "action::ErrorExtra", into = "action::ErrorExtra")]
pub struct ErrorExtra {
    /// The time in milliseconds after which the host gave up. Set with the code `timed-out`.
    pub timeout_ms: Option<u64>,
    /// The gate at which a `wait` timed out, such as `hints`; or `starting`, with `nodetool`.
    pub gate: Option<String>,
    /// The end of the action's standard output. A remedy or an argument adds a private suffix.
    pub stdout: String,
    /// The end of the action's standard error.
    pub stderr: String,
}

impl From<action::ErrorExtra> for ErrorExtra {
    fn from(mut newer: action::ErrorExtra) -> Self {
        let mut extra = Self {
            timeout_ms: newer.timeout_ms.take(),
            gate: newer.gate.take(),
            stdout: core::mem::take(&mut newer.stdout),
            stderr: core::mem::take(&mut newer.stderr),
        };
        // Only the last marker counts, so a program's output cannot pass for advice.
        if !is_default(&newer) || split_advice(&extra.stdout).is_some() {
            extra.stdout += ADVICE_MARKER;
            // Serializing these fields cannot fail.
            extra.stdout += &serde_json::to_string(&newer).unwrap_or_default();
        }
        extra
    }
}

impl From<ErrorExtra> for action::ErrorExtra {
    fn from(ErrorExtra { timeout_ms, gate, stdout, stderr }: ErrorExtra) -> Self {
        let (output, advice) = split_advice(&stdout).unwrap_or((&stdout, Self::default()));
        Self { timeout_ms, gate, stdout: output.into(), stderr, ..advice }
    }
}

fn split_advice(stdout: &str) -> Option<(&str, action::ErrorExtra)> {
    let (output, suffix) = stdout.split_at(stdout.rfind('\0')?);
    Some((output, serde_json::from_str(suffix.strip_prefix(ADVICE_MARKER)?).ok()?))
}

/// A strategy's description of itself.
/// [`latest::StrategyManifest`](crate::latest::StrategyManifest) can also ask for seeds and loads.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StrategyManifest {
    /// The strategy's name, as typed: letters, digits, dashes and underscores.
    pub name: String,
    /// The component's own version.
    pub version: String,
    /// One line for `--help`.
    pub summary: String,
    /// The strategy's arguments.
    #[serde(default)]
    pub arguments: Vec<Argument>,
    /// Calls `propose` again whenever a node is confirmed, and not only when the topology changes.
    #[serde(default)]
    pub dynamic: bool,
    /// The oldest host version that the component runs on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub minimum_host: Option<String>,
}

impl From<StrategyManifest> for strategy::StrategyManifest {
    fn from(manifest: StrategyManifest) -> Self {
        let StrategyManifest { name, version, summary, arguments, dynamic, minimum_host } =
            manifest;
        Self { name, version, summary, arguments, dynamic, minimum_host, needs: Vec::new() }
    }
}

/// The input of `propose`. [`latest::StrategyView`](crate::latest::StrategyView) has more facts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StrategyView {
    /// The cluster's name.
    pub cluster: String,
    /// The strategy's arguments by name.
    pub arguments: BTreeMap<String, Value>,
    /// The targets of the job, in the same order at every call.
    pub nodes: Vec<StrategyNode>,
}

impl From<strategy::StrategyView> for StrategyView {
    fn from(view: strategy::StrategyView) -> Self {
        let nodes = view.nodes.into_iter().map(Into::into).collect();
        Self { cluster: view.cluster, arguments: view.arguments, nodes }
    }
}

/// A target of the job. [`latest::StrategyNode`](crate::latest::StrategyNode) has more facts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct StrategyNode {
    /// The number that identifies the node in a proposal.
    pub id: u32,
    /// The node's identifier within the job.
    pub key: String,
    /// The node's data center.
    pub data_center: String,
    /// The node's rack within its data center.
    pub rack: String,
    /// The node's last observed state.
    pub state: NodeState,
    /// The node's phase in the job: `waiting`, `running`, `confirming`, `done`, …
    pub phase: String,
    /// The duration of the command's last run on this node in milliseconds, if it is known.
    pub past_duration_ms: Option<u64>,
    /// The number of additional nodes that may go out in this node's tightest replica set, if any.
    pub slack: Option<u32>,
}

impl StrategyNode {
    /// Returns `true` if the node has not been started. Only such nodes may be proposed.
    pub fn is_waiting(&self) -> bool {
        self.phase == "waiting"
    }
}

impl From<strategy::StrategyNode> for StrategyNode {
    fn from(node: strategy::StrategyNode) -> Self {
        let strategy::StrategyNode {
            id,
            key,
            data_center,
            rack,
            state,
            phase,
            past_duration_ms,
            slack,
            ..
        } = node;
        Self { id, key, data_center, rack, state, phase, past_duration_ms, slack }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn options_keep_secrets_apart_from_variables() {
        let document = json!({"env": {"A": "1"}, "secret-env": {"A": "2"}, "secret-stdin": "3"});
        let options = ActionOptions::deserialize(&document).unwrap();
        assert_eq!(options.env["A"], "1");
        assert_eq!(json!(options), document);
    }

    #[test]
    fn advice_and_any_output_survive_the_packing() {
        let imitation = format!(r#"{ADVICE_MARKER}{{"remedy":"manual"}}"#);
        for stdout in ["half\n", "a\0b", ADVICE_MARKER, &imitation] {
            for document in [
                json!({"stdout": stdout, "stderr": "no", "gate": "hints", "timeout-ms": 5}),
                json!({"stdout": stdout, "remedy": "new-job", "argument": "set", "value": stdout}),
            ] {
                assert_eq!(json!(ErrorExtra::deserialize(&document).unwrap()), document);
            }
        }
        assert_eq!(ErrorExtra::deserialize(json!({"stdout": "a\0b"})).unwrap().stdout, "a\0b");
    }
}
