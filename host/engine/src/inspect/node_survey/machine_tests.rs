//! Runs `machine.sh` on made-up machines.
use super::machine::{LogRequest, MachineReader};
use crate::installation::tests::{LocalShell, block_on};
use quorate_views::{NodeReading, ProcessTraces, SnapshotUse};
use std::{
    fs,
    path::Path,
    time::{Duration, SystemTime},
};

const LOG: &str = "var/log/cassandra/system.log";
const HEAP: &str = "ERROR [ReadStage-1] 2025-01-01 10:00:00,000 A.java:1 - Exception in thread\n\
                    java.lang.OutOfMemoryError: Java heap space\n\tat A.b(A.java:1)\n";

fn entry(level: &str, text: &str) -> String {
    format!("{level:5} [Thread-1] 2025-01-01 11:00:00,000 A.java:1 - {text}\n")
}

fn machine<'a>(root: &'a Path, files: &[(&str, &str)]) -> MachineReader<LocalShell<'a>> {
    let yaml = format!("data_file_directories:\n  - {}/data\n", root.display());
    for (name, text) in [files, &[("etc/cassandra/cassandra.yaml", yaml.as_str())]].concat() {
        fs::create_dir_all(root.join(name).parent().unwrap()).unwrap();
        fs::write(root.join(name), text).unwrap();
    }
    block_on(MachineReader::open(LocalShell(root), "")).unwrap()
}

fn traces(files: &[(&str, &str)]) -> ProcessTraces {
    let root = tempfile::tempdir().unwrap();
    let machine = machine(root.path(), files);
    block_on(machine.traces(&block_on(machine.sample()).unwrap())).unwrap()
}

#[test]
fn snapshots_own_only_files_that_are_not_live() {
    let root = tempfile::tempdir().unwrap();
    let files = [("data/k/t/live", "1234567"), ("data/k/t/snapshots/b c/old", "123")];
    let (machine, table) = (machine(root.path(), &files), root.path().join("data/k/t"));
    fs::create_dir(table.join("snapshots/a")).unwrap();
    fs::hard_link(table.join("live"), table.join("snapshots/a/live")).unwrap();
    fs::hard_link(table.join("snapshots/b c/old"), table.join("snapshots/a/old")).unwrap();
    let mut node = NodeReading::default();
    block_on(machine.add_storage(&mut node)).unwrap();
    let largest = vec![("a".into(), 10), ("b c".into(), 3)];
    assert_eq!(node.snapshots, Some(SnapshotUse { count: 2, own_bytes: 3, largest }));
    assert_eq!(node.disks[0].holds, ["data"]);
}

#[test]
fn missing_data_directory_is_not_shown_as_empty() {
    let (root, mut node) = (tempfile::tempdir().unwrap(), NodeReading::default());
    block_on(machine(root.path(), &[]).add_storage(&mut node)).unwrap_err();
    assert_eq!((node.missing_directories.len(), node.snapshots), (1, None));
}

#[test]
fn old_log_lines_are_no_traces() {
    let of = |parts: &[&str]| traces(&[(LOG, &parts.concat())]);
    let stop = entry("INFO", "Announcing shutdown");
    assert!(of(&[HEAP]).heap_line.is_some() && of(&[&stop]).stop_line.is_some());
    assert_eq!(of(&[HEAP, &stop]).heap_line, None);
    assert_eq!(of(&[&stop, &entry("INFO", "Cassandra version: 4.1.9")]).stop_line, None);
    assert_eq!(of(&[&entry("WARN", "Stopping gossip by operator request"), &stop]).stop_line, None);
    let (damage, halt) =
        (entry("WARN", "CorruptSSTableException"), entry("ERROR", "Stopping gossiper"));
    assert_eq!(of(&[&damage]).halt_line, None);
    assert_eq!(of(&[&damage, &halt]).halt_line.as_deref(), Some(damage.trim_end()));
}

