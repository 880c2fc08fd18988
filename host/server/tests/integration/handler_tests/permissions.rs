//! Approvals, the permissions for shells, CQL and stress, and the end of a token.
use super::{
    client::{Client, command, merged, yearly},
    test_server::TestServer,
};
use serde_json::json;

#[test]
fn revoking_ends_streams() {
    let server = TestServer::start();
    let admin = server.admin();
    let viewer = admin.create_token("viewer", "viewer", json!({}));
    let task = admin.submit("idle", command("status"));
    let (mut all, mut of_task) =
        (viewer.events("events"), viewer.events(&format!("tasks/{task}/events")));
    assert_eq!(all.next().unwrap().0, "ready");
    assert_eq!(of_task.next().unwrap().0, "task");
    admin.call("DELETE tokens/viewer").expect(204);
    server.add_idle_cluster("later", json!({}));
    assert!(all.all(|(_, event)| event["cluster"] != "later"));
    assert!(of_task.all(|(name, _)| name != "end"));
    admin.call("DELETE tokens/admin").problem(409).code("last-admin");
}

#[test]
fn journal_shows_plugin_source_only_to_admins() {
    let server = TestServer::empty(|options| options.shared = None);
    server.add_idle_cluster("idle", json!({}));
    let admin = server.admin();
    let task = admin.submit("idle", command("status"));
    let sample = include_str!("../../../../../tests/golden/93571e54/journals/narrow-grants.jsonl");
    server.write_journal(&task, &sample.replace("narrow-grants", &task));
    for role in ["viewer", "operator", "admin"] {
        let caller = admin.create_token(&format!("some-{role}"), role, json!({}));
        let events = caller.events(&format!("tasks/{task}/journal?follow=false"));
        let text: String = events.map(|(_, event)| event.to_string()).collect();
        assert!(text.contains(r#""own-name":"restart""#), "{text}");
        assert_eq!(text.contains("/home/ann/restart.wasm"), role == "admin", "{role}");
    }
}

#[test]
fn edited_snapshot_makes_no_admin() {
    let mut server = TestServer::empty(|options| options.shared = None);
    let secret = server.admin().create_token("ann", "viewer", json!({})).secret;
    server.stop();
    let edit = "UPDATE snapshot SET body = replace(body, ?1, ?2) WHERE instr(body, ?1)";
    let (path, roles) =
        (server.path("home/server/server.db"), [r#""role":"viewer""#, r#""role":"admin""#]);
    assert_eq!(rusqlite::Connection::open(path).unwrap().execute(edit, roles).unwrap(), 1);
    let ann = server.restart().with_secret(&secret);
    assert_eq!(ann.get("me")["role"], "viewer");
    ann.send("POST tokens", &json!({ "name": "eve", "role": "admin" })).problem(403);
}

#[test]
fn weakening_needs_an_approval_or_an_admin() {
    let server = TestServer::start();
    let admin = server.admin();
    let operator = admin.create_token("ann", "operator", json!({ "allow_shell": true }));
    for flags in [
        json!({ "force": true }),
        json!({ "impact": "none" }),
        json!({ "strategy": "all" }),
        json!({ "keep": ["ONE"] }),
        json!({ "accept_outage": ["shop"] }),
        json!({ "steal_lease": "abcd1234" }),
    ] {
        let request = merged(&flags, json!({ "command": "run", "words": ["true"] }));
        let reason = |caller: &Client| {
            let task = caller.submit("idle", request.clone());
            admin.get(&format!("tasks/{task}"))["reason"]["kind"].take()
        };
        assert_eq!([reason(&operator), reason(&admin)], ["approval", "suspended"], "{flags}");
        // A schedule would run it without anybody's approval.
        operator.send("PUT schedules/weak", &yearly("idle", request)).problem(403);
    }
}

#[test]
fn only_a_second_person_approves() {
    let mut server = TestServer::empty(|_| {});
    server.add_simulated_cluster("test", 1, json!({}));
    let [first, second] = ["first", "second"]
        .map(|name| server.admin().create_token(name, "operator", json!({ "allow_shell": true })));
    let task =
        first.submit("test", json!({ "command": "run", "words": ["true"], "impact": "none" }));
    let approve = format!("POST tasks/{task}/approve");
    server.assert_unchanged(|| drop(first.call(&approve).problem(403).code("own-task")));
    // The front of the queue, a stop and a new start, or a crash does not replace the approval.
    first.call(&format!("POST tasks/{task}/front")).expect(200);
    first.stop(&task);
    first.call(&format!("POST tasks/{task}/continue")).expect(202);
    let admin = server.restart();
    admin.finish(&admin.submit("test", command("status")), "done");
    let waiting = admin.get(&format!("tasks/{task}"));
    assert!(waiting["reason"]["kind"] == "approval" && waiting["started"].is_null(), "{waiting}");
    admin.with_secret(&second.secret).call(&approve).expect(200);
    admin.finish(&task, "done");
    let approvals = admin.audited("task-approved");
    assert!(approvals.len() == 1 && approvals[0]["by"] == "second", "{approvals:?}");
}

#[test]
fn free_text_needs_shell_permission() {
    let server = TestServer::start();
    let admin = server.admin();
    let blob = admin.upload(b"true\n");
    let shell = admin.create_token("shell", "operator", json!({ "allow_shell": true }));
    let plain = admin.create_token("plain", "operator", json!({}));
    let scoped = admin.create_token("scoped", "admin", json!({ "labels": { "env": "prod" } }));
    let status =
        |keyspace: &str| json!({ "command": "status", "arguments": { "keyspace-name": keyspace } });
    let requests = [
        json!({ "command": "run", "words": ["true"] }),
        json!({ "command": "run", "arguments": { "command": "true" } }),
        json!({ "command": "run", "arguments": { "script": format!("{blob}/a.sh") } }),
        json!({ "command": "restart", "arguments": { "service": "true {verb}" } }),
        status("shop; true"),
        status("$(true)"),
        status("--help"),
    ];
    server.assert_unchanged(|| {
        for caller in [&plain, &scoped] {
            for answer in
                requests.iter().flat_map(|request| caller.submit_everywhere("idle", request))
            {
                answer.problem(403).code("shell-not-allowed");
            }
        }
        plain
            .send_bytes(&format!("PUT blobs/{blob}"), b"true\n")
            .problem(403)
            .code("shell-not-allowed");
    });
    for request in &requests[..3] {
        shell.submit("idle", request.clone());
    }
    plain.submit("idle", status("shop"));
}

#[test]
fn cql_and_stress_need_permissions() {
    let server = TestServer::empty(|_| {});
    server.add_simulated_cluster("prod", 1, json!({ "env": "prod" }));
    let (admin, cql) = (server.admin(), "POST clusters/prod/cql");
    let scope = json!({ "labels": { "env": "prod" }, "allow_shell": true });
    let scoped = admin.create_token("scoped", "admin", scope);
    let viewer = admin.create_token("viewer", "viewer", json!({ "allow_cql": true }));
    let select = json!({ "statements": "SELECT key FROM system.local" });
    let change = json!({ "statements": "SELECT key FROM system.local; DROP KEYSPACE shop" });
    server.assert_unchanged(|| {
        scoped.send(cql, &select).problem(403).code("cql-not-allowed");
        viewer.send(cql, &change).problem(403).code("operator-needed");
        for line in ["POST clusters/prod/stress", "DELETE clusters/prod/stress"] {
            scoped.call(line).problem(403).code("stress-not-allowed");
        }
    });
    let viewer = viewer.with("idempotency-key", "once");
    viewer.send(cql, &select).expect(200).contains(r#""rows":[["local"]]"#);
    viewer.send(cql, &select).problem(409).code("already-run");
}
