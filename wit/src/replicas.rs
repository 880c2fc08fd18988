//! Token ranges, and claims on their replicas.
use crate::is_default;
use alloc::{string::String, vec::Vec};
use serde::{Deserialize, Serialize};

/// A keyspace whose replicas can be computed from the ring.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct Keyspace {
    /// The name, without quotes.
    pub name: String,
    /// The number of replicas of each range, over all data centers.
    pub replicas: u32,
}

/// The tokens after `start`, up to and including `end`. The range wraps around the ring if its end
/// is not greater than its start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct Range {
    /// The start token, exclusive, in nodetool's format.
    pub start: String,
    /// The end token, inclusive, in nodetool's format.
    pub end: String,
    /// Keys of the replicas in all data centers.
    pub replicas: Vec<String>,
}

/// A request for the exclusive use of nodes. A run gets all of them or none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Claim {
    /// The keys of the nodes.
    pub nodes: Vec<String>,
    /// The limits of gauges that each node should meet, in the syntax of `--gate`: `no-repair`,
    /// `pending-compactions<21`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub gates: Vec<String>,
    /// The maximum wait for the gates after the run has got the nodes, in milliseconds.
    #[serde(default)]
    pub patience_ms: u64,
}

/// A granted claim. The run holds the nodes even if some are down or miss a gate, and the command
/// decides how to proceed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct Claimed {
    /// The keys of the claimed nodes that the current node does not show as `UN`. If there are any,
    /// the host has not waited for the gates.
    #[serde(default, skip_serializing_if = "is_default")]
    pub down: Vec<String>,
    /// The gates that still did not hold after `patience_ms`. The host does not wait for such a
    /// gate again until its value rises or it has held once. The host always waits for a running
    /// repair.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unmet: Vec<Unmet>,
}

/// A gate that doesn't hold on a claimed node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct Unmet {
    /// The node's key.
    pub node: String,
    /// The gate, as the claim spelled it.
    pub gate: String,
    /// The gauge's value. Absent if the node did not report it.
    pub value: Option<u64>,
    /// A description for the operator.
    pub text: String,
}
