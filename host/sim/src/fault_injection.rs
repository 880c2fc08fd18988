//! Controls of a running simulation: commands to nodes, and fault injection.
use std::sync::Arc;
use std::time::Duration;

use crate::node_events::SimEvent;
use crate::nodetool::NodetoolFault;
use crate::proc_and_mounts::{self, RebootBehavior};
use crate::sim::Sim;
use crate::ssh_client_files::new_key;
use crate::sshd::Sshd;
use crate::{SimError, path_shims};

impl Sim {
    /// Kills a node's process: its peers notice after [`crate::Timings::gossip_down`].
    pub fn kill(&self, node: usize) {
        self.world.with_cluster(|cluster, now| cluster.kill(now, node));
    }

    /// Begins to stop a node's process.
    pub fn stop_node(&self, node: usize) {
        self.world.with_cluster(|cluster, now| cluster.stop(now, node));
    }

    /// Launches a node's process, if none runs.
    pub fn start_node(&self, node: usize) {
        self.world.with_cluster(|cluster, now| self.world.launch(cluster, now, node));
    }

    /// From now on every start of this node ends with its process dying (or, with `false`, no
    /// longer does).
    pub fn never_comes_back(&self, node: usize, never: bool) {
        self.world.with_cluster(|cluster, _| cluster.node_mut(node).never_comes_back = never);
    }

    /// Starts of this node take this long instead of [`crate::Timings::start`].
    pub fn slow_start(&self, node: usize, takes: Option<Duration>) {
        self.world.with_cluster(|cluster, _| cluster.node_mut(node).start_duration = takes);
    }

    /// Closes (or opens again) a node's native transport; the node stays up.
    pub fn native_transport_off(&self, node: usize, off: bool) {
        self.world.with_cluster(|cluster, _| cluster.node_mut(node).native_off = off);
    }

    /// Gives a node a schema version of its own (or takes it back).
    pub fn disagree_on_schema(&self, node: usize, disagrees: bool) {
        self.world.with_cluster(|cluster, _| cluster.node_mut(node).schema_disagrees = disagrees);
    }

    /// Sets the members of 6.0's metadata service, without a change of the schema version. At first
    /// the only member is node 0.
    pub fn set_metadata_members(&self, nodes: &[usize]) {
        self.world.with_cluster(|cluster, _| cluster.metadata_members = nodes.to_vec());
    }

    /// Sets a node's pending compactions of `shop.orders`. One of them runs.
    pub fn pending_compactions(&self, node: usize, pending: usize) {
        self.world.with_cluster(|cluster, _| cluster.node_mut(node).pending_compactions = pending);
    }

    /// Has `holder` keep this many files of hints for `target`; 0 takes the hints away.
    pub fn pending_hints(&self, holder: usize, target: usize, files: usize) {
        self.world.with_cluster(|cluster, _| {
            let hints = &mut cluster.node_mut(holder).background.hints;
            match files {
                0 => hints.remove(&target),
                _ => hints.insert(target, files),
            };
        });
    }

    /// Gives a node an active task in its `ValidationExecutor`, or ends the task.
    pub fn repairing(&self, node: usize, repairing: bool) {
        self.world
            .with_cluster(|cluster, _| cluster.node_mut(node).background.repairing = repairing);
    }

    /// Gives a node a stream for an operation such as "Repair" or "Rebuild", or ends the stream.
    pub fn streaming(&self, node: usize, operation: Option<&str>) {
        let operation = operation.map(str::to_owned);
        self.world
            .with_cluster(|cluster, _| cluster.node_mut(node).background.streaming = operation);
    }

    /// Has `nodetool status` of `observer` show `node` as up or down, whatever is true. `None` ends
    /// the lie.
    pub fn misreport(&self, observer: usize, node: usize, up: Option<bool>) {
        self.world.with_cluster(|cluster, _| {
            let lies = &mut cluster.node_mut(observer).misreported;
            match up {
                Some(up) => lies.insert(node, up),
                None => lies.remove(&node),
            };
        });
    }

