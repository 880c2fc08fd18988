//! The stages of a command.
use crate::{
    ClusterChange, Impact, NewMachine, NodeFacts, ResultNote, RingChange, Streams, is_default,
    streams::DataTransfer,
};
use alloc::{collections::BTreeMap, string::String, vec::Vec};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The context that `plan` receives.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct PlanContext {
    /// The cluster's name. It is empty in the first call of `plan`, which checks the arguments
    /// before the ring is read. A failure of that call is reported as a usage error.
    pub cluster: String,
    /// The command's arguments by name.
    pub arguments: BTreeMap<String, Value>,
    /// Every node of the cluster, followed by the new hosts. Empty before the ring is read.
    #[serde(default, skip_serializing_if = "is_default")]
    pub nodes: Vec<NodeFacts>,
    /// The keys of the job's targets.
    #[serde(default, skip_serializing_if = "is_default")]
    pub targets: Vec<String>,
    /// The keys of the new hosts that were not in the ring when the job was created.
    #[serde(default, skip_serializing_if = "is_default")]
    pub new_hosts: Vec<String>,
    /// The `replication` map of each keyspace that has replicas, with the short name of its class.
    #[serde(default, skip_serializing_if = "is_default")]
    pub replication: BTreeMap<String, BTreeMap<String, String>>,
    /// The plan is for the checks of a dry run, so it may begin with stages that a job lacks. Only
    /// a command with `dry-run-stages` gets this further call.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dry_run: bool,
}

/// The result of `plan`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct PlanDocument {
    /// The stages in order. An empty list means one stage named `main` over all targets.
    #[serde(default)]
    pub stages: Vec<Stage>,
}

/// One pass over nodes. A stage begins when the one before it has ended on all its nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", schemars(extend("required" = ["name"])))]
pub struct Stage {
    /// The stage's name. It is passed to `run`, and is part of every action's id.
    pub name: String,
    /// A one-line description for `quorate plan`.
    #[serde(skip_serializing_if = "is_default")]
    pub summary: String,
    /// Overrides the manifest's impact. It may be lower only if `lighter-stages` names this stage.
    #[serde(skip_serializing_if = "is_default")]
    pub impact: Option<Impact>,
    /// The targets that take part.
    #[serde(skip_serializing_if = "is_default")]
    pub select: Select,
    /// Leaves out the racks that cannot get a range of the nodes that later stages take out of the
    /// ring. In doubt, no node is left out.
    #[serde(skip_serializing_if = "is_default")]
    pub receivers_only: bool,
    /// Only one of the selected nodes takes part: one that is up, if any is.
    #[serde(skip_serializing_if = "is_default")]
    pub once: bool,
    /// With `once` and the impact `none`: if the chosen node fails, up to two others are tried.
    #[serde(skip_serializing_if = "is_default")]
    pub again_elsewhere: bool,
    /// `one`, `topology`, `quorum` or `all`. The default is the operator's strategy, then the
    /// manifest's.
    #[serde(skip_serializing_if = "is_default")]
    pub strategy: Option<String>,
    /// The maximum number of nodes at a time, even if the operator allows more.
    #[serde(skip_serializing_if = "is_default")]
    pub max_concurrency: Option<u32>,
    /// With the impact `none`: runs take turns by `replicas.claim`, and the job needs the lease.
    #[serde(skip_serializing_if = "is_default")]
    pub claims: bool,
    /// In `repairs.remaining`, a node's work is every range that it holds, not only its primary
    /// ranges.
    #[serde(skip_serializing_if = "is_default")]
    pub all_ranges: bool,
    /// With a `change` that removes a dead node: keyspaces that may be left with fewer nodes than
    /// their replication factor. The operator must name each with `--accept-fewer-replicas`.
    #[serde(skip_serializing_if = "is_default")]
    pub accept_fewer_replicas: Vec<String>,
    /// With the impact `load`: the node serves throughout, so the guard does not count it as out.
    /// The strategy and the gates still apply. The manifest's `lighter-stages` must name the stage.
    #[serde(skip_serializing_if = "is_default")]
    pub keeps_serving: bool,
    /// With `keeps_serving`: the stage only reads the node's data, so it needs no lease. Nodes are
    /// observed only if there is a gate, and a failure stops the stage only with `--max-failures`.
    #[serde(skip_serializing_if = "is_default")]
    pub read_only: bool,
    /// Gates in addition to the manifest's. A stage with the impact `none` has no gates of either
    /// kind.
    #[serde(skip_serializing_if = "is_default")]
    pub gates: Vec<String>,
    /// The topology is read again before the nodes are selected.
    #[serde(skip_serializing_if = "is_default")]
    pub refresh: bool,
    /// The job stops before the stage with this text, until `quorate continue`.
    #[serde(skip_serializing_if = "is_default")]
    pub pause: Option<String>,
    /// A description of the stage's irreversible effect. The job stops before the stage until the
    /// operator passes `--yes-through`.
    #[serde(skip_serializing_if = "is_default")]
    pub no_way_back: Option<String>,
    /// A run may leave its node without a part of its data. If the host ends such a run, the node
    /// stays out as after the code [`STAYS_OUT`](crate::STAYS_OUT).
    #[serde(skip_serializing_if = "is_default")]
    pub risks_data: bool,
    /// The stage removes old backups, so the job cannot be undone. The job's own backup counts as
    /// soon as only such stages are left, even if they fail.
    #[serde(skip_serializing_if = "is_default")]
    pub removes_backups: bool,
    /// The job cannot succeed without a node of this stage, so the host does not advise to go on
    /// without one. The operator can still skip it.
    #[serde(skip_serializing_if = "is_default")]
    pub needs_all_nodes: bool,
    /// The minimum time between the end of the previous stage and this one, in milliseconds.
    #[serde(skip_serializing_if = "is_default")]
    pub soak_ms: u64,
    /// The policy after a node has failed.
    #[serde(skip_serializing_if = "is_default")]
    pub after_failure: AfterFailure,
    /// With the impact `load` or `down`: each run changes the ring in this way.
    #[serde(skip_serializing_if = "is_default")]
    pub change: Option<RingChange>,
    /// Without `change`: each run starts these streams, and the host monitors them.
    #[serde(skip_serializing_if = "is_default")]
    pub streams: Option<Streams>,
    /// Each run sends or fetches its node's data.
    #[serde(skip_serializing_if = "is_default")]
    pub transfer: Option<DataTransfer>,
    /// With the impact `load` or `down`: no run starts while a node joins, leaves or moves.
    #[serde(skip_serializing_if = "is_default")]
    pub needs_stable_ring: bool,
    /// The state that a job leaves if it ends in or right after this stage, and how to undo that.
    #[serde(skip_serializing_if = "is_default")]
    pub if_stopped: Option<String>,
    /// With the impact `none` and the same value in the manifest: the stage starts the first node
    /// of a cluster, or stops all nodes for good.
    #[serde(skip_serializing_if = "is_default")]
    pub cluster_change: Option<ClusterChange>,
    /// Nodes may have closed CQL ports in this stage, and count as healthy without them.
    #[serde(skip_serializing_if = "is_default")]
    pub without_clients: bool,
    /// Machines that the job needs. The host adds a new host without an address for each, in this
    /// order, and calls `plan` again. That second plan asks for none.
    #[serde(skip_serializing_if = "is_default")]
    pub new_machines: Vec<NewMachine>,
    /// The stage calls `machines`, so a job without a provider is refused.
    #[serde(skip_serializing_if = "is_default")]
    pub needs_provider: bool,
    /// Notes on the job's result that the plan already knows, such as that it is partial.
    #[serde(skip_serializing_if = "is_default")]
    pub notes: Vec<ResultNote>,
}

