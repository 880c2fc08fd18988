//! Schedules by label, through the API and the dashboard.
use super::{
    client::{Client, command, merged, text, wait_for, yearly},
    test_server::TestServer,
};
use serde_json::{Value, json};

/// Changes some of the members `settings`, `arguments` and `labels` of a cluster.
fn change_cluster(admin: &Client, name: &str, changes: Value) -> Value {
    let old = admin.get(&format!("clusters/{name}"));
    let old = ["settings", "arguments", "labels"].map(|key| (key, old[key].clone()));
    let old = Value::from_iter(old);
    let line = format!("PUT clusters/{name}?check=false");
    admin.with("if-match", "*").send(&line, &merged(&old, changes)).expect(200).json()
}

fn wait_for_alarm(admin: &Client, member: &str) -> String {
    let alarm = || admin.get(&format!("schedules/{member}"))["alarm"].clone();
    wait_for("the alarm", || alarm().is_string());
    text(&alarm())
}

#[test]
fn later_cluster_waits_for_consent_and_leaves_with_its_label() {
    let server = TestServer::start();
    let admin = server.admin();
    admin.send("PUT schedules/all", &yearly("env=prod", command("restart"))).expect(201);
    server.add_idle_cluster("late", json!({ "env": "prod" }));
    assert!(wait_for_alarm(&admin, "all@late").ends_with("`quorate schedule consent all@late`"));
    let listed = admin.items("schedules");
    assert_eq!((listed.len(), &listed[0]["members"][1]["cluster"]), (1, &json!("late")));
    assert_eq!(admin.items("schedules?cluster=late")[0]["member_of"], "all");
    assert_eq!(admin.audited("schedule-alarm")[0]["raised"], true);
    let sample =
        r#"quorate_schedule_alarm{cluster="late",schedule="all@late",command="restart"} 1"#;
    admin.call("GET /metrics").contains(sample);
    admin.call("POST schedules/all@late/run").problem(409).code("schedule-held");
    admin.with("if-match", "*").call("DELETE schedules/all@late").problem(409);

    let browser = admin.log_in();
    browser.open("/schedules").expect(200).contains("2 clusters").lacks("all@late");
    browser.open("/schedules/all").expect(200).contains("all@late");
    browser.open("/schedules/all/edit").expect(200);
    browser.open("/clusters/late").expect(200).contains("consent-all");
    browser.post("/schedules/all@late/consent", &[]).expect(303);
    let queued = admin.call("POST schedules/all/run").expect(202).json();
    assert_eq!(queued["tasks"].as_array().unwrap().len(), 2);
    browser.post("/schedules/all/pause", &[]).expect(303);
    assert_eq!(admin.get("schedules/all@late")["definition"]["paused"], true);

    let saved = change_cluster(&admin, "late", json!({ "labels": {} }));
    assert_eq!(saved["ended_schedules"], json!(["all@late"]));
    admin.call("GET schedules/all@late").problem(404);
    browser.post("/schedules/all/remove", &[]).expect(303);
    assert!(admin.items("schedules?cluster=idle").is_empty());
}

#[test]
fn saved_arguments_of_a_later_cluster_are_checked() {
    let server = TestServer::start();
    let admin = server.admin();
    let request = json!({ "command": "backup", "arguments": { "store": "file:///mnt/backups" } });
    admin.send("PUT schedules/all", &yearly("env=prod", request)).expect(201);
    for (name, argument, value, alarm) in [
        ("purging", "keep-last", "2", "runs without its purge"),
        // The backup refuses this argument without a rule for the complete backups.
        ("faulty", "keep-incomplete", "2d", "fails its check"),
    ] {
        server.add_idle_cluster(name, json!({}));
        let changes =
            json!({ "arguments": { "backup": { argument: value } }, "labels": { "env": "prod" } });
        change_cluster(&admin, name, changes);
        let found = wait_for_alarm(&admin, &format!("all@{name}"));
        assert!(found.contains(alarm), "{found}");
    }
    change_cluster(&admin, "faulty", json!({ "arguments": {} }));
    wait_for("the alarm to end", || admin.get("schedules/all@faulty")["alarm"].is_null());
}

#[test]
fn protected_cluster_needs_its_name_when_the_schedule_is_saved() {
    let server = TestServer::start();
    let admin = server.admin();
    let settings = merged(&server.idle_settings(), json!({ "protect": true }));
    change_cluster(&admin, "idle", json!({ "settings": settings }));
    let refusal = admin.send("PUT schedules/all", &yearly("env=prod", command("restart")));
    assert_eq!(refusal.problem(422).code("consent-needed").json()["at"], "idle");
    let request = json!({ "command": "restart", "confirm": ["idle"] });
    admin.send("PUT schedules/all", &yearly("env=prod", request)).expect(201);
    admin.call("POST schedules/all@idle/run").expect(202);
}

#[test]
fn queued_task_loses_its_consent_when_its_label_is_gone() {
    let server = TestServer::empty(|_| {});
    let admin = server.admin();
    server.add_simulated_cluster("shop", 1, json!({ "env": "prod" }));
    admin.suspend("shop", "test");
    admin.send("PUT schedules/all", &yearly("env=prod", command("clear-snapshots"))).expect(201);
    let task = text(&admin.call("POST schedules/all/run").expect(202).json()["tasks"][0]["id"]);
    change_cluster(&admin, "shop", json!({ "labels": {} }));
    admin.call("DELETE clusters/shop/suspension").expect(204);
    let ended = admin.finish(&task, "failed");
    assert!(text(&ended["error"]["text"]).contains("has no consent"), "{ended}");
}