    /// Breaks a node's nodetool, or mends it. Calls that hang already go on hanging.
    ///
    /// # Errors
    /// Where the program can't be removed from or put back into the node's PATH.
    pub fn break_nodetool(
        &self,
        node: usize,
        fault: Option<NodetoolFault>,
    ) -> Result<(), SimError> {
        let missing = fault == Some(NodetoolFault::MissingFromPath);
        let was_missing =
            self.world.with_access(node, |desk| std::mem::replace(&mut desk.fault, fault))
                == Some(NodetoolFault::MissingFromPath);
        if missing && !was_missing {
            let program = path_shims::bin(&self.world.root, node).join("nodetool");
            std::fs::remove_file(program)
                .map_err(SimError::io("can't remove a node's nodetool"))?;
        }
        if was_missing && !missing {
            path_shims::install_tool(&self.world.root, node, "nodetool")
                .map_err(SimError::io("can't put a node's nodetool back"))?;
        }
        Ok(())
    }

    /// Makes a node's login an ordinary one: systemd refuses its stop and start without sudo.
    pub fn require_sudo(&self, node: usize) {
        path_shims::restrict(&self.world.root, node)
            .expect("the simulation can't write its own files");
    }

    /// Sets how a node's machine reboots from now on.
    pub fn set_reboot_behavior(&self, node: usize, how: RebootBehavior) {
        self.world.reboots.set_behavior(node, how);
    }

    /// Reboots a node's machine, as `systemctl reboot` on it does.
    pub fn reboot(&self, node: usize) {
        self.world.reboots.request(node);
    }

    /// Gives a node the boot id of the machine that runs the simulation.
    pub fn share_local_boot_id(&self, node: usize) {
        let boot_id = "sys/kernel/random/boot_id";
        let own = proc_and_mounts::proc(&self.world.root, node).join(boot_id);
        let copied = std::fs::copy(std::path::Path::new("/proc").join(boot_id), own);
        copied.expect("this machine has no boot id, or the simulation can't write its own files");
    }

    /// Mounts a node's data where it is missing or empty; what runs there already goes on without.
    pub fn mount_data(&self, node: usize) {
        self.world.with_cluster(|cluster, _| cluster.node_mut(node).data_is_missing = false);
        let files = proc_and_mounts::proc(&self.world.root, node);
        proc_and_mounts::write_mounts(&files, true)
            .expect("the simulation can't write its own files");
    }

    /// Takes a node's SSH server away: connections are cut, new ones refused. Its Cassandra is not
    /// touched.
    pub async fn sshd_down(&self, node: usize) {
        if self.sshds[node].down().await {
            self.record_event(node, SimEvent::SshDown);
        }
    }

    /// Brings a node's SSH server back.
    ///
    /// # Errors
    /// Where somebody else has taken the address meanwhile.
    pub async fn sshd_up(&self, node: usize) -> Result<(), SimError> {
        if self.sshds[node].up().await? {
            self.record_event(node, SimEvent::SshUp);
        }
        Ok(())
    }

    /// Freezes a node's SSH server for good: connections stay open and get no answer.
    pub fn freeze_sshd(&self, node: usize) {
        self.sshds[node].freeze();
    }

    /// Cuts a node's SSH connections at once and returns their number. New ones are accepted.
    pub fn drop_connections(&self, node: usize) -> usize {
        let dropped = self.sshds[node].drop_connections();
        self.record_event(node, SimEvent::ConnectionsDropped);
        dropped
    }

    /// Gives a node's SSH server another key, which `known_hosts` doesn't know.
    ///
    /// # Errors
    /// Where no key can be made.
    pub fn change_host_key(&self, node: usize) -> Result<(), SimError> {
        self.sshds[node].change_host_key(new_key("")?);
        self.record_event(node, SimEvent::HostKeyChanged);
        Ok(())
    }

    /// Writes the host keys of now into `known_hosts`.
    ///
    /// # Errors
    /// Where the file can't be written.
    pub fn trust_all(&self) -> Result<(), SimError> {
        self.trust(&self.sshds)
    }

    pub(crate) fn trust(&self, sshds: &[Arc<Sshd>]) -> Result<(), SimError> {
        let keys: Vec<_> = sshds.iter().map(|sshd| (sshd.address(), sshd.host_key())).collect();
        self.client_files
            .write_known_hosts(self.shared.port, keys.iter().map(|(address, key)| (*address, key)))
    }

    fn record_event(&self, node: usize, what: SimEvent) {
        self.world.with_cluster(|cluster, now| cluster.record_event(now, node, what));
    }
}
