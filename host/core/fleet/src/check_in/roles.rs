//! Says what a machine is to its cluster now, and whose host keys a login uses.
use super::machine::{KeyUse, Machine, MachineRole};
use crate::{
    cluster::{Cluster, ClusterNode},
    fleet::Fleet,
    healing::state::has_failed,
};

impl Cluster {
    /// Returns the addresses of the members that do not answer, and have raised an alarm.
    pub(crate) fn dead_nodes(&self) -> impl Iterator<Item = &String> {
        self.alarm.iter().filter(|node| self.health.get(*node).is_some_and(has_failed))
    }

    pub(super) fn member_at(&self, address: &str) -> Option<&ClusterNode> {
        self.nodes.iter().find(|node| node.address == address)
    }

    /// Returns the member that a machine is; `None` if it never was one, or has left the ring.
    pub(super) fn member_of(&self, machine: &Machine) -> Option<&ClusterNode> {
        self.nodes.iter().find(|node| Some(&node.host_id) == machine.host_id.as_ref())
    }
}

fn is_spare(machine: &Machine) -> bool {
    machine.host_id.is_none() && machine.key_use != KeyUse::Unused && !machine.report.has_data
}

impl Fleet {
    /// Returns the answer that a machine would get now.
    pub fn role_of(&self, cluster: &Cluster, machine: &Machine) -> MachineRole {
        let is_at_dead_address = || cluster.dead_nodes().any(|node| *node == machine.address);
        if !machine.report.has_data && is_at_dead_address() {
            return MachineRole::Replacement;
        }
        match cluster.member_of(machine) {
            Some(member) if machine.has_address(&member.address) => MachineRole::Known,
            Some(_) => MachineRole::Moved,
            None if machine.host_id.is_some() || machine.key_use == KeyUse::Unused => {
                MachineRole::Stranger
            }
            None if is_spare(machine)
                && cluster.dead_nodes().any(|node| self.fits(cluster, machine, node)) =>
            {
                MachineRole::Replacement
            }
            None => MachineRole::New,
        }
    }

    /// Returns `true` if the machine is in a member's data center and rack. One that names no rack
    /// fits only where there is a single one: in another zone, it would weaken the replication.
    fn fits(&self, cluster: &Cluster, machine: &Machine, node: &str) -> bool {
        let placement = self.check_ins.clusters.get(&cluster.name).map(|it| &it.placement);
        let Some((data_center, rack)) = placement.and_then(|it| it.get(node)) else { return false };
        let mut all = placement.into_iter().flat_map(|it| it.values());
        *data_center == machine.data_center
            && match machine.rack() {
                Some(own) => own == rack,
                None => all.all(|other| other.0 != *data_center || other.1 == *rack),
            }
    }

    /// Returns the addresses of the machines that could replace a member, the newest first.
    pub(crate) fn spares_for(&self, cluster: &Cluster, node: &str) -> impl Iterator<Item = String> {
        let spares = self.check_ins.machines_of(&cluster.name).filter(|it| is_spare(it));
        let mut spares = Vec::from_iter(spares.filter(|it| self.fits(cluster, it, node)));
        spares.sort_by_key(|machine| std::cmp::Reverse(machine.since));
        spares.into_iter().map(|machine| machine.address.clone())
    }

    /// Returns the newest machine without data that claims a member's address.
    pub(crate) fn successor_at(&self, cluster: &str, node: &str) -> Option<&Machine> {
        let claims = |it: &&Machine| it.address == node && it.key_use == KeyUse::Unused;
        let machines = self.check_ins.machines_of(cluster).filter(claims);
        machines.filter(|it| !it.report.has_data).max_by_key(|it| it.since)
    }

    /// Returns the machine whose host keys count for a cluster's logins to an address.
    pub fn machine_at(&self, cluster: &str, address: &str) -> Option<&Machine> {
        let cluster = self.clusters.get(cluster)?;
        let in_use =
            || self.check_ins.machines_of(&cluster.name).filter(|it| it.key_use != KeyUse::Unused);
        // A member that has moved keeps its old address until the ring shows the new one.
        let host_id = cluster.member_at(address).map(|member| &member.host_id);
        let member = in_use().find(|it| host_id.is_some() && it.host_id.as_ref() == host_id);
        member.or_else(|| in_use().find(|machine| machine.address == address))
    }
}

impl Machine {
    pub(super) fn has_address(&self, address: &str) -> bool {
        self.report.addresses.iter().any(|own| own.to_string() == address)
    }
}
