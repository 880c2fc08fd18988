//! What a test of a procedure asks of a simulation: files, releases, repairs, calls that last.
use crate::disk::Disk;
use crate::holds::Held;
use crate::repairs::{self, Repair};
use crate::sim::Sim;
use crate::spec::Version;

impl Sim {
    /// A node's installation.
    ///
    /// # Panics
    /// Where [`crate::SimSpec::data_directories`] is 0.
    #[must_use]
    pub fn disk(&self, node: usize) -> &Disk {
        &self.world.disks[node]
    }

    /// The release of a node's newest process that didn't die at its launch.
    #[must_use]
    pub fn version(&self, node: usize) -> Version {
        self.world.version_of(node)
    }

    /// The host id of a node's newest process.
    #[must_use]
    pub fn host_id(&self, node: usize) -> String {
        self.world.with(|cluster, _| cluster.host_id(node))
    }

    /// The calls of one command among [`Self::nodetool_arguments`].
    #[must_use]
    pub fn calls_of(&self, node: usize, command: &str) -> Vec<Vec<String>> {
        let mut calls = self.nodetool_arguments(node);
        calls.retain(|argv| crate::nodetool::is_call_of(argv, command));
        calls
    }

    /// From now on calls of this command wait, on every node: a command of nodetool, an order to
    /// `service`, or `sstablescrub`. A repair waits after it has begun, any other call before.
    pub fn hold(&self, command: &str) {
        self.world.holds.change(|held| held.commands.push(command.to_owned()));
    }

    /// Lets the waiting calls go on, and from now on holds only the repairs of this coordinator.
    pub fn hold_only_repairs_of(&self, node: usize) {
        let commands = vec![format!("repair on {node}")];
        self.world.holds.change(|held| *held = Held { commands, calls: Vec::new() });
    }

    /// How many calls wait because of [`Self::hold`].
    #[must_use]
    pub fn held(&self) -> usize {
        self.world.holds.count()
    }

    /// Lets the calls go on that wait now. Later calls wait again.
    pub fn let_pass(&self) {
        self.world.holds.change(|held| held.calls.clear());
    }

    /// Lets the waiting calls go on, and holds no further ones.
    pub fn let_go(&self) {
        self.world.holds.change(|held| *held = Held::default());
    }

    /// All repairs, in the order in which they began.
    #[must_use]
    pub fn repairs(&self) -> Vec<Repair> {
        self.world.with(|cluster, _| cluster.repairs.clone())
    }

    /// The pairs of repairs that ran on a common replica at the same time.
    #[must_use]
    pub fn repair_overlaps(&self) -> Vec<[Repair; 2]> {
        repairs::overlaps(&self.repairs())
    }

    /// The token ranges that no successful repair of the keyspace has covered.
    #[must_use]
    pub fn unrepaired(&self, keyspace: &str) -> Vec<(i64, i64)> {
        repairs::gaps(&self.repairs(), keyspace)
    }
}
