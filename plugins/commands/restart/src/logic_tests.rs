use super::*;
use quorate_sdk::{
    CallError, NodeFacts, OnLost,
    testing::{Reply, Scripted, args, exit, facts, ok},
};
use serde_json::json;

fn run(node: &Node<Scripted>, args: &Args) -> Result<Outcome, Failure> {
    restart(&quorate_service::testing::expand_service(node, args)?, args)
}

fn healthy() -> Reply {
    Reply::Node(facts("UN"))
}

fn gone() -> Reply {
    Reply::Node(facts("DN"))
}

fn still_answers() -> Reply {
    Reply::Error(CallError::timed_out(5_000))
}

fn no_answer() -> Reply {
    Reply::Error(CallError::new("nodetool", "no such container"))
}

fn drained() -> Reply {
    let live = json!({"mode": "DRAINED", "serving": false});
    Reply::Node(NodeFacts { live: serde_json::from_value(live).unwrap(), ..facts("DN") })
}

/// A host whose service passes the check, and that then expects these calls.
fn checked(calls: impl IntoIterator<Item = (&'static str, Reply)>) -> Scripted {
    Scripted::new([("wait service-controllable", healthy())].into_iter().chain(calls))
}

/// A node that is up and runs this release.
fn node_with_version(host: &Scripted, version: Option<&str>) -> Node<Scripted> {
    let node = host.node("UN");
    let version = version.map(str::to_owned);
    Node::new(host.clone(), NodeFacts { version, ..facts("UN") }, node.context().clone())
}

#[test]
fn drains_stops_starts_and_waits() {
    let host = checked([
        ("nodetool disablebinary --force", ok()),
        ("nodetool drain", ok()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", gone()),
        ("shell service cassandra start", ok()),
        ("wait healthy", healthy()),
    ]);
    let end = run(&host.node("UN"), &args([("wait-timeout", json!(60_000))]));
    assert_eq!(end, Ok(Outcome::done("restarted, healthy after 42 s, 5.0.4")));
    assert_eq!(
        host.lines(),
        [
            "> closing client connections",
            "> draining",
            "> stopping",
            "> starting",
            "> waiting until healthy"
        ]
    );
    assert_eq!(host.limits(), [None, None, None, Some(5_000), Some(60_000)]);
    assert!(host.requests().iter().all(|request| request.options.on_lost == OnLost::Again));
    host.assert_finished();
}

#[test]
fn down_node_in_a_ring_change_is_left_alone() {
    let live = serde_json::from_value(json!({"mode": "JOINING"})).unwrap();
    let streaming = vec![("refresh n1", Reply::Node(NodeFacts { live, ..facts("DN") }))];
    let replaced = vec![("refresh n1", no_answer()), ("topology", Reply::Node(facts("UJ")))];
    let refusal = Reply::Error(CallError::timed_out(0));
    let removed = vec![("wait state not-removed", refusal)];
    for (state, calls) in [("DJ", vec![]), ("DL", removed), ("DN", streaming), ("DN", replaced)] {
        let (host, own) = (Scripted::new(calls), NodeFacts { host_id: None, ..facts(state) });
        let node = Node::new(host.clone(), own, host.node(state).context().clone());
        assert_eq!(run(&node, &args([])).unwrap_err().code, "refused");
        host.assert_finished();
    }
}

#[test]
fn node_that_died_in_its_decommission_is_started() {
    let host = Scripted::new([
        ("wait state not-removed", healthy()),
        ("wait service-controllable", healthy()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", Reply::Node(facts("DL"))),
        ("shell service cassandra start", ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("DL"), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn down_node_skips_drain_and_tolerates_failed_stop() {
    let host = Scripted::new([
        ("refresh n1", no_answer()),
        ("topology", healthy()),
        ("wait service-controllable", healthy()),
        ("shell service cassandra stop", exit(1, "not running\n")),
        ("refresh n1", no_answer()),
        ("shell service cassandra start", ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("DN"), &args([])).unwrap();
    assert_eq!(
        host.lines()[1],
        "warn: the node was already down, and stopping its service failed: exit status 1: not \
         running"
    );
    host.assert_finished();
}

#[test]
fn disablebinary_runs_only_from_5_0() {
    for version in [Some("3.0.29"), Some("3.11.17"), Some("4.1.9"), Some("odd"), None] {
        let host = checked([
            ("nodetool drain", ok()),
            ("shell service cassandra stop", ok()),
            ("wait stopped", gone()),
            ("shell service cassandra start", ok()),
            ("wait healthy", healthy()),
        ]);
        run(&node_with_version(&host, version), &args([])).unwrap();
        host.assert_finished();
    }
    for version in ["5.0.4", "5.0-rc1", "5.1-SNAPSHOT", "6.0", "10.0.0"] {
        let lost = Reply::Error(CallError::lost("the node was rebooted"));
        let host = checked([
            ("nodetool disablebinary --force", ok()),
            ("nodetool drain", lost),
            ("nodetool enablebinary", ok()),
        ]);
        run(&node_with_version(&host, Some(version)), &args([])).unwrap_err();
        host.assert_finished();
    }
}

#[test]
fn a_failing_drain_leaves_the_node_running() {
    let refused = || exit(1, "Connection refused");
    let host = checked([("nodetool drain", refused())]);
    let failure = run(&node_with_version(&host, Some("4.1.9")), &args([])).unwrap_err();
    let drain = "nodetool drain: exit status 1: Connection refused";
    assert_eq!(failure, Failure::new("exit", drain));
    host.assert_finished();

    let host = checked([
        ("nodetool disablebinary --force", ok()),
        ("nodetool drain", refused()),
        ("nodetool enablebinary", ok()),
    ]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert_eq!(failure, Failure::new("exit", drain));
    assert_eq!(host.lines().last().unwrap(), "> accepting client connections again");
    host.assert_finished();
}

#[test]
fn reports_failed_enablebinary() {
    let host = checked([
        ("nodetool disablebinary --force", Reply::Error(CallError::lost("no answer"))),
        ("nodetool drain", exit(1, "Connection refused")),
        ("nodetool enablebinary", exit(2, "the node is draining")),
    ]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert_eq!(
        failure,
        Failure::new(
            "exit",
            "clients may be unable to connect \
             (nodetool enablebinary: exit status 2: the node is draining): \
             nodetool drain: exit status 1: Connection refused"
        )
    );
    host.assert_finished();
}

#[test]
fn failed_disablebinary_only_warns() {
    let host = checked([
        ("nodetool disablebinary --force", exit(1, "unexpected")),
        ("nodetool drain", ok()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", gone()),
        ("shell service cassandra start", ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("UN"), &args([])).unwrap();
    assert_eq!(
        host.lines()[1],
        "warn: cannot close client connections before the drain: \
         nodetool disablebinary --force: exit status 1: unexpected"
    );
    host.assert_finished();
}

#[test]
fn failed_stop_reports_drained_node() {
    let host = checked([
        ("nodetool disablebinary --force", ok()),
        ("nodetool drain", ok()),
        ("shell service cassandra stop", exit(5, "timeout")),
        ("wait stopped", still_answers()),
    ]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert_eq!(
        failure.message,
        "Cassandra is drained on this node and serves no requests until it is restarted: \
         service cassandra stop: exit status 5: timeout"
    );
    host.assert_finished();
}

#[test]
fn failed_stop_prevents_start() {
    let host = checked([("shell svc stop", exit(5, "timeout")), ("wait stopped", still_answers())]);
    let given = args([("no-drain", json!(true)), ("service", json!("svc {verb}"))]);
    let failure = run(&host.node("UN"), &given).unwrap_err();
    assert_eq!(failure, Failure::new("exit", "svc stop: exit status 5: timeout"));
    host.assert_finished();
}

#[test]
fn failed_start_reports_stopped_node() {
    let host = checked([
        ("shell service cassandra stop", ok()),
        ("wait stopped", gone()),
        ("shell service cassandra start", exit(1, "bad yaml")),
    ]);
    let failure = run(&host.node("UN"), &args([("no-drain", json!(true))])).unwrap_err();
    assert_eq!(
        failure.message,
        "Cassandra is stopped on this node: service cassandra start: exit status 1: bad yaml"
    );
}

#[test]
fn fails_if_not_healthy_in_time() {
    let host = checked([
        ("nodetool disablebinary --force", ok()),
        ("nodetool drain", ok()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", gone()),
        ("shell service cassandra start", ok()),
        ("wait healthy", Reply::Error(CallError::timed_out(60_000))),
    ]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert_eq!(failure.message, "waiting until healthy: timed out after 60 s");
    assert_eq!((failure.code.as_str(), failure.extra.timeout_ms), ("timed-out", Some(60_000)));
}

#[test]
fn plan_rejects_service_without_verb() {
    for wrong in ["service cassandra stop", "", "'svc {verb}"] {
        let context = PlanContext {
            cluster: "test".into(),
            arguments: [("service".to_owned(), json!(wrong))].into(),
            ..Default::default()
        };
        assert_eq!(plan(&context).unwrap_err().code, "usage", "{wrong}");
    }
}

#[test]
fn only_a_dry_run_compares_settings() {
    let stages = |dry_run| plan(&PlanContext { dry_run, ..Default::default() }).unwrap().stages;
    assert_eq!(stages(false), []);
    assert_eq!(stages(true)[0].name, manifest().dry_run_stages[0]);
}

#[test]
fn refused_service_leaves_the_node_untouched() {
    let refusal = Reply::Error(CallError::new("service", "systemd has no unit casandra"));
    let host = Scripted::new([("wait service-controllable", refusal)]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert_eq!(failure, Failure::new("service", "systemd has no unit casandra"));
}

#[test]
fn stop_that_stops_nothing_fails_clearly() {
    let looks =
        (0..24).flat_map(|_| [("wait stopped", still_answers()), ("refresh n1", drained())]);
    let stop = [("nodetool drain", ok()), ("shell service cassandra stop", ok())];
    let host = checked(stop.into_iter().chain(looks));
    let failure = run(&node_with_version(&host, None), &args([])).unwrap_err();
    assert_eq!(failure.code, "service");
    let text = "service cassandra stop reported success, but Cassandra still runs after 120 s";
    assert!(failure.message.contains(text), "{failure}");
    host.assert_finished();
}

#[test]
fn nodetool_that_stops_with_its_container_is_no_failure() {
    let host = checked([
        ("nodetool drain", ok()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", still_answers()),
        ("refresh n1", no_answer()),
        ("shell service cassandra start", ok()),
        ("wait healthy", healthy()),
    ]);
    run(&node_with_version(&host, None), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn node_is_started_if_a_failed_stop_ended_it() {
    let host = checked([
        ("nodetool drain", ok()),
        ("shell service cassandra stop", exit(1, "timeout")),
        ("wait stopped", gone()),
        ("shell service cassandra start", ok()),
        ("wait healthy", healthy()),
    ]);
    run(&node_with_version(&host, None), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn denied_stop_shows_its_reason_and_names_sudo() {
    let said = "Failed to stop cassandra.service: Access denied\n\
                See system logs and 'systemctl status cassandra.service' for details.\n";
    let host = Scripted::new([
        ("refresh n1", drained()),
        ("topology", healthy()),
        ("wait service-controllable", healthy()),
        ("shell service cassandra stop", exit(4, said)),
        ("refresh n1", drained()),
    ]);
    let failure = run(&host.node("DN"), &args([])).unwrap_err();
    assert_eq!(
        failure.message,
        "service cassandra stop: exit status 4: Failed to stop cassandra.service: Access \
         denied (this account may not control the service: try --sudo)"
    );
}
