//! Single sign-on, from the callback to the rights of a person.
use super::{
    client::{Answer, Browser, Client, command, merged, text, wait_for, yearly},
    identity_provider::{IdentityProvider, id_token, new_key},
    test_server::TestServer,
};
use quorate_server::{ServerOptions, SignOn, sha256_hex};
use serde_json::{Value, json};
use std::{fs, sync::Arc};
use tempfile::NamedTempFile;

const SETTINGS: &str = "
client-id = 'quorate'
public-url = 'https://quorate.example'
group = [
  { name = 'admins', role = 'admin' },
  { name = 'testers', role = 'operator', labels = { env = 'test' }, allow-shell = true },
  { name = 'readers', role = 'viewer', labels = { env = 'prod' } },
  { name = 'flushers', role = 'admin', labels = { env = 'prod' }, commands = ['flush'] },
  { name = 'owners', role = 'admin', labels = { env = 'test' } },
]
";

fn cookie_of(answer: &Answer) -> String {
    answer.header("set-cookie").split(';').next().unwrap().into()
}

/// A login that has reached the provider.
struct Attempt {
    cookie: String,
    state: String,
    /// The claims of a valid ID token.
    claims: Value,
}

struct Setup {
    server: TestServer,
    provider: Arc<IdentityProvider>,
    sign_on: Arc<SignOn>,
    file: NamedTempFile,
}

impl Setup {
    fn start(configure: fn(&mut ServerOptions)) -> Self {
        let (provider, file) = (IdentityProvider::start(), NamedTempFile::new().unwrap());
        let settings = format!("\u{feff}issuer = '{}'{SETTINGS}", provider.url);
        fs::write(&file, settings.replace('\n', "\r\n")).unwrap();
        let sign_on = SignOn::open(file.path()).unwrap();
        let server = TestServer::empty(|options| {
            options.sign_on = Some(sign_on.clone());
            configure(options);
        });
        Self { server, provider, sign_on, file }
    }

    fn stranger(&self) -> Client {
        self.server.admin().with_secret("")
    }

    fn begin(&self) -> Attempt {
        let answer = self.stranger().call("GET /login/sso?next=/jobs").expect(303);
        let query = answer.header("location").split_once('?').unwrap().1;
        let query = Value::from_iter(form_urlencoded::parse(query.as_bytes()).into_owned());
        assert_eq!(query["code_challenge_method"], "S256");
        let claims = json!({
            "iss": self.provider.url, "aud": "quorate", "nonce": query["nonce"], "iat": 1,
            "exp": 9_000_000_000_u64, "sub": "1", "email": "ann@x", "email_verified": true,
            "groups": ["admins"],
        });
        Attempt { cookie: cookie_of(&answer), state: text(&query["state"]), claims }
    }

    fn call_back(&self, attempt: &Attempt, token: &str) -> Answer {
        let line = format!("GET /login/callback?state={}&code={token}", attempt.state);
        self.stranger().with("cookie", &attempt.cookie).call(&line)
    }

    fn finish(&self, attempt: &Attempt, changes: Value) -> Answer {
        let claims = merged(&attempt.claims, changes);
        let token = id_token(self.provider.key.lock().unwrap().as_ref(), &claims);
        self.call_back(attempt, &token)
    }

    fn browser(&self, changes: Value) -> Browser {
        let cookie = cookie_of(&self.finish(&self.begin(), changes).expect(303));
        let client = self.stranger().with("cookie", &cookie);
        Browser { form_token: client.call("GET /").field("form-token"), cookie, client }
    }

    /// Does what `quorate login` and its user do.
    fn terminal(&self, changes: Value) -> Client {
        let browser = self.browser(changes);
        let secret = format!("qrt_login_{}", sha256_hex(browser.cookie.as_bytes()));
        let body = json!({ "secret": secret });
        let poll = || self.stranger().send("POST logins", &body).expect(200).json();
        let (code, client) = (text(&poll()["code"]), self.stranger().with_secret(&secret));
        client.call("GET me").problem(401);
        let typed = code.to_lowercase().replace('-', " ");
        browser.post("/login/confirm", &[("code", &typed)]).expect(200);
        let first = poll();
        assert!(first["person"].is_string() && first == poll(), "{first}");
        client
    }
}

