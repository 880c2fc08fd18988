//! Finds the machines that a completed `delete` has left, and checks that it was not undone.
use super::leftover_machines::LeftoverMachines;
use crate::{
    EngineError, Session,
    access::{nodetool_jmx_options::build_call, open_adapters::open_ssh, passwords::PasswordNeed},
    clusters::named_cluster::name_with_tag,
};
use quorate_catalog::clusters::ClusterStore;
use quorate_journal::{JobDefinition, JobView, NodeHost};
use quorate_nodetool::Nodetool;
use quorate_ports::{Cluster, ClusterError, ClusterErrorKind, ProvidedMachine};
use quorate_ring::NodeId;
use quorate_schedule::{ClusterChange, JobEnd};
use quorate_spec::{ExecutionSite, Spec};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::task::JoinSet;

/// The number of machines that are queried at the same time.
const MAX_PARALLEL_QUERIES: usize = 64;

/// Returns `true` if the job has completed the deletion of its cluster.
pub(crate) fn has_deleted_cluster(view: &JobView) -> bool {
    view.job.policy().cluster_change() == Some(ClusterChange::Delete)
        && view.job.end() == Some(&JobEnd::Completed)
}

fn in_use_error(why: &str) -> EngineError {
    EngineError::not_started(format!("{why}; nothing was deleted"))
        .hint("to delete a cluster that is in use again, run `quorate delete --delete-machines`")
}

impl Session {
    /// Sorts the `listed` machines into those of the deleted nodes, and those that must stay.
    pub(super) async fn machines_of_deleted_cluster(
        &self,
        view: &JobView,
        spec: &Spec,
        listed: Vec<ProvidedMachine>,
    ) -> Result<LeftoverMachines, EngineError> {
        let tag = spec.provider.tag.as_deref().unwrap_or_default();
        if let Some(name) = name_with_tag(&ClusterStore::new(self.home.root()), tag)? {
            return Err(in_use_error(&format!("the saved cluster {name} has the tag {tag}")));
        }
        let JobDefinition { job, topology, targets, .. } = &view.definition;
        let mut nodes = BTreeMap::new();
        for node in targets {
            let recorded = view.job.machines().get(node);
            let found = ProvidedMachine::all_at(&listed, topology.node(*node).address)
                .filter(|machine| recorded.is_none_or(|it| it.machine.id == machine.id));
            // A stopped machine may have lost its address to a running one.
            let best = found.max_by_key(|machine| machine.is_running);
            nodes.extend(best.map(|machine| (machine.id.clone(), *node)));
        }
        let claimed = self.new_hosts_of_other_jobs(view).await?;
        let (mut unused, mut kept) = (BTreeMap::new(), Vec::new());
        for machine in listed {
            let other_job = machine.addresses().find_map(|address| claimed.get(&address));
            match (nodes.get(&machine.id), other_job) {
                (_, Some(job)) => kept.push((machine, format!("job {job} has it as a new host"))),
                (None, None) => kept.push((machine, "it was not a node of the cluster".into())),
                (Some(node), None) => drop(unused.insert(*node, machine)),
            }
        }
        let mut found = LeftoverMachines { job: job.clone(), unused, kept, may_hold_data: true };
        self.check_cassandra_is_stopped(view, spec, &mut found).await?;
        Ok(found)
    }

    /// Fails if Cassandra runs on any of the machines. Keeps those that give no clear answer.
    async fn check_cassandra_is_stopped(
        &self,
        view: &JobView,
        spec: &Spec,
        found: &mut LeftoverMachines,
    ) -> Result<(), EngineError> {
        let running = found.unused.iter().filter(|(_, it)| it.is_running).map(|(node, _)| *node);
        let running = Vec::from_iter(running);
        for (node, answer) in self.probe_cassandra(spec, &view.definition.hosts, &running).await? {
            match answer {
                Err(error) if error.kind == ClusterErrorKind::Stopped => {}
                Err(error) if error.kind != ClusterErrorKind::Starting => {
                    let why = format!("cannot check that Cassandra is stopped: {error}");
                    found.kept.extend(found.unused.remove(&node).map(|it| (it, why)));
                }
                Ok(()) | Err(_) => {
                    return Err(in_use_error(&format!("Cassandra runs on {}", view.key(node))));
                }
            }
        }
        Ok(())
    }

    /// Returns for each of the nodes whether Cassandra answers there.
    pub(super) async fn probe_cassandra(
        &self,
        spec: &Spec,
        hosts: &[NodeHost],
        nodes: &[NodeId],
    ) -> Result<BTreeMap<NodeId, Result<(), ClusterError>>, EngineError> {
        let call = build_call(&self.caller, &spec.nodetool, &ExecutionSite::Node)?;
        let ssh = open_ssh(&self.caller, &spec.login, PasswordNeed::IfNamed)?;
        let timeout = Duration::from_millis(spec.nodetool.timeout_ms);
        let nodetool = Arc::new(Nodetool::new(ssh, call, timeout));
        let mut answers = BTreeMap::new();
        for batch in nodes.chunks(MAX_PARALLEL_QUERIES) {
            let queries = JoinSet::from_iter(batch.iter().map(|&node| {
                let (nodetool, host) = (nodetool.clone(), hosts[node.index()].clone());
                async move { (node, nodetool.own_state(&host).await.map(drop)) }
            }));
            answers.extend(queries.join_all().await);
        }
        Ok(answers)
    }
}
