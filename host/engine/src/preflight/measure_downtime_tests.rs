//! Runs `downtime.sh` on the files of a made-up package installation.
use super::*;
use crate::installation::tests::{LocalShell, block_on};
use std::{
    fs::{self, File},
    time::{SystemTime, UNIX_EPOCH},
};
use tempfile::TempDir;

const LOG: &str = "var/log/cassandra/system.log";
const SEGMENT: &str = "var/lib/cassandra/commitlog/CommitLog-7-1.log";
const NEW_SEGMENT: &str = "var/lib/cassandra/commitlog/CommitLog-7-2.log";
const HOUR: u64 = 3600;

struct TestNode(TempDir);

impl TestNode {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn write(&self, path: &str, seconds_ago: u64, text: &str) {
        let path = self.0.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        let time = SystemTime::now() - Duration::from_secs(seconds_ago);
        File::options().write(true).open(path).unwrap().set_modified(time).unwrap();
    }

    fn verdict(&self, gc_grace: &GcGrace) -> DowntimeVerdict {
        block_on(Downtime::read(&LocalShell(self.0.path()), "")).verdict(gc_grace)
    }

    fn expect_too_long(&self, age: &str) {
        let verdict = self.verdict(&None);
        let expected = format!("has been down for {age}, longer than gc_grace_seconds (10 days");
        assert!(
            matches!(&verdict, DowntimeVerdict::TooLong(t) if t.starts_with(&expected)),
            "{verdict:?}"
        );
    }
}

fn log_line(seconds_ago: u64, text: &str) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let time = quorate_views::date_time((now - seconds_ago) * 1000);
    format!("INFO  [main] {time}:00,123 CassandraDaemon.java:1 - {text}\n")
}

/// A run that began 100 days ago and logged its last line so long ago.
fn served_until(seconds_ago: u64) -> String {
    log_line(100 * DAY, "Configuration location: file:/etc/cassandra/cassandra.yaml")
        + &log_line(100 * DAY, "Startup complete")
        + &log_line(seconds_ago, "Redistributing index summaries")
}

fn failed_start(seconds_ago: u64) -> String {
    log_line(seconds_ago, "Configuration location: file:/etc/cassandra/cassandra.yaml")
        + &log_line(seconds_ago, "Exception encountered during startup")
}

#[test]
fn age_is_compared_with_hint_window_and_gc_grace() {
    let node = TestNode::new();
    node.write(SEGMENT, HOUR, "");
    assert_eq!(node.verdict(&None), DowntimeVerdict::Harmless);
    let short = Some((600, "shop.queue".to_owned()));
    let text =
        "has been down for 60 minutes, longer than gc_grace_seconds (10 minutes, shop.queue)";
    assert_eq!(node.verdict(&short), DowntimeVerdict::TooLong(text.into()));
    node.write(SEGMENT, 5 * HOUR, "");
    assert!(
        matches!(node.verdict(&None), DowntimeVerdict::Warn(text) if text.contains("needs a repair"))
    );
    for yaml in ["max_hint_window: 1d # long\n", "max_hint_window_in_ms: 21600000\n"] {
        node.write("etc/cassandra/cassandra.yaml", 0, yaml);
        assert_eq!(node.verdict(&None), DowntimeVerdict::Harmless, "{yaml}");
    }
    node.write(SEGMENT, 40 * DAY, "");
    node.expect_too_long("40 days");
}

#[test]
fn commit_log_is_found_through_the_yaml() {
    let node = TestNode::new();
    let yaml = format!("commitlog_directory: '{}/a b'\r\n", node.0.path().display());
    node.write("etc/cassandra/cassandra.yaml", 0, &yaml);
    node.write("a b/CommitLog-7-1.log", 11 * DAY, "");
    node.expect_too_long("11 days");
}

#[test]
fn tarball_is_found_without_its_yaml_and_beside_an_unused_package() {
    let node = TestNode::new();
    node.write("own/bin/cassandra", 0, "");
    node.write("own/data/commitlog/CommitLog-7-1.log", 11 * DAY, "");
    for variable in ["CASSANDRA_HOME=ROOT/own", "CASSANDRA_CONF=ROOT/own/conf"] {
        node.write("environment", 0, variable);
        node.expect_too_long("11 days");
    }
    for path in ["own/bin/nodetool", "own/conf/cassandra.yaml", "etc/cassandra/cassandra.yaml"] {
        node.write(path, 0, "");
    }
    let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    fs::set_permissions(node.0.path().join("own/bin/nodetool"), executable).unwrap();
    node.write("environment", 0, "PATH=ROOT/own/bin:/usr/bin:/bin");
    node.expect_too_long("11 days");
}

#[test]
fn failed_start_does_not_make_node_fresh() {
    let node = TestNode::new();
    node.write(NEW_SEGMENT, HOUR, "");
    node.write(LOG, HOUR, &(served_until(40 * DAY) + &failed_start(DAY) + &failed_start(HOUR)));
    node.expect_too_long("40 days");
    let bound = log_line(HOUR, "Cassandra version: 4.1.9")
        + &log_line(HOUR, "Starting listening for CQL clients on /10.0.0.1:9042")
        + &log_line(HOUR, "Exception encountered during startup");
    node.write(LOG, HOUR, &(served_until(40 * DAY) + &bound));
    node.expect_too_long("40 days");
    node.write(LOG, HOUR, &(failed_start(12 * DAY) + &failed_start(HOUR)));
    node.expect_too_long("at least 12 days");
    node.write(SEGMENT, 30 * DAY, "");
    node.expect_too_long("30 days");
}

#[test]
fn log_rotation_does_not_make_node_fresh() {
    let node = TestNode::new();
    node.write(LOG, 0, "");
    node.write(&format!("{LOG}.1"), HOUR, &served_until(40 * DAY));
    node.expect_too_long("40 days");
    node.write(LOG, 0, &failed_start(0));
    node.expect_too_long("40 days");
}

#[test]
fn start_that_completed_resets_the_age() {
    let node = TestNode::new();
    let again = log_line(HOUR, "Cassandra version: 5.0.4") + &log_line(HOUR, "Startup complete");
    node.write(LOG, 0, &(served_until(40 * DAY) + &failed_start(DAY) + &again + &failed_start(0)));
    assert_eq!(node.verdict(&None), DowntimeVerdict::Harmless);
}

#[test]
fn short_downtime_needs_a_repair_without_hints() {
    let node = TestNode::new();
    node.write(SEGMENT, 60, "");
    node.write("etc/cassandra/cassandra.yaml", 0, "hinted_handoff_enabled: false\n");
    let verdict = node.verdict(&None);
    assert!(matches!(verdict, DowntimeVerdict::Warn(text) if text.contains("are turned off")));
}

#[test]
fn unknown_age_is_reported() {
    let verdict = TestNode::new().verdict(&None);
    assert!(
        matches!(&verdict, DowntimeVerdict::Warn(t) if t.starts_with("cannot tell")),
        "{verdict:?}"
    );
}

#[test]
fn finds_the_commit_log_under_a_quoted_key_and_an_anchor() {
    let node = TestNode::new();
    node.write("disk/CommitLog-7-1.log", 40 * DAY, "");
    let yaml = format!("\"commitlog_directory\": &log\n  {}/disk\n", node.0.path().display());
    node.write("etc/cassandra/cassandra.yaml", 0, &yaml);
    node.expect_too_long("40 days");
}
