//! Host calls of a component and their answers. Both are journalled, so that an interrupted run can
//! be replayed.
use crate::{
    ActionSecrets, BackupCall, CqlCall, DirectoryLimits, Exit, JmxAnswer, JmxCall, JmxRefusal,
    RepairCall,
    byte_encodings::{octets, text},
};
use core::fmt;
use quorate_contract::{Claim, Condition, CqlRows, NodeFacts, OnLost, Topology, WaitResult};
use serde::{Deserialize, Serialize};

/// A call that a component makes to the host.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CallRequest {
    /// An action on the node.
    Act(ActionRequest),
    /// Waits for a condition of the node.
    Wait {
        /// The condition.
        condition: Condition,
        /// Its limit in milliseconds.
        timeout_ms: Option<u64>,
    },
    /// Reads fresh facts of the node with this key.
    Refresh(String),
    /// The nodes as the job knows them.
    Topology,
    /// Sleeps for this many milliseconds.
    Sleep(u64),
    /// Reads the time.
    Now,
    /// A call that the job itself answers.
    Job(JobCall),
    /// A call of this name, such as `shell.run`, that the host refused before it had any effect.
    Refused(String),
    /// Runs a script on a target of the job.
    PeerScript(PeerScript),
    /// Reads a file on a target of the job.
    PeerRead(PeerRead),
    /// Runs a CQL statement.
    Cql(CqlCall),
    /// A change that is about to be sent. Its [`Self::Cql`] follows with the result; after a crash,
    /// another intent does.
    CqlIntent(CqlCall),
    /// Reads MBeans, sets an attribute, or invokes an operation.
    Jmx(JmxCall),
    /// A change that is about to be sent. Its [`Self::Jmx`] follows; it is never sent again.
    JmxIntent(JmxCall),
}

/// A call of `peer-script.query`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PeerScript {
    /// The key of the target.
    pub node: String,
    /// The whole script.
    #[serde(with = "text")]
    pub text: Vec<u8>,
    /// The interpreter; empty: the text's own shebang, else `sh`.
    pub interpreter: String,
    /// The script's arguments.
    pub args: Vec<String>,
    /// Variables added to the script's environment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub env: Vec<(String, String)>,
    /// The time limit in milliseconds; `None` for the host's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
}

impl PeerScript {
    /// Returns the same script as an action, for display.
    pub fn to_work(&self) -> ActionRequest {
        let Self { node: _, text, interpreter, args, env, timeout_ms } = self.clone();
        let (kind, on_lost) = (ActionKind::Script { text, interpreter, args }, OnLost::Fail);
        ActionRequest {
            kind,
            stdin: Vec::new(),
            env,
            secrets: ActionSecrets::default(),
            block: None,
            timeout_ms,
            on_lost,
            internal: false,
        }
    }
}

/// A call of `peer-files.read`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct PeerRead {
    /// The key of the target.
    pub node: String,
    /// The absolute path of the file.
    pub path: String,
    /// The size above which the file is refused.
    pub max_bytes: u64,
    /// The directories in which the file must be.
    #[serde(default, skip_serializing_if = "DirectoryLimits::is_unlimited")]
    pub limits: DirectoryLimits,
}

/// A call of `replicas`, `repairs`, `tunables` or `machines`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobCall {
    /// The keyspaces that the ring places.
    Keyspaces,
    /// The node's primary ranges of this keyspace.
    Ranges(String),
    /// A claim on replicas.
    Claim(Claim),
    /// Releases the claim; its replicas then rest for this many milliseconds.
    Release(u64),
    /// The arguments that operators have changed.
    Tunables,
    /// A call to the cluster's provider.
    Machine(MachineCall),
    /// A call about the job's repairs.
    Repairs(RepairCall),
    /// A call about the cluster's backups.
    Backups(BackupCall),
}

/// A call of `machines`. Nodes are named by their keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MachineCall {
    /// Creates the machine of the run's node.
    Create,
    /// Looks up the machine of a node.
    Find(String),
    /// Powers off the machine of a node.
    Stop(String),
    /// Deletes the machine of a node.
    Delete(String),
}

impl MachineCall {
    /// Returns the name of the function, and the node's key if the call has one.
    pub fn parts(&self) -> (&'static str, Option<&str>) {
        match self {
            Self::Create => ("create", None),
            Self::Find(key) => ("find", Some(key)),
            Self::Stop(key) => ("stop", Some(key)),
            Self::Delete(key) => ("delete", Some(key)),
        }
    }
}

