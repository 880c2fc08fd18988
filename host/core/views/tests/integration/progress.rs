//! A job's percentage, its time left, its cluster's name, and the errors at its end.

use quorate_fixtures::{ClusterFixture, created_record, view_of, with_stages};
use quorate_journal::{JobView, JournalEntry, ProgressCount, Record};
use quorate_ring::NodeId;
use quorate_schedule::{
    Impact, Instruction, IssuedInstruction, JobEnd, Outcome, Policy, Transition,
};
use quorate_views::{
    Board, JobOverview, JobRow, JobSummary, LiveStatus, Palette, error_summary, job_json,
    job_report,
};
use serde_json::json;
use std::collections::BTreeMap;

const HOUR: u64 = 3_600_000;

fn harmless() -> Policy {
    Policy { impact: Impact::None, ..Policy::default() }
}

fn job(nodes: u32, policy: Policy) -> JobView {
    let topology = ClusterFixture::new(&format!("dc1 r1 {nodes}")).shop_keyspace().topology();
    view_of(created_record(topology, policy), 0)
}

fn step(view: &mut JobView, at: u64, step: Transition) {
    view.apply(&JournalEntry { at, record: Record::Step(step) }).unwrap();
}

fn start(view: &mut JobView, node: NodeId) {
    step(view, 0, Transition::Started { node, attempt: 1, generation: None });
}

/// Runs a node for the first ten seconds of the job.
fn run(view: &mut JobView, node: NodeId, outcome: Outcome) {
    start(view, node);
    step(view, 10_000, Transition::Ended { node, outcome });
}

fn done() -> Outcome {
    Outcome::Done(String::new())
}

fn board(view: &JobView) -> String {
    let board = Board { width: 100, height: 24, paint: Palette::Plain, selected: None };
    board.draw(view, &LiveStatus::default(), 11_000).join("\n")
}

#[test]
fn pause_says_that_nodes_with_claims_wait() {
    let stages = json!([{"name": "work", "impact": "none", "claims": true}]);
    let mut view = job(3, with_stages(Policy::default(), stages));
    step(&mut view, 0, Transition::StageStarted { nodes: [NodeId(0)].into() });
    start(&mut view, NodeId(0));
    let line = "paused   running nodes begin no new work until `quorate resume ";
    assert!(!job_report(&view, true).contains(line));
    let issued =
        IssuedInstruction { id: 1, at: 1, by: "ann".into(), instruction: Instruction::Pause };
    step(&mut view, 1, Transition::Instructed { issued, refused: None });
    assert!(job_report(&view, true).contains(line));
}

#[test]
fn finished_check_counts_little_beside_the_work() {
    let stages = json!([
        {"name": "check", "impact": "none"},
        {"name": "work", "impact": "none", "claims": true, "select": {"done-of": "check"}},
    ]);
    let (mut view, nodes) = (job(3, with_stages(Policy::default(), stages)), [0, 1, 2].map(NodeId));
    step(&mut view, 0, Transition::StageStarted { nodes: nodes.into() });
    for node in nodes {
        run(&mut view, node, done());
        assert_eq!(JobSummary::new(&view).percent, 0);
    }
    step(&mut view, 10_000, Transition::StageEnded);
    step(&mut view, 10_000, Transition::StageStarted { nodes: nodes.into() });
    for (node, done) in nodes.into_iter().zip([51, 50, 48]) {
        start(&mut view, node);
        let count = Some(ProgressCount { done, total: 100, left_ms: None });
        let record = Record::Progress { node, text: "working".into(), count };
        view.apply(&JournalEntry { at: 11_000, record }).unwrap();
    }
    assert_eq!(JobOverview::new(&view, &BTreeMap::new(), 11_000).percent, 49);
    assert_eq!(job_json(&view, true)["total_percent"], 49);
    assert!(board(&view).contains("49 % done"));
}

#[test]
fn reported_time_left_includes_the_waiting_nodes() {
    // A whole run takes four hours.
    for (nodes, hours) in [(2, 3), (3, 6), (4, 7), (5, 10)] {
        let mut view = job(nodes, harmless());
        for (node, done) in [(NodeId(0), 1), (NodeId(1), 2)] {
            start(&mut view, node);
            let count = Some(ProgressCount { done, total: 4, left_ms: Some((4 - done) * HOUR) });
            let record = Record::Progress { node, text: "sent".into(), count };
            view.apply(&JournalEntry { at: 0, record }).unwrap();
        }
        assert_eq!(JobOverview::new(&view, &BTreeMap::new(), 1).time_left_ms, Some(hours * HOUR));
    }
}

#[test]
fn skipped_and_failed_nodes_are_no_progress() {
    let mut view = job(3, harmless());
    step(&mut view, 0, Transition::SkippedDown { node: NodeId(0) });
    run(&mut view, NodeId(1), Outcome::failed("exit", "exit status 1"));
    run(&mut view, NodeId(2), done());
    assert_eq!(JobSummary::new(&view).percent, 50);
}

