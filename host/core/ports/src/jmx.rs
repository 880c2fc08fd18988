//! The [`Jmx`] port: direct calls of a node's MBeans, which start no JVM there.
use crate::{BoxFuture, ClusterError, NodeHost};
use quorate_contract::JmxOperation;
use quorate_journal::AttributeWrite;
use quorate_ring::{ExpectedNode, Topology};
use serde_json::Value;

/// The reason why a node cannot be read over JMX. It names no node, so that nodes with the same
/// fault can be grouped.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[error("{reason}")]
pub struct JmxUnavailable {
    /// The cause, such as `sshd refuses the tunnel to port 7199`.
    pub reason: String,
    /// Advice for the operator.
    pub hint: String,
}

/// A failed read over JMX.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JmxError {
    /// JMX cannot be used for this node, but nodetool may work.
    #[error(transparent)]
    Unavailable(JmxUnavailable),
    /// The node is unreachable, stopped, starting or frozen, or `--jmx require` forbids nodetool.
    #[error(transparent)]
    Node(ClusterError),
}

/// The reason why an attribute, an operation or a list of names has no value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BeanError {
    /// No bean has this name.
    #[error("no such bean")]
    MissingBean,
    /// The bean has no such attribute or operation.
    #[error("no such attribute")]
    MissingAttribute,
    /// The JMX role may not read it.
    #[error("{0}")]
    Denied(String),
    /// Cassandra threw an exception, or the value has no form in JSON.
    #[error("{0}")]
    Failed(String),
}

/// The end of an operation or a write that was sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Invoked {
    /// Its result, which is null if it has none.
    Returned(Value),
    /// The node refused it, or it threw an exception.
    Failed(BeanError),
    /// No answer came, for this reason. It may still be running.
    Lost(String),
}

/// The question that [`Jmx::check_nodetool`] answers.
#[derive(Clone, Copy, Debug)]
pub enum NodetoolCheck<'a> {
    /// Does nodetool work, and reach the node that JMX reads? Runs `nodetool info`.
    Works,
    /// Does nodetool reach the node that JMX reads, and is that the given node, if any? Runs
    /// `nodetool info` only if nodetool's address and port leave a doubt. Its failure counts only
    /// while the node serves clients, since commands also call nodetool on nodes that are down.
    Target(Option<&'a ExpectedNode>),
}

/// The future of a read over JMX.
pub type JmxFuture<'a, T> = BoxFuture<'a, Result<T, JmxError>>;

/// Access to the nodes' MBeans. Every answer comes from a session whose node has been identified.
pub trait Jmx: Send + Sync {
    /// Records which node should answer at each SSH host. A session that shows this node is
    /// accepted at once. Any other session costs one `nodetool info`.
    fn expect_nodes(&self, nodes: Vec<(String, ExpectedNode)>);

    /// Records that each node of a topology should answer at its address in gossip.
    fn expect_addresses(&self, topology: &Topology) {
        let nodes = topology.expected_nodes().into_iter();
        let located = nodes.map(|(id, node)| (topology.node(id).address.to_string(), node));
        self.expect_nodes(located.collect());
    }

    /// Returns `true` if a poll of this node will probably start no JVM. Sends nothing.
    fn is_cheap(&self, node: &NodeHost) -> bool;

    /// Succeeds if this node is read over JMX. Reports no fallback, and returns
    /// [`JmxError::Unavailable`] also with `--jmx require`.
    fn check<'a>(&'a self, node: &'a NodeHost) -> JmxFuture<'a, ()>;

    /// Checks a node's nodetool, unless it has already passed on this host. The error is `Unusable`
    /// only if nodetool reaches another Cassandra.
    fn check_nodetool<'a>(
        &'a self,
        node: &'a NodeHost,
        check: NodetoolCheck<'a>,
    ) -> BoxFuture<'a, Result<(), ClusterError>>;

    /// Reads attributes, each given as a bean's name and the attribute's name. Returns one result
    /// for each, in order.
    fn read_attributes<'a>(
        &'a self,
        node: &'a NodeHost,
        attributes: &'a [(String, String)],
    ) -> JmxFuture<'a, Vec<Result<Value, BeanError>>>;

    /// Sends an operation at most once, and waits without a time limit. After an error, it has not
    /// been sent. Dropping the future does not stop it on the node.
    fn invoke<'a>(
        &'a self,
        node: &'a NodeHost,
        operation: &'a JmxOperation,
    ) -> JmxFuture<'a, Invoked>;

    /// Sets an attribute, by the rules of [`Self::invoke`].
    fn set_attribute<'a>(
        &'a self,
        node: &'a NodeHost,
        write: &'a AttributeWrite,
    ) -> JmxFuture<'a, Invoked>;

    /// Returns the sorted names of the beans that match a pattern.
    fn bean_names<'a>(
        &'a self,
        node: &'a NodeHost,
        pattern: &'a str,
    ) -> JmxFuture<'a, Result<Vec<String>, BeanError>>;
}
