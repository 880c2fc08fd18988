//! The state that all parts of the server share, and the one way to change it.
//!
//! A change is decided, written and applied under one lock, on a blocking thread. Nobody sees a
//! record before it is on disk, and a caller that goes away cannot interrupt a change.
use crate::{
    cql_slots::CqlSlots,
    directories::Directories,
    live::{Live, lock},
    options::ServerOptions,
    problem::Problem,
    store::{Entry, Reader, StoredReply, TaskFilter, Writer},
    watchers::LiveEvent,
};
use quorate_contract::Manifest;
use quorate_engine::{EngineError, Session, SshEnvironment, current_operator};
use quorate_fleet::{Cluster, Fleet, Limits, Record, Task};
use quorate_ring::parse::is_unprintable;
use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, PoisonError, RwLock, RwLockReadGuard,
        atomic::{AtomicBool, Ordering},
    },
};
use tokio::sync::{Notify, watch};

/// The number of recent entries that are kept in memory for event streams.
const RECENT_ENTRIES: usize = 512;

/// How far the server has come in shutting down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Lifecycle {
    Serving,
    /// No task begins, and running ones are parked.
    Draining,
    /// Jobs are left as they are, for the next process.
    Exiting,
}

/// The result of a decision: the records to write, and an answer to store with them.
#[derive(Default)]
pub(crate) struct Change {
    pub(crate) records: Vec<Record>,
    pub(crate) reply: Option<StoredReply>,
}

impl From<Vec<Record>> for Change {
    fn from(records: Vec<Record>) -> Self {
        Self { records, reply: None }
    }
}

pub(crate) struct State {
    pub(crate) options: ServerOptions,
    pub(crate) limits: Limits,
    pub(crate) directories: Directories,
    pub(crate) session: Session,
    pub(crate) ssh: SshEnvironment,
    /// This machine's name.
    pub(crate) host: String,
    pub(crate) cql_slots: CqlSlots,
    pub(crate) reader: Reader,
    pub(crate) live: Live,
    pub(crate) lifecycle: watch::Sender<Lifecycle>,
    /// The number and the hash of the journal's last entry.
    pub(crate) head: watch::Sender<(u64, String)>,
    /// Wakes the dispatcher after a change.
    pub(crate) changed: Notify,
    /// The last write to the journal failed.
    pub(crate) is_stalled: AtomicBool,
    writer: Mutex<Writer>,
    fleet: RwLock<Fleet>,
    recent: Mutex<VecDeque<Entry>>,
}

impl State {
    /// Opens the journal and folds it. Blocks.
    pub(crate) fn open(
        session: Session,
        directories: Directories,
        options: ServerOptions,
    ) -> Result<Self, EngineError> {
        let path = directories.server.join("server.db");
        let (writer, fleet) = Writer::open(&path)?;
        // Longer than one interval, in which the probes of all other clusters arrive.
        let alarm_delay_ms = options.probe_interval.as_millis() as u64 * 4 / 3;
        Ok(Self {
            limits: Limits { instance: None, max_running: options.max_running, alarm_delay_ms },
            options,
            ssh: SshEnvironment::new(directories.secrets.clone()),
            directories,
            session,
            host: current_operator().rsplit('@').next().unwrap_or_default().into(),
            cql_slots: CqlSlots::new(),
            reader: Reader::new(path),
            live: Live::default(),
            lifecycle: watch::Sender::new(Lifecycle::Serving),
            head: watch::Sender::new((writer.seq, writer.hash.clone())),
            changed: Notify::new(),
            is_stalled: AtomicBool::new(false),
            writer: Mutex::new(writer),
            fleet: RwLock::new(fleet),
            recent: Mutex::default(),
        })
    }

    /// Returns the wall time, in milliseconds since 1970.
    pub(crate) fn now(&self) -> u64 {
        self.session.clock.wall_now()
    }

    /// Returns the fleet. Changes wait while the guard lives.
    pub(crate) fn fleet(&self) -> RwLockReadGuard<'_, Fleet> {
        self.fleet.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes one line to the log. No text of a user or a node can begin another.
    pub(crate) fn log(&self, text: &str) {
        let text = text.replace(|c: char| c.is_control() || is_unprintable(c), " ");
        (self.options.log)(&format!("{} {text}", quorate_views::timestamp(self.now())));
    }

