//! The warning of a cluster without a backup or a repair, and its waiver.
use super::{client::wait_for, test_server::TestServer};
use serde_json::json;

#[test]
fn forgotten_cluster_warns_everywhere_unless_it_is_waived() {
    let server = TestServer::start();
    let (admin, reason) = (server.admin(), "a <b>cache</b>");
    let browser = admin.log_in();
    let metric = r#"quorate_cluster_forgotten{cluster="idle",kind="backup"}"#;
    let assert_warns = |warns: bool| {
        assert_eq!(admin.items("clusters")[0]["warnings"][0]["kind"] == "backup", warns);
        admin.call("GET /metrics").contains(&format!("{metric} {}", u8::from(warns)));
        for path in ["/", "/clusters/idle"] {
            let page = browser.open(path).expect(200).lacks(reason);
            assert_eq!(page.body.contains("no backup on record"), warns, "{path}");
        }
    };
    assert_warns(true);
    browser.post("/clusters/idle/waive?kind=backup", &[("reason-backup", reason)]).expect(303);
    assert_warns(false);
    let waivers = json!([{ "kind": "backup", "reason": reason, "by": "admin" }]);
    assert_eq!(admin.get("clusters/idle")["waivers"], waivers);
    assert_eq!(admin.audited("waived")[0]["reason"], reason);
    browser.post("/clusters/idle/end-waiver?kind=backup", &[]).expect(303);
    assert_warns(true);
    assert_eq!(admin.audited("waiver-ended")[0]["by"], "admin");
}

#[test]
fn forgotten_cluster_with_healthy_nodes_is_not_green() {
    let server = TestServer::empty(|_| {});
    server.add_simulated_cluster("shop", 1, json!({ "env": "prod" }));
    let browser = server.admin().log_in();
    wait_for("the warning", || browser.open("/").body.contains(">not covered<"));
}

#[test]
fn waiver_needs_a_known_kind_and_a_reason() {
    let server = TestServer::start();
    let admin = server.admin();
    server.assert_unchanged(|| {
        for (kind, reason) in [("drill", "a"), ("backup", " "), ("backup", "a\nb")] {
            let line = format!("PUT clusters/idle/waivers/{kind}");
            admin.send(&line, &json!({ "reason": reason })).problem(422);
        }
        admin.call("DELETE clusters/idle/waivers/repair").problem(409);
    });
}
