//! `show`: prints a job, the state of each of its nodes, and its timeline.
use crate::{
    args::{DisplayArgs, OutputFormat, ShowArgs},
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::print_line,
};
use quorate_engine::EngineError;
use quorate_store::JobLock;
use quorate_views::{Timeline, TimelineExtent, job_json, job_report};

/// Prints a job. Returns the exit code.
pub(crate) async fn show(args: &ShowArgs) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    let job = session.store.find(&args.job).await?;
    let running = JobLock::is_held(&session.home, &job)?;
    let extent = if args.timeline { TimelineExtent::Full } else { TimelineExtent::Recent };
    let timeline = Timeline::from_journal(&session.store.read(&job).await?, extent)
        .map_err(|error| EngineError::from(error).at(&job))?;
    match args.output {
        OutputFormat::Text => {
            print_line(&job_report(&timeline.view, running));
            print_line(timeline.text().trim_end());
        }
        OutputFormat::Json => {
            let mut object = job_json(&timeline.view, running);
            timeline.add_to_json(&mut object);
            print_line(&object.to_string());
        }
    }
    Ok(0)
}
