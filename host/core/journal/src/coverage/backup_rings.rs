//! Decides which stored backups are of one ring.
use super::{backup::recorded_identity, cluster_history::ClusterHistory};
use quorate_contract::{BackupContext, RingRecord, RingRecordMember};
use quorate_ring::{MemberIdentity, Replication, RingIdentity, Topology};
use std::collections::BTreeMap;

/// The nodes in a record. A few are enough, because the history knows those that have left.
const RECORDED_MEMBERS: usize = 8;

/// Returns the answer of `backups.context`.
pub fn backup_context(topology: &Topology, has_approvals: bool) -> BackupContext {
    BackupContext {
        ring: ring_record(topology),
        has_approvals,
        replication: replication_maps(topology),
        ..BackupContext::default()
    }
}

/// Returns the `replication` map of each keyspace that has replicas.
pub fn replication_maps(topology: &Topology) -> BTreeMap<String, BTreeMap<String, String>> {
    let keyspaces = topology.keyspaces.iter();
    keyspaces
        .filter_map(|keyspace| {
            Some((keyspace.name.to_string(), replication_map(&keyspace.replication)?))
        })
        .collect()
}

fn replication_map(replication: &Replication) -> Option<BTreeMap<String, String>> {
    let mut map = BTreeMap::new();
    let class = match replication {
        Replication::NetworkTopology(factors) => {
            map.extend(factors.iter().map(|(name, factor)| (name.to_string(), factor.to_string())));
            "NetworkTopologyStrategy"
        }
        Replication::Simple(factor) => {
            map.insert("replication_factor".to_owned(), factor.to_string());
            "SimpleStrategy"
        }
        Replication::Everywhere => "EverywhereStrategy",
        Replication::Local | Replication::Meta(_) => return None,
    };
    map.insert("class".to_owned(), class.to_owned());
    Some(map)
}

/// Returns the record of a ring. It has the lowest host ids, so that successive records overlap.
pub fn ring_record(topology: &Topology) -> RingRecord {
    let RingIdentity { cluster, mut members } = topology.identity_of(topology.ids());
    members.sort_by(|a, b| a.host_id.cmp(&b.host_id));
    let members = members.into_iter().take(RECORDED_MEMBERS).map(|member| RingRecordMember {
        host_id: member.host_id.as_str().into(),
        address: member.address,
        token: member.first_token,
    });
    RingRecord { id: None, cluster: cluster.to_string(), members: members.collect() }
}

/// A record may have any token of a node. Replaces it with the first one of its present owner.
fn use_first_tokens(topology: &Topology, rings: &mut [RingIdentity]) {
    let mut by_token = BTreeMap::<String, Vec<&mut MemberIdentity>>::new();
    for member in rings.iter_mut().flat_map(|ring| &mut ring.members) {
        if let Some(token) = member.first_token.clone() {
            by_token.entry(token).or_default().push(member);
        }
    }
    let mut first_tokens = BTreeMap::new();
    for (token, owner) in topology.ring.owned() {
        let first = first_tokens.entry(owner).or_insert(token);
        for member in by_token.remove(&token.to_string()).unwrap_or_default() {
            member.first_token = Some(first.to_string());
        }
    }
}

/// Returns a number for each record. Records of one ring get the same number, also if only other
/// records link them. The ring of `topology`, whose history is `history`, has the number 0.
pub fn group_rings(
    topology: &Topology,
    history: Option<&ClusterHistory>,
    records: &[RingRecord],
) -> Vec<u32> {
    let mut rings = Vec::from_iter(records.iter().map(recorded_identity));
    if topology.has_counter_host_ids() {
        use_first_tokens(topology, &mut rings);
    }
    let own = Vec::from_iter(
        history.map(ClusterHistory::identity).into_iter().chain([topology.identity()]),
    );
    let is_same = |a: &RingIdentity, b: &RingIdentity| a.compare(b).shared_member().is_some();
    let mut groups: Vec<u32> = Vec::new();
    for (index, (record, ring)) in records.iter().zip(&rings).enumerate() {
        let is_own = own.iter().any(|own| is_same(own, ring));
        groups.push(if is_own { 0 } else { index as u32 + 1 });
        for (earlier, (other, other_ring)) in records.iter().zip(&rings).enumerate().take(index) {
            let (a, b) = (groups[earlier], groups[index]);
            if a != b && (record.id.is_some() && record.id == other.id || is_same(ring, other_ring))
            {
                let merged = groups.iter_mut().filter(|group| **group == a.max(b));
                merged.for_each(|group| *group = a.min(b));
            }
        }
    }
    groups
}
