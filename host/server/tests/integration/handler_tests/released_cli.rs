//! The answers for released command lines. `tests/upgrade` runs that of 93571e54 itself.
use super::{client::command, test_server::TestServer};
use serde_json::json;
use std::fs;

#[test]
fn released_cli_gets_manifests_without_later_members() {
    let server = TestServer::empty(|_| {});
    let commands = |agent| server.admin().with("User-Agent", agent).call("GET commands");
    let roles = [r#""replaces-data""#, r#""changes-configuration""#];
    commands("quorate/0.1.0 journal/7").contains(roles[0]).contains(roles[1]);
    commands("quorate/0.1.0").contains(r#""begins-maintenance""#).lacks(roles[0]).lacks(roles[1]);
    for later in [r#""attribute-value""#, r#""writable-attributes""#, r#""purpose":"roll-back""#] {
        commands("quorate/0.1.0 journal/7").contains(later);
        commands("quorate/0.1.0").lacks(later);
    }
    commands("quorate").contains(r#""name":"restart""#).lacks(r#""roles":"#).lacks(r#""help":{"#);
}

#[test]
fn released_cli_gets_one_older_record_for_each_later_one() {
    let format_6 = [
        ("failed-verification", r#""code":"exit""#, r#""no-answer":"after the command"#),
        ("maintenance", r#""1":"maintenance""#, r#""1":"other-job""#),
        ("dead-replicas", "cannot-bootstrap", "Cassandra cannot replace"),
        ("dead-replicas", "stage-concurrency", r#""concurrency":1"#),
        ("run-results", r#""returned":"#, "finding: the values differ"),
        ("result-notes", r#""noted":"#, "partial result: one table is missing"),
        ("jmx-operations", r#""answered":"#, r#""observed":"#),
        ("streams", r#""streams":"#, r#""blob":"#),
        ("all-ranges", r#""all-ranges":"#, r#""format":5"#),
    ];
    assert_translates("quorate", "93571e54", &format_6);
}

#[test]
fn released_clis_get_no_form_of_format_7() {
    for (agent, format) in [("quorate", r#""format":5"#), ("quorate/0.1.0", r#""format":6"#)] {
        let format_7 = [
            ("after-restart", r#""format":7"#, format),
            ("after-restart", r#""after-restart":"#, "192.0.2.1 failed: it went down"),
            ("after-restart", "replaces-data", r#""command":["irreversible"]"#),
            ("observers-down", r#""observers-down":"#, r#""no-round":"192.0.2.2 is down"#),
        ];
        assert_translates(agent, "unreleased", &format_7);
    }
}

/// Each case has a golden journal of `release`, a part of it, and what `agent` gets instead.
fn assert_translates(agent: &str, release: &str, cases: &[(&str, &str, &str)]) {
    let server = TestServer::empty(|options| options.shared = None);
    server.add_idle_cluster("idle", json!({}));
    let (admin, released) = (server.admin(), server.admin().with("User-Agent", agent));
    for (name, later, older) in cases {
        let task = admin.submit("idle", command("status"));
        let path = format!("../../tests/golden/{release}/journals/{name}.jsonl");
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
