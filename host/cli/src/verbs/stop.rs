//! `stop`: stops a job from another terminal, as Ctrl-C would.
use crate::control::job_handle::JobHandle;
use quorate_engine::EngineError;
use quorate_ports::{Instruction, JobId};

/// Stops a job. Returns the exit code.
pub(crate) async fn stop(prefix: &str) -> Result<u8, EngineError> {
    let handle = JobHandle::find(prefix).await?;
    handle.instruct(Instruction::Stop, &confirmation(&handle.job)).await?;
    Ok(0)
}

/// Returns the message for a job that was stopped.
pub(crate) fn confirmation(job: &JobId) -> String {
    format!(
        "job {job} stops after its running nodes finish; continue later with `quorate continue \
         {job}`"
    )
}
