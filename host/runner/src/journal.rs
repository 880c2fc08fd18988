//! Writing things down, and telling those who watch once they are written.
use crate::stop::{Stop, left};
use quorate_journal::{Blob, Noted, Record, RecordError, Stamped};
use quorate_ports::{Clock, JobId, Store, StoreError, Stream};
use quorate_ring::NodeId;
use serde::Serialize;
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::sync::{
    mpsc::{self, UnboundedSender},
    oneshot, watch,
};

/// What those who watch a running job are told.
#[derive(Clone, Debug)]
pub enum Live {
    /// A record that is now on disk.
    Record(Stamped),
    /// What a node printed, as it came. Of a large piece only the end is passed on; all is on disk.
    Output {
        /// The node.
        node: NodeId,
        /// Which stream.
        stream: Stream,
        /// Bytes left out before these.
        skipped: usize,
        /// The bytes.
        bytes: Vec<u8>,
    },
    /// Why waiting nodes wait, where that changed: not journalled for every node.
    Holds(Vec<(NodeId, quorate_schedule::Reason)>),
    /// Why the journal can't be written now: nothing starts until it can. None: it can again.
    JournalWaits(Option<String>),
}

/// How long it is until a journal that can't be written is tried again.
const AGAIN: Duration = Duration::from_secs(1);

/// The journal of the job that runs.
#[derive(Clone)]
pub(crate) struct Journal {
    pub(crate) job: JobId,
    store: Arc<dyn Store>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) live: UnboundedSender<Live>,
    later: UnboundedSender<Later>,
    waiting: Arc<Waiting>,
    blobs: Blobs,
    stop: watch::Receiver<Stop>,
}

/// Digests of the long values that are on disk.
type Blobs = Arc<Mutex<BTreeSet<String>>>;

/// The journal can't be written for a reason that passes.
#[derive(Default)]
struct Waiting {
    /// How many writers wait until it can.
    writers: AtomicUsize,
    /// Those who watch were told so, and not yet that it is over.
    told: AtomicBool,
}

enum Later {
    Record(Stamped),
    Flush(oneshot::Sender<()>),
}

impl Journal {
    /// A journal, and the task that writes what nobody waits for. An error there goes to `broken`.
    /// Where the job is left by [`Stop::Now`], nobody waits any longer for a journal that can't be
    /// written.
    pub(crate) fn new(
        job: JobId,
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        live: UnboundedSender<Live>,
        stop: watch::Receiver<Stop>,
        blobs: BTreeSet<String>,
        broken: impl Fn(StoreError) + Send + 'static,
    ) -> Self {
        let (later, mut inbox) = mpsc::unbounded_channel();
        let (waiting, blobs) = (Arc::default(), Arc::new(Mutex::new(blobs)));
        let journal = Self { job, store, clock, live, later, waiting, blobs, stop };
        let own = journal.writer();
        tokio::spawn(async move {
            let mut batch = Vec::new();
            while inbox.recv_many(&mut batch, 256).await > 0 {
                let (mut records, mut flushes) = (Vec::new(), Vec::new());
                for item in batch.drain(..) {
                    match item {
                        Later::Record(record) => records.push(record),
                        Later::Flush(done) => flushes.push(done),
                    }
                }
                if !records.is_empty()
                    && let Err(error) = own.append(records).await
                {
                    broken(error);
                }
                for done in flushes {
                    // Whoever waited may be gone.
                    let _ = done.send(());
                }
            }
        });
        journal
    }

    /// Writes records down; when it returns they are on disk.
    pub(crate) async fn write(&self, records: Vec<Record>) -> Result<(), StoreError> {
        let at = self.clock.now();
        self.append(records.into_iter().map(|record| Stamped { at, record }).collect()).await
    }

    /// Writes records that have their times already. Where the journal can't be written for a
    /// reason that passes, this waits until it can.
    pub(crate) async fn append(&self, records: Vec<Stamped>) -> Result<(), StoreError> {
        self.writer().append(records).await
    }

