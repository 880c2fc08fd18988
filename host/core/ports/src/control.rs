//! What people ask of jobs that other processes run.
use crate::{BoxFuture, JobId, StoreError};
use quorate_schedule::Instructed;

/// Where people leave instructions for jobs.
pub trait Control: Send + Sync {
    /// Waits until there are instructions for a job with numbers above this one, and gives them in
    /// order. An instruction stays until its job is removed.
    ///
    /// # Errors
    /// They can't be read.
    fn instructions<'a>(
        &'a self,
        job: &'a JobId,
        above: u64,
    ) -> BoxFuture<'a, Result<Vec<Instructed>, StoreError>>;
}