#[test]
fn callback_refuses_wrong_tokens_and_other_browsers() {
    let setup = Setup::start(|_| {});
    let (attempt, other) = (setup.begin(), setup.begin());
    let assert_refused = |answer: Answer, cause: &str| {
        assert_eq!(answer.expect(403).contains(cause).header("set-cookie"), "");
    };
    for (changes, cause) in [
        (json!({ "iss": "https://other.example" }), "Invalid issuer"),
        (json!({ "aud": "other" }), "Invalid audiences"),
        (json!({ "nonce": other.claims["nonce"] }), "Invalid nonce"),
        (json!({ "nonce": null }), "Invalid nonce"),
        (json!({ "exp": 2 }), "Expired"),
        (json!({ "groups": ["<sales>"] }), "has sent &lt;sales&gt;"),
    ] {
        assert_refused(setup.finish(&attempt, changes), cause);
    }
    for key in [Some(&new_key()), None] {
        let answer = setup.call_back(&attempt, &id_token(key, &attempt.claims));
        assert_refused(answer, "Signature verification failed");
    }
    let foreign = Attempt { cookie: attempt.cookie.clone(), ..other };
    assert_refused(setup.finish(&foreign, json!({})), "another browser");
    // The user info is about the subject `thin`.
    setup.finish(&attempt, json!({ "groups": null })).expect(503).contains("Invalid subject");
    assert!(setup.server.admin().items("people").is_empty());
    let done = setup.finish(&attempt, json!({ "groups": null, "sub": "thin" })).expect(303);
    let name = attempt.cookie.split_once('=').unwrap().0;
    assert!(done.head.contains(&format!("{name}=; Path=/; Max-Age=0")), "{}", done.head);
}

#[test]
fn beginning_a_login_does_not_ask_the_provider() {
    let setup = Setup::start(|_| {});
    setup.begin();
    let _stalled_provider = setup.provider.key.lock().unwrap();
    setup.stranger().call("GET /login/sso").expect(303);
}

#[test]
fn refused_client_raises_alarm_until_a_login() {
    let setup = Setup::start(|options| options.shared = None);
    let has_alarm = || {
        setup.server.skip_seconds(10);
        setup.server.admin().has_alarm("login-provider")
    };
    setup.call_back(&setup.begin(), "invalid_client").expect(403).contains("invalid_client");
    wait_for("the alarm", has_alarm);
    setup.browser(json!({}));
    wait_for("the alarm's end", || !has_alarm());
}

/// It ends them only if it has its database to itself.
#[test]
fn server_without_sign_on_refuses_logins() {
    let mut setup = Setup::start(|_| {});
    let (terminal, browser) = (setup.terminal(json!({})), setup.browser(json!({})));
    let admin = setup.server.restart_without_sign_on();
    admin.with_secret(&terminal.secret).call("GET me").problem(401);
    setup.stranger().with("cookie", &browser.cookie).call("GET /").expect(303);
    if setup.server.site().database.is_some() {
        wait_for("the alarm", || admin.call("GET alarms").body.contains("--sso"));
        assert_eq!(admin.items("people")[0]["logins"], 3);
    } else {
        wait_for("the logins' end", || admin.items("people")[0]["logins"] == 0);
    }
}

#[test]
fn login_survives_outage_new_key_and_other_process() {
    let mut setup = Setup::start(|options| options.shared = None);
    let (attempt, terminal) = (setup.begin(), setup.terminal(json!({})));
    let old_key = setup.provider.key.lock().unwrap().take();
    let admin = setup.server.restart();
    let has_alarm = || {
        setup.server.skip_seconds(10);
        admin.has_alarm("login-provider")
    };
    wait_for("the alarm", has_alarm);
    setup.stranger().call("GET /login/sso").expect(503).contains("log in with a token");
    admin.log_in().open("/").expect(200);
    assert_eq!(admin.with_secret(&terminal.secret).get("me")["person"], "ann@x");

    *setup.provider.key.lock().unwrap() = Some(new_key());
    wait_for("the alarm's end", || !has_alarm());
    setup.call_back(&attempt, &id_token(old_key.as_ref(), &attempt.claims)).expect(403);
    assert_eq!(setup.finish(&attempt, json!({})).expect(303).header("location"), "/jobs");
}

