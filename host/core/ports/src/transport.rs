//! The [`Transport`] port: runs read-only queries and at-most-once actions on nodes.
use crate::{
    ActionId, BootId, BoxFuture, Exit, Fence, JobId, NodeHost, Nonce, OutputStream, PastAction,
    PrivateFile,
};
use std::time::Duration;

/// A command that only reads: not journalled, may run more than once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    /// Program and arguments; passed as data, no shell splits them.
    pub argv: Vec<String>,
    /// The time limit of the query.
    pub timeout: Duration,
    /// More bytes than this on either stream are an error.
    pub max_output_bytes: usize,
    /// Files that exist while the query runs. Their placeholders in `argv` become their paths.
    pub private_files: Vec<PrivateFile>,
}

/// The exit status and output of a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueryOutput {
    /// How it ended.
    pub exit: Exit,
    /// All of its standard output.
    pub stdout: Vec<u8>,
    /// All of its standard error.
    pub stderr: Vec<u8>,
}

/// What an action runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Program {
    /// A program with its arguments; no shell splits them.
    Argv(Vec<String>),
    /// A script's text.
    Script {
        /// The whole text, in whatever encoding.
        text: Vec<u8>,
        /// The interpreter; empty: the text's own shebang, else `sh`.
        interpreter: String,
        /// The script's arguments.
        args: Vec<String>,
    },
}

/// Parses a script's first line as the kernel would: a program and at most one argument. This is
/// done here because the file may be on a file system that forbids execution.
pub fn shebang(text: &[u8]) -> Option<Vec<String>> {
    let line = text.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?;
    let line = String::from_utf8_lossy(line);
    let line = line.trim();
    let (program, argument) = line.split_once([' ', '\t']).unwrap_or((line, ""));
    if program.is_empty() {
        return None;
    }
    let argument = argument.trim();
    Some(
        [program, argument]
            .iter()
            .filter(|word| !word.is_empty())
            .map(|word| (*word).to_owned())
            .collect(),
    )
}

/// One thing to do at most once on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// Its id: the name of its directory on the node.
    pub id: ActionId,
    /// The hexadecimal digest of the request, excluding anything that may be secret. The claim on
    /// the node is valid only for this digest.
    pub digest: String,
    /// What it runs.
    pub program: Program,
    /// Its standard input.
    pub stdin: Vec<u8>,
    /// Variables added to its environment.
    pub env: Vec<(String, String)>,
    /// Ended by its supervisor after this many milliseconds, with its process group.
    pub timeout_ms: Option<u64>,
    /// Files that exist while the action runs. Their placeholders in the arguments become their
    /// paths.
    pub private_files: Vec<PrivateFile>,
    /// Tells other jobs that this job works on the node. `None` if the node keeps serving, or
    /// nothing runs there.
    pub fence: Option<Fence>,
    /// Has the node refuse the action if another copy of the job has run something there that this
    /// copy doesn't know of. `None`: no check is needed.
    pub known_actions: Option<KnownActions>,
    /// It gets a secret argument, which it may print. So the node keeps no output if it is lost.
    pub has_secrets: bool,
}

/// The actions on one node, in one stage, that a copy of a job can account for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownActions {
    /// All actions of other attempts up to this one.
    pub attempt: u32,
    /// The actions of the present attempt up to this sequence number.
    pub seq: u32,
}

/// How an action ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ActionEnd {
    /// It ran to its end.
    Exited(Exit),
    /// Its time limit passed and it was ended.
    TimedOut {
        /// The limit in milliseconds.
        limit_ms: u64,
    },
    /// It can't be known whether or how it ended.
    Lost(String),
}

/// Receives the events of a running action.
pub trait ActionListener: Send + Sync {
    /// Receives the next bytes of a stream, each byte once and in order. On error, the listener
    /// must store none of them; the same bytes are offered again until it succeeds.
    fn on_output(&self, stream: OutputStream, bytes: &[u8]) -> Result<(), String>;
    /// Called once per attachment, when the action is claimed on the node and nobody else can start
    /// it.
    fn on_claimed(&self);
    /// Called when there is currently no connection. `text` is one line for the operator.
    fn on_disconnected(&self, text: &str);
    /// Called when the connection is back, or still there. `text` is one line for the operator.
    fn on_attached(&self, text: &str) {
        self.on_disconnected(text);
    }
    /// Returns `false` if the action must not be delivered again after a broken connection. It is
    /// attached to if an earlier delivery has started it, and else never starts.
    fn may_deliver(&self) -> bool {
        true
    }
    /// Returns `true` if the action takes its node down, so that the connection is expected to
    /// break.
    fn expects_disconnect(&self) -> bool {
        false
    }
}