/// The answer to a host call, exactly as the component received it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CallAnswer {
    /// To [`CallRequest::Act`].
    Act(Result<ActionOutcome, CallError>),
    /// To [`CallRequest::Wait`].
    Wait(Result<WaitResult, CallError>),
    /// To [`CallRequest::Refresh`].
    Refresh(Result<NodeFacts, CallError>),
    /// To [`CallRequest::Topology`].
    Topology(Result<Topology, CallError>),
    /// To [`CallRequest::Sleep`]: the end of the sleep, in milliseconds since 1970. Journalled
    /// before the sleep begins.
    Sleep(u64),
    /// To [`CallRequest::Now`]: milliseconds since 1970.
    Now(u64),
    /// To [`CallRequest::Job`]: the contract's document.
    Job(Result<serde_json::Value, CallError>),
    /// To [`CallRequest::Refused`].
    Refused(CallError),
    /// To [`CallRequest::PeerScript`].
    PeerScript(Result<ActionOutcome, CallError>),
    /// To [`CallRequest::PeerRead`]: the SHA-256 of the content. The content may hold passwords,
    /// so it is never journalled.
    PeerRead(Result<String, CallError>),
    /// To [`CallRequest::Cql`].
    Cql(Result<CqlRows, CallError>),
    /// To [`CallRequest::CqlIntent`]. The component does not see it.
    CqlIntent,
    /// To [`CallRequest::Jmx`].
    Jmx(Result<JmxAnswer, CallError>),
    /// To [`CallRequest::JmxIntent`]. The component does not see it.
    JmxIntent,
    /// To the [`CallRequest::JmxIntent`] of a write: the attribute's old value, as JSON.
    WriteIntent(String),
}

impl CallAnswer {
    /// Returns `true` if it only records that a change is about to be sent.
    pub fn is_intent(&self) -> bool {
        matches!(self, Self::CqlIntent | Self::JmxIntent | Self::WriteIntent(_))
    }

    /// Returns `true` if this kind of answer belongs to that kind of request.
    pub(crate) fn matches_request(&self, request: &CallRequest) -> bool {
        matches!(
            (request, self),
            (CallRequest::Act(_), Self::Act(_))
                | (CallRequest::Wait { .. }, Self::Wait(_))
                | (CallRequest::Refresh(_), Self::Refresh(_))
                | (CallRequest::Topology, Self::Topology(_))
                | (CallRequest::Sleep(_), Self::Sleep(_))
                | (CallRequest::Now, Self::Now(_))
                | (CallRequest::Job(_), Self::Job(_))
                | (CallRequest::Refused(_), Self::Refused(_))
                | (CallRequest::PeerScript(_), Self::PeerScript(_))
                | (CallRequest::PeerRead(_), Self::PeerRead(_))
                | (CallRequest::Cql(_), Self::Cql(_))
                | (CallRequest::CqlIntent(_), Self::CqlIntent)
                | (CallRequest::Jmx(_), Self::Jmx(_))
                | (CallRequest::JmxIntent(_), Self::JmxIntent | Self::WriteIntent(_))
        )
    }
}

/// An action that a component asks for on the current node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ActionRequest {
    /// Which permission it uses.
    pub kind: ActionKind,
    /// Standard input.
    #[serde(default, with = "octets", skip_serializing_if = "Vec::is_empty")]
    pub stdin: Vec<u8>,
    /// Variables added to its environment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub env: Vec<(String, String)>,
    /// The secrets that it gets.
    #[serde(default, skip_serializing_if = "ActionSecrets::is_empty")]
    pub secrets: ActionSecrets,
    /// Its own time limit in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// What to do when it is lost.
    #[serde(default)]
    pub on_lost: OnLost,
    /// Only the component gets the action's output.
    #[serde(default, skip_serializing_if = "is_false")]
    pub internal: bool,
    /// The call for which the host chose this action, such as `settings.read num_tokens`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub block: Option<String>,
}

fn is_false(value: &bool) -> bool {
    !value
}

/// The kinds of action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ActionKind {
    /// `shell`: a program and its arguments.
    Shell(Vec<String>),
    /// `nodetool`: its arguments; the host adds path, host, port and credentials.
    Nodetool(Vec<String>),
    /// `files`: a verb, a path and options. Content is named by its digest.
    Files(Vec<String>),
    /// `script`.
    Script {
        /// The whole text.
        #[serde(with = "text")]
        text: Vec<u8>,
        /// The interpreter; empty: the text's own shebang, else `sh`.
        interpreter: String,
        /// The script's arguments.
        args: Vec<String>,
    },
}