#[test]
fn groups_do_not_add_up() {
    let setup = Setup::start(|_| {});
    for name in ["test", "prod", "hidden"] {
        setup.server.add_idle_cluster(name, json!({ "env": name, "team": "a" }));
    }
    let ann = setup.terminal(json!({ "groups": ["readers", "testers"] }));
    let wider = setup.terminal(json!({ "groups": ["readers", "testers", "flushers"] }));
    assert_eq!(ann.items("clusters").len(), 2);
    wider.upload(b"only the second group may");
    for (cluster, needs_approval) in [("test", true), ("prod", false)] {
        let id = wider.submit(cluster, json!({ "command": "flush", "force": true }));
        assert_eq!(ann.get(&format!("tasks/{id}"))["approval"].is_object(), needs_approval);
    }
    wider.send("PUT schedules/flush", &yearly("prod", command("flush"))).expect(201);
    for caller in [&ann, &wider] {
        for (cluster, status) in [("prod", 403), ("hidden", 404)] {
            let task = json!({ "cluster": cluster, "request": command("status") });
            caller.send("POST tasks", &task).problem(status);
        }
        let task = json!({ "labels": { "team": "a" }, "request": command("status") });
        caller.send("POST tasks", &task).problem(403);
        caller.call("DELETE clusters/prod/suspension").problem(403);
        caller.call("GET tokens").problem(403);
    }
    ann.call("POST schedules/flush/run").problem(403).contains("cluster prod");
    // Her last task is the one on prod, whichever group asks.
    ann.send("POST tasks/last/instructions", &json!({ "instruction": "cancel" })).problem(403);
    assert_eq!(ann.items("tasks?state=queued").len(), 2);
}

#[test]
fn set_with_free_text_tries_the_next_group() {
    let setup = Setup::start(|_| {});
    setup.server.add_simulated_cluster("test", 1, json!({ "env": "test" }));
    let task = setup.server.admin().submit("test", command("repair"));
    setup.server.admin().finish(&task, "done");
    let body = json!({ "instruction": "set", "arguments": ["intensity=very low"] });
    let set = |groups: &[&str]| {
        let person = setup.terminal(json!({ "groups": groups }));
        person.send(&format!("POST tasks/{task}/instructions"), &body)
    };
    set(&["owners"]).problem(422).contains("--allow-shell");
    set(&["owners", "readers"]).problem(403).code("shell-not-allowed");
    // This is the command's own answer, so the text has reached it.
    set(&["owners", "testers"]).problem(422).contains("must be a number");
}

#[test]
fn tokens_and_logins_of_one_person_count_once() {
    let setup = Setup::start(|_| {});
    setup.server.add_idle_cluster("test", json!({ "env": "test" }));
    let (admin, ann) = (setup.server.admin(), setup.terminal(json!({})));
    let own = ann.create_token("own", "operator", json!({}));
    let given = admin.create_token("given", "operator", json!({ "person": "Ann@x" }));
    let renamed = setup.terminal(json!({ "email": "bob@x" }));
    let task = own.submit("test", json!({ "command": "status", "force": true }));
    assert_eq!([&own.get("me")["name"], &own.get("tasks/last")["by"]], ["own", "ann@x/own"]);
    let approve = format!("POST tasks/{task}/approve");
    for same in [&ann, &given, &renamed] {
        same.call(&approve).problem(403).code("own-task");
    }
    given.log_in().post(&format!("/jobs/{task}/approve"), &[]).expect(403);
    setup.terminal(json!({ "sub": "2", "email": "bob@x" })).call(&approve).expect(200);
    assert_eq!(admin.audited("task-approved")[0]["by"], "bob@x");
}

#[test]
fn logins_end_by_logout_admin_or_changed_group() {
    let setup = Setup::start(|_| {});
    let (admin, browser) = (setup.server.admin(), setup.browser(json!({})));
    let [first, second] = [(); 2].map(|()| setup.terminal(json!({})));
    let bob = setup.terminal(json!({ "sub": "2", "email": "bob@x", "groups": ["testers"] }));
    let eve = setup.terminal(json!({ "sub": "3", "email": "eve@x" }));
    let code = text(&admin.send("POST logins", &json!({ "secret": bob.secret })).json()["code"]);
    admin.log_in().post("/login/confirm", &[("code", &code)]).expect(403);
    browser.post("/login/confirm", &[("code", "AAAA-AAAA-AAAA-AAAA")]).expect(422);
    setup.stranger().post_form("/login", &[("token", &first.secret)]).expect(401);

    first.call("DELETE me/login").expect(204);
    first.call("GET me").problem(401).contains("quorate login");
    second.get("me");
    admin.call("DELETE people/ann@x/logins").expect(204);
    second.call("GET me").problem(401);
    browser.open("/").expect(303);

    let settings = fs::read_to_string(&setup.file).unwrap();
    fs::write(&setup.file, "issuer =").unwrap();
    assert!(setup.sign_on.reload().is_err());
    bob.get("me");
    fs::write(&setup.file, settings.replace("'operator'", "'viewer'")).unwrap();
    setup.sign_on.reload().unwrap();
    bob.call("GET me").problem(401);
    wait_for("the login's end", || admin.items("people")[1]["logins"] == 0);
    eve.get("me");
}
