//! Renders the timeline of `show`: the events of a job, from its journal.
use crate::{
    event_lines::event_text,
    job_progress::job_state_word,
    time_format::{clock_time, date, timestamp},
};
use quorate_journal::{ActionKind, CallRequest, FoldError, JobView, JournalEntry, Record};
use quorate_ring::NodeId;
use quorate_schedule::Transition;
use serde_json::{Value, json};
use std::{collections::VecDeque, fmt::Write as _};

/// The number of events in a short timeline.
const RECENT_EVENTS: usize = 20;

/// How much of a job's history a timeline holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimelineExtent {
    /// The latest events, without remote commands.
    Recent,
    /// Every event and every remote command.
    Full,
}

/// A job with its events.
#[derive(Clone, Debug)]
pub struct Timeline {
    /// The job after all its records.
    pub view: JobView,
    extent: TimelineExtent,
    events: VecDeque<TimelineEvent>,
    /// The number of events before those in `events`.
    omitted: usize,
    /// Some process has run the job.
    has_run: bool,
}

/// An event of a [`Timeline`].
#[derive(Clone, Debug)]
pub struct TimelineEvent {
    /// Its time, in milliseconds since 1970.
    pub at: u64,
    /// The node that it concerns.
    pub node: Option<NodeId>,
    /// Its description.
    pub text: String,
}

impl Timeline {
    /// Begins a fold with the first record of a job.
    ///
    /// # Errors
    /// It is not the creation of a job.
    pub fn new(first: &JournalEntry, extent: TimelineExtent) -> Result<Self, FoldError> {
        let created = TimelineEvent { at: first.at, node: None, text: "job created".into() };
        let (view, events) = (JobView::new(first)?, [created].into());
        Ok(Self { view, extent, events, omitted: 0, has_run: false })
    }

    /// Folds the records of a job.
    ///
    /// # Errors
    /// The records do not form a valid job.
    pub fn from_journal(
        records: &[JournalEntry],
        extent: TimelineExtent,
    ) -> Result<Self, FoldError> {
        let (first, rest) = records.split_first().ok_or(FoldError::NotCreated)?;
        let mut timeline = Self::new(first, extent)?;
        rest.iter().try_for_each(|entry| timeline.apply(entry))?;
        Ok(timeline)
    }

    /// Adds one record.
    ///
    /// # Errors
    /// It cannot follow those before it.
    pub fn apply(&mut self, entry: &JournalEntry) -> Result<(), FoldError> {
        self.view.apply(entry)?;
        if let Record::Step(Transition::RunnerStarted { same_run, .. }) = entry.record
            && std::mem::replace(&mut self.has_run, true)
        {
            let text = if same_run { "job taken over by another process" } else { "job continued" };
            self.push(entry.at, None, text);
        }
        if let Some((node, text)) = self.describe(entry) {
            self.push(entry.at, node, &text);
        }
        Ok(())
    }

    /// Returns the events, oldest first.
    pub fn events(&self) -> impl DoubleEndedIterator<Item = &TimelineEvent> {
        self.events.iter()
    }

    fn push(&mut self, at: u64, node: Option<NodeId>, text: &str) {
        if self.extent == TimelineExtent::Recent && self.events.len() == RECENT_EVENTS {
            self.events.pop_front();
            self.omitted += 1;
        }
        self.events.push_back(TimelineEvent { at, node, text: text.to_owned() });
    }

    fn describe(&self, entry: &JournalEntry) -> Option<(Option<NodeId>, String)> {
        let (record, is_full) = (&entry.record, self.extent == TimelineExtent::Full);
        if matches!(record, Record::Step(Transition::Finished { .. }) | Record::HandedOver) {
            return Some((None, format!("job {}", job_state_word(&self.view, false))));
        }
        if let Record::Adopted { former_nonce, .. } = record {
            let text = if former_nonce.is_some() { "export undone" } else { "job imported" };
            return Some((None, text.into()));
        }
        // The header of `show` has these.
        if !is_full && matches!(record, Record::Warning { .. }) && entry.at == self.view.created_at
        {
            return None;
        }
        if is_full
            && let Record::Intended { node, details: Some(details), .. } = record
            && let Some(request @ CallRequest::Act(action)) = details.request.as_inline()
        {
            // The first line of a script says nothing; its arguments select what it does.
            let line = match &action.kind {
                ActionKind::Script { args, .. } => format!("script {}", args.join(" ")),
                _ => request.to_string(),
            };
            return Some((Some(*node), format!("running `{}`", line.trim_end())));
        }
        event_text(&self.view, entry, u8::from(is_full))
    }

    /// Renders a heading and one line per event. Each day begins with a line that has its date.
    pub fn text(&self) -> String {
        let flag = format!("`quorate show {} --timeline`", self.view.definition.job);
        let mut text = match (self.extent, self.omitted) {
            (TimelineExtent::Full, _) => "timeline\n".to_owned(),
            (TimelineExtent::Recent, 0) => format!("timeline ({flag} adds the remote commands)\n"),
            (TimelineExtent::Recent, omitted) => {
                let all = omitted + RECENT_EVENTS;
                format!("timeline (last {RECENT_EVENTS} of {all} events; {flag} shows all)\n")
            }
        };
        let mut day = String::new();
        for event in &self.events {
            if day != date(event.at) {
                day = date(event.at);
                let _ = writeln!(text, "{day}");
            }
            let node = event.node.map(|id| format!("{} ", self.view.key(id))).unwrap_or_default();
            let line = event.text.replace('\n', "\\n");
            let _ = writeln!(text, "{} {node}{line}", clock_time(event.at));
        }
        text
    }

    /// Adds the members `timeline` and `timeline_omitted` to the JSON object of `show`.
    pub fn add_to_json(&self, job: &mut Value) {
        let render = |event: &TimelineEvent| {
            let node = event.node.map(|id| &self.view.key(id).0);
            json!({ "time": timestamp(event.at), "node": node, "text": event.text })
        };
        job["timeline"] = self.events.iter().map(render).collect();
        job["timeline_omitted"] = json!(self.omitted);
    }
}
