//! The [`Leases`] port: acquires, releases and inspects the cluster lease and fences on nodes.
use crate::{
    BoxFuture, Fence, LeaseIdentity, NodeHost, PreemptedHolder, RunningAction, SharedDir,
    TransportError,
};
use quorate_schedule::{LeaseResponse, MarkEntry};

/// A job's request for the cluster lease.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    /// The directory that holds the lease on each lease node.
    pub shared_dir: SharedDir,
    /// The job.
    pub identity: LeaseIdentity,
    /// The holders to ignore. The lease is stolen from at most one of them.
    pub preempted: Vec<PreemptedHolder>,
    /// How often the job has released the lease. A late request from before a release has no effect
    /// on the present lease.
    pub release_count: u32,
}

impl Lease {
    /// Returns the job from which the operator told this one to steal the lease.
    pub fn stolen_from(&self) -> Option<&PreemptedHolder> {
        self.preempted.iter().find(|holder| !holder.is_gone && holder.lent.is_none())
    }

    /// Returns `true` if the request ignores another job's reservation.
    pub fn is_borrowed(&self) -> bool {
        self.preempted.iter().any(|holder| holder.lent.is_some())
    }
}

/// The work of jobs and operators that one node knows of.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KnownWork {
    /// The fenced actions that run on the node.
    pub actions: Vec<RunningAction>,
    /// The jobs that have the node's lock between two actions.
    pub locks: Vec<LeaseIdentity>,
    /// The maintenance marks that the node stores. They come along to save a request.
    pub marks: Vec<MarkEntry>,
}

/// The state of the lease and the marks on one node, before a job begins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaseSurvey {
    /// The lease holders.
    pub holders: Vec<LeaseIdentity>,
    /// The marks, each with the other `--lease-dir` that stores it. `None` stands for the job's own
    /// directory and the default one.
    pub marks: Vec<(Option<String>, MarkEntry)>,
    /// The reasons why jobs with different directories may not see each other.
    pub warnings: Vec<String>,
}

/// Reads and writes leases, fences and maintenance marks on nodes.
///
/// A request with a [`SharedDir::dir`] leaves a pointer in the default directory. Every read covers
/// that directory and those that its pointers name, and renews the files of marks and pointers.
pub trait Leases: Send + Sync {
    /// Acquires or renews the lease on one node. The lease expires ten minutes later.
    ///
    /// With [`LeaseIdentity::reservation`], writes that instead, whoever holds the lease. The next
    /// such call then ends the job's own lease.
    fn acquire<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<LeaseResponse, TransportError>>;

    /// Releases the lease on one node, and what earlier runs of the job have left of it.
    fn release<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<(), TransportError>>;

    /// Returns the lease holders known to a node.
    fn holders<'a>(
        &'a self,
        node: &'a NodeHost,
        shared_dir: &'a SharedDir,
    ) -> BoxFuture<'a, Result<Vec<LeaseIdentity>, TransportError>>;

    /// Returns the holders, and what the same request shows of other directories. The default is
    /// for an implementation that has only one.
    fn survey<'a>(
        &'a self,
        node: &'a NodeHost,
        shared_dir: &'a SharedDir,
    ) -> BoxFuture<'a, Result<LeaseSurvey, TransportError>> {
        Box::pin(async move {
            let holders = self.holders(node, shared_dir).await?;
            Ok(LeaseSurvey { holders, ..LeaseSurvey::default() })
        })
    }

    /// Returns the maintenance marks that a node stores, after adding `new` if that is given.
    fn marks<'a>(
        &'a self,
        node: &'a NodeHost,
        shared_dir: &'a SharedDir,
        new: Option<&'a MarkEntry>,
    ) -> BoxFuture<'a, Result<Vec<MarkEntry>, TransportError>>;

    /// Lists the fenced actions that run on a node now. `ids` are the values that its
    /// [`Fence::node`] may have. Without `stays_connected` the connection is closed afterwards.
    fn running_actions<'a>(
        &'a self,
        node: &'a NodeHost,
        shared_dir: &'a SharedDir,
        ids: &'a [String],
        stays_connected: bool,
    ) -> BoxFuture<'a, Result<KnownWork, TransportError>>;

    /// Removes a job's fence from a node. The fence of a running action ends with that action.
    fn remove_fence<'a>(
        &'a self,
        node: &'a NodeHost,
        fence: &'a Fence,
    ) -> BoxFuture<'a, Result<(), TransportError>>;
}
