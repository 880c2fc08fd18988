//! The data that passes between the ring's state machine and a node's files.
use std::net::Ipv4Addr;

use crate::sim_spec::SimRelease;

/// The column `bootstrapped` of `system.local`, in the order of a node's life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BootstrapState {
    Needed,
    InProgress,
    Completed,
    Decommissioned,
}

impl BootstrapState {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Needed => "NEEDS_BOOTSTRAP",
            Self::InProgress => "IN_PROGRESS",
            Self::Completed => "COMPLETED",
            Self::Decommissioned => "DECOMMISSIONED",
        }
    }
}

/// The settings and saved state that a process reads at its launch. Addresses have no ports.
#[derive(Clone, Debug)]
pub(crate) struct StartConfig {
    pub(crate) version: SimRelease,
    pub(crate) bootstrap: BootstrapState,
    /// The value of `-Xmx`.
    pub(crate) max_heap_bytes: Option<u64>,
    pub(crate) cluster_name: String,
    pub(crate) listen_address: Option<String>,
    pub(crate) seeds: Vec<String>,
    pub(crate) num_tokens: usize,
    /// Ascending; empty without `initial_token`.
    pub(crate) initial_tokens: Vec<i64>,
    /// The value of `allocate_tokens_for_local_replication_factor`. Tokens are random all the same.
    pub(crate) allocation_factor: Option<usize>,
    pub(crate) rpc_address: Option<String>,
    pub(crate) starts_native_transport: bool,
    pub(crate) requires_login: bool,
    /// The process refuses to stream ranges a second time, as 5.0 does by default.
    pub(crate) refuses_repeated_streams: bool,
    /// A bootstrap forgets the ranges that an earlier one has finished.
    pub(crate) resets_bootstrap: bool,
    /// The addresses whose schema version a bootstrap does not wait for.
    pub(crate) skips_schema_of: Vec<String>,
    pub(crate) auto_bootstrap: bool,
    pub(crate) dc: String,
    pub(crate) rack: String,
    /// The address to replace. `None` also for a first-boot flag on a bootstrapped node.
    pub(crate) replaces: Option<String>,
}

impl StartConfig {
    pub(crate) fn listens_on_localhost(&self) -> bool {
        matches!(self.listen_address.as_deref(), Some("localhost" | "127.0.0.1"))
    }

    pub(crate) fn is_own_seed(&self, address: Ipv4Addr) -> bool {
        let own = if self.listens_on_localhost() { Ipv4Addr::LOCALHOST } else { address };
        self.seeds.contains(&own.to_string())
    }

    /// Formats an address as this release's messages do.
    pub(crate) fn endpoint(&self, address: impl std::fmt::Display) -> String {
        self.version.endpoint(address)
    }
}

/// A change of a node's files.
#[derive(Debug)]
pub(crate) enum DiskWrite {
    /// A level and a message for `system.log`.
    Log(&'static str, String),
    Bootstrap(BootstrapState),
    /// The SSTables of a completed bootstrap.
    StreamedTables,
}
