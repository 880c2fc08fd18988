//! The answers for the command line of 1d9d2f63. `tests/upgrade` runs that program itself.
use super::{client::command, test_server::TestServer};
use serde_json::json;
use std::fs;

#[test]
fn released_cli_gets_manifests_without_later_members() {
    let server = TestServer::empty(|_| {});
    let commands = |agent| server.admin().with("User-Agent", agent).call("GET commands");
    commands("quorate/0.2.0").contains(r#""roles":"#);
    commands("quorate").contains(r#""name":"restart""#).lacks(r#""roles":"#).lacks(r#""help":{"#);
}

#[test]
fn released_cli_gets_one_older_record_for_each_later_one() {
    let server = TestServer::empty(|options| options.shared = None);
    server.add_idle_cluster("idle", json!({}));
    let (admin, released) = (server.admin(), server.admin().with("User-Agent", "quorate"));
    for (name, later, older) in [
        ("failed-verification", r#""code":"exit""#, r#""no-answer":"after the command"#),
        ("maintenance", r#""1":"maintenance""#, r#""1":"other-job""#),
        ("dead-replicas", "cannot-bootstrap", "Cassandra cannot replace"),
        ("dead-replicas", "stage-concurrency", r#""concurrency":1"#),
        ("run-results", r#""returned":"#, "finding: the values differ"),
        ("result-notes", r#""noted":"#, "partial result: one table is missing"),
        ("jmx-operations", r#""answered":"#, r#""observed":"#),
        ("streams", r#""streams":"#, r#""blob":"#),
        ("all-ranges", r#""all-ranges":"#, r#""format":5"#),
    ] {
        let task = admin.submit("idle", command("status"));
        let path = format!("../../tests/golden/93571e54/journals/{name}.jsonl");
        let sample = fs::read_to_string(path).unwrap();
        let (start, rest) = sample.split_once(r#""job":""#).unwrap();
        let rest = rest.split_once('"').unwrap().1;
        server.write_journal(&task, &format!(r#"{start}"job":"{task}"{rest}"#));
        let readers = [(&admin, ""), (&released, ""), (&released, "&after=0")];
        let [stored, translated, resumed] = readers.map(|(client, query)| {
            let events = client.events(&format!("tasks/{task}/journal?follow=false{query}"));
            Vec::from_iter(events.filter(|it| it.0 == "record").map(|it| it.1.to_string()))
        });
        assert_eq!((translated.len(), &translated[1..]), (stored.len(), &resumed[..]), "{name}");
        assert!(stored.concat().contains(later), "{name}");
        let text = translated.concat();
        assert!(text.contains(older) && !text.contains(later), "{name}: {text}");
    }
}
