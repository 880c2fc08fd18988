//! The alarms for late repairs and backups.
use crate::fixtures::*;
use quorate_fleet::{Fleet, RepairAlarm, RepairSchedules, ScheduleSpec, TaskRequest};
use quorate_spec::CommandRoles;
use serde_json::{Value, json};

fn deadline(schedules: &[ScheduleSpec], last_backup: Option<u64>) -> Option<u64> {
    let mut fleet = fleet_of(&["a", "b"]);
    for (index, spec) in schedules.iter().enumerate() {
        let record =
            fleet.save_schedule(&admin(), &format!("s{index}"), (spec.clone(), LIGHT, None), START);
        fleet.apply(&record.unwrap(), START);
    }
    fleet.backup_deadline(&fleet.clusters["a"], last_backup).map(|at| (at - START) / HOUR)
}

#[test]
fn backup_is_overdue_at_the_second_slot_after_it() {
    let nightly = || backup_schedule("0 2 * * *");
    let began = Some(START + 2 * DAY + 2 * HOUR + MINUTE);
    assert_eq!(deadline(&[nightly()], began), Some(4 * 24 + 2));
    // That backup was on a Friday.
    assert_eq!(deadline(&[backup_schedule("0 2 * * MON-FRI")], began), Some(6 * 24 + 2));
    assert_eq!(deadline(&[nightly(), backup_schedule("@every 6h")], began), Some(2 * 24 + 14));
    assert_eq!(deadline(&[ScheduleSpec { paused: true, ..nightly() }], began), Some(4 * 24 + 2));
    let patient = ScheduleSpec { deadline: Some("5d".into()), ..nightly() };
    assert_eq!(deadline(&[patient], began), Some(7 * 24 + 2));
}

#[test]
fn new_backup_schedule_gets_time_for_its_first_run() {
    for last_backup in [None, Some(START - 30 * DAY)] {
        assert_eq!(deadline(&[backup_schedule("0 2 * * *")], last_backup), Some(26));
    }
}

#[test]
fn only_schedules_of_complete_backups_set_a_deadline() {
    let nightly = || backup_schedule("0 2 * * *");
    let with = |request: TaskRequest| ScheduleSpec { request, ..nightly() };
    let others = [
        ScheduleSpec { cluster: "b".into(), ..nightly() },
        with(request("repair")),
        with(from_json(json!({"command": "backup", "host": ["n1"]}))),
        with(from_json(json!({"command": "backup", "arguments": {"keyspace-name": "shop"}}))),
    ];
    assert_eq!(deadline(&others, None), None);
}

#[test]
fn each_change_of_an_alarm_is_recorded_once() {
    let mut fleet = fleet_of(&["a"]);
    let due = RepairAlarm { due: ["shop".into()].into(), ..RepairAlarm::default() };
    let overdue = RepairAlarm { overdue: ["shop".into()].into(), ..RepairAlarm::default() };
    let none = RepairAlarm::default();
    for (repairs, is_backup_overdue, expected) in [
        (&none, false, 0),
        (&due, false, 1),
        (&overdue, true, 2),
        (&none, true, 1),
        (&none, false, 1),
    ] {
        let decide = |it: &Fleet| it.coverage_records("a", repairs, is_backup_overdue);
        assert_eq!(commit(&mut fleet, START, decide).len(), expected);
        // As after a restart.
        fleet = from_json(json!(fleet));
        assert_eq!(decide(&fleet), []);
    }
    assert_eq!(fleet.coverage_records("removed", &overdue, true), []);
}

#[test]
fn schedule_with_rack_or_except_is_no_complete_backup() {
    let [whole, mut rack, mut except] = ["@daily"; 3].map(backup_schedule);
    rack.request.rack.push("r1".into());
    except.request.except.push("n1".into());
    for (spec, is_complete) in [(whole, true), (rack, false), (except, false)] {
        let mut fleet = fleet_of(&["a"]);
        let saved = fleet.save_schedule(&admin(), "nightly", (spec, LIGHT, None), START).unwrap();
        fleet.apply(&saved, START);
        assert_eq!(
            fleet.backup_unscheduled_records(&fleet.parts_of("nightly"), &[]).len(),
            usize::from(is_complete)
        );
    }
}

