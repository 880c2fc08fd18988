//! `backup --keep-*`: purges the backup's label once the backup is complete.
use quorate_backup_store::{BackupState, Purge, PurgeTarget, Retention, Store};
use quorate_sdk::{
    AfterFailure, Args, Argument, Backups, Failure, Files, Host, Outcome, Results, Script, Select,
    Stage,
};

/// The names of the stages.
pub(crate) const STAGES: [&str; 2] = ["expire", "sweep"];

pub(crate) fn arguments() -> Vec<Argument> {
    Retention::arguments("Then purge this label", &["upload", "tool", "list"])
}

/// Adds the purge after the upload, if a flag asks for it.
pub(crate) fn add_stages(args: &Args, stages: &mut Vec<Stage>) -> Result<(), Failure> {
    if Retention::read(args)?.is_none() {
        return match args.duration_ms("keep-incomplete")? {
            Some(_) => Err(Failure::usage("--keep-incomplete needs a rule such as --keep-last N")),
            None => Ok(()),
        };
    }
    // No node can return to an earlier stage, so the purge waits for the retry of a failed upload.
    if let Some(upload) = stages.last_mut() {
        upload.after_failure = AfterFailure::Stop;
    }
    stages.extend(Purge::stages(&Select::default()));
    Ok(())
}

/// Runs one of [`STAGES`] after the backup `tag`.
pub(crate) fn run<H: Host + Script + Files + Backups + Results>(
    store: &Store<'_, H>,
    args: &Args,
    tag: &str,
) -> Result<Outcome, Failure> {
    let (node, backup) = (store.node(), store.of_running_backup(tag)?.find(tag)?);
    let is_sweep = node.context().stage == "sweep";
    let obstacle = match backup.state() == BackupState::Complete && !backup.is_damaged {
        true => node.values::<String>("snapshot")?.into_iter().find_map(|run| run.value),
        false => Some(format!("{tag} is {}", backup.state_word())),
    };
    if let Some(obstacle) = obstacle {
        let text = format!("nothing is purged, because {obstacle}");
        if !is_sweep {
            node.warn(&text);
        }
        return Ok(Outcome::done(text));
    }
    let retention = Retention::read(args)?.ok_or_else(|| Failure::usage("a purge needs a rule"))?;
    let purge = Purge::new(PurgeTarget::Superseded { retention, by: &backup });
    let result = match is_sweep {
        true => store.sweep(&purge),
        false => store.expire(&purge).map(|result| {
            result.removed.iter().for_each(|old| node.info(&format!("removed {}", old.start.tag)));
            Outcome::done(result.summary)
        }),
    };
    result.map_err(|mut failure| {
        failure.message = format!("{tag} is complete, but the purge failed: {}", failure.message);
        failure
    })
}
