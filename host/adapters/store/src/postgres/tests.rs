//! Runs the suite of the port on a real PostgreSQL, and tests what only that store has.
//!
//! `tests/support/postgres.py` starts one, and names it in `QUORATE_TEST_POSTGRES`.
use super::*;
use crate::{
    Home, PinnedComponents, new_nonce,
    store_suite::{self, create, created, id, times, warning},
};
use quorate_journal::Record;
use quorate_ports::{Instruction, NodeKey, OutputStream::Stdout, Outputs, Store, StoreError};
use quorate_sql::{Postgres, Statement, sql};
use std::time::Duration;
use tempfile::TempDir;

/// A new database, and the home directories of two servers.
struct TestDatabase(Postgres, TempDir);

impl TestDatabase {
    async fn run(&self, statement: Statement) {
        self.0.query(statement).await.unwrap();
    }
}

fn fence(instance: i64, term: u64) -> Fence {
    Fence { pool: "default".into(), instance, term }
}

fn two_stores() -> (TestDatabase, [PostgresStore; 2]) {
    let create = || {
        let server = std::env::var("QUORATE_TEST_POSTGRES").unwrap();
        let open = |name: &str| Postgres::new(format!("{server}/{name}").parse().unwrap(), None);
        let (admin, name) = (open("postgres").unwrap(), format!("store_{}", new_nonce().unwrap()));
        admin.block_on(admin.query(sql!(format!("CREATE DATABASE {name}")))).unwrap();
        let database = open(&name).unwrap();
        let script = format!("{POSTGRES_TABLES} INSERT INTO pool VALUES ('default', 1, 1)");
        database.block_on(database.connect()).unwrap().run_script(&script).unwrap();
        database
    };
    let (database, homes) = (std::thread::spawn(create).join().unwrap(), TempDir::new().unwrap());
    let stores = ["one", "other"].map(|name| {
        let home = Home::open(&homes.path().join(name)).unwrap();
        PostgresStore::new(&database, home).with_fence(fence(1, 1))
    });
    (TestDatabase(database, homes), stores)
}

