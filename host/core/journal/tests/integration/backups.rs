//! The rings of stored backups, and a history's last backup after purges and checks.
use quorate_contract::{BackupChange, BackupContext, ListedBackup, ListedState, RingRecord};
use quorate_fixtures::ClusterFixture;
use quorate_journal::coverage::{
    ChangedBackups, ClusterHistory, CompleteBackup, Drill, JobStores, StoreListing, group_rings,
    ring_record,
};
use quorate_ring::{HostId, Topology};
use quorate_schedule::JobId;

const COUNTER: &str = "6d194555-f6eb-41d0-c000-00000000000";

/// Returns a ring whose host ids begin with `prefix`. All have the same name, addresses and tokens,
/// like a cluster and its restored copy.
fn ring(prefix: &str) -> Topology {
    let mut topology = ClusterFixture::new("dc1 r1 3").vnodes(4).topology();
    for (number, node) in topology.nodes.iter_mut().enumerate() {
        node.host_id = Some(HostId::new(format!("{prefix}{number}")));
    }
    topology
}

#[test]
fn ring_survives_its_nodes_but_a_copy_is_another() {
    let rings = ["old", "new", "copy", "copy"].map(ring);
    let mut records = rings.each_ref().map(ring_record);
    assert_eq!(group_rings(&rings[1], None, &records), [1, 0, 3, 3]);
    let mut history = ClusterHistory::default();
    rings[..2].iter().for_each(|ring| history.add_ring(&ring.identity()));
    assert_eq!(group_rings(&rings[1], Some(&history), &records), [0, 0, 3, 3]);
    // A home without that history relies on the id that the backups have kept.
    records[..2].iter_mut().for_each(|record| record.id = Some("first".into()));
    assert_eq!(group_rings(&rings[1], None, &records), [0, 0, 3, 3]);
    assert_eq!(group_rings(&rings[2], None, &records), [1, 1, 0, 0]);
}

#[test]
fn counter_host_ids_need_a_token_of_their_node() {
    let own = ring(COUNTER);
    let with_tokens = |token: &dyn Fn(usize) -> Option<String>| -> RingRecord {
        let mut record = ring_record(&own);
        record.members.iter_mut().enumerate().for_each(|(at, member)| member.token = token(at));
        record
    };
    let last = |at| own.ring.owned().iter().rfind(|(_, owner)| owner.index() == at);
    let records = [
        with_tokens(&|at| last(at).map(|(token, _)| token.to_string())),
        with_tokens(&|at| Some(format!("7{at}"))),
        with_tokens(&|_| None),
    ];
    assert_ne!(records[0], ring_record(&own));
    assert_eq!(group_rings(&own, None, &records), [0, 2, 3]);
}

fn stores(value: &str) -> JobStores {
    JobStores::parse(value, value == "s3://saved")
}

fn changed(backups: &[u64], store: &str, to: BackupChange, at: u64) -> ChangedBackups {
    ChangedBackups { backups: backups.into(), ring: None, stores: stores(store), to, at }
}

fn backup(began_at: u64) -> CompleteBackup {
    CompleteBackup { began_at, job: JobId("job".into()) }
}

fn pass(ended_at: u64, backup: u64, store: &str) -> Drill {
    Drill {
        ended_at,
        began_at: 0,
        job: JobId("job".into()),
        has_passed: true,
        tag: Some(format!("tag-{backup}")),
        backup: Some(backup),
        stores: stores(store),
        node: Some("a".into()),
        damaged_backups: Vec::new(),
    }
}

#[test]
fn copy_of_a_store_neither_harms_nor_heals_a_backup() {
    let mut history = ClusterHistory::default();
    history.change_backups(&changed(&[7], "s3://copy", BackupChange::Damaged, 9));
    history.add_backup(backup(7), &stores("dc1=s3://a,dc2=s3://b"));
    for (at, store, to, counts) in [
        (10, "s3://copy", BackupChange::Removed, true),
        (11, "s3:b/", BackupChange::Damaged, false),
        (12, "s3://copy", BackupChange::Intact, false),
        (13, "s3://a", BackupChange::Intact, false),
        (14, "old=s3://b/, dc1=s3://a", BackupChange::Intact, true),
        (15, "s3://saved", BackupChange::Damaged, false),
    ] {
        history.change_backups(&changed(&[7], store, to, at));
        assert_eq!(history.last_backup.is_some(), counts, "{at}");
        assert_eq!(history.has_damaged_backup(), !counts, "{at}");
    }
}

