//! Passes a task's messages and output, which no record holds, on to its watchers.
use quorate_ports::OutputStream;
use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::broadcast::{self, Receiver, Sender};

/// The number of events by which a watcher may lag. It then misses output, but never a record.
const MAX_LAG: usize = 256;

/// How long, and up to which size, a task's first events wait for the client that submitted it.
const BACKLOG_TIME: Duration = Duration::from_secs(60);
const BACKLOG_BYTES: usize = 64 << 10;

/// An event for the watchers of one task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LiveEvent {
    /// The task has changed, or its job has new records.
    Changed,
    /// A node has printed something.
    Output { node: String, stream: OutputStream, skipped: usize, bytes: Arc<[u8]> },
    /// The engine has a message for the operator.
    Message(String),
    /// The reason why the job's journal cannot be written; `None` once it can.
    Stalled(Option<String>),
}

/// The first messages and output of a try.
struct Backlog {
    expires: Instant,
    bytes: usize,
    events: Vec<LiveEvent>,
}

impl Backlog {
    fn add(&mut self, event: &LiveEvent) {
        let size = match event {
            LiveEvent::Changed | LiveEvent::Stalled(_) => return,
            LiveEvent::Output { bytes, .. } => bytes.len(),
            LiveEvent::Message(text) => text.len(),
        };
        self.bytes += size + size_of::<LiveEvent>();
        match self.bytes <= BACKLOG_BYTES {
            true => self.events.push(event.clone()),
            // Output with a gap would join lines that do not belong together.
            false => self.events.retain(|it| matches!(it, LiveEvent::Message(_))),
        }
    }
}

/// The watchers of all tasks, by the task's id.
#[derive(Default)]
pub(crate) struct Watchers {
    senders: HashMap<String, Sender<LiveEvent>>,
    backlogs: HashMap<String, Backlog>,
}

impl Watchers {
    /// Keeps the task's next events. A client can open a task's stream only after it has submitted
    /// the task, which may be running by then.
    pub(crate) fn start_backlog(&mut self, task: &str, now: Instant) {
        self.backlogs.retain(|_, backlog| now < backlog.expires);
        let backlog = Backlog { expires: now + BACKLOG_TIME, bytes: 0, events: Vec::new() };
        self.backlogs.insert(task.into(), backlog);
    }

    /// Returns the events that were kept for the task's first client, once.
    pub(crate) fn take_backlog(&mut self, task: &str, now: Instant) -> Vec<LiveEvent> {
        let backlog = self.backlogs.remove(task).filter(|backlog| now < backlog.expires);
        backlog.map_or(Vec::new(), |backlog| backlog.events)
    }

    pub(crate) fn subscribe(&mut self, task: &str) -> Receiver<LiveEvent> {
        self.senders.retain(|_, sender| sender.receiver_count() > 0);
        self.senders.entry(task.into()).or_insert_with(|| broadcast::channel(MAX_LAG).0).subscribe()
    }

    /// Sends an event to a task's watchers, if it has any. Never waits for one.
    pub(crate) fn publish(&mut self, task: &str, event: impl FnOnce() -> LiveEvent) {
        let backlog = self.backlogs.get_mut(task).filter(|it| it.bytes <= BACKLOG_BYTES);
        let sender = self.senders.get(task);
        if backlog.is_none() && sender.is_none() {
            return;
        }
        let event = event();
        if let Some(backlog) = backlog {
            backlog.add(&event);
        }
        if sender.is_some_and(|sender| sender.send(event).is_err()) {
            self.senders.remove(task);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(text: &str) -> LiveEvent {
        LiveEvent::Message(text.into())
    }

    fn output(size: usize) -> LiveEvent {
        let (stream, bytes) = (OutputStream::Stdout, vec![b'x'; size].into());
        LiveEvent::Output { node: "a".into(), stream, skipped: 0, bytes }
    }

    #[test]
    fn first_client_gets_the_events_before_it_once() {
        let (mut watchers, now) = (Watchers::default(), Instant::now());
        watchers.start_backlog("a", now);
        watchers.publish("a", || message("early"));
        watchers.publish("a", || LiveEvent::Changed);
        watchers.publish("b", || message("of another task"));
        assert_eq!(watchers.take_backlog("a", now), [message("early")]);
        let mut events = watchers.subscribe("a");
        watchers.publish("a", || message("late"));
        assert_eq!(events.try_recv(), Ok(message("late")));
        assert_eq!(watchers.take_backlog("a", now), []);
    }

    #[test]
    fn backlog_is_limited_in_size_and_age() {
        let (mut watchers, now) = (Watchers::default(), Instant::now());
        for task in ["large", "old"] {
            watchers.start_backlog(task, now);
            for event in [message("first"), output(1), output(BACKLOG_BYTES), output(1)] {
                watchers.publish(task, || event);
            }
        }
        assert_eq!(watchers.take_backlog("large", now), [message("first")]);
        assert_eq!(watchers.take_backlog("old", now + BACKLOG_TIME), []);
    }
}
