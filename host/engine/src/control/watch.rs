//! Watches jobs that other processes run: turns their journals and output files into runner events.
use crate::{
    EngineError, JobEvents, Session,
    session::journal_fold::{JournalFold, PAGE_SIZE, run_blocking},
};
use quorate_journal::{JobView, JournalEntry, Record};
use quorate_ports::{Clock, JobId, OutputStream, Store};
use quorate_ring::NodeId;
use quorate_runner::RunnerEvent;
use quorate_schedule::{HoldReason, NodePhase};
use quorate_store::{Home, JobLock, output_path};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

/// The interval at which locks and outputs are polled, and holds are explained.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The maximum that one poll reads of an output; of more, only the end is read.
const MAX_READ_BYTES: u64 = 64 << 10;

impl Session {
    /// Returns the current views of `jobs`, and their events from then on. The events end when no
    /// process runs any of the jobs.
    ///
    /// # Errors
    /// A journal cannot be read.
    pub async fn watch(&self, jobs: &[JobId]) -> Result<(Vec<JobView>, JobEvents), EngineError> {
        let (events, receiver) = unbounded_channel();
        let mut watchers = Vec::new();
        for (index, job) in jobs.iter().enumerate() {
            let JournalFold { view, length } = JournalFold::read(&*self.store, job, None).await?;
            watchers.push(JobWatcher {
                index,
                view,
                next_seq: length,
                explained_at: None,
                has_new_records: false,
                home: self.home.clone(),
                clock: self.clock.clone(),
                offsets: BTreeMap::new(),
                holds: Vec::new(),
                events: events.clone(),
            });
        }
        let views = watchers.iter().map(|job| job.view.clone()).collect();
        for watcher in watchers {
            tokio::spawn(watcher.run(self.store.clone()));
        }
        Ok((views, receiver))
    }
}

/// The follower of one job.
struct JobWatcher {
    index: usize,
    view: JobView,
    /// The number of the next record.
    next_seq: u64,
    /// When the holds were last explained.
    explained_at: Option<Instant>,
    /// Records were applied since then.
    has_new_records: bool,
    home: Home,
    clock: Arc<dyn Clock>,
    /// The number of bytes read of each output, by node and by whether it is standard error.
    offsets: BTreeMap<(NodeId, bool), u64>,
    holds: Vec<(NodeId, HoldReason)>,
    events: UnboundedSender<(usize, RunnerEvent)>,
}

impl JobWatcher {
    /// Follows the job while it runs and the events have a receiver.
    async fn run(mut self, store: Arc<dyn Store>) {
        let job = self.view.definition.job.clone();
        while !self.events.is_closed() {
            // Check the lock before the journal, so that the last records of an ending process are
            // not missed.
            let is_running = JobLock::is_held(&self.home, &job) == Ok(true);
            let records = match store.read_from(&job, self.next_seq, PAGE_SIZE).await {
                Ok(records) => records,
                // Another process writes, or the disk is full.
                Err(_) if is_running => {
                    tokio::time::sleep(POLL_INTERVAL).await;
                    Vec::new()
                }
                Err(_) => return,
            };
            let is_last = !is_running && records.len() < PAGE_SIZE;
            // This reads files, and explaining the holds of a thousand nodes takes a moment.
            let forwarded = run_blocking(move || self.forward(records, is_last).then_some(self));
            match forwarded.await {
                Ok(Some(watcher)) if !is_last => self = watcher,
                _ => return,
            }
            // After a failure, the next read fails as well.
            let _ = tokio::time::timeout(POLL_INTERVAL, store.wait_for_record(&job, self.next_seq))
                .await;
        }
    }

