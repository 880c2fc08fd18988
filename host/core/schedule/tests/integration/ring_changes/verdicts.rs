//! The rule against the oracle, on random rings: a change starts exactly if the oracle has no
//! objection, and every reason that the rule gives is one of the oracle's.
use super::plans::{key, keys, oracle_state, resolved_policy, topology_with};
use quorate_fixtures::{ClusterFixture, TestRng, env_number, test_seeds};
use quorate_oracle::{Change, ClusterState, Exceptions, Member, Objection, place_replicas};
use quorate_ring::{NodeId, Topology};
use quorate_schedule::{ChangeViolation, Guard, HoldReason, Policy, Verdict, may_start};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Fewer cases would not show every kind of verdict.
const MIN_CASES: u64 = 3_000;
const SPARES: usize = 2;

/// Returns the seed in `QUORATE_SEED`, or as many as `QUORATE_RINGS` asks for.
fn seeds() -> std::ops::Range<u64> {
    test_seeds(env_number("QUORATE_RINGS").unwrap_or(0).max(MIN_CASES))
}

/// Returns a healthy ring of at least two nodes, followed by the spare hosts.
fn random_ring(rng: &mut TestRng) -> ClusterFixture {
    let (members, centers, racks) = (2 + rng.below(7) as usize, 1 + rng.below(2), 1 + rng.below(4));
    let place = |node: usize| {
        let extra = u64::from(node >= members && rng.one_in(3));
        format!("dc{} r{} 1", rng.below(centers + extra), rng.below(racks + extra))
    };
    let places = Vec::from_iter((0..members + SPARES).map(place));
    let mut cluster = ClusterFixture::new(&places.join(","));
    cluster.left.extend(members..members + SPARES);
    cluster.assign_random_tokens(1 + rng.below(3) as usize, rng);
    for name in ["shop", "stock", "system_auth", "system_traces", "system_distributed"] {
        let [a, b] = [(); 2].map(|()| ["1", "2", "2", "3", "3", "3/1", "4"][rng.below(7) as usize]);
        cluster = match rng.below(6) {
            0 => cluster.keyspace(name, &format!("simple {a}")),
            1 => cluster.keyspace(name, &format!("dc0={a}")),
            2 | 3 => cluster.keyspace(name, &format!("dc0={a} dc1={b}")),
            _ => cluster,
        };
    }
    cluster.keyspace("system", "local")
}

fn spare(cluster: &ClusterFixture, node: usize) -> Member {
    Member { tokens: cluster.tokens[node].clone(), ..oracle_state(cluster).members.remove(node) }
}

/// One change on one ring, for the product and for the oracle.
struct Case {
    topology: Topology,
    policy: Policy,
    node: NodeId,
    state: ClusterState,
    change: Change,
    exceptions: Exceptions,
}

