//! The machines that a cluster's provider creates.
use alloc::string::String;
use serde::{Deserialize, Serialize};

/// A machine that a plan needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct NewMachine {
    /// The data center of its node.
    pub data_center: String,
    /// The rack of its node, which is the provider's availability zone.
    pub rack: String,
}

/// A machine that the cluster owns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct Machine {
    /// Its name, unique among the cluster's machines.
    pub name: String,
    /// The provider's id of the machine.
    pub id: String,
    /// The IP address of its node.
    pub address: String,
}
