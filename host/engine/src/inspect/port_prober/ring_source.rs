//! The settings and passwords of a probed cluster. Reads its ring, and logs in to its nodes.
//!
//! Each read and each login has an SSH client of its own, because a client keeps all its
//! connections open.
use super::node_route::{NodeRoute, ProbeTarget};
use crate::{
    Caller, EngineError, HandoverState,
    access::{
        cql_options, jmx_options::JmxSetup, nodetool_jmx_options, open_adapters::open_ssh,
        passwords::PasswordNeed, ssh_dialer::tunnel_dialer,
    },
    clusters::named_cluster::NamedCluster,
    hosts::{
        ansible_inventory::connection_variables::LoginFlags,
        host_map::{HostMap, NodeIdentifiers},
        reverse_dns::use_dns_names,
    },
    inspect::table_reader::{TableList, read_tables},
    machines::use_pinned_keys,
    prepare::{
        cluster_discovery::ClusterReader,
        policy::build_guarantee,
        targets::{default_host, named_hosts, seed_hosts},
    },
};
use quorate_actions::SshTransport;
use quorate_catalog::clusters::KnownNode;
use quorate_cql::{ClientAddress, CqlFirstCluster, CqlOptions, DEFAULT_PORT};
use quorate_nodetool::{Nodetool, NodetoolCall};
use quorate_ports::{Cluster, LoginTransport, NodeHost, SharedDir};
use quorate_ring::{Liveness, NodeMode, Topology};
use quorate_schedule::Policy;
use quorate_spec::{ExecutionSite, Spec};
use std::{sync::Arc, time::Duration};
use zeroize::Zeroizing;

/// A ring that a prober has read.
#[derive(Debug)]
pub struct ProbedRing {
    /// The topology.
    pub topology: Topology,
    /// A default policy with the cluster's saved guarantee, or the reason why that does not fit.
    pub policy: Result<Policy, EngineError>,
    /// Its tables.
    pub tables: TableList,
}

pub(super) struct RingSource {
    /// Its handover state has the SSH password.
    pub(super) caller: Caller,
    /// The selection of the cluster, without its saved settings.
    pub(super) request: Spec,
    spec: Spec,
    host_map: HostMap,
    nodetool_call: NodetoolCall,
    jmx: JmxSetup,
    /// `None` with `via = nodetool`.
    pub(super) cql: Option<CqlOptions>,
}

impl RingSource {
    /// Reads the cluster's settings and passwords. Also returns the remembered nodes.
    pub(super) fn open(
        caller: Caller,
        mut spec: Spec,
    ) -> Result<(Self, Vec<ProbeTarget>), EngineError> {
        let request = spec.clone();
        selected_cluster(&caller, &spec)?.apply_to_survey(&mut spec)?;
        spec.validate()?;
        if let Some(home) = caller.home() {
            use_pinned_keys(home, &mut spec);
        }
        let login_flags = LoginFlags::from_login(&spec.login);
        let host_map = HostMap::read(&caller, &spec.targets, &spec.addressing, login_flags)?;
        let site = ExecutionSite::Node;
        let nodetool_call = nodetool_jmx_options::build_call(&caller, &spec.nodetool, &site)?;
        let ssh = open_ssh(&caller, &spec.login, PasswordNeed::IfNamed)?;
        let jmx = JmxSetup::new(&caller, &spec.nodetool, &nodetool_call, spec.cql.via, &ssh)?;
        let cql = cql_options::build_options(&caller, &spec.cql, &ssh, &site)?;
        let ring = spec.cluster.as_ref().and_then(|it| caller.cluster_definition(&it.name)?.ring);
        let caller = with_known_passwords(&caller)?;
        let source = Self { caller, request, spec, host_map, nodetool_call, jmx, cql };
        let known = ring.into_iter().flat_map(|ring| ring.nodes);
        let nodes = known.map(|node| source.remembered_target(&*ssh, node));
        let nodes = nodes.collect::<Result<_, _>>()?;
        Ok((source, nodes))
    }

    pub(super) fn is_direct(&self) -> bool {
        self.spec.cql.direct
    }

    pub(super) fn new_ssh_client(&self) -> Result<Arc<SshTransport>, EngineError> {
        open_ssh(&self.caller, &self.spec.login, PasswordNeed::IfNamed)
    }

    /// Returns the directory that jobs share on the nodes; `None` until a ring was remembered.
    pub(super) fn shared_directory(&self) -> Option<SharedDir> {
        let ring = self.caller.cluster_definition(&self.spec.cluster.as_ref()?.name)?.ring?;
        Some(SharedDir { cluster: ring.cluster_name, dir: self.spec.login.lease_dir.clone() })
    }

    fn remembered_target(
        &self,
        logins: &dyn LoginTransport,
        KnownNode { host_id, address, .. }: KnownNode,
    ) -> Result<ProbeTarget, EngineError> {
        let mapped = [&host_id, &address].into_iter().find_map(|name| {
            let host = self.host_map.ssh_host(name, &NodeIdentifiers::default());
            (host != name).then_some(host)
        });
        let route = self.route(logins, &address, mapped.unwrap_or(&address), None)?;
        let route = Arc::new(NodeRoute { is_mapped: mapped.is_some(), ..route });
        let (data_center, rack) = (None, None);
        Ok(ProbeTarget { address, host_id, data_center, rack, is_changing: false, route })
    }

