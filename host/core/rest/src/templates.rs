//! Templates, and requests for new clusters.
use crate::DIGEST_PATTERN;
use quorate_fleet::TaskRequest;
use quorate_spec::SettingValue;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The settings that new clusters get, and their limits.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Template {
    pub name: String,
    pub settings: BTreeMap<String, SettingValue>,
    pub arguments: BTreeMap<String, BTreeMap<String, SettingValue>>,
    pub labels: BTreeMap<String, String>,
    /// The most nodes of one cluster.
    pub max_nodes: u32,
    pub max_clusters: u32,
    /// The number of its present clusters.
    pub clusters: usize,
}

/// A request whose command creates a cluster. One of its arguments is the cluster's name.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewCluster {
    pub request: TaskRequest,
    /// Fail at once if the job cannot begin, instead of trying three more times.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub fail_fast: bool,
    /// Fail unless the plan still has this digest.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    #[schemars(pattern(DIGEST_PATTERN))]
    pub plan_digest: Option<String>,
}
