//! Fences and job identities: the marks by which jobs detect each other on a node.
use crate::Nonce;
use quorate_schedule::{LeaseHolder, Reservation};
use serde::{Deserialize, Serialize};

/// The per-cluster directory on a node in which jobs of all accounts detect each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedDir {
    /// The cluster's name.
    pub cluster: String,
    /// The parent directory, which all accounts must be able to write to. `None` means `/tmp`.
    pub dir: Option<String>,
}

/// The identity under which a job holds leases and fences on nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaseIdentity {
    /// The job's description for operators.
    pub holder: LeaseHolder,
    /// Distinguishes the job from others with the same id.
    pub nonce: Nonce,
    /// The number of the job's run. A process that takes over a detached job keeps the number.
    /// Fences do not record it.
    pub run: u32,
    /// The job from which this one took the lease.
    pub preempted: Option<PreemptedHolder>,
    /// Set while the job only reserves the lease.
    pub reservation: Option<Reservation>,
}

/// A current or recent holder of the lease that is ignored when the lease is acquired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreemptedHolder {
    /// The holder's nonce.
    pub nonce: Nonce,
    /// The last run that is ignored. A later run counts like any other job.
    pub run: u32,
    /// `true` if no process runs the job.
    pub is_gone: bool,
    /// If set, only the job's reservation with this [`Reservation::checksum`] is ignored. If the
    /// job is neither gone nor such a lender, the operator took the lease from it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lent: Option<u32>,
}

impl PreemptedHolder {
    /// Returns `true` if `identity` is this holder, in the ignored run or an earlier one.
    pub fn matches(&self, identity: &LeaseIdentity) -> bool {
        self.nonce == identity.nonce && identity.run <= self.run
    }
}

/// A mark that tells other jobs that this job works on a node. Every action on the node sets it. It
/// is valid while the action runs, and for ten minutes from the action's start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fence {
    /// The directory that holds the fence.
    pub shared_dir: SharedDir,
    /// The node's host id, or its address where it has none.
    pub node: String,
    /// The job.
    pub identity: LeaseIdentity,
    /// Jobs that no process runs any more. Their fences are valid only while their actions run.
    pub abandoned_jobs: Vec<Nonce>,
    /// This run has done nothing on the node yet, so another job's fence refuses the action. Work
    /// that has started continues despite other fences, because its node may be stopped.
    pub is_first_action: bool,
}

/// An action that runs on a node now, as its fence shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningAction {
    /// Its job.
    pub identity: LeaseIdentity,
    /// The process id of its program or of its supervisor.
    pub pid: u32,
}
