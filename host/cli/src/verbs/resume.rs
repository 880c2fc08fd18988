//! `resume`: lets a paused job start nodes again.
use crate::control::job_handle::JobHandle;
use quorate_engine::EngineError;
use quorate_ports::{Instruction, JobId};
use std::fmt::Display;

/// Resumes a job. Returns the exit code.
pub(crate) async fn resume(prefix: &str) -> Result<u8, EngineError> {
    let handle = JobHandle::find(prefix).await?;
    let stopping = handle.session.job_status(&handle.job).await?.stopping;
    handle.instruct(Instruction::Resume, &confirmation(&handle.job, stopping)).await?;
    Ok(0)
}

/// Returns the message for a job that was resumed. `stopping` is the cause of its stop.
pub(crate) fn confirmation(job: &JobId, stopping: Option<impl Display>) -> String {
    match stopping {
        None => format!("job {job} is resumed"),
        Some(cause) => format!("job {job} is no longer paused, but it is stopping: {cause}"),
    }
}
