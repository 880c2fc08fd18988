//! A job that reads all nodes in one stage, and compares them in the next.
use quorate_fixtures::{ClusterFixture, created_record, view_of, with_stages};
use quorate_journal::{JobView, JournalEntry, Record, ReportItem, RunResult};
use quorate_ring::NodeId;
use quorate_schedule::{Impact, JobEnd, Outcome, Policy, Transition};
use quorate_views::{JobSummary, PluginReport, end_line, job_report, quoted_findings};
use serde_json::json;

fn apply(view: &mut JobView, steps: impl IntoIterator<Item = Transition>) {
    for step in steps {
        view.apply(&JournalEntry { at: 1_000, record: Record::Step(step) }).unwrap();
    }
}

fn run(view: &mut JobView, node: NodeId, attempt: u32, fails: bool) {
    let outcome = if fails { Outcome::failed("exit", "") } else { Outcome::Done(String::new()) };
    let started = Transition::Started { node, attempt, generation: None };
    apply(view, [started, Transition::Ended { node, outcome }]);
}

/// Returns an ended job. Each node reports its number, one of them fails, and the first compares.
fn job(count: u32, failing: u32) -> JobView {
    let stages = json!([
        {"name": "read", "impact": "none", "after-failure": "go-on"},
        {"name": "compare", "impact": "none", "once": true},
    ]);
    let policy = with_stages(Policy { impact: Impact::None, ..Policy::default() }, stages);
    let topology = ClusterFixture::new(&format!("dc1 r1 {count}")).topology();
    let mut view = view_of(created_record(topology, policy), 0);
    apply(&mut view, [Transition::StageStarted { nodes: (0..count).map(NodeId).collect() }]);
    for number in 0..count {
        run(&mut view, NodeId(number), 1, number == failing);
        let text = number.to_string();
        let table = ReportItem::Table { columns: vec!["N".into()], rows: vec![vec![text.clone()]] };
        let report = vec![table, ReportItem::Finding(text.clone())];
        view.results.set(NodeId(number), RunResult { value: Some(text), report });
    }
    apply(
        &mut view,
        [Transition::StageEnded, Transition::StageStarted { nodes: [NodeId(0)].into() }],
    );
    run(&mut view, NodeId(0), 2, false);
    let end = JobEnd::Failed { failed: 1, left: 0 };
    apply(&mut view, [Transition::StageEnded, Transition::Finished { end }]);
    view
}

/// The first node also succeeds in the last stage.
#[test]
fn failure_is_shown_with_its_own_stage() {
    for failing in [0, 1] {
        let view = job(3, failing);
        let expected = format!(
            "2 done, 1 failed, 0 not begun; see `quorate show k1`; failed on {} (stage read); \
             3 findings",
            view.key(NodeId(failing))
        );
        assert_eq!(end_line(&view, view.job.end()), expected);
        let counts = JobSummary::new(&view).total_counts;
        assert_eq!((counts.done, counts.failed), (2, 1));
    }
    let shown = job_report(&job(3, 0), false);
    let is_failure = |line: &str| line.contains(" failed ") && line.ends_with("in stage read");
    assert!(shown.lines().any(is_failure), "{shown}");
}

#[test]
fn results_of_3000_nodes_are_whole_and_in_order() {
    let view = job(3_000, 7);
    let targets = view.definition.targets.iter().map(|node| (*node, view.key(*node).0.clone()));
    let values = view.results.values(targets, ["read"].into_iter().zip(view.job.stages()));
    let all = values.of_stage("read").unwrap();
    assert_eq!((all.len(), values.size_bytes()), (3_000, 10_890));
    for (number, result) in all.iter().enumerate() {
        assert_eq!(result.value, (number != 7).then(|| number.to_string()));
        assert_eq!(values.of_node("read", &result.node).unwrap(), *result);
    }

    let text = PluginReport::new(view.results.report()).text();
    let lines = Vec::from_iter(text.lines());
    assert_eq!(lines.len(), 6_001);
    assert_eq!([lines[0], lines[3_000], lines[6_000]], ["N", "2999", "finding: 2999"]);
    assert_eq!(quoted_findings(&view), ["0", "1", "2", "3", "4"]);
    assert!(end_line(&view, view.job.end()).ends_with("(stage read); 3000 findings"));
}
