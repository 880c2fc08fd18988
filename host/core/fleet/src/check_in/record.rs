//! The records of check-in, and their fold.
use super::machine::{JoinToken, KeyUse, Machine};
use crate::cluster::{Cluster, ClusterNode};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The data center and the rack of each member, by address.
pub type Placement = BTreeMap<String, (String, String)>;

/// One change of the join tokens or the machines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the fields are names of the objects concerned")]
pub enum CheckInRecord {
    /// A join token was created.
    TokenCreated(Box<JoinToken>),
    /// A join token was revoked. Its machines stay.
    TokenRevoked { cluster: String, token: String },
    /// A machine has checked in for the first time, or its report or its answer has changed.
    Reported(Box<Machine>),
    /// An admin has let a machine's host keys replace those of the dead node at its address.
    KeysApproved { cluster: String, machine: String },
    /// A machine's key and host keys no longer count.
    Forgotten { cluster: String, machine: String },
    /// The racks of a cluster's members were read.
    Placed { cluster: String, placement: Placement },
}

impl CheckInRecord {
    pub(crate) fn cluster(&self) -> &str {
        match self {
            Self::TokenCreated(token) => &token.cluster,
            Self::Reported(machine) => &machine.cluster,
            Self::TokenRevoked { cluster, .. }
            | Self::KeysApproved { cluster, .. }
            | Self::Forgotten { cluster, .. }
            | Self::Placed { cluster, .. } => cluster,
        }
    }
}

/// The machines of one cluster that has had a join token.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterMachines {
    /// The machines, by id.
    pub machines: BTreeMap<String, Machine>,
    /// The racks of the members. A standby does not read the ring, so the leader records them.
    pub placement: Placement,
}

/// The join tokens and the machines of all clusters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckIns {
    /// The join tokens, by name.
    pub tokens: BTreeMap<String, JoinToken>,
    /// The machines, by cluster.
    pub clusters: BTreeMap<String, ClusterMachines>,
}

impl CheckIns {
    /// Returns all machines, by cluster and id.
    pub fn machines(&self) -> impl Iterator<Item = &Machine> {
        self.clusters.values().flat_map(|cluster| cluster.machines.values())
    }

    /// Returns the machines of one cluster.
    pub fn machines_of(&self, cluster: &str) -> impl Iterator<Item = &Machine> + use<'_> {
        self.clusters.get(cluster).into_iter().flat_map(|it| it.machines.values())
    }

    /// Applies a record about this cluster.
    pub(crate) fn apply(&mut self, cluster: &Cluster, record: &CheckInRecord) {
        let ClusterMachines { machines, placement } =
            self.clusters.entry(cluster.name.clone()).or_default();
        match record {
            CheckInRecord::TokenCreated(token) => {
                self.tokens.insert(token.name.clone(), (**token).clone());
            }
            CheckInRecord::TokenRevoked { token, .. } => drop(self.tokens.remove(token)),
            CheckInRecord::Reported(machine) => {
                let is_first = machines.insert(machine.id.clone(), (**machine).clone()).is_none();
                if let Some(token) = self.tokens.get_mut(&machine.join_token) {
                    token.uses += u32::from(is_first);
                }
                release_address(machines, &machine.id);
            }
            CheckInRecord::KeysApproved { machine: id, .. } => {
                let Some(machine) = machines.get_mut(id) else { return };
                let member = cluster.nodes.iter().find(|node| node.address == machine.address);
                let host_id = member.map(|node| node.host_id.clone());
                (machine.key_use, machine.host_id) = (KeyUse::Approved, host_id.clone());
                let others = machines.values_mut().filter(|other| other.id != *id);
                others.for_each(|other| {
                    drop(other.host_id.take_if(|it| Some(&*it) == host_id.as_ref()))
                });
                release_address(machines, id);
            }
            CheckInRecord::Forgotten { machine, .. } => drop(machines.remove(machine)),
            CheckInRecord::Placed { placement: new, .. } => placement.clone_from(new),
        }
    }

    /// Notes which machines have become members. They need not check in again for that.
    pub(crate) fn note_ring(&mut self, cluster: &str, nodes: &[ClusterNode]) {
        let Some(ClusterMachines { machines, .. }) = self.clusters.get_mut(cluster) else { return };
        for machine in machines.values_mut().filter(|it| it.key_use != KeyUse::Unused) {
            let member = nodes.iter().find(|node| node.address == machine.address);
            // A node that is replaced at its own address may get a new host id.
            let is_free = machine.host_id.is_none() || machine.key_use == KeyUse::Approved;
            if let Some(member) = member.filter(|_| is_free) {
                machine.report.has_data |= machine.host_id.as_ref() != Some(&member.host_id);
                machine.host_id = Some(member.host_id.clone());
            } else if member.is_none() && machine.key_use == KeyUse::Approved {
                // The approval was for one member. A later machine may get its address.
                machine.key_use = KeyUse::IfUnknown;
            }
        }
    }

    pub(crate) fn remove_cluster(&mut self, name: &str) {
        self.tokens.retain(|_, token| token.cluster != name);
        self.clusters.remove(name);
    }
}

/// Takes the address of the machine with this id from all others, if its keys are in use.
fn release_address(machines: &mut BTreeMap<String, Machine>, id: &str) {
    let holder = machines.get(id).filter(|machine| machine.key_use != KeyUse::Unused);
    let Some(address) = holder.map(|machine| machine.address.clone()) else { return };
    let others = machines.values_mut().filter(|it| it.id != id && it.address == address);
    others.for_each(|other| other.key_use = KeyUse::Unused);
}
