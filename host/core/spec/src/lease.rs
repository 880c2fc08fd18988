//! The operator's options for the cluster lease.
use serde::{Deserialize, Serialize};

/// Options for the cluster lease. Of all jobs that may take a cluster's nodes down, only the lease
/// holder starts nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct LeaseOptions {
    /// The job to steal the lease from (`--steal-lease`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub steal: Option<String>,
    /// Leave out lease nodes that do not answer.
    pub accept_missing: bool,
}
