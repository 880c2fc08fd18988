//! Snapshot tests of the board and the event lines.

use quorate_fixtures::{ClusterFixture, view_of};
use quorate_journal::{JobView, JournalEntry, LogLevel, Record};
use quorate_ring::{ClusterName, KeyspaceName, NodeId, NodeStatus};
use quorate_schedule::{GateFailure, HoldReason, JobId, Outcome, Policy, Transition};
use quorate_views::{Board, LiveStatus, Palette, event_line, job_report, waiting_lines};
use std::collections::BTreeMap;

/// Two data centers of two racks with `per_rack` nodes each.
fn view(per_rack: u8) -> JobView {
    let racks: Vec<String> = ["dc1 r1", "dc1 r2", "dc2 r1", "dc2 r2"]
        .iter()
        .map(|rack| format!("{rack} {per_rack}"))
        .collect();
    let cluster = ClusterFixture::new(&racks.join(", ")).shop_keyspace();
    let mut created = quorate_fixtures::created_record(cluster.topology(), Policy::default());
    created.job = JobId("2rwq63lq".into());
    created.topology.cluster = ClusterName::new("shop");
    created.command.name = "restart".into();
    created.command.summary = "restart".into();
    view_of(created, 1_000_000)
}

fn apply_record(view: &mut JobView, at: u64, record: Record) -> Option<String> {
    let stamped = JournalEntry { at, record };
    view.apply(&stamped).unwrap();
    event_line(view, &stamped, 0)
}

fn apply_step(view: &mut JobView, at: u64, transition: Transition) -> Option<String> {
    apply_record(view, at, Record::Step(transition))
}

/// One node in every situation.
fn situation() -> (JobView, LiveStatus, Vec<String>) {
    let mut view = view(2);
    let node = NodeId;
    let done = |node| Transition::Ended { node, outcome: Outcome::Done("restarted".into()) };
    let failed = Outcome::Failed { code: "stop".into(), message: "exit status 1".into() };
    let status = Some(NodeStatus::DOWN_NORMAL);
    let keyspace = KeyspaceName::new("orders");
    let started = |node| Transition::Started { node, attempt: 1, generation: None };
    let mut lines: Vec<Option<String>> = Vec::new();
    for (at, transition) in [
        (1_000_000, started(node(0))),
        (1_008_000, done(node(0))),
        (1_013_000, Transition::Confirmed { node: node(0) }),
        (1_013_000, started(node(1))),
        (1_019_000, done(node(1))),
        (
            1_020_000,
            Transition::Unconfirmed {
                node: node(1),
                gate: GateFailure::NotUp { observer: node(3), status },
            },
        ),
        (
            1_013_000,
            Transition::Held {
                node: node(2),
                reason: HoldReason::NeighbourRuns { other: node(1), keyspace },
            },
        ),
        (1_014_000, started(node(4))),
        (1_016_000, Transition::Ended { node: node(4), outcome: failed }),
        (1_017_000, started(node(5))),
        (1_018_000, Transition::SkippedDown { node: node(7) }),
    ] {
        lines.push(apply_step(&mut view, at, transition));
    }
    lines.push(apply_record(
        &mut view,
        1_018_000,
        Record::Progress { node: node(5), text: "draining".into(), count: None },
    ));
    let text = "the connection broke; taken up again at byte 4096".into();
    lines.push(apply_record(
        &mut view,
        1_019_000,
        Record::Connection { node: node(5), text, broken: true },
    ));
    let level = LogLevel::Debug;
    lines.push(apply_record(
        &mut view,
        1_019_000,
        Record::Log { node: Some(node(5)), level, text: "x".into() },
    ));
    let holds = vec![(node(2), view.job.nodes()[&node(2)].held.clone().unwrap())];
    let last_lines = BTreeMap::from([(node(5), "flushing shop.orders".to_owned())]);
    (
        view,
        LiveStatus { holds, last_lines, journal_error: None },
        lines.into_iter().flatten().collect(),
    )
}

fn check(name: &str, text: &str) {
    let path = format!("{}/tests/expected/{name}.txt", env!("CARGO_MANIFEST_DIR"));
    if std::env::var_os("UPDATE_EXPECTED").is_some() {
        std::fs::write(&path, text).unwrap();
    }
    let expected = std::fs::read_to_string(&path).unwrap();
    assert!(text == expected, "{path} (UPDATE_EXPECTED=1 writes it)\n{text}");
}

#[test]
fn board_shows_every_node_state() {
    let (view, live, _) = situation();
    let board = Board { width: 80, height: 24, paint: Palette::Plain, selected: None };
    check("board", &board.draw(&view, &live, 1_021_000).join("\n"));
}

#[test]
fn selected_node_shows_details() {
    let (view, live, _) = situation();
    let board = Board { width: 80, height: 24, paint: Palette::Plain, selected: Some(NodeId(2)) };
    check("board-picked", &board.draw(&view, &live, 1_021_000).join("\n"));
}

#[test]
fn every_event_has_a_line() {
    let (_, _, lines) = situation();
    check("lines", &lines.join("\n"));
}

#[test]
fn waiting_lines_give_reasons() {
    let (view, _, _) = situation();
    check("waiting", &waiting_lines(&view, 1_100_000).join("\n"));
}

#[test]
fn report_shows_state_of_every_node() {
    let (view, _, _) = situation();
    check("report", &job_report(&view, false));
}

#[test]
fn board_fits_terminal_size() {
    let (view, live, _) = situation();
    let large = self::view(60);
    for (view, live) in [(&view, live), (&large, LiveStatus::default())] {
        for (width, height) in [(80, 24), (200, 50), (40, 10), (20, 8)] {
            for selected in [None, Some(NodeId(1))] {
                let board = Board { width, height, paint: Palette::Plain, selected };
                let lines = board.draw(view, &live, 1_021_000);
                assert!(lines.len() <= height, "{width}x{height}: {} lines", lines.len());
                for line in lines {
                    assert!(line.chars().count() <= width, "{width}x{height}: {line}");
                }
            }
        }
    }
}

#[test]
fn colours_do_not_change_text() {
    let (view, live, _) = situation();
    let draw = |paint| {
        let board = Board { width: 80, height: 24, paint, selected: None };
        board.draw(&view, &live, 1_021_000).join("\n")
    };
    let mut plain = String::new();
    let mut rest = draw(Palette::Colour);
    assert!(rest.contains("\u{1b}["));
    while let Some(start) = rest.find('\u{1b}') {
        plain.push_str(&rest[..start]);
        let end = start + rest[start..].find('m').unwrap() + 1;
        rest = rest[end..].to_owned();
    }
    plain.push_str(&rest);
    assert_eq!(plain, draw(Palette::Plain));
}
