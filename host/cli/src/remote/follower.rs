//! Follows tasks on a server, and turns their streams into the events that a display takes.
use super::{
    api_client::ApiClient,
    task::Task,
    task_stream::{History, StreamEvent, Subscription},
};
use crate::{
    args::{DisplayArgs, OutputFormat},
    clock::{clock, now},
    invoked_name::with_invoked_name,
    ui::{job_lines::print_record, message_buffer::MessageBuffer, stdout_stderr::print_line},
};
use quorate_engine::{EngineError, JobEvents, RunnerEvent};
use quorate_journal::{JobView, JournalEntry, Record};
use quorate_ports::Clock;
use quorate_schedule::Transition;
use quorate_views::{clock_time, queued_json};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::{
        mpsc::{Receiver, UnboundedSender, channel, unbounded_channel},
        watch,
    },
    time::{MissedTickBehavior, interval},
};

/// The interval at which the board gets the reasons why nodes wait.
const EXPLAIN_INTERVAL: Duration = Duration::from_millis(200);

/// What is known about a journal that could not be written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stall {
    None,
    Reported,
    /// The connection was lost since the report, so the end of the stall may never be reported.
    Unconfirmed,
}

/// A task that is followed.
pub(super) struct FollowedTask {
    pub(super) task: Task,
    /// Its job, once it has one.
    pub(super) view: Option<JobView>,
    /// A run of its job has begun since it is followed.
    pub(super) has_run: bool,
    /// Its job has begun work on a node since it is followed.
    pub(super) has_begun_work: bool,
    pub(super) has_ended: bool,
    /// The reason why it could not be followed to its end.
    pub(super) failure: Option<EngineError>,
    /// Its position in the display.
    display_index: Option<usize>,
    /// The reason for a delay, as it was last reported.
    delay: Option<String>,
    is_disconnected: bool,
    stall: Stall,
    /// Output that came before the display could take it. It can overtake the job's records.
    early_output: Vec<StreamEvent>,
    /// The holds that the display has are current, and will not change with time alone.
    is_explained: bool,
}

/// Follows tasks until all have ended.
pub(super) struct Follower {
    pub(super) tasks: Vec<FollowedTask>,
    /// `None` if standard output is only for the nodes' output.
    show: Option<DisplayArgs>,
    events: Receiver<(usize, StreamEvent)>,
    display: Option<UnboundedSender<(usize, RunnerEvent)>>,
    pub(super) messages: Arc<MessageBuffer>,
    /// The line that the board shows about the server.
    pub(super) status: watch::Sender<String>,
}

impl Follower {
    /// Begins to follow each task after the end of its history.
    pub(super) fn start(
        client: &ApiClient,
        histories: Vec<History>,
        show: Option<DisplayArgs>,
    ) -> Result<Self, EngineError> {
        let ((sender, events), mut tasks) = (channel(256), Vec::new());
        for (index, history) in histories.into_iter().enumerate() {
            let subscription = Subscription {
                client: client.clone(),
                task: history.task.id().into(),
                last_id: (history.records.len() as u64).checked_sub(1),
                index,
                events: sender.clone(),
            };
            tokio::spawn(subscription.run());
            tasks.push(FollowedTask {
                view: history.view()?,
                task: history.task,
                has_run: false,
                has_begun_work: false,
                has_ended: false,
                failure: None,
                display_index: None,
                delay: None,
                is_disconnected: false,
                stall: Stall::None,
                early_output: Vec::new(),
                is_explained: false,
            });
        }
        let (messages, status) = (Arc::default(), watch::Sender::default());
        Ok(Self { tasks, show, events, display: None, messages, status })
    }

    fn is_over(&self) -> bool {
        self.tasks.iter().all(|it| it.has_ended || it.failure.is_some())
    }

    /// Prints events until a task meets a condition. Returns `false` if all have ended instead.
    /// Loses nothing if it is cancelled.
    pub(super) async fn wait_until(&mut self, condition: fn(&FollowedTask) -> bool) -> bool {
        while !self.tasks.iter().any(condition) {
            match self.events.recv().await {
                Some((index, event)) => self.receive(index, event),
                None => return false,
            }
        }
        true
    }

    /// Returns the jobs so far, and a receiver for the events that [`Self::forward`] passes on.
    pub(super) fn open_display(&mut self) -> (Vec<JobView>, JobEvents) {
        let ((sender, events), mut views) = (unbounded_channel(), Vec::new());
        for task in &mut self.tasks {
            task.display_index = task.view.as_ref().map(|_| views.len());
            views.extend(task.view.clone());
        }
        self.display = Some(sender);
        (views, events)
    }

    /// Lets the display end.
    pub(super) fn close_display(&mut self) {
        self.display = None;
    }

