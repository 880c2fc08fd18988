//! What people read of a job with stages: its plan, its board, its last line, `show`, `explain`.

use crate::snapshot;
use quorate_fixtures::{Cluster, created, staged, view_of};
use quorate_journal::{JobView, Part, Record, Stamped};
use quorate_ring::NodeId;
use quorate_schedule::{End, Guard, Outcome, Policy, StopCause, Transition, Waves};
use quorate_views::{Board, Glance, Paint, PlanView, end_line, explain, job_json, job_report};
use serde_json::json;

fn apply(view: &mut JobView, steps: impl IntoIterator<Item = Transition>) {
    for step in steps {
        view.apply(&Stamped { at: view.newest_at + 1_000, record: Record::Step(step) }).unwrap();
    }
}

#[test]
fn every_view_names_the_stage_and_what_can_not_be_taken_back() {
    let stages = json!([
        {"name": "look", "summary": "Looks", "impact": "none", "once": true},
        {"name": "roll", "no-way-back": "files are rewritten", "soak-ms": 3_600_000},
    ]);
    let topology = Cluster::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").shop().topology();
    let created = created(topology.clone(), staged(Policy::default(), stages));
    let guard = Guard::new(&topology, &created.policy);
    let waves = Waves::plan(&topology, &guard, &created.policy, &created.targets);
    let plan = PlanView { created: &created, waves: &waves, warnings: &[], whole: false, wall: 0 };
    assert_eq!(plan.json()["stages"][1]["no_way_back"], "files are rewritten");
    let board = Board { width: 100, height: 24, paint: Paint::Plain, picked: None };
    let draw = |view: &JobView| board.draw(view, &Glance::default(), 11_000).join("\n");
    let (mut view, node) = (view_of(created.clone(), 0), NodeId(0));
    let mut shown = vec![plan.text(), draw(&view)];
    apply(
        &mut view,
        [
            Transition::StageBegun { nodes: [node].into() },
            Transition::Started { node, attempt: 1, generation: None },
        ],
    );
    let record =
        Record::Progress { node, text: "looking".into(), part: Some(Part { done: 1, total: 4 }) };
    view.apply(&Stamped { at: 3_000, record }).unwrap();
    shown.push(draw(&view));
    let cause = StopCause::NoWayBack { stage: "roll".into(), text: "files are rewritten".into() };
    let (outcome, end) = (Outcome::Done("fine".into()), End::Stopped { left: 3 });
    apply(
        &mut view,
        [
            Transition::Ended { node, outcome },
            Transition::StageEnded,
            Transition::Stopping { cause },
            Transition::Finished { end },
        ],
    );
    shown.extend([
        end_line(&view, view.job.end()),
        explain(&view, NodeId(1), None, 9_000, false),
        job_report(&view, false),
    ]);
    assert_eq!(job_json(&view, false)["stages"][0]["nodes"][0]["state"], "done");
    snapshot::check("stages.txt", &shown.join("\n----\n"));
}

#[test]
fn the_last_line_names_a_node_that_may_lack_data_and_offers_no_skip() {
    let stages = json!([{"name": "a", "risks-data": true}, {"name": "b"}]);
    let topology = Cluster::new("dc1 r1 3").shop().topology();
    let (created, node) = (created(topology, staged(Policy::default(), stages)), NodeId(0));
    let mut view = view_of(created, 0);
    apply(
        &mut view,
        [
            Transition::StageBegun { nodes: [node].into() },
            Transition::Started { node, attempt: 1, generation: None },
            Transition::TimedOut { node, limit_ms: 1_000, gate: None },
        ],
    );
    let line = end_line(&view, Some(&End::Failed { failed: 1, left: 0 }));
    let cure = format!("--retry {}`", view.key(node));
    assert!(line.contains("may lack data") && line.contains(&cure), "{line}");
    assert!(!line.contains("skip"), "{line}");
}
