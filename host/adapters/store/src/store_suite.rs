//! The tests that every implementation of [`Store`] must pass. Each gets two stores on the same
//! empty database, as two processes have them.
use quorate_fixtures::{ClusterFixture, created_record};
use quorate_journal::{JournalEntry, Record};
use quorate_ports::{
    Instruction, JobId, JobPosition, JournalHead, JournalWriter, Store, StoreError, StoredSummary,
};
use quorate_schedule::Policy;
use std::{sync::Arc, time::Duration};
use tokio::time::timeout;

/// Declares all tests, each with an optional attribute. `$open` returns a guard of the database,
/// and the two stores.
macro_rules! tests {
    ($open:ident) => {
        $crate::store_suite::tests!($open, cfg(test));
    };
    ($open:ident, $attribute:meta) => {
        $crate::store_suite::tests!(
            @each $open, $attribute,
            records_are_read_in_append_order,
            jobs_are_listed_by_creation_time,
            last_is_newest_job_unless_it_is_an_id,
            concurrent_job_creation_has_one_winner,
            deposed_writer_cannot_append,
            repeated_append_is_written_once,
            job_being_removed_is_readable_and_unowned,
            instructions_are_numbered_in_order,
            waiters_see_writes,
            summary_prefix_leaves_jobs_out,
            newest_summary_lasts_as_long_as_its_job,
            takeover_and_append_make_a_job_active
        );
    };
    (@each $open:ident, $attribute:meta, $($name:ident),*) => {$(
        #[tokio::test]
        #[$attribute]
        async fn $name() {
            let (_guard, [store, other]) = $open();
            $crate::store_suite::$name(&store, &other).await;
        }
    )*};
}
pub(crate) use tests;

pub(crate) fn id(text: &str) -> JobId {
    JobId(text.into())
}

pub(crate) fn warning(at: u64) -> JournalEntry {
    JournalEntry { at, record: Record::Warning { text: format!("at {at}") } }
}

pub(crate) fn created(at: u64) -> JournalEntry {
    let topology = ClusterFixture::new("dc1 r1 1").keyspace("shop", "dc1=1").topology();
    JournalEntry {
        at,
        record: Record::Created(Box::new(created_record(topology, Policy::default()))),
    }
}

pub(crate) async fn create(store: &dyn Store, job: &JobId, at: u64) -> Arc<dyn JournalWriter> {
    let writer = store.create(job).await.unwrap();
    writer.append(vec![created(at)]).await.unwrap();
    writer
}

pub(crate) async fn times(store: &dyn Store, job: &JobId) -> Vec<u64> {
    store.read(job).await.unwrap().iter().map(|record| record.at).collect()
}

pub(crate) async fn records_are_read_in_append_order(store: &dyn Store, other: &dyn Store) {
    let (one, two) = (id("aa1"), id("aa2"));
    let writers = (create(store, &one, 0).await, create(store, &two, 0).await);
    for at in 1..50 {
        let both = tokio::join!(
            writers.0.append(vec![warning(at), warning(1000 + at)]),
            writers.1.append(vec![warning(at)])
        );
        assert_eq!(both, (Ok(()), Ok(())));
    }
    let pairs = (1..50).flat_map(|at| [at, 1000 + at]);
    assert_eq!(times(other, &one).await, [0].into_iter().chain(pairs).collect::<Vec<_>>());
    assert_eq!(other.read_from(&two, 7, 2).await.unwrap(), [warning(7), warning(8)]);
    assert_eq!(other.read_from(&two, 50, 2).await.unwrap(), []);
    other.remove(&one).await.unwrap();
    assert!(matches!(other.read(&one).await, Err(StoreError::NoSuchJob(_))));
    assert_eq!(other.read_from(&one, 0, 2).await.unwrap(), []);
    assert_eq!((other.length(&one).await, other.length(&two).await), (Ok(0), Ok(50)));
}

pub(crate) async fn jobs_are_listed_by_creation_time(store: &dyn Store, other: &dyn Store) {
    let jobs = ["zz", "aa1", "aa2", "OPS-1"].map(id);
    for (at, job) in [1, 2, 2, 3].into_iter().zip(&jobs) {
        create(store, job, at).await;
    }
    assert_eq!(other.jobs().await.unwrap(), jobs);
    let mut before = None;
    for job in jobs.iter().rev() {
        before = other.newest_jobs(before, 1).await.unwrap().pop();
        assert_eq!(before.as_ref().map(|position| &position.job), Some(job));
    }
    assert_eq!(other.newest_jobs(before, 1).await.unwrap(), []);
    assert_eq!(other.find("z").await, Ok(id("zz")));
    let (prefix, jobs) = ("aa".into(), vec!["aa1".into(), "aa2".into()]);
    assert_eq!(other.find("aa").await, Err(StoreError::Ambiguous { prefix, jobs }));
    for unknown in ["b", "ops", "%", "a_1"] {
        assert_eq!(other.find(unknown).await, Err(StoreError::NoSuchJob(unknown.into())));
    }
}

