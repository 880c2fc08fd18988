//! Chooses the nodes that receive statements, and connects to them.
use super::schema_agreement::{self, up_addresses};
use crate::{
    Caller, EngineError, clusters::protection::find_protected,
    inspect::cluster_survey::ClusterSurvey, preflight::open_file_limit::prepare_connections,
    prepare::targets::resolve_targets,
};
use quorate_cql::{ConsistencyLevel, CqlFirstCluster, SessionOpener, StatementSession};
use quorate_ports::{CqlError, CqlErrorKind, CqlNode};
use quorate_ring::{DataCenter, NodeId, Topology};
use quorate_spec::Spec;
use quorate_store::Home;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
    time::Duration,
};

/// The most nodes that are tried for one session.
const MAX_TRIES: usize = 3;

/// The most nodes of a data center that receive requests.
const MAX_PER_DATA_CENTER: usize = 16;

/// One cluster, and its nodes that may coordinate requests.
pub struct Coordinators {
    survey: ClusterSurvey,
    cql: Arc<CqlFirstCluster>,
    /// The preferred node first.
    nodes: Vec<(NodeId, CqlNode)>,
}

/// Parses the value of `--consistency`, which may not be one of `excluded`.
pub(super) fn parse_consistency(
    name: &str,
    excluded: &[&str],
) -> Result<ConsistencyLevel, EngineError> {
    let levels = || ConsistencyLevel::ALL.into_iter().filter(|it| !excluded.contains(&it.name()));
    levels().find(|level| level.name().eq_ignore_ascii_case(name)).ok_or_else(|| {
        let names = Vec::from_iter(levels().map(ConsistencyLevel::name)).join(", ");
        EngineError::usage(format!("--consistency must be one of {names}"))
    })
}

pub(super) fn not_started(error: CqlError) -> EngineError {
    EngineError::not_started(format!("cannot use CQL: {error}")).hint(error.hint)
}

impl Coordinators {
    /// Reads the ring of the spec's targets, as [`ClusterSurvey::read`] does. If the spec names
    /// hosts, only those coordinate.
    ///
    /// # Errors
    /// The ring cannot be read, the spec selects several clusters, or it forbids CQL.
    pub async fn find(
        caller: &Caller,
        spec: Spec,
        home: impl FnOnce() -> Result<Home, EngineError>,
    ) -> Result<Self, EngineError> {
        let survey = ClusterSurvey::read(caller, spec, home).await?;
        let cql = survey.cql.clone().ok_or_else(|| {
            EngineError::usage("this command needs CQL, but --via nodetool forbids it")
                .hint("use --via auto, or change the saved cluster with `quorate cluster set`")
        })?;
        let [cluster] = &survey.clusters[..] else {
            return Err(EngineError::usage("the hosts belong to several clusters")
                .hint("name the hosts of one cluster"));
        };
        let (topology, seed) =
            (&cluster.discovered.topology, [cluster.discovered.seed.key.0.clone()]);
        let (mut hosts, selected) = survey.selected_nodes(0).await?;
        let first = resolve_targets(&*survey.logins, topology, &seed, &survey.host_map, &mut hosts);
        // Behind a NAT, the seed's name matches no address of the ring. Any node will do then.
        let first = first.await.ok().and_then(|mut found| found.pop_first());
        let ordered = by_preference(topology, selected, first).into_iter();
        let nodes = ordered.map(|id| (id, CqlNode::new(&hosts[id.index()], topology, id)));
        let nodes = nodes.collect();
        Ok(Self { survey, cql, nodes })
    }

    pub(super) fn topology(&self) -> &Topology {
        &self.survey.clusters[0].discovered.topology
    }

    /// Returns the name under which the ring is saved in `home`, if that cluster is protected.
    pub(super) fn protected_name(&self, home: &Path) -> Result<Option<String>, EngineError> {
        let ClusterSurvey { caller, named_cluster, clusters, .. } = &self.survey;
        let hosts = self.nodes.iter().map(|(_, node)| node.host.as_str());
        let hosts = Vec::from_iter(hosts.chain([clusters[0].discovered.seed.key.0.as_str()]));
        find_protected(caller, home, named_cluster.as_ref(), self.topology(), &hosts)
    }

    /// Opens a session to the first node that accepts one. Returns it with that node's host.
    pub(super) async fn connect(
        &self,
        time_limit: Duration,
    ) -> Result<(StatementSession, &str), EngineError> {
        let mut first: Option<CqlError> = None;
        for (_, node) in self.nodes.iter().take(MAX_TRIES) {
            match self.cql.session_opener(node).open(Some(time_limit)).await {
                Ok(session) => {
                    if let Some(error) = first {
                        self.survey.caller.report(&format!("{error}; using {}", node.host));
                    }
                    return Ok((session, &node.host));
                }
                Err(error) if error.kind == CqlErrorKind::Unauthorised => {
                    return Err(not_started(error));
                }
                Err(error) => drop(first.get_or_insert(error)),
            }
        }
        Err(first.map_or_else(|| EngineError::not_started("the cluster has no node"), not_started))
    }

    /// Returns the hosts that share a load, and their openers, by data center.
    pub(super) async fn by_data_center(
        &self,
    ) -> Result<BTreeMap<&DataCenter, Vec<(String, SessionOpener)>>, EngineError> {
        let (mut all, mut hosts) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
        for (id, node) in &self.nodes {
            let chosen = all.entry(&self.topology().node(*id).data_center).or_default();
            if chosen.len() < MAX_PER_DATA_CENTER {
                chosen.push((node.host.clone(), self.cql.session_opener(node)));
                hosts.push(node.host.clone());
            }
        }
        prepare_connections(&self.survey.caller, &*self.survey.logins, hosts).await?;
        Ok(all)
    }

    /// Returns `true` if the nodes that were up have one schema version, in the session's view.
    pub(super) async fn is_schema_agreed(
        &self,
        session: &StatementSession,
    ) -> Result<bool, CqlError> {
        schema_agreement::is_reached(session, &up_addresses(self.topology())).await
    }

    /// Waits until a schema change has reached all nodes that are up. The error is a sentence.
    pub(super) async fn await_schema(&self, session: &StatementSession) -> Result<(), String> {
        schema_agreement::wait(session, &up_addresses(self.topology())).await
    }
}

/// Sorts nodes: those that are up, then `first` and its data center, with the racks taking turns.
/// A restart may take a whole rack down at once.
fn by_preference(
    topology: &Topology,
    nodes: BTreeSet<NodeId>,
    first: Option<NodeId>,
) -> Vec<NodeId> {
    let local = first.map(|id| &topology.node(id).data_center);
    let (mut in_rack, mut ranked) = (BTreeMap::<_, usize>::new(), Vec::new());
    for id in nodes {
        let node = topology.node(id);
        let turn = in_rack.entry((&node.data_center, &node.rack)).or_default();
        *turn += 1;
        let is_remote = Some(&node.data_center) != local;
        ranked.push((!node.status.is_up_normal(), Some(id) != first, is_remote, *turn, id));
    }
    ranked.sort_unstable();
    ranked.into_iter().map(|(.., id)| id).collect()
}
