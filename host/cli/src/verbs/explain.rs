//! `explain`: prints why a node of a job waits, or its state.
use crate::{
    args::{DisplayArgs, ExplainArgs, OutputFormat},
    clock::now,
    invoked_name::about_job,
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::print_line,
};
use quorate_engine::{EngineError, Session};
use quorate_store::JobLock;
use quorate_views::{explain as text, explain_json};

/// Prints the explanation. Returns the exit code.
pub(crate) async fn explain(args: &ExplainArgs) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    let job = session.store.find(&args.job).await?;
    let running = JobLock::is_held(&session.home, &job)?;
    let cancelled = if running { None } else { session.cancelled_view(&job).await? };
    let mut view = match cancelled {
        Some(view) => view,
        None => session.view(&job).await?,
    };
    let node = Session::find_node(&view, &args.node)?;
    let now = now();
    let reason = view.job.explain(now).remove(&node);
    match args.output {
        OutputFormat::Text => {
            print_line(&about_job(&view, &text(&view, node, reason.as_ref(), now, running)))
        }
        OutputFormat::Json => {
            print_line(&explain_json(&view, node, reason.as_ref(), now, running).to_string())
        }
    }
    Ok(0)
}
