//! The choice of tables, the size of segments, and what a retry or a new ring keeps.
use crate::test_calls::*;
use quorate_sdk::{
    CallError, Failure, NodeFacts, Outcome,
    testing::{BEGIN_OF_2026, Reply, Scripted, exit, facts, printed, rows},
};
use serde_json::{Value, json};

const SIZES: &str = "cql SELECT keyspace_name, table_name, mebibytes FROM system_views.disk_usage";
const TABLES: &str =
    "cql SELECT keyspace_name, table_name, compaction, gc_grace_seconds FROM system_schema.tables";
const VIEWS: &str =
    "cql SELECT keyspace_name, view_name, compaction, gc_grace_seconds FROM system_schema.views";
const TABLESTATS: &str = "script [] {quorate:nodetool}";

fn repair(given: Value, calls: &[Calls]) -> (Result<Outcome, Failure>, Scripted) {
    run_calls(("repair", 1), facts("UN"), given, &[started(false, one_range()), calls.concat()])
}

fn schema() -> Calls {
    let row = |name: &str, class: &str, grace: u32| {
        vec![json!("shop"), json!(name), json!({"class": class}), json!(grace)]
    };
    let twcs = "org.apache.cassandra.db.compaction.TimeWindowCompactionStrategy";
    let tables =
        [row("orders", "Leveled", 7200), row("events", twcs, 60), row("log", "Leveled", 0)];
    vec![(TABLES, rows(&[], &tables)), (VIEWS, rows(&[], &[row("by_day", "Leveled", 9000)]))]
}

fn no_cql(call: &'static str) -> Calls {
    vec![(call, Reply::Error(CallError::new("cql-login", "no login".to_owned())))]
}

fn sizes(own: u32, peer: u32) -> Calls {
    let reply = |size| (SIZES, rows(&[], &[vec![json!("shop"), json!("orders"), json!(size)]]));
    vec![reply(own), reply(peer)]
}

fn one_segment(call: &'static str) -> Calls {
    [left(one_range()), good(call), nothing_left()].concat()
}

fn halves() -> Calls {
    [left(one_range()), good(FIRST), good(SECOND), nothing_left()].concat()
}

#[test]
fn excluded_tables_are_recorded_and_views_stay() {
    let given = json!({"skip-twcs": true, "exclude-table": ["shop.log"]});
    let call = "nodetool repair -full -st 0 -et 100 shop orders by_day";
    let record = repair(given, &[schema(), one_segment(call)]).1.repaired().remove(0);
    assert_eq!(record.tables, ["orders", "by_day"]);
    assert_eq!(record.excluded_tables, ["events", "log"]);
    let given = json!({"skip-twcs": true, "include-twcs": true});
    repair(given, &[one_segment(ALL)]).0.unwrap();
    let given = json!({"skip-twcs": true, "exclude-table": ["log", "orders", "by_day"]});
    assert_eq!(repair(given, &[schema()]).0, Ok(Outcome::skipped("no table is left to repair")));
}

#[test]
fn twcs_without_cql_needs_5_0_or_warns() {
    let stats = |twcs| {
        vec![(TABLESTATS, printed(&format!("shop a 1 0 0 0 0 0\nshop b 1 0 {twcs} 0 0 0\n")))]
    };
    let calls =
        [no_cql(TABLES), stats(1), one_segment("nodetool repair -full -st 0 -et 100 shop a")];
    repair(json!({"skip-twcs": true}), &calls).0.unwrap();
    let old = NodeFacts { version: Some("4.1.9".into()), ..facts("UN") };
    let calls = [started(false, one_range()), no_cql(TABLES), stats(0), one_segment(ALL)];
    let (_, host) = run_calls(("repair", 1), old, json!({"skip-twcs": true}), &calls);
    assert!(host.lines()[0].starts_with("warn: cannot tell which tables use TWCS"));
}

