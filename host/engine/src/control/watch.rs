//! Watches jobs that other processes run: turns their journals and output files into runner events.
use crate::{EngineError, JobEvents, Session};
use quorate_journal::{JobView, Record};
use quorate_ports::{Clock, JobId, OutputStream};
use quorate_ring::NodeId;
use quorate_runner::RunnerEvent;
use quorate_schedule::{HoldReason, NodePhase};
use quorate_store::{Home, JobLock, JournalFollower, output_path};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    path::Path,
    sync::Arc,
    time::Duration,
};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

/// The interval at which journals and outputs are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The maximum that one poll reads of an output; of more, only the end is read.
const MAX_READ_BYTES: u64 = 64 << 10;

impl Session {
    /// Returns the current views of `jobs`, and their events from then on. The events end when no
    /// process runs any of the jobs.
    ///
    /// # Errors
    /// A journal cannot be read.
    pub fn watch(&self, jobs: &[JobId]) -> Result<(Vec<JobView>, JobEvents), EngineError> {
        let (events, receiver) = unbounded_channel();
        let mut watchers = Vec::new();
        for (index, job) in jobs.iter().enumerate() {
            let mut journal = self.store.follow(job)?;
            let view =
                JobView::fold(&journal.read_new()?).map_err(|e| EngineError::from(e).at(job))?;
            watchers.push(JobWatcher {
                index,
                view,
                journal,
                home: self.home.clone(),
                clock: self.clock.clone(),
                offsets: BTreeMap::new(),
                holds: Vec::new(),
                events: events.clone(),
            });
        }
        let views = watchers.iter().map(|job| job.view.clone()).collect();
        for mut job in watchers {
            // A thread of its own: it reads files, and explaining the holds of a thousand nodes
            // takes a moment.
            let name = format!("watch {}", job.view.definition.job);
            let builder = std::thread::Builder::new().name(name);
            let spawned = builder.spawn(move || while job.poll() {});
            spawned.map_err(EngineError::unreadable)?;
        }
        Ok((views, receiver))
    }
}

/// The poller of one job.
struct JobWatcher {
    index: usize,
    view: JobView,
    journal: JournalFollower,
    home: Home,
    clock: Arc<dyn Clock>,
    /// The number of bytes read of each output, by node and by whether it is standard error.
    offsets: BTreeMap<(NodeId, bool), u64>,
    holds: Vec<(NodeId, HoldReason)>,
    events: UnboundedSender<(usize, RunnerEvent)>,
}

impl JobWatcher {
    /// Polls once, then sleeps. Returns `true` if the job still runs and the events have a
    /// receiver.
    fn poll(&mut self) -> bool {
        // Check the lock before the journal, so that the last records of an ending process are not
        // missed.
        let is_running = JobLock::is_held(&self.home, &self.view.definition.job);
        let records = match self.journal.read_new() {
            Ok(records) => records,
            // Another process writes, or the disk is full.
            Err(_) if is_running == Ok(true) => Vec::new(),
            Err(_) => return false,
        };
        self.forward_outputs();
        let is_new = !records.is_empty();
        for record in records {
            // A short action may have printed all its output since the last poll.
            if let Record::Finished { node, .. } = record.record {
                self.forward_node_output(node);
            }
            if self.view.apply(&record).is_err() || !self.send(RunnerEvent::Record(record)) {
                return false;
            }
        }
        if is_new || self.holds.is_empty() {
            self.update_holds();
        }
        std::thread::sleep(POLL_INTERVAL);
        is_running == Ok(true) && !self.events.is_closed()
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