#[test]
fn damage_of_a_drill_stays_in_its_store() {
    let mut history = ClusterHistory::default();
    history.add_backup(backup(7), &stores("s3://a"));
    let failed = Drill { has_passed: false, damaged_backups: vec![7], ..pass(10, 7, "s3://copy") };
    history.drills.add(&failed);
    assert_eq!(history.open_drill_failure(), None);
    for (store, count) in [("s3://a", 0), ("s3://copy", 1)] {
        let context = history.drills.clone().added_to(BackupContext::default(), &stores(store));
        assert_eq!(context.drills.len(), count, "{store}");
    }
}

#[test]
fn pass_on_an_older_backup_or_a_copy_ends_no_failure() {
    for damaged_backups in [vec![7], vec![]] {
        let mut history = ClusterHistory::default();
        history.add_backup(backup(7), &stores("s3://a"));
        history.drills.add(&Drill { has_passed: false, damaged_backups, ..pass(10, 7, "s3://a") });
        (11..50).for_each(|at| history.drills.add(&pass(at, 6, "s3://a")));
        for (drill, stands) in [
            (pass(51, 6, "s3://a"), true),
            (pass(52, 7, "s3://copy"), true),
            (pass(53, 7, "s3://a"), false),
        ] {
            history.drills.add(&drill);
            assert_eq!(history.open_drill_failure().is_some(), stands, "{drill:?}");
        }
    }
}

#[test]
fn damage_of_a_drill_outlasts_checks_and_other_failures() {
    let mut history = ClusterHistory::default();
    let mut add = |ended_at: u64, has_passed, damaged_backups| {
        history.drills.add(&Drill { has_passed, damaged_backups, ..pass(ended_at, 7, "") });
        history.change_backups(&changed(&[7], "", BackupChange::Intact, 99));
        let context = history.drills.clone().added_to(BackupContext::default(), &stores(""));
        Vec::from_iter(context.drills.into_iter().map(|drill| (drill.at, drill.damaged.len())))
    };
    assert_eq!(add(20, false, vec![6, 7]), [(20, 2)]);
    assert_eq!(add(20, false, vec![6, 7]), [(20, 2)]);
    assert_eq!(add(30, false, vec![]), [(20, 2)]);
    assert_eq!(add(10, true, vec![]), [(10, 0), (20, 2)]);
    assert_eq!(add(40, false, vec![5]), [(10, 0), (20, 2), (40, 1)]);
    for ended_at in 50..80 {
        add(ended_at, true, vec![]);
    }
    assert_eq!(add(1, true, vec![]), Vec::from_iter((50..80).map(|at| (at, 0))));
}

#[test]
fn last_backup_is_the_newest_that_can_be_restored() {
    let mut history = ClusterHistory::default();
    // As a released version has stored it.
    history.last_backup = Some(backup(1));
    let mut change = |backups: &[u64], to, at| {
        history.change_backups(&changed(backups, "s3://a", to, at));
        // A backup's job may be added late, and more than once.
        [2, 3].into_iter().for_each(|time| history.add_backup(backup(time), &stores("s3://a")));
        (history.last_backup.as_ref().map(|last| last.began_at), history.all_backups_lost_at())
    };
    assert_eq!(change(&[2, 3], BackupChange::Damaged, 10), (Some(1), None));
    assert_eq!(change(&[2], BackupChange::Intact, 9), (Some(1), None));
    assert_eq!(change(&[2], BackupChange::Intact, 11), (Some(2), None));
    assert_eq!(change(&[1, 2], BackupChange::Removed, 12), (None, Some(12)));
    assert_eq!(change(&[2], BackupChange::Intact, 13), (None, Some(12)));

    let sample = include_str!("../../../../../tests/golden/93571e54/backup-history.json");
    assert_eq!(serde_json::from_str::<ClusterHistory>(sample).unwrap(), history);
}

