//! Tests of how a topology is built and checked.
use super::*;
use crate::{ClusterName, HostId, Rack, RangeReplicas, ReplicationFactor};
use alloc::{format, string::ToString};

/// Nodes 10.0.DC.1 … of data centers `dc1`, `dc2`, …
fn rows(counts: &[u8]) -> Vec<RingMember> {
    let mut rows = Vec::new();
    for (dc, count) in (1..).zip(counts) {
        for n in 1..=*count {
            rows.push(RingMember {
                status: NodeStatus::UP_NORMAL,
                address: at(dc, n),
                token_count: Some(1),
                token: None,
                host_id: Some(HostId::new(format!("{dc}-{n}"))),
                rack: Rack::new("r"),
                data_center: DataCenter::new(format!("dc{dc}")),
            });
        }
    }
    rows.reverse();
    rows
}

fn at(dc: u8, n: u8) -> Address {
    Address([10, 0, dc, n].into())
}

fn keyspace(name: &str, factors: &[(&str, u32)]) -> Keyspace {
    let factor = |(name, all): &(&str, u32)| {
        (DataCenter::new(*name), ReplicationFactor { total: *all, transient: 0 })
    };
    Keyspace {
        name: KeyspaceName::new(name),
        replication: Replication::NetworkTopology(factors.iter().map(factor).collect()),
    }
}

fn simple(name: &str, total: u32) -> Keyspace {
    let factor = ReplicationFactor { total, transient: 0 };
    Keyspace { name: KeyspaceName::new(name), replication: Replication::Simple(factor) }
}

fn cluster(rows: &[RingMember], keyspaces: &[Keyspace]) -> ClusterDescription {
    let addresses: Vec<Address> = rows.iter().map(|row| row.address).collect();
    let mut data_centers = BTreeMap::new();
    for row in rows {
        *data_centers.entry(row.data_center.clone()).or_insert(0) += 1;
    }
    ClusterDescription {
        name: ClusterName::new("c"),
        partitioner: "Murmur3Partitioner".into(),
        schema_versions: BTreeMap::from([("v".into(), addresses.clone())]),
        unreachable: Vec::new(),
        data_centers,
        versions: BTreeMap::from([("5.0.4".into(), addresses)]),
        keyspaces: keyspaces.to_vec(),
    }
}

/// One token for each row: 11 for 10.0.1.1, 12 for 10.0.1.2, …
fn ring(rows: &[RingMember]) -> Vec<OwnedToken> {
    let token = |row: &RingMember| match row.address.0 {
        core::net::IpAddr::V4(ip) => {
            Token::Number(i64::from(ip.octets()[2]) * 10 + i64::from(ip.octets()[3]))
        }
        core::net::IpAddr::V6(_) => Token::Number(0),
    };
    let row = |row: &RingMember| OwnedToken {
        address: row.address,
        mode: row.status.mode,
        token: token(row),
    };
    rows.iter().map(row).collect()
}

fn names(keyspaces: &[Keyspace]) -> Vec<&str> {
    keyspaces.iter().map(|k| k.name.as_str()).collect()
}

#[test]
fn one_keyspace_represents_each_replication() {
    let rows = rows(&[3]);
    let cluster = cluster(
        &rows,
        &[
            keyspace("system_auth", &[("dc1", 3)]),
            keyspace("b", &[("dc1", 3)]),
            keyspace("a", &[("dc1", 3)]),
            keyspace("z", &[("dc1", 2)]),
            simple("s", 3),
            simple("system_traces", 2),
            Keyspace { name: KeyspaceName::new("system"), replication: Replication::Local },
        ],
    );
    assert_eq!(names(&Topology::distinct_replications(&cluster, &rows)), ["a", "s", "z"]);
    assert_eq!(names(&Topology::phantom_keyspaces(&cluster, &rows)), [""; 0]);
}

#[test]
fn keyspace_without_live_data_center_is_phantom() {
    let rows = rows(&[2]);
    let keyspaces = [
        keyspace("beside", &[("dc1", 2), ("gone", 3)]),
        keyspace("gone", &[("gone", 3)]),
        keyspace("zero", &[("dc1", 0), ("gone", 3)]),
        keyspace("nowhere", &[]),
    ];
    let cluster = cluster(&rows, &keyspaces);
    assert_eq!(names(&Topology::distinct_replications(&cluster, &rows)), ["beside"]);
    assert_eq!(names(&Topology::phantom_keyspaces(&cluster, &rows)), ["gone", "zero", "nowhere"]);
    let ring = ring(&rows);
    let topology = Topology::from_parts(rows, cluster, ring, &[]).unwrap();
    assert_eq!(topology.keyspaces.len(), 4);
}

