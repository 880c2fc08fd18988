//! The facts from outside its own job that a command needs in order to manage backups.
use crate::{BoxFuture, CallError, JobId};
use quorate_contract::JobState;
use quorate_journal::coverage::ClusterHistory;
use quorate_ring::RingIdentity;

/// The histories of clusters, and their other jobs.
pub trait BackupHistory: Send + Sync {
    /// Returns `true` if a server with approvals runs the job.
    fn has_approvals(&self) -> bool;

    /// Returns the current history of the cluster with this ring; `None` if it has none.
    fn history(
        &self,
        ring: RingIdentity,
    ) -> BoxFuture<'_, Result<Option<ClusterHistory>, CallError>>;

    /// Returns the state of a job. Those of other rings are unknown.
    fn job_state(
        &self,
        ring: RingIdentity,
        job: JobId,
    ) -> BoxFuture<'_, Result<JobState, CallError>>;
}
