//! Delivers a job's notices to its receivers, in a task that the main loop never waits for. The
//! journal determines which notices are due. Each is journalled before its delivery, unless the
//! journal cannot be written.
use crate::clock_wait::sleep_until_ms;
use quorate_journal::{DueNotice, JobView, JournalEntry, Notice, NoticeKind, Record};
use quorate_ports::{
    Clock, JobId, JournalWriter, NoticeMessage, NoticeReceiver, NumberedAppend, StoreError,
};
use quorate_views::{notice_json, notice_text};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::{mpsc::UnboundedReceiver, oneshot},
    task::JoinSet,
    time::sleep,
};

/// The pause after the first failed delivery. Each later pause is twice as long.
const FIRST_PAUSE_MS: u64 = 5_000;

/// The longest pause between two tries.
const MAX_PAUSE_MS: u64 = 300_000;

/// The pause before a write to an unavailable journal is retried.
const JOURNAL_RETRY_MS: u64 = 1_000;

/// An event that a [`Notifier`] receives from its job.
#[derive(Clone, Debug)]
pub enum NotifierEvent {
    /// A record that is on disk.
    Record(JournalEntry),
    /// The reason why the journal cannot be written now; the job waits until it can. `None` means
    /// that it can be written again.
    JournalStalled(Option<String>),
    /// The runner detached, because the journal cannot be written any more. Holds the reason.
    JournalFailed(String),
}

/// The notices that one receiver did not get.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undelivered {
    /// The receiver's display name.
    pub receiver: String,
    /// How many notices.
    pub notices: usize,
    /// The error of the last attempt; empty if none failed.
    pub last_error: String,
}

/// The delivery state of one receiver, which gets its notices one at a time and in order.
struct ReceiverState {
    receiver: Arc<dyn NoticeReceiver>,
    is_busy: bool,
    /// How long the next pause is.
    pause_ms: u64,
    /// When the pause before the next try is over.
    retry_at: u64,
    last_error: String,
}

/// A period in which the journal is temporarily unavailable.
struct JournalStall {
    since: u64,
    why: String,
    /// A notice has reported the stall.
    is_reported: bool,
}

/// The result of one attempt to deliver a notice.
struct DeliveryAttempt {
    index: usize,
    notice: String,
    result: Result<(), String>,
}

/// Creates and delivers the notices of one job.
pub struct Notifier {
    view: JobView,
    store: Arc<dyn JournalWriter>,
    clock: Arc<dyn Clock>,
    receivers: Vec<ReceiverState>,
    deliveries: JoinSet<DeliveryAttempt>,
    /// The notifier's records that are not on disk yet.
    unwritten: Vec<JournalEntry>,
    /// The append of the first of them, if a try has failed. It may have been written.
    failed_append: Option<NumberedAppend>,
    write_retry_at: u64,
    stalled: Option<JournalStall>,
    /// The job sends no more events.
    is_finished: bool,
    /// Passes the notifier's own records on to live watchers.
    publish: Box<dyn Fn(JournalEntry) + Send + Sync>,
}

impl Notifier {
    /// Creates the notifier for a job. `receivers` must be in the order in which the job names
    /// them.
    pub fn new(
        view: JobView,
        store: Arc<dyn JournalWriter>,
        clock: Arc<dyn Clock>,
        receivers: Vec<Arc<dyn NoticeReceiver>>,
        publish: impl Fn(JournalEntry) + Send + Sync + 'static,
    ) -> Self {
        let state = |receiver| {
            let last_error = String::new();
            ReceiverState {
                receiver,
                is_busy: false,
                pause_ms: FIRST_PAUSE_MS,
                retry_at: 0,
                last_error,
            }
        };
        Self {
            view,
            store,
            clock,
            receivers: receivers.into_iter().map(state).collect(),
            deliveries: JoinSet::new(),
            unwritten: Vec::new(),
            failed_append: None,
            write_retry_at: 0,
            stalled: None,
            is_finished: false,
            publish: Box::new(publish),
        }
    }

    /// Delivers notices until the job has finished and every receiver has them all, or until
    /// `cancel` fires. Returns what is undelivered then; it stays in the journal for the process
    /// that continues the job.
    pub async fn run(
        mut self,
        mut incoming: UnboundedReceiver<NotifierEvent>,
        mut cancel: oneshot::Receiver<()>,
    ) -> Vec<Undelivered> {
        tokio::select! {
            () = self.deliver_all(&mut incoming) => {}
            _ = &mut cancel => {}
        }
        let undelivered = self.receivers.iter().enumerate().map(|(index, state)| Undelivered {
            receiver: state.receiver.name().to_owned(),
            notices: self.view.notices.undelivered_count(index as u32),
            last_error: state.last_error.clone(),
        });
        undelivered.filter(|undelivered| undelivered.notices > 0).collect()
    }

