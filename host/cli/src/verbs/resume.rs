//! `resume`: lets a paused job start nodes again.
use crate::control::job_handle::JobHandle;
use quorate_engine::EngineError;
use quorate_ports::Instruction;

/// Resumes a job. Returns the exit code.
pub(crate) async fn resume(prefix: &str) -> Result<u8, EngineError> {
    let handle = JobHandle::find(prefix).await?;
    let confirmation = match handle.session.job_status(&handle.job).await?.stopping {
        None => format!("job {} is resumed", handle.job),
        Some(cause) => {
            format!("job {} is no longer paused, but it is stopping: {cause}", handle.job)
        }
    };
    handle.instruct(Instruction::Resume, &confirmation).await?;
    Ok(0)
}
