//! Finds the job that a request changes, and guards against a `last` that names the wrong one.
use crate::{EngineError, JobStatus, Session};
use quorate_ports::JobId;
use quorate_schedule::JobEnd;
use quorate_store::LATEST_JOB;
use quorate_views::JobSummary;

/// The number of jobs that are searched for the one that `last` was meant to name.
const MAX_EARLIER_JOBS: usize = 20;

impl Session {
    /// Finds a job by a prefix of its id. For `last`, reports which job that is.
    ///
    /// # Errors
    /// No job or several match, or the job cannot be read; or `last` names a finished check that
    /// followed an unfinished job.
    pub async fn find_job_to_change(&self, name: &str) -> Result<JobId, EngineError> {
        let job = self.store.find(name).await?;
        if is_alias(name, &job) {
            let status = self.job_status(&job).await?;
            if let Some(stopped) = self.stopped_job_before(&status).await? {
                let (newest, id) = (describe(&status), &stopped.summary.job);
                let what =
                    format!("`last` is ambiguous: {newest} is done, but an earlier job is not");
                let hint = format!("for {}, use `quorate continue {id}`", describe(&stopped));
                return Err(EngineError::unreadable(what).hint(hint));
            }
            self.caller.report(&format!("`last` is {}", describe(&status)));
        }
        Ok(job)
    }

    /// Returns the unfinished job after which only jobs that change nothing have completed, the
    /// last of them `newest`. An operator checks a canary with such jobs.
    async fn stopped_job_before(
        &self,
        newest: &JobStatus,
    ) -> Result<Option<JobStatus>, EngineError> {
        let is_finished_check = |status: &JobStatus| status.is_done() && !status.affects_clients;
        if !is_finished_check(newest) {
            return Ok(None);
        }
        for earlier in self.store.newest_jobs(None, MAX_EARLIER_JOBS).await? {
            // A job that this version cannot read cannot be continued either.
            let Ok(status) = self.job_status(&earlier.job).await else { continue };
            if !is_finished_check(&status) {
                return Ok((!status.is_done() && !status.is_cancelled).then_some(status));
            }
        }
        Ok(None)
    }

    /// Finds a job like [`Self::find_job_to_change`], for an instruction. `command_for` returns
    /// the command line that sends the same instruction to another job.
    ///
    /// # Errors
    /// No job or several match, or `last` names a job that is done or has failed while another job
    /// is running. The operator probably means that one, and has only run `status` since.
    pub async fn find_job_to_instruct(
        &self,
        name: &str,
        command_for: impl Fn(&JobId) -> String,
    ) -> Result<JobId, EngineError> {
        let job = self.store.find(name).await?;
        if !is_alias(name, &job) {
            return Ok(job);
        }
        let status = self.job_status(&job).await?;
        let newest = describe(&status);
        if matches!(status.end, Some(JobEnd::Completed | JobEnd::Failed { .. })) {
            let mut hints = Vec::new();
            for other in self.running_jobs().await? {
                if other != job {
                    let running = describe(&self.job_status(&other).await?);
                    hints.push(format!("for running {running}, use `{}`", command_for(&other)));
                }
            }
            if !hints.is_empty() {
                return Err(EngineError::unreadable(format!(
                    "`last` is ambiguous: {newest} has finished, but another job is running"
                ))
                .hints(hints));
            }
        }
        self.caller.report(&format!("`last` is {newest}"));
        Ok(job)
    }
}

/// Returns `true` if `name` is `last` and not the job's own id.
fn is_alias(name: &str, job: &JobId) -> bool {
    name == LATEST_JOB && job.0 != name
}

fn describe(status: &JobStatus) -> String {
    let JobSummary { job, command_summary, cluster, .. } = &status.summary;
    format!("job {job} ({command_summary}, cluster {cluster})")
}
