//! The errors of the store.
use crate::JobId;

/// The maximum number of jobs that an error lists.
const MAX_LISTED_JOBS: usize = 5;

/// Lists the newest jobs, which come last in `jobs`, and counts the older ones.
fn list_newest_jobs(jobs: &[String]) -> String {
    let older = jobs.len().saturating_sub(MAX_LISTED_JOBS);
    let named = jobs[older..].join(", ");
    if older == 0 { named } else { format!("{named} and {older} older ones") }
}

/// Why the journal can't be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// No job of this id or prefix.
    #[error("there is no job {0}")]
    NoSuchJob(String),
    /// More than one job id has this prefix.
    #[error("the job id {prefix} is ambiguous: it matches {}", list_newest_jobs(jobs))]
    Ambiguous {
        /// The requested prefix.
        prefix: String,
        /// The matching jobs.
        jobs: Vec<String>,
    },
    /// Another process runs the job.
    #[error("job {job} is being run by process {pid}")]
    Busy {
        /// The job.
        job: JobId,
        /// The lock holder's process id, as that process wrote it.
        pid: String,
    },
    /// A job with this id exists already.
    #[error("job {0} already exists")]
    Exists(JobId),
    /// Another process has taken over or removed the job. This process may write nothing more.
    #[error("job {0} was taken over by another process")]
    OwnershipLost(JobId),
    /// The job's removal has started. Nothing of it runs any more.
    #[error("job {0} is being removed")]
    Removing(JobId),
    /// A temporary failure to write: another process holds the store, or the disk is full. An
    /// append may have been written all the same, if the store's answer was lost.
    #[error("{path}: {message}")]
    Unavailable {
        /// File.
        path: String,
        /// What happened.
        message: String,
    },
    /// A directory for a node's outputs isn't this job's.
    #[error("{path}: already contains the output of another job")]
    OutputsTaken {
        /// The directory.
        path: String,
    },
    /// The store cannot be read or written.
    #[error("{path}: {message}")]
    Storage {
        /// File.
        path: String,
        /// What happened.
        message: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ambiguous_error_lists_only_newest_jobs() {
        let text = |n: usize| {
            let jobs = (1..=n).map(|job| format!("a{job}")).collect();
            StoreError::Ambiguous { prefix: "a".into(), jobs }.to_string()
        };
        assert_eq!(text(2), "the job id a is ambiguous: it matches a1, a2");
        assert_eq!(
            text(23),
            "the job id a is ambiguous: it matches a19, a20, a21, a22, a23 and 18 older ones"
        );
    }
}
