//! Helpers for the scenarios of procedures, on clusters whose nodes have Cassandra installations.
use crate::test_env::{CliOutput, TestEnv, files_containing, wait_for_exit, write_script};
use quorate_sim::{NodeDisk, Sim, SimEvent};
use std::{array, fs, path::PathBuf, time::Duration};
use tokio::process::Child;

/// Splits a command line that has no quotes.
pub fn split_args(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

/// Returns the result of `ask` for each of three nodes.
pub fn per_node<T>(ask: impl FnMut(usize) -> T) -> [T; 3] {
    array::from_fn(ask)
}

impl TestEnv {
    /// Starts a job whose only target is the first node.
    pub fn spawn_on_seed(&self, verb: &str, rest: &[&str]) -> Child {
        let words = self.job_args(verb, rest);
        let words = words.iter().map(|word| if word == "--seed-host" { "--host" } else { word });
        self.command(&Vec::from_iter(words)).spawn().unwrap()
    }

    /// Runs a job whose only target is the first node to its end.
    pub async fn run_job_on_seed(&self, verb: &str, rest: &[&str]) -> CliOutput {
        wait_for_exit(self.spawn_on_seed(verb, rest)).await
    }

    pub fn yamls(&self) -> [String; 3] {
        per_node(|node| fs::read_to_string(self.sim.disk(node).yaml()).unwrap())
    }

    /// Returns the disks of the nodes that the cluster began with.
    fn disks(&self) -> impl Iterator<Item = &NodeDisk> {
        (0..self.sim.nodes().len()).map(|node| self.sim.disk(node))
    }

    pub fn snapshot_counts(&self) -> Vec<usize> {
        self.disks().map(|disk| disk.snapshots().len()).collect()
    }

    /// Asserts that every node has run a command of nodetool so many times.
    #[track_caller]
    pub fn assert_each_ran(&self, command: &str, times: usize) {
        for node in 0..self.sim.nodes().len() {
            assert_eq!(self.sim.calls_of(node, command).len(), times, "{command} on node {node}");
        }
    }

    /// The rows of `shop.orders` that each node serves.
    pub fn order_rows(&self) -> Vec<Vec<String>> {
        self.disks().map(|disk| disk.rows("shop", "orders")).collect()
    }

    pub fn delete_order_sstables(&self) {
        for data in self.disks().flat_map(|disk| disk.sstables("shop", "orders")) {
            fs::remove_file(data).unwrap();
        }
    }

    /// How many processes each node has launched, in ascending order: any node may be the first.
    pub fn launch_counts(&self) -> [usize; 3] {
        let mut history = self.sim.history();
        history.retain(|entry| entry.2 == SimEvent::Launched);
        let mut counts = per_node(|node| history.iter().filter(|entry| entry.1 == node).count());
        counts.sort_unstable();
        counts
    }

    /// How often each node has run a command of nodetool.
    pub fn nodetool_counts(&self, command: &str) -> [usize; 3] {
        per_node(|node| self.sim.calls_of(node, command).len())
    }

    /// Puts a shell script on the PATH of every node.
    pub fn install_program(&self, name: &str, text: &str) {
        for node in 0..self.sim.nodes().len() {
            write_script(&self.sim.home(node).with_file_name("bin").join(name), text);
        }
    }

    /// Waits as long as for a whole job, since the condition may hold only near its end.
    pub async fn wait_until(&self, holds: impl FnMut(&Sim) -> bool) {
        self.sim.wait_until(Duration::from_secs(240), holds).await.unwrap();
    }

    /// Stops the cluster and asserts that the procedures did no harm: every node serves under its
    /// old host id, no quorum was lost, and the yaml's password stayed on the nodes.
    pub async fn shutdown_unharmed(self) {
        for (index, node) in self.sim.nodes().iter().enumerate() {
            assert!(self.sim.serves_clients(index), "{:?}", self.sim.history());
            assert_eq!(self.sim.host_id(index), node.host_id);
        }
        assert_eq!(self.sim.quorum_losses(), [""; 0]);
        assert!(self.sim.repair_overlaps().is_empty(), "{:#?}", self.sim.repair_overlaps());
        assert_eq!(
            files_containing(&self.home.path().join(".quorate"), NodeDisk::KEYSTORE_PASSWORD),
            Vec::<PathBuf>::new()
        );
        self.shutdown().await;
    }
}
