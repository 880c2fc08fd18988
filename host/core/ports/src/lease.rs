//! The lease on a cluster, and who has it.
use crate::{
    BoxFuture, Fence, NodeHost, RunningAction, SharedPlace, Tenant, TransportError, Victim,
};
use quorate_schedule::LeaseAnswer;

/// The lease on a cluster, as a job asks for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    /// Where it lies on each of its nodes.
    pub place: SharedPlace,
    /// The job.
    pub tenant: Tenant,
    /// The jobs that are passed over: at most one of them is robbed.
    pub victims: Vec<Victim>,
    /// How often the job has given it back: what is late of an earlier turn touches nothing of this
    /// one.
    pub turn: u32,
}

impl Lease {
    /// The job that the lease is taken from because a person said so.
    pub fn robbed(&self) -> Option<&Victim> {
        self.victims.iter().find(|victim| !victim.is_gone)
    }
}

/// Asks nodes who is at work on their cluster, and tells them.
pub trait Leases: Send + Sync {
    /// Takes the lease as far as a node gives it, or goes on having it there. It ends ten minutes
    /// later by itself.
    fn hold<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<LeaseAnswer, TransportError>>;

    /// Gives it back to a node.
    fn release<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<(), TransportError>>;

    /// Who has the lease on a cluster, as far as a node knows. Changes nothing there.
    fn holders<'a>(
        &'a self,
        node: &'a NodeHost,
        place: &'a SharedPlace,
    ) -> BoxFuture<'a, Result<Vec<Tenant>, TransportError>>;

    /// Lists the fenced actions that run on a node now. `id` is the node's [`Fence::node`]. Changes
    /// nothing there. Without `stays_connected` the connection is closed afterwards.
    fn running<'a>(
        &'a self,
        node: &'a NodeHost,
        place: &'a SharedPlace,
        id: &'a str,
        stays_connected: bool,
    ) -> BoxFuture<'a, Result<Vec<RunningAction>, TransportError>>;

    /// Takes a job's fence away from a node. That of an action that still runs ends with it.
    fn leave<'a>(
        &'a self,
        node: &'a NodeHost,
        fence: &'a Fence,
    ) -> BoxFuture<'a, Result<(), TransportError>>;
}
