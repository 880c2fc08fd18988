//! The [`Cql`] port: queries and events over the nodes' CQL ports. Only system tables are read.
//! [`CqlStatements`] runs the statements of components.
use crate::{BoxFuture, CallError, CqlCall, Gauge, NodeHost, OwnState, SchemaReport};
use quorate_contract::CqlRows;
use quorate_journal::coverage::TableSchema;
use quorate_ring::{Address, ExpectedNode, HostId, NodeId, Topology};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The variable that may hold the CQL password. Commands that run on this machine don't inherit it.
pub const CQL_PASSWORD_VARIABLE: &str = "QUORATE_CQL_PASSWORD";

/// The node whose CQL port is to be used.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CqlNode {
    /// The host at which the node is reached.
    pub host: String,
    /// The node's broadcast address. `None` for a seed before the topology is known.
    pub address: Option<Address>,
    /// The node that has to answer.
    pub expected: Option<ExpectedNode>,
}

impl CqlNode {
    /// Describes a node of the topology that is reached at `reached`.
    pub fn new(reached: &NodeHost, topology: &Topology, node: NodeId) -> Self {
        let (address, expected) = (Some(topology.node(node).address), topology.expected_node(node));
        Self { host: reached.host.clone(), address, expected }
    }
}

/// The kinds of [`CqlError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CqlErrorKind {
    /// Nothing listens, or the connection ended.
    Closed,
    /// The port accepts a connection but does not answer in time.
    Unresponsive,
    /// The node's machine could not be reached, so the port's state is unknown.
    Unreachable,
    /// The node wants a login and got none that it accepts.
    Unauthorised,
    /// The tunnel, TLS or the protocol was refused, or the answer can't be used.
    Refused,
    /// This data is not available over CQL: the release lacks the table, or the role may not read
    /// it.
    Unsupported,
}

/// A failed CQL request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct CqlError {
    /// The kind of failure.
    pub kind: CqlErrorKind,
    /// What happened, and where.
    pub message: String,
    /// How to fix it. Empty if the message is enough.
    pub hint: String,
}

/// The pending result of a CQL request.
pub type CqlFuture<'a, T> = BoxFuture<'a, Result<T, CqlError>>;

/// Generation and version of each node's gossip heartbeat.
pub type Heartbeats = BTreeMap<HostId, (i64, i64)>;

/// An event that a node pushed. Events that could only permit something, such as `UP`, aren't
/// passed on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PushedEvent {
    /// This node is down.
    Down(HostId),
    /// The ring or a keyspace changed. Holds a description of the change.
    Changed(String),
}

/// Descriptions of how a node's system tables differ from a topology.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopologyDifferences {
    /// Rows of nodes that aren't in the ring.
    pub ghosts: Option<String>,
    /// Nodes whose rows are missing or have other tokens, and ghosts that have tokens.
    pub tokens: Option<String>,
}

/// The CQL ports of nodes.
pub trait Cql: Send + Sync {
    /// Returns the connection to a node, and opens one if needed. A new connection has answered
    /// `OPTIONS`; it logs in on the first request that needs a login.
    fn connect<'a>(&'a self, node: &'a CqlNode) -> CqlFuture<'a, Arc<dyn CqlConnection>>;

    /// Returns `true` if CQL is worth trying. With `--via auto`, returns `false` for some minutes
    /// after a failure, unless some node has answered before.
    fn is_worth_trying(&self) -> bool;

    /// Checks that nodetool may be used instead. Reports the fallback to the operator once per kind
    /// of error.
    ///
    /// # Errors
    /// Returns `error` with `--via cql`.
    fn fall_back(&self, error: CqlError) -> Result<(), CqlError>;
}

/// Runs the statements of a job's command, and holds the secrets behind its handles.
pub trait CqlStatements: Send + Sync {
    /// Sends a statement once, in a session of its own. After a schema change, waits for the nodes
    /// that are up in `topology` to agree. Neither the rows nor the error hold a secret.
    fn execute<'a>(
        &'a self,
        call: &'a CqlCall,
        coordinator: &'a CqlNode,
        topology: &'a Topology,
        time_limit: Duration,
    ) -> BoxFuture<'a, Result<CqlRows, CallError>>;
}

/// One connection to a node's CQL port. It ends at its first fault and isn't made again.
pub trait CqlConnection: Send + Sync {
    /// Measures how long the node takes to answer `OPTIONS`, which needs no login.
    fn ping(&self) -> CqlFuture<'_, Duration>;

    /// Waits for the connection's end.
    fn closed(&self) -> BoxFuture<'_, CqlError>;

    /// Returns the state that the node reports about itself.
    fn own_state(&self) -> CqlFuture<'_, OwnState>;

    /// Returns the schema versions last known to the node, including those of down nodes.
    fn schema_versions(&self) -> CqlFuture<'_, SchemaReport>;

    /// Reads a gauge of the node.
    fn measure(&self, gauge: Gauge) -> CqlFuture<'_, u64>;

    /// Returns the heartbeats last known to the node. Needs Cassandra 4.1 or later.
    fn heartbeats(&self) -> CqlFuture<'_, Heartbeats>;

    /// Returns `true` if Cassandra's own repair scheduler is enabled.
    fn has_auto_repair(&self) -> CqlFuture<'_, bool>;

    /// The smallest non-zero `gc_grace_seconds` of the replicated tables, and a table that has it.
    fn smallest_gc_grace(&self) -> CqlFuture<'_, Option<(u64, String)>>;

    /// Returns all tables, without the materialized views.
    fn tables(&self) -> CqlFuture<'_, Vec<TableSchema>>;

    /// Compares the node's system tables with a topology.
    fn differences<'a>(&'a self, topology: &'a Topology) -> CqlFuture<'a, TopologyDifferences>;

    /// Subscribes to the node's events.
    fn subscribe(&self) -> CqlFuture<'_, Box<dyn EventSubscription>>;
}

/// The events that one node pushes.
pub trait EventSubscription: Send {
    /// Returns the next event, or `None` once events may have been lost.
    fn next(&mut self) -> BoxFuture<'_, Option<PushedEvent>>;
}
