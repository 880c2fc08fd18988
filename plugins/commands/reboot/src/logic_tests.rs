use super::*;
use quorate_sdk::{
    CallError, Exit, Finished, Output,
    testing::{Reply, Scripted, args, exit, facts, ok},
};
use serde_json::json;

const CHECKS: &str = "script [] systemctl reboot";
const LOOKS: &str = "script [] ";
const REBOOTS: &str = "script [] b1 systemctl reboot";
const STOPS: &str = "script [] b2 service cassandra stop";
const STARTS: &str = "script [] b2 service cassandra start";
/// Whether the machine is still in the boot in which Cassandra was started.
const STAYS: &str = "script [] b2 true";

/// A machine in this boot, with its data mounted or not.
fn machine(boot: &str, data: bool) -> Reply {
    let data = if data { "mount xfs /data\n" } else { "" };
    Reply::Finished(Finished {
        exit: Exit::Code(0),
        stdout: Output::whole(format!("boot {boot}\nlisted xfs /data\nmount ext4 /\n{data}")),
        stderr: Output::default(),
    })
}

/// What a script says that is for another boot than the machine's.
fn another() -> Reply {
    exit(1, "the machine is in another boot")
}

/// The machine can't be reached.
fn away() -> Reply {
    Reply::Error(CallError::new("transport", "no route"))
}

fn healthy() -> Reply {
    Reply::Node(facts("UN"))
}

fn late() -> Reply {
    Reply::Error(CallError::timed_out(AGAIN_MS))
}

