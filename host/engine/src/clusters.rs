//! Which clusters the given hosts belong to. Each has a ring of its own; nothing of one is ever
//! used for another.
use crate::{
    Caller, Error,
    host_map::{HostMap, Known},
    targets::by_address,
};
use quorate_ports::{Cluster, CqlNode, GivenReplications, Logins, NodeHost, NodeKey};
use quorate_ring::{Address, HostId, disputes};
use quorate_runner::{DiscoverError, Discovered, cross_check, discover};
use quorate_schedule::observers;
use std::{collections::BTreeSet, sync::Arc};

/// A cluster as it was read, and which of the hosts given to run on are its.
#[derive(Debug)]
pub(crate) struct Found {
    pub discovered: Discovered,
    /// Empty: all of its nodes.
    pub named: Vec<String>,
}

impl Found {
    fn name(&self) -> String {
        self.discovered.topology.cluster.to_string()
    }

    fn has(&self, known: &Known) -> bool {
        known.node(&self.discovered.topology).is_some()
    }

    fn hosts(&self) -> BTreeSet<&HostId> {
        self.discovered.topology.nodes.iter().filter_map(|node| node.host_id.as_ref()).collect()
    }
}

/// Reads every cluster that a seed belongs to, each once. Where no seed is given, the hosts to run
/// on are asked. What was `given` (`--rf`) is said of all of them.
///
/// # Errors
/// A seed that can't be read and is no node of a cluster that was; a ring that can't be understood;
/// two rings that share some nodes and not all.
pub(crate) async fn read_clusters(
    caller: &Caller,
    logins: &Arc<dyn Logins>,
    cluster: &dyn Cluster,
    seeds: &[String],
    named: &[String],
    given: &GivenReplications,
    map: &HostMap,
) -> Result<Vec<Found>, Error> {
    let transport = &**logins;
    let asked = if seeds.is_empty() { named } else { seeds };
    let names: Vec<_> = asked.iter().take(3).map(String::as_str).collect();
    caller.tell(&format!("reading the ring from {}", names.join(", ")));
    let mut found: Vec<Found> = Vec::new();
    let mut failed: Vec<(&String, Known, DiscoverError)> = Vec::new();
    for seed in asked {
        map.usable(seed)?;
        // A name without an address can't be reached either, which the look at it tells.
        let known = map.known(transport, seed).await.unwrap_or_default();
        if found.iter().any(|cluster| cluster.has(&known)) {
            continue;
        }
        let target =
            NodeHost { key: NodeKey(seed.clone()), host: map.host(seed, &known).to_owned() };
        match discover(cluster, &[target], given).await {
            Ok(mut discovered) => {
                let others = witnesses(logins, map, &discovered, &known).await;
                let checked = cross_check(cluster, &mut discovered, &others, given).await;
                checked.map_err(|error| Error::not_started(&error).hint(error.hint))?;
                add(&mut found, discovered)?;
            }
            Err(error @ DiscoverError::NoSeed(_)) => failed.push((seed, known, error)),
            Err(error) => return Err(Error::not_started(&error).hint(error.hint())),
        }
    }
    for (seed, known, error) in failed {
        match found.iter_mut().find(|cluster| cluster.has(&known)) {
            Some(cluster) => cluster.discovered.passed_over.push(error.to_string()),
            None => return Err(unreadable(seed, &found, &error)),
        }
    }
    if !seeds.is_empty() || found.len() > 1 {
        share_out(transport, &mut found, named, map).await?;
    } else if let Some(only) = found.first_mut() {
        only.named = named.to_vec();
    }
    Ok(found)
}

/// Two nodes beside the seed whose tables can confirm the seed's.
async fn witnesses(
    logins: &Arc<dyn Logins>,
    map: &HostMap,
    Discovered { topology, from_tables, .. }: &Discovered,
    seed: &Known,
) -> Vec<CqlNode> {
    let unwell = topology.ids().filter(|id| !topology.node(*id).status.is_up_normal());
    let unfit = unwell.chain(seed.node(topology)).collect();
    let mut hosts: Vec<NodeHost> = topology.nodes.iter().map(by_address).collect();
    // Whoever uses the ring applies the host map again, and tells what is wrong with it.
    if !from_tables || map.apply(logins, topology, &mut hosts).await.is_err() {
        return Vec::new();
    }
    let chosen = observers(topology, &unfit, 0, 2).into_iter();
    chosen.map(|id| CqlNode::new(&hosts[id.index()], topology.node(id))).collect()
}

/// Adds a ring, unless it is one that was read already by another way to its nodes.
fn add(found: &mut Vec<Found>, discovered: Discovered) -> Result<(), Error> {
    let new = Found { discovered, named: Vec::new() };
    let hosts = new.hosts();
    for other in found.iter() {
        let known = other.hosts();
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
            said(&other.discovered, &new.discovered)
        );
        return Err(Error::not_started(what).hint(format!(
            "look at both: ssh {one} nodetool status; ssh {another} nodetool status"
        )));
    }
    found.push(new);
    Ok(())
}

/// Who says what of the first member that two seeds show differently, where it is known who they
/// are.
fn said(one: &Discovered, other: &Discovered) -> String {
    let address = |seed: &Discovered| seed.seed.host.parse().ok().map(Address);
    let (Some(first), Some(second)) = (address(one), address(other)) else { return String::new() };
    let found = disputes(&[(first, &one.topology.shape), (second, &other.topology.shape)]);
    found.first().map(|dispute| format!(": {}", dispute.text())).unwrap_or_default()
}

fn unreadable(seed: &str, found: &[Found], error: &DiscoverError) -> Error {
    if found.is_empty() {
        return Error::not_started(error).hint(error.hint());
    }
    let names: Vec<_> = found.iter().map(Found::name).collect();
    let what = format!("{error}; and {seed} is no node of {}", names.join(" or "));
    Error::not_started(what).hint(format!("leave {seed} out, or see to it first"))
}

/// Gives each host to run on to its cluster; clusters without one are left out.
async fn share_out(
    transport: &dyn Logins,
    found: &mut Vec<Found>,
    named: &[String],
    map: &HostMap,
) -> Result<(), Error> {
    for host in named {
        let known = map.known(transport, host).await?;
        let Some(cluster) = found.iter_mut().find(|cluster| cluster.has(&known)) else {
            let clusters: Vec<_> = found.iter().map(Found::name).collect();
            let what = format!("{host} isn't a node of {}", clusters.join(" or "));
            return Err(Error::not_started(what)
                .hint("name nodes by the addresses that `nodetool status` shows"));
        };
        cluster.named.push(host.clone());
    }
    if !named.is_empty() {
        found.retain(|cluster| !cluster.named.is_empty());
    }
    Ok(())
}

/// Every data center that is named must be one of some cluster.
pub(crate) fn known_centers(found: &[Found], filter: &[String]) -> Result<(), Error> {
    let rings = found.iter().map(|cluster| &cluster.discovered.topology);
    let known: BTreeSet<_> =
        rings.flat_map(|ring| ring.data_centers()).map(|dc| dc.as_str().to_owned()).collect();
    match filter.iter().find(|name| !known.contains(*name)) {
        None => Ok(()),
        Some(name) => {
            let names: Vec<_> = known.iter().map(String::as_str).collect();
            Err(Error::not_started(format!("there is no data center {name}"))
                .hint(format!("there are: {}", names.join(", "))))
        }
    }
}
