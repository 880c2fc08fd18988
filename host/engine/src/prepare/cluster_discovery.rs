//! Reads the clusters that the given hosts belong to. Each cluster has its own topology, and
//! nothing of one is used for another.
use crate::{
    Caller, EngineError, EngineErrorCode,
    clusters::named_cluster::NamedCluster,
    hosts::{
        host_map::{HostMap, NodeIdentifiers},
        reverse_dns::use_dns_names,
    },
    prepare::{node_filter::known_nodes, targets::default_host},
};
use quorate_catalog::clusters::KnownNode;
use quorate_ports::{Cluster, CqlNode, LoginTransport, NodeHost, NodeKey, ReplicationOverrides};
use quorate_ring::{Address, HostId, RingMatch, Topology, find_disputes};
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

    /// Returns the host ids, each with its address if other clusters have the same id.
    fn members(&self) -> BTreeSet<(&HostId, Option<Address>)> {
        let nodes = self.discovered.topology.nodes.iter();
        let ids = nodes.filter_map(|node| Some((node.host_id.as_ref()?, node.address)));
        ids.map(|(id, address)| (id, id.is_counter().then_some(address))).collect()
    }
}

/// Reads the clusters of one request.
pub(crate) struct ClusterReader<'a> {
    pub(crate) caller: &'a Caller,
    pub(crate) logins: &'a Arc<dyn LoginTransport>,
    pub(crate) cluster: &'a dyn Cluster,
    /// The replications of `--rf`, which apply to all clusters.
    pub(crate) given: &'a ReplicationOverrides,
    pub(crate) map: &'a HostMap,
    /// The named cluster to which all seeds must belong.
    pub(crate) expected: Option<&'a NamedCluster>,
}

impl ClusterReader<'_> {
    /// Reads each cluster that a seed belongs to, once. Without seeds, the named hosts are queried.
    ///
    /// # Errors
    /// A seed cannot be read and belongs to no cluster that was read; a ring cannot be parsed; two
    /// rings share only some of their nodes; a ring is not the expected cluster's.
    pub(crate) async fn read_clusters(
        &self,
        seeds: &[String],
        named: &[String],
    ) -> Result<Vec<TargetCluster>, EngineError> {
        let (transport, map) = (&**self.logins, self.map);
        let seed_candidates = if seeds.is_empty() { named } else { seeds };
        let names: Vec<_> = seed_candidates.iter().take(3).map(String::as_str).collect();
        self.caller.report(&format!("reading the ring from {}", names.join(", ")));
        let mut found: Vec<TargetCluster> = Vec::new();
        let mut failed: Vec<(&String, NodeIdentifiers, DiscoverError)> = Vec::new();
        for seed in seed_candidates {
            map.check_usable(seed)?;
            // A name without an address is unreachable too, which `discover` reports below.
            let known = map.identify(transport, seed).await.unwrap_or_default();
            let is_read = found.iter().any(|cluster| cluster.contains(&known));
            // A counter is a host id of every cluster, so only the seed's own ring can tell.
            if is_read && known.counter_host_id().is_none() {
                continue;
            }
            let host = map.ssh_host(seed, &known).to_owned();
            match self.read_from(NodeHost { key: NodeKey(seed.clone()), host }, &known).await? {
                Ok(discovered) => add_cluster(&mut found, discovered)?,
                Err(error) => failed.push((seed, known, error)),
            }
        }
        if let Some(expected) = self.expected {
            if found.is_empty() && expected.uses_saved_seeds {
                let tried: Vec<_> = failed.iter().map(|(_, known, _)| known).collect();
                found.extend(self.read_from_known_nodes(expected, &tried).await?);
            }
            self.verify(expected, &found)?;
        }
        for (seed, known, error) in failed {
            // A saved seed may have left the ring since.
            let is_its = |it: &&mut TargetCluster| {
                self.expected.is_some_and(|it| it.uses_saved_seeds) || it.contains(&known)
            };
            match found.iter_mut().find(is_its) {
                Some(cluster) => cluster.discovered.skipped_seeds.push(error.seed_errors()),
                None => return Err(unreadable_seed_error(seed, &found, &error, self.expected)),
            }
        }
        let rings = found.iter().map(|cluster| &cluster.discovered.topology);
        check_host_ids_are_unique(rings, map.node_names().chain(named))?;
        if !seeds.is_empty() || found.len() > 1 {
            assign_hosts_to_clusters(transport, &mut found, named, map).await?;
        } else if let Some(only) = found.first_mut() {
            only.named_hosts = named.to_vec();
        }
        Ok(found)
    }

    /// Reads the ring from one node. The inner error means that the node does not answer.
    async fn read_from(
        &self,
        node: NodeHost,
        known: &NodeIdentifiers,
    ) -> Result<Result<Discovery, DiscoverError>, EngineError> {
        if let Some(jmx) = self.cluster.jmx()
            && let Some(saved) = self.expected.and_then(|cluster| cluster.remembered_node(known))
        {
            jmx.expect_nodes(vec![(node.host.clone(), saved)]);
        }
        match discover(self.cluster, &[node], self.given).await {
            Ok(mut discovered) => {
                let others = choose_witnesses(self.logins, self.map, &discovered, known).await;
                let checked = cross_check(self.cluster, &mut discovered, &others, self.given).await;
                checked.map_err(|error| EngineError::not_started(&error).hint(error.hint))?;
                Ok(Ok(discovered))
            }
            Err(error @ DiscoverError::NoSeed(_)) => Ok(Err(error)),
            Err(error) => Err(EngineError::not_started(&error).hint(error.hint())),
        }
    }

    /// Reads a named cluster from the nodes that it had when it was last seen, except for those
    /// that were `tried`. Returns `None` if none of them shows its ring.
    async fn read_from_known_nodes(
        &self,
        expected: &NamedCluster,
        tried: &[&NodeIdentifiers],
    ) -> Result<Option<TargetCluster>, EngineError> {
        for KnownNode { host_id, address, .. } in expected.fallback_nodes() {
            if tried.iter().any(|seed| seed.has_address(address)) {
                continue;
            }
            let Ok(known) = self.map.identify(&**self.logins, address).await else { continue };
            let mut hosts = [NodeHost { key: NodeKey(address.clone()), host: address.clone() }];
            if expected.resolves_hostnames() {
                use_dns_names(&mut hosts).await;
            }
            let [mut node] = hosts;
            let mapped = self.map.ssh_host(host_id, &known);
            if mapped != host_id {
                node.host = mapped.to_owned();
            }
            self.caller.report(&format!("no seed host answered; trying {}", node.host));
            // The address may belong to a node of another cluster by now.
            if let Ok(discovered) = self.read_from(node, &known).await?
                && expected.recognises(&discovered.topology)
            {
                return Ok(Some(TargetCluster { discovered, named_hosts: Vec::new() }));
            }
        }
        Ok(None)
    }

    /// Checks that what was found is the named cluster, and no other.
    fn verify(&self, expected: &NamedCluster, found: &[TargetCluster]) -> Result<(), EngineError> {
        match found {
            [] => Ok(()),
            [TargetCluster { discovered: Discovery { seed, topology, .. }, .. }] => {
                expected.verify_ring(self.caller, &seed.host, topology)
            }
            [one, other, ..] => {
                let (one, other) = (&one.discovered.seed.host, &other.discovered.seed.host);
                let what = format!("the seed hosts {one} and {other} are in different clusters");
                Err(EngineError::not_started(what)
                    .hint("a named cluster is one ring; correct its seeds"))
            }
        }
    }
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
    chosen.map(|id| CqlNode::new(&hosts[id.index()], topology, id)).collect()
}

