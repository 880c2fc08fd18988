//! Ports for running a command's component, and for the calls that it makes to the host.
use crate::{
    ActionOutcome, ActionRequest, BoxFuture, CallError, CqlCall, FileCall, FileResponse, JmxAnswer,
    JmxCall, JobCall, JobValues, LogLevel, Outcome, PeerRead, PeerScript, ProgressCount, Secret,
};
use quorate_contract::{
    Condition, CqlRows, JMX_UNAVAILABLE, Manifest, NodeFacts, PlanContext, PlanDocument,
    ResultNote, RunContext, RunResult,
};
use std::{fmt, sync::Arc};

/// A loaded command component.
pub trait CommandHost: Send + Sync {
    /// Returns the component's manifest. Runs no guest code.
    fn manifest(&self) -> &Manifest;
    /// Returns `true` if it imports `cql` or `cql-change`.
    fn uses_cql(&self) -> bool {
        false
    }
    /// Returns `true` if it may run nodetool as the job configures it.
    fn uses_nodetool(&self) -> bool {
        false
    }
    /// SHA-256 of the component's bytes, in lower-case hexadecimal.
    fn digest(&self) -> &str;
    /// Asks the component for its stages.
    fn plan(&self, context: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>>;
    /// Runs the component for one node, in an instance of its own. Dropping the future ends the
    /// guest.
    fn run(&self, input: RunInput, calls: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome>;
}

/// The version of the stubs that replace randomness, clocks and environment for components: the
/// generator, the order of its seeds, the clocks' values and all other WASI answers. It also
/// covers the calls of the building blocks.
///
/// Raise it when any of these changes, because earlier runs can then no longer be replayed.
pub const STUBS_VERSION: u32 = 1;

/// The input of a command's run on one node.
#[derive(Clone, Debug, PartialEq)]
pub struct RunInput {
    /// Seeds the guest's random sources: the same for every replay of the run.
    pub seed: u64,
    /// The guest's clocks begin here: milliseconds since 1970.
    pub now_ms: u64,
    /// The node.
    pub node: NodeFacts,
    /// The job expects the node to go down in this run, so `service` may stop and start it.
    pub counts_as_out: bool,
    /// Everything else.
    pub context: RunContext,
}

/// The role in which a component is loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ComponentKind {
    /// A command.
    Command,
    /// A strategy.
    Strategy,
}

/// `command` or `strategy`.
impl fmt::Display for ComponentKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Command => "command",
            Self::Strategy => "strategy",
        })
    }
}

/// A component that can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{kind} {command}: {message}")]
pub struct CommandError {
    /// The role in which it was to be used.
    pub kind: ComponentKind,
    /// The name of the command or strategy, or the file where it has none yet.
    pub command: String,
    /// What is wrong.
    pub message: String,
    /// The argument for which the command has refused to plan.
    pub argument: Option<ArgumentFault>,
}

/// The argument of a command that has caused an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArgumentFault {
    /// The argument's name.
    pub name: String,
    /// One value of a repeated argument, or its key. It may hold a secret, so it is never shown.
    pub value: Option<String>,
}

/// All calls that a running component can make. The component host forwards imports to this trait
/// and performs no effects itself.
pub trait HostCalls: Send + Sync {
    /// Runs an action on the current node and waits for its end.
    fn run_action(&self, work: ActionRequest) -> BoxFuture<'_, Result<ActionOutcome, CallError>>;
    /// Reads or changes a file on the current node. A host that serves no files denies the call.
    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileResponse, CallError>> {
        let reason = format!("cannot access {}: file calls are not available", call.path);
        Box::pin(std::future::ready(Err(CallError::Denied(reason))))
    }
    /// Runs a script on a target of the job. A host that reaches no peers denies the call.
    fn peer_script(&self, script: PeerScript) -> BoxFuture<'_, Result<ActionOutcome, CallError>> {
        let reason = format!("cannot reach {}: peer calls are not available", script.node);
        Box::pin(std::future::ready(Err(CallError::Denied(reason))))
    }
    /// Reads a file on a target of the job. A host that reaches no peers denies the call.
    fn peer_read(&self, read: PeerRead) -> BoxFuture<'_, Result<Secret, CallError>> {
        let reason = format!("cannot reach {}: peer calls are not available", read.node);
        Box::pin(std::future::ready(Err(CallError::Denied(reason))))
    }
    /// Runs a CQL statement. A host without CQL denies the call.
    fn cql(&self, call: CqlCall) -> BoxFuture<'_, Result<CqlRows, CallError>> {
        let reason = format!("{} calls are not available", call.interface());
        Box::pin(std::future::ready(Err(CallError::Denied(reason))))
    }
    /// Reads MBeans. A host without JMX answers `jmx-unavailable`.
    fn jmx(&self, call: JmxCall) -> BoxFuture<'_, Result<JmxAnswer, CallError>> {
        let (code, message) = (JMX_UNAVAILABLE.into(), format!("{call}: JMX is not available"));
        Box::pin(std::future::ready(Err(CallError::Other { code, message })))
    }
    /// Waits for a condition of the current node.
    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<quorate_contract::WaitResult, CallError>>;
    /// Reads a node's facts again.
    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>>;
    /// The nodes as the job knows them.
    fn topology(&self) -> BoxFuture<'_, Result<quorate_contract::Topology, CallError>>;
    /// Handles a call about ranges, claims, repairs, tunables or machines. Returns the contract's
    /// document.
    fn job_call(&self, call: JobCall) -> BoxFuture<'_, Result<serde_json::Value, CallError>>;
    /// Sleeps.
    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()>;
    /// The time now, in milliseconds since 1970.
    fn now(&self) -> BoxFuture<'_, u64>;
    /// Returns the error with which the host refused this call in the run being replayed. Returns
    /// `None` if the call was not refused then, or is new.
    ///
    /// Check this first, because a newer host may support the call.
    fn recorded_refusal(&self, call: &str) -> Option<CallError>;
    /// Journals that the host refuses a call, such as `shell.run`. The component's next steps may
    /// depend on the refusal.
    fn record_refusal(&self, call: &str, reason: CallError)
    -> BoxFuture<'_, Result<(), CallError>>;
    /// Journals the notes that the run has returned. A host without a journal logs them.
    fn record_notes(&self, notes: Vec<ResultNote>) -> BoxFuture<'_, Result<(), CallError>> {
        for note in notes {
            self.log(LogLevel::Info, format!("note on the result: {}", note.text()));
        }
        Box::pin(std::future::ready(Ok(())))
    }
    /// Returns the job's targets and the values of earlier stages. A host without a job has none.
    fn job_values(&self) -> Arc<JobValues> {
        Arc::default()
    }
    /// Takes the result of a run that is about to end. A host without a job logs it.
    fn set_result(&self, result: RunResult) {
        self.log(LogLevel::Info, format!("result: {}", serde_json::json!(result)));
    }
    /// Logs a line for the operator.
    fn log(&self, level: LogLevel, text: String);
    /// Reports the node's current activity in a short phrase, with its progress if known.
    fn progress(&self, text: String, part: Option<ProgressCount>);
    /// Returns `true` while an interrupted run is replayed and calls get their recorded answers.
    fn is_replaying(&self) -> bool;
    /// Returns `true` on a mock node of `plugin test`, where a call leaves nothing to read back.
    fn is_mock_node(&self) -> bool {
        false
    }
}
