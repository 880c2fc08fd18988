//! The delivery of notices by the notifier, in virtual time.
use crate::fake::{Append, FakeClock, MemoryStore, StoreFaults};
use quorate_fixtures::{ClusterFixture, created_record};
use quorate_journal::{JobView, JournalEntry, NotifySettings, Record, StoredSpec};
use quorate_ports::{BoxFuture, JobId, NoticeMessage, NoticeReceiver, StoreError};
use quorate_ring::NodeId;
use quorate_runner::{Notifier, NotifierEvent, Undelivered};
use quorate_schedule::{JobEnd, Outcome, Policy, Transition};
use quorate_spec::{Spec, Targets};
use std::{
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    sync::{mpsc, oneshot},
    time::{Instant, sleep},
};

const START_MS: u64 = 1_000_000;

/// The error with which every append fails, if there is one.
#[derive(Default)]
struct AppendError(Mutex<Option<StoreError>>);

impl StoreFaults for AppendError {
    async fn before(&self, _: &Append<'_>) -> Result<(), StoreError> {
        self.0.lock().unwrap().clone().map_or(Ok(()), Err)
    }
}

/// A journal that may be taken by another process, or break.
type FakeStore = MemoryStore<AppendError>;

/// A receiver that logs each attempt with its time, and fails a given number of times.
struct FakeReceiver {
    failures: Mutex<u32>,
    hangs: bool,
    began: Instant,
    received: Mutex<Vec<(u64, String, String)>>,
}

impl FakeReceiver {
    fn new(failures: u32) -> Arc<Self> {
        let (failures, began) = (Mutex::new(failures), Instant::now());
        Arc::new(Self { failures, hangs: false, began, received: Mutex::default() })
    }

    fn hangs() -> Arc<Self> {
        let (failures, began) = (Mutex::new(0), Instant::now());
        Arc::new(Self { failures, hangs: true, began, received: Mutex::default() })
    }

    /// Returns the time of each attempt, in seconds.
    fn seconds(&self) -> Vec<u64> {
        self.received.lock().unwrap().iter().map(|(at, ..)| *at).collect()
    }
}

impl NoticeReceiver for FakeReceiver {
    fn name(&self) -> &str {
        "a friend"
    }

    fn deliver<'a>(&'a self, message: &'a NoticeMessage) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            if self.hangs {
                std::future::pending::<()>().await;
            }
            let value = |name: &str| {
                let found = message.variables.iter().find(|(known, _)| known == name);
                found.unwrap().1.clone()
            };
            let delivery = (value("QUORATE_NOTICE"), value("QUORATE_EVENT"));
            assert!(message.json.contains(&format!("\"notice\":\"{}\"", delivery.0)));
            self.received.lock().unwrap().push((
                self.began.elapsed().as_secs(),
                delivery.0,
                delivery.1,
            ));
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

fn step(at: u64, step: Transition) -> JournalEntry {
    JournalEntry { at: START_MS + at, record: Record::Step(step) }
}

/// The records of a job that fails on its first node, then ends.
fn fails_and_ends(receivers: usize) -> Vec<JournalEntry> {
    let topology = ClusterFixture::new("dc1 r1 2").keyspace("shop", "dc1=1").topology();
    let mut created = created_record(topology, Policy::default());
    let mut spec = Spec::new("run", Targets::default());
    spec.notify =
        NotifySettings { commands: vec!["x".into(); receivers], ..NotifySettings::default() };
    created.spec = Some(StoredSpec::Known(Box::new(spec)));
    let node = NodeId(0);
    let outcome = Outcome::failed("exit", "exit status 1");
    vec![
        JournalEntry { at: START_MS, record: Record::Created(Box::new(created)) },
        step(0, Transition::RunnerStarted { stop_after: None, same_run: false }),
        step(0, Transition::Started { node, attempt: 1, generation: None }),
        step(0, Transition::Ended { node, outcome }),
        step(0, Transition::Finished { end: JobEnd::Failed { failed: 1, left: 1 } }),
    ]
}

