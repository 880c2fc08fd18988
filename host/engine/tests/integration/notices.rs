//! What `continue` says of those who are told of a job without watching it.
use quorate_engine::{Client, Continue, Session, SystemClock};
use quorate_fixtures::{Cluster, created};
use quorate_journal::{Notify, Record, Stamped};
use quorate_ports::{JobId, Store};
use quorate_ring::NodeId;
use quorate_schedule::{End, Outcome, Policy, Transition};
use quorate_spec::Renotify;
use quorate_store::{Home, JobLock, SqliteStore};
use std::{path::PathBuf, sync::Arc};

struct Nobody;

impl Client for Nobody {
    fn tell(&self, _line: &str) {}
}

fn step(step: Transition) -> Stamped {
    Stamped { at: 2, record: Record::Step(step) }
}

/// A job that began on its only node.
async fn job(home: &Home) -> (SqliteStore, JobId) {
    let topology = Cluster::new("dc1 r1 1").keyspace("shop", "dc1=1").topology();
    let created = created(topology, Policy::default());
    let (store, job) = (SqliteStore::open(home).unwrap(), created.job.clone());
    let records = vec![
        Stamped { at: 1, record: Record::Created(Box::new(created)) },
        step(Transition::TakenUp { stop_after: None, same_run: false }),
        step(Transition::Started { node: NodeId(0), attempt: 1, generation: None }),
    ];
    store.append(&job, records).await.unwrap();
    (store, job)
}

fn session(home: &Home) -> Session {
    Session::open(home.clone(), Arc::new(SystemClock::default()), Arc::new(Nobody)).unwrap()
}

#[tokio::test]
async fn a_mistake_in_who_is_told_takes_the_job_from_nobody() {
    let dir = tempfile::tempdir().unwrap();
    let home = Home::open(&dir.path().join("home")).unwrap();
    let (store, job) = job(&home).await;
    let epoch = store.epoch(&job).unwrap();
    let url_files = vec![PathBuf::from("/no/such/file")];
    let notify = Renotify { url_files, ..Renotify::default() };
    let how = Continue { job: job.0.clone(), notify, ..Continue::default() };
    for take_over in [false, true] {
        let _lock = take_over.then(|| JobLock::take(&home, &job).unwrap());
        let how = Continue { take_over, ..how.clone() };
        let error = session(&home).go_on(&how).await.unwrap_err().to_string();
        assert!(error.contains("/no/such/file"), "{error}");
        assert_eq!(store.epoch(&job).unwrap(), epoch, "whoever had it can't write any more");
    }
}

#[tokio::test]
async fn a_job_that_runs_is_asked_for_nothing_that_it_would_pass_over() {
    let dir = tempfile::tempdir().unwrap();
    let home = Home::open(&dir.path().join("home")).unwrap();
    let (_store, job) = job(&home).await;
    let _lock = JobLock::take(&home, &job).unwrap();
    let notify = Renotify { commands: vec!["true".into()], ..Renotify::default() };
    let retry = vec!["10.0.0.1".into()];
    let how = Continue { job: job.0, retry, notify, ..Continue::default() };
    let error = session(&home).go_on(&how).await.unwrap_err().to_string();
    assert!(error.contains("leave --notify out"), "{error}");
}

#[tokio::test]
async fn what_is_said_of_notices_changes_that_alone_and_is_kept_for_every_directory() {
    let dir = tempfile::tempdir().unwrap();
    let home = Home::open(&dir.path().join("home")).unwrap();
    let (store, job) = job(&home).await;
    let node = NodeId(0);
    let ends = vec![
        step(Transition::Ended { node, outcome: Outcome::Done("ok".into()) }),
        step(Transition::Confirmed { node }),
        step(Transition::Finished { end: End::Completed }),
    ];
    store.append(&job, ends).await.unwrap();
    let commands = vec!["true".to_owned()];
    let here = std::env::current_dir().unwrap().to_str().unwrap().to_owned();
    let named = Notify { commands: commands.clone(), directory: Some(here), ..Notify::default() };
    for (notify, kept) in [
        (Renotify { commands, ..Renotify::default() }, named.clone()),
        (Renotify { after_ms: Some(7), ..Renotify::default() }, Notify { after_ms: 7, ..named }),
    ] {
        let how = Continue { job: job.0.clone(), notify, ..Continue::default() };
        session(&home).go_on(&how).await.unwrap();
        assert_eq!(*session(&home).view(&job).unwrap().notices.to(), kept);
    }
}
