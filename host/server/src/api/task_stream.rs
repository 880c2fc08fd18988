//! A task as a stream of server-sent events.
//!
//! Records are read from the job's journal by their number, which is the event's id. So a client
//! resumes without a gap or a repeat, even after the server's death, and can never stall a job.
use super::{
    call::Call,
    released_cli::{JournalTranslator, ReleasedCli},
};
use crate::{
    http::reply::{EventSender, KEEP_ALIVE, Reply},
    json::task_with_reason,
    live::watchers::{LiveEvent, Watchers},
    problem::Problem,
    requests::tokens::is_still_valid,
    state::State,
};
use data_encoding::BASE64;
use hyper::StatusCode;
use quorate_engine::EngineError;
use quorate_fleet::{Phase, Role, Task, Token};
use quorate_journal::{JobView, JournalEntry, Record, encode};
use quorate_ports::{JobId, OutputStream};
use quorate_rest as rest;
use quorate_views::event_json;
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::broadcast::{
        Receiver,
        error::{RecvError, TryRecvError},
    },
    time::{Instant, sleep},
};

/// The number of records that are read at a time.
const PAGE: usize = 256;

/// The interval at which a stream is checked without a wake-up. Another task or the clock can
/// change the reason for a wait.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The pause after a wake-up, in which a burst of records becomes one read.
const SETTLE: Duration = Duration::from_millis(20);

/// The form of a job's records.
enum Form {
    /// As they are stored.
    Journal,
    /// As a released command line can read them.
    Released(JournalTranslator),
    /// As `--output json` prints them, at a verbosity. This needs the fold of all earlier records.
    Events(u8, Option<Box<JobView>>),
}

struct TaskStream {
    state: Arc<State>,
    token: Token,
    job: JobId,
    sender: EventSender,
    form: Form,
    /// The number of the next record to read.
    next: u64,
    /// The number of the first record that the client lacks.
    first_wanted: u64,
    with_output: bool,
    has_reported_lag: bool,
    /// The task as the client last got it.
    sent_task: Value,
}

pub(super) async fn journal(call: Call) -> Result<Reply, Problem> {
    let form = match ReleasedCli::of(&call) {
        Some(client) => Form::Released(JournalTranslator::new(client)),
        None => Form::Journal,
    };
    open(call, form).await
}

pub(super) async fn events(call: Call) -> Result<Reply, Problem> {
    let verbosity = call.query.number("verbose").unwrap_or(0) as u8;
    open(call, Form::Events(verbosity, None)).await
}

async fn open(call: Call, form: Form) -> Result<Reply, Problem> {
    let first_wanted = call.resume_after()?.map_or(0, |after| after.saturating_add(1));
    let first_wanted = first_wanted.min(i64::MAX as u64);
    let (task, follows) = (call.task().await?, call.query.switch("follow") != Some(false));
    let with_output = call.query.switch("output") == Some(true);
    if follows && with_output {
        call.state.prefer_runner(&task)?;
    }
    let (job, (reply, sender)) = (JobId(task.id), Reply::events());
    let stream = TaskStream {
        next: if matches!(form, Form::Journal) { first_wanted } else { 0 },
        with_output,
        has_reported_lag: false,
        state: call.state,
        token: call.token,
        job,
        sender,
        form,
        first_wanted,
        sent_task: Value::Null,
    };
    tokio::spawn(stream.run(follows));
    Ok(reply)
}

impl TaskStream {
    async fn run(mut self, follows: bool) {
        let state = self.state.clone();
        tokio::select! {
            result = self.follow(follows) => if let Err(problem) = result {
                self.sender.add("error", None, json!(problem.to_json()));
                self.sender.flush().await;
            },
            () = state.exiting() => {}
        }
    }

    async fn follow(&mut self, follows: bool) -> Result<(), Problem> {
        let (mut backlog, mut live) = {
            let mut watchers = self.state.live.watchers();
            (self.take_backlog(&mut watchers, follows), watchers.subscribe(&self.job.0))
        };
        let mut kept_alive = Instant::now();
        // The task comes first: if it has ended, all records of its job are on disk.
        while let Some(task) = self.visible_task().await? {
            let is_last = !follows || matches!(task.phase, Phase::Blocked | Phase::Ended);
            if follows && self.with_output {
                // The client connects again, and is sent to the new leader.
                let moved = |it: Problem| Problem { status: StatusCode::SERVICE_UNAVAILABLE, ..it };
                self.state.prefer_runner(&task).map_err(moved)?;
            }
            let mut json = json!(task_with_reason(&self.state, &task));
            // A new client learns of the task before its job, and of its end after the job's.
            if self.sent_task.is_null() {
                self.add_task(&json);
            }
            // The backlog of a waiting task is that of an earlier try.
            let is_current = task.phase != Phase::Waiting;
            backlog.drain(..).filter(|_| is_current).for_each(|event| self.add_live(event));
            if !self.send_records(&mut live).await? {
                return Ok(());
            }
            self.add_task(&json);
            if is_last {
                if let Form::Released(translator) = &self.form {
                    translator.add_findings(&mut json);
                }
                self.sender.add("end", None, &json);
            } else if kept_alive.elapsed() >= KEEP_ALIVE {
                self.sender.add_keep_alive();
                kept_alive = Instant::now();
            }
            if !self.sender.flush().await || is_last {
                return Ok(());
            }
            tokio::select! {
                event = live.recv() => match event {
                    Ok(event) => self.add_live(event),
                    Err(RecvError::Lagged(_)) => self.report_lag(),
                    Err(RecvError::Closed) => {}
                },
                // A job on another server sends no live event.
                Ok(()) = self.state.session.store.wait_for_record(&self.job, self.next),
                    if self.state.prefer_runner(&task).is_err() => {}
                () = sleep(POLL_INTERVAL) => {}
                () = self.sender.closed() => return Ok(()),
            }
            // This client gets a new try's events as they come, and must not get them again.
            drop(self.take_backlog(&mut self.state.live.watchers(), follows));
            sleep(SETTLE).await;
        }
        Ok(())
    }

