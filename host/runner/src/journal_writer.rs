//! Appends the records of the running job to the store, and publishes each to live watchers once it
//! is on disk.
use crate::stop_request::{StopRequest, wait_for_detach};
use data_encoding::HEXLOWER;
use parking_lot::Mutex;
use quorate_journal::{Blob, JournalEntry, Record, RecordError, RecordValue};
use quorate_ports::{Clock, JobId, JournalWriter, OutputStream, StoreError};
use quorate_ring::NodeId;
use serde::Serialize;
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::sync::{
    mpsc::{self, UnboundedSender},
    oneshot, watch,
};

/// An event for the live watchers of a running job.
#[derive(Clone, Debug)]
pub enum RunnerEvent {
    /// A record that is now on disk.
    Record(JournalEntry),
    /// A chunk of a node's output. Of a large chunk only the end is passed on; all of it is on
    /// disk.
    Output {
        /// The node.
        node: NodeId,
        /// Which stream.
        stream: OutputStream,
        /// Bytes left out before these.
        skipped: usize,
        /// The bytes.
        bytes: Vec<u8>,
    },
    /// The reason why each waiting node waits, sent when it changes. Not every node's reason is
    /// journalled.
    Holds(Vec<(NodeId, quorate_schedule::HoldReason)>),
    /// The reason why the journal cannot be written now; nothing starts until it can. `None` means
    /// that it can be written again.
    JournalStalled(Option<String>),
}

/// The pause before a write to an unavailable journal is retried.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The journal of the job that runs.
#[derive(Clone)]
pub(crate) struct RunnerJournal {
    pub(crate) job: JobId,
    store: Arc<dyn JournalWriter>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) events: UnboundedSender<RunnerEvent>,
    deferred: UnboundedSender<DeferredWrite>,
    stall: Arc<StallState>,
    blobs: StoredBlobs,
    stop: watch::Receiver<StopRequest>,
}

/// Digests of the long values that are on disk.
type StoredBlobs = Arc<Mutex<BTreeSet<String>>>;

/// The state of a journal that is temporarily unavailable.
#[derive(Default)]
struct StallState {
    /// How many writers wait until it can.
    writers: AtomicUsize,
    /// Watchers were told of the stall, and not yet of its end.
    is_reported: AtomicBool,
}

enum DeferredWrite {
    Record(JournalEntry),
    Flush(oneshot::Sender<()>),
}

impl RunnerJournal {
    /// Creates the journal, and spawns the task for deferred writes, whose errors go to
    /// `on_failure`. After a detach, writers stop waiting for an unavailable journal.
    pub(crate) fn new(
        job: JobId,
        store: Arc<dyn JournalWriter>,
        clock: Arc<dyn Clock>,
        events: UnboundedSender<RunnerEvent>,
        stop: watch::Receiver<StopRequest>,
        blobs: BTreeSet<String>,
        on_failure: impl Fn(StoreError) + Send + 'static,
    ) -> Self {
        let (deferred, mut inbox) = mpsc::unbounded_channel();
        let (stall, blobs) = (Arc::default(), Arc::new(Mutex::new(blobs)));
        let journal = Self { job, store, clock, events, deferred, stall, blobs, stop };
        let own = journal.writer();
        tokio::spawn(async move {
            let mut batch = Vec::new();
            while inbox.recv_many(&mut batch, 256).await > 0 {
                let (mut records, mut flushes) = (Vec::new(), Vec::new());
                for item in batch.drain(..) {
                    match item {
                        DeferredWrite::Record(record) => records.push(record),
                        DeferredWrite::Flush(done) => flushes.push(done),
                    }
                }
                if !records.is_empty()
                    && let Err(error) = own.append(records).await
                {
                    on_failure(error);
                }
                for done in flushes {
                    // The waiter may be gone.
                    let _ = done.send(());
                }
            }
        });
        journal
    }

    /// Journals records. They are on disk when this returns.
    pub(crate) async fn write(&self, records: Vec<Record>) -> Result<(), StoreError> {
        let at = self.clock.now();
        self.append(records.into_iter().map(|record| JournalEntry { at, record }).collect()).await
    }

    /// Journals entries that already have their times. Waits while the journal is temporarily
    /// unavailable.
    pub(crate) async fn append(&self, records: Vec<JournalEntry>) -> Result<(), StoreError> {
        self.writer().append(records).await
    }

