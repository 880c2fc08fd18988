//! Asking a cluster's nodes how it is.
use crate::{
    BoxFuture, Cql, CqlError, CqlFault, Gauge, NodeHost, OwnState, PrivateFile, SchemaTold,
};
use quorate_ring::{KeyspaceName, Member, Replication, Topology};
use std::collections::BTreeMap;

/// How keyspaces are replicated, as a person said it (`--rf`).
pub type GivenReplications = BTreeMap<KeyspaceName, Replication>;

/// The whole cluster as one node describes it.
#[derive(Clone, Debug)]
pub struct ClusterMap {
    /// The cluster.
    pub topology: Topology,
    /// What a person should know of how it was read.
    pub notes: Vec<String>,
    /// The tokens are those of one node's system tables, and nothing has confirmed them yet.
    pub from_tables: bool,
}

/// What kind of fault keeps a node from telling.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterFault {
    /// The node wasn't reached, or isn't where it was.
    Unreached,
    /// It lets nobody in, or isn't who it should be.
    Refused,
    /// No Cassandra runs there: whatever runs there later is another process.
    Stopped,
    /// Cassandra is starting there.
    Starting,
    /// What was run there to ask it failed: another node may answer.
    Failed,
    /// It answered, and the answer can't be used: another node's might be misread in the same way.
    Unusable,
}

/// Why a node tells nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ClusterError {
    /// What kind of fault.
    pub fault: ClusterFault,
    /// What happened, and where.
    pub message: String,
    /// What to do about it; empty where the message says it all.
    pub hint: String,
}

impl ClusterError {
    /// Whether it is what a node says that is down or still starting.
    pub fn may_pass(&self) -> bool {
        matches!(self.fault, ClusterFault::Stopped | ClusterFault::Starting)
    }

    /// What happened and its cure, for whoever waits. What a node that is down or starts says needs
    /// none.
    pub fn told(&self) -> String {
        match self.fault {
            ClusterFault::Unreached | ClusterFault::Stopped | ClusterFault::Starting => {
                self.message.clone()
            }
            ClusterFault::Refused | ClusterFault::Failed | ClusterFault::Unusable => self.whole(),
        }
    }

    /// What happened, and its cure where there is one.
    pub fn whole(&self) -> String {
        match self.hint.as_str() {
            "" => self.message.clone(),
            hint => format!("{} ({hint})", self.message),
        }
    }
}

impl From<CqlError> for ClusterError {
    fn from(CqlError { fault, message, hint }: CqlError) -> Self {
        let fault = match fault {
            CqlFault::Unreached => ClusterFault::Unreached,
            CqlFault::Unauthorised | CqlFault::Refused => ClusterFault::Refused,
            CqlFault::Closed | CqlFault::Mute | CqlFault::Untold => ClusterFault::Failed,
        };
        Self { fault, message, hint }
    }
}

/// The command line of a program that an action runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine {
    /// Program and arguments.
    pub argv: Vec<String>,
    /// Files that are there while it runs; a word of `argv` that stands for one becomes its path.
    pub private: Vec<PrivateFile>,
}

/// Asks a cluster's nodes. Nothing here changes one.
pub trait Cluster: Send + Sync {
    /// The whole cluster, as one node describes it. Keyspaces whose replication that node doesn't
    /// tell are replicated as `given`.
    fn map<'a>(
        &'a self,
        seed: &'a NodeHost,
        given: &'a GivenReplications,
    ) -> BoxFuture<'a, Result<ClusterMap, ClusterError>>;

    /// The same, without believing any system table.
    fn map_by_nodetool<'a>(
        &'a self,
        seed: &'a NodeHost,
        given: &'a GivenReplications,
    ) -> BoxFuture<'a, Result<ClusterMap, ClusterError>> {
        self.map(seed, given)
    }

    /// How the members of the ring look to a node.
    fn view<'a>(
        &'a self,
        observer: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<Member>, ClusterError>>;

    /// What a node tells of itself.
    fn own<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<OwnState, ClusterError>>;

    /// The streams that move ranges to a node or from it, in words: `Bootstrap`, `Rebuild`. Repair
    /// isn't one of them.
    fn streams<'a>(
        &'a self,
        node: &'a NodeHost,
    ) -> BoxFuture<'a, Result<Vec<String>, ClusterError>>;

    /// The schema versions of all nodes.
    fn schema<'a>(
        &'a self,
        teller: &'a NodeHost,
    ) -> BoxFuture<'a, Result<SchemaTold, ClusterError>>;

    /// The release that a node runs.
    fn version<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>>;

    /// The mode of a node, as `netstats` tells it: `NORMAL`.
    fn mode<'a>(&'a self, node: &'a NodeHost) -> BoxFuture<'a, Result<String, ClusterError>>;

    /// What a gauge of a node shows.
    fn measure<'a>(
        &'a self,
        node: &'a NodeHost,
        gauge: Gauge,
    ) -> BoxFuture<'a, Result<u64, ClusterError>>;

    /// The nodes' CQL ports; none where only nodetool is asked.
    fn cql(&self) -> Option<&dyn Cql> {
        None
    }

    /// The program that has to be on every node for all this.
    fn program(&self) -> &str;

    /// Whether that program runs on the operator's machine.
    fn asks_from_here(&self) -> bool;

    /// How an action runs a command of nodetool for the node that is reached at `host`.
    fn nodetool(&self, host: &str, args: &[String]) -> CommandLine;
}
