//! Finds the job that a request changes, and guards against a `last` that names the wrong one.
use crate::{EngineError, Session};
use quorate_journal::JobView;
use quorate_ports::JobId;
use quorate_schedule::JobEnd;
use quorate_store::{JobLock, LATEST_JOB};

/// The number of jobs that are searched for the one that `last` was meant to name.
const MAX_EARLIER_JOBS: usize = 20;

impl Session {
    /// Finds a job by a prefix of its id. For `last`, reports which job that is.
    ///
    /// # Errors
    /// No job or several match, or the job cannot be read; or `last` names a finished check that
    /// followed an unfinished job.
    pub fn find_job_to_change(&self, name: &str) -> Result<JobId, EngineError> {
        let job = self.store.find(name)?;
        if is_alias(name, &job) {
            let view = self.view(&job)?;
            if let Some(stopped) = self.stopped_job_before(&view)? {
                let (newest, id) = (describe(&view), &stopped.definition.job);
                let what =
                    format!("`last` is ambiguous: {newest} is done, but an earlier job is not");
                let hint = format!("for {}, use `quorate continue {id}`", describe(&stopped));
                return Err(EngineError::unreadable(what).hint(hint));
            }
            self.caller.report(&format!("`last` is {}", describe(&view)));
        }
        Ok(job)
    }

    /// Returns the unfinished job after which only jobs that change nothing have completed, the
    /// last of them `newest`. An operator checks a canary with such jobs.
    fn stopped_job_before(&self, newest: &JobView) -> Result<Option<JobView>, EngineError> {
        let is_done = |view: &JobView| view.job.end() == Some(&JobEnd::Completed);
        let is_finished_check =
            |view: &JobView| is_done(view) && !view.job.policy().affects_clients();
        if !is_finished_check(newest) {
            return Ok(None);
        }
        let jobs = self.store.jobs()?;
        // A job that this version cannot read cannot be continued either.
        let mut earlier =
            jobs.iter().rev().take(MAX_EARLIER_JOBS).filter_map(|it| self.view(it).ok());
        let found = earlier.find(|view| !is_finished_check(view));
        Ok(found.filter(|view| !is_done(view) && view.job.cancelled().is_none()))
    }

    /// Finds a job like [`Self::find_job_to_change`], for an instruction. `command_for` returns
    /// the command line that sends the same instruction to another job.
    ///
    /// # Errors
    /// No job or several match, or `last` names a job that is done or has failed while another job
    /// is running. The operator probably means that one, and has only run `status` since.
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
