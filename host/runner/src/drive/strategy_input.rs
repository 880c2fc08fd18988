//! Converts a job into the input of a strategy's component, and its proposal into groups.
use quorate_contract::{
    NodeState, Proposal,
    latest::{StrategyNode, StrategyView},
};
use quorate_journal::{JobDefinition, NodeHost};
use quorate_ring::NodeId;
use quorate_schedule::{Job, NodeGroup, NodePhase};
use std::collections::BTreeMap;

/// Returns the view of a job that a strategy's component gets. For `slack`, see [`Job::slack`].
pub fn strategy_view(
    definition: &JobDefinition,
    hosts: &[NodeHost],
    job: &Job,
    slack: &BTreeMap<NodeId, u32>,
) -> StrategyView {
    let component = definition.strategy.as_ref();
    let state = |id: NodeId| match job.not_up().get(&id) {
        Some(Some(status)) => status.to_string(),
        Some(None) => "??".into(),
        None => job.topology().node(id).status.to_string(),
    };
    let node = |id: NodeId, phase: NodePhase| {
        let node = job.topology().node(id);
        StrategyNode {
            id: id.0,
            key: hosts[id.index()].key.0.clone(),
            data_center: node.data_center.to_string(),
            rack: node.rack.to_string(),
            state: NodeState(state(id)),
            phase: phase.as_str().into(),
            past_duration_ms: definition.durations.get(&id).copied(),
            slack: slack.get(&id).copied(),
            version: node.version.clone(),
            seed: component.and_then(|component| Some(component.seeds.as_ref()?.contains(&id))),
            load_bytes: component.and_then(|component| component.loads.get(&id).copied()),
        }
    };
    let arguments = component.map(|component| component.arguments.clone());
    StrategyView {
        cluster: job.topology().cluster.to_string(),
        arguments: arguments.unwrap_or_default(),
        nodes: job
            .nodes()
            .iter()
            .filter(|(id, _)| job.is_in_stage(**id))
            .map(|(id, run)| node(*id, run.phase))
            .collect(),
    }
}

/// Returns the groups of a proposal.
pub fn proposal_groups(proposal: Proposal) -> Vec<NodeGroup> {
    let group = |group: quorate_contract::Group| NodeGroup {
        nodes: group.nodes.into_iter().map(NodeId).collect(),
        max_out: group.max_out,
        pause_after: group.pause_after,
    };
    proposal.groups.into_iter().map(group).collect()
}