pub(crate) async fn last_is_newest_job_unless_it_is_an_id(store: &dyn Store, other: &dyn Store) {
    assert_eq!(other.find("last").await, Err(StoreError::NoSuchJob("last".into())));
    for (at, job, found) in
        [(1, "lastweek", "lastweek"), (2, "aa", "aa"), (3, "last", "last"), (4, "bb", "last")]
    {
        create(store, &id(job), at).await;
        assert_eq!(other.find("last").await.unwrap().0, found);
    }
}

pub(crate) async fn concurrent_job_creation_has_one_winner(store: &dyn Store, other: &dyn Store) {
    let job = id("weekly");
    let (one, two) = (store.create(&job).await.unwrap(), other.create(&job).await.unwrap());
    let records = vec![created(1), warning(2)];
    let (winner, loser, error) =
        match tokio::join!(one.append(records.clone()), two.append(records)) {
            (Ok(()), Err(error)) => (one, two, error),
            (Err(error), Ok(())) => (two, one, error),
            results => panic!("{results:?}"),
        };
    assert_eq!(error, StoreError::Exists(job.clone()));
    assert_eq!(loser.append(vec![warning(3)]).await, Err(StoreError::OwnershipLost(job.clone())));
    winner.append(vec![warning(4)]).await.unwrap();
    for again in [vec![warning(5), created(5)], vec![created(5)]] {
        assert_eq!(winner.append(again).await, Err(StoreError::Exists(job.clone())));
    }
    assert_eq!(times(store, &job).await, [1, 2, 4]);
}

pub(crate) async fn deposed_writer_cannot_append(store: &dyn Store, other: &dyn Store) {
    let (job, beside) = (id("aa"), id("bb"));
    let lost = Err(StoreError::OwnershipLost(job.clone()));
    let (first, unaffected) = (create(store, &job, 1).await, create(store, &beside, 1).await);
    let second = other.take_over(&job).await.unwrap();
    let both = tokio::join!(first.append(vec![warning(2)]), unaffected.append(vec![warning(2)]));
    assert_eq!(both, (lost.clone(), Ok(())));
    second.append(vec![warning(3)]).await.unwrap();
    // Two writers of one process are rivals as well.
    let third = other.take_over(&job).await.unwrap();
    third.append(vec![warning(4)]).await.unwrap();
    assert_eq!(second.append(vec![warning(5)]).await, lost);
    assert_eq!(times(store, &job).await, [1, 3, 4]);
    assert_eq!(times(store, &beside).await, [1, 2]);
    // A removal deposes too, even if a new job gets the same id.
    store.remove(&job).await.unwrap();
    assert_eq!(third.append(vec![warning(6)]).await, lost);
    assert_eq!(store.take_over(&job).await.err(), Some(StoreError::NoSuchJob("aa".into())));
    create(store, &job, 7).await;
    assert_eq!(first.append(vec![warning(8)]).await, lost);
    assert_eq!(times(store, &job).await, [7]);
}

pub(crate) async fn repeated_append_is_written_once(store: &dyn Store, other: &dyn Store) {
    let job = id("aa");
    let writer = store.create(&job).await.unwrap();
    let [creation, early, late] =
        [created(0), warning(1), warning(2)].map(|record| writer.number(vec![record]));
    for append in [&creation, &creation, &late, &late, &early, &early, &late, &creation] {
        writer.write(append).await.unwrap();
    }
    assert_eq!(times(store, &job).await, [0, 2, 1]);
    // The next writer has its own numbers.
    let next = other.take_over(&job).await.unwrap();
    assert_eq!(writer.write(&late).await, Err(StoreError::OwnershipLost(job.clone())));
    next.append(vec![warning(3)]).await.unwrap();
    assert_eq!(times(store, &job).await, [0, 2, 1, 3]);
}

pub(crate) async fn job_being_removed_is_readable_and_unowned(
    store: &dyn Store,
    other: &dyn Store,
) {
    let (job, beside) = (id("aa1"), id("aa2"));
    create(store, &beside, 0).await;
    create(store, &job, 1).await;
    // Somebody took it over after this was read.
    let before = store.epoch(&job).await.unwrap();
    let writer = other.take_over(&job).await.unwrap();
    assert!(!store.begin_removal(&job, before).await.unwrap());
    writer.append(vec![warning(2)]).await.unwrap();
    assert!(store.begin_removal(&job, store.epoch(&job).await.unwrap()).await.unwrap());
    let removing = StoreError::Removing(job.clone());
    assert_eq!(store.find("aa1").await, Err(removing.clone()));
    assert_eq!(store.take_over(&job).await.err(), Some(removing));
    assert!(matches!(store.find("aa").await, Err(StoreError::Ambiguous { .. })));
    assert_eq!(store.find("last").await, Ok(beside.clone()));
    assert_eq!(writer.append(vec![warning(3)]).await, Err(StoreError::OwnershipLost(job.clone())));
    assert_eq!(store.jobs().await.unwrap(), [beside]);
    assert_eq!(store.jobs_being_removed().await.unwrap(), std::slice::from_ref(&job));
    // The process that finishes the removal can still read which nodes the job used.
    assert_eq!(times(store, &job).await, [1, 2]);
    store.remove(&job).await.unwrap();
    assert_eq!(store.find("aa1").await, Err(StoreError::NoSuchJob("aa1".into())));
}

