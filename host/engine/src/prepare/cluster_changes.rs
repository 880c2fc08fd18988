//! Prepares a job that creates or deletes a whole cluster.
use crate::{EngineError, prepare::cluster_discovery::TargetCluster};
use quorate_contract::{ArgumentRole, ClusterChange, Impact, Manifest, Stage};
use quorate_journal::JobCommand;
use quorate_ports::{NodeHost, NodeKey};
use quorate_ring::{ClusterName, Topology};
use quorate_runner::Discovery;
use quorate_schedule::Policy;
use quorate_spec::{CommandRoles, Spec, shell_quote};
use serde_json::Value;
use std::collections::BTreeMap;

type Arguments = BTreeMap<String, Value>;

/// Returns what is wrong with the stages around a plan's change of the cluster.
pub(crate) fn plan_problem(manifest: &Manifest, stages: &[Stage]) -> Option<&'static str> {
    let changes = Vec::from_iter(stages.iter().filter_map(|stage| stage.cluster_change));
    if changes != manifest.cluster_change.as_slice() {
        return Some("needs the same `cluster-change` in the manifest and in exactly one stage");
    }
    let index = stages.iter().position(|stage| stage.cluster_change.is_some())?;
    let without_ring = match changes[0] {
        ClusterChange::Create if index + 1 == stages.len() => {
            return Some("needs a stage after the one that creates the cluster");
        }
        ClusterChange::Create => &stages[..=index],
        ClusterChange::Delete => &stages[index..],
    };
    let needs_ring = |it: &Stage| it.impact.unwrap_or(manifest.impact) != Impact::None || it.claims;
    without_ring.iter().any(needs_ring).then_some("has an impact or claims while there is no ring")
}

/// Returns the cluster that a job creates, still without nodes.
///
/// # Errors
/// The arguments do not name it.
pub(crate) fn empty_cluster(
    roles: &CommandRoles,
    arguments: &Arguments,
) -> Result<TargetCluster, EngineError> {
    let text = |role| roles.value(role, arguments)?.as_str();
    let name = text(ArgumentRole::ClusterName).or_else(|| text(ArgumentRole::SavedName));
    let name = name.filter(|name| !name.is_empty());
    let name = name.ok_or_else(|| EngineError::usage("the new cluster needs a name"))?;
    let discovered = Discovery {
        topology: Topology::empty(ClusterName::new(name)),
        seed: NodeHost { key: NodeKey(String::new()), host: String::new() },
        skipped_seeds: Vec::new(),
        notes: Vec::new(),
        from_tables: false,
    };
    Ok(TargetCluster { discovered, named_hosts: Vec::new() })
}

/// Checks that a new cluster begins with one node.
pub(crate) fn check_first_node(policy: &Policy) -> Result<(), EngineError> {
    let mut stages = policy.stages.iter();
    match stages.find(|stage| stage.planned.cluster_change == Some(ClusterChange::Create)) {
        Some(stage) if stage.named_nodes.as_ref().is_none_or(|nodes| nodes.len() != 1) => {
            let name = &stage.planned.name;
            Err(EngineError::not_started(format!("the command's stage {name} must select one key")))
        }
        Some(_) | None => Ok(()),
    }
}

/// Checks that the operator has typed the name of the cluster that is to be deleted: its saved
/// name, or else Cassandra's.
pub(crate) fn check_confirmation(
    spec: &Spec,
    command: &JobCommand,
    topology: &Topology,
) -> Result<(), EngineError> {
    let name = spec.cluster.as_ref().map_or(topology.cluster.as_str(), |saved| &saved.name);
    let (count, quoted) = (topology.ids().count(), shell_quote(name));
    let flag = command.roles().flag(ArgumentRole::Confirmation);
    match command.text(ArgumentRole::Confirmation) {
        Some(typed) if typed == name => Ok(()),
        Some(typed) => Err(EngineError::usage(format!(
            "you typed {}, but the name of this cluster is {quoted}; nothing was changed",
            shell_quote(typed)
        ))
        .hint("if you meant another cluster, check -c, --seed-host and QUORATE_CLUSTER")),
        None => Err(EngineError::usage(format!(
            "this would delete the cluster {quoted} with all of its nodes ({count})"
        ))
        .hint(format!("if you mean that, add {flag} with the cluster's name"))),
    }
}