#[test]
fn start_has_not_opened_cql_until_it_listens() {
    let start = entry("INFO", "Cassandra version: 4.1.9");
    assert!(traces(&[(LOG, &start)]).never_opened_cql);
    let found = traces(&[(LOG, &(start + &entry("INFO", "Starting listening for CQL clients")))]);
    assert_eq!((found.never_opened_cql, found.starts_cql), (false, Some(true)));
}

#[test]
fn reads_kernel_kills() {
    let kernel = "[  5.0] Killed process 6 (rclone)\n[  990.1] Killed process 7 (java)\n";
    let files = [("uptime", "1000.5 3\n"), ("dmesg", kernel)];
    let found = traces(&files);
    assert_eq!(found.kills, Some(vec![(10, "Killed process 7 (java)".into())]));
    assert_eq!(found.boot_age_s, Some(1000));
    assert_eq!(traces(&[]).kills, None);
}

#[test]
fn log_filters_continues_and_survives_rotation() {
    let (root, text) =
        (tempfile::tempdir().unwrap(), [HEAP, &entry("INFO", "no ERROR x")].concat());
    let machine = machine(root.path(), &[(LOG, &text)]);
    let read = |only_warnings, after| {
        block_on(machine.log(&LogRequest { lines: 1, only_warnings, since_s: None, after }, 1))
            .unwrap()
    };
    let first = read(true, None);
    assert_eq!((first.lines.concat(), first.earlier), ("    at A.b(A.java:1)".into(), 2));
    assert_eq!(read(false, first.position.clone()).lines, [""; 0]);
    for text in [text + "new\n", "new\n".into()] {
        fs::write(root.path().join(LOG), text).unwrap();
        let next = read(false, first.position.clone());
        assert_eq!((next.lines.concat(), next.earlier), ("new".into(), 0));
    }
}

/// The log's times have another zone than the clock, and a leap day is between its entries.
#[test]
fn log_keeps_only_recent_entries() {
    let at =
        |time: &str| format!("WARN  [main] 2024-{time},000 A.java:1 - x\nbad 2031-01-01 00:00\n");
    let text = ["02-28 23:30:00", "02-29 23:30:00", "03-01 00:10:00"].map(at).concat();
    let root = tempfile::tempdir().unwrap();
    let machine = machine(root.path(), &[(LOG, &text)]);
    let read = |hours: u64| {
        let since_s = Some(hours * 3600);
        let request = LogRequest { lines: 9, only_warnings: true, since_s, after: None };
        let log = block_on(machine.log(&request, 1)).unwrap();
        (log.lines.len(), log.searched_seconds.map(|seconds| seconds / 3600))
    };
    assert_eq!([read(1), read(24), read(25)], [(4, None), (4, None), (6, Some(24))]);
    let file = fs::File::options().write(true).open(root.path().join(LOG)).unwrap();
    file.set_modified(SystemTime::now() - Duration::from_secs(1800)).unwrap();
    assert_eq!(read(1), (2, None));
    fs::write(root.path().join(LOG), "").unwrap();
    assert_eq!(read(1), (0, Some(0)));
}

#[test]
fn log_is_limited_by_its_share_and_needs_dates_for_a_time() {
    let root = tempfile::tempdir().unwrap();
    let machine = machine(root.path(), &[(LOG, &format!("WARN  {:999}\n", "x").repeat(50))]);
    let request = LogRequest { lines: 50, only_warnings: false, since_s: None, after: None };
    let read = |lines, node_count| {
        let request = LogRequest { lines, ..request.clone() };
        let log = block_on(machine.log(&request, node_count)).unwrap();
        (log.earlier, log.cut_by_size)
    };
    assert_eq!([read(50, 3000), read(5, 3000), read(60, 1)], [(38, true), (45, false), (0, false)]);
    let recent = LogRequest { since_s: Some(60), ..request };
    assert!(block_on(machine.log(&recent, 1)).unwrap_err().contains("no dates"));
}
