//! Checks the machines of a cluster whose creation was given up, before a client deletes them.
use crate::{EngineError, Session};
use quorate_journal::JobView;
use quorate_ports::{ClusterErrorKind, ProvidedMachine};
use quorate_ring::NodeId;

/// Returns the node for which the job has asked for this machine. It goes by the name too, because
/// a provider may have created a machine without reporting it.
fn node_of(view: &JobView, machine: &ProvidedMachine) -> Option<NodeId> {
    view.definition.topology.new_hosts.iter().copied().find(|node| {
        view.definition.machine_name(*node).as_ref() == Some(&machine.name)
            && view.job.machines().get(node).is_none_or(|known| known.machine.id == machine.id)
    })
}

fn refusal(ProvidedMachine { name, id, .. }: &ProvidedMachine, why: &str) -> EngineError {
    EngineError::usage(format!("cannot delete the machine {name} ({id}): {why}"))
}

fn unknown_machine(machine: &ProvidedMachine) -> EngineError {
    refusal(machine, "the cluster's creation has no record of it")
        .hint("if nobody needs it, delete it at the provider, and try again")
}

fn doubtful_machine(machine: &ProvidedMachine, why: &str) -> EngineError {
    refusal(machine, &format!("it may serve clients, and {why}"))
        .hint("if nobody needs it, power it off at the provider, and try again")
}

impl Session {
    /// Returns the hosts among the `listed` machines on which Cassandra answers, members of the
    /// ring first. With `is_stale`, the job may have done more than its journal says.
    ///
    /// # Errors
    /// The job has not asked for a machine. Or no host answers, but one may serve clients.
    pub async fn live_hosts_of_creation(
        &self,
        creation: Option<&JobView>,
        is_stale: bool,
        listed: &[ProvidedMachine],
    ) -> Result<Vec<String>, EngineError> {
        let Some(view) = creation else {
            return listed.first().map_or(Ok(Vec::new()), |machine| Err(unknown_machine(machine)));
        };
        let (mut nodes, mut machines) = (Vec::new(), Vec::new());
        for machine in listed {
            let node = node_of(view, machine).ok_or_else(|| unknown_machine(machine))?;
            if machine.is_running && view.job.machines().contains_key(&node) {
                nodes.push(node);
                machines.push((node, machine));
            } else if machine.is_running && is_stale {
                return Err(doubtful_machine(machine, "it is newer than the job's records"));
            }
        }
        if nodes.is_empty() {
            return Ok(Vec::new());
        }
        let (spec, _) = self.job_provider(view)?;
        let answers = self.probe_cassandra(&spec, &view.roster.hosts, &nodes).await?;
        let has_joined = |node: &NodeId| !view.job.topology().new_hosts.contains(node);
        nodes.retain(|node| answers[node].is_ok());
        nodes.sort_by_key(|node| !has_joined(node));
        for (node, machine) in machines {
            // A host that never joined often has no working login, or no nodetool.
            if let Err(error) = &answers[&node]
                && error.kind != ClusterErrorKind::Stopped
                && (is_stale || has_joined(&node))
                && nodes.is_empty()
            {
                return Err(doubtful_machine(machine, &format!("cannot be checked: {error}")));
            }
        }
        Ok(nodes.iter().map(|node| view.roster.hosts[node.index()].host.clone()).collect())
    }
}