/// The part of an output stream that the component gets. The whole stream is on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct CapturedOutput {
    /// The first bytes.
    #[serde(default, with = "octets", skip_serializing_if = "Vec::is_empty")]
    pub head: Vec<u8>,
    /// The last bytes, if the stream was longer than the head.
    #[serde(default, with = "octets", skip_serializing_if = "Vec::is_empty")]
    pub tail: Vec<u8>,
    /// Bytes of the whole stream.
    pub total_bytes: u64,
}

impl CapturedOutput {
    /// Whether bytes between head and tail are missing.
    pub fn is_truncated(&self) -> bool {
        self.total_bytes > (self.head.len() + self.tail.len()) as u64
    }

    fn is_empty(&self) -> bool {
        self.total_bytes == 0
    }
}

/// How an action ended, for the component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ActionOutcome {
    /// Status or signal.
    pub exit: Exit,
    /// Standard output.
    #[serde(default, skip_serializing_if = "CapturedOutput::is_empty")]
    pub stdout: CapturedOutput,
    /// Standard error.
    #[serde(default, skip_serializing_if = "CapturedOutput::is_empty")]
    pub stderr: CapturedOutput,
}

/// The progress of a command on its node, in any unit: `done` of `total`, which is not 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgressCount {
    /// Units completed.
    pub done: u64,
    /// Units in all.
    pub total: u64,
    /// The time that the rest will take, if the command has estimated it.
    #[serde(default, rename = "left-ms", skip_serializing_if = "Option::is_none")]
    pub left_ms: Option<u64>,
}

impl ProgressCount {
    /// Returns the whole percentage, which is 100 only at the end.
    pub fn percent(self) -> u8 {
        let Self { done, total, .. } = self;
        (u128::from(done.min(total)) * 100 / u128::from(total.max(1))) as u8
    }
}

/// As a percentage.
impl fmt::Display for ProgressCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} %", self.percent())
    }
}

/// The failure of a host call. The variants are those of the contract's `error`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
pub enum CallError {
    /// Policy forbids it.
    #[error("denied: {0}")]
    Denied(String),
    /// The request makes no sense.
    #[error("invalid: {0}")]
    Invalid(String),
    /// The host gave up after this many milliseconds.
    #[error("timed out after {0} ms")]
    TimedOut(u64),
    /// The host gave up a wait for the node's health, or for another condition.
    #[error("timed out after {limit_ms} ms: {why}")]
    NotHealthy {
        /// After how many milliseconds.
        limit_ms: u64,
        /// The kind of the gate's failure.
        gate: String,
        /// The failure as text.
        why: String,
    },
    /// It is unknown whether the action ran.
    #[error("result unknown: {0}")]
    Lost(String),
    /// Anything else.
    #[error("{message}")]
    Other {
        /// A short error code.
        code: String,
        /// The message for the operator.
        message: String,
    },
    /// The failure of an action, with the output that the action had produced.
    #[error("{error}")]
    #[serde(rename = "printed")]
    WithOutput {
        /// The underlying failure.
        error: Box<Self>,
        /// Standard output.
        #[serde(default, skip_serializing_if = "CapturedOutput::is_empty")]
        stdout: CapturedOutput,
        /// Standard error.
        #[serde(default, skip_serializing_if = "CapturedOutput::is_empty")]
        stderr: CapturedOutput,
    },
}

impl CallError {
    /// The code of a read that has failed because Cassandra is starting. A component gets it as the
    /// `gate` of an error with the code `nodetool`, which released plugins expect.
    pub const STARTING: &'static str = "starting";

    /// Returns `true` if it is unknown whether the action ran.
    pub fn is_lost(&self) -> bool {
        match self {
            Self::Lost(_) => true,
            Self::WithOutput { error, .. } => error.is_lost(),
            Self::Denied(_)
            | Self::Invalid(_)
            | Self::TimedOut(_)
            | Self::NotHealthy { .. }
            | Self::Other { .. } => false,
        }
    }

    /// Attaches the action's output to the error, if there is any.
    #[must_use]
    pub fn with_output(self, stdout: CapturedOutput, stderr: CapturedOutput) -> Self {
        match stdout.is_empty() && stderr.is_empty() {
            true => self,
            false => Self::WithOutput { error: Box::new(self), stdout, stderr },
        }
    }
}

