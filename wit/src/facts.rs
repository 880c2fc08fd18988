//! Facts about the cluster, and the conditions that a component can wait for.
use alloc::{boxed::Box, collections::BTreeMap, string::String, vec::Vec};
use core::fmt;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A node as the cluster shows it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct NodeFacts {
    /// The node's identifier within the job. It never changes during the job.
    pub key: String,
    /// Cassandra's host id, if the cluster knows one.
    pub host_id: Option<String>,
    /// The address that gossip shows.
    pub address: String,
    /// The node's data center.
    pub data_center: String,
    /// The node's rack.
    pub rack: String,
    /// The node's state when these facts were read.
    pub state: NodeState,
    /// Cassandra's release version, if it is known: `5.0.4`.
    pub version: Option<String>,
    /// Facts that only `refresh` returns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<Box<LiveFacts>>,
}

/// Facts that were just read from the node itself. A fact that the node did not report is absent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct LiveFacts {
    /// The gossip generation: roughly the start of the process, in seconds since 1970.
    pub generation: Option<u64>,
    /// Whether the node accepts CQL clients.
    pub serving: Option<bool>,
    /// The mode of `nodetool netstats`: `NORMAL`.
    pub mode: Option<String>,
    /// An identifier of the machine's current boot.
    pub boot: Option<String>,
}

/// Status and state as `nodetool status` prints them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct NodeState(
    /// Two letters: `UN`, `DN`, `UJ`, …
    pub String,
);

/// Every node of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct Topology {
    /// The cluster's name.
    pub cluster: String,
    /// Its nodes, in ring order.
    pub nodes: Vec<NodeFacts>,
}

/// The context that `run` receives with the node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct RunContext {
    /// The job's id.
    pub job: String,
    /// The stage's name.
    pub stage: String,
    /// 1 for the first attempt on this node.
    pub attempt: u32,
    /// The cluster's name.
    pub cluster: String,
    /// The command's arguments by name. An argument with neither a value nor a default is absent.
    pub arguments: BTreeMap<String, Value>,
    /// The time limit for one node in milliseconds, if the operator set one.
    pub timeout_ms: Option<u64>,
    /// The number of the job's targets that take no part in this stage, because `select` excludes
    /// them, the operator has skipped them earlier, or they have left the ring.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub left_out: u32,
    /// The keys of the new hosts that were not in the ring when the job was created.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub new_hosts: Vec<String>,
    /// The node's position among the targets in this stage, from 0. Runs can divide work by it.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub target_index: u32,
    /// The number of the targets in this stage.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub target_count: u32,
    /// When the job was created, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub created_ms: u64,
    /// The keys of all targets of the job, in a stage with `once`. In other stages each node would
    /// hold a copy, so their runs call `results.targets` if they need one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub targets: Option<Vec<String>>,
    /// Present if the command runs as a health check of another job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health_check: Option<HealthCheckContext>,
}

/// The context of a command that runs as a health check of another job.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct HealthCheckContext {
    /// The value that this node's run set in the first stage, before that job began its work.
    /// Absent in that first check, and for a node that it did not cover.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baseline: Option<Value>,
    /// The baseline of another node, for one that the first check did not cover, such as a new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_baseline: Option<Value>,
}

/// A condition of the current node that `cluster.wait` can wait for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, tag = "condition", rename_all = "kebab-case")]
pub enum Condition {
    /// Every gate of the node holds in one observation round.
    Healthy {},
    /// Another node shows the node in this state.
    State {
        /// Two letters: `UN`.
        is: String,
    },
    /// Another node's `status` doesn't list the node.
    Left {},
    /// `nodetool netstats` shows this mode on the node.
    Mode {
        /// `NORMAL`, `DRAINED`, `LEAVING`, …
        is: String,
    },
    /// The node's Cassandra answers with this release.
    Version {
        /// The release: `5.0.4`.
        is: String,
    },
    /// The node shows one schema version for each release.
    SchemaAgreed {},
    /// Nothing is streamed to the node or from it.
    NoStreams {},
    /// No repair runs on the node.
    NoRepair {},
    /// The node has few pending compactions.
    PendingCompactions {
        /// The number of pending compactions must be less than this.
        below: u64,
    },
    /// The node's shell answers, but Cassandra does not.
    Stopped {},
    /// Nothing shows that the job's `--service` would fail to stop or start Cassandra on the node.
    /// If it is certain to fail, the wait fails at once with the code `service`.
    ServiceControllable {},
    /// The node's shell answers.
    Reachable {},
    /// The node's machine has rebooted.
    BootChanged {
        /// The `boot` that `refresh` returned before the reboot.
        from: String,
    },
}

/// Formats the condition's JSON name, followed by its value: `version 5.0.4`.
impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Healthy {} => f.write_str("healthy"),
            Self::State { is } => write!(f, "state {is}"),
            Self::Left {} => f.write_str("left"),
            Self::Mode { is } => write!(f, "mode {is}"),
            Self::Version { is } => write!(f, "version {is}"),
            Self::SchemaAgreed {} => f.write_str("schema-agreed"),
            Self::NoStreams {} => f.write_str("no-streams"),
            Self::NoRepair {} => f.write_str("no-repair"),
            Self::PendingCompactions { below } => write!(f, "pending-compactions<{below}"),
            Self::Stopped {} => f.write_str("stopped"),
            Self::ServiceControllable {} => f.write_str("service-controllable"),
            Self::Reachable {} => f.write_str("reachable"),
            Self::BootChanged { .. } => f.write_str("boot-changed"),
        }
    }
}

/// The result of a successful wait.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct WaitResult {
    /// The duration of the wait in milliseconds.
    pub waited_ms: u64,
    /// The node as it is now.
    pub node: NodeFacts,
}
