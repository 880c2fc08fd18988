//! Every route against every kind of caller. The routes come from the OpenAPI document, which is
//! generated from the route table, so a new route fails here until it has a row in `RULES`.
use super::{
    client::{Answer, Client, command, merged, text, wait_for, yearly},
    templates::{add_template, creation, template_body},
    test_server::TestServer,
};
use Allowed::{Admins, Everybody, Machines, Operators, OperatorsInScope, Viewers, ViewersInScope};
use quorate_store::sha256_hex;
use serde_json::{Value, json};
use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
};

/// The callers that may use a route. A higher role includes the lower ones.
#[derive(Clone, Copy)]
enum Allowed {
    Everybody,
    Viewers,
    /// A token with another scope is told that there is no such object.
    ViewersInScope,
    Operators,
    OperatorsInScope,
    /// Only those without a scope.
    Admins,
    /// No token, only a machine's key.
    Machines,
}

/// Each route, its callers, and the status that they get.
const RULES: &[(&str, Allowed, u16)] = &[
    ("GET /livez", Everybody, 200),
    ("GET /readyz", Everybody, 200),
    ("HEAD /livez", Everybody, 200),
    ("HEAD /readyz", Everybody, 200),
    ("GET alarms", Viewers, 200),
    ("GET openapi.json", Everybody, 200),
    ("GET /metrics", Viewers, 200),
    ("GET me", Viewers, 200),
    ("GET commands", Viewers, 200),
    ("GET plugins", Viewers, 200),
    ("GET events", Viewers, 200),
    ("PUT blobs/{digest}", Operators, 204),
    ("GET templates", Viewers, 200),
    ("GET templates/{template}", ViewersInScope, 200),
    ("PUT templates/{template}", Admins, 201),
    ("DELETE templates/{template}", Admins, 204),
    ("POST templates/{template}/plan", OperatorsInScope, 200),
    ("POST templates/{template}/clusters", OperatorsInScope, 202),
    ("GET clusters", Viewers, 200),
    ("GET clusters/{cluster}", ViewersInScope, 200),
    ("PUT clusters/{cluster}", Admins, 201),
    ("DELETE clusters/{cluster}", Admins, 204),
    ("GET clusters/{cluster}/health", ViewersInScope, 200),
    ("GET clusters/{cluster}/coverage", ViewersInScope, 200),
    // The cluster has no store.
    ("GET clusters/{cluster}/backups", ViewersInScope, 409),
    ("GET clusters/{cluster}/repairs", ViewersInScope, 200),
    ("GET clusters/{cluster}/topology", ViewersInScope, 200),
    ("GET clusters/{cluster}/checkup", ViewersInScope, 200),
    ("GET clusters/{cluster}/doctor", ViewersInScope, 200),
    ("GET clusters/{cluster}/nodes", ViewersInScope, 200),
    ("GET clusters/{cluster}/nodes/{node}/log", OperatorsInScope, 200),
    ("GET clusters/{cluster}/logs", OperatorsInScope, 200),
    ("GET clusters/{cluster}/queue", ViewersInScope, 200),
    ("POST clusters/{cluster}/plan", OperatorsInScope, 200),
    ("POST clusters/{cluster}/cql", ViewersInScope, 200),
    ("POST clusters/{cluster}/stress", OperatorsInScope, 200),
    ("DELETE clusters/{cluster}/stress", OperatorsInScope, 204),
    ("PUT clusters/{cluster}/suspension", OperatorsInScope, 200),
    ("DELETE clusters/{cluster}/suspension", OperatorsInScope, 204),
    ("PUT clusters/{cluster}/waivers/{kind}", Admins, 204),
    ("DELETE clusters/{cluster}/waivers/{kind}", Admins, 204),
    ("GET tasks", Viewers, 200),
    ("POST tasks", OperatorsInScope, 202),
    ("GET tasks/{task}", ViewersInScope, 200),
    ("POST tasks/{task}/instructions", OperatorsInScope, 200),
    ("POST tasks/{task}/continue", OperatorsInScope, 202),
    ("POST tasks/{task}/approve", OperatorsInScope, 200),
    ("GET tasks/{task}/preview", OperatorsInScope, 200),
    ("GET runbooks", Viewers, 200),
    ("POST runbooks", OperatorsInScope, 202),
    ("POST runbook-checks", OperatorsInScope, 204),
    ("GET runbooks/{runbook}", ViewersInScope, 200),
    ("POST runbooks/{runbook}/continue", OperatorsInScope, 204),
    ("POST runbooks/{runbook}/approve", OperatorsInScope, 204),
    ("POST runbooks/{runbook}/cancel", OperatorsInScope, 204),
    ("POST tasks/{task}/front", OperatorsInScope, 200),
    // The task has no findings.
    ("DELETE tasks/{task}/alarm", OperatorsInScope, 409),
    ("GET tasks/{task}/events", ViewersInScope, 200),
    ("GET tasks/{task}/journal", ViewersInScope, 200),
    ("GET tasks/{task}/job", ViewersInScope, 200),
    ("GET tasks/{task}/calls", ViewersInScope, 200),
    ("GET tasks/{task}/explain/{node}", ViewersInScope, 200),
    ("GET tasks/{task}/nodes", ViewersInScope, 200),
    ("GET tasks/{task}/nodes/{node}/out", ViewersInScope, 200),
    ("GET tasks/{task}/nodes/{node}/err", ViewersInScope, 200),
    ("GET schedules", Viewers, 200),
    ("GET schedules/{schedule}", ViewersInScope, 200),
    ("GET schedules/{schedule}/slots", ViewersInScope, 200),
    ("PUT schedules/{schedule}", OperatorsInScope, 201),
    ("DELETE schedules/{schedule}", OperatorsInScope, 204),
    ("POST schedules/{schedule}/run", OperatorsInScope, 202),
    // The schedule has no labels.
    ("POST schedules/{schedule}/consent", OperatorsInScope, 409),
    ("GET findings", Viewers, 200),
    ("GET findings/{finding}", ViewersInScope, 200),
    ("POST findings/{finding}/decision", OperatorsInScope, 200),
    ("GET healing", Viewers, 200),
    // Nothing has tripped.
    ("POST healing/reset", Admins, 409),
    ("POST check-ins", Machines, 200),
    ("GET check-ins", Viewers, 200),
    ("DELETE check-ins/{machine}", Admins, 204),
    ("GET join-tokens", Admins, 200),
    ("POST join-tokens", Admins, 201),
    ("DELETE join-tokens/{token}", Admins, 204),
    // This server has no single sign-on.
    ("POST logins", Everybody, 409),
    ("DELETE me/login", Viewers, 409),
    ("GET people", Admins, 200),
    ("DELETE people/{person}/logins", Admins, 404),
    ("GET tokens", Admins, 200),
    ("POST tokens", Admins, 201),
    ("DELETE tokens/{token}", Admins, 204),
    ("GET audit", Admins, 200),
    ("GET audit/state", Admins, 200),
    ("GET audit/archive", Admins, 200),
    // No entry has that hash.
    ("POST audit/archive", Admins, 409),
    ("POST tokens/{token}/revoke", Admins, 200),
    ("GET tokens/{token}/work", Admins, 200),
    ("POST tokens/{token}/pause", Admins, 200),
    ("GET review", Admins, 200),
    // Nothing was restored.
    ("POST review/accept", Admins, 409),
    ("GET servers", Viewers, 200),
    // A lone server cannot hand over.
    ("PUT servers/{server}/drain", Admins, 409),
    ("DELETE servers/{server}/drain", Admins, 409),
];

