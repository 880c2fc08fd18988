//! Seed lists against a scripted host.
use super::*;
use crate::testing::{ring, yaml_calls};
use quorate_sdk::testing::{Reply, Scripted, args, printed};
use serde_json::json;

const RING: [&str; 7] = ["UN a 1", "UN a 1", "UN a 2", "UN a 3", "UN a 4", "DN b 1", "UN b 1"];

fn yaml(seeds: &str) -> String {
    format!(
        "# kept\nseed_provider:\n  - class_name: {PROVIDER}\n    parameters:\n      - seeds: \
         \"{seeds}\" # kept too\n"
    )
}

fn resolver() -> Node<Scripted> {
    let answer = "= db1 192.0.2.1\n= all 192.0.2.1\n= all 192.0.2.3\n";
    Scripted::new([("script [] resolve db1 all gone", printed(answer))]).node("UN")
}

/// Applies a rule to a list in which `@` stands for `192.0.2.`, and checks that it is idempotent.
fn apply(nodes: &[NodeFacts], seeds: &str, rule: Rule<'_>) -> String {
    let yaml = Yaml::parse(&yaml(&seeds.replace('@', "192.0.2."))).unwrap();
    let mut list = read_list(&resolver(), &yaml, nodes).unwrap();
    list.apply(&rule);
    let once = list.texts();
    list.apply(&rule);
    assert_eq!(list.texts(), once);
    once.join(",").replace("192.0.2.", "@")
}

#[test]
fn data_center_keeps_a_live_seed() {
    let nodes = ring(&RING);
    for (old, new) in [
        ("@1,@3", "@3"),
        ("@1:7001, @7:7001", "@7:7001,@2:7001"),
        ("@6,@3,@99", "@3,@99,@7"),
        ("@4", "@4"),
        ("DB1:7000,all,gone", "all,gone,@7"),
        ("@99", "@99,@2,@7"),
    ] {
        assert_eq!(apply(&nodes, old, Rule::Without(&[&nodes[0], &nodes[5]])), new);
    }
    assert_eq!(apply(&nodes, "@7", Rule::Without(&[&nodes[6]])), "@1");
}

#[test]
fn spreads_over_racks_and_keeps_present_seeds() {
    for (old, per_dc, new) in [
        ("@2,@99", None, "@2,@3,@4,@7"),
        ("@5,@4,@3,@2,@6", None, "@5,@4,@3,@2,@6,@7"),
        ("@1,@2,@3,@6", Some(2), "@1,@3,@6,@7"),
        ("@3,@6", Some(1), "@3,@7"),
        ("@1", Some(9), "@1,@3,@4,@5,@2,@7"),
    ] {
        assert_eq!(apply(&ring(&RING), old, Rule::Spread { per_dc }), new);
    }
}

#[test]
fn keeps_spelling_of_names_and_ipv6() {
    let mut nodes = ring(&RING);
    (nodes[3].address, nodes[4].address) = ("2001:db8::4".into(), "2001:db8::5".into());
    let rule = Rule::Exactly(&[&nodes[3], &nodes[4]]);
    let new = apply(&nodes, "[2001:DB8:0::4]:7000", rule);
    assert_eq!(new, "[2001:DB8:0::4]:7000,[2001:db8::5]:7000");
    assert_eq!(apply(&nodes, "db1,all,gone", Rule::Exactly(&[&nodes[0], &nodes[2]])), "db1,@3");
}

#[test]
fn new_node_is_never_its_own_seed() {
    let nodes = ring(&["--", "UN", "DN"]);
    for seeds in ["db1,all,gone", "192.0.2.1", "192.0.2.3"] {
        let donor = Yaml::parse(&yaml(seeds)).unwrap();
        assert_eq!(for_new_node(&resolver(), &donor, &nodes, &[&nodes[2]]).unwrap(), ["192.0.2.2"]);
        assert!(for_new_node(&resolver(), &donor, &nodes, &[&nodes[1]]).is_err());
    }
}

fn drop_third(text: &str, version: &str, reloaded: &str) -> (Scripted, Result<Outcome, Failure>) {
    let mut calls = yaml_calls(text);
    calls.push(("write /c/cassandra.yaml", Reply::Json(json!(quorate_sdk::FileFacts::default()))));
    calls.push(("nodetool reloadseeds", printed(reloaded)));
    let (host, nodes) = (Scripted::new(calls), ring(&RING));
    let facts = NodeFacts { version: Some(version.into()), ..nodes[0].clone() };
    let node = Node::new(host.clone(), facts, host.node("UN").context().clone());
    let end = run_removal(&node, &args([]), &nodes, &[&nodes[2]]);
    (host, end)
}

#[test]
fn writes_one_line_with_backup_and_digest() {
    let loaded = "Updated seed node IP list, excluding the current node's IP: /192.0.2.2:7000";
    let (host, end) = drop_third(&yaml("192.0.2.2,192.0.2.3"), "4.1.9", loaded);
    assert_eq!(end, Ok(Outcome::done("seeds: 192.0.2.2,192.0.2.3 -> 192.0.2.2")));
    let (bytes, options) = host.written().remove(0);
    assert_eq!(bytes, yaml("192.0.2.2").as_bytes());
    assert_eq!(options.replaces.unwrap(), "old");
    assert_eq!(options.backup.unwrap(), "/c/cassandra.yaml.quorate-job-main-1");
    host.assert_finished();
}

#[test]
fn failed_reload_with_status_0_fails() {
    for output in ["Failed to reload the seed node list.", "Updated seed node IP: /192.0.2.3"] {
        let (_, end) = drop_third(&yaml("192.0.2.2,192.0.2.3"), "5.0.4", output);
        assert!(end.unwrap_err().message.ends_with(output));
    }
}

#[test]
fn cassandra_3_warns_instead_of_reloading() {
    let (host, end) = drop_third(&yaml("192.0.2.3"), "3.11.17", "");
    assert!(end.is_ok() && host.lines()[0].contains("3.11.17 cannot reload seeds"));
}

#[test]
fn refuses_other_seed_providers() {
    let (host, end) = drop_third(&yaml("192.0.2.3").replace("Simple", "K8"), "5.0.4", "");
    let message = end.unwrap_err().message;
    assert!(message.contains("K8SeedProvider, but") && message.ends_with("--keep-seeds"));
    assert!(host.written().is_empty());
}

#[test]
fn adds_a_down_node_once() {
    let nodes = ring(&RING);
    assert_eq!(apply(&nodes, "@1", Rule::With(&[&nodes[5], &nodes[0]])), "@1,@6");
}
