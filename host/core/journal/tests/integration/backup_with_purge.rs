//! The point in a job from which its backup or its verification counts.
use quorate_fixtures::{ClusterFixture, created_record, view_of};
use quorate_journal::{JournalEntry, Record, coverage::BackupReports};
use quorate_schedule::{JobEnd, Outcome, Policy, Transition};
use serde_json::json;

#[test]
fn backup_counts_once_only_its_purge_is_left() {
    let counts = |removes_backups: bool, upload: Outcome| {
        let stage = |name, removes_backups| {
            let stage = json!({
                "planned": {"name": name, "removes-backups": removes_backups}, "named": null,
                "impact": "none", "strategy": "all", "unguarded": false, "gates": [],
                "dc-parallel": true, "stable-ms": 0,
            });
            serde_json::from_value(stage).unwrap()
        };
        let stages = vec![stage("upload", false), stage("expire", removes_backups)];
        let topology = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
        let mut created = created_record(topology, Policy { stages, ..Policy::default() });
        created.command.name = "backup".into();
        let begin =
            || Transition::StageStarted { nodes: created.targets.iter().copied().collect() };
        let mut steps = vec![begin()];
        for node in created.targets.iter().copied() {
            steps.push(Transition::Started { node, attempt: 1, generation: None });
            steps.push(Transition::Ended { node, outcome: upload.clone() });
        }
        steps.extend([Transition::StageEnded, begin()]);
        let mut view = view_of(created, 1);
        for step in steps {
            view.apply(&JournalEntry { at: 2, record: Record::Step(step) }).unwrap();
        }
        BackupReports::default().complete_backup(&view).is_some()
    };
    assert!(counts(true, Outcome::Done("".into())));
    assert!(!counts(false, Outcome::Done("".into())));
    assert!(!counts(true, Outcome::Skipped("it is down".into())));
}

#[test]
fn verification_counts_only_when_every_node_is_done() {
    let changes = |outcome: Outcome, has_ended: bool| {
        let topology = ClusterFixture::new("dc1 r1 1").topology();
        let mut created = created_record(topology, Policy::default());
        created.command.reports_backups = Some(true);
        let report = json!({"event": "changed", "backups": [7], "to": "verified"});
        let node = quorate_ring::NodeId(0);
        let is_done = matches!(outcome, Outcome::Done(_));
        let mut records = vec![
            Record::Step(Transition::Started { node, attempt: 1, generation: None }),
            Record::BackupReported { node, report: serde_json::from_value(report).unwrap() },
            Record::Step(Transition::Ended { node, outcome }),
        ];
        records.extend(is_done.then_some(Record::Step(Transition::Confirmed { node })));
        let end = Record::Step(Transition::Finished { end: JobEnd::Completed });
        let (mut view, mut reports) = (view_of(created, 1), BackupReports::default());
        for record in records.into_iter().chain(has_ended.then_some(end)) {
            let entry = JournalEntry { at: 2, record };
            view.apply(&entry).unwrap();
            reports.apply(&view, &entry);
        }
        reports.changes.len()
    };
    assert_eq!(changes(Outcome::Done("".into()), true), 1);
    assert_eq!(changes(Outcome::Done("".into()), false), 0);
    assert_eq!(changes(Outcome::Skipped("it is down".into()), true), 0);
}
