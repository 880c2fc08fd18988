//! Templates, and clusters whose creation fails because their provider has no quota.
use super::{
    client::{Client, command, merged, text, yearly},
    test_server::TestServer,
};
use serde_json::{Value, json};
use std::{fs, os::unix::fs::PermissionsExt};

/// A provider that creates nothing, and writes the requested name to `machine.asked`. While the
/// file `machine` exists, it lists one machine with the name in that file. The region `far` has
/// no machines, and the region `typo` does not exist.
const PROVIDER: &str = r#"#!/bin/sh
request=$(cat)
field() { echo "$request" | sed -n 's/.*"'$1'": *"\([^"]*\)".*/\1/p'; }
name=$(cat FILE 2>/dev/null)
machine='{"name":"'$name'","id":"i-1","zone":"a","state":"stopped","tag":"'$(field tag)'"}'
case $(field region) in far) machine= ;; typo) exit 69 ;; esac
case $1 in
  list) [ -e FILE ] || machine=; echo "{\"machines\":[$machine]}" ;;
  delete) rm FILE; echo '{}' ;;
  *) field name >FILE.asked; echo 'no quota' >&2; exit 69 ;;
esac
"#;

pub(super) fn template_body() -> Value {
    json!({ "settings": { "provider": "cloud" }, "labels": { "env": "prod" } })
}

/// Adds the template `small`, with its provider and the key for its passwords.
pub(super) fn add_template(server: &TestServer) {
    let file = server.path("machine").display().to_string();
    server.write_secret("cloud", &PROVIDER.replace("FILE", &file));
    let program = server.path("home/secrets/cloud");
    fs::set_permissions(program, fs::Permissions::from_mode(0o700)).unwrap();
    server.write_secret("password-key", &"0f".repeat(32));
    server.admin().send("PUT templates/small", &template_body()).expect(201);
}

pub(super) fn creation(name: &str) -> Value {
    json!({ "command": "create", "arguments": { "name": name, "new-machines": "1" } })
}

fn deletion(name: &str) -> Value {
    json!({ "command": "delete", "arguments": { "confirm": name, "delete-machines": true } })
}

/// Returns a server with the template, and an operator in the template's scope.
fn start() -> (TestServer, Client) {
    let server = TestServer::start();
    add_template(&server);
    let options = json!({ "labels": { "env": "prod" }, "person": "ann" });
    let ann = server.admin().create_token("ann", "operator", options);
    (server, ann)
}

#[test]
fn template_is_checked_like_a_cluster() {
    let (server, _) = start();
    server.assert_unchanged(|| {
        for (change, part) in [
            (json!({ "settings": {} }), "needs a provider"),
            (json!({ "settings": { "provider": "missing" } }), "cannot find it"),
            (json!({ "settings": { "provider": "cloud", "provider-tag": "t" } }), "one cluster"),
            (json!({ "arguments": { "create": { "instal": "apt" } } }), "no flag --instal"),
            (json!({ "max_nodes": 0 }), "at least one node"),
        ] {
            let body = merged(&template_body(), change);
            server.admin().send("PUT templates/bad", &body).problem(422).contains(part);
        }
    });
}

#[test]
fn refused_creation_leaves_no_cluster() {
    let (server, ann) = start();
    let admin = server.admin();
    server.add_idle_cluster("gone", json!({}));
    admin.stop(&admin.submit("gone", command("status")));
    admin.with("if-match", "*").call("DELETE clusters/gone").expect(204);
    let create =
        |request: Value| ann.send("POST templates/small/clusters", &json!({ "request": request }));
    server.assert_unchanged(|| {
        create(creation("gone")).problem(409).code("name-taken");
        create(command("status")).problem(422).contains("creates no cluster");
        create(merged(&creation("new"), json!({ "arguments": { "name": "new" } }))).problem(422);
        for answer in admin.submit_everywhere("idle", &creation("new")) {
            answer.problem(422).contains("/templates/");
        }
        ann.send("POST templates/small/plan", &creation("new")).expect(200);
    });
    fs::remove_file(server.path("home/secrets/password-key")).unwrap();
    server.assert_unchanged(|| drop(create(creation("new")).problem(409).code("no-password-key")));
}

