//! The facts that a preflight collects about nodes before a job changes anything.
//! `preflight_issues.rs` decides which of them matter.
use alloc::{collections::BTreeSet, string::String, vec::Vec};
use quorate_ring::NodeId;

/// The facts collected from a node's shell.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Probe {
    /// The user that everything runs as there; with `--sudo`, the one that sudo becomes.
    pub user: String,
    /// Where actions keep their state: an absolute path on the node.
    pub directory: String,
    /// Why that directory can't be made or written to.
    pub write_error: Option<String>,
    /// Why the directory in which jobs of all accounts detect each other cannot be used.
    pub shared_dir_error: Option<String>,
    /// The free space on its file system for that user, in KiB. `None` if `df` does not report it.
    pub free_kib: Option<u64>,
    /// The number of free inodes. `None` if the file system has no such limit or `df` does not
    /// report it.
    pub free_files: Option<u64>,
    /// The type of the file system, as the kernel calls it: `ext4`, `nfs4`, `tmpfs`.
    pub file_system: Option<String>,
    /// How an action leaves the session of its connection.
    pub detach_method: DetachMethod,
    /// Tools that every action needs and that are missing or do not work, such as `dd` or `ls -ln`.
    pub missing_tools: Vec<String>,
    /// Requested programs that were not found, such as nodetool or `service`.
    pub missing_programs: Vec<String>,
    /// The offset of the node's clock from the operator's.
    pub clock_skew: Option<ClockSkew>,
    /// Identifies the machine since its last start.
    pub boot_id: Option<String>,
    /// Other nodes of this preflight that keep their state in the same directory.
    pub directory_peers: Vec<DirectoryPeer>,
    /// Actions that run there now.
    pub live_actions: Vec<LiveAction>,
    /// Whether a started process outlived its connection. `None` if not tested.
    pub survives_disconnect: Option<bool>,
    /// The sessions that one connection may have, up to the number that is used. `None` if not
    /// tested.
    pub max_sessions: Option<u32>,
    /// Findings about `--service`; empty if there are none, or if it wasn't checked.
    pub service_issues: Vec<ServiceIssue>,
}

/// A finding about the command that stops and starts Cassandra on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceIssue {
    /// The kind of finding.
    pub kind: ServiceIssueKind,
    /// What was found.
    pub text: String,
    /// What to do about it.
    pub hint: String,
}

/// The kinds of [`ServiceIssue`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceIssueKind {
    /// The program, the unit or the init script doesn't exist.
    Missing,
    /// The login isn't allowed to control the service.
    Denied,
    /// The command may work, but that can't be checked.
    Unchecked,
}

impl ServiceIssue {
    /// Returns `true` if the stop or the start is certain to fail.
    pub fn is_certain(&self) -> bool {
        self.kind != ServiceIssueKind::Unchecked
    }
}

/// How an action leaves the session of its connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DetachMethod {
    /// By `setsid`.
    Setsid,
    /// By the job control of the node's `sh`.
    JobControl,
    /// It cannot detach.
    #[default]
    Impossible,
}

/// Bounds on a clock's offset from the operator's, in milliseconds; positive if it is ahead. The
/// bounds are as far apart as the answer took.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockSkew {
    /// It is ahead by at least this.
    pub min_ms: i64,
    /// It is ahead by at most this.
    pub max_ms: i64,
}

impl ClockSkew {
    /// Returns the midpoint of the bounds.
    pub fn midpoint_ms(self) -> i64 {
        self.min_ms.midpoint(self.max_ms)
    }
}

/// A node whose preflight mark is in another node's directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryPeer {
    /// The node's key.
    pub node: String,
    /// Its boot id, where it has one.
    pub boot_id: Option<String>,
}

/// An action that runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LiveAction {
    /// Its job.
    pub job: String,
    /// Its node, stage, attempt and number, as its directory names them.
    pub action: String,
}

/// The reason why a node could not be probed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProbeFailure {
    /// The step that failed.
    pub kind: ProbeFailureKind,
    /// What happened.
    pub message: String,
    /// What to do about it.
    pub hint: String,
}

/// The step at which a probe failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeFailureKind {
    /// The node did not answer in time.
    NoAnswer,
    /// The node answered, but the login failed: host key, user or keys.
    NoLogin,
    /// The login worked, but sudo refused.
    SudoDenied,
    /// The login worked, but our `sh` script did not run.
    NoShell,
    /// The operator's own configuration or machine.
    Local,
}

/// The preflight results for one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodePreflight {
    /// The node.
    pub node: NodeId,
    /// The facts from its shell, or the failure.
    pub probe: Result<Probe, ProbeFailure>,
    /// Its version, or the failure of that read or of its nodetool. `None` if neither is known.
    pub version: Option<Result<String, VersionFailure>>,
    /// The way in which it is read; `None` if that was not found out.
    pub read_path: Option<ReadPath>,
}

/// The way in which a node is read where CQL has no answer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReadPath {
    /// quorate's own JMX client.
    Jmx,
    /// nodetool, which starts a JVM for each read.
    Nodetool {
        /// The reason why JMX is not used.
        reason: String,
        /// The remedy. Empty if the operator chose nodetool.
        hint: String,
    },
}

impl ReadPath {
    /// Returns a stable, machine-readable name.
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Jmx => "jmx",
            Self::Nodetool { .. } => "nodetool",
        }
    }
}

/// A failure to read a node's version, or to run its nodetool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VersionFailure {
    /// What happened.
    pub message: String,
    /// What to do about it.
    pub hint: String,
    /// `true` if this is the normal error for a down node: nothing answers. Any other error will
    /// persist when the node is up again.
    pub expected_if_down: bool,
}

/// The results of a preflight, and the context needed to judge them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PreflightReport {
    /// The results, one per node.
    pub nodes: Vec<NodePreflight>,
    /// Nodes that the ring shows as down. Their nodetool cannot connect.
    pub down: BTreeSet<NodeId>,
    /// The job that the preflight is for. Its own actions are not reported.
    pub job: Option<String>,
    /// The boot id of the operator's machine, if the job reboots its nodes.
    pub local_boot_id: Option<String>,
}
