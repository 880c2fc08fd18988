//! `stop`: stops a job from another terminal, as Ctrl-C would.
use crate::control::job_handle::JobHandle;
use quorate_engine::EngineError;
use quorate_ports::Instruction;

/// Stops a job. Returns the exit code.
pub(crate) async fn stop(prefix: &str) -> Result<u8, EngineError> {
    let handle = JobHandle::find(prefix).await?;
    let job = &handle.job;
    let confirmation = format!(
        "job {job} stops after its running nodes finish; continue later with `quorate continue \
         {job}`"
    );
    handle.instruct(Instruction::Stop, &confirmation).await?;
    Ok(0)
}
