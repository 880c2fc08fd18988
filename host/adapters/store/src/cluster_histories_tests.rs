//! Tests of the clusters' histories in a real database.
#[path = "../../../../tests/golden/samples.rs"]
mod samples;

use crate::{HistoryStore, Home, SqliteStore};
use quorate_fixtures::{ClusterFixture, created_record};
use quorate_journal::{
    JournalEntry, Record,
    coverage::{ClusterHistory, KeyspaceRepairs},
};
use quorate_ports::{JobId, Store};
use quorate_ring::{HostId, NodeId, Topology};
use quorate_schedule::{JobEnd, Outcome, Policy, Transition};
use serde_json::{Value, json};

fn open() -> (tempfile::TempDir, SqliteStore) {
    let directory = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(&Home::open(&directory.path().join("home")).unwrap()).unwrap();
    (directory, store)
}

/// Returns a ring of two nodes. All have the same name, addresses and tokens.
fn ring(host_ids: [&str; 2]) -> Topology {
    let mut topology = ClusterFixture::new("dc1 r1 2").keyspace("shop", "dc1=2").topology();
    for (node, id) in topology.nodes.iter_mut().zip(host_ids) {
        node.host_id = Some(HostId::new(id));
    }
    topology
}

fn repaired(began_ms: u64, start: i64, end: i64) -> Record {
    let ranges = json!([{"start": start.to_string(), "end": end.to_string()}]);
    let repaired = json!({"keyspace": "shop", "began-ms": began_ms, "ranges": ranges});
    Record::Repaired { node: NodeId(0), repaired: serde_json::from_value(repaired).unwrap() }
}

async fn add_job(
    store: &SqliteStore,
    (id, command): (&str, &str),
    ring: &Topology,
    rest: Vec<Record>,
) {
    let mut created = created_record(ring.clone(), Policy::default());
    (created.job, created.command.name) = (JobId(id.into()), command.into());
    created.command.reports_backups = ["reporter", "drill"].contains(&command).then_some(true);
    let url = if id == "copy" { "s3://copy" } else { "s3://original" };
    created.command.arguments.insert("store".into(), url.into());
    if command == "drill" {
        created.command.roles = serde_json::from_value(json!({"command": ["drill"]})).unwrap();
    }
    let writer = store.create(&created.job).await.unwrap();
    let records = [Record::Created(Box::new(created))].into_iter().chain(rest);
    writer.append(records.map(|record| JournalEntry { at: 99, record }).collect()).await.unwrap();
}

async fn history(store: &SqliteStore, ring: &Topology) -> ClusterHistory {
    let mut history = store.history(ring.identity()).await.unwrap().unwrap_or_default();
    history.set_schema(ring, Err("no CQL"), 100);
    history
}

async fn repaired_at(store: &SqliteStore, ring: &Topology) -> Option<u64> {
    history(store, ring).await.table_statuses(&[], 100)[0].repaired_at
}

fn completed_steps() -> Vec<Record> {
    let run = |node| {
        let outcome = Outcome::Done(String::new());
        let started = Transition::Started { node, attempt: 1, generation: None };
        [started, Transition::Ended { node, outcome }, Transition::Confirmed { node }]
    };
    let steps = [NodeId(0), NodeId(1)].into_iter().flat_map(run);
    steps.chain([Transition::Finished { end: JobEnd::Completed }]).map(Record::Step).collect()
}

#[tokio::test]
async fn repairs_and_backups_outlive_their_jobs() {
    let ((_directory, store), ring) = (open(), ring(["a", "b"]));
    add_job(&store, ("first", "repair"), &ring, vec![repaired(10, 0, 100)]).await;
    store.update_histories().await.unwrap();
    assert_eq!(repaired_at(&store, &ring).await, None);
    add_job(&store, ("second", "repair"), &ring, vec![repaired(20, 50, 0)]).await;
    add_job(&store, ("third", "backup"), &ring, completed_steps()).await;
    for job in store.jobs().await.unwrap() {
        store.remove(&job).await.unwrap();
    }
    assert_eq!(repaired_at(&store, &ring).await, Some(10));
    assert_eq!(history(&store, &ring).await.last_backup.unwrap().job.0, "third");
}

#[tokio::test]
async fn jobs_that_add_nothing_leave_the_queue_together() {
    let ((_directory, store), ring) = (open(), ring(["a", "b"]));
    for id in ["first", "second", "third"] {
        add_job(&store, (id, "run"), &ring, completed_steps()).await;
    }
    let connection = store.connect().unwrap();
    let number = |query: &str, column: usize| -> i64 {
        connection.query_row(query, [], |row| row.get(column)).unwrap()
    };
    assert_eq!(number("SELECT count(*) FROM history_queue", 0), 3);
    assert_eq!(number("PRAGMA wal_checkpoint(TRUNCATE)", 1), 0);
    store.update_histories().await.unwrap();
    assert_eq!(number("SELECT count(*) FROM history_queue", 0), 0);
    assert_eq!(number("PRAGMA wal_checkpoint", 1), 1, "the number of written pages");
}

