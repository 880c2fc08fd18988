//! `set`: changes the limits of a job.
use crate::{args::SetArgs, control::job_handle::JobHandle};
use quorate_engine::EngineError;
use quorate_ports::Instruction;

/// Changes limits. Returns the exit code.
pub(crate) async fn set(args: &SetArgs) -> Result<u8, EngineError> {
    let handle = JobHandle::find(&args.job).await?;
    let tunables =
        handle.session.parse_tunables(&handle.job, &args.tunables, |_, _, _| Ok(())).await?;
    for setting in args.settings().into_iter().chain(tunables) {
        let confirmation = format!("job {}: {setting}", handle.job);
        handle.instruct(Instruction::Set(setting), &confirmation).await?;
    }
    Ok(0)
}