store_suite::tests!(two_stores, ignore = "needs PostgreSQL");

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn deposed_leader_changes_nothing() {
    let (database, [store, other]) = two_stores();
    let (job, node) = (id("aa"), NodeKey("n1".into()));
    let writer = create(&store, &job, 1).await;
    let output = store.open(&job, &node).unwrap();
    database.run(sql!("UPDATE pool SET instance = 2, term = 2")).await;
    // The new leader has not touched the job, so its epoch alone would not refuse anything.
    let lost = Some(StoreError::OwnershipLost(job.clone()));
    assert_eq!(writer.append(vec![warning(2)]).await.err(), lost);
    assert_eq!(store.take_over(&job).await.err(), lost);
    assert_eq!(store.instruct(&job, 0, "anna", 7, Instruction::Pause).await.err(), lost);
    assert_eq!(store.begin_removal(&job, 1).await.err(), lost);
    assert_eq!(store.remove(&job).await.err(), lost);
    assert!(store.create(&id("bb")).await.unwrap().append(vec![created(1)]).await.is_err());
    output.append(Stdout, b"late").unwrap();
    assert!(tokio::task::spawn_blocking(move || output.sync()).await.unwrap().is_err());
    let successor = other.with_fence(fence(2, 2));
    successor.take_over(&job).await.unwrap().append(vec![warning(3)]).await.unwrap();
    assert_eq!((times(&store, &job).await, store.jobs().await), (vec![1, 3], Ok(vec![job])));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn writer_notices_a_rolled_back_journal() {
    let (database, [store, _]) = two_stores();
    let job = id("aa");
    let writer = create(&store, &job, 1).await;
    writer.append(vec![warning(2)]).await.unwrap();
    database.run(sql!("DELETE FROM job_record WHERE seq = 1")).await;
    database.run(sql!("UPDATE job SET length = 1")).await;
    assert_eq!(writer.append(vec![warning(3)]).await, Err(StoreError::OwnershipLost(job.clone())));
    assert_eq!([store.take_rollback(&job), store.take_rollback(&job)], [true, false]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn successor_gets_the_components_of_a_job() {
    const ABC: &str = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    let (database, [store, other]) = two_stores();
    PinnedComponents::new(store.home()).store(ABC, b"abc").unwrap();
    let (job, mut first) = (id("aa"), created(1));
    if let Record::Created(definition) = &mut first.record {
        definition.command.digest = ABC.into();
    }
    store.create(&job).await.unwrap().append(vec![first]).await.unwrap();
    store.remove_unused_files(Vec::new(), Duration::ZERO).await.unwrap();
    other.take_over(&job).await.unwrap();
    assert_eq!(PinnedComponents::new(other.home()).read(ABC), Ok(Some(b"abc".to_vec())));
    other.remove(&job).await.unwrap();
    store.remove_unused_files(Vec::new(), Duration::ZERO).await.unwrap();
    assert_eq!(database.0.query(sql!("SELECT name FROM file_piece")).await.unwrap().0.len(), 0);
    assert!(database.1.path().join("other/components").exists());
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn successor_continues_a_long_output() {
    const KEPT: usize = 256 << 10;
    let (_database, [store, other]) = two_stores();
    let (job, node) = (id("aa"), NodeKey("n1".into()));
    let write = async |store: &PostgresStore, cut_to: Option<u64>, bytes: Vec<u8>| {
        let output = store.open(&job, &node).unwrap();
        cut_to.into_iter().for_each(|length| output.truncate([length, 0]).unwrap());
        output.append(Stdout, &bytes).unwrap();
        tokio::task::spawn_blocking(move || output.sync()).await.unwrap().unwrap();
    };
    create(&store, &job, 1).await;
    write(&store, None, b"one\n".into()).await;
    assert_eq!(other.stored_output(&job, &node, Stdout).await, Ok(Some(b"one\n".into())));
    write(&store, None, vec![b'x'; 3 * KEPT - 4]).await;
    write(&store, None, b"interrupted".into()).await;
    assert_eq!(store.stored_output(&job, &node, Stdout).await, Ok(None));
    other.take_over(&job).await.unwrap();
    write(&other, Some(3 * KEPT as u64), b"end".into()).await;
    let gap = format!("\n[{KEPT} bytes are only on the server that ran the job]\n");
    let expected = format!("one\n{}{gap}{}end", "x".repeat(KEPT - 4), "x".repeat(KEPT));
    let stored = other.stored_output(&job, &node, Stdout).await.unwrap().unwrap();
    assert!(stored == expected.as_bytes());
    let sizes = other.stored_output_sizes(&job, &[node]).await;
    assert_eq!(sizes, Ok(vec![[Some(expected.len() as u64), None]]));
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn host_keys_are_changed_from_the_stored_ones() {
    let (database, [store, other]) = two_stores();
    // The first write meets a database that is shutting down.
    for statement in [
        "CREATE SEQUENCE tries",
        "CREATE FUNCTION fail_once() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
             IF nextval('tries') = 1 THEN RAISE admin_shutdown; END IF; RETURN NEW; END $$",
        "CREATE TRIGGER outage BEFORE INSERT ON host_keys FOR EACH ROW EXECUTE FUNCTION fail_once()",
    ] {
        database.run(sql!(statement)).await;
    }
    let paths = ["one", "other"].map(|home| database.1.path().join(home).join("known_hosts"));
    for (store, path, line) in [(&store, &paths[0], "a\n"), (&other, &paths[1], "b\n")] {
        let add = async {
            let old = std::fs::read_to_string(path).unwrap_or_default();
            std::fs::write(path, old + line).unwrap();
            Ok::<_, StoreError>(())
        };
        store.change_host_keys("prod", path, add).await.unwrap();
    }
    store.fetch_host_keys("prod", &paths[0]).await.unwrap();
    assert_eq!(std::fs::read_to_string(&paths[0]).unwrap(), "a\nb\n");
}
