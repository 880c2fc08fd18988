//! Numbers a run's calls, and journals their answers in the order in which they were given.
use super::{
    link::{DriverLink, Note},
    other,
};
use crate::journal::Journal;
use quorate_journal::{Answer, LogLevel, Noted, Record, Request};
use quorate_ports::{CallError, StoreError};
use quorate_ring::NodeId;
use serde::Serialize;
use std::sync::{
    Mutex, PoisonError,
    atomic::{AtomicU32, Ordering},
};

/// So many answers that merely tell something wait in memory for the next action at the most.
const MOST_TOLD: usize = 256;

/// A run's writer to the journal.
pub(crate) struct CallLog {
    node: NodeId,
    pub(super) journal: Journal,
    link: DriverLink,
    /// The number of calls that the run has made.
    made: AtomicU32,
    /// Buffered answers of calls without an effect. They are on disk before the next action.
    told: Mutex<Vec<Record>>,
}

impl CallLog {
    pub(super) fn new(node: NodeId, journal: Journal, link: DriverLink) -> Self {
        Self { node, journal, link, made: AtomicU32::new(0), told: Mutex::default() }
    }

    /// Journals a log line of the run, without waiting for the disk.
    pub(super) fn message(&self, level: LogLevel, text: String) {
        self.journal.write_later(log(Some(self.node), level, text));
    }

    /// Writes records down behind what was told since the last ones.
    pub(super) async fn write(&self, records: Vec<Record>) -> Result<(), CallError> {
        let mut all = self.take_told();
        all.extend(records);
        if all.is_empty() {
            return Ok(());
        }
        self.journal.write(all).await.map_err(|error| self.unwritable(error))
    }

    /// Nothing may follow from what can't be written down: the job ends.
    pub(super) fn unwritable(&self, error: StoreError) -> CallError {
        self.link.send(Note::Broken(error.clone()));
        other("journal", error.to_string())
    }

    /// Takes a value for a record; see [`Journal::note`].
    pub(super) fn note<T: Serialize>(
        &self,
        value: T,
        records: &mut Vec<Record>,
    ) -> Result<Noted<T>, CallError> {
        self.journal.note(value, records).map_err(|error| {
            let path = format!("the journal of {}", self.journal.job);
            self.unwritable(StoreError::Storage { path, message: error.to_string() })
        })
    }

    fn take_told(&self) -> Vec<Record> {
        std::mem::take(&mut *self.told.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// The ordinal of a new call.
    pub(crate) fn next_call(&self) -> u32 {
        self.made.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// The record of an answer, behind what has to come before it.
    pub(super) fn answered(
        &self,
        call: u32,
        request: Option<Request>,
        answer: Answer,
        records: &mut Vec<Record>,
    ) -> Result<(), CallError> {
        let request = request.map(|request| self.note(request, records)).transpose()?;
        let request = request.map(Box::new);
        let answer = Box::new(self.note(answer, records)?);
        records.push(Record::Answered { node: self.node, call, request, answer });
        Ok(())
    }

    /// Keeps an answer that merely tells something.
    pub(super) async fn tell(&self, request: Request, answer: Answer) -> Result<(), CallError> {
        let mut new = Vec::new();
        self.answered(self.next_call(), Some(request), answer, &mut new)?;
        let waiting = {
            let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
            for record in new {
                // A long value that waits already, such as the same topology, isn't kept again.
                if !(matches!(record, Record::Blob(_)) && told.contains(&record)) {
                    told.push(record);
                }
            }
            told.len()
        };
        if waiting < MOST_TOLD { Ok(()) } else { self.write(Vec::new()).await }
    }

    /// The run is over: nothing waits for what it was told last.
    pub(crate) fn finish(&self) {
        self.take_told().into_iter().for_each(|record| self.journal.write_later(record));
    }

    /// The run asks for something else than before it was cut off. It ends here.
    pub(crate) async fn diverged(&self, call: u32, before: &Request, now: Option<&Request>) -> ! {
        let (before, now) = differing(before, now);
        let text = format!("call {call} was `{before}` before it was cut off, and is `{now}` now");
        // Where it can't be written, the job ends anyway.
        let _ = self.write(vec![Record::Diverged { node: self.node, call, before, now }]).await;
        self.link.end_run(Note::CutShort(self.node, "diverged", text)).await
    }
}

/// A line of a component, as it is journalled.
pub(crate) fn log(node: Option<NodeId>, level: LogLevel, text: String) -> Record {
    Record::Log { node, level, text }
}

/// Two requests as a person can tell them apart; without a second one the run has ended.
fn differing(before: &Request, now: Option<&Request>) -> (String, String) {
    let Some(now) = now else { return (shortened(&before.to_string()), "its end".into()) };
    let (text, other) = (before.to_string(), now.to_string());
    let more = match (before, now) {
        // What else a program is given may be secret.
        (Request::Act(before), Request::Act(now)) if text == other => [
            ("input", before.stdin != now.stdin),
            ("variables", before.env != now.env),
            ("limits", before.timeout_ms != now.timeout_ms || before.on_lost != now.on_lost),
            ("kind or text", before.kind != now.kind),
        ]
        .iter()
        .filter(|(_, differs)| *differs)
        .map(|(name, _)| format!(", with other {name}"))
        .collect(),
        _ => String::new(),
    };
    (shortened(&text), shortened(&other) + &more)
}

fn shortened(text: &str) -> String {
    const MOST: usize = 400;
    match text.char_indices().nth(MOST) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