    /// Wraps a value for a record. If the value is long and not on disk yet, appends its blob to
    /// `records`.
    pub(crate) fn record_value<T: Serialize>(
        &self,
        value: T,
        records: &mut Vec<Record>,
    ) -> Result<RecordValue<T>, RecordError> {
        let (wrapped, blob) =
            RecordValue::new(value, |text| HEXLOWER.encode(&Sha256::digest(text)))?;
        let blobs = self.blobs.lock();
        records.extend(blob.filter(|blob| !blobs.contains(&blob.digest)).map(Record::Blob));
        Ok(wrapped)
    }

    fn writer(&self) -> Appender {
        Appender {
            blobs: self.blobs.clone(),
            job: self.job.clone(),
            store: self.store.clone(),
            events: self.events.clone(),
            stall: self.stall.clone(),
            stop: self.stop.clone(),
        }
    }

    /// Queues a record without waiting for it. Queued records keep their order.
    pub(crate) fn write_later(&self, record: Record) {
        // The task ends with the runtime only.
        let _ = self
            .deferred
            .send(DeferredWrite::Record(JournalEntry { at: self.clock.now(), record }));
    }

    /// Waits until all records of [`RunnerJournal::write_later`] are on disk.
    pub(crate) async fn flush(&self) {
        let (done, flushed) = oneshot::channel();
        if self.deferred.send(DeferredWrite::Flush(done)).is_ok() {
            // The task ends with the runtime only.
            let _ = flushed.await;
        }
    }
}

/// The parts needed for appending. Unlike [`RunnerJournal`], it does not keep the queue of deferred
/// writes open.
struct Appender {
    job: JobId,
    store: Arc<dyn JournalWriter>,
    events: UnboundedSender<RunnerEvent>,
    stall: Arc<StallState>,
    blobs: StoredBlobs,
    stop: watch::Receiver<StopRequest>,
}

impl Appender {
    async fn append(&self, records: Vec<JournalEntry>) -> Result<(), StoreError> {
        tracing::trace!(job = %self.job, records = records.len(), "writing to the journal");
        let mut stall_guard = None;
        // Every try has the same number, because a failed one may have been written.
        let append = self.store.number(records);
        loop {
            match self.store.write(&append).await {
                Ok(()) => break,
                Err(error @ StoreError::Unavailable { .. }) => {
                    tracing::warn!(job = %self.job, %error, "journal write failed; retrying");
                    stall_guard.get_or_insert_with(|| StallGuard::begin(self, error.to_string()));
                    tokio::select! {
                        () = tokio::time::sleep(RETRY_PAUSE) => {}
                        () = wait_for_detach(self.stop.clone()) => return Err(error),
                    }
                }
                Err(error) => return Err(error),
            }
        }
        drop(stall_guard);
        self.report_recovery();
        for record in append.records {
            if let Record::Blob(Blob { digest, .. }) = &record.record {
                self.blobs.lock().insert(digest.clone());
            }
            // Nobody may be watching.
            let _ = self.events.send(RunnerEvent::Record(record));
        }
        Ok(())
    }
}

impl Appender {
    /// Reports the end of a reported stall, once no writer waits any more.
    fn report_recovery(&self) {
        let StallState { writers, is_reported } = &*self.stall;
        if writers.load(Ordering::Acquire) == 0 && is_reported.swap(false, Ordering::AcqRel) {
            // Nobody may be watching.
            let _ = self.events.send(RunnerEvent::JournalStalled(None));
        }
    }
}

/// Counts one writer as waiting for the journal, until dropped. The first one reports the stall.
struct StallGuard<'a>(&'a Appender);

impl<'a> StallGuard<'a> {
    fn begin(writer: &'a Appender, why: String) -> Self {
        writer.stall.writers.fetch_add(1, Ordering::AcqRel);
        if !writer.stall.is_reported.swap(true, Ordering::AcqRel) {
            // Nobody may be watching.
            let _ = writer.events.send(RunnerEvent::JournalStalled(Some(why)));
        }
        Self(writer)
    }
}

impl Drop for StallGuard<'_> {
    fn drop(&mut self) {
        self.0.stall.writers.fetch_sub(1, Ordering::AcqRel);
    }
}
