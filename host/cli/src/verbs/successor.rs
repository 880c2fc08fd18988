//! `successor`: an internal verb that takes over a job when the operator detaches from it.
use crate::{
    args::DisplayArgs, control::detach::Predecessor, exit_code::combined_exit_code, terminal_client,
};
use quorate_engine::EngineError;
use quorate_ports::JobId;
use rustix::process::setsid;

/// Takes a job over from the process that started this one, and runs it to its end. Returns the
/// exit code.
pub(crate) async fn take_over(job: String) -> Result<u8, EngineError> {
    // Leave the terminal's session. This fails for a session leader, which has its own already.
    let _ = setsid();
    let (predecessor, handover_state) = Predecessor::from_stdin().map_err(|error| {
        EngineError::usage(error).hint("this command is internal; use `quorate continue JOB`")
    })?;
    let show = DisplayArgs { plain: true, ..DisplayArgs::default() };
    let session = terminal_client::open_successor_session(show, predecessor)?;
    Ok(combined_exit_code(&session.accept_handover(&JobId(job), handover_state).await?))
}
