//! Any command: starts its jobs and waits until they have finished.
use crate::{
    args::DisplayArgs,
    exit_code::request_exit_code,
    terminal_client::{Passwords, open_session},
};
use quorate_engine::EngineError;
use quorate_spec::Spec;

/// Runs the command. Returns the exit code.
pub(crate) async fn run(
    spec: Spec,
    passwords: Passwords,
    show: DisplayArgs,
) -> Result<u8, EngineError> {
    let launched = open_session(show, passwords)?.launch(spec).await?;
    Ok(request_exit_code(&launched))
}