struct NotifierEnv {
    journal: Arc<FakeStore>,
    events: Option<mpsc::UnboundedSender<NotifierEvent>>,
    cancel: Option<oneshot::Sender<()>>,
    task: tokio::task::JoinHandle<Vec<Undelivered>>,
}

/// Starts a notifier for a job with these records and receivers.
fn start_notifier(records: &[JournalEntry], friends: &[&Arc<FakeReceiver>]) -> NotifierEnv {
    let journal = Arc::new(FakeStore::default());
    let receivers =
        friends.iter().map(|receiver| (*receiver).clone() as Arc<dyn NoticeReceiver>).collect();
    let view = JobView::fold(records).unwrap();
    let clock = Arc::new(FakeClock::starting_at(START_MS));
    let notifier = Notifier::new(view, journal.clone(), clock, receivers, |_| {});
    let ((heard, hears), (enough, has_enough)) = (mpsc::unbounded_channel(), oneshot::channel());
    let task = tokio::spawn(notifier.run(hears, has_enough));
    NotifierEnv { journal, events: Some(heard), cancel: Some(enough), task }
}

impl NotifierEnv {
    fn send_record(&self, record: &JournalEntry) {
        self.events.as_ref().unwrap().send(NotifierEvent::Record(record.clone())).unwrap();
    }

