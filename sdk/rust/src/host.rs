//! The host's interfaces, with one trait for each permission.
use crate::{BackupContext, BackupReport, CallError, Finished, JobState, Request, RingRecord};
use quorate_contract::{
    Claim, Claimed, Condition, CqlOptions, CqlRows, FileFacts, Keyspace, Machine, NodeFacts, Range,
    RemainingRanges, RepairQuery, RepairedRanges, RingState, Topology, WaitResult, WriteOptions,
};
use serde_json::Value;
use std::collections::BTreeMap;

/// The level of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// Shown on request.
    Debug,
    /// Shown by default.
    Info,
    /// Shown and marked as a warning.
    Warn,
    /// Shown and marked as an error.
    Error,
}

/// Logging, time, random numbers and facts about the cluster. Always granted.
pub trait Host {
    /// Logs a line for the operator.
    fn log(&self, level: Level, text: &str);
    /// Reports this node's current activity in a short phrase, and its progress as `done` of
    /// `total`. A `total` of 0 means that the progress is unknown.
    fn progress(&self, text: &str, done: u64, total: u64);
    /// Sleeps. The sleep survives a crash of the host.
    fn sleep_ms(&self, duration_ms: u64);
    /// Returns the time in milliseconds since 1970. A replay gets the same value.
    fn now_ms(&self) -> u64;
    /// Returns a random number, seeded from the run's id. A replay gets the same value.
    fn random(&self) -> u64;
    /// Returns every node of the cluster.
    ///
    /// # Errors
    /// The host cannot provide the topology.
    fn topology(&self) -> Result<Topology, CallError>;
    /// Reads a node's current facts.
    ///
    /// # Errors
    /// The node is unknown or cannot be queried.
    fn refresh(&self, node: &str) -> Result<NodeFacts, CallError>;
    /// Waits for a condition of the current node. Without `timeout_ms`, the wait has no time limit
    /// of its own.
    ///
    /// # Errors
    /// The wait timed out, or the node cannot be observed.
    fn wait(&self, condition: &Condition, timeout_ms: Option<u64>)
    -> Result<WaitResult, CallError>;
}

/// The permission to run nodetool on the current node.
pub trait Nodetool {
    /// Runs nodetool; the host adds path, host, port and credentials.
    ///
    /// # Errors
    /// The action did not run, or its result is unknown. A non-zero exit is not an error.
    fn run_nodetool(&self, args: &[String], request: &Request) -> Result<Finished, CallError>;
}

/// The permission to run programs on the current node.
pub trait Shell {
    /// Runs a program with its arguments; no shell splits or expands them.
    ///
    /// # Errors
    /// The action did not run, or its result is unknown. A non-zero exit is not an error.
    fn run_shell(&self, argv: &[String], request: &Request) -> Result<Finished, CallError>;
}

/// The permission to run the component's own scripts on the current node.
pub trait Script {
    /// Runs a script, which may have any encoding.
    ///
    /// # Errors
    /// The action did not run, or its result is unknown. A non-zero exit is not an error.
    fn run_script(
        &self,
        text: &[u8],
        args: &[String],
        request: &Request,
    ) -> Result<Finished, CallError>;
}

/// A file that was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Content {
    /// The file's complete content.
    pub bytes: Vec<u8>,
    /// The file's digest and other metadata.
    pub facts: FileFacts,
}

