//! Reads the event stream of a task, and resumes it after any interruption.
use super::{
    api_client::{ApiClient, ApiError},
    task::{Task, task_path},
};
use data_encoding::BASE64;
use quorate_engine::EngineError;
use quorate_journal::{JobView, JournalEntry, decode};
use quorate_ports::OutputStream;
use quorate_rest::{Message, NodeOutput, Problem, Stalled};
use serde::Deserialize;
use serde_json::Value;
use std::{
    io::{self, BufRead, BufReader, Read},
    thread,
    time::Duration,
};
use tokio::{
    sync::mpsc::{Sender, channel},
    time::{sleep, timeout},
};

/// The server sends a comment every 15 s. After this much silence, the connection counts as dead.
pub(crate) const MAX_SILENCE: Duration = Duration::from_secs(45);

const FIRST_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(3);

/// The size limit of one event. The topology of a large cluster has several megabytes.
const MAX_LINE_BYTES: u64 = 256 << 20;

/// News about a task.
pub(super) enum StreamEvent {
    /// The task has changed, or a connection has begun.
    Task(Task),
    Record(Box<JournalEntry>),
    Output {
        node: String,
        stream: OutputStream,
        skipped: usize,
        bytes: Vec<u8>,
    },
    Message(String),
    /// The reason why the job's journal cannot be written; `None` if it can again.
    Stalled(Option<String>),
    /// The task has ended or is blocked. This is the last event.
    End(Task),
    /// The connection was lost for this reason, and is tried again.
    Disconnected(String),
    /// The stream cannot be resumed. This is the last event.
    Failed(Box<EngineError>),
}

/// A server-sent event with one line of data. A keep-alive has no name.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Frame {
    pub(crate) id: Option<u64>,
    pub(crate) name: String,
    pub(crate) data: String,
}

/// Reads the next event. One that is cut off is an error.
pub(crate) fn read_frame(reader: &mut impl BufRead) -> io::Result<Frame> {
    let mut frame = Frame::default();
    loop {
        let mut line = String::new();
        reader.by_ref().take(MAX_LINE_BYTES).read_line(&mut line)?;
        let line = line.strip_suffix('\n');
        let line = line.ok_or_else(|| io::Error::other("the server closed the connection"))?;
        match line.split_once(": ") {
            Some(("id", id)) => frame.id = id.parse().ok(),
            Some(("event", name)) => frame.name = name.into(),
            Some(("data", data)) => frame.data = data.into(),
            None if line.is_empty() => return Ok(frame),
            _ => {}
        }
    }
}

fn unreadable(cause: impl std::fmt::Display) -> EngineError {
    EngineError::unreadable(format!("cannot read an event from the server: {cause}"))
        .hint("use the same version of quorate as the server")
}

impl Frame {
    /// Returns `None` for a keep-alive, and for an event that a later server has added.
    fn to_event(&self) -> Result<Option<StreamEvent>, EngineError> {
        let json = match self.name.as_str() {
            "" => return Ok(None),
            "record" => {
                let record = decode(&self.data).map_err(unreadable)?;
                return Ok(Some(StreamEvent::Record(Box::new(record))));
            }
            _ => serde_json::from_str::<Value>(&self.data).map_err(unreadable)?,
        };
        Ok(Some(match self.name.as_str() {
            "task" => StreamEvent::Task(Task::read(json)?),
            "end" => StreamEvent::End(Task::read(json)?),
            "message" => {
                StreamEvent::Message(Message::deserialize(&json).map_err(unreadable)?.text)
            }
            "stalled" => {
                StreamEvent::Stalled(Stalled::deserialize(&json).map_err(unreadable)?.text)
            }
            "output" => {
                let NodeOutput { node, stream, skipped, base64 } =
                    NodeOutput::deserialize(&json).map_err(unreadable)?;
                let stream =
                    if stream == "stderr" { OutputStream::Stderr } else { OutputStream::Stdout };
                let bytes = BASE64.decode(base64.as_bytes()).map_err(unreadable)?;
                StreamEvent::Output { node, stream, skipped, bytes }
            }
            "error" => match Problem::deserialize(&json).map_err(unreadable)? {
                Problem { status: 503, detail, .. } => StreamEvent::Disconnected(detail),
                Problem { detail, hint, .. } => {
                    return Err(EngineError::unreadable(detail).hint(hint));
                }
            },
            _ => return Ok(None),
        }))
    }
}

/// A task, and the records of its job so far.
pub(super) struct History {
    pub(super) task: Task,
    /// Empty if the task has no job.
    pub(super) records: Vec<JournalEntry>,
}

