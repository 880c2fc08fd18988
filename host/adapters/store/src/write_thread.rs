//! The thread that commits concurrent writes together, and polls for those of other processes.
use crate::{
    database_schema::{connect, sqlite_error},
    home::storage_error,
    waiters::{Topic, Waiters},
};
use quorate_ports::{JobId, StoreError};
use rusqlite::{Connection, Transaction, TransactionBehavior};
use std::{
    path::{Path, PathBuf},
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};
use tokio::sync::oneshot;

/// Most writes in one transaction.
const MAX_GROUP_SIZE: usize = 512;

/// How long a write waits for another writing process before it reports the database as
/// unavailable.
const WRITE_BUSY_TIMEOUT: Duration = Duration::from_secs(1);

/// How often to check whether another process has written.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A write. It returns the reason if it refuses, and has then changed nothing.
type Write = Box<dyn Fn(&Transaction<'_>) -> rusqlite::Result<Option<StoreError>> + Send>;

struct WriteRequest {
    write: Write,
    /// The job whose journal grows.
    appends_to: Option<JobId>,
    done: oneshot::Sender<Result<(), StoreError>>,
}

/// The handle of the thread. Dropping it waits for the queued writes.
pub(crate) struct WriteThread {
    pub(crate) path: PathBuf,
    requests: Option<mpsc::Sender<WriteRequest>>,
    thread: Option<JoinHandle<()>>,
}

impl WriteThread {
    pub(crate) fn start(
        path: &Path,
        waiters: Arc<Waiters>,
        poll_interval: Duration,
    ) -> Result<Self, StoreError> {
        let connection = connect(path, WRITE_BUSY_TIMEOUT)?;
        let (requests, receiver) = mpsc::channel();
        let own_path = path.to_owned();
        let thread = std::thread::Builder::new()
            .name("journal".into())
            .spawn(move || write_loop(connection, &own_path, &receiver, &waiters, poll_interval))
            .map_err(|e| storage_error(path, &e))?;
        Ok(Self { path: path.to_owned(), requests: Some(requests), thread: Some(thread) })
    }

    /// Queues a write, and waits until it is on disk.
    pub(crate) async fn commit(
        &self,
        appends_to: Option<JobId>,
        write: impl Fn(&Transaction<'_>) -> rusqlite::Result<Option<StoreError>> + Send + 'static,
    ) -> Result<(), StoreError> {
        let (done, written) = oneshot::channel();
        if let Some(requests) = &self.requests {
            // If the thread is gone, this drops `done`.
            let _ = requests.send(WriteRequest { write: Box::new(write), appends_to, done });
        }
        written.await.unwrap_or_else(|_| {
            Err(storage_error(&self.path, &"the journal's writer thread has stopped"))
        })
    }
}

impl Drop for WriteThread {
    fn drop(&mut self) {
        self.requests.take();
        if let Some(thread) = self.thread.take() {
            // A panic of the thread has already been reported to everyone who waited for it.
            let _ = thread.join();
        }
    }
}

fn write_loop(
    mut connection: Connection,
    path: &Path,
    receiver: &mpsc::Receiver<WriteRequest>,
    waiters: &Waiters,
    poll_interval: Duration,
) {
    let (mut polled_at, mut version) = (Instant::now(), None);
    loop {
        match receiver.recv_timeout(poll_interval.saturating_sub(polled_at.elapsed())) {
            Ok(first) => {
                let group = std::iter::once(first).chain(receiver.try_iter());
                commit_group(&mut connection, path, group.take(MAX_GROUP_SIZE).collect(), waiters);
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        if polled_at.elapsed() < poll_interval {
            continue;
        }
        polled_at = Instant::now();
        if waiters.prune() {
            // Only commits of other connections change this number.
            let now: Option<i64> =
                connection.query_row("PRAGMA data_version", [], |row| row.get(0)).ok();
            // After an error, the waiters' own reads report the cause.
            if now.is_none() || now != version {
                waiters.wake_all();
            }
            version = now;
        }
    }
}

/// Commits a group of writes, and answers each.
fn commit_group(
    connection: &mut Connection,
    path: &Path,
    group: Vec<WriteRequest>,
    waiters: &Waiters,
) {
    let refusals = write_group(connection, &group)
        .unwrap_or_else(|error| vec![Some(sqlite_error(path, &error)); group.len()]);
    for (request, refusal) in group.into_iter().zip(refusals) {
        if let (Some(job), None) = (&request.appends_to, &refusal) {
            waiters.wake(job, Topic::Records);
        }
        // The caller may be gone; the records are written all the same.
        let _ = request.done.send(refusal.map_or(Ok(()), Err));
    }
}

fn write_group(
    connection: &mut Connection,
    group: &[WriteRequest],
) -> rusqlite::Result<Vec<Option<StoreError>>> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let refusals = group.iter().map(|request| (request.write)(&transaction));
    let refusals = refusals.collect::<Result<_, _>>()?;
    transaction.commit()?;
    Ok(refusals)
}