/// Adds a cluster, unless the same ring was already read through another seed.
fn add_cluster(found: &mut Vec<TargetCluster>, discovered: Discovery) -> Result<(), EngineError> {
    let new = TargetCluster { discovered, named_hosts: Vec::new() };
    let identity = new.discovered.topology.identity();
    for other in found.iter() {
        let shared = match identity.compare(&other.discovered.topology.identity()) {
            RingMatch::Other => continue,
            RingMatch::Same(_) if other.members() == new.members() => return Ok(()),
            RingMatch::Same(shared) | RingMatch::Upgraded(shared) => shared,
        };
        let (one, another) = (&other.discovered.seed.host, &new.discovered.seed.host);
        let what = format!(
            "{one} and {another} show different rings, {} and {}, which share the node {}{}",
            other.name(),
            new.name(),
            shared.host_id,
            first_dispute_text(&other.discovered, &new.discovered)
        );
        return Err(EngineError::not_started(what).hint(format!(
            "compare them: ssh {one} nodetool status; ssh {another} nodetool status"
        )));
    }
    found.push(new);
    Ok(())
}

/// Refuses a host id among `names` that names a node in several of a request's rings.
pub(crate) fn check_host_ids_are_unique<'a>(
    rings: impl Iterator<Item = &'a Topology>,
    mut names: impl Iterator<Item = &'a String>,
) -> Result<(), EngineError> {
    if rings.filter(|ring| ring.has_counter_host_ids()).count() < 2 {
        return Ok(());
    }
    let Some(name) = names.find(|name| HostId::new(*name).is_counter()) else { return Ok(()) };
    let what =
        format!("host id {name} is ambiguous: all clusters of Cassandra 6 have the same ids");
    Err(EngineError::usage(what)
        .hint("name the node by its address, or run on one cluster at a time"))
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
    expected: Option<&NamedCluster>,
) -> EngineError {
    if found.is_empty() {
        let failure =
            EngineError::not_started(error).with_code(EngineErrorCode::NoRing).hint(error.hint());
        return match expected.filter(|cluster| cluster.uses_saved_seeds && cluster.ring.is_some()) {
            Some(NamedCluster { name, .. }) => {
                failure.hint(format!("`quorate node show -c {name}` says why nodes are down"))
            }
            None => failure,
        };
    }
    let names: Vec<_> = found.iter().map(TargetCluster::name).collect();
    let what = format!("{}; {seed} is not a node of {}", error.seed_errors(), names.join(" or "));
    EngineError::not_started(what)
        .hint(format!("fix {seed} first, or remove it from the command line"))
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
            let what = format!("{host} is not a node of {}", clusters.join(" or "));
            return Err(EngineError::not_started(what).hint(known_nodes(&rings_of(found))));
        };
        cluster.named_hosts.push(host.clone());
    }
    if !named.is_empty() {
        found.retain(|cluster| !cluster.named_hosts.is_empty());
    }
    Ok(())
}

/// Returns the topologies of the clusters.
pub(crate) fn rings_of(found: &[TargetCluster]) -> Vec<&Topology> {
    found.iter().map(|cluster| &cluster.discovered.topology).collect()
}