#[test]
fn nodes_are_ordered_and_know_their_version() {
    let rows = rows(&[2, 1]);
    let app = keyspace("app", &[("dc1", 2), ("dc2", 1)]);
    let mut cluster = cluster(&rows, core::slice::from_ref(&app));
    cluster.versions =
        BTreeMap::from([("4.1.9".into(), [at(1, 2)].into()), ("5.0.4".into(), [at(2, 1)].into())]);
    let ring = ring(&rows);
    let topology = Topology::from_parts(rows, cluster, ring, &[]).unwrap();
    let seen: Vec<_> = topology.nodes.iter().map(|n| (n.address, n.version.as_deref())).collect();
    assert_eq!(seen, [(at(1, 1), None), (at(1, 2), Some("4.1.9")), (at(2, 1), Some("5.0.4"))]);
}

type Ranges = Vec<(Keyspace, DescribedRing)>;
type Answers = (Vec<RingMember>, ClusterDescription, Vec<OwnedToken>, Ranges);

/// Returns consistent answers for three nodes with the tokens 11, 12, 13.
fn answers() -> Answers {
    let rows = rows(&[3]);
    let app = keyspace("app", &[("dc1", 2)]);
    let cluster = cluster(&rows, &[app.clone(), simple("s", 1)]);
    let held = |end: &str, endpoints: &[Address]| RangeReplicas {
        start: "0".into(),
        end: end.into(),
        endpoints: endpoints.into(),
    };
    let described =
        |ranges: Vec<RangeReplicas>| DescribedRing { ranges, locations: BTreeMap::new() };
    let (a, b, c) = (at(1, 1), at(1, 2), at(1, 3));
    let ranges = [
        (app, described([held("11", &[a, b]), held("12", &[b, c]), held("13", &[c, a])].into())),
        (simple("s", 1), described([held("11", &[a]), held("12", &[b]), held("13", &[c])].into())),
    ];
    let ring = ring(&rows);
    (rows, cluster, ring, ranges.into())
}

#[test]
fn rejects_contradictory_answers() {
    let (rows, cluster, ring, ranges) = answers();
    let whole = Topology::from_parts(rows, cluster, ring, &ranges);
    assert_eq!(whole.map(|topology| topology.mismatches), Ok(Vec::new()));
    let refused = |corrupt: &dyn Fn(&mut Answers)| {
        let mut answers = answers();
        corrupt(&mut answers);
        let (rows, cluster, ring, ranges) = answers;
        Topology::from_parts(rows, cluster, ring, &ranges).unwrap_err().to_string()
    };
    let has = |text: String, part: &str| assert!(text.contains(part), "{text}");
    has(refused(&|a| a.0[0].address = a.0[1].address), "address 10.0.1.2 twice");
    has(refused(&|a| a.0[0].host_id = a.0[1].host_id.clone()), "host id 1-2 twice");
    has(refused(&|a| drop(a.0.remove(0))), "lists 2 nodes in data center dc1");
    has(refused(&|a| a.1.unreachable.push(at(1, 1))), "twice in its unreachable nodes");
    has(
        refused(&|a| drop(a.1.versions.insert("4.1.9".into(), [at(1, 1)].into()))),
        "twice in its database versions",
    );
    has(
        refused(&|a| a.1.data_centers.extend([(DataCenter::new("dc1"), 4)])),
        "lists 3 nodes in data center dc1, but describecluster counts 4",
    );
    has(refused(&|a| a.1.data_centers.extend([(DataCenter::new("x"), 1)])), "center x");
    has(
        refused(&|a| a.1.partitioner = "OrderPreservingPartitioner".into()),
        "unsupported partitioner",
    );
    has(refused(&|a| drop(a.1.keyspaces.remove(0))), "keyspace app do not match");
    has(
        refused(&|a| a.1.keyspaces[0] = keyspace("app", &[("dc1", 3)])),
        "keyspace app do not match",
    );
    has(refused(&|a| a.2[0].address = at(8, 8)), "ring lists 10.0.8.8");
    has(refused(&|a| drop(a.2.remove(0))), "counts 1 token of 10.0.1.3");
    has(refused(&|a| a.2[0].token = a.2[1].token.clone()), "the token 12 twice");
    has(refused(&|a| a.3[0].1.ranges[0].endpoints.push(at(8, 8))), "lists 10.0.8.8");
    has(refused(&|a| a.3[0].1.ranges[0].end = "14".into()), "ends at 14, which is not a token");
}

#[test]
fn range_mismatch_is_recorded_and_described() {
    let (rows, cluster, ring, mut ranges) = answers();
    ranges[0].1.ranges[1].endpoints = [at(1, 1), at(1, 2)].into();
    let topology = Topology::from_parts(rows, cluster, ring, &ranges).unwrap();
    let doubts: Vec<_> = topology.mismatches.iter().map(|d| d.describe(&topology)).collect();
    assert_eq!(
        doubts,
        ["app: nodetool describering puts the range (11, 12] on 10.0.1.1, 10.0.1.2, but \
             the tokens put it on 10.0.1.2, 10.0.1.3; the quorum check protects both"]
    );
}

