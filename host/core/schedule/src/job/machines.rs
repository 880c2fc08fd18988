//! The machines that a job has created or found at the provider, and the rules for stopping and
//! deleting them.
use super::Job;
use crate::{JobMachine, MachineEvent, StageChange};
use alloc::{collections::BTreeMap, format, string::String, sync::Arc};
use quorate_contract::ChangeKind;
use quorate_ring::NodeId;

/// Returns `true` if the change removes this dead node, or replaces it on another machine.
fn drops_dead_node(change: &StageChange, node: NodeId) -> bool {
    change.dead == Some(node) && !change.order.contains(&node)
}

impl Job {
    /// Returns the machines that the job has created or found.
    pub fn machines(&self) -> &BTreeMap<NodeId, JobMachine> {
        &self.machines
    }

    pub(crate) fn apply_machine_event(&mut self, node: NodeId, event: &MachineEvent) {
        match event {
            MachineEvent::Created(machine) | MachineEvent::Found(machine) => {
                let machine = machine.clone();
                self.machines.insert(node, JobMachine { machine, is_deleted: false });
            }
            MachineEvent::Deleted => {
                self.machines.entry(node).and_modify(|machine| machine.is_deleted = true);
            }
        }
        // An address that another node has would send this node's actions there.
        if let Some(address) = event.new_address()
            && self.topology.node(node).address.is_placeholder()
            && self.topology.member_or_new_host(address).is_none()
        {
            Arc::make_mut(&mut self.topology).nodes[node.index()].address = address;
        }
    }

    /// Checks that the job's plan allows it to power off the node's machine.
    ///
    /// # Errors
    /// The reason why it does not.
    pub fn may_stop_machine(&self, node: NodeId) -> Result<(), String> {
        match self.policy.changes().any(|change| drops_dead_node(change, node)) {
            true => Ok(()),
            false => Err("this job neither replaces nor removes its node".into()),
        }
    }

    /// Checks that the job has taken the node out of the ring, or has stopped the whole cluster.
    ///
    /// # Errors
    /// The reason why the node's machine has to stay.
    pub fn may_delete_machine(&self, node: NodeId) -> Result<(), String> {
        if self.is_deleting_cluster() {
            return Ok(());
        }
        let takes_out = |change: &&StageChange| {
            drops_dead_node(change, node)
                || change.kind == ChangeKind::Leave && change.order.contains(&node)
        };
        let started = self.policy.stages.iter().take(self.state.stages.len());
        let Some(change) = started.filter_map(|stage| stage.change.as_ref()).find(takes_out) else {
            return Err("this job has not taken its node out of the ring".into());
        };
        if !self.topology.gone.contains(&node) {
            return Err("its node is still in the ring".into());
        }
        match change.order.iter().find(|id| self.topology.new_hosts.contains(id)) {
            Some(id) => {
                Err(format!("its replacement {} has not joined", self.topology.node(*id).address))
            }
            None => Ok(()),
        }
    }
}
