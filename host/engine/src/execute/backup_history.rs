//! Answers a command's questions about its cluster's history and other jobs.
use crate::{EngineError, Session};
use quorate_contract::JobState;
use quorate_journal::coverage::ClusterHistory;
use quorate_ports::{BackupHistory, BoxFuture, CallError, JobId};
use quorate_ring::RingIdentity;
use quorate_schedule::{JobEnd, NodePhase};
use quorate_store::JobLock;

/// The histories and jobs of a session's home.
pub(crate) struct SessionHistory(pub(crate) Session);

fn call_error(error: EngineError) -> CallError {
    CallError::Other { code: "journal".into(), message: error.summary() }
}

impl SessionHistory {
    async fn read_state(&self, ring: &RingIdentity, job: &JobId) -> Result<JobState, EngineError> {
        if !self.0.store.contains(job).await? {
            return Ok(JobState::Unknown);
        }
        let (view, _) = self.0.instructed_view(job).await?;
        if view.definition.topology.identity().compare(ring).shared_member().is_none() {
            return Ok(JobState::Unknown);
        }
        let is_over = view.job.cancelled().is_some() || view.job.end() == Some(&JobEnd::Completed);
        // The journal of an interrupted job shows running nodes until someone continues it.
        let is_running = view.job.in_phase(NodePhase::Running).next().is_some()
            && (view.handed_over || JobLock::is_held(&self.0.home, job)?);
        Ok(if is_over && !is_running { JobState::Closed } else { JobState::Open })
    }
}

impl BackupHistory for SessionHistory {
    fn has_approvals(&self) -> bool {
        self.0.caller.has_approvals()
    }

    fn history(
        &self,
        ring: RingIdentity,
    ) -> BoxFuture<'_, Result<Option<ClusterHistory>, CallError>> {
        Box::pin(async move {
            // An unreadable journal can only hide former nodes, whose backups a purge then keeps.
            self.0.update_histories().await.map_err(call_error)?;
            self.0.history(ring).await.map_err(call_error)
        })
    }

    fn job_state(
        &self,
        ring: RingIdentity,
        job: JobId,
    ) -> BoxFuture<'_, Result<JobState, CallError>> {
        Box::pin(async move { self.read_state(&ring, &job).await.map_err(call_error) })
    }
}