#[test]
fn check_rejects_unknown_tables() {
    for (given, expected) in [
        (json!({"segments": null, "exclude-table": ["other.log"]}), "have no such table"),
        (
            json!({"segments": null, "keyspace-name": ["shop"], "table": ["by_day", "order"]}),
            "no table 'shop.order'; did you mean shop.orders?",
        ),
    ] {
        let (end, _) = run_calls(("check", 1), facts("UN"), given, &[vec![keyspaces()], schema()]);
        assert!(end.unwrap_err().message.ends_with(expected));
    }
}

/// With two replicas, half of a node's data is in its primary ranges.
#[test]
fn largest_replica_decides_the_size() {
    repair(json!({"segments": null}), &[sizes(0, 4096), halves()]).0.unwrap();
    let given = json!({"segments": null, "segment-size": "2G"});
    repair(given, &[sizes(4096, 1), one_segment(ALL)]).0.unwrap();
    let stats = vec![(TABLESTATS, printed("shop a 4294967296 90 0 0 0 0\n"))];
    repair(json!({"segments": null}), &[no_cql(SIZES), stats, halves()]).0.unwrap();
}

/// `orders` has the data of ten segments. Cassandra lists no size for the empty tables.
fn grouped(attempt: u32, calls: &[Calls]) -> Scripted {
    let all = [started(attempt > 1, one_range()), sizes(20_480, 0), schema(), calls.concat()];
    let (end, host) = run_calls(("repair", attempt), facts("UN"), json!({"segments": null}), &all);
    end.unwrap();
    host
}

fn span(start: u32, end: u32) -> Calls {
    left(json!([{"start": start.to_string(), "end": end.to_string(), "replicas": ["n1", "n2"]}]))
}

const SMALL_TABLES: &str = "nodetool repair -full -st 0 -et 100 shop by_day events log";

#[test]
fn small_tables_share_one_segment() {
    let calls = [
        span(80, 100),
        span(0, 100),
        good("nodetool repair -full -st 80 -et 90 shop orders"),
        good("nodetool repair -full -st 90 -et 100 shop orders"),
        good(SMALL_TABLES),
        vec![nothing_left(); 2].concat(),
    ];
    assert_eq!(grouped(1, &calls).repaired()[2].tables, ["by_day", "events", "log"]);
}

#[test]
fn retry_groups_tables_by_what_they_have_left() {
    let calls = [
        [nothing_left(), span(0, 100), span(50, 100), span(0, 100)].concat(),
        good("nodetool repair -full -st 0 -et 100 shop by_day log"),
        good("nodetool repair -full -st 50 -et 100 shop events"),
        vec![nothing_left(); 4].concat(),
    ];
    assert_eq!(grouped(2, &calls).repaired().len(), 2);
}

#[test]
fn moved_ranges_count_in_the_groups_of_another_node() {
    let moved = json!({"ranges": [], "stranded": one_range()});
    let groups = [nothing_left(), vec![json_reply("repairs remaining shop", moved)]].concat();
    assert_eq!(grouped(1, &[groups, vec![nothing_left(); 3].concat()]).repaired(), []);
}

#[test]
fn node_without_groups_asks_each_table_for_moved_ranges() {
    let moved = vec![json_reply("repairs remaining shop", json!({"stranded": one_range()}))];
    for (last, is_repaired) in [(nothing_left(), true), (moved.clone(), false)] {
        let calls = [sizes(1, 1), moved.clone(), schema(), vec![nothing_left(); 3].concat(), last];
        let (end, host) = repair(json!({"segments": null}), &calls);
        assert_eq!(end.is_ok(), is_repaired, "{end:?}");
        assert_eq!(host.repair_queries()[4].tables, ["by_day"]);
    }
}

#[test]
fn dropped_table_leaves_its_group() {
    let unknown = exit(2, "error: Unknown keyspace/cf pair (shop.events)");
    let calls = [
        [nothing_left(), span(0, 100), claimed(json!({}))].concat(),
        vec![(SMALL_TABLES, unknown), untuned()],
        [released("release 0"), nothing_left(), span(0, 100), span(0, 100)].concat(),
        good("nodetool repair -full -st 0 -et 100 shop by_day log"),
        vec![nothing_left(); 3].concat(),
    ];
    assert_eq!(grouped(1, &calls).repaired().len(), 1);
}

