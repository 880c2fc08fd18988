//! Where a job's actions run.
use serde::{Deserialize, Serialize};

/// Where a job's actions run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExecutionSite {
    /// On the node.
    #[default]
    Node,
    /// On the operator's machine, once for each node.
    #[serde(rename = "here")]
    Local {
        /// The directory that programs start in.
        directory: String,
        /// nodetool runs there as well, and no node is logged in to.
        nodetool: bool,
    },
}

impl ExecutionSite {
    /// Returns `true` if actions run on the node.
    pub fn is_node(&self) -> bool {
        *self == Self::Node
    }
}
