//! The pages of a cluster's nodes, backups and repairs.
use super::{
    client::{Answer, Browser, command, text, wait_for},
    test_server::TestServer,
};
use serde_json::json;

/// Returns a page once the server's reads have added a text to it.
#[track_caller]
fn open_with(browser: &Browser, path: &str, part: &str) -> Answer {
    wait_for(part, || browser.open(path).expect(200).body.contains(part));
    browser.open(path)
}

#[test]
fn node_page_shares_its_read_and_respects_roles() {
    let server = TestServer::empty(|_| {});
    server.add_simulated_cluster("shop", 1, json!({ "env": "prod" }));
    let admin = server.admin();
    let address = text(&admin.get("clusters/shop")["nodes"][0]["address"]);
    let node = format!("/clusters/shop/nodes/{address}");
    let log = format!("{node}?log=all");
    let viewer = admin.create_token("viewer", "viewer", json!({})).log_in();
    let limited =
        admin.create_token("limited", "operator", json!({ "commands": ["node-stop"] })).log_in();

    let first = open_with(&viewer, &node, "<b>0</b><span>compactions run or wait");
    let first = first.contains("commitlog").contains("streams no data").lacks("command=");
    let second = limited.open(&node).contains("command=node-stop").lacks("command=restart");
    let read_at = |page: Answer| page.between("Read <time", ">");
    assert_eq!(read_at(first), read_at(second));
    admin.log_in().open(&node).contains("command=repair").contains("command=restart");
    viewer.open(&log).expect(403);
    open_with(&limited, &log, "Startup complete");
    viewer.open("/clusters/shop/nodes/absent").expect(404);

    let scope = json!({ "labels": { "env": "other" } });
    let outsider = admin.create_token("outsider", "admin", scope).log_in();
    for path in [node.as_str(), "/clusters/shop/backups", "/clusters/shop/repairs"] {
        outsider.open(path).expect(404);
    }
    outsider.post("/clusters/shop/refresh", &[]).expect(404);
}

#[test]
fn unknown_backups_are_never_an_empty_list() {
    let server = TestServer::start();
    let (admin, mut settings) = (server.admin(), server.idle_settings());
    let browser = admin.log_in();
    open_with(&browser, "/", "no backup known");
    admin.call("GET clusters/idle/backups").problem(409).code("no-store");
    open_with(&browser, "/clusters/idle/backups", "has no saved store").lacks("No backups yet");

    settings["store"] = json!(format!("file://{}", server.path("store").display()));
    admin.send("PUT clusters/dead?check=false", &json!({ "settings": settings })).expect(201);
    admin.call("GET clusters/dead/backups?refresh=true").problem(424);
    browser.open("/clusters/dead/backups").contains("notice bad").lacks("No backups yet");
}

#[test]
fn repairs_page_lists_only_repair_jobs() {
    let server = TestServer::start();
    let admin = server.admin();
    let [repair, other] = ["repair", "status"].map(|name| admin.submit("idle", command(name)));
    admin.log_in().open("/clusters/idle/repairs").expect(200).contains(&repair).lacks(&other);
}
