//! The secrets that an action asks for, as handles.
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The places at which an action gets the values of secret arguments.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActionSecrets {
    /// The handle for each variable.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// The handle for the first line of standard input.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stdin: Option<String>,
}

impl ActionSecrets {
    /// Returns `true` if the action gets no secret.
    pub fn is_empty(&self) -> bool {
        self.handles().next().is_none()
    }

    /// Returns all handles.
    pub fn handles(&self) -> impl Iterator<Item = &String> {
        self.env.values().chain(&self.stdin)
    }

    /// Describes each handle with its place.
    pub fn descriptions(&self) -> impl Iterator<Item = String> {
        let variables = self.env.iter().map(|(name, handle)| format!("{name}={handle}"));
        variables.chain(self.stdin.iter().map(|handle| format!("{handle} as input")))
    }
}
