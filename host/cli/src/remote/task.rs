//! A task as the server describes it.
use super::api_client::{ApiClient, encoded, error_with_exit_code, with_query};
use crate::{last_job_check::check_is_selected, ui::stdout_stderr::eprint_line};
use quorate_engine::EngineError;
use quorate_ports::JobId;
use quorate_store::LATEST_JOB;
use serde_json::Value;

/// The states of a task that the server will begin or continue by itself.
pub(super) const WAITING_STATES: [&str; 3] = ["queued", "parked", "interrupted"];

/// The number of tasks that are searched for the one that `last` was meant to name.
const MAX_EARLIER_TASKS: usize = 20;

/// Returns the path of a task, or of something below it.
pub(super) fn task_path(name: &str, below: &str) -> String {
    format!("/tasks/{}{below}", encoded(name))
}

/// The JSON of a task.
#[derive(Clone, Debug)]
pub(super) struct Task(pub(super) Value);

impl Task {
    /// Finds a task by its id, a prefix of it, or `last`.
    pub(super) fn find(client: &ApiClient, name: &str) -> Result<Self, EngineError> {
        Ok(Self(client.get(&task_path(name, ""))?))
    }

    /// Finds the task that a verb changes. For `last`, reports which task that is.
    pub(super) fn find_to_change(
        client: &ApiClient,
        name: &str,
        verb: &str,
    ) -> Result<Self, EngineError> {
        let task = Self::find(client, name)?;
        if name == LATEST_JOB {
            let (id, cluster, line) = (task.id(), task.cluster(), task.text("line"));
            check_is_selected(verb, id, Some(cluster), cluster)?;
            if let Some(other) = task.find_likelier_target(client, verb)? {
                let (state, line) = (task.state(), other.text("line"));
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
        let is_finished_check =
            |task: &Self| task.state() == "done" && task.0["disruptive"] != true;
        if !["done", "failed"].contains(&self.state()) {
            return Ok(None);
        }
        let query = [("by", self.text("by").into()), ("limit", MAX_EARLIER_TASKS.to_string())];
        let page = client.get(&with_query("/tasks", query))?;
        let mut tasks = page["items"].as_array().into_iter().flatten().cloned().map(Self);
        Ok(match verb {
            "continue" if is_finished_check(self) => tasks
                .find(|task| !is_finished_check(task))
                .filter(|task| !["done", "cancelled"].contains(&task.state())),
            "continue" => None,
            _ => tasks.find(Self::is_active),
        })
    }

    /// Returns the task's state, unless its job is paused.
    pub(super) fn shown_state(&self) -> &str {
        if self.0["job"]["state"] == "paused" { "paused" } else { self.state() }
    }

    /// Returns a member that is a string; empty if it is null.
    pub(super) fn text(&self, key: &str) -> &str {
        self.0[key].as_str().unwrap_or_default()
    }

    pub(super) fn id(&self) -> &str {
        self.text("id")
    }

    pub(super) fn job_id(&self) -> JobId {
        JobId(self.id().into())
    }

    pub(super) fn cluster(&self) -> &str {
        self.text("cluster")
    }

    pub(super) fn state(&self) -> &str {
        self.text("state")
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
        self.0["reason"]["kind"].as_str().zip(self.0["reason"]["text"].as_str())
    }

    /// Returns its state with the reason, as a sentence.
    pub(super) fn status(&self) -> String {
        let reason = self.reason().map(|(_, text)| format!(": {text}")).unwrap_or_default();
        format!("task {} on {} is {}{reason}", self.id(), self.cluster(), self.state())
    }

    /// Returns the error that kept its job from running, and the exit code for it.
    pub(super) fn error(&self) -> Option<(EngineError, u8)> {
        let json = &self.0["error"];
        let (text, code) = (json["text"].as_str()?, json["exit_code"].as_u64());
        let hints = json["hints"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let error = match code {
            // A blocked task may have left a node down.
            Some(3) if self.state() == "failed" => EngineError::not_started(text),
            Some(1) => EngineError::unreadable(text).others_started(),
            code => error_with_exit_code(code, text),
        };
        let code = code.and_then(|code| u8::try_from(code).ok()).unwrap_or(3);
        Some((error.at(json["at"].as_str().unwrap_or_default()).hints(hints), code))
    }
}
