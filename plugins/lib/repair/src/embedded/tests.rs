//! Repairs inside other commands, against a scripted host.
use super::{NodeRepair, PrimaryRepair, RunPart, all_primary_ranges, check_plan, sizes::DataSizes};
use crate::{segments::divide, survey::plain_work, table_facts::Table, test_calls::*};
use quorate_membership::testing as membership;
use quorate_sdk::{
    Node, NodeFacts, PlanContext, Range, ResultNote,
    testing::{BEGIN_OF_2026, Reply, Scripted, exit, facts, ok, printed, rows},
};
use serde_json::{Value, json};

const GIB: u64 = 1 << 30;
const RECALL: &str = "script [] job,n1 main/p 1767225600000";

fn stats(bytes: u64) -> (&'static str, Reply) {
    ("script [] {quorate:nodetool}", printed(&format!("shop t {bytes} 0 0 0 0 0\n")))
}

fn shown(call: &'static str, state: &str) -> (&'static str, Reply) {
    (call, Reply::Node(facts(state)))
}

fn surveyed(bytes: u64, ranges: Value) -> Calls {
    let calls = vec![shown("topology", "DN"), ring(false, "a"), keyspaces(), stats(bytes)];
    [calls, left(ranges)].concat()
}

/// A good segment without a claim, which begins with these waits.
fn solo(waits: Calls, call: &'static str) -> Calls {
    let mut calls = [vec![untuned()], waits, vec![ring(false, "a")], repaired(call)].concat();
    calls.pop();
    calls
}

/// The start time is kept per gossip generation, so a restarted node finds none.
fn recalled(reply: Reply) -> Calls {
    let live = serde_json::from_value(json!({"generation": 42})).unwrap();
    let own = Reply::Node(NodeFacts { live, ..facts("UN") });
    vec![("refresh n1", own), ("script [] job,n1 main/p/42 1767225600000", reply)]
}

fn checks() -> Calls {
    vec![shown("wait pending-compactions<21", "UN"), shown("wait no-repair", "UN")]
}

fn play<T>(calls: &[Calls], run: impl FnOnce(&Node<Scripted>) -> T) -> (T, Scripted) {
    let host = Scripted::new(calls.concat());
    let end = run(&host.node("--"));
    host.assert_finished();
    (end, host)
}

fn repair_node(calls: &[Calls]) -> Scripted {
    let (end, host) = play(calls, |node| NodeRepair::new(node, "p").all_keyspaces());
    assert_eq!(end.unwrap(), "repaired");
    host
}

#[test]
fn small_node_needs_one_call_and_trusts_no_older_repair() {
    let segment = solo(vec![], "nodetool repair -full -st 0 -et 100,-9:-8 shop");
    let host =
        repair_node(&[surveyed(9, two_ranges()), left(two_ranges()), segment, nothing_left()]);
    assert_eq!(host.repair_queries()[1].since_ms, BEGIN_OF_2026);
    assert_eq!(host.limits(), [Some(30 * 60_000)]);
}

#[test]
fn large_node_is_divided_and_resumed() {
    let start = [surveyed(2 * GIB, one_range()), recalled(printed("77\n"))].concat();
    let both = [solo(checks(), FIRST), solo(vec![], SECOND)].concat();
    repair_node(&[start.clone(), left(one_range()), both, nothing_left()]);
    let half = left(json!([{"start": "50", "end": "100", "replicas": ["n1", "n2"]}]));
    let host = repair_node(&[start, half, solo(checks(), SECOND), nothing_left()]);
    assert_eq!(host.repair_queries()[1].since_ms, 77);
}

#[test]
fn node_that_may_have_restarted_starts_over() {
    let start = [surveyed(GIB, one_range()), vec![shown("refresh n1", "UN")]].concat();
    let host = repair_node(&[start, left(one_range()), solo(checks(), ALL), nothing_left()]);
    assert_eq!(host.repair_queries()[1].since_ms, BEGIN_OF_2026);
}

#[test]
fn keyspaces_of_a_run_share_its_segment_limit() {
    let start = vec![ring(false, "a"), json_reply("ranges shop", one_range())];
    let calls = [start, left(one_range()), good(FIRST), good(SECOND), nothing_left()];
    let shop = serde_json::from_value(json!({"name": "shop", "replicas": 2})).unwrap();
    let (end, _) = play(&calls, |node| {
        let mut context = node.context().clone();
        context.arguments.insert("max-segments".into(), 200.into());
        let node = Node::new(node.host().clone(), facts("UN"), context);
        super::primary_ranges(&node, &shop, RunPart { index: 0, count: 100 })
    });
    assert_eq!(end, Ok(()));
}