    async fn deliver_all(&mut self, incoming: &mut UnboundedReceiver<NotifierEvent>) {
        loop {
            if self.create_due_notices().await.is_err() || self.write_pending().await.is_err() {
                return;
            }
            self.start_deliveries();
            if self.is_finished
                && self.deliveries.is_empty()
                && self.pending_receivers().next().is_none()
            {
                return;
            }
            let (clock, next) = (self.clock.clone(), self.next_deadline());
            let due = async move {
                match next {
                    Some(at) => sleep_until_ms(&*clock, at).await,
                    None => std::future::pending().await,
                }
            };
            let result = tokio::select! {
                biased;
                incoming = incoming.recv(), if !self.is_finished => self.apply_event(incoming).await,
                Some(attempt) = self.deliveries.join_next() => match attempt {
                    Ok(attempt) => self.finish_delivery(attempt).await,
                    Err(error) if error.is_panic() => {
                        std::panic::resume_unwind(error.into_panic())
                    }
                    Err(_) => Ok(()),
                },
                () = due => Ok(()),
            };
            if result.is_err() {
                return;
            }
        }
    }

    /// Applies an event of the job. `None` means that no more will come.
    async fn apply_event(&mut self, incoming: Option<NotifierEvent>) -> Result<(), DeposedError> {
        match incoming {
            Some(NotifierEvent::Record(record)) => {
                // The runner's records are valid in the order in which it wrote them.
                let _ = self.view.apply(&record);
            }
            Some(NotifierEvent::JournalStalled(Some(why))) => self.mark_stalled(why),
            Some(NotifierEvent::JournalStalled(None)) => {
                (self.stalled, self.write_retry_at) = (None, 0)
            }
            Some(NotifierEvent::JournalFailed(why)) => {
                self.create_notice(
                    DueNotice { kind: NoticeKind::Detached, nodes: Vec::new() },
                    &why,
                )
                .await?;
            }
            None => {
                self.is_finished = true;
                self.reset_backoff();
            }
        }
        Ok(())
    }

    fn mark_stalled(&mut self, why: String) {
        let since = self.clock.now();
        self.stalled.get_or_insert(JournalStall { since, why, is_reported: false });
    }

    /// Returns when a lasting stall is reported, and notices are delivered without the journal.
    fn stall_deadline(&self) -> Option<u64> {
        let after_ms = self.view.notices.settings().after_ms;
        self.stalled.as_ref().map(|stalled| stalled.since.saturating_add(after_ms))
    }

    /// Creates all notices that are due.
    async fn create_due_notices(&mut self) -> Result<(), DeposedError> {
        while let Some(due) = self.view.notices.due(self.clock.now()) {
            self.create_notice(due, "").await?;
        }
        let is_long = self.stall_deadline().is_some_and(|at| at <= self.clock.now());
        // After its end a job waits for nothing.
        let needs_notice = is_long && !self.is_finished && self.view.job.end().is_none();
        if let Some(stalled) =
            self.stalled.as_mut().filter(|stalled| needs_notice && !stalled.is_reported)
        {
            stalled.is_reported = true;
            let why = stalled.why.clone();
            self.create_notice(DueNotice { kind: NoticeKind::Held, nodes: Vec::new() }, &why)
                .await?;
        }
        Ok(())
    }

    /// Returns `true` if notices may be delivered now. They are journalled first, so that a process
    /// that continues the job delivers the same ones. If that is impossible, delivering twice is
    /// better than not at all.
    fn may_deliver(&self) -> bool {
        let is_long = self.stall_deadline().is_some_and(|at| at <= self.clock.now());
        self.unwritten.is_empty() || self.is_finished || is_long
    }

    /// Returns the indexes of the receivers that lack a notice and have no delivery in progress.
    fn pending_receivers(&self) -> impl Iterator<Item = usize> {
        let lacks =
            move |index: &usize| self.view.notices.next_undelivered(*index as u32).is_some();
        (0..self.receivers.len()).filter(move |index| !self.receivers[*index].is_busy).filter(lacks)
    }

    /// Returns the next time at which there is work without any event.
    fn next_deadline(&self) -> Option<u64> {
        let notices = self.view.notices.next_due_at().filter(|_| !self.is_finished);
        let undelivered = self.stalled.as_ref().is_some_and(|stalled| !stalled.is_reported);
        let stalled = self.stall_deadline().filter(|at| undelivered && *at > self.clock.now());
        let writes = (!self.unwritten.is_empty()).then_some(self.write_retry_at);
        let tries = self.pending_receivers().map(|index| self.receivers[index].retry_at);
        let tries = tries.min().filter(|_| self.may_deliver());
        [notices, stalled, writes, tries].into_iter().flatten().min()
    }

    /// Makes all missing notices due for delivery at once, because the process will end soon.
    fn reset_backoff(&mut self) {
        for state in &mut self.receivers {
            (state.pause_ms, state.retry_at) = (FIRST_PAUSE_MS, 0);
        }
    }

