//! The cluster as a table, as JSON and as a picture; ranges; findings.

use crate::snapshot::assert_snapshot;
use quorate_fixtures::ClusterFixture;
use quorate_ring::{
    KeyspaceName, MismatchedRange, NodeId, NodeReplacement, Partitioner, ReplicaMismatch, Token,
    TokenRing, Topology,
};
use quorate_schedule::{Consistency, Guard, Policy};
use quorate_views::{TopologyView, findings, ranges_json, ranges_text};
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn render<T>(topology: &Topology, policy: &Policy, show: impl FnOnce(TopologyView<'_>) -> T) -> T {
    let guard = Guard::new(topology, policy);
    show(TopologyView { topology, guard: &guard, policy, view_findings: &[] })
}

fn findings_of(topology: &Topology, policy: &Policy) -> Vec<String> {
    findings(topology, &Guard::new(topology, policy), policy)
}

/// Asserts that exactly one finding contains all these words.
fn assert_one_finding(topology: &Topology, policy: &Policy, words: &[&str]) {
    let found = findings_of(topology, policy);
    let fits = |text: &&String| words.iter().all(|word| text.contains(word));
    assert_eq!(found.iter().filter(fits).count(), 1, "{words:?} in {found:#?}");
}

/// Eighteen nodes: one down, one that joins, and keyspaces of all kinds.
fn shop() -> Topology {
    let racks: Vec<String> = ["dc1", "dc2"]
        .iter()
        .flat_map(|dc| (1..4).map(move |rack| format!("{dc} rack{rack} 3")))
        .collect();
    ClusterFixture::new(&racks.join(", "))
        .vnodes(4)
        .status(4, "DN")
        .joining("dc2", "rack3", 4)
        .keyspace("shop", "dc1=3 dc2=3")
        .keyspace("shop_events", "dc1=3 dc2=3")
        .keyspace("cache", "dc2=1")
        .keyspace("old", "dc1=3 dc9=3")
        .keyspace("simple", "simple 3")
        .keyspace("everywhere", "everywhere")
        .system_keyspaces()
        .topology()
}

#[test]
fn table_shows_nodes_keyspaces_and_findings() {
    assert_snapshot("topology.txt", &render(&shop(), &Policy::default(), |view| view.text()));
}

#[test]
fn json_matches_snapshot_and_findings() {
    let topology = shop();
    let json = render(&topology, &Policy::default(), |view| view.json());
    assert_snapshot("topology.json", &format!("{json:#}\n"));
    assert_eq!(json["format"], 1);
    let found = findings_of(&topology, &Policy::default());
    assert_eq!(json["findings"].as_array().unwrap().len(), found.len());
    let nodes = json["nodes"].as_array().unwrap();
    for dc in ["dc1", "dc2"] {
        let of = nodes.iter().filter(|node| node["data_center"] == dc);
        let sum: f64 = of.map(|node| node["share"].as_f64().unwrap()).sum();
        assert!((sum - 1.0).abs() < 0.01, "the shares of {dc} are {sum}");
    }
}

#[test]
fn slack_counts_out_nodes() {
    let cluster = ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").keyspace("shop", "dc1=3");
    let slack = |cluster: &ClusterFixture, level: Consistency| -> Vec<Option<u64>> {
        let mut policy = Policy::default();
        policy.guarantee.level = level;
        let json = render(&cluster.topology(), &policy, |view| view.json());
        json["nodes"].as_array().unwrap().iter().map(|node| node["slack"].as_u64()).collect()
    };
    assert_eq!(slack(&cluster, Consistency::LocalQuorum), [Some(1); 3]);
    assert_eq!(slack(&cluster, Consistency::One), [Some(2); 3]);
    assert_eq!(slack(&cluster.clone().status(0, "DN"), Consistency::LocalQuorum), [Some(0); 3]);
    let bare = ClusterFixture::new("dc1 r1 2").system_keyspaces();
    assert_eq!(slack(&bare, Consistency::LocalQuorum), [None; 2]);
}

#[test]
fn share_is_distance_to_previous_token() {
    let tokens = [(i64::MIN, 0), (0, 1), (i64::MAX / 2 + 1, 2)];
    let mut topology = ClusterFixture::new("dc1 r1 3").topology();
    let owned = tokens.map(|(token, node)| (Token::Number(token), NodeId(node)));
    topology.ring = TokenRing::new(owned.into(), Vec::new()).unwrap();
    let shares = |topology: &Topology| -> Vec<Value> {
        let json = render(topology, &Policy::default(), |view| view.json());
        json["nodes"].as_array().unwrap().iter().map(|node| node["share"].clone()).collect()
    };
    assert_eq!(shares(&topology), [0.25, 0.5, 0.25]);

    topology.partitioner = Partitioner::Random;
    let owned = [(0, 0), (1_u128 << 126, 1), (1_u128 << 125, 2)];
    let owned = owned.map(|(token, node)| (Token::Large(token), NodeId(node)));
    topology.ring = TokenRing::new(owned.into(), Vec::new()).unwrap();
    assert_eq!(shares(&topology), [0.5, 0.25, 0.25]);

    topology.partitioner = Partitioner::ByteOrdered;
    let owned = [("10", 0), ("80", 1), ("f0", 2)];
    let token = |text| Partitioner::ByteOrdered.parse_token(text).unwrap();
    let owned = owned.map(|(text, node)| (token(text), NodeId(node)));
    topology.ring = TokenRing::new(owned.into(), Vec::new()).unwrap();
    assert_eq!(shares(&topology), [Value::Null, Value::Null, Value::Null]);
    assert!(render(&topology, &Policy::default(), |view| view.svg()).contains("class=\"s0\""));
}

#[test]
fn replaced_node_still_owns_its_tokens() {
    let cluster = ClusterFixture::new("dc1 r1 2").status(0, "DN").joining("dc1", "r1", 1);
    let mut topology = cluster.keyspace("shop", "dc1=2").topology();
    let owned = [(0, 2), (i64::MIN, 1)];
    let owned = owned.map(|(token, node)| (Token::Number(token), NodeId(node)));
    let replaced = NodeReplacement { dead: NodeId(0), by: NodeId(2) };
    topology.ring = TokenRing::new(owned.into(), vec![replaced]).unwrap();
    let json = render(&topology, &Policy::default(), |view| view.json());
    let told: Vec<(&Value, &Value)> = json["nodes"]
        .as_array()
        .unwrap()
        .iter()
        .map(|node| (&node["tokens"], &node["share"]))
        .collect();
    let half = json!(0.5);
    assert_eq!(told, [(&json!(1), &half), (&json!(1), &half), (&json!(1), &json!(0.0))]);
}

#[test]
fn ranges_are_listed_in_ring_order() {
    let topology = ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1, dc2 r1 2")
        .keyspace("shop", "dc1=2")
        .keyspace("thin", "dc1=3/1")
        .keyspace("everywhere", "everywhere")
        .keyspace("elsewhere", "dc9=3")
        .topology();
    let all: Vec<String> = topology
        .keyspaces
        .iter()
        .map(|keyspace| format!("{}\n{}", keyspace.name, ranges_text(&topology, keyspace)))
        .collect();
    assert_snapshot("topology-ranges.txt", &all.join("\n"));
    for keyspace in &topology.keyspaces {
        let json: Value = serde_json::from_str(&ranges_json(&topology, keyspace)).unwrap();
        assert_eq!(json["keyspace"], keyspace.name.as_str());
        let lines = ranges_text(&topology, keyspace).lines().count();
        assert_eq!(json["ranges"].as_array().unwrap().len(), lines);
    }
    let json: Value =
        serde_json::from_str(&ranges_json(&topology, &topology.keyspaces[1])).unwrap();
    let first = &json["ranges"][0];
    assert_eq!(first["replicas"].as_array().unwrap().len(), 3);
    assert_eq!(first["transient"], json!([first["replicas"][2]]));
    assert_eq!(first["pending"], json!([]));
}

#[test]
fn ranges_show_pending_replicas_and_doubts() {
    let mut topology = ClusterFixture::new("dc1 r1 2, dc1 r2 2")
        .joining("dc1", "r3", 2)
        .keyspace("shop", "dc1=2")
        .keyspace("same", "dc1=2")
        .keyspace("other", "dc1=3")
        .topology();
    topology.mismatches = vec![ReplicaMismatch {
        keyspace: KeyspaceName::new("shop"),
        replication: topology.keyspaces[0].replication.clone(),
        ranges: vec![MismatchedRange {
            range: (0, 1),
            described: vec![NodeId(0)],
            computed: vec![NodeId(1)],
        }],
    }];
    let json = |number: usize| -> Value {
        serde_json::from_str(&ranges_json(&topology, &topology.keyspaces[number])).unwrap()
    };
    let to_come = json!(["10.0.0.4"]);
    assert!(json(0)["ranges"].as_array().unwrap().iter().any(|range| range["pending"] == to_come));
    assert!(ranges_text(&topology, &topology.keyspaces[0]).contains("  pending: 10.0.0.4\n"));
    for (number, doubts) in [(0, 1), (1, 1), (2, 0)] {
        assert_eq!(json(number)["doubts"].as_array().unwrap().len(), doubts);
        let text = ranges_text(&topology, &topology.keyspaces[number]);
        assert_eq!(text.lines().filter(|line| line.starts_with("mismatch: ")).count(), doubts);
    }
    assert_one_finding(&topology, &Policy::default(), &["describering"]);
    let range = topology.mismatches[0].ranges[0].clone();
    topology.mismatches[0].ranges.push(range);
    assert_one_finding(&topology, &Policy::default(), &["describering", "(and one more range)"]);
}

#[test]
fn keyspaces_without_tolerance_are_reported_once() {
    let mut cluster = ClusterFixture::new("dc1 r1 2, dc1 r2 2").keyspace("shop", "dc1=2");
    let policy = Policy::default();
    assert_one_finding(
        &cluster.topology(),
        &policy,
        &["shop (RF 2 in dc1)", "4 nodes", "LOCAL_QUORUM"],
    );
    for number in 0..5 {
        cluster = cluster.keyspace(&format!("cache{number}"), "dc1=1");
    }
    assert_one_finding(
        &cluster.topology(),
        &policy,
        &["tolerates no unavailable replica", "5 other keyspaces"],
    );
    // All but one are accepted: that one is named, and no other counted.
    let mut accepting = Policy::default();
    for number in 0..5 {
        accepting.guarantee.accepted_outages.insert(KeyspaceName::new(format!("cache{number}")));
    }
    let found = findings_of(&cluster.topology(), &accepting);
    assert!(found[0].starts_with("shop (RF 2") && !found[0].contains("other"), "{found:#?}");
    accepting.guarantee.accepted_outages.insert(KeyspaceName::new("shop"));
    assert_eq!(self::findings_of(&cluster.topology(), &accepting), [""; 0]);
    let lone = ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=3").topology();
    assert_one_finding(&lone, &policy, &["shop (RF 3 in dc1)", "its only node"]);
}

#[test]
fn accepted_keyspace_is_omitted_from_its_group() {
    let cluster =
        ClusterFixture::new("dc1 r1 2").keyspace("aged", "dc1=1").keyspace("shop", "dc1=1");
    let mut policy = Policy::default();
    policy.guarantee.accepted_outages.insert(KeyspaceName::new("aged"));
    let found = findings_of(&cluster.topology(), &policy);
    assert!(found[0].starts_with("shop (RF 1") && !found[0].contains("other"), "{found:#?}");
}

#[test]
fn reports_replication_status_and_schema_findings() {
    let policy = Policy::default();
    let topology = shop();
    assert_one_finding(&topology, &policy, &["old is replicated to dc9, which has no node"]);
    assert_one_finding(&topology, &policy, &["simple is replicated by SimpleStrategy"]);
    let found = findings_of(&topology, &policy);
    assert!(found.iter().any(|text| text.starts_with("system_auth") && text.len() < 78));
    let fix = "Raise its replication factor once all nodes are up";
    assert!(render(&topology, &policy, |view| view.text()).contains(fix));
    assert_one_finding(&topology, &policy, &["10.0.0.4 of dc1 is DN"]);
    let mut versions = topology.clone();
    let address = versions.nodes[0].address;
    versions.schema_versions.insert("v2".into(), vec![address]);
    assert_one_finding(&versions, &policy, &["5.0.4", "2 schema versions"]);

    let well = ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").keyspace("shop", "dc1=3");
    assert_eq!(findings_of(&well.topology(), &policy), [""; 0]);
    let quoted = ClusterFixture::new("dc1 r1 3, it's r1 2").system_keyspaces().topology();
    let fix = "run `quorate replication set --factor system_auth=3 --dc dc1`, then \
               `quorate replication set --factor system_auth=2 --dc 'it'\\''s'`";
    assert!(render(&quoted, &policy, |view| view.text()).contains(fix));
    for (nodes, replication, fix) in [
        ("dc1 r1 3", "simple 2", "--factor system_auth=3"),
        ("dc1 r1 3", "simple 3", "--keep system_auth=QUORUM"),
        ("dc1 r1 3, dc2 r1 3", "simple 2", "`quorate advise`"),
    ] {
        let topology = ClusterFixture::new(nodes).keyspace("system_auth", replication).topology();
        let text = render(&topology, &policy, |view| view.text());
        assert!(text.contains(fix) && !text.contains("ALTER"), "{text}");
    }
}

#[test]
fn moving_node_is_reported_as_blocking_dc() {
    let cluster = ClusterFixture::new("dc1 r1 3, dc2 r1 3").shop_keyspace().status(1, "UM");
    let mut policy = Policy::default();
    assert_one_finding(&cluster.topology(), &policy, &["nodes of dc1 are blocked: 10.0.0.1 "]);
    policy.guarantee.allow_topology_change = true;
    let found = findings_of(&cluster.topology(), &policy);
    assert!(!found.iter().any(|text| text.contains("are blocked")), "{found:#?}");
}

#[test]
fn shown_level_matches_guard() {
    let topology = shop();
    let mut policy = Policy::default();
    policy.guarantee.keyspaces.insert(KeyspaceName::new("system_traces"), Consistency::One);
    policy.guarantee.only_keyspaces.insert(KeyspaceName::new("shop"));
    let json = render(&topology, &policy, |view| view.json());
    let kept: Vec<(&str, Option<&str>)> = json["keyspaces"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|keyspace| keyspace["guarded"] == true)
        .map(|keyspace| (keyspace["name"].as_str().unwrap(), keyspace["level"].as_str()))
        .collect();
    assert_eq!(kept, [("shop", Some("LOCAL_QUORUM")), ("system_traces", Some("ONE"))]);
    for keyspace in json["keyspaces"].as_array().unwrap() {
        assert_eq!(keyspace["guarded"] == true, keyspace["why_not"].is_null(), "{keyspace}");
    }
}

/// How many paths of this class there are.
fn paths(svg: &str, class: &str) -> usize {
    svg.matches(&format!("<path class=\"{class}\"")).count()
}

#[test]
fn svg_shows_every_node_with_state() {
    let mut topology = shop();
    let kept = ["shop", "old", "system_auth"];
    topology.keyspaces.retain(|keyspace| kept.contains(&keyspace.name.as_str()));
    let svg = render(&topology, &Policy::default(), |view| view.svg());
    assert_snapshot("topology.svg", &svg);
    for id in topology.ids() {
        let node = topology.node(id);
        let words =
            format!("<title>{}, {} {}, {}", node.address, node.data_center, node.rack, node.status);
        assert!(svg.contains(&words), "{words}");
    }
    assert_eq!(svg.matches("<rect class=\"out").count(), 2, "one in the legend, one node");
    assert_eq!(paths(&svg, "outs"), 1, "one data center has a node that is out");
    let tokens = |class: &str| paths(&svg, class);
    assert_eq!((0..7).map(|n| tokens(&format!("s{n}"))).sum::<usize>(), 18 * 4);
}

#[test]
fn svg_escapes_names() {
    let mut topology = ClusterFixture::new("<dc&> \"r1\" 2").topology();
    topology.cluster = quorate_ring::ClusterName::new("a<script>\u{1}&");
    let svg = render(&topology, &Policy::default(), |view| view.svg());
    assert!(svg.contains("a&lt;script&gt; &amp;") && !svg.contains("<script"));
    assert!(svg.contains("&lt;dc&amp;&gt;") && svg.contains("&quot;r1&quot;"));
}

/// A thousand nodes with 256 tokens each, one down: the number of elements stays small enough for a
/// browser, and no token is lost.
#[test]
fn svg_of_large_cluster_stays_small() {
    let racks: Vec<String> = (1..4)
        .flat_map(|dc| (1..4).map(move |rack| format!("dc{dc} rack{rack} {}", 111 + rack / 3)))
        .collect();
    let cluster =
        ClusterFixture::new(&racks.join(", ")).vnodes(256).keyspace("shop", "dc1=3 dc2=3 dc3=3");
    let topology = cluster.clone().status(0, "DN").topology();
    let svg = render(&topology, &Policy::default(), |view| view.svg());
    assert!(svg.len() < 1_000_000, "{} bytes", svg.len());
    assert!(svg.matches("<path").count() < 50);
    assert_eq!(svg.matches("<g><title>").count(), topology.nodes.len());
    // What is out is marked wherever it has a token, however narrow.
    let marks: BTreeSet<&str> = svg.lines().filter(|line| line.contains("\"outs\"")).collect();
    let curves: usize = marks.iter().map(|line| line.matches('M').count()).sum();
    assert!((150..=256).contains(&curves), "{curves} marks for 256 tokens");
}