/// The permission to read and write files on the current node. Paths are absolute.
///
/// Errors have the codes of actions, or `absent`, `too-large`, `changed` (the file is not the
/// expected one, and nothing was written) or `file` (any other error from the node).
pub trait Files {
    /// Returns the metadata of a path, or `None` if the path does not exist.
    fn stat(&self, path: &str) -> Result<Option<FileFacts>, CallError>;
    /// Reads a whole file of at most `max_bytes`.
    fn read(&self, path: &str, max_bytes: u64) -> Result<Content, CallError>;
    /// Replaces a file atomically.
    fn write_atomic(
        &self,
        path: &str,
        bytes: &[u8],
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError>;
    /// Replaces a file atomically with the operator's upload that has this digest.
    fn put(&self, sha256: &str, path: &str, options: &WriteOptions)
    -> Result<FileFacts, CallError>;
    /// Replaces a file atomically with a copy of another file on the node.
    fn copy(
        &self,
        source: &str,
        path: &str,
        options: &WriteOptions,
    ) -> Result<FileFacts, CallError>;
    /// Removes a file that has this digest. A missing file is not an error.
    fn remove(&self, path: &str, sha256: &str) -> Result<(), CallError>;
}

/// The permission to read files on any target of the job. Paths are absolute.
pub trait PeerFiles {
    /// Reads a whole file of the target with the key `node`. A replay reads the file again, and
    /// ends the run if the file has changed.
    ///
    /// # Errors
    /// `absent`, `too-large`, `file`, `unreachable` or `transport`; `invalid` if the node is not a
    /// target.
    fn read_peer(&self, node: &str, path: &str, max_bytes: u64) -> Result<Vec<u8>, CallError>;
}

/// The permission to run the component's own scripts on any target of the job.
pub trait PeerScript {
    /// Runs a script on the target with the key `node`. See
    /// [`Node::peer_script`](crate::Node::peer_script).
    ///
    /// # Errors
    /// `unreachable`, `transport`, `timed-out` or `too-large`; `invalid` if the node is not a
    /// target. A non-zero exit is not an error.
    fn query_peer(
        &self,
        node: &str,
        text: &[u8],
        args: &[String],
        request: &Request,
    ) -> Result<Finished, CallError>;
}

/// The permission to read any table that the job's CQL login may read.
pub trait Cql {
    /// Runs one `SELECT`, `LIST` or `DESCRIBE`. The journal keeps the rows.
    ///
    /// # Errors
    /// `cql-login`, `cql-unreachable`, `cql-unavailable` (also after a timeout), `cql`,
    /// `too-large` or `invalid`.
    fn query(&self, statement: &str, options: &CqlOptions) -> Result<CqlRows, CallError>;
}

/// The permission to change data, schema and roles.
pub trait CqlChange {
    /// Runs one statement that is not a query. It may be sent again after a crash, so it must be
    /// idempotent. A password is a handle without quotes: `PASSWORD = {quorate:secret:NAME}`.
    ///
    /// # Errors
    /// Those of [`Cql::query`]. After `cql-unreachable` and `cql-unavailable`, the change may have
    /// been applied.
    fn execute(&self, statement: &str, options: &CqlOptions) -> Result<CqlRows, CallError>;
}

/// The permission to create, stop and delete the cluster's machines. Each call is idempotent.
///
/// Errors have the codes `quota`, `provider` and `refused`.
pub trait Machines {
    /// Creates the machine of the current node, and waits until its SSH server answers.
    fn create_machine(&self) -> Result<Machine, CallError>;
    /// Returns the machine of the node with this key, if the cluster owns one.
    fn find_machine(&self, key: &str) -> Result<Option<Machine>, CallError>;
    /// Powers off the machine of a dead node that the job replaces or removes.
    fn stop_machine(&self, key: &str) -> Result<(), CallError>;
    /// Deletes the machine of a node that the job has taken out of the ring.
    fn delete_machine(&self, key: &str) -> Result<(), CallError>;
}

/// Token ranges, and exclusive claims on their replicas. Always granted.
pub trait Replicas {
    /// Returns the keyspaces whose replicas can be computed from the ring.
    ///
    /// # Errors
    /// The host cannot provide the keyspaces.
    fn keyspaces(&self) -> Result<Vec<Keyspace>, CallError>;
    /// Returns the current node's primary ranges of a keyspace.
    ///
    /// # Errors
    /// The keyspace or its replicas are unknown.
    fn ranges(&self, keyspace: &str) -> Result<Vec<Range>, CallError>;
    /// Waits until this run holds the nodes exclusively. A pause or stop of the job takes effect
    /// here.
    ///
    /// # Errors
    /// The stage has no `claims`, the run has a claim already, or a node or a gate is unknown.
    fn claim(&self, claim: &Claim) -> Result<Claimed, CallError>;
    /// Releases the claim. No run gets its nodes for the next `rest_ms` milliseconds.
    ///
    /// # Errors
    /// The run has no claim.
    fn release(&self, rest_ms: u64) -> Result<(), CallError>;
}

/// The ranges that the job has repaired, and those that are left. Always granted.
pub trait Repairs {
    /// Journals a repair. Call it only after Cassandra has reported success.
    ///
    /// # Errors
    /// `invalid`: the keyspace, the data center or a token is unknown. `denied`: the plugin lacks
    /// the permission `report-repairs`.
    fn add_repaired(&self, repaired: &RepairedRanges) -> Result<(), CallError>;
    /// Returns the part of the current node's work that no run of the job has added.
    ///
    /// # Errors
    /// `invalid` for an unknown keyspace or data center; `pending` while a range is moving.
    fn remaining(&self, query: &RepairQuery) -> Result<RemainingRanges, CallError>;
    /// Returns the state of the ring. With `refresh`, and once after `continue`, the ring is read
    /// again first. From then on, [`Replicas`] answers from this ring.
    ///
    /// # Errors
    /// The journal cannot be written.
    fn ring(&self, refresh: bool) -> Result<RingState, CallError>;
}

/// The cluster's history of backups.
pub trait Backups {
    /// Returns the job's ring, and whether a server runs the job.
    ///
    /// # Errors
    /// The journal cannot be written.
    fn backup_context(&self) -> Result<BackupContext, CallError>;
    /// Returns a number for each record. Records of one ring get the same number, and those of the
    /// job's ring get 0, also if jobs have replaced all of their nodes since.
    ///
    /// # Errors
    /// The cluster's history cannot be read.
    fn group_rings(&self, rings: &[RingRecord]) -> Result<Vec<u32>, CallError>;
    /// Returns the state of another job on this cluster.
    ///
    /// # Errors
    /// That job's journal cannot be read.
    fn job_state(&self, job: &str) -> Result<JobState, CallError>;
    /// Journals a fact for the history.
    ///
    /// # Errors
    /// `denied` without the permission `report-backups`.
    fn report_backups(&self, report: &BackupReport) -> Result<(), CallError>;
}

/// Arguments that the operator may change while the job runs. Always granted.
pub trait Tunables {
    /// Returns the newest values of the arguments that were changed.
    ///
    /// # Errors
    /// The host cannot provide the values.
    fn changed(&self) -> Result<BTreeMap<String, Value>, CallError>;
}
