//! Finds the current addresses of a job's nodes through gossip, and verifies them by host id. Cloud
//! machines may come back at other addresses while no process runs the job.
use crate::locate::{host_id_search::find_host, node_identity::is_in_cluster};
use quorate_journal::NodeHost;
use quorate_ports::{Cluster, ClusterError, ClusterErrorKind};
use quorate_ring::{Address, HostId, NodeId, RingMember, Topology};
use quorate_schedule::pick_observers;
use std::{
    collections::{BTreeMap, BTreeSet},
    future::ready,
    sync::Arc,
};
use tokio::task::JoinSet;

/// How many observers are asked at a time.
const MAX_PARALLEL: usize = 3;
/// How many are asked in all.
const MAX_OBSERVERS: usize = 9;

/// The current addresses of nodes in gossip, and the nodes that are up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GossipAddresses {
    /// The address of each node that is shown.
    pub addresses: BTreeMap<NodeId, Address>,
    /// Nodes that are shown as `UN`.
    pub up: BTreeSet<NodeId>,
}

/// The reason why the current addresses of the nodes are unknown.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LocateError {
    /// No node of the cluster answers, and a node of another cluster answers at one of its
    /// addresses.
    #[error("a node of another cluster now answers at {0}")]
    OtherCluster(String),
    /// Like `OtherCluster`, but the node has the host ids of Cassandra 6 and the job does not. The
    /// job's cluster may have been upgraded.
    #[error("{0} now runs Cassandra 6, which changes all host ids")]
    NewHostIds(String),
    /// Every node that was reached refuses the login. Holds the last error.
    #[error("{0}")]
    LoginRefused(ClusterError),
    /// No node answers. Holds the last error.
    #[error("{0}")]
    NoAnswer(String),
}

/// Returns the current addresses of this topology's nodes, from the gossip of the first node that
/// answers.
///
/// # Errors
/// No node of the cluster answered.
pub async fn read_gossip_addresses(
    cluster: &Arc<dyn Cluster>,
    topology: &Topology,
    hosts: &[NodeHost],
) -> Result<GossipAddresses, LocateError> {
    let queried = pick_observers(topology, &BTreeSet::new(), 0, MAX_OBSERVERS);
    // Each with whether it shows counters as host ids.
    let mut foreign_hosts = BTreeMap::new();
    let mut why = "there is no node to ask".to_owned();
    let (mut refused, mut unreached) = (Vec::new(), 0);
    for batch in queried.chunks(MAX_PARALLEL) {
        let mut answers = JoinSet::new();
        for id in batch {
            let (target, cluster) = (hosts[id.index()].clone(), cluster.clone());
            answers.spawn(async move {
                let members = cluster.poll_ring_members(&target).await;
                (target, members)
            });
        }
        while let Some(answer) = answers.join_next().await {
            let (target, members) = match answer {
                Ok(answer) => answer,
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(_) => continue,
            };
            let mut host_ids = members.iter().flatten().filter_map(|row| row.host_id.as_ref());
            let has_counters = host_ids.any(HostId::is_counter);
            let addresses = match members.map(|members| match_members(topology, &members)) {
                // Every cluster has these host ids.
                Ok(Some(addresses)) if topology.has_counter_host_ids() => {
                    let is_own = is_in_cluster(&**cluster, topology, &target).await;
                    is_own.map(|is_own| is_own.then_some(addresses))
                }
                addresses => addresses,
            };
            match addresses {
                Ok(Some(addresses)) => return Ok(addresses),
                Ok(None) => drop(foreign_hosts.insert(target.host, has_counters)),
                Err(error) => {
                    why = error.to_string();
                    match error.kind {
                        ClusterErrorKind::Refused => refused.push(error),
                        ClusterErrorKind::Unreachable => unreached += 1,
                        _ => {}
                    }
                }
            }
        }
    }
    if let Some((host, has_counters)) = foreign_hosts.pop_first() {
        return Err(match has_counters && !topology.has_counter_host_ids() {
            true => LocateError::NewHostIds(host),
            false => LocateError::OtherCluster(host),
        });
    }
    let all = refused.len() + unreached == queried.len();
    Err(refused.pop().filter(|_| all).map_or(LocateError::NoAnswer(why), LocateError::LoginRefused))
}

/// Matches ring members to the topology's nodes by host id. Returns `None` if they belong to
/// another cluster.
fn match_members(topology: &Topology, members: &[RingMember]) -> Option<GossipAddresses> {
    let by_host: BTreeMap<&HostId, &RingMember> =
        members.iter().filter_map(|member| Some((member.host_id.as_ref()?, member))).collect();
    let mut now = GossipAddresses::default();
    for id in topology.ids() {
        let host_id = topology.node(id).host_id.as_ref();
        let Some(member) = host_id.and_then(|host_id| by_host.get(host_id)) else { continue };
        now.addresses.insert(id, member.address);
        if member.status.is_up_normal() {
            now.up.insert(id);
        }
    }
    (!now.addresses.is_empty()).then_some(now)
}

/// Asks each of these nodes for its host id, at its entry in `hosts` and then at its address.
/// Returns the host that reported the id, or why none did. For nodes in `named`, the operator's
/// host is also accepted while no Cassandra runs there, unless the node is in `up`.
pub async fn verify_hosts(
    cluster: &Arc<dyn Cluster>,
    topology: &Topology,
    hosts: &[NodeHost],
    nodes: &BTreeSet<NodeId>,
    named: &BTreeSet<NodeId>,
    up: &BTreeSet<NodeId>,
) -> BTreeMap<NodeId, Result<String, String>> {
    let mut queried = JoinSet::new();
    let shared_topology = Arc::new(topology.clone());
    for id in nodes.iter().copied().filter(|id| topology.node(*id).host_id.is_some()) {
        let (node, topology) = (topology.node(id), shared_topology.clone());
        let NodeHost { key, host } = hosts[id.index()].clone();
        let mut candidates = vec![host];
        let address = node.address.to_string();
        if candidates[0] != address {
            candidates.push(address);
        }
        let (cluster, named, up) = (cluster.clone(), named.contains(&id), ready(up.contains(&id)));
        queried.spawn(async move {
            (id, find_host(&*cluster, &topology, id, &key, &candidates, named, up).await)
        });
    }
    let mut found = BTreeMap::new();
    while let Some(answer) = queried.join_next().await {
        match answer {
            Ok((id, answer)) => drop(found.insert(id, answer)),
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            Err(_) => {}
        }
    }
    found
}
