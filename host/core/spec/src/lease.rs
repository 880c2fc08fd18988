//! How a job stands to jobs of others on the same cluster.
use serde::{Deserialize, Serialize};

/// What a person says of the lease on the cluster: of all jobs that may take nodes down there, one
/// at a time starts nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct LeaseWish {
    /// It is taken from this job (`--steal-lease`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub steal: Option<String>,
    /// Of the nodes that it lies on, those that don't answer are left out.
    pub accept_missing: bool,
}
