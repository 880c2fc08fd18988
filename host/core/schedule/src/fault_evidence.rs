//! The facts about a cluster from which a server diagnoses its faults. The engine reads them from
//! the nodes, and the fleet's rules judge them.
use crate::{LeaseHolder, MaintenanceMark};
use alloc::{collections::BTreeMap, string::String, vec::Vec};
use quorate_ring::NodeStatus;

/// The parts of the evidence that are wanted. Each text is a node's address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EvidenceRequest {
    /// The members whose CQL port does not answer.
    pub suspects: Vec<String>,
    /// The machines that could replace a dead one.
    pub spares: Vec<String>,
    /// Read the seed list of every member that is up.
    pub wants_seeds: bool,
}

/// One reading of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterEvidence {
    /// The members.
    pub members: Vec<MemberEvidence>,
    /// The addresses of the observers that answered.
    pub observers: Vec<String>,
    /// The errors of the observers that did not.
    pub observer_errors: Vec<String>,
    /// The addresses that an observer lists, but that are no members.
    pub newcomers: Vec<String>,
    /// The jobs that hold the cluster's lease.
    pub lease_holders: Vec<LeaseHolder>,
    /// The maintenance marks, by address.
    pub marks: BTreeMap<String, MaintenanceMark>,
    /// The reason why the marks cannot be read.
    pub marks_error: Option<String>,
    /// The details of the suspects, by address.
    pub suspects: BTreeMap<String, SuspectEvidence>,
    /// The logins to the spare machines, by address.
    pub spares: BTreeMap<String, LoginResult>,
    /// The seed list of each member that is up, or why it cannot be read; `None` if not wanted.
    pub seed_lists: Option<BTreeMap<String, Result<Vec<SeedEntry>, String>>>,
}

/// A member of the ring.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberEvidence {
    /// Its address in gossip.
    pub address: String,
    /// Its data center.
    pub data_center: String,
    /// Its rack.
    pub rack: String,
    /// Its status for each observer; `None` where it is not listed.
    pub statuses: Vec<Option<NodeStatus>>,
}

/// An entry of a seed list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeedEntry {
    /// The address or the name, without a port.
    pub host: String,
    /// The addresses that it means on that node; none for a name that does not resolve.
    pub addresses: Vec<String>,
}

/// The details of a member whose CQL port does not answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuspectEvidence {
    /// The login to its machine.
    pub login: LoginResult,
    /// The answers of its nodetool; `None` without a login.
    pub nodetool: Option<NodetoolResult>,
    /// For each peer that could probe its CQL port, `true` if the port answered.
    pub peer_probes: BTreeMap<String, bool>,
    /// The provider's view of its machine; `None` if the provider was not asked.
    pub power: Option<PowerState>,
}

/// The result of an SSH login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoginResult {
    /// It worked.
    Answered(MachineFacts),
    /// Nothing answered. Holds the error.
    Unreachable(String),
    /// A machine answered with another host key than the known one.
    WrongHostKey(String),
    /// It failed in any other way.
    Failed(String),
}

/// The state of a machine. `None` stands for a fact that the login cannot read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MachineFacts {
    /// A Cassandra process exists.
    pub has_process: Option<bool>,
    /// A data directory has an SSTable.
    pub has_data: Option<bool>,
    /// A data directory has no SSTable, or the commit log's directory has no segment.
    pub lacks_a_directory: bool,
    /// An unfinished job limits the node's starts.
    pub is_blocked: bool,
    /// The fullest file system of the data and the commit log.
    pub disk: Option<FreeSpace>,
    /// The memory.
    pub memory: Option<FreeSpace>,
}

/// The size and the free part of a disk or of memory, in KiB.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FreeSpace {
    /// The available part.
    pub free_kib: u64,
    /// The size.
    pub total_kib: u64,
}

impl FreeSpace {
    /// Returns the free space in percent.
    pub fn percent(self) -> u64 {
        self.free_kib.saturating_mul(100) / self.total_kib.max(1)
    }

    /// Returns `true` if the free space is below both 5 % and 20 GiB.
    pub fn is_full_disk(self) -> bool {
        self.percent() < 5 && self.free_kib < 20 << 20
    }
}

/// The answers of a node's own nodetool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodetoolResult {
    /// Cassandra answered.
    Answered(NodeActivity),
    /// Nothing listens on the JMX port.
    Stopped,
    /// It failed in any other way. Holds the error.
    Failed(String),
}

/// The activity of a running Cassandra.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeActivity {
    /// The mode of `netstats`, such as `NORMAL` or `DRAINED`.
    pub mode: String,
    /// The native transport is switched on.
    pub is_serving: bool,
    /// The pending compactions.
    pub compactions: u64,
    /// The streams.
    pub streams: u64,
}

/// A provider's view of a member's machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PowerState {
    /// It runs.
    Running,
    /// It is powered off.
    Stopped,
    /// The provider lists the machines of all other members, but not this one.
    Gone,
    /// The provider cannot tell. Holds the reason.
    Unknown(String),
}