    /// Creates a notice with its text, and journals it.
    async fn create_notice(&mut self, due: DueNotice, why: &str) -> Result<(), DeposedError> {
        let text = notice_text(&self.view, &due, why);
        let job: &JobId = &self.view.definition.job;
        // The id is unique: only this task creates notices of the job, and never two in one
        // millisecond.
        sleep(Duration::from_millis(1)).await;
        let id = format!("{job}/{}", self.clock.now());
        if matches!(due.kind, NoticeKind::Ended(_) | NoticeKind::Detached) {
            self.reset_backoff();
        }
        let notice = Notice { id, kind: due.kind, nodes: due.nodes, text };
        self.append(Record::Notice(Box::new(notice))).await
    }

    /// Starts a delivery to each pending receiver whose pause has passed.
    fn start_deliveries(&mut self) {
        let now = self.clock.now();
        let has_waited =
            |index: &usize| self.receivers[*index].retry_at <= now && self.may_deliver();
        let indexes: Vec<usize> = self.pending_receivers().filter(has_waited).collect();
        for index in indexes {
            let Some((notice, at)) = self.view.notices.next_undelivered(index as u32) else {
                continue;
            };
            let (message, notice) = (notice_message(&self.view, notice, at), notice.id.clone());
            let state = &mut self.receivers[index];
            state.is_busy = true;
            let receiver = state.receiver.clone();
            self.deliveries.spawn(async move {
                let result = receiver.deliver(&message).await;
                DeliveryAttempt { index, notice, result }
            });
        }
    }

    /// Journals a successful delivery, or schedules a retry with a growing pause.
    async fn finish_delivery(
        &mut self,
        DeliveryAttempt { index, notice, result }: DeliveryAttempt,
    ) -> Result<(), DeposedError> {
        let state = &mut self.receivers[index];
        state.is_busy = false;
        match result {
            Ok(()) => {
                (state.pause_ms, state.retry_at) = (FIRST_PAUSE_MS, 0);
                state.last_error.clear();
                self.append(Record::Delivered { notice, receiver: index as u32 }).await
            }
            Err(why) => {
                state.retry_at = self.clock.now().saturating_add(state.pause_ms);
                state.pause_ms = MAX_PAUSE_MS.min(state.pause_ms * 2);
                let is_first = std::mem::replace(&mut state.last_error, why.clone()).is_empty();
                let text = format!(
                    "cannot deliver a notification to {}: {why}; retrying",
                    state.receiver.name()
                );
                if is_first { self.append(Record::Warning { text }).await } else { Ok(()) }
            }
        }
    }

    /// Applies a record, and journals it as soon as possible.
    async fn append(&mut self, record: Record) -> Result<(), DeposedError> {
        let record = JournalEntry { at: self.clock.now(), record };
        // It is no transition, and may follow anything.
        let _ = self.view.apply(&record);
        self.unwritten.push(record);
        self.write_pending().await
    }

    /// Journals the unwritten records, if an attempt is due. If the journal is broken, they are
    /// dropped and the notices are still delivered.
    async fn write_pending(&mut self) -> Result<(), DeposedError> {
        while !self.unwritten.is_empty() && self.write_retry_at <= self.clock.now() {
            let failed = self.failed_append.take();
            let append = failed.unwrap_or_else(|| self.store.number(self.unwritten.clone()));
            match self.store.write(&append).await {
                Ok(()) => {
                    self.stalled = None;
                    self.unwritten.drain(..append.records.len()).for_each(&self.publish);
                }
                Err(error @ StoreError::Unavailable { .. }) => {
                    self.failed_append = Some(append);
                    self.mark_stalled(error.to_string());
                    self.write_retry_at = self.clock.now().saturating_add(JOURNAL_RETRY_MS);
                }
                Err(StoreError::Storage { .. }) => self.unwritten.clear(),
                Err(_) => return Err(DeposedError),
            }
        }
        Ok(())
    }
}

/// Another process owns the job, and delivers the remaining notices.
struct DeposedError;

/// Builds the message for a notice, which is the same in every delivery.
fn notice_message(view: &JobView, notice: &Notice, at: u64) -> NoticeMessage {
    let json = notice_json(view, notice, at);
    let text = |member: &str| json[member].as_str().unwrap_or_default().to_owned();
    let variables = [
        ("QUORATE_NOTICE", "notice"),
        ("QUORATE_EVENT", "event"),
        ("QUORATE_JOB", "job"),
        ("QUORATE_CLUSTER", "cluster"),
        ("QUORATE_COMMAND", "command"),
        ("QUORATE_RESULT", "result"),
        ("QUORATE_TEXT", "text"),
    ];
    let variables = variables.map(|(name, member)| (name.to_owned(), text(member)));
    NoticeMessage { json: json.to_string(), variables: variables.into() }
}