#[test]
fn unknown_size_is_reported() {
    let calls = [no_cql(SIZES), vec![(TABLESTATS, exit(1, "no JMX"))], left(one_range())];
    let (end, host) = repair(json!({"segments": null, "max-segments": 9}), &calls);
    assert!(end.unwrap_err().message.contains("more than --max-segments allows"));
    assert!(host.lines()[0].contains("so each keyspace gets 64 segments"), "{:?}", host.lines());
}

#[test]
fn small_keyspace_is_repaired_for_all_claimed_replicas() {
    let range =
        |start: &str, other: &str| json!({"start": start, "end": "7", "replicas": [other, "n1"]});
    let shared = json!({"ranges": one_range(), "shared": [range("-1", "n2"), range("-2", "n3")]});
    let before = [sizes(1, 1), left(one_range()), claimed(json!({}))].concat();
    let calls = [
        before.clone(),
        vec![json_reply("repairs remaining shop", shared)],
        repaired("nodetool repair -full -st 0 -et 100,-1:7 shop"),
        nothing_left(),
    ];
    assert_eq!(repair(json!({"segments": null}), &calls).1.repaired()[0].ranges.len(), 2);
    let calls = [before, nothing_left(), released("release 0"), nothing_left()];
    let end = repair(json!({"segments": null}), &calls).0;
    assert_eq!(end, Ok(Outcome::done("other replicas have repaired its ranges")));
}

#[test]
fn down_replica_spares_the_rest_of_a_small_segment() {
    let down =
        [claim("claim n1 n2 n3", json!({"down": ["n3"]}), ring(false, "a")), released("release 0")];
    let pass = [down.concat(), good(ALL)].concat();
    let delay = vec![untuned(), ("sleep 70", printed(""))];
    let calls = [sizes(1, 1), left(two_ranges()), pass.clone(), delay, pass];
    let (end, host) = repair(json!({"segments": null}), &calls);
    assert!(end.unwrap_err().message.ends_with("a replica is down (n3)"));
    assert_eq!(host.repaired()[0].ranges.len(), 1);
}

#[test]
fn retry_keeps_segments_for_half_of_gc_grace() {
    let since = |schema: Calls| {
        let calls = [started(true, one_range()), schema, nothing_left()];
        let given = json!({"keyspace-name": ["shop"], "table": ["orders", "log"]});
        let (_, host) = run_calls(("repair", 2), facts("UN"), given, &calls);
        (BEGIN_OF_2026 - host.repair_queries()[0].since_ms, host.lines().len())
    };
    assert_eq!(since(schema()), (3_600_000, 0));
    assert_eq!(since(no_cql(TABLES)), (432_000_000, 1));
}

#[test]
fn new_ring_leads_to_new_segments() {
    let refused = [claimed(json!({})), bad(ALL, exit(2, "error: not fully contained"))];
    let changed = [claim("claim n1 n2", json!({}), ring(true, "b")), released("release 0")];
    let calls = [
        left(one_range()),
        refused.concat(),
        changed.concat(),
        left(json!([{"start": "50", "end": "100", "replicas": ["n1", "n4"]}])),
        claim("claim n1 n4", json!({}), ring(false, "b")),
        repaired(SECOND),
        nothing_left(),
    ];
    assert_eq!(repair(json!({}), &calls).0, Ok(Outcome::done("repaired 1 segment in 1 keyspace")));
}

#[test]
fn stranded_ranges_fail_the_node() {
    let message = |retry: Value| {
        let answer = json!({"stranded": one_range(), "retry": retry});
        repair(json!({}), &[vec![json_reply("repairs remaining shop", answer)]])
            .0
            .unwrap_err()
            .message
    };
    assert!(message(json!(["n2"])).ends_with("`quorate continue job --retry-failed --retry n2`"));
    assert!(message(json!([])).ends_with("start a new job"));
}
