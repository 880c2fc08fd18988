//! Describes the differences between two topologies for the operator.
use crate::{Keyspace, KeyspaceName, NodeMode, Topology};
use alloc::{
    collections::BTreeMap,
    format,
    string::{String, ToString as _},
    vec::Vec,
};

impl Topology {
    /// Describes in one line what has changed since `earlier`, which must use the same node ids.
    pub fn describe_changes(&self, earlier: &Self) -> String {
        let mut changes = Vec::new();
        for (index, node) in self.nodes.iter().enumerate() {
            let id = crate::NodeId(index as u32);
            let before = earlier.nodes.get(index).filter(|_| !earlier.gone.contains(&id));
            let name = node.address;
            let doing = match node.status.mode {
                NodeMode::Joining => "is joining",
                NodeMode::Leaving => "is leaving",
                NodeMode::Moving => "is moving",
                NodeMode::Normal => "is a normal node",
                NodeMode::Stopped | NodeMode::Unknown => "is in an unknown state",
            };
            match before {
                _ if self.gone.contains(&id) => {
                    if before.is_some() {
                        changes.push(format!("{name} left the cluster"));
                    }
                }
                None => changes.push(format!("{name} is new and {doing}")),
                Some(before) => {
                    if before.address != name {
                        changes.push(format!("{} changed its address to {name}", before.address));
                    }
                    if before.status.mode != node.status.mode {
                        changes.push(format!("{name} {doing}"));
                    }
                    if (&before.data_center, &before.rack) != (&node.data_center, &node.rack) {
                        let (dc, rack) = (&node.data_center, &node.rack);
                        changes.push(format!("{name} is now in rack {rack} of {dc}"));
                    }
                }
            }
        }
        if changes.is_empty() && self.ring != earlier.ring {
            changes.push("token ownership changed".into());
        }
        if self.metadata_service != earlier.metadata_service {
            let members = self.metadata_service.iter().map(|id| self.node(*id).address.to_string());
            let members = members.collect::<Vec<_>>().join(" ");
            changes.push(format!("the metadata service is now on {members}"));
        }
        let subject = if changes.is_empty() { "schema" } else { "topology" };
        changes.extend(self.keyspace_changes(earlier));
        if changes.is_empty() {
            return match self.schema_versions.keys().eq(earlier.schema_versions.keys()) {
                true => "topology read again; ring and schema are the same".into(),
                false => "schema changed; replication is the same".into(),
            };
        }
        format!("{subject} changed: {}", changes.join(", "))
    }

    fn keyspace_changes(&self, earlier: &Self) -> Vec<String> {
        let by_name = |topology: &Self| -> BTreeMap<KeyspaceName, Keyspace> {
            topology.keyspaces.iter().map(|ks| (ks.name.clone(), ks.clone())).collect()
        };
        let (before, now) = (by_name(earlier), by_name(self));
        let mut changes = Vec::new();
        for (name, keyspace) in &now {
            match before.get(name) {
                None => changes.push(format!("keyspace {name} is new")),
                Some(known) if known.replication != keyspace.replication => {
                    changes.push(format!("the replication of keyspace {name} changed"));
                }
                Some(_) => {}
            }
        }
        let dropped = before.keys().filter(|name| !now.contains_key(*name));
        changes.extend(dropped.map(|name| format!("keyspace {name} was dropped")));
        changes
    }
}
