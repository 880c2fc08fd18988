//! The places that show an alarm about the server itself.
use super::{
    client::{Client, text, wait_for},
    test_clock::TestClock,
    test_server::TestServer,
};
use serde_json::json;
use std::{fs, time::Duration};

#[test]
fn unwritable_output_is_shown_everywhere_until_it_is_fixed() {
    let server = TestServer::empty(|options| options.probe_interval = Duration::from_secs(1));
    let (admin, jobs) = (server.admin(), server.path("home/jobs"));
    let alarm =
        |client: &Client| client.items("alarms").into_iter().find(|it| it["kind"] == "job-storage");
    let metric = r#"quorate_server_alarms{kind="job-storage",severity="critical"}"#;
    if jobs.exists() {
        fs::remove_dir(&jobs).unwrap();
    }
    fs::write(&jobs, "").unwrap();
    wait_for("the alarm", || alarm(&admin).is_some());
    assert!(text(&alarm(&admin).unwrap()["text"]).contains("home/jobs"));
    admin.call("GET /metrics").contains(&format!("{metric} 1"));
    let browser = admin.log_in();
    browser.open("/queues").contains("cannot write output");
    assert!(browser.live_page("/").contains("cannot write output"));

    let scoped = admin.create_token("scoped", "viewer", json!({ "labels": { "env": "prod" } }));
    for answer in [scoped.call("GET alarms"), scoped.log_in().open("/")] {
        answer.contains("tell an admin").lacks("home/jobs");
    }

    fs::remove_file(&jobs).unwrap();
    wait_for("its end", || alarm(&admin).is_none());
    admin.call("GET /metrics").contains(&format!("{metric} 0"));
    browser.open("/queues").lacks("cannot write output");
}

#[test]
fn expiring_token_alarms_until_it_is_revoked() {
    let server = TestServer::empty(|options| options.probe_interval = Duration::from_secs(1));
    let admin = server.admin();
    let has_alarm = || admin.has_alarm("token");
    admin.create_token("scraper", "viewer", json!({ "expires_in": "12d" }));
    TestClock::current().set_days_ahead(11);
    if server.uses_postgres() {
        // The server keeps the database's time.
        wait_for("the clock's alarm", || admin.has_alarm("clock"));
        return assert!(!has_alarm());
    }
    wait_for("the alarm", has_alarm);
    admin
        .call("GET /metrics")
        .contains(r#"quorate_server_alarms{kind="token",severity="warning"} 1"#);
    admin.call("DELETE tokens/scraper").expect(204);
    wait_for("its end", || !has_alarm());
}