impl From<JmxRefusal> for CallError {
    fn from(refusal: JmxRefusal) -> Self {
        let JmxRefusal::Invalid(why) = refusal else {
            return Self::Other { code: "too-large".into(), message: refusal.to_string() };
        };
        Self::Invalid(why)
    }
}

/// One line that names the request, without its input and environment.
impl fmt::Display for CallRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Act(work) => match &work.kind {
                ActionKind::Shell(argv) => f.write_str(&argv.join(" ")),
                ActionKind::Nodetool(args) => write!(f, "nodetool {}", args.join(" ")),
                ActionKind::Files(words) => {
                    write!(f, "files {}", DirectoryLimits::strip(words).join(" "))
                }
                ActionKind::Script { text, .. } => {
                    let text = String::from_utf8_lossy(text);
                    write!(f, "script {:?}", text.lines().next().unwrap_or_default())
                }
            },
            Self::Wait { condition, .. } => {
                write!(f, "wait {}", condition.to_string().escape_debug())
            }
            Self::Job(JobCall::Keyspaces) => f.write_str("keyspaces"),
            Self::Job(JobCall::Ranges(keyspace)) => write!(f, "ranges {}", keyspace.escape_debug()),
            Self::Job(JobCall::Claim(claim)) => {
                write!(f, "lock replicas {}", claim.nodes.join(" ").escape_debug())
            }
            Self::Job(JobCall::Release(ms)) => write!(f, "unlock replicas, then wait {ms} ms"),
            Self::Job(JobCall::Tunables) => f.write_str("tunables"),
            Self::Job(JobCall::Backups(call)) => call.fmt(f),
            Self::Job(JobCall::Repairs(call)) => call.fmt(f),
            Self::Job(JobCall::Machine(call)) => match call.parts() {
                (verb, None) => write!(f, "machines {verb}"),
                (verb, Some(key)) => write!(f, "machines {verb} {}", key.escape_debug()),
            },
            Self::Cql(call) | Self::CqlIntent(call) => {
                write!(f, "{} {}", call.interface(), call.statement.replace(char::is_control, " "))
            }
            Self::Jmx(call) | Self::JmxIntent(call) => call.fmt(f),
            Self::Refresh(node) => write!(f, "refresh {node}"),
            Self::Topology => f.write_str("topology"),
            Self::Sleep(ms) => write!(f, "sleep {ms} ms"),
            Self::Now => f.write_str("time"),
            Self::Refused(call) => write!(f, "{call}, which was refused"),
            Self::PeerScript(PeerScript { node, text, .. }) => {
                let text = String::from_utf8_lossy(text);
                let first_line = text.lines().next().unwrap_or_default();
                write!(f, "peer-script {} {first_line:?}", node.escape_debug())
            }
            Self::PeerRead(PeerRead { node, path, .. }) => {
                write!(f, "peer-files read {} {path}", node.escape_debug())
            }
        }
    }
}

/// One line for the operator.
impl fmt::Display for CallAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PeerRead(Ok(digest)) => write!(f, "SHA-256 {digest}"),
            Self::Act(Ok(outcome)) | Self::PeerScript(Ok(outcome)) => write!(f, "{}", outcome.exit),
            Self::Wait(Ok(result)) => write!(f, "met after {} ms", result.waited_ms),
            Self::Refresh(Ok(facts)) => {
                let version = facts.version.as_deref().unwrap_or("an unknown version");
                write!(f, "{}, {version}, at {}", facts.state.0, facts.address)
            }
            Self::Topology(Ok(topology)) => write!(f, "{} nodes", topology.nodes.len()),
            Self::Job(Ok(document)) => write!(f, "{document}"),
            Self::Cql(Ok(result)) => write!(f, "rows: {}", result.rows.len()),
            Self::CqlIntent | Self::JmxIntent => f.write_str("about to be sent"),
            Self::WriteIntent(before) => write!(f, "about to replace {before}"),
            Self::Jmx(Ok(answer)) => answer.fmt(f),
            Self::Act(Err(error))
            | Self::Jmx(Err(error))
            | Self::Cql(Err(error))
            | Self::PeerScript(Err(error))
            | Self::PeerRead(Err(error))
            | Self::Job(Err(error))
            | Self::Wait(Err(error))
            | Self::Refresh(Err(error))
            | Self::Topology(Err(error))
            | Self::Refused(error) => write!(f, "{error}"),
            Self::Sleep(until) => write!(f, "until {until} ms"),
            Self::Now(now) => write!(f, "{now} ms"),
        }
    }
}
