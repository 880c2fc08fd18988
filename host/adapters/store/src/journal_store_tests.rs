//! Runs the suite of the port on SQLite, and tests what only SQLite has.
use super::*;
use crate::{
    journal_owner::disown,
    store_suite::{self, create, created, id, times, warning},
};
use quorate_journal::{Nonce, Record, encode};
use rusqlite::params;

fn home() -> (tempfile::TempDir, Home) {
    let dir = tempfile::tempdir().unwrap();
    let home = Home::open(&dir.path().join("home")).unwrap();
    (dir, home)
}

fn two_stores() -> (tempfile::TempDir, [SqliteStore; 2]) {
    let (dir, home) = home();
    (dir, [(); 2].map(|()| SqliteStore::open(&home).unwrap()))
}

store_suite::tests!(two_stores);

#[tokio::test]
async fn own_writes_wake_waiters_without_a_poll() {
    let (_dir, home) = home();
    let store = SqliteStore::open_with_poll_interval(&home, Duration::from_secs(86_400)).unwrap();
    store_suite::waiters_see_writes(&store, &store).await;
}

#[tokio::test]
async fn busy_database_is_unavailable_not_broken() {
    let (_dir, [store, _]) = two_stores();
    let job = id("aa");
    let writer = create(&store, &job, 1).await;
    // As a shell with an open transaction does it.
    let other = store.connect().unwrap();
    other.execute_batch("BEGIN IMMEDIATE").unwrap();
    let append = writer.number(vec![warning(2)]);
    let error = writer.write(&append).await.unwrap_err();
    assert!(matches!(&error, StoreError::Unavailable { .. }), "{error:?}");
    assert!(error.to_string().contains("locked"), "{error}");
    other.execute_batch("ROLLBACK").unwrap();
    writer.append(vec![warning(3)]).await.unwrap();
    assert_eq!(times(&store, &job).await, [1, 3]);
    writer.write(&append).await.unwrap();
    assert_eq!(times(&store, &job).await, [1, 3, 2]);
}

/// The runtime has one thread, so a takeover that blocked it would never get the database.
#[tokio::test]
async fn waiting_for_the_database_blocks_no_task() {
    let (_dir, [store, _]) = two_stores();
    let job = id("aa");
    create(&store, &job, 1).await;
    let other = store.connect().unwrap();
    other.execute_batch("BEGIN IMMEDIATE").unwrap();
    let releases = async {
        assert!(store.contains(&job).await.unwrap());
        other.execute_batch("ROLLBACK").unwrap();
    };
    let (writer, ()) = tokio::join!(store.take_over(&job), releases);
    writer.unwrap().append(vec![warning(2)]).await.unwrap();
}

#[tokio::test]
async fn large_job_is_removed_in_batches() {
    let (_dir, [store, _]) = two_stores();
    let (job, other) = (id("aa"), id("bb"));
    create(&store, &other, 0).await;
    let writer = create(&store, &job, 0).await;
    writer.append((1..=2_500).map(warning).collect()).await.unwrap();
    let mut connection = store.connect().unwrap();
    disown(&mut connection, &job).unwrap();
    // From here on there is no such job, for nobody; nor can another have its id.
    assert_eq!(store.jobs().await.unwrap(), std::slice::from_ref(&other));
    assert_eq!(store.jobs_being_removed().await.unwrap(), std::slice::from_ref(&job));
    let appended = writer.append(vec![warning(1)]).await;
    assert_eq!(appended, Err(StoreError::OwnershipLost(job.clone())));
    let made = store.create(&job).await.unwrap().append(vec![created(1)]).await;
    assert_eq!(made, Err(StoreError::Exists(job.clone())));
    assert!(store.take_over(&job).await.is_err() && store.contains(&job).await.unwrap());
    assert_eq!(store.read(&job).await.err(), Some(StoreError::Removing(job.clone())));
    assert_eq!(journal_records::remove_batch(&connection, &job).unwrap(), 1_000);
    // The next removal finishes it.
    store.remove(&job).await.unwrap();
    assert!(!store.contains(&job).await.unwrap());
    assert!(store.jobs_being_removed().await.unwrap().is_empty());
    assert_eq!(times(&store, &other).await, [0]);
}

/// A deferred constraint fails at the commit, as a write to a full disk does.
#[tokio::test]
async fn failed_commit_of_an_instruction_is_reported() {
    let (_dir, [store, _]) = two_stores();
    let job = id("aa1");
    create(&store, &job, 0).await;
    let trap = "CREATE TABLE parent (id INTEGER PRIMARY KEY);
        CREATE TABLE child (id REFERENCES parent DEFERRABLE INITIALLY DEFERRED);
        CREATE TRIGGER orphan AFTER INSERT ON instruction BEGIN INSERT INTO child VALUES (1); END";
    store.connect().unwrap().execute_batch(trap).unwrap();

    let error = store.instruct(&job, 0, "anna", 7, Instruction::Stop).await.unwrap_err();
    assert!(error.to_string().contains("FOREIGN KEY"), "{error}");
    assert_eq!(store.instructions(&job, 0).await.unwrap(), []);
}

/// As the first version made it.
const VERSION_1: &str = "
    CREATE TABLE IF NOT EXISTS record (
        job  TEXT    NOT NULL,
        seq  INTEGER NOT NULL,
        at   INTEGER NOT NULL,
        body TEXT    NOT NULL,
        PRIMARY KEY (job, seq)
    ) WITHOUT ROWID, STRICT;
    PRAGMA user_version = 1;";

#[tokio::test]
async fn migrates_first_schema_version_without_loss() {
    let (_dir, home) = home();
    let old = Connection::open(home.database()).unwrap();
    old.pragma_update(None, "journal_mode", "WAL").unwrap();
    old.execute_batch(VERSION_1).unwrap();
    let insert = |job: &str, seq: usize, record: &JournalEntry| {
        let values = params![job, seq as i64, record.at as i64, encode(record).unwrap()];
        old.execute("INSERT INTO record VALUES (?1, ?2, ?3, ?4)", values).unwrap();
    };
    let adopted = |at, former_nonce| JournalEntry {
        at,
        record: Record::Adopted { copy_nonce: Nonce(1), former_nonce },
    };
    // The first job was imported last. The export of the second was undone later.
    let journals = [
        (id("aa"), vec![created(0), adopted(5, None), warning(6)]),
        (id("bb"), vec![created(1), adopted(7, Some(Nonce(2)))]),
    ];
    for (job, records) in &journals {
        records.iter().enumerate().for_each(|(seq, record)| insert(&job.0, seq, record));
    }
    for _ in 0..2 {
        let store = SqliteStore::open(&home).unwrap();
        assert_eq!(store.jobs().await.unwrap(), [id("aa"), id("bb")]);
        assert_eq!(store.find("last").await.unwrap(), id("aa"));
        for (job, records) in &journals {
            assert_eq!(&store.read(job).await.unwrap(), records);
        }
    }
    let version: i64 = old.query_row("PRAGMA user_version", [], |row| row.get(0)).unwrap();
    assert_eq!(version, 5);
    let (store, job) = (SqliteStore::open(&home).unwrap(), id("aa"));
    let made = store.create(&job).await.unwrap().append(vec![created(9)]).await;
    assert_eq!(made, Err(StoreError::Exists(job.clone())));
    store.take_over(&job).await.unwrap().append(vec![warning(9)]).await.unwrap();
    assert_eq!(times(&store, &job).await, [0, 5, 6, 9]);
    // An earlier version that still runs knows nothing of the index.
    insert("cc", 0, &created(10));
    assert_eq!(store.find("last").await.unwrap(), id("cc"));
}