    /// Sends new records and outputs. Returns `false` if watching cannot continue.
    fn forward(&mut self, records: Vec<JournalEntry>, is_last: bool) -> bool {
        self.forward_outputs();
        self.next_seq += records.len() as u64;
        self.has_new_records |= !records.is_empty();
        for record in records {
            // A short action may have printed all its output since the last poll.
            if let Record::Finished { node, .. } = record.record {
                self.forward_node_output(node);
            }
            if self.view.apply(&record).is_err() || !self.send(RunnerEvent::Record(record)) {
                return false;
            }
        }
        let is_due = is_last || self.explained_at.is_none_or(|at| at.elapsed() >= POLL_INTERVAL);
        if is_due && (self.has_new_records || self.holds.is_empty()) {
            (self.explained_at, self.has_new_records) = (Some(Instant::now()), false);
            self.update_holds();
        }
        true
    }

    fn send(&self, event: RunnerEvent) -> bool {
        self.events.send((self.index, event)).is_ok()
    }

    /// Sends the reasons why nodes wait, if they changed. Assumes that the last observation is
    /// still current.
    fn update_holds(&mut self) {
        let now = self.clock.now();
        self.view.job.set_wall_clock(self.clock.wall_now(), now);
        let holds: Vec<_> = self.view.job.explain(now).into_iter().collect();
        if holds != self.holds {
            self.holds.clone_from(&holds);
            self.send(RunnerEvent::Holds(holds));
        }
    }

    /// Sends the output of running nodes since the last poll.
    fn forward_outputs(&mut self) {
        let running: Vec<NodeId> = self.view.job.in_phase(NodePhase::Running).collect();
        running.into_iter().for_each(|node| self.forward_node_output(node));
    }

    fn forward_node_output(&mut self, node: NodeId) {
        for stream in [OutputStream::Stdout, OutputStream::Stderr] {
            let key = self.view.key(node);
            let path = output_path(&self.home, &self.view.definition.job, key, stream);
            let read = self.offsets.entry((node, stream == OutputStream::Stderr)).or_default();
            // A missing or unreadable output is skipped; `logs` reports the cause.
            let Ok((skipped, bytes)) = read_new_bytes(&path, read) else { continue };
            if !bytes.is_empty() {
                let skipped = skipped as usize;
                self.send(RunnerEvent::Output { node, stream, skipped, bytes });
            }
        }
    }
}

/// Reads a file from `offset` and advances it. Returns the number of skipped bytes, and the end of
/// the file.
fn read_new_bytes(path: &Path, offset: &mut u64) -> io::Result<(u64, Vec<u8>)> {
    let length = path.metadata()?.len();
    // Recovery truncates output that the previous process wrote and did not journal.
    *offset = (*offset).min(length);
    if *offset == length {
        return Ok((0, Vec::new()));
    }
    let skipped = (length - *offset).saturating_sub(MAX_READ_BYTES);
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(*offset + skipped))?;
    let mut bytes = Vec::new();
    file.take(MAX_READ_BYTES).read_to_end(&mut bytes)?;
    *offset += skipped + bytes.len() as u64;
    Ok((skipped, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn reads_output_from_last_offset() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut offset = 0;
        let mut read = || read_new_bytes(file.path(), &mut offset).unwrap();
        fs::write(file.path(), "one\n").unwrap();
        assert_eq!(read(), (0, b"one\n".to_vec()));
        assert_eq!(read(), (0, Vec::new()));
        fs::write(file.path(), "one\ntwo\n").unwrap();
        assert_eq!(read(), (0, b"two\n".to_vec()));
        let long = vec![b'x'; MAX_READ_BYTES as usize + 10];
        fs::write(file.path(), [b"one\ntwo\n".to_vec(), long].concat()).unwrap();
        assert_eq!(read(), (10, vec![b'x'; MAX_READ_BYTES as usize]));
        fs::write(file.path(), "on").unwrap();
        assert_eq!(read(), (0, Vec::new()), "it was cut");
        fs::write(file.path(), "once").unwrap();
        assert_eq!(read(), (0, b"ce".to_vec()));
    }
}
