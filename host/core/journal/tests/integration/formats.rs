//! Reads stored journals of formats 2 and 3. Each is a restart of three simulated nodes; in the
//! newer one, the process was killed and another continued the job.

use quorate_journal::{
    ActionUsage, Blob, CallAnswer, CallRequest, FORMAT, FoldError, HistoryError, JobView,
    JournalEntry, OLDEST, Record, RunHistory, action_usage, decode, encode,
};
use quorate_ring::NodeId;
use quorate_schedule::{JobEnd, NodePhase};
use std::collections::BTreeSet;

fn read(text: &str) -> Vec<JournalEntry> {
    text.lines().map(|line| decode(line).unwrap()).collect()
}

fn format_2() -> Vec<JournalEntry> {
    read(include_str!("../journals/format-2.jsonl"))
}

fn format_3() -> Vec<JournalEntry> {
    read(include_str!("../journals/format-3.jsonl"))
}

fn nodes() -> BTreeSet<NodeId> {
    [NodeId(0), NodeId(1), NodeId(2)].into()
}

#[test]
fn reads_formats_2_and_3() {
    for records in [format_2(), format_3()] {
        let view = JobView::fold(&records).unwrap();
        assert_eq!(view.job.end(), Some(&JobEnd::Completed));
        assert!(view.job.nodes().values().all(|run| run.phase == NodePhase::Done));
        assert_eq!(view.unfinished_actions().count() + view.lost_actions().count(), 0);
    }
    assert_eq!(
        RunHistory::from_journal(&format_2(), &nodes()),
        Ok([].into()),
        "no run was written down then"
    );
}

#[test]
fn format_3_round_trips_unchanged() {
    let text = include_str!("../journals/format-3.jsonl");
    let written: Vec<String> = format_3().iter().map(|record| encode(record).unwrap()).collect();
    assert_eq!(written, text.lines().collect::<Vec<_>>());
    // Limit the size of the records of four actions per node, with their answers.
    let of_actions = ["\"intended\"", "\"finished\"", "\"answered\""];
    let is_one = |line: &&&str| of_actions.iter().any(|kind| line.contains(kind));
    let lines: Vec<&str> = text.lines().collect();
    let bytes: usize = lines.iter().filter(is_one).map(|line| line.len()).sum();
    let actions = lines.iter().filter(|line| line.contains(of_actions[0])).count();
    assert!(bytes / actions < 1_500, "{} bytes an action", bytes / actions);
}

#[test]
fn run_history_has_each_call_and_answer() {
    let histories = RunHistory::from_journal(&format_3(), &nodes()).unwrap();
    assert_eq!(histories.len(), 3);
    for history in histories.values() {
        let requests: Vec<String> =
            history.calls.iter().map(|call| call.request.to_string()).collect();
        assert_eq!(
            requests,
            [
                "nodetool disablebinary --force",
                "nodetool drain",
                "service cassandra stop",
                "service cassandra start",
                "wait healthy"
            ]
        );
        assert!(history.calls.iter().all(|call| call.answer.is_some()));
    }
}

#[test]
fn action_usage_groups_equal_actions_across_nodes() {
    let usage_lines = |records: &[JournalEntry]| -> Vec<String> {
        let line = |used: &ActionUsage| {
            assert_eq!(used.nodes, nodes());
            let capability = used.call.capability.unwrap_or("?");
            format!("{}x {capability} {}", used.times, used.call.argv.join(" "))
        };
        action_usage(records).unwrap().iter().map(line).collect()
    };
    assert_eq!(
        usage_lines(&format_3()),
        [
            "3x nodetool disablebinary --force",
            "3x nodetool drain",
            "3x shell service cassandra stop",
            "3x shell service cassandra start"
        ]
    );
    // Format 2 does not distinguish a stop from a start.
    let older = usage_lines(&format_2());
    assert_eq!(older, ["3x ? nodetool disablebinary", "3x ? nodetool drain", "6x ? service"]);
}

#[test]
fn rejects_unsupported_journal_format() {
    for (format, whose) in [(FORMAT + 1, "a newer quorate"), (OLDEST - 1, "an older quorate")] {
        let mut records = format_3();
        let Record::Created(created) = &mut records[0].record else { panic!() };
        created.format = format;
        let error = JobView::fold(&records).unwrap_err();
        assert_eq!(error, FoldError::Format(format));
        assert!(error.to_string().contains(whose), "{error}");
    }
}

#[test]
fn rejects_inconsistent_run_history() {
    let is = |record: &JournalEntry, which: u32| matches!(&record.record, Record::Answered { call, node: NodeId(0), .. } if *call == which);
    let mut gap = format_3();
    gap.retain(|record| !is(record, 2));
    let intended = |record: &JournalEntry| matches!(&record.record, Record::Intended { details: Some(sent), node: NodeId(0), .. } if sent.call == 2);
    gap.retain(|record| !intended(record));
    let error = RunHistory::from_journal(&gap, &nodes()).unwrap_err();
    assert_eq!(error, HistoryError::Gap { node: NodeId(0), found: 3, due: 2 });

    let mut wrong = format_3();
    for record in wrong.iter_mut().filter(|record| is(record, 2)) {
        let Record::Answered { answer, .. } = &mut record.record else { panic!() };
        **answer = quorate_journal::RecordValue::Inline(CallAnswer::Now(1));
    }
    let error = RunHistory::from_journal(&wrong, &nodes()).unwrap_err().to_string();
    assert!(error.contains("`1 ms` is not a valid answer to `nodetool drain`"), "{error}");
}

#[test]
fn blob_resolves_by_digest_or_fails_if_missing() {
    let long = CallRequest::Refresh("x".repeat(5_000));
    let wrap = |request: &CallRequest| {
        quorate_journal::RecordValue::new(request.clone(), |text| format!("{:x}", text.len()))
            .unwrap()
    };
    let (request, blob) = wrap(&long);
    assert_eq!(wrap(&CallRequest::Now).1, None);
    let Some(Blob { digest, text }) = blob.clone() else { panic!("it is short") };
    assert_eq!((digest, text.len()), ("1396".into(), 0x1396));
    let mut records = format_3();
    let later = records.iter().position(|record| {
        matches!(&record.record, Record::Answered { node: NodeId(0), call: 5, .. })
    });
    let answer = quorate_journal::RecordValue::Inline(CallAnswer::Refresh(Err(
        quorate_journal::CallError::Lost("x".into()),
    )));
    let (request, answer) = (Some(Box::new(request)), Box::new(answer));
    let record = Record::Answered { node: NodeId(0), call: 6, request, answer };
    let at = later.unwrap() + 1;
    records.insert(at, JournalEntry { at: 1, record });
    let missing = RunHistory::from_journal(&records, &nodes()).unwrap_err().to_string();
    assert!(missing.contains("it refers to blob 1396, which is missing"), "{missing}");
    records.insert(at, JournalEntry { at: 1, record: Record::Blob(blob.unwrap()) });
    let histories = RunHistory::from_journal(&records, &nodes()).unwrap();
    assert_eq!(histories[&NodeId(0)].calls[5].request, long);
}
