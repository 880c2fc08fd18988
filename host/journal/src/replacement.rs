//! The replacement of a job's bundled component by that of a later release.
use crate::Created;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A bundled component that takes the place of the one that a job began with.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Replacement {
    /// The component that is replaced.
    pub role: Role,
    /// The new component's version.
    pub version: String,
    /// SHA-256 of the new component, in hexadecimal.
    pub digest: String,
    /// Default values of the arguments that the job has no value for.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub defaults: BTreeMap<String, serde_json::Value>,
}

/// The part that a component plays in a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The command that runs on the nodes.
    Command,
    /// The strategy that proposes the order.
    Strategy,
}

impl Replacement {
    /// Makes `created` name the new component.
    pub fn apply_to(&self, created: &mut Created) {
        let (version, digest, arguments) = match (self.role, &mut created.strategy) {
            (Role::Command, _) => {
                let command = &mut created.command;
                (&mut command.version, &mut command.digest, &mut command.arguments)
            }
            (Role::Strategy, Some(strategy)) => {
                (&mut strategy.version, &mut strategy.digest, &mut strategy.arguments)
            }
            (Role::Strategy, None) => return,
        };
        version.clone_from(&self.version);
        digest.clone_from(&self.digest);
        for (name, value) in &self.defaults {
            arguments.entry(name.clone()).or_insert_with(|| value.clone());
        }
    }
}