pub(crate) async fn instructions_are_numbered_in_order(store: &dyn Store, other: &dyn Store) {
    let job = id("aa1");
    let ask = |answered, what| other.instruct(&job, answered, "anna@bastion", 7, what);
    assert!(matches!(ask(0, Instruction::Pause).await, Err(StoreError::NoSuchJob(_))));
    create(store, &job, 0).await;
    let pause = ask(0, Instruction::Pause).await.unwrap();
    assert_eq!((pause.id, pause.at, &*pause.by), (1, 7, "anna@bastion"));
    let stop = ask(0, Instruction::Stop).await.unwrap();
    assert_eq!(store.instructions(&job, 1).await.unwrap(), [stop]);
    // An imported journal has answered more instructions than were ever stored here.
    assert_eq!(ask(40, Instruction::Resume).await.unwrap().id, 41);
    store.remove(&job).await.unwrap();
    assert_eq!(store.instructions(&job, 0).await.unwrap(), []);
}

pub(crate) async fn waiters_see_writes(store: &dyn Store, other: &dyn Store) {
    let job = id("aa");
    let writer = create(other, &job, 0).await;
    let (mut record, mut instructions) =
        (store.wait_for_record(&job, 1), store.next_instructions(&job, 0));
    let (short, long) = (Duration::from_millis(50), Duration::from_secs(60));
    assert!(timeout(short, &mut record).await.is_err());
    assert!(timeout(short, &mut instructions).await.is_err());
    writer.append(vec![warning(1)]).await.unwrap();
    timeout(long, record).await.unwrap().unwrap();
    let pause = other.instruct(&job, 0, "anna", 7, Instruction::Pause).await.unwrap();
    assert_eq!(timeout(long, instructions).await.unwrap().unwrap(), [pause]);
}

pub(crate) async fn newest_summary_lasts_as_long_as_its_job(store: &dyn Store, other: &dyn Store) {
    let (job, asked) = (id("aa"), [id("aa"), id("unknown")]);
    let summary = |length: u64| StoredSummary { length, text: length.to_string() };
    let save = |created_at, length| {
        store.save_summaries(vec![(JobPosition { created_at, job: job.clone() }, summary(length))])
    };
    let head = |length, summary| [(job.clone(), JournalHead { length, summary })].into();
    create(store, &job, 5).await.append(vec![warning(6), warning(7)]).await.unwrap();
    for length in [1, 2, 1] {
        save(5, length).await.unwrap();
    }
    assert_eq!(other.heads(&asked).await, Ok(head(3, Some(summary(2)))));
    store.remove(&job).await.unwrap();
    create(store, &job, 8).await;
    save(5, 3).await.unwrap();
    assert_eq!(other.heads(&asked).await, Ok(head(1, None)));
}

pub(crate) async fn takeover_and_append_make_a_job_active(store: &dyn Store, other: &dyn Store) {
    let job = id("aa");
    create(store, &job, 0).await;
    let seen = other.active_jobs().await.unwrap();
    assert_eq!(seen, [(job.clone(), 1)]);
    other.mark_idle(seen.clone()).await.unwrap();
    assert_eq!(other.active_jobs().await.unwrap(), []);
    let writer = store.take_over(&job).await.unwrap();
    other.mark_idle(seen).await.unwrap();
    let seen = other.active_jobs().await.unwrap();
    assert_eq!(seen, [(job.clone(), 2)]);
    other.mark_idle(seen.clone()).await.unwrap();
    writer.append(vec![warning(1)]).await.unwrap();
    assert_eq!(other.active_jobs().await.unwrap(), seen);
}

pub(crate) async fn summary_prefix_leaves_jobs_out(store: &dyn Store, other: &dyn Store) {
    create(store, &id("none"), 1).await;
    for text in ["abc", "cab"] {
        create(store, &id(text), 2).await;
        let position = JobPosition { created_at: 2, job: id(text) };
        let summary = StoredSummary { length: 1, text: text.into() };
        store.save_summaries(vec![(position, summary)]).await.unwrap();
    }
    let found = other.jobs_without_summary_prefix("ab".into()).await.unwrap();
    assert_eq!(found, ["none", "cab"].map(id));
}