/// The kinds of [`TransportError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransportErrorKind {
    /// Name not found, refused, no route, timed out.
    Unreachable,
    /// The host key is unknown, changed or revoked.
    HostKey,
    /// No method or key was accepted.
    Authentication,
    /// The connection ended.
    Disconnected,
    /// The time limit of a query passed.
    TimedOut,
    /// A query printed more than its limit.
    TooMuchOutput,
    /// The node lacks what an action needs: `sh`, a writable home, …
    Node,
    /// What lies on the node under an action's name belongs to another action.
    Foreign,
    /// Another job works on the node. Nothing was started there.
    Fenced,
    /// sudo doesn't let the login become the user that `--sudo` names.
    Sudo,
    /// A directive or a file of the client's configuration can't be used.
    Configuration,
    /// The operator's own machine failed (a full disk under the outputs).
    Local,
}

impl TransportErrorKind {
    /// Returns `true` if the machine does not answer, as when it is switched off.
    pub fn is_no_answer(self) -> bool {
        matches!(self, Self::Unreachable | Self::Disconnected | Self::TimedOut)
    }

    /// Returns `true` if the machine may be booting. It refuses connections at first, and then
    /// logins.
    pub fn may_be_booting(self) -> bool {
        self.is_no_answer() || self == Self::Authentication
    }
}

/// A failure to reach or use a node, with enough detail for the operator to fix it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{host}: {message}")]
pub struct TransportError {
    /// Name or address, as given.
    pub host: String,
    /// The kind of failure.
    pub kind: TransportErrorKind,
    /// What happened, with user, methods and keys where they matter. No secrets.
    pub message: String,
    /// How to fix it. Empty if the message is enough.
    pub hint: String,
}

/// A connected node that is ready for one action.
pub trait ReadyNode: Send {
    /// Returns the identity of the node's current boot.
    fn boot(&self) -> &BootId;

    /// Starts an action, or attaches to it if it has started, and waits for its end. Reconnects and
    /// reattaches if the connection breaks.
    ///
    /// Dropping the future leaves the action running. An error means that the action was not
    /// started and never will be.
    fn run_action<'a>(
        self: Box<Self>,
        action: &'a Action,
        listener: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>
    where
        Self: 'a;
}

/// Runs commands on nodes.
pub trait Transport: Send + Sync {
    /// Runs a command that only reads, on a connection that may be shared. It may run twice.
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<QueryOutput, TransportError>>;

    /// Connects to a node for one action. Sends nothing that could start the action.
    fn prepare_action<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>>;

    /// Attaches to an action that an earlier process journalled but did not follow to its end with
    /// [`ReadyNode::run_action`]. Reads its output from the first byte.
    ///
    /// If the action was never started, it never will be, and an error is returned.
    fn reattach<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
        listener: &'a dyn ActionListener,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>;

    /// Kills a lost action's program and process group if it still runs, and ensures that it never
    /// starts again.
    fn kill_action<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>>;

    /// Removes an ended action's outputs from the node, once its end is journalled. One that was
    /// never started never will be.
    fn remove_action<'a>(
        &'a self,
        target: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>>;

    /// Removes everything that a job left on the node, except a mark that prevents the job from
    /// starting anything more there.
    fn remove_job<'a>(
        &'a self,
        target: &'a NodeHost,
        job: &'a JobId,
        nonce: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>>;

    /// Closes the connection to a node once its current users are done. A later call connects
    /// again. The default is for transports without connections.
    fn release_connection(&self, _target: &NodeHost) {}

    /// Returns how many nodes it logs in to at a time; `None` if there is no such limit.
    fn max_concurrent_logins(&self) -> Option<usize> {
        None
    }
}