#[test]
fn deletion_has_no_schedule_and_no_labels() {
    let server = TestServer::start();
    let request = json!({ "command": "delete", "arguments": { "confirm": "idle" } });
    let by_label = json!({ "labels": { "env": "prod" }, "request": request });
    server.assert_unchanged(|| {
        for (line, body) in [("POST tasks", by_label), ("PUT schedules/a", yearly("idle", request))]
        {
            server.admin().send(line, &body).problem(422).contains("cannot be scheduled");
        }
    });
}

#[test]
fn failed_creation_is_deleted_with_its_machines() {
    let (server, ann) = start();
    let (admin, body) = (server.admin(), json!({ "request": creation("new"), "fail_fast": true }));
    let queued = ann.send("POST templates/small/clusters", &body).expect(202).json();
    let task = text(&queued["tasks"][0]["id"]);
    assert!(ann.finish(&task, "failed")["job"].is_object());
    let cluster = ann.get("clusters/new");
    assert!(cluster["state"] == "creating" && cluster["state_task"] == task, "{cluster}");
    for answer in ann.submit_everywhere("new", &command("status")) {
        answer.problem(409).code("not-ready");
    }
    for (change, status) in [("provider-tag", 422), ("seed-host", 422), ("ssh-username", 200)] {
        let settings = merged(&cluster["settings"], json!({ change: "other" }));
        let body = merged(&template_body(), json!({ "settings": settings }));
        admin.with("if-match", "*").send("PUT clusters/new?check=false", &body).expect(status);
    }
    let set_provider = |setting: &str| {
        let settings = merged(&cluster["settings"], json!({ "provider-setting": [setting] }));
        let body = merged(&template_body(), json!({ "settings": settings }));
        admin.with("if-match", "*").send("PUT clusters/new?check=false", &body)
    };
    for setting in ["region=far", "region=typo", "region=near"] {
        set_provider(setting).expect(200);
    }
    let cancel = json!({ "instruction": "cancel" });
    ann.send(&format!("POST tasks/{task}/instructions"), &cancel).expect(200);

    let bob = admin.create_token("bob", "admin", json!({ "person": "bob" }));
    // The tag alone is no proof: a restored server would not know that the cluster has grown.
    fs::write(server.path("machine"), "later").unwrap();
    let task = bob.submit("new", deletion("new"));
    ann.call(&format!("POST tasks/{task}/approve")).expect(200);
    let refused = ann.finish(&task, "failed").to_string();
    assert!(refused.contains("has no record of it"), "{refused}");
    assert_eq!(ann.get("clusters/new")["state"], "creating");
    assert!(server.path("machine").exists());

    fs::rename(server.path("machine.asked"), server.path("machine")).unwrap();
    set_provider("region=far").problem(422).contains("no longer find these machines: i-1");
    set_provider("region=typo").problem(424);
    set_provider("size=large").expect(200);
    let task = bob.submit("new", deletion("new"));
    admin.call(&format!("POST tasks/{task}/approve")).problem(403).code("own-task");
    ann.call(&format!("POST tasks/{task}/approve")).expect(200);
    ann.finish(&task, "done");
    assert!(!server.path("machine").exists());
    assert_eq!(admin.audited("deleting-machines")[0]["machines"], json!(["i-1"]));
    admin.call("GET clusters/new").problem(404);
}

#[test]
fn dashboard_creates_and_asks_to_delete() {
    let (_server, ann) = start();
    let (browser, form) = (ann.log_in(), "/new-cluster?template=small&command=create");
    browser.open("/").contains("href=\"/new-cluster\"");
    browser.open("/new-cluster").expect(200).contains("value=\"restore-cluster\"");
    browser.open(form).contains("arg:new-machines").lacks("arg:tarball").lacks("--allow-shell");
    let plan = browser.post(form, &[("arg:name", "new"), ("arg:new-machines", "1")]).expect(200);
    browser.post("/templates/small", &[("planned", &plan.field("planned"))]).expect(303);
    // A job exists only if the plan still had the digest that was shown.
    assert!(ann.finish("last", "failed")["job"].is_object());
    browser.open("/clusters/new").contains("has not finished creating");

    browser.open("/clusters/idle/delete").expect(200).contains("arg:confirm");
    browser.post("/clusters/idle/delete", &[("arg:confirm", "new")]).expect(422);
    browser.post("/clusters/idle/delete", &[("arg:confirm", "idle")]).expect(303);
    assert_eq!(ann.get("tasks/last")["approval"]["flags"], json!(["deleting the cluster"]));
}
