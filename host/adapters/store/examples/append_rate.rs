//! Prints the number of appends a second that so many jobs make to an empty PostgreSQL database.
//!
//! `append_rate URL JOBS SECONDS`. Each job appends one record, and waits for its commit.
use quorate_fixtures::{ClusterFixture, created_record};
use quorate_journal::{JournalEntry, Record};
use quorate_ports::{JobId, Store};
use quorate_schedule::Policy;
use quorate_sql::Postgres;
use quorate_store::{Fence, Home, POSTGRES_TABLES, PostgresStore};
use std::{
    error::Error,
    time::{Duration, Instant},
};
use tokio::task::JoinSet;

type Failure = Box<dyn Error + Send + Sync>;

/// About the mean size of a record in the journal of a rolling restart.
const RECORD_BYTES: usize = 250;

async fn run_job(store: PostgresStore, number: usize, end: Instant) -> Result<u64, Failure> {
    let topology = ClusterFixture::new("dc1 r1 3").keyspace("shop", "dc1=3").topology();
    let created = Record::Created(Box::new(created_record(topology, Policy::default())));
    let writer = store.create(&JobId(format!("job{number}"))).await?;
    writer.append(vec![JournalEntry { at: 0, record: created }]).await?;
    let mut count = 0;
    while Instant::now() < end {
        count += 1;
        let record = Record::Warning { text: "x".repeat(RECORD_BYTES) };
        writer.append(vec![JournalEntry { at: count, record }]).await?;
    }
    Ok(count)
}

fn main() -> Result<(), Failure> {
    let [_, url, jobs, seconds] = &Vec::from_iter(std::env::args())[..] else {
        return Err("usage: append_rate URL JOBS SECONDS".into());
    };
    let (database, directory) = (Postgres::new(url.parse()?, None)?, tempfile::tempdir()?);
    let tables = format!("{POSTGRES_TABLES} INSERT INTO pool VALUES ('default', 1, 1)");
    database.block_on(database.connect())?.run_script(&tables)?;
    let fence = Fence { pool: "default".into(), instance: 1, term: 1 };
    let store = PostgresStore::new(&database, Home::open(directory.path())?).with_fence(fence);
    let (jobs, began): (usize, _) = (jobs.parse()?, Instant::now());
    let end = began + Duration::from_secs_f64(seconds.parse()?);
    let all = async {
        JoinSet::from_iter((0..jobs).map(|it| run_job(store.clone(), it, end))).join_all().await
    };
    let counts = tokio::runtime::Runtime::new()?.block_on(all);
    let appends = counts.into_iter().sum::<Result<u64, _>>()?;
    println!("{:.0}", appends as f64 / began.elapsed().as_secs_f64());
    Ok(())
}
