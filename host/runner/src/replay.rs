//! A run that was cut off, repeated: the component begins anew and is told what it was told before,
//! until it asks for something that hasn't been answered yet. From there on the run goes on.
mod files;

use crate::{host_calls::NodeCalls, kept_outputs::Kept, uploads::Payload};
use quorate_contract::{Condition, NodeFacts, Topology, WaitResult};
use quorate_journal::{Answer, History, JobCall, PastCall, Request};
use quorate_ports::{
    ActionOutcome, BoxFuture, CallError, FileAnswer, FileCall, HostCalls, LogLevel, Part, Work,
};
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, PoisonError},
};

/// The calls of a run: first those that were made before, then new ones. A run that begins has none
/// of the former.
pub(crate) struct Replay {
    live: NodeCalls,
    past: Mutex<VecDeque<PastCall>>,
    /// It began when refusals weren't written down yet.
    lacks_refusals: bool,
}

impl Replay {
    /// A run that begins.
    pub(crate) fn new(live: NodeCalls) -> Self {
        Self { live, past: Mutex::default(), lacks_refusals: false }
    }

    /// A run that was cut off.
    pub(crate) fn of(live: NodeCalls, history: History) -> Self {
        live.state.resume(&history.calls);
        let lacks_refusals = history.start.told.is_none();
        Self { live, past: Mutex::new(history.calls.into()), lacks_refusals }
    }

    /// Whether it isn't known what the command did, or what an earlier attempt still does.
    pub(crate) fn is_unknown(&self) -> bool {
        let live = &self.live;
        live.state.has_lost_calls() || live.actions.handed_on.has_unended()
    }

    /// The node's outputs here.
    pub(crate) fn kept(&self) -> Arc<Kept> {
        self.live.access.kept.clone()
    }

    /// The run is over. Whether it left something out that it had asked before.
    pub(crate) async fn finish(&self) {
        if let Some(call) = self.next() {
            self.live.log.diverged(self.live.log.next_call(), &call.request, None).await;
        }
        self.live.actions.end_earlier().await;
        self.live.log.finish();
    }

    /// Runs an action, goes on with it, or tells how it ended before the run was cut off.
    async fn perform(
        &self,
        work: Work,
        payload: Option<Payload>,
    ) -> Result<ActionOutcome, CallError> {
        let kind = work.kind.clone();
        let end = match self.recall(&Request::Act(work.clone())).await {
            Some(PastCall { answer: Some(Answer::Act(answer)), .. }) => answer,
            Some(PastCall { tries, .. }) => self.live.actions.run(work, tries, payload).await,
            None => self.live.actions.run(work, Vec::new(), payload).await,
        };
        self.live.state.acted(&kind, &end);
        end
    }

    fn next(&self) -> Option<PastCall> {
        self.past.lock().unwrap_or_else(PoisonError::into_inner).pop_front()
    }

    /// What became of this call before the run was cut off; none: it is new. A run that asks for
    /// something else doesn't come back from here.
    async fn recall(&self, request: &Request) -> Option<PastCall> {
        let call = self.next()?;
        if call.request != *request {
            self.live.log.diverged(self.live.log.next_call(), &call.request, Some(request)).await;
        }
        if call.answer.is_some() {
            self.live.log.next_call();
        }
        Some(call)
    }
}

/// A call's answer of the kind that it has to be.
macro_rules! recalled {
    ($self:ident, $request:expr, $kind:path) => {
        match $self.recall(&$request).await.and_then(|call| call.answer) {
            Some($kind(answer)) => Some(answer),
            _ => None,
        }
    };
}

impl HostCalls for Replay {
    fn act(&self, work: Work) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        Box::pin(self.perform(work, None))
    }

    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileAnswer, CallError>> {
        Box::pin(self.file(call))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        Box::pin(async move {
            let request = Request::Wait { condition: condition.clone(), timeout_ms };
            let end = match recalled!(self, request, Answer::Wait) {
                Some(answer) => answer,
                None => self.live.wait(condition.clone(), timeout_ms).await,
            };
            self.live.state.waited(&condition, end.is_ok());
            end
        })
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        Box::pin(async move {
            match recalled!(self, Request::Refresh(node.clone()), Answer::Refresh) {
                Some(answer) => answer,
                None => self.live.refresh(node).await,
            }
        })
    }

    fn topology(&self) -> BoxFuture<'_, Result<Topology, CallError>> {
        Box::pin(async {
            match recalled!(self, Request::Topology, Answer::Topology) {
                Some(answer) => answer,
                None => self.live.topology().await,
            }
        })
    }

    fn ask_job(&self, call: JobCall) -> BoxFuture<'_, Result<serde_json::Value, CallError>> {
        Box::pin(async move {
            match recalled!(self, Request::Job(call.clone()), Answer::Job) {
                Some(answer) => answer,
                None => self.live.ask_job(call).await,
            }
        })
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            match recalled!(self, Request::Sleep(duration_ms), Answer::Sleep) {
                // It is over where something else was asked since.
                Some(_) if self.is_repeating() => {}
                Some(end) => self.live.sleep_rest(end, duration_ms).await,
                None => self.live.sleep(duration_ms).await,
            }
        })
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        Box::pin(async {
            match recalled!(self, Request::Now, Answer::Now) {
                Some(now) => now,
                None => self.live.now().await,
            }
        })
    }

    fn refused(&self, call: &str) -> Option<CallError> {
        let mut past = self.past.lock().unwrap_or_else(PoisonError::into_inner);
        let is_it = |past: &mut PastCall| matches!(&past.request, Request::Refused(refused) if refused == call);
        match past.pop_front_if(is_it)?.answer {
            Some(Answer::Refused(why)) => {
                self.live.log.next_call();
                Some(why)
            }
            // Each is written down with its answer.
            _ => None,
        }
    }

    fn refuse(&self, call: &str, why: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        let call = call.to_owned();
        Box::pin(async move {
            if self.lacks_refusals && self.is_repeating() {
                return Ok(());
            }
            // What was refused before was answered by that: a run that did anything else diverges.
            self.recall(&Request::Refused(call.clone())).await;
            self.live.refuse(&call, why).await
        })
    }

    /// What was logged before isn't logged again.
    fn log(&self, level: LogLevel, text: String) {
        if !self.is_repeating() {
            self.live.log(level, text);
        }
    }

    fn progress(&self, text: String, part: Option<Part>) {
        if !self.is_repeating() {
            self.live.progress(text, part);
        }
    }

    fn is_repeating(&self) -> bool {
        !self.past.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
    }
}
