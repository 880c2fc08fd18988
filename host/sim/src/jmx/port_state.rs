//! The connections, sessions, counters and fault of one node's JMX server.
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

pub(crate) const REGISTRY_PORT: u16 = 7199;

/// The port of a Cassandra that does not have the usual one.
const OTHER_PORT: u16 = 7299;

/// The server forgets a session that has been idle for this long.
const IDLE_LIMIT: Duration = Duration::from_secs(120);

/// A fault on the way to a node's JMX server. The node's nodetool finds its own port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JmxFault {
    /// Nothing listens on port 7199, because Cassandra uses 7299.
    Closed,
    /// Port 7199 belongs to the Cassandra of this other node. The node's own uses 7299.
    OtherCassandra(usize),
    /// sshd's `PermitOpen` allows port 7199, but not the second port.
    SecondPortProhibited,
    /// sshd cannot open a socket, so that tunnels fail although the port is open.
    TunnelsFail,
}

#[derive(Debug, Default)]
pub(crate) struct JmxPort {
    pub(crate) fault: Option<JmxFault>,
    pub(super) tunnels: usize,
    pub(super) logins: usize,
    pub(super) calls: usize,
    /// The number of reads, by the nodetool command that shows the same.
    pub(super) reads: BTreeMap<&'static str, usize>,
    /// A connection ends when its sender is dropped.
    connections: Vec<oneshot::Sender<()>>,
    /// The last use of each session.
    sessions: BTreeMap<u64, Instant>,
}

impl JmxPort {
    /// Returns the registry port of the node's own Cassandra.
    pub(crate) fn own_port(&self) -> u16 {
        match self.fault {
            Some(JmxFault::Closed | JmxFault::OtherCassandra(_)) => OTHER_PORT,
            _ => REGISTRY_PORT,
        }
    }

    /// Returns each registry port on the machine of node `own`, and the node that it belongs to.
    pub(crate) fn registries(&self, own: usize) -> Vec<(u16, usize)> {
        let mut registries = vec![(self.own_port(), own)];
        if let Some(JmxFault::OtherCassandra(other)) = self.fault {
            registries.push((REGISTRY_PORT, other));
        }
        registries
    }

    /// Registers a connection. The receiver completes when the connection must end.
    pub(super) fn connect(&mut self) -> oneshot::Receiver<()> {
        let (sender, ended) = oneshot::channel();
        self.connections.retain(|connection| !connection.is_closed());
        self.connections.push(sender);
        ended
    }

    /// Ends all connections and sessions.
    pub(crate) fn close(&mut self) {
        self.connections.clear();
        self.sessions.clear();
    }

    /// Opens a session for the latest login, and returns its object number.
    pub(super) fn open_session(&mut self) -> u64 {
        let object = (1 << 48) + self.logins as u64;
        self.sessions.retain(|_, used| used.elapsed() < IDLE_LIMIT);
        self.sessions.insert(object, Instant::now());
        object
    }

    /// Records a call in a session. Returns `false` if there is no such session.
    pub(super) fn use_session(&mut self, object: u64) -> bool {
        let exists = self.close_session(object);
        if exists {
            self.calls += 1;
            self.sessions.insert(object, Instant::now());
        }
        exists
    }

    /// Returns `false` if there is no such session.
    pub(super) fn close_session(&mut self, object: u64) -> bool {
        self.sessions.remove(&object).is_some_and(|used| used.elapsed() < IDLE_LIMIT)
    }
}