/// What comes before the reboot of a node that is up, and `rest`.
fn up(rest: impl IntoIterator<Item = (&'static str, Reply)>) -> Scripted {
    let first = [
        (CHECKS, machine("b1", true)),
        ("wait service-controllable", healthy()),
        ("nodetool disablebinary --force", ok()),
        ("nodetool drain", ok()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", Reply::Node(facts("DN"))),
        ("shell sync", ok()),
    ];
    Scripted::new(first.into_iter().chain(rest))
}

#[test]
fn a_machine_is_rebooted_between_a_drain_and_a_start() {
    let host = up([
        (REBOOTS, ok()),
        (LOOKS, machine("b2", true)),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ]);
    let end = run(&host.node("UN"), &args([]));
    assert_eq!(end, Ok(Outcome::done("rebooted, back after 0 s, 5.0.4")));
    let on_lost: Vec<_> = host.requests().iter().map(|request| request.options.on_lost).collect();
    use OnLost::{Again, Expected};
    assert_eq!(on_lost, [Again, Again, Again, Expected, Again, Again]);
    assert_eq!(host.requests()[2].options.timeout_ms, Some(SYNC_MS), "a disk may hang");
    host.assert_finished();
}

#[test]
fn a_machine_that_cannot_be_rebooted_keeps_its_cassandra() {
    let host = Scripted::new([(CHECKS, exit(1, "systemctl isn't there"))]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert_eq!(failure.message, "looking at the machine: exit status 1: systemctl isn't there");
    host.assert_finished();
}

#[test]
fn a_machine_whose_cassandra_is_down_is_rebooted_all_the_same() {
    let host = Scripted::new([
        ("script [] sudo reboot", machine("b1", true)),
        ("wait service-controllable", healthy()),
        ("shell svc stop", exit(1, "not running")),
        ("refresh n1", away()),
        ("shell sync", ok()),
        ("script [] b1 sudo reboot", ok()),
        (LOOKS, machine("b2", true)),
        ("script [] b2 svc start", ok()),
        ("wait healthy", healthy()),
    ]);
    let given = args([("service", json!("svc {verb}")), ("reboot-command", json!("sudo reboot"))]);
    run(&host.node("DN"), &given).unwrap();
    host.assert_finished();
}

#[test]
fn where_the_reboot_is_refused_cassandra_is_started_again() {
    let refused = || (REBOOTS, exit(1, "Access denied"));
    let starts = "script [] b1 service cassandra start";
    for (started, told) in [
        (ok(), "Cassandra was started again"),
        (
            exit(1, "bad yaml"),
            "Cassandra is stopped on this node: service cassandra start: exit status 1: bad yaml",
        ),
    ] {
        let host = up([refused(), (LOOKS, machine("b1", true)), (starts, started)]);
        let failure = run(&host.node("UN"), &args([])).unwrap_err();
        let why = "systemctl reboot: exit status 1: Access denied";
        assert_eq!(failure.message, format!("the machine wasn't rebooted, and {told}: {why}"));
        host.assert_finished();
    }
}

#[test]
fn a_reboot_that_is_refused_and_comes_all_the_same_is_one() {
    let refused = || (REBOOTS, exit(1, "Failed to start reboot.target: Connection timed out"));
    let back = [(LOOKS, machine("b2", true)), (STARTS, ok()), ("wait healthy", healthy())];
    // It is in another boot already, or goes down before Cassandra is started.
    let late = [(LOOKS, machine("b1", true)), ("script [] b1 service cassandra start", another())];
    for before in [vec![], late.to_vec()] {
        let host = up([refused()].into_iter().chain(before).chain(back.clone()));
        run(&host.node("UN"), &args([])).unwrap();
        host.assert_finished();
    }
}

#[test]
fn a_machine_that_somebody_else_has_rebooted_meanwhile_is_not_rebooted_again() {
    let host = up([
        (REBOOTS, another()),
        (LOOKS, machine("b2", true)),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("UN"), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn a_machine_that_could_not_be_told_to_reboot_has_its_cassandra_started_again() {
    let host = up([
        (REBOOTS, away()),
        (LOOKS, away()),
        ("sleep 5000", ok()),
        (LOOKS, machine("b1", true)),
        ("script [] b1 service cassandra start", ok()),
    ]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert!(failure.message.contains("Cassandra was started again: it couldn't be reached"));
    host.assert_finished();
}

#[test]
fn a_machine_that_does_not_go_down_keeps_cassandra_stopped() {
    let message = "it ended well, and the node wasn't started anew in 300 s".to_owned();
    let stays = CallError::new("no-reboot", message);
    let host = up([(REBOOTS, Reply::Error(stays))]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert_eq!(
        failure,
        Failure::new(
            "no-reboot",
            "Cassandra is stopped on this node: systemctl reboot: it ended well, and the node \
             wasn't started anew in 300 s"
        )
    );
    host.assert_finished();
}

#[test]
fn cassandra_starts_anew_once_its_file_systems_are_there_however_long_that_takes() {
    let looks = (0..100).flat_map(|look| {
        let pause = ["sleep 5000", "sleep 10000", "sleep 20000", "sleep 40000", "sleep 60000"];
        [(LOOKS, machine("b2", false)), (pause[look.min(4)], ok())]
    });
    // Its service began without them: it may count as started, and run no more.
    let rest = [
        (LOOKS, machine("b2", true)),
        (STOPS, exit(1, "no such process")),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ];
    let host = up([(REBOOTS, ok())].into_iter().chain(looks).chain(rest));
    run(&host.node("UN"), &args([])).unwrap();
    let told = host.lines();
    let waits = "> waiting until /data is mounted; Cassandra starts then";
    assert_eq!(told.iter().filter(|line| **line == waits).count(), 1, "{told:?}");
    host.assert_finished();
}

#[test]
fn missing_file_systems_that_are_to_be_ignored_are_not_waited_for() {
    let host = up([
        (REBOOTS, ok()),
        (LOOKS, machine("b2", false)),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("UN"), &args([("ignore-mounts", json!(true))])).unwrap();
    host.assert_finished();
}

#[test]
fn what_no_start_of_the_machine_mounts_is_told_before_anything_is_stopped() {
    let told = "boot b1\nlisted ext4 /\nmount ext4 /\nmount xfs /media/ephemeral0\n";
    let seen = |boot: &str| {
        let stdout = Output::whole(told.replace("b1", boot));
        let (exit, stderr) = (Exit::Code(0), Output::default());
        Reply::Finished(Finished { exit, stdout, stderr })
    };
    let host = Scripted::new([(CHECKS, seen("b1"))]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert!(failure.message.starts_with("/media/ephemeral0 is mounted, and not by /etc/fstab"));
    assert!(failure.message.contains("--ignore-mounts"));
    host.assert_finished();

    for (flag, back) in [("ignore-mounts", machine("b2", false)), ("await-mounts", seen("b2"))] {
        let host = Scripted::new([
            (CHECKS, seen("b1")),
            ("wait service-controllable", healthy()),
            ("shell service cassandra stop", ok()),
            ("wait stopped", Reply::Node(facts("DN"))),
            ("shell sync", ok()),
            (REBOOTS, ok()),
            (LOOKS, back),
            (STARTS, ok()),
            ("wait healthy", healthy()),
        ]);
        let given = args([(flag, json!(true)), ("no-drain", json!(true))]);
        run(&host.node("UN"), &given).unwrap();
        host.assert_finished();
    }
}

#[test]
fn a_cassandra_that_was_down_stays_so_where_the_reboot_is_refused() {
    let host = Scripted::new([
        (CHECKS, machine("b1", false)),
        ("wait service-controllable", healthy()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", Reply::Node(facts("DN"))),
        ("shell sync", ok()),
        (REBOOTS, exit(1, "Access denied")),
        (LOOKS, machine("b1", false)),
    ]);
    let failure = run(&host.node("DN"), &args([])).unwrap_err();
    assert_eq!(failure.message, "systemctl reboot: exit status 1: Access denied");
    host.assert_finished();
}

#[test]
fn a_cassandra_that_is_down_gets_what_should_have_been_mounted() {
    let host = Scripted::new([
        (CHECKS, machine("b1", false)),
        ("wait service-controllable", healthy()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", Reply::Node(facts("DN"))),
        ("shell sync", ok()),
        (REBOOTS, ok()),
        (LOOKS, machine("b2", false)),
        ("sleep 5000", ok()),
        (LOOKS, machine("b2", true)),
        (STOPS, ok()),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("DN"), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn a_service_whose_cassandra_died_when_the_machine_started_is_stopped_and_started_once() {
    let refused = "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: \
                   'Connection refused (Connection refused)'.";
    let host = up([
        (REBOOTS, ok()),
        (LOOKS, machine("b2", true)),
        (STARTS, ok()),
        ("wait healthy", late()),
        (STAYS, ok()),
        // It replays its commit log.
        ("nodetool version", exit(1, "error: Server is not initialized yet")),
        ("wait healthy", late()),
        (STAYS, ok()),
        ("nodetool version", exit(1, refused)),
        (STOPS, ok()),
        (STARTS, ok()),
        ("wait healthy", late()),
        // Whoever mends it now isn't disturbed.
        (STAYS, ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("UN"), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn a_machine_that_is_rebooted_once_more_has_its_mounts_awaited_and_cassandra_started_again() {
    let third = || {
        let starts = "script [] b3 service cassandra start";
        // That it began without its data was in the boot before.
        [(LOOKS, machine("b3", true)), (starts, ok()), ("wait healthy", healthy())]
    };
    let start_is_late = vec![
        (LOOKS, machine("b2", false)),
        ("sleep 5000", ok()),
        (LOOKS, machine("b2", true)),
        (STOPS, another()),
        (STARTS, another()),
    ];
    let goes_while_starting =
        vec![(LOOKS, machine("b2", true)), (STARTS, away()), (LOOKS, away()), ("sleep 5000", ok())];
    let goes_later = vec![
        (LOOKS, machine("b2", true)),
        (STARTS, ok()),
        ("wait healthy", late()),
        (STAYS, ok()),
        ("nodetool version", ok()),
        ("wait healthy", late()),
        (STAYS, another()),
    ];
    for second in [start_is_late, goes_while_starting, goes_later] {
        let host = up([(REBOOTS, ok())].into_iter().chain(second).chain(third()));
        run(&host.node("UN"), &args([])).unwrap();
        host.assert_finished();
    }
}

#[test]
fn a_machine_whose_time_is_over_while_it_is_awaited_fails() {
    let over = CallError::new("time-over", "its time is over");
    let host =
        up([(REBOOTS, ok()), (LOOKS, away()), ("sleep 5000", ok()), (LOOKS, Reply::Error(over))]);
    assert_eq!(run(&host.node("UN"), &args([])).unwrap_err().code, "time-over");
    host.assert_finished();
}

#[test]
fn a_command_without_a_program_is_refused_when_planning() {
    for wrong in ["", "''", "'systemctl reboot"] {
        let arguments = [("reboot-command".to_owned(), json!(wrong))].into();
        let context = PlanContext { cluster: "test".into(), arguments, ..Default::default() };
        assert_eq!(plan(&context).unwrap_err().code, "usage", "{wrong}");
    }
}