impl Stage {
    /// Creates a stage over all targets, with the manifest's impact. Set other fields with struct
    /// update syntax.
    pub fn new(name: &str, summary: &str) -> Self {
        Self { name: name.into(), summary: summary.into(), ..Self::default() }
    }

    /// Creates a stage that leaves its nodes serving, and runs on all of them at once.
    pub fn at_once(name: &str, summary: &str) -> Self {
        Self {
            impact: Some(Impact::None),
            strategy: Some("all".into()),
            ..Self::new(name, summary)
        }
    }
}

/// A filter that selects the targets that meet all given criteria when the stage begins. Only
/// `failed-of` selects a target that failed in an earlier stage. A target that the operator has
/// skipped is never selected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Select {
    /// The nodes with these keys.
    #[serde(skip_serializing_if = "is_default")]
    pub keys: Option<Vec<String>>,
    /// The nodes of this data center.
    #[serde(skip_serializing_if = "is_default")]
    pub data_center: Option<String>,
    /// The nodes of this rack.
    #[serde(skip_serializing_if = "is_default")]
    pub rack: Option<String>,
    /// The nodes in this state: `UN`.
    #[serde(skip_serializing_if = "is_default")]
    pub state: Option<String>,
    /// The nodes of this release (`4.1.9`) or line (`4.1`).
    #[serde(skip_serializing_if = "is_default")]
    pub version: Option<String>,
    /// The nodes that were done in this earlier stage, and not skipped.
    #[serde(skip_serializing_if = "is_default")]
    pub done_of: Option<String>,
    /// The nodes that failed in this earlier stage.
    #[serde(skip_serializing_if = "is_default")]
    pub failed_of: Option<String>,
    /// The nodes that this earlier stage didn't select.
    #[serde(skip_serializing_if = "is_default")]
    pub rest_of: Option<String>,
    /// The maximum number of nodes to select. Nodes that are up come first.
    #[serde(skip_serializing_if = "is_default")]
    pub first: Option<u32>,
}

/// The policy after a node has failed in a stage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum AfterFailure {
    /// No later stage begins until the node has run again or the operator has skipped it.
    #[default]
    Stop,
    /// The job continues without the node, and ends as failed. If the stage has an impact,
    /// `--max-failures` still applies.
    GoOn,
}
