//! Finds the tasks with which an operator starts or replaces a dead node.
//!
//! Such a task need not wait for the cluster's other tasks, which may be waiting for that node. The
//! cluster lock still keeps two jobs from working at once. A blocked task has no lock, so only a
//! task whose targets are certain passes it.
use crate::{
    cluster::{Cluster, ClusterNode},
    health::NodeHealth,
    task::Task,
};
use quorate_schedule::CqlPortState;

fn is_dead(health: &NodeHealth) -> bool {
    health.state <= CqlPortState::Timeout && (!health.is_expected || health.maintenance.is_some())
}

fn find_node<'a>(cluster: &'a Cluster, name: &str) -> Option<&'a ClusterNode> {
    cluster.nodes.iter().find(|node| node.address == name || node.host_id == name)
}

/// Returns `true` if an operator's disruptive task names a dead node: as its only targets, or else
/// in an argument of its command.
pub(crate) fn is_for_dead_node(cluster: &Cluster, task: &Task) -> bool {
    // The lock would not hold back a task that steals it.
    let is_candidate =
        task.needs.is_disruptive && task.is_by_operator() && task.options.steal_lease.is_none();
    if !is_candidate || !cluster.health.values().any(is_dead) {
        return false;
    }
    let find = |name: &String| find_node(cluster, name);
    let is_down = |node: &ClusterNode| cluster.health.get(&node.address).is_some_and(is_dead);
    let values = task.request.arguments.values().flat_map(|value| value.texts());
    match &task.request.host[..] {
        [] => values.filter_map(find).any(is_down),
        // A host name may stand for any node.
        hosts => hosts.iter().all(|host| find(host).is_none_or(is_down)),
    }
}

/// Returns `true` if the task names no target by a host name, which the fleet cannot resolve.
pub(crate) fn has_known_targets(cluster: &Cluster, task: &Task) -> bool {
    task.request.host.iter().all(|host| find_node(cluster, host).is_some())
}
