//! What an operator reads of a node whose change was rolled back.

use quorate_fixtures::{ClusterFixture, created_record, view_of};
use quorate_journal::{JobView, JournalEntry, Record};
use quorate_ring::NodeId;
use quorate_schedule::{JobEnd, Outcome, Policy, Transition};
use quorate_views::{end_line, explain, job_report, node_cell};

const NODE: NodeId = NodeId(0);

fn ended_with(message: &str) -> JobView {
    let topology = ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").shop_keyspace().topology();
    let mut view = view_of(created_record(topology, Policy::default()), 0);
    let outcome = Outcome::failed("rolled-back", message);
    for step in [
        Transition::Started { node: NODE, attempt: 1, generation: None },
        Transition::Ended { node: NODE, outcome },
        Transition::Finished { end: JobEnd::Failed { failed: 1, left: 2 } },
    ] {
        view.apply(&JournalEntry { at: 1_000, record: Record::Step(step) }).unwrap();
    }
    view
}

#[test]
fn healthy_roll_back_has_one_state_and_advises_a_new_job() {
    for message in [
        "rolled back, healthy: not healthy for 30 s",
        "rolled back to 4.1.9, healthy; the upgrade had failed: exit status 1",
    ] {
        let view = ended_with(message);
        let shown = job_report(&view, false) + &explain(&view, NODE, None, 2_000, false);
        assert!(!shown.contains("unavailable") && !shown.contains("not verified"), "{shown}");
        assert_eq!(node_cell(&view, NODE).character, '!');
        assert!(end_line(&view, view.job.end()).ends_with("start a new job"));
    }
}

#[test]
fn unhealthy_roll_back_is_still_out() {
    let view = ended_with("rolled back, serving but not healthy: hints");
    assert!(job_report(&view, false).contains("health not verified"));
    assert!(!end_line(&view, view.job.end()).contains("new job"));
}
