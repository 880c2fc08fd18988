//! Polls a guest's host calls on the thread's stack instead of the guest's.
//!
//! Each guest has a stack of its own, and keeps every page of it that was ever touched. A host call
//! goes deep, down to an SSH handshake, so polling it there would cost that memory for every node.
use parking_lot::{Mutex, MutexGuard};
use quorate_contract::{
    Condition, CqlRows, NodeFacts, ResultNote, RunResult, Topology, WaitResult,
};
use quorate_ports::{
    ActionOutcome, ActionRequest, BoxFuture, CallError, CqlCall, FileCall, FileResponse, HostCalls,
    JmxAnswer, JmxCall, JobCall, JobValues, LogLevel, PeerRead, PeerScript, ProgressCount, Secret,
};
use std::{
    future::{pending, poll_fn},
    pin::pin,
    sync::Arc,
    task::ready,
};
use tokio::sync::oneshot;

/// Host calls that are handed to [`CallRelay::drive`]. A guest makes one call at a time.
pub(crate) struct CallRelay {
    calls: Arc<dyn HostCalls>,
    /// The call that the guest has just made.
    next_call: Mutex<Option<BoxFuture<'static, ()>>>,
}

impl CallRelay {
    pub(crate) fn new(calls: Arc<dyn HostCalls>) -> Arc<Self> {
        Arc::new(Self { calls, next_call: Mutex::new(None) })
    }

    /// Runs a guest that uses this relay, and its calls, in turn. Both are part of the returned
    /// future, so dropping it cancels a call at once.
    pub(crate) async fn drive<T>(&self, guest: impl Future<Output = T>) -> T {
        let mut guest = pin!(guest);
        let mut call: Option<BoxFuture<'static, ()>> = None;
        poll_fn(|context| {
            loop {
                if let Some(call) = &mut call {
                    ready!(call.as_mut().poll(context));
                }
                let end = guest.as_mut().poll(context);
                call = self.next_call().take();
                if end.is_ready() || call.is_none() {
                    return end;
                }
            }
        })
        .await
    }

    fn next_call(&self) -> MutexGuard<'_, Option<BoxFuture<'static, ()>>> {
        self.next_call.lock()
    }

    fn relay<T: Send + 'static>(
        &self,
        call: impl for<'a> FnOnce(&'a dyn HostCalls) -> BoxFuture<'a, T> + Send + 'static,
    ) -> BoxFuture<'_, T> {
        Box::pin(async move {
            let (calls, (reply, answer)) = (self.calls.clone(), oneshot::channel());
            *self.next_call() =
                Some(Box::pin(async move { drop(reply.send(call(&*calls).await)) }));
            match answer.await {
                Ok(answer) => answer,
                // The call was dropped together with the guest.
                Err(_) => pending().await,
            }
        })
    }
}

impl HostCalls for CallRelay {
    fn run_action(&self, work: ActionRequest) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        self.relay(|calls| calls.run_action(work))
    }

    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileResponse, CallError>> {
        self.relay(|calls| calls.files(call))
    }

    fn jmx(&self, call: JmxCall) -> BoxFuture<'_, Result<JmxAnswer, CallError>> {
        self.relay(|calls| calls.jmx(call))
    }

    fn cql(&self, call: CqlCall) -> BoxFuture<'_, Result<CqlRows, CallError>> {
        self.relay(|calls| calls.cql(call))
    }

    fn peer_script(&self, script: PeerScript) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        self.relay(|calls| calls.peer_script(script))
    }

    fn peer_read(&self, read: PeerRead) -> BoxFuture<'_, Result<Secret, CallError>> {
        self.relay(|calls| calls.peer_read(read))
    }

    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<WaitResult, CallError>> {
        self.relay(move |calls| calls.wait(condition, timeout_ms))
    }

    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>> {
        self.relay(|calls| calls.refresh(node))
    }

    fn topology(&self) -> BoxFuture<'_, Result<Topology, CallError>> {
        self.relay(|calls| calls.topology())
    }

    fn job_call(&self, call: JobCall) -> BoxFuture<'_, Result<serde_json::Value, CallError>> {
        self.relay(|calls| calls.job_call(call))
    }

    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()> {
        self.relay(move |calls| calls.sleep(duration_ms))
    }

    fn now(&self) -> BoxFuture<'_, u64> {
        self.relay(|calls| calls.now())
    }

    fn recorded_refusal(&self, call: &str) -> Option<CallError> {
        self.calls.recorded_refusal(call)
    }

    fn record_refusal(
        &self,
        call: &str,
        reason: CallError,
    ) -> BoxFuture<'_, Result<(), CallError>> {
        let call = call.to_owned();
        self.relay(move |calls| calls.record_refusal(&call, reason))
    }

    fn log(&self, level: LogLevel, text: String) {
        self.calls.log(level, text);
    }

    fn record_notes(&self, notes: Vec<ResultNote>) -> BoxFuture<'_, Result<(), CallError>> {
        self.relay(move |calls| calls.record_notes(notes))
    }

    fn job_values(&self) -> Arc<JobValues> {
        self.calls.job_values()
    }

    fn set_result(&self, result: RunResult) {
        self.calls.set_result(result);
    }

    fn progress(&self, text: String, part: Option<ProgressCount>) {
        self.calls.progress(text, part);
    }

    fn is_replaying(&self) -> bool {
        self.calls.is_replaying()
    }

    fn is_mock_node(&self) -> bool {
        self.calls.is_mock_node()
    }
}
