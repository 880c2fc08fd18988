//! The state of one node.
use std::collections::BTreeMap;
use std::time::Duration;

use super::ProcessPhase;
use crate::background_work::BackgroundWork;
use crate::heartbeat::HeartbeatCounter;
use crate::ring::node_membership::NodeMembership;
use crate::sim_spec::SimRelease;

/// The changing part of one node.
#[derive(Debug)]
pub(crate) struct NodeState {
    pub(crate) phase: ProcessPhase,
    /// When the phase began.
    pub(super) since: Duration,
    /// When it ends by itself.
    pub(super) until: Option<Duration>,
    /// Unix time of the launch, always higher than before.
    pub(crate) generation: u64,
    pub(super) launched: Duration,
    pub(super) uptime_before: Duration,
    /// A replica that answers its peers.
    pub(super) live: bool,
    /// What the peers show, and when that changes.
    pub(crate) seen_up: bool,
    pub(super) seen_up_at: Option<Duration>,
    pub(super) seen_down_at: Option<Duration>,
    /// The last shutdown was announced to the peers.
    pub(crate) announced: bool,
    pub(super) serving: bool,
    pub(super) serving_at: Option<Duration>,
    /// When the process checks whether it must create the default role.
    pub(super) role_setup_at: Option<Duration>,
    /// The number of connections from applications.
    pub(crate) applications: usize,
    /// While set, only the own data center is known.
    pub(super) fresh_until: Option<Duration>,
    pub(crate) ring: NodeMembership,
    /// The service starts with the machine.
    pub(crate) service_enabled: bool,
    // Faults and settings.
    pub(crate) never_comes_back: bool,
    /// The newest process can't run with its installation.
    pub(crate) launch_fails: bool,
    pub(crate) start_duration: Option<Duration>,
    pub(crate) native_off: bool,
    /// By the yaml or `nodetool disablebinary`: until `enablebinary`, or the process's end.
    pub(crate) binary_disabled: bool,
    /// The choice of `enablehandoff` or `disablehandoff`, until the process ends.
    pub(crate) handoff: Option<bool>,
    /// The process has opened its CQL port, so it leads counter writes. `disablebinary` keeps this.
    pub(crate) rpc_ready: bool,
    /// Started with `join_ring=false`: down for its peers until a start without that.
    pub(crate) awaits_join: bool,
    pub(crate) schema_disagrees: bool,
    /// Its data directory is empty, or isn't mounted: a process that starts begins as a new node.
    pub(crate) data_is_missing: bool,
    /// Its service counts as started, and no process runs: to start it does nothing.
    pub(crate) service_has_exited: bool,
    /// The process started with an empty data directory.
    pub(crate) started_empty: bool,
    pub(crate) pending_compactions: usize,
    /// The value of `setcompactionthroughput`, until the process ends.
    pub(crate) compaction_throughput: Option<u64>,
    /// The compaction options that were set over JMX, by the table's bean, until the process ends.
    pub(crate) compaction_options: BTreeMap<String, String>,
    pub(crate) background: BackgroundWork,
    pub(crate) heartbeat: HeartbeatCounter,
    /// The nodes that this node's `nodetool status` shows as up or down, whatever is true.
    pub(crate) misreported: BTreeMap<usize, bool>,
}

impl NodeState {
    pub(super) fn next_deadline(&self) -> Option<Duration> {
        let step = self.ring.step.map(|(due, _)| due);
        [self.until, self.seen_up_at, self.seen_down_at, self.serving_at, self.fresh_until, step]
            .into_iter()
            .flatten()
            .chain(self.role_setup_at)
            .min()
    }

    /// Whether clients are served.
    pub(crate) const fn serves_clients(&self) -> bool {
        self.serving && !self.native_off && !self.binary_disabled
    }

    /// Returns `true` if the CQL port is bound to the loopback address only.
    pub(crate) fn binds_cql_to_loopback(&self) -> bool {
        matches!(self.rpc_address(), Some("localhost" | "127.0.0.1"))
    }

    pub(crate) fn rpc_address(&self) -> Option<&str> {
        self.ring.config.as_ref()?.rpc_address.as_deref()
    }

    /// Returns `true` if clients on other machines are served.
    pub(crate) fn serves_network(&self) -> bool {
        self.serves_clients() && !self.binds_cql_to_loopback()
    }

    /// The tasks that run in a thread pool. As on real nodes, pending compactions don't wait in
    /// their pool.
    pub(crate) fn active_tasks(&self, pool: &str) -> usize {
        match pool {
            "CompactionExecutor" => usize::from(self.pending_compactions > 0),
            "ValidationExecutor" => usize::from(self.background.repairing),
            _ => 0,
        }
    }

    /// Seconds since the launch.
    pub(crate) fn uptime_s(&self, now: Duration) -> u64 {
        (self.uptime_before + now.saturating_sub(self.launched)).as_secs()
    }

    /// Returns the part of a start that has passed; 1 in every other phase.
    pub(crate) fn start_progress(&self, now: Duration) -> f64 {
        let until = self.until.filter(|until| self.phase == ProcessPhase::Starting && now < *until);
        until.map_or(1.0, |until| (now - self.since).div_duration_f64(until - self.since))
    }

    /// Returns `true` if a running process can answer nodetool. 5.0.4 registers its MBeans only
    /// after the bootstrap (CASSANDRA-19902).
    pub(crate) fn is_initialized(&self, version: SimRelease) -> bool {
        let is_late = version == SimRelease::V5_0_4 && self.ring.is_in_first_bootstrap();
        self.phase != ProcessPhase::Starting && !is_late
    }

    /// The management port of a starting node opens some time before the node can answer.
    pub(crate) fn management_port_open(&self, now: Duration) -> bool {
        match self.phase {
            ProcessPhase::Down | ProcessPhase::Stopping => false,
            ProcessPhase::Starting => self.start_progress(now) >= 0.25,
            ProcessPhase::Up | ProcessPhase::Draining | ProcessPhase::Drained => true,
        }
    }
}
