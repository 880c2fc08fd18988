//! Reads the clusters that the given hosts belong to. Each cluster has its own topology, and
//! nothing of one is used for another.
use crate::{
    Caller, EngineError,
    hosts::host_map::{HostMap, NodeIdentifiers},
    prepare::targets::default_host,
};
use quorate_ports::{Cluster, CqlNode, LoginTransport, NodeHost, NodeKey, ReplicationOverrides};
use quorate_ring::{Address, HostId, find_disputes};
use quorate_runner::{DiscoverError, Discovery, cross_check, discover};
use quorate_schedule::pick_observers;
use std::{collections::BTreeSet, sync::Arc};

/// A discovered cluster, and the named hosts that belong to it.
#[derive(Debug)]
pub(crate) struct TargetCluster {
    pub discovered: Discovery,
    /// Empty means all nodes of the cluster.
    pub named_hosts: Vec<String>,
}

impl TargetCluster {
    fn name(&self) -> String {
        self.discovered.topology.cluster.to_string()
    }

    fn contains(&self, known: &NodeIdentifiers) -> bool {
        known.find_node(&self.discovered.topology).is_some()
    }

    fn host_ids(&self) -> BTreeSet<&HostId> {
        self.discovered.topology.nodes.iter().filter_map(|node| node.host_id.as_ref()).collect()
    }
}

/// Reads each cluster that a seed belongs to, once. Without seeds, the named hosts are queried.
/// `given` (`--rf`) applies to all clusters.
///
/// # Errors
/// A seed cannot be read and belongs to no cluster that was read; a ring cannot be parsed; two
/// rings share only some of their nodes.
pub(crate) async fn read_clusters(
    caller: &Caller,
    logins: &Arc<dyn LoginTransport>,
    cluster: &dyn Cluster,
    seeds: &[String],
    named: &[String],
    given: &ReplicationOverrides,
    map: &HostMap,
) -> Result<Vec<TargetCluster>, EngineError> {
    let transport = &**logins;
    let seed_candidates = if seeds.is_empty() { named } else { seeds };
    let names: Vec<_> = seed_candidates.iter().take(3).map(String::as_str).collect();
    caller.report(&format!("reading the ring from {}", names.join(", ")));
    let mut found: Vec<TargetCluster> = Vec::new();
    let mut failed: Vec<(&String, NodeIdentifiers, DiscoverError)> = Vec::new();
    for seed in seed_candidates {
        map.check_usable(seed)?;
        // A name without an address is unreachable too, which `discover` reports below.
        let known = map.identify(transport, seed).await.unwrap_or_default();
        if found.iter().any(|cluster| cluster.contains(&known)) {
            continue;
        }
        let target =
            NodeHost { key: NodeKey(seed.clone()), host: map.ssh_host(seed, &known).to_owned() };
        match discover(cluster, &[target], given).await {
            Ok(mut discovered) => {
                let others = choose_witnesses(logins, map, &discovered, &known).await;
                let checked = cross_check(cluster, &mut discovered, &others, given).await;
                checked.map_err(|error| EngineError::not_started(&error).hint(error.hint))?;
                add_cluster(&mut found, discovered)?;
            }
            Err(error @ DiscoverError::NoSeed(_)) => failed.push((seed, known, error)),
            Err(error) => return Err(EngineError::not_started(&error).hint(error.hint())),
        }
    }
    for (seed, known, error) in failed {
        match found.iter_mut().find(|cluster| cluster.contains(&known)) {
            Some(cluster) => cluster.discovered.skipped_seeds.push(error.to_string()),
            None => return Err(unreadable_seed_error(seed, &found, &error)),
        }
    }
    if !seeds.is_empty() || found.len() > 1 {
        assign_hosts_to_clusters(transport, &mut found, named, map).await?;
    } else if let Some(only) = found.first_mut() {
        only.named_hosts = named.to_vec();
    }
    Ok(found)
}

