//! `resume`: lets a paused job start nodes again.
use crate::control::job_handle::JobHandle;
use quorate_engine::EngineError;
use quorate_ports::Instruction;

/// Resumes a job. Returns the exit code.
pub(crate) async fn resume(prefix: &str) -> Result<u8, EngineError> {
    let handle = JobHandle::find(prefix)?;
    let confirmation = match handle.view()?.job.stopping() {
        None => format!("job {} starts nodes again", handle.job),
        Some(cause) => format!("job {} isn't paused any more, and ends: {cause}", handle.job),
    };
    handle.instruct(Instruction::Resume, &confirmation).await?;
    Ok(0)
}
