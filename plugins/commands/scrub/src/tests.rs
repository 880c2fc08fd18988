//! The command against a scripted host.
use crate::{plan, run};
use quorate_sdk::{
    Args, CallError, Content, Failure, FileFacts, Node, NodeFacts, Outcome, PlanContext,
    RunContext, STAYS_OUT,
    testing::{Reply, Scripted, exit, facts, ok, printed},
};
use serde_json::{Value, json};
use std::collections::BTreeMap;

type Calls = Vec<(&'static str, Reply)>;
const REPAIR: &str = "nodetool repair -full -st 0 -et 9 shop orders";
const ALL_UP: &str = "UN 3 192.0.2.1";
const IDLE: &str = "pending tasks: 0\n";
const CLOSED: &str = "JVM_OPTS=\"$JVM_OPTS -Dcassandra.start_native_transport=false \
                      -Dcassandra.start_rpc=false\" # quorate until-repaired:shop.orders\n";
const BLOCKED: &str = "JVM_OPTS=\"$JVM_OPTS -Dcassandra.config.loader=\
                       being_scrubbed_by_quorate_job_job\" # quorate until-scrubbed\n";

fn arguments(given: Value) -> BTreeMap<String, Value> {
    let usual = json!({"keyspace-name": "shop", "table": "orders", "mode": "delete"});
    [usual, given].iter().flat_map(|it| it.as_object().unwrap().clone()).collect()
}

fn run_stage(mode: &str, attempt: u32, calls: &[Calls]) -> Result<Outcome, Failure> {
    run_on(&Scripted::new(calls.concat()), mode, attempt)
}

fn run_on(host: &Scripted, mode: &str, attempt: u32) -> Result<Outcome, Failure> {
    let context = RunContext { attempt, ..host.node_in(mode, "UN").context().clone() };
    let args = Args::new(arguments(json!({"mode": mode, "all-sstables": mode == "delete"})));
    let end = run(&Node::new(host.clone(), facts("UN"), context), &args);
    host.assert_finished();
    end
}

fn online_node_of_4_1(host: &Scripted) -> Node<Scripted> {
    let facts = NodeFacts { version: Some("4.1.9".into()), ..facts("UN") };
    Node::new(host.clone(), facts, host.node_in("online", "UN").context().clone())
}

fn up() -> Reply {
    Reply::Node(facts("UN"))
}

fn lost() -> Reply {
    Reply::Error(CallError::lost("gone"))
}

fn found() -> Calls {
    let yaml =
        Content { bytes: "data_file_directories:\n  - /d\n".into(), facts: Default::default() };
    vec![
        ("service check-may-start", ok()),
        ("script [] paths", printed("conf /c\nyaml /c/cassandra.yaml\nhome /h\nstorage /h/data\n")),
        ("read /c/cassandra.yaml", Reply::Content(yaml)),
    ]
}

fn stopped() -> Calls {
    vec![("service stop", ok()), ("wait stopped", up())]
}

fn read_env(text: &str) -> Calls {
    env_file(text, true)
}

fn env_file(text: &str, replaceable: bool) -> Calls {
    let facts = FileFacts { replaceable, ..FileFacts::default() };
    let content = Content { bytes: text.into(), facts };
    vec![("read /c/cassandra-env.sh", Reply::Content(content))]
}

fn edited_env(before: &str) -> Calls {
    let write = ("write /c/cassandra-env.sh", Reply::Json(json!(FileFacts::default())));
    [read_env(before), vec![write]].concat()
}

fn blocked() -> Calls {
    vec![("script [] block /d", ok())]
}

fn unblocked() -> Calls {
    vec![("script [] unblock /d", ok())]
}

fn launched() -> Calls {
    vec![("service start", ok()), ("wait healthy", up())]
}

fn started() -> Calls {
    [unblocked(), launched()].concat()
}

fn opened() -> Calls {
    [edited_env(CLOSED), found().split_off(2), vec![("nodetool enablebinary", ok())]].concat()
}

fn state(word: &str) -> Calls {
    vec![("script [] state /d", printed(word))]
}

fn replicas(count: u32) -> Calls {
    vec![("keyspaces", Reply::Json(json!([{"name": "shop", "replicas": count}])))]
}

fn listed(tables: &str) -> Calls {
    let row = |name: &str| format!("{} 1 0 0 0 0 0\n", name.replace('.', " "));
    vec![("script [] {quorate:nodetool}", printed(&String::from_iter(tables.lines().map(row))))]
}

fn counters(answer: &str) -> Calls {
    vec![("script [] counters /d", printed(answer))]
}

fn neighbour(state: &str) -> Calls {
    vec![("topology", Reply::Node(NodeFacts { key: "n2".into(), ..facts(state) }))]
}

fn status_calls(status: &str) -> Calls {
    [replicas(3), neighbour("UN"), vec![("script [] {quorate:nodetool}", printed(status))]].concat()
}

fn forgotten() -> Calls {
    vec![("script [] n1", ok())]
}

/// The repair of a small table, up to nodetool's reply. A subrange marks no data as repaired.
fn repair_calls(attempt: u32, reply: Reply) -> Calls {
    let ring = || ("repairs ring", Reply::Json(json!({"id": "a"})));
    let ranges = json!({"ranges": [{"start": "0", "end": "9", "replicas": ["n1", "n2"]}]});
    let left = || ("repairs remaining shop", Reply::Json(ranges.clone()));
    let mut calls = vec![("script [] size /d", printed("7\n")), ("topology", up()), ring()];
    calls.extend([left(), left(), ("tunables", Reply::Json(json!({})))]);
    calls.extend((attempt > 1).then(|| ("wait no-repair", up())));
    calls.extend([ring(), (REPAIR, reply)]);
    calls
}

fn repaired(attempt: u32) -> Calls {
    let mut calls = repair_calls(attempt, printed("Repair completed successfully"));
    calls.push(("repairs add shop", Reply::Json(Value::Null)));
    calls.extend(["tunables", "repairs remaining shop"].map(|call| (call, Reply::Json(json!({})))));
    calls
}

fn moved(before: &str, reply: Reply) -> Calls {
    let call = vec![("script [] move /d", reply)];
    [
        found(),
        state(before),
        status_calls(ALL_UP),
        read_env(""),
        read_env(""),
        if before == "whole" { forgotten() } else { vec![] },
        stopped(),
        edited_env(""),
        blocked(),
        call,
    ]
    .concat()
}

#[test]
fn clients_return_after_repair_in_any_attempt() {
    for (attempt, before) in [(1, "whole"), (2, "lacking")] {
        let rest = vec![("script [] repaired /d", printed("/q\n"))];
        let host = Scripted::new(
            [moved(before, ok()), started(), repaired(attempt), rest, opened()].concat(),
        );
        let end = run_on(&host, "delete", attempt);
        let texts = host.written().into_iter().map(|(bytes, _)| String::from_utf8(bytes).unwrap());
        assert_eq!(Vec::from_iter(texts), [CLOSED, ""]);
        assert_eq!(end, Ok(Outcome::done("repaired shop.orders; the old files are in /q")));
    }
    let kept = vec![("script [] repaired /d", printed("/q\n"))];
    run_stage("delete", 2, &[found(), state("repaired"), stopped(), launched(), kept, opened()])
        .unwrap();
}

#[test]
fn a_node_that_may_lack_data_stays_out() {
    for (attempt, calls) in [
        (1, vec![moved("whole", lost())]),
        (1, vec![moved("whole", exit(1, "")), state("lacking")]),
        (1, vec![moved("whole", ok()), unblocked(), vec![("service start", lost())]]),
        (
            1,
            vec![
                moved("whole", ok()),
                started(),
                repair_calls(1, lost()),
                vec![("wait stopped", up())],
            ],
        ),
        (1, vec![found(), state("lacking"), replicas(3), neighbour("DN")]),
        (2, vec![vec![("service check-may-start", ok()), ("script [] paths", lost())]]),
    ] {
        let failure = run_stage("delete", attempt, &calls).unwrap_err();
        assert_eq!(failure.code, STAYS_OUT);
        assert!(failure.message.contains("`quorate continue job --retry-failed`"), "{failure}");
    }
    let untouched = [moved("whole", exit(1, "")), state("whole"), edited_env(CLOSED), started()];
    assert_eq!(run_stage("delete", 2, &untouched).unwrap_err().code, "exit");
}

#[test]
fn nothing_is_stopped_without_other_replicas() {
    for sources in
        [replicas(1), status_calls("DN 1 192.0.2.2"), [replicas(3), neighbour("DN")].concat()]
    {
        assert_eq!(
            run_stage("delete", 1, &[found(), state("whole"), sources]).unwrap_err().code,
            "refused"
        );
    }
}

#[test]
fn down_node_without_sstables_is_refused() {
    let (may_start, names) = (found()[..1].to_vec(), vec![("script [] names /d", ok())]);
    let calls =
        [may_start, replicas(3), neighbour("UN"), found().split_off(1), names, state("empty")];
    let host = Scripted::new(calls.concat());
    let args = Args::new(arguments(json!({"all-sstables": true})));
    let refusal = run(&host.node_in("check", "DN"), &args).unwrap_err();
    assert!(refusal.message.contains("has no SSTable"), "{refusal:?}");
}

#[test]
fn cassandra_is_started_only_when_sstablescrub_has_ended() {
    let scrub =
        |reply| [found(), stopped(), blocked(), vec![("script [] scrub /d", reply)]].concat();
    let idle = |reply| vec![("script [] idle /d", reply)];
    run_stage("offline", 1, &[scrub(ok()), started()]).unwrap();
    run_stage("offline", 1, &[scrub(exit(1, "")), idle(ok()), started()]).unwrap_err();
    let passed_over = scrub(exit(0, "Error Loading /d/nb-1-big: Corrupted"));
    run_stage("offline", 1, &[passed_over, idle(ok()), started()]).unwrap_err();
    let failure = run_stage("offline", 1, &[scrub(lost()), idle(exit(1, ""))]).unwrap_err();
    assert!(failure.message.starts_with("Cassandra stays stopped"));
}

#[test]
fn unreadable_answer_lets_no_scrub_begin() {
    let failure = run_stage("delete", 1, &[found(), state("whole"), status_calls("")]).unwrap_err();
    assert!(failure.message.contains("nodetool status"), "{failure}");
    let mute = vec![("nodetool compactionstats", ok())];
    assert_eq!(run_stage("online", 1, &[replicas(3), mute]).unwrap_err().code, "nodetool");
}

#[test]
fn waits_for_online_scrub_after_lost_nodetool() {
    let stats = |rows| ("nodetool compactionstats", printed(&format!("{IDLE}{rows}")));
    let scrub =
        |reply| [replicas(3), vec![stats(""), ("nodetool scrub -j 1 shop orders", reply)]].concat();
    run_stage("online", 1, &[scrub(ok())]).unwrap();
    let aborted = scrub(printed("Aborted scrubbing for at least one table in keyspace shop"));
    run_stage("online", 1, &[aborted, vec![stats("")], listed("shop.orders")]).unwrap_err();
    let waits = vec![stats("5f1e Scrub shop orders 1 9 bytes"), ("sleep 60000", ok()), stats("")];
    assert_eq!(run_stage("online", 1, &[scrub(lost()), waits]).unwrap_err().code, "lost");
}

#[test]
fn plan_rejects_ambiguous_files() {
    let planned = |given, targets| {
        let targets = vec!["n".into(); targets];
        plan(&PlanContext { arguments: arguments(given), targets, ..Default::default() })
    };
    let file = |path| json!({"sstable": [path]});
    for good in ["/d/shop/orders-1f/nb-1-big-Data.db", "da-3gb_0x1-bti-Rows.db", "nb-1-big"] {
        let delete = planned(file(good), 1).unwrap().stages.remove(1);
        assert!(delete.no_way_back.unwrap().contains("deleted rows come back"));
        planned(file(good), 2).unwrap_err();
    }
    for wrong in [
        file("/d/shop/orders-1f/.index/nb-1-big-Data.db"),
        file("/d/other/orders-1f/nb-1-big-Data.db"),
        file("nb-*-big-Data.db"),
        file("all"),
        json!({}),
        json!({"mode": "online", "all-sstables": true}),
        json!({"mode": "replace"}),
        json!({"mode": "online", "heap": "4G"}),
        json!({"mode": "offline", "heap": "4GB"}),
        json!({"mode": "offline", "heap": "4G -Dx=1M"}),
    ] {
        assert_eq!(planned(wrong, 1).unwrap_err().code, "usage");
    }
}

#[test]
fn replacement_waits_for_hints_and_repairs() {
    let stages = crate::replace::stages(&PlanContext::default(), "n1").unwrap();
    let replace = stages.iter().find(|stage| stage.name == "replace").unwrap();
    assert_eq!(replace.gates, ["hints<1", "no-repair"]);
}

#[test]
fn vanished_file_prevents_the_stop() {
    let gone = vec![("script [] names /d", exit(1, "no such file"))];
    let host = Scripted::new([found(), state("whole"), status_calls(ALL_UP), gone].concat());
    let args = Args::new(arguments(json!({"sstable": ["nb-1-big"]})));
    assert_eq!(run(&host.node_in("delete", "UN"), &args).unwrap_err().code, "exit");
    host.assert_finished();
}

#[test]
fn check_refuses_an_uncontrollable_service() {
    let refusal = Reply::Error(CallError::new("service", "add --sudo"));
    let checks = vec![("script [] tool /d", ok()), ("wait service-controllable", refusal)];
    let host = Scripted::new([found(), checks].concat());
    let args = Args::new(arguments(json!({"mode": "offline", "heap": "4G"})));
    assert_eq!(run(&host.node_in("check", "UN"), &args).unwrap_err().code, "service");
    host.assert_finished();
}

#[test]
fn dropped_counters_are_repaired_before_clients_return() {
    let before = [
        found(),
        replicas(3),
        counters("yes\n"),
        status_calls(ALL_UP),
        read_env(""),
        forgotten(),
        stopped(),
    ]
    .concat();
    let scrub = vec![("script [] scrub /d", ok())];
    let repair = repaired(1);
    let host = Scripted::new(
        [before, edited_env(""), blocked(), scrub, started(), repair, opened()].concat(),
    );
    let args = Args::new(arguments(json!({"mode": "offline", "skip-corrupted": true})));
    run(&host.node_in("offline", "UN"), &args).unwrap();
    assert_eq!(host.written()[0].0, CLOSED.as_bytes());
    host.assert_finished();
}

#[test]
fn table_without_counters_needs_no_other_replica() {
    let before = [found(), replicas(3), counters("no\n"), stopped(), blocked()].concat();
    let host = Scripted::new([before, vec![("script [] scrub /d", ok())], started()].concat());
    let args = Args::new(arguments(json!({"mode": "offline", "skip-corrupted": true})));
    run(&host.node_in("offline", "UN"), &args).unwrap();
    host.assert_finished();
}

#[test]
fn serving_node_drops_no_replicated_counter() {
    let args = Args::new(arguments(json!({"mode": "online", "skip-corrupted": true})));
    let idle = || ("nodetool compactionstats", printed(IDLE));
    for (count, line) in
        [(3, "nodetool scrub -j 1 shop orders"), (1, "nodetool scrub -s -j 1 shop orders")]
    {
        let calls = vec![idle(), (line, exit(2, "corrupt")), idle()];
        let host = Scripted::new([replicas(count), calls, listed("shop.orders")].concat());
        let failure = run(&online_node_of_4_1(&host), &args).unwrap_err();
        assert_eq!(failure.message.contains("--mode offline"), count > 1, "{failure}");
        host.assert_finished();
    }
}

/// With Debian's package, the account `cassandra` cannot change the configuration.
#[test]
fn read_only_configuration_is_refused_only_with_counters() {
    let check = |given, calls: &[Calls]| {
        let host = Scripted::new(calls.concat());
        let end = run(&host.node_in("check", "UN"), &Args::new(arguments(given)));
        host.assert_finished();
        end.map_err(|failure| failure.message)
    };
    let step = |verb| [found(), vec![(verb, ok()), ("wait service-controllable", up())]].concat();
    let delete = |rest: &[Calls]| {
        let mut names = step("script [] names /d");
        let may_start = vec![names.remove(0)];
        let calls = [may_start, status_calls(ALL_UP), names, env_file("", false), rest.concat()];
        check(json!({"all-sstables": true}), &calls)
    };
    check(json!({"mode": "offline"}), &[step("script [] tool /d")]).unwrap();
    delete(&[counters("no"), env_file("", false)]).unwrap();
    let offline =
        [found(), replicas(3), counters("yes"), status_calls(ALL_UP), env_file("", false)];
    for refusal in [
        delete(&[counters("yes")]),
        delete(&[counters("unknown")]),
        delete(&[counters("no"), env_file(CLOSED, false)]),
        check(json!({"mode": "offline", "skip-corrupted": true}), &offline),
    ] {
        assert!(refusal.unwrap_err().contains("/c/cassandra-env.sh (use --sudo"));
    }
}

#[test]
fn read_only_configuration_closes_cql_after_the_start() {
    let env = || env_file("", false);
    let serving = |serving: bool| {
        let live = serde_json::from_value(json!({"serving": serving})).unwrap();
        ("refresh n1", Reply::Node(NodeFacts { live, ..facts("UN") }))
    };
    let checks =
        [found(), state("whole"), status_calls(ALL_UP), env(), counters("no"), env(), env()];
    let restart =
        [forgotten(), stopped(), blocked(), vec![("script [] move /d", ok())], unblocked()];
    let repair = vec![
        ("service start", ok()),
        ("wait mode NORMAL", up()),
        serving(false),
        ("sleep 2000", ok()),
        serving(true),
        ("nodetool disablebinary", ok()),
        ("wait healthy", up()),
    ];
    let opening = [
        repaired(1),
        vec![("script [] repaired /d", printed("/q\n"))],
        env(),
        found().split_off(2),
        vec![("nodetool enablebinary", ok())],
    ];
    run_stage("delete", 1, &[checks.concat(), restart.concat(), repair, opening.concat()]).unwrap();
}

#[test]
fn node_narrows_every_stage_of_each_mode() {
    let nodes = ["n1", "n2"].map(|key| NodeFacts { key: key.into(), ..facts("UN") });
    for (mode, sstables) in [("online", None), ("offline", None), ("delete", Some(["nb-1-big"]))] {
        let context = PlanContext {
            arguments: arguments(json!({"mode": mode, "node": ["n2"], "sstable": sstables})),
            nodes: nodes.to_vec(),
            targets: vec!["n1".into(), "n2".into()],
            ..PlanContext::default()
        };
        for stage in plan(&context).unwrap().stages {
            assert_eq!(stage.select.keys.unwrap(), ["n2"], "{mode}");
        }
    }
}

#[test]
fn only_mode_online_takes_several_tables() {
    let is_planned = |mode, names: &[&str]| {
        let arguments = arguments(json!({"mode": mode, "keyspace-name": null, "table": names}));
        plan(&PlanContext { arguments, ..PlanContext::default() }).is_ok()
    };
    assert!(is_planned("online", &["a", "b.y"]) && is_planned("offline", &["a.x"]));
    assert!(!is_planned("offline", &["a"]) && !is_planned("offline", &["a.x", "a.y"]));
    assert!(!is_planned("online", &[]));
}

#[test]
fn failed_online_scrub_names_a_near_table() {
    let idle = || ("nodetool compactionstats", printed(IDLE));
    let scrub = vec![idle(), ("nodetool scrub -j 1 shop orders", exit(1, "Unknown")), idle()];
    let failure =
        run_stage("online", 1, &[replicas(3), scrub, listed("shop.order\n")]).unwrap_err();
    assert!(failure.message.ends_with("did you mean shop.order?"), "{failure}");
}

#[test]
fn online_scrub_of_the_only_replica_is_refused_from_5_0() {
    let calls = [replicas(1), listed("shop.orders")];
    let failure = run_stage("online", 1, &calls).unwrap_err();
    assert!(failure.message.ends_with("use --mode offline"), "{failure}");
    let host = Scripted::new([listed("shop.orders"), calls.concat()].concat());
    let args = Args::new(arguments(json!({"mode": "online"})));
    assert_eq!(run(&host.node_in("check", "UN"), &args).unwrap_err().message, failure.message);
}

#[test]
fn online_scrub_says_when_it_dropped_the_rest_of_an_sstable() {
    let idle = || ("nodetool compactionstats", printed(IDLE));
    let trace =
        "java.lang.AssertionError: Buffer holder has not been acquired\n\tat a.B.c(B.java:1)";
    let scrub = vec![idle(), ("nodetool scrub -j 1 shop orders", exit(2, trace)), idle()];
    let failure = run_stage("online", 1, &[replicas(3), scrub, listed("shop.orders")]).unwrap_err();
    assert!(failure.message.contains("then repair this node"), "{failure}");
}

#[test]
fn dry_run_of_online_scrub_checks_the_names() {
    let arguments = arguments(json!({"mode": "online"}));
    let context = PlanContext { arguments, dry_run: true, ..PlanContext::default() };
    let stage = plan(&context).unwrap().stages.remove(0).name;
    let node = Scripted::new(listed("shop.carts")).node_in(&stage, "UN");
    assert_eq!(run(&node, &Args::new(context.arguments)).unwrap_err().code, "usage");
}

#[test]
fn online_scrub_calls_nodetool_for_each_keyspace() {
    let scrub = |call| vec![("nodetool compactionstats", printed(IDLE)), (call, ok())];
    let [shop, system] = ["nodetool scrub -j 1 shop a b", "nodetool scrub -j 1 system"].map(scrub);
    let host = Scripted::new([listed("shop.a\nshop.b\nsystem.local\n"), shop, system].concat());
    let names = ["shop.a", "system", "shop.b"];
    let given = arguments(json!({"mode": "online", "keyspace-name": null, "table": names}));
    run(&online_node_of_4_1(&host), &Args::new(given)).unwrap();
    host.assert_finished();
}

#[test]
fn linked_data_directory_is_blocked_in_the_configuration() {
    let scrub = |block: Calls, unblock: Calls| {
        let before = [found(), stopped(), vec![("script [] block /d", printed("link\n"))]].concat();
        let work = vec![("script [] scrub /d", ok()), ("script [] unblock /d", printed("link\n"))];
        let host = Scripted::new([before, block, work, unblock, launched()].concat());
        run_on(&host, "offline", 1).unwrap();
        host
    };
    let written = scrub([read_env(""), edited_env("")].concat(), edited_env(BLOCKED)).written();
    assert!(written[0].0 == BLOCKED.as_bytes() && written[1].0.is_empty());
    let lines = scrub(env_file("", false), env_file("", false)).lines();
    assert!(lines.iter().any(|line| line.starts_with("warn: nothing blocks a start")));
}
