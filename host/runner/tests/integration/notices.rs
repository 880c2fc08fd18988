//! Who is told of a job without watching it, in virtual time.
use crate::fake::{Append, MemoryStore, SleepyClock, StoreFaults};
use quorate_fixtures::{Cluster, created};
use quorate_journal::{Asked, JobView, Notify, Record, Stamped};
use quorate_ports::{BoxFuture, JobId, Message, Receiver, StoreError};
use quorate_ring::NodeId;
use quorate_runner::{Heard, Teller, Untold};
use quorate_schedule::{End, Outcome, Policy, Transition};
use quorate_spec::{Spec, Targets};
use std::{
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    sync::{mpsc, oneshot},
    time::{Instant, sleep},
};

const BEGAN: u64 = 1_000_000;

/// The error with which every append fails, if there is one.
#[derive(Default)]
struct AppendError(Mutex<Option<StoreError>>);

impl StoreFaults for AppendError {
    async fn before(&self, _: &Append<'_>) -> Result<(), StoreError> {
        self.0.lock().unwrap().clone().map_or(Ok(()), Err)
    }
}

/// A journal that may be taken by another process, or break.
type Journal = MemoryStore<AppendError>;

/// Somebody who fails so often, and then has what is told, each with its time.
struct Friend {
    failures: Mutex<u32>,
    hangs: bool,
    began: Instant,
    has: Mutex<Vec<(u64, String, String)>>,
}

impl Friend {
    fn new(failures: u32) -> Arc<Self> {
        let (failures, began) = (Mutex::new(failures), Instant::now());
        Arc::new(Self { failures, hangs: false, began, has: Mutex::default() })
    }

    fn hangs() -> Arc<Self> {
        let (failures, began) = (Mutex::new(0), Instant::now());
        Arc::new(Self { failures, hangs: true, began, has: Mutex::default() })
    }

    /// The seconds at which it was told.
    fn seconds(&self) -> Vec<u64> {
        self.has.lock().unwrap().iter().map(|(at, ..)| *at).collect()
    }
}

impl Receiver for Friend {
    fn name(&self) -> &str {
        "a friend"
    }

    fn tell<'a>(&'a self, message: &'a Message) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            if self.hangs {
                std::future::pending::<()>().await;
            }
            let value = |name: &str| {
                let found = message.variables.iter().find(|(known, _)| known == name);
                found.unwrap().1.clone()
            };
            let told = (value("QUORATE_NOTICE"), value("QUORATE_EVENT"));
            assert!(message.json.contains(&format!("\"notice\":\"{}\"", told.0)));
            self.has.lock().unwrap().push((self.began.elapsed().as_secs(), told.0, told.1));
            let mut failures = self.failures.lock().unwrap();
            match *failures {
                0 => Ok(()),
                _ => {
                    *failures -= 1;
                    Err("it is out".into())
                }
            }
        })
    }
}

fn step(at: u64, step: Transition) -> Stamped {
    Stamped { at: BEGAN + at, record: Record::Step(step) }
}

/// The records of a job that fails on its first node, then ends.
fn fails_and_ends(receivers: usize) -> Vec<Stamped> {
    let topology = Cluster::new("dc1 r1 2").keyspace("shop", "dc1=1").topology();
    let mut created = created(topology, Policy::default());
    let mut spec = Spec::new("run", Targets::default());
    spec.notify = Notify { commands: vec!["x".into(); receivers], ..Notify::default() };
    created.spec = Some(Asked::Known(Box::new(spec)));
    let node = NodeId(0);
    let outcome = Outcome::Failed { code: "exit".into(), message: "exit status 1".into() };
    vec![
        Stamped { at: BEGAN, record: Record::Created(Box::new(created)) },
        step(0, Transition::TakenUp { stop_after: None, same_run: false }),
        step(0, Transition::Started { node, attempt: 1, generation: None }),
        step(0, Transition::Ended { node, outcome }),
        step(0, Transition::Finished { end: End::Failed { failed: 1, left: 1 } }),
    ]
}

