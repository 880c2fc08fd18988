//! Changes of the ring that a stage makes.
use crate::is_default;
use alloc::{string::String, vec::Vec};
use serde::{Deserialize, Serialize};

/// The change of the ring that each run of a stage makes. The host starts one run at a time, in the
/// order of `select.keys`, and only while its rule for topology changes holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RingChange {
    /// The kind of change.
    pub kind: ChangeKind,
    /// The key of the dead node that is replaced or removed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dead: Option<String>,
    /// The keys of other dead nodes, which do not block the change. Not for `join` and `leave`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub also_dead: Vec<String>,
    /// Keyspaces that may lose the ranges of which no live replica is left.
    #[serde(default, skip_serializing_if = "is_default")]
    pub accept_loss: Vec<String>,
    /// The change may add or remove a rack, although that moves a replica of every range.
    #[serde(default, skip_serializing_if = "is_default")]
    pub allow_rack_change: bool,
    /// The stage's joins add whole data centers, or its leaves remove them. Only system keyspaces
    /// may have replicas in a data center that is removed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub whole_data_center: bool,
    /// The host reports a stall after this many milliseconds without a streamed byte. If absent,
    /// after 30 minutes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stall_ms: Option<u64>,
}

impl RingChange {
    /// Creates a change without exceptions; set the rest by struct update.
    pub fn new(kind: ChangeKind) -> Self {
        Self {
            kind,
            dead: None,
            also_dead: Vec::new(),
            accept_loss: Vec::new(),
            allow_rack_change: false,
            whole_data_center: false,
            stall_ms: None,
        }
    }
}

/// The kinds of [`RingChange`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ChangeKind {
    /// The run's node, a new host, bootstraps.
    Join,
    /// The run's node takes the tokens of `dead`. It is a new host, or `dead` itself for the same
    /// address. Without `dead`, the run stops its own node and streams all of its data again.
    Replace,
    /// The run's node is decommissioned.
    Leave,
    /// The run's node coordinates the removal of `dead`, whose ranges other replicas stream.
    Remove,
    /// The run's node removes an endpoint from gossip, and nothing is streamed. `dead` is absent
    /// if the endpoint is not in the ring.
    Assassinate,
    /// The run stops its node for good, and the next change replaces it. The quorum check applies.
    /// The run is done when all observers show the node as down.
    Stop,
}
