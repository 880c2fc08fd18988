//! Scripted nodes: their state, the faults that a test sets, and their nodetool output.
use super::trace::Trace;
use quorate_fixtures::ClusterFixture as Made;
use quorate_ports::{Action, ActionEnd, NodeHost, OutputStream, TransportError};
use quorate_ring::{Address, HostId, Topology};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt::Write,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::time::Instant;

/// Returns a topology in which every pair of nodes shares a range. The nodes are 10.0.0.1,
/// 10.0.0.2, …, with 4 tokens each.
pub fn topology(nodes: u8) -> Topology {
    let mut cluster = Made::new(&format!("dc1 r1 {nodes}")).vnodes(4).keyspace("shop", "dc1=3");
    // The schema version in the `describecluster` sample.
    cluster.schema_version = "4631f8b1-ca56-39c7-8dd5-52ba2e8b8a76".into();
    for (n, node) in (1..).zip(&mut cluster.nodes) {
        node.host_id = Some(HostId::new(host_id(n)));
        node.address = Address([10, 0, 0, n].into());
    }
    cluster.topology()
}

fn host_id(n: u8) -> String {
    format!("00000000-0000-0000-0000-0000000000{n:02x}")
}

/// The latency of a node's answer to a command: before the cluster's state is read, and after.
pub type LatencyFn = Box<dyn Fn(u8, &str) -> [Duration; 2] + Send + Sync>;

/// The standard error that nodetool prints instead of a node's answer to a command, if it fails.
pub type FailureFn = Box<dyn Fn(u8, &str) -> Option<&'static str> + Send + Sync>;

/// The delays from a node's restart until nodetool answers, the node serves clients, and the other
/// nodes show it as up.
#[derive(Clone, Copy)]
pub struct StartupTimes {
    pub answers: Duration,
    pub serves: Duration,
    pub up: Duration,
}

/// A node's boot id at a given time after its last action ended; `None` while it is unreachable.
pub type BootIdFn = Box<dyn Fn(Duration) -> Option<&'static str> + Send + Sync>;

/// The output of the process probe, at a given time after the last action ended.
pub type ProcessFn = Box<dyn Fn(Duration) -> String + Send + Sync>;

#[derive(Default)]
pub struct FakeCluster {
    /// If unset, the probe prints nothing.
    pub process: Option<ProcessFn>,
    pub nodes: u8,
    /// If unset, each call takes 100 ms.
    pub latency: Mutex<Option<LatencyFn>>,
    /// The startup that follows a `stop` and a `start` action. `None`: those actions do nothing.
    pub boot: Option<StartupTimes>,
    /// For each node that was stopped: the time of its restart, if any, and its number of starts.
    pub stopped: Mutex<BTreeMap<u8, (Option<Instant>, u64)>>,
    /// Nodes that no node shows as `UN`.
    pub down: Mutex<BTreeSet<u8>>,
    /// Nodes on which nodetool fails.
    pub mute: Mutex<BTreeSet<u8>>,
    /// Nodes that are starting: they answer, but do not serve clients yet.
    pub starting: Mutex<BTreeSet<u8>>,
    /// Hosts that no longer exist. Connecting fails after twice SSH's connect timeout.
    pub dead_hosts: Mutex<BTreeSet<String>>,
    /// The gossip status that the other nodes show for node 1, if they list it.
    pub first_node_gossip: Option<&'static str>,
    /// Individual nodetool commands that fail.
    pub fails: Mutex<Option<FailureFn>>,
    pub trace: Arc<Trace>,
    /// The duration of each action. `prints` holds its output.
    pub action_duration: Duration,
    /// If `true`, each action's connection breaks once the action has started.
    pub breaks_connection: bool,
    pub prints: Vec<(OutputStream, Vec<u8>)>,
    pub ends: Mutex<Option<Result<ActionEnd, TransportError>>>,
    /// The ends of the next actions. `ends` applies once these are used up.
    pub queued: Mutex<VecDeque<Result<ActionEnd, TransportError>>>,
    /// The actions received so far.
    pub received_actions: Mutex<Vec<Action>>,
    /// The time that a shell takes to open.
    pub connect_delay: Duration,
    /// Nodes that refuse the login.
    pub refusing_login: BTreeSet<u8>,
    /// If `true`, no shell can be opened.
    pub is_unreachable: bool,
    /// If unset, the boot id never changes.
    pub boot_id: Option<BootIdFn>,
    /// The time at which the last action ended.
    pub acted_at: Mutex<Option<Instant>>,
    /// If `true`, terminating an action fails.
    pub fails_to_terminate: bool,
}

impl FakeCluster {
    pub(super) fn number(target: &NodeHost) -> u8 {
        target.key.0.rsplit('.').next().unwrap().parse().unwrap()
    }

    pub(super) fn status(&self) -> String {
        let mut text = String::from(
            "Datacenter: dc1\n===============\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving\n\
             --  Address    Load        Tokens  Owns  Host ID                               Rack\n",
        );
        for n in 1..=self.nodes {
            let up = self.boot.is_none_or(|boot| self.has_run_for(n, boot.up));
            let state = if !up || self.down.lock().unwrap().contains(&n) { "DN" } else { "UN" };
            writeln!(text, "{state}  10.0.0.{n}  91.42 KiB   4       ?     {}  r1", host_id(n))
                .unwrap();
        }
        text.push('\n');
        text
    }

    pub(super) fn describecluster(&self) -> String {
        let nodes: Vec<String> = (1..=self.nodes).map(|n| format!("10.0.0.{n}")).collect();
        include_str!("../../../../../tests/cassandra/samples/5.0.4/normal/describecluster.txt")
            .replace("127.0.0.1, 127.0.0.2, 127.0.0.3", &nodes.join(", "))
            .replace("127.0.0.1:7000, 127.0.0.2:7000, 127.0.0.3:7000", &nodes.join(", "))
    }

    pub(super) fn info(&self, n: u8) -> String {
        let starts = self.stopped.lock().unwrap().get(&n).map_or(0, |(_, starts)| *starts);
        let starts_still = self.starting.lock().unwrap().contains(&n);
        let serves = !starts_still && self.boot.is_none_or(|boot| self.has_run_for(n, boot.serves));
        include_str!("../../../../../tests/cassandra/samples/5.0.4/normal/info.txt")
            .replace("b32e66dd-00e9-4b4d-833d-d29c4a2ecb8e", &host_id(n))
            .replace(": 1795308475", &format!(": {}", 1_795_308_475 + starts))
            .replace("Transport active: true", &format!("Transport active: {serves}"))
    }

    /// Returns `true` if the node was never stopped, or was restarted at least `after` ago.
    fn has_run_for(&self, n: u8, after: Duration) -> bool {
        match self.stopped.lock().unwrap().get(&n) {
            None => true,
            Some((started, _)) => started.is_some_and(|at| at.elapsed() >= after),
        }
    }

    pub(super) fn answers(&self, n: u8) -> bool {
        let boots = self.boot.is_none_or(|boot| self.has_run_for(n, boot.answers));
        boots && !self.mute.lock().unwrap().contains(&n)
    }
}
