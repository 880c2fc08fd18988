//! Tokens that are limited to some clusters or commands.
use super::{
    client::{command, merged, yearly},
    test_server::TestServer,
};
use serde_json::json;

#[test]
fn scope_hides_other_clusters() {
    let server = TestServer::empty(|_| {});
    let admin = server.admin();
    let [own_task, hidden_task] = ["mine", "hidden"].map(|name| {
        server.add_idle_cluster(name, json!({ "team": name, "env": "prod" }));
        admin.add_schedule(&format!("of-{name}"), name);
        admin.submit(name, command("status"))
    });
    let scoped = admin.create_token("scoped", "operator", json!({ "labels": { "team": "mine" } }));
    let events = "events?after=0&follow=false";
    for path in ["clusters", "clusters?label=env=prod", "tasks", "schedules", "/metrics", events] {
        let line = format!("GET {path}");
        admin.call(&line).expect(200).contains("hidden");
        scoped.call(&line).expect(200).contains("mine").lacks("hidden").lacks(&hidden_task);
    }
    for path in ["tasks?cluster=hidden", "schedules?cluster=hidden", "clusters?label=team=hidden"] {
        assert!(scoped.items(path).is_empty(), "{path}");
    }
    let names = scoped.events(&format!("{events}&cluster=hidden")).map(|(name, _)| name);
    assert_eq!(Vec::from_iter(names), ["ready"]);
    // A prefix of both ids must not give the hidden task away.
    assert_eq!(scoped.get(&format!("tasks/{}", &own_task[..2]))["id"], own_task);
    let hidden = scoped.call("GET clusters/hidden").problem(404).body;
    assert_eq!(hidden.replace("hidden", "absent"), scoped.call("GET clusters/absent").body);
    server.assert_unchanged(|| {
        let editor = scoped.with("if-match", "*");
        editor.send("PUT schedules/of-hidden", &yearly("mine", command("status"))).problem(409);
        editor.send("PUT schedules/of-mine", &yearly("hidden", command("status"))).problem(404);
    });
    let by_label = json!({ "labels": { "env": "prod" }, "request": command("status") });
    scoped.send("POST tasks", &by_label).expect(202).contains("mine").lacks("hidden");
}

#[test]
fn scope_limits_commands() {
    let server = TestServer::start();
    let (admin, schedule) = (server.admin(), yearly("idle", command("restart")));
    admin.send("PUT schedules/restart", &schedule).expect(201);
    let task = admin.submit("idle", command("restart"));
    let limited = admin.create_token("limited", "admin", json!({ "commands": ["status"] }));
    limited.submit("idle", command("status"));
    server.assert_unchanged(|| {
        for answer in limited.submit_everywhere("idle", &command("restart")) {
            answer.problem(403);
        }
        for (line, body) in [
            ("POST tasks/ID/instructions", json!({ "instruction": "cancel" })),
            ("POST tasks/ID/front", json!({})),
            ("POST tasks/ID/continue", json!({})),
            ("POST schedules/restart/run", json!({})),
            ("PUT schedules/restart", yearly("idle", command("status"))),
            ("PUT schedules/restart", merged(&schedule, json!({ "paused": true }))),
            ("DELETE schedules/restart", json!({})),
            ("DELETE clusters/idle/suspension", json!({})),
            ("POST tokens", json!({ "name": "wider", "role": "admin" })),
        ] {
            limited.with("if-match", "*").send(&line.replace("ID", &task), &body).problem(403);
        }
    });
}
