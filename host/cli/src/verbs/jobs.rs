//! `jobs`: lists stored jobs, and exports or imports one.
use crate::{
    args::{DisplayArgs, ExportArgs, ImportArgs, JobsArgs, JobsVerb, OutputFormat},
    error_output,
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::{TerminalFilter, eprint_line, print_line},
};
use quorate_engine::{EngineError, ExportRequest, Session, TransferredJob};
use quorate_schedule::JobEnd;
use quorate_store::JobLock;
use quorate_views::{JobRow, jobs_json, jobs_table};
use std::{
    fs::{self, File},
    io::{self, IsTerminal, Read},
    os::{
        fd::{AsFd, OwnedFd},
        unix::fs::OpenOptionsExt,
    },
    path::{Path, PathBuf},
};

/// Runs the subcommand. Returns the exit code.
pub(crate) async fn jobs(args: JobsArgs) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    match args.verb {
        None => list(&session, args.output),
        Some(JobsVerb::Export(args)) => export(&session, args).await,
        Some(JobsVerb::Import(args)) => import(&session, &args),
    }
}

async fn export(session: &Session, args: ExportArgs) -> Result<u8, EngineError> {
    let job = session.store.find(&args.job)?;
    let path = args.file.unwrap_or_else(|| PathBuf::from(format!("quorate-{job}.jsonl")));
    let fault = |error| EngineError::unreadable(format!("{}: {error}", path.display()));
    let is_pipe = path == Path::new("-");
    let mut to_terminal = None;
    let mut file = match is_pipe {
        // JSON escapes only some control characters. The filter's escapes are valid JSON too.
        true if io::stdout().is_terminal() => {
            let (mut reader, writer) = io::pipe().map_err(fault)?;
            let copy = move || io::copy(&mut reader, &mut TerminalFilter::new(io::stdout()));
            to_terminal = Some(std::thread::Builder::new().spawn(copy).map_err(fault)?);
            File::from(OwnedFd::from(writer))
        }
        true => File::from(io::stdout().as_fd().try_clone_to_owned().map_err(fault)?),
        false => {
            let mut options = File::options();
            options.write(true).create_new(true).mode(0o600).open(&path).map_err(fault)?
        }
    };
    let how = ExportRequest { job: job.0.clone(), copy: args.copy, outputs: !args.without_outputs };
    let exported = session.export(&how, &mut file, &path).await;
    drop(file);
    if let Some(Ok(Err(error))) = to_terminal.map(|copy| copy.join()) {
        return Err(fault(error));
    }
    if exported.is_err() && !is_pipe {
        // The export error matters more than this one.
        let _ = fs::remove_file(&path);
    }
    let what = match exported? {
        TransferredJob { is_copy: true, .. } => {
            "it is a copy: the job stays here, too. Where both go on, a node that one has begun refuses the other"
        }
        TransferredJob { view, .. } if view.job.end() == Some(&JobEnd::Completed) => {
            "the job is done"
        }
        // The reader of the pipe may refuse the job, and this process would not learn of it.
        _ if is_pipe => &format!(
            "the job doesn't go on here any more; if the import failed: quorate continue {job} --take-over"
        ),
        _ => "the job doesn't go on here any more",
    };
    eprint_line(&format!("quorate: job {job} is in {}; {what}", path.display()));
    Ok(0)
}

fn import(session: &Session, args: &ImportArgs) -> Result<u8, EngineError> {
    let mut from: Box<dyn Read> = match args.file == Path::new("-") {
        true => Box::new(io::stdin()),
        false => Box::new(File::open(&args.file).map_err(|error| {
            EngineError::unreadable(format!("{}: {error}", args.file.display()))
        })?),
    };
    let TransferredJob { view, is_copy, receivers } = session.import(&mut *from, &args.file)?;
    let job = &view.definition.job;
    if is_copy {
        eprint_line(&format!(
            "quorate: it is a copy: job {job} may have gone on elsewhere since. Nodes where it did refuse this one, and count as failed here"
        ));
    }
    if !receivers.is_empty() {
        eprint_line(&format!(
            "quorate: `quorate continue {job}` tells of it from this machine, and runs the commands among these here, also where nothing is left to do: {}. The file has them in full; --notify and its like name others instead",
            receivers.join(", ")
        ));
    }
    print_line(&format!("job {job} is here; `quorate continue {job}` goes on with it"));
    Ok(0)
}

/// Prints the jobs. Returns the exit code.
fn list(session: &Session, output: OutputFormat) -> Result<u8, EngineError> {
    let mut views = Vec::new();
    for job in session.store.jobs()? {
        let running = JobLock::is_held(&session.home, &job)?;
        match session.view(&job) {
            Ok(view) => views.push((view, running)),
            Err(error) => eprint_line(&error_output::text(&error)),
        }
    }
    let rows: Vec<_> =
        views.iter().map(|(view, running)| JobRow { view, running: *running }).collect();
    match output {
        OutputFormat::Json => print_line(&jobs_json(&rows).to_string()),
        OutputFormat::Text if rows.is_empty() => print_line("there are no jobs yet"),
        OutputFormat::Text => print_line(jobs_table(&rows).trim_end()),
    }
    Ok(0)
}
