//! The warning of a cluster that has no backup or no repair on record.
use crate::fixtures::*;
use quorate_fleet::{Duty, DutyChange, Fleet, Record, Waiver};
use quorate_journal::coverage::{RepairState, TableStatus};
use serde_json::{Value, json};

fn save(fleet: &mut Fleet, settings: Value, env: &str) {
    let (mut spec, version) = (cluster_spec(settings), fleet.next_version());
    spec.labels.insert("env".into(), env.into());
    fleet.apply(&Record::ClusterSaved { cluster: "a".into(), spec, version }, START);
}

fn warnings(fleet: &Fleet) -> Vec<Duty> {
    fleet.clusters["a"].forgotten_duties().collect()
}

#[test]
fn only_protected_and_production_clusters_warn() {
    let mut fleet = Fleet::default();
    for (settings, env, count) in
        [(json!({}), "test", 0), (json!({ "protect": true }), "test", 2), (json!({}), "Prod", 2)]
    {
        save(&mut fleet, settings, env);
        assert_eq!(warnings(&fleet).len(), count, "{env}");
    }
}

#[test]
fn warning_follows_the_history_and_the_waiver() {
    let mut fleet = Fleet::default();
    save(&mut fleet, json!({}), "prod");
    let change = |change| vec![Record::DutyChanged { cluster: "a".into(), change }];
    let record = |fleet: &Fleet, has_backup| {
        Vec::from_iter(fleet.duty_record("a", &Duty::on_record(has_backup, None)))
    };
    assert_eq!(record(&fleet, false), []);
    commit(&mut fleet, START, |own| record(own, true));
    assert_eq!(warnings(&fleet), [Duty::Repair]);

    let waiver = Waiver { reason: "one replica".into(), by: "admin".into() };
    commit(&mut fleet, START, |_| change(DutyChange::Waived(Duty::Repair, waiver)));
    save(&mut fleet, json!({ "protect": true }), "prod");
    assert_eq!(warnings(&fleet), []);

    // The last backup was purged.
    commit(&mut fleet, START, |own| record(own, false));
    commit(&mut fleet, START, |_| change(DutyChange::WaiverEnded(Duty::Repair)));
    assert_eq!(warnings(&fleet), Duty::ALL);
}

#[test]
fn only_tables_that_can_be_due_decide_about_the_repair() {
    let table = |state, repaired_at| TableStatus {
        keyspace: "shop".into(),
        table: "orders".into(),
        state,
        ignored: None,
        gc_grace_s: None,
        repaired_at,
        fully_repaired_at: None,
        percent: 0,
        deadline: None,
        restored_at: None,
        slow_repair: None,
        data_centers: Default::default(),
    };
    let has_repair = |tables: &[_]| Duty::on_record(false, Some(tables)).contains(&Duty::Repair);
    let (new, ignored) = (table(RepairState::New, None), table(RepairState::Ignored, Some(START)));
    assert!(!has_repair(&[new.clone(), ignored]));
    assert!(has_repair(&[new, table(RepairState::Ok, Some(START))]));
    assert!(has_repair(&[table(RepairState::Ignored, None)]));
}
