//! The stored types of templates, and of clusters that are being created or deleted.
use crate::request::is_default;
use quorate_spec::{ClusterSpec, SettingValue};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Every word that [`ClusterLife::state`] returns.
pub const CLUSTER_STATES: [&str; 3] = ["creating", "ready", "deleting"];

/// The settings that new clusters get, and their limits. Paths are names in the secrets directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "TemplateSettings", extend("required" = ["settings"]))]
pub struct TemplateSpec {
    /// The keys of a cluster file, with `provider`, and without `seed-host` and `provider-tag`.
    pub settings: BTreeMap<String, SettingValue>,
    /// Arguments of single commands, by command and then by name.
    pub arguments: BTreeMap<String, BTreeMap<String, SettingValue>>,
    /// The labels of its clusters. They also decide which tokens may use the template.
    pub labels: BTreeMap<String, String>,
    /// The most nodes that one of its clusters may have.
    pub max_nodes: u32,
    /// The most clusters that it may have at a time.
    pub max_clusters: u32,
}

impl Default for TemplateSpec {
    fn default() -> Self {
        let ClusterSpec { settings, arguments, labels } = ClusterSpec::default();
        Self { settings, arguments, labels, max_nodes: 12, max_clusters: 10 }
    }
}

impl TemplateSpec {
    /// Returns `true` if the server makes the passwords of its clusters.
    pub fn derives_passwords(&self) -> bool {
        !self.settings.contains_key("cql-password-from")
    }

    /// Returns the part that its clusters copy.
    pub fn cluster_spec(&self) -> ClusterSpec {
        let Self { settings, arguments, labels, .. } = self.clone();
        ClusterSpec { settings, arguments, labels }
    }
}

/// A saved template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Template {
    /// Its name.
    pub name: String,
    /// Its settings.
    pub spec: TemplateSpec,
    /// A number that rises with each change.
    pub version: u64,
}

/// The server's part of a request for a new cluster. It names secrets and holds none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Creation {
    /// The task that creates the cluster.
    pub task: String,
    /// The values that replace those of the request, by argument.
    pub arguments: BTreeMap<String, String>,
    /// The files in the directory of secrets that the job reads, by argument.
    pub secrets: BTreeMap<String, String>,
    /// The settings that the cluster gets once it is ready.
    pub later_settings: BTreeMap<String, SettingValue>,
}

/// The place of a cluster in its life. The default is that of a cluster which an admin has added.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClusterLife {
    /// The template from which it was created.
    #[serde(skip_serializing_if = "is_default")]
    pub template: Option<String>,
    /// Its creation, until that is done.
    #[serde(skip_serializing_if = "is_default")]
    pub creation: Option<Box<Creation>>,
    /// The task that has begun to delete it.
    #[serde(skip_serializing_if = "is_default")]
    pub deletion: Option<String>,
    /// Once it is deleted, the lowest number that a task of a later cluster can have.
    #[serde(skip_serializing_if = "is_default")]
    pub next_task: u64,
}

impl ClusterLife {
    /// Returns the task that deletes or else creates the cluster; `None` if that is ready.
    pub fn task(&self) -> Option<&str> {
        self.deletion.as_deref().or(self.creation.as_ref().map(|creation| creation.task.as_str()))
    }

    /// Returns `true` if the cluster is meant to serve clients.
    pub fn is_ready(&self) -> bool {
        self.task().is_none()
    }

    /// Returns one of [`CLUSTER_STATES`].
    pub fn state(&self) -> &'static str {
        match (&self.creation, &self.deletion) {
            (_, Some(_)) => "deleting",
            (Some(_), None) => "creating",
            (None, None) => "ready",
        }
    }
}

/// A change of a template, or of a cluster's life.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "most fields are names of the objects concerned")]
pub enum LifecycleRecord {
    /// A template was added or changed.
    TemplateSaved(Box<Template>),
    /// A template was removed.
    TemplateRemoved { template: String },
    /// A cluster has a new state.
    StateChanged { cluster: String, life: ClusterLife },
    /// The machines with these ids are about to be deleted. Their cluster was never ready.
    DeletingMachines { cluster: String, machines: Vec<String> },
    /// A cluster was deleted. Its settings stay for scopes, and to restore its backups.
    Deleted { cluster: String, spec: ClusterSpec, cassandra_name: Option<String> },
}

impl LifecycleRecord {
    pub(crate) fn cluster(&self) -> Option<&str> {
        match self {
            Self::TemplateSaved(_) | Self::TemplateRemoved { .. } => None,
            Self::StateChanged { cluster, .. }
            | Self::DeletingMachines { cluster, .. }
            | Self::Deleted { cluster, .. } => Some(cluster),
        }
    }
}
