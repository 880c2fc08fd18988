//! `machines delete`: the machines that a cancelled or done job has left, and that nothing uses.
use super::{
    deleted_cluster::has_deleted_cluster, leftover_machines::LeftoverMachines,
    ring_membership::is_in_ring,
};
use crate::{EngineError, Session, session::append_with_retries};
use quorate_journal::{JobView, Record};
use quorate_ports::{JobId, ProvidedMachine};
use quorate_ring::{Address, NodeId};
use quorate_schedule::{JobEnd, MachineEvent, Transition};
use quorate_store::JobLock;
use std::collections::BTreeMap;

impl Session {
    /// Finds the machines of a cancelled or done job. It goes by their names, because a provider
    /// may have created a machine without reporting it.
    ///
    /// # Errors
    /// The job can continue, the provider fails, or the ring cannot be read.
    pub async fn leftover_machines(&self, job: &str) -> Result<LeftoverMachines, EngineError> {
        let (view, _) = self.instructed_view(&self.find_job_to_change(job).await?).await?;
        self.find_leftovers(&view).await
    }

    async fn find_leftovers(&self, view: &JobView) -> Result<LeftoverMachines, EngineError> {
        let job = view.definition.job.clone();
        let (spec, provider) = self.job_provider(view)?;
        if view.handed_over {
            return Err(EngineError::usage(format!(
                "job {job} was exported, and continues elsewhere"
            )));
        }
        if view.job.cancelled().is_none() && view.job.end() != Some(&JobEnd::Completed) {
            return Err(EngineError::usage(format!("job {job} may still need its machines"))
                .hint(format!("to give it up, first run: quorate cancel {job}")));
        }
        let listed = provider.list().await.map_err(EngineError::not_started)?;
        if has_deleted_cluster(view) {
            return self.machines_of_deleted_cluster(view, &spec, listed).await;
        }
        let ring = self
            .current_ring(view, &spec)
            .await
            .map_err(|error| error.hint("no machine is deleted while the ring cannot be read"))?;
        let claimed = self.new_hosts_of_other_jobs(view).await?;
        let mut found = LeftoverMachines {
            job,
            unused: BTreeMap::new(),
            kept: Vec::new(),
            may_hold_data: false,
        };
        for &node in &view.definition.topology.new_hosts {
            let name = view.definition.machine_name(node);
            let Some(machine) = listed.iter().find(|it| Some(&it.name) == name.as_ref()) else {
                continue;
            };
            let address = machine.address.unwrap_or(view.job.topology().node(node).address);
            let addresses = || machine.addresses().chain([address]);
            let is_other =
                view.job.machines().get(&node).is_some_and(|it| it.machine.id != machine.id);
            let reason = match &ring {
                Some(ring) if addresses().any(|own| is_in_ring(ring, own)) => {
                    Some("it is in the ring".into())
                }
                // `nodetool status` does not list a node while it replaces another.
                Some(ring) if addresses().any(|own| ring.gossip_only.contains(&own)) => {
                    Some("gossip still shows it".into())
                }
                _ if !view.job.topology().new_hosts.contains(&node) => {
                    Some("it was in the ring, and may hold data".into())
                }
                _ if is_other => Some("the job created another machine of this name".into()),
                _ => addresses()
                    .find_map(|own| claimed.get(&own))
                    .map(|other| format!("job {other} has it as a new host")),
            };
            match reason {
                Some(reason) => found.kept.push((machine.clone(), reason)),
                None => drop(found.unused.insert(node, machine.clone())),
            }
        }
        Ok(found)
    }

    /// Returns the hosts that later jobs add or have added to any cluster, each with its job.
    pub(super) async fn new_hosts_of_other_jobs(
        &self,
        own: &JobView,
    ) -> Result<BTreeMap<Address, JobId>, EngineError> {
        let mut claimed = BTreeMap::new();
        let jobs = self.jobs_that_may_add_nodes().await?;
        for status in self.job_statuses(&jobs).await?.into_iter().flatten() {
            if !status.adds_nodes || status.summary.created_at <= own.created_at {
                continue;
            }
            let (view, _) = self.instructed_view(&status.summary.job).await?;
            let topology = &view.definition.topology;
            let is_given_up = |id: &&NodeId| {
                (view.job.cancelled().is_some() || status.is_done())
                    && view.job.topology().gone.contains(*id)
            };
            let hosts = topology
                .new_hosts
                .iter()
                .filter(|id| !is_given_up(id))
                .map(|id| view.job.topology().node(*id).address);
            claimed.extend(
                hosts.filter(|it| !it.is_placeholder()).map(|it| (it, status.summary.job.clone())),
            );
        }
        Ok(claimed)
    }

    /// Deletes the confirmed machines, and calls `each` for every one. Checks them again first,
    /// because the confirmation may have taken long.
    ///
    /// # Errors
    /// As [`leftover_machines`](Self::leftover_machines); the job runs; the machines have changed.
    pub async fn delete_leftovers(
        &self,
        confirmed: &LeftoverMachines,
        mut each: impl FnMut(&ProvidedMachine),
    ) -> Result<(), EngineError> {
        let _lock = JobLock::take(&self.home, &confirmed.job)?;
        let (mut view, mut pending) = self.instructed_view(&confirmed.job).await?;
        if self.find_leftovers(&view).await?.unused != confirmed.unused {
            let what = "the machines or the ring have changed meanwhile; nothing was deleted";
            return Err(EngineError::not_started(what).hint("run the command again"));
        }
        let (_, provider) = self.job_provider(&view)?;
        let writer = self.store.take_over(&confirmed.job).await?;
        for (&node, machine) in &confirmed.unused {
            // Journal first: the job must never again log in at an address that it has given back.
            let record = Record::Step(Transition::Machine { node, event: MachineEvent::Deleted });
            pending.apply(self.clock.now(), &mut view, vec![record])?;
            append_with_retries(&*writer, &std::mem::take(&mut pending.0)).await?;
            provider.delete(machine).await.map_err(|error| {
                EngineError::not_started(error).others_started().hint("run the command again")
            })?;
            each(machine);
        }
        Ok(())
    }
}
