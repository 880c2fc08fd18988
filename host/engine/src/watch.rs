//! Watching jobs that other processes run, from their journals and the outputs that are kept.
use crate::{Error, Events, Session};
use quorate_journal::{JobView, Record};
use quorate_ports::{Clock, JobId, Stream};
use quorate_ring::NodeId;
use quorate_runner::Live;
use quorate_schedule::{Phase, Reason};
use quorate_store::{Follow, Home, JobLock, output_path};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Seek, SeekFrom},
    path::Path,
    sync::Arc,
    time::Duration,
};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

/// How often journals and outputs are looked at.
const GLANCE: Duration = Duration::from_millis(200);
/// So much of an output is read at a time; of more only the end.
const PIECE: u64 = 64 << 10;

impl Session {
    /// Jobs as they are, and what happens in them from then on. The events end when no process runs
    /// any of the jobs.
    ///
    /// # Errors
    /// A journal can't be read.
    pub fn watch(&self, jobs: &[JobId]) -> Result<(Vec<JobView>, Events), Error> {
        let (events, told) = unbounded_channel();
        let mut watched = Vec::new();
        for (place, job) in jobs.iter().enumerate() {
            let mut journal = self.store.follow(job)?;
            let view = JobView::fold(&journal.news()?).map_err(|e| Error::from(e).at(job))?;
            watched.push(Watched {
                place,
                view,
                journal,
                home: self.home.clone(),
                clock: self.clock.clone(),
                read: BTreeMap::new(),
                holds: Vec::new(),
                events: events.clone(),
            });
        }
        let views = watched.iter().map(|job| job.view.clone()).collect();
        for mut job in watched {
            // A thread of its own: it reads files, and what holds a thousand nodes takes a moment.
            let name = format!("watch {}", job.view.created.job);
            let watches = std::thread::Builder::new().name(name);
            let spawned = watches.spawn(move || while job.look() {});
            spawned.map_err(Error::unreadable)?;
        }
        Ok((views, told))
    }
}

/// One job that is watched.
struct Watched {
    place: usize,
    view: JobView,
    journal: Follow,
    home: Home,
    clock: Arc<dyn Clock>,
    /// How much of each output was read.
    read: BTreeMap<(NodeId, bool), u64>,
    holds: Vec<(NodeId, Reason)>,
    events: UnboundedSender<(usize, Live)>,
}

impl Watched {
    /// Looks once, and waits a moment. Whether there is more to come, and somebody who wants it.
    fn look(&mut self) -> bool {
        // Before the journal: what was written before the end is read after it.
        let runs = JobLock::is_held(&self.home, &self.view.created.job);
        let news = match self.journal.news() {
            Ok(news) => news,
            // Another process writes, or the disk is full.
            Err(_) if runs == Ok(true) => Vec::new(),
            Err(_) => return false,
        };
        self.outputs();
        let is_new = !news.is_empty();
        for record in news {
            // Of a short action everything may have come since the last look.
            if let Record::Finished { node, .. } = record.record {
                self.outputs_of(node);
            }
            if self.view.apply(&record).is_err() || !self.tell(Live::Record(record)) {
                return false;
            }
        }
        if is_new || self.holds.is_empty() {
            self.explain();
        }
        std::thread::sleep(GLANCE);
        runs == Ok(true) && !self.events.is_closed()
    }

    fn tell(&self, event: Live) -> bool {
        self.events.send((self.place, event)).is_ok()
    }

    /// Why nodes wait, were the cluster just seen as it was seen last.
    fn explain(&mut self) {
        let now = self.clock.now();
        self.view.job.wall_clock_shows(self.clock.wall(), now);
        let holds: Vec<_> = self.view.job.explain(now).into_iter().collect();
        if holds != self.holds {
            self.holds.clone_from(&holds);
            self.tell(Live::Holds(holds));
        }
    }

    /// What nodes printed since the last look.
    fn outputs(&mut self) {
        let running: Vec<NodeId> = self.view.job.in_phase(Phase::Running).collect();
        running.into_iter().for_each(|node| self.outputs_of(node));
    }

    fn outputs_of(&mut self, node: NodeId) {
        for stream in [Stream::Stdout, Stream::Stderr] {
            let key = self.view.key(node);
            let path = output_path(&self.home, &self.view.created.job, key, stream);
            let read = self.read.entry((node, stream == Stream::Stderr)).or_default();
            // What isn't there, or can't be read, isn't shown; `logs` says why.
            let Ok((skipped, bytes)) = read_on(&path, read) else { continue };
            if !bytes.is_empty() {
                let skipped = skipped as usize;
                self.tell(Live::Output { node, stream, skipped, bytes });
            }
        }
    }
}

/// What a file has behind this place: how much of it is left out, and its end.
fn read_on(path: &Path, from: &mut u64) -> io::Result<(u64, Vec<u8>)> {
    let length = path.metadata()?.len();
    // Whoever takes a job up cuts what a process before it wrote and didn't answer for.
    *from = (*from).min(length);
    if *from == length {
        return Ok((0, Vec::new()));
    }
    let skipped = (length - *from).saturating_sub(PIECE);
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(*from + skipped))?;
    let mut bytes = Vec::new();
    file.take(PIECE).read_to_end(&mut bytes)?;
    *from += skipped + bytes.len() as u64;
    Ok((skipped, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn an_output_is_read_on_from_where_it_was_read_to() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut from = 0;
        let mut read = || read_on(file.path(), &mut from).unwrap();
        fs::write(file.path(), "one\n").unwrap();
        assert_eq!(read(), (0, b"one\n".to_vec()));
        assert_eq!(read(), (0, Vec::new()));
        fs::write(file.path(), "one\ntwo\n").unwrap();
        assert_eq!(read(), (0, b"two\n".to_vec()));
        let long = vec![b'x'; PIECE as usize + 10];
        fs::write(file.path(), [b"one\ntwo\n".to_vec(), long].concat()).unwrap();
        assert_eq!(read(), (10, vec![b'x'; PIECE as usize]));
        fs::write(file.path(), "on").unwrap();
        assert_eq!(read(), (0, Vec::new()), "it was cut");
        fs::write(file.path(), "once").unwrap();
        assert_eq!(read(), (0, b"ce".to_vec()));
    }
}
