//! Which clusters, which of their nodes, and how these are reached.
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Which clusters, and which of their nodes. One of the first four must say something.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Targets {
    /// Nodes to ask for the ring (`--seed-host`); none: those to run on are asked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub seeds: Vec<String>,
    /// Nodes to run on (`--host`).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// A file with more of these, one on a line; `-`: standard input.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_file: Option<PathBuf>,
    /// An Ansible inventory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inventory: Option<PathBuf>,
    /// The group of the inventory to run on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inventory_group: Option<String>,
    /// Only nodes of these data centers (`--dc-filter`), where any is named.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub data_centers: Vec<String>,
}

/// How nodes are reached, and called.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Reach {
    /// A file that says how nodes are reached that aren't reached by the addresses that gossip
    /// shows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_map: Option<PathBuf>,
    /// Nodes are called and reached by the names that DNS has for their addresses.
    pub resolve_hostnames: bool,
}
