//! Test controls and counters of the JMX servers.
use super::port_state::JmxFault;
use crate::sim::Sim;

impl Sim {
    /// Sets or clears a fault on the way to a node's JMX server, and ends the server's sessions.
    pub fn jmx_fault(&self, node: usize, fault: Option<JmxFault>) {
        self.world.with_access(node, |access| {
            access.jmx.fault = fault;
            access.jmx.close();
        });
    }

    /// Returns how many tunnels to port 7199 a node's SSH server has tried to open.
    #[must_use]
    pub fn jmx_tunnels(&self, node: usize) -> usize {
        self.world.with_access(node, |access| access.jmx.tunnels)
    }

    /// Returns the number of a node's JMX logins, right or wrong, without those of nodetool.
    #[must_use]
    pub fn jmx_logins(&self, node: usize) -> usize {
        self.world.with_access(node, |access| access.jmx.logins)
    }

    /// Returns how often a node's beans were read, without the reads of nodetool.
    #[must_use]
    pub fn jmx_calls(&self, node: usize) -> usize {
        self.world.with_access(node, |access| access.jmx.calls)
    }

    /// Returns how often the facts of a nodetool command were read, by that command or over JMX.
    #[must_use]
    pub fn reads_of(&self, node: usize, command: &str) -> usize {
        let direct = self.world.with_access(node, |access| access.jmx.reads.get(command).copied());
        direct.unwrap_or_default() + self.calls_of(node, command).len()
    }
}