    /// Returns the task's first events if this stream is one that they wait for.
    fn take_backlog(&self, watchers: &mut Watchers, follows: bool) -> Vec<LiveEvent> {
        match follows && self.with_output {
            true => watchers.take_backlog(&self.job.0, Instant::now().into_std()),
            false => Vec::new(),
        }
    }

    /// Returns the task; `None` if the token may no longer see it.
    async fn visible_task(&self) -> Result<Option<Task>, Problem> {
        let task = self.state.task(&self.job.0).await?;
        let is_visible =
            |task: &Task| self.state.fleet().may_see_cluster(&self.token, &task.cluster);
        Ok(task.filter(is_visible).filter(|_| is_still_valid(&self.state, &self.token)))
    }

    fn add_task(&mut self, json: &Value) {
        if *json != self.sent_task {
            self.sender.add("task", None, json);
            self.sent_task = json.clone();
        }
    }

    /// Sends all new records. Returns `false` if the reader is gone.
    async fn send_records(&mut self, live: &mut Receiver<LiveEvent>) -> Result<bool, Problem> {
        loop {
            // Output comes before the record that ends its command.
            self.drain(live);
            let mut records =
                self.state.session.store.read_from(&self.job, self.next, PAGE).await?;
            for record in &mut records {
                // As in the list of plugins, only an admin sees the server's paths and registries.
                if self.token.role != Role::Admin
                    && let Record::Granted(grant) = &mut record.record
                {
                    grant.source.clear();
                }
                self.add_record(record)?;
                self.next += 1;
            }
            if records.len() < PAGE {
                return Ok(true);
            }
            if !self.sender.flush().await {
                return Ok(false);
            }
        }
    }

    fn drain(&mut self, live: &mut Receiver<LiveEvent>) {
        // Only the events that are there now, or a chatty node could keep this loop going.
        for _ in 0..live.len() {
            match live.try_recv() {
                Ok(event) => self.add_live(event),
                Err(TryRecvError::Lagged(_)) => self.report_lag(),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return,
            }
        }
    }

    /// Tells the client, once, that live events were dropped.
    fn report_lag(&mut self) {
        if self.with_output && !std::mem::replace(&mut self.has_reported_lag, true) {
            let text =
                format!("some output came too fast to show; see `quorate logs {}`", self.job);
            self.add_live(LiveEvent::Message(text));
        }
    }

    fn add_record(&mut self, record: &JournalEntry) -> Result<(), Problem> {
        if let Form::Released(translator) = &mut self.form {
            let older = translator.translate(record)?;
            if self.next >= self.first_wanted {
                let line = encode(&older).map_err(Problem::storage)?;
                self.sender.add("record", Some(self.next), line);
            }
            return Ok(());
        }
        let Form::Events(verbosity, view) = &mut self.form else {
            self.sender.add("record", Some(self.next), encode(record).map_err(Problem::storage)?);
            return Ok(());
        };
        let view = match view {
            Some(view) => view.apply(record).map(|()| view),
            None => JobView::new(record).map(|first| view.insert(Box::new(first))),
        };
        let view = view.map_err(EngineError::from)?;
        if self.next >= self.first_wanted
            && let Some(event) = event_json(view, record, *verbosity)
        {
            self.sender.add("job", Some(self.next), event);
        }
        Ok(())
    }

    fn add_live(&mut self, event: LiveEvent) {
        let (name, json) = match event {
            LiveEvent::Output { node, stream, skipped, bytes } if self.with_output => {
                let stream = if stream == OutputStream::Stdout { "stdout" } else { "stderr" };
                let base64 = BASE64.encode(&bytes);
                ("output", json!(rest::NodeOutput { node, stream: stream.into(), skipped, base64 }))
            }
            LiveEvent::Message(text) => ("message", json!(rest::Message { text })),
            LiveEvent::Stalled(why) => ("stalled", json!(rest::Stalled { text: why })),
            LiveEvent::Output { .. } | LiveEvent::Changed => return,
        };
        self.sender.add(name, None, json);
    }
}