#[test]
fn read_only_home_and_compaction_backlog_only_warn() {
    let mut waits = checks();
    waits[0].1 = timeout_reply();
    let start = [surveyed(GIB, one_range()), recalled(exit(1, "read-only"))].concat();
    let host = repair_node(&[start, left(one_range()), solo(waits, ALL), nothing_left()]);
    assert_eq!(host.repair_queries()[1].since_ms, BEGIN_OF_2026);
    assert_eq!(host.lines().iter().filter(|line| line.starts_with("warn")).count(), 2);
}

#[test]
fn failed_segment_rests_and_obeys_a_new_pace() {
    let failed = waited(ALL, exit(2, "no"), Reply::Node(facts("UN")));
    let mut again =
        solo(vec![("sleep 5000", ok())], "nodetool repair -full -st 0 -et 100 -j 2 shop");
    (again[0], again[2]) = (json_reply("tunables", json!({"job-threads": 2})), ring(true, "a"));
    let first = [vec![untuned(), ring(false, "a")], failed, vec![untuned()]].concat();
    repair_node(&[surveyed(9, one_range()), left(one_range()), first, again, nothing_left()]);
}

#[test]
fn ranges_come_from_a_ring_with_the_new_node() {
    let absent = vec![shown("topology", "--"), ring(true, "x")];
    let joining = vec![shown("topology", "UJ"), ("sleep 2000", ok()), ring(true, "a")];
    let rest = [surveyed(9, one_range()), left(one_range()), solo(vec![], ALL)].concat();
    repair_node(&[absent, joining, rest, nothing_left()]);
}

#[test]
fn ranges_of_a_dead_replica_are_repaired_but_not_reported() {
    let mut ranges = two_ranges();
    let shared = json!({"start": "200", "end": "300", "replicas": ["n1", "n2", "n3"]});
    ranges.as_array_mut().unwrap().push(shared);
    let call = "nodetool repair -full -st 200 -et 300 -hosts 192.0.2.1 -hosts 192.0.2.2 shop";
    let mut partial = solo(vec![], call);
    partial.retain(|(call, _)| *call != "repairs add shop");
    let asked = [surveyed(9, ranges.clone()), left(ranges.clone()), left(ranges.clone())].concat();
    let calls = [asked, solo(vec![], ALL), partial, left(json!([ranges[1], ranges[2]]))];
    let members = membership::ring(&["DN", "UN", "DN"]);
    let (end, _) =
        play(&calls, |node| NodeRepair::new(node, "p").among_live(&members).all_keyspaces());
    assert_eq!(end.unwrap(), "could not repair shop");
}

#[test]
fn repair_without_a_replica_is_a_partial_result() {
    let ranges = json!([{"start": "200", "end": "300", "replicas": ["n1", "n2", "n3"]}]);
    let call = "nodetool repair -full -st 200 -et 300 -hosts 192.0.2.1 -hosts 192.0.2.2 shop";
    let mut partial = solo(vec![], call);
    partial.retain(|(call, _)| *call != "repairs add shop");
    let asked = [surveyed(9, ranges.clone()), left(ranges.clone()), left(ranges.clone())].concat();
    let members = membership::ring(&["DN", "UN", "DN"]);
    let (notes, host) = play(&[asked, partial, left(ranges)], |node| {
        NodeRepair::new(node, "p").among_live(&members).all_keyspaces().map(|summary| {
            assert_eq!(summary, "repaired without 192.0.2.3");
            node.notes()
        })
    });
    assert_eq!(notes.unwrap()[0], ResultNote::partial("the repair has left out 192.0.2.3"));
    assert!(host.lines().concat().contains("may miss writes, even at QUORUM"));
}

#[test]
fn restored_node_is_sized_by_a_peer() {
    let usage = rows(&[], &[vec!["shop".into(), "t".into(), 2048.into()]]);
    let query = "cql SELECT keyspace_name, table_name, mebibytes FROM system_views.disk_usage";
    let mut start = [surveyed(0, one_range()), recalled(printed("77\n"))].concat();
    start.insert(4, (query, usage));
    let calls =
        [start, left(one_range()), solo(checks(), FIRST), solo(vec![], SECOND), nothing_left()];
    let members = membership::ring(&["DN", "UN"]);
    let (end, _) = play(&calls, |node| {
        NodeRepair::new(node, "p").among_live(&members).all_keyspaces_sized_by_peers()
    });
    assert_eq!(end.unwrap(), "repaired");
}

