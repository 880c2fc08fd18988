//! Runs both stages on scripted nodes.
use crate::{node_summary::NodeSummary, report, run};
use quorate_sdk::{
    Node, NodeFacts, NodeValue, ReportItem, RunStatus,
    testing::{Scripted, args, facts, peer_file, printed},
};

const HEAP: &str = "process yes\njvm running -Xmx 8G\n";

/// Reads a node of 3.11, which gets no query.
fn read(data_center: &str, yaml: &str, output: &str) -> Option<NodeSummary> {
    let host = Scripted::new([
        ("peer-script n1 []  ", printed(&format!("conf /c\nyaml /c/y\n{output}"))),
        ("peer-read n1 /c/y", peer_file(yaml)),
    ]);
    let version = Some("3.11.17".into());
    let facts = NodeFacts { data_center: data_center.into(), version, ..facts("UN") };
    let node = Node::new(host.clone(), facts, host.node_in("read", "UN").context().clone());
    run(&node, &args([])).unwrap();
    serde_json::from_value(host.value().unwrap()).unwrap()
}

/// Returns the findings, the printed lines, and whether the result is partial.
fn compare(nodes: Vec<Option<NodeSummary>>) -> (Vec<String>, String, bool) {
    let result =
        |(value, number)| NodeValue { node: format!("n{number}"), status: RunStatus::Done, value };
    let host = Scripted::new([]);
    let node = host.node("UN");
    report::print(&node, &Vec::from_iter(nodes.into_iter().zip(1..).map(result)), None).unwrap();
    let (mut findings, mut lines) = (Vec::new(), Vec::new());
    for item in host.report() {
        match item {
            ReportItem::Finding(text) => findings.push(text),
            ReportItem::Text(text) => lines.push(text),
            _ => {}
        }
    }
    (findings, lines.join("\n"), !node.notes().is_empty())
}

#[test]
fn differences_are_found_within_a_data_center() {
    let (findings, _, is_partial) = compare(vec![
        read("dc1", "num_tokens: 4\nlisten_address: a\nhints_directory: /a\n", HEAP),
        read("dc1", "num_tokens: '4'\nauto_snapshot: yes\n", &HEAP.replace("8G", "8192m")),
        read("dc1", "", &format!("{}jvm jvm.options -Xmx 2G\n", HEAP.replace("8G", "1G"))),
        read("dc2", "num_tokens: 16\n", "process yes\n"),
    ]);
    let expected = [
        "a restart would change -Xmx: from 1GiB to 2GiB on n3",
        "-Xmx differs in dc1 (3.11): 8GiB on n1, n2; 1GiB on n3",
        "num_tokens differs in dc1 (3.11): 4 on n1, n2; (unset) on n3",
    ];
    assert_eq!((findings, is_partial), (expected.map(String::from).to_vec(), false));
}

#[test]
fn unread_node_is_unknown_and_not_equal() {
    let (findings, text, is_partial) =
        compare(vec![read("dc1", "", HEAP), read("dc1", "", ""), None]);
    assert!(findings.is_empty() && is_partial, "{findings:?}");
    assert!(text.contains("on n2, the running JVM options are unknown"), "{text}");
    assert!(text.contains("on n3, everything is unknown"), "{text}");
    assert!(text.ends_with("no drift in what could be read"), "{text}");
}

#[test]
fn settings_beyond_the_limit_of_a_value_are_unknown() {
    let yaml =
        |count| String::from_iter((0..count).map(|n| format!("vendor_switch_{n:04}: true\n")));
    let (findings, text, is_partial) =
        compare(vec![read("dc1", &yaml(900), HEAP), read("dc1", &yaml(800), HEAP)]);
    assert!(findings.is_empty() && is_partial, "{findings:?}");
    assert!(text.contains("too many settings: those from vendor_switch_0"), "{text}");
}

#[test]
fn repeated_options_are_one_difference() {
    let with = |packages: &[&str]| {
        let lines = packages.iter().map(|name| format!("jvm running --add-opens={name} on\n"));
        read("dc1", "", &format!("{HEAP}{}", String::from_iter(lines)))
    };
    let (findings, ..) = compare(vec![with(&["a", "b"]), with(&["b", "a"]), with(&["c", "d"])]);
    assert!(matches!(&findings[..], [one] if one.contains("on n1, n2; 2 in all")), "{findings:?}");
}