    /// Ends the job, and returns what is undelivered after this many seconds.
    async fn finish(mut self, timeout_s: u64) -> Vec<Undelivered> {
        self.events.take();
        tokio::select! {
            undelivered = &mut self.task => return undelivered.unwrap(),
            () = sleep(Duration::from_secs(timeout_s)) => {}
        }
        self.cancel.take();
        self.task.await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn failure_is_notified_early_and_end_at_once() {
    let (records, receiver) = (fails_and_ends(1), FakeReceiver::new(0));
    let env = start_notifier(&records[..2], &[&receiver]);
    records[2..4].iter().for_each(|record| env.send_record(record));
    sleep(Duration::from_secs(30)).await;
    assert_eq!(receiver.seconds(), [10]);
    env.send_record(&records[4]);
    assert_eq!(env.finish(30).await, []);
    let events: Vec<_> =
        receiver.received.lock().unwrap().iter().map(|delivery| delivery.2.clone()).collect();
    assert_eq!((receiver.seconds(), events), (vec![10, 30], vec!["failed".into(), "ended".into()]));
}

#[tokio::test(start_paused = true)]
async fn failing_receiver_backs_off_without_delaying_others() {
    let (records, healthy, failing, hangs) =
        (fails_and_ends(3), FakeReceiver::new(0), FakeReceiver::new(4), FakeReceiver::hangs());
    let env = start_notifier(&records, &[&healthy, &failing, &hangs]);
    let journal = env.journal.clone();
    let undelivered = env.finish(200).await;
    assert_eq!((healthy.seconds(), failing.seconds()), (vec![0], vec![0, 5, 15, 35, 75]));
    let ids: Vec<_> =
        failing.received.lock().unwrap().iter().map(|delivery| delivery.1.clone()).collect();
    assert!(ids.iter().all(|id| *id == ids[0]), "{ids:?}");
    let hung = Undelivered { receiver: "a friend".into(), notices: 1, last_error: String::new() };
    assert_eq!(undelivered, [hung]);
    let records = journal.records.lock().unwrap();
    let warnings = records.iter().filter(|r| matches!(r.record, Record::Warning { .. }));
    assert_eq!(warnings.count(), 1, "the first failure says it all");
}

#[tokio::test(start_paused = true)]
async fn next_process_delivers_only_missing_notices() {
    let (mut records, healthy, failing) =
        (fails_and_ends(2), FakeReceiver::new(0), FakeReceiver::new(9));
    let first = start_notifier(&records, &[&healthy, &failing]);
    let journal = first.journal.clone();
    assert_eq!(first.finish(1).await.len(), 1);
    records.extend(journal.records.lock().unwrap().iter().cloned());
    let better = FakeReceiver::new(0);
    assert_eq!(start_notifier(&records, &[&healthy, &better]).finish(1).await, []);
    assert_eq!((healthy.seconds().len(), better.seconds().len()), (1, 1));
    let id = |receiver: &FakeReceiver| receiver.received.lock().unwrap()[0].1.clone();
    assert_eq!(id(&failing), id(&better), "it is the same notice");
}

#[tokio::test(start_paused = true)]
async fn broken_journal_notifies_but_deposed_process_does_not() {
    let (records, receiver) = (fails_and_ends(1), FakeReceiver::new(0));
    let env = start_notifier(&records[..3], &[&receiver]);
    let broken = StoreError::Storage { path: "state.db".into(), message: "malformed".into() };
    *env.journal.faults.0.lock().unwrap() = Some(broken.clone());
    env.events.as_ref().unwrap().send(NotifierEvent::JournalFailed(broken.to_string())).unwrap();
    assert_eq!(env.finish(1).await, []);
    assert_eq!(receiver.received.lock().unwrap()[0].2, "ended");

    let receiver = FakeReceiver::new(0);
    let env = start_notifier(&records, &[&receiver]);
    *env.journal.faults.0.lock().unwrap() = Some(StoreError::OwnershipLost(JobId("a".into())));
    env.finish(1).await;
    assert_eq!(receiver.seconds(), [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn job_end_cuts_short_a_receivers_backoff() {
    let (records, failing) = (fails_and_ends(1), FakeReceiver::new(99));
    let env = start_notifier(&records[..4], &[&failing]);
    sleep(Duration::from_secs(400)).await;
    // The next try would come at 625 s.
    assert_eq!(failing.seconds(), [10, 15, 25, 45, 85, 165, 325]);
    *failing.failures.lock().unwrap() = 0;
    env.send_record(&records[4]);
    assert_eq!(env.finish(1).await, [], "it waited out its pause");
    assert_eq!(failing.seconds()[7..], [400, 400]);
}

#[tokio::test(start_paused = true)]
async fn full_disk_is_reported_and_mutes_no_notice() {
    let (records, receiver) = (fails_and_ends(1), FakeReceiver::new(0));
    let env = start_notifier(&records[..2], &[&receiver]);
    let full = StoreError::Unavailable { path: "state.db".into(), message: "disk full".into() };
    *env.journal.faults.0.lock().unwrap() = Some(full.clone());
    let waits =
        |why| env.events.as_ref().unwrap().send(NotifierEvent::JournalStalled(why)).unwrap();
    // A short stall needs no notice.
    waits(Some(full.to_string()));
    sleep(Duration::from_secs(5)).await;
    waits(None);
    sleep(Duration::from_secs(5)).await;
    records[2..4].iter().for_each(|record| env.send_record(record));
    waits(Some(full.to_string()));
    sleep(Duration::from_secs(500)).await;
    assert_eq!(receiver.seconds(), [0; 0], "whoever comes after would tell it anew");
    sleep(Duration::from_secs(110)).await;
    let delivery = |n: usize| receiver.received.lock().unwrap()[n].clone();
    assert_eq!(
        (receiver.seconds(), delivery(0).2, delivery(1).2),
        (vec![610; 2], "failed".into(), "held".into())
    );
    // The deliveries are journalled once that is possible.
    *env.journal.faults.0.lock().unwrap() = None;
    sleep(Duration::from_secs(2)).await;
    let journal = env.journal.clone();
    let made = |record: &JournalEntry| {
        matches!(record.record, Record::Notice(_) | Record::Delivered { .. })
    };
    assert_eq!(journal.records.lock().unwrap().iter().filter(|record| made(record)).count(), 4);
    assert_eq!(env.finish(1).await, []);
}

#[tokio::test(start_paused = true)]
async fn detach_on_full_disk_is_notified_at_once() {
    let (records, receiver) = (fails_and_ends(1), FakeReceiver::new(0));
    let env = start_notifier(&records[..3], &[&receiver]);
    let full = StoreError::Unavailable { path: "state.db".into(), message: "disk full".into() };
    *env.journal.faults.0.lock().unwrap() = Some(full.clone());
    env.events.as_ref().unwrap().send(NotifierEvent::JournalFailed(full.to_string())).unwrap();
    assert_eq!(env.finish(1).await, []);
    assert_eq!(receiver.received.lock().unwrap()[0].2, "ended");
}
