//! Which clusters, which of their nodes, and how these are reached.
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The clusters and nodes to run on. At least one of the first four fields must be set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Targets {
    /// Nodes to query for the ring (`--seed-host`). If empty, the targets are queried.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub seeds: Vec<String>,
    /// Nodes to run on (`--node`).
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
    /// Only nodes of these data centers (`--dc`), where any is named.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub data_centers: Vec<String>,
    /// Only nodes of these racks (`--rack`), where any is named.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub racks: Vec<String>,
    /// Nodes to leave out (`--except`).
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub except: Vec<String>,
}

/// How nodes are addressed and named.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", default, deny_unknown_fields)]
pub struct Addressing {
    /// A host map, for nodes that are not reached at the addresses that gossip shows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_map: Option<PathBuf>,
    /// Name and reach nodes by the DNS names of their addresses.
    pub resolve_hostnames: bool,
}
