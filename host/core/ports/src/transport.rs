//! Reaching nodes.
use crate::{
    ActionId, Boot, BoxFuture, Exit, Fence, JobId, NodeHost, Nonce, PastAction, PrivateFile, Stream,
};
use std::time::Duration;

/// A command that only reads: not journalled, may run more than once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    /// Program and arguments; passed as data, no shell splits them.
    pub argv: Vec<String>,
    /// After this long the answer is a timeout.
    pub timeout: Duration,
    /// More bytes than this on either stream are an error.
    pub max_output: usize,
    /// Files that are there while it runs; a word of `argv` that stands for one becomes its path.
    pub private: Vec<PrivateFile>,
}

/// What a query printed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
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

/// One thing to do at most once on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// Its id: the name of its directory on the node.
    pub id: ActionId,
    /// Of what is asked, in hexadecimal and without what may be secret: its claim on the node is
    /// for this and nothing else.
    pub digest: String,
    /// What it runs.
    pub program: Program,
    /// Its standard input.
    pub stdin: Vec<u8>,
    /// Variables added to its environment.
    pub env: Vec<(String, String)>,
    /// Ended by its supervisor after this many milliseconds, with its process group.
    pub timeout_ms: Option<u64>,
    /// Files that are there while it runs; an argument that stands for one becomes its path.
    pub private: Vec<PrivateFile>,
    /// Tells other jobs that this one is at work on the node; none: the node goes on serving, or
    /// nothing runs there.
    pub fence: Option<Fence>,
    /// Has the node refuse the action if another copy of the job has run something there that this
    /// copy doesn't know of. `None`: no check is needed.
    pub known: Option<KnownActions>,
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

/// Told what happens while an action runs.
pub trait ActionWatch: Send + Sync {
    /// The next bytes of a stream; each byte comes once and in order. After an error, which must
    /// have kept nothing of them, the same bytes come again, until they can be kept.
    fn output(&self, stream: Stream, bytes: &[u8]) -> Result<(), String>;
    /// The node has the action: nobody else starts it. Told once for each attachment.
    fn claimed(&self);
    /// There is no connection, for now: one line for the person who watches.
    fn connection(&self, text: &str);
    /// There is one again, or still: the same.
    fn attached(&self, text: &str) {
        self.connection(text);
    }
    /// Returns `false` if the action must not be delivered again after a broken connection. It is
    /// attached to if an earlier delivery has started it, and else never starts.
    fn may_deliver(&self) -> bool {
        true
    }
    /// Whether the action is to take its node down, so that its connection has to break.
    fn goes_down(&self) -> bool {
        false
    }
}

/// What went wrong on the way to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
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
    /// Another job is at work on the node; nothing was begun there.
    Fenced,
    /// sudo doesn't let the login become the user that `--sudo` names.
    Sudo,
    /// A directive or a file of the client's configuration can't be used.
    Configuration,
    /// The operator's own machine failed (a full disk under the outputs).
    Local,
}

/// A fault on the way to a node, told so that a person can act on it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{host}: {message}")]
pub struct TransportError {
    /// Name or address, as given.
    pub host: String,
    /// What kind of fault.
    pub kind: FaultKind,
    /// What happened, with user, methods and keys where they matter. No secrets.
    pub message: String,
    /// What to do about it; empty where nothing better than the message can be said.
    pub hint: String,
}

/// A node that waits for an action.
pub trait ReadyNode: Send {
    /// Which boot of it this is.
    fn boot(&self) -> &Boot;

    /// Starts an action, or attaches to it where it has started, and stays until it ended;
    /// reconnects and attaches again when the connection breaks. Dropping the future leaves the
    /// action running. An error means that it wasn't started and never will be.
    fn act<'a>(
        self: Box<Self>,
        action: &'a Action,
        watch: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>
    where
        Self: 'a;
}

/// Runs commands on nodes.
pub trait Transport: Send + Sync {
    /// Runs a command that only reads, once, on a connection that may be shared.
    fn query<'a>(
        &'a self,
        target: &'a NodeHost,
        query: Query,
    ) -> BoxFuture<'a, Result<Answer, TransportError>>;

    /// Opens the way for one action. Nothing that could start one reaches the node.
    fn ready<'a>(
        &'a self,
        target: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Box<dyn ReadyNode + 'a>, TransportError>>;

    /// Goes on with an action that a process before this one has written down, as far as
    /// [`ReadyNode::act`] hadn't come with it: attaches to it, from the first byte of its output
    /// on. Where nobody has started it, nobody ever will: that is the error.
    fn take_up<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
        watch: &'a dyn ActionWatch,
    ) -> BoxFuture<'a, Result<ActionEnd, TransportError>>;

    /// Ends the program of an action that was lost, with its process group, if it still runs, and
    /// sees to it that it never starts again.
    fn end<'a>(
        &'a self,
        target: &'a NodeHost,
        past: &'a PastAction,
    ) -> BoxFuture<'a, Result<(), TransportError>>;

    /// Removes an ended action's outputs from the node, once its end is journalled. One that was
    /// never started never will be.
    fn forget<'a>(
        &'a self,
        target: &'a NodeHost,
        id: &'a ActionId,
    ) -> BoxFuture<'a, Result<(), TransportError>>;

    /// Removes everything that a job left on the node, but for a mark: nothing of the job is
    /// started there any more.
    fn forget_job<'a>(
        &'a self,
        target: &'a NodeHost,
        job: &'a JobId,
        nonce: Option<Nonce>,
    ) -> BoxFuture<'a, Result<(), TransportError>>;
}
