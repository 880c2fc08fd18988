//! Where journals are kept.
use crate::{BoxFuture, JobId};
use quorate_journal::Stamped;

/// How many jobs an error names.
const NAMED: usize = 5;

/// The newest jobs, which come last, and how many older ones there are.
fn few(jobs: &[String]) -> String {
    let older = jobs.len().saturating_sub(NAMED);
    let named = jobs[older..].join(", ");
    if older == 0 { named } else { format!("{named} and {older} older ones") }
}

/// Why the journal can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// No job of this id or prefix.
    #[error("there is no job {0}")]
    NoSuchJob(String),
    /// More than one job begins so.
    #[error("{prefix} could be any of {}", few(jobs))]
    Ambiguous {
        /// What was asked for.
        prefix: String,
        /// The jobs that begin so.
        jobs: Vec<String>,
    },
    /// Another process runs the job.
    #[error("job {job} is being run by process {pid}")]
    Busy {
        /// The job.
        job: JobId,
        /// Whose lock it is, as that process wrote it.
        pid: String,
    },
    /// A journal begins with the job's creation, and it has one already.
    #[error("there is a job {0} already")]
    Exists(JobId),
    /// Another process has taken the job over since, or removed it: this one may write nothing
    /// more.
    #[error("job {0} belongs to another process now")]
    Deposed(JobId),
    /// The job's removal was begun: nothing of it runs any more.
    #[error("job {0} is being removed")]
    Removing(JobId),
    /// The place can't be written at the moment, for a reason that passes: another process holds
    /// it, or the disk is full. Nothing was written.
    #[error("{path}: {message}")]
    Unavailable {
        /// File.
        path: String,
        /// What happened.
        message: String,
    },
    /// A directory for a node's outputs isn't this job's.
    #[error("{path}: it holds outputs of another job already")]
    OutputsTaken {
        /// The directory.
        path: String,
    },
    /// The place itself can't be read or written.
    #[error("{path}: {message}")]
    Storage {
        /// File.
        path: String,
        /// What happened.
        message: String,
    },
}

/// The journals of all jobs.
pub trait Store: Send + Sync {
    /// Appends records to a job's journal in this order. When it returns they are on disk.
    ///
    /// # Errors
    /// [`StoreError::Unavailable`]: later it may succeed. [`StoreError::Deposed`]: never again for
    /// this process.
    fn append<'a>(
        &'a self,
        job: &'a JobId,
        records: Vec<Stamped>,
    ) -> BoxFuture<'a, Result<(), StoreError>>;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_a_few_jobs_only() {
        let text = |n: usize| {
            let jobs = (1..=n).map(|job| format!("a{job}")).collect();
            StoreError::Ambiguous { prefix: "a".into(), jobs }.to_string()
        };
        assert_eq!(text(2), "a could be any of a1, a2");
        assert_eq!(text(23), "a could be any of a19, a20, a21, a22, a23 and 18 older ones");
    }
}