    /// Takes a value for a record. Where it is long and not on disk yet, a record that has to come
    /// before goes to `records`.
    pub(crate) fn note<T: Serialize>(
        &self,
        value: T,
        records: &mut Vec<Record>,
    ) -> Result<Noted<T>, RecordError> {
        let (noted, blob) = Noted::new(value, |text| format!("{:x}", Sha256::digest(text)))?;
        let blobs = self.blobs.lock().unwrap_or_else(PoisonError::into_inner);
        records.extend(blob.filter(|blob| !blobs.contains(&blob.digest)).map(Record::Blob));
        Ok(noted)
    }

    fn writer(&self) -> Writer {
        Writer {
            blobs: self.blobs.clone(),
            job: self.job.clone(),
            store: self.store.clone(),
            live: self.live.clone(),
            waiting: self.waiting.clone(),
            stop: self.stop.clone(),
        }
    }

    /// Journals what nobody waits for, in the order of the calls.
    pub(crate) fn write_later(&self, record: Record) {
        // The task ends with the runtime only.
        let _ = self.later.send(Later::Record(Stamped { at: self.clock.now(), record }));
    }

    /// Waits until everything of [`Journal::write_later`] is on disk.
    pub(crate) async fn flush(&self) {
        let (done, flushed) = oneshot::channel();
        if self.later.send(Later::Flush(done)).is_ok() {
            // The task ends with the runtime only.
            let _ = flushed.await;
        }
    }
}

/// What appending needs. It doesn't keep the inbox of [`Journal::write_later`] open.
struct Writer {
    job: JobId,
    store: Arc<dyn Store>,
    live: UnboundedSender<Live>,
    waiting: Arc<Waiting>,
    blobs: Blobs,
    stop: watch::Receiver<Stop>,
}

impl Writer {
    async fn append(&self, records: Vec<Stamped>) -> Result<(), StoreError> {
        tracing::trace!(job = %self.job, records = records.len(), "writing to the journal");
        let mut waits = None;
        loop {
            match self.store.append(&self.job, records.clone()).await {
                Ok(()) => break,
                Err(error @ StoreError::Unavailable { .. }) => {
                    tracing::warn!(job = %self.job, %error, "journal write failed; retrying");
                    waits.get_or_insert_with(|| Waits::begin(self, error.to_string()));
                    tokio::select! {
                        () = tokio::time::sleep(AGAIN) => {}
                        () = left(self.stop.clone()) => return Err(error),
                    }
                }
                Err(error) => return Err(error),
            }
        }
        drop(waits);
        self.is_written();
        for record in records {
            if let Record::Blob(Blob { digest, .. }) = &record.record {
                self.blobs.lock().unwrap_or_else(PoisonError::into_inner).insert(digest.clone());
            }
            // Nobody may be watching.
            let _ = self.live.send(Live::Record(record));
        }
        Ok(())
    }
}

impl Writer {
    /// Says that the journal can be written again, where the contrary was said and nobody waits any
    /// more.
    fn is_written(&self) {
        let Waiting { writers, told } = &*self.waiting;
        if writers.load(Ordering::Acquire) == 0 && told.swap(false, Ordering::AcqRel) {
            // Nobody may be watching.
            let _ = self.live.send(Live::JournalWaits(None));
        }
    }
}

/// One writer waits until the journal can be written, or gives up. The first of them says so.
struct Waits<'a>(&'a Writer);

impl<'a> Waits<'a> {
    fn begin(writer: &'a Writer, why: String) -> Self {
        writer.waiting.writers.fetch_add(1, Ordering::AcqRel);
        if !writer.waiting.told.swap(true, Ordering::AcqRel) {
            // Nobody may be watching.
            let _ = writer.live.send(Live::JournalWaits(Some(why)));
        }
        Self(writer)
    }
}

impl Drop for Waits<'_> {
    fn drop(&mut self) {
        self.0.waiting.writers.fetch_sub(1, Ordering::AcqRel);
    }
}
