//! `logs`: prints the output of a job's nodes.
use crate::{
    args::{DisplayArgs, LogsArgs},
    invoked_name::with_invoked_name,
    terminal_client::{Passwords, open_session},
    ui::{
        displayed_job::DisplayedJob,
        stdout_stderr::{TerminalFilter, eprint_line, has_reader, print_line},
    },
};
use quorate_engine::{EngineError, RunnerEvent, Session};
use quorate_ports::{JobId, NodeKey, OutputStream};
use quorate_store::{JobLock, output_path};
use std::{
    fs::File,
    io::{self, Seek, SeekFrom, Write},
    path::Path,
    time::Duration,
};
use tokio::time::interval;

/// How often to check for new output and for a closed reader.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// Prints outputs. Returns the exit code.
pub(crate) async fn logs(args: &LogsArgs) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    let job = session.store.find(&args.job).await?;
    let view = session.view(&job).await?;
    if let Some(name) = &args.node {
        let node = Session::find_node(&view, name)?;
        return print_node(&session, &job, view.key(node), args.follow);
    }
    if args.follow {
        return follow_all(&session, job).await;
    }
    let mut silent = true;
    for node in &view.definition.targets {
        let key = view.key(*node);
        for (stream, name) in [(OutputStream::Stdout, "out"), (OutputStream::Stderr, "err")] {
            let path = output_path(&session.home, &job, key, stream);
            if path.metadata().is_ok_and(|m| m.len() > 0) {
                print_line(&format!("==> {key} {name} <=="));
                copy(&path, 0, &mut TerminalFilter::new(io::stdout()))?;
                silent = false;
            }
        }
    }
    if silent {
        eprint_line(&with_invoked_name(&format!(
            "no node printed anything; see what ran with `quorate show {job} --timeline`"
        )));
    }
    Ok(0)
}

/// Prints the new output of all nodes, line by line.
async fn follow_all(session: &Session, job: JobId) -> Result<u8, EngineError> {
    let (views, mut events) = session.watch(&[job]).await?;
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
        let Some((_, event)) = event else { return Ok(0) };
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
    session: &Session,
    job: &JobId,
    key: &NodeKey,
    follow: bool,
) -> Result<u8, EngineError> {
    let out = output_path(&session.home, job, key, OutputStream::Stdout);
    let err = output_path(&session.home, job, key, OutputStream::Stderr);
    let (mut out_at, mut err_at) = (0, 0);
    let mut stdout = TerminalFilter::new(io::stdout());
    let mut stderr = TerminalFilter::new(io::stderr());
    loop {
        // Check before copying, so that everything written before the job's end is still copied.
        let running = JobLock::is_held(&session.home, job)?;
        out_at += copy(&out, out_at, &mut stdout)?;
        err_at += copy(&err, err_at, &mut stderr)?;
        if !follow || !running || !has_reader() {
            return Ok(0);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Copies a file from an offset on; one that doesn't exist is empty.
fn copy(path: &Path, from: u64, to: &mut dyn Write) -> Result<u64, EngineError> {
    let fault = |error: io::Error| EngineError::unreadable(error).at(path.display());
    let mut file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(0),
        file => file.map_err(fault)?,
    };
    file.seek(SeekFrom::Start(from)).map_err(fault)?;
    match io::copy(&mut file, to).and_then(|copied| to.flush().map(|()| copied)) {
        // The reader closed the pipe, which is not an error.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(0),
        copied => copied.map_err(fault),
    }
}
