//! Topologies and policies of jobs that change the ring. The tests of `quorate-runner` include this
//! module too.
use quorate_fixtures::{ClusterFixture, oracle_members, oracle_replication, with_stages};
use quorate_oracle::ClusterState;
use quorate_ring::{Keyspace, Liveness, Node, Topology};
use quorate_schedule::{Impact, Policy, StageChange};
use serde_json::Value;

/// Returns the key of a fixture's node.
pub(super) fn key(node: usize) -> String {
    format!("10.0.0.{node}")
}

pub(super) fn keys<'a>(nodes: impl IntoIterator<Item = &'a usize>) -> Vec<String> {
    nodes.into_iter().copied().map(key).collect()
}

/// Returns the cluster's topology, with those of `hosts` that are not in the ring as new hosts.
pub(super) fn topology_with(cluster: &ClusterFixture, hosts: &[usize]) -> Topology {
    let mut topology = cluster.topology();
    for host in hosts.iter().filter(|host| cluster.left.contains(host)) {
        let Node { address, data_center, rack, .. } = cluster.nodes[*host].clone();
        topology.add_new_host(address, data_center, rack);
    }
    topology
}

/// Adds stages to a policy, and resolves their keys as the engine does.
pub(super) fn resolved_policy(base: Policy, topology: &Topology, stages: Value) -> Policy {
    let find = |key: &str| {
        let address = quorate_ring::Address(key.parse().unwrap());
        topology.member_or_new_host(address).ok_or(address)
    };
    let mut policy = with_stages(base, stages);
    for stage in &mut policy.stages {
        let keys = stage.planned.select.keys.as_ref();
        stage.named_nodes = keys.map(|keys| keys.iter().map(|key| find(key).unwrap()).collect());
        stage.change = StageChange::resolve(&stage.planned, find).unwrap();
        stage.unguarded = policy.unguarded;
        if stage.planned.impact == Some(quorate_contract::Impact::Load) {
            stage.impact = Impact::Load;
        }
    }
    policy.enter_stage(policy.stages.iter().position(|it| it.change.is_some()).unwrap_or(0));
    policy
}

/// Returns the cluster as the oracle takes it, with one schema version.
pub(super) fn oracle_state(cluster: &ClusterFixture) -> ClusterState {
    let release = |node: &Node| {
        let numbers = node.version.as_ref().unwrap().split('.').map(|it| it.parse().unwrap());
        <[u32; 3]>::try_from(numbers.collect::<Vec<u32>>()).unwrap()
    };
    let keyspace =
        |it: &Keyspace| Some((it.name.to_string(), oracle_replication(&it.replication)?));
    let is_down = |node: &usize| cluster.nodes[*node].status.liveness == Liveness::Down;
    let mut members = oracle_members(cluster);
    for (member, node) in members.iter_mut().zip(&cluster.nodes) {
        member.dc = node.data_center.to_string();
        if node.status.mode == quorate_ring::NodeMode::Moving {
            member.mode = quorate_oracle::MemberMode::Moving;
        }
    }
    ClusterState {
        members,
        down: (0..cluster.nodes.len()).filter(is_down).collect(),
        releases: cluster.nodes.iter().map(release).collect(),
        schemas: vec![0; cluster.nodes.len()],
        keyspaces: cluster.keyspaces.iter().filter_map(keyspace).collect(),
    }
}
