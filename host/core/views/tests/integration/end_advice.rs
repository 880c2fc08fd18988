//! The advice that a job prints at its end.

use quorate_fixtures::{ClusterFixture, created_record, view_of, with_stages};
use quorate_journal::{JobView, JournalEntry, Record, Remedy, ResultNote};
use quorate_ring::NodeId;
use quorate_schedule::{
    ChangeViolation, FailureAdvice, JobEnd, Outcome, Policy, StopCause, Transition,
};
use quorate_views::{end_line, end_paragraph, event_line, job_report};

const NODE: NodeId = NodeId(0);

fn entry(step: Transition) -> JournalEntry {
    JournalEntry { at: 1_000, record: Record::Step(step) }
}

fn failed_with(code: &str, message: &str) -> JobView {
    ended_with(Outcome::failed(code, message))
}

/// Returns a job whose first node has this outcome, with two nodes not begun.
fn ended_with(outcome: Outcome) -> JobView {
    ended_under(Policy::default(), outcome)
}

fn ended_under(policy: Policy, outcome: Outcome) -> JobView {
    let topology = ClusterFixture::new("dc1 r1 1, dc1 r2 1, dc1 r3 1").shop_keyspace().topology();
    let mut view = view_of(created_record(topology, policy), 0);
    if !view.definition.policy.stages.is_empty() {
        let begun = serde_json::from_str(r#"{"stage-begun": {"nodes": [0]}}"#).unwrap();
        view.apply(&entry(begun)).unwrap();
    }
    for step in [
        Transition::Started { node: NODE, attempt: 1, generation: None },
        Transition::Ended { node: NODE, outcome },
        Transition::Finished { end: JobEnd::Failed { failed: 1, left: 2 } },
    ] {
        view.apply(&entry(step)).unwrap();
    }
    view
}

#[test]
fn advice_says_what_happens_to_failed_nodes() {
    let view = failed_with("exit", "exit status 3");
    let (job, text) = (&view.definition.job, end_paragraph(&view, view.job.end()));
    let expected = [
        format!("0 done, 1 failed, 2 not begun; see `quorate show {job}`"),
        format!(
            "  to retry the failed nodes and run the rest: fix the cause, then `quorate continue \
             {job} --retry-failed`"
        ),
        format!(
            "  to run the rest and leave the failed nodes as they are: `quorate continue {job}`"
        ),
    ];
    assert_eq!(text, expected.join("\n"));
    assert!(!end_line(&view, view.job.end()).contains('\n'));
}

#[test]
fn failure_that_no_retry_fixes_advises_only_a_new_job() {
    for (code, message) in [
        ("usage", "keyspace shpo not found; choose from: shop"),
        ("refused", "no such setting (start a new job with the corrected setting)"),
        ("not-ready", "the job has skipped some nodes: start a new job"),
    ] {
        let view = failed_with(code, message);
        let line = end_line(&view, view.job.end());
        assert!(line.ends_with("start a new job") && !line.contains("continue"), "{line}");
    }
}

#[test]
fn failure_with_its_own_way_out_offers_no_retry_or_skip() {
    let view = failed_with("no-retry", "cancel the job,\nand add the host again");
    let line = end_line(&view, view.job.end());
    assert!(line.ends_with("job, and add the host again") && !line.contains("continue"), "{line}");
}

#[test]
fn other_refusal_offers_retry_and_new_job() {
    let view = failed_with("refused", "auto repair is enabled");
    let line = end_line(&view, view.job.end());
    assert!(line.contains("--retry-failed") && line.ends_with("start a new job"), "{line}");
}

#[test]
fn stage_that_needs_all_nodes_offers_no_skip() {
    for needs_all in [false, true] {
        let stages =
            serde_json::json!([{"name": "a", "needs-all-nodes": needs_all}, {"name": "b"}]);
        let view =
            ended_under(with_stages(Policy::default(), stages), Outcome::failed("exit", "no"));
        let text = end_paragraph(&view, view.job.end());
        assert!(text.contains("--retry-failed"), "{text}");
        assert_eq!(text.contains("quorate skip"), !needs_all, "{text}");
    }
}

#[test]
fn refusal_that_asks_for_retry_offers_no_new_start() {
    let stages = serde_json::json!([{"name": "first", "cluster-change": "create"}]);
    let mut creation = with_stages(Policy::default(), stages);
    creation.stages[0].named_nodes = Some([NODE].into());
    for (policy, new_start) in [(Policy::default(), "a new job"), (creation, "quorate cancel")] {
        for remedy in [None, Some(Remedy::Retry)] {
            let advice = FailureAdvice { remedy, argument: None };
            let outcome = Outcome::Failed { code: "refused".into(), message: "no".into(), advice };
            let view = ended_under(policy.clone(), outcome);
            let text = end_paragraph(&view, view.job.end());
            assert!(text.contains("--retry-failed"), "{text}");
            assert_eq!(text.contains(new_start), remedy.is_none(), "{text}");
        }
    }
}

#[test]
fn unchecked_failed_node_is_not_called_unavailable() {
    let report = job_report(&failed_with("exit", "exit status 3"), false);
    assert!(report.contains("exit status 3; health not verified"), "{report}");
}

#[test]
fn first_passed_health_check_is_logged_only_if_verbose() {
    let view = failed_with("exit", "exit status 3");
    let healthy = entry(Transition::Healthy { node: NODE });
    assert_eq!(event_line(&view, &healthy, 0), None);
    assert!(event_line(&view, &healthy, 1).unwrap().ends_with("health checks pass"));
}

#[test]
fn declared_remedy_wins_over_code_and_words() {
    for (remedy, expected) in [
        (Remedy::Retry, "; to retry the failed nodes"),
        (Remedy::NewJob, "; a retry cannot help"),
        (Remedy::CorrectArgument, "; an argument is wrong"),
        (Remedy::CorrectChange, "; rolled back and healthy"),
        (Remedy::Manual, "; call us"),
    ] {
        let advice = FailureAdvice { remedy: Some(remedy), argument: None };
        let message = "call us: start a new job".into();
        let view = ended_with(Outcome::Failed { code: "service".into(), message, advice });
        let line = end_line(&view, view.job.end());
        assert!(line.contains(expected), "{line}");
    }
}

#[test]
fn last_line_names_the_declared_product() {
    let mut view = ended_with(Outcome::Done("done".into()));
    let record = Record::Noted { node: NODE, notes: vec![ResultNote::product("saved as a7")] };
    view.apply(&JournalEntry { at: 1_000, record }).unwrap();
    assert!(end_line(&view, Some(&JobEnd::Completed)).ends_with("; saved as a7"));
    assert!(!end_line(&view, view.job.end()).contains("a7"));
}

#[test]
fn stage_that_needs_all_nodes_has_no_product_without_one() {
    for (needs_all, skips) in [(false, true), (true, false), (true, true)] {
        let stages = serde_json::json!([{"name": "a", "needs-all-nodes": needs_all}]);
        let topology = ClusterFixture::new("dc1 r1 2").topology();
        let mut view = view_of(created_record(topology, with_stages(Policy::default(), stages)), 0);
        let begun = serde_json::from_str(r#"{"stage-begun": {"nodes": [0, 1]}}"#).unwrap();
        let started = Transition::Started { node: NODE, attempt: 1, generation: None };
        let skipped = skips.then_some(Transition::SkippedDown { node: NodeId(1) });
        for step in [begun, started].into_iter().chain(skipped) {
            view.apply(&entry(step)).unwrap();
        }
        let record = Record::Noted { node: NODE, notes: vec![ResultNote::product("no damage")] };
        view.apply(&JournalEntry { at: 1_000, record }).unwrap();
        let line = end_line(&view, Some(&JobEnd::Completed));
        assert_eq!(line.contains("no damage"), !(needs_all && skips), "{line}");
    }
}

fn declare_roles(view: &mut JobView) {
    let roles = r#"{"declared": true, "arguments": {"lose": ["accept-loss"]}}"#;
    view.definition.command.roles = serde_json::from_str(roles).unwrap();
}

#[test]
fn sentences_count_only_without_roles() {
    let mut view = failed_with("ring", "it has changed: start a new job");
    assert!(end_line(&view, view.job.end()).contains("a retry cannot help"));
    declare_roles(&mut view);
    assert!(end_line(&view, view.job.end()).contains("to retry the failed nodes"));
}

#[test]
fn refused_change_names_the_commands_own_flag() {
    let mut view = failed_with("ring", "refused");
    declare_roles(&mut view);
    let violation = ChangeViolation::NoSource(NODE, quorate_ring::KeyspaceName::new("shop"));
    let cause = StopCause::ChangeRefused(violation.text(view.job.topology()));
    let line = event_line(&view, &entry(Transition::Stopping { cause }), 0).unwrap();
    assert!(line.contains("(to accept the loss: --lose shop)"), "{line}");
}
