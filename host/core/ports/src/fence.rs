//! What jobs leave on nodes for others to see.
use crate::Nonce;
use quorate_schedule::Holder;
use serde::{Deserialize, Serialize};

/// Where jobs of all accounts see each other on a node: a directory for each cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedPlace {
    /// The cluster's name.
    pub cluster: String,
    /// The directory that it lies in, which all accounts may write to; `/tmp` when absent.
    pub dir: Option<String>,
}

/// A job, as others see it on nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tenant {
    /// What people want to know of it.
    pub holder: Holder,
    /// Tells it from others with the same id.
    pub nonce: Nonce,
    /// Which run of the job it is; who goes on with one that was left has the same. Fences don't
    /// tell it.
    pub run: u32,
    /// The job that it took the lease from.
    pub robbed: Option<Victim>,
}

/// A job that has the lease or lately had it, and is passed over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Victim {
    /// Which it is.
    pub nonce: Nonce,
    /// The run that is passed over: one that began since counts as any other job's.
    pub run: u32,
    /// It is known that no process runs it. Otherwise a person had the lease taken from it.
    pub is_gone: bool,
}

impl Victim {
    /// Whether it is this one.
    pub fn is(&self, tenant: &Tenant) -> bool {
        self.nonce == tenant.nonce && tenant.run <= self.run
    }
}

/// Tells others that a job is at work on a node. Each action there puts it up; it counts while the
/// action runs, and for ten minutes from its beginning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fence {
    /// Where it lies.
    pub place: SharedPlace,
    /// The node's host id, or its address where it has none.
    pub node: String,
    /// The job.
    pub tenant: Tenant,
    /// Jobs that nobody runs any more: their fences count while their actions run, and no longer.
    pub gone: Vec<Nonce>,
    /// Nothing of this run has been done there yet: another job's fence refuses the action. What
    /// has been begun goes on, since its node may be stopped.
    pub first: bool,
}

/// An action that runs on a node now, as its fence shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningAction {
    /// Its job.
    pub tenant: Tenant,
    /// The process id of its program or of its supervisor.
    pub pid: u32,
}
