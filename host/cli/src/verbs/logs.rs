//! `logs`: what nodes printed.
use crate::{
    args::{LogsArgs, ShowArgs},
    printing::{TerminalFilter, complain, has_reader, say},
    shown_job::Shown,
    terminal::{Passwords, session},
};
use quorate_engine::{Error, Live, Session};
use quorate_ports::{JobId, NodeKey, Stream};
use quorate_store::{JobLock, output_path};
use std::{
    fs::File,
    io::{self, Seek, SeekFrom, Write},
    path::Path,
    time::Duration,
};
use tokio::time::interval;

/// How often it is looked whether there is more, and whether anybody still reads.
const GLANCE: Duration = Duration::from_millis(300);

/// Prints outputs. Gives the exit code.
pub(crate) async fn logs(args: &LogsArgs) -> Result<u8, Error> {
    let session = session(ShowArgs::default(), Passwords::default())?;
    let job = session.store.find(&args.job)?;
    let view = session.view(&job)?;
    if let Some(name) = &args.node {
        let node = Session::node_of(&view, name)?;
        return one(&session, &job, view.key(node), args.follow);
    }
    if args.follow {
        return all(&session, job).await;
    }
    let mut silent = true;
    for node in &view.created.targets {
        let key = view.key(*node);
        for (stream, name) in [(Stream::Stdout, "out"), (Stream::Stderr, "err")] {
            let path = output_path(&session.home, &job, key, stream);
            if path.metadata().is_ok_and(|m| m.len() > 0) {
                say(&format!("==> {key} {name} <=="));
                copy(&path, 0, &mut TerminalFilter::new(io::stdout()))?;
                silent = false;
            }
        }
    }
    if silent {
        complain("no node printed anything");
    }
    Ok(0)
}

/// What nodes print from now on, line by line.
async fn all(session: &Session, job: JobId) -> Result<u8, Error> {
    let (views, mut events) = session.watch(&[job])?;
    let Some(mut shown) = views.into_iter().next().map(Shown::new) else { return Ok(0) };
    let mut glances = interval(GLANCE);
    loop {
        let event = tokio::select! {
            event = events.recv() => event,
            _ = glances.tick() => match has_reader() {
                true => continue,
                false => return Ok(0),
            },
        };
        let Some((_, event)) = event else { return Ok(0) };
        match event {
            Live::Output { node, stream, skipped, bytes } => {
                let lines = shown.lines_of(node, stream, skipped, &bytes);
                shown.output_lines(node, skipped, &lines).iter().for_each(|line| say(line));
            }
            Live::Record(record) => {
                shown.apply(&record);
                for (node, _, line) in shown.rest(&record) {
                    shown.output_lines(node, 0, &[line]).iter().for_each(|line| say(line));
                }
            }
            Live::Holds(_) | Live::JournalWaits(_) => {}
        }
    }
}

/// One node's outputs, each on its own stream.
fn one(session: &Session, job: &JobId, key: &NodeKey, follow: bool) -> Result<u8, Error> {
    let out = output_path(&session.home, job, key, Stream::Stdout);
    let err = output_path(&session.home, job, key, Stream::Stderr);
    let (mut out_at, mut err_at) = (0, 0);
    let mut stdout = TerminalFilter::new(io::stdout());
    let mut stderr = TerminalFilter::new(io::stderr());
    loop {
        // Looked at before the copy: what is written before the job's end is copied after it.
        let running = JobLock::is_held(&session.home, job)?;
        out_at += copy(&out, out_at, &mut stdout)?;
        err_at += copy(&err, err_at, &mut stderr)?;
        if !follow || !running || !has_reader() {
            return Ok(0);
        }
        std::thread::sleep(GLANCE);
    }
}

/// Copies a file from an offset on; one that doesn't exist is empty.
fn copy(path: &Path, from: u64, to: &mut dyn Write) -> Result<u64, Error> {
    let fault = |error: io::Error| Error::unreadable(error).at(path.display());
    let mut file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(0),
        file => file.map_err(fault)?,
    };
    file.seek(SeekFrom::Start(from)).map_err(fault)?;
    match io::copy(&mut file, to).and_then(|copied| to.flush().map(|()| copied)) {
        // Whoever read this has seen enough.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(0),
        copied => copied.map_err(fault),
    }
}
