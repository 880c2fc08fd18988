//! Asking nodes over their CQL ports. Only system tables are read.
use crate::{BoxFuture, Gauge, NodeHost, OwnState, SchemaTold};
use quorate_ring::{Address, HostId, Node, Topology};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The variable that may hold the CQL password. Commands that run on this machine don't inherit it.
pub const CQL_PASSWORD_VARIABLE: &str = "QUORATE_CQL_PASSWORD";

/// Whose CQL port is meant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CqlNode {
    /// The host at which the node is reached.
    pub host: String,
    /// The node's broadcast address; absent for a seed, before there is a map.
    pub address: Option<Address>,
    /// The host id that has to answer.
    pub host_id: Option<HostId>,
}

impl CqlNode {
    /// A node of a map that is reached like this.
    pub fn new(reached: &NodeHost, node: &Node) -> Self {
        let (address, host_id) = (Some(node.address), node.host_id.clone());
        Self { host: reached.host.clone(), address, host_id }
    }
}

/// What kind of fault keeps a CQL port from telling.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CqlFault {
    /// Nothing listens, or the connection ended.
    Closed,
    /// The port takes a connection and gives no answer in time.
    Mute,
    /// The node's machine wasn't reached: nothing is known of the port.
    Unreached,
    /// The node wants a login and got none that it accepts.
    Unauthorised,
    /// The tunnel, TLS or the protocol was refused, or the answer can't be used.
    Refused,
    /// The node doesn't tell this over CQL: its release lacks the table, or the role may not read
    /// the table.
    Untold,
}

/// Why a CQL port tells nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct CqlError {
    /// What kind of fault.
    pub fault: CqlFault,
    /// What happened, and where.
    pub message: String,
    /// What to do about it; empty where the message says it all.
    pub hint: String,
}

/// What a CQL port will answer.
pub type CqlAnswer<'a, T> = BoxFuture<'a, Result<T, CqlError>>;

/// Generation and version of each node's gossip heartbeat.
pub type Heartbeats = BTreeMap<HostId, (i64, i64)>;

/// An event that a node pushed. Events that could only permit something, such as `UP`, aren't
/// passed on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Pushed {
    /// This node is down.
    Down(HostId),
    /// The ring or a keyspace changed; how, in words.
    Changed(String),
}

/// Where a node's system tables differ from a map, in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Differences {
    /// Rows of nodes that aren't in the ring.
    pub ghosts: Option<String>,
    /// Nodes whose rows are missing or have other tokens, and ghosts that have tokens.
    pub tokens: Option<String>,
}

/// The CQL ports of nodes.
pub trait Cql: Send + Sync {
    /// The connection to a node, made where there is none. A new connection has answered `OPTIONS`,
    /// and logs in when it is first asked for more.
    fn connect<'a>(&'a self, node: &'a CqlNode) -> CqlAnswer<'a, Arc<dyn CqlConnection>>;

    /// Whether asking is worth the time. Under `--via auto` it isn't for some minutes after a
    /// failure, as long as no node has ever answered.
    fn is_promising(&self) -> bool;

    /// Asks whether nodetool may answer instead. A person is told of that, once for each kind of
    /// fault.
    ///
    /// # Errors
    /// The same error, under `--via cql`.
    fn fall_back(&self, error: CqlError) -> Result<(), CqlError>;
}

/// One connection to a node's CQL port. It ends at its first fault and isn't made again.
pub trait CqlConnection: Send + Sync {
    /// How long the node takes to answer `OPTIONS`, which needs no login.
    fn ping(&self) -> CqlAnswer<'_, Duration>;

    /// Waits for the connection's end.
    fn ended(&self) -> BoxFuture<'_, CqlError>;

    /// What the node tells of itself.
    fn own(&self) -> CqlAnswer<'_, OwnState>;

    /// The schema versions that the node last heard of, also those of nodes that are down.
    fn schema(&self) -> CqlAnswer<'_, SchemaTold>;

    /// What a gauge of the node shows.
    fn measure(&self, gauge: Gauge) -> CqlAnswer<'_, u64>;

    /// The heartbeats that the node last heard, from 4.1 on.
    fn heartbeats(&self) -> CqlAnswer<'_, Heartbeats>;

    /// Whether Cassandra's own scheduler of repairs is switched on.
    fn repairs_by_itself(&self) -> CqlAnswer<'_, bool>;

    /// The smallest non-zero `gc_grace_seconds` of the replicated tables, and a table that has it.
    fn smallest_gc_grace(&self) -> CqlAnswer<'_, Option<(u64, String)>>;

    /// Where the node's system tables differ from a map.
    fn differences<'a>(&'a self, map: &'a Topology) -> CqlAnswer<'a, Differences>;

    /// Has the node push its events.
    fn subscribe(&self) -> CqlAnswer<'_, Box<dyn Subscription>>;
}

/// The events that one node pushes.
pub trait Subscription: Send {
    /// The next event; none once events may have been lost.
    fn next(&mut self) -> BoxFuture<'_, Option<Pushed>>;
}
