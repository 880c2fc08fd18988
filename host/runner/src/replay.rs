//! The entry point of a run's host calls. After an interruption, the component starts again and
//! gets the journalled answers, until it makes a call that has none. That call and all later ones
//! go to `NodeCalls`.
mod file_call_steps;

use crate::{
    action_io::{output_storage::RunOutputs, upload_content::Payload},
    host_calls::NodeCalls,
    host_calls::login_slot::LoginSlot,
    past_calls::PastCalls,
};
use parking_lot::{Mutex, MutexGuard};
use quorate_contract::{
    Condition, CqlRows, NodeFacts, ResultNote, RunResult, Topology, WaitResult,
};
use quorate_journal::{CallAnswer, CallRequest, JobCall, JobValues, PastCall, RunHistory};
use quorate_ports::{
    ActionOutcome, ActionRequest, BoxFuture, CallError, CqlCall, FileCall, FileResponse, HostCalls,
    JmxAnswer, JmxCall, JmxOperation, JmxRequest, LogLevel, Outcome, PeerRead, PeerScript,
    ProgressCount, Secret,
};
use std::sync::Arc;
use tokio::sync::watch;

/// Answers a run's host calls: first from the journal, then live. A new run has no journalled
/// calls.
pub(crate) struct Replay {
    calls: NodeCalls,
    past: PastCalls,
    /// The run started before refusals were journalled.
    lacks_refusals: bool,
    values: Arc<JobValues>,
    result: Mutex<Option<RunResult>>,
    /// The changes over JMX that were lost, and have not succeeded since.
    lost_operations: Mutex<Vec<JmxCall>>,
    is_waiting: watch::Sender<bool>,
}

impl Replay {
    /// Creates the handler for a new run.
    pub(crate) fn new(calls: NodeCalls, values: Arc<JobValues>) -> Self {
        Self {
            calls,
            past: PastCalls::default(),
            lacks_refusals: false,
            values,
            result: Mutex::default(),
            lost_operations: Mutex::default(),
            is_waiting: watch::Sender::new(false),
        }
    }

    /// Creates the handler for an interrupted run.
    pub(crate) fn from_history(
        calls: NodeCalls,
        values: Arc<JobValues>,
        history: RunHistory,
    ) -> Self {
        calls.state.resume(&history.calls);
        let lacks_refusals = history.start.settings.is_none();
        Self { past: PastCalls::new(history.calls), lacks_refusals, ..Self::new(calls, values) }
    }

    /// Returns `true` if the effect of the command is unknown, or an earlier attempt may still run.
    pub(crate) fn has_unknown_effects(&self) -> bool {
        let live = &self.calls;
        live.state.has_lost_calls()
            || live.actions.handed_on.has_leftover()
            || !self.lost_operations().is_empty()
    }

    /// Returns the value and report of a run that has ended, if it has any.
    pub(crate) fn take_result(&self) -> Option<RunResult> {
        self.result.lock().take()
    }

    /// Returns the node's stored outputs.
    pub(crate) fn outputs(&self) -> Arc<RunOutputs> {
        self.calls.access.outputs.clone()
    }

    /// Returns a signal that is `true` while the run sleeps or waits, and so has nothing to finish.
    pub(crate) fn wait_signal(&self) -> watch::Receiver<bool> {
        self.is_waiting.subscribe()
    }

    /// Returns the run's login slot.
    pub(crate) fn login_slot(&self) -> &LoginSlot {
        &self.calls.access.login_slot
    }

    /// Returns the command's outcome, unless the node's condition contradicts it.
    pub(crate) async fn check_outcome(&self, outcome: Outcome) -> Outcome {
        match &self.calls.actions.checks {
            Some(checks) => Box::pin(checks.after_command(outcome)).await,
            None => outcome,
        }
    }

    /// Ends the run. A replay that left out a journalled call diverges here.
    pub(crate) async fn finish(&self) {
        if let Err(divergence) = self.past.finish() {
            self.calls.log.abort_diverged(divergence).await;
        }
        self.calls.actions.terminate_earlier_attempts().await;
        self.calls.log.finish();
    }

