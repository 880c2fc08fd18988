//! Journals as each format was written, kept as text: a restart of three nodes of the simulator.
//! The process of the newer one was killed and another went on.

use quorate_journal::{
    Answer, Blob, FORMAT, FoldError, History, HistoryError, JobView, OLDEST, Record, Request,
    Stamped, Used, decode, encode, used,
};
use quorate_ring::NodeId;
use quorate_schedule::{End, Phase};
use std::collections::BTreeSet;

fn read(text: &str) -> Vec<Stamped> {
    text.lines().map(|line| decode(line).unwrap()).collect()
}

fn older() -> Vec<Stamped> {
    read(include_str!("../journals/format-2.jsonl"))
}

fn newest() -> Vec<Stamped> {
    read(include_str!("../journals/format-3.jsonl"))
}

fn nodes() -> BTreeSet<NodeId> {
    [NodeId(0), NodeId(1), NodeId(2)].into()
}

#[test]
fn both_formats_are_read() {
    for records in [older(), newest()] {
        let view = JobView::fold(&records).unwrap();
        assert_eq!(view.job.end(), Some(&End::Completed));
        assert!(view.job.nodes().values().all(|run| run.phase == Phase::Done));
        assert_eq!(view.unfinished().count() + view.lost().count(), 0);
    }
    assert_eq!(History::of(&older(), &nodes()), Ok([].into()), "no run was written down then");
}

#[test]
fn the_newest_format_is_written_as_it_is_read() {
    let text = include_str!("../journals/format-3.jsonl");
    let written: Vec<String> = newest().iter().map(|record| encode(record).unwrap()).collect();
    assert_eq!(written, text.lines().collect::<Vec<_>>());
    // Four actions a node and what they are told cost this much.
    let of_actions = ["\"intended\"", "\"finished\"", "\"answered\""];
    let is_one = |line: &&&str| of_actions.iter().any(|kind| line.contains(kind));
    let lines: Vec<&str> = text.lines().collect();
    let bytes: usize = lines.iter().filter(is_one).map(|line| line.len()).sum();
    let actions = lines.iter().filter(|line| line.contains(of_actions[0])).count();
    assert!(bytes / actions < 1_500, "{} bytes an action", bytes / actions);
}

#[test]
fn a_run_is_known_with_each_call_and_its_answer() {
    let histories = History::of(&newest(), &nodes()).unwrap();
    assert_eq!(histories.len(), 3);
    for history in histories.values() {
        let asked: Vec<String> =
            history.calls.iter().map(|call| call.request.to_string()).collect();
        assert_eq!(
            asked,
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
fn what_ran_is_told_once_for_all_nodes_with_its_capability() {
    let told = |records: &[Stamped]| -> Vec<String> {
        let line = |used: &Used| {
            assert_eq!(used.nodes, nodes());
            let capability = used.capability.unwrap_or("?");
            format!("{}x {capability} {}", used.times, used.argv.join(" "))
        };
        used(records).unwrap().iter().map(line).collect()
    };
    assert_eq!(
        told(&newest()),
        [
            "3x nodetool disablebinary --force",
            "3x nodetool drain",
            "3x shell service cassandra stop",
            "3x shell service cassandra start"
        ]
    );
    // What was written down then tells a stop from a start no more.
    let older = told(&older());
    assert_eq!(older, ["3x ? nodetool disablebinary", "3x ? nodetool drain", "6x ? service"]);
}

#[test]
fn a_journal_of_a_format_that_is_not_read_is_refused() {
    for (format, whose) in [(FORMAT + 1, "a newer quorate"), (OLDEST - 1, "an older quorate")] {
        let mut records = newest();
        let Record::Created(created) = &mut records[0].record else { panic!() };
        created.format = format;
        let error = JobView::fold(&records).unwrap_err();
        assert_eq!(error, FoldError::Format(format));
        assert!(error.to_string().contains(whose), "{error}");
    }
}

#[test]
fn a_run_with_a_gap_is_none() {
    let is = |record: &Stamped, which: u32| matches!(&record.record, Record::Answered { call, node: NodeId(0), .. } if *call == which);
    let mut gap = newest();
    gap.retain(|record| !is(record, 2));
    let intended = |record: &Stamped| matches!(&record.record, Record::Intended { sent: Some(sent), node: NodeId(0), .. } if sent.call == 2);
    gap.retain(|record| !intended(record));
    let error = History::of(&gap, &nodes()).unwrap_err();
    assert_eq!(error, HistoryError::Gap { node: NodeId(0), found: 3, due: 2 });

    let mut wrong = newest();
    for record in wrong.iter_mut().filter(|record| is(record, 2)) {
        let Record::Answered { answer, .. } = &mut record.record else { panic!() };
        **answer = quorate_journal::Noted::Here(Answer::Now(1));
    }
    let error = History::of(&wrong, &nodes()).unwrap_err().to_string();
    assert!(error.contains("`1 ms` is told as the answer to `nodetool drain`"), "{error}");
}

#[test]
fn a_long_value_is_found_by_its_digest_and_missed_without_it() {
    let long = Request::Refresh("x".repeat(5_000));
    let noted = |request: &Request| {
        quorate_journal::Noted::new(request.clone(), |text| format!("{:x}", text.len())).unwrap()
    };
    let (request, blob) = noted(&long);
    assert_eq!(noted(&Request::Now).1, None);
    let Some(Blob { digest, text }) = blob.clone() else { panic!("it is short") };
    assert_eq!((digest, text.len()), ("1396".into(), 0x1396));
    let mut records = newest();
    let later = records.iter().position(|record| {
        matches!(&record.record, Record::Answered { node: NodeId(0), call: 5, .. })
    });
    let answer = quorate_journal::Noted::Here(Answer::Refresh(Err(
        quorate_journal::CallError::Lost("x".into()),
    )));
    let (request, answer) = (Some(Box::new(request)), Box::new(answer));
    let record = Record::Answered { node: NodeId(0), call: 6, request, answer };
    let at = later.unwrap() + 1;
    records.insert(at, Stamped { at: 1, record });
    let missing = History::of(&records, &nodes()).unwrap_err().to_string();
    assert!(missing.contains("the blob 1396, which it names, is missing"), "{missing}");
    records.insert(at, Stamped { at: 1, record: Record::Blob(blob.unwrap()) });
    let histories = History::of(&records, &nodes()).unwrap();
    assert_eq!(histories[&NodeId(0)].calls[5].request, long);
}
