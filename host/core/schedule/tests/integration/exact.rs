//! The guard against the oracle: small rings, every set of nodes out, every candidate. The verdicts
//! are the same, both ways: nothing is admitted that breaks the guarantee, and nothing is held that
//! doesn't.

use quorate_fixtures::{ClusterFixture, TestRng, oracle_members, oracle_replication};
use quorate_oracle::{HeldRange, Member, place_replicas, unmet_demands};
use quorate_ring::{
    ClusterDescription, ClusterName, DataCenter, DescribedRing, KeyspaceName, NodeId, NodeMode,
    OwnedToken, RangeReplicas, Replication, Token, Topology,
};
use quorate_schedule::{
    Consistency, Guarantee, Guard, MaxOut, NodePhase, OutCause, Policy, Verdict, may_start,
};
use std::collections::{BTreeMap, BTreeSet};

/// Rings tried: `QUORATE_RINGS`, or few enough for a build without optimisation.
fn ring_count() -> u64 {
    std::env::var("QUORATE_RINGS").map_or(150, |n| n.parse().unwrap())
}

const LEVELS: [(Consistency, quorate_oracle::ConsistencyLevel); 4] = [
    (Consistency::One, quorate_oracle::ConsistencyLevel::One),
    (Consistency::LocalOne, quorate_oracle::ConsistencyLevel::LocalOne),
    (Consistency::LocalQuorum, quorate_oracle::ConsistencyLevel::LocalQuorum),
    (Consistency::Quorum, quorate_oracle::ConsistencyLevel::Quorum),
];

/// A ring of at most seven nodes with keyspaces of many kinds.
fn random_ring(rng: &mut TestRng) -> ClusterFixture {
    let mut racks = Vec::new();
    let mut left = 3 + rng.below(5);
    let centers = 1 + rng.below(3).min(left - 1);
    for dc in 1..=centers {
        for rack in 1..=1 + rng.below(3) {
            let nodes = (1 + rng.below(3)).min(left);
            if nodes > 0 {
                racks.push(format!("dc{dc} r{rack} {nodes}"));
                left -= nodes;
            }
        }
    }
    let mut cluster = ClusterFixture::new(&racks.join(", "));
    let tokens = 1 + rng.below(3) as usize;
    cluster.assign_random_tokens(tokens, rng);
    let present: BTreeSet<String> =
        cluster.nodes.iter().map(|node| node.data_center.as_str().to_owned()).collect();
    for name in ["shop", "stock", "old"] {
        let replication = match rng.below(5) {
            0 => format!("simple {}", 1 + rng.below(5)),
            _ => {
                let mut factors = Vec::new();
                for dc in &present {
                    let all = rng.below(6);
                    let transient = if all > 1 && rng.one_in(5) { 1 } else { 0 };
                    if all > 0 {
                        factors.push(format!("{dc}={all}/{transient}"));
                    }
                }
                if rng.one_in(6) {
                    factors.push("removed=3".into());
                }
                factors.join(" ")
            }
        };
        cluster = cluster.keyspace(name, &replication);
    }
    if rng.one_in(2) {
        cluster = cluster.system_keyspaces();
    }
    let last = cluster.nodes.len() - 1;
    match rng.below(4) {
        0 if last > 2 => cluster = cluster.status(last, "UL"),
        1 => {
            let tokens = 1 + rng.below(2) as usize;
            let dc = format!("dc{}", 1 + rng.below(centers));
            cluster = cluster.joining(&dc, &format!("r{}", 1 + rng.below(3)), tokens);
        }
        _ => {}
    }
    cluster
}

/// What the oracle holds a start against.
struct Judge {
    members: Vec<Member>,
    keyspaces: Vec<(quorate_oracle::Replication, Vec<HeldRange>, quorate_oracle::ConsistencyLevel)>,
}

