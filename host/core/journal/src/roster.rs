//! How the nodes of a job are called and reached.
use crate::{Created, NodeHost};
use quorate_ring::{Address, NodeId, Topology};
use quorate_schedule::NodeKey;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Every node of a map, with its name in the job and where it is reached. It follows later maps,
/// and what was found out since.
#[derive(Clone, Debug, PartialEq)]
pub struct Roster {
    /// The map that it is of.
    pub topology: Arc<Topology>,
    /// How each node is called and reached, by [`NodeId`]: as at the job's creation, and by address
    /// where a later map has a new node or another address.
    pub hosts: Vec<NodeHost>,
    /// What a person said of how nodes are reached: by host id or address ([`Created::addresses`],
    /// and more since).
    pub addresses: BTreeMap<String, String>,
    /// Nodes that were found at another address than the map has.
    pub places: BTreeMap<NodeId, Address>,
    /// Nodes that have another address than before and haven't told their host id there since.
    pub unproved: BTreeSet<NodeId>,
}

impl Roster {
    /// As a job began.
    pub fn new(created: &Created, topology: Arc<Topology>) -> Self {
        Self {
            topology,
            hosts: created.hosts.clone(),
            addresses: created.addresses.clone(),
            places: BTreeMap::new(),
            unproved: BTreeSet::new(),
        }
    }

    /// Takes over a later map: a node that was reached by its address is reached by its new one, a
    /// new node by its address, unless [`Self::addresses`] says otherwise. How a node with another
    /// address was reached otherwise is kept.
    pub fn follow(&mut self, topology: Arc<Topology>) {
        let before = std::mem::replace(&mut self.topology, topology);
        follow(&mut self.hosts, &self.addresses, &before, &self.topology);
        self.places.clear();
        self.unproved.extend(self.topology.moved(&before));
    }

    /// A node was found: its host id was told there, or a person named that host for it.
    pub fn found(&mut self, node: NodeId, host: &str) {
        if let Some(known) = self.hosts.get_mut(node.index()) {
            host.clone_into(&mut known.host);
        }
        self.unproved.remove(&node);
    }

    /// The newest address of a node.
    pub fn address(&self, node: NodeId) -> Address {
        *self.places.get(&node).unwrap_or(&self.topology.node(node).address)
    }

    /// The job's name of a node.
    pub fn key(&self, node: NodeId) -> &NodeKey {
        &self.hosts[node.index()].key
    }

    /// The node that the job calls so; else the one that is reached so, or has this host id or
    /// address.
    pub fn by_key(&self, key: &str) -> Option<NodeId> {
        let is = |id: &NodeId| {
            let host_id = self.topology.node(*id).host_id.as_ref();
            host_id.is_some_and(|host| host.as_str() == key) || self.address(*id).to_string() == key
        };
        // What one node is called may be the address of another by now.
        let place = self.hosts.iter().position(|host| host.key.0 == key);
        let place = place.or_else(|| self.hosts.iter().position(|host| host.host == key));
        place.map(|place| NodeId(place as u32)).or_else(|| self.topology.ids().find(is))
    }
}

/// Brings the nodes' hosts up to a later map of the cluster: a node that was reached by its address
/// is reached by its new one, a new node by its address, unless [`Created::addresses`] says
/// otherwise of a host id or an address. How a node with another address was reached otherwise is
/// kept.
pub fn follow(
    hosts: &mut Vec<NodeHost>,
    addresses: &BTreeMap<String, String>,
    before: &Topology,
    now: &Topology,
) {
    for (place, node) in now.nodes.iter().enumerate() {
        let address = node.address.to_string();
        let own = node.host_id.as_ref().and_then(|id| addresses.get(id.as_str()));
        let host = own.or_else(|| addresses.get(&address)).unwrap_or(&address).clone();
        match (hosts.get_mut(place), before.nodes.get(place)) {
            (Some(known), Some(before)) if before.address != node.address => {
                if known.host == before.address.to_string() || host != address {
                    known.host = host;
                }
            }
            (Some(_), _) => {}
            (None, _) => {
                // The address may be the name of a node that has another one by now.
                let taken = hosts.iter().any(|known| known.key.0 == address);
                let id = node.host_id.as_ref().filter(|_| taken).map(ToString::to_string);
                hosts.push(NodeHost { key: NodeKey(id.unwrap_or(address)), host });
            }
        }
    }
}
