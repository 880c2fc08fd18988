//! Running a command's component, and what the component may ask for.
use crate::{
    ActionOutcome, BoxFuture, CallError, FileAnswer, FileCall, JobCall, LogLevel, Outcome, Part,
    Work,
};
use quorate_contract::{Condition, Manifest, NodeFacts, PlanContext, PlanDocument, RunContext};
use std::{fmt, sync::Arc};

/// One command, loaded.
pub trait CommandHost: Send + Sync {
    /// What the component says of itself. No guest code runs for it.
    fn manifest(&self) -> &Manifest;
    /// SHA-256 of the component's bytes, in lower-case hexadecimal.
    fn digest(&self) -> &str;
    /// Asks the component for its stages.
    fn plan(&self, context: PlanContext) -> BoxFuture<'_, Result<PlanDocument, CommandError>>;
    /// Runs the component for one node, in an instance of its own. Dropping the future ends the
    /// guest.
    fn run(&self, input: RunInput, calls: Arc<dyn HostCalls>) -> BoxFuture<'_, Outcome>;
}

/// The version of what components find in place of chance, clocks and environment: the generator
/// and the order of its seeds, where clocks stand, what else WASI answers. Whoever changes one of
/// these raises it, since no run that began before can be repeated then.
pub const STUBS: u32 = 1;

/// What a run starts from.
#[derive(Clone, Debug, PartialEq)]
pub struct RunInput {
    /// Seeds the guest's random sources: the same for every replay of the run.
    pub seed: u64,
    /// The guest's clocks begin here: milliseconds since 1970.
    pub now_ms: u64,
    /// The node.
    pub node: NodeFacts,
    /// Everything else.
    pub context: RunContext,
}

/// What a component is loaded as.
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
    /// What it was to be used as.
    pub kind: ComponentKind,
    /// The name of the command or strategy, or the file where it has none yet.
    pub command: String,
    /// What is wrong.
    pub message: String,
}

/// Everything that a running component can ask for. The host of components turns imports into calls
/// of this and does nothing by itself.
pub trait HostCalls: Send + Sync {
    /// Runs an action on the current node and waits for its end.
    fn act(&self, work: Work) -> BoxFuture<'_, Result<ActionOutcome, CallError>>;
    /// Reads or changes a file on the current node. A host that serves no files denies the call.
    fn files(&self, call: FileCall) -> BoxFuture<'_, Result<FileAnswer, CallError>> {
        let why = format!("{}: this host serves no files", call.path);
        Box::pin(std::future::ready(Err(CallError::Denied(why))))
    }
    /// Waits for a condition of the current node.
    fn wait(
        &self,
        condition: Condition,
        timeout_ms: Option<u64>,
    ) -> BoxFuture<'_, Result<quorate_contract::WaitResult, CallError>>;
    /// Reads a node's facts anew.
    fn refresh(&self, node: String) -> BoxFuture<'_, Result<NodeFacts, CallError>>;
    /// The nodes as the job knows them.
    fn topology(&self) -> BoxFuture<'_, Result<quorate_contract::Topology, CallError>>;
    /// Ranges, claims and tunables; gives the contract's document.
    fn ask_job(&self, call: JobCall) -> BoxFuture<'_, Result<serde_json::Value, CallError>>;
    /// Sleeps.
    fn sleep(&self, duration_ms: u64) -> BoxFuture<'_, ()>;
    /// The time now, in milliseconds since 1970.
    fn now(&self) -> BoxFuture<'_, u64>;
    /// Why the host refused this call when the run that is repeated made it; none: it wasn't
    /// refused then, or is a new one. Asked first, since a newer host may understand the call.
    fn refused(&self, call: &str) -> Option<CallError>;
    /// Writes down that the host refuses a call, such as `shell.run`: what the component does next
    /// may follow from that.
    fn refuse(&self, call: &str, why: CallError) -> BoxFuture<'_, Result<(), CallError>>;
    /// A line for the person who watches.
    fn log(&self, level: LogLevel, text: String);
    /// What the node does now, in a short phrase, and how far it is, where that is known.
    fn progress(&self, text: String, part: Option<Part>);
    /// Whether calls are answered as they were before: this run repeats one that was cut off.
    fn is_repeating(&self) -> bool;
}
