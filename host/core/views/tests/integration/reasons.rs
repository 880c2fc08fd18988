//! Snapshot tests of why a node waits, as `plan`, the board, `explain` and JSON render it.

use crate::snapshot::assert_snapshot;
use quorate_fixtures::ClusterFixture;
use quorate_journal::{JobView, JournalEntry, REBOOTING_STATUS, Record, StrategyComponent};
use quorate_ring::{KeyspaceName, NodeId, NodeStatus};
use quorate_schedule::{
    CheckedProposal, Consistency, Guard, MaxOut, NodeGroup, Outcome, Policy, Strategy, Transition,
    WavePlan,
};
use quorate_views::{Board, LiveStatus, Palette, PlanView, explain, explain_json};
use std::{collections::BTreeMap, fmt::Write as _};

const NOW: u64 = 1_020_000;

/// Returns a job with these transitions applied. Nodes that are observed as down are targets only
/// if `all` is set.
fn view(cluster: &ClusterFixture, policy: Policy, told: Vec<Transition>, all: bool) -> JobView {
    let mut created = quorate_fixtures::created_record(cluster.topology(), policy);
    for transition in &told {
        if let Transition::RoundObserved { down, .. } = transition {
            created.targets.retain(|id| all || !down.contains(id));
        }
    }
    let first = JournalEntry { at: 1_000_000, record: Record::Created(Box::new(created)) };
    let mut view = JobView::new(&first).unwrap();
    for transition in told {
        view.apply(&JournalEntry { at: 1_010_000, record: Record::Step(transition) }).unwrap();
    }
    view
}

fn started(node: u32) -> Transition {
    Transition::Started { node: NodeId(node), attempt: 1, generation: None }
}

fn ended(node: u32) -> Transition {
    Transition::Ended { node: NodeId(node), outcome: Outcome::Done("restarted".into()) }
}

fn round_observed(nodes: &[(u32, &str)]) -> Transition {
    let status = |letters: &str| NodeStatus::from_letters(letters);
    let not_up: BTreeMap<_, _> = nodes.iter().map(|(n, s)| (NodeId(*n), status(s))).collect();
    let down = nodes.iter().filter(|(_, s)| s.starts_with('D')).map(|(n, _)| NodeId(*n)).collect();
    Transition::RoundObserved { not_up, down }
}

fn three_nodes() -> ClusterFixture {
    ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").keyspace("shop", "dc1=3").system_keyspaces()
}

fn policy(strategy: Strategy) -> Policy {
    Policy { strategy, dc_parallel: true, ..Policy::default() }
}

