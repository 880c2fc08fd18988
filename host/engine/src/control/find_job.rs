//! Finds the job that a request changes, and guards against a `last` that names the wrong one.
use crate::{EngineError, Session};
use quorate_journal::JobView;
use quorate_ports::JobId;
use quorate_schedule::JobEnd;
use quorate_store::{JobLock, LATEST_JOB};

impl Session {
    /// Finds a job by a prefix of its id. For `last`, reports which job that is.
    ///
    /// # Errors
    /// No job or several match, or the job cannot be read.
    pub fn find_job_to_change(&self, name: &str) -> Result<JobId, EngineError> {
        let job = self.store.find(name)?;
        if is_alias(name, &job) {
            self.caller.report(&format!("`last` is {}", describe(&self.view(&job)?)));
        }
        Ok(job)
    }

    /// Finds a job like [`Self::find_job_to_change`], for an instruction. `command_for` returns
    /// the command line that sends the same instruction to another job.
    ///
    /// # Errors
    /// Also if `last` names a job that is done or has failed while another job is running. The
    /// operator probably means that one, and has only run `status` since.
    pub fn find_job_to_instruct(
        &self,
        name: &str,
        command_for: impl Fn(&JobId) -> String,
    ) -> Result<JobId, EngineError> {
        let job = self.store.find(name)?;
        if !is_alias(name, &job) {
            return Ok(job);
        }
        let view = self.view(&job)?;
        let newest = describe(&view);
        if matches!(view.job.end(), Some(JobEnd::Completed | JobEnd::Failed { .. })) {
            let mut hints = Vec::new();
            for other in self.store.jobs()?.iter().filter(|other| **other != job) {
                if JobLock::is_held(&self.home, other)? {
                    let running = describe(&self.view(other)?);
                    hints.push(format!("for running {running}, use `{}`", command_for(other)));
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

fn describe(view: &JobView) -> String {
    let created = &view.definition;
    let (command, cluster) = (&created.command.summary, &created.topology.cluster);
    format!("job {} ({command}, cluster {cluster})", created.job)
}
