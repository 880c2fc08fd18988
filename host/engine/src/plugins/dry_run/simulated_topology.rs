//! The topology of the simulated nodes: one token each.
use super::mock_cluster::{MockCluster, parse_state};
use crate::EngineError;
use quorate_contract::NodeFacts;
use quorate_ring::{
    Address, ClusterName, DataCenter, Keyspace, KeyspaceName, Node, NodeId, Partitioner, Rack,
    Replication, ReplicationFactor, RingShape, Token, TokenRing, Topology,
};
use std::collections::{BTreeMap, BTreeSet};

/// Spreads the nodes evenly over the ring.
pub(super) fn build_topology(cluster: &MockCluster) -> Result<Topology, EngineError> {
    let node = |facts: &NodeFacts| {
        let (state, address) = (&facts.state.0, &facts.address);
        Ok(Node {
            host_id: None,
            address: address
                .parse()
                .map(Address)
                .map_err(|_| EngineError::usage(format!("{address} is not an IP address")))?,
            data_center: DataCenter::new(&facts.data_center),
            rack: Rack::new(&facts.rack),
            status: parse_state(state)?,
            version: facts.version.clone(),
        })
    };
    let nodes: Vec<Node> = cluster.facts().iter().map(node).collect::<Result<_, EngineError>>()?;
    let step = u64::MAX / (nodes.len() as u64 + 1);
    let token = |id: u32| Token::Number(i64::MIN.wrapping_add_unsigned(step * (u64::from(id) + 1)));
    let owned = (0..nodes.len() as u32).map(|id| (token(id), NodeId(id))).collect();
    let factor = |(dc, total): (&String, &u32)| {
        (DataCenter::new(dc), ReplicationFactor { total: *total, transient: 0 })
    };
    let keyspace = |(name, factors): (&String, &BTreeMap<String, u32>)| Keyspace {
        name: KeyspaceName::new(name),
        replication: Replication::NetworkTopology(factors.iter().map(factor).collect()),
    };
    Ok(Topology {
        cluster: ClusterName::new("test"),
        partitioner: Partitioner::Murmur3,
        gone: BTreeSet::new(),
        new_hosts: BTreeSet::new(),
        keyspaces: cluster.keyspaces.iter().map(keyspace).collect(),
        inferred: Vec::new(),
        schema_versions: BTreeMap::new(),
        ring: TokenRing::new(owned, Vec::new())
            .map_err(|_| EngineError::usage("too many nodes"))?,
        mismatches: Vec::new(),
        metadata_service: Vec::new(),
        gossip_only: BTreeSet::new(),
        shape: RingShape::from_members(&[]),
        nodes,
    })
}
