//! `watch`: displays jobs that other processes run.
use crate::{
    args::WatchArgs,
    clock::clock,
    control::signals::SignalReceiver,
    invoked_name::with_invoked_name,
    terminal_client::{Passwords, open_session},
    ui::{
        display_mode, job_monitor::JobMonitor, message_buffer::MessageBuffer,
        stdout_stderr::print_line,
    },
};
use quorate_engine::EngineError;
use quorate_ports::JobId;
use quorate_store::JobLock;
use quorate_views::{end_paragraph, interrupted_lines};

/// Displays jobs until they finish or the operator quits. Returns the exit code.
pub(crate) async fn watch(args: WatchArgs) -> Result<u8, EngineError> {
    let session = open_session(args.show.clone(), Passwords::default())?;
    let mut jobs = Vec::new();
    for prefix in &args.job {
        jobs.push(session.store.find(prefix).await?);
    }
    if jobs.is_empty() {
        jobs = session.running_jobs().await?;
    }
    if jobs.is_empty() {
        return Err(EngineError::unreadable("no job is running on this machine").hint(
            "list past jobs with `quorate jobs`, or see the latest with `quorate show last`",
        ));
    }
    jobs.dedup();
    let (views, events) = session.watch(&jobs).await?;
    let monitor = JobMonitor::spectator(views, session.home.clone(), args.show, clock());
    let views = display_mode::display_jobs(
        monitor,
        &MessageBuffer::default(),
        events,
        SignalReceiver::new(),
    )
    .await;
    for view in views {
        let job: &JobId = &view.definition.job;
        if JobLock::is_held(&session.home, job)? {
            print_line(&format!("job {job} is still running"));
            continue;
        }
        print_line(&with_invoked_name(&format!(
            "job {job}: {}",
            end_paragraph(&view, view.job.end())
        )));
        if view.job.end().is_none() {
            interrupted_lines(&view).iter().for_each(|line| print_line(line));
        }
    }
    Ok(0)
}