#[test]
fn reports_the_end_of_the_last_backup_schedule() {
    let mut fleet = fleet_of(&["a"]);
    let save = |fleet: &mut Fleet, name, host: &[&str]| {
        let mut spec = backup_schedule("@daily");
        spec.request.host = host.iter().map(|host| host.to_string()).collect();
        fleet.apply(
            &fleet.save_schedule(&admin(), name, (spec, LIGHT, None), START).unwrap(),
            START,
        );
    };
    let reports = |fleet: &Fleet, name, new: &str| {
        !fleet.backup_unscheduled_records(&fleet.parts_of(name), &fleet.parts_of(new)).is_empty()
    };
    save(&mut fleet, "nightly", &[]);
    save(&mut fleet, "partial", &["n1"]);
    assert!(reports(&fleet, "nightly", "none") && reports(&fleet, "nightly", "partial"));
    assert!(!reports(&fleet, "nightly", "nightly") && !reports(&fleet, "partial", "none"));
    save(&mut fleet, "second", &[]);
    assert!(!reports(&fleet, "nightly", "none"));
}

fn repair_schedule(cron: &str, arguments: Value) -> ScheduleSpec {
    let request = from_json(json!({"command": "repair", "arguments": arguments}));
    ScheduleSpec { request, ..backup_schedule(cron) }
}

/// Returns the most days between two repairs of `shop.orders`.
fn repair_gap(schedules: &[ScheduleSpec], roles: Option<&CommandRoles>) -> Option<u64> {
    let mut fleet = fleet_of(&["a", "b"]);
    for (index, spec) in schedules.iter().enumerate() {
        let checked = (spec.clone(), LIGHT, roles.cloned());
        let record = fleet.save_schedule(&admin(), &format!("s{index}"), checked, START);
        fleet.apply(&record.unwrap(), START);
    }
    let found = RepairSchedules::new(&fleet, &fleet.clusters["a"]).longest_gap("shop", "orders");
    found.map(|(gap, _)| gap / DAY)
}

#[test]
fn active_repair_schedules_of_a_cluster_add_up() {
    let at = |cron: &str| repair_schedule(cron, json!({}));
    let beside_monthly = |other| repair_gap(&[at("0 1 1 * *"), other], None);
    assert_eq!(beside_monthly(at("0 1 16 * *")), Some(16));
    assert_eq!(beside_monthly(at("@daily")), Some(1));
    assert_eq!(beside_monthly(ScheduleSpec { paused: true, ..at("@daily") }), Some(31));
    assert_eq!(beside_monthly(ScheduleSpec { cluster: "b".into(), ..at("@daily") }), Some(31));
    assert_eq!(beside_monthly(backup_schedule("@daily")), Some(31));
    assert_eq!(repair_gap(&[at("@daily")], Some(&CommandRoles::default())), None);
}

#[test]
fn repair_schedule_counts_only_for_its_tables() {
    let declared = BUNDLED.iter().find(|command| command.name == "repair").map(CommandRoles::of);
    for (arguments, expected) in [
        (json!({"table": ["logs", "shop"]}), Some(7)),
        (json!({"table": "shop.orders"}), Some(7)),
        (json!({"table": ["orders", "shop.items"]}), None),
        (json!({"keyspace-name": "shop", "table": "orders"}), Some(7)),
        (json!({"keyspace-name": "shop", "table": "items"}), None),
        (json!({"exclude-table": "logs.orders"}), Some(7)),
        (json!({"exclude-table": "orders"}), None),
    ] {
        let weekly = [repair_schedule("0 1 * * SAT", arguments.clone())];
        for roles in [None, declared.as_ref()] {
            assert_eq!(repair_gap(&weekly, roles), expected, "{arguments}");
        }
    }
}
