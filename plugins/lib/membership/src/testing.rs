//! Rings and replies for tests with the SDK's scripted host.
use quorate_sdk::{
    Content, FileFacts, NodeFacts, PlanContext,
    testing::{Reply, facts, printed},
};

/// Creates nodes from rows such as `UN dc1 r1`. The first has the key `n1`, the address `192.0.2.1`
/// and the host id `id1`.
pub fn ring(rows: &[&str]) -> Vec<NodeFacts> {
    let node = |(row, number): (&&str, u32)| {
        let mut words = row.split(' ');
        let state = words.next().unwrap_or_default();
        NodeFacts {
            key: format!("n{number}"),
            address: format!("192.0.2.{number}"),
            host_id: Some(format!("id{number}")),
            data_center: words.next().unwrap_or("dc1").into(),
            rack: words.next().unwrap_or("r1").into(),
            ..facts(state)
        }
    };
    rows.iter().zip(1..).map(node).collect()
}

/// Creates a context without arguments, in which every node of a [`ring`] is a target.
pub fn plan_context(rows: &[&str]) -> PlanContext {
    let nodes = ring(rows);
    let targets = nodes.iter().map(|node| node.key.clone()).collect();
    PlanContext { cluster: "test".into(), nodes, targets, ..PlanContext::default() }
}

/// Returns the calls that find and read `/c/cassandra.yaml`, whose digest is `old`.
pub fn yaml_calls(text: &str) -> Vec<(&'static str, Reply)> {
    let path = "/c/cassandra.yaml".into();
    let facts = FileFacts { path, sha256: Some("old".into()), ..FileFacts::default() };
    vec![
        ("script [] paths", printed("conf /c\nyaml /c/cassandra.yaml\nstorage /s\n")),
        ("read /c/cassandra.yaml", Reply::Content(Content { bytes: text.into(), facts })),
    ]
}
