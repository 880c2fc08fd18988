//! `machines list`: the machines with a cluster's tag, and whether its ring has them.
use super::{provider_setup::open_provider, ring_membership::is_in_ring};
use crate::{
    ClusterSurvey, EngineError, Session,
    access::stored_spec::stored_spec,
    clusters::{
        job_ring::choose_seed_hosts,
        named_cluster::{NamedCluster, name_with_tag},
    },
};
use quorate_catalog::clusters::ClusterStore;
use quorate_journal::JobView;
use quorate_ports::{ProvidedMachine, Provider};
use quorate_ring::Topology;
use quorate_spec::{ClusterSelection, Spec, Targets};
use std::sync::Arc;

/// A machine, and its place in the ring.
#[derive(Clone, Debug)]
pub struct ListedMachine {
    /// The provider's description.
    pub machine: ProvidedMachine,
    /// The ring has a node at one of its addresses. `None` if the ring or they are unknown.
    pub is_in_ring: Option<bool>,
}

/// The machines that have one tag.
#[derive(Clone, Debug)]
pub struct MachineInventory {
    /// The tag.
    pub tag: String,
    /// The machines, sorted by name.
    pub machines: Vec<ListedMachine>,
    /// The reason why the ring could not be read.
    pub ring_error: Option<EngineError>,
}

fn selecting(name: &str) -> Spec {
    let cluster = Some(ClusterSelection { name: name.into(), ..ClusterSelection::default() });
    Spec { cluster, ..Spec::new("", Targets::default()) }
}

impl Session {
    /// Lists the machines of a named cluster.
    ///
    /// # Errors
    /// The cluster does not exist or has no provider, or the provider fails.
    pub async fn cluster_machines(&self, name: &str) -> Result<MachineInventory, EngineError> {
        let (spec, provider) = self.cluster_provider(name)?;
        inventory(&spec, &*provider, self.read_ring(selecting(name)).await.map(Some)).await
    }

    /// Returns a named cluster's settings and its provider.
    ///
    /// # Errors
    /// The cluster does not exist or has no provider.
    pub fn cluster_provider(&self, name: &str) -> Result<(Spec, Arc<dyn Provider>), EngineError> {
        let mut spec = selecting(name);
        let cluster = NamedCluster::selected_by(&self.caller, || Ok(self.home.clone()), &spec)?;
        cluster.iter().try_for_each(|cluster| cluster.apply_to_survey(&mut spec))?;
        let provider = open_provider(self, &spec)?.ok_or_else(|| {
            EngineError::usage(format!("cluster {name} has no provider"))
                .hint(format!("quorate cluster set {name} --provider PROVIDER --provider-tag TAG"))
        })?;
        Ok((spec, provider))
    }

    /// Lists the machines of a job's cluster, which need not be saved or have a ring.
    ///
    /// # Errors
    /// The job does not exist or has no provider, or the provider fails.
    pub async fn job_machines(&self, job: &str) -> Result<MachineInventory, EngineError> {
        let view = self.view(&self.store.find(job).await?).await?;
        let (spec, provider) = self.job_provider(&view)?;
        inventory(&spec, &*provider, self.current_ring(&view, &spec).await).await
    }

    /// Returns a job's current settings and its provider.
    pub(super) fn job_provider(
        &self,
        view: &JobView,
    ) -> Result<(Spec, Arc<dyn Provider>), EngineError> {
        let missing = || EngineError::usage(format!("job {} has no provider", view.definition.job));
        let spec = stored_spec(&*self.current_definition(view)?)?.ok_or_else(missing)?.clone();
        let provider = open_provider(self, &spec)?.ok_or_else(missing)?;
        Ok((spec, provider))
    }

    /// Reads the ring of a job's cluster; `None` if it never had one, or was deleted.
    pub(super) async fn current_ring(
        &self,
        view: &JobView,
        spec: &Spec,
    ) -> Result<Option<Topology>, EngineError> {
        let (store, known) = (ClusterStore::new(self.home.root()), view.job.topology());
        let tag = spec.provider.tag.as_deref().unwrap_or_default();
        if let Some(name) = name_with_tag(&store, tag)? {
            return self.read_ring(selecting(&name)).await.map(Some);
        }
        let mut unreadable = None;
        for id in choose_seed_hosts(view) {
            let seeds = vec![view.roster.hosts[id.index()].host.clone()];
            let mut survey = Spec::new("", Targets { seeds, ..Targets::default() });
            (survey.login, survey.nodetool) = (spec.login.clone(), spec.nodetool.clone());
            (survey.cql, survey.guarantee) = (spec.cql.clone(), spec.guarantee.clone());
            unreadable = Some(match self.read_ring(survey).await {
                Ok(ring) if known.is_same_cluster(&ring) => return Ok(Some(ring)),
                Ok(_) => EngineError::unreadable("this host now belongs to another cluster")
                    .at(known.node(id).address),
                Err(error) => error,
            });
        }
        let is_deleted = store.retired_files().iter().any(|it| it.texts("provider-tag") == [tag]);
        unreadable.filter(|_| !is_deleted).map_or(Ok(None), Err)
    }

    async fn read_ring(&self, spec: Spec) -> Result<Topology, EngineError> {
        let survey = ClusterSurvey::read(&self.caller, spec, || Ok(self.home.clone())).await?;
        let ring = survey.clusters().next().map(|found| found.topology.clone());
        ring.ok_or_else(|| EngineError::unreadable("no seed host answered"))
    }
}

async fn inventory(
    spec: &Spec,
    provider: &dyn Provider,
    ring: Result<Option<Topology>, EngineError>,
) -> Result<MachineInventory, EngineError> {
    let mut machines = provider.list().await.map_err(EngineError::unreadable)?;
    machines.sort_by(|one, other| one.name.cmp(&other.name));
    let listed = |machine: ProvidedMachine| {
        let is_in_ring = match &ring {
            Ok(Some(ring)) => machine.addresses().map(|address| is_in_ring(ring, address)).max(),
            Ok(None) => Some(false),
            Err(_) => None,
        };
        ListedMachine { machine, is_in_ring }
    };
    let machines = machines.into_iter().map(listed).collect();
    Ok(MachineInventory {
        tag: spec.provider.tag.clone().unwrap_or_default(),
        machines,
        ring_error: ring.err(),
    })
}