    /// Runs an action, reattaches to it, or returns its journalled result.
    async fn run_or_replay_action(
        &self,
        work: ActionRequest,
        payload: Option<Payload>,
    ) -> Result<ActionOutcome, CallError> {
        let work = self.past.with_journalled_script(work);
        let kind = work.kind.clone();
        let end = match self.recall(&CallRequest::Act(work.clone())).await {
            Some(PastCall { answer: Some(CallAnswer::Act(answer)), .. }) => answer,
            Some(PastCall { tries, .. }) => self.calls.actions.run(work, tries, payload).await,
            None => self.calls.actions.run(work, Vec::new(), payload).await,
        };
        self.calls.state.note_action(&kind, &end);
        end
    }

    /// Passes over the intents of a change: one for each process that tried to send it. Returns
    /// the record of the last, if there was one.
    fn skip_intents(&self, intent: &CallRequest) -> Option<CallAnswer> {
        let mut last = None;
        while let Some(answer) = self.past.skip_intent(intent) {
            self.calls.log.next_call();
            last = Some(answer);
        }
        last
    }

    async fn waiting<T>(&self, wait: impl Future<Output = T>) -> T {
        self.is_waiting.send_replace(true);
        let end = wait.await;
        self.is_waiting.send_replace(false);
        end
    }

    fn lost_operations(&self) -> MutexGuard<'_, Vec<JmxCall>> {
        self.lost_operations.lock()
    }

    /// Returns the journalled call that corresponds to `request`, or `None` if the call is new.
    /// Never returns if the journal holds a different call.
    async fn recall(&self, request: &CallRequest) -> Option<PastCall> {
        // The other calls may wait for a long time without logging in.
        if !matches!(request, CallRequest::Act(_) | CallRequest::Now | CallRequest::Topology) {
            self.login_slot().free();
        }
        let call = match self.past.recall(request) {
            Ok(call) => call?,
            Err(divergence) => self.calls.log.abort_diverged(divergence).await,
        };
        if call.answer.is_some() {
            self.calls.log.next_call();
        }
        Some(call)
    }
}

/// Returns the journalled answer to a request, if there is one of the given kind.
macro_rules! recalled {
    ($self:ident, $request:expr, $kind:path) => {
        match $self.recall(&$request).await.and_then(|call| call.answer) {
            Some($kind(answer)) => Some(answer),
            _ => None,
        }
    };
}