fn random_case(rng: &mut TestRng) -> Case {
    let mut cluster = random_ring(rng);
    let new = cluster.nodes.len() - SPARES;
    let (kind, node, dead, change) = match rng.below(8) {
        0 => ("join", new, None, Change::Join(spare(&cluster, new))),
        1 => ("replace", new, Some(1), Change::Replace(1, spare(&cluster, new))),
        2 => ("replace", 1, Some(1), Change::Replace(1, spare(&cluster, 1))),
        3 => ("replace", 0, None, Change::Rebuild(0)),
        4 => ("leave", 0, None, Change::Leave(0)),
        5 => ("remove", 0, Some(1), Change::Remove(1)),
        6 => ("assassinate", 0, Some(1), Change::Assassinate(Some(1))),
        _ => ("assassinate", 0, None, Change::Assassinate(None)),
    };
    let exceptions = Exceptions {
        also_dead: (2..new).filter(|_| dead.is_some() && rng.one_in(5)).collect(),
        accept_loss: rng.one_in(3).then(|| "shop".into()).into_iter().collect(),
        accept_fewer_replicas: rng.one_in(3).then(|| "shop".into()).into_iter().collect(),
        allow_rack_change: rng.one_in(4),
    };
    for n in 0..new {
        if rng.one_in(if n < 2 { 8 } else { 40 }) {
            cluster =
                cluster.status(n, ["DN", "UL", "DL", "UJ", "DJ", "UM"][rng.below(6) as usize]);
        } else if (dead == Some(n) || exceptions.also_dead.contains(&n)) && !rng.one_in(8) {
            cluster = cluster.status(n, "DN");
        }
        if rng.one_in(40) {
            let release = ["4.1.9", "5.0.5", "5.1.0", "6.0.0"][rng.below(4) as usize];
            cluster.nodes[n].version = Some(release.into());
        }
    }
    let (mut topology, mut state) = (topology_with(&cluster, &[new]), oracle_state(&cluster));
    topology.schema_versions.clear();
    for n in (0..new).filter(|n| !state.down.contains(n)) {
        state.schemas[n] = rng.one_in(40).into();
        let holders = topology.schema_versions.entry(state.schemas[n].to_string()).or_default();
        holders.push(cluster.nodes[n].address);
    }
    let stage = json!({"name": "change", "select": {"keys": [key(node)]}, "change": {
        "kind": kind,
        "dead": dead.map(key),
        "also-dead": keys(&exceptions.also_dead),
        "accept-loss": exceptions.accept_loss,
        "allow-rack-change": exceptions.allow_rack_change,
    }, "accept-fewer-replicas": exceptions.accept_fewer_replicas});
    // The quorum check, which a rebuild has to pass too, has its own tests.
    let unguarded = change == Change::Rebuild(0) || rng.one_in(4);
    let base = Policy { unguarded, ..Policy::default() };
    let policy = resolved_policy(base, &topology, json!([stage]));
    Case { topology, policy, node: NodeId(node as u32), state, change, exceptions }
}

fn to_objection(violation: ChangeViolation) -> Objection {
    use ChangeViolation as V;
    match violation {
        ChangeViolation::StillReplicated(..) => panic!("no case removes a data center"),
        V::OtherChange(node, _) => Objection::OtherChange(node.index()),
        V::NodeOut { node, .. } => Objection::NodeDown(node.index()),
        V::NotDown(_) | V::DeadIsUp(_) => Objection::DeadIsUp,
        V::SchemaVersions(_) => Objection::MixedSchemas,
        V::MixedReleases(..) => Objection::MixedReleases,
        V::UnsupportedRelease(_) => Objection::UnsupportedRelease,
        V::UnknownDataCenter(_) => Objection::UnknownDataCenter,
        V::WrongRack { .. } => Objection::WrongRack,
        V::BelowFactor { keyspace, .. } => Objection::BelowFactor(keyspace.to_string()),
        V::NewRack(..) | V::LastOfRack(..) => Objection::RackChange,
        V::NoSource(_, keyspace) => Objection::NoSource(keyspace.to_string()),
        V::CannotBootstrap(_, keyspace) => Objection::CannotBootstrap(keyspace.to_string()),
        V::After(_) | V::NothingToReplace(_) | V::AddressInUse(_) => {
            panic!("{violation:?} needs a job that has run")
        }
    }
}

fn start_violation(Case { topology, policy, node, state, .. }: &Case) -> Option<ChangeViolation> {
    let guard = Guard::new(topology, policy);
    let not_up = topology.ids().filter(|id| !topology.node(*id).status.is_up_normal());
    let not_up = not_up.map(|id| (id, Some(topology.node(id).status))).collect();
    let down = state.down.iter().map(|n| NodeId(*n as u32)).collect();
    let mut outages = guard.no_outages();
    outages.update(&guard, &not_up, &down, BTreeMap::new());
    match may_start(topology, &guard, &outages, *node) {
        Verdict::Admit => None,
        Verdict::Hold(HoldReason::RingChange(violation)) => Some(violation),
        Verdict::Hold(other) => panic!("{other:?}"),
    }
}