/// Returns the method and the path of every route.
fn routes(client: &Client) -> Vec<(String, String)> {
    let (document, mut routes) = (client.get("openapi.json"), Vec::new());
    for (path, methods) in document["paths"].as_object().unwrap() {
        for method in methods.as_object().unwrap().keys() {
            routes.push((method.to_uppercase(), path.trim_start_matches("/api/v1/").into()));
        }
    }
    routes
}

fn create_callers(admin: &Client) -> BTreeMap<&'static str, Client> {
    let all = json!({ "allow_shell": true, "allow_cql": true, "allow_stress": true });
    let scope = |env: &str| merged(&all, json!({ "labels": { "env": env } }));
    let tokens = [
        ("expired", "admin", json!({ "expires_in": "1s" })),
        ("revoked", "admin", json!({})),
        ("viewer", "viewer", json!({ "allow_shell": true, "allow_cql": true })),
        ("operator", "operator", all.clone()),
        ("scoped-operator", "operator", scope("prod")),
        ("scoped-admin", "admin", scope("prod")),
        ("outsider", "admin", scope("other")),
    ];
    let mut callers = BTreeMap::from(
        tokens.map(|(name, role, options)| (name, admin.create_token(name, role, options))),
    );
    callers.insert("none", admin.with_secret(""));
    callers.insert("wrong", admin.with_secret(&format!("qrt_{}", "A".repeat(43))));
    callers.insert("admin", admin.clone());
    callers["revoked"].get("me");
    admin.call("DELETE tokens/revoked").expect(204);
    wait_for("the token to expire", || callers["expired"].call("GET me").status == 401);
    callers
}

