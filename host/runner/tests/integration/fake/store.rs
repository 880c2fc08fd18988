//! The port `JournalWriter`: a journal in memory, with hooks for faults.
use super::trace::Trace;
use quorate_journal::JournalEntry;
use quorate_ports::{JobId, JournalWriter, NumberedAppend, StoreError, StoreFuture};
use std::{
    collections::BTreeSet,
    future::ready,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// One append to the journal.
pub struct Append<'a> {
    pub job: &'a JobId,
    /// The writer's number of the append.
    pub number: u64,
    /// The index in the journal of the first record.
    pub index: usize,
    pub records: &'a [JournalEntry],
}

/// Hooks around each append. A hook that never completes models a process that crashed there.
pub trait StoreFaults: Send + Sync {
    /// The time that passes before an append takes effect.
    const LATENCY: Duration = Duration::ZERO;

    /// Runs before the records are stored. An error refuses them.
    fn before(&self, append: &Append<'_>) -> impl Future<Output = Result<(), StoreError>> + Send;

    /// Runs after the records are stored, and before the writer learns of that.
    fn after(&self, _: &Append<'_>) -> impl Future<Output = ()> + Send {
        ready(())
    }
}

#[derive(Default)]
pub struct MemoryStore<F> {
    /// The journal, which the stores of several processes may share.
    pub records: Arc<Mutex<Vec<JournalEntry>>>,
    pub faults: F,
}

impl<F: StoreFaults> JournalWriter for MemoryStore<F> {
    fn number(&self, records: Vec<JournalEntry>) -> NumberedAppend {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        NumberedAppend { number: NEXT.fetch_add(1, Ordering::Relaxed), records }
    }

    fn write<'a>(&'a self, numbered: &'a NumberedAppend) -> StoreFuture<'a, ()> {
        Box::pin(async move {
            if !F::LATENCY.is_zero() {
                tokio::time::sleep(F::LATENCY).await;
            }
            let index = self.records.lock().unwrap().len();
            let (job, NumberedAppend { number, records }) = (&JobId("job".into()), numbered);
            let append = Append { job, number: *number, index, records };
            self.faults.before(&append).await?;
            self.records.lock().unwrap().extend_from_slice(records);
            self.faults.after(&append).await;
            Ok(())
        })
    }
}

/// Faults that a test switches on and off. Accepted records are logged.
pub struct ScriptedStoreFaults {
    trace: Arc<Trace>,
    /// Appends fail once the journal has this many records.
    appends_until_full: usize,
    /// Appends of a record with this text fail with a transient error.
    pub busy: Mutex<Option<&'static str>>,
    /// The numbers of the appends that failed so, and were not written since.
    pub unwritten: Mutex<BTreeSet<u64>>,
    /// Appends of a record with this text fail because another process owns the job now.
    pub deposed: Mutex<Option<&'static str>>,
}

impl ScriptedStoreFaults {
    pub fn new(trace: Arc<Trace>, appends_until_full: usize) -> Self {
        Self {
            trace,
            appends_until_full,
            busy: Mutex::default(),
            unwritten: Mutex::default(),
            deposed: Mutex::default(),
        }
    }
}

impl StoreFaults for ScriptedStoreFaults {
    async fn before(&self, append: &Append<'_>) -> Result<(), StoreError> {
        let lines: Vec<_> =
            append.records.iter().map(|r| quorate_journal::encode(r).unwrap()).collect();
        let fails = |on: &Mutex<Option<&str>>| {
            on.lock().unwrap().is_some_and(|text| lines.iter().any(|line| line.contains(text)))
        };
        if fails(&self.deposed) {
            return Err(StoreError::OwnershipLost(append.job.clone()));
        }
        if fails(&self.busy) {
            self.unwritten.lock().unwrap().insert(append.number);
            let message = "database is locked".into();
            return Err(StoreError::Unavailable { path: "state.db".into(), message });
        }
        if append.index >= self.appends_until_full {
            let message = "no space left on device".into();
            return Err(StoreError::Storage { path: "state.db".into(), message });
        }
        self.unwritten.lock().unwrap().remove(&append.number);
        for line in &lines {
            self.trace.push(format!("record {}", line.split_once("\"record\":").unwrap().1));
        }
        Ok(())
    }
}