fn plan_objections(topology: &Topology, policy: &Policy) -> BTreeSet<Objection> {
    let targets = (0..topology.nodes.len() as u32).map(NodeId).collect();
    policy.check_first_change(topology, &targets).into_iter().map(to_objection).collect()
}

fn variant_name(value: &impl std::fmt::Debug) -> String {
    format!("{value:?}").chars().take_while(char::is_ascii_alphabetic).collect()
}

#[test]
fn verdicts_match_oracle() {
    let mut seen = BTreeSet::new();
    for seed in seeds() {
        let case = random_case(&mut TestRng(seed));
        let expected = case.state.objections(&case.change, &case.exceptions);
        let (start, plan) = (start_violation(&case), plan_objections(&case.topology, &case.policy));
        let context = format!("QUORATE_SEED={seed}: {start:?}, {plan:?}, expected {expected:?}");
        assert_eq!([start.is_none(), plan.is_empty()], [expected.is_empty(); 2], "{context}");
        assert!(start.clone().is_none_or(|it| plan.contains(&to_objection(it))), "{context}");
        assert!(plan.is_subset(&expected), "{context}");
        // A plan names one problem of the cluster's health, and all problems of replication.
        assert!(
            expected.range(Objection::UnknownDataCenter..).all(|it| plan.contains(it)),
            "{context}"
        );
        // A reason is covered only by a case in which nothing else forbids the change.
        if expected.iter().filter(|it| **it != Objection::UnsupportedRelease).count() <= 1 {
            seen.insert(start.map_or(variant_name(&case.change), |it| variant_name(&it)));
        }
    }
    let all = "Join Replace Rebuild Leave Remove Assassinate OtherChange NodeOut NotDown DeadIsUp \
               SchemaVersions MixedReleases UnsupportedRelease UnknownDataCenter WrongRack \
               BelowFactor NewRack LastOfRack NoSource CannotBootstrap";
    if seeds().count() > 1 {
        assert_eq!(seen, all.split(' ').map(String::from).collect());
    }
}

/// Otherwise the job would stop halfway, for a reason that was known at its start.
#[test]
fn plan_is_refused_if_any_step_would_be() {
    let mut refused_later = BTreeSet::new();
    for seed in seeds() {
        let cluster = random_ring(&mut TestRng(seed));
        let spares = [cluster.nodes.len() - 2, cluster.nodes.len() - 1];
        let (kind, nodes, [first, second]) = match seed % 2 {
            0 => ("join", spares, spares.map(|node| Change::Join(spare(&cluster, node)))),
            _ => ("leave", [0, 1], [0, 1].map(Change::Leave)),
        };
        let (state, none) = (oracle_state(&cluster), Exceptions::default());
        let allowed =
            [state.objections(&first, &none), state.after(&first).objections(&second, &none)]
                .map(|objections| objections.is_empty());
        let topology = topology_with(&cluster, &spares);
        let stage =
            json!({"name": "a", "select": {"keys": keys(&nodes)}, "change": {"kind": kind}});
        let policy = resolved_policy(Policy::default(), &topology, json!([stage]));
        let plan = plan_objections(&topology, &policy);
        assert_eq!(plan.is_empty(), allowed == [true; 2], "QUORATE_SEED={seed}: {kind}, {plan:?}");
        refused_later.extend((allowed == [true, false]).then_some(kind));
    }
    assert!(seeds().count() == 1 || refused_later.len() == 2);
}

/// Returns the nodes of a stage with `receivers-only` that comes before the stage `change`.
fn receivers(topology: &Topology, change: &serde_json::Value) -> Vec<usize> {
    let stages = json!([{"name": "cleanup", "receivers-only": true}, change]);
    let policy = resolved_policy(Policy::default(), topology, stages);
    let selected = policy.select_stage_nodes(&[], topology, &topology.ids().collect());
    selected.into_iter().map(NodeId::index).collect()
}