#[tokio::test]
async fn successes_from_the_future_are_forgotten_for_good() {
    let ((_directory, store), ring) = (open(), ring(["a", "b"]));
    let report = json!({"event": "drill", "tag": "nightly", "node": "n1"});
    let report = serde_json::from_value(report).unwrap();
    let drill = [vec![Record::BackupReported { node: NodeId(0), report }], completed_steps()];
    add_job(&store, ("first", "repair"), &ring, vec![repaired(40, 0, 9), repaired(90, 9, 0)]).await;
    add_job(&store, ("second", "backup"), &ring, completed_steps()).await;
    add_job(&store, ("third", "drill"), &ring, drill.concat()).await;
    store.update_histories().await.unwrap();
    let before = history(&store, &ring).await;
    assert!(before.last_backup.is_some() && before.drills.last_passed.is_some());

    assert_eq!(store.forget_after(ring.identity(), 50).await.unwrap().newest_time(), 40);
    let after = history(&store, &ring).await;
    assert_eq!((after.last_backup, after.drills.last_passed), (None, None));
    assert_eq!(repaired_at(&store, &ring).await, None);
    add_job(&store, ("fourth", "repair"), &ring, vec![repaired(60, 9, 0)]).await;
    store.update_histories().await.unwrap();
    assert_eq!(repaired_at(&store, &ring).await, Some(40));
}

#[tokio::test]
async fn reports_reach_the_ring_of_the_backup_at_once() {
    let ((_directory, store), own, other) = (open(), ring(["a", "b"]), ring(["x", "y"]));
    let report = |report| {
        let report = serde_json::from_value(report).unwrap();
        vec![Record::BackupReported { node: NodeId(0), report }]
    };
    let made = [report(json!({"event": "made", "complete": true})), completed_steps()].concat();
    let removed = |ring: Option<&Topology>| {
        let ring = ring.map(quorate_journal::coverage::ring_record);
        report(json!({"event": "changed", "backups": [99], "to": "removed", "ring": ring}))
    };
    for (job, ring, records, has_backup) in [
        (("made", "reporter"), &own, made, true),
        (("forbidden", "plugin"), &own, removed(None), true),
        (("copy", "reporter"), &own, removed(None), true),
        (("elsewhere", "reporter"), &other, removed(None), true),
        (("named", "reporter"), &other, removed(Some(&own)), false),
    ] {
        add_job(&store, job, ring, records).await;
        store.update_histories().await.unwrap();
        assert_eq!(history(&store, &own).await.last_backup.is_some(), has_backup, "{job:?}");
    }
    assert!(!history(&store, &other).await.is_of(&own.identity()));
}

#[tokio::test]
async fn unfinished_restore_voids_earlier_repairs() {
    let ((_directory, store), ring) = (open(), ring(["a", "b"]));
    let whole = |began_ms| vec![repaired(began_ms, 0, 9), repaired(began_ms, 9, 0)];
    let report = serde_json::from_value(json!({"event": "restored"})).unwrap();
    for (job, records, expected) in [
        (("first", "repair"), whole(10), Some(10)),
        (("second", "reporter"), vec![Record::BackupReported { node: NodeId(0), report }], None),
        (("third", "replace"), whole(99), Some(99)),
    ] {
        add_job(&store, job, &ring, records).await;
        store.update_histories().await.unwrap();
        assert_eq!(repaired_at(&store, &ring).await, expected, "{job:?}");
    }
}

#[tokio::test]
async fn drill_passes_only_with_role_report_and_end() {
    let ((_directory, store), ring) = (open(), ring(["a", "b"]));
    let report = serde_json::from_value(json!({"event": "drill", "tag": "t", "node": "n"}));
    let begun = vec![Record::BackupReported { node: NodeId(0), report: report.unwrap() }];
    let done = [begun.clone(), completed_steps()].concat();
    for (job, records, node) in [
        (("running", "drill"), begun, None),
        (("silent", "drill"), completed_steps(), None),
        (("roleless", "reporter"), done.clone(), None),
        (("passed", "drill"), done, Some("n")),
    ] {
        add_job(&store, job, &ring, records).await;
        store.update_histories().await.unwrap();
        let passed = history(&store, &ring).await.drills.last_passed;
        assert_eq!(passed.map(|drill| drill.node.unwrap()).as_deref(), node, "{job:?}");
    }
}

#[tokio::test]
async fn history_follows_its_ring_and_no_namesake() {
    let (_directory, store) = open();
    let [old, half, new, other] = [["a", "b"], ["b", "c"], ["c", "d"], ["x", "y"]].map(ring);
    add_job(&store, ("first", "repair"), &old, vec![repaired(10, 0, 100)]).await;
    add_job(&store, ("second", "repair"), &half, vec![repaired(20, 100, 0)]).await;
    add_job(&store, ("third", "repair"), &other, vec![repaired(30, 0, 100)]).await;
    store.update_histories().await.unwrap();
    assert_eq!(repaired_at(&store, &new).await, Some(10));
    assert_eq!(repaired_at(&store, &other).await, None);
}

