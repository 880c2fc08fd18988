//! The manifest, input and result of a strategy.
use crate::{Argument, NodeState};
use alloc::{collections::BTreeMap, string::String, vec::Vec};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A strategy's description of itself, returned by `describe`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct StrategyManifest {
    /// The strategy's name, as typed: letters, digits, dashes and underscores.
    pub name: String,
    /// The component's own version.
    pub version: String,
    /// One line for `--help`.
    pub summary: String,
    /// Arguments that the strategy takes, in the order in which `--help` shows them.
    #[serde(default)]
    pub arguments: Vec<Argument>,
    /// If `true`, `propose` is called again whenever a node is confirmed. Otherwise it is called
    /// again only when the topology changes.
    #[serde(default)]
    pub dynamic: bool,
    /// The facts that the host has to read for this strategy, once, when a job is created.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<StrategyFact>,
    /// The oldest host version that the component runs on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub minimum_host: Option<String>,
}

/// A fact about the nodes that costs a query, and is therefore read only on request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum StrategyFact {
    /// Fills [`StrategyNode::seed`].
    Seeds,
    /// Fills [`StrategyNode::load_bytes`].
    Load,
}

/// The input of `propose`. A strategy has no other information.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct StrategyView {
    /// The cluster's name.
    pub cluster: String,
    /// The strategy's arguments by name. An argument with neither a value nor a default is absent.
    pub arguments: BTreeMap<String, Value>,
    /// The targets of the job and no other nodes, in the same order at every call.
    pub nodes: Vec<StrategyNode>,
}

/// A target of the job.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub struct StrategyNode {
    /// The number that identifies the node in a proposal.
    pub id: u32,
    /// The node's identifier within the job. It never changes during the job.
    pub key: String,
    /// The node's data center.
    pub data_center: String,
    /// The node's rack. Racks of two data centers may have the same name.
    pub rack: String,
    /// The node's last observed state.
    pub state: NodeState,
    /// The node's phase in the job: `waiting`, `running`, `confirming`, `done`, `skipped` or
    /// `failed`. A newer host may add phases.
    pub phase: String,
    /// The duration of the command's last run on this node in milliseconds, if it is known.
    pub past_duration_ms: Option<u64>,
    /// The number of additional nodes that may go out in this node's tightest replica set. Absent
    /// if no replica set imposes a limit.
    pub slack: Option<u32>,
    /// Cassandra's release when the topology was last read, if it is known: `5.0.4`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// `true` if the node was a seed when the job was created. Needs [`StrategyFact::Seeds`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<bool>,
    /// The size of the node's data when the job was created, if `nodetool status` showed it. Needs
    /// [`StrategyFact::Load`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_bytes: Option<u64>,
}

impl StrategyNode {
    /// Returns `true` if the node has not been started. Only such nodes may be proposed.
    pub fn is_waiting(&self) -> bool {
        self.phase == "waiting"
    }
}

/// The result of `propose`. Nodes that are in no group are not started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Proposal {
    /// The groups in order. A group starts when the previous one is confirmed.
    pub groups: Vec<Group>,
}

/// Nodes that the strategy allows to be out together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Group {
    /// The ids of waiting nodes, in order of preference.
    pub nodes: Vec<u32>,
    /// The maximum number of this group's nodes that are out at the same time; at least 1. If
    /// absent, as many as the guard admits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_out: Option<u32>,
    /// The job stops after this group, and `continue` resumes with the next.
    #[serde(default)]
    pub pause_after: bool,
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::{string::ToString, vec};
    use serde_json::json;

    fn view() -> Value {
        json!({
            "cluster": "test",
            "arguments": {"first": "10.0.0.1"},
            "nodes": [{
                "id": 7,
                "key": "10.0.0.1",
                "data-center": "dc1",
                "rack": "r1",
                "state": "UN",
                "phase": "waiting",
                "past-duration-ms": 61_500,
                "slack": 1,
            }],
        })
    }

    #[test]
    fn view_round_trips_and_ignores_unknown_members() {
        let read: StrategyView = serde_json::from_value(view()).unwrap();
        assert!(read.nodes[0].is_waiting());
        assert_eq!(serde_json::to_value(&read).unwrap(), view());
        let mut newer = view();
        newer["dice"] = json!(4);
        newer["nodes"][0]["mood"] = json!("good");
        newer["nodes"][0]["slack"] = Value::Null;
        let read: StrategyView = serde_json::from_value(newer).unwrap();
        assert_eq!(read.nodes[0].slack, None);
    }

    #[test]
    fn proposal_has_defaults() {
        let read: Proposal = serde_json::from_value(json!({
            "groups": [{"nodes": [1]}, {"nodes": [2, 3], "max-out": 2, "pause-after": true}],
        }))
        .unwrap();
        assert_eq!(
            read.groups,
            [
                Group { nodes: vec![1], max_out: None, pause_after: false },
                Group { nodes: vec![2, 3], max_out: Some(2), pause_after: true },
            ]
        );
    }

    #[test]
    fn proposal_rejects_unknown_members() {
        for (wrong, what) in [
            (json!({"groups": [], "after": 1}), "after"),
            (json!({"groups": [{"nodes": [1], "max_out": 2}]}), "max_out"),
            (json!({"groups": [{"max-out": 2}]}), "nodes"),
            (json!({"groups": [{"nodes": [-1]}]}), "-1"),
            (json!({}), "groups"),
        ] {
            let error = serde_json::from_value::<Proposal>(wrong.clone()).unwrap_err();
            assert!(error.to_string().contains(what), "{wrong}: {error}");
        }
        let manifest = json!({"name": "a", "version": "1.0.0", "summary": "s"});
        let read: StrategyManifest = serde_json::from_value(manifest.clone()).unwrap();
        assert!(!read.dynamic && read.arguments.is_empty());
        let mut wrong = manifest;
        wrong["impact"] = json!("down");
        assert!(serde_json::from_value::<StrategyManifest>(wrong).is_err());
    }
}