#[test]
fn node_that_is_no_receiver_gains_no_range() {
    let leave =
        json!({"name": "a", "select": {"keys": keys(&[0, 1])}, "change": {"kind": "leave"}});
    for seed in seeds() {
        let cluster = random_ring(&mut TestRng(seed));
        let selected = receivers(&cluster.topology(), &leave);
        if selected.len() == cluster.nodes.len() - SPARES {
            continue;
        }
        let before = oracle_state(&cluster);
        let after = before.after(&Change::Leave(0)).after(&Change::Leave(1));
        let own = before.keyspaces.iter().filter(|(name, _)| !name.starts_with("system"));
        for (name, replication) in own {
            let ranges = place_replicas(&after.members, replication);
            for old in place_replicas(&before.members, replication) {
                let new = ranges.iter().find(|range| range.end >= old.end).unwrap_or(&ranges[0]);
                let mut gainers = new.replicas.iter().filter(|node| !old.replicas.contains(node));
                assert!(gainers.all(|node| selected.contains(node)), "QUORATE_SEED={seed}: {name}");
            }
        }
    }
}

#[test]
fn receivers_are_one_rack_only_with_a_replica_in_each() {
    for (name, replication, dead, count) in [
        ("stock", "dc0=3", 0, 2),
        ("stock", "dc0=3", 2, 4),
        ("stock", "dc0=2", 0, 4),
        ("stock", "dc0=1", 0, 4),
        ("stock", "dc0=3/1", 0, 4),
        ("stock", "simple 3", 0, 4),
        ("system_auth", "simple 1", 0, 2),
        ("system_auth", "simple 3", 0, 4),
        ("system_traces", "simple 2", 0, 2),
    ] {
        let mut cluster = ClusterFixture::new("dc0 r0 2,dc0 r1 1,dc0 r2 1");
        cluster.assign_random_tokens(1, &mut TestRng(1));
        let cluster = cluster.keyspace("shop", "dc0=3").keyspace(name, replication);
        let remove = json!({"name": "a", "change": {"kind": "remove", "dead": key(dead)}});
        let mut topology = cluster.status(dead, "DN").topology();
        let selected = receivers(&topology, &remove);
        assert_eq!(selected, Vec::from_iter(0..count), "{name}: {replication}");
        topology.schema_versions.insert("another".into(), vec![topology.nodes[3].address]);
        assert_eq!(receivers(&topology, &remove), [0, 1, 2, 3]);
    }
}

/// After a crash, the job can no longer stop such a node itself.
#[test]
fn join_in_wrong_rack_asks_for_a_stop() {
    let (mut topology, node) = (random_case(&mut TestRng(1)).topology, NodeId(0));
    topology.nodes[0].status.mode = quorate_ring::NodeMode::Joining;
    let text = ChangeViolation::WrongRack { node, dead: NodeId(1) }.text(&topology);
    assert!(text.contains("stop its Cassandra now"), "{text}");
}

#[test]
fn refusals_for_dead_nodes_name_what_cassandra_allows() {
    let mut cluster = ClusterFixture::new("dc0 r0 1,dc0 r0 1,dc0 r0 1");
    cluster.assign_random_tokens(1, &mut TestRng(1));
    let cluster = cluster.keyspace("shop", "dc0=3").keyspace("system_traces", "simple 2");
    let topology = topology_with(&cluster.status(1, "DN").status(2, "DN"), &[]);
    for (kind, node, expected) in [
        ("remove", 0, "or add --accept-fewer-replicas shop"),
        ("replace", 1, "'replication_factor': 3}`. If Cassandra refuses that, remove"),
    ] {
        let change = json!({"kind": kind, "dead": key(1), "also-dead": [key(2)]});
        let stage = json!({"name": "a", "select": {"keys": [key(node)]}, "change": change});
        let policy = resolved_policy(Policy::default(), &topology, json!([stage]));
        let found = policy.check_first_change(&topology, &topology.ids().collect());
        assert!(matches!(&found[..], [one] if one.text(&topology).contains(expected)), "{found:?}");
    }
}
