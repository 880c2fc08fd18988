//! Idempotency keys, ETags, cursors and the schemas of requests.
use super::{
    client::{Answer, Client, command, merged, text, yearly},
    test_server::TestServer,
};
use serde_json::{Value, json};
use std::thread;

/// Sends a request eight times at once. Returns the answers by their status.
fn race(client: &Client, line: &str, body: &Value) -> [Answer; 8] {
    let mut answers = thread::scope(|scope| {
        [(); 8].map(|()| scope.spawn(|| client.send(line, body))).map(|sent| sent.join().unwrap())
    });
    answers.sort_by_key(|answer| answer.status);
    answers
}

#[test]
fn repeated_post_changes_nothing() {
    let mut server = TestServer::start();
    let (admin, task) =
        (server.admin(), json!({ "cluster": "idle", "request": command("status") }));
    let keyed = |client: &Client, key: &str| client.with("idempotency-key", key);
    // A refusal does not use the key up.
    keyed(&admin, "one")
        .send("POST tasks", &merged(&task, json!({ "cluster": "absent" })))
        .problem(404);
    let mut answers = Vec::from(race(&keyed(&admin, "one"), "POST tasks", &task));
    answers
        .retain(|answer| answer.status != 409 && answer.header("idempotency-replayed") != "true");
    assert_eq!((answers.len(), admin.items("tasks").len()), (1, 1), "{answers:?}");
    let first = answers.remove(0).expect(202);
    let token = json!({ "name": "other", "role": "operator" });
    let secret =
        text(&keyed(&admin, "two").send("POST tokens", &token).expect(201).json()["secret"]);

    let admin = server.restart();
    server.assert_unchanged(|| {
        let repeater = keyed(&admin, "one");
        let again = repeater.send("POST tasks", &task).expect(202);
        assert_eq!((&again.body, again.header("idempotency-replayed")), (&first.body, "true"));
        let location = format!("/api/v1/tasks/{}", text(&first.json()["tasks"][0]["id"]));
        assert_eq!([first.header("location"), again.header("location")], [location.as_str(); 2]);
        let other = merged(&task, json!({ "fail_fast": true }));
        repeater.send("POST tasks", &other).problem(422).code("key-reused");
        repeater.send("POST tasks/last/front", &task).problem(422).code("key-reused");
        keyed(&admin, &"k".repeat(256)).send("POST tasks", &task).problem(400);
        keyed(&admin, "two").send("POST tokens", &token).problem(409).lacks(&secret);
    });
    // Each token has its own keys.
    let other = keyed(&admin.with_secret(&secret), "one").send("POST tasks", &task);
    assert_ne!(other.expect(202).body, first.body);
}

#[test]
fn edits_need_current_etag() {
    let mut server = TestServer::start();
    let cluster = json!({ "settings": server.idle_settings() });
    for (path, query, body, change) in [
        ("clusters/new", "?check=false", cluster, json!({ "labels": { "env": "prod" } })),
        ("schedules/new", "", yearly("idle", command("status")), json!({ "paused": true })),
    ] {
        let (get, put, delete) =
            (format!("GET {path}"), format!("PUT {path}{query}"), format!("DELETE {path}"));
        let (admin, etag) = (server.admin(), |answer: Answer| answer.header("etag").to_owned());
        admin.with("if-match", "*").send(&put, &body).problem(412);
        let old = etag(admin.with("if-none-match", "*").send(&put, &body).expect(201));
        assert_eq!(etag(admin.call(&get)), old);
        let edits = race(&admin.with("if-match", &old), &put, &merged(&body, change));
        assert_eq!(edits.map(|answer| answer.status), [200, 412, 412, 412, 412, 412, 412, 412]);

        let admin = server.restart();
        let new = etag(admin.call(&get));
        server.assert_unchanged(|| {
            for line in [&put, &delete] {
                admin.send(line, &body).problem(428);
                admin.with("if-match", &old).send(line, &body).problem(412);
            }
            admin.with("if-none-match", "*").send(&put, &body).problem(412);
        });
        admin.with("if-match", &new).call(&delete).expect(204);
        admin.call(&get).problem(404);
        // A new object of the same name must not match an old ETag.
        assert!(![old, new].contains(&etag(admin.send(&put, &body).expect(201))));
    }
}

#[test]
fn cursors_skip_and_repeat_nothing() {
    let server = TestServer::empty(|_| {});
    let admin = server.admin();
    let tasks = ["a", "b", "c", "d", "e"].map(|name| {
        server.add_idle_cluster(name, json!({}));
        admin.create_token(name, "viewer", json!({}));
        admin.add_schedule(name, name);
        admin.submit(name, command("status"))
    });
    for path in ["clusters", "schedules", "tokens", "tasks", "audit"] {
        let whole = admin.get(path);
        assert!(whole["next"].is_null());
        for limit in [1, 2, 5] {
            let path = format!("{path}?limit={limit}");
            assert_eq!(admin.get(&path)["items"].as_array().unwrap().len(), limit);
            assert_eq!(json!(admin.items(&path)), whole["items"], "{path}");
        }
    }
    let ids = |query: &str| {
        Vec::from_iter(admin.items(&format!("tasks?{query}")).iter().map(|task| text(&task["id"])))
    };
    let cursor = text(&admin.get("tasks?limit=2")["next"]);
    let newest = admin.submit("a", command("restart"));
    assert_eq!(ids(&format!("cursor={cursor}")), [2, 1, 0].map(|at| tasks[at].as_str()));
    assert_eq!(ids("cluster=a&limit=1"), [newest.as_str(), &tasks[0]]);
    assert_eq!(ids("command=restart&state=queued&by=admin"), [newest]);
    assert!(ids("state=done").is_empty() && ids("since=2999-01-01T00:00:00Z").is_empty());
}

#[test]
fn request_schemas_refuse_no_more_than_the_server() {
    let server = TestServer::empty(|_| ());
    let document = server.admin().get("openapi.json");
    let schemas = &document["components"]["schemas"];
    // This request is also part of an answer, which has all keys.
    assert_eq!(
        schemas["ScheduleDefinition"]["required"],
        json!(["cluster", "request", "cron", "zone"])
    );
    let impact = json!({ "type": ["string", "null"], "enum": ["none", "load", "down", null] });
    assert_eq!(schemas["Request"]["properties"]["impact"], impact);
    let name = json!({ "type": "string", "pattern": quorate_fleet::NAME_PATTERN });
    assert_eq!(
        schemas["NewSuspension"]["properties"]["allow"],
        json!({ "type": "array", "items": name })
    );
}
