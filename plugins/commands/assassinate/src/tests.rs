//! The command against a scripted host.
use quorate_membership::testing::{plan_context, ring};
use quorate_sdk::{
    Outcome, PlanContext,
    testing::{BEGIN_OF_2026, Reply, Scripted, args, exit, ok, printed},
};
use serde_json::json;

type Call = (&'static str, Reply);
const GOSSIP: &str = "script [] gossip 192.0.2.9 {quorate:nodetool}";
const ASSASSINATE: &str = "nodetool assassinate 192.0.2.9";

fn gossip(fields: &str) -> Call {
    (GOSSIP, printed(&format!("= 192.0.2.9 {fields}")))
}

fn expires_in(ms: u64) -> Call {
    gossip(&format!("STATUS:1:LEFT,5,{}", BEGIN_OF_2026 + ms))
}

fn run(stage: &str, calls: &[Call]) -> Result<Outcome, String> {
    let host = Scripted::new(calls.to_vec());
    let end = crate::run(&host.node_in(stage, "UN"), &args([("node", "192.0.2.9".into())]));
    host.assert_finished();
    end.map_err(|failure| failure.message)
}

#[test]
fn member_needs_its_host_id_as_consent() {
    for (node, consent, expected) in [
        ("n1", Some("id1"), "to remove a live node"),
        ("n2", None, "add --confirm-host-id id2"),
        ("n2", Some("id1"), "add --confirm-host-id id2"),
        ("db9'", None, "that `nodetool gossipinfo` shows"),
        ("192.0.2.9", Some("id2"), "leave out --confirm-host-id"),
        ("n2", Some("id2"), "check cleanup block-old assassinate verify"),
        ("192.0.2.9", None, "check assassinate survey retry verify"),
    ] {
        let arguments = json!({"node": node, "accept-data-loss": consent});
        let arguments = serde_json::from_value(arguments).unwrap();
        let text = match crate::plan(&PlanContext { arguments, ..plan_context(&["UN", "DN"]) }) {
            Ok(plan) => Vec::from_iter(plan.stages.into_iter().map(|stage| stage.name)).join(" "),
            Err(failure) => failure.message,
        };
        assert!(text.ends_with(expected), "{text}");
    }
}

#[test]
fn refusal_names_the_end_of_72_hours() {
    let message = run("check", &[expires_in(1)]).unwrap_err();
    assert!(message.contains("left the ring at 2025-12-29 00:00:00 UTC"), "{message}");
    assert!(message.ends_with("allowed from 2026-01-01 00:00:01 UTC"), "{message}");
    assert!(matches!(run("check", &[expires_in(0)]), Ok(Outcome::Done(_))));
    assert!(matches!(run("check", &[(GOSSIP, ok())]), Ok(Outcome::Skipped(_))));
}

#[test]
fn refuses_live_endpoint() {
    for stage in ["check", "assassinate"] {
        let calls = [gossip("heartbeat:1"), ("sleep 5000", ok()), gossip("heartbeat:6")];
        assert!(run(stage, &calls).unwrap_err().starts_with("192.0.2.9 is alive"));
    }
    let alive = exit(2, "error: Endpoint still alive: /192.0.2.9 heartbeat changed\n\tat x");
    let end = run("assassinate", &[expires_in(0), (ASSASSINATE, alive)]);
    assert!(end.unwrap_err().starts_with("192.0.2.9 is alive"));
}

#[test]
fn fresh_left_entry_is_success() {
    let end = run("retry", &[expires_in(0), (ASSASSINATE, exit(2, "")), expires_in(9000)]);
    assert_eq!(end, Ok(Outcome::done("assassinated 192.0.2.9")));
    assert!(matches!(run("retry", &[expires_in(9000)]), Ok(Outcome::Skipped(_))));
}

#[test]
fn surviving_entry_fails_with_delete_statements() {
    let message = run("verify", &[expires_in(0), ("sleep 3000", ok()), expires_in(0)]).unwrap_err();
    assert!(message.ends_with("DELETE FROM system.peers_v2 WHERE peer = '192.0.2.9';"));
}

#[test]
fn new_left_entry_is_not_a_heartbeat() {
    let left = || expires_in(90_000);
    let calls = [gossip("generation:1"), ("sleep 5000", ok()), left(), (ASSASSINATE, ok()), left()];
    assert!(run("retry", &calls).is_ok());
}

#[test]
fn member_plan_has_exceptions_and_asks_for_a_repair() {
    let given = json!({"node": "n2", "accept-data-loss": "id2", "accept-fewer-replicas": ["shop"]});
    let arguments = serde_json::from_value(given).unwrap();
    let plan = crate::plan(&PlanContext { arguments, ..plan_context(&["UN", "DN"]) }).unwrap();
    let asking = plan.stages.iter().filter(|stage| stage.no_way_back.is_some());
    assert_eq!(Vec::from_iter(asking.map(|stage| &stage.name)), ["cleanup"]);
    assert_eq!(plan.stages[3].accept_fewer_replicas, ["shop"]);
    assert!(plan.stages[4].notes[0].text().contains("quorate repair"));
}

#[test]
fn unchecked_join_refuses_only_the_cleanup() {
    let all = ring(&["UN", "UN far", "DN"]);
    let check = |no_cleanup: bool| {
        let host = Scripted::new([
            ("peer-script n1 [] join 192.0.2.1", ok()),
            ("peer-script n3 [] join 192.0.2.3", printed("checked no")),
        ]);
        let args = args([("no-cleanup", no_cleanup.into())]);
        crate::check::check_joins(&host.node("UN"), &args, &all, &all[2])
    };
    assert!(check(false).unwrap_err().message.ends_with("--no-cleanup"));
    assert_eq!(check(true), Ok(()));
}