    /// Passes events to the display until all tasks have ended.
    pub(super) async fn forward(&mut self) {
        let mut ticks = interval(EXPLAIN_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while !self.is_over() {
            tokio::select! {
                event = self.events.recv() => match event {
                    Some((index, event)) => self.receive(index, event),
                    None => break,
                },
                _ = ticks.tick() => self.explain_holds(),
            }
            // The display prints an event before this follower prints a later one.
            tokio::task::yield_now().await;
        }
        self.explain_holds();
    }

    fn send(&self, index: usize, event: RunnerEvent) {
        if let Some((display, at)) = self.display.as_ref().zip(self.tasks[index].display_index) {
            // The operator may have left the display.
            let _ = display.send((at, event));
        }
    }

    fn receive(&mut self, index: usize, event: StreamEvent) {
        let followed = &mut self.tasks[index];
        match event {
            _ if followed.failure.is_some() => {}
            StreamEvent::Task(task) => {
                followed.task = task;
                self.set_disconnected(index, None);
                self.report_delay(index);
            }
            StreamEvent::Record(record) => {
                let early_output = std::mem::take(&mut followed.early_output);
                if followed.stall == Stall::Unconfirmed {
                    self.receive(index, StreamEvent::Stalled(None));
                }
                self.apply_record(index, *record);
                early_output.into_iter().for_each(|event| self.receive(index, event));
            }
            StreamEvent::Output { node, stream, skipped, bytes } => {
                let view = followed.view.as_ref().filter(|_| followed.display_index.is_some());
                match view.and_then(|view| view.by_key(&node)) {
                    Some(node) => {
                        self.send(index, RunnerEvent::Output { node, stream, skipped, bytes });
                    }
                    None => {
                        followed.early_output.push(StreamEvent::Output {
                            node,
                            stream,
                            skipped,
                            bytes,
                        });
                    }
                }
            }
            StreamEvent::Message(text) => self.messages.report(&with_invoked_name(&text)),
            StreamEvent::Stalled(why) => {
                followed.stall = if why.is_some() { Stall::Reported } else { Stall::None };
                self.send(index, RunnerEvent::JournalStalled(why));
            }
            StreamEvent::End(task) => (followed.task, followed.has_ended) = (task, true),
            StreamEvent::Disconnected(why) => {
                if followed.stall == Stall::Reported {
                    followed.stall = Stall::Unconfirmed;
                }
                self.set_disconnected(index, Some(&why));
            }
            StreamEvent::Failed(error) => followed.failure = Some(*error),
        }
    }

    fn apply_record(&mut self, index: usize, record: JournalEntry) {
        let displayed = self.tasks.iter().filter(|it| it.display_index.is_some()).count();
        let followed = &mut self.tasks[index];
        let applied = match &mut followed.view {
            Some(view) => view.apply(&record).map(|()| view),
            empty @ None => JobView::new(&record).map(|view| empty.insert(view)),
        };
        let view = match applied {
            Ok(view) => view,
            Err(error) => return followed.failure = Some(error.into()),
        };
        followed.has_run |= matches!(record.record, Record::Step(Transition::RunnerStarted { .. }));
        followed.has_begun_work |=
            matches!(record.record, Record::Step(Transition::Started { .. }));
        followed.is_explained = false;
        if self.display.is_some() {
            followed.display_index.get_or_insert(displayed);
            self.send(index, RunnerEvent::Record(record));
        } else if let Some(show) = &self.show {
            print_record(show, view, &record);
        }
    }

    /// Sends the board the reasons why nodes wait. Assumes that the last observation is current.
    fn explain_holds(&mut self) {
        let has_board = self.messages.is_buffering();
        for index in (0..self.tasks.len()).filter(|_| has_board) {
            let FollowedTask { view: Some(view), is_explained: is_explained @ false, .. } =
                &mut self.tasks[index]
            else {
                continue;
            };
            view.job.set_wall_clock(clock().wall_now(), now());
            let holds: Vec<_> = view.job.explain(now()).into_iter().collect();
            *is_explained = !holds.is_empty() || view.job.end().is_some();
            self.send(index, RunnerEvent::Holds(holds));
        }
    }

    /// Reports the beginning and the end of an outage once, however many tasks are followed.
    fn set_disconnected(&mut self, index: usize, why: Option<&str>) {
        let was_connected = self.is_connected();
        self.tasks[index].is_disconnected = why.is_some();
        match why {
            Some(why) if was_connected => {
                self.messages.report(&format!("lost the server: {why}; reconnecting"));
            }
            None if !was_connected && self.is_connected() => self.messages.report("reconnected"),
            Some(_) | None => {}
        }
        self.update_status();
    }

    fn is_connected(&self) -> bool {
        !self.tasks.iter().any(|it| it.is_disconnected && it.failure.is_none())
    }

    fn update_status(&self) {
        self.status.send_replace(match self.is_connected() {
            true => self.tasks.iter().find_map(|it| it.delay.clone()).unwrap_or_default(),
            false => "lost the server; reconnecting".into(),
        });
    }

    /// Reports why a task waits or is being parked, if that has changed.
    fn report_delay(&mut self, index: usize) {
        let FollowedTask { task, delay, .. } = &mut self.tasks[index];
        let is_delayed = task
            .reason()
            .is_some_and(|(kind, _)| !["starting", "stopping", "decision"].contains(&kind));
        let current = is_delayed.then(|| with_invoked_name(&task.status()));
        let has_changed = std::mem::replace(delay, current) != *delay;
        if let Some(text) = delay.as_ref().filter(|_| has_changed && !self.messages.is_buffering())
        {
            match self.show.as_ref().map(|show| show.output) {
                Some(OutputFormat::Text) => print_line(&format!("{} {text}", clock_time(now()))),
                Some(OutputFormat::Json) if task.is_waiting() => print_queued(task),
                Some(OutputFormat::Json) | None => self.messages.report(text),
            }
        }
        self.update_status();
    }
}

/// Prints the JSON event `queued`.
pub(super) fn print_queued(task: &Task) {
    let event = queued_json(now(), task.id(), task.cluster(), &task.json["reason"]);
    print_line(&with_invoked_name(&event.to_string()));
}