    /// Reads the ring, and checks that it is this cluster's.
    pub(super) async fn read_nodes(&self) -> Result<(ProbedRing, Vec<ProbeTarget>), EngineError> {
        let Self { caller, spec, host_map: map, .. } = self;
        // The client may have remembered a newer ring.
        let expected = selected_cluster(caller, spec)?;
        let ssh = self.new_ssh_client()?;
        let timeout = Duration::from_millis(spec.nodetool.timeout_ms);
        let nodetool = Arc::new(Nodetool::new(ssh.clone(), self.nodetool_call.clone(), timeout));
        let below_cql = self.jmx.open(nodetool, &ssh);
        let cql_first = self.cql.clone().map(|mut options| {
            if !self.is_direct() {
                options.dialer = tunnel_dialer(&ssh);
            }
            CqlFirstCluster::new(below_cql.clone(), options)
        });
        let cluster: &dyn Cluster = match &cql_first {
            Some(cql_first) => cql_first,
            None => &*below_cql,
        };
        let logins: &Arc<dyn LoginTransport> = &(ssh as Arc<dyn LoginTransport>);
        let given = &spec.guarantee.replications();
        let reader =
            ClusterReader { caller, logins, cluster, given, map, expected: Some(&expected) };
        let login_flags = LoginFlags::from_login(&spec.login);
        let mut seeds = seed_hosts(&spec.targets)?;
        if seeds.is_empty() {
            seeds = named_hosts(caller, &spec.targets, login_flags)?;
        }
        let Some(found) = reader.read_clusters(&seeds, &[]).await?.pop() else {
            return Err(EngineError::usage("cannot read the ring: the cluster has no seed host"));
        };
        let topology = &found.discovered.topology;
        let mut unmapped: Vec<NodeHost> = topology.nodes.iter().map(default_host).collect();
        if expected.resolves_hostnames() {
            use_dns_names(&mut unmapped).await;
        }
        let mut hosts = unmapped.clone();
        map.apply(logins, topology, &mut hosts).await?;
        let mut targets = Vec::with_capacity(hosts.len());
        for ((node, reached), default) in topology.nodes.iter().zip(&hosts).zip(&unmapped) {
            // A node without a host id is about to join, and has no CQL port yet.
            let Some(host_id) = &node.host_id else { continue };
            let client = cql_first.as_ref().and_then(|it| it.client_address(node));
            let address = node.address.to_string();
            let route = NodeRoute {
                is_mapped: reached.host != default.host,
                is_up: node.status.is_up_normal(),
                ..self.route(&**logins, &address, &reached.host, client)?
            };
            let changing = [NodeMode::Joining, NodeMode::Leaving, NodeMode::Moving];
            targets.push(ProbeTarget {
                address,
                host_id: host_id.to_string(),
                data_center: Some(node.data_center.to_string()),
                rack: Some(node.rack.to_string()),
                is_changing: changing.contains(&node.status.mode)
                    && node.status.liveness != Liveness::Down,
                route: Arc::new(route),
            });
        }
        let policy = build_guarantee(&spec.guarantee, topology)
            .map(|guarantee| Policy { guarantee, ..Policy::default() });
        let tables = read_tables(cluster, topology, &hosts).await;
        Ok((ProbedRing { topology: found.discovered.topology, policy, tables }, targets))
    }

    /// Builds the route to the node that has this gossip address and this SSH destination.
    fn route(
        &self,
        logins: &dyn LoginTransport,
        address: &str,
        host: &str,
        client: Option<ClientAddress>,
    ) -> Result<NodeRoute, EngineError> {
        let other = client.filter(|it| it.address != it.peer.0).map(|it| it.address);
        let addresses: Vec<String> =
            other.map(|it| it.to_string()).into_iter().chain([address.to_owned()]).collect();
        let host_name = logins.host_name(host)?;
        let mut tls_names = [vec![host.to_owned(), host_name.clone()], addresses.clone()].concat();
        tls_names.dedup();
        let saved_port = self.cql.as_ref().and_then(|options| options.port);
        Ok(NodeRoute {
            host: host.into(),
            host_name,
            is_mapped: false,
            addresses,
            port: saved_port.or(client.and_then(|it| it.port)).unwrap_or(DEFAULT_PORT),
            tls_names,
            is_advertised: client.is_some(),
            is_local_only: other.is_some_and(|it| it.is_loopback()),
            is_up: false,
        })
    }
}

/// Returns a caller that uses the passwords which `caller` has read, instead of their sources. Only
/// a state that was handed over takes precedence.
fn with_known_passwords(caller: &Caller) -> Result<Caller, EngineError> {
    let mut bytes = Zeroizing::new(Vec::new());
    let written = caller.handover.write_to(&mut *bytes);
    let state = written.and_then(|()| HandoverState::read_from(&bytes[..]));
    Ok(caller.with_handover(state.map_err(EngineError::not_started)?))
}

/// Returns the client's cluster that `spec` selects. Cluster files are not read.
fn selected_cluster(caller: &Caller, spec: &Spec) -> Result<NamedCluster, EngineError> {
    let name = spec.cluster.as_ref().map_or("", |selection| &selection.name);
    let unknown =
        || EngineError::usage(format!("there is no cluster named '{}'", name.escape_debug()));
    NamedCluster::selected_by(caller, || Err(unknown()), spec)?.ok_or_else(unknown)
}