struct Play {
    journal: Arc<Journal>,
    heard: Option<mpsc::UnboundedSender<Heard>>,
    enough: Option<oneshot::Sender<()>>,
    task: tokio::task::JoinHandle<Vec<Untold>>,
}

/// A teller of a job with these records, by these friends.
fn tells(records: &[Stamped], friends: &[&Arc<Friend>]) -> Play {
    let journal = Arc::new(Journal::default());
    let receivers = friends.iter().map(|friend| (*friend).clone() as Arc<dyn Receiver>).collect();
    let view = JobView::fold(records).unwrap();
    let clock = Arc::new(SleepyClock::starting_at(BEGAN));
    let teller = Teller::new(view, journal.clone(), clock, receivers, |_| {});
    let ((heard, hears), (enough, has_enough)) = (mpsc::unbounded_channel(), oneshot::channel());
    let task = tokio::spawn(teller.run(hears, has_enough));
    Play { journal, heard: Some(heard), enough: Some(enough), task }
}

impl Play {
    fn hear(&self, record: &Stamped) {
        self.heard.as_ref().unwrap().send(Heard::Record(record.clone())).unwrap();
    }

    /// The job is over; what nobody has after so many seconds.
    async fn end(mut self, patience: u64) -> Vec<Untold> {
        self.heard.take();
        tokio::select! {
            untold = &mut self.task => return untold.unwrap(),
            () = sleep(Duration::from_secs(patience)) => {}
        }
        self.enough.take();
        self.task.await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn a_failure_is_told_while_the_job_runs_and_its_end_at_once() {
    let (records, friend) = (fails_and_ends(1), Friend::new(0));
    let play = tells(&records[..2], &[&friend]);
    records[2..4].iter().for_each(|record| play.hear(record));
    sleep(Duration::from_secs(30)).await;
    assert_eq!(friend.seconds(), [10]);
    play.hear(&records[4]);
    assert_eq!(play.end(30).await, []);
    let events: Vec<_> = friend.has.lock().unwrap().iter().map(|told| told.2.clone()).collect();
    assert_eq!((friend.seconds(), events), (vec![10, 30], vec!["failed".into(), "ended".into()]));
}

#[tokio::test(start_paused = true)]
async fn who_is_out_is_told_again_after_growing_pauses_and_delays_nobody() {
    let (records, well, out, hangs) =
        (fails_and_ends(3), Friend::new(0), Friend::new(4), Friend::hangs());
    let play = tells(&records, &[&well, &out, &hangs]);
    let journal = play.journal.clone();
    let untold = play.end(200).await;
    assert_eq!((well.seconds(), out.seconds()), (vec![0], vec![0, 5, 15, 35, 75]));
    let ids: Vec<_> = out.has.lock().unwrap().iter().map(|told| told.1.clone()).collect();
    assert!(ids.iter().all(|id| *id == ids[0]), "{ids:?}");
    let hung = Untold { receiver: "a friend".into(), notices: 1, why: String::new() };
    assert_eq!(untold, [hung]);
    let records = journal.records.lock().unwrap();
    let warnings = records.iter().filter(|r| matches!(r.record, Record::Warning { .. }));
    assert_eq!(warnings.count(), 1, "the first failure says it all");
}

#[tokio::test(start_paused = true)]
async fn a_process_that_comes_after_tells_what_is_missing_and_nothing_else() {
    let (mut records, well, out) = (fails_and_ends(2), Friend::new(0), Friend::new(9));
    let first = tells(&records, &[&well, &out]);
    let journal = first.journal.clone();
    assert_eq!(first.end(1).await.len(), 1);
    records.extend(journal.records.lock().unwrap().iter().cloned());
    let better = Friend::new(0);
    assert_eq!(tells(&records, &[&well, &better]).end(1).await, []);
    assert_eq!((well.seconds().len(), better.seconds().len()), (1, 1));
    let id = |friend: &Friend| friend.has.lock().unwrap()[0].1.clone();
    assert_eq!(id(&out), id(&better), "it is the same notice");
}

#[tokio::test(start_paused = true)]
async fn a_broken_journal_is_told_and_another_process_tells_its_own() {
    let (records, friend) = (fails_and_ends(1), Friend::new(0));
    let play = tells(&records[..3], &[&friend]);
    let broken = StoreError::Storage { path: "state.db".into(), message: "malformed".into() };
    *play.journal.faults.0.lock().unwrap() = Some(broken.clone());
    play.heard.as_ref().unwrap().send(Heard::Broken(broken.to_string())).unwrap();
    assert_eq!(play.end(1).await, []);
    assert_eq!(friend.has.lock().unwrap()[0].2, "ended");

    let friend = Friend::new(0);
    let play = tells(&records, &[&friend]);
    *play.journal.faults.0.lock().unwrap() = Some(StoreError::Deposed(JobId("a".into())));
    play.end(1).await;
    assert_eq!(friend.seconds(), [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn who_was_out_and_is_well_again_hears_of_the_end_before_the_process_is_gone() {
    let (records, out) = (fails_and_ends(1), Friend::new(99));
    let play = tells(&records[..4], &[&out]);
    sleep(Duration::from_secs(400)).await;
    // The next try would come at 625 s.
    assert_eq!(out.seconds(), [10, 15, 25, 45, 85, 165, 325]);
    *out.failures.lock().unwrap() = 0;
    play.hear(&records[4]);
    assert_eq!(play.end(1).await, [], "it waited out its pause");
    assert_eq!(out.seconds()[7..], [400, 400]);
}

#[tokio::test(start_paused = true)]
async fn a_full_disk_here_is_told_and_mutes_nobody() {
    let (records, friend) = (fails_and_ends(1), Friend::new(0));
    let play = tells(&records[..2], &[&friend]);
    let full = StoreError::Unavailable { path: "state.db".into(), message: "disk full".into() };
    *play.journal.faults.0.lock().unwrap() = Some(full.clone());
    let waits = |why| play.heard.as_ref().unwrap().send(Heard::JournalWaits(why)).unwrap();
    // One that passes soon isn't worth a word.
    waits(Some(full.to_string()));
    sleep(Duration::from_secs(5)).await;
    waits(None);
    sleep(Duration::from_secs(5)).await;
    records[2..4].iter().for_each(|record| play.hear(record));
    waits(Some(full.to_string()));
    sleep(Duration::from_secs(500)).await;
    assert_eq!(friend.seconds(), [0; 0], "whoever comes after would tell it anew");
    sleep(Duration::from_secs(110)).await;
    let told = |n: usize| friend.has.lock().unwrap()[n].clone();
    assert_eq!(
        (friend.seconds(), told(0).2, told(1).2),
        (vec![610; 2], "failed".into(), "held".into())
    );
    // What was told is written down once that can be done.
    *play.journal.faults.0.lock().unwrap() = None;
    sleep(Duration::from_secs(2)).await;
    let journal = play.journal.clone();
    let made = |record: &Stamped| matches!(record.record, Record::Notice(_) | Record::Told { .. });
    assert_eq!(journal.records.lock().unwrap().iter().filter(|record| made(record)).count(), 4);
    assert_eq!(play.end(1).await, []);
}

#[tokio::test(start_paused = true)]
async fn a_job_that_is_left_while_the_disk_is_full_is_told_at_once() {
    let (records, friend) = (fails_and_ends(1), Friend::new(0));
    let play = tells(&records[..3], &[&friend]);
    let full = StoreError::Unavailable { path: "state.db".into(), message: "disk full".into() };
    *play.journal.faults.0.lock().unwrap() = Some(full.clone());
    play.heard.as_ref().unwrap().send(Heard::Broken(full.to_string())).unwrap();
    assert_eq!(play.end(1).await, []);
    assert_eq!(friend.has.lock().unwrap()[0].2, "ended");
}