impl History {
    pub(super) fn read(client: &ApiClient, task: &Task) -> Result<Self, EngineError> {
        let path = task_path(task.id(), "/journal?follow=false");
        let mut reader =
            BufReader::new(client.send("GET", &path, &[], ())?.into_body().into_reader());
        let cut = |why: String| {
            EngineError::unreadable(format!("cannot read job {}: {why}", task.id()))
                .hint("try again")
        };
        let mut records = Vec::new();
        loop {
            match read_frame(&mut reader).map_err(|error| cut(error.to_string()))?.to_event()? {
                Some(StreamEvent::Record(record)) => records.push(*record),
                Some(StreamEvent::End(task)) => return Ok(Self { task, records }),
                Some(StreamEvent::Disconnected(why)) => return Err(cut(why)),
                _ => {}
            }
        }
    }

    /// Folds the records. Returns `None` if the task has no job.
    pub(super) fn view(&self) -> Result<Option<JobView>, EngineError> {
        Ok((!self.records.is_empty()).then(|| JobView::fold(&self.records)).transpose()?)
    }

    /// Folds the records of a task that must have a job.
    pub(super) fn required_view(&self) -> Result<JobView, EngineError> {
        self.view()?.ok_or_else(|| {
            EngineError::unreadable(format!("task {} has no job", self.task.id()))
                .causes([self.task.status()])
                .hint(format!("see `quorate show {}`", self.task.id()))
        })
    }
}

/// The stream of one task.
pub(super) struct Subscription {
    pub(super) client: ApiClient,
    pub(super) task: String,
    /// The id of the last record that has arrived.
    pub(super) last_id: Option<u64>,
    /// The number that marks this task's events in `events`.
    pub(super) index: usize,
    pub(super) events: Sender<(usize, StreamEvent)>,
}

impl Subscription {
    /// Passes events on until the task has ended, or the receiver is gone.
    pub(super) async fn run(mut self) {
        let mut pause = FIRST_PAUSE;
        loop {
            let before = self.last_id;
            let event =
                self.read_connection().await.unwrap_or_else(|it| StreamEvent::Failed(Box::new(it)));
            let is_last = !matches!(event, StreamEvent::Disconnected(_));
            if self.events.send((self.index, event)).await.is_err() || is_last {
                return;
            }
            pause = if self.last_id == before { MAX_PAUSE.min(2 * pause) } else { FIRST_PAUSE };
            sleep(pause).await;
        }
    }

    /// Passes on the events of one connection. Returns the one that ends it.
    async fn read_connection(&mut self) -> Result<StreamEvent, EngineError> {
        let (sender, mut frames) = channel(64);
        let (client, last_id) = (self.client.clone().without_waiting(), self.last_id);
        let path = task_path(&self.task, "/journal?output=true");
        // The HTTP client blocks, and has no time limit for a single read. A thread on a dead
        // connection is left behind.
        let reader = thread::Builder::new().name("events".into());
        let read = move || {
            if let Err(failure) = read_frames(&client, &path, last_id, &sender) {
                let _ = sender.blocking_send(Err(failure));
            }
        };
        reader.spawn(read).map_err(EngineError::lost)?;
        loop {
            let frame = match timeout(MAX_SILENCE, frames.recv()).await.ok().flatten() {
                Some(Ok(frame)) => frame,
                Some(Err(failure)) if failure.is_temporary => {
                    return Ok(StreamEvent::Disconnected(failure.error.message));
                }
                Some(Err(failure)) => return Err(failure.into()),
                None => return Ok(StreamEvent::Disconnected("it is not responding".into())),
            };
            match frame.to_event()? {
                Some(event @ (StreamEvent::End(_) | StreamEvent::Disconnected(_))) => {
                    return Ok(event);
                }
                Some(event) => {
                    self.events.send((self.index, event)).await.map_err(EngineError::lost)?
                }
                None => {}
            }
            self.last_id = frame.id.or(self.last_id);
        }
    }
}

/// Connects, and sends each frame to `frames` until the connection or the receiver is gone.
fn read_frames(
    client: &ApiClient,
    path: &str,
    last_id: Option<u64>,
    frames: &Sender<Result<Frame, ApiError>>,
) -> Result<(), ApiError> {
    let last_id = last_id.map(|id| id.to_string());
    let headers = Vec::from_iter(last_id.as_deref().map(|id| ("last-event-id", id)));
    let mut reader =
        BufReader::new(client.send("GET", path, &headers, ())?.into_body().into_reader());
    let cut = |error| ApiError {
        code: None,
        is_temporary: true,
        error: Box::new(EngineError::unreadable(error)),
    };
    while frames.blocking_send(Ok(read_frame(&mut reader).map_err(cut)?)).is_ok() {}
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cut_event_is_never_delivered() {
        let text = ":\n\nid: 7\nevent: record\ndata: {\"a\": 1}\n\n";
        let mut whole = text.as_bytes();
        assert_eq!(read_frame(&mut whole).unwrap(), Frame::default());
        let expected = Frame { id: Some(7), name: "record".into(), data: "{\"a\": 1}".into() };
        assert_eq!(read_frame(&mut whole).unwrap(), expected);
        for end in 3..text.len() {
            assert!(read_frame(&mut &text.as_bytes()[3..end]).is_err(), "{end}");
        }
    }
}