/// A record that is damaged after its update shows that nothing reads it again.
#[tokio::test]
async fn records_are_read_once_and_damage_is_reported() {
    let ((_directory, store), ring) = (open(), ring(["a", "b"]));
    let damage = |job: &str| {
        let update = "UPDATE record SET body = '{' WHERE job = ?1 AND seq = 1";
        assert_eq!(store.connect().unwrap().execute(update, [job]).unwrap(), 1);
    };
    add_job(&store, ("damaged", "repair"), &ring, vec![repaired(50, 0, 100)]).await;
    damage("damaged");
    add_job(&store, ("running", "repair"), &ring, vec![repaired(10, 0, 100)]).await;
    store.update_histories().await.unwrap();
    damage("running");
    let writer = store.take_over(&JobId("running".into())).await.unwrap();
    writer.append(vec![JournalEntry { at: 99, record: repaired(20, 100, 0) }]).await.unwrap();
    let messages = store.update_histories().await.unwrap();
    assert!(matches!(&messages[..], [only] if only.contains("job damaged")), "{messages:?}");
    assert_eq!(repaired_at(&store, &ring).await, Some(10));
    store.remove(&JobId("damaged".into())).await.unwrap();
    assert_eq!(store.update_histories().await.unwrap(), [""; 0]);
}

#[tokio::test]
async fn damaged_history_does_not_stop_other_clusters() {
    let ((_directory, store), broken, sound) = (open(), ring(["a", "b"]), ring(["x", "y"]));
    add_job(&store, ("first", "repair"), &broken, vec![repaired(10, 0, 9)]).await;
    store.update_histories().await.unwrap();
    store.connect().unwrap().execute("UPDATE history_repairs SET body = '{'", []).unwrap();
    add_job(&store, ("second", "repair"), &broken, vec![repaired(10, 9, 0)]).await;
    add_job(&store, ("third", "repair"), &sound, vec![repaired(10, 0, 9), repaired(10, 9, 0)])
        .await;
    let messages = store.update_histories().await.unwrap();
    assert!(matches!(&messages[..], [only] if only.contains("job second")), "{messages:?}");
    assert_eq!(repaired_at(&store, &sound).await, Some(10));
}

#[tokio::test]
async fn change_begins_again_after_a_concurrent_one() {
    let ((_directory, store), ring) = (open(), ring(["a", "b"]));
    add_job(&store, ("j", "repair"), &ring, vec![repaired(10, 0, 9), repaired(10, 9, 0)]).await;
    let path = store.path.clone();
    let edit = move |history: &mut ClusterHistory| {
        history.watched_since = Some(7);
        let other = rusqlite::Connection::open(&path).unwrap();
        assert!(crate::journal_records::add_to_histories(&other, &path).is_ok());
    };
    store.edit_history(ring.identity(), Box::new(edit)).await.unwrap();
    assert_eq!(history(&store, &ring).await.watched_since, Some(7));
    assert_eq!(repaired_at(&store, &ring).await, Some(10));
}

#[tokio::test]
async fn migration_finds_earlier_backups() {
    let ((directory, store), ring) = (open(), ring(["a", "b"]));
    let back_to_4 = "DROP TRIGGER history_record_added; DROP TRIGGER history_job_removed;
        DROP TABLE history; DROP TABLE history_key; DROP TABLE history_repairs;
        DROP TABLE history_queue; PRAGMA user_version = 4";
    add_job(&store, ("old", "backup"), &ring, completed_steps()).await;
    store.connect().unwrap().execute_batch(back_to_4).unwrap();
    let store = SqliteStore::open(&Home::open(&directory.path().join("home")).unwrap()).unwrap();
    store.update_histories().await.unwrap();
    let history = history(&store, &ring).await;
    assert_eq!((history.last_backup.unwrap().began_at, history.watched_since), (99, None));
}

#[test]
fn stored_histories_open_whole() {
    let mut count = 0;
    for sample in samples::of_all_releases("state.sql") {
        let directory = tempfile::tempdir().unwrap();
        let home = Home::open(&directory.path().join("home")).unwrap();
        let old = rusqlite::Connection::open(home.database()).unwrap();
        old.execute_batch(&samples::text(&sample)).unwrap();
        let connection = SqliteStore::open(&home).unwrap().connect().unwrap();
        let join = "SELECT history.body, history_repairs.body FROM history, history_repairs
                    WHERE history.id = history_repairs.history";
        let mut query = connection.prepare(join).unwrap();
        for row in query.query_map([], |row| Ok([row.get(0)?, row.get(1)?])).unwrap() {
            let bodies: [String; 2] = row.unwrap();
            let history: ClusterHistory = serde_json::from_str(&bodies[0]).unwrap();
            let repairs: KeyspaceRepairs = serde_json::from_str(&bodies[1]).unwrap();
            for (body, new) in bodies.iter().zip([json!(history), json!(repairs)]) {
                let old: Value = serde_json::from_str(body).unwrap();
                assert_eq!(samples::differences(&old, &new, &[]), [""; 0]);
            }
            assert!(history.table_statuses(&[], 0).iter().any(|it| it.repaired_at.is_some()));
            count += 1;
        }
    }
    assert!(count > 0);
}