impl Judge {
    fn new(
        cluster: &ClusterFixture,
        levels: &BTreeMap<&str, quorate_oracle::ConsistencyLevel>,
    ) -> Self {
        let members = oracle_members(cluster);
        let guarded = cluster.keyspaces.iter().filter_map(|keyspace| {
            let level = *levels.get(keyspace.name.as_str())?;
            let replication = oracle_replication(&keyspace.replication)?;
            let ranges = place_replicas(&members, &replication);
            // Without data centers the local levels mean the whole ring.
            Some((replication, ranges, level))
        });
        Self { keyspaces: guarded.collect(), members }
    }

    /// Whether a node that isn't out may go out besides.
    fn admits(&self, out: &BTreeSet<usize>, node: usize) -> bool {
        let mut then = out.clone();
        then.insert(node);
        self.keyspaces.iter().all(|(replication, ranges, level)| {
            let broken = unmet_demands(&self.members, ranges, replication, *level, &then);
            broken.iter().filter(|range| range.members.contains(&node)).all(|range| {
                // No order helps, and no other member is out.
                let none_to_come = range.members == range.natural;
                let tolerates_none = none_to_come && range.natural.len() <= range.required;
                tolerates_none && range.members.intersection(out).count() == 0
            })
        })
    }
}

#[test]
fn guard_matches_oracle_exactly() {
    let (mut admitted, mut held) = (0_u64, 0_u64);
    for seed in quorate_fixtures::test_seeds(ring_count()) {
        let rng = &mut TestRng(seed);
        let cluster = random_ring(rng);
        let (default, oracle_default) = LEVELS[rng.below(4) as usize];
        let (own, oracle_own) = LEVELS[rng.below(4) as usize];
        let mut guarantee =
            Guarantee { level: default, max_out: MaxOut::Percent(100), ..Guarantee::default() };
        guarantee.keyspaces.insert(KeyspaceName::new("stock"), own);
        let levels = BTreeMap::from([
            ("shop", oracle_default),
            ("stock", oracle_own),
            ("old", oracle_default),
        ]);
        let judge = Judge::new(&cluster, &levels);
        let policy = Policy { guarantee, ..Policy::default() };
        let topology = cluster.topology();
        let guard = Guard::new(&topology, &policy);
        let nodes: Vec<usize> = (0..cluster.nodes.len()).collect();
        for subset in 0_u32..1 << nodes.len() {
            let out: BTreeSet<usize> =
                nodes.iter().copied().filter(|node| subset & (1 << node) != 0).collect();
            let mut outages = guard.no_outages();
            for node in &out {
                outages.mark_out(&guard, NodeId(*node as u32), OutCause::Job(NodePhase::Running));
            }
            for node in nodes.iter().copied().filter(|node| !out.contains(node)) {
                if cluster.nodes[node].status.mode == NodeMode::Joining {
                    continue; // Never a candidate: it isn't `UN`.
                }
                let verdict = may_start(&topology, &guard, &outages, NodeId(node as u32));
                let expected = judge.admits(&out, node);
                assert_eq!(
                    verdict == Verdict::Admit,
                    expected,
                    "seed {seed}, out {out:?}, candidate {node}: {verdict:?}\n{cluster:#?}"
                );
                *(if expected { &mut admitted } else { &mut held }) += 1;
            }
        }
    }
    assert!(admitted > held / 50 && held > admitted / 50, "{admitted} admitted, {held} held");
}

