//! `jobs`: lists what is kept of jobs, and takes one to another machine.
use crate::{
    args::{ExportArgs, ImportArgs, JobsArgs, JobsVerb, Output, ShowArgs},
    error,
    printing::{TerminalFilter, complain, say},
    terminal::{Passwords, session},
};
use quorate_engine::{Error, Export, Session, Transferred};
use quorate_schedule::End;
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

/// Does what is asked for. Gives the exit code.
pub(crate) async fn jobs(args: JobsArgs) -> Result<u8, Error> {
    let session = session(ShowArgs::default(), Passwords::default())?;
    match args.verb {
        None => list(&session, args.output),
        Some(JobsVerb::Export(args)) => export(&session, args).await,
        Some(JobsVerb::Import(args)) => import(&session, &args),
    }
}

async fn export(session: &Session, args: ExportArgs) -> Result<u8, Error> {
    let job = session.store.find(&args.job)?;
    let path = args.file.unwrap_or_else(|| PathBuf::from(format!("quorate-{job}.jsonl")));
    let fault = |error| Error::unreadable(format!("{}: {error}", path.display()));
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
    let how = Export { job: job.0.clone(), copy: args.copy, outputs: !args.without_outputs };
    let exported = session.export(&how, &mut file, &path).await;
    drop(file);
    if let Some(Ok(Err(error))) = to_terminal.map(|copy| copy.join()) {
        return Err(fault(error));
    }
    if exported.is_err() && !is_pipe {
        // The first error says more.
        let _ = fs::remove_file(&path);
    }
    let what = match exported? {
        Transferred { is_copy: true, .. } => {
            "it is a copy: the job stays here, too. Where both go on, a node that one has begun refuses the other"
        }
        Transferred { view, .. } if view.job.end() == Some(&End::Completed) => "the job is done",
        // Whoever reads a pipe may refuse the job, and nobody hears of that here.
        _ if is_pipe => &format!(
            "the job doesn't go on here any more; if the import failed: quorate continue {job} --take-over"
        ),
        _ => "the job doesn't go on here any more",
    };
    complain(&format!("quorate: job {job} is in {}; {what}", path.display()));
    Ok(0)
}

fn import(session: &Session, args: &ImportArgs) -> Result<u8, Error> {
    let mut from: Box<dyn Read> = match args.file == Path::new("-") {
        true => Box::new(io::stdin()),
        false => Box::new(
            File::open(&args.file)
                .map_err(|error| Error::unreadable(format!("{}: {error}", args.file.display())))?,
        ),
    };
    let Transferred { view, is_copy, tells } = session.import(&mut *from, &args.file)?;
    let job = &view.created.job;
    if is_copy {
        complain(&format!(
            "quorate: it is a copy: job {job} may have gone on elsewhere since. Nodes where it did refuse this one, and count as failed here"
        ));
    }
    if !tells.is_empty() {
        complain(&format!(
            "quorate: `quorate continue {job}` tells of it from this machine, and runs the commands among these here, also where nothing is left to do: {}. The file has them in full; --notify and its like name others instead",
            tells.join(", ")
        ));
    }
    say(&format!("job {job} is here; `quorate continue {job}` goes on with it"));
    Ok(0)
}

/// Prints the jobs. Gives the exit code.
fn list(session: &Session, output: Output) -> Result<u8, Error> {
    let mut views = Vec::new();
    for job in session.store.jobs()? {
        let running = JobLock::is_held(&session.home, &job)?;
        match session.view(&job) {
            Ok(view) => views.push((view, running)),
            Err(error) => complain(&error::text(&error)),
        }
    }
    let rows: Vec<_> =
        views.iter().map(|(view, running)| JobRow { view, running: *running }).collect();
    match output {
        Output::Json => say(&jobs_json(&rows).to_string()),
        Output::Text if rows.is_empty() => say("there are no jobs yet"),
        Output::Text => say(jobs_table(&rows).trim_end()),
    }
    Ok(0)
}