#[test]
fn order_of_answers_does_not_matter() {
    let (rows, cluster, ring, mut ranges) = answers();
    let one = Topology::from_parts(rows.clone(), cluster.clone(), ring.clone(), &ranges);
    ranges.reverse();
    let turn = |mut list: Vec<RingMember>| {
        list.reverse();
        list
    };
    let ring = ring.into_iter().rev().collect();
    assert_eq!(Topology::from_parts(turn(rows), cluster, ring, &ranges), one);
}

#[test]
fn gossip_only_addresses_are_not_nodes() {
    let (rows, mut cluster, ring, ranges) = answers();
    cluster.unreachable.push(at(9, 9));
    cluster.versions.insert("4.1.9".into(), [at(9, 9), at(9, 8)].into());
    let topology = Topology::from_parts(rows, cluster, ring, &ranges).unwrap();
    assert_eq!(topology.gossip_only, BTreeSet::from([at(9, 8), at(9, 9)]));
    assert_eq!(topology.nodes.len(), 3);
}

#[test]
fn rejects_ambiguous_replacements() {
    let (mut rows, mut cluster, ring, mut ranges) = answers();
    // 10.0.1.2 and 10.0.1.3 join with the tokens of dead nodes of which each range shows both.
    for row in &mut rows[..2] {
        row.status = NodeStatus::from_letters("UJ").unwrap();
    }
    ranges.truncate(1);
    cluster.keyspaces.truncate(1);
    let place = (DataCenter::new("dc1"), Rack::new("r"));
    for dead in [at(1, 8), at(1, 9)] {
        ranges[0].1.locations.insert(dead, place.clone());
    }
    for range in &mut ranges[0].1.ranges {
        range.endpoints = [at(1, 8), at(1, 9)].into();
    }
    let error = Topology::from_parts(rows, cluster, ring, &ranges).unwrap_err();
    assert_eq!(error, TopologyError::AmbiguousReplacement(at(1, 8)));
}

#[test]
fn nodes_keep_ids_in_later_topology() {
    let (rows, cluster, ring, _) = answers();
    let first = Topology::from_parts(rows, cluster, ring, &[]).unwrap();
    // 10.0.1.1 has left, 10.0.0.9 has come, 10.0.1.2 has another address.
    let mut rows = self::rows(&[3]);
    rows[2].address = at(0, 9);
    rows[2].host_id = Some(HostId::new("new"));
    rows[1].address = at(1, 200);
    let cluster = self::cluster(&rows, &[]);
    let shown = self::ring(&rows);
    let later = Topology::from_parts(rows, cluster, shown, &[]).unwrap().renumbered(&first);
    let addresses: Vec<_> = later.nodes.iter().map(|node| node.address).collect();
    assert_eq!(addresses, [at(1, 1), at(1, 200), at(1, 3), at(0, 9)]);
    assert_eq!(later.gone, BTreeSet::from([NodeId(0)]));
    assert_eq!(later.by_address(at(1, 1)), None);
    let owners: Vec<_> = later.ring.owned().iter().map(|(_, id)| id.0).collect();
    assert_eq!(owners, [3, 2, 1]);
    assert_eq!(later.sorted_ids(), [NodeId(3), NodeId(2), NodeId(1)]);
}

/// A node that is out keeps its id, and does not count as gone once its host id is shown again.
#[test]
fn abandoned_replacement_keeps_node_identity() {
    let map = |nameless: bool| {
        let (mut rows, cluster, ring, _) = answers();
        rows[1].host_id.take_if(|_| nameless);
        Topology::from_parts(rows, cluster, ring, &[]).unwrap()
    };
    let first = map(false);
    let replaced = map(true).renumbered(&first);
    assert_eq!(replaced.nodes, first.nodes, "who it is stays known");
    // The job may also have begun while it was being replaced.
    for before in [replaced, map(true)] {
        let later = map(false).renumbered(&before);
        assert_eq!((&later.nodes, &later.gone), (&first.nodes, &BTreeSet::new()));
    }
}

#[test]
fn reused_address_does_not_take_moved_nodes_id() {
    let (rows, cluster, ring, _) = answers();
    let first = Topology::from_parts(rows, cluster, ring, &[]).unwrap();
    // 10.0.1.1 has another address, and its old one is shown without a host id.
    let mut rows = self::rows(&[4]);
    let moved = rows.iter_mut().find(|row| row.address == at(1, 1)).unwrap();
    moved.address = at(1, 200);
    let old = rows.iter_mut().find(|row| row.address == at(1, 4)).unwrap();
    (old.address, old.host_id) = (at(1, 1), None);
    let (cluster, ring) = (self::cluster(&rows, &[]), self::ring(&rows));
    let later = Topology::from_parts(rows, cluster, ring, &[]).unwrap().renumbered(&first);
    let addresses: Vec<_> = later.nodes.iter().map(|node| node.address).collect();
    assert_eq!(addresses, [at(1, 200), at(1, 2), at(1, 3), at(1, 1)]);
    assert_eq!(later.readdressed_since(&first).collect::<Vec<_>>(), [NodeId(0)]);
}
