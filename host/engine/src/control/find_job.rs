//! Finds the job that a request changes, and guards against a `last` that names the wrong one.
use crate::{EngineError, JobStatus, Session};
use quorate_ports::JobId;
use quorate_schedule::JobEnd;
use quorate_store::{JobLock, LATEST_JOB};
use quorate_views::{JobSummary, command_to_go_on};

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
            let (newest, hints) = (describe(&status), self.hints_for_earlier_jobs(&status).await?);
            if status.is_done() && !hints.is_empty() {
                let what =
                    format!("`last` is ambiguous: {newest} is done, but an earlier job is not");
                return Err(EngineError::unreadable(what).hints(hints));
            }
            // A failed check can be retried, so the operator may mean it.
            self.caller.report(&format!("`last` is {newest}"));
            hints.iter().for_each(|hint| self.caller.report(hint));
        }
        Ok(job)
    }

    /// Says how to go on with each unfinished job after which only checks have run, the last of
    /// them `newest`. An operator checks a canary with such jobs.
    async fn hints_for_earlier_jobs(&self, newest: &JobStatus) -> Result<Vec<String>, EngineError> {
        let is_finished_check = |status: &JobStatus| {
            matches!(status.end, Some(JobEnd::Completed | JobEnd::Failed { .. }))
                && !status.affects_clients
        };
        let mut hints = Vec::new();
        if !is_finished_check(newest) {
            return Ok(hints);
        }
        let jobs = self.store.newest_jobs(None, MAX_EARLIER_JOBS).await?;
        for job in jobs.into_iter().map(|position| position.job) {
            // A job that this version cannot read cannot be continued either.
            let Ok(status) = self.job_status(&job).await else { continue };
            let state = status.summary.state(JobLock::is_held(&self.home, &job)?);
            let command = command_to_go_on(&job.0, state).filter(|_| job != newest.summary.job);
            hints
                .extend(command.map(|command| format!("for {}, use {command}", describe(&status))));
            if !is_finished_check(&status) {
                break;
            }
        }
        Ok(hints)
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
    let JobSummary { job, command_summary, .. } = &status.summary;
    let cluster = status.summary.cluster_label();
    format!("job {job} ({command_summary}, cluster {cluster})")
}
