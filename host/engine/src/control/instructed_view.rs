//! The view of a job after the instructions that wait for its next run.
use crate::{EngineError, Session, recover::pending_records::PendingRecords};
use quorate_journal::JobView;
use quorate_ports::JobId;

impl Session {
    /// Returns `true` if a job that no process runs is cancelled, even if its journal lacks that.
    ///
    /// # Errors
    /// Its journal or its instructions cannot be read.
    pub async fn is_cancelled(&self, job: &JobId) -> Result<bool, EngineError> {
        Ok(self.job_status(job).await?.summary.state(false) == "cancelled")
    }

    /// Returns the view of a job that no process runs, if the job is cancelled.
    ///
    /// # Errors
    /// Its journal or its instructions cannot be read.
    pub async fn cancelled_view(&self, job: &JobId) -> Result<Option<JobView>, EngineError> {
        if !self.is_cancelled(job).await? {
            return Ok(None);
        }
        Ok(Some(self.instructed_view(job).await?.0))
    }

    /// Returns that view, and the records that it has beyond the journal. The plain view does not
    /// show that a job was cancelled while no process ran it.
    pub(crate) async fn instructed_view(
        &self,
        job: &JobId,
    ) -> Result<(JobView, PendingRecords), EngineError> {
        let (mut view, mut pending) = (self.view(job).await?, PendingRecords::default());
        self.apply_pending_instructions(&mut view, &mut pending, u64::MAX).await?;
        Ok((view, pending))
    }
}
