//! The document of `plugin list`, and its table.
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The installed plugins.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct PluginList {
    format: u32,
    /// Ordered by name.
    pub plugins: Vec<PluginSummary>,
}

/// A plugin and its grant.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default, inline)]
pub struct PluginSummary {
    /// Its local name.
    pub name: String,
    /// The name in its manifest.
    pub own_name: Option<String>,
    /// `command` or `strategy`.
    pub kind: String,
    /// Its version.
    pub version: String,
    /// The summary in its manifest.
    pub summary: Option<String>,
    /// The file or registry that it was installed from. On a server, it is empty except for admins.
    pub source: String,
    /// The digest of its component.
    pub sha256: String,
    /// The names of its granted permissions.
    pub capabilities: BTreeSet<String>,
    /// The permissions that it has because it was installed before they existed.
    pub implied_permissions: Vec<String>,
    /// The programs that `shell` may run; empty means any.
    pub programs: BTreeSet<String>,
    /// The variables that it may set.
    pub variables: BTreeSet<String>,
    /// The arguments whose values it may run.
    pub program_arguments: BTreeSet<String>,
    /// The lists that narrow its permissions.
    pub scopes: BTreeMap<String, BTreeSet<String>>,
    /// Its known signer.
    pub signer: Option<String>,
    /// The operator who installed it.
    pub by: String,
    /// The time of the installation.
    pub at: String,
    /// The reason why its manifest cannot be read.
    pub unusable: Option<String>,
}

impl PluginList {
    /// Creates the document.
    pub fn new(plugins: Vec<PluginSummary>) -> Self {
        Self { format: 1, plugins }
    }

    /// Renders the table.
    pub fn text(&self) -> String {
        let mut text = "NAME                 VERSION    KIND      GRANTED".to_owned();
        for plugin @ PluginSummary { name, version, kind, .. } in &self.plugins {
            let names = plugin.capabilities.iter().chain(&plugin.implied_permissions);
            let names = Vec::from_iter(BTreeSet::from_iter(names.map(String::as_str)));
            let granted = if names.is_empty() { "-" } else { &names.join(", ") };
            text += &format!("\n{name:<20} {version:<10} {kind:<9} {granted}");
        }
        text
    }
}
