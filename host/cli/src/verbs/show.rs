//! `show`: prints the state of each node of a job.
use crate::{
    args::{DisplayArgs, OutputFormat},
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::print_line,
};
use quorate_engine::EngineError;
use quorate_store::JobLock;
use quorate_views::{job_json, job_report};

/// Prints a job. Returns the exit code.
pub(crate) fn show(prefix: &str, output: OutputFormat) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    let job = session.store.find(prefix)?;
    let running = JobLock::is_held(&session.home, &job)?;
    let view = session.view(&job)?;
    match output {
        OutputFormat::Text => print_line(job_report(&view, running).trim_end()),
        OutputFormat::Json => print_line(&job_json(&view, running).to_string()),
    }
    Ok(0)
}
