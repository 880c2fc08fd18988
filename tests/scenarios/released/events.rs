//! The JSON events and notices of released versions keep their members.
use super::{
    outputs::{assert_keeps_members, shape},
    samples::{differences, entries, golden, json_lines, of_all_releases, text},
};
use quorate_journal::{JobView, JournalEntry, Notice, NoticeKind, Record, decode};
use quorate_ring::NodeId;
use quorate_schedule::{JobEnd, Transition};
use quorate_views::{
    ErrorView, OutputLine, detached_json, dropped_lines_json, ended_json, error_json, event_json,
    journal_status_json, not_started_json, notice_json, output_json, queued_json, report_json,
    stop_requested_json, waiting_json,
};
use serde_json::{Value, json};
use std::{collections::BTreeSet, path::Path};

/// The members that hold sentences for people, which may be reworded.
const PROSE: [&str; 5] = ["text", "why", "cure", "request", "answer"];

fn records(journal: &Path) -> Vec<JournalEntry> {
    text(journal).lines().map(|line| decode(line).unwrap()).collect()
}

#[test]
fn released_journals_yield_the_released_events() {
    for sample in of_all_releases("events").iter().flat_map(|directory| entries(directory)) {
        let release = sample.parent().unwrap().parent().unwrap();
        let records = records(&release.join("journals").join(sample.file_name().unwrap()));
        let mut view = JobView::new(&records[0]).unwrap();
        let mut today = records[1..].iter().filter_map(|record| {
            view.apply(record).unwrap();
            event_json(&view, record, 2)
        });
        for old in json_lines(&text(&sample)) {
            // Each record has a time of its own. Records that had no event may have one by now.
            let new = today.find(|new| new["time"] == old["time"]);
            let new = new.unwrap_or_else(|| panic!("{}: no event for {old}", sample.display()));
            assert_eq!(differences(&old, &new, &PROSE), [""; 0], "{old}");
        }
    }
}

/// Returns today's events of the kinds that `watch` doesn't print, with every optional member.
fn other_events() -> Vec<Value> {
    let (node, at) = (NodeId(0), 0);
    let records = records(&golden("e8d04ec/journals/stages.jsonl"));
    let starts = |it: &JournalEntry| matches!(it.record, Record::Step(Transition::Started { .. }));
    let mut view = JobView::fold(&records[..=records.iter().position(starts).unwrap()]).unwrap();
    let record = Record::Progress { node, text: "draining".into(), count: None };
    view.apply(&JournalEntry { at, record }).unwrap();
    let line = OutputLine { text: "a".into(), lossy: true, partial: true };
    let error = ErrorView {
        text: "a",
        at: "b",
        hint: "c",
        argument: None,
        exit_code: 3,
        nothing_touched: true,
    };
    let created = |journal: &str| {
        let first = self::records(&golden(&format!("e8d04ec/journals/{journal}.jsonl"))).remove(0);
        event_json(&JobView::new(&first).unwrap(), &first, 0).unwrap()
    };
    let found = json!({"found": {"name": "a", "id": "b", "address": "192.0.2.1"}});
    let step = quorate_schedule::Transition::Machine {
        node,
        event: serde_json::from_value(found).unwrap(),
    };
    let machine = JournalEntry { at, record: Record::Step(step) };
    view.apply(&machine).unwrap();
    vec![
        created("every-kind"),
        created("stages"),
        event_json(&view, &machine, 0).unwrap(),
        output_json(&view, at, node, "stdout", 1, &line),
        stop_requested_json(&view, at, false),
        waiting_json(&view, at),
        journal_status_json(&view, at, Some("locked")),
        journal_status_json(&view, at, None),
        detached_json(&view, at, 1),
        ended_json(&view, at, None, 5),
        error_json(at, &error),
        not_started_json(at, &["shop".into()]),
        dropped_lines_json(at, 1),
        report_event(),
        queued_json(at, "a", "b", &json!({ "kind": "c", "task": "d", "text": "e", "until": null })),
    ]
}

fn report_event() -> Value {
    let view = JobView::fold(&records(&golden("93571e54/journals/run-results.jsonl"))).unwrap();
    report_json(&view, 0).unwrap()
}

#[test]
fn released_process_events_and_notices_keep_their_members() {
    let today = other_events();
    for old in of_all_releases("other-events.jsonl").iter().flat_map(|it| json_lines(&text(it))) {
        let name = old["event"].as_str().unwrap();
        let before = shape(&old);
        let same_kind: Vec<_> = today.iter().filter(|new| new["event"] == name).collect();
        let is_kept = same_kind.iter().any(|new| before.is_subset(&shape(new)));
        assert!(is_kept, "members of {old} are gone from {same_kind:?}");
    }

    let view = JobView::fold(&records(&golden("e8d04ec/journals/local.jsonl"))).unwrap();
    let (kind, nodes) = (NoticeKind::Ended(JobEnd::Completed), vec![NodeId(0)]);
    let new = notice_json(&view, &Notice { id: "a".into(), kind, nodes, text: "b".into() }, 0);
    for old in of_all_releases("notice.json") {
        assert_keeps_members(&json_lines(&text(&old))[0], &new, "notice");
    }
}

/// A test of `host/core/views` holds the headings of the page against the code.
#[test]
fn every_documented_event_has_a_sample() {
    let mut files: Vec<_> = of_all_releases("events").iter().flat_map(|it| entries(it)).collect();
    files.extend(of_all_releases("other-events.jsonl"));
    let events = files.iter().flat_map(|file| json_lines(&text(file)));
    let sampled: BTreeSet<_> = events.map(|it| it["event"].as_str().unwrap().to_owned()).collect();
    let page = text(&golden("../../docs/reference/json.md"));
    let headings = page.lines().filter_map(|line| line.strip_prefix("### `")?.strip_suffix('`'));
    let documented: BTreeSet<_> = headings.map(str::to_owned).collect();
    assert_eq!(documented, sampled, "new events need samples in tests/golden/unreleased");
}
