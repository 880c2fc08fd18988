use super::*;
use quorate_sdk::{
    CallError, Exit, Finished, Output,
    testing::{Reply, Scripted, args, exit, facts, ok},
};
use serde_json::json;

fn run(node: &Node<Scripted>, args: &Args) -> Result<Outcome, Failure> {
    super::run(&quorate_service::testing::expand_service(node, args)?, args)
}

const CHECKS: &str = "script [] systemctl reboot";
const PROBES: &str = "script [] ";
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
fn another_boot() -> Reply {
    exit(1, "the machine has rebooted in the meantime")
}

/// The machine can't be reached.
fn unreachable_machine() -> Reply {
    Reply::Error(CallError::new("transport", "no route"))
}

fn healthy() -> Reply {
    Reply::Node(facts("UN"))
}

fn timed_out() -> Reply {
    Reply::Error(CallError::timed_out(RECHECK_AFTER_MS))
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
fn reboots_between_drain_and_start() {
    let host = up([
        (REBOOTS, ok()),
        (PROBES, machine("b2", true)),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ]);
    let end = run(&host.node("UN"), &args([]));
    assert_eq!(end, Ok(Outcome::done("rebooted, back after 0 s, 5.0.4")));
    let on_lost: Vec<_> = host.requests().iter().map(|request| request.options.on_lost).collect();
    use OnLost::{Again, Expected};
    assert_eq!(on_lost, [Again, Again, Again, Expected, Again, Again]);
    assert_eq!(host.requests()[2].options.timeout_ms, Some(SYNC_TIMEOUT_MS), "a disk may hang");
    host.assert_finished();
}

#[test]
fn failed_precheck_leaves_cassandra_running() {
    let host = Scripted::new([(CHECKS, exit(1, "systemctl isn't there"))]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert_eq!(failure.message, "checking the machine: exit status 1: systemctl isn't there");
    host.assert_finished();
}

#[test]
fn reboots_even_if_cassandra_is_down() {
    let host = Scripted::new([
        ("refresh n1", unreachable_machine()),
        ("topology", healthy()),
        ("script [] sudo reboot", machine("b1", true)),
        ("wait service-controllable", healthy()),
        ("shell svc stop", exit(1, "not running")),
        ("refresh n1", unreachable_machine()),
        ("shell sync", ok()),
        ("script [] b1 sudo reboot", ok()),
        (PROBES, machine("b2", true)),
        ("script [] b2 svc start", ok()),
        ("wait healthy", healthy()),
    ]);
    let given = args([("service", json!("svc {verb}")), ("reboot-command", json!("sudo reboot"))]);
    run(&host.node("DN"), &given).unwrap();
    host.assert_finished();
}

#[test]
fn refused_reboot_restarts_cassandra() {
    let refused = || (REBOOTS, exit(1, "Access denied"));
    let starts = "script [] b1 service cassandra start";
    for (started, told) in [
        (ok(), "Cassandra was started again"),
        (
            exit(1, "bad yaml"),
            "Cassandra is stopped on this node: service cassandra start: exit status 1: bad yaml",
        ),
    ] {
        let host = up([refused(), (PROBES, machine("b1", true)), (starts, started)]);
        let failure = run(&host.node("UN"), &args([])).unwrap_err();
        let why = "systemctl reboot: exit status 1: Access denied";
        assert_eq!(failure.message, format!("the machine wasn't rebooted, and {told}: {why}"));
        host.assert_finished();
    }
}

#[test]
fn refused_reboot_that_happens_counts() {
    let refused = || (REBOOTS, exit(1, "Failed to start reboot.target: Connection timed out"));
    let back = [(PROBES, machine("b2", true)), (STARTS, ok()), ("wait healthy", healthy())];
    // It is in another boot already, or goes down before Cassandra is started.
    let late =
        [(PROBES, machine("b1", true)), ("script [] b1 service cassandra start", another_boot())];
    for before in [vec![], late.to_vec()] {
        let host = up([refused()].into_iter().chain(before).chain(back.clone()));
        run(&host.node("UN"), &args([])).unwrap();
        host.assert_finished();
    }
}

#[test]
fn does_not_repeat_foreign_reboot() {
    let host = up([
        (REBOOTS, another_boot()),
        (PROBES, machine("b2", true)),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("UN"), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn undelivered_reboot_restarts_cassandra() {
    let host = up([
        (REBOOTS, unreachable_machine()),
        (PROBES, unreachable_machine()),
        ("sleep 5000", ok()),
        (PROBES, machine("b1", true)),
        ("script [] b1 service cassandra start", ok()),
    ]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert!(failure.message.contains("Cassandra was started again: cannot reach the machine"));
    host.assert_finished();
}

#[test]
fn missing_shutdown_leaves_cassandra_stopped() {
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
fn restarts_cassandra_after_late_mounts() {
    let looks = (0..100).flat_map(|look| {
        let pause = ["sleep 5000", "sleep 10000", "sleep 20000", "sleep 40000", "sleep 60000"];
        let stop = (look == 0).then(|| (STOPS, ok()));
        [(PROBES, machine("b2", false))].into_iter().chain(stop).chain([(pause[look.min(4)], ok())])
    });
    // Its service began without them: it may count as started, and run no more.
    let rest = [
        (PROBES, machine("b2", true)),
        (STOPS, exit(1, "no such process")),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ];
    let host = up([(REBOOTS, ok())].into_iter().chain(looks).chain(rest));
    run(&host.node("UN"), &args([])).unwrap();
    let told = host.lines();
    let waits = "> waiting until /data is mounted before starting Cassandra";
    assert_eq!(told.iter().filter(|line| **line == waits).count(), 1, "{told:?}");
    host.assert_finished();
}

#[test]
fn cassandra_that_booted_without_data_is_stopped() {
    for (code, stop, says_stopped) in [
        (STAYS_OUT, Some(ok()), true),
        (STAYS_OUT, Some(exit(1, "Access denied")), false),
        ("refused", None, false),
    ] {
        let refusal = (STARTS, Reply::Error(CallError::new(code, "why")));
        let boot = [(REBOOTS, ok()), (PROBES, machine("b2", true)), refusal];
        let host = up(boot.into_iter().chain(stop.map(|reply| (STOPS, reply))));
        let failure = run(&host.node("UN"), &args([])).unwrap_err();
        assert_eq!(failure.code, code);
        assert_eq!(failure.message.starts_with(STOPPED_MESSAGE), says_stopped, "{failure}");
        host.assert_finished();
    }
}

#[test]
fn ignore_mounts_skips_the_wait() {
    let host = up([
        (REBOOTS, ok()),
        (PROBES, machine("b2", false)),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("UN"), &args([("ignore-mounts", json!(true))])).unwrap();
    host.assert_finished();
}

#[test]
fn manual_mount_is_reported_before_the_stop() {
    let told = "boot b1\nlisted ext4 /\nmount ext4 /\nmount xfs /media/ephemeral0\n";
    let seen = |boot: &str| {
        let stdout = Output::whole(told.replace("b1", boot));
        let (exit, stderr) = (Exit::Code(0), Output::default());
        Reply::Finished(Finished { exit, stdout, stderr })
    };
    let host = Scripted::new([(CHECKS, seen("b1"))]);
    let failure = run(&host.node("UN"), &args([])).unwrap_err();
    assert!(failure.message.starts_with("/media/ephemeral0 would not be mounted after a reboot"));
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
            (PROBES, back),
            (STARTS, ok()),
            ("wait healthy", healthy()),
        ]);
        let given = args([(flag, json!(true)), ("no-drain", json!(true))]);
        run(&host.node("UN"), &given).unwrap();
        host.assert_finished();
    }
}

#[test]
fn refused_reboot_leaves_down_node_down() {
    let host = Scripted::new([
        ("refresh n1", unreachable_machine()),
        ("topology", healthy()),
        (CHECKS, machine("b1", false)),
        ("wait service-controllable", healthy()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", Reply::Node(facts("DN"))),
        ("shell sync", ok()),
        (REBOOTS, exit(1, "Access denied")),
        (PROBES, machine("b1", false)),
    ]);
    let failure = run(&host.node("DN"), &args([])).unwrap_err();
    assert_eq!(failure.message, "systemctl reboot: exit status 1: Access denied");
    host.assert_finished();
}

#[test]
fn unfinished_join_is_not_rebooted() {
    assert_eq!(run(&Scripted::new([]).node("DJ"), &args([])).unwrap_err().code, "refused");
}

#[test]
fn down_node_waits_for_fstab_mounts() {
    let host = Scripted::new([
        ("refresh n1", unreachable_machine()),
        ("topology", healthy()),
        (CHECKS, machine("b1", false)),
        ("wait service-controllable", healthy()),
        ("shell service cassandra stop", ok()),
        ("wait stopped", Reply::Node(facts("DN"))),
        ("shell sync", ok()),
        (REBOOTS, ok()),
        (PROBES, machine("b2", false)),
        (STOPS, ok()),
        ("sleep 5000", ok()),
        (PROBES, machine("b2", true)),
        (STOPS, ok()),
        (STARTS, ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("DN"), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn cassandra_dead_at_boot_is_restarted_once() {
    let refused = "nodetool: Failed to connect to '127.0.0.1:7199' - ConnectException: \
                   'Connection refused (Connection refused)'.";
    let host = up([
        (REBOOTS, ok()),
        (PROBES, machine("b2", true)),
        (STARTS, ok()),
        ("wait healthy", timed_out()),
        (STAYS, ok()),
        // It replays its commit log.
        ("nodetool version", exit(1, "error: Server is not initialized yet")),
        ("wait healthy", timed_out()),
        (STAYS, ok()),
        ("nodetool version", exit(1, refused)),
        (STOPS, ok()),
        (STARTS, ok()),
        ("wait healthy", timed_out()),
        // Whoever mends it now isn't disturbed.
        (STAYS, ok()),
        ("wait healthy", healthy()),
    ]);
    run(&host.node("UN"), &args([])).unwrap();
    host.assert_finished();
}

#[test]
fn second_reboot_repeats_mount_wait_and_start() {
    let third = || {
        let starts = "script [] b3 service cassandra start";
        // That it began without its data was in the boot before.
        [(PROBES, machine("b3", true)), (starts, ok()), ("wait healthy", healthy())]
    };
    let start_is_late = vec![
        (PROBES, machine("b2", false)),
        (STOPS, ok()),
        ("sleep 5000", ok()),
        (PROBES, machine("b2", true)),
        (STOPS, another_boot()),
        (STARTS, another_boot()),
    ];
    let goes_while_starting = vec![
        (PROBES, machine("b2", true)),
        (STARTS, unreachable_machine()),
        (PROBES, unreachable_machine()),
        ("sleep 5000", ok()),
    ];
    let goes_later = vec![
        (PROBES, machine("b2", true)),
        (STARTS, ok()),
        ("wait healthy", timed_out()),
        (STAYS, ok()),
        ("nodetool version", ok()),
        ("wait healthy", timed_out()),
        (STAYS, another_boot()),
    ];
    for second in [start_is_late, goes_while_starting, goes_later] {
        let host = up([(REBOOTS, ok())].into_iter().chain(second).chain(third()));
        run(&host.node("UN"), &args([])).unwrap();
        host.assert_finished();
    }
}

#[test]
fn time_limit_ends_wait_for_machine() {
    let over = CallError::new("time-over", "its time is over");
    let host = up([
        (REBOOTS, ok()),
        (PROBES, unreachable_machine()),
        ("sleep 5000", ok()),
        (PROBES, Reply::Error(over)),
    ]);
    assert_eq!(run(&host.node("UN"), &args([])).unwrap_err().code, "time-over");
    host.assert_finished();
}

#[test]
fn plan_rejects_command_without_program() {
    for wrong in ["", "''", "'systemctl reboot"] {
        let arguments = [("reboot-command".to_owned(), json!(wrong))].into();
        let context = PlanContext { cluster: "test".into(), arguments, ..Default::default() };
        assert_eq!(plan(&context).unwrap_err().code, "usage", "{wrong}");
    }
}

#[test]
fn second_exit_of_cassandra_fails_the_node() {
    let exited = |cause| ("wait healthy", Reply::Error(CallError::new("exit", cause)));
    let host = up([
        (REBOOTS, ok()),
        (PROBES, machine("b2", true)),
        (STARTS, ok()),
        exited("no data yet"),
        (STAYS, ok()),
        (STOPS, ok()),
        (STARTS, ok()),
        exited("Invalid yaml"),
        (STAYS, ok()),
    ]);
    assert!(run(&host.node("UN"), &args([])).unwrap_err().message.contains("Invalid yaml"));
    host.assert_finished();
}
