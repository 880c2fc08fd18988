//! The ways in which a CQL port can be broken.
use std::time::Duration;

/// A fault of a node's CQL port. It also affects open connections, and survives restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CqlPortFault {
    /// Every answer comes this long after its request. Events are not delayed.
    Slow(Duration),
    /// The node accepts connections, forgets every request and sends no event.
    Mute,
    /// Every request gets the protocol error of a node that wants version 5.
    OnlyV5,
    /// The node accepts subscriptions and sends no event.
    NoEvents,
    /// The peers tables have two more rows: 192.0.2.1 with nulls only, and 192.0.2.2, a complete
    /// row of a node that isn't in the ring.
    Ghost,
    /// The peers tables lack this node.
    LacksPeer(usize),
    /// The peers tables show other tokens, equal in number, for this node.
    WrongTokens(usize),
    /// A firewall rejects tunnels from other nodes.
    RejectsPeers,
    /// `rpc_address: localhost`, to be set on all nodes: only a tunnel from the node itself to
    /// 127.0.0.1 reaches the port, and the node's tables show that address for every node.
    LocalhostOnly,
}