/// Chooses two other nodes whose system tables can confirm the seed's.
async fn choose_witnesses(
    logins: &Arc<dyn LoginTransport>,
    map: &HostMap,
    Discovery { topology, from_tables, .. }: &Discovery,
    seed: &NodeIdentifiers,
) -> Vec<CqlNode> {
    let unwell = topology.ids().filter(|id| !topology.node(*id).status.is_up_normal());
    let unfit = unwell.chain(seed.find_node(topology)).collect();
    let mut hosts: Vec<NodeHost> = topology.nodes.iter().map(default_host).collect();
    // The caller applies the host map again later, and reports its errors then.
    if !from_tables || map.apply(logins, topology, &mut hosts).await.is_err() {
        return Vec::new();
    }
    let chosen = pick_observers(topology, &unfit, 0, 2).into_iter();
    chosen.map(|id| CqlNode::new(&hosts[id.index()], topology.node(id))).collect()
}

/// Adds a cluster, unless the same ring was already read through another seed.
fn add_cluster(found: &mut Vec<TargetCluster>, discovered: Discovery) -> Result<(), EngineError> {
    let new = TargetCluster { discovered, named_hosts: Vec::new() };
    let hosts = new.host_ids();
    for other in found.iter() {
        let known = other.host_ids();
        let shared: Vec<_> = hosts.intersection(&known).collect();
        if shared.is_empty() {
            continue;
        }
        if known == hosts {
            return Ok(());
        }
        let (one, another) = (&other.discovered.seed.host, &new.discovered.seed.host);
        let what = format!(
            "{one} and {another} show different rings, {} and {}, which share the node {}{}",
            other.name(),
            new.name(),
            shared[0],
            first_dispute_text(&other.discovered, &new.discovered)
        );
        return Err(EngineError::not_started(what).hint(format!(
            "look at both: ssh {one} nodetool status; ssh {another} nodetool status"
        )));
    }
    found.push(new);
    Ok(())
}

/// Describes the first member that two seeds show differently. Returns an empty text unless both
/// seeds are addresses.
fn first_dispute_text(one: &Discovery, other: &Discovery) -> String {
    let address = |seed: &Discovery| seed.seed.host.parse().ok().map(Address);
    let (Some(first), Some(second)) = (address(one), address(other)) else { return String::new() };
    let found = find_disputes(&[(first, &one.topology.shape), (second, &other.topology.shape)]);
    found.first().map(|dispute| format!(": {}", dispute.describe())).unwrap_or_default()
}

fn unreadable_seed_error(
    seed: &str,
    found: &[TargetCluster],
    error: &DiscoverError,
) -> EngineError {
    if found.is_empty() {
        return EngineError::not_started(error).hint(error.hint());
    }
    let names: Vec<_> = found.iter().map(TargetCluster::name).collect();
    let what = format!("{error}; and {seed} is no node of {}", names.join(" or "));
    EngineError::not_started(what).hint(format!("leave {seed} out, or see to it first"))
}

/// Assigns each named host to its cluster. If hosts are named, drops the clusters that have none of
/// them.
async fn assign_hosts_to_clusters(
    logins: &dyn LoginTransport,
    found: &mut Vec<TargetCluster>,
    named: &[String],
    map: &HostMap,
) -> Result<(), EngineError> {
    for host in named {
        let known = map.identify(logins, host).await?;
        let Some(cluster) = found.iter_mut().find(|cluster| cluster.contains(&known)) else {
            let clusters: Vec<_> = found.iter().map(TargetCluster::name).collect();
            let what = format!("{host} isn't a node of {}", clusters.join(" or "));
            return Err(EngineError::not_started(what)
                .hint("name nodes by the addresses that `nodetool status` shows"));
        };
        cluster.named_hosts.push(host.clone());
    }
    if !named.is_empty() {
        found.retain(|cluster| !cluster.named_hosts.is_empty());
    }
    Ok(())
}

/// Checks that each named data center exists in some cluster.
pub(crate) fn check_data_centers(
    found: &[TargetCluster],
    filter: &[String],
) -> Result<(), EngineError> {
    let rings = found.iter().map(|cluster| &cluster.discovered.topology);
    let known: BTreeSet<_> =
        rings.flat_map(|ring| ring.data_centers()).map(|dc| dc.as_str().to_owned()).collect();
    match filter.iter().find(|name| !known.contains(*name)) {
        None => Ok(()),
        Some(name) => {
            let names: Vec<_> = known.iter().map(String::as_str).collect();
            Err(EngineError::not_started(format!("there is no data center {name}"))
                .hint(format!("there are: {}", names.join(", "))))
        }
    }
}