impl HostCalls for Replay {
    fn run_action(&self, work: ActionRequest) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        Box::pin(self.run_or_replay_action(work, None))
    }

    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileResponse, CallError>> {
        Box::pin(self.file_call(call))
    }

    fn peer_script(&self, script: PeerScript) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        Box::pin(async move {
            match recalled!(self, CallRequest::PeerScript(script.clone()), CallAnswer::PeerScript) {
                Some(answer) => answer,
                None => self.calls.peers.run_script(script).await,
            }
        })
    }

    fn peer_read(&self, read: PeerRead) -> BoxFuture<'_, Result<Secret, CallError>> {
        Box::pin(async move {
            match recalled!(self, CallRequest::PeerRead(read.clone()), CallAnswer::PeerRead) {
                Some(digest) => Ok(self.calls.peers.read_again(&read, &digest?).await),
                None => self.calls.peers.read(read).await,
            }
        })
    }

    fn jmx(&self, call: JmxCall) -> BoxFuture<'_, Result<JmxAnswer, CallError>> {
        Box::pin(async move {
            let intent = self.skip_intents(&CallRequest::JmxIntent(call.clone()));
            let recalled = recalled!(self, CallRequest::Jmx(call.clone()), CallAnswer::Jmx);
            let answer = match (recalled, intent) {
                (Some(answer), _) => answer,
                (None, Some(intent)) => {
                    self.calls.close_interrupted_jmx(call.clone(), &intent).await
                }
                (None, None) => self.calls.jmx(call.clone()).await,
            };
            match &answer {
                Ok(_) => self.lost_operations().retain(|lost| *lost != call),
                // It changes no data, and the plugin can see whether the repairs have ended.
                Err(_) if call.request == JmxRequest::Invoke(JmxOperation::TerminateRepairs) => {}
                Err(error) => self.lost_operations().extend(error.is_lost().then_some(call)),
            }
            answer
        })
    }

    fn cql(&self, call: CqlCall) -> BoxFuture<'_, Result<CqlRows, CallError>> {
        Box::pin(async move {
            self.skip_intents(&CallRequest::CqlIntent(call.clone()));
            match recalled!(self, CallRequest::Cql(call.clone()), CallAnswer::Cql) {
                Some(answer) => answer,
                None => self.calls.cql(call).await,
            }
        })
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        Box::pin(async move {
            let request = CallRequest::Wait { condition: condition.clone(), timeout_ms };
            let end = match recalled!(self, request, CallAnswer::Wait) {
                Some(answer) => answer,
                None => self.waiting(self.calls.wait(condition.clone(), timeout_ms)).await,
            };
            self.calls.state.note_wait(&condition, end.is_ok());
            end
        })
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        Box::pin(async move {
            match recalled!(self, CallRequest::Refresh(node.clone()), CallAnswer::Refresh) {
                Some(answer) => answer,
                None => self.calls.refresh(node).await,
            }
        })
    }

    fn topology(&self) -> BoxFuture<'_, Result<Topology, CallError>> {
        Box::pin(async {
            match recalled!(self, CallRequest::Topology, CallAnswer::Topology) {
                Some(answer) => answer,
                None => self.calls.topology().await,
            }
        })
    }

    fn job_call(&self, call: JobCall) -> BoxFuture<'_, Result<serde_json::Value, CallError>> {
        Box::pin(async move {
            match recalled!(self, CallRequest::Job(call.clone()), CallAnswer::Job) {
                Some(answer) => answer,
                None if matches!(call, JobCall::Claim(_)) => {
                    self.waiting(self.calls.job_call(call)).await
                }
                None => self.calls.job_call(call).await,
            }
        })
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            match recalled!(self, CallRequest::Sleep(duration_ms), CallAnswer::Sleep) {
                // A later call is journalled, so the sleep is over.
                Some(_) if self.is_replaying() => {}
                Some(end) => self.waiting(self.calls.sleep_remaining(end, duration_ms)).await,
                None => self.waiting(self.calls.sleep(duration_ms)).await,
            }
        })
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        Box::pin(async {
            match recalled!(self, CallRequest::Now, CallAnswer::Now) {
                Some(now) => now,
                None => self.calls.now().await,
            }
        })
    }

    fn recorded_refusal(&self, call: &str) -> Option<CallError> {
        let why = self.past.recall_refusal(call)?;
        self.calls.log.next_call();
        Some(why)
    }

    fn record_refusal(&self, call: &str, why: CallError) -> BoxFuture<'_, Result<(), CallError>> {
        let call = call.to_owned();
        Box::pin(async move {
            if self.lacks_refusals && self.is_replaying() {
                return Ok(());
            }
            // `refused` has replayed any journalled refusal, so a journalled call here is a
            // divergence.
            self.recall(&CallRequest::Refused(call.clone())).await;
            self.calls.record_refusal(&call, why).await
        })
    }

    /// Skips lines during the replay, since they are journalled already.
    fn log(&self, level: LogLevel, text: String) {
        if !self.is_replaying() {
            self.calls.log(level, text);
        }
    }

    fn record_notes(&self, notes: Vec<ResultNote>) -> BoxFuture<'_, Result<(), CallError>> {
        self.calls.record_notes(notes)
    }

    fn job_values(&self) -> Arc<JobValues> {
        self.values.clone()
    }

    fn set_result(&self, result: RunResult) {
        *self.result.lock() = Some(result);
    }

    fn progress(&self, text: String, part: Option<ProgressCount>) {
        if !self.is_replaying() {
            self.calls.progress(text, part);
        }
    }

    fn is_replaying(&self) -> bool {
        !self.past.is_empty()
    }
}
