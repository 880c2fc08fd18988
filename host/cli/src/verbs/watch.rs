//! `watch`: displays jobs that other processes run.
use crate::{
    args::{OutputFormat, WatchArgs},
    clock::clock,
    control::{job_access::LocalJobs, signals::SignalReceiver},
    terminal_client::{Passwords, open_session},
    ui::{
        display_mode,
        job_lines::print_job_end,
        job_monitor::JobMonitor,
        message_buffer::MessageBuffer,
        stdout_stderr::{eprint_line, print_line},
    },
};
use quorate_engine::EngineError;
use quorate_ports::JobId;
use quorate_store::JobLock;
use std::sync::Arc;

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
    let access = Arc::new(LocalJobs(session.home.clone()));
    let output = args.show.output;
    let monitor = JobMonitor::spectator(views, access, args.show, clock());
    let views = display_mode::display_jobs(
        monitor,
        &MessageBuffer::default(),
        events,
        SignalReceiver::new(),
    )
    .await;
    let has_several_jobs = views.len() > 1;
    for view in views {
        let job: &JobId = &view.definition.job;
        if JobLock::is_held(&session.home, job)? {
            let print = if output == OutputFormat::Json { eprint_line } else { print_line };
            print(&format!("job {job} is still running"));
            continue;
        }
        let cancelled = session.cancelled_view(job).await?;
        let view = cancelled.unwrap_or(view);
        print_job_end(output, &view, view.job.end(), has_several_jobs);
    }
    Ok(0)
}