/// Returns the status of a caller's refusal, and its code's beginning; `None` if it is allowed.
fn refusal(allowed: Allowed, caller: &str) -> Option<(u16, &'static str)> {
    match (allowed, caller) {
        (Everybody, _) => None,
        (Machines, _) => Some((401, "no-machine-key")),
        (_, "none") => Some((401, "no-token")),
        (_, "wrong" | "revoked") => Some((401, "wrong-token")),
        (_, "expired") => Some((401, "expired-token")),
        (_, "admin") => None,
        (Admins, _) | (Operators | OperatorsInScope, "viewer") => Some((403, "role-needed")),
        (ViewersInScope | OperatorsInScope, "outsider") => Some((404, "unknown-")),
        _ => None,
    }
}

fn machine_report() -> Value {
    let key = format!("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI{}", "A".repeat(43));
    json!({
        "addresses": ["127.0.0.1"], "host_keys": [key], "has_data": false,
        "boot_id": "", "release": "", "data_center": "", "rack": "",
    })
}

/// A request that only its token can make fail.
struct ValidRequest {
    line: String,
    body: Value,
}

impl ValidRequest {
    fn send(&self, caller: &Client) -> Answer {
        match self.line.starts_with("DELETE") {
            true => caller.with("if-match", "*").call(&self.line),
            false if self.line.starts_with("GET") => caller.call(&self.line),
            false => caller.send(&self.line, &self.body),
        }
    }
}

/// A server with an object of each kind.
struct Objects {
    server: TestServer,
    admin: Client,
    /// The creator of the tasks, who is none of the callers.
    author: Client,
    node: String,
    finished_task: String,
    counter: Cell<u32>,
}

impl Objects {
    fn new() -> Self {
        let (server, labels) = (TestServer::start(), json!({ "env": "prod" }));
        let admin = server.admin();
        server.add_idle_cluster("spare", labels.clone());
        let node = server.add_simulated_cluster("prod", 1, labels.clone());
        // Its second data center has no seed, which gives a finding.
        server.add_simulated_cluster("faulty", 2, labels);
        admin.add_schedule("yearly", "idle");
        add_template(&server);
        let finished_task = admin.submit("prod", command("status"));
        admin.finish(&finished_task, "done");
        let author = admin.create_token("author", "operator", json!({}));
        Self { server, admin, author, node, finished_task, counter: Cell::new(0) }
    }

    /// Returns an open finding. A declined one comes back when its rule is turned off and on.
    fn open_finding(&self) -> String {
        let set_rule = |mode: &str| {
            let saved = self.admin.get("clusters/faulty");
            let rule =
                json!({ "heal": format!("seeds-drift={mode}"), "heal-wait": "seeds-drift=0s" });
            let body =
                json!({ "settings": merged(&saved["settings"], rule), "labels": saved["labels"] });
            self.admin
                .with("if-match", "*")
                .send("PUT clusters/faulty?check=false", &body)
                .expect(200);
        };
        let findings = |state: &str| self.admin.items(&format!("findings?state={state}"));
        if findings("open").is_empty() {
            set_rule("off");
            wait_for("the finding to end", || findings("declined").is_empty());
            set_rule("propose");
            wait_for("a finding", || !findings("open").is_empty());
        }
        text(&findings("open")[0]["id"])
    }