#[test]
fn time_left_leaves_out_stops_crashes_pauses_and_closed_windows() {
    let instructed = |id, instruction| {
        let issued = IssuedInstruction { id, at: 0, by: "ann".into(), instruction };
        Transition::Instructed { issued, refused: None }
    };
    let continued = || Transition::RunnerStarted { stop_after: None, same_run: false };
    let stopped = Transition::Finished { end: JobEnd::Stopped { left: 2 } };
    let (pause, resume) = (instructed(1, Instruction::Pause), instructed(2, Instruction::Resume));
    let mut with_window = harmless();
    with_window.windows.not_between.push("00:01-01:00 UTC".parse().unwrap());
    for (policy, steps) in [
        (harmless(), vec![(10_000, stopped), (HOUR, continued())]),
        (harmless(), vec![(HOUR, continued())]),
        (harmless(), vec![(10_000, pause), (HOUR, resume)]),
        (with_window, Vec::new()),
    ] {
        let mut view = job(3, policy);
        run(&mut view, NodeId(0), done());
        steps.iter().for_each(|(at, transition)| step(&mut view, *at, transition.clone()));
        let left = JobOverview::new(&view, &BTreeMap::new(), HOUR).time_left_ms;
        assert_eq!(left, Some(20_000), "{steps:?}");
    }
}

#[test]
fn people_see_the_saved_name_and_json_keeps_cassandras() {
    let mut view = job(3, harmless());
    let spec = json!({"format": 1, "command": "run", "cluster": {"name": "prod"}});
    view.definition.spec = Some(serde_json::from_value(spec).unwrap());
    assert!(board(&view).starts_with("k1  prod  "));
    assert_eq!(JobRow { summary: &JobSummary::new(&view), running: true }.line().cluster, "prod");
    let shown = job_json(&view, true);
    assert_eq!((&shown["cluster"], &shown["saved_cluster"]), (&json!("test"), &json!("prod")));
}

#[test]
fn nodes_of_a_cancelled_job_do_not_wait() {
    let mut view = job(3, harmless());
    run(&mut view, NodeId(0), done());
    assert_eq!(job_report(&view, false).matches("waiting").count(), 2);
    quorate_views::show_as_cancelled(&mut view);
    assert_eq!(job_report(&view, false).matches("not begun").count(), 2);
    assert_eq!(job_json(&view, false)["nodes"][1]["state"], "waiting");
}

#[test]
fn same_error_is_printed_once_and_whole() {
    let (mut view, cause) = (job(3, harmless()), "long ".repeat(100));
    for node in [1, 2].map(NodeId) {
        let message = format!("{} lost 10.0.0.19\n{cause}", view.key(node));
        run(&mut view, node, Outcome::failed("exit", message));
    }
    run(&mut view, NodeId(0), Outcome::failed("exit", "10.0.0.0 is full"));
    let expected = format!(
        "error on 10.0.0.1, 10.0.0.2:\n  NODE lost 10.0.0.19\n  {cause}\n\
         error on 10.0.0.0:\n  10.0.0.0 is full"
    );
    assert_eq!(error_summary(&view).join("\n"), expected);
}

#[test]
fn errors_of_3000_nodes_are_bounded() {
    let mut view = job(3_000, harmless());
    for index in 0..3_000 {
        run(&mut view, NodeId(index), Outcome::failed("exit", format!("code {}", index.min(100))));
    }
    let lines = error_summary(&view);
    assert!(lines[0].ends_with(" and 2890 more:"), "{}", lines[0]);
    assert_eq!(lines[40..], ["81 other errors: see `quorate show k1 --timeline`"]);
}

#[test]
fn cleanup_stage_does_not_hide_the_error() {
    let stages = json!([
        {"name": "work", "impact": "none", "after-failure": "go-on"},
        {"name": "clean", "impact": "none", "select": {"failed-of": "work"}},
    ]);
    let (mut view, node) = (job(3, with_stages(Policy::default(), stages)), NodeId(0));
    for outcome in [Outcome::failed("exit", "no space"), done()] {
        step(&mut view, 0, Transition::StageStarted { nodes: [node].into() });
        run(&mut view, node, outcome);
        step(&mut view, 10_000, Transition::StageEnded);
    }
    assert_eq!(error_summary(&view), ["error on 10.0.0.0:", "  no space"]);
}

#[test]
fn pause_between_two_stages_is_named() {
    let stages = json!([{"name": "check", "impact": "none"}, {"name": "work"}]);
    let mut view = job(3, with_stages(Policy::default(), stages));
    step(&mut view, 0, Transition::StageStarted { nodes: [].into() });
    step(&mut view, 0, Transition::StageEnded);
    let issued =
        IssuedInstruction { id: 1, at: 1, by: "ann".into(), instruction: Instruction::Pause };
    step(&mut view, 1, Transition::Instructed { issued, refused: None });
    let lines = quorate_views::waiting_lines(&view, &[], 2);
    assert_eq!(lines, ["00:00:00Z waiting: paused by ann, until `quorate resume`"]);
}
