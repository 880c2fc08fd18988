//! `logs`: prints the output of a job's nodes, and the report of its command.
use crate::{
    args::{DisplayArgs, LogsArgs, OutputFormat},
    control::job_access::{JobAccess, LocalJobs, NodeOutput},
    invoked_name::with_invoked_name,
    terminal_client::{Passwords, open_session},
    ui::{
        displayed_job::DisplayedJob,
        job_lines::print_plugin_report,
        stdout_stderr::{TerminalFilter, eprint_line, has_reader, print_line},
    },
};
use quorate_engine::{EngineError, JobEvents, RunnerEvent, Session};
use quorate_journal::JobView;
use quorate_ports::OutputStream;
use quorate_store::JobLock;
use std::{
    io::{self, Write},
    time::Duration,
};
use tokio::time::interval;

/// How often to check for new output and for a closed reader.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The size of the pieces in which an output is copied.
const PIECE_BYTES: usize = 1 << 20;

/// Prints outputs. Returns the exit code.
pub(crate) async fn logs(args: &LogsArgs) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    let job = session.store.find(&args.job).await?;
    if args.follow && args.node.is_none() {
        let (views, events) = session.watch(&[job]).await?;
        return follow_all(views, events).await;
    }
    let is_running = || Ok(JobLock::is_held(&session.home, &job)?);
    print_stored(&LocalJobs(session.home.clone()), &session.view(&job).await?, args, is_running)
}

/// Prints the stored output of all nodes, or prints and possibly follows that of one node.
pub(crate) fn print_stored(
    access: &dyn JobAccess,
    view: &JobView,
    args: &LogsArgs,
    is_running: impl Fn() -> Result<bool, EngineError>,
) -> Result<u8, EngineError> {
    let streams = [OutputStream::Stdout, OutputStream::Stderr];
    if let Some(name) = &args.node {
        let node = Session::find_node(view, name)?;
        let outputs = streams.map(|stream| NodeOutput::new(view, node, stream));
        return print_node(access, &outputs, || Ok(args.follow && is_running()?));
    }
    let [out, err] = streams.map(|stream| access.nodes_with_output(view, stream));
    let (used, job) =
        ([(streams[0], "out", out?), (streams[1], "err", err?)], &view.definition.job);
    let mut silent = view.results.report().next().is_none();
    for node in &view.definition.targets {
        for (stream, name, _) in used.iter().filter(|(.., nodes)| nodes.contains(node)) {
            print_line(&format!("==> {} {name} <==", view.key(*node)));
            let output = NodeOutput::new(view, *node, *stream);
            copy(access, &output, &mut 0, &mut TerminalFilter::new(io::stdout()))?;
            silent = false;
        }
    }
    print_plugin_report(OutputFormat::Text, view);
    if silent && !view.job.failed_nodes().is_empty() {
        eprint_line(&with_invoked_name(&format!(
            "no node printed anything; see why nodes failed with `quorate show {job}`"
        )));
    } else if silent {
        eprint_line(&with_invoked_name(&format!(
            "no node printed anything; see what ran with `quorate show {job} --timeline`"
        )));
    }
    Ok(0)
}

/// Prints the new output of all nodes, line by line.
pub(crate) async fn follow_all(
    views: Vec<JobView>,
    mut events: JobEvents,
) -> Result<u8, EngineError> {
    let Some(mut displayed) = views.into_iter().next().map(DisplayedJob::new) else { return Ok(0) };
    let mut polls = interval(POLL_INTERVAL);
    loop {
        let event = tokio::select! {
            event = events.recv() => event,
            _ = polls.tick() => match has_reader() {
                true => continue,
                false => return Ok(0),
            },
        };
        let Some((_, event)) = event else {
            print_plugin_report(OutputFormat::Text, &displayed.view);
            return Ok(0);
        };
        match event {
            RunnerEvent::Output { node, stream, skipped, bytes } => {
                let lines = displayed.push_output(node, stream, skipped, &bytes);
                displayed
                    .render_output(node, skipped, &lines)
                    .iter()
                    .for_each(|line| print_line(line));
            }
            RunnerEvent::Record(record) => {
                displayed.apply(&record);
                for (node, _, line) in displayed.take_partial_lines(&record) {
                    displayed
                        .render_output(node, 0, &[line])
                        .iter()
                        .for_each(|line| print_line(line));
                }
            }
            RunnerEvent::Holds(_) | RunnerEvent::JournalStalled(_) => {}
        }
    }
}

/// Prints one node's standard output and standard error, each on the matching stream.
fn print_node(
    access: &dyn JobAccess,
    [out, err]: &[NodeOutput; 2],
    expects_more: impl Fn() -> Result<bool, EngineError>,
) -> Result<u8, EngineError> {
    let (mut out_at, mut err_at) = (0, 0);
    let mut stdout = TerminalFilter::new(io::stdout());
    let mut stderr = TerminalFilter::new(io::stderr());
    loop {
        // Check before copying, so that everything written before the job's end is still copied.
        let is_last = !expects_more()?;
        copy(access, out, &mut out_at, &mut stdout)?;
        copy(access, err, &mut err_at, &mut stderr)?;
        if is_last || !has_reader() {
            return Ok(0);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Copies an output from `offset` on, and advances the offset.
fn copy(
    access: &dyn JobAccess,
    output: &NodeOutput,
    offset: &mut u64,
    to: &mut dyn Write,
) -> Result<(), EngineError> {
    loop {
        let piece = access.read(output, *offset, PIECE_BYTES)?;
        *offset += piece.len() as u64;
        match to.write_all(&piece).and_then(|()| to.flush()) {
            // The reader closed the pipe, which is not an error.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
            Err(error) => return Err(EngineError::unreadable(error).at(access.location(output))),
            Ok(()) if piece.len() < PIECE_BYTES => return Ok(()),
            Ok(()) => {}
        }
    }
}
