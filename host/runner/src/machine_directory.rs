//! A job's access to its provider: the machines to create, and a shared list of those that exist.
use quorate_journal::JobDefinition;
use quorate_ports::{MachineRequest, ProvidedMachine, Provider, ProviderError};
use quorate_ring::{Address, NodeId};
use quorate_schedule::{Job, JobMachine};
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::Mutex;

/// How long runs share a list. Otherwise a stage over N nodes would list N machines N times.
const MAX_LIST_AGE_MS: u64 = 10_000;

/// The provider of a job, shared by its runs.
pub(crate) struct MachineDirectory {
    pub(crate) provider: Arc<dyn Provider>,
    targets: BTreeMap<String, NodeId>,
    requests: BTreeMap<NodeId, MachineRequest>,
    /// The newest list, with the time at which it was requested.
    listed: Mutex<Option<(u64, Arc<[ProvidedMachine]>)>>,
}

impl MachineDirectory {
    pub(crate) fn new(provider: Arc<dyn Provider>, job: &JobDefinition) -> Self {
        let request = |id: &NodeId| {
            let (name, node) = (job.machine_name(*id)?, job.topology.node(*id));
            let (data_center, zone) = (node.data_center.to_string(), node.rack.to_string());
            Some((*id, MachineRequest { name, data_center, zone }))
        };
        let key = |id: &NodeId| (job.hosts[id.index()].key.0.clone(), *id);
        Self {
            provider,
            targets: job.targets.iter().map(key).collect(),
            requests: job.topology.new_hosts.iter().filter_map(request).collect(),
            listed: Mutex::default(),
        }
    }

    pub(crate) fn target(&self, key: &str) -> Option<NodeId> {
        self.targets.get(key).copied()
    }

    /// Returns the machine that the job's plan has for a node.
    pub(crate) fn request(&self, node: NodeId) -> Option<&MachineRequest> {
        self.requests.get(&node)
    }

    /// Lists the cluster's machines as they were shortly before `now`, or later.
    pub(crate) async fn list(&self, now: u64) -> Result<Arc<[ProvidedMachine]>, ProviderError> {
        let mut listed = self.listed.lock().await;
        if let Some((_, all)) = listed.as_ref().filter(|(at, _)| now <= at + MAX_LIST_AGE_MS) {
            return Ok(all.clone());
        }
        Ok(listed.insert((now, self.provider.list().await?.into())).1.clone())
    }

    /// Returns the machine at a member's address, unless the job itself has created it: a new
    /// machine can get the address of a dead node.
    pub(crate) async fn find(
        &self,
        address: Address,
        now: u64,
    ) -> Result<Option<ProvidedMachine>, ProviderError> {
        let all = self.list(now).await?;
        let is_new = |name: &String| self.requests.values().any(|it| it.name == *name);
        let mut found = ProvidedMachine::all_at(&all, address).filter(|it| !is_new(&it.name));
        match (found.next(), found.next()) {
            (Some(one), Some(other)) => Err(ProviderError {
                code: "provider",
                message: format!(
                    "the machines {} and {} both have {address}",
                    one.name, other.name
                ),
            }),
            (machine, _) => Ok(machine.cloned()),
        }
    }
}

/// What the job knows of a node's machine, and allows for it.
pub(crate) struct MachineStatus {
    pub(crate) known: Option<JobMachine>,
    pub(crate) may_stop: Result<(), String>,
    pub(crate) may_delete: Result<(), String>,
    pub(crate) is_deleting_cluster: bool,
}

impl MachineStatus {
    pub(crate) fn of(job: &Job, node: NodeId) -> Self {
        Self {
            known: job.machines().get(&node).cloned(),
            may_stop: job.may_stop_machine(node),
            may_delete: job.may_delete_machine(node),
            is_deleting_cluster: job.is_deleting_cluster(),
        }
    }
}
