//! A task as the server describes it.
use super::{
    api_client::{ApiClient, encoded, error_with_exit_code, with_query},
    received::Received,
};
use crate::{last_job_check::check_is_selected, ui::stdout_stderr::eprint_line};
use quorate_engine::EngineError;
use quorate_ports::JobId;
use quorate_rest as rest;
use quorate_store::LATEST_JOB;

/// The states of a task that the server will begin or continue by itself.
pub(super) const WAITING_STATES: [&str; 3] = ["queued", "parked", "interrupted"];

/// The number of tasks that are searched for the one that `last` was meant to name.
const MAX_EARLIER_TASKS: usize = 20;

/// Returns the path of a task, or of something below it.
pub(super) fn task_path(name: &str, below: &str) -> String {
    format!("/tasks/{}{below}", encoded(name))
}

pub(super) type Task = Received<rest::Task>;

impl Task {
    /// Finds a task by its id, a prefix of it, or `last`.
    pub(super) fn find(client: &ApiClient, name: &str) -> Result<Self, EngineError> {
        Ok(client.get(&task_path(name, ""))?)
    }

    /// Finds the task that a verb changes. For `last`, reports which task that is.
    pub(super) fn find_to_change(
        client: &ApiClient,
        name: &str,
        verb: &str,
    ) -> Result<Self, EngineError> {
        let task = Self::find(client, name)?;
        if name == LATEST_JOB {
            let (id, cluster, line) = (task.id(), task.cluster(), &task.line);
            check_is_selected(verb, id, Some(cluster), cluster)?;
            if let Some(other) = task.find_likelier_target(client, verb)? {
                let (state, line) = (task.state(), &other.line);
                let text =
                    format!("`last` is ambiguous: job {id} is {state}, but an earlier job is not");
                let hint = format!("for {line} on {}, use the id {}", other.cluster(), other.id());
                return Err(EngineError::unreadable(text).hint(hint));
            }
            eprint_line(&format!("quorate: `last` is job {id} ({line}, cluster {cluster})"));
        }
        Ok(task)
    }

    /// Returns the operator's earlier task that `last` was probably meant to name, if this one has
    /// finished. An operator checks a canary or a running job with commands such as `status`.
    fn find_likelier_target(
        &self,
        client: &ApiClient,
        verb: &str,
    ) -> Result<Option<Self>, EngineError> {
        let is_finished_check = |task: &Self| task.state() == "done" && !task.disruptive;
        if !["done", "failed"].contains(&self.state()) {
            return Ok(None);
        }
        let query = [("by", self.by.clone()), ("limit", MAX_EARLIER_TASKS.to_string())];
        let mut tasks = client.page::<rest::Task>(&with_query("/tasks", query))?.0.into_iter();
        Ok(match verb {
            "continue" if is_finished_check(self) => tasks
                .find(|task| !is_finished_check(task))
                .filter(|task| !["done", "cancelled"].contains(&task.state())),
            "continue" => None,
            _ => tasks.find(Self::is_active),
        })
    }

    pub(super) fn id(&self) -> &str {
        &self.id
    }

    pub(super) fn job_id(&self) -> JobId {
        JobId(self.id().into())
    }

    pub(super) fn cluster(&self) -> &str {
        &self.cluster
    }

    pub(super) fn state(&self) -> &str {
        &self.state
    }

    pub(super) fn is_waiting(&self) -> bool {
        WAITING_STATES.contains(&self.state())
    }

    /// Returns `true` if the task runs, or will run without an operator's `continue`.
    pub(super) fn is_active(&self) -> bool {
        self.state() == "running" || self.is_waiting()
    }

    /// Returns the kind and the text of the reason why it waits or stops.
    pub(super) fn reason(&self) -> Option<(&str, &str)> {
        self.reason.as_ref().map(|reason| (reason.kind.as_str(), reason.text.as_str()))
    }

    /// Returns its state with the reason, as a sentence.
    pub(super) fn status(&self) -> String {
        let reason = self.reason().map(|(_, text)| format!(": {text}")).unwrap_or_default();
        format!("task {} on {} is {}{reason}", self.id(), self.cluster(), self.state())
    }

    /// Returns the error that kept its job from running, and the exit code for it.
    pub(super) fn error(&self) -> Option<(EngineError, u8)> {
        let rest::TaskError { text, at, hints, argument, exit_code } = self.error.as_ref()?;
        let error = match *exit_code {
            // A blocked task may have left a node down.
            3 if self.state() == "failed" => EngineError::not_started(text),
            1 => EngineError::unreadable(text).others_started(),
            code => error_with_exit_code(code, text),
        };
        let error = match argument {
            Some(name) => error.for_argument(name),
            None => error,
        };
        Some((error.at(at.as_deref().unwrap_or_default()).hints(hints), *exit_code))
    }
}