/// Builds the topology as it is read from a node that reports no replication, from ranges that the
/// oracle placed.
fn topology_from_ranges(cluster: &ClusterFixture) -> Topology {
    let members = oracle_members(cluster);
    let address = |node: &usize| cluster.nodes[*node].address;
    let described = |replication: &Replication| {
        let held = place_replicas(&members, &oracle_replication(replication).unwrap());
        let range = |range: HeldRange| RangeReplicas {
            start: range.start.to_string(),
            end: range.end.to_string(),
            endpoints: range.replicas.iter().map(address).collect(),
        };
        // Tokens of joining nodes cut no ranges there.
        let whole = |range: &HeldRange| {
            let end = cluster.tokens.iter().position(|tokens| tokens.contains(&range.end));
            cluster.nodes[end.unwrap()].status.mode != NodeMode::Joining
        };
        let ranges = held.into_iter().filter(whole).map(range).collect();
        DescribedRing { ranges, locations: BTreeMap::new() }
    };
    let told = |ks: &&quorate_ring::Keyspace| ks.replication != Replication::Local;
    let keyspaces = cluster.keyspaces.iter().filter(told);
    let ranges = keyspaces.map(|ks| (ks.name.clone(), described(&ks.replication))).collect();
    let rows = cluster.members(|node| cluster.nodes[node].status);
    let mut data_centers: BTreeMap<DataCenter, u32> = BTreeMap::new();
    for row in &rows {
        *data_centers.entry(row.data_center.clone()).or_default() += 1;
    }
    let mut ring = Vec::new();
    for (node, tokens) in cluster.nodes.iter().zip(&cluster.tokens) {
        let row = |token: &i64| OwnedToken {
            address: node.address,
            mode: node.status.mode,
            token: Token::Number(*token),
        };
        ring.extend(tokens.iter().map(row));
    }
    let description = ClusterDescription {
        name: ClusterName::new("c"),
        partitioner: "Murmur3Partitioner".into(),
        schema_versions: BTreeMap::new(),
        unreachable: Vec::new(),
        data_centers,
        versions: BTreeMap::new(),
        keyspaces: Vec::new(),
    };
    Topology::from_ranges(rows, description, ring, ranges, &BTreeMap::new())
        .unwrap_or_else(|error| panic!("{error}\n{cluster:#?}"))
}

/// If no node reports the replication, the guard admits nothing that the true replication forbids.
/// It may hold more, because more replicas may be configured than there are nodes, or because two
/// strategies fit.
#[test]
fn inferred_replication_admits_no_more_than_oracle() {
    let (mut same, mut stricter) = (0_u64, 0_u64);
    // The last needs the reading with more replicas than nodes.
    for seed in (0..3 * ring_count()).chain([1014]) {
        let rng = &mut TestRng(seed);
        let mut cluster = random_ring(rng);
        for keyspace in &mut cluster.keyspaces {
            // There are no transient replicas before 4.0.
            if let Replication::NetworkTopology(factors) = &mut keyspace.replication {
                factors.values_mut().for_each(|factor| factor.transient = 0);
            }
        }
        // Mostly the level that depends most on what isn't known.
        let kind = if rng.one_in(2) { 2 } else { rng.below(4) };
        let (level, oracle_level) = LEVELS[kind as usize];
        let guarantee = Guarantee { level, max_out: MaxOut::Percent(100), ..Guarantee::default() };
        let levels = ["shop", "stock", "old"].map(|name| (name, oracle_level)).into();
        let judge = Judge::new(&cluster, &levels);
        let policy = Policy { guarantee, ..Policy::default() };
        let topology = topology_from_ranges(&cluster);
        let guard = Guard::new(&topology, &policy);
        let nodes: Vec<usize> = (0..cluster.nodes.len()).collect();
        let id = |node: usize| topology.by_address(cluster.nodes[node].address).unwrap();
        for subset in 0_u32..1 << nodes.len() {
            let out: BTreeSet<usize> =
                nodes.iter().copied().filter(|node| subset & (1 << node) != 0).collect();
            let mut outages = guard.no_outages();
            for node in &out {
                outages.mark_out(&guard, id(*node), OutCause::Job(NodePhase::Running));
            }
            for node in nodes.iter().copied().filter(|node| !out.contains(node)) {
                if cluster.nodes[node].status.mode == NodeMode::Joining {
                    continue; // Never a candidate: it isn't `UN`.
                }
                let admitted = may_start(&topology, &guard, &outages, id(node)) == Verdict::Admit;
                let expected = judge.admits(&out, node);
                assert!(
                    expected || !admitted,
                    "seed {seed}, out {out:?}, candidate {node} is admitted\n{:#?}\n{cluster:#?}",
                    topology.inferred
                );
                *(if admitted == expected { &mut same } else { &mut stricter }) += 1;
            }
        }
    }
    assert!(same > stricter, "{same} the same, {stricter} held besides");
}
