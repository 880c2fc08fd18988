//! The dashboard's logins and their cookies.
use super::{client::wait_for, test_server::TestServer};
use serde_json::json;

#[test]
fn wrong_token_is_refused_and_not_echoed() {
    let server = TestServer::empty(|_| {});
    let answer = server.admin().with_secret("").post_form("/login", &[("token", "qrt_wrong")]);
    assert_eq!(answer.header("set-cookie"), "");
    answer.expect(401).contains("does not know this token").lacks("qrt_wrong");
    assert_eq!(server.admin().audited("refused").len(), 1);
}

#[test]
fn login_leads_only_to_this_server() {
    let server = TestServer::empty(|_| {});
    let (stranger, pasted) =
        (server.admin().with_secret(""), format!(" {}\n", server.admin().secret));
    for (next, expected) in [
        ("/jobs?state=done", "/jobs?state=done"),
        ("//other.example", "/"),
        ("/\\other.example", "/"),
        ("/\t/other.example", "/"),
        ("https://other.example", "/"),
    ] {
        let answer = stranger.post_form("/login", &[("token", &pasted), ("next", next)]);
        assert_eq!(answer.expect(303).header("location"), expected);
    }
}

#[test]
fn cookie_is_secret_and_opens_only_pages() {
    let server = TestServer::empty(|options| options.behind_proxy = true);
    let admin = server.admin();
    let answer = admin.with_secret("").post_form("/login", &[("token", &admin.secret)]);
    assert!(
        answer.header("set-cookie").ends_with("; HttpOnly; SameSite=Lax; Secure"),
        "{answer:?}"
    );
    let browser = admin.log_in();
    let (_, value) = browser.cookie.split_once('=').unwrap();
    assert!(!value.contains(&admin.secret));
    admin.call("GET audit").contains("logged-in").lacks(value);
    browser.open("/").expect(200).lacks(value);
    browser.open("/api/v1/me").problem(401);
}

#[test]
fn login_survives_a_restart_and_ends_with_logout() {
    let mut server = TestServer::empty(|_| {});
    let mut browser = server.admin().log_in();
    browser.client = server.restart().with_secret("").with("cookie", &browser.cookie);
    browser.open("/").expect(200);
    let answer = browser.post("/logout", &[]).expect(303);
    assert!(answer.header("set-cookie").contains("Max-Age=0;"), "{answer:?}");
    browser.open("/").expect(303);
}

#[test]
fn login_ends_with_its_token() {
    let server = TestServer::empty(|_| {});
    let admin = server.admin();
    let browser = admin.create_token("ann", "viewer", json!({})).log_in();
    let mut live = browser.client.events("/");
    assert!(live.any(|(name, _)| name == "page"));
    admin.call("DELETE tokens/ann").expect(204);
    // A new token of the same name does not revive the login.
    admin.create_token("ann", "admin", json!({}));
    browser.open("/").expect(303);
    server.add_idle_cluster("later", json!({}));
    wait_for("the order to reload", || {
        let (name, data) = live.next().unwrap();
        assert!(!data.to_string().contains("later"), "{data}");
        name == "reload"
    });
    assert_eq!(live.next(), None);
}

#[test]
fn login_replaces_one_from_another_port() {
    let server = TestServer::empty(|_| {});
    let admin = server.admin();
    let cookie = admin.log_in().cookie.replace("login_0=", "login_1=");
    let browser = admin.with_secret("").with("cookie", &cookie);
    browser.call("GET /tokens").expect(200);
    let secret = admin.create_token("successor", "viewer", json!({})).secret;
    let answer = browser.post_form("/login", &[("token", &secret)]).expect(303);
    let second = answer.header("set-cookie").split(';').next().unwrap();
    browser.with("cookie", second).call("GET /tokens").expect(403);
    let logouts = admin.audited("logged-out");
    assert!(logouts.len() == 1 && logouts[0]["by"] == "admin", "{logouts:?}");
    admin.log_in().open("/audit").contains("logged out");
}
