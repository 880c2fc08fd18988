//! Tasks that run on simulated nodes: their files, plans and canaries.
use super::{
    client::{command, merged, text, wait_for},
    test_server::TestServer,
};
use serde_json::json;
use std::fs;

#[test]
fn blob_reaches_nodes() {
    let server = TestServer::empty(|_| {});
    let (admin, script) = (server.admin(), b"#!/bin/sh\necho from the blob\necho warning >&2\n");
    server.assert_unchanged(|| {
        admin.send_bytes(&format!("PUT blobs/{}", "0".repeat(64)), script).problem(422);
        admin.send_bytes("PUT blobs/..%2fadmin-token", script).problem(422);
    });
    admin.upload(&vec![0; 3 << 20]);
    // A second upload is no conflict.
    admin.upload(script);
    let arguments = json!({ "script": admin.upload(script) + "/my script.sh" });
    let node = server.add_simulated_cluster("test", 2, json!({}));
    let task =
        admin.submit("test", json!({ "command": "run", "arguments": arguments, "impact": "none" }));
    admin.finish(&task, "done");
    let nodes = admin.get(&format!("tasks/{task}/nodes"))["nodes"].take();
    let sizes = nodes.as_array().unwrap().iter().map(|node| [&node["out"], &node["err"]]);
    assert_eq!(json!(Vec::from_iter(sizes)), json!([[14, 8], [14, 8]]));
    for (piece, expected) in [
        ("out", "from the blob\n"),
        ("err", "warning\n"),
        ("out?offset=5&bytes=3", "the"),
        ("out?tail=true&bytes=5", "blob\n"),
        ("out?offset=99", ""),
    ] {
        let answer = admin.call(&format!("GET tasks/{task}/nodes/{node}/{piece}"));
        assert_eq!(answer.expect(200).body, expected, "{piece}");
    }
}

#[test]
fn list_follows_a_running_job() {
    let server = TestServer::empty(|_| {});
    let (admin, end) = (server.admin(), server.path("end"));
    server.add_simulated_cluster("test", 1, json!({}));
    let line = format!("until test -e '{}'; do sleep 0.1; done", end.display());
    let request = json!({ "command": "run", "arguments": { "command": line }, "impact": "none" });
    let task = admin.submit("test", request);
    let listed = || admin.get("tasks")["items"][0]["job"].take();
    wait_for("the running node in the list", || {
        let job = listed();
        job["counts"]["running"] == 1 && job == admin.get(&format!("tasks/{task}"))["job"]
    });
    fs::write(end, "").unwrap();
    assert_eq!(admin.finish(&task, "done")["job"], listed());
}

#[test]
fn task_demands_its_plan() {
    let server = TestServer::empty(|_| {});
    let (admin, node) = (server.admin(), server.add_simulated_cluster("test", 2, json!({})));
    let request = json!({ "command": "run", "words": ["true"], "impact": "none" });
    let mut body = json!({ "cluster": "test" });
    server.assert_unchanged(|| {
        let plan = admin.send("POST clusters/test/plan", &request).expect(200);
        body["plan_digest"] = plan.json()["digest"].take();
    });
    let mut run = |change, result| {
        body["request"] = merged(&request, change);
        let queued = admin.send("POST tasks", &body).expect(202).json();
        admin.finish(&text(&queued["tasks"][0]["id"]), result)
    };
    run(json!({}), "done");
    for change in [json!({ "words": ["date"] }), json!({ "host": [node] })] {
        let task = run(change, "failed");
        assert!(task["job"].is_null() && text(&task["error"]["text"]).contains("plan"), "{task}");
    }
}

#[test]
fn first_cluster_of_label_is_canary() {
    let server = TestServer::start();
    let (admin, fail, labels) = (server.admin(), server.path("fail"), json!({ "team": "a" }));
    for name in ["prod", "test"] {
        server.add_simulated_cluster(name, 1, labels.clone());
    }
    let words = json!(["test", "!", "-e", fail]);
    let request = json!({ "command": "run", "impact": "load", "strategy": "all", "words": words });
    let submit = || {
        let queued = admin.send("POST tasks", &json!({ "labels": labels, "request": request }));
        let tasks = queued.expect(202).json()["tasks"].take();
        let clusters = tasks.as_array().unwrap().iter().map(|task| text(&task["cluster"]));
        assert_eq!(Vec::from_iter(clusters), ["prod", "test"]);
        [0, 1].map(|at| text(&tasks[at]["id"]))
    };
    let [first, second] = submit().map(|task| admin.finish(&task, "done"));
    assert!(text(&first["ended"]) <= text(&second["started"]));
    fs::write(fail, "").unwrap();
    let [first, second] = submit();
    admin.finish(&first, "failed");
    admin.finish(&admin.submit("test", command("status")), "done");
    let second = admin.get(&format!("tasks/{second}"));
    assert!(second["started"].is_null(), "it began although its canary failed: {second}");
}