#[test]
fn new_data_center_is_sized_by_an_old_replica_and_resumed() {
    let start = vec![
        ring(false, "a"),
        stats(0),
        ("peer-script n2 [] {quorate:nodetool}", stats(4 * GIB).1),
        json_reply("ranges shop", one_range()),
        (RECALL, printed("77\n")),
    ];
    let shop = serde_json::from_value(json!({"name": "shop", "replicas": 2})).unwrap();
    let calls = [start, left(one_range()), good(FIRST), good(SECOND), nothing_left()];
    let (end, host) = play(&calls, |node| {
        PrimaryRepair::new(node, Some("n2")).run(&shop, "main/p", RunPart::WHOLE)
    });
    assert_eq!((end, host.repair_queries()[0].since_ms), (Ok(()), 77));
}

#[test]
fn whole_ring_is_repaired_in_segments() {
    let start =
        vec![ring(false, "a"), stats(4 * GIB), keyspaces(), json_reply("ranges shop", one_range())];
    let calls = [start, left(one_range()), good(FIRST), good(SECOND), nothing_left()];
    let (end, host) = play(&calls, all_primary_ranges);
    assert_eq!((end.is_ok(), host.repair_queries()[0].since_ms), (true, 0));
}

#[test]
fn segments_of_a_huge_node_fit_one_run() {
    let (node, scope) = (Scripted::default().node("UN"), super::flags::scope(&[].into()).unwrap());
    let table = Table { keyspace: "shop".into(), bytes: 20_000 * GIB, ..Table::default() };
    let ranges = vec![Range { start: "0".into(), end: GIB.to_string(), replicas: vec![] }];
    let mut work = plain_work("shop", &ranges, &scope);
    let sizes = DataSizes::read(&node, &scope, &|_| vec![Ok(vec![table.clone()])]);
    sizes.divide(&mut work, &scope, 1).unwrap();
    assert_eq!(divide(&work.into(), ranges).len(), 2000);
}

#[test]
fn large_keyspace_is_grouped_only_with_the_own_list_of_tables() {
    let (node, scope) = (Scripted::default().node("UN"), super::flags::scope(&[].into()).unwrap());
    let table = |name: &str, bytes| Table {
        keyspace: "shop".into(),
        name: name.into(),
        bytes,
        ..Table::default()
    };
    let unreadable = Err(quorate_sdk::Failure::new("exit", "no"));
    for (own, expected) in [(Ok(vec![table("a", 0), table("b", 0)]), "b a"), (unreadable, "")] {
        let sizes = DataSizes::read(&node, &scope, &|by_table| {
            let own = if by_table { own.clone() } else { Ok(vec![table("", 0)]) };
            vec![own, Ok(vec![table("b", 99 * GIB)])]
        });
        let mut work = plain_work("shop", &[], &scope);
        sizes.divide(&mut work, &scope, 1).unwrap();
        let names = Vec::from_iter(work.table_bytes.into_iter().map(|(name, _)| name));
        assert_eq!(names.join(" "), expected);
    }
}

#[test]
fn chosen_table_is_sized_without_its_neighbours() {
    let table_rows = format!("shop t {} 0 0 0 0 0\nshop u {} 0 0 0 0 0", 2 * GIB, 99 * GIB);
    let sizes = (stats(0).0, printed(&table_rows));
    let start = vec![ring(true, "a"), sizes, keyspaces(), json_reply("ranges shop", one_range())];
    let segment = good("nodetool repair -full -st 0 -et 100 shop t");
    let calls = [start, left(one_range()), segment, nothing_left()];
    let (end, host) = play(&calls, |node| super::primary_ranges_of(node, &["shop.t".into()]));
    assert_eq!((end.is_ok(), host.repaired().len()), (true, 1));
}

#[test]
fn plan_checks_only_the_flags_of_the_repair() {
    let is_valid = |given| {
        let arguments = serde_json::from_value(given).unwrap();
        check_plan(&PlanContext { arguments, ..PlanContext::default() }).is_ok()
    };
    let flags = [json!({"table": "t"}), json!({"intensity": "2"}), json!({"segment-size": "1"})];
    assert_eq!(flags.map(is_valid), [true, false, false]);
}

#[test]
fn each_pass_keeps_its_first_complete_start_time() {
    let steps = r#"HOME=$(mktemp -d); export HOME; recall() { sh -c "$0" sh j,n "$@"; }
        recall a 10; printf 'b 1' >>"$HOME/.quorate-repair/j,n"
        recall b 20; recall a 30; recall b 40; sh -c "$0" sh n; recall a 50; rm -r "$HOME""#;
    let words = ["-ec", steps, super::start_time::SCRIPT];
    let end = std::process::Command::new("sh").args(words).output().unwrap();
    assert_eq!(end.stdout, b"10\n20\n10\n20\n50\n");
}