    fn body(&self, route: &str, new_name: &str) -> Value {
        match route {
            "PUT clusters/{cluster}" => json!({ "settings": self.server.idle_settings() }),
            "POST clusters/{cluster}/plan" => command("status"),
            "POST clusters/{cluster}/cql" => json!({ "statements": "SELECT * FROM system.local" }),
            "POST clusters/{cluster}/stress" => json!({ "remove": true }),
            "PUT clusters/{cluster}/suspension" => json!({ "reason": "a", "duration": "1h" }),
            "PUT clusters/{cluster}/waivers/{kind}" => json!({ "reason": "a" }),
            "POST tasks" => json!({ "cluster": "idle", "request": command("status") }),
            "POST runbooks" | "POST runbook-checks" => {
                json!({ "name": new_name, "steps": [command("status")], "groups": [["idle"]] })
            }
            "POST runbooks/{runbook}/approve" => json!({ "steps": {} }),
            "POST tasks/{task}/instructions" => json!({ "instruction": "cancel" }),
            "PUT schedules/{schedule}" => yearly("idle", command("status")),
            "POST findings/{finding}/decision" => json!({ "decision": "decline" }),
            "POST audit/archive" => json!({ "seq": 1, "hash": sha256_hex(b"") }),
            "POST check-ins" => machine_report(),
            "PUT templates/{template}" => template_body(),
            "POST templates/{template}/plan" => creation(new_name),
            "POST templates/{template}/clusters" => {
                let later = json!({ "between": ["2090-01-07 UTC"] });
                json!({ "request": merged(&creation(new_name), later) })
            }
            "POST join-tokens" => {
                json!({ "name": new_name, "cluster": "prod", "data_center": "dc1" })
            }
            "POST tokens" => json!({ "name": new_name, "role": "viewer" }),
            _ => json!({}),
        }
    }

    /// Creates the object that a request changes or uses up. Returns its name.
    fn create_target(&self, route: &str, name: &str) -> Option<String> {
        let Self { server, admin, author, .. } = self;
        let create = |route| admin.send(route, &self.body(route, name)).expect(201).json();
        match route {
            "PUT clusters/{cluster}" | "PUT schedules/{schedule}" => {}
            "DELETE clusters/{cluster}" => server.add_idle_cluster(name, json!({ "env": "prod" })),
            "DELETE schedules/{schedule}" | "POST schedules/{schedule}/run" => {
                admin.add_schedule(name, "idle")
            }
            _ if route.contains(" tokens/{token}") => drop(create("POST tokens")),
            "PUT templates/{template}" => {}
            "DELETE templates/{template}" => {
                admin.send(&format!("PUT templates/{name}"), &template_body()).expect(201);
            }
            "DELETE join-tokens/{token}" => drop(create("POST join-tokens")),
            "DELETE check-ins/{machine}" => {
                let key = format!("qrm_{}", sha256_hex(name.as_bytes()));
                let secret = text(&create("POST join-tokens")["secret"]);
                let machine = admin.with_secret(&key).with("join-token", &secret);
                machine.send("POST check-ins", &machine_report()).expect(200);
                return Some(sha256_hex(key.as_bytes())[..12].into());
            }
            "DELETE clusters/{cluster}/waivers/{kind}" => {
                let reason = json!({ "reason": "a" });
                admin.send("PUT clusters/spare/waivers/backup", &reason).expect(204);
                return Some("spare".into());
            }
            _ if route.ends_with("/suspension") => {
                admin.suspend("spare", "test");
                return Some("spare".into());
            }
            _ if route.contains("{runbook}") => {
                let started = admin.send("POST runbooks", &self.body("POST runbooks", name));
                return Some(text(&started.expect(202).json()["id"]));
            }
            "GET tasks/{task}/preview" => {
                return Some(author.submit("idle", json!({ "command": "status", "force": true })));
            }
            _ if route.starts_with("POST tasks/") => {
                let request = json!({ "command": "status", "force": route.ends_with("/approve") });
                let task = author.submit("idle", request);
                if route.ends_with("/continue") {
                    admin.stop(&task);
                }
                return Some(task);
            }
            _ => return None,
        }
        Some(name.into())
    }

