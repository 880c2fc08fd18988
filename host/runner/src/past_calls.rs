//! Matches a replay's calls against the journalled ones. `continue` and `plugin test` share this.
use parking_lot::{Mutex, MutexGuard};
use quorate_journal::{CallAnswer, CallRequest, PastCall};
use quorate_ports::{ActionKind, ActionRequest, CallError};
use std::collections::VecDeque;

/// A replay made another call than the interrupted run, or left one out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "cannot replay the plugin: call {call} was `{before}` before the interruption, and is `{now}` \
     now"
)]
pub struct Divergence {
    pub(crate) call: u32,
    pub(crate) before: String,
    pub(crate) now: String,
}

/// The journalled calls that a replay has still to make.
#[derive(Default)]
pub struct PastCalls {
    left: Mutex<VecDeque<PastCall>>,
    total: usize,
}

impl PastCalls {
    /// Begins a replay of these calls.
    pub fn new(calls: Vec<PastCall>) -> Self {
        Self { total: calls.len(), left: Mutex::new(calls.into()) }
    }

    /// Returns `true` once every journalled call has been made again.
    pub fn is_empty(&self) -> bool {
        self.left().is_empty()
    }

    /// Takes the journalled call that corresponds to `request`. Returns `None` if the call is new.
    ///
    /// # Errors
    /// The journal holds a different call.
    pub fn recall(&self, request: &CallRequest) -> Result<Option<PastCall>, Divergence> {
        let Some(call) = self.pop_past_call() else { return Ok(None) };
        if call.request != *request {
            return Err(self.divergence(&call, Some(request)));
        }
        Ok(Some(call))
    }

    /// Gives a building block's script the text that it had in the interrupted run. That text comes
    /// from quorate and not from the job's component, so an upgrade may have changed it.
    pub(crate) fn with_journalled_script(&self, mut work: ActionRequest) -> ActionRequest {
        if work.block.is_some()
            && let Some(PastCall { request: CallRequest::Act(earlier), .. }) = self.left().front()
            && let ActionKind::Script { text: earlier_text, .. } = &earlier.kind
            && let ActionKind::Script { text, .. } = &mut work.kind
        {
            text.clone_from(earlier_text);
        }
        work
    }

    /// Takes the next journalled call if the host refused it under this name. Returns the reason.
    pub fn recall_refusal(&self, call: &str) -> Option<CallError> {
        let is_refusal = |past: &mut PastCall| match &past.request {
            CallRequest::Refused(refused) => refused == call,
            _ => false,
        };
        match self.left().pop_front_if(is_refusal)?.answer {
            Some(CallAnswer::Refused(why)) => Some(why),
            // A refusal is always journalled with its answer.
            _ => None,
        }
    }

    /// Ends the replay.
    ///
    /// # Errors
    /// The run has left out a journalled call.
    pub fn finish(&self) -> Result<(), Divergence> {
        if let Some(call) = self.pop_past_call() {
            return Err(self.divergence(&call, None));
        }
        Ok(())
    }

    /// Takes the next journalled call if it is this intent of a change. Returns its answer.
    pub(crate) fn skip_intent(&self, intent: &CallRequest) -> Option<CallAnswer> {
        self.left().pop_front_if(|past| past.request == *intent)?.answer
    }

    pub(crate) fn next_request(&self) -> Option<CallRequest> {
        self.left().front().map(|call| call.request.clone())
    }

    fn left(&self) -> MutexGuard<'_, VecDeque<PastCall>> {
        self.left.lock()
    }

    fn pop_past_call(&self) -> Option<PastCall> {
        self.left().pop_front()
    }

    fn divergence(&self, taken: &PastCall, now: Option<&CallRequest>) -> Divergence {
        let (before, now) = describe_divergence(&taken.request, now);
        Divergence { call: (self.total - self.left().len()) as u32, before, now }
    }
}

/// Describes two requests so that the operator can tell them apart. `now` is `None` if the run has
/// ended.
fn describe_divergence(before: &CallRequest, now: Option<&CallRequest>) -> (String, String) {
    let Some(now) = now else {
        return (truncate_text(&before.to_string()), "end of the run".into());
    };
    let (text, other) = (before.to_string(), now.to_string());
    let more = match (before, now) {
        // Name the differing inputs without their values, which may be secret.
        (CallRequest::Act(before), CallRequest::Act(now)) if text == other => [
            ("input", before.stdin != now.stdin),
            ("variables", before.env != now.env),
            ("secrets", before.secrets != now.secrets),
            ("limits", before.timeout_ms != now.timeout_ms || before.on_lost != now.on_lost),
            ("kind or text", before.kind != now.kind),
        ]
        .iter()
        .filter(|(_, differs)| *differs)
        .map(|(name, _)| format!(", with different {name}"))
        .collect(),
        _ => String::new(),
    };
    (truncate_text(&text), truncate_text(&other) + &more)
}

fn truncate_text(text: &str) -> String {
    const MAX_CHARS: usize = 400;
    match text.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn only_a_blocks_script_may_change_its_text() {
        for (block, is_replayed) in [(Some("settings.paths"), true), (None, false)] {
            let script = |text: &str| -> ActionRequest {
                let kind = ActionKind::Script {
                    text: text.into(),
                    interpreter: String::new(),
                    args: Vec::new(),
                };
                from_value(json!({"kind": kind, "block": block})).unwrap()
            };
            let request = CallRequest::Act(script("old"));
            let past = PastCalls::new(vec![PastCall { request, answer: None, tries: Vec::new() }]);
            let now = CallRequest::Act(past.with_journalled_script(script("new")));
            assert_eq!(past.recall(&now).is_ok(), is_replayed);
        }
    }
}
