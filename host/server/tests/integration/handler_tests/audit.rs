//! The audit log's filter, archive and counts, and the work of a revoked token.
use super::{
    client::{Client, command, text},
    test_server::TestServer,
};
use serde_json::{Value, json};

fn newest(admin: &Client) -> Value {
    let entry = admin.get("audit?tail=true&limit=1")["items"][0].take();
    json!({ "seq": entry["seq"], "hash": entry["hash"] })
}

#[test]
fn revocation_names_the_work_and_can_pause_it_later() {
    let server = TestServer::start();
    let admin = server.admin();
    let [first, second] = ["ann", "bob"].map(|name| {
        let operator = admin.create_token(name, "operator", json!({}));
        operator.add_schedule(name, "idle");
        operator.submit("idle", command("status"))
    });
    let state = |name: &str, task: &str| {
        let (schedule, task) =
            (admin.get(&format!("schedules/{name}")), admin.get(&format!("tasks/{task}")));
        json!([schedule["by"], schedule["definition"]["paused"], task["state"]])
    };
    let browser = admin.log_in();
    browser.open("/tokens").contains(&format!("goes on: schedule ann, job {first}."));
    admin.call("POST tokens/ann/revoke").expect(200).contains(&first).lacks(&second);
    assert_eq!(state("ann", &first), json!(["ann", false, "queued"]));

    browser.open("/tokens").contains("/tokens/ann/pause").lacks("/tokens/ann/revoke");
    browser.post("/tokens/ann/pause", &[]).expect(303);
    assert_eq!(state("ann", &first), json!(["ann", true, "stopped"]));
    assert_eq!(admin.get("tokens/ann/work")["schedules"][0]["name"], "ann");
    admin.add_schedule("own", "idle");
    server.assert_unchanged(|| {
        admin.call("POST tokens/ann/pause").expect(200);
        admin.call("POST tokens/admin/revoke?pause=true").problem(409).code("last-admin");
    });

    assert_eq!(state("bob", &second), json!(["bob", false, "queued"]));
    let work = admin.call("POST tokens/bob/revoke?pause=true").expect(200).json();
    assert_eq!(work["tasks"][0]["state"], "stopped");
    assert_eq!(work["schedules"][0], admin.get("schedules/bob"));
    assert_eq!(state("bob", &second), json!(["bob", true, "stopped"]));
}

#[test]
fn work_of_unknown_name_is_not_found() {
    let server = TestServer::start();
    let admin = server.admin();
    admin.create_token("gone", "viewer", json!({ "person": "ann@x" }));
    admin.call("DELETE tokens/gone").expect(204);
    for (method, route) in [("GET", "work"), ("POST", "pause")] {
        let call = |name: &str| admin.call(&format!("{method} tokens/{name}/{route}"));
        for name in ["admin", "gone", "Ann%40x"] {
            call(name).expect(200);
        }
        for name in ["ann", "Gone", "qrt_secret"] {
            call(name).problem(404).code("unknown-token").lacks("qrt_secret");
        }
    }
}

#[test]
fn pause_ends_a_canary_and_its_follower_once() {
    let server = TestServer::start();
    server.add_idle_cluster("other", json!({ "env": "prod" }));
    let (admin, body) =
        (server.admin(), json!({ "labels": { "env": "prod" }, "request": command("restart") }));
    admin.send("POST tasks", &body).expect(202);
    admin.call("POST tokens/admin/pause").expect(200);
    assert_eq!(
        (admin.items("tasks?state=stopped").len(), admin.audited("task-ended").len()),
        (2, 2)
    );
}

#[test]
fn repeated_refusals_are_counted_until_the_stop() {
    let mut server = TestServer::empty(|_| {});
    for _ in 0..30 {
        server.admin().with_secret("qrt_wrong").call("GET /metrics").problem(401);
    }
    assert_eq!(server.admin().audited("refused").len(), 1);
    server.stop();
    let refused = server.restart().audited("refused");
    assert_eq!((refused.len(), &refused[1]["count"]), (2, &json!(29)));
    assert!(text(&refused[1]["text"]).ends_with("such as GET /metrics from 127.0.0.1"));
}

#[test]
fn filter_pages_in_both_directions() {
    let server = TestServer::start();
    let admin = server.admin();
    let ann = admin.create_token("ann", "operator", json!({}));
    for (author, name) in [(&ann, "one"), (&admin, "two"), (&ann, "three")] {
        author.add_schedule(name, "idle");
    }
    for (query, expected) in [
        ("by=ann", "one three"),
        ("kind=schedule&cluster=idle&since=1h&newest_first=true", "three two one"),
        ("text=SCHEDULE+T", "two three"),
        ("by=%25", ""),
        ("until=2001-02-03", ""),
    ] {
        let entries = admin.items(&format!("audit?limit=1&{query}"));
        let names = Vec::from_iter(entries.iter().map(|entry| text(&entry["event"]["schedule"])));
        assert_eq!(names.join(" "), expected, "{query}");
    }
    admin.call("GET audit?since=soon").problem(422);
    admin.call("GET audit?by=ann&tail=true").problem(400);
    let browser = admin.log_in();
    browser.open("/audit?by=ann").contains("schedule three").lacks("schedule two");
    browser.open("/audit?since=soon").contains("expected a time").contains("value=\"soon\"");
}

#[test]
fn archive_keeps_the_state_and_tells_late_readers() {
    let mut server = TestServer::start();
    let admin = server.admin();
    let earlier = newest(&admin);
    admin.add_schedule("yearly", "idle");
    let (task, head) = (admin.submit("idle", command("status")), newest(&admin));
    server.assert_unchanged(|| {
        for seq in [json!(0), head["seq"].clone(), json!(u64::MAX)] {
            let wrong = json!({ "seq": seq, "hash": earlier["hash"] });
            admin.send("POST audit/archive", &wrong).problem(409).code("unknown-head");
        }
    });
    for _ in 0..2 {
        assert_eq!(admin.send("POST audit/archive", &head).expect(200).json(), head);
    }
    admin.send("POST audit/archive", &earlier).problem(409);

    let admin = server.restart();
    assert_eq!(admin.get("audit/archive"), head);
    assert_eq!(admin.items("audit?kind=audit-archived").len(), 1);
    assert_eq!(admin.get("audit?cursor=0")["items"][0]["seq"], head["seq"].as_u64().unwrap() + 1);
    assert_eq!(admin.get("audit/state")["differences"], json!([]));
    admin.call("GET tokens/admin/work").contains(&task).contains("yearly");
    admin.call("GET audit?limit=1000").problem(410).code("archived");
    admin.call("GET events?after=1").problem(410).code("unknown-event");
    let mut events = admin.events(&format!("events?follow=false&after={}", head["seq"]));
    assert!(events.any(|(name, _)| name == "audit-archived"));
}
