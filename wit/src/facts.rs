//! What the host tells a component about the cluster, and what a component can wait for.
use alloc::{boxed::Box, collections::BTreeMap, string::String, vec::Vec};
use core::fmt;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A node as the cluster shows it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct NodeFacts {
    /// The job's own name of the node: stable for as long as the job lives.
    pub key: String,
    /// Cassandra's host id, where the cluster knows one.
    pub host_id: Option<String>,
    /// The address that gossip shows.
    pub address: String,
    /// Data center.
    pub data_center: String,
    /// Rack.
    pub rack: String,
    /// State when these facts were read.
    pub state: NodeState,
    /// Cassandra's release version, where it is known: `5.0.4`.
    pub version: Option<String>,
    /// What only `refresh` tells.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub live: Option<Box<LiveFacts>>,
}

/// What a node has just told of itself. What the node didn't tell is absent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct LiveFacts {
    /// The gossip generation: about when the process began, in seconds since 1970.
    pub generation: Option<u64>,
    /// Whether the node accepts CQL clients.
    pub serving: Option<bool>,
    /// The mode of `nodetool netstats`: `NORMAL`.
    pub mode: Option<String>,
    /// Tells this boot of the machine from others.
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

/// What `run` is called with beside the node.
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
    /// The command's arguments by name; those not given and without a default are absent.
    pub arguments: BTreeMap<String, Value>,
    /// The time limit of a node in milliseconds, where the operator set one.
    pub timeout_ms: Option<u64>,
    /// How many of the job's targets take no part in this stage: those that `select` doesn't give,
    /// that a person has skipped earlier, or that have left the ring.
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
}

/// What `cluster.wait` waits for on the current node.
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
    /// The node's `netstats` tell this mode.
    Mode {
        /// `NORMAL`, `DRAINED`, `LEAVING`, …
        is: String,
    },
    /// The node's Cassandra answers with this release.
    Version {
        /// `5.0.4`.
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
        /// Fewer than so many.
        below: u64,
    },
    /// No Cassandra answers on the node, whose shell does.
    Stopped {},
    /// Nothing shows that the job's `--service` would fail to stop or start Cassandra on the node.
    /// If it is certain to fail, the wait fails at once with the code `service`.
    ServiceControllable {},
    /// The node's shell answers.
    Reachable {},
    /// The node's machine was started anew.
    BootChanged {
        /// The boot that `refresh` told before.
        from: String,
    },
}

/// The condition's name as JSON has it, then its value: `version 5.0.4`.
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

/// How a wait ended well.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct WaitResult {
    /// Milliseconds waited.
    pub waited_ms: u64,
    /// The node as it is now.
    pub node: NodeFacts,
}