    /// Returns `true` if this server runs the cluster's tasks and probes.
    pub(crate) fn leads(&self, cluster: &Cluster) -> bool {
        self.limits.instance.is_none() || self.fleet().leads(self.limits.instance, &cluster.pool())
    }

    pub(crate) fn lifecycle(&self) -> Lifecycle {
        *self.lifecycle.borrow()
    }

    /// Completes when the server exits.
    pub(crate) async fn exiting(&self) {
        // The sender lives as long as this state.
        let _ = self.lifecycle.subscribe().wait_for(|it| *it == Lifecycle::Exiting).await;
    }

    /// Uses the writer on a blocking thread.
    pub(crate) async fn with_writer<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self, &mut Writer) -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let state = self.clone();
        let done = tokio::task::spawn_blocking(move || work(&state, &mut lock(&state.writer)));
        done.await.map_err(|_| Problem::internal())?
    }

    /// Decides on a change with the current fleet and time, writes it and applies it. `by` is the
    /// name of the caller's token.
    pub(crate) async fn commit<T: Send + 'static>(
        self: &Arc<Self>,
        by: Option<String>,
        decide: impl FnOnce(&Fleet, u64) -> Result<(Change, T), Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        self.with_writer(move |state, writer| {
            let now = state.now();
            let (change, value) = decide(&state.fleet(), now)?;
            if !change.records.is_empty() || change.reply.is_some() {
                state.write(writer, (by.as_deref(), now), &change)?;
            }
            Ok(value)
        })
        .await
    }

    /// Commits the records of a decision that the server makes itself.
    pub(crate) async fn record(
        self: &Arc<Self>,
        decide: impl FnOnce(&Fleet, u64) -> Vec<Record> + Send + 'static,
    ) -> Result<(), Problem> {
        self.commit(None, |fleet, now| Ok((decide(fleet, now).into(), ()))).await
    }

    fn write(
        &self,
        writer: &mut Writer,
        (by, now): (Option<&str>, u64),
        Change { records, reply }: &Change,
    ) -> Result<(), Problem> {
        let tasks = self.fleet().tasks_after(records, now);
        let written = writer.append((by, now), records, tasks.values(), reply.as_ref());
        match (self.is_stalled.swap(written.is_err(), Ordering::Relaxed), &written) {
            (false, Err(error)) => self.log(&format!("cannot write the journal: {error}")),
            (true, Ok(_)) => self.log("the journal can be written again"),
            (false, Ok(_)) | (true, Err(_)) => {}
        }
        let entries = written?;
        let mut fleet = self.fleet.write().unwrap_or_else(PoisonError::into_inner);
        records.iter().for_each(|record| fleet.apply(record, now));
        drop(fleet);
        let mut recent = lock(&self.recent);
        recent.extend(entries);
        let surplus = recent.len().saturating_sub(RECENT_ENTRIES);
        recent.drain(..surplus);
        drop(recent);
        self.head.send_replace((writer.seq, writer.hash.clone()));
        tasks.keys().for_each(|task| self.live.watchers().publish(task, || LiveEvent::Changed));
        self.changed.notify_one();
        if let Err(error) = writer.snapshot_if_due(&self.fleet()) {
            self.log(&format!("cannot write a snapshot, so the next start is slower: {error}"));
        }
        Ok(())
    }

    /// Returns some entries after a number, oldest first; none if there are no newer ones.
    pub(crate) async fn entries_after(&self, after: u64) -> Result<Vec<Entry>, Problem> {
        {
            let recent = lock(&self.recent);
            if let Some(skip) =
                recent.front().and_then(|it| after.saturating_add(1).checked_sub(it.seq))
            {
                return Ok(recent.iter().skip(skip as usize).cloned().collect());
            }
        }
        self.reader.entries(after, RECENT_ENTRIES).await
    }

    /// Returns the commands that are installed now.
    pub(crate) async fn commands(&self) -> Result<Vec<Manifest>, Problem> {
        let source = self.options.commands.clone();
        Ok(tokio::task::spawn_blocking(move || source())
            .await
            .map_err(|_| Problem::internal())??)
    }

    /// Returns the task with this id, ended or not.
    pub(crate) async fn task(&self, id: &str) -> Result<Option<Task>, Problem> {
        if let Some(task) = self.fleet().tasks.get(id) {
            return Ok(Some(task.clone()));
        }
        let filter = TaskFilter { id_prefix: Some(id.into()), ..TaskFilter::default() };
        Ok(self.reader.tasks(filter, 1).await?.pop().filter(|task| task.id == id))
    }
}
