//! Tests of the diagnosis, through the report of `node show`.
use crate::{DiskUse, NodeAnswer, NodeReading, NodeReport, ProcessTraces};
use serde_json::Value;

/// The time since the stopped node last logged.
const END_S: u64 = 10_000;

fn stopped(change: impl FnOnce(&mut ProcessTraces)) -> NodeReading {
    let mut traces = ProcessTraces { log_age_s: Some(END_S), ..ProcessTraces::default() };
    change(&mut traces);
    NodeReading { name: "n1".into(), answer: NodeAnswer::Stopped, traces, ..NodeReading::default() }
}

fn report(nodes: Vec<NodeReading>) -> NodeReport {
    NodeReport { nodes, flags: " -c prod".into(), ..NodeReport::default() }
}

fn cause(node: NodeReading) -> Value {
    report(vec![node]).json()["nodes"][0]["cause"]["kind"].clone()
}

#[test]
fn drained_node_in_maintenance_needs_node_start() {
    let mark = Some(quorate_schedule::MaintenanceMark::new(None, None, None, "ann", 0));
    let mut drained = stopped(|traces| traces.stop_line = Some("DRAINED".into()));
    drained.condition.mark = mark;
    let json = report(vec![NodeReading { answer: NodeAnswer::NoClients, ..drained }]).json();
    assert_eq!(json["nodes"][0]["next"][0]["command"], "quorate node start n1 -c prod");
}

#[test]
fn node_without_data_is_not_started() {
    let mut node = stopped(|traces| traces.stop_line = Some("DRAINED".into()));
    node.lost_directories = vec!["/data/2".into()];
    let text = report(vec![node.clone()]).text();
    for part in ["no data files", "/data/2", "replace --node n1", "restore-node --node n1"] {
        assert!(text.contains(part) && !text.contains("cassandra start"), "{text}");
    }
    let halted = NodeReading { answer: NodeAnswer::NoClients, ..node.clone() };
    assert_eq!(cause(halted), "no-data");
    assert_eq!(cause(blocked(node.clone(), true)), "start-block");
    node.answer = NodeAnswer::NoClients;
    assert_eq!(cause(blocked(node, false)), "closed-by-job");
}

fn blocked(mut node: NodeReading, prevents_start: bool) -> NodeReading {
    let (file, job) = ("cassandra-env.sh".into(), prevents_start.then(|| "2rwq".into()));
    node.condition.blocks.push(quorate_schedule::StartBlock { file, prevents_start, job });
    node
}

#[test]
fn port_that_is_closed_on_purpose_is_not_opened() {
    for (node, kind) in [
        (stopped(|traces| traces.starts_cql = Some(false)), "closed-by-setting"),
        (blocked(stopped(|_| {}), false), "closed-by-job"),
    ] {
        let node = NodeReading { answer: NodeAnswer::NoClients, ..node };
        assert_eq!(cause(node.clone()), kind);
        assert!(!report(vec![node]).text().contains("enablebinary"));
    }
}

#[test]
fn fatal_errors_are_told_apart() {
    for (line, kind) in [
        ("Exception encountered during startup: Invalid yaml", "bad-configuration"),
        ("CommitLogReadHandler$CommitLogReadException: Mutation checksum failure", "commit-log"),
        ("CorruptSSTableException: Corrupted: /d/nb-1-big-Data.db", "corrupt-sstable"),
        ("FSWriteError: java.io.IOException: No space left on device", "full-disk"),
        ("FSNoDiskAvailableForWriteError: java.io.IOException: unwritable", "disk-error"),
        ("FSReadError: java.io.IOException: Input/output error", "disk-error"),
        ("java.lang.OutOfMemoryError: Java heap space", "heap"),
        ("Unable to gossip with any peers", "fatal-error"),
        ("ConfigurationException: being_restored_by_quorate_job_2rwq", "unknown"),
    ] {
        assert_eq!(cause(stopped(|traces| traces.fatal_line = Some(line.into()))), kind);
    }
}

#[test]
fn machine_events_count_only_at_the_end_of_the_log() {
    for (age_s, counts) in [(END_S + 600, false), (END_S - 5, true), (60, false)] {
        for (node, kind) in [
            (stopped(|traces| traces.kills = Some(vec![(age_s, "Killed".into())])), "kernel-kill"),
            (stopped(|traces| traces.heap_dump_age_s = Some(age_s)), "heap"),
            (stopped(|traces| traces.boot_age_s = Some(age_s)), "reboot"),
        ] {
            assert_eq!(cause(node), if counts { kind } else { "unknown" }, "{age_s}");
        }
    }
}

#[test]
fn failed_login_alone_suggests_no_replacement() {
    let node = NodeReading { answer: NodeAnswer::Unreachable("refused".into()), ..stopped(|_| {}) };
    let text = NodeReport { flags: String::new(), ..report(vec![node]) }.text();
    assert!(text.contains("add -c NAME") && !text.contains("replace"), "{text}");
}

#[test]
fn node_without_a_ring_is_started_by_hand() {
    for answer in [NodeAnswer::Stopped, NodeAnswer::Unreachable("no route".into())] {
        let text = report(vec![NodeReading { answer, ..stopped(|_| {}) }]).text();
        assert!(text.contains("service cassandra start  # on n1"), "{text}");
        assert!(!text.contains("quorate node start"), "{text}");
    }
}

#[test]
fn stronger_evidence_wins() {
    let mut node = NodeReading { disks: vec![DiskUse::default()], ..stopped(|_| {}) };
    assert_eq!(cause(node.clone()), "full-disk");
    node.traces.kills = Some(vec![(END_S, "Killed".into())]);
    node.traces.stop_line = Some("DRAINED".into());
    assert_eq!(cause(node.clone()), "clean-stop");
    let node = blocked(node, true);
    let text = report(vec![node.clone()]).text();
    assert!(text.contains("quorate continue 2rwq") && !text.contains("cassandra start"), "{text}");
    assert_eq!(cause(NodeReading { answer: NodeAnswer::Serving, ..node }), Value::Null);
}

#[test]
fn overview_puts_down_nodes_first_and_groups_notes() {
    let up = NodeReading { name: "n0".into(), notes: vec!["x".into()], ..NodeReading::default() };
    let text = report([vec![up; 2999], vec![stopped(|_| {})]].concat()).text();
    assert!(text.starts_with("2999 of ") && text.lines().count() < 3015);
    assert!(text.lines().nth(3).unwrap().starts_with("n1 "));
    assert!(text.contains("note: n0 and 2998 more: x"));
    assert!(text.ends_with("quorate node show n1 -c prod"));
}