/// A name, the cluster, the policy, the transitions, and the node to explain.
type Situation = (&'static str, ClusterFixture, Policy, Vec<Transition>, u32);

fn situations() -> Vec<Situation> {
    let quorum = || policy(Strategy::Quorum);
    let two_centers = || {
        ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1, dc2 r1 1, dc2 r2 1, dc2 r3 1")
            .keyspace("shop", "dc1=3 dc2=3")
    };
    let failed = Outcome::failed("stop", "exit status 1");
    let failed = Transition::Ended { node: NodeId(0), outcome: failed };
    let mut over_all = quorum();
    over_all.guarantee.level = Consistency::Quorum;
    let mut few = quorum();
    few.guarantee.max_out = MaxOut::Nodes(1);
    let mut one_way = quorum();
    one_way.guarantee.level = Consistency::LocalOne;
    let mut traces = quorum();
    traces.guarantee.keyspaces.insert(KeyspaceName::new("system_traces"), Consistency::Quorum);
    let mut joining = three_nodes().joining("dc1", "r1", 1).status(3, "UJ");
    joining.tokens[3] = vec![50];
    let group =
        |node: u32, max_out| NodeGroup { nodes: vec![NodeId(node)], max_out, pause_after: false };
    let groups =
        CheckedProposal { groups: vec![group(0, None), group(1, None)], dropped: Vec::new() };
    vec![
        ("a neighbour runs", three_nodes(), quorum(), vec![started(0)], 1),
        ("a neighbour is being confirmed", three_nodes(), quorum(), vec![started(0), ended(0)], 1),
        ("a neighbour is down", three_nodes(), quorum(), vec![round_observed(&[(2, "DN")])], 1),
        (
            "one runs, one is down",
            three_nodes(),
            quorum(),
            vec![started(0), round_observed(&[(2, "DN")])],
            1,
        ),
        ("a failed one isn't back", three_nodes(), quorum(), vec![started(0), failed], 1),
        (
            "two replicas, of three keyspaces",
            ClusterFixture::new("dc1 r1 1, dc1 r2 1")
                .keyspace("shop", "dc1=2")
                .keyspace("orders", "dc1=2")
                .keyspace("carts", "dc1=2"),
            quorum(),
            vec![started(0)],
            1,
        ),
        (
            "a replica is to come",
            joining,
            quorum(),
            vec![round_observed(&[(0, "DN"), (3, "UJ")])],
            1,
        ),
        (
            "a node moves",
            three_nodes().status(2, "UM"),
            quorum(),
            vec![round_observed(&[(2, "UM")])],
            1,
        ),
        ("it leaves itself", three_nodes(), quorum(), vec![round_observed(&[(1, "UL")])], 1),
        (
            "at QUORUM over all",
            two_centers(),
            over_all,
            vec![round_observed(&[(3, "DN"), (4, "DN")])],
            1,
        ),
        (
            "under SimpleStrategy",
            ClusterFixture::new("dc1 r1 2, dc2 r1 1").keyspace("old", "simple 3"),
            quorum(),
            vec![started(2)],
            1,
        ),
        (
            "the last full replica",
            ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").keyspace("t", "dc1=3/1"),
            one_way,
            vec![started(0)],
            1,
        ),
        (
            "a stock keyspace put under guard",
            ClusterFixture::new("dc1 r1 3").system_keyspaces(),
            traces,
            vec![started(0)],
            1,
        ),
        ("as many out as may be", ClusterFixture::new("dc1 r1 3"), few, vec![started(0)], 1),
        (
            "strategy topology",
            ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=5"),
            policy(Strategy::Topology),
            vec![started(0)],
            1,
        ),
        (
            "strategy one",
            ClusterFixture::new("dc1 r1 3"),
            policy(Strategy::One),
            vec![started(0)],
            1,
        ),
        (
            "a later group",
            ClusterFixture::new("dc1 r1 3"),
            policy(Strategy::Component),
            vec![Transition::Proposed(groups.clone()), started(0)],
            1,
        ),
        (
            "in no group",
            ClusterFixture::new("dc1 r1 3"),
            policy(Strategy::Component),
            vec![Transition::Proposed(groups), started(0)],
            2,
        ),
        (
            "another data center first",
            two_centers(),
            Policy { dc_parallel: false, ..quorum() },
            vec![started(0)],
            4,
        ),
        (
            "enough run",
            ClusterFixture::new("dc1 r1 3"),
            Policy { max_concurrency: Some(1), ..quorum() },
            vec![started(0)],
            1,
        ),
        ("a down one goes first", three_nodes(), quorum(), vec![round_observed(&[(0, "DN")])], 2),
        ("it runs", three_nodes(), quorum(), vec![started(1)], 1),
        (
            "it is done",
            three_nodes(),
            quorum(),
            vec![started(1), ended(1), Transition::Confirmed { node: NodeId(1) }],
            1,
        ),
    ]
}

#[test]
fn reasons_match_snapshot_in_all_views() {
    let mut text = String::new();
    for (name, cluster, policy, told, node) in situations() {
        let mut view = view(&cluster, policy, told, name == "a down one goes first");
        let node = NodeId(node);
        let holds = view.job.explain(NOW);
        let reason = holds.get(&node);
        let _ = writeln!(text, "# {name}");
        let _ = writeln!(text, "explain  {}", explain(&view, node, reason, NOW, true));
        let live = LiveStatus {
            holds: reason.into_iter().map(|reason| (node, reason.clone())).collect(),
            ..LiveStatus::default()
        };
        let board = Board { width: 200, height: 30, paint: Palette::Plain, selected: None };
        let drawn = board.draw(&view, &live, NOW);
        if let Some(line) = drawn.iter().find(|line| line.starts_with(". ")) {
            let _ = writeln!(text, "board    {line}");
        }
        let _ = writeln!(text, "json     {}\n", explain_json(&view, node, reason, NOW, true));
    }
    assert_snapshot("reasons.txt", &text);
}

fn plan(cluster: &ClusterFixture, policy: Policy, warnings: &[&str]) -> (String, String) {
    let created = quorate_fixtures::created_record(cluster.topology(), policy.clone());
    let guard = Guard::new(&created.topology, &policy);
    let waves = WavePlan::plan(&created.topology, &guard, &policy, &created.targets);
    let mut all = quorate_views::findings(&created.topology, &guard, &policy);
    all.extend(warnings.iter().map(|text| (*text).to_owned()));
    let view = PlanView {
        created: &created,
        waves: &waves,
        warnings: &all,
        sizes: None,
        verbose: false,
        wall_clock_ms: NOW,
    };
    (view.text(), view.json().to_string())
}

#[test]
fn plans_show_guarantee_and_limit() {
    let mut text = String::new();
    let mut add = |name: &str, (plan, json): (String, String)| {
        let _ = writeln!(text, "# {name}\n{plan}{json}\n");
    };
    let quorum = || policy(Strategy::Quorum);
    let racks = "dc1 r1 10, dc1 r2 10, dc1 r3 10";
    add(
        "three racks, an older system_auth",
        plan(
            &ClusterFixture::new(racks).vnodes(16).shop_keyspace().system_keyspaces(),
            quorum(),
            &[],
        ),
    );
    add(
        "a node is down: its neighbours are held once it was tried",
        plan(
            &ClusterFixture::new(racks).vnodes(16).shop_keyspace().status(3, "DN"),
            Policy { ignore_down_nodes: true, ..quorum() },
            &[],
        ),
    );
    add(
        "two replicas",
        plan(&ClusterFixture::new("dc1 r1 2, dc1 r2 2").vnodes(8).shop_keyspace(), quorum(), &[]),
    );
    add(
        "below its level already",
        plan(
            &three_nodes().status(0, "DN").status(1, "DN"),
            Policy { ignore_down_nodes: true, ..quorum() },
            &[],
        ),
    );
    add(
        "a removed data center, SimpleStrategy in two",
        plan(
            &ClusterFixture::new("dc1 r1 2, dc2 r1 2")
                .keyspace("shop", "dc1=3 dc2=3 dc3=3")
                .keyspace("old", "simple 3"),
            quorum(),
            &[],
        ),
    );
    add(
        "nothing in common",
        plan(
            &ClusterFixture::new("dc1 r1 5, dc1 r2 5"),
            Policy { max_concurrency: Some(3), ..quorum() },
            &[],
        ),
    );
    assert_snapshot("plans.txt", &text);
}

#[test]
fn plan_names_strategy_component_and_its_pauses() {
    let cluster = ClusterFixture::new("dc1 r1 2, dc1 r2 2");
    let policy = policy(Strategy::Component);
    let mut created = quorate_fixtures::created_record(cluster.topology(), policy.clone());
    created.strategy = Some(StrategyComponent {
        name: "rack".into(),
        version: "1".into(),
        digest: "00".into(),
        arguments: BTreeMap::new(),
        seeds: None,
        loads: Default::default(),
    });
    let guard = Guard::new(&created.topology, &policy);
    let nodes = |ids: [u32; 2]| NodeGroup {
        nodes: ids.map(NodeId).to_vec(),
        max_out: None,
        pause_after: true,
    };
    let groups = vec![nodes([0, 1]), nodes([2, 3])];
    let (waves, _) =
        WavePlan::for_groups(&created.topology, &guard, &policy, &created.targets, groups);
    let view = PlanView {
        created: &created,
        waves: &waves,
        warnings: &[],
        sizes: None,
        verbose: true,
        wall_clock_ms: NOW,
    };
    assert!(view.text().contains("strategy rack"), "{}", view.text());
    assert_eq!(waves.waves.len(), 2);
    let text = view.text();
    assert!(text.contains("pauses   the strategy stops the job after 2 nodes\n"), "{text}");
    assert!(text.contains("until you continue it\n\nwave 2"), "{text}");
    assert_eq!(view.json()["pauses"]["after_nodes"].to_string(), "[2]", "none after the last");
}

#[test]
fn narrow_board_still_names_out_nodes() {
    let mut view = view(&three_nodes(), policy(Strategy::Quorum), vec![started(0)], true);
    let holds = view.job.explain(NOW).into_iter().collect();
    let live = LiveStatus { holds, ..LiveStatus::default() };
    let board = Board { width: 60, height: 24, paint: Palette::Plain, selected: None };
    let drawn = board.draw(&view, &live, NOW);
    assert!(drawn.iter().any(|line| line.starts_with("    10.0.0.0 is ")), "{drawn:#?}");
    assert!(drawn.iter().all(|line| line.chars().count() <= 60));
}

#[test]
fn board_has_quorum_first_and_only_explain_has_tokens() {
    let mut view = view(&three_nodes(), policy(Strategy::Quorum), vec![started(0)], true);
    let holds: Vec<_> = view.job.explain(NOW).into_iter().collect();
    let explained = explain(&view, holds[0].0, Some(&holds[0].1), NOW, true);
    assert_eq!(explained.matches("range (200, 0]").count(), 1, "{explained}");
    let live = LiveStatus { holds, ..LiveStatus::default() };
    let board = Board { width: 80, height: 24, paint: Palette::Plain, selected: None };
    let drawn = board.draw(&view, &live, NOW).join("\n");
    assert!(
        drawn.contains("waiting: keyspace shop needs 2 of 3 ") && !drawn.contains("(200"),
        "{drawn}"
    );
}

#[test]
fn interrupted_node_is_not_shown_as_running() {
    let cluster = ClusterFixture::new("dc1 r1 2").keyspace("shop", "dc1=2");
    let view = view(&cluster, Policy::default(), vec![started(0)], true);
    let said = |running| explain(&view, NodeId(0), None, NOW, running);
    assert_eq!(said(true), "10.0.0.0 is running");
    let cut_off =
        format!("was interrupted; continue with `quorate continue {}`", view.definition.job);
    assert!(said(false).contains(&cut_off), "{}", said(false));
}

#[test]
fn timeout_during_reboot_gives_recovery_hint() {
    assert_reboot_hint(REBOOTING_STATUS);
    // As older journals have it.
    assert_reboot_hint("down for its reboot, waiting until it is back");
}

fn assert_reboot_hint(status: &str) {
    let mut view = view(&three_nodes(), Policy::default(), vec![started(0)], true);
    let progress =
        |text: &str| Record::Progress { node: NodeId(0), text: text.into(), count: None };
    let over = Transition::TimedOut { node: NodeId(0), limit_ms: 600_000, gate: None };
    for record in [progress("rebooting"), progress(status), Record::Step(over)] {
        view.apply(&JournalEntry { at: 1_015_000, record }).unwrap();
    }
    let told = explain(&view, NodeId(0), None, NOW, false);
    assert!(
        told.contains("start Cassandra when the node is back; --retry-failed would reboot it"),
        "{told}"
    );
}