#[test]
fn verification_holds_for_its_store_until_damage_is_found() {
    let mut history = ClusterHistory::default();
    for (store, to, at, expected) in [
        ("s3://copy", BackupChange::Verified, 8, (None, false)),
        ("s3://a", BackupChange::Verified, 9, (Some(9), false)),
        ("s3://a", BackupChange::Damaged, 10, (None, true)),
        ("s3://a", BackupChange::Verified, 11, (Some(11), false)),
    ] {
        history.change_backups(&changed(&[7], store, to, at));
        let own = &stores("s3://a");
        let found = (history.backup_verified_at(7, own), history.is_backup_damaged(7, own));
        assert_eq!(found, expected, "at {at}");
    }
    assert_eq!(history.backup_verified_at(7, &stores("dc1=s3://a,dc2=s3://b")), None);
}

/// Returns a list that is read at the time 20.
fn listing(before: &ClusterHistory, store: &str, found: &[(u64, ListedState)]) -> StoreListing {
    let backups = (found.iter())
        .map(|&(created_ms, state)| ListedBackup { created_ms, state, ..ListedBackup::default() })
        .collect();
    StoreListing { expected: before.expected_backups(), stores: stores(store), backups, at: 20 }
}

#[test]
fn backup_counts_only_while_its_store_lists_it() {
    use ListedState::{Complete, Damaged, Incomplete, Partial};
    let mut history = ClusterHistory::default();
    [2, 3].into_iter().for_each(|time| history.add_backup(backup(time), &stores("s3://a")));
    let whole = history.clone();
    for other in [(1, Complete), (3, Damaged), (3, Incomplete), (3, Partial)] {
        history.apply_listing(&listing(&whole, "s3://a", &[(2, Complete), other]));
        assert_eq!(history.last_backup, Some(backup(2)));
        assert_eq!(history.missing_backup(), Some(backup(3)));
        let again = listing(&history, "s3://a", &[(2, Complete), (3, Complete)]);
        history.apply_listing(&again);
        assert_eq!(history, whole);
    }
    history.apply_listing(&listing(&whole, "s3://a", &[]));
    // The loss outlives a restart, and a second read of the backup's journal.
    history = serde_json::from_str(&serde_json::to_string(&history).unwrap()).unwrap();
    history.add_backup(backup(3), &stores("s3://a"));
    assert_eq!((history.all_backups_lost_at(), history.has_damaged_backup()), (Some(20), false));
    history.forget_after(15);
    assert_eq!((history.all_backups_lost_at(), history.newest_time()), (Some(15), 15));
    // A list does not read the files, so it cannot disprove damage.
    history.change_backups(&changed(&[3], "s3://a", BackupChange::Damaged, 16));
    history.apply_listing(&listing(&whole, "s3://a", &[(2, Complete), (3, Complete)]));
    assert_eq!(history.last_backup, Some(backup(2)));
}

#[test]
fn inconclusive_listing_keeps_the_backup() {
    for (made_in, found) in [
        ("s3://other", None),
        ("", None),
        ("dc1=s3://saved,dc2=s3://other", Some((3, ListedState::Partial))),
        ("s3://saved", Some((3, ListedState::Unreadable))),
        ("s3://saved", Some((0, ListedState::Unreadable))),
    ] {
        let mut history = ClusterHistory::default();
        let before_its_end = listing(&history, "s3://saved", &[(3, ListedState::Incomplete)]);
        history.add_backup(backup(3), &stores(made_in));
        for list in [before_its_end, listing(&history, "s3://saved", found.as_slice())] {
            history.apply_listing(&list);
            assert_eq!(history.last_backup, Some(backup(3)), "{made_in}: {list:?}");
        }
    }
}

#[test]
fn moved_backup_counts_only_while_its_new_store_lists_it() {
    let mut history = ClusterHistory::default();
    history.add_backup(backup(3), &stores("s3://old"));
    history.apply_listing(&listing(&history, "s3://new", &[(3, ListedState::Complete)]));
    let last_after = |store| history.last_backup_after(&listing(&history, store, &[]));
    assert_eq!(last_after("s3://third"), Some(backup(3)));
    assert_eq!(last_after("s3://new"), None);
}

#[test]
fn later_verification_brings_a_missing_backup_back() {
    let mut history = ClusterHistory::default();
    history.add_backup(backup(3), &stores("s3://a"));
    history.apply_listing(&listing(&history, "s3://a", &[]));
    for (store, at, counts) in
        [("s3://a", 19, false), ("s3://copy", 21, false), ("s3://a", 21, true)]
    {
        history.change_backups(&changed(&[3], store, BackupChange::Verified, at));
        assert_eq!(history.last_backup.is_some(), counts, "{store} at {at}");
    }
}
