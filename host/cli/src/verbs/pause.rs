//! `pause`: a job starts no further node until `resume`.
use crate::control::job_handle::JobHandle;
use quorate_engine::EngineError;
use quorate_ports::Instruction;

/// Pauses a job. Returns the exit code.
pub(crate) async fn pause(prefix: &str) -> Result<u8, EngineError> {
    let handle = JobHandle::find(prefix).await?;
    let job = &handle.job;
    let confirmation = format!(
        "job {job} is paused; running nodes will finish. Resume with `quorate resume {job}`"
    );
    handle.instruct(Instruction::Pause, &confirmation).await?;
    Ok(0)
}