    fn request(&self, route: &str) -> ValidRequest {
        let new_name = format!("new-{}", self.counter.replace(self.counter.get() + 1));
        let (mut target, body) =
            (self.create_target(route, &new_name), self.body(route, &new_name));
        let fill = |part: &str| match (part, target.take_if(|_| part.starts_with('{'))) {
            (_, Some(name)) => name,
            ("{cluster}", _) => "prod".into(),
            ("{template}", _) => "small".into(),
            ("{schedule}", _) => "yearly".into(),
            ("{kind}", _) => "backup".into(),
            ("{person}", _) => "ann".into(),
            ("{task}", _) => self.finished_task.clone(),
            ("{node}", _) => self.node.clone(),
            ("{finding}", _) => self.open_finding(),
            ("{digest}", _) => sha256_hex(body.to_string().as_bytes()),
            ("{server}", _) => text(&self.admin.get("servers")["answered_by"]),
            _ => part.into(),
        };
        let query = match route {
            "GET events" => "?follow=false",
            "PUT clusters/{cluster}" => "?check=false",
            "GET clusters/{cluster}/checkup" => "?quick=true",
            "GET clusters/{cluster}/repairs" => "?keyspace_name=shop",
            _ => "",
        };
        ValidRequest { line: Vec::from_iter(route.split('/').map(fill)).join("/") + query, body }
    }
}

#[test]
fn every_route_has_a_rule() {
    let server = TestServer::empty(|_| {});
    let lines = routes(&server.admin()).into_iter().map(|(method, path)| method + " " + &path);
    let (served, ruled) =
        (BTreeSet::from_iter(lines), RULES.iter().map(|rule| rule.0.into()).collect());
    assert_eq!(served.symmetric_difference(&ruled).next(), None);
}

#[test]
fn every_route_admits_exactly_its_callers() {
    let objects = Objects::new();
    let callers = create_callers(&objects.admin);
    let requests = Vec::from_iter(RULES.iter().map(|rule| objects.request(rule.0)));
    objects.server.assert_unchanged(|| {
        for (&(route, allowed, _), request) in RULES.iter().zip(&requests) {
            for (name, caller) in &callers {
                let Some((status, code)) = refusal(allowed, name) else { continue };
                let answer = request.send(caller);
                assert_eq!(answer.status, status, "{name}: {answer:?}");
                assert_eq!(answer.header("www-authenticate") == "Bearer", status == 401);
                let found = text(&answer.problem(status).json()["code"]);
                assert!(found.starts_with(code), "{name}: {route}: {found}");
            }
        }
    });
    let refused = objects.admin.audited("refused");
    for by in [Value::Null, json!("viewer"), json!("scoped-admin")] {
        assert!(refused.iter().any(|event| event["by"] == by), "no refusal of {by} is audited");
    }

    let is_shared = objects.admin.get("servers")["database"] == "postgresql";
    for &(route, allowed, status) in RULES {
        let status = if is_shared && route.starts_with("DELETE servers/") { 204 } else { status };
        for (name, caller) in callers.iter().filter(|(name, _)| refusal(allowed, name).is_none()) {
            let answer = objects.request(route).send(caller);
            assert_eq!(answer.status, status, "{name}: {answer:?}");
        }
    }
}

/// The router refuses a method before any token is read, so the two extremes stand for all callers.
#[test]
fn other_methods_are_refused_with_the_allowed_ones() {
    let server = TestServer::start();
    let (admin, mut paths) = (server.admin(), BTreeMap::<_, BTreeSet<_>>::new());
    for (method, path) in routes(&admin) {
        paths.entry(path.replace(['{', '}'], "")).or_default().insert(method);
    }
    let methods = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE"];
    server.assert_unchanged(|| {
        for (path, allowed) in &paths {
            for method in methods.into_iter().filter(|method| !allowed.contains(*method)) {
                for caller in [&admin, &admin.with_secret("")] {
                    let answer = caller.call(&format!("{method} {path}")).expect(405);
                    let listed = answer.header("allow").split(", ").map(String::from);
                    assert_eq!(&BTreeSet::from_iter(listed), allowed, "{path}");
                    if method != "HEAD" {
                        answer.problem(405).code("wrong-method");
                    }
                }
            }
        }
    });
}
